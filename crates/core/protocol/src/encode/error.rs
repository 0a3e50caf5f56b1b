//! Why a value can't be encoded, and where it is.

use thiserror::Error;

use crate::protocol::{ApiKey, Side};

/// An instance that can't be encoded.
#[derive(Debug, Clone, PartialEq, Eq, Error)]
pub enum EncodeError {
    /// The API or version isn't in the catalog.
    #[error("no schema for {side} v{version} of API key {key}", side = side.as_str(), key = key.0)]
    UnknownMessage {
        /// API key.
        key: ApiKey,
        /// Request or response.
        side: Side,
        /// Version.
        version: i16,
    },
    /// A value has the wrong type or is out of range.
    #[error("{path}: expected {expected}")]
    Mismatch {
        /// Path of the field, such as `topics[0].name`. Empty for the message itself.
        path: String,
        /// The expected type.
        expected: &'static str,
    },
    /// A value is too long for its length field.
    #[error("{path}: length {length} doesn't fit in {bytes} bytes")]
    TooLong {
        /// Path of the field, such as `topics[0].name`.
        path: String,
        /// Number of bytes, elements or tagged fields.
        length: usize,
        /// Size of the length field.
        bytes: u8,
    },
    /// JSON doesn't determine the bytes, or contradicts itself.
    #[error("{path}{}{reason}", if path.is_empty() { "" } else { ": " })]
    Invalid {
        /// Path of the key, such as `body.topics[0].name`. Empty for the message itself.
        path: String,
        /// What is wrong, and what to do.
        reason: String,
    },
}

impl EncodeError {
    /// Path of the wrong value. Empty for the message itself.
    pub fn path(&self) -> &str {
        match self {
            Self::UnknownMessage { .. } => "",
            Self::Mismatch { path, .. } | Self::TooLong { path, .. } | Self::Invalid { path, .. } => path,
        }
    }

    /// Prepends the name of the enclosing field to the path.
    #[cold]
    pub(super) fn inside(mut self, outer: &str) -> Self {
        if let Self::Mismatch { path, .. } | Self::TooLong { path, .. } | Self::Invalid { path, .. } = &mut self {
            let dot = if path.is_empty() || path.starts_with('[') { "" } else { "." };
            *path = format!("{outer}{dot}{path}");
        }
        self
    }

    /// Replaces the start of the path, for a value that was moved before it was encoded.
    #[cold]
    pub(super) fn moved(mut self, start: &str, original: &str) -> Self {
        if let Self::Mismatch { path, .. } | Self::TooLong { path, .. } | Self::Invalid { path, .. } = &mut self
            && let Some(rest) = path.strip_prefix(start)
        {
            *path = format!("{original}{rest}");
        }
        self
    }

    /// Prepends the index of the enclosing array element to the path.
    #[cold]
    pub(super) fn at(self, index: usize) -> Self {
        self.inside(&format!("[{index}]"))
    }
}

#[cold]
pub(super) fn mismatch<T>(expected: &'static str) -> Result<T, EncodeError> {
    Err(EncodeError::Mismatch { path: String::new(), expected })
}

#[cold]
pub(super) fn invalid(reason: impl Into<String>) -> EncodeError {
    EncodeError::Invalid { path: String::new(), reason: reason.into() }
}

#[cold]
pub(super) fn too_long<T>(length: usize, bytes: u8) -> Result<T, EncodeError> {
    Err(EncodeError::TooLong { path: String::new(), length, bytes })
}
