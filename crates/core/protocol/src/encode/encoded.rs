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
    /// What the real message had, but Kafka's request log leaves out.
    pub omitted: Omitted,
}

impl EncodedMessage {
    /// A whole message without warnings.
    pub fn new(frame: Vec<u8>, side: Side, api: Option<(ApiKey, i16)>, label: String) -> Self {
        Self { frame, side, api, label, warnings: BTreeSet::new(), omitted: Omitted::default() }
    }
}

/// The parts of a message that Kafka's request log can leave out.
#[derive(Debug, Clone, Copy, Default)]
pub struct Omitted {
    /// Its records.
    pub records: bool,
    /// All values of its body, which therefore consists of defaults.
    pub values: bool,
}
