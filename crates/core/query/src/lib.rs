//! Questions about messages: filters, summaries, rows, exchanges and records.
//!
//! Knows no models and no threads.
//!
//! This crate is a part of kafkascope, and has no stable API of its own.
#![expect(missing_docs, reason = "it has no users outside of the workspace")]

pub mod acquired;
mod batch;
pub mod cell;
pub mod codes;
pub mod exchange;
pub mod fetch_groups;
pub mod fetch_history;
pub mod filter;
pub mod history;
pub mod log_messages;
pub mod names;
pub mod records;
pub mod row;
pub mod summary;
pub mod zone;
