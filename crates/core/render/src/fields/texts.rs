//! The bytes, value and label of the current row, in memory that the next row uses again.

use std::fmt::{Debug, Write};

use kafkascope_base::text::hex_digit;
use kafkascope_base::units::integer;
use kafkascope_protocol::dissect::{DecodedValue, Format, Member, Part, Span, Value, write_uuid};
use kafkascope_protocol::protocol::{Encoding, Type};

use crate::leaf::{Labels, wire_number, write_marker};
use crate::node_line::as_text;
use crate::token_text::{TokenText, token_text, write_der_headers};

#[derive(Debug, Default)]
pub(super) struct Texts {
    hex: Vec<u8>,
    value: String,
    /// An empty text is a value too.
    has_value: bool,
    label: String,
}

impl Texts {
    pub(super) fn hex(&self) -> &str {
        str::from_utf8(&self.hex).unwrap_or_default()
    }

    pub(super) fn value(&self) -> Option<&str> {
        self.has_value.then_some(&self.value)
    }

    pub(super) fn label(&self) -> Option<&str> {
        if self.label.is_empty() { None } else { Some(&self.label) }
    }

    pub(super) fn set_hex(&mut self, bytes: &[u8]) {
        self.hex.resize(2 * bytes.len(), 0);
        for (digits, byte) in self.hex.as_chunks_mut().0.iter_mut().zip(bytes) {
            *digits = [hex_digit(byte >> 4), hex_digit(*byte)];
        }
    }

    pub(super) fn set_text(&mut self, text: &str) {
        self.clear();
        self.push_text(Some(text));
    }

    pub(super) fn set_part(&mut self, part: Part<'_>, bytes: &[u8]) {
        self.clear();
        match part {
            _ if let Some(number) = wire_number(part, bytes) => integer(self.value_mut(), number),
            Part::Marker(marker, number) => write_marker(self.value_mut(), marker, number, bytes),
            Part::Compressed(_) | Part::Partial(_) => {}
            Part::DerHeaders => write_der_headers(self.value_mut(), bytes),
            Part::Delimiter(_) => self.push_text(str::from_utf8(bytes).ok()),
            _ => self.push_text(as_text(bytes)),
        }
    }

    /// `format` is that of a record's key, value or header.
    pub(super) fn set_value(
        &mut self,
        labels: Labels<'_>,
        member: Member<'_>,
        value: Value<'_>,
        format: Option<Format>,
    ) {
        self.clear();
        labels.write(&mut self.label, member, value);
        match value {
            Value::Int(number) => integer(self.value_mut(), number),
            Value::Uint(number) => integer(self.value_mut(), number),
            Value::Float(number) if matches!(member.ty(), Type::Value(Encoding::Float, ..)) => {
                self.push_float(number as f32);
            }
            Value::Float(number) => self.push_float(number),
            Value::Bool(flag) => self.push_text(Some(if flag { "true" } else { "false" })),
            Value::Uuid(uuid) => write_uuid(self.value_mut(), uuid),
            Value::String(Some(text)) => match token_text(member.ty(), text) {
                TokenText::Text(text) => self.push_text(str::from_utf8(&text).ok()),
                TokenText::Json(json) => self.push_text(Some(&json)),
            },
            // The bytes of a decimal may happen to be letters.
            Value::Bytes(Some(_)) if !self.label.is_empty() => {
                self.value.push_str(&self.label);
                self.has_value = true;
            }
            Value::Bytes(Some(bytes)) => self.push_content(bytes, format),
            Value::String(None) | Value::Bytes(None) | Value::Records(_) | Value::NullStruct | Value::Withheld(_) => {}
        }
    }

    fn push_content(&mut self, bytes: &[u8], format: Option<Format>) {
        match format {
            Some(Format::Text | Format::Json) => self.push_text(str::from_utf8(bytes).ok()),
            Some(format) if let Some(decoded) = format.decode(bytes).value => match decoded {
                DecodedValue::Text(text) => self.push_text(Some(&text)),
                // In JSON, NaN and the infinities have quotes.
                DecodedValue::Json(number) => self.push_text(Some(number.trim_matches('"'))),
            },
            _ => self.push_text(as_text(bytes)),
        }
    }

    fn clear(&mut self) {
        self.value.clear();
        self.has_value = false;
        self.label.clear();
    }

    fn value_mut(&mut self) -> &mut String {
        self.has_value = true;
        &mut self.value
    }

    fn push_text(&mut self, text: Option<&str>) {
        if let Some(text) = text {
            self.value_mut().push_str(text);
        }
    }

    /// Unlike `Display`, `Debug` gives floats a fraction or an exponent, as in trees.
    fn push_float(&mut self, number: impl Debug) {
        // Writing into a string cannot fail.
        let _ = write!(self.value_mut(), "{number:?}");
    }
}

/// Copies of the decompressed buffers that are open. A compressed value can be in a compressed batch.
#[derive(Debug, Default)]
pub(super) struct Buffers {
    bytes: Vec<u8>,
    starts: Vec<usize>,
}

impl Buffers {
    pub(super) fn open(&mut self, bytes: &[u8]) {
        self.starts.push(self.bytes.len());
        self.bytes.extend_from_slice(bytes);
    }

    pub(super) fn close(&mut self) {
        self.bytes.truncate(self.starts.pop().unwrap_or(0));
    }

    /// The bytes of a span in the innermost buffer, or in the frame if none is open.
    pub(super) fn bytes<'b>(&'b self, frame: &'b [u8], span: Span) -> &'b [u8] {
        let buffer = self.starts.last().and_then(|start| self.bytes.get(*start..)).unwrap_or(frame);
        buffer.get(span.start as usize..span.end() as usize).unwrap_or_default()
    }
}
