//! Time, units and text that is safe to print.
//!
//! Knows nothing of Kafka.
//!
//! This crate is a part of kafkascope, and has no stable API of its own.

pub mod bits;
pub mod json_syntax;
pub mod quantity;
pub mod saved_text;
pub mod small_file;
pub mod sort;
pub mod suggest;
pub mod table;
pub mod text;
pub mod time;
pub mod units;
pub mod width;
pub mod work;
