//! Findings about errors that brokers return.

mod authorization_failed;
mod corrupt_batch;
mod malformed_request;
mod message_too_large;
mod offset_out_of_range;
mod rejected_request;
mod repeated_errors;
pub(super) mod unknown_topic;

use super::Detector;

pub(super) fn detectors<'p>() -> Vec<Box<dyn Detector<'p>>> {
    vec![
        Box::new(corrupt_batch::CorruptBatch::default()),
        Box::new(message_too_large::MessageTooLarge::default()),
        Box::new(authorization_failed::detector()),
        Box::new(rejected_request::detector()),
        Box::new(offset_out_of_range::OffsetOutOfRange::default()),
        Box::new(unknown_topic::detector()),
        Box::new(repeated_errors::detector()),
        Box::new(malformed_request::MalformedRequest::default()),
    ]
}
