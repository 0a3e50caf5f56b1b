//! Time, units, text that is safe to print, also without passwords, a reader of DER, and collections of limited size.
//!
//! Knows nothing of Kafka.
//!
//! This crate is a part of kafkascope, and has no stable API of its own.

pub mod bits;
#[expect(missing_docs, reason = "it has no users outside of the workspace")]
pub mod bounded;
pub mod checks;
pub mod cpu_priority;
#[expect(missing_docs, reason = "it has no users outside of the workspace")]
pub mod der;
pub mod duration;
pub mod json_syntax;
pub mod measured;
pub mod percentile;
pub mod quantity;
pub mod saved_text;
pub mod small_file;
#[expect(missing_docs, reason = "it has no users outside of the workspace")]
pub mod spread;
pub mod suggest;
pub mod table;
pub mod text;
pub mod threads;
pub mod time;
pub mod units;
pub mod user_info;
pub mod width;
pub mod work;
