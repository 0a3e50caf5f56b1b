//! Explains how values are encoded: varints, zigzag, length prefixes.

use std::fmt::Write;
use std::ops::Range;

use kafkascope_base::units;
use kafkascope_protocol::dissect::{Part, Value, value_of};
use kafkascope_protocol::protocol::{Encoding, Type};
use kafkascope_protocol::values::framing::Marker;
use kafkascope_protocol::wire;
use kafkascope_protocol::wire::Bytes;

/// Explains how the bytes of a value are decoded. Empty if there is nothing to explain.
pub fn explain(ty: Type, bytes: &[u8]) -> String {
    match ty {
        Type::Varint
        | Type::Varlong
        | Type::Value(Encoding::Int | Encoding::Long | Encoding::Symbol | Encoding::Sint64, ..) => zigzag(bytes),
        Type::CompactString | Type::CompactBytes | Type::CompactRecords => compact(bytes),
        Type::String => length_prefix::<2>(bytes, "int16", |bytes| i16::from_be_bytes(bytes).into()),
        Type::Bytes | Type::Records => length_prefix::<4>(bytes, "int32", |bytes| i32::from_be_bytes(bytes).into()),
        Type::Int16 | Type::Uint16 | Type::Int32 | Type::Uint32 | Type::Int64 | Type::Float64 => {
            format!("{} bytes, big-endian", bytes.len())
        }
        Type::Int8 | Type::Bool => "1 byte".to_owned(),
        Type::Uuid => "16 bytes, written in base64url without padding".to_owned(),
        Type::Value(Encoding::String | Encoding::Bytes, ..) => zigzag(bytes) + ", followed by that many bytes",
        Type::Value(Encoding::Float | Encoding::Double | Encoding::Fixed32 | Encoding::Sfixed32, ..) => {
            format!("{} bytes, little-endian", bytes.len())
        }
        // Without a length prefix, or explained by their parts.
        _ => String::new(),
    }
}

/// Like [`explain`], for bytes that aren't a field's value.
pub fn explain_part(part: &Part<'_>, bytes: &[u8]) -> String {
    match part {
        Part::ArrayLength { compact: true, .. } | Part::ByteLength { compact: true, .. } => compact(bytes),
        Part::Marker(Marker::Branch | Marker::BlockCount | Marker::BlockSize, _) => zigzag(bytes),
        Part::TaggedCount { .. } | Part::Tag(_) | Part::TagSize(_) | Part::FieldKey { .. } | Part::FieldSize(_) => {
            varint(bytes).map_or_default(|(text, _)| text)
        }
        Part::Prefix(..) if bytes.len() != 2 => varint(bytes).map_or_default(|(text, _)| text),
        Part::Size(_) | Part::ArrayLength { .. } | Part::ByteLength { .. } | Part::Prefix(..) => {
            format!("{} bytes, big-endian", bytes.len())
        }
        _ => String::new(),
    }
}

/// Numbers that probably are timestamps: 2000 to 2100, in milliseconds.
const PLAUSIBLE_TIMES: Range<i64> = 946_684_800_000..4_102_444_800_000;

/// Returns other interpretations of a value: hexadecimal, unsigned, timestamp, ASCII.
pub fn interpretations(ty: Type, bytes: &[u8]) -> Vec<String> {
    let mut texts = Vec::new();
    let Some(Value::Int(number)) = value_of(ty, bytes) else {
        if let (Type::Float64, Some(bytes)) = (ty, bytes.first_chunk()) {
            texts.push(format!("bits 0x{:016x}", u64::from_be_bytes(*bytes)));
        }
        return texts;
    };
    let width: usize = match ty {
        Type::Int8 => 1,
        Type::Int16 | Type::Uint16 => 2,
        Type::Int32 | Type::Uint32 | Type::Varint => 4,
        _ => 8,
    };
    let mask = u64::MAX >> (64 - width * 8);
    let unsigned = number.cast_unsigned() & mask;
    texts.push(format!("0x{unsigned:0digits$x}", digits = width * 2));
    if number < 0 {
        texts.push(format!("unsigned {unsigned}"));
    }
    if width == 8 && PLAUSIBLE_TIMES.contains(&number) {
        let mut time = String::new();
        units::time(&mut time, number);
        texts.push(time);
    }
    if matches!(width, 2 | 4) {
        let text = unsigned.to_be_bytes();
        let text = text.get(8 - width..).unwrap_or_default();
        if text.iter().all(|byte| (0x20..0x7f).contains(byte)) {
            texts.push(format!("as ASCII {:?}", String::from_utf8_lossy(text)));
        }
    }
    texts
}

/// Decodes an unsigned varint. Returns the explanation and the number.
fn varint(bytes: &[u8]) -> Option<(String, u64)> {
    let mut text = String::new();
    let mut number = 0_u64;
    for (index, byte) in bytes.iter().take(10).enumerate() {
        let shift = index as u32 * 7;
        number |= u64::from(byte & 0x7f).checked_shl(shift).unwrap_or_default();
        // Writing into a string cannot fail.
        let _ = match index {
            0 => write!(text, "{:07b}", byte & 0x7f),
            _ => write!(text, " + {:07b} << {shift}", byte & 0x7f),
        };
        if byte & 0x80 == 0 {
            let how = if index == 0 { "1-byte varint" } else { "varint, 7 bits per byte, lowest first" };
            return Some((format!("{how}: {text} = {number}"), number));
        }
    }
    None
}

fn zigzag(bytes: &[u8]) -> String {
    let Some((text, number)) = varint(bytes) else { return String::new() };
    let value = (number >> 1).cast_signed() ^ -(number & 1).cast_signed();
    format!("{text}; zigzag: {number} -> {value}")
}

fn compact(bytes: &[u8]) -> String {
    let Ok((rest, number)) = wire::uvarint(Bytes::new(bytes)) else { return String::new() };
    let length = bytes.len() - rest.len();
    let head = bytes.get(..length).unwrap_or_default();
    let Some((text, _)) = varint(head) else { return String::new() };
    match number {
        0 => format!("{text}: null"),
        _ => format!("{text}; compact (length + 1): {}", number - 1),
    }
}

fn length_prefix<const N: usize>(bytes: &[u8], ty: &str, number: impl Fn([u8; N]) -> i64) -> String {
    let Some(head) = bytes.first_chunk::<N>() else { return String::new() };
    match number(*head) {
        -1 => format!("{ty} length of -1: null"),
        length => format!("{ty} length of {length}, followed by that many bytes"),
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    /// Examples from the Protocol Buffers documentation.
    #[test]
    fn explains_varints() {
        let (text, number) = varint(&[0x96, 0x01]).unwrap();
        assert_eq!(number, 150);
        assert_eq!(text, "varint, 7 bits per byte, lowest first: 0010110 + 0000001 << 7 = 150");
        for (bytes, value) in [
            ([0x00].as_slice(), "-> 0"),
            (&[0x01], "-> -1"),
            (&[0x02], "-> 1"),
            (&[0xff, 0xff, 0xff, 0xff, 0x0f], "-> -2147483648"),
        ] {
            assert!(zigzag(bytes).ends_with(value), "{}", zigzag(bytes));
        }
        assert_eq!(varint(&[0xff; 11]), None);
        assert_eq!(varint(&[]), None);
    }

    #[test]
    fn interprets_numbers() {
        assert_eq!(interpretations(Type::Int16, &[0xff, 0xfe]), ["0xfffe", "unsigned 65534"]);
        // 2024-01-01T00:00:00Z.
        let bytes = 1_704_067_200_000_i64.to_be_bytes();
        assert_eq!(interpretations(Type::Int64, &bytes), ["0x0000018cc251f400", "2024-01-01T00:00:00.000Z"]);
        assert_eq!(interpretations(Type::Int32, b"HTTP"), ["0x48545450", "as ASCII \"HTTP\""]);
        assert_eq!(interpretations(Type::CompactString, &[2, b'a']), [""; 0]);
        assert!(explain(Type::CompactString, &[0]).ends_with("null"));
        assert!(explain(Type::CompactString, &[2, b'a']).ends_with("compact (length + 1): 1"));
    }
}
