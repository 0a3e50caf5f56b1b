//! Reads ordinary records in one step, for visitors that don't need their fields one by one.
#![allow(clippy::inline_always, reason = "a call would take longer than reading a length")]

use super::BatchInfo;
use crate::wire::{self, Bytes};

/// A valid record of format 2 whose key and value are opaque bytes: they have no schema or user-defined format, and
/// aren't secret.
#[derive(Debug, Clone, Copy)]
pub struct PlainRecord<'b> {
    /// Absolute offset.
    pub offset: i64,
    /// Absolute timestamp in milliseconds.
    pub timestamp: i64,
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
        let mut rest = records;
        let record = sized(&mut rest)?.filter(|record| record.len() <= MAX_SIZE)?;
        let (_attributes, fields) = record.split_first()?;
        let (fields, timestamp_delta) = wire::varlong(Bytes::new(fields)).ok()?;
        let mut fields = fields.as_slice();
        let offset_delta = varint(&mut fields).filter(|delta| (0..=last_offset_delta).contains(delta))?;
        let (key, value) = (sized(&mut fields)?, sized(&mut fields)?);
        let count = u32::try_from(varint(&mut fields)?).ok()?;
        let headers = fields;
        for _ in 0..count {
            header(&mut fields)?;
        }
        let (offset, timestamp) = info.absolute(offset_delta, timestamp_delta);
        fields.is_empty().then_some((Self { offset, timestamp, key, value, headers }, records.len() - rest.len()))
    }

    /// Iterates over the keys and values of the headers.
    pub fn headers(&self) -> impl Iterator<Item = Header<'b>> + use<'b> {
        let mut rest = self.headers;
        std::iter::from_fn(move || if rest.is_empty() { None } else { header(&mut rest) })
    }
}

fn header<'b>(input: &mut &'b [u8]) -> Option<Header<'b>> {
    Some((sized(input)??, sized(input)?))
}

/// Reads a length and that many bytes. A negative length means null.
#[allow(clippy::option_option, reason = "invalid and null are different")]
#[inline(always)]
fn sized<'b>(input: &mut &'b [u8]) -> Option<Option<&'b [u8]>> {
    match usize::try_from(varint(input)?) {
        Ok(length) => input.split_off(..length).map(Some),
        Err(_) => Some(None),
    }
}

#[inline(always)]
fn varint(input: &mut &[u8]) -> Option<i32> {
    let (rest, number) = wire::varint(Bytes::new(input)).ok()?;
    *input = rest.as_slice();
    Some(number)
}
