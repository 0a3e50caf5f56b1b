//! Reads a message as Apache Kafka does, with the classes that its `MessageDataGenerator` writes.
//!
//! Our decoder holds bytes against the specification. Kafka's parser differs from that in both directions:
//!
//! - It ignores bytes after the last field, the order of tags, and the size of a tagged field that it knows.
//! - It takes any negative length for null.
//! - It has limits for strings, arrays and tagged fields.
//!
//! `tests/oracle.rs` compares this module with Kafka itself.

use std::collections::BTreeMap;

use super::deviation::{Content, Shape};
use crate::dissect::{MessageLayout, Value, primitive};
use crate::protocol::{Field, Plan, Struct, Type};
use crate::wire::frame::header_offset;
use crate::wire::{self, Bytes, Parsed};

const MAX_STRING_LENGTH: usize = 0x7fff;
/// From `MessageUtil` in Kafka 4.4.
const MAX_ARRAY_LENGTH: usize = 1_000_000;
const MAX_TAGGED_FIELDS: i32 = 10_000;
/// Our own limit, which bounds the memory for one message.
const MAX_VALUES: usize = 1 << 16;

/// Why a message has no [`Columns`].
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(super) enum Stop {
    /// Kafka throws an exception.
    Refused,
    /// The message is too large for us, or its schema has something that Kafka's don't.
    NotExamined,
}

/// The values of a message by field, each in the order of the wire.
pub(super) type Columns<'b, 'p> = BTreeMap<ColumnKey<'p>, Column<'b, 'p>>;

/// Identifies a field in all versions of its message.
#[derive(Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord)]
pub(super) struct ColumnKey<'p> {
    pub(super) path: &'p str,
    /// The column has the lengths of an array instead of its elements.
    pub(super) is_length: bool,
}

#[derive(Debug)]
pub(super) struct Column<'b, 'p> {
    pub(super) field: &'p Field,
    pub(super) cells: Vec<Cell<'b>>,
}

#[derive(Debug, Clone, Copy)]
pub(super) struct Cell<'b> {
    pub(super) value: Value<'b>,
    /// The offset after its last byte.
    pub(super) end: u32,
}

/// A message as Kafka has read it.
#[derive(Debug)]
pub(super) struct Read<'b, 'p> {
    pub(super) columns: Columns<'b, 'p>,
    /// The bytes after the last field.
    pub(super) ignored: &'b [u8],
}

/// Reads the header and the body of a complete frame.
pub(super) fn parse<'b, 'p>(layout: &MessageLayout<'p>, frame: &'b [u8]) -> Result<Read<'b, 'p>, Stop> {
    let body = layout.body.ok_or(Stop::NotExamined)?;
    let (_, input) = Bytes::new(frame).split(header_offset(layout.has_size));
    let mut parser = Parser { plan: body, input, columns: Columns::new(), values: 0 };
    for plan in layout.header.into_iter().chain([body]) {
        parser.plan = plan;
        parser.members(plan.top())?;
    }
    Ok(Read { columns: parser.columns, ignored: parser.input.as_slice() })
}

struct Parser<'b, 'p> {
    plan: &'p Plan,
    input: Bytes<'b>,
    columns: Columns<'b, 'p>,
    values: usize,
}

impl<'b, 'p> Parser<'b, 'p> {
    fn members(&mut self, structure: &'p Struct) -> Result<(), Stop> {
        if structure.too_deep || structure.unordered {
            return Err(Stop::NotExamined);
        }
        for field in self.plan.untagged(structure) {
            self.value(field, field.ty, field.nullable)?;
        }
        if structure.flexible { self.tagged_fields(structure) } else { Ok(()) }
    }

    fn tagged_fields(&mut self, structure: &'p Struct) -> Result<(), Stop> {
        let count = self.read(wire::uvarint)?.cast_signed();
        if !(0..=MAX_TAGGED_FIELDS).contains(&count) {
            return Err(Stop::Refused);
        }
        for _ in 0..count {
            let tag = self.read(wire::uvarint)?;
            let size = self.read(wire::uvarint)?;
            if let Some(field) = self.plan.tagged_field(structure, tag) {
                self.value(field, field.ty, field.nullable)?;
            } else if structure.refuses_tag(tag) {
                return Err(Stop::Refused);
            } else {
                self.count_value()?;
                self.read(|input| wire::take(input, size as usize))?;
            }
        }
        Ok(())
    }

    /// Reads a field, or one of its elements.
    fn value(&mut self, field: &'p Field, ty: Type, is_nullable: bool) -> Result<(), Stop> {
        self.count_value()?;
        match (ty, Shape::of(ty).ok_or(Stop::NotExamined)?) {
            (Type::Struct(id), _) => {
                if !is_nullable || self.is_present(field)? {
                    self.members(self.plan.structure(id))?;
                }
            }
            (Type::Array(id) | Type::CompactArray(id), Shape::Sized { content, is_compact }) => {
                let length = self.length(content, is_compact, is_nullable)?;
                let value = length.map_or(Value::NullStruct, |length| Value::Uint(length as u64));
                self.add(ColumnKey { path: &field.path, is_length: true }, field, value);
                for _ in 0..length.unwrap_or(0) {
                    self.value(field, self.plan.element(id).ty, false)?;
                }
            }
            (_, Shape::Sized { content, is_compact }) => {
                let length = self.length(content, is_compact, is_nullable)?;
                let bytes = length.map(|length| self.read(|input| wire::take(input, length))).transpose()?;
                let value = match content {
                    Content::Text => Value::String(bytes),
                    Content::Records => Value::Records(bytes),
                    _ => Value::Bytes(bytes),
                };
                self.add_value(field, value);
            }
            _ => {
                let value = self.read(|input| primitive(ty, input))?;
                self.add_value(field, value);
            }
        }
        Ok(())
    }

    /// Reads the marker before a nullable struct.
    fn is_present(&mut self, field: &'p Field) -> Result<bool, Stop> {
        let is_present = match field.tag {
            Some(_) => self.read(wire::uvarint)?.cast_signed() > 0,
            None => self.read(wire::int8)? >= 0,
        };
        self.add_value(field, if is_present { Value::Bool(true) } else { Value::NullStruct });
        Ok(is_present)
    }

    /// `None` is null.
    fn length(&mut self, content: Content, is_compact: bool, is_nullable: bool) -> Result<Option<usize>, Stop> {
        let stored = match content {
            _ if is_compact => self.read(wire::uvarint)?.cast_signed().wrapping_sub(1),
            Content::Text => self.read(wire::int16)?.into(),
            _ => self.read(wire::int32)?,
        };
        let Ok(length) = usize::try_from(stored) else {
            return if is_nullable { Ok(None) } else { Err(Stop::Refused) };
        };
        let limit = match content {
            Content::Text => MAX_STRING_LENGTH,
            Content::Elements => MAX_ARRAY_LENGTH,
            Content::Bytes | Content::Records => usize::MAX,
        };
        if length > limit.min(self.input.len()) { Err(Stop::Refused) } else { Ok(Some(length)) }
    }

    fn read<T>(&mut self, parser: impl FnOnce(Bytes<'b>) -> Parsed<'b, T>) -> Result<T, Stop> {
        let (rest, value) = parser(self.input).map_err(|_| Stop::Refused)?;
        self.input = rest;
        Ok(value)
    }

    fn count_value(&mut self) -> Result<(), Stop> {
        self.values += 1;
        if self.values > MAX_VALUES { Err(Stop::NotExamined) } else { Ok(()) }
    }

    fn add_value(&mut self, field: &'p Field, value: Value<'b>) {
        self.add(ColumnKey { path: &field.path, is_length: false }, field, value);
    }

    fn add(&mut self, key: ColumnKey<'p>, field: &'p Field, value: Value<'b>) {
        let column = self.columns.entry(key).or_insert_with(|| Column { field, cells: Vec::new() });
        column.cells.push(Cell { value, end: self.input.offset() });
    }
}
