//! What a key or value with a schema means: objects, arrays and scalars, as in JSON.
//!
//! Trees show the wire. Here, unions and framings are gone, maps have their keys as names, Protobuf fields that occur
//! twice are merged, and logical types are text. JSON output and filters both take keys and values in this form.
//!
//! The readable form differs from this JSON form in two ways: values with a [`Semantic`] are text too, and the branch
//! of a union is named if it looks like another.
//!
//! Neither form applies the rules of Confluent's data contracts, such as migrations and field encryption.

mod json;
mod layout;
mod protobuf;
pub mod schemaless;

use crate::record_schemas::connect::Outline;
use crate::record_schemas::registry::SchemaType;

pub use self::json::{emit_envelope, may_be_envelope};
pub use self::protobuf::special_text;
use crate::dissect::{
    Fault, FaultKind, Format, Member, SchemaValue, Scope, Span, Value, ValueFault, ValueProblem, Visitor,
};
use crate::protocol::{Encoding, Field, Form, Logical, Plan, Semantic, Type};
use crate::values::logical::{self, Text};
use crate::values::schemaless::is_schemaless;

/// Maximum length of the JSON of one key or value. Names can make it much longer than its bytes.
pub const MAX_LENGTH: u32 = 64 << 20;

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
    /// A symbol of a Protobuf enum, and its number.
    Symbol(&'a [u8], i64),
    /// A length of time in seconds, with the unit `s`.
    Duration(&'a [u8]),
    /// The bytes of a decimal in JSON.
    Base64(&'a [u8]),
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
#[expect(missing_docs, reason = "as in JSON")]
pub enum Container {
    Object,
    Array,
}

/// The forms in which a sink takes a value.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum Forms {
    /// The JSON form.
    Json,
    /// The readable form.
    Readable,
    /// The JSON form, with what the readable form adds.
    Both,
}

/// Receives one value. After a fault, a name may be the last thing in its object.
pub trait Sink {
    /// What it takes.
    const FORMS: Forms;

    /// The name of the next value.
    fn name(&mut self, name: Name<'_>);
    /// A value without parts.
    fn scalar(&mut self, scalar: Scalar<'_>);
    /// The parts of a value follow.
    fn open(&mut self, container: Container);
    /// They have ended.
    fn close(&mut self, container: Container);
    /// The text of a value with a [`Semantic`]. With [`Forms::Both`], the value follows as it was written.
    fn converted(&mut self, text: Scalar<'_>);
    /// The next value is a branch of a union that looks like another. Not for [`Forms::Json`].
    fn open_branch(&mut self, name: &str);
    /// It has ended.
    fn close_branch(&mut self);
    /// Whether it takes the zero values of the current object.
    fn wants_zero_values(&self) -> bool {
        false
    }
    /// A Protobuf field that is absent from the JSON form because it has this value.
    fn zero_value(&mut self, _field: &Field, _value: Scalar<'_>) {}
    /// Returns true to end the value early.
    fn is_full(&self) -> bool {
        false
    }
}

/// Passes a key or value to a sink, up to a limit of kafkascope. Passes nothing if it has no schema, or doesn't fit it.
pub fn emit<'p, S: Sink + ?Sized>(value: &SchemaValue<'_, 'p>, sink: &mut S) -> Option<ValueProblem<'p>> {
    value.misfit().or_else(|| emit_until_fault(value, sink))
}

/// Saves the pass that checks the data, for callers that can discard the result if [`is_misfit`] says so.
pub fn emit_until_fault<'p, S: Sink + ?Sized>(value: &SchemaValue<'_, 'p>, sink: &mut S) -> Option<ValueProblem<'p>> {
    match value.reading.schema {
        Ok(schema) if value.has_layout() => layout::emit(value, &schema.plan, sink),
        _ if value.is_packed() => value.problem(),
        _ => emit_data(value, sink),
    }
}

/// Whether the problem from [`emit_until_fault`] is one for which [`emit`] passes nothing.
pub fn is_misfit(value: &SchemaValue<'_, '_>, problem: Option<&ValueProblem<'_>>) -> bool {
    problem.is_some() && value.misfit().is_some()
}

/// Whether the readable form may differ from the JSON form. This is much faster to find out than either form.
#[inline]
pub fn may_have_readable_form(value: &SchemaValue<'_, '_>) -> bool {
    let Ok(schema) = value.reading.schema else { return false };
    let is_envelope = || schema.ty == SchemaType::Json && may_be_envelope(value.data().as_slice());
    schema.may_have_readable_form() || value.has_layout() || is_envelope()
}

fn emit_data<'p, S: Sink + ?Sized>(value: &SchemaValue<'_, 'p>, sink: &mut S) -> Option<ValueProblem<'p>> {
    let Ok(schema) = value.reading.schema else { return value.problem_with(None) };
    if schema.ty == SchemaType::Protobuf {
        if schema.root().is_some_and(is_schemaless) {
            return schemaless::emit(value, sink);
        }
        return protobuf::emit(value, &schema.plan, sink);
    }
    let is_record = schema.root().is_some_and(|root| root.form == Form::Plain);
    if is_record {
        sink.open(Container::Object);
    }
    let (plan, outline) = (&schema.plan, schema.outline());
    let (entry, decimal) = (Entry::Outside, Decimal::Outside);
    let mut mapper = Mapper { sink, plan, outline, entry, branch: None, branches: 0, decimal, fault: None };
    value.walk_until_fault(&mut mapper);
    let fault = mapper.fault.map(|fault| with_limit(fault, LENGTH_LIMIT));
    if is_record {
        sink.close(Container::Object);
    }
    value.problem_with(fault)
}

const LENGTH_LIMIT: ValueFault = ValueFault::Limit(MAX_LENGTH, "bytes in the JSON form");

/// The decoder only knows that its visitor is full.
#[cold]
fn with_limit(fault: Fault, limit: ValueFault) -> Fault {
    if fault.kind == FaultKind::ValueLimit { Fault { kind: FaultKind::Value(limit), ..fault } } else { fault }
}

/// Maps Avro and JSON while they are decoded: unlike in Protobuf, nothing later changes a value.
struct Mapper<'s, 'p, S: ?Sized> {
    sink: &'s mut S,
    plan: &'p Plan,
    outline: Option<&'p Outline>,
    entry: Entry,
    /// The name of the next value's branch.
    branch: Option<&'p str>,
    /// A bit for each open container, from the innermost: whether it is such a branch.
    branches: u128,
    decimal: Decimal<'p>,
    fault: Option<Fault>,
}

/// The progress in a [`Semantic::VariableDecimal`]. It is held back until it is known whether it has a text.
#[derive(Clone, Copy)]
enum Decimal<'p> {
    Outside,
    Held(Option<(&'p Field, i64)>),
    Replaced,
}

/// Which part of a map's entry comes next.
#[derive(Clone, Copy, PartialEq, Eq)]
enum Entry {
    Outside,
    Key,
    Value,
}

impl<'p, S: Sink + ?Sized> Mapper<'_, 'p, S> {
    /// Starts a value.
    #[inline]
    fn name(&mut self, member: Member<'_>) {
        match member {
            _ if self.entry == Entry::Value => self.entry = Entry::Outside,
            Member::Field(field) if !field.is_bare() => self.sink.name(Name::Field(field)),
            _ => {}
        }
        if S::FORMS != Forms::Json {
            self.branches = self.branches << 1 | u128::from(self.branch.is_some());
            if let Some(name) = self.branch.take() {
                self.sink.open_branch(name);
            }
        }
    }

    /// Ends it.
    #[inline]
    fn end(&mut self) {
        if S::FORMS != Forms::Json {
            if self.branches & 1 == 1 {
                self.sink.close_branch();
            }
            self.branches >>= 1;
        }
    }

    /// Returns whether a field of a decimal is dealt with.
    fn hold(&mut self, member: Member<'p>, value: Value<'_>) -> bool {
        let mut text = Text::new();
        match (self.decimal, member, value) {
            (Decimal::Held(None), Member::Field(field), Value::Int(scale)) => {
                self.decimal = Decimal::Held(Some((field, scale)));
            }
            (Decimal::Held(Some((_, scale))), _, Value::Bytes(Some(bytes)))
                if logical::scaled(&mut text, bytes, scale).is_some() && !convert(Scalar::Digits(&text), self.sink) =>
            {
                self.decimal = Decimal::Replaced;
            }
            _ => self.release(),
        }
        !matches!(self.decimal, Decimal::Outside)
    }

    /// Passes on what was held back.
    fn release(&mut self) {
        if let Decimal::Held(scale) = std::mem::replace(&mut self.decimal, Decimal::Outside) {
            self.sink.open(Container::Object);
            if let Some((field, scale)) = scale {
                self.sink.name(Name::Field(field));
                self.sink.scalar(Scalar::Int(scale));
            }
        }
    }
}

/// Passes on the text of a value. Returns whether the sink also takes it as it was written.
fn convert<S: Sink + ?Sized>(text: Scalar<'_>, sink: &mut S) -> bool {
    sink.converted(text);
    S::FORMS != Forms::Readable
}

#[inline]
fn container(member: Member<'_>) -> Container {
    if matches!(member.ty(), Type::Value(Encoding::Map, ..)) { Container::Object } else { Container::Array }
}

#[expect(clippy::inline_always, reason = "the kind of scope or value is known where the decoder calls these")]
impl<'p, S: Sink + ?Sized> Visitor<'p> for Mapper<'_, 'p, S> {
    #[inline(always)]
    fn enter(&mut self, scope: Scope<'p>, _: u32) {
        match scope {
            Scope::Struct(_, of) if of.form == Form::MapEntry => self.entry = Entry::Key,
            Scope::Struct(member, of) if S::FORMS != Forms::Json && of.semantic().is_some() => {
                self.name(member);
                self.decimal = Decimal::Held(None);
            }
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
            Scope::Struct(_, of) if S::FORMS != Forms::Json && of.semantic().is_some() => {
                let is_replaced = matches!(self.decimal, Decimal::Replaced);
                self.release();
                if !is_replaced {
                    self.sink.close(Container::Object);
                }
            }
            Scope::Struct(_, of) if of.form != Form::MapEntry => self.sink.close(Container::Object),
            Scope::Array(member, ..) => self.sink.close(container(member)),
            _ => return,
        }
        self.end();
    }

    #[inline(always)]
    fn branch(&mut self, plan: &'p Plan, union: u32, branch: usize) {
        if S::FORMS != Forms::Json {
            self.branch = plan.branch_name(union, branch);
        }
    }

    #[inline(always)]
    fn value(&mut self, member: Member<'p>, value: Value<'_>, _: Span) {
        if let (Entry::Key, Value::String(Some(key))) = (self.entry, value) {
            self.entry = Entry::Value;
            return self.sink.name(Name::Key(key));
        }
        if S::FORMS != Forms::Json && !matches!(self.decimal, Decimal::Outside) && self.hold(member, value) {
            return;
        }
        self.name(member);
        match (member.ty(), value) {
            (Type::Value(_, logical, _), Value::Int(_) | Value::Bytes(_)) if logical != Logical::None => {
                emit_logical(logical, value, self.sink);
            }
            (ty, _)
                if S::FORMS != Forms::Json
                    && let Some(semantic) = self.plan.semantic(ty) =>
            {
                if semantic_text(&mut Text::new(), semantic, value).is_none_or(|text| convert(text, self.sink)) {
                    self.sink.scalar(plain(value));
                }
            }
            (ty, _) => self.sink.scalar(scalar(self.plan, ty, value)),
        }
        self.end();
    }

    fn content(&mut self, _: Member<'p>, bytes: &[u8], _: Format, _: Span) {
        json::emit(str::from_utf8(bytes).unwrap_or("null"), self.outline, self.sink);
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
#[expect(clippy::inline_always, reason = "the kind of value is often known where this is called")]
#[inline(always)]
fn scalar<'a>(plan: &'a Plan, ty: Type, value: Value<'a>) -> Scalar<'a> {
    match value {
        Value::Int(number) => match plan.symbols(ty).and_then(|symbols| symbols.get(number)) {
            Some(symbol) if matches!(ty, Type::Value(Encoding::Enum, ..)) => Scalar::Symbol(symbol.as_bytes(), number),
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
pub fn logical_text(out: &mut Text, logical: Logical, value: Value<'_>) -> Option<()> {
    match value {
        Value::Int(number) => logical::number(out, logical, number),
        Value::Bytes(Some(bytes)) => logical::bytes(out, logical, bytes),
        _ => None,
    }
}

/// Writes the text of a number or of bytes with a [`Semantic`]. `None` if it is of another type, or out of range.
pub fn semantic_text<'t>(out: &'t mut Text, semantic: Semantic, value: Value<'_>) -> Option<Scalar<'t>> {
    match (semantic, value) {
        (Semantic::Logical(logical), Value::Int(number)) => {
            logical::number(out, logical, number).map(|()| Scalar::Formatted(out, None))
        }
        (Semantic::Duration(digits), Value::Int(number)) => {
            logical::elapsed(out, digits, number).map(|()| Scalar::Duration(out))
        }
        (Semantic::Decimal(scale), Value::Bytes(Some(bytes))) => {
            logical::scaled(out, bytes, scale.into()).map(|()| Scalar::Digits(out))
        }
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
