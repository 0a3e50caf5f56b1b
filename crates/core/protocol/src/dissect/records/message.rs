//! Messages of the legacy formats 0 and 1, used before Kafka 0.11.

use super::framing::{NextBatch, next_batch};
use super::{BatchInfo, BatchLayout};
use crate::dissect::masked::is_redacted_record;
use crate::dissect::primitive::primitive;
use crate::dissect::state::ValueSchema;
use crate::dissect::walk::{Halt, Walker};
use crate::dissect::{Codec, DecodeOptions, FaultKind, Member, Nesting, Part, Scope, Span, Value, Visitor};
use crate::protocol::Field;
use crate::wire::batch::{LOG_OVERHEAD, legacy_record, message_header, offset_and_length};
use crate::wire::{self, Bytes, WireErrorKind};

/// Fields of a compressed message that apply to the messages in it.
#[derive(Debug, Clone, Copy)]
pub(super) struct Wrapper {
    /// Added to the offsets of the inner messages.
    base: i64,
    /// Timestamp of all inner messages, if assigned by the broker.
    append_time: Option<i64>,
}

impl<'p, V: Visitor<'p> + ?Sized> Walker<'_, 'p, V> {
    /// Decodes a message of format 0 or 1. `outer` is set if it is enclosed in a compressed message.
    pub(super) fn message(
        &mut self,
        input: &mut Bytes<'_>,
        member: Member<'p>,
        layout: BatchLayout<'p>,
        outer: Option<Wrapper>,
        options: DecodeOptions<'p>,
    ) {
        let Some(mut info) = BatchInfo::read(input.as_slice()) else { return };
        if let Some(outer) = outer {
            info.base_offset = info.base_offset.wrapping_add(outer.base);
            info.base_timestamp = outer.append_time.unwrap_or(info.base_timestamp);
        }
        let nesting = if outer.is_some() { Nesting::Inner } else { Nesting::TopLevel };
        let scope = Scope::Batch(member, layout.batch_struct, nesting);
        self.visitor.enter(scope, input.offset());
        self.visitor.batch(info);
        if self.message_members(input, layout, info, nesting, options).is_err() {
            self.emit_rest(input, Part::Undecoded);
        }
        self.visitor.leave(scope, input.offset());
    }

    fn message_members(
        &mut self,
        input: &mut Bytes<'_>,
        layout: BatchLayout<'p>,
        info: BatchInfo,
        nesting: Nesting,
        options: DecodeOptions<'p>,
    ) -> Result<(), Halt> {
        let Some((header, [key, value])) = layout.fields().split_last_chunk() else { return Err(Halt) };
        let message = input.as_slice();
        let is_compressed = info.codec() != Codec::NONE;
        let compressed = if is_compressed && nesting == Nesting::TopLevel { after_key(*input) } else { None };
        let decompressed = compressed.map(|value| self.decompress(value, info.compression(), options));
        let policy = match &decompressed {
            Some(decompressed) => self.policy_for_decompressed(info, decompressed),
            None => self.policy_for_records(info, message),
        };
        self.protect_batch(policy);
        for field in header {
            let start = input.offset();
            self.value(input, layout.plan, Member::Field(field), false)?;
            if &*field.name == "Crc" && !info.crc_valid {
                self.checksum_fault(field, self.span(start, *input), message, info.magic);
            }
        }
        self.secret_policy = self.secret_policy.max(policy);
        if is_compressed && nesting == Nesting::Inner {
            // Kafka never nests compressed message sets.
            self.member_fault(Member::Field(value), self.rest_span(*input), FaultKind::TooDeep);
        }
        if !is_compressed || nesting == Nesting::Inner {
            self.state.is_redacted =
                wire::read(message, legacy_record).is_some_and(|[key, value]| is_redacted_record(key, value));
            self.visitor.enter(Scope::LegacyRecord, input.offset());
            self.visitor.record(info.base_offset, info.base_timestamp);
            let result = self.legacy_record(input, key, value, options);
            self.visitor.leave(Scope::LegacyRecord, input.offset());
            return result;
        }
        self.value(input, layout.plan, Member::Field(key), true)?;
        self.read_decompressed(input, decompressed.ok_or(Halt)?, |walker, inside| {
            walker.inner_messages(inside, layout, info, options);
        })
    }

    /// Decodes key and value of an uncompressed message.
    fn legacy_record(
        &mut self,
        input: &mut Bytes<'_>,
        key: &'p Field,
        value: &'p Field,
        options: DecodeOptions<'p>,
    ) -> Result<(), Halt> {
        let mut schema = ValueSchema::Unknown;
        self.bytes(input, key, |walker, bytes, at| schema = walker.record_key(key, bytes, (at, None), false, options))?;
        let schema = self.state.value_schema(schema);
        self.bytes(input, value, |walker, bytes, at| walker.record_value(value, bytes, (at, None), schema, options))
    }

    /// Reads a byte array and passes it to `emit` unless it is null.
    fn bytes(
        &mut self,
        input: &mut Bytes<'_>,
        field: &'p Field,
        emit: impl FnOnce(&mut Self, &[u8], Span),
    ) -> Result<(), Halt> {
        let (start, member) = (input.offset(), Member::Field(field));
        let value = self.read(input, |bytes| primitive(field.ty, bytes), member)?;
        let at = self.span(start, *input);
        match value {
            Value::Bytes(Some(bytes)) => emit(self, bytes, at),
            _ => self.visitor.value(member, value, at),
        }
        Ok(())
    }

    /// Decodes the messages in a compressed message. In format 1, their offsets are relative, and the offset of the
    /// outer message is that of the last inner one (KIP-31).
    fn inner_messages(
        &mut self,
        input: &mut Bytes<'_>,
        layout: BatchLayout<'p>,
        info: BatchInfo,
        options: DecodeOptions<'p>,
    ) {
        let (count, last) = count_messages(input.as_slice());
        // Leave the offsets unchanged if they are already absolute, since producers set the outer offset to 0, or if
        // the set is incomplete and its last offset therefore unknown.
        let base = info.base_offset.wrapping_sub(last);
        let base = if info.magic == 1 && base >= 0 && self.complete { base } else { 0 };
        let append_time = (info.magic == 1 && info.is_log_append_time()).then_some(info.base_timestamp);
        let wrapper = Wrapper { base, append_time };
        let Some(field) = layout.plan.untagged(layout.plan.top()).first() else { return };
        let scope = Scope::Array(Member::Field(field), layout.batch, Some(count));
        self.visitor.enter(scope, input.offset());
        let mut is_full = false;
        for index in 0..count {
            is_full = self.visitor.is_full();
            if is_full {
                self.limit_reached(Member::Field(field), "message", index, None, *input);
                break;
            }
            let NextBatch::Complete { magic, total } = next_batch(input.as_slice()) else { break };
            let (mut message, rest) = input.split(total);
            *input = rest;
            let own = if magic == info.magic { Some(layout) } else { BatchLayout::for_magic(magic, options) };
            let layout = own.unwrap_or(layout);
            let member = Member::Element(layout.batch, index);
            if self.push_path(member, message.offset()).is_ok() {
                self.with_own_policy(|walker| walker.message(&mut message, member, layout, Some(wrapper), options));
                self.path.pop();
            }
            self.emit_rest(&mut message, Part::Undecoded);
        }
        self.visitor.leave(scope, input.offset());
        // The decompression error has already been reported.
        if !input.is_empty() && self.complete && !is_full {
            let length = wire::read(input.as_slice(), offset_and_length).map_or(0, |(_, length)| length);
            let available = input.len().saturating_sub(LOG_OVERHEAD) as u32;
            let kind = WireErrorKind::LengthTooLarge { length: length.into(), available };
            let at = self.rest_span(*input);
            self.fault("message", "Message", at, FaultKind::Wire(kind));
        }
        self.emit_rest(input, Part::Undecoded);
    }
}

/// The value of a message, with its length.
fn after_key(message: Bytes<'_>) -> Option<Bytes<'_>> {
    let (key, _) = message_header(message).ok()?;
    Some(wire::sized(key, wire::length32).ok()?.0)
}

/// Counts the complete messages of a set. Also returns the offset of the last one.
fn count_messages(bytes: &[u8]) -> (u32, i64) {
    let (mut rest, mut count, mut last) = (bytes, 0, 0);
    while let NextBatch::Complete { magic: 0 | 1, total } = next_batch(rest) {
        last = wire::read(rest, offset_and_length).map_or(0, |(offset, _)| offset);
        count += 1;
        rest = rest.get(total..).unwrap_or_default();
    }
    (count, last)
}
