//! Boundaries of record batches, found by the header fields that all formats have in common. Constants are named as in
//! Kafka.

use crate::wire::batch::{LOG_OVERHEAD, RECORD_BATCH_OVERHEAD, length_and_magic, record_bytes};
use crate::wire::{Bytes, read};

/// Offset of the length in all formats.
pub(in crate::dissect) const LENGTH_OFFSET: usize = 8;
/// Offset of the magic in all formats.
pub(in crate::dissect) const MAGIC_OFFSET: usize = 16;
/// Offset of the attributes in format 2. The checksum covers everything from here on.
pub(in crate::dissect) const ATTRIBUTES_OFFSET: usize = 21;
/// Size of an empty message in formats 0 and 1.
const MIN_MESSAGE_V0: usize = 26;
const MIN_MESSAGE_V1: usize = 34;

/// Result of looking for the next batch.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(in crate::dissect) enum NextBatch {
    /// A complete batch or legacy message, with its format and total size.
    Complete { magic: u8, total: usize },
    /// An incomplete batch, or no data.
    Partial,
    /// Unknown record format.
    UnknownMagic(u8),
    /// The length is below the minimum of the format.
    InvalidLength { length: i32, min: u32 },
}

/// Reads the header of the first batch.
#[inline]
pub(in crate::dissect) fn next_batch(bytes: &[u8]) -> NextBatch {
    let Some((length, magic)) = read(bytes, length_and_magic) else { return NextBatch::Partial };
    let Some(&min) = [MIN_MESSAGE_V0, MIN_MESSAGE_V1, RECORD_BATCH_OVERHEAD].get(usize::from(magic)) else {
        return NextBatch::UnknownMagic(magic);
    };
    let total = usize::try_from(length).map_or(0, |length| length + LOG_OVERHEAD);
    if total < min {
        return NextBatch::InvalidLength { length, min: (min - LOG_OVERHEAD) as u32 };
    }
    if total > bytes.len() { NextBatch::Partial } else { NextBatch::Complete { magic, total } }
}

/// Whether the lengths of uncompressed records add up to their number.
pub(in crate::dissect) fn have_count(records: &[u8], count: i32) -> bool {
    let rest = (0..count).try_fold(Bytes::new(records), |rest, _| Some(record_bytes(rest).ok()?.0));
    count >= 0 && rest.is_some_and(Bytes::is_empty)
}
