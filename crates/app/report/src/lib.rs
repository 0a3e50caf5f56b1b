//! Writes what is known about a whole capture: findings, descriptions, statistics and comparisons.
//!
//! Its work isn't done per message, so it is optimized for size, which compiles faster.
//!
//! This crate is a part of kafkascope, and has no stable API of its own.
#![expect(missing_docs, reason = "it has no users outside of the workspace")]

mod completeness;
pub mod describe;
pub mod diff;
pub mod events;
pub mod findings;
pub mod inference;
pub mod kafka_traffic;
pub mod pasted;
pub mod preparation;
mod settings;
pub mod stats;
mod verdict;
mod watch;
mod wording;
