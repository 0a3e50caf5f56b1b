//! Decodes tagged fields (KIP-482).

use nom::Err;

use super::walk::{Halt, Walker};
use super::{FaultKind, Member, Part, Span, Visitor};
use crate::protocol::{Field, Plan, Struct};
use crate::wire::{self, Bytes, WireError, WireErrorKind};

/// Tags that have occurred in a struct.
#[derive(Debug, Default)]
pub(super) struct SeenTags {
    last: Option<u32>,
    /// Bit set of the tags below 64. Kafka's schemas have no higher ones, but user-defined schemas may.
    seen: u64,
}

impl SeenTags {
    /// Adds a tag and returns whether it is new. Tags above 63 only count as new in ascending order.
    pub(super) fn insert(&mut self, tag: u32) -> bool {
        let ascends = self.last.is_none_or(|last| tag > last);
        let bit = 1u64.checked_shl(tag).unwrap_or(0);
        let is_new = if bit == 0 { ascends } else { self.seen & bit == 0 };
        self.seen |= bit;
        self.last = self.last.max(Some(tag));
        is_new
    }
}

impl<'p, V: Visitor<'p> + ?Sized> Walker<'_, 'p, V> {
    #[inline(never)]
    pub(super) fn tagged_fields(
        &mut self,
        input: &mut Bytes<'_>,
        plan: &'p Plan,
        structure: &'p Struct,
    ) -> Result<(), Halt> {
        let start = input.offset();
        let count = self.read_part(input, wire::uvarint, "tagged_fields", "uvarint")?;
        self.visitor.part(Part::TaggedCount { count, header: self.in_header }, self.span(start, *input));
        // Tag and size take at least one byte each.
        if self.complete && !self.may_end_early && u64::from(count) * 2 > input.len() as u64 {
            let kind = FaultKind::TooManyTags { count, available: input.len() as u32 };
            self.fault("tagged_fields", "uvarint", self.span(start, *input), kind);
            return Err(Halt);
        }
        let mut tags = SeenTags::default();
        for decoded in 0..count {
            if self.is_full() {
                let at = self.rest_span(*input);
                self.fault(
                    "tagged_fields",
                    "uvarint",
                    at,
                    FaultKind::ItemLimit { item: "tagged field", decoded, remaining: Some(count - decoded) },
                );
                return Err(Halt);
            }
            self.tagged_field(input, plan, structure, &mut tags)?;
        }
        Ok(())
    }

    fn tagged_field(
        &mut self,
        input: &mut Bytes<'_>,
        plan: &'p Plan,
        structure: &'p Struct,
        tags: &mut SeenTags,
    ) -> Result<(), Halt> {
        let start = input.offset();
        let tag = self.read_part(input, wire::uvarint, "tag", "uvarint")?;
        self.visitor.part(Part::Tag(tag), self.span(start, *input));
        if let Some(last) = tags.last.filter(|last| tag <= *last) {
            self.fault("tag", "uvarint", self.span(start, *input), FaultKind::TagOrder { tag, last });
        }
        // Duplicates are treated as unknown fields.
        let field = if tags.insert(tag) { plan.tagged_field(structure, tag) } else { None };
        if field.is_none()
            && let Some(other) = structure.tag_of_other_version(tag)
        {
            let kind = FaultKind::TagVersion { tag, version: plan.version, nearest: other.nearest_version };
            self.fault(&other.name, "tag", self.span(start, *input), kind);
        }

        let start = input.offset();
        let before = *input;
        let size = self.read_part(input, wire::uvarint, "size", "uvarint")?;
        if size as usize > input.len() {
            let kind = WireErrorKind::LengthTooLarge { length: i64::from(size), available: input.len() as u32 };
            *input = before;
            self.wire_fault("size", "uvarint", before, &Err::Error(WireError { offset: start, kind }));
            return Err(Halt);
        }
        self.visitor.part(Part::TagSize(size), self.span(start, *input));

        let (mut inside, rest) = input.split(size as usize);
        *input = rest;
        let start = inside.offset();
        let Some(field) = field else {
            self.emit_unknown_tag(tag, inside.as_slice(), self.span(start, *input));
            return Ok(());
        };
        self.known_tagged_field(&mut inside, plan, field, size);
        Ok(())
    }

    /// Decodes a tagged field within its size. Faults don't affect the fields after it.
    fn known_tagged_field(&mut self, inside: &mut Bytes<'_>, plan: &'p Plan, field: &'p Field, size: u32) {
        let start = inside.offset();
        let complete = std::mem::replace(&mut self.complete, true);
        let alignment = self.enter_sized();
        let result = self.value(inside, plan, Member::Field(field), field.nullable);
        self.complete = complete;
        if result.is_ok() && !inside.is_empty() {
            let used = inside.offset() - start;
            self.member_fault(
                Member::Field(field),
                Span { buffer: self.buffer, start, len: size },
                FaultKind::TagSize { size, used },
            );
        }
        self.leave_sized(alignment);
        self.emit_unexplained(inside, Part::Undecoded);
    }
}
