//! Record batches (format 2), and the messages of formats 0 and 1. Names are those of Kafka's documentation.
#![expect(missing_docs, reason = "fields are named as in Kafka's documentation")]
#![expect(clippy::inline_always, reason = "most callers need few of the fields, and none of the errors")]

use std::ops::RangeInclusive;

use nom::Parser;
use nom::bytes::take;
use nom::combinator::{cond, eof, verify};
use nom::sequence::preceded;

use super::number::{be_i16, be_i32, be_i64, be_u8, be_u32};
use super::{
    Bytes, Parsed, WireError, WireErrorKind, complete, failed, int8, int16, int32, length32, sized, varint, varlong,
};

/// Size of the offset and length that all formats start with.
pub const LOG_OVERHEAD: usize = 12;
/// Size of an empty batch in format 2.
pub const RECORD_BATCH_OVERHEAD: usize = 61;

/// The offset of a batch or message, and the length of what follows.
#[inline]
pub fn offset_and_length(input: Bytes<'_>) -> Parsed<'_, (i64, i32)> {
    complete(input, (be_i64(), be_i32()))
}

/// The length and the format, which is at the same position in all formats.
#[inline]
pub fn length_and_magic(input: Bytes<'_>) -> Parsed<'_, (i32, u8)> {
    complete(input, (preceded(be_i64(), be_i32()), preceded(be_i32(), be_u8())))
}

/// The header of a record batch.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub struct BatchHeader {
    pub base_offset: i64,
    pub batch_length: i32,
    pub partition_leader_epoch: i32,
    /// Covers everything after it.
    pub crc: u32,
    pub attributes: i16,
    pub last_offset_delta: i32,
    pub base_timestamp: i64,
    pub max_timestamp: i64,
    /// -1 unless the producer is idempotent, like the epoch and the sequence.
    pub producer_id: i64,
    pub producer_epoch: i16,
    pub base_sequence: i32,
    pub records_count: i32,
}

/// The header of a record batch. The records follow, compressed as its attributes say.
#[inline(always)]
pub fn batch_header(input: Bytes<'_>) -> Parsed<'_, BatchHeader> {
    let (input, (base_offset, batch_length)) = offset_and_length(input)?;
    let (input, (partition_leader_epoch, _magic, crc)) = complete(input, (be_i32(), magic(2..=2), be_u32()))?;
    let (input, (attributes, last_offset_delta)) = complete(input, (be_i16(), be_i32()))?;
    let (input, (base_timestamp, max_timestamp)) = complete(input, (be_i64(), be_i64()))?;
    let (input, (producer_id, producer_epoch, base_sequence)) = complete(input, (be_i64(), be_i16(), be_i32()))?;
    let (input, records_count) = int32(input)?;
    let header = BatchHeader {
        base_offset,
        batch_length,
        partition_leader_epoch,
        crc,
        attributes,
        last_offset_delta,
        base_timestamp,
        max_timestamp,
        producer_id,
        producer_epoch,
        base_sequence,
        records_count,
    };
    Ok((input, header))
}

/// The fields of a legacy message before its key and value.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub struct MessageHeader {
    pub offset: i64,
    pub message_size: i32,
    /// Covers everything after it.
    pub crc: u32,
    pub magic: u8,
    pub attributes: u8,
    /// Only in format 1.
    pub timestamp: Option<i64>,
}

/// The header of a message in format 0 or 1.
#[inline]
pub fn message_header(input: Bytes<'_>) -> Parsed<'_, MessageHeader> {
    let (input, (offset, message_size)) = offset_and_length(input)?;
    let (input, (crc, magic, attributes)) = complete(input, (be_u32(), magic(0..=1), be_u8()))?;
    let (input, timestamp) = complete(input, cond(magic == 1, be_i64()))?;
    Ok((input, MessageHeader { offset, message_size, crc, magic, attributes, timestamp }))
}

/// The key and the value of a message in format 0 or 1, which have to end it.
#[inline]
pub fn legacy_record(input: Bytes<'_>) -> Parsed<'_, [Option<&[u8]>; 2]> {
    let (input, _) = message_header(input)?;
    let (input, key) = sized(input, length32)?;
    let (input, value) = sized(input, length32)?;
    Ok((eof(input)?.0, [key, value]))
}

#[inline]
fn magic<'a>(formats: RangeInclusive<u8>) -> impl Parser<Bytes<'a>, Output = u8, Error = WireError> {
    verify(be_u8(), move |magic| formats.contains(magic))
}

/// A record of format 2.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub struct Record<'b> {
    pub timestamp_delta: i64,
    pub offset_delta: i32,
    pub key: Option<&'b [u8]>,
    pub value: Option<&'b [u8]>,
    /// Any number of valid [`header`]s.
    pub headers: &'b [u8],
}

/// The length of a record, and the bytes that it covers.
#[inline(always)]
pub fn record_bytes(input: Bytes<'_>) -> Parsed<'_, Bytes<'_>> {
    let (input, length) = count(input)?;
    complete(input, take(length))
}

/// The fields of a record, which have to fill its [bytes](record_bytes).
#[inline]
pub fn record(input: Bytes<'_>) -> Parsed<'_, Record<'_>> {
    let (input, _attributes) = int8(input)?;
    let (input, timestamp_delta) = varlong(input)?;
    let (input, offset_delta) = varint(input)?;
    let (input, key) = nullable_bytes(input)?;
    let (input, value) = nullable_bytes(input)?;
    let (headers, count) = count(input)?;
    let (input, _) = eof((0..count).try_fold(headers, |input, _| Ok(header(input)?.0))?)?;
    Ok((input, Record { timestamp_delta, offset_delta, key, value, headers: headers.as_slice() }))
}

/// Key and value of a record header. The key can't be null.
#[inline]
pub fn header(input: Bytes<'_>) -> Parsed<'_, (&[u8], Option<&[u8]>)> {
    let (input, length) = count(input)?;
    let (input, key) = complete(input, take(length))?;
    let (input, value) = nullable_bytes(input)?;
    Ok((input, (key.as_slice(), value)))
}

/// The type in the key of a control record, after its version (KIP-98).
#[inline]
pub fn control_key(input: Bytes<'_>) -> Parsed<'_, i16> {
    preceded(int16, int16).parse(input)
}

/// A record with its length.
#[inline]
pub fn sized_record(input: Bytes<'_>) -> Parsed<'_, Record<'_>> {
    let (rest, bytes) = record_bytes(input)?;
    Ok((rest, record(bytes)?.1))
}

/// The type of a control record.
pub fn control_type(input: Bytes<'_>) -> Parsed<'_, i16> {
    let (rest, record) = sized_record(input)?;
    Ok((rest, control_key(Bytes::new(record.key.unwrap_or_default()))?.1))
}

#[inline]
fn count(input: Bytes<'_>) -> Parsed<'_, usize> {
    let (rest, number) = varint(input)?;
    match usize::try_from(number) {
        Ok(count) => Ok((rest, count)),
        Err(_) => failed(input, WireErrorKind::LengthNegative { length: number.into() }),
    }
}

/// A varint and that many bytes. Any negative length means null.
#[inline]
fn nullable_bytes(input: Bytes<'_>) -> Parsed<'_, Option<&[u8]>> {
    sized(input, |input| varint(input).map(|(rest, length)| (rest, u32::try_from(length).ok())))
}
