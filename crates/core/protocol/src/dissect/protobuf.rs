//! Protocol Buffers messages: fields in any order, each with a key that contains its number and wire type. See
//! <https://protobuf.dev/programming-guides/encoding/>.

use super::primitive::primitive;
use super::tagged::SeenTags;
use super::walk::{Halt, Walker};
use super::{Decoders, FaultKind, Member, Part, Scope, Value, ValueFault, Visitor};
use crate::protocol::{Element, Encoding, Field, Form, Plan, Primitive, Struct, Type};
use crate::wire::{self, Bytes, Parsed, WireError, WireErrorKind};

/// The number of the field of `google.protobuf.Any` that has the packed message.
const ANY_VALUE: u32 = 2;

/// Encoding of a field.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum WireType {
    /// Variable-length integer.
    Varint,
    /// Eight bytes.
    Fixed64,
    /// Length prefix and contents: strings, bytes, messages, packed numbers.
    LengthDelimited,
    /// Four bytes.
    Fixed32,
    /// The fields of a group follow.
    StartGroup,
    /// The group ends.
    EndGroup,
}

impl WireType {
    /// Decodes the three lowest bits of a key.
    fn from_code(code: u64) -> Option<Self> {
        [Self::Varint, Self::Fixed64, Self::LengthDelimited, Self::Fixed32, Self::StartGroup, Self::EndGroup]
            .into_iter()
            .find(|wire| u64::from(wire.code()) == code)
    }

    /// Encodes the wire type as the three lowest bits of a key.
    pub fn code(self) -> u8 {
        match self {
            Self::Varint => 0,
            Self::Fixed64 => 1,
            Self::LengthDelimited => 2,
            Self::StartGroup => 3,
            Self::EndGroup => 4,
            Self::Fixed32 => 5,
        }
    }

    /// Name for output.
    pub fn as_str(self) -> &'static str {
        match self {
            Self::Varint => "varint",
            Self::Fixed64 => "64-bit",
            Self::LengthDelimited => "length-delimited",
            Self::Fixed32 => "32-bit",
            Self::StartGroup => "start of group",
            Self::EndGroup => "end of group",
        }
    }

    /// Wire type of a value that isn't an array.
    fn of_type(ty: Type) -> Self {
        match ty {
            Type::Protobuf(Primitive::Double | Primitive::Fixed64 | Primitive::Sfixed64) => Self::Fixed64,
            Type::Protobuf(Primitive::String | Primitive::Bytes) | Type::Struct(_) => Self::LengthDelimited,
            Type::Value(Encoding::Float | Encoding::Fixed32 | Encoding::Sfixed32, ..) => Self::Fixed32,
            Type::Value(Encoding::Group, ..) => Self::StartGroup,
            _ => Self::Varint,
        }
    }
}

/// Key of a field.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
struct Key {
    number: u32,
    wire: WireType,
}

impl Key {
    /// Highest valid field number.
    const MAX_NUMBER: u32 = (1 << 29) - 1;

    fn new(key: u64) -> Option<Self> {
        let number = u32::try_from(key >> 3).ok().filter(|number| (1..=Self::MAX_NUMBER).contains(number))?;
        Some(Self { number, wire: WireType::from_code(key & 7)? })
    }

    /// Reads a key. Also returns the input after it.
    fn peek(input: Bytes<'_>) -> Option<(Self, Bytes<'_>)> {
        let (rest, key) = wire::uvarlong(input).ok()?;
        Some((Self::new(key)?, rest))
    }

    fn part(self) -> Part<'static> {
        Part::FieldKey { number: self.number, wire: self.wire }
    }
}

/// Splits a message into the numbers, wire types and values of its fields. `None` if it isn't one, or has groups.
pub(crate) fn raw_fields(bytes: &[u8]) -> Option<Vec<(u32, WireType, &[u8])>> {
    let (mut input, mut fields) = (Bytes::new(bytes), Vec::new());
    while !input.is_empty() {
        let (key, mut value) = Key::peek(input).filter(|(key, _)| key.wire != WireType::StartGroup)?;
        (input, ()) = skip(value, key).ok()?;
        if key.wire == WireType::LengthDelimited {
            (value, _) = wire::length_varint(value).ok()?;
        }
        fields.push((key.number, key.wire, value.split(value.len() - input.len()).0.as_slice()));
    }
    Some(fields)
}

/// Skips the value of a field.
fn skip(input: Bytes<'_>, key: Key) -> Parsed<'_, ()> {
    match key.wire {
        WireType::StartGroup => skip_group(input, key.number),
        WireType::EndGroup => Err(invalid(input)),
        WireType::Varint => wire::uvarlong(input).map(|(rest, _)| (rest, ())),
        WireType::Fixed64 => wire::take(input, 8).map(|(rest, _)| (rest, ())),
        WireType::Fixed32 => wire::take(input, 4).map(|(rest, _)| (rest, ())),
        WireType::LengthDelimited => wire::sized(input, wire::length_varint).map(|(rest, _)| (rest, ())),
    }
}

/// Skips the fields of a group and its end.
fn skip_group(mut input: Bytes<'_>, number: u32) -> Parsed<'_, ()> {
    let mut open = vec![number];
    while let Some(&number) = open.last() {
        let (rest, key) = wire::uvarlong(input)?;
        let key = Key::new(key).ok_or_else(|| invalid(input))?;
        input = rest;
        match key.wire {
            WireType::StartGroup => open.push(key.number),
            WireType::EndGroup if key.number == number => drop(open.pop()),
            _ => (input, ()) = skip(input, key)?,
        }
    }
    Ok((input, ()))
}

fn invalid(input: Bytes<'_>) -> nom::Err<WireError> {
    nom::Err::Error(WireError { offset: input.offset(), kind: WireErrorKind::Other })
}

/// Where the types of messages come from.
#[derive(Clone, Copy)]
pub(crate) struct MessageTypes<'p> {
    pub(crate) plan: &'p Plan,
    /// Their folders or registry may have the type in an `Any`.
    pub(crate) decoders: Option<&'p Decoders>,
}

impl<'p> MessageTypes<'p> {
    /// The type that the URL of an `Any` names: in the same schema, in a file beside it, or else in the registry.
    pub(crate) fn in_any(self, url: &[u8]) -> Option<(Self, &'p Struct)> {
        let name = url.rsplit(|byte| *byte == b'/').next()?;
        let find = |plan: &'p Plan| Some((Self { plan, ..self }, plan.struct_named(name)?));
        find(self.plan).or_else(|| find(&self.decoders?.schema_of_message(self.plan, name)?.plan))
    }
}

/// The URL of an `Any`. It may come after the message.
fn url_in_any(mut input: Bytes<'_>) -> Option<&[u8]> {
    let mut url = None;
    while let Some((key, value)) = Key::peek(input) {
        if key == (Key { number: 1, wire: WireType::LengthDelimited }) {
            url = wire::sized(value, wire::length_varint).ok()?.1;
        }
        (input, ()) = skip(value, key).ok()?;
    }
    url
}

/// Whether array elements may have this wire type: that of the element or, for packed numbers, length-delimited.
fn is_element_type(element: &Element, wire: WireType) -> bool {
    let own = WireType::of_type(element.ty);
    let is_array = matches!(element.ty, Type::Array(_) | Type::CompactArray(_));
    !is_array && (own == wire || wire == WireType::LengthDelimited && own != WireType::StartGroup)
}

/// Counts the array elements in consecutive fields with the same key.
fn count_elements(mut input: Bytes<'_>, element: &Element, key: Key) -> u32 {
    let own = WireType::of_type(element.ty);
    let mut count = 0;
    while let Some((_, value)) = Key::peek(input).filter(|(next, _)| *next == key) {
        if own == key.wire {
            let Ok((rest, ())) = skip(value, key) else { break };
            input = rest;
            count += 1;
            continue;
        }
        let Ok((rest, packed)) = wire::sized(value, wire::length_varint) else { break };
        let packed = packed.unwrap_or_default();
        input = rest;
        count += match own {
            WireType::Fixed64 => packed.len() / 8,
            WireType::Fixed32 => packed.len() / 4,
            _ => packed.iter().filter(|byte| **byte < 0x80).count(),
        };
    }
    count as u32
}

impl<'p, V: Visitor<'p> + ?Sized> Walker<'_, 'p, V> {
    /// Decodes the fields of a message up to the end of the input.
    pub(super) fn protobuf(
        &mut self,
        input: &mut Bytes<'_>,
        plan: &'p Plan,
        structure: &'p Struct,
    ) -> Result<(), Halt> {
        self.protobuf_fields(input, MessageTypes { plan, decoders: None }, structure, None)
    }

    /// Decodes fields up to the end of the input, or of the `group` with this field number.
    pub(super) fn protobuf_fields(
        &mut self,
        input: &mut Bytes<'_>,
        types: MessageTypes<'p>,
        structure: &'p Struct,
        group: Option<u32>,
    ) -> Result<(), Halt> {
        let mut seen = SeenTags::default();
        let url = if structure.form == Form::Any { url_in_any(*input) } else { None };
        let packed = url.and_then(|url| types.in_any(url));
        while !input.is_empty() {
            let before = *input;
            let key = self.read_key(input, group)?;
            if key.wire == WireType::EndGroup {
                self.visitor.part(key.part(), self.span(before.offset(), *input));
                return Ok(());
            }
            let field = types.plan.tagged_field(structure, key.number);
            match field.map(|field| (field, field.ty)) {
                Some((field, Type::Array(id))) if is_element_type(types.plan.element(id), key.wire) => {
                    *input = before;
                    self.repeated(input, types, field, types.plan.element(id), key)?;
                }
                Some((field, ty)) if !matches!(ty, Type::Array(_)) && WireType::of_type(ty) == key.wire => {
                    self.visitor.part(key.part(), self.span(before.offset(), *input));
                    if let Some((own, packed)) = packed
                        && key.number == ANY_VALUE
                        && key.wire == WireType::LengthDelimited
                    {
                        self.visitor.switch_plan(own.plan);
                        let result = self.message_field(input, own, packed, Member::Field(field));
                        self.visitor.switch_plan(types.plan);
                        result?;
                    // In keys and values, later fields replace or extend earlier ones, as the specification says.
                    } else if types.plan.is_value() || seen.insert(key.number) {
                        self.field(input, types, Member::Field(field), key)?;
                    } else {
                        let kind = FaultKind::DuplicateField { number: key.number };
                        self.member_fault(Member::Field(field), self.span(before.offset(), *input), kind);
                        self.unknown_field(input, key)?;
                    }
                }
                // Like other parsers, treats known fields with an unexpected wire type as unknown.
                _ => {
                    self.visitor.part(key.part(), self.span(before.offset(), *input));
                    self.unknown_field(input, key)?;
                }
            }
        }
        group.map_or(Ok(()), |number| {
            Err(self.value_fault("key", "uvarint", self.rest_span(*input), ValueFault::OpenGroup(number)))
        })
    }

    /// Reads a key without reporting it. Leaves the input unchanged if the key is invalid, or ends another `group`.
    fn read_key(&mut self, input: &mut Bytes<'_>, group: Option<u32>) -> Result<Key, Halt> {
        self.check_limit(*input)?;
        let before = *input;
        let number = self.read_part(input, wire::uvarlong, "key", "uvarint")?;
        Key::new(number).filter(|key| key.wire != WireType::EndGroup || Some(key.number) == group).ok_or_else(|| {
            let at = self.span(before.offset(), *input);
            *input = before;
            self.fault("key", "uvarint", at, FaultKind::FieldKey { key: number });
            Halt
        })
    }

    /// Checks whether the visitor accepts more values.
    #[inline]
    pub(super) fn check_limit(&mut self, input: Bytes<'_>) -> Result<(), Halt> {
        if !self.visitor.is_full() {
            return Ok(());
        }
        self.fault("key", "uvarint", self.span(input.offset(), input), FaultKind::ValueLimit);
        Err(Halt)
    }

    /// Decodes array elements in consecutive fields with the same key.
    fn repeated(
        &mut self,
        input: &mut Bytes<'_>,
        types: MessageTypes<'p>,
        field: &'p Field,
        element: &'p Element,
        key: Key,
    ) -> Result<(), Halt> {
        let (start, member) = (input.offset(), Member::Field(field));
        let scope = Scope::Array(member, element, Some(count_elements(*input, element, key)));
        self.visitor.enter(scope, start);
        let mut result = self.push_path(member, start);
        if result.is_ok() {
            result = self.elements(input, types, element, key);
            self.path.pop();
        }
        self.visitor.leave(scope, input.offset());
        result
    }

    fn elements(
        &mut self,
        input: &mut Bytes<'_>,
        types: MessageTypes<'p>,
        element: &'p Element,
        key: Key,
    ) -> Result<(), Halt> {
        let mut index = 0;
        while Key::peek(*input).is_some_and(|(next, _)| next == key) {
            let start = input.offset();
            self.read_key(input, None)?;
            self.visitor.part(key.part(), self.span(start, *input));
            let member = Member::Element(element, index);
            if WireType::of_type(element.ty) == key.wire {
                self.field(input, types, member, key)?;
                index += 1;
            } else {
                index = self.packed(input, element, index)?;
            }
        }
        Ok(())
    }

    /// Decodes packed numbers and returns the index after the last one. Faults don't affect the fields after them.
    fn packed(&mut self, input: &mut Bytes<'_>, element: &'p Element, mut index: u32) -> Result<u32, Halt> {
        let start = input.offset();
        let mut inside = self.sized_bytes(input, Member::Element(element, index))?;
        self.emit_field_size(start, inside);
        let complete = std::mem::replace(&mut self.complete, true);
        while !inside.is_empty() {
            let result =
                self.check_limit(inside).and_then(|()| self.scalar(&mut inside, Member::Element(element, index)));
            if result.is_err() {
                self.emit_rest(&mut inside, Part::Undecoded);
            }
            index += 1;
        }
        self.complete = complete;
        Ok(index)
    }

    /// Decodes the value after a key.
    fn field(
        &mut self,
        input: &mut Bytes<'_>,
        types: MessageTypes<'p>,
        member: Member<'p>,
        key: Key,
    ) -> Result<(), Halt> {
        match member.ty() {
            Type::Struct(id) => self.message_field(input, types, types.plan.structure(id), member),
            Type::Value(Encoding::Group, _, index) => {
                let scope = Scope::Struct(member, types.plan.group(index));
                self.push_path(member, input.offset())?;
                self.visitor.enter(scope, input.offset());
                let result = self.protobuf_fields(input, types, types.plan.group(index), Some(key.number));
                self.visitor.leave(scope, input.offset());
                self.path.pop();
                result
            }
            _ => self.scalar(input, member),
        }
    }

    fn scalar(&mut self, input: &mut Bytes<'_>, member: Member<'p>) -> Result<(), Halt> {
        let start = input.offset();
        let value = self.read(input, |bytes| primitive(member.ty(), bytes), member)?;
        self.emit(member, value, self.span(start, *input));
        if let (Value::String(Some(text)), Some(_)) = (value, self.values) {
            // The field has a length, so the others can still be decoded.
            let _ = self.check_text(member, text, *input);
        }
        Ok(())
    }

    /// Decodes a nested message. Faults don't affect the fields after it.
    fn message_field(
        &mut self,
        input: &mut Bytes<'_>,
        types: MessageTypes<'p>,
        structure: &'p Struct,
        member: Member<'p>,
    ) -> Result<(), Halt> {
        let start = input.offset();
        let mut inside = self.sized_bytes(input, member)?;
        let scope = Scope::Struct(member, structure);
        self.visitor.enter(scope, start);
        self.emit_field_size(start, inside);
        let complete = std::mem::replace(&mut self.complete, true);
        if self.push_path(member, start).is_ok() {
            // Faults have already been reported.
            let _ = self.protobuf_fields(&mut inside, types, structure, None);
            self.path.pop();
        }
        self.emit_rest(&mut inside, Part::Undecoded);
        self.complete = complete;
        self.visitor.leave(scope, inside.offset());
        Ok(())
    }

    /// Reads a length-delimited field without reporting it.
    fn sized_bytes<'b>(&mut self, input: &mut Bytes<'b>, member: Member<'p>) -> Result<Bytes<'b>, Halt> {
        let bytes = self.read(input, |bytes| wire::sized(bytes, wire::length_varint), member)?.unwrap_or_default();
        Ok(Bytes::at(bytes, input.offset() - bytes.len() as u32))
    }

    fn emit_field_size(&mut self, start: u32, inside: Bytes<'_>) {
        self.visitor.part(Part::FieldSize(inside.len() as u32), self.span(start, inside));
    }

    /// Reports the value of an unknown field.
    fn unknown_field(&mut self, input: &mut Bytes<'_>, key: Key) -> Result<(), Halt> {
        let before = *input;
        self.read_part(input, |bytes| skip(bytes, key), "field", key.wire.as_str())?;
        let (mut value, _) = before.split((input.offset() - before.offset()) as usize);
        if key.wire == WireType::LengthDelimited {
            // Can't fail, since the field was skipped successfully.
            if let Ok((inside, _)) = wire::length_varint(value) {
                self.emit_field_size(before.offset(), inside);
                value = inside;
            }
        }
        self.emit_undecoded(Part::UnknownTag(key.number, value.as_slice()), self.span(value.offset(), *input));
        Ok(())
    }
}
