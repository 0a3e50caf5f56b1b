//! Reads ordinary records in one step, for visitors that don't need their fields one by one.

use super::BatchInfo;
use crate::wire::{self, Bytes, batch};

/// A valid record of format 2 whose key and value are opaque bytes: they have none of Kafka's schemas and no
/// user-defined format, and aren't secret.
#[derive(Debug, Clone, Copy)]
pub struct PlainRecord<'b> {
    /// Absolute offset.
    pub offset: i64,
    /// Absolute timestamp in milliseconds.
    pub timestamp: i64,
    /// As on the wire. With `LogAppendTime`, it has no effect on the timestamp.
    pub timestamp_delta: i64,
    /// The key, or null.
    pub key: Option<&'b [u8]>,
    /// The value, or null.
    pub value: Option<&'b [u8]>,
    /// Encoded headers, which have been validated.
    headers: &'b [u8],
}

/// Key and value of a record header.
type Header<'b> = (&'b [u8], Option<&'b [u8]>);

/// Larger records are decoded field by field, so that a visitor can stop between their headers.
const MAX_SIZE: usize = 1 << 20;

impl<'b> PlainRecord<'b> {
    /// Reads the next record and returns it with its size. Returns `None` for records that must be decoded: invalid
    /// ones, so that their faults are reported, and very large ones.
    #[inline]
    pub(super) fn read(records: &'b [u8], info: BatchInfo, last_offset_delta: i32) -> Option<(Self, usize)> {
        let (rest, bytes) =
            batch::record_bytes(Bytes::new(records)).ok().filter(|(_, bytes)| bytes.len() <= MAX_SIZE)?;
        let batch::Record { timestamp_delta, offset_delta, key, value, headers } =
            wire::read(bytes.as_slice(), batch::record)?;
        let (offset, timestamp) = info.absolute(offset_delta, timestamp_delta);
        let is_in_batch = (0..=last_offset_delta).contains(&offset_delta);
        is_in_batch
            .then_some((Self { offset, timestamp, timestamp_delta, key, value, headers }, records.len() - rest.len()))
    }

    /// Iterates over the keys and values of the headers.
    #[inline]
    pub fn headers(&self) -> impl Iterator<Item = Header<'b>> + use<'b> {
        headers(self.headers)
    }
}

/// The headers of the record with these fields. An invalid record has none.
#[inline(never)]
pub(super) fn headers_of(fields: Bytes<'_>) -> impl Iterator<Item = Header<'_>> {
    headers(wire::read(fields.as_slice(), batch::record).map_or(&[], |record| record.headers))
}

#[inline]
fn headers(bytes: &[u8]) -> impl Iterator<Item = Header<'_>> {
    let mut rest = Bytes::new(bytes);
    std::iter::from_fn(move || {
        let (after, header) = batch::header(rest).ok()?;
        rest = after;
        Some(header)
    })
}
