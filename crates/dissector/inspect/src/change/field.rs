//! Encodes a typed value as the type of a node.

use std::ops::RangeInclusive;

use kafkascope_protocol::dissect::{Member, NodeKind, Part, Scope};
use kafkascope_protocol::encode::{Datum, primitive, uvarlong, varlong};
use kafkascope_protocol::protocol::{Element, Encoding, EnumerationId, Primitive, Type};
use kafkascope_protocol::values::framing::Marker;

use super::typed;
use crate::decoded::DecodedMessage;

/// Kafka's lengths and counts in flexible versions are encoded like this type.
const UVARINT: Type = Type::Protobuf(Primitive::Uint32);

/// The bytes of a value, or what its type expects instead.
type Encoded = Result<Vec<u8>, String>;

/// A value in the encoding of its field.
pub(super) struct NewValue {
    pub(super) bytes: Vec<u8>,
    /// A record's null key or value has no bytes, like an empty one.
    pub(super) is_null: bool,
}

/// Encodes a text for a node. A length is taken as the tree shows it: as the number on the wire.
pub(super) fn encode(message: &DecodedMessage<'_>, node: u32, text: &str) -> Result<NewValue, String> {
    let name = message.name(node);
    let no_value = || format!("{name} has no value to set; select a field, or set its bytes");
    let kind = message.kind(node).ok_or_else(no_value)?;
    let field = kind.member().and_then(Member::field);
    let is_null = text == "null";
    let encoded = match kind {
        NodeKind::Scope(Scope::Struct(..)) if is_null && has_presence(message, node) => {
            Ok(vec![if field.is_some_and(|field| field.tag.is_some()) { 0 } else { 0xff }])
        }
        NodeKind::Scope(Scope::Array(_, element, _)) => {
            let Some(NodeKind::Part(Part::ArrayLength { compact, .. })) = message.kind(node + 1) else {
                return Err(no_value());
            };
            array(message, element, compact, text)
        }
        _ => {
            let ty = type_of(message, node).ok_or_else(no_value)?;
            scalar(ty, &with_code(message, kind.member().and_then(Member::enumeration), text))
        }
    };
    let ty = message.describer().line(node as usize).ty;
    let bytes = encoded.map_err(|expected| format!("{name} ({ty}) takes {expected}"))?;
    if is_null && !field.is_some_and(|field| field.nullable) {
        return Err(format!("{name} ({ty}) can't be null in this version; set its bytes to try that"));
    }
    Ok(NewValue { bytes, is_null })
}

fn has_presence(message: &DecodedMessage<'_>, structure: u32) -> bool {
    matches!(message.kind(structure + 1), Some(NodeKind::Part(Part::Presence)))
}

/// The type that a node has as a single value. Lengths and tags have none in the schemas.
pub(super) fn type_of(message: &DecodedMessage<'_>, node: u32) -> Option<Type> {
    let part = match message.kind(node)? {
        NodeKind::Value(member)
        | NodeKind::Null(member)
        | NodeKind::Scope(Scope::Records(member, _) | Scope::Payload(member, _)) => return Some(member.ty()),
        NodeKind::Part(part) => part,
        NodeKind::Scope(_) | NodeKind::Container(_) | NodeKind::Fault(_) => return None,
    };
    let size = message.span(node)?.len;
    Some(match part {
        Part::Size(_) | Part::ArrayLength { compact: false, .. } | Part::ByteLength { compact: false, .. } => {
            Type::Int32
        }
        Part::Marker(Marker::SchemaId, _) if size == 4 => Type::Int32,
        Part::Prefix(..) if size == 2 => Type::Int16,
        Part::ArrayLength { .. }
        | Part::ByteLength { .. }
        | Part::TaggedCount { .. }
        | Part::Tag(_)
        | Part::TagSize(_)
        | Part::FieldKey { .. }
        | Part::FieldSize(_)
        | Part::Prefix(..) => UVARINT,
        Part::Presence => Type::Int8,
        Part::Marker(Marker::Branch | Marker::BlockCount | Marker::BlockSize, _) => Type::Varlong,
        Part::UnknownTag(..)
        | Part::Trailing(_)
        | Part::Undecoded(_)
        | Part::Partial(_)
        | Part::Delimiter(_)
        | Part::DerHeaders => Type::Raw,
        Part::Marker(..) | Part::Compressed(_) => return None,
    })
}

/// Replaces the name of a code by its number.
fn with_code(message: &DecodedMessage<'_>, enumeration: Option<EnumerationId>, text: &str) -> String {
    let enumeration = enumeration.and_then(|id| message.describer().catalog.enumerations().get(id));
    let mut codes = enumeration.into_iter().flat_map(|enumeration| &enumeration.codes);
    match codes.find(|code| code.name.eq_ignore_ascii_case(text.trim_matches('"'))) {
        Some(code) => code.code.to_string(),
        None => text.to_owned(),
    }
}

fn array(message: &DecodedMessage<'_>, element: &Element, is_compact: bool, text: &str) -> Encoded {
    let has_structs = matches!(element.ty, Type::Struct(_));
    let elements = match serde_json::from_str::<Option<Vec<serde_json::Value>>>(text) {
        Ok(elements) if !has_structs || elements.as_ref().is_none_or(Vec::is_empty) => elements,
        _ if has_structs => return Err("only [] or null; select its length, or a field in it".to_owned()),
        _ => return Err("a list in brackets, or null".to_owned()),
    };
    let count = elements.as_ref().map_or(-1, |elements| i128::from(elements.len() as u64));
    let mut bytes = if is_compact { integer(UVARINT, count + 1)? } else { integer(Type::Int32, count)? };
    for value in elements.into_iter().flatten() {
        let text = with_code(message, element.enumeration, &value.to_string());
        bytes.extend(scalar(element.ty, &text).map_err(|expected| format!("as each element {expected}"))?);
    }
    Ok(bytes)
}

fn scalar(ty: Type, text: &str) -> Encoded {
    if range_of(ty).is_some() {
        // No type has this number, so the error names the range.
        return integer(ty, typed::integer(text).unwrap_or(i128::MAX));
    }
    let float = || text.parse::<f64>().map_err(|_| "a number");
    match ty {
        Type::Bool | Type::Protobuf(Primitive::Bool) | Type::Value(Encoding::Boolean, ..) => match text {
            "true" | "1" => Ok(vec![1]),
            "false" | "0" => Ok(vec![0]),
            _ => Err("true or false".to_owned()),
        },
        Type::Float64 => as_kafka(ty, &Datum::Float(float()?)),
        Type::Protobuf(Primitive::Double) | Type::Value(Encoding::Double, ..) => Ok(float()?.to_le_bytes().into()),
        Type::Value(Encoding::Float, ..) => Ok((float()? as f32).to_le_bytes().into()),
        Type::Uuid => Ok(typed::uuid(text).ok_or("22 characters of base64, or 32 hex digits")?.into()),
        Type::Struct(_) | Type::Array(_) | Type::CompactArray(_) | Type::Value(Encoding::Null, ..) => {
            Err("no other value; set its bytes".to_owned())
        }
        _ if text == "null" => with_length(ty, None),
        Type::String
        | Type::CompactString
        | Type::Protobuf(Primitive::String)
        | Type::Value(Encoding::String, ..)
        | Type::Text
        | Type::SaslName
        | Type::Decimal => with_length(ty, Some(typed::string(text).ok_or("text in quotes")?)),
        _ => with_length(ty, Some(typed::content(text).ok_or("text in quotes, or hex digits after 0x")?)),
    }
}

/// Encodes a string or bytes.
pub(super) fn with_length(ty: Type, content: Option<Vec<u8>>) -> Encoded {
    let length = content.as_ref().map_or(0, Vec::len) as u64;
    let mut bytes = Vec::new();
    match ty {
        Type::String | Type::CompactString if i16::try_from(length).is_err() => {
            return Err(format!("at most {} bytes", i16::MAX));
        }
        Type::String | Type::CompactString => return as_kafka(ty, &Datum::String(content)),
        Type::Bytes | Type::CompactBytes => return as_kafka(ty, &Datum::Bytes(content)),
        Type::Records | Type::CompactRecords => return as_kafka(ty, &Datum::Records(content)),
        Type::Raw => {}
        _ if content.is_none() => return Err("a value, not null".to_owned()),
        Type::Protobuf(_) => uvarlong(&mut bytes, length),
        Type::Value(Encoding::String | Encoding::Bytes, ..) => varlong(&mut bytes, length.cast_signed()),
        Type::Value(Encoding::Fixed, _, size) if length != u64::from(size) => return Err(format!("{size} bytes")),
        _ => {}
    }
    bytes.extend(content.unwrap_or_default());
    Ok(bytes)
}

/// The numbers that a type has. `None` unless it is one for integers.
fn range_of(ty: Type) -> Option<RangeInclusive<i128>> {
    let signed = |bits: u32| -(1 << (bits - 1))..=(1 << (bits - 1)) - 1;
    let unsigned = |bits: u32| 0..=i128::from(u64::MAX >> (64 - bits));
    Some(match ty {
        Type::Int8 => signed(8),
        Type::Int16 => signed(16),
        Type::Int32
        | Type::Varint
        | Type::Protobuf(Primitive::Int32 | Primitive::Sint32)
        | Type::Value(Encoding::Int | Encoding::Symbol | Encoding::Sfixed32 | Encoding::Enum, ..) => signed(32),
        Type::Int64
        | Type::Varlong
        | Type::Protobuf(Primitive::Int64 | Primitive::Sfixed64)
        | Type::Value(Encoding::Long | Encoding::Sint64, ..) => signed(64),
        Type::Uint16 => unsigned(16),
        Type::Uint32 | UVARINT | Type::Value(Encoding::Fixed32, ..) => unsigned(32),
        Type::Protobuf(Primitive::Uint64 | Primitive::Fixed64) => unsigned(64),
        _ => return None,
    })
}

pub(super) fn integer(ty: Type, number: i128) -> Encoded {
    let range = range_of(ty).ok_or("no number")?;
    if !range.contains(&number) {
        return Err(format!("a number from {} to {}", range.start(), range.end()));
    }
    // An unsigned number of 64 bits keeps its bits.
    let number = number as i64;
    let mut bytes = Vec::new();
    match ty {
        Type::Protobuf(Primitive::Fixed64 | Primitive::Sfixed64) => bytes.extend(number.to_le_bytes()),
        Type::Value(Encoding::Fixed32 | Encoding::Sfixed32, ..) => bytes.extend((number as i32).to_le_bytes()),
        Type::Protobuf(Primitive::Sint32)
        | Type::Value(Encoding::Int | Encoding::Long | Encoding::Symbol | Encoding::Sint64, ..) => {
            varlong(&mut bytes, number);
        }
        Type::Protobuf(_) | Type::Value(..) => uvarlong(&mut bytes, number.cast_unsigned()),
        _ => return as_kafka(ty, &Datum::Int(number)),
    }
    Ok(bytes)
}

fn as_kafka(ty: Type, datum: &Datum) -> Encoded {
    let mut bytes = Vec::new();
    primitive(&mut bytes, ty, datum).map_err(|_| format!("a value that fits {}", ty.as_str()))?;
    Ok(bytes)
}
