//! Bytes without a capture: what people paste from logs, debuggers and other analyzers.
//!
//! 1. [`notation`] turns text into bytes: hex, dumps, arrays, base64, escaped strings.
//! 2. [`explain`] guesses which messages these bytes are.
//! 3. [`dumps`] finds the conversations in a dump of whole packets or streams.
//!
//! This crate is a part of kafkascope, and has no stable API of its own.

pub mod dumps;
pub mod explain;
pub mod notation;
