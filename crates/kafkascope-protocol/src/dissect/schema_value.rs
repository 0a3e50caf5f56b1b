//! A record's key or value that has a schema: its framing, and the walk over its fields.

use std::fmt;

use super::context::DecodeContext;
use super::inflate::{Codec, InflateError};
use super::walk::{Halt, ValueBudget, Walker};
use super::{Fault, FaultKind, Format, Inflated, Member, Part, Scope, Span, ValueFault, Visitor, json_text};
use crate::protocol::Struct;
use crate::values::framing::{Framing, Marker, message_indexes, message_name};
use crate::values::registry::{SchemaId, SchemaType};
use crate::values::{Failure, FailureKind, RecordSchema, Tally};
use crate::wire::{self, Bytes};

/// How the bytes of a key or value are read.
#[derive(Debug, Clone, Copy)]
pub struct Reading<'p> {
    /// How they name their schema.
    pub framing: Framing,
    /// The schema, or why there is none.
    pub schema: Result<&'p RecordSchema, &'p Failure>,
    /// The type that a header or the framing selects, if it selects one.
    selected: Option<Selection<'p>>,
}

/// The type of the data.
#[derive(Debug, Clone, Copy)]
struct Selection<'p> {
    /// `None` if the schema doesn't have the selected message.
    root: Option<&'p Struct>,
    /// The bytes at the start of the data that select it.
    marker: Option<(Marker, u32)>,
}

impl<'p> Reading<'p> {
    /// `indexes` are the bytes after the id in a header.
    #[inline]
    pub(super) fn new(framing: Framing, schema: Result<&'p RecordSchema, &'p Failure>, indexes: Option<&[u8]>) -> Self {
        let selected = match (schema, indexes) {
            (Ok(schema), Some(indexes @ [_, ..])) if schema.ty == SchemaType::Protobuf => {
                let message = wire::read(indexes, message_indexes).and_then(|path| schema.message_at(path));
                Some(Selection { root: schema.root_or(message), marker: None })
            }
            _ => None,
        };
        Self { framing, schema, selected }
    }

    /// The same reading for data of another type. `None` is a Protobuf message that the schema doesn't have.
    pub(super) fn with_root(self, root: Option<&'p Struct>) -> Self {
        Self { selected: Some(Selection { root, marker: None }), ..self }
    }

    /// The compressed data of a key or value, if it has any.
    #[inline]
    pub fn compressed(self, bytes: &[u8]) -> Option<&[u8]> {
        let is_compressed = matches!(self.framing, Framing::Glue { is_compressed: true, .. });
        bytes.get(self.framing.size()..).filter(|_| is_compressed)
    }

    #[inline]
    fn select(self, schema: &'p RecordSchema, data: Bytes<'_>) -> Selection<'p> {
        let default = Selection { root: schema.root(), marker: None };
        if schema.ty != SchemaType::Protobuf {
            return self.selected.unwrap_or(default);
        }
        let selection = |marker, rest: Bytes<'_>, message| Selection {
            root: schema.root_or(message),
            marker: Some((marker, rest.offset() - data.offset())),
        };
        // Indexes and the fields after them can look like a name.
        let has_indexes = || {
            matches!(self.framing, Framing::Id(_) | Framing::Guid(_))
                && message_indexes(data).is_ok_and(|(_, path)| schema.message_at(path).is_some())
        };
        match (self.selected, self.framing, message_name(data)) {
            (Some(selected), ..) => selected,
            (_, Framing::Bare, _) => default,
            (_, Framing::Glue { .. }, _) => wire::uvarint(data).map_or(default, |(rest, number)| {
                selection(Marker::MessageNumber, rest, schema.message_numbered(number))
            }),
            (_, _, Ok((rest, name))) if schema.message_named(name).is_some() || !has_indexes() => {
                selection(Marker::MessageName, rest, schema.message_named(name))
            }
            (_, Framing::Id(_) | Framing::Guid(_), _) => match message_indexes(data) {
                Ok((rest, path)) => selection(Marker::MessageIndexes, rest, schema.message_at(path)),
                Err(_) => Selection { root: None, marker: Some((Marker::MessageIndexes, data.len().min(1) as u32)) },
            },
            _ => default,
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
        match *self {
            Self::Schema(_, failure) => &failure.tally,
            Self::Data { schema, .. } => &schema.misfits,
        }
    }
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
        self.reading.select(self.reading.schema.ok()?, self.data()).root
    }

    /// Names the schema: by its id if the record has one, otherwise by its type.
    pub fn schema_name(&self) -> Option<String> {
        self.reading.framing.id().map(|id| id.to_string()).or_else(|| Some(self.root()?.name.to_string()))
    }

    /// Decodes the data only to see whether it fits.
    pub fn problem(&self) -> Option<ValueProblem<'p>> {
        let mut first = FirstFault(None);
        self.walk(&mut first);
        self.problem_with(first.0)
    }

    /// The problem of a walk with this first fault.
    #[inline]
    pub fn problem_with(&self, fault: Option<Fault>) -> Option<ValueProblem<'p>> {
        let schema = match self.reading.schema {
            Ok(schema) => schema,
            Err(failure) => return Some(ValueProblem::Schema(self.reading.framing.id()?, failure)),
        };
        let fault = Box::new(fault?);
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
    pub fn walk<V: Visitor<'p> + ?Sized>(&self, visitor: &mut V) {
        let Ok(schema) = self.reading.schema else { return };
        let mut walker = Walker::new(visitor, 0, DecodeContext::default());
        let limit = BASE_VALUES.saturating_add((self.data().len() as u32).saturating_mul(VALUES_PER_BYTE));
        (walker.buffer, walker.values) = (self.span.buffer, Some(ValueBudget { limit, used: 0 }));
        let mut input = Bytes::at(self.bytes, self.start());
        if walker.framing(&mut input, self.reading.framing, schema).is_ok() {
            match self.inflated {
                Some(inflated) => walker.compressed_data(&mut input, inflated, self.reading, schema),
                None => walker.data(&mut input, self.reading, schema),
            }
        }
        walker.emit_rest(&mut input, Part::Undecoded);
    }

    #[inline]
    fn start(&self) -> u32 {
        self.span.end() - self.bytes.len() as u32
    }

    /// What follows the framing.
    #[inline]
    fn data(&self) -> Bytes<'b> {
        self.inflated
            .map_or(Bytes::new(self.bytes).split(self.reading.framing.size()).1, |(_, data, _)| Bytes::new(data))
    }
}

struct FirstFault(Option<Fault>);

impl Visitor<'_> for FirstFault {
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
        let number =
            own.as_slice().iter().take(size_of::<i64>()).fold(0, |number, byte| number << 8 | i64::from(*byte));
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
        self.data(&mut inside, reading, schema);
        self.visitor.leave(scope, inside.offset());
        self.buffer = outer;
    }

    /// Decodes all of the input.
    #[inline]
    fn data(&mut self, input: &mut Bytes<'_>, reading: Reading<'p>, schema: &'p RecordSchema) {
        let Selection { root, marker } = reading.select(schema, *input);
        let mut at = self.span(input.offset(), *input);
        if let Some((marker, size)) = marker {
            at = self.marker(input, marker, size as usize);
        }
        let result = match (root, schema.ty) {
            (None, _) => Err(self.value_fault("message", "index", at, ValueFault::NoMessage)),
            (Some(root), SchemaType::Avro) => self.avro_fields(input, &schema.plan, root),
            (Some(root), SchemaType::Protobuf) => self.protobuf(input, &schema.plan, root),
            (Some(root), SchemaType::Json) => self.json(input, schema, root),
        };
        if result.is_ok() && !input.is_empty() {
            self.value_fault("rest", "bytes", self.rest_span(*input), ValueFault::Extra(input.len() as u32));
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
