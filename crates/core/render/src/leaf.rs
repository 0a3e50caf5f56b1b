//! The name, type, number and label of a leaf. None of this needs a tree, so trees and the table of fields share it.

use std::fmt::Write;
use std::sync::Arc;

use kafkascope_protocol::datum::{logical_text, semantic_text};
use kafkascope_protocol::dissect::{Member, Part, TopicNames, Value};
use kafkascope_protocol::protocol::{ApiKey, Catalog, EnumerationId, Field, Logical, Plan, TopicField, Type};
use kafkascope_protocol::record_schemas::registry::SchemaId;
use kafkascope_protocol::values::framing::{Marker, message_indexes, message_name};
use kafkascope_protocol::values::logical::{self, Text};
use kafkascope_protocol::wire;

/// The name and type of bytes that aren't the value of a field.
#[derive(Debug, Clone, Copy)]
pub(crate) struct PartTitle {
    pub(crate) name: &'static str,
    pub(crate) ty: &'static str,
}

impl PartTitle {
    pub(crate) fn of(part: Part<'_>, bytes: &[u8]) -> Self {
        let (name, ty) = match part {
            Part::Size(_) => ("size", "int32"),
            Part::ArrayLength { compact, .. } | Part::ByteLength { compact, .. } => {
                ("length", if compact { "uvarint" } else { "int32" })
            }
            Part::Compressed(_) => ("compressed", "bytes"),
            Part::Partial(_) => ("partial_batch", "bytes"),
            Part::Presence => ("present", "int8"),
            Part::TaggedCount { .. } => ("tagged_fields", "uvarint"),
            Part::Tag(_) => ("tag", "uvarint"),
            Part::TagSize(_) | Part::FieldSize(_) => ("size", "uvarint"),
            Part::FieldKey { .. } => ("key", "uvarint"),
            Part::UnknownTag(..) => ("tag", "bytes"),
            Part::Prefix(name, _) => (name, if bytes.len() == 2 { "int16" } else { "uvarint" }),
            Part::Marker(marker, number) => return Self::of_marker(marker, number, bytes),
            Part::Delimiter(_) => ("mark", "bytes"),
            Part::DerHeaders => ("der", "bytes"),
            Part::Trailing(_) => ("trailing", "bytes"),
            Part::Undecoded(_) => ("undecoded", "bytes"),
        };
        Self { name, ty }
    }

    fn of_marker(marker: Marker, number: i64, bytes: &[u8]) -> Self {
        let (name, ty) = match marker {
            Marker::Magic => ("magic", if bytes.len() == 1 { "int8" } else { "bytes" }),
            Marker::SchemaId => ("schema_id", if bytes.len() == size_of::<i64>() { "int64" } else { "int32" }),
            Marker::Guid => ("schema_guid", "uuid"),
            Marker::Compression => ("compression", "int8"),
            Marker::Fingerprint => ("fingerprint", "fixed"),
            Marker::MessageIndexes => ("message_indexes", "[]varint"),
            Marker::MessageNumber => ("message_index", "uvarint"),
            Marker::MessageName => ("message_name", "string"),
            Marker::Branch => ("branch", "long"),
            Marker::BlockCount => ("count", "long"),
            Marker::Length if wire::read(bytes, wire::int32).map(i64::from) == Some(number) => ("length", "int32"),
            Marker::Length => ("length", "varint"),
            Marker::Format => ("format", "uint8"),
            Marker::BlockSize => ("size", "long"),
        };
        Self { name, ty }
    }
}

/// The number that a length, count, tag or key has on the wire. For a compact length, that is the length plus one.
pub fn wire_number(part: Part<'_>, bytes: &[u8]) -> Option<i64> {
    Some(match part {
        Part::Size(size) => size.into(),
        Part::ArrayLength { count, compact } => count.map_or(-1, i64::from) + i64::from(compact),
        Part::ByteLength { length, compact } => i64::from(length) + i64::from(compact),
        Part::Presence => bytes.first()?.cast_signed().into(),
        Part::TaggedCount { count: number, .. }
        | Part::Tag(number)
        | Part::TagSize(number)
        | Part::FieldSize(number) => number.into(),
        Part::FieldKey { number, wire } => i64::from(number) << 3 | i64::from(wire.code()),
        Part::Prefix(_, number) => number,
        Part::Marker(..)
        | Part::Compressed(_)
        | Part::Partial(_)
        | Part::UnknownTag(..)
        | Part::Delimiter(_)
        | Part::DerHeaders
        | Part::Trailing(_)
        | Part::Undecoded(_) => return None,
    })
}

/// Appends the value of a marker. The name of a message comes from the wire, and isn't escaped.
pub(crate) fn write_marker(out: &mut String, marker: Marker, number: i64, bytes: &[u8]) {
    // Writing into a string cannot fail.
    let _ = match marker {
        Marker::Magic if bytes.len() > 1 => write!(out, "{number:04x}"),
        Marker::Guid => bytes.try_into().map_or(Ok(()), |guid| write!(out, "{}", SchemaId::Guid(guid))),
        Marker::Fingerprint => write!(out, "{:016x}", number.swap_bytes()),
        Marker::MessageIndexes if let Some(indexes) = wire::read(bytes, message_indexes) => {
            out.push('[');
            for (position, index) in indexes.enumerate() {
                let _ = write!(out, "{}{index}", if position == 0 { "" } else { ", " });
            }
            out.write_char(']')
        }
        Marker::MessageNumber => write!(out, "{}", wire::read(bytes, wire::uvarint).unwrap_or_default()),
        Marker::MessageName => {
            out.write_str(&String::from_utf8_lossy(wire::read(bytes, message_name).unwrap_or_default()))
        }
        _ => write!(out, "{number}"),
    };
}

/// The type of a field or element that is a leaf.
pub(crate) fn value_type(member: Member<'_>) -> &str {
    match (member, member.ty()) {
        (Member::Field(field), Type::String) if field.nullable && field.is_in_header() => "nullable_string",
        (Member::Field(_), Type::Struct(_)) | (_, Type::Value(..)) => declared_type(member),
        (_, ty) => ty.as_str(),
    }
}

/// The type of a field or element as its schema names it.
pub(crate) fn declared_type(member: Member<'_>) -> &str {
    match member {
        Member::Field(field) => &field.type_name,
        Member::Element(element, _) => &element.name,
    }
}

/// Finds what values stand for. The methods append a label, or nothing if there is none.
#[derive(Debug, Clone, Copy)]
pub(crate) struct Labels<'a> {
    pub(crate) catalog: &'a Catalog,
    pub(crate) topics: Option<&'a TopicNames>,
    /// The plan of the record's key or value that the leaf is in.
    pub(crate) plan: Option<&'a Plan>,
}

impl Labels<'_> {
    /// Whether [`Labels::write`] has a label for any value of a field or element.
    #[inline]
    pub(crate) fn are_possible(member: Member<'_>) -> bool {
        member.enumeration().is_some() || matches!(member.ty(), Type::Value(..) | Type::Uuid)
    }

    /// Appends the name of a code or topic id, or the text of a decimal, time or UUID in a key or value.
    pub(crate) fn write(self, out: &mut String, member: Member<'_>, value: Value<'_>) {
        match (value, member.enumeration()) {
            _ if matches!(member.ty(), Type::Value(..)) => self.write_logical(out, member, value),
            (Value::Int(code), Some(id)) => self.write_code(out, id, code),
            (Value::Bool(flag), Some(id)) => self.write_code(out, id, flag.into()),
            (Value::Uuid(id), _) => out.extend(self.topic_name(member, id).as_deref()),
            _ => {}
        }
    }

    /// Appends the name of a code. For API keys, this includes APIs of user-defined schemas.
    pub(crate) fn write_code(self, out: &mut String, id: EnumerationId, code: i64) {
        let enumerations = self.catalog.enumerations();
        let Some(enumeration) = enumerations.get(id) else { return };
        if let Some(name) = enumeration.label(code) {
            out.push_str(name);
        } else if let Some(names_of_bits) = enumerations.label(id, code) {
            out.push_str(&names_of_bits);
        } else if enumeration.name == "ApiKey"
            && let Ok(key) = i16::try_from(code)
            && let Some(api) = self.catalog.api(ApiKey(key))
        {
            out.push_str(&api.name);
        }
    }

    /// Appends the symbol of an enum, or the text of a logical type.
    pub(crate) fn write_logical(self, out: &mut String, member: Member<'_>, value: Value<'_>) {
        let ty = member.ty();
        let logical = match ty {
            Type::Value(_, logical, _) => logical,
            Type::Int64 if member.field().is_some_and(Field::is_layout_time) => Logical::Timestamp(3),
            _ => return,
        };
        let mut text = Text::new();
        let has_text = match (self.plan.and_then(|plan| plan.semantic(ty)), logical, value) {
            (Some(semantic), ..) => semantic_text(&mut text, semantic, value).is_some(),
            (None, Logical::None, Value::Int(number)) => {
                return out.extend(self.plan.and_then(|plan| plan.symbols(ty)?.get(number)));
            }
            (None, Logical::Duration, Value::Bytes(Some(bytes))) => {
                let Some(parts) = logical::duration(bytes) else { return };
                return out.push_str(&parts.map(|(unit, number)| format!("{number} {unit}")).join(", "));
            }
            _ => logical_text(&mut text, logical, value).is_some(),
        };
        if has_text {
            out.push_str(&String::from_utf8_lossy(&text));
        }
    }

    /// Returns the name of the topic whose id a field has.
    fn topic_name(self, member: Member<'_>, id: [u8; 16]) -> Option<Arc<str>> {
        if member.field()?.topic != Some(TopicField::Id) {
            return None;
        }
        self.topics?.name(id)
    }
}
