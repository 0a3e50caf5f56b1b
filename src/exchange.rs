//! Requests together with their responses.

pub(crate) mod filter;
pub(crate) mod pairing;
pub(crate) mod resends;
