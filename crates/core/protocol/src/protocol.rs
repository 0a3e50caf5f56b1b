//! Kafka's message definitions: schemas, API keys, enumerations and header versions, loaded from the data files in
//! `schemas/`. Decoding and encoding happen elsewhere.
//!
//! A [`Schema`] describes a message in all versions. A [`Plan`] is a schema resolved for one version, ready to decode
//! with. The [`Catalog`] holds all schemas and builds plans on first use.

mod about;
mod caption;
mod catalog;
mod check;
pub mod diff;
mod enumeration;
mod error_names;
mod header;
mod history;
mod meaning;
mod parse;
mod payload;
mod plan;
mod release;
mod resource;
mod routine;
mod schema;
mod secrets;
mod spelling;
mod traits;

pub use about::Glossary;
pub use caption::snake_case;
pub use catalog::{Api, Catalog, OverlayError, REQUEST_LIMITS, Side, schema_files};
pub use enumeration::{Code, Enumeration, Enumerations};
pub use history::VersionNote;
pub use meaning::Meaning;
pub use parse::parse_schema;
pub use payload::{FieldRole, PayloadCondition, PayloadSchema, TopicFormat};
pub(crate) use plan::ValuePlanBuilder;
pub use plan::{
    Caption, Element, ElementId, Encoding, Field, Form, LengthType, Logical, Nullable, Plan, Prefix, Semantic, Skip,
    Struct, StructId, Symbols, TopicField, Type, Union, json_name,
};
pub use release::{FirstRelease, ReleaseCell, ReleaseRow, Releases};
pub use resource::ResourceField;
pub(crate) use resource::ResourcePart;
pub use routine::Routine;
pub use schema::{Primitive, Schema, SchemaError, SchemaField, SchemaKind, SchemaStruct, TypeName, VersionRange};
pub(crate) use secrets::Sensitivity;
pub use spelling::explicitly_not_ignorable;
pub use traits::{EnumerationId, Secret};

/// The number that identifies an API in a request header.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Hash, PartialOrd, Ord)]
pub struct ApiKey(pub i16);

impl ApiKey {
    /// Writes record batches to partitions.
    pub const PRODUCE: Self = Self(0);
    /// Reads record batches from partitions.
    pub const FETCH: Self = Self(1);
    /// Lists brokers, topics and partition leaders.
    pub const METADATA: Self = Self(3);
    /// Moves leadership away from a broker before it stops. Version 0 has its own request header.
    pub const CONTROLLED_SHUTDOWN: Self = Self(7);
    /// Commits the offsets of a group.
    pub const OFFSET_COMMIT: Self = Self(8);
    /// Reads the committed offsets of a group.
    pub const OFFSET_FETCH: Self = Self(9);
    /// Finds the broker that coordinates a group or transaction.
    pub const FIND_COORDINATOR: Self = Self(10);
    /// Joins a group; names the group's protocol type.
    pub const JOIN_GROUP: Self = Self(11);
    /// Keeps the member of a group alive.
    pub const HEARTBEAT: Self = Self(12);
    /// Removes members from a group.
    pub const LEAVE_GROUP: Self = Self(13);
    /// Distributes the partition assignments of a group.
    pub const SYNC_GROUP: Self = Self(14);
    /// Selects a SASL mechanism. After version 0, tokens follow without Kafka headers.
    pub const SASL_HANDSHAKE: Self = Self(17);
    /// Lists the API versions that a broker supports. Its response header is always version 0 (KIP-511).
    pub const API_VERSIONS: Self = Self(18);
    /// Gives a producer its id and epoch.
    pub const INIT_PRODUCER_ID: Self = Self(22);
    /// Adds partitions to a transaction.
    pub const ADD_PARTITIONS_TO_TXN: Self = Self(24);
    /// Adds the offsets of a group to a transaction.
    pub const ADD_OFFSETS_TO_TXN: Self = Self(25);
    /// Commits or aborts a transaction.
    pub const END_TXN: Self = Self(26);
    /// Commits the offsets of a group in a transaction.
    pub const TXN_OFFSET_COMMIT: Self = Self(28);
    /// Carries SASL tokens.
    pub const SASL_AUTHENTICATE: Self = Self(36);
    /// Wraps a request that a broker forwards to the controller.
    pub const ENVELOPE: Self = Self(58);
    /// Asks which metrics a client should send.
    pub const GET_TELEMETRY_SUBSCRIPTIONS: Self = Self(71);
    /// Sends them.
    pub const PUSH_TELEMETRY: Self = Self(72);
    /// Reads a snapshot of the metadata log.
    pub const FETCH_SNAPSHOT: Self = Self(59);
    /// Joins, keeps alive and leaves a group of the protocol `consumer` (KIP-848).
    pub const CONSUMER_GROUP_HEARTBEAT: Self = Self(68);
    /// Tells the controller that a broker is alive.
    pub const BROKER_HEARTBEAT: Self = Self(63);
    /// Looks up offsets by time.
    pub const LIST_OFFSETS: Self = Self(2);
    /// Asks where a leader epoch ends.
    pub const OFFSET_FOR_LEADER_EPOCH: Self = Self(23);
    /// Ends a transaction in its partitions.
    pub const WRITE_TXN_MARKERS: Self = Self(27);
    /// Joins, keeps alive and leaves a share group.
    pub const SHARE_GROUP_HEARTBEAT: Self = Self(76);
    /// Acknowledges records of a share group.
    pub const SHARE_ACKNOWLEDGE: Self = Self(79);
    /// Joins, keeps alive and leaves a Streams group.
    pub const STREAMS_GROUP_HEARTBEAT: Self = Self(88);
    /// Reads records from partitions for a share group.
    pub const SHARE_FETCH: Self = Self(78);
}

#[cfg(test)]
mod tests;
