//! Schemas of record keys and values: Avro, Protocol Buffers and JSON Schema.
//!
//! Each schema becomes a [`Plan`](crate::protocol::Plan), so that its fields reach visitors like those of Kafka's own
//! messages.

mod avro;
pub(crate) mod connect;
pub mod framing;
pub mod logical;
mod lookups;
pub mod proto;
pub(crate) mod proto_folder;
mod proto_plan;
pub mod registry;
mod schema;
pub(crate) mod schemaless;
mod tally;

pub use lookups::{Failure, FailureKind, Lookups, Patience, Query};
pub use schema::RecordSchema;
pub use tally::Tally;
