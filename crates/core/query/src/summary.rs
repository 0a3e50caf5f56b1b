//! One-line summaries of messages: `1 broker, orders (3 partitions)`.
//!
//! What a summary contains is defined by rules in `data/summaries.tsv`. A rule is compiled once for each version of
//! a message; after that, only the fields that it needs are read. Error codes, throttling and faults are added to every
//! summary.

mod acknowledgements;
mod anomalies;
mod errors;
mod frame;
mod interpreter;
mod note;
pub mod outline;
mod payload;
mod program;
mod rule;
mod rule_table;
mod sense;
mod slot;
mod summarizer;
mod text;
mod token;

pub use slot::write_text;
pub use summarizer::{Summarizer, Summary, shows_member};
pub use token::refusal_reason;

#[cfg(test)]
mod tests;
