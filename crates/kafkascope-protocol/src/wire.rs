//! nom parsers for the primitive types of Kafka's protocol. Numbers are big-endian; variable-length integers are
//! encoded as in KIP-482 and record format 2.
//!
//! A parser takes [`Bytes`] and returns the remaining input and the value, or a [`WireError`] with the offset of the
//! invalid value. Lengths are checked against the available bytes.

mod bytes;

pub use bytes::Bytes;

use nom::{Err, IResult, Input};

/// The result of a parser.
pub type Parsed<'a, T> = IResult<Bytes<'a>, T, WireError>;

/// A value that can't be parsed.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub struct WireError {
    /// Offset of the value's first byte in the buffer.
    pub offset: u32,
    /// The kind of error.
    pub kind: WireErrorKind,
}

/// Reasons why a value can't be parsed.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum WireErrorKind {
    /// The input ends before the value does.
    UnexpectedEnd {
        /// Size of the value in bytes. A lower bound for variable-length integers.
        needed: u32,
        /// Number of remaining bytes.
        available: u32,
    },
    /// A variable-length integer exceeds its maximum size.
    VarintTooLong {
        /// Maximum size in bytes: 5 or 10.
        limit: u8,
    },
    /// A length exceeds the remaining input.
    LengthTooLarge {
        /// The decoded length. Compact lengths are stored plus one.
        length: i64,
        /// Number of bytes after the length.
        available: u32,
    },
    /// A length is negative, but not -1 for null.
    LengthNegative {
        /// The decoded length.
        length: i64,
    },
    /// A nom combinator failed. The parsers in this module never return this.
    Other,
}

impl<'a> nom::error::ParseError<Bytes<'a>> for WireError {
    fn from_error_kind(input: Bytes<'a>, _: nom::error::ErrorKind) -> Self {
        Self { offset: input.offset(), kind: WireErrorKind::Other }
    }

    fn append(_: Bytes<'a>, _: nom::error::ErrorKind, other: Self) -> Self {
        other
    }
}

#[cold]
fn failed<T>(input: Bytes<'_>, kind: WireErrorKind) -> Parsed<'_, T> {
    Err(Err::Error(WireError { offset: input.offset(), kind }))
}

#[cold]
fn short<T>(input: Bytes<'_>, needed: usize) -> Parsed<'_, T> {
    failed(input, WireErrorKind::UnexpectedEnd { needed: needed as u32, available: input.len() as u32 })
}

/// Takes `N` bytes.
#[inline]
fn array<const N: usize>(input: Bytes<'_>) -> Parsed<'_, [u8; N]> {
    match input.as_slice().first_chunk::<N>() {
        Some(chunk) => Ok((input.take_from(N), *chunk)),
        None => short(input, N),
    }
}

/// Takes `count` bytes.
#[inline]
pub fn take(input: Bytes<'_>, count: usize) -> Parsed<'_, &[u8]> {
    match input.as_slice().get(..count) {
        Some(bytes) => Ok((input.take_from(count), bytes)),
        None => short(input, count),
    }
}

macro_rules! fixed_width {
    ($($(#[$doc:meta])* $name:ident: $type:ty;)*) => {$(
        $(#[$doc])*
        #[inline]
        pub fn $name(input: Bytes<'_>) -> Parsed<'_, $type> {
            let (rest, bytes) = array(input)?;
            Ok((rest, <$type>::from_be_bytes(bytes)))
        }
    )*};
}

fixed_width! {
    /// Signed 8-bit integer.
    int8: i8;
    /// Unsigned 8-bit integer.
    uint8: u8;
    /// Signed 16-bit integer.
    int16: i16;
    /// Unsigned 16-bit integer.
    uint16: u16;
    /// Signed 32-bit integer.
    int32: i32;
    /// Unsigned 32-bit integer.
    uint32: u32;
    /// Signed 64-bit integer.
    int64: i64;
    /// IEEE 754 double.
    float64: f64;
}

/// UUID: 16 bytes, most significant first.
#[inline]
pub fn uuid(input: Bytes<'_>) -> Parsed<'_, [u8; 16]> {
    array(input)
}

/// Unsigned variable-length integer of up to 5 bytes (KIP-482). Like Kafka, ignores bits beyond the 32nd.
#[inline]
pub fn uvarint(input: Bytes<'_>) -> Parsed<'_, u32> {
    if let Some(&first) = input.as_slice().first()
        && first < 0x80
    {
        return Ok((input.take_from(1), u32::from(first)));
    }
    let (rest, value) = varint_bytes(input, 5)?;
    Ok((rest, value as u32))
}

/// Zigzag-encoded signed integer of up to 5 bytes, as in record format 2.
#[inline]
pub fn varint(input: Bytes<'_>) -> Parsed<'_, i32> {
    let (rest, raw) = uvarint(input)?;
    Ok((rest, (raw >> 1).cast_signed() ^ -(raw & 1).cast_signed()))
}

/// Zigzag-encoded signed integer of up to 10 bytes, as in record format 2.
#[inline]
pub fn varlong(input: Bytes<'_>) -> Parsed<'_, i64> {
    let (rest, raw) = match input.as_slice().first() {
        Some(&first) if first < 0x80 => (input.take_from(1), u64::from(first)),
        _ => varint_bytes(input, 10)?,
    };
    Ok((rest, (raw >> 1).cast_signed() ^ -(raw & 1).cast_signed()))
}

/// Unsigned variable-length integer of up to 10 bytes, as in Protocol Buffers. Ignores bits beyond the 64th.
#[inline]
pub fn uvarlong(input: Bytes<'_>) -> Parsed<'_, u64> {
    varint_bytes(input, 10)
}

/// Little-endian 64-bit integer, as in Protocol Buffers.
#[inline]
pub fn fixed64(input: Bytes<'_>) -> Parsed<'_, u64> {
    let (rest, bytes) = array(input)?;
    Ok((rest, u64::from_le_bytes(bytes)))
}

fn varint_bytes(input: Bytes<'_>, limit: u8) -> Parsed<'_, u64> {
    let mut value = 0u64;
    for (index, &byte) in input.as_slice().iter().take(usize::from(limit)).enumerate() {
        value |= u64::from(byte & 0x7f).wrapping_shl(7 * index as u32);
        if byte < 0x80 {
            return Ok((input.take_from(index + 1), value));
        }
    }
    if input.len() < usize::from(limit) {
        return short(input, input.len() + 1);
    }
    failed(input, WireErrorKind::VarintTooLong { limit })
}

/// The length of a value. `None` for null.
pub type Length = Option<u32>;

/// Length as an int16, with -1 for null.
#[inline]
pub fn length16(input: Bytes<'_>) -> Parsed<'_, Length> {
    let (rest, length) = int16(input)?;
    Ok((rest, signed_length(input, i32::from(length))?))
}

/// Length as an int32, with -1 for null.
#[inline]
pub fn length32(input: Bytes<'_>) -> Parsed<'_, Length> {
    let (rest, length) = int32(input)?;
    Ok((rest, signed_length(input, length)?))
}

/// Compact length: the length plus one as a uvarint, with 0 for null (KIP-482).
#[inline]
pub fn length_compact(input: Bytes<'_>) -> Parsed<'_, Length> {
    let (rest, plus_one) = uvarint(input)?;
    Ok((rest, plus_one.checked_sub(1)))
}

/// Length as a uvarint of up to 10 bytes, as in Protocol Buffers. Never null.
#[inline]
pub fn length_varint(input: Bytes<'_>) -> Parsed<'_, Length> {
    let (rest, length) = uvarlong(input)?;
    if let Ok(length) = u32::try_from(length) {
        return Ok((rest, Some(length)));
    }
    let length = i64::try_from(length).unwrap_or(i64::MAX);
    failed(input, WireErrorKind::LengthTooLarge { length, available: rest.len() as u32 })
}

#[inline]
fn signed_length(input: Bytes<'_>, length: i32) -> Result<Length, Err<WireError>> {
    match u32::try_from(length) {
        Ok(length) => Ok(Some(length)),
        Err(_) if length == -1 => Ok(None),
        Err(_) => Err(Err::Error(WireError {
            offset: input.offset(),
            kind: WireErrorKind::LengthNegative { length: i64::from(length) },
        })),
    }
}

/// A length and that many bytes. `None` for null.
#[inline]
pub fn sized<'a>(input: Bytes<'a>, length: impl Fn(Bytes<'a>) -> Parsed<'a, Length>) -> Parsed<'a, Option<&'a [u8]>> {
    let (rest, length) = length(input)?;
    let Some(length) = length else { return Ok((rest, None)) };
    match rest.as_slice().get(..length as usize) {
        Some(bytes) => Ok((rest.take_from(length as usize), Some(bytes))),
        None => {
            failed(input, WireErrorKind::LengthTooLarge { length: i64::from(length), available: rest.len() as u32 })
        }
    }
}

#[cfg(test)]
mod tests;
