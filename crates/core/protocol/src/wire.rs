//! nom parsers for the primitive types of Kafka's protocol. Numbers are big-endian; variable-length integers are
//! encoded as in KIP-482 and record format 2.
//!
//! A parser takes [`Bytes`] and returns the remaining input and the value, or a [`WireError`] with the offset of the
//! invalid value. Lengths are checked against the available bytes.
//!
//! Parsers that run for each value or record call others directly. nom's adapter for functions isn't inlined, so
//! passing them to a combinator would cost more than the parsing.

pub mod batch;
mod bytes;
pub mod frame;
pub mod kerberos;
mod number;
pub(crate) mod write;

pub use bytes::Bytes;

use nom::bytes::take_while_m_n;
use nom::error::{ErrorKind, ParseError};
use nom::{Err, IResult, Needed, Parser};

use self::number::{be_f64, be_i8, be_i16, be_i32, be_i64, be_u8, be_u16, be_u32, be_u128, le_u32, le_u64};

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
    /// A condition of a nom combinator doesn't hold. The parsers of primitive types never return this.
    Other,
}

impl<'a> ParseError<Bytes<'a>> for WireError {
    #[inline]
    fn from_error_kind(input: Bytes<'a>, _: ErrorKind) -> Self {
        Self { offset: input.offset(), kind: WireErrorKind::Other }
    }

    #[inline]
    fn append(_: Bytes<'a>, _: ErrorKind, other: Self) -> Self {
        other
    }
}

#[inline]
fn failed<T>(input: Bytes<'_>, kind: WireErrorKind) -> Parsed<'_, T> {
    Err(Err::Error(WireError { offset: input.offset(), kind }))
}

/// Runs a parser in nom's streaming mode, which says how many bytes are missing, on input that won't grow.
#[inline]
fn complete<'a, T>(
    input: Bytes<'a>,
    mut parser: impl Parser<Bytes<'a>, Output = T, Error = WireError>,
) -> Parsed<'a, T> {
    match parser.parse(input) {
        Err(Err::Incomplete(needed)) => {
            let (available, missing) = (input.len(), if let Needed::Size(size) = needed { size.get() } else { 1 });
            let needed = available.saturating_add(missing) as u32;
            failed(input, WireErrorKind::UnexpectedEnd { needed, available: available as u32 })
        }
        parsed => parsed,
    }
}

/// Runs a parser on the start of some bytes, for callers that needn't know why it fails.
#[inline]
pub fn read<'a, T>(bytes: &'a [u8], parser: impl FnOnce(Bytes<'a>) -> Parsed<'a, T>) -> Option<T> {
    parser(Bytes::new(bytes)).ok().map(|(_, value)| value)
}

/// Takes `count` bytes.
#[inline]
pub fn take(input: Bytes<'_>, count: usize) -> Parsed<'_, &[u8]> {
    complete(input, nom::bytes::take(count).map(Bytes::as_slice))
}

macro_rules! fixed_width {
    ($($(#[$doc:meta])* $name:ident: $type:ty = $parser:expr;)*) => {$(
        $(#[$doc])*
        #[inline]
        pub fn $name(input: Bytes<'_>) -> Parsed<'_, $type> {
            complete(input, $parser)
        }
    )*};
}

fixed_width! {
    /// Signed 8-bit integer.
    int8: i8 = be_i8();
    /// Unsigned 8-bit integer.
    uint8: u8 = be_u8();
    /// Signed 16-bit integer.
    int16: i16 = be_i16();
    /// Unsigned 16-bit integer.
    uint16: u16 = be_u16();
    /// Signed 32-bit integer.
    int32: i32 = be_i32();
    /// Unsigned 32-bit integer.
    uint32: u32 = be_u32();
    /// Signed 64-bit integer.
    int64: i64 = be_i64();
    /// IEEE 754 double.
    float64: f64 = be_f64();
    /// UUID: 16 bytes, most significant first.
    uuid: [u8; 16] = be_u128().map(u128::to_be_bytes);
    /// Little-endian 64-bit integer, as in Protocol Buffers.
    fixed64: u64 = le_u64();
    /// The same with 32 bits.
    fixed32: u32 = le_u32();
}

/// Unsigned variable-length integer of up to 5 bytes (KIP-482). Like Kafka, ignores bits beyond the 32nd.
#[inline]
pub fn uvarint(input: Bytes<'_>) -> Parsed<'_, u32> {
    let (rest, number) = base_128::<5>(input)?;
    Ok((rest, number as u32))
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
    let (rest, raw) = uvarlong(input)?;
    Ok((rest, (raw >> 1).cast_signed() ^ -(raw & 1).cast_signed()))
}

/// Unsigned variable-length integer of up to 10 bytes, as in Protocol Buffers. Ignores bits beyond the 64th.
#[inline]
pub fn uvarlong(input: Bytes<'_>) -> Parsed<'_, u64> {
    base_128::<10>(input)
}

/// Up to `LIMIT` groups of seven bits, the least significant first. The high bit of a byte says that another follows.
#[inline]
fn base_128<const LIMIT: u8>(input: Bytes<'_>) -> Parsed<'_, u64> {
    match *input.as_slice() {
        [byte @ ..0x80, ..] => Ok((input.split(1).1, byte.into())),
        [low, high @ ..0x80, ..] => Ok((input.split(2).1, u64::from(high) << 7 | u64::from(low & 0x7f))),
        _ => long_base_128::<LIMIT>(input),
    }
}

fn long_base_128<const LIMIT: u8>(input: Bytes<'_>) -> Parsed<'_, u64> {
    let leading = take_while_m_n(0, usize::from(LIMIT) - 1, |byte| byte >= 0x80);
    match complete(input, (leading, be_u8()))? {
        (_, (_, 0x80..)) => failed(input, WireErrorKind::VarintTooLong { limit: LIMIT }),
        (rest, (leading, last)) => {
            let add = |number: u64, byte: &u8| number << 7 | u64::from(byte & 0x7f);
            Ok((rest, leading.as_slice().iter().rfold(last.into(), add)))
        }
    }
}

/// The length of a value. `None` for null.
pub type Length = Option<u32>;

/// Length as an int16, with -1 for null.
#[inline]
pub fn length16(input: Bytes<'_>) -> Parsed<'_, Length> {
    signed_length(input, be_i16().map(i32::from))
}

/// Length as an int32, with -1 for null.
#[inline]
pub fn length32(input: Bytes<'_>) -> Parsed<'_, Length> {
    signed_length(input, be_i32())
}

/// Compact length: the length plus one as a uvarint, with 0 for null (KIP-482).
#[inline]
pub fn length_compact(input: Bytes<'_>) -> Parsed<'_, Length> {
    let (rest, plus_one) = uvarint(input)?;
    Ok((rest, plus_one.checked_sub(1)))
}

/// Length as a uvarint of up to 10 bytes, as in Protocol Buffers. Never null.
#[inline]
pub(crate) fn length_varint(input: Bytes<'_>) -> Parsed<'_, Length> {
    let (rest, length) = uvarlong(input)?;
    if let Ok(length) = u32::try_from(length) {
        return Ok((rest, Some(length)));
    }
    let length = i64::try_from(length).unwrap_or(i64::MAX);
    failed(input, WireErrorKind::LengthTooLarge { length, available: rest.len() as u32 })
}

/// Length as a zigzag varint of up to 10 bytes, as in Avro. Never null.
#[inline]
pub(crate) fn length_zigzag(input: Bytes<'_>) -> Parsed<'_, Length> {
    let (rest, length) = varlong(input)?;
    match u32::try_from(length) {
        Ok(length) => Ok((rest, Some(length))),
        Err(_) if length < 0 => failed(input, WireErrorKind::LengthNegative { length }),
        Err(_) => failed(input, WireErrorKind::LengthTooLarge { length, available: rest.len() as u32 }),
    }
}

#[inline]
fn signed_length<'a>(
    input: Bytes<'a>,
    number: impl Parser<Bytes<'a>, Output = i32, Error = WireError>,
) -> Parsed<'a, Length> {
    match complete(input, number)? {
        (rest, length @ -1..) => Ok((rest, u32::try_from(length).ok())),
        (_, length) => failed(input, WireErrorKind::LengthNegative { length: length.into() }),
    }
}

/// A length and that many bytes. `None` for null.
///
/// A string has a [`length16`], and a compact string a [`length_compact`]. `dissect/primitive.rs` has the parser of each type.
#[inline]
pub fn sized<'a>(input: Bytes<'a>, length: impl Fn(Bytes<'a>) -> Parsed<'a, Length>) -> Parsed<'a, Option<&'a [u8]>> {
    match length(input)? {
        (rest, None) => Ok((rest, None)),
        (rest, Some(length)) => nom::bytes::take(length).map(|bytes| Some(Bytes::as_slice(bytes))).parse(rest).or_else(
            |_: Err<WireError>| {
                failed(input, WireErrorKind::LengthTooLarge { length: length.into(), available: rest.len() as u32 })
            },
        ),
    }
}

#[cfg(test)]
mod tests;
