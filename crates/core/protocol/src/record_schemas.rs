//! Reads the schemas of record keys and values: Avro, Protocol Buffers, Kafka Connect's types, and saved registries.
//!
//! The results are plain definitions with resolved names. The crate knows nothing of Kafka's protocol, and decodes no data.

pub mod avro;
pub mod connect;
pub mod logical;
pub mod proto;
pub mod registry;
pub mod saved_registry;
