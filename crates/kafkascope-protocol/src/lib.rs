//! Kafka's messages: schemas, parsers, decoder and encoder.
//!
//! Works on frames, and knows nothing of packets or connections.
//!
//! This crate is a part of kafkascope, and has no stable API of its own.

pub mod answer;
pub mod dissect;
pub mod encode;
pub mod explain;
pub mod other_protocols;
pub mod paste;
pub mod protocol;
pub mod render;
pub mod repair;
pub mod select;
pub mod values;
pub mod wire;
