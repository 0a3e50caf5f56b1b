//! Schemas of record keys and values: Avro, Protocol Buffers and JSON Schema.

pub mod proto;
pub mod registry;
