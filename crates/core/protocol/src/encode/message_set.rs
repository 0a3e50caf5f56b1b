//! Messages of the formats 0 and 1, used before Kafka 0.11. Source: `LegacyRecord` in Apache Kafka.

use super::batch::GZIP;
use super::compress::gzip;

/// An entry of a message set. Its size and CRC are computed when it is encoded. `None` is null.
#[derive(Debug, Clone, PartialEq, Eq, Default)]
pub struct LegacyMessage {
    /// Offset in the partition. In a compressed message of format 1, it is relative to the first inner message.
    pub offset: i64,
    /// Flags: compression and timestamp type.
    pub attributes: u8,
    /// Milliseconds since 1970. A message with a timestamp has format 1, otherwise format 0.
    pub timestamp: Option<i64>,
    /// Key, usually used for partitioning.
    pub key: Option<Vec<u8>>,
    /// Value, or a compressed message set.
    pub value: Option<Vec<u8>>,
}

impl LegacyMessage {
    /// Creates a message that contains others, compressed by gzip. `offset` is the absolute offset of the last one.
    pub fn gzip(offset: i64, inner: &[Self]) -> Self {
        let set: Vec<u8> = inner.iter().flat_map(Self::encode).collect();
        let timestamp = inner.iter().filter_map(|message| message.timestamp).max();
        Self { offset, attributes: GZIP, timestamp, key: None, value: Some(gzip(&set)) }
    }

    /// Encodes the offset, the size and the message.
    pub fn encode(&self) -> Vec<u8> {
        // The CRC covers everything after it.
        let mut checked = vec![u8::from(self.timestamp.is_some()), self.attributes];
        checked.extend(self.timestamp.iter().flat_map(|timestamp| timestamp.to_be_bytes()));
        for bytes in [&self.key, &self.value] {
            checked.extend(bytes.as_ref().map_or(-1, |bytes| (bytes.len() as u32).cast_signed()).to_be_bytes());
            checked.extend(bytes.iter().flatten());
        }
        let (size, crc) = (checked.len() as u32 + 4, crc32fast::hash(&checked));
        [self.offset.to_be_bytes().as_slice(), &size.to_be_bytes(), &crc.to_be_bytes(), &checked].concat()
    }
}
