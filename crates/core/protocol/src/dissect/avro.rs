//! Avro's binary encoding: values in the order of the schema, without keys. See
//! <https://avro.apache.org/docs/1.12.0/specification/#binary-encoding>.
#![expect(clippy::inline_always, reason = "a call would take as long as decoding a value")]

use super::primitive::primitive;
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
            member = self.branch(input, (plan, index), member)?;
        }
        match member.ty() {
            Type::Struct(id) => self.avro_record(input, plan, plan.structure(id), member),
            Type::Value(Encoding::Array | Encoding::Map, _, index) => {
                self.avro_array(input, plan, plan.block_element(index), member)
            }
            Type::Value(encoding, ..) => self.avro_scalar(input, plan, encoding, member),
            _ => Err(Halt),
        }
    }

    /// Reads the index of a union's branch, and returns the member with that type.
    #[inline(always)]
    fn branch(
        &mut self,
        input: &mut Bytes<'_>,
        (plan, number): (&'p Plan, u32),
        member: Member<'p>,
    ) -> Result<Member<'p>, Halt> {
        let union = plan.union(number).ok_or(Halt)?;
        let before = *input;
        let index;
        (*input, index) = match long(before) {
            Some(read) => read,
            None => (before, self.read(input, wire::varlong, member)?),
        };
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
        self.visitor.branch(plan, number, position);
        Ok(branch)
    }

    #[inline(always)]
    fn avro_scalar(
        &mut self,
        input: &mut Bytes<'_>,
        plan: &'p Plan,
        encoding: Encoding,
        member: Member<'p>,
    ) -> Result<(), Halt> {
        // The common encodings have their own calls of the visitor, so that their values stay in registers.
        match (encoding, long(*input)) {
            (Encoding::Null, _) => self.accept(input, *input, member, Value::NullStruct),
            (Encoding::Long, Some((rest, number))) => self.accept(input, rest, member, Value::Int(number)),
            (Encoding::Int, Some((rest, number))) if i32::try_from(number).is_ok() => {
                self.accept(input, rest, member, Value::Int(number));
            }
            (Encoding::String, Some((rest, length))) if let Some((text, rest)) = take(rest, length) => {
                self.check_text(member, text, rest)?;
                self.accept(input, rest, member, Value::String(Some(text)));
            }
            (Encoding::Bytes, Some((rest, length))) if let Some((bytes, rest)) = take(rest, length) => {
                self.accept(input, rest, member, Value::Bytes(Some(bytes)));
            }
            (Encoding::Symbol, Some((rest, index))) => {
                let count = plan.symbols(member.ty()).map_or(0, Symbols::count);
                if !(0..count.into()).contains(&index) {
                    return Err(self.misfit(member, self.span(input.offset(), rest), ValueFault::Index(index, count)));
                }
                self.accept(input, rest, member, Value::Int(index));
            }
            _ => return self.other_scalar(input, member),
        }
        Ok(())
    }

    /// Decodes a value of fixed size, or reports why another one is invalid.
    #[inline(never)]
    fn other_scalar(&mut self, input: &mut Bytes<'_>, member: Member<'p>) -> Result<(), Halt> {
        let mut rest = *input;
        let value = self.read(&mut rest, |bytes| primitive(member.ty(), bytes), member)?;
        let fault = match (value, input.as_slice()) {
            (Value::Int(number), _) => ValueFault::Int(number),
            (Value::Bool(_), [byte @ 2..=u8::MAX, ..]) => ValueFault::Boolean((*byte).into()),
            _ => {
                self.accept(input, rest, member, value);
                return Ok(());
            }
        };
        Err(self.misfit(member, self.span(input.offset(), rest), fault))
    }

    /// Reports a value that ends at `rest`.
    #[inline(always)]
    fn accept<'b>(&mut self, input: &mut Bytes<'b>, rest: Bytes<'b>, member: Member<'p>, value: Value<'_>) {
        self.visitor.value(member, value, self.span(input.offset(), rest));
        *input = rest;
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
        let number;
        (*input, number) = match long(*input) {
            Some(read) => read,
            None => (*input, self.read_part(input, wire::varlong, name, "long")?),
        };
        let at = self.span(start, *input);
        self.visitor.part(Part::Marker(marker, number), at);
        Ok((number, at))
    }

    /// Counts values that are about to be decoded.
    #[inline(always)]
    fn spend(&mut self, values: u32, input: Bytes<'_>) -> Result<(), Halt> {
        let Some(budget) = &mut self.values else { return Err(Halt) };
        budget.used = budget.used.saturating_add(values);
        if budget.used > budget.limit {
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

/// Reads a valid zigzag varint. [`wire::varlong`] says what is wrong with others; its result is too large for registers.
#[inline(always)]
fn long(input: Bytes<'_>) -> Option<(Bytes<'_>, i64)> {
    let mut raw = 0_u64;
    for (index, byte) in input.as_slice().iter().take(10).enumerate() {
        raw |= u64::from(byte & 0x7f) << (7 * index);
        if *byte < 0x80 {
            return Some((input.split(index + 1).1, (raw >> 1).cast_signed() ^ -(raw & 1).cast_signed()));
        }
    }
    None
}

#[inline(always)]
fn take(input: Bytes<'_>, length: i64) -> Option<(&[u8], Bytes<'_>)> {
    let (bytes, rest) = input.split(usize::try_from(length).ok().filter(|length| *length <= input.len())?);
    Some((bytes.as_slice(), rest))
}
