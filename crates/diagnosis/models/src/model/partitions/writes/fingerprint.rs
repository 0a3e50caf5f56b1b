//! Reduces records to hashes, so that they can be recognized in other batches.

use std::hash::BuildHasher;

use foldhash::quality::FixedState;
use kafkascope_protocol::dissect::{BatchInfo, Codec, inflate, may_be_redacted_record};
use kafkascope_protocol::wire::batch::{batch_header, legacy_record, message_header, sized_record};
use kafkascope_protocol::wire::{self, Bytes};

/// Limits of decompression, so that the work stays linear.
const MAX_RATIO: u32 = 1024;
const MAX_INFLATED: u32 = 16 << 20;
const NO_TIMESTAMP: i64 = -1;

#[derive(Debug, Clone, Copy, PartialEq, Eq, Hash)]
pub(super) struct Fingerprint {
    /// A hash of the record's key, value and headers.
    pub contents: u64,
    /// A slice has masked them, so the hash only stands for their lengths.
    pub is_masked: bool,
    timestamp: i64,
}

/// Returns a fingerprint for each of the `count` records that some batches state, or none if that number is impossible.
pub(super) fn of_records(batches: &[u8], count: usize) -> Vec<Fingerprint> {
    let mut fingerprints = Vec::new();
    let is_read =
        BatchInfo::batches(batches).all(|(info, batch)| read_batch(info, batch, count, &mut fingerprints).is_some());
    if is_read && fingerprints.len() == count {
        return fingerprints;
    }
    // Invalid batches and compressed legacy messages are compared as a whole. They may state any number of records.
    if count > batches.len() {
        return Vec::new();
    }
    let hash = FixedState::default().hash_one(batches);
    let stand_in =
        |position| Fingerprint { contents: hash.wrapping_add(position), is_masked: false, timestamp: NO_TIMESTAMP };
    (0..count as u64).map(stand_in).collect()
}

/// Adds fingerprints until there are more than `limit`. Returns `None` if the batch is invalid.
fn read_batch(info: BatchInfo, batch: &[u8], limit: usize, fingerprints: &mut Vec<Fingerprint>) -> Option<()> {
    let hasher = FixedState::default();
    if let Ok((key_and_value, _)) = message_header(Bytes::new(batch)) {
        let contents = hasher.hash_one(key_and_value.as_slice());
        let is_masked = wire::read(batch, legacy_record).is_some_and(|[key, value]| may_be_redacted_record(key, value));
        fingerprints.push(Fingerprint { contents, is_masked, timestamp: info.base_timestamp });
        return Some(());
    }
    let (body, _) = batch_header(Bytes::new(batch)).ok()?;
    let mut records = body.as_slice();
    let mut inflated = Vec::new();
    if info.codec() != Codec::NONE {
        let max_size = (batch.len() as u32).saturating_mul(MAX_RATIO).min(MAX_INFLATED);
        inflate(info.codec(), info.magic, records, max_size, &mut inflated).ok()?;
        records = &inflated;
    }
    let mut rest = Bytes::new(records);
    while !rest.is_empty() && fingerprints.len() <= limit {
        let (after, record) = sized_record(rest).ok()?;
        fingerprints.push(Fingerprint {
            contents: hasher.hash_one((record.key, record.value, record.headers)),
            is_masked: may_be_redacted_record(record.key, record.value),
            timestamp: info.base_timestamp.wrapping_add(record.timestamp_delta),
        });
        rest = after;
    }
    Some(())
}
