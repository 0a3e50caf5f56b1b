//! Plans for record keys and values, from the schemas that [`record_schemas`](crate::record_schemas) reads.
//!
//! Each schema becomes a [`Plan`](crate::protocol::Plan), so that its fields reach visitors like those of Kafka's own
//! messages.

mod avro_plan;
pub mod framing;
pub mod headers;
pub mod logical;
mod lookups;
pub(crate) mod proto_folder;
mod proto_plan;
mod schema;
pub mod schemaless;
mod tally;

pub use lookups::{Failure, FailureKind, Lookups, Patience, Query};
pub use schema::RecordSchema;
pub use tally::Tally;
