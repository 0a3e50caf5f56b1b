//! Reads bytes as each primitive type, whatever the schema says they are.

use kafkascope_base::text::display_text;
use kafkascope_base::time::Time;
use kafkascope_base::units::{self, byte_count};
use kafkascope_protocol::dissect::uuid_text;
use kafkascope_protocol::wire::{self, Bytes, Parsed, WireError, WireErrorKind};

/// The name of a type, and the value or why the bytes aren't one.
pub(crate) type Reading = (&'static str, Result<String, String>);

/// Bytes of a string that are shown.
const MAX_TEXT: usize = 200;

/// The numbers at the start of `bytes`.
pub(crate) fn numbers(bytes: &[u8]) -> [Reading; 6] {
    [
        ("int8", integer::<1>(bytes)),
        ("int16", integer::<2>(bytes)),
        ("int32", integer::<4>(bytes)),
        ("int64", integer::<8>(bytes)),
        ("uvarint", sized(bytes, wire::uvarlong, |number| number.to_string())),
        ("varint", sized(bytes, wire::varlong, |number| format!("{number} by zigzag"))),
    ]
}

/// The strings, the UUID and the time at the start of `bytes`.
pub(crate) fn others(bytes: &[u8]) -> [Reading; 4] {
    [
        ("compact string", sized(bytes, |input| wire::sized(input, wire::length_compact), string)),
        ("string", sized(bytes, |input| wire::sized(input, wire::length16), string)),
        ("UUID", first(bytes).map(uuid_text)),
        ("timestamp", first(bytes).map(i64::from_be_bytes).and_then(timestamp)),
    ]
}

fn first<const N: usize>(bytes: &[u8]) -> Result<[u8; N], String> {
    bytes.first_chunk().copied().ok_or_else(|| format!("needs {}", byte_count(N as u64)))
}

/// A big-endian integer of `N` bytes. A negative one of up to 32 bits is also shown as unsigned.
fn integer<const N: usize>(bytes: &[u8]) -> Result<String, String> {
    let unsigned = first::<N>(bytes)?.into_iter().fold(0, |number, byte| number << 8 | u64::from(byte));
    let unused = 64 - 8 * N;
    let signed = (unsigned << unused).cast_signed() >> unused;
    Ok(if signed < 0 && N < 8 { format!("{signed} (uint {unsigned})") } else { signed.to_string() })
}

/// A value of variable size, with that size.
fn sized<'b, T>(
    bytes: &'b [u8],
    parser: impl FnOnce(Bytes<'b>) -> Parsed<'b, T>,
    text: impl FnOnce(T) -> String,
) -> Result<String, String> {
    let mut reason = String::new();
    let explain = |error: WireError| {
        reason = match error.kind {
            WireErrorKind::VarintTooLong { limit } => format!("varint exceeds {limit} bytes"),
            WireErrorKind::LengthTooLarge { length, available } => format!("length {length}, but {available} left"),
            WireErrorKind::LengthNegative { length } => format!("length {length}"),
            WireErrorKind::UnexpectedEnd { .. } | WireErrorKind::Other => "needs more bytes".to_owned(),
        };
    };
    let Ok((rest, value)) = parser(Bytes::new(bytes)).map_err(|error| error.map(explain)) else { return Err(reason) };
    Ok(format!("{} ({})", text(value), byte_count((bytes.len() - rest.len()) as u64)))
}

fn string(content: Option<&[u8]>) -> String {
    let Some(content) = content else { return "null".to_owned() };
    display_text(content.get(..MAX_TEXT).unwrap_or(content)) + if content.len() > MAX_TEXT { "…" } else { "" }
}

/// Milliseconds since 1970.
fn timestamp(milliseconds: i64) -> Result<String, String> {
    if milliseconds.checked_mul(Time::MILLISECOND).is_none_or(|time| time < 0) {
        return Err("out of range".to_owned());
    }
    let mut text = String::new();
    units::time(&mut text, milliseconds);
    Ok(text)
}

#[cfg(test)]
mod tests {
    use super::*;

    fn read(bytes: &[u8], ty: &str) -> Result<String, String> {
        numbers(bytes).into_iter().chain(others(bytes)).find(|(name, _)| *name == ty).unwrap().1
    }

    /// The varints are those of the Protocol Buffers documentation, the UUID is Kafka's `METADATA_TOPIC_ID`.
    #[test]
    fn reads_each_type() {
        for (bytes, ty, expected) in [
            (&[0x96, 0x01][..], "int8", Ok("-106 (uint 150)")),
            (&[0x96, 0x01], "int16", Ok("-27135 (uint 38401)")),
            (&[0x96, 0x01], "int32", Err("needs 4 bytes")),
            (&[0, 0, 0x23, 0x84, 9], "int32", Ok("9092")),
            (&[0xff; 8], "int64", Ok("-1")),
            (&[0x96, 0x01, 0x7f], "uvarint", Ok("150 (2 bytes)")),
            (&[0x96], "uvarint", Err("needs more bytes")),
            (&[0xff; 11], "uvarint", Err("varint exceeds 10 bytes")),
            (&[0xff, 0xff, 0xff, 0xff, 0x0f], "varint", Ok("-2147483648 by zigzag (5 bytes)")),
            (b"\x03a\x1bc", "compact string", Ok(r#""a\x1b" (3 bytes)"#)),
            (&[0], "compact string", Ok("null (1 byte)")),
            (&[9, 1], "compact string", Err("length 8, but 1 left")),
            (b"\0\x02abc", "string", Ok(r#""ab" (4 bytes)"#)),
            (&[0xff, 0xfe], "string", Err("length -2")),
            (&1_u128.to_be_bytes(), "UUID", Ok("AAAAAAAAAAAAAAAAAAAAAQ")),
            (&1_704_067_200_001_i64.to_be_bytes(), "timestamp", Ok("2024-01-01T00:00:00.001Z")),
            (&[0x7f; 8], "timestamp", Err("out of range")),
        ] {
            assert_eq!(read(bytes, ty), expected.map(str::to_owned).map_err(str::to_owned), "{bytes:02x?} {ty}");
        }
    }
}
