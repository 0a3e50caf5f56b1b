//! The decoder: reads frames, payloads and records according to their plans.
#![expect(clippy::inline_always, reason = "a call would take as long as decoding a value")]

use arrayvec::ArrayVec;

use super::context::DecodeContext;
use super::primitive::{integer, primitive};
use super::skip::Skipper;
use super::state::{Alignment, DecodeState, SecretPolicy};
use super::topic_schemas::TopicSchemas;
use super::{Cut, FaultKind, Interest, Marks, Member, Part, Scope, Span, Value, Visitor};
use crate::protocol::{Catalog, Element, FieldRole, Plan, Prefix, SchemaKind, Side, Struct, Type};
use crate::wire::{self, Bytes, Parsed, WireErrorKind};

/// Layout of a frame.
#[derive(Debug, Clone, Copy)]
pub struct MessageLayout<'p> {
    /// Request or response.
    pub side: Side,
    /// Header layout; `None` for a bare SASL token.
    pub header: Option<&'p Plan>,
    /// Body layout; `None` for an unknown API or version.
    pub body: Option<&'p Plan>,
    /// The frame starts with its size (4 bytes).
    pub has_size: bool,
    /// Number of bytes missing from the end of the captured frame.
    pub truncated: u32,
    /// Facts from earlier messages.
    pub context: DecodeContext,
    /// What the rest of the connection shows about the message.
    pub marks: Marks,
}

impl<'p> MessageLayout<'p> {
    /// The layout of a complete frame with this body.
    pub fn new(catalog: &'p Catalog, body: &'p Plan, side: Side) -> Self {
        Self { header: catalog.header_for(body, side), body: Some(body), ..Self::unknown(side) }
    }

    /// The layout of a complete frame whose header and body are unknown.
    pub fn unknown(side: Side) -> Self {
        let context = DecodeContext::default();
        Self { side, header: None, body: None, has_size: true, truncated: 0, context, marks: Marks::NONE }
    }

    /// Why the frame is incomplete. `None` if it is complete.
    #[inline]
    pub fn cut(&self) -> Option<Cut> {
        (self.truncated > 0).then(|| self.marks.cut())
    }
}

/// Result of decoding a message.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Default)]
pub struct DecodeOutcome {
    /// Number of faults, including those that follow from an earlier one. At most 1000 are reported to the visitor.
    /// Surplus bytes only count in `trailing`.
    pub faults: u32,
    /// Number of bytes after the end of the message.
    pub trailing: u32,
    /// Number of bytes that were not decoded.
    pub undecoded: u32,
}

impl DecodeOutcome {
    /// Whether all bytes were decoded without faults.
    pub fn is_exact(self) -> bool {
        self == Self::default()
    }
}

/// Decoding can't continue after a fault. The fault has already been reported.
pub(super) struct Halt;

/// Maximum depth of nested fields and elements. Plans are limited to a lower depth.
pub(super) const MAX_DEPTH: usize = 64;

#[expect(clippy::struct_excessive_bools, reason = "independent facts about the current scope")]
pub(super) struct Walker<'w, 'p, V: ?Sized> {
    pub(super) visitor: &'w mut V,
    /// All bytes of the current scope were captured, so counts and lengths can be checked against its size.
    pub(super) complete: bool,
    /// The bytes may end before the message does, so a count that exceeds them isn't a fault: the elements that are
    /// there are decoded.
    pub(super) may_end_early: bool,
    /// See [`Marks::METADATA_LOG`].
    pub(super) answers_metadata_log: bool,
    /// Number of bytes missing from the end of the captured frame.
    pub(super) missing: u32,
    /// Why they are missing.
    pub(super) cut: Cut,
    /// The message is a request, which never contains partial batches.
    pub(super) is_request: bool,
    /// Path to the current field or element, for faults.
    pub(super) path: ArrayVec<Member<'p>, MAX_DEPTH>,
    /// Current buffer.
    pub(super) buffer: u32,
    /// Number of decompressed buffers, and their total compressed and decompressed size.
    pub(super) buffers: u32,
    pub(super) compressed_bytes: u32,
    pub(super) inflated_bytes: u32,
    /// Facts from earlier messages.
    pub(super) context: DecodeContext,
    /// Facts from earlier fields.
    pub(super) state: DecodeState,
    /// What to withhold from the visitor.
    pub(super) secret_policy: SecretPolicy,
    /// A batch has a secret, so the checksums of batches are withheld too.
    pub(super) withholds_checksums: bool,
    /// The frame, until undecoded bytes are a reason to search it for a record with a secret.
    pub(super) unsearched_frame: Option<&'w [u8]>,
    /// That search has found one.
    pub(super) has_secret_record: bool,
    pub(super) outcome: DecodeOutcome,
    pub(super) alignment: Alignment,
    /// Set if the keys or values of the current topic may have schemas.
    pub(super) schemas: Option<TopicSchemas<'p>>,
    /// Set while a key or value is decoded with its schema.
    pub(super) values: Option<ValueBudget>,
    pub(super) in_header: bool,
}

/// Limits the values in a key or value. In Avro, a few bytes can stand for any number of values that have no bytes.
#[derive(Debug, Clone, Copy)]
pub(super) struct ValueBudget {
    pub(super) limit: u32,
    pub(super) used: u32,
}

impl<'w, 'p, V: Visitor<'p> + ?Sized> Walker<'w, 'p, V> {
    pub(super) fn new(visitor: &'w mut V, missing: u32, context: DecodeContext) -> Self {
        Self {
            visitor,
            complete: missing == 0,
            may_end_early: false,
            answers_metadata_log: false,
            missing,
            cut: Cut::Gap,
            is_request: false,
            path: ArrayVec::new(),
            buffer: 0,
            buffers: 0,
            compressed_bytes: 0,
            inflated_bytes: 0,
            context,
            state: DecodeState::new(&context),
            secret_policy: SecretPolicy::ShowAll,
            withholds_checksums: false,
            unsearched_frame: None,
            has_secret_record: false,
            outcome: DecodeOutcome::default(),
            alignment: Alignment::InStep,
            schemas: None,
            values: None,
            in_header: false,
        }
    }

    /// Decodes a frame.
    pub(super) fn frame(&mut self, layout: &MessageLayout<'p>, frame: &[u8]) {
        self.is_request = layout.side == Side::Request;
        let mut input = Bytes::new(frame);
        let (_, mut beyond) = input.split(input.len());
        let mut result = Ok(());
        self.may_end_early = !layout.has_size;
        self.cut = layout.cut().unwrap_or_default();
        self.answers_metadata_log = layout.marks.has(Marks::METADATA_LOG);
        self.visitor.enter(Scope::Message, 0);
        if layout.has_size {
            result = self.size(&mut input, &mut beyond, layout.truncated);
        }
        match result {
            Ok(()) if self.is_sealed(layout, frame) => self.sealed_message(&mut input, layout, frame),
            Ok(()) => self.header_and_body(&mut input, layout, frame),
            Err(Halt) => {}
        }
        self.emit_unexplained(&mut input, Part::Undecoded);
        self.emit_trailing(&mut beyond, layout, frame);
        if layout.truncated > 0 && self.outcome.faults == 0 {
            let kind = FaultKind::Truncated { missing: layout.truncated, cut: self.cut };
            self.fault("message", "bytes", Span { buffer: self.buffer, start: beyond.offset(), len: 0 }, kind);
        }
        self.visitor.leave(Scope::Message, beyond.offset());
    }

    #[inline(always)]
    pub(super) fn header_and_body(&mut self, input: &mut Bytes<'_>, layout: &MessageLayout<'p>, frame: &[u8]) {
        if layout.header.is_some_and(|header| self.header(input, layout.side, header).is_err()) {
            return;
        }
        let Some(body) = layout.body else { return };
        self.body(input, body);
        self.emit_trailing(input, layout, frame);
    }

    /// Decodes a payload that isn't part of a frame, including its prefix.
    pub(super) fn standalone_payload(&mut self, plan: &'p Plan, payload: &[u8]) {
        let mut input = Bytes::new(payload);
        self.may_end_early = true;
        self.visitor.enter(Scope::Message, 0);
        if self.prefix(&mut input, plan).is_ok() {
            self.body(&mut input, plan);
            self.emit_rest(&mut input, Part::Trailing);
        }
        self.emit_rest(&mut input, Part::Undecoded);
        self.visitor.leave(Scope::Message, input.offset());
    }

    /// Reads the frame size and splits the input there; bytes after the frame go to `beyond`.
    fn size<'b>(&mut self, input: &mut Bytes<'b>, beyond: &mut Bytes<'b>, missing: u32) -> Result<(), Halt> {
        let start = input.offset();
        self.visitor.enter(Scope::Frame, start);
        let result = self.read_part(input, wire::int32, "size", "int32").map(|size| {
            self.visitor.part(Part::Size(size), self.span(start, *input));
            let available = (input.len() as u32).saturating_add(missing);
            if u32::try_from(size) != Ok(available) {
                self.may_end_early = size > 0 && size.unsigned_abs() > available;
                let kind = FaultKind::FrameSize { size, available };
                self.fault("size", "int32", self.span(start, *input), kind);
            }
            (*input, *beyond) = input.split(usize::try_from(size).unwrap_or(input.len()));
        });
        if result.is_err() {
            self.emit_rest(input, Part::Undecoded);
        }
        self.visitor.leave(Scope::Frame, input.offset());
        result
    }

    pub(super) fn header(&mut self, input: &mut Bytes<'_>, side: Side, plan: &'p Plan) -> Result<(), Halt> {
        self.visitor.enter(Scope::Header(side, plan), input.offset());
        self.in_header = true;
        let is_skipped = self.skip(input, plan, |skipper, input| skipper.structure(input, plan.top()));
        let result = if is_skipped { Ok(()) } else { self.members(input, plan, plan.top()) };
        if result.is_err() {
            self.emit_unexplained(input, Part::Undecoded);
        }
        self.in_header = false;
        self.visitor.leave(Scope::Header(side, plan), input.offset());
        result
    }

    pub(super) fn body(&mut self, input: &mut Bytes<'_>, plan: &'p Plan) {
        let body = *input;
        self.visitor.enter(Scope::Body(plan), input.offset());
        let is_skipped = plan.kind != SchemaKind::Token
            && self.skip(input, plan, |skipper, input| skipper.structure(input, plan.top()));
        if !is_skipped && self.contents(input, plan).is_err() {
            self.emit_unexplained(input, Part::Undecoded);
        }
        self.visitor.leave(Scope::Body(plan), input.offset());
        if !input.is_empty() {
            self.judge_surplus(plan, body, *input);
        }
    }

    pub(super) fn prefix(&mut self, input: &mut Bytes<'_>, plan: &'p Plan) -> Result<(), Halt> {
        match plan.prefix() {
            Prefix::None => {}
            Prefix::Int16(name) => {
                let start = input.offset();
                let value = self.read_part(input, wire::int16, name, "int16")?;
                self.visitor.part(Part::Prefix(name, i64::from(value)), self.span(start, *input));
            }
            Prefix::Uvarints(names) => {
                for name in names {
                    let start = input.offset();
                    let value = self.read_part(input, wire::uvarint, name, "uvarint")?;
                    self.visitor.part(Part::Prefix(name, i64::from(value)), self.span(start, *input));
                }
            }
        }
        Ok(())
    }

    /// Decodes everything after the header or prefix.
    pub(super) fn contents(&mut self, input: &mut Bytes<'_>, plan: &'p Plan) -> Result<(), Halt> {
        if plan.kind == SchemaKind::Token { self.token(input, plan) } else { self.members(input, plan, plan.top()) }
    }

    pub(super) fn members(&mut self, input: &mut Bytes<'_>, plan: &'p Plan, structure: &'p Struct) -> Result<(), Halt> {
        if structure.unordered {
            return self.protobuf(input, plan, structure);
        }
        for field in plan.untagged(structure) {
            self.member(input, plan, Member::Field(field), field.nullable)?;
        }
        match input.as_slice() {
            _ if !structure.flexible => {}
            // Most structs have no tagged fields.
            [0, ..] => {
                let start = input.offset();
                *input = input.split(1).1;
                self.visitor.part(Part::TaggedCount { count: 0, header: self.in_header }, self.span(start, *input));
            }
            _ => self.tagged_fields(input, plan, structure)?,
        }
        Ok(())
    }

    /// Like [`value`](Self::value), but faster for integers, which most values are.
    #[inline(always)]
    pub(super) fn member(
        &mut self,
        input: &mut Bytes<'_>,
        plan: &'p Plan,
        member: Member<'p>,
        nullable: bool,
    ) -> Result<(), Halt> {
        let has_role = member.field().is_some_and(|field| field.role != FieldRole::None);
        if let Some((rest, number)) = integer(member.ty(), *input)
            && !has_role
        {
            let at = self.span(input.offset(), rest);
            *input = rest;
            self.emit(member, Value::Int(number), at);
            return Ok(());
        }
        self.value(input, plan, member, nullable)
    }

    #[inline(always)]
    pub(super) fn value(
        &mut self,
        input: &mut Bytes<'_>,
        plan: &'p Plan,
        member: Member<'p>,
        nullable: bool,
    ) -> Result<(), Halt> {
        match member.ty() {
            Type::Struct(id) => self.structure(input, plan, plan.structure(id), member, nullable),
            Type::Array(id) => self.array(input, plan, plan.element(id), member, nullable, false),
            Type::CompactArray(id) => self.array(input, plan, plan.element(id), member, nullable, true),
            _ => self.leaf(input, member, nullable),
        }
    }

    /// Decodes a value that isn't a struct or array.
    #[inline(never)]
    fn leaf(&mut self, input: &mut Bytes<'_>, member: Member<'p>, nullable: bool) -> Result<(), Halt> {
        if matches!(member.ty(), Type::Records | Type::CompactRecords)
            && let Some(options) = self.visitor.options()
        {
            if self.state.decodes_records(&options) {
                return self.records(input, member, nullable, options);
            }
            if options.verifies_batches {
                self.verify_batches(*input, member, options);
            }
        }
        let start = input.offset();
        let value = self.read(input, |bytes| primitive(member.ty(), bytes), member)?;
        let at = self.span(start, *input);
        let is_handled = match member {
            Member::Field(field) if field.role != FieldRole::None => {
                self.visitor.options().is_some_and(|options| self.apply_role(field, value, at, options))
            }
            _ => false,
        };
        if !is_handled {
            self.emit(member, self.without_secret_record(value), at);
        }
        if !nullable && matches!(value, Value::String(None) | Value::Bytes(None) | Value::Records(None)) {
            self.member_fault(member, at, FaultKind::Null);
        }
        Ok(())
    }

    #[inline(never)]
    fn structure(
        &mut self,
        input: &mut Bytes<'_>,
        plan: &'p Plan,
        structure: &'p Struct,
        member: Member<'p>,
        nullable: bool,
    ) -> Result<(), Halt> {
        let start = input.offset();
        let before = *input;
        let presence = if nullable { Some(self.presence(input, member)?) } else { None };
        if presence == Some(false) {
            self.visitor.value(member, Value::NullStruct, self.span(start, *input));
            return Ok(());
        }
        if structure.too_deep {
            *input = before;
            self.member_fault(member, self.rest_span(*input), FaultKind::TooDeep);
            return Err(Halt);
        }
        self.visitor.enter(Scope::Struct(member, structure), start);
        if presence.is_some() {
            self.visitor.part(Part::Presence, self.span(start, *input));
        }
        let result = if self.skip(input, plan, |skipper, input| skipper.structure(input, structure)) {
            Ok(())
        } else {
            self.push_path(member, start).and_then(|()| {
                let result = if self.secret_policy == SecretPolicy::HideSecrets {
                    self.members_with_flag(input, plan, structure)
                } else {
                    self.members(input, plan, structure)
                };
                self.path.pop();
                result
            })
        };
        self.visitor.leave(Scope::Struct(member, structure), input.offset());
        result
    }

    /// Reads whether a nullable struct is present: an int8 that isn't negative or, for tagged fields, a non-zero
    /// varint.
    fn presence(&mut self, input: &mut Bytes<'_>, member: Member<'p>) -> Result<bool, Halt> {
        if member.field().is_some_and(|field| field.tag.is_some()) {
            return Ok(self.read(input, wire::uvarint, member)? != 0);
        }
        Ok(self.read(input, wire::int8, member)? >= 0)
    }

    #[inline(never)]
    fn array(
        &mut self,
        input: &mut Bytes<'_>,
        plan: &'p Plan,
        element: &'p Element,
        member: Member<'p>,
        nullable: bool,
        compact: bool,
    ) -> Result<(), Halt> {
        let (start, before) = (input.offset(), *input);
        let length = |input| if compact { wire::length_compact(input) } else { wire::length32(input) };
        let count = self.read(input, length, member)?;
        if count.is_some_and(|count| self.withholds_number(count.into()) && count as usize > input.len()) {
            *input = before;
            self.member_fault(member, self.rest_span(before), FaultKind::Wire(WireErrorKind::Other));
            return Err(Halt);
        }
        self.visitor.enter(Scope::Array(member, element, count), start);
        self.visitor.part(Part::ArrayLength { count, compact }, self.span(start, *input));
        if count.is_none() && !nullable {
            self.member_fault(member, self.span(start, *input), FaultKind::Null);
        }
        let length = count.unwrap_or(0);
        let result = if self.skip(input, plan, |skipper, input| skipper.elements(input, element, length)) {
            Ok(())
        } else if self.is_plausible_count(element, length, *input) {
            self.push_path(member, start).and_then(|()| {
                let (mut result, mut index) = (Ok(()), 0);
                while result.is_ok() && index < length && !self.is_full() {
                    result = self.member(input, plan, Member::Element(element, index), false);
                    index += 1;
                }
                self.path.pop();
                if result.is_ok() && index < length {
                    Err(self.limit_reached(member, "element", index, Some(length - index), *input))
                } else {
                    result
                }
            })
        } else {
            let kind = FaultKind::TooManyElements {
                count: length.into(),
                min_size: element.min_size,
                available: input.len() as u32,
            };
            self.member_fault(member, self.span(start, *input), kind);
            Err(Halt)
        };
        self.visitor.leave(Scope::Array(member, element, count), input.offset());
        result
    }

    /// Passes over the contents of the scope that was just entered, if the visitor doesn't need them. Returns false if
    /// they must be decoded.
    #[inline]
    fn skip<'b>(
        &self,
        input: &mut Bytes<'b>,
        plan: &'p Plan,
        pass: impl FnOnce(Skipper<'p>, &'b [u8]) -> Option<&'b [u8]>,
    ) -> bool {
        let interest = self.visitor.interest();
        if interest == Interest::All {
            return false;
        }
        let Some(rest) = pass(Skipper { plan, interest }, input.as_slice()) else { return false };
        *input = input.split(input.len() - rest.len()).1;
        true
    }

    /// Checks whether the input can contain `count` elements. Elements without any bytes are limited as well, since a
    /// count alone could otherwise keep the decoder busy for hours.
    fn is_plausible_count(&self, element: &Element, count: u32, input: Bytes<'_>) -> bool {
        if element.min_size == 0 {
            return u64::from(count) <= input.len() as u64 + 1024;
        }
        !self.complete || self.may_end_early || u64::from(count) * u64::from(element.min_size) <= input.len() as u64
    }

    /// Whether to stop decoding elements and fields.
    #[inline]
    pub(super) fn is_full(&self) -> bool {
        self.visitor.is_full() || (self.outcome.faults > 0 && self.visitor.checks_only())
    }

    /// The span from `start` to the beginning of `rest`.
    #[inline]
    pub(super) fn span(&self, start: u32, rest: Bytes<'_>) -> Span {
        Span { buffer: self.buffer, start, len: rest.offset() - start }
    }

    /// The span of the remaining input.
    pub(super) fn rest_span(&self, input: Bytes<'_>) -> Span {
        Span { buffer: self.buffer, start: input.offset(), len: input.len() as u32 }
    }

    /// Adds a field or element to the path.
    #[inline]
    pub(super) fn push_path(&mut self, member: Member<'p>, at: u32) -> Result<(), Halt> {
        if self.path.try_push(member).is_ok() { Ok(()) } else { Err(self.too_deep(member, at)) }
    }

    #[inline(always)]
    pub(super) fn read<'b, T>(
        &mut self,
        input: &mut Bytes<'b>,
        parser: impl Fn(Bytes<'b>) -> Parsed<'b, T>,
        member: Member<'p>,
    ) -> Result<T, Halt> {
        match parser(*input) {
            Ok((rest, value)) => {
                *input = rest;
                Ok(value)
            }
            Err(_) if self.visitor.checks_only() => {
                self.outcome.faults += 1;
                Err(Halt)
            }
            Err(error) => {
                self.member_wire_fault(member, *input, &error);
                Err(Halt)
            }
        }
    }

    #[inline]
    pub(super) fn read_part<'b, T>(
        &mut self,
        input: &mut Bytes<'b>,
        parser: impl Fn(Bytes<'b>) -> Parsed<'b, T>,
        name: &str,
        ty: &str,
    ) -> Result<T, Halt> {
        match parser(*input) {
            Ok((rest, value)) => {
                *input = rest;
                Ok(value)
            }
            Err(error) => {
                self.wire_fault(name, ty, *input, &error);
                Err(Halt)
            }
        }
    }

    /// Reports the remaining input as a single part, if there is any.
    pub(super) fn emit_rest<'b>(&mut self, input: &mut Bytes<'b>, part: impl Fn(&'b [u8]) -> Part<'b>) {
        if input.is_empty() {
            return;
        }
        let (all, end) = input.split(input.len());
        let part = part(all.as_slice());
        match part {
            Part::Trailing(_) => self.outcome.trailing += all.len() as u32,
            Part::Partial(_) => {}
            _ => self.outcome.undecoded += all.len() as u32,
        }
        self.emit_undecoded(part, self.span(all.offset(), end));
        *input = end;
    }
}
