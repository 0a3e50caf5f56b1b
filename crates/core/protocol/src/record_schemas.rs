//! Reads the schemas of record keys and values: Avro, Protocol Buffers, Kafka Connect's types, and saved registries.
//!
//! The results are plain definitions with resolved names. This module knows nothing of Kafka's protocol, and decodes no
//! data.

pub(crate) mod avro;
pub(crate) mod connect;
pub(crate) mod logical;
pub(crate) mod proto;
pub mod registry;
pub mod saved_registry;
