//! Record batches of format 2 (KIP-98). Sources: `DefaultRecordBatch` and `DefaultRecord` in Apache Kafka.

use super::compress::{compress, compress_framed, gzip};
use super::error::EncodeError;
use crate::dissect::{Codec, CodecFraming};
use crate::wire::write::varlong;

// The bits of the attributes. Legacy messages only have the first two parts.
pub(super) const CODEC_BITS: i16 = 0x07;
/// The attribute of a batch whose records all have the broker's time.
pub const LOG_APPEND_TIME: i16 = 0x08;
/// The attribute of a batch in a transaction.
pub const TRANSACTIONAL: i16 = 0x10;
/// The attribute of a batch with a control record, such as the marker that ends a transaction.
pub const CONTROL: i16 = 0x20;
/// The attribute of a batch whose base timestamp is the time from which its tombstones may be deleted.
pub const DELETE_HORIZON: i16 = 0x40;

/// The codec in the attributes of batches and legacy messages.
pub(super) const GZIP: u8 = 1;

/// A record batch. Length, record count and CRC are computed when it is encoded.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct RecordBatch {
    /// Offset of the first record.
    pub base_offset: i64,
    /// Epoch of the leader that appended the batch; -1 before that.
    pub partition_leader_epoch: i32,
    /// Flags: compression, timestamp type, transactional, control.
    pub attributes: i16,
    /// Offset of the last record, relative to `base_offset`.
    pub last_offset_delta: i32,
    /// Base for the timestamps of the records, in milliseconds since 1970.
    pub base_timestamp: i64,
    /// Latest timestamp of all records, in milliseconds since 1970.
    pub max_timestamp: i64,
    /// Id of an idempotent producer, or -1.
    pub producer_id: i64,
    /// Epoch of an idempotent producer, or -1.
    pub producer_epoch: i16,
    /// Sequence number of the first record, or -1 without an idempotent producer.
    pub base_sequence: i32,
    /// The records, in offset order.
    pub records: Vec<Record>,
}

/// A record in a batch. `None` is null.
#[derive(Debug, Clone, PartialEq, Eq, Default)]
pub struct Record {
    /// Timestamp relative to the batch's `base_timestamp`, in milliseconds.
    pub timestamp_delta: i64,
    /// Offset relative to the batch's `base_offset`.
    pub offset_delta: i32,
    /// Key, usually used for partitioning.
    pub key: Option<Vec<u8>>,
    /// Value. Null deletes the key in compacted topics.
    pub value: Option<Vec<u8>>,
    /// Names and values of the headers.
    pub headers: Vec<(Vec<u8>, Option<Vec<u8>>)>,
}

impl Default for RecordBatch {
    /// An empty batch, as written by Kafka.
    fn default() -> Self {
        Self {
            base_offset: 0,
            partition_leader_epoch: -1,
            attributes: 0,
            last_offset_delta: 0,
            base_timestamp: -1,
            max_timestamp: 0,
            producer_id: -1,
            producer_epoch: -1,
            base_sequence: -1,
            records: Vec::new(),
        }
    }
}

impl RecordBatch {
    /// Creates a batch of records with consecutive offsets. Overwrites the offset deltas of `records`.
    pub fn new(base_offset: i64, base_timestamp: i64, mut records: Vec<Record>) -> Self {
        for (delta, record) in (0..).zip(&mut records) {
            record.offset_delta = delta;
        }
        Self {
            base_offset,
            last_offset_delta: records.last().map_or(0, |record| record.offset_delta),
            base_timestamp,
            max_timestamp: base_timestamp
                .saturating_add(records.iter().map(|record| record.timestamp_delta).max().unwrap_or(0)),
            records,
            ..Self::default()
        }
    }

    /// Encodes the batch: a header of 61 bytes, then the records.
    pub fn encode(&self) -> Vec<u8> {
        self.with_header(self.attributes, self.records.len(), &self.encoded_records())
    }

    /// Encodes the batch with its records compressed by gzip. `attributes` must not name a codec.
    pub fn encode_gzip(&self) -> Vec<u8> {
        self.with_header(self.attributes | i16::from(GZIP), self.records.len(), &gzip(&self.encoded_records()))
    }

    /// Encodes the batch with its records compressed by the codec that its attributes name. The framing of another
    /// codec is ignored.
    pub fn encode_compressed(&self, framing: Option<CodecFraming>) -> Result<Vec<u8>, EncodeError> {
        self.encode_around(self.records.len(), self.encoded_records(), framing)
    }

    /// Encodes the batch with `count` records that are already encoded, and with the codec that its attributes name.
    pub(super) fn encode_around(
        &self,
        count: usize,
        records: Vec<u8>,
        framing: Option<CodecFraming>,
    ) -> Result<Vec<u8>, EncodeError> {
        let codec = Codec::from_attributes(self.attributes);
        let records = match framing {
            Some(framing) if framing.codec() == codec => compress_framed(framing, &records)?,
            _ => compress(codec, 2, records)?,
        };
        Ok(self.with_header(self.attributes, count, &records))
    }

    fn encoded_records(&self) -> Vec<u8> {
        let mut bytes = Vec::new();
        for record in &self.records {
            record.encode(&mut bytes);
        }
        bytes
    }

    fn with_header(&self, attributes: i16, count: usize, records: &[u8]) -> Vec<u8> {
        // The CRC covers everything after it.
        let mut checked = Vec::new();
        checked.extend(attributes.to_be_bytes());
        checked.extend(self.last_offset_delta.to_be_bytes());
        checked.extend(self.base_timestamp.to_be_bytes());
        checked.extend(self.max_timestamp.to_be_bytes());
        checked.extend(self.producer_id.to_be_bytes());
        checked.extend(self.producer_epoch.to_be_bytes());
        checked.extend(self.base_sequence.to_be_bytes());
        checked.extend((count as u32).to_be_bytes());
        checked.extend(records);

        let mut batch = Vec::with_capacity(checked.len() + 21);
        batch.extend(self.base_offset.to_be_bytes());
        // The length includes leader epoch, magic and CRC.
        batch.extend((checked.len() as u32 + 9).to_be_bytes());
        batch.extend(self.partition_leader_epoch.to_be_bytes());
        batch.push(2);
        batch.extend(crc32c::crc32c(&checked).to_be_bytes());
        batch.extend(checked);
        batch
    }
}

impl Record {
    pub(super) fn encode(&self, out: &mut Vec<u8>) {
        let mut body = vec![0]; // attributes, currently unused
        varlong(&mut body, self.timestamp_delta);
        varlong(&mut body, self.offset_delta.into());
        sized(&mut body, self.key.as_deref());
        sized(&mut body, self.value.as_deref());
        varlong(&mut body, length(self.headers.len()));
        for (name, value) in &self.headers {
            sized(&mut body, Some(name));
            sized(&mut body, value.as_deref());
        }
        sized(out, Some(&body));
    }
}

fn sized(out: &mut Vec<u8>, bytes: Option<&[u8]>) {
    varlong(out, bytes.map_or(-1, |bytes| length(bytes.len())));
    out.extend(bytes.unwrap_or_default());
}

fn length(length: usize) -> i64 {
    // Slices are never longer than isize::MAX.
    i64::try_from(length).unwrap_or(i64::MAX)
}
