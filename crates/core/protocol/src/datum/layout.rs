//! Keys and values with a layout of Kafka Streams or MirrorMaker. The members of the application's data keep their
//! paths, and the fields of the layout join them.

use super::{Container, Forms, Name, Scalar, Sink, emit_data, json, logical_text, scalar};
use crate::dissect::{DecodedValue, Format, Member, SchemaValue, Scope, Span, Value, ValueProblem, Visitor};
use crate::protocol::{Encoding, Field, Logical, Plan, Type};
use crate::values::framing::as_text;
use crate::values::logical::Text;

/// The name of data that isn't an object.
const CONTENT: &str = "_content";

#[inline(never)]
pub(super) fn emit<'p, S: Sink + ?Sized>(
    value: &SchemaValue<'_, 'p>,
    plan: &'p Plan,
    sink: &mut S,
) -> Option<ValueProblem<'p>> {
    sink.open(Container::Object);
    let mut mapper = Mapper { sink, plan, problem: None };
    value.walk_until_fault::<dyn Visitor>(&mut mapper);
    let problem = mapper.problem;
    sink.close(Container::Object);
    // Positions count from the start of the whole.
    problem.map(|inner| value.problem().unwrap_or(inner))
}

struct Mapper<'s, 'p, S: ?Sized> {
    sink: &'s mut S,
    plan: &'p Plan,
    problem: Option<ValueProblem<'p>>,
}

fn name(field: &Field) -> &str {
    if field.is_bare() { CONTENT } else { &field.name }
}

impl<'p, S: Sink + ?Sized> Visitor<'p> for Mapper<'_, 'p, S> {
    fn enter(&mut self, scope: Scope<'p>, _: u32) {
        match scope {
            Scope::Array(Member::Field(field), ..) => {
                self.sink.name(Name::Key(name(field).as_bytes()));
                self.sink.open(Container::Array);
            }
            _ => self.sink.open(Container::Object),
        }
    }

    fn leave(&mut self, scope: Scope<'p>, _: u32) {
        self.sink.close(if let Scope::Array(..) = scope { Container::Array } else { Container::Object });
    }

    fn value(&mut self, member: Member<'p>, value: Value<'_>, _: Span) {
        let Member::Field(field) = member else { return };
        let (mut text, mut suffix) = (Text::new(), "");
        let scalar = match value {
            Value::Int(time)
                if field.is_layout_time() && logical_text(&mut text, Logical::Timestamp(3), value).is_some() =>
            {
                Scalar::Formatted(&text, Some(time))
            }
            Value::Bytes(Some(bytes)) if !matches!(field.ty, Type::Value(Encoding::Fixed, ..)) => {
                if as_text(bytes).is_some() {
                    Scalar::Text(bytes)
                } else {
                    suffix = "Base64";
                    Scalar::Bytes(bytes)
                }
            }
            _ => scalar(self.plan, field.ty, value),
        };
        self.sink.name(Name::Key([name(field), suffix].concat().as_bytes()));
        self.sink.scalar(scalar);
    }

    fn content(&mut self, member: Member<'p>, bytes: &[u8], format: Format, _: Span) {
        let (Member::Field(field), Some(value)) = (member, format.decode(bytes).value) else { return };
        self.sink.name(Name::Key(name(field).as_bytes()));
        self.sink.scalar(match &value {
            DecodedValue::Text(text) => Scalar::Text(text.as_bytes()),
            DecodedValue::Json(json) => Scalar::Json(json),
        });
    }

    fn schema_value(&mut self, member: Member<'p>, value: &SchemaValue<'_, 'p>) {
        let Member::Field(field) = member else { return };
        let mut sink = Inner { sink: &mut *self.sink, field, state: State::Before, depth: 0 };
        let problem = if value.is_packed() { value.problem() } else { emit_data(value, &mut sink) };
        self.problem = self.problem.take().or(problem);
    }
}

/// Passes on the data in a field of a layout: with the field's name, or its members instead of it.
struct Inner<'s, 'p, S: ?Sized> {
    sink: &'s mut S,
    field: &'p Field,
    state: State,
    /// Number of open containers.
    depth: u32,
}

#[derive(Clone, Copy, PartialEq, Eq)]
enum State {
    Before,
    Named,
    Merged,
}

impl<S: Sink + ?Sized> Inner<'_, '_, S> {
    fn may_merge(&self) -> bool {
        self.state == State::Before && self.field.is_bare()
    }

    fn start(&mut self) {
        if self.state == State::Before {
            self.state = State::Named;
            self.sink.name(Name::Key(name(self.field).as_bytes()));
        }
    }
}

impl<S: Sink + ?Sized> Sink for Inner<'_, '_, S> {
    const FORMS: Forms = S::FORMS;

    fn name(&mut self, name: Name<'_>) {
        self.sink.name(name);
    }

    fn scalar(&mut self, scalar: Scalar<'_>) {
        if let Scalar::Json(text) = scalar
            && self.may_merge()
            && let Some(members) = json::members(text)
        {
            for (name, member) in members {
                self.sink.name(Name::Key(name.as_bytes()));
                self.sink.scalar(Scalar::Json(member.get()));
            }
            return;
        }
        self.start();
        self.sink.scalar(scalar);
    }

    fn open(&mut self, container: Container) {
        self.depth += 1;
        if container == Container::Object && self.may_merge() {
            self.state = State::Merged;
            return;
        }
        self.start();
        self.sink.open(container);
    }

    fn close(&mut self, container: Container) {
        self.depth = self.depth.saturating_sub(1);
        if self.depth > 0 || self.state != State::Merged {
            self.sink.close(container);
        }
    }

    fn converted(&mut self, text: Scalar<'_>) {
        self.start();
        self.sink.converted(text);
    }

    // A branch at the top would keep its members from joining the others.
    fn open_branch(&mut self, name: &str) {
        if self.depth > 0 {
            self.sink.open_branch(name);
        }
    }

    fn close_branch(&mut self) {
        if self.depth > 0 {
            self.sink.close_branch();
        }
    }

    fn wants_zero_values(&self) -> bool {
        self.sink.wants_zero_values()
    }

    fn zero_value(&mut self, field: &Field, value: Scalar<'_>) {
        self.sink.zero_value(field, value);
    }

    fn is_full(&self) -> bool {
        self.sink.is_full()
    }
}
