//! The engine: takes the messages of captures through filters and models, on all cores or from an index.
//!
//! Knows no terminal, signals or output files.
//!
//! This crate is a part of kafkascope, and has no stable API of its own.
#![allow(missing_docs, reason = "it has no users outside of the workspace")]

pub mod analysis;
pub mod grouping;
pub mod index;
pub mod ladder;
pub mod pipeline;
mod pool;
