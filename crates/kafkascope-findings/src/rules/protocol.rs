//! Rules about violations of the protocol. Most only consist of their page: the models name the rule that was broken.

pub(super) mod corrupt_batch;
pub(super) mod malformed_request;
pub(super) mod malformed_response;
mod violation;
