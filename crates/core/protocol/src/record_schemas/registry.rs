//! Schema registries: where schemas come from, and how records refer to them.

mod row;

use std::fmt;

use uuid::Uuid;

pub use row::{Row, ServerError, Subject};
pub(super) use row::{number, saved_schema};

/// How a record names its schema.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Hash)]
pub enum SchemaId {
    /// A number that is unique within a context of the registry.
    Number(u64),
    /// Confluent's GUID, or the UUID of a schema version in AWS Glue.
    Guid([u8; 16]),
}

/// A number, or a GUID in its usual notation.
impl fmt::Display for SchemaId {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        match self {
            Self::Number(number) => number.fmt(f),
            Self::Guid(bytes) => write!(f, "{}", Uuid::from_bytes(*bytes)),
        }
    }
}

/// The language of a schema.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum SchemaType {
    /// Apache Avro.
    Avro,
    /// Protocol Buffers.
    Protobuf,
    /// JSON Schema.
    Json,
}

/// A schema as a registry stores it.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct Registered {
    /// Language of the text.
    pub ty: SchemaType,
    /// The schema.
    pub text: String,
    /// Other schemas that it uses.
    pub references: Vec<Reference>,
    /// What the rules of its data contract make of all bytes after the id.
    pub payload: Payload,
}

/// What a serializer writes after the id. Confluent's encoding rules replace the data.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum Payload {
    /// Data of the schema.
    Plain,
    /// The result of `ENCRYPT_PAYLOAD`.
    Encrypted,
    /// The result of a rule that the application defines.
    Transformed,
}

/// A schema that another one uses.
#[derive(Debug, Clone, PartialEq, Eq, Hash)]
pub struct Reference {
    /// An Avro full name, an import path or a `$ref`.
    pub name: String,
    /// Includes the context, unless that is the default one: `:.context:name`.
    pub subject: String,
    /// Version of the subject; -1 for the latest.
    pub version: i32,
}

/// Why a registry doesn't return a schema.
#[derive(Debug, Clone, PartialEq, Eq, thiserror::Error)]
pub enum LookupError {
    /// It has no such schema.
    #[error("not in the registry")]
    Missing,
    /// Its entry can't be used.
    #[error("{0}")]
    Unusable(String),
    /// The registry doesn't answer or refuses to. The text doesn't depend on the schema and contains no credentials.
    #[error("{0}")]
    Unavailable(String),
}

/// A source of schemas. Callers cache the results.
pub trait Registry: fmt::Debug + Send + Sync {
    /// Finds a schema. `subject` is the usual one for the record, such as `orders-value`; it selects the context.
    fn schema(&self, id: SchemaId, subject: Option<&str>) -> Result<Registered, LookupError>;

    /// Finds the target of a reference, also if it is soft-deleted.
    fn reference(&self, reference: &Reference) -> Result<Registered, LookupError>;

    /// Finds a schema that may define a Protobuf message. `RecordNameStrategy` registers it under its full name.
    fn message(&self, name: &str) -> Result<Registered, LookupError> {
        self.reference(&Reference { name: String::new(), subject: name.to_owned(), version: -1 })
    }

    /// Finds the latest schema of a subject that isn't soft-deleted.
    fn latest(&self, subject: &str) -> Result<Registered, LookupError> {
        self.reference(&Reference { name: String::new(), subject: subject.to_owned(), version: -1 })
    }

    /// Whether lookups go over a network, so that they may take long.
    fn is_remote(&self) -> bool;
}
