//! The batches and records of a message that a filter selects.
//!
//! The reader is a part of the filter, which needs it to search records for words.

pub use crate::batch::{Batch, Decoded, Record, text};
pub use crate::filter::record_reader::{Decoding, Found, read, topic_name};
