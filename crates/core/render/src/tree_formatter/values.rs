//! The value of a field or element as text, followed by what it stands for and how it is encoded.

use std::fmt::Write;

use kafkascope_base::text::{write_hex, write_quoted};
use kafkascope_base::time::Time;
use kafkascope_base::units::{self, integer, write_byte_count};
use kafkascope_protocol::dissect::{BatchInfo, Member, Node, NodeKind, Scope, Value, write_uuid};
use kafkascope_protocol::protocol::{Encoding, Field, Type};

use super::{TreeFormatter, write_withheld, written};
use crate::node_line::{write_content, write_size_and_start};
use crate::token_text::{TokenText, is_token_text, token_text};

impl<'p> TreeFormatter<'_, 'p> {
    pub(super) fn write_value(
        &self,
        out: &mut String,
        index: usize,
        leaf: &Node<'p>,
        member: Member<'p>,
        value: Value<'_>,
    ) {
        let ty = member.ty();
        let bytes = self.tree.bytes(self.frame, leaf.span);
        match value {
            Value::Int(number) => {
                integer(out, number);
                in_parentheses(out, |out| self.write_meaning(out, index, member, number, bytes));
            }
            Value::Uint(number) => write_unsigned(out, member, number),
            // Writing into a string cannot fail.
            Value::Float(number) if matches!(ty, Type::Value(Encoding::Float, ..)) => {
                let _ = write!(out, "{:?}", number as f32);
            }
            Value::Float(number) => drop(write!(out, "{number:?}")),
            Value::Bool(flag) => {
                out.push_str(if flag { "true" } else { "false" });
                if let [2..=u8::MAX, ..] = bytes {
                    in_parentheses(out, |out| write_wire_bytes(out, bytes));
                }
                in_parentheses(out, |out| self.write_code_name(out, member, flag.into()));
            }
            Value::Uuid(uuid) => {
                write_uuid(out, uuid);
                in_parentheses(out, |out| self.labels().write(out, member, value));
            }
            Value::NullStruct => out.push_str("null"),
            Value::Withheld(length) => write_withheld(out, length),
            Value::String(Some(text)) => write_string(out, ty, text),
            Value::Bytes(Some(content)) => self.write_bytes(out, index, member, content),
            Value::Records(Some(content)) => {
                write_byte_count(out, content.len() as u64);
                write_length_prefix(out, ty, Some(content.len()), "");
            }
            Value::String(None) | Value::Bytes(None) | Value::Records(None) => {
                out.push_str("null");
                write_length_prefix(out, ty, None, "");
            }
        }
    }

    fn write_bytes(&self, out: &mut String, index: usize, member: Member<'p>, content: &[u8]) {
        let label = written(|out| self.labels_at(index).write_logical(out, member, Value::Bytes(Some(content))));
        if let Some(label) = label {
            out.push_str(&label);
            return in_parentheses(out, |out| write_wire_bytes(out, content));
        }
        let ty = member.ty();
        if matches!(ty, Type::Raw | Type::Value(Encoding::Fixed | Encoding::Rest, ..)) {
            return write_content(out, content);
        }
        if member.field().is_some_and(Field::is_record_part) {
            write_content(out, content);
        } else {
            write_size_and_start(out, content);
        }
        write_length_prefix(out, ty, Some(content.len()), "");
    }

    /// Appends the first of these that a number has: a logical type, a meaning in its batch, the name of a code.
    fn write_meaning(&self, out: &mut String, index: usize, member: Member<'p>, number: i64, bytes: &[u8]) {
        let start = out.len();
        if let Some(field) = member.field().filter(|field| field.is_in_batch()) {
            self.write_batch_meaning(out, index, field, number, bytes);
        } else {
            self.labels_at(index).write_logical(out, member, Value::Int(number));
        }
        if out.len() == start {
            self.write_code_name(out, member, number);
        }
    }

    fn write_code_name(&self, out: &mut String, member: Member<'p>, code: i64) {
        if let Some(id) = member.enumeration() {
            self.labels().write_code(out, id, code);
        }
    }

    /// Explains a number in a batch or record: flags, absolute offset, timestamp, zigzag encoding.
    fn write_batch_meaning(&self, out: &mut String, index: usize, field: &Field, number: i64, bytes: &[u8]) {
        match (&*field.name, field.ty) {
            ("OffsetDelta", _) => {
                let Some(batch) = self.batch_of(index) else { return };
                write_wire_bytes(out, bytes);
                out.push_str(", offset ");
                integer(out, batch.base_offset.wrapping_add(number));
            }
            ("TimestampDelta", _) => {
                let Some(batch) = self.batch_of(index) else { return };
                let created = batch.base_timestamp.wrapping_add(number);
                let time = if batch.is_log_append_time() { batch.max_timestamp } else { created };
                if is_timestamp(time) {
                    write_wire_bytes(out, bytes);
                    out.push_str(", ");
                    units::time(out, time);
                }
            }
            (_, Type::Varint | Type::Varlong) => write_wire_bytes(out, bytes),
            ("BaseTimestamp" | "MaxTimestamp" | "Timestamp", _) if is_timestamp(number) => units::time(out, number),
            ("Crc", _) if let Some(batch) = self.batch_bytes(index).and_then(BatchInfo::read) => {
                out.push_str(if batch.crc_valid { "valid" } else { "wrong" });
            }
            ("Attributes", _)
                if has_batch_flags(field)
                    && let Some(batch) = self.batch_of(index) =>
            {
                batch.write_flags(out);
            }
            _ => {}
        }
    }

    /// Returns the header of the batch that contains a node.
    fn batch_of(&self, index: usize) -> Option<BatchInfo> {
        BatchInfo::peek(self.batch_bytes(index)?)
    }

    /// Returns the bytes of the batch that contains a node.
    fn batch_bytes(&self, index: usize) -> Option<&[u8]> {
        let batch = self.tree.ancestors(index).find(|node| matches!(node.kind, NodeKind::Scope(Scope::Batch(..))))?;
        Some(self.tree.bytes(self.frame, batch.span))
    }
}

/// Whether [`TreeFormatter::write_batch_meaning`] reads more than a field's own bytes.
#[inline]
pub(super) fn depends_on_batch(field: &Field) -> bool {
    match &*field.name {
        "OffsetDelta" | "TimestampDelta" | "Crc" => true,
        "Attributes" => has_batch_flags(field),
        _ => false,
    }
}

/// Whether attributes are those of a batch or legacy message. Records have attributes too, which are unused.
fn has_batch_flags(attributes: &Field) -> bool {
    attributes.ty == Type::Int16 || attributes.path.starts_with("MessageSet.")
}

/// Appends a space, and in parentheses what a function writes, unless that is nothing.
#[inline]
fn in_parentheses(out: &mut String, write: impl FnOnce(&mut String)) {
    const OPENING: &str = " (";
    let start = out.len();
    out.push_str(OPENING);
    write(out);
    if out.len() > start + OPENING.len() { out.push(')') } else { out.truncate(start) }
}

/// OpenTelemetry's times are unsigned nanoseconds.
fn write_unsigned(out: &mut String, member: Member<'_>, number: u64) {
    integer(out, number);
    if member.field().is_some_and(|field| field.name.ends_with("UnixNano"))
        && let Ok(nanoseconds @ 1..) = i64::try_from(number)
    {
        // Writing into a string cannot fail.
        let _ = write!(out, " ({})", Time::from_nanoseconds(nanoseconds));
    }
}

fn write_string(out: &mut String, ty: Type, text: &[u8]) {
    if is_token_text(ty) {
        return match token_text(ty, text) {
            TokenText::Text(text) => write_quoted(out, &text),
            TokenText::Json(json) => out.push_str(&json),
        };
    }
    write_quoted(out, text);
    let remark = if str::from_utf8(text).is_ok() { "" } else { ", not UTF-8" };
    write_length_prefix(out, ty, Some(text.len()), remark);
}

/// Whether milliseconds since 1970 can be shown as a time. Negative numbers mean that there is no timestamp.
fn is_timestamp(milliseconds: i64) -> bool {
    milliseconds >= 0 && milliseconds.checked_mul(Time::MILLISECOND).is_some()
}

/// Appends the few bytes that encode a value: `bytes ee 03`. As `0xee03`, they would be taken for the value itself.
fn write_wire_bytes(out: &mut String, bytes: &[u8]) {
    out.push_str("byte");
    if bytes.len() != 1 {
        out.push('s');
    }
    for byte in bytes {
        out.push(' ');
        write_hex(out, *byte);
    }
}

/// Describes the length prefix of a string or bytes: ` (int16 len=3)`, ` (compact, len+1=4)`. A remark ends the
/// parentheses.
pub(super) fn write_length_prefix(out: &mut String, ty: Type, length: Option<usize>, remark: &str) {
    let (encoding, added) = match ty {
        Type::CompactString | Type::CompactBytes | Type::CompactRecords => (" (compact, len+1=", 1),
        Type::String => (" (int16 len=", 0),
        Type::Protobuf(_) => (" (uvarint len=", 0),
        Type::Value(..) => (" (varint len=", 0),
        _ => (" (int32 len=", 0),
    };
    out.push_str(encoding);
    integer(out, length.map_or(-1, usize::cast_signed) + added);
    out.push_str(remark);
    out.push(')');
}
