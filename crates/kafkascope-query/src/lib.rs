//! Questions about single messages: filters, summaries and rows.
//!
//! Knows no models and no threads.
//!
//! This crate is a part of kafkascope, and has no stable API of its own.
#![allow(missing_docs, reason = "it has no users outside of the workspace")]

pub mod codes;
pub mod filter;
pub mod log_messages;
pub mod names;
pub mod row;
pub mod sheet;
pub mod summary;
pub mod zone;
