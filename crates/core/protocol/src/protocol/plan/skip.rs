//! Steps for passing over values without decoding them.

use super::{ElementId, Field, Plan, Struct, StructId, Type};
use crate::protocol::FieldRole;

/// A step for passing over a part of a struct, or over an array element.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
// A separate tag is faster to match on.
#[repr(u8)]
pub enum Skip {
    /// A number of bytes.
    Bytes(u32),
    /// An error code (int16).
    ErrorCode,
    /// A string, byte array or other array whose elements all have this size.
    Sized(u32, LengthType, Nullable),
    /// An array of elements with different sizes.
    Array(ElementId, LengthType, Nullable),
    /// A struct that can't be null.
    Struct(StructId),
    /// A section of tagged fields.
    TaggedFields,
    /// A value that must be decoded: it contains other messages, or its end can't be found otherwise.
    Decode,
}

/// Encoding of a length or count.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
#[expect(missing_docs, reason = "named as in Kafka's protocol guide")]
pub enum LengthType {
    Int16,
    Int32,
    Compact,
}

/// Whether null is allowed.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub struct Nullable(pub bool);

impl Plan {
    /// Adds the steps for all structs and elements.
    pub(super) fn add_skips(&mut self) {
        let elements: Vec<Skip> = self.elements.iter().map(|element| self.skip(element.ty, false)).collect();
        for (element, skip) in self.elements.iter_mut().zip(elements) {
            element.skip = skip;
        }
        let steps = |structure| (self.struct_skips(structure, false), self.struct_skips(structure, true));
        let structs: Vec<_> = self.structs.iter().map(steps).collect();
        for (structure, steps) in self.structs.iter_mut().zip(structs) {
            (structure.skips, structure.outline) = steps;
        }
        // Structs come before those that they contain.
        for index in (0..self.structs.len()).rev() {
            let Some(structure) = self.structs.get(index) else { continue };
            let members = || self.untagged(structure).iter().chain(self.tagged(structure));
            let is_topic = |field: &Field| matches!(field.role, FieldRole::Topic | FieldRole::TopicId);
            let has_topics = members().any(|field| is_topic(field) || self.has_topics(field.ty));
            let has_errors = members()
                .any(|field| field.is_error_code || self.struct_in(field.ty).is_some_and(|inner| inner.has_errors));
            if let Some(structure) = self.structs.get_mut(index) {
                (structure.has_topics, structure.has_errors) = (has_topics, has_errors);
            }
        }
        let elements: Vec<bool> = self.elements.iter().map(|element| self.has_topics(element.ty)).collect();
        for (element, has_topics) in self.elements.iter_mut().zip(elements) {
            element.has_topics = has_topics;
        }
    }

    fn has_topics(&self, ty: Type) -> bool {
        self.struct_in(ty).is_some_and(|inner| inner.has_topics)
    }

    /// The struct that a type or its array elements are.
    pub fn struct_in(&self, ty: Type) -> Option<&Struct> {
        match ty {
            Type::Struct(id) => Some(self.structure(id)),
            Type::Array(id) | Type::CompactArray(id) => self.struct_in(self.element(id).ty),
            _ => None,
        }
    }

    fn struct_skips(&self, structure: &Struct, is_outline: bool) -> Box<[Skip]> {
        if structure.unordered || structure.too_deep {
            return [Skip::Decode].into();
        }
        let mut steps: Vec<Skip> = Vec::new();
        for field in self.untagged(structure) {
            let step = match field.role {
                FieldRole::Payload if !is_outline => Skip::Decode,
                _ if is_outline && field.ty == Type::Records => self.skip(Type::Bytes, field.nullable),
                _ if is_outline && field.ty == Type::CompactRecords => self.skip(Type::CompactBytes, field.nullable),
                _ if field.is_error_code => Skip::ErrorCode,
                _ => self.skip(field.ty, field.nullable),
            };
            match (steps.last_mut(), step) {
                (Some(Skip::Bytes(total)), Skip::Bytes(more)) => *total += more,
                _ => steps.push(step),
            }
        }
        if structure.flexible {
            steps.push(Skip::TaggedFields);
        }
        steps.into()
    }

    pub(crate) fn skip(&self, ty: Type, nullable: bool) -> Skip {
        let null = Nullable(nullable);
        let array = |id, length| match self.skip(self.element(id).ty, false) {
            Skip::Bytes(size) => Skip::Sized(size, length, null),
            _ => Skip::Array(id, length, null),
        };
        match ty {
            Type::Bool | Type::Int8 => Skip::Bytes(1),
            Type::Int16 | Type::Uint16 => Skip::Bytes(2),
            Type::Int32 | Type::Uint32 => Skip::Bytes(4),
            Type::Int64 | Type::Float64 => Skip::Bytes(8),
            Type::Uuid => Skip::Bytes(16),
            Type::String => Skip::Sized(1, LengthType::Int16, null),
            Type::Bytes => Skip::Sized(1, LengthType::Int32, null),
            Type::CompactString | Type::CompactBytes => Skip::Sized(1, LengthType::Compact, null),
            Type::Struct(id) if !nullable => Skip::Struct(id),
            Type::Array(id) => array(id, LengthType::Int32),
            Type::CompactArray(id) => array(id, LengthType::Compact),
            _ => Skip::Decode,
        }
    }
}
