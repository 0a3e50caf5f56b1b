//! Avro's binary encoding: values in the order of the schema, without keys. See
//! <https://avro.apache.org/docs/1.12.0/specification/#binary-encoding>.
#![allow(clippy::inline_always, reason = "a call would take as long as decoding a value")]

use super::primitive::scalar;
use super::walk::{Halt, Walker};
use super::{FaultKind, Member, Part, Scope, Span, Value, ValueFault, Visitor};
use crate::protocol::{Element, Encoding, Plan, Struct, Symbols, Type, Union};
use crate::values::framing::Marker;
use crate::wire::{self, Bytes};

impl<'p, V: Visitor<'p> + ?Sized> Walker<'_, 'p, V> {
    /// Decodes the fields of a record.
    pub(super) fn avro_fields(
        &mut self,
        input: &mut Bytes<'_>,
        plan: &'p Plan,
        record: &'p Struct,
    ) -> Result<(), Halt> {
        let fields = plan.untagged(record);
        self.spend(fields.len() as u32, *input)?;
        fields.iter().try_for_each(|field| self.avro(input, plan, Member::Field(field)))
    }

    #[inline(always)]
    fn avro(&mut self, input: &mut Bytes<'_>, plan: &'p Plan, mut member: Member<'p>) -> Result<(), Halt> {
        if let Type::Value(Encoding::Union, _, index) = member.ty() {
            member = self.branch(input, plan.union(index).ok_or(Halt)?, member)?;
        }
        match member.ty() {
            Type::Struct(id) => self.avro_record(input, plan, plan.structure(id), member),
            Type::Value(Encoding::Array | Encoding::Map, _, index) => {
                self.avro_array(input, plan, plan.block_element(index), member)
            }
            Type::Value(encoding, _, size) => self.avro_scalar(input, plan, (encoding, size), member),
            _ => Err(Halt),
        }
    }

    /// Reads the index of a union's branch, and returns the member with that type.
    #[inline(always)]
    fn branch(&mut self, input: &mut Bytes<'_>, union: &'p Union, member: Member<'p>) -> Result<Member<'p>, Halt> {
        let before = *input;
        let index = self.read(input, wire::varlong, member)?;
        let at = self.span(before.offset(), *input);
        let position = usize::try_from(index).unwrap_or(usize::MAX);
        let (branch, count) = match (union, member) {
            (Union::Fields(fields), _) => (fields.get(position).map(Member::Field), fields.len()),
            (Union::Elements(elements), Member::Element(_, own)) => {
                (elements.get(position).map(|element| Member::Element(element, own)), elements.len())
            }
            (Union::Elements(_), Member::Field(_)) => return Err(Halt),
        };
        let Some(branch) = branch else {
            *input = before;
            return Err(self.misfit(member, at, ValueFault::Index(index, count as u32)));
        };
        self.visitor.part(Part::Marker(Marker::Branch, index), at);
        Ok(branch)
    }

    #[inline(always)]
    fn avro_scalar(
        &mut self,
        input: &mut Bytes<'_>,
        plan: &'p Plan,
        (encoding, size): (Encoding, u32),
        member: Member<'p>,
    ) -> Result<(), Halt> {
        let mut rest = *input;
        let value = self.read(
            &mut rest,
            #[inline(always)]
            |bytes| scalar(encoding, size, bytes),
            member,
        )?;
        let at = self.span(input.offset(), rest);
        match (encoding, value) {
            (Encoding::String, Value::String(Some(text))) => self.check_text(member, text, rest)?,
            (Encoding::Int, Value::Int(number)) if i32::try_from(number).is_err() => {
                return Err(self.misfit(member, at, ValueFault::Int(number)));
            }
            (Encoding::Boolean, _) if let [byte @ 2..=u8::MAX, ..] = input.as_slice() => {
                return Err(self.misfit(member, at, ValueFault::Boolean((*byte).into())));
            }
            (Encoding::Symbol, Value::Int(index)) => {
                let count = plan.symbols(member.ty()).map_or(0, Symbols::count);
                if !(0..count.into()).contains(&index) {
                    return Err(self.misfit(member, at, ValueFault::Index(index, count)));
                }
            }
            _ => {}
        }
        *input = rest;
        self.visitor.value(member, value, at);
        Ok(())
    }

    #[inline(never)]
    fn avro_record(
        &mut self,
        input: &mut Bytes<'_>,
        plan: &'p Plan,
        record: &'p Struct,
        member: Member<'p>,
    ) -> Result<(), Halt> {
        self.push_path(member, input.offset())?;
        self.visitor.enter(Scope::Struct(member, record), input.offset());
        let result = self.avro_fields(input, plan, record);
        self.visitor.leave(Scope::Struct(member, record), input.offset());
        self.path.pop();
        result
    }

    /// Decodes an array or a map.
    #[inline(never)]
    fn avro_array(
        &mut self,
        input: &mut Bytes<'_>,
        plan: &'p Plan,
        element: &'p Element,
        member: Member<'p>,
    ) -> Result<(), Halt> {
        self.push_path(member, input.offset())?;
        self.visitor.enter(Scope::Array(member, element, Some(0)), input.offset());
        let mut count = 0;
        let result = self.blocks(input, plan, element, &mut count);
        self.visitor.leave(Scope::Array(member, element, Some(count)), input.offset());
        self.path.pop();
        result
    }

    /// Decodes blocks up to the empty one. `index` counts their items.
    #[inline(always)]
    fn blocks(
        &mut self,
        input: &mut Bytes<'_>,
        plan: &'p Plan,
        element: &'p Element,
        index: &mut u32,
    ) -> Result<(), Halt> {
        loop {
            let (count, _) = self.block_number(input, Marker::BlockCount, "count")?;
            if count == 0 {
                return Ok(());
            }
            // A negative count announces the size, so that readers can skip the block.
            let size = if count < 0 { Some(self.block_number(input, Marker::BlockSize, "size")?) } else { None };
            let start = input.offset();
            for _ in 0..count.unsigned_abs() {
                self.spend(1, *input)?;
                *index += 1;
                self.avro(input, plan, Member::Element(element, *index - 1))?;
            }
            let used = input.offset() - start;
            if let Some((size, at)) = size.filter(|(size, _)| *size != i64::from(used)) {
                return Err(self.value_fault("size", "long", at, ValueFault::BlockSize(size, used)));
            }
        }
    }

    #[inline(always)]
    fn block_number(&mut self, input: &mut Bytes<'_>, marker: Marker, name: &str) -> Result<(i64, Span), Halt> {
        let start = input.offset();
        let number = self.read_part(input, wire::varlong, name, "long")?;
        let at = self.span(start, *input);
        self.visitor.part(Part::Marker(marker, number), at);
        Ok((number, at))
    }

    /// Counts values that are about to be decoded.
    #[inline(always)]
    fn spend(&mut self, values: u32, input: Bytes<'_>) -> Result<(), Halt> {
        let Some(budget) = &mut self.values else { return Err(Halt) };
        budget.used = budget.used.saturating_add(values);
        if budget.used >= budget.limit {
            let kind = ValueFault::Limit(budget.limit, "values");
            return Err(self.value_fault("count", "long", self.span(input.offset(), input), kind));
        }
        self.check_limit(input)
    }

    #[cold]
    fn misfit(&mut self, member: Member<'p>, at: Span, kind: ValueFault) -> Halt {
        self.member_fault(member, at, FaultKind::Value(kind));
        Halt
    }
}
