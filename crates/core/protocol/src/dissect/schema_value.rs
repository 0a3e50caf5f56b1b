//! A record's key or value that has a schema: its framing, and the walk over its fields.

pub(super) mod layout;
mod reading;

use std::fmt;

use crate::record_schemas::registry::{SchemaId, SchemaType};

use self::layout::Piece;
pub use self::reading::Reading;
use self::reading::Shape;
pub(super) use self::reading::Wrapped;
use super::context::DecodeContext;
use super::inflate::{Codec, InflateError};
use super::protobuf::MessageTypes;
use super::walk::{Halt, ValueBudget, Walker};
use super::{Fault, FaultKind, Format, Inflated, Member, Part, Scope, Span, Value, ValueFault, Visitor, json_text};
use crate::protocol::Struct;
use crate::values::framing::{Framing, Marker};
use crate::values::schemaless::is_schemaless;
use crate::values::{Failure, FailureKind, RecordSchema, Tally};
use crate::wire::{self, Bytes};

/// What readers have to know about a key or value, although it is decoded completely.
#[derive(Debug, Clone, Copy)]
pub enum ValueRemark<'p> {
    /// The schema is Avro's, but the data is JSON text.
    AvroJson,
    /// No indexes select a Protobuf message, so it is decoded as this one.
    NoIndexes(&'p Struct),
    /// A rule forces a Protobuf message, but the framing selects another one, which the schema may not have.
    OtherMessage {
        /// That of the rule.
        forced: &'p Struct,
        /// That of the framing.
        selected: Option<&'p Struct>,
    },
}

impl fmt::Display for ValueRemark<'_> {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        match self {
            Self::AvroJson => f.write_str("JSON text instead of binary Avro"),
            Self::NoIndexes(root) => write!(f, "no message indexes, as from KafkaJS; decoded as {}", root.name),
            Self::OtherMessage { forced, selected } => {
                let selected = selected.map_or("another message", |selected| &selected.name);
                write!(f, "the framing selects {selected}; decoded as {}, as the rule says", forced.name)
            }
        }
    }
}

/// The number of a buffer, its bytes, and whether they are complete.
pub(super) type InflatedValue<'b> = (u32, &'b [u8], Result<(), InflateError>);

/// A key or value that has a schema, or names one.
#[derive(Debug, Clone, Copy)]
pub struct SchemaValue<'b, 'p> {
    /// Framing and schema.
    pub reading: Reading<'p>,
    /// All its bytes.
    pub bytes: &'b [u8],
    /// Where they are. In the legacy formats, this includes their length.
    pub span: Span,
    pub(super) inflated: Option<InflatedValue<'b>>,
}

/// Why a key or value isn't decoded completely.
#[derive(Debug, Clone)]
pub enum ValueProblem<'p> {
    /// There is no usable schema.
    Schema(SchemaId, &'p Failure),
    /// The first fault.
    Data {
        /// The schema that the data doesn't fit.
        schema: &'p RecordSchema,
        /// Its path starts in the key or value.
        fault: Box<Fault>,
        /// Position in the key or value, or in its decompressed data.
        byte: u32,
        /// The position is in decompressed data.
        is_inflated: bool,
    },
}

impl ValueProblem<'_> {
    /// Whether an application with the same schemas would fail too, or read wrong data.
    pub fn breaks_consumers(&self) -> bool {
        match self {
            Self::Schema(_, failure) => failure.kind == FailureKind::Missing,
            Self::Data { fault, .. } => matches!(fault.kind, FaultKind::Value(kind) if !kind.is_limit()),
        }
    }
}

impl<'p> ValueProblem<'p> {
    /// Counts problems of this kind.
    pub fn tally(&self) -> &'p Tally {
        match self {
            Self::Schema(_, failure) => &failure.tally,
            Self::Data { schema, fault, .. } => schema.tally(exceeds_limit(fault)),
        }
    }
}

/// Whether a fault in a key or value is a limit of kafkascope.
pub(super) fn exceeds_limit(fault: &Fault) -> bool {
    fault.kind.is_limit() || matches!(fault.kind, FaultKind::Value(kind) if kind.is_limit())
}

impl fmt::Display for ValueProblem<'_> {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        match self {
            Self::Schema(id, failure) => write!(f, "schema {id}: {}", failure.reason),
            Self::Data { fault, byte, is_inflated, .. } => {
                write!(f, "{}byte {byte}", if *is_inflated { "decompressed " } else { "" })?;
                if !fault.path.is_empty() {
                    write!(f, ", {}", fault.path)?;
                }
                write!(f, ": expected {}, found {}", fault.expected(), fault.found())
            }
        }
    }
}

/// A key or value may have this many values, and some more for each of its bytes.
const BASE_VALUES: u32 = 4096;
const VALUES_PER_BYTE: u32 = 16;

impl<'b, 'p> SchemaValue<'b, 'p> {
    #[inline]
    pub(super) fn new(reading: Reading<'p>, bytes: &'b [u8], span: Span, inflated: Option<InflatedValue<'b>>) -> Self {
        Self { reading, bytes, span, inflated }
    }

    /// A key or value with [`Format::Json`], for finding its first bad byte.
    pub fn json(bytes: &'b [u8], span: Span) -> Self {
        Self::new(Reading::new(Framing::Bare, Ok(RecordSchema::shared_json()), None), bytes, span, None)
    }

    /// Bytes that aren't part of a message, and not compressed.
    pub(super) fn alone(reading: Reading<'p>, bytes: &'b [u8]) -> Self {
        Self::new(reading, bytes, Span { buffer: 0, start: 0, len: bytes.len() as u32 }, None)
    }

    /// The same value as if its bytes were a frame.
    #[must_use]
    pub fn detached(&self) -> Self {
        let inflated = self.inflated.map(|(_, bytes, result)| (1, bytes, result));
        Self { inflated, ..Self::alone(self.reading, self.bytes) }
    }

    /// The type of the data.
    #[inline]
    pub fn root(&self) -> Option<&'p Struct> {
        let schema = self.reading.schema.ok()?;
        match self.reading.shape {
            Shape::Data => self.reading.select(schema, self.data()).applied(schema),
            Shape::Other(_) => None,
            Shape::Wrapped(_) => schema.root(),
        }
    }

    /// Whether it has a layout of Kafka Streams or MirrorMaker. [`SchemaValue::walk`] passes the application's data in
    /// it to [`Visitor::schema_value`].
    #[inline]
    pub fn has_layout(&self) -> bool {
        matches!(self.reading.shape, Shape::Wrapped(_))
    }

    /// Whether it is in a container or compression that isn't decoded.
    #[inline]
    pub fn is_packed(&self) -> bool {
        matches!(self.reading.shape, Shape::Other(_))
    }

    /// The schema of the application's data; of several in a layout, the first.
    #[inline]
    pub fn data_schema(&self) -> Option<&'p RecordSchema> {
        match self.reading.shape {
            Shape::Wrapped(Wrapped { schemas: [first, _], .. }) => first,
            _ => self.reading.schema.ok(),
        }
    }

    /// The format that a rule gives the data in its layout.
    pub fn data_format(&self) -> Option<Format> {
        if let Shape::Wrapped(wrapped) = self.reading.shape { wrapped.format } else { None }
    }

    /// The first data in its layout that isn't null.
    pub fn layout_data(&self) -> Option<&'b [u8]> {
        let Shape::Wrapped(wrapped) = self.reading.shape else { return None };
        let mut first = None;
        wrapped.layout.split(Bytes::new(self.bytes), &mut |piece, _, _| {
            if let Piece::Data(_, bytes) = piece {
                first.get_or_insert(bytes);
            }
        });
        first
    }

    /// What readers of its fields have to know.
    #[inline]
    pub fn remark(&self) -> Option<ValueRemark<'p>> {
        let schema = self.data_schema()?;
        match schema.ty {
            SchemaType::Protobuf => self.doubt(schema),
            SchemaType::Json if schema.is_avro_json() => Some(ValueRemark::AvroJson),
            _ => None,
        }
    }

    fn doubt(&self, schema: &'p RecordSchema) -> Option<ValueRemark<'p>> {
        let Reading { framing, selected, shape, .. } = self.reading;
        if let Shape::Wrapped(_) = shape {
            let mut first = FirstRemark(None);
            self.walk::<dyn Visitor>(&mut first);
            return first.0;
        }
        let selection = self.reading.select(schema, self.data());
        let forced = selection.applied(schema)?;
        if self.is_packed() {
            return None;
        }
        match (selection.root, selection.marker) {
            _ if selected.is_some() && matches!(framing, Framing::Id(_) | Framing::Guid(_)) => {
                Some(ValueRemark::NoIndexes(forced))
            }
            _ if is_schemaless(forced) => None,
            (Some(root), _) if std::ptr::eq(root, forced) => None,
            // An unknown index isn't a conflict: the user's file may have fewer messages than the producer's.
            (Some(_), _) | (None, Some((Marker::MessageName, _))) => {
                Some(ValueRemark::OtherMessage { forced, selected: selection.root })
            }
            (None, _) => None,
        }
    }

    /// Names the schema: by its id if the record has one, otherwise by its type.
    pub fn schema_name(&self) -> Option<String> {
        self.reading.framing.id().map(|id| id.to_string()).or_else(|| Some(self.root()?.name.to_string()))
    }

    /// Decodes the data only to see whether it fits.
    pub fn problem(&self) -> Option<ValueProblem<'p>> {
        // Deserializers leave an `Any` packed, and its type in the registry may be of another version.
        Self { reading: Reading { decoders: None, ..self.reading }, ..*self }.problem_with_any()
    }

    fn problem_with_any(&self) -> Option<ValueProblem<'p>> {
        let mut first = FirstFault(None);
        self.walk_until_fault(&mut first);
        self.problem_with(first.0)
    }

    /// The problem for which fields are left out: the data doesn't fit its schema, also in an `Any`. A limit of
    /// kafkascope is no such problem.
    pub(crate) fn misfit(&self) -> Option<ValueProblem<'p>> {
        let schema = self.data_schema()?;
        // JSON text is checked as a whole before any of it is reported.
        if schema.ty == SchemaType::Json && !self.has_layout() {
            return None;
        }
        self.problem_with_any().filter(ValueProblem::breaks_consumers)
    }

    /// The problem of a walk with this first fault.
    #[inline]
    pub fn problem_with(&self, fault: Option<Fault>) -> Option<ValueProblem<'p>> {
        let schema = match self.reading.schema {
            Ok(schema) => schema,
            Err(failure) => return Some(ValueProblem::Schema(self.reading.framing.id()?, failure)),
        };
        let (fault, schema) = (Box::new(fault?), self.data_schema().unwrap_or(schema));
        let is_inflated = fault.span.buffer != self.span.buffer;
        let byte = fault.span.start.saturating_sub(if is_inflated { 0 } else { self.start() });
        Some(ValueProblem::Data { schema, fault, byte, is_inflated })
    }

    /// The fault of an output that has no room for all of the value.
    pub fn limit_fault(&self) -> Fault {
        let (path, name, ty) = Default::default();
        Fault { span: self.span, path, name, ty, kind: FaultKind::ValueLimit }
    }

    /// Reports the framing and the fields to a visitor, without a scope around them. Their spans cover the bytes
    /// exactly once. Without a schema, it reports nothing.
    ///
    /// Data that doesn't fit has its fault instead of fields. It may be of another schema or format, so the fields
    /// before the fault could be invented too.
    pub fn walk<V: Visitor<'p> + ?Sized>(&self, visitor: &mut V) {
        match self.misfit() {
            Some(ValueProblem::Data { fault, .. }) => self.walk_with(visitor, Some(&fault)),
            _ => self.walk_with(visitor, None),
        }
    }

    /// Like [`SchemaValue::walk`], but also reports the fields of data that doesn't fit. Callers must not show those.
    #[inline]
    pub(crate) fn walk_until_fault<V: Visitor<'p> + ?Sized>(&self, visitor: &mut V) {
        self.walk_with(visitor, None);
    }

    fn walk_with<V: Visitor<'p> + ?Sized>(&self, visitor: &mut V, misfit: Option<&Fault>) {
        let Ok(schema) = self.reading.schema else { return };
        if let Shape::Wrapped(wrapped) = self.reading.shape {
            return self.walk_layout(wrapped, visitor);
        }
        let mut walker = Walker::new(visitor, 0, DecodeContext::default());
        let limit = BASE_VALUES.saturating_add((self.data().len() as u32).saturating_mul(VALUES_PER_BYTE));
        walker.buffer = self.span.buffer;
        walker.values = Some(ValueBudget { limit, used: 0 });
        let mut input = Bytes::at(self.bytes, self.start());
        if walker.framing(&mut input, self.reading.framing, schema).is_ok() {
            match (self.inflated, self.reading.shape) {
                (Some(inflated), _) => walker.compressed_data(&mut input, inflated, self.reading, schema, misfit),
                (_, Shape::Other(name)) => {
                    walker.value_fault("content", "bytes", walker.rest_span(input), ValueFault::OtherFormat(name));
                }
                _ => walker.data(&mut input, self.reading, schema, misfit),
            }
        }
        walker.emit_rest(&mut input, Part::Undecoded);
    }

    #[inline(never)]
    fn walk_layout<V: Visitor<'p> + ?Sized>(&self, wrapped: Wrapped<'p>, visitor: &mut V) {
        wrapped.layout.split(Bytes::at(self.bytes, self.start()), &mut |piece, start, end| {
            let span = Span { start, len: end - start, ..self.span };
            match piece {
                Piece::Value(field, value) => visitor.value(Member::Field(field), value, span),
                Piece::Part(part) => visitor.part(part, span),
                Piece::Enter(scope) => visitor.enter(scope, start),
                Piece::Leave(scope) => visitor.leave(scope, end),
                Piece::Data(field, bytes) => match (wrapped.format, self.reading.inner(wrapped, bytes)) {
                    (Some(format), _) => visitor.content(Member::Field(field), bytes, format, span),
                    (None, Some(inner)) => {
                        visitor.schema_value(Member::Field(field), &SchemaValue::new(inner, bytes, span, None));
                    }
                    (None, None) => visitor.value(Member::Field(field), Value::Bytes(Some(bytes)), span),
                },
            }
        });
    }

    #[inline]
    fn start(&self) -> u32 {
        self.span.end() - self.bytes.len() as u32
    }

    /// What follows the framing.
    #[inline]
    pub(crate) fn data(&self) -> Bytes<'b> {
        self.inflated
            .map_or(Bytes::new(self.bytes).split(self.reading.framing.size()).1, |(_, data, _)| Bytes::new(data))
    }
}

struct FirstRemark<'p>(Option<ValueRemark<'p>>);

impl<'p> Visitor<'p> for FirstRemark<'p> {
    fn schema_value(&mut self, _: Member<'p>, value: &SchemaValue<'_, 'p>) {
        self.0 = self.0.or_else(|| value.remark());
    }
}

struct FirstFault(Option<Fault>);

impl<'p> Visitor<'p> for FirstFault {
    fn schema_value(&mut self, _: Member<'p>, value: &SchemaValue<'_, 'p>) {
        value.walk_until_fault(self);
    }

    fn fault(&mut self, fault: &Fault) {
        self.0.get_or_insert_with(|| fault.clone());
    }
}

impl<'p, V: Visitor<'p> + ?Sized> Walker<'_, 'p, V> {
    #[inline]
    fn framing(&mut self, input: &mut Bytes<'_>, framing: Framing, schema: &RecordSchema) -> Result<(), Halt> {
        let mut at = self.span(input.offset(), *input);
        for (marker, size) in framing.markers() {
            at = self.marker(input, *marker, *size);
        }
        match (framing, schema.fingerprint()) {
            (Framing::SingleObject(found), Some(expected)) if found != expected => {
                Err(self.value_fault("fingerprint", "fixed", at, ValueFault::Fingerprint(expected)))
            }
            _ => Ok(()),
        }
    }

    #[inline]
    fn marker(&mut self, input: &mut Bytes<'_>, marker: Marker, size: usize) -> Span {
        let (own, rest) = input.split(size);
        let number = match marker {
            Marker::Length => wire::uvarint(own).map_or(0, |(_, length)| length.into()),
            _ => own.as_slice().iter().take(size_of::<i64>()).fold(0, |number, byte| number << 8 | i64::from(*byte)),
        };
        let at = self.span(own.offset(), rest);
        self.visitor.part(Part::Marker(marker, number), at);
        *input = rest;
        at
    }

    #[cold]
    fn compressed_data(
        &mut self,
        input: &mut Bytes<'_>,
        (buffer, bytes, result): InflatedValue<'_>,
        reading: Reading<'p>,
        schema: &'p RecordSchema,
        misfit: Option<&Fault>,
    ) {
        let at = self.rest_span(*input);
        self.visitor.part(Part::Compressed(Codec::ZLIB), at);
        *input = input.split(input.len()).1;
        if let Err(error) = result {
            let limit = |limit| ValueFault::Limit(limit, "decompressed bytes per message");
            let kind = if let InflateError::Limit(bytes) = error { limit(bytes) } else { ValueFault::Zlib };
            self.value_fault("compressed", "bytes", at, kind);
        }
        let scope =
            Scope::Inflated(Inflated { buffer, codec: Codec::ZLIB, compressed: at.len, size: bytes.len() as u32 });
        let outer = std::mem::replace(&mut self.buffer, buffer);
        self.visitor.inflated(bytes);
        self.visitor.enter(scope, 0);
        let mut inside = Bytes::new(bytes);
        self.data(&mut inside, reading, schema, misfit);
        self.visitor.leave(scope, inside.offset());
        self.buffer = outer;
    }

    /// Decodes all of the input, unless it is known not to fit.
    #[inline]
    fn data(&mut self, input: &mut Bytes<'_>, reading: Reading<'p>, schema: &'p RecordSchema, misfit: Option<&Fault>) {
        let selection = reading.select(schema, *input);
        let (root, marker) = (selection.applied(schema), selection.marker);
        let mut at = self.span(input.offset(), *input);
        if let Some((marker, size)) = marker {
            at = self.marker(input, marker, size as usize);
        } else if reading.selected.is_none() {
            schema.note_default_root();
        }
        if let Some(fault) = misfit {
            return self.skip_misfit(input, fault);
        }
        let result = match (root, schema.ty) {
            (None, _) => Err(self.value_fault("message", "index", at, ValueFault::NoMessage)),
            (Some(root), SchemaType::Avro) => self.avro_fields(input, &schema.plan, root),
            (Some(root), SchemaType::Protobuf) => {
                self.protobuf_fields(input, MessageTypes { plan: &schema.plan, decoders: reading.decoders }, root, None)
            }
            (Some(root), SchemaType::Json) => self.json(input, schema, root),
        };
        if result.is_ok() && !input.is_empty() {
            self.value_fault("rest", "bytes", self.rest_span(*input), ValueFault::Extra(input.len() as u32));
        }
        self.emit_rest(input, Part::Undecoded);
    }

    /// Reports the input as undecoded bytes, with the fault between them.
    #[cold]
    fn skip_misfit(&mut self, input: &mut Bytes<'_>, fault: &Fault) {
        // A fault of the compression around the input has been reported.
        if fault.span.buffer == self.buffer {
            let (mut before, rest) = input.split(fault.span.start.saturating_sub(input.offset()) as usize);
            self.emit_rest(&mut before, Part::Undecoded);
            // No fields around the fault show where it is.
            let name = if fault.path.is_empty() { &fault.name } else { &fault.path };
            self.visitor.fault(&Fault { name: name.clone(), ..fault.clone() });
            *input = rest;
        }
        self.emit_rest(input, Part::Undecoded);
    }

    fn json(&mut self, input: &mut Bytes<'_>, schema: &'p RecordSchema, root: &Struct) -> Result<(), Halt> {
        let field = schema.plan.untagged(root).first().ok_or(Halt)?;
        let (text, rest) = input.split(input.len());
        let checked = json_text::check(text.as_slice());
        match &checked {
            Ok(_) => self.visitor.content(Member::Field(field), text.as_slice(), Format::Json, self.rest_span(text)),
            Err(error) => {
                let (_, bad) = text.split(error.offset);
                return Err(self.value_fault("content", "json", self.rest_span(bad.split(1).0), error.kind));
            }
        }
        *input = rest;
        Ok(())
    }

    #[cold]
    pub(super) fn value_fault(&mut self, name: &str, ty: &str, at: Span, kind: ValueFault) -> Halt {
        self.fault(name, ty, at, FaultKind::Value(kind));
        Halt
    }

    /// Reports a string that isn't UTF-8. It ends at `rest`.
    #[inline]
    pub(super) fn check_text(&mut self, member: Member<'p>, text: &[u8], rest: Bytes<'_>) -> Result<(), Halt> {
        if text.is_ascii() {
            return Ok(());
        }
        str::from_utf8(text).map(drop).map_err(|error| {
            let start = rest.offset() - (text.len() - error.valid_up_to()) as u32;
            self.member_fault(member, self.span(start, rest), FaultKind::Value(ValueFault::Utf8));
            Halt
        })
    }
}
