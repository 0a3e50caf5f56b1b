//! A shortcut through flawless messages: from one selected field to the next.
//!
//! The decoder visits every field, and keeps what it needs to describe a fault in any of them. A [`Route`] is compiled for
//! one selection, and only gives up if anything is unusual. The consumer is then [reset](FieldConsumer::reset), and the
//! decoder starts over. A route makes the decoder's checks before it passes on a value, so it never gets further than the
//! decoder will. `fuzz/src/route.rs` compares the two.
//!
//! On the lab's production traffic, routes save 22 % of the time of `list`, and 30 % with a filter on partitions.

use super::{FieldConsumer, FieldValue, ScopeId, SelectedField, Selection};
use crate::dissect::{
    DecodeOptions, Interest, Marks, Member, MessageLayout, Skipper, Span, Value, are_intact, may_hold_secrets,
    primitive,
};
use crate::protocol::{Catalog, Element, Field, FieldRole, Plan, SchemaKind, Side, Skip, Struct, Type};
use crate::wire::{self, Bytes};

/// Messages with structs that are nested more deeply are left to the decoder.
const MAX_DEPTH: u32 = 8;
/// The tag and the size of a tagged field take at least one byte each.
const MIN_TAGGED_SIZE: u32 = 2;

/// The route through a whole message.
#[derive(Debug)]
pub(super) struct MessageRoute<'p, T> {
    plan: &'p Plan,
    body: Route<'p, T>,
}

/// The steps through the fields of a struct.
#[derive(Debug)]
struct Route<'p, T> {
    structure: &'p Struct,
    /// Set if the struct is selected.
    scope: Option<(ScopeId, Interest)>,
    /// The untagged fields that are selected or have no fixed size, and the number of bytes after the last one.
    stops: Box<[Stop<'p, T>]>,
    tail: usize,
    tagged: Box<[Stop<'p, T>]>,
}

#[derive(Debug)]
struct Stop<'p, T> {
    /// Bytes since the last stop.
    distance: usize,
    field: &'p Field,
    targets: Box<[T]>,
    kind: Kind<'p, T>,
}

#[derive(Debug)]
enum Kind<'p, T> {
    Int16,
    Int32,
    Int64,
    Value,
    /// The name or id of a topic in a message with records.
    Topic,
    Records,
    Struct(Box<Route<'p, T>>),
    Structs(&'p Element, Box<Route<'p, T>>),
    /// An array of values, with the targets of its elements.
    Values(&'p Element, Box<[T]>),
    Refused,
}

/// The context of one pass over a message.
struct Pass<'t, 'p, C> {
    plan: &'p Plan,
    /// The offset in the frame at which the input ends: the end of the frame, or of the tagged field that is being read.
    /// Offsets follow from it, so the input can be a plain slice. That is passed in registers, and `Bytes` isn't.
    input_end: usize,
    /// Set if the decoder would decode the records of internal topics, which the catalog knows.
    catalog: Option<&'p Catalog>,
    /// Set to the side of the message if the decoder would verify its batches.
    verified_side: Option<Side>,
    consumer: &'t mut C,
}

impl<'p, T: Clone> MessageRoute<'p, T> {
    pub(super) fn new(selection: &Selection<'p, T>) -> Self {
        let plan = selection.plan;
        Self { plan, body: Route::new(selection, plan.top(), Some(ScopeId::TOP), 0) }
    }

    /// Passes on the selected fields. If the message needs the decoder, returns false and leaves the consumer ready for it.
    #[inline]
    pub(super) fn follow(
        &self,
        layout: &MessageLayout<'p>,
        frame: &[u8],
        consumer: &mut impl FieldConsumer<'p, T>,
    ) -> bool {
        let options = consumer.options();
        if may_hold_secrets(layout, frame) || options.is_some_and(|options| self.needs_decoder(options)) {
            return false;
        }
        let Some(body) = complete_body(layout, frame) else { return false };
        let catalog = options.map(|options| options.catalog);
        let verified_side = options.is_some_and(|options| options.verifies_batches).then_some(layout.side);
        let mut pass = Pass { plan: self.plan, input_end: frame.len(), catalog, verified_side, consumer };
        let rest = self.body.visit(body, None, &mut pass);
        let is_flawless = rest.is_some_and(<[u8]>::is_empty);
        if !is_flawless {
            consumer.reset();
        }
        is_flawless
    }

    /// Whether the plan alone shows that the decoder may look into a value.
    #[inline]
    fn needs_decoder(&self, options: DecodeOptions<'p>) -> bool {
        self.plan.has_payloads()
            || self.plan.has_records() && !options.internal_only
            || self.plan.top().has_topics && options.topics.is_some()
    }
}

/// The body of a message, if it is complete and readable, and its size and header are flawless.
fn complete_body<'b>(layout: &MessageLayout<'_>, frame: &'b [u8]) -> Option<&'b [u8]> {
    let header = layout.header?;
    let (size, message) = frame.split_first_chunk()?;
    let is_complete =
        layout.has_size && layout.truncated == 0 && usize::try_from(i32::from_be_bytes(*size)) == Ok(message.len());
    if !is_complete || layout.body?.kind == SchemaKind::Token || layout.marks.has(Marks::SEALED) {
        return None;
    }
    Skipper::new(header, Interest::None).structure(message, header.top())
}

impl<'p, T: Clone> Route<'p, T> {
    fn new(selection: &Selection<'p, T>, structure: &'p Struct, scope: Option<ScopeId>, depth: u32) -> Self {
        let plan = selection.plan;
        let own = scope.and_then(|scope| selection.scope(scope));
        let stop = |field: &'p Field, distance| {
            let selected = own.and_then(|own| own.fields.iter().find(|selected| std::ptr::eq(selected.field, field)));
            let targets = selected.map_or_default(|selected| selected.targets.as_slice().into());
            Stop { distance, field, targets, kind: Kind::new(selection, field, selected, depth) }
        };
        let (mut stops, mut distance) = (Vec::new(), 0);
        for field in plan.untagged(structure) {
            let next = stop(field, distance);
            match plan.skip(field.ty, false) {
                Skip::Bytes(size) if next.targets.is_empty() && !matches!(next.kind, Kind::Topic) => {
                    distance += size as usize;
                }
                _ => {
                    stops.push(next);
                    distance = 0;
                }
            }
        }
        Self {
            structure,
            scope: own.map(|own| (own.id, own.interest)),
            stops: stops.into(),
            tail: distance,
            tagged: plan.tagged(structure).iter().map(|field| stop(field, 0)).collect(),
        }
    }
}

impl<'p, T: Clone> Kind<'p, T> {
    fn new(
        selection: &Selection<'p, T>,
        field: &'p Field,
        selected: Option<&SelectedField<'p, T>>,
        depth: u32,
    ) -> Self {
        let plan = selection.plan;
        let route = |id| {
            let structure = plan.structure(id);
            if depth >= MAX_DEPTH || structure.too_deep || structure.unordered {
                return None;
            }
            let scope = selected.and_then(|selected| selected.inner);
            Some(Box::new(Route::new(selection, structure, scope, depth + 1)))
        };
        let element_targets = selected.map_or_default(|selected| selected.element_targets.as_slice());
        match (field.ty, field.role) {
            (Type::Struct(id), _) => route(id).map_or(Self::Refused, Self::Struct),
            (Type::Array(id) | Type::CompactArray(id), _) => match plan.element(id) {
                Element { min_size: 0, .. } | Element { ty: Type::Array(_) | Type::CompactArray(_), .. } => {
                    Self::Refused
                }
                Element { ty: Type::Struct(_), .. } if !element_targets.is_empty() => Self::Refused,
                element @ Element { ty: Type::Struct(id), .. } => {
                    route(*id).map_or(Self::Refused, |route| Self::Structs(element, route))
                }
                Element { ty: Type::Records | Type::CompactRecords, .. } => Self::Refused,
                element => Self::Values(element, element_targets.into()),
            },
            (_, FieldRole::Topic | FieldRole::TopicId) if plan.has_records() => Self::Topic,
            (Type::Records | Type::CompactRecords, _) => Self::Records,
            (Type::Int16, _) => Self::Int16,
            (Type::Int32, _) => Self::Int32,
            (Type::Int64, _) => Self::Int64,
            _ => Self::Value,
        }
    }
}

// These return the rest of the input, or `None` where the decoder is needed.
impl<'p, T> Route<'p, T> {
    /// A skipper, if the consumer may not need what is in the struct.
    #[inline]
    fn skipper<C: FieldConsumer<'p, T>>(&self, pass: &Pass<'_, 'p, C>) -> Option<Skipper<'p>> {
        let interest = self.scope.map(|(id, interest)| pass.consumer.interest(id, interest))?;
        (interest != Interest::All).then(|| Skipper::new(pass.plan, interest))
    }

    #[inline]
    fn visit<'b, C: FieldConsumer<'p, T>>(
        &self,
        input: &'b [u8],
        element: Option<u32>,
        pass: &mut Pass<'_, 'p, C>,
    ) -> Option<&'b [u8]> {
        let Some((id, _)) = self.scope else { return self.fields(input, pass) };
        pass.consumer.enter(id, element);
        let skipped = self.skipper(pass).and_then(|skipper| skipper.structure(input, self.structure));
        let rest = skipped.or_else(|| self.fields(input, pass))?;
        pass.consumer.leave(id);
        Some(rest)
    }

    fn fields<'b, C: FieldConsumer<'p, T>>(&self, mut input: &'b [u8], pass: &mut Pass<'_, 'p, C>) -> Option<&'b [u8]> {
        for stop in &self.stops {
            input = stop.read(input.get(stop.distance..)?, pass)?;
        }
        match input.get(self.tail..)? {
            rest if !self.structure.flexible => Some(rest),
            [0, rest @ ..] => Some(rest),
            rest => self.tagged_fields(rest, pass),
        }
    }

    #[inline(never)]
    fn tagged_fields<'b, C: FieldConsumer<'p, T>>(
        &self,
        input: &'b [u8],
        pass: &mut Pass<'_, 'p, C>,
    ) -> Option<&'b [u8]> {
        let (mut input, count) = wire::uvarint(Bytes::new(input)).ok()?;
        if !has_room(input, count, MIN_TAGGED_SIZE) {
            return None;
        }
        // Tags must ascend, as the stops do.
        let mut stops = self.tagged.iter();
        for _ in 0..count {
            let (rest, tag) = wire::uvarint(input).ok()?;
            let (rest, size) = wire::uvarint(rest).ok()?;
            let (rest, value) = wire::take(rest, size as usize).ok()?;
            let stop = stops.find(|stop| stop.field.tag == Some(tag))?;
            let unread = pass.ending_before(rest.as_slice(), |pass| stop.read(value, pass))?;
            if !unread.is_empty() {
                return None;
            }
            input = rest;
        }
        Some(input.as_slice())
    }
}

#[expect(clippy::inline_always, reason = "a call would take longer than reading a value")]
impl<'p, T> Stop<'p, T> {
    #[inline(always)]
    fn read<'b, C: FieldConsumer<'p, T>>(&self, input: &'b [u8], pass: &mut Pass<'_, 'p, C>) -> Option<&'b [u8]> {
        let (field, bytes) = (self.field, Bytes::new(input));
        let (rest, value) = match &self.kind {
            Kind::Int16 => wire::int16(bytes).map(|(rest, number)| (rest, Value::Int(number.into()))).ok()?,
            Kind::Int32 => wire::int32(bytes).map(|(rest, number)| (rest, Value::Int(number.into()))).ok()?,
            Kind::Int64 => wire::int64(bytes).map(|(rest, number)| (rest, Value::Int(number))).ok()?,
            kind @ (Kind::Value | Kind::Topic | Kind::Records) => {
                let (rest, value) = primitive(field.ty, bytes).ok()?;
                let is_refused = is_null(value) && !field.nullable
                    || matches!(kind, Kind::Topic) && pass.catalog.is_some_and(|catalog| is_internal(value, catalog))
                    || matches!(kind, Kind::Records) && pass.verified_side.is_some_and(|side| is_damaged(value, side));
                if is_refused {
                    return None;
                }
                (rest, value)
            }
            Kind::Struct(route) if !field.nullable => return route.visit(input, None, pass),
            Kind::Struct(route) => match presence(field, bytes)? {
                (rest, true) => return route.visit(rest.as_slice(), None, pass),
                (rest, false) => (rest, Value::NullStruct),
            },
            Kind::Structs(element, route) => {
                let (input, count) = self.count(input, element, pass)?;
                let skipped = route.skipper(pass).and_then(|skipper| skipper.elements(input, element, count));
                return skipped.or_else(|| (0..count).try_fold(input, |input, at| route.visit(input, Some(at), pass)));
            }
            Kind::Values(element, targets) => return self.values(input, element, targets, pass),
            Kind::Refused => return None,
        };
        pass.emit(&self.targets, Member::Field(field), FieldValue::Value(value), (input, rest.as_slice()));
        Some(rest.as_slice())
    }

    /// Reads the number of an array's elements.
    #[inline(always)]
    fn count<'b, C: FieldConsumer<'p, T>>(
        &self,
        input: &'b [u8],
        element: &Element,
        pass: &mut Pass<'_, 'p, C>,
    ) -> Option<(&'b [u8], u32)> {
        let is_compact = matches!(self.field.ty, Type::CompactArray(_));
        let bytes = Bytes::new(input);
        let (rest, count) = if is_compact { wire::length_compact(bytes) } else { wire::length32(bytes) }.ok()?;
        let length = match count {
            Some(count) => count,
            None if self.field.nullable => 0,
            None => return None,
        };
        if !has_room(rest, length, element.min_size) {
            return None;
        }
        pass.emit(&self.targets, Member::Field(self.field), FieldValue::Array(count), (input, input));
        Some((rest.as_slice(), length))
    }

    #[inline(never)]
    fn values<'b, C: FieldConsumer<'p, T>>(
        &self,
        input: &'b [u8],
        element: &'p Element,
        targets: &[T],
        pass: &mut Pass<'_, 'p, C>,
    ) -> Option<&'b [u8]> {
        let (input, count) = self.count(input, element, pass)?;
        if targets.is_empty() {
            return Skipper::new(pass.plan, Interest::None).elements(input, element, count);
        }
        (0..count).try_fold(input, |input, at| {
            let (rest, value) = primitive(element.ty, Bytes::new(input)).ok()?;
            if is_null(value) {
                return None;
            }
            pass.emit(targets, Member::Element(element, at), FieldValue::Value(value), (input, rest.as_slice()));
            Some(rest.as_slice())
        })
    }
}

impl<'p, C> Pass<'_, 'p, C> {
    /// The offset in the frame at which the rest of the input starts.
    #[inline]
    fn offset(&self, rest: &[u8]) -> usize {
        self.input_end - rest.len()
    }

    /// Calls `read` for a part of the input that ends where `rest` starts.
    #[inline]
    fn ending_before<R>(&mut self, rest: &[u8], read: impl FnOnce(&mut Self) -> R) -> R {
        let outer_end = self.input_end;
        self.input_end = self.offset(rest);
        let result = read(self);
        self.input_end = outer_end;
        result
    }

    /// Passes on a value. `from` and `to` are the rest of the input before and after it.
    #[expect(clippy::inline_always, reason = "mostly, there are no targets")]
    #[inline(always)]
    fn emit<T>(&mut self, targets: &[T], member: Member<'p>, value: FieldValue<'_>, (from, to): (&[u8], &[u8]))
    where
        C: FieldConsumer<'p, T>,
    {
        for target in targets {
            let span = Span { buffer: 0, start: self.offset(from) as u32, len: (from.len() - to.len()) as u32 };
            self.consumer.field(target, member, value, span);
        }
    }
}

fn is_null(value: Value<'_>) -> bool {
    matches!(value, Value::String(None) | Value::Bytes(None) | Value::Records(None))
}

fn is_damaged(records: Value<'_>, side: Side) -> bool {
    matches!(records, Value::Records(Some(batches)) if !are_intact(batches, side == Side::Response))
}

/// Whether the input can hold `count` items. If it can't, the decoder reads none of them.
#[inline]
fn has_room(input: Bytes<'_>, count: u32, min_size: u32) -> bool {
    u64::from(count) * u64::from(min_size) <= input.len() as u64
}

/// Whether the records of a topic have schemas in the catalog.
fn is_internal(topic: Value<'_>, catalog: &Catalog) -> bool {
    match topic {
        Value::String(Some(name)) => catalog.topic_format(name).is_some(),
        Value::Uuid(id) => catalog.topic_id_format(id).is_some(),
        _ => false,
    }
}

/// Whether a nullable struct is present, as in the decoder.
fn presence<'b>(field: &Field, input: Bytes<'b>) -> Option<(Bytes<'b>, bool)> {
    if field.tag.is_some() {
        return wire::uvarint(input).map(|(rest, marker)| (rest, marker != 0)).ok();
    }
    wire::int8(input).map(|(rest, marker)| (rest, marker >= 0)).ok()
}
