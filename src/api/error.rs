//! Errors of the public API.

use std::io;
use std::path::PathBuf;

use kafkascope_base::threads::Refused;
use kafkascope_protocol::encode::EncodeError;
use kafkascope_traffic::capture::{Damage, OpenError};

/// Why something can't be decoded, encoded, or read.
///
/// Invalid bytes within a message aren't an error: see [`Message::faults`](crate::Message::faults).
#[derive(Debug, thiserror::Error)]
#[non_exhaustive]
pub enum Error {
    /// The frame is longer than the available bytes. Read more and try again.
    #[error("incomplete frame: {available} of {needed} bytes")]
    Incomplete {
        /// Length of the frame with its size field; 4 if that isn't complete either.
        needed: usize,
        /// Number of available bytes.
        available: usize,
    },
    /// The bytes don't start with the size of a Kafka frame.
    #[error("invalid frame size {size}")]
    InvalidSize {
        /// The first four bytes as a number.
        size: i32,
    },
    /// The frame is too short for the header of a request.
    #[error("invalid request header")]
    InvalidHeader,
    /// No API has this name or key.
    #[error("unknown API {api}")]
    UnknownApi {
        /// Name or key.
        api: String,
    },
    /// The API has no such version, or the version is newer than this crate and its layout has changed.
    #[error("unknown version {version} of {api}")]
    UnknownVersion {
        /// Name of the API.
        api: &'static str,
        /// Version.
        version: i16,
    },
    /// JSON doesn't match the schema of the message, or doesn't determine its bytes.
    #[error("{reason}")]
    Encode {
        /// Path of the field and the expected value.
        reason: String,
    },
    /// The file can't be opened or isn't a capture.
    #[error(transparent)]
    Open(Box<dyn std::error::Error + Send + Sync>),
    /// A part of the capture is damaged. Later messages can still be read.
    #[error(transparent)]
    Damaged(Box<dyn std::error::Error + Send + Sync>),
    /// The key log can't be read.
    #[error("cannot read the key log {path}", path = path.display())]
    KeyLog {
        /// Path of the key log.
        path: PathBuf,
        /// The cause.
        source: io::Error,
    },
    /// Schemas of keys and values can't be read, or are invalid.
    #[error("{reason}")]
    Schema {
        /// The file or rule, and the cause.
        reason: String,
    },
    /// A key or value has no schema, or doesn't fit it.
    #[error("{reason}")]
    Value {
        /// The first wrong byte and what was expected there, or why there is no schema.
        reason: String,
    },
    /// A filter is invalid.
    #[error("{reason}")]
    Filter {
        /// The place in the filter, and what was expected there.
        reason: String,
    },
    /// The function needs a capture from its start, but messages were taken from it already.
    #[error("the capture was already read in part; open it again")]
    Started,
    /// The system has refused a thread or another resource.
    #[error("cannot read the capture: {source}")]
    System {
        /// The cause.
        source: io::Error,
    },
}

impl From<Refused> for Error {
    fn from(Refused(source): Refused) -> Self {
        Self::System { source }
    }
}

impl From<EncodeError> for Error {
    fn from(error: EncodeError) -> Self {
        Self::Encode { reason: error.to_string() }
    }
}

impl From<OpenError> for Error {
    fn from(error: OpenError) -> Self {
        Self::Open(error.into())
    }
}

impl From<Damage> for Error {
    fn from(damage: Damage) -> Self {
        Self::Damaged(damage.into())
    }
}
