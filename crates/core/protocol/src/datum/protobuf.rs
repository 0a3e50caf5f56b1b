//! The canonical JSON mapping of Protocol Buffers: <https://protobuf.dev/programming-guides/json/>.
//!
//! A message is mapped from its tree, because any field can be replaced or extended by one that comes later.
//! Missing `required` fields aren't reported.

use std::collections::HashMap;

use super::{Container, Forms, LENGTH_LIMIT, Name, Scalar, Sink, convert, scalar, with_limit};
use crate::dissect::{
    Decoders, Member, MessageTypes, NodeKind, Part, SchemaValue, Scope, Tree, Value, ValueFault, ValueProblem, Visitor,
    value_of,
};
use crate::protocol::{Encoding, Field, Form, Logical, Plan, Primitive, Semantic, Struct, Type};
use crate::values::logical;
use crate::values::logical::Text;

const NODE_LIMIT: ValueFault = ValueFault::Limit(Tree::MAX_NODES as u32, "keys, lengths and values");

pub(super) fn emit<'p, S: Sink + ?Sized>(
    value: &SchemaValue<'_, 'p>,
    plan: &'p Plan,
    sink: &mut S,
) -> Option<ValueProblem<'p>> {
    let value = value.detached();
    let mut tree = Tree::default();
    tree.enter(Scope::Message, 0);
    value.walk_until_fault(&mut tree);
    tree.leave(Scope::Message, value.span.len);
    let mut fault = tree.faults().first().map(|fault| with_limit(fault.clone(), NODE_LIMIT));
    if let Some(root) = value.root() {
        let (decoders, is_whole) = (value.reading.decoders, fault.is_none());
        let messages = Messages { tree: &tree, frame: value.bytes, plan, decoders, is_whole };
        let is_inflated = |index: &usize| matches!(messages.kind(*index), Some(NodeKind::Scope(Scope::Inflated(_))));
        messages.message(root, &[tree.children(0).find(is_inflated).unwrap_or(0)], sink);
        fault = fault.or_else(|| sink.is_full().then(|| with_limit(value.limit_fault(), LENGTH_LIMIT)));
    }
    value.problem_with(fault)
}

/// The text that a timestamp, duration or decimal in a tree stands for.
pub fn special_text(tree: &Tree<'_>, frame: &[u8], index: usize, of: &Struct) -> Option<String> {
    if !matches!(of.form, Form::Timestamp | Form::Duration | Form::Decimal) && of.semantic().is_none() {
        return None;
    }
    let messages = Messages { tree, frame, plan: tree.value_plan(index)?, decoders: None, is_whole: false };
    let has_fault = |child: usize| matches!(messages.kind(child), Some(NodeKind::Fault(_)));
    let text =
        messages.text(of, &messages.occurrences(of, &[index]).0).filter(|_| !tree.children(index).any(has_fault))?;
    Some(String::from_utf8_lossy(&text).into_owned())
}

/// A field, and the node of its value or of one of its elements.
type Occurrence<'p> = (&'p Field, usize);

struct Messages<'t, 'p> {
    tree: &'t Tree<'p>,
    frame: &'t [u8],
    plan: &'p Plan,
    /// For the types in an `Any`.
    decoders: Option<&'p Decoders>,
    /// There is no fault, so a field that wasn't found isn't set.
    is_whole: bool,
}

impl<'t, 'p> Messages<'t, 'p> {
    fn kind(&self, index: usize) -> Option<NodeKind<'p>> {
        self.tree.nodes().get(index).map(|node| node.kind)
    }

    fn value(&self, index: usize) -> Option<Value<'t>> {
        self.tree.value(self.frame, self.tree.nodes().get(index)?)
    }

    fn structure(&self, index: usize) -> Option<&'p Struct> {
        if let NodeKind::Scope(Scope::Struct(_, of)) = self.kind(index)? { Some(of) } else { None }
    }

    /// The fields of a message that is merged from these nodes, sorted by number, and the numbers of unknown fields.
    fn occurrences(&self, of: &Struct, nodes: &[usize]) -> (Vec<Occurrence<'p>>, Vec<u32>) {
        let (mut found, mut unknown) = (Vec::new(), Vec::new());
        for child in nodes.iter().flat_map(|node| self.tree.children(*node)) {
            let Some(kind) = self.kind(child) else { continue };
            match (kind, kind.member().and_then(Member::field)) {
                (NodeKind::Scope(Scope::Array(..)), Some(field)) => {
                    let is_element = |index: &usize| self.kind(*index).is_some_and(|kind| kind.member().is_some());
                    found.extend(self.tree.children(child).filter(is_element).map(|element| (field, element)));
                }
                (NodeKind::Part(Part::UnknownTag(number, _)), _) => unknown.push(number),
                (_, field) => found.extend(field.map(|field| (field, child))),
            }
        }
        // Setting a field of a oneof clears the others.
        let mut winners: HashMap<u32, Option<u32>> = HashMap::new();
        found.reverse();
        found.retain(|(field, _)| {
            let Some(oneof) = of.oneof(field) else { return true };
            let winner = winners.entry(oneof).or_insert(field.tag);
            winner.take_if(|winner| Some(*winner) != field.tag);
            winner.is_some()
        });
        found.reverse();
        found.sort_by_key(|(field, _)| field.tag);
        unknown.sort_unstable();
        unknown.dedup();
        (found, unknown)
    }

    fn message<S: Sink + ?Sized>(&self, of: &'p Struct, nodes: &[usize], sink: &mut S) {
        let (fields, unknown) = self.occurrences(of, nodes);
        if S::FORMS != Forms::Json
            && (of.form == Form::Decimal || of.semantic().is_some())
            && self.is_whole
            && unknown.is_empty()
            && let Some(text) = self.text(of, &fields)
        {
            let is_time = matches!(of.semantic(), Some(Semantic::CivilDate | Semantic::TimeOfDay));
            if !convert(if is_time { Scalar::Formatted(&text, None) } else { Scalar::Digits(&text) }, sink) {
                return;
            }
        }
        if self.special(of, &fields, sink).is_none() {
            sink.open(Container::Object);
            self.members(of, &fields, &unknown, sink);
            sink.close(Container::Object);
        }
    }

    fn members<S: Sink + ?Sized>(&self, of: &Struct, fields: &[Occurrence<'p>], unknown: &[u32], sink: &mut S) {
        if self.is_whole && sink.wants_zero_values() {
            self.zero_values(of, fields, sink);
        }
        for same in fields.chunk_by(|(first, _), (second, _)| first.tag == second.tag) {
            let Some(&(field, last)) = same.last().filter(|_| !sink.is_full()) else { return };
            if !has_implicit_presence(field) || !self.value(last).is_some_and(is_zero) {
                sink.name(Name::Field(field));
                self.field(field, same, sink);
            }
        }
        if let Some(text) = (of.form == Form::Decimal).then(|| self.text(of, fields)).flatten() {
            sink.name(Name::Key(b"_decimal"));
            sink.scalar(Scalar::Digits(&text));
        }
        // Otherwise, data of another message type would look like a valid message without fields.
        if !unknown.is_empty() {
            sink.name(Name::Key(b"_unknownFields"));
            sink.open(Container::Array);
            for number in unknown {
                sink.scalar(Scalar::Int((*number).into()));
            }
            sink.close(Container::Array);
        }
    }

    /// The fields that libraries read as zero, whether that is on the wire or not.
    fn zero_values<S: Sink + ?Sized>(&self, of: &Struct, fields: &[Occurrence<'p>], sink: &mut S) {
        for field in self.plan.tagged(of).iter().filter(|field| has_implicit_presence(field)) {
            let last = field.tag.and_then(|tag| numbered(fields, tag).last());
            if last.is_none_or(|(_, node)| self.value(*node).is_some_and(is_zero)) {
                self.with_scalar(field.ty, None, |zero| sink.zero_value(field, zero));
            }
        }
    }

    /// The value of a field with these occurrences. Without any, that is its default.
    fn field<S: Sink + ?Sized>(&self, field: &'p Field, same: &[Occurrence<'p>], sink: &mut S) {
        let Type::Array(id) = field.ty else { return self.single(field.ty, same, sink) };
        let ty = self.plan.element(id).ty;
        if let Some(entry) = self.plan.struct_in(ty).filter(|entry| entry.form == Form::MapEntry) {
            return self.map(entry, same, sink);
        }
        sink.open(Container::Array);
        for element in same.chunks(1) {
            if !sink.is_full() {
                self.single(ty, element, sink);
            }
        }
        sink.close(Container::Array);
    }

    /// Messages are merged; of scalars, the last one counts.
    fn single<S: Sink + ?Sized>(&self, ty: Type, same: &[Occurrence<'p>], sink: &mut S) {
        let last = same.last().map(|(_, node)| *node);
        match last.and_then(|node| self.structure(node)).or_else(|| self.plan.struct_in(ty)) {
            Some(of) => self.message(of, &same.iter().map(|(_, node)| *node).collect::<Vec<_>>(), sink),
            None => self.with_scalar(ty, last, |scalar| sink.scalar(scalar)),
        }
    }

    fn with_scalar<R>(&self, ty: Type, node: Option<usize>, use_it: impl FnOnce(Scalar<'_>) -> R) -> R {
        use Primitive::{Fixed64, Int64, Sfixed64, Uint64};
        let value = node.and_then(|node| self.value(node)).unwrap_or_else(|| zero(ty));
        let is_long =
            matches!(ty, Type::Protobuf(Int64 | Sfixed64 | Uint64 | Fixed64) | Type::Value(Encoding::Sint64, ..));
        let is_null = self.plan.symbols(ty).is_some_and(|symbols| &*symbols.name == "google.protobuf.NullValue");
        let mut digits = itoa::Buffer::new();
        use_it(match value {
            _ if is_null => Scalar::Null,
            Value::Int(number) if is_long => Scalar::Digits(digits.format(number).as_bytes()),
            Value::Uint(number) => Scalar::Digits(digits.format(number).as_bytes()),
            _ => scalar(self.plan, ty, value),
        })
    }

    /// Of entries with the same key, the last one counts.
    fn map<S: Sink + ?Sized>(&self, entry: &'p Struct, entries: &[Occurrence<'p>], sink: &mut S) {
        sink.open(Container::Object);
        if let [key, value] = self.plan.tagged(entry) {
            let entries = entries.iter().map(|(_, node)| {
                let (fields, _) = self.occurrences(entry, &[*node]);
                let name = self.with_scalar(key.ty, numbered(&fields, 1).last().map(|(_, node)| *node), key_text);
                (name, fields)
            });
            let entries: Vec<_> = entries.collect();
            let last: HashMap<&Vec<u8>, usize> = entries.iter().map(|(name, _)| name).zip(0..).collect();
            for (index, (name, fields)) in entries.iter().enumerate() {
                if last.get(name) == Some(&index) && !sink.is_full() {
                    sink.name(Name::Key(name));
                    self.field(value, numbered(fields, 2), sink);
                }
            }
        }
        sink.close(Container::Object);
    }

    /// Writes a message that has a special form. Returns `None` for others, and if its values are out of range.
    fn special<S: Sink + ?Sized>(&self, of: &'p Struct, fields: &[Occurrence<'p>], sink: &mut S) -> Option<()> {
        match of.form {
            Form::Timestamp => sink.scalar(Scalar::Text(&self.text(of, fields)?)),
            Form::Duration => sink.scalar(Scalar::Duration(&self.text(of, fields)?)),
            Form::Wrapper => {
                // A user's own version of the type may differ.
                let [field] = self.plan.tagged(of) else { return None };
                let is_endless = fields.is_empty() && matches!(field.ty, Type::Struct(_));
                (!is_endless).then(|| self.field(field, fields, sink))?;
            }
            Form::Value => match fields.last() {
                Some((field, _)) => self.field(field, numbered(fields, field.tag?), sink),
                None => sink.scalar(Scalar::Null),
            },
            Form::FieldMask => {
                let paths: Option<Vec<_>> = fields.iter().map(|(_, node)| self.bytes(*node).map(camel_case)).collect();
                sink.scalar(Scalar::Text(&paths?.join(&b',')));
            }
            Form::Any => self.any(fields, sink)?,
            Form::Plain | Form::Bare | Form::MapEntry | Form::Decimal => return None,
        }
        Some(())
    }

    fn any<S: Sink + ?Sized>(&self, fields: &[Occurrence<'p>], sink: &mut S) -> Option<()> {
        let url = self.bytes(numbered(fields, 1).last()?.1)?;
        let node = numbered(fields, 2).last().map(|(_, node)| *node);
        sink.open(Container::Object);
        sink.name(Name::Key(b"@type"));
        sink.scalar(Scalar::Text(url));
        let named = MessageTypes { plan: self.plan, decoders: self.decoders }.in_any(url);
        let inner = Self { plan: named.map_or(self.plan, |(types, _)| types.plan), ..*self };
        match node.map_or(named.map(|(_, of)| of), |node| self.structure(node)) {
            Some(of) if matches!(of.form, Form::Plain | Form::MapEntry | Form::Decimal) => {
                let (fields, unknown) = self.occurrences(of, node.as_slice());
                inner.members(of, &fields, &unknown, sink);
            }
            Some(of) => {
                sink.name(Name::Key(b"value"));
                inner.message(of, node.as_slice(), sink);
            }
            None => {
                sink.name(Name::Key(b"_undecoded"));
                sink.scalar(Scalar::Bytes(node.and_then(|node| self.bytes(node)).unwrap_or_default()));
            }
        }
        sink.close(Container::Object);
        Some(())
    }

    /// Also for Avro's records, whose fields have no numbers.
    fn text(&self, of: &Struct, fields: &[Occurrence<'p>]) -> Option<Text> {
        let last = |tag: u32| if of.unordered { numbered(fields, tag).last() } else { fields.get(tag as usize - 1) };
        let number = |tag| match last(tag) {
            None => Some(0),
            Some((_, node)) => {
                if let Value::Int(number) = self.value(*node)? {
                    Some(number)
                } else {
                    None
                }
            }
        };
        let mut text = Text::new();
        match of.form {
            Form::Timestamp => logical::proto_timestamp(&mut text, number(1)?, number(2)?),
            Form::Duration => logical::proto_duration(&mut text, number(1)?, number(2)?),
            Form::Decimal => {
                let bytes = self.bytes(last(1)?.1)?;
                logical::bytes(&mut text, Logical::Decimal(number(3)?.try_into().ok()?), bytes)
            }
            _ => match of.semantic()? {
                Semantic::VariableDecimal => logical::scaled(&mut text, self.bytes(last(2)?.1)?, number(1)?),
                Semantic::CivilDate => logical::proto_date(&mut text, [number(1)?, number(2)?, number(3)?]),
                Semantic::TimeOfDay => logical::proto_time(&mut text, [number(1)?, number(2)?, number(3)?, number(4)?]),
                _ => None,
            },
        }?;
        Some(text)
    }

    fn bytes(&self, node: usize) -> Option<&'t [u8]> {
        if let Value::String(bytes) | Value::Bytes(bytes) = self.value(node)? { bytes } else { None }
    }
}

/// The occurrences of one field.
fn numbered<'f, 'p>(fields: &'f [Occurrence<'p>], number: u32) -> &'f [Occurrence<'p>] {
    let [start, end] = [number, number + 1].map(|number| fields.partition_point(|(field, _)| field.tag < Some(number)));
    fields.get(start..end).unwrap_or_default()
}

/// Whether a field's zero value is the same as none.
fn has_implicit_presence(field: &Field) -> bool {
    !field.nullable && !matches!(field.ty, Type::Array(_) | Type::Struct(_) | Type::Value(Encoding::Group, ..))
}

/// The value of a scalar field that isn't set.
fn zero(ty: Type) -> Value<'static> {
    value_of(ty, &[0; 8]).unwrap_or(Value::NullStruct)
}

fn is_zero(value: Value<'_>) -> bool {
    match value {
        Value::Float(number) => number.to_bits() == 0,
        _ => matches!(
            value,
            Value::Bool(false) | Value::Int(0) | Value::Uint(0) | Value::String(Some([])) | Value::Bytes(Some([]))
        ),
    }
}

fn key_text(key: Scalar<'_>) -> Vec<u8> {
    match key {
        Scalar::Text(text) | Scalar::Symbol(text, _) | Scalar::Digits(text) | Scalar::Bytes(text) => text.to_vec(),
        Scalar::Bool(flag) => flag.to_string().into(),
        Scalar::Int(number) => number.to_string().into(),
        _ => Vec::new(),
    }
}

fn camel_case(path: &[u8]) -> Vec<u8> {
    let mut words = path.split(|byte| *byte == b'_');
    let mut text = words.next().unwrap_or_default().to_vec();
    for (first, rest) in words.filter_map(<[u8]>::split_first) {
        text.push(first.to_ascii_uppercase());
        text.extend(rest);
    }
    text
}
