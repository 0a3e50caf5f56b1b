//! Requests together with their responses.

pub mod filter;
pub mod pairing;
pub mod resends;
