//! How surprising a value is, in bits. Bytes that are read at the wrong place give large numbers and no text, so the
//! reading with the lowest sum is the likeliest. `None` is a value that no implementation sends.

use super::BatchInfo;
use crate::protocol::{Field, Type};

/// Longer contents are only examined this far.
pub(crate) const SAMPLE: usize = 256;
/// The cost of records that end within a batch, besides that of its bytes.
const CUT_BATCH: u32 = 12;

/// The cost of a number in a field.
pub fn number(field: Option<&Field>, ty: Type, value: i64) -> Option<u32> {
    let bits = |number: u64| number.bit_width();
    match value {
        0 | 1 if ty == Type::Bool => Some(1),
        _ if ty == Type::Bool => None,
        0 => Some(1),
        -1..=1000 if field.is_some_and(|field| field.is_error_code) => Some(if value < 200 { 7 } else { 16 }),
        _ if field.is_some_and(|field| field.is_error_code) => None,
        -1 => Some(2),
        -0x8000_0000 | 0x7fff_ffff | i64::MIN | i64::MAX => Some(5),
        ..-1 => Some(8 + bits(value.unsigned_abs())),
        // Milliseconds since 1970.
        1_000_000_000_000..4_000_000_000_000 => Some(28),
        _ => {
            // Settings are round numbers: decimal ones, or binary ones for sizes.
            let value = value.unsigned_abs();
            let zeros = (1..=9).take_while(|power| value.is_multiple_of(10_u64.pow(*power))).count() as u32;
            let decimal = bits(value / 10_u64.pow(zeros)) + zeros;
            let is_size = value >= 1024 && field.is_some_and(|field| field.name.ends_with("Bytes"));
            Some(2 + decimal.min(if is_size { bits(value >> value.trailing_zeros()) + 3 } else { u32::MAX }))
        }
    }
}

/// The cost of a length or count; `None` is null.
pub fn length(length: Option<usize>) -> u32 {
    length.map_or(2, |length| 2 + usize::BITS - length.leading_zeros())
}

/// The cost of the contents of a string.
pub fn text(bytes: &[u8]) -> Option<u32> {
    let sample = bytes.get(..SAMPLE).unwrap_or(bytes);
    let is_cut = |error: std::str::Utf8Error| error.error_len().is_none() && sample.len() < bytes.len();
    let is_text = str::from_utf8(sample).map_or_else(is_cut, |_| true)
        && !sample.iter().any(|byte| byte.is_ascii_control() && !matches!(byte, b'\t' | b'\n' | b'\r'));
    is_text.then(|| times(bytes.len(), 5))
}

/// Bytes without a known structure.
pub fn bytes(bytes: &[u8]) -> u32 {
    let (sample, rest) = bytes.split_at(bytes.len().min(SAMPLE));
    let cost = |byte: &u8| match byte {
        0 | 0xff => 1,
        b' '..=b'~' => 7,
        _ => 9,
    };
    sample.iter().map(cost).sum::<u32>().saturating_add(times(rest.len(), 7))
}

/// Bytes after the last field. Zeros may be the unused end of a buffer, which can have any length.
pub(crate) fn surplus(rest: &[u8]) -> u32 {
    if is_padding(rest) { bytes(rest).min(length(Some(rest.len()))) } else { bytes(rest) }
}

/// Whether surplus bytes look like padding.
pub(crate) fn is_padding(rest: &[u8]) -> bool {
    rest.iter().all(|byte| *byte == 0)
}

/// The cost of bytes whose format is unknown.
pub(crate) fn opaque(bytes: &[u8]) -> u32 {
    let zeros = bytes.iter().map(|byte| usize::from(*byte == 0)).sum::<usize>();
    match (bytes.first_chunk(), bytes.len()) {
        _ if zeros == bytes.len() => 4,
        // Reserved ids are small numbers.
        (_, 16) if zeros == 15 => 4,
        (Some(float), 8) if (1e-6..1e18).contains(&f64::from_be_bytes(*float).abs()) => 20,
        // Ids are random, so they have few zeros.
        _ => times(bytes.len(), 7) + times(zeros.saturating_sub(1), 4),
    }
}

/// The size and number of the complete batches at the start of some bytes.
pub fn batches(records: &[u8]) -> (usize, usize) {
    BatchInfo::batches(records).fold((0, 0), |(size, count), (_, batch)| (size + batch.len(), count + 1))
}

/// Records whose first `complete` bytes are batches. Responses may end within one.
pub fn records(size: usize, complete: usize, is_request: bool) -> Option<u32> {
    let partial = size - complete;
    if partial > 0 && is_request {
        return None;
    }
    let of_cut = if partial > 0 { CUT_BATCH } else { 0 };
    Some(times(complete, 1).saturating_add(times(partial, 9)) + of_cut)
}

fn times(count: usize, bits: u32) -> u32 {
    (count.min(1 << 27) as u32) * bits
}
