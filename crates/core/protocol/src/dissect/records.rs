//! Records fields: record batches (format 2) and message sets (formats 0 and 1).

mod batch;
pub(super) mod batch_info;
pub(super) mod checksum;
pub(super) mod compressed;
pub(super) mod framing;
mod message;
mod plain;
pub(super) mod unopened;

use std::mem;

use super::state::Alignment;
use super::walk::{Halt, Walker};
use super::{DecodeOptions, FaultKind, Member, Part, Scope, Span, Value, Visitor};
use crate::protocol::{Element, Field, Plan, Struct, Type};
use crate::wire::batch::{LOG_OVERHEAD, offset_and_length};
use crate::wire::{self, Bytes, WireErrorKind};
use checksum::{ChecksumMistake, checksum};
use framing::{LENGTH_OFFSET, MAGIC_OFFSET, NextBatch, next_batch};

pub use batch_info::BatchInfo;
pub use plain::PlainRecord;

/// Schema of a record format.
#[derive(Clone, Copy)]
struct BatchLayout<'p> {
    plan: &'p Plan,
    /// A batch or legacy message.
    batch: &'p Element,
    batch_struct: &'p Struct,
}

impl<'p> BatchLayout<'p> {
    fn new(plan: &'p Plan) -> Option<Self> {
        let Type::Array(id) = plan.untagged(plan.top()).first()?.ty else { return None };
        let batch = plan.element(id);
        let Type::Struct(id) = batch.ty else { return None };
        Some(Self { plan, batch, batch_struct: plan.structure(id) })
    }

    /// Finds the layout of a record format.
    fn for_magic(magic: u8, options: DecodeOptions<'p>) -> Option<Self> {
        let name = if magic < 2 { "MessageSet" } else { "RecordBatch" };
        options.catalog.plan(name, magic.into()).and_then(Self::new)
    }

    fn fields(self) -> &'p [Field] {
        self.plan.untagged(self.batch_struct)
    }
}

impl<'p, V: Visitor<'p> + ?Sized> Walker<'_, 'p, V> {
    /// Decodes a records field.
    #[inline(never)]
    pub(super) fn records(
        &mut self,
        input: &mut Bytes<'_>,
        member: Member<'p>,
        nullable: bool,
        options: DecodeOptions<'p>,
    ) -> Result<(), Halt> {
        let start = input.offset();
        let before = *input;
        let compact = member.ty() == Type::CompactRecords;
        let length = self.read(input, if compact { wire::length_compact } else { wire::length32 }, member)?;
        let Some(length) = length else {
            self.visitor.value(member, Value::Records(None), self.span(start, *input));
            if !nullable {
                self.member_fault(member, self.span(start, *input), FaultKind::Null);
            }
            return Ok(());
        };
        let available = input.len();
        if length as usize > available && self.complete {
            *input = before;
            let kind = WireErrorKind::LengthTooLarge { length: length.into(), available: available as u32 };
            self.member_fault(member, self.rest_span(before), FaultKind::Wire(kind));
            return Err(Halt);
        }
        self.visitor.enter(Scope::Records(member, length), start);
        self.visitor.part(Part::ByteLength { length, compact }, self.span(start, *input));
        let (mut inside, rest) = input.split(length as usize);
        *input = rest;
        let secret_policy = self.secret_policy;
        if self.state.may_hold_secrets() {
            self.hide_secrets();
        }
        let result = self.push_path(member, start);
        if result.is_ok() {
            // Part of a snapshot file, which may start and end within a batch (KIP-630).
            let is_aligned = member.field().is_none_or(|field| &*field.name != "UnalignedRecords");
            if is_aligned || BatchInfo::read(inside.as_slice()).is_some_and(|info| info.starts_whole(inside)) {
                let alignment = self.enter_sized();
                self.batches(&mut inside, options);
                self.leave_sized(alignment);
            } else {
                self.emit_rest(&mut inside, Part::Partial);
            }
            self.path.pop();
        }
        self.emit_rest(&mut inside, Part::Undecoded);
        self.secret_policy = secret_policy;
        self.visitor.leave(Scope::Records(member, length), inside.offset());
        if length as usize > available {
            let kind = FaultKind::Truncated { missing: self.missing, cut: self.cut };
            self.member_fault(member, self.span(input.offset(), *input), kind);
            return Err(Halt);
        }
        result
    }

    /// Decodes consecutive batches of any format. Stops at an invalid batch header.
    pub(super) fn batches(&mut self, input: &mut Bytes<'_>, options: DecodeOptions<'p>) {
        for index in 0.. {
            if self.visitor.is_full() && !input.is_empty() {
                let at = self.rest_span(*input);
                self.fault(
                    "records",
                    "bytes",
                    at,
                    FaultKind::ItemLimit { item: "batch", decoded: index, remaining: None },
                );
                return;
            }
            let (magic, total) = match next_batch(input.as_slice()) {
                NextBatch::Complete { magic, total } => (magic, total),
                NextBatch::Partial => {
                    self.partial(input);
                    return;
                }
                NextBatch::UnknownMagic(found) => {
                    let (_, rest) = input.split(MAGIC_OFFSET + 1);
                    let at = self.span(input.offset() + MAGIC_OFFSET as u32, rest);
                    self.fault("magic", "int8", at, FaultKind::Magic { found });
                    return;
                }
                NextBatch::InvalidLength { length, min } => {
                    let (_, rest) = input.split(LOG_OVERHEAD);
                    let at = self.span(input.offset() + LENGTH_OFFSET as u32, rest);
                    self.fault("batch_length", "int32", at, FaultKind::BatchLength { length, min });
                    return;
                }
            };
            let Some(layout) = BatchLayout::for_magic(magic, options) else { return };
            let (mut batch, rest) = input.split(total);
            *input = rest;
            let member = Member::Element(layout.batch, index);
            self.in_whole_batch(member, batch.offset(), |walker| {
                if magic == 2 {
                    walker.batch(&mut batch, member, layout, options);
                } else {
                    walker.message(&mut batch, member, layout, None, options);
                }
            });
            self.emit_rest(&mut batch, Part::Undecoded);
        }
    }

    /// Like [`Self::batches`], but also decodes the header of an incomplete last batch.
    pub(super) fn batches_and_last_header(&mut self, input: &mut Bytes<'_>, options: DecodeOptions<'p>) {
        let (count, length) = BatchInfo::batches(input.as_slice())
            .fold((0, 0), |(count, length), (_, batch)| (count + 1, length + batch.len()));
        let (mut whole, mut last) = input.split(length);
        let magic = last.as_slice().get(MAGIC_OFFSET).filter(|_| next_batch(last.as_slice()) == NextBatch::Partial);
        let Some(layout) = magic.and_then(|magic| BatchLayout::for_magic(*magic, options)) else {
            return self.batches(input, options);
        };
        self.batches(&mut whole, options);
        self.emit_rest(&mut whole, Part::Undecoded);
        let scope = Scope::Struct(Member::Element(layout.batch, count), layout.batch_struct);
        self.visitor.enter(scope, last.offset());
        for field in layout.fields() {
            let size = match field.ty {
                Type::Int8 => 1,
                Type::Int16 => 2,
                Type::Int32 | Type::Uint32 => 4,
                Type::Int64 => 8,
                _ => break,
            };
            if last.len() < size || self.member(&mut last, layout.plan, Member::Field(field), false).is_err() {
                break;
            }
        }
        self.emit_rest(&mut last, Part::Partial);
        self.visitor.leave(scope, last.offset());
        *input = last;
    }

    /// Calls `read` within a batch whose bytes are all there, even if the end of the message is missing.
    #[inline]
    fn in_whole_batch(&mut self, member: Member<'p>, start: u32, read: impl FnOnce(&mut Self)) {
        let was_complete = mem::replace(&mut self.complete, true);
        // Finding a whole batch shows that the decoder is in step, whatever came before.
        let outer_alignment = mem::replace(&mut self.alignment, Alignment::InStep);
        if self.push_path(member, start).is_ok() {
            self.with_own_policy(read);
            self.path.pop();
        }
        self.leave_sized(outer_alignment);
        self.complete = was_complete;
    }

    /// Calls `read` for a batch, whose secrets are no reason to withhold anything after it.
    #[inline]
    fn with_own_policy(&mut self, read: impl FnOnce(&mut Self)) {
        let secret_policy = self.secret_policy;
        let withholds_checksums = self.withholds_checksums;
        read(self);
        self.secret_policy = secret_policy;
        self.withholds_checksums = withholds_checksums;
    }

    /// Reports that the checksum of a batch or legacy message is wrong.
    #[cold]
    fn checksum_fault(&mut self, field: &'p Field, at: Span, batch: &[u8], magic: u8) {
        let computed = if self.withholds_checksums { None } else { Some(checksum(batch, magic)) };
        let mistake = if self.visitor.checks_only() { None } else { ChecksumMistake::of(batch, magic) };
        self.member_fault(Member::Field(field), at, FaultKind::Crc { computed, mistake });
    }

    /// Reports a batch truncated by the response's size limit. In a request, that is a fault.
    fn partial(&mut self, input: &mut Bytes<'_>) {
        if self.is_request && self.complete && !input.is_empty() {
            let available = input.len() as u32;
            let kind = match wire::read(input.as_slice(), offset_and_length) {
                Some((_, length)) => {
                    WireErrorKind::LengthTooLarge { length: length.into(), available: available - LOG_OVERHEAD as u32 }
                }
                None => WireErrorKind::UnexpectedEnd { needed: LOG_OVERHEAD as u32, available },
            };
            let at = self.rest_span(*input);
            self.fault("batch_length", "int32", at, FaultKind::Wire(kind));
        }
        self.emit_rest(input, Part::Partial);
    }
}
