//! Decoding of primitive values.

use nom::Err;

use super::Value;
use crate::protocol::{Encoding, Primitive, Type};
use crate::wire::{self, Bytes, Parsed, WireError, WireErrorKind};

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
#[inline(always)]
pub fn primitive(ty: Type, input: Bytes<'_>) -> Parsed<'_, Value<'_>> {
    fn map<'b, T>(parsed: Parsed<'b, T>, value: impl Fn(T) -> Value<'b>) -> Parsed<'b, Value<'b>> {
        parsed.map(|(rest, read)| (rest, value(read)))
    }
    match ty {
        Type::Bool => map(wire::uint8(input), |byte| Value::Bool(byte != 0)),
        Type::Int8 => map(wire::int8(input), |number| Value::Int(number.into())),
        Type::Int16 => map(wire::int16(input), |number| Value::Int(number.into())),
        Type::Uint16 => map(wire::uint16(input), |number| Value::Int(number.into())),
        Type::Int32 => map(wire::int32(input), |number| Value::Int(number.into())),
        Type::Uint32 => map(wire::uint32(input), |number| Value::Int(number.into())),
        Type::Int64 => map(wire::int64(input), Value::Int),
        Type::Float64 => map(wire::float64(input), Value::Float),
        Type::Uuid => map(wire::uuid(input), Value::Uuid),
        Type::String => map(wire::sized(input, wire::length16), Value::String),
        Type::CompactString => map(wire::sized(input, wire::length_compact), Value::String),
        Type::Bytes => map(wire::sized(input, wire::length32), Value::Bytes),
        Type::CompactBytes => map(wire::sized(input, wire::length_compact), Value::Bytes),
        Type::Records => map(wire::sized(input, wire::length32), Value::Records),
        Type::CompactRecords => map(wire::sized(input, wire::length_compact), Value::Records),
        Type::Varint => map(wire::varint(input), |number| Value::Int(number.into())),
        Type::Varlong => map(wire::varlong(input), Value::Int),
        Type::Raw => map(wire::take(input, input.len()), |bytes| Value::Bytes(Some(bytes))),
        Type::Protobuf(primitive) => protobuf(primitive, input),
        Type::Text | Type::SaslName | Type::Json | Type::Jwt | Type::Oid => {
            map(wire::take(input, input.len()), |text| Value::String(Some(text)))
        }
        Type::Decimal => decimal(input),
        Type::Integer | Type::Unsigned => big_endian(ty, input),
        Type::Value(encoding, _, size) => encoded(encoding, size, input),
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

/// Reads a value that only record keys and values have. Those that consist of others read as a null struct.
#[inline(never)]
fn encoded(encoding: Encoding, size: u32, input: Bytes<'_>) -> Parsed<'_, Value<'_>> {
    let fixed32 = |value: fn(u32) -> Value<'static>| wire::fixed32(input).map(|(rest, raw)| (rest, value(raw)));
    let take = |size: usize| wire::take(input, size).map(|(rest, bytes)| (rest, Value::Bytes(Some(bytes))));
    match encoding {
        Encoding::Boolean => wire::uint8(input).map(|(rest, byte)| (rest, Value::Bool(byte != 0))),
        Encoding::Int | Encoding::Long | Encoding::Symbol | Encoding::Sint64 => {
            wire::varlong(input).map(|(rest, number)| (rest, Value::Int(number)))
        }
        Encoding::Float => fixed32(|raw| Value::Float(f32::from_bits(raw).into())),
        Encoding::Double => protobuf(Primitive::Double, input),
        Encoding::Bytes => wire::sized(input, wire::length_zigzag).map(|(rest, bytes)| (rest, Value::Bytes(bytes))),
        Encoding::String => wire::sized(input, wire::length_zigzag).map(|(rest, text)| (rest, Value::String(text))),
        Encoding::Fixed => take(size as usize),
        Encoding::Rest => take(input.len()),
        Encoding::Fixed32 => fixed32(|raw| Value::Int(raw.into())),
        Encoding::Sfixed32 => fixed32(|raw| Value::Int(raw.cast_signed().into())),
        Encoding::Enum => protobuf(Primitive::Int32, input),
        Encoding::Null | Encoding::Union | Encoding::Array | Encoding::Map | Encoding::Group => {
            Ok((input, Value::NullStruct))
        }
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

/// Reads the remaining input as a number of up to 64 bits. An `integer` is in two's complement.
#[inline(never)]
fn big_endian(ty: Type, input: Bytes<'_>) -> Parsed<'_, Value<'_>> {
    let (bytes, rest) = input.split(input.len());
    if !(1..=size_of::<u64>()).contains(&bytes.len()) {
        return Err(Err::Error(WireError { offset: input.offset(), kind: WireErrorKind::Other }));
    }
    let is_negative = ty == Type::Integer && matches!(bytes.as_slice(), [0x80..=0xff, ..]);
    let sign = if is_negative { u64::MAX } else { 0 };
    let bits = bytes.as_slice().iter().fold(sign, |bits, byte| bits << 8 | u64::from(*byte));
    let number = bits.cast_signed();
    Ok((rest, if is_negative || number >= 0 { Value::Int(number) } else { Value::Uint(bits) }))
}

/// Decodes a value that starts at the first byte. `None` if the bytes are invalid.
#[inline]
pub fn value_of(ty: Type, bytes: &[u8]) -> Option<Value<'_>> {
    let input = Bytes::new(bytes);
    // Most values are integers, which stay in registers this way.
    match ty {
        _ if let Some((_, number)) = integer(ty, input) => Some(Value::Int(number)),
        Type::Varint => wire::read(bytes, wire::varint).map(|number| Value::Int(number.into())),
        _ => any_value_of(ty, input),
    }
}

#[inline(never)]
fn any_value_of(ty: Type, input: Bytes<'_>) -> Option<Value<'_>> {
    primitive(ty, input).ok().map(|(_, value)| value)
}
