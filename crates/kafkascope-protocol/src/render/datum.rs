//! What a key or value with a schema means: objects, arrays and scalars, as in JSON.
//!
//! Trees show the wire. Here, unions and framings are gone, maps have their keys as names, Protobuf fields that occur
//! twice are merged, and logical types are text. JSON output and filters both take keys and values in this form.

mod protobuf;

pub(super) use self::protobuf::special_text;
use crate::dissect::{Fault, Format, Member, SchemaValue, Scope, Span, Value, ValueProblem, Visitor};
use crate::protocol::{Encoding, Field, Form, Logical, Plan, Type};
use crate::values::logical::{self, Text};
use crate::values::registry::SchemaType;

/// A value without parts.
#[derive(Debug, Clone, Copy, PartialEq)]
pub enum Scalar<'a> {
    /// Null.
    Null,
    /// A boolean.
    Bool(bool),
    /// An integer.
    Int(i64),
    /// A floating-point number of 32 bits.
    Float(f32),
    /// A floating-point number of 64 bits.
    Double(f64),
    /// A number that JSON has as a string, so that it stays exact: a decimal, or 64 bits in Protobuf.
    Digits(&'a [u8]),
    /// A string or symbol. Invalid UTF-8 comes with a fault.
    Text(&'a [u8]),
    /// A date, time or UUID, which needs no escaping, and the number that it stands for.
    Formatted(&'a [u8], Option<i64>),
    /// Bytes.
    Bytes(&'a [u8]),
    /// Valid JSON from the wire.
    Json(&'a str),
}

/// The name of a value in an object.
#[derive(Debug, Clone, Copy)]
pub enum Name<'a> {
    /// A field of the schema.
    Field(&'a Field),
    /// The key of a map, or a name that the mapping adds.
    Key(&'a [u8]),
}

/// A value with parts.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
#[allow(missing_docs, reason = "as in JSON")]
pub enum Container {
    Object,
    Array,
}

/// Receives one value. After a fault, a name may be the last thing in its object.
pub trait Sink {
    /// The name of the next value.
    fn name(&mut self, name: Name<'_>);
    /// A value without parts.
    fn scalar(&mut self, scalar: Scalar<'_>);
    /// The parts of a value follow.
    fn open(&mut self, container: Container);
    /// They have ended.
    fn close(&mut self, container: Container);
    /// Returns true to end the value early.
    fn is_full(&self) -> bool {
        false
    }
}

/// Passes a key or value to a sink: up to its first fault, or nothing if there is no schema.
pub fn emit<'p, S: Sink + ?Sized>(value: &SchemaValue<'_, 'p>, sink: &mut S) -> Option<ValueProblem<'p>> {
    let Ok(schema) = value.reading.schema else { return value.problem_with(None) };
    if schema.ty == SchemaType::Protobuf {
        return protobuf::emit(value, &schema.plan, sink);
    }
    let is_record = schema.root().is_some_and(|root| root.form == Form::Plain);
    if is_record {
        sink.open(Container::Object);
    }
    let mut mapper = Mapper { sink, plan: &schema.plan, entry: Entry::Outside, fault: None };
    value.walk(&mut mapper);
    let fault = mapper.fault;
    if is_record {
        sink.close(Container::Object);
    }
    value.problem_with(fault)
}

/// Maps Avro and JSON while they are decoded: unlike in Protobuf, nothing later changes a value.
struct Mapper<'s, 'p, S: ?Sized> {
    sink: &'s mut S,
    plan: &'p Plan,
    entry: Entry,
    fault: Option<Fault>,
}

/// Which part of a map's entry comes next.
#[derive(Clone, Copy, PartialEq, Eq)]
enum Entry {
    Outside,
    Key,
    Value,
}

impl<S: Sink + ?Sized> Mapper<'_, '_, S> {
    #[inline]
    fn name(&mut self, member: Member<'_>) {
        match member {
            _ if self.entry == Entry::Value => self.entry = Entry::Outside,
            Member::Field(field) if !field.is_bare() => self.sink.name(Name::Field(field)),
            _ => {}
        }
    }
}

#[inline]
fn container(member: Member<'_>) -> Container {
    if matches!(member.ty(), Type::Value(Encoding::Map, ..)) { Container::Object } else { Container::Array }
}

#[allow(clippy::inline_always, reason = "the kind of scope or value is known where the decoder calls these")]
impl<'p, S: Sink + ?Sized> Visitor<'p> for Mapper<'_, 'p, S> {
    #[inline(always)]
    fn enter(&mut self, scope: Scope<'p>, _: u32) {
        match scope {
            Scope::Struct(_, of) if of.form == Form::MapEntry => self.entry = Entry::Key,
            Scope::Struct(member, _) => {
                self.name(member);
                self.sink.open(Container::Object);
            }
            Scope::Array(member, ..) => {
                self.name(member);
                self.sink.open(container(member));
            }
            _ => {}
        }
    }

    #[inline(always)]
    fn leave(&mut self, scope: Scope<'p>, _: u32) {
        match scope {
            Scope::Struct(_, of) if of.form != Form::MapEntry => self.sink.close(Container::Object),
            Scope::Array(member, ..) => self.sink.close(container(member)),
            _ => {}
        }
    }

    #[inline(always)]
    fn value(&mut self, member: Member<'p>, value: Value<'_>, _: Span) {
        if let (Entry::Key, Value::String(Some(key))) = (self.entry, value) {
            self.entry = Entry::Value;
            return self.sink.name(Name::Key(key));
        }
        self.name(member);
        match (member.ty(), value) {
            (Type::Value(_, logical, _), Value::Int(_) | Value::Bytes(_)) if logical != Logical::None => {
                emit_logical(logical, value, self.sink);
            }
            (ty, _) => self.sink.scalar(scalar(self.plan, ty, value)),
        }
    }

    fn content(&mut self, _: Member<'p>, bytes: &[u8], _: Format, _: Span) {
        self.sink.scalar(Scalar::Json(str::from_utf8(bytes).unwrap_or("null")));
    }

    #[inline]
    fn is_full(&self) -> bool {
        self.sink.is_full()
    }

    fn fault(&mut self, fault: &Fault) {
        self.fault.get_or_insert_with(|| fault.clone());
    }
}

/// A value without its logical type.
#[allow(clippy::inline_always, reason = "the kind of value is often known where this is called")]
#[inline(always)]
fn scalar<'a>(plan: &'a Plan, ty: Type, value: Value<'a>) -> Scalar<'a> {
    match value {
        Value::Int(number) => match plan.symbols(ty).and_then(|symbols| symbols.get(number)) {
            Some(symbol) => Scalar::Text(symbol.as_bytes()),
            None => Scalar::Int(number),
        },
        Value::Float(number) if matches!(ty, Type::Value(Encoding::Float, ..)) => Scalar::Float(number as f32),
        _ => plain(value),
    }
}

#[inline]
fn plain(value: Value<'_>) -> Scalar<'_> {
    match value {
        Value::Bool(flag) => Scalar::Bool(flag),
        Value::Int(number) => Scalar::Int(number),
        Value::Float(number) => Scalar::Double(number),
        Value::String(Some(text)) => Scalar::Text(text),
        Value::Bytes(Some(bytes)) => Scalar::Bytes(bytes),
        _ => Scalar::Null,
    }
}

/// Writes the text of a value with a logical type. `None` if it has none, or is out of range.
#[inline]
pub(super) fn logical_text(out: &mut Text, logical: Logical, value: Value<'_>) -> Option<()> {
    match value {
        Value::Int(number) => logical::number(out, logical, number),
        Value::Bytes(Some(bytes)) => logical::bytes(out, logical, bytes),
        _ => None,
    }
}

#[inline]
fn emit_logical<S: Sink + ?Sized>(logical: Logical, value: Value<'_>, sink: &mut S) {
    let mut text = Text::new();
    match (logical_text(&mut text, logical, value), logical, value) {
        (Some(()), Logical::Decimal(_), _) => sink.scalar(Scalar::Digits(&text)),
        (Some(()), _, Value::Int(number)) => sink.scalar(Scalar::Formatted(&text, Some(number))),
        (Some(()), ..) => sink.scalar(Scalar::Formatted(&text, None)),
        (None, Logical::Duration, Value::Bytes(Some(bytes))) if let Some(parts) = logical::duration(bytes) => {
            sink.open(Container::Object);
            for (name, number) in parts {
                sink.name(Name::Key(name.as_bytes()));
                sink.scalar(Scalar::Int(number.into()));
            }
            sink.close(Container::Object);
        }
        (None, ..) => sink.scalar(plain(value)),
    }
}
