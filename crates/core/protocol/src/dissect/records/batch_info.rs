//! Header information of record batches and legacy messages.

use super::checksum::{self, checksum};
use super::framing::{NextBatch, next_batch};
use crate::dissect::Codec;
use crate::dissect::container::Compression;
use crate::wire::batch::{
    BatchHeader, LOG_OVERHEAD, MessageHeader, batch_header, length_and_magic, message_header, offset_and_length,
};
use crate::wire::{self, Bytes};

/// Header information of a record batch or a legacy message.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub struct BatchInfo {
    /// Record format: 0, 1 or 2.
    pub magic: u8,
    /// The checksum is correct.
    pub crc_valid: bool,
    /// Codec and flags.
    pub attributes: i16,
    /// Base offset for the records' offset deltas. For a legacy message, its offset.
    pub base_offset: i64,
    /// Base timestamp for the records' timestamp deltas. For a legacy message, its timestamp, or -1 in format 0.
    pub base_timestamp: i64,
    /// Latest timestamp of the records, or the time when the broker appended the batch.
    pub max_timestamp: i64,
}

impl From<BatchHeader> for BatchInfo {
    /// The checksum isn't verified.
    #[inline]
    fn from(BatchHeader { attributes, base_offset, base_timestamp, max_timestamp, .. }: BatchHeader) -> Self {
        Self { magic: 2, crc_valid: false, attributes, base_offset, base_timestamp, max_timestamp }
    }
}

impl BatchInfo {
    /// Reads the header of a complete batch or message and verifies the checksum. Returns `None` if the header is
    /// incomplete or its format unknown.
    pub fn read(bytes: &[u8]) -> Option<Self> {
        let (info, stored) = Self::with_checksum(bytes)?;
        Some(Self { crc_valid: stored == checksum(bytes, info.magic), ..info })
    }

    /// Reads the header without verifying the checksum; `crc_valid` is false.
    #[inline]
    pub fn peek(bytes: &[u8]) -> Option<Self> {
        Self::with_checksum(bytes).map(|(info, _)| info)
    }

    #[inline]
    fn with_checksum(bytes: &[u8]) -> Option<(Self, u32)> {
        if let Some(header) = wire::read(bytes, batch_header) {
            return Some((header.into(), header.crc));
        }
        let MessageHeader { offset: base_offset, crc, magic, attributes, timestamp, .. } =
            wire::read(bytes, message_header)?;
        let (attributes, time) = (attributes.into(), timestamp.unwrap_or(-1));
        Some((
            Self { magic, crc_valid: false, attributes, base_offset, base_timestamp: time, max_timestamp: time },
            crc,
        ))
    }

    /// Size of a batch or legacy message, as stated in its header.
    pub fn total_size(bytes: &[u8]) -> Option<u32> {
        let (_, length) = wire::read(bytes, offset_and_length)?;
        length.cast_unsigned().checked_add(LOG_OVERHEAD as u32)
    }

    /// Writes the correct checksum into a batch or legacy message.
    pub fn repair_checksum(batch: &mut [u8]) {
        let Some((_, magic)) = wire::read(batch, length_and_magic) else { return };
        let (start, correct) = (checksum::position(magic).start, checksum(batch, magic));
        if let Some(stored) = batch.get_mut(start..).and_then(<[u8]>::first_chunk_mut) {
            *stored = correct.to_be_bytes();
        }
    }

    /// Iterates over the headers and bytes of the complete batches in a records field, up to the first invalid one.
    pub fn batches(records: &[u8]) -> impl Iterator<Item = (Self, &[u8])> {
        let mut rest = records;
        std::iter::from_fn(move || {
            let NextBatch::Complete { total, .. } = next_batch(rest) else { return None };
            let (batch, after) = rest.split_at_checked(total)?;
            rest = after;
            Some((Self::peek(batch)?, batch))
        })
    }

    /// Whether a part of a snapshot starts with a complete batch. Its checksum proves that, or its offset if it is the first one.
    pub(super) fn starts_whole(self, bytes: Bytes<'_>) -> bool {
        let NextBatch::Complete { total, .. } = next_batch(bytes.as_slice()) else { return false };
        let whole = bytes.as_slice().get(..total).and_then(Self::read);
        whole.is_some_and(|info| {
            info.magic == self.magic && (info.crc_valid || info.magic == 2 && info.base_offset == 0)
        })
    }

    /// Codec and flags as text.
    pub fn flags(self) -> String {
        let mut text = String::new();
        self.write_flags(&mut text);
        text
    }

    /// Appends what [`BatchInfo::flags`] returns.
    pub fn write_flags(self, out: &mut String) {
        let time = if self.is_log_append_time() { "LogAppendTime" } else { "CreateTime" };
        let flags = [
            (self.magic > 0, time),
            (self.is_transactional(), "transactional"),
            (self.is_control(), "control"),
            (self.delete_horizon().is_some(), "delete horizon"),
        ];
        out.push_str(self.codec().name());
        for (_, word) in flags.into_iter().filter(|(is_set, _)| *is_set) {
            out.push_str(", ");
            out.push_str(word);
        }
    }

    /// Compression codec.
    #[inline]
    pub fn codec(self) -> Codec {
        Codec::from_attributes(self.attributes)
    }

    pub(in crate::dissect) fn compression(self) -> Compression {
        Compression { codec: self.codec(), magic: self.magic, records: None }
    }

    /// Converts the deltas of a record to its offset and timestamp.
    pub(super) fn absolute(self, offset_delta: i32, timestamp_delta: i64) -> (i64, i64) {
        let created = self.base_timestamp.wrapping_add(timestamp_delta);
        let timestamp = if self.is_log_append_time() { self.max_timestamp } else { created };
        (self.base_offset.wrapping_add(offset_delta.into()), timestamp)
    }

    /// Whether timestamps were assigned by the broker.
    pub fn is_log_append_time(self) -> bool {
        self.attributes & 0x8 != 0
    }

    /// Time in milliseconds from which the batch's tombstones may be removed, if the broker has set one (KIP-534).
    #[inline]
    pub fn delete_horizon(self) -> Option<i64> {
        (self.magic >= 2 && self.attributes & 0x40 != 0).then_some(self.base_timestamp)
    }

    /// Whether the batch belongs to a transaction.
    pub fn is_transactional(self) -> bool {
        self.magic >= 2 && self.attributes & 0x10 != 0
    }

    /// Whether the records are transaction markers or other control records.
    pub fn is_control(self) -> bool {
        self.magic >= 2 && self.attributes & 0x20 != 0
    }
}
