//! Decoding of primitive values.

use nom::{Err, Parser};

use super::Value;
use crate::protocol::{Primitive, Type};
use crate::wire::{self, Bytes, Length, Parsed, WireError, WireErrorKind};

/// Reads an integer of fixed size. Returns `None` for other types, and if the input is too short.
#[inline]
pub(super) fn integer(ty: Type, input: Bytes<'_>) -> Option<(Bytes<'_>, i64)> {
    fn widen<T: Into<i64>>(parsed: Parsed<'_, T>) -> Option<(Bytes<'_>, i64)> {
        parsed.ok().map(|(rest, number)| (rest, number.into()))
    }
    match ty {
        Type::Int8 => widen(wire::int8(input)),
        Type::Int16 => widen(wire::int16(input)),
        Type::Int32 => widen(wire::int32(input)),
        Type::Int64 => widen(wire::int64(input)),
        _ => None,
    }
}

/// Reads a primitive value. Structs and arrays read as a null struct.
#[allow(clippy::inline_always, reason = "its result goes through memory otherwise, which costs a third of a walk")]
#[inline(always)]
pub(super) fn primitive(ty: Type, input: Bytes<'_>) -> Parsed<'_, Value<'_>> {
    let sized = |length: fn(Bytes<'_>) -> Parsed<'_, Length>| move |input| wire::sized(input, length);
    let rest = |input| wire::take(input, Bytes::len(input));
    match ty {
        Type::Bool => wire::uint8.map(|byte| Value::Bool(byte != 0)).parse(input),
        Type::Int8 => wire::int8.map(|number| Value::Int(number.into())).parse(input),
        Type::Int16 => wire::int16.map(|number| Value::Int(number.into())).parse(input),
        Type::Uint16 => wire::uint16.map(|number| Value::Int(number.into())).parse(input),
        Type::Int32 => wire::int32.map(|number| Value::Int(number.into())).parse(input),
        Type::Uint32 => wire::uint32.map(|number| Value::Int(number.into())).parse(input),
        Type::Int64 => wire::int64.map(Value::Int).parse(input),
        Type::Float64 => wire::float64.map(Value::Float).parse(input),
        Type::Uuid => wire::uuid.map(Value::Uuid).parse(input),
        Type::String => sized(wire::length16).map(Value::String).parse(input),
        Type::CompactString => sized(wire::length_compact).map(Value::String).parse(input),
        Type::Bytes => sized(wire::length32).map(Value::Bytes).parse(input),
        Type::CompactBytes => sized(wire::length_compact).map(Value::Bytes).parse(input),
        Type::Records => sized(wire::length32).map(Value::Records).parse(input),
        Type::CompactRecords => sized(wire::length_compact).map(Value::Records).parse(input),
        Type::Varint => wire::varint.map(|number| Value::Int(number.into())).parse(input),
        Type::Varlong => wire::varlong.map(Value::Int).parse(input),
        Type::Raw => rest.map(|bytes| Value::Bytes(Some(bytes))).parse(input),
        Type::Protobuf(primitive) => protobuf(primitive, input),
        Type::Text | Type::SaslName | Type::Json | Type::Jwt => rest.map(|text| Value::String(Some(text))).parse(input),
        Type::Decimal => decimal(input),
        Type::Struct(_) | Type::Array(_) | Type::CompactArray(_) => Ok((input, Value::NullStruct)),
    }
}

/// Reads a Protocol Buffers value. Varints are truncated to the width of their type.
fn protobuf(primitive: Primitive, input: Bytes<'_>) -> Parsed<'_, Value<'_>> {
    let varint = |value: fn(u64) -> Value<'static>| wire::uvarlong(input).map(|(rest, raw)| (rest, value(raw)));
    let fixed = |value: fn(u64) -> Value<'static>| wire::fixed64(input).map(|(rest, raw)| (rest, value(raw)));
    let sized = || wire::sized(input, wire::length_varint);
    match primitive {
        Primitive::Bool => varint(|raw| Value::Bool(raw != 0)),
        Primitive::Int32 => varint(|raw| Value::Int((raw as u32).cast_signed().into())),
        Primitive::Int64 => varint(|raw| Value::Int(raw.cast_signed())),
        Primitive::Uint32 => varint(|raw| Value::Int((raw as u32).into())),
        Primitive::Uint64 => varint(Value::Uint),
        Primitive::Sint32 => varint(|raw| {
            let raw = raw as u32;
            Value::Int(((raw >> 1).cast_signed() ^ -(raw & 1).cast_signed()).into())
        }),
        Primitive::Fixed64 => fixed(Value::Uint),
        Primitive::Sfixed64 => fixed(|raw| Value::Int(raw.cast_signed())),
        Primitive::Double => fixed(|raw| Value::Float(f64::from_bits(raw))),
        Primitive::String => sized().map(|(rest, bytes)| (rest, Value::String(bytes))),
        _ => sized().map(|(rest, bytes)| (rest, Value::Bytes(bytes))),
    }
}

/// Reads the remaining input as a decimal number.
fn decimal(input: Bytes<'_>) -> Parsed<'_, Value<'_>> {
    let (_, rest) = input.split(input.len());
    let digits = str::from_utf8(input.as_slice()).ok().filter(|text| text.bytes().all(|byte| byte.is_ascii_digit()));
    match digits.and_then(|digits| digits.parse().ok()) {
        Some(number) => Ok((rest, Value::Int(number))),
        None => Err(Err::Error(WireError { offset: input.offset(), kind: WireErrorKind::Other })),
    }
}

/// Decodes a value that starts at the first byte. `None` if the bytes are invalid.
pub fn value_of(ty: Type, bytes: &[u8]) -> Option<Value<'_>> {
    primitive(ty, Bytes::new(bytes)).ok().map(|(_, value)| value)
}
