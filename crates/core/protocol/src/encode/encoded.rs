//! The result of encoding a whole message.

use std::collections::BTreeSet;

use crate::protocol::{ApiKey, Side};

/// A message that was encoded from JSON.
#[derive(Debug, Clone)]
pub struct EncodedMessage {
    /// Size, header and body.
    pub frame: Vec<u8>,
    /// Request or response.
    pub side: Side,
    /// API and version; `None` for a SASL token without a header.
    pub api: Option<(ApiKey, i16)>,
    /// Type and version, such as `MetadataRequest v12`.
    pub label: String,
    /// Where the bytes may not be what the JSON was meant to say, or aren't valid. The texts contain no secrets,
    /// keys or values of records.
    pub warnings: BTreeSet<String>,
}
