//! How the bytes of a key or value are read: the framing that fits, and the type that it selects.

use crate::record_schemas::registry::SchemaType;

use super::SchemaValue;
use super::layout::RecordLayout;
use crate::dissect::{Decoders, Fault, FaultKind, Format, Part, Span, Visitor};
use crate::protocol::{Form, Struct};
use crate::values::framing::{Framing, Marker, delimited, message_indexes, message_name, other_format};
use crate::values::headers::SchemaHeader;
use crate::values::{Failure, RecordSchema};
use crate::wire::{self, Bytes};

/// How the bytes of a key or value are read.
#[derive(Debug, Clone, Copy)]
pub struct Reading<'p> {
    /// How they name their schema.
    pub framing: Framing,
    /// The schema, or why there is none.
    pub schema: Result<&'p RecordSchema, &'p Failure>,
    /// The type that a header or the framing selects, if it selects one.
    pub(super) selected: Option<Selection<'p>>,
    pub(super) shape: Shape<'p>,
    /// Their registry may have the type in an `Any`.
    pub(crate) decoders: Option<&'p Decoders>,
}

/// What the bytes are, apart from a framing.
#[derive(Debug, Clone, Copy)]
pub(super) enum Shape<'p> {
    /// Data of the schema.
    Data,
    /// A container or compression with this name, which isn't decoded.
    Other(&'static str),
    /// The schema is that of the layout. Framing and selection are those of the first data in it.
    Wrapped(Wrapped<'p>),
}

/// A layout of Kafka Streams or MirrorMaker.
#[derive(Debug, Clone, Copy)]
pub(in crate::dissect) struct Wrapped<'p> {
    pub(in crate::dissect) layout: &'static RecordLayout,
    /// Of data with the first framing, and with another one.
    pub(in crate::dissect) schemas: [Option<&'p RecordSchema>; 2],
    /// The first schema is that of a rule, and applies to all data.
    pub(in crate::dissect) is_given: bool,
    /// The scalar format of a rule, which all data has.
    pub(in crate::dissect) format: Option<Format>,
}

impl Wrapped<'_> {
    /// A layout whose data has no schema or format.
    pub(in crate::dissect) fn new(layout: &'static RecordLayout) -> Self {
        Self { layout, schemas: [None; 2], is_given: false, format: None }
    }
}

/// The type of the data.
#[derive(Debug, Clone, Copy)]
pub(super) struct Selection<'p> {
    /// `None` if the schema doesn't have the selected message. A rule may override it.
    pub(super) root: Option<&'p Struct>,
    /// The bytes at the start of the data that select it.
    pub(super) marker: Option<(Marker, u32)>,
    /// Those bytes can be parsed, so it is known where the fields start.
    is_valid: bool,
}

impl<'p> Reading<'p> {
    /// `indexes` are the bytes after the id in a header.
    #[inline]
    pub(in crate::dissect) fn new(
        framing: Framing,
        schema: Result<&'p RecordSchema, &'p Failure>,
        indexes: Option<&[u8]>,
    ) -> Self {
        let selected = match (schema, indexes) {
            (Ok(schema), Some(indexes @ [_, ..])) if schema.ty == SchemaType::Protobuf => {
                let message = wire::read(indexes, message_indexes).and_then(|path| schema.message_at(path));
                Some(Selection { root: message, marker: None, is_valid: true })
            }
            _ => None,
        };
        Self { framing, schema, selected, shape: Shape::Data, decoders: None }
    }

    /// Avro data in its JSON encoding, which Apicurio's serializers can write.
    pub(in crate::dissect) fn avro_json(framing: Framing) -> Self {
        Self::new(framing, Ok(RecordSchema::avro_json()), None)
    }

    /// Finds the framing for a known schema. Data without one can start like a prefix, so both readings are tried.
    pub(in crate::dissect) fn given(schema: &'p RecordSchema, header: Option<SchemaHeader<'_>>, bytes: &[u8]) -> Self {
        let read = |framing, indexes: Option<&[u8]>| {
            let reading = Self::new(framing, Ok(schema), indexes);
            let is_confluent = indexes.is_some() || matches!(framing, Framing::Id(_) | Framing::Guid(_));
            match schema.standard_root() {
                Some(root) if !is_confluent => reading.with_root(Some(root)),
                _ => reading,
            }
        };
        if let Some(header) = header {
            if header.is_json && schema.ty == SchemaType::Avro {
                return Self::avro_json(Framing::Header(header.id));
            }
            let reading = read(Framing::Header(header.id), header.indexes);
            // Apicurio 3 also has the name before the data.
            if let Some(name) = header.message
                && schema.ty == SchemaType::Protobuf
                && wire::read(bytes, message_name) != Some(name)
            {
                return reading.with_root(schema.message_named(name)).unpacked(bytes);
            }
            return reading.unpacked(bytes);
        }
        let [framed, bare] = [Framing::read(bytes), Framing::Bare].map(|framing| read(framing, None));
        let reading = match (framed.framing, schema.ty) {
            (Framing::Bare, _) | (Framing::SingleObject(_), SchemaType::Protobuf) => bare,
            // No field has the number 0.
            (_, SchemaType::Protobuf | SchemaType::Json) => framed,
            // An Avro value that starts like this by chance is unlikely to continue with a zlib header.
            (Framing::Glue { is_compressed: true, .. }, _) => {
                if framed.compressed(bytes).is_some_and(|data| data.first() == Some(&0x78)) { framed } else { bare }
            }
            (framing, _) => {
                let (first, second) = if framing.is_distinctive() { (framed, bare) } else { (bare, framed) };
                let fits = |reading| SchemaValue::alone(reading, bytes).problem().is_none();
                if !fits(first) && fits(second) { second } else { first }
            }
        };
        reading.unpacked(bytes)
    }

    /// A layout, with the reading of the first data in it that has a schema.
    pub(in crate::dissect) fn wrapped(first: Option<Self>, wrapped: Wrapped<'p>) -> Self {
        let (framing, selected) = first.map_or((Framing::Bare, None), |first| (first.framing, first.selected));
        Self { framing, schema: Ok(&wrapped.layout.schema), selected, shape: Shape::Wrapped(wrapped), decoders: None }
    }

    /// Another reading if the data doesn't fit, but is packed or encoded in a way that no prefix announces.
    #[inline]
    pub(in crate::dissect) fn unpacked(self, bytes: &[u8]) -> Self {
        let (Ok(schema), Some(data @ [first, ..])) = (self.schema, bytes.get(self.framing.size()..)) else {
            return self;
        };
        if self.is_avro_json(schema, bytes, data) {
            return Self::avro_json(self.framing);
        }
        let is_doubtful = schema.ty == SchemaType::Protobuf
            && match self.framing {
                Framing::Bare => delimited(data).is_some(),
                // No field has the number 0, and few paths have more than three indexes.
                Framing::Id(_) | Framing::Guid(_) => *first >= 8,
                _ => false,
            };
        if is_doubtful || other_format(data).is_some() { self.best_fit(schema, bytes, data) } else { self }
    }

    /// Whether JSON text follows Apicurio's prefix for an Avro schema. Without headers, nothing announces that.
    #[inline]
    fn is_avro_json(self, schema: &RecordSchema, bytes: &[u8], data: &[u8]) -> bool {
        if schema.ty != SchemaType::Avro || !matches!(self.framing, Framing::Id(_) | Framing::LongId(_)) {
            return false;
        }
        let fits =
            |reading| SchemaValue::alone(reading, bytes).problem().is_none_or(|problem| !problem.breaks_consumers());
        let is_record = || schema.root().is_some_and(|root| root.form == Form::Plain);
        match data {
            // The text of an object often fits a record by chance, but hardly any binary record is valid JSON.
            [b'{', b'"', ..] if is_record() => fits(Self::avro_json(self.framing)),
            [b'{' | b'[' | b'"' | b'-' | b'0'..=b'9' | b't' | b'f' | b'n', ..] => {
                !is_record() && !fits(self) && fits(Self::avro_json(self.framing))
            }
            _ => false,
        }
    }

    #[cold]
    fn best_fit(self, schema: &'p RecordSchema, bytes: &[u8], data: &[u8]) -> Self {
        let fit = |reading| {
            let mut fit = Fit::Exact;
            SchemaValue::alone(reading, bytes).walk_until_fault(&mut fit);
            fit
        };
        let own = fit(self);
        let is_selected = |selection: Selection<'_>| {
            selection.root.is_some() || matches!(selection.marker, Some((Marker::MessageName, _)))
        };
        let other = match (other_format(data), self.framing, delimited(data)) {
            _ if self.compressed(bytes).is_some() => return self,
            (Some(name), ..) => {
                // Two bytes of a valid message can look like zlib.
                let is_other = own == Fit::None || own == Fit::UnknownFields && data.first() != Some(&0x78);
                return if is_other { Self { shape: Shape::Other(name), ..self } } else { self };
            }
            (_, Framing::Bare, Some((size, 1))) => Self { framing: Framing::Delimited(size), ..self },
            (_, Framing::Bare, Some((size, _))) => {
                let end = wire::read(data, wire::uvarint).unwrap_or(0) as usize + usize::from(size);
                let mut first = Fit::Exact;
                let reading = Self { framing: Framing::Delimited(size), ..self };
                SchemaValue::alone(reading, data.get(..end).unwrap_or_default()).walk_until_fault(&mut first);
                let is_other = own < first && first == Fit::Exact && end > size.into();
                let shape = if is_other { Shape::Other("several length-delimited messages") } else { self.shape };
                return Self { shape, ..self };
            }
            _ if is_selected(self.select(schema, Bytes::new(data))) => return self,
            // The bytes would be skipped as indexes, although a rule overrides them.
            _ => return Some(self.with_root(schema.root())).filter(|other| fit(*other) > Fit::None).unwrap_or(self),
        };
        if fit(other) > own { other } else { self }
    }

    /// The reading of data in a layout.
    pub(super) fn inner(self, wrapped: Wrapped<'p>, bytes: &[u8]) -> Option<Self> {
        let [first, second] = wrapped.schemas;
        let with_schema = match (self.framing, Framing::read(bytes)) {
            (Framing::Header(_), _) => first.map(|schema| Self { schema: Ok(schema), shape: Shape::Data, ..self }),
            _ if wrapped.is_given => first.map(|schema| Self::given(schema, None, bytes)),
            (own, framing @ (Framing::Id(_) | Framing::Guid(_))) => {
                let schema = if framing == own { first } else { second };
                schema.map(|schema| Self::new(framing, Ok(schema), None).unpacked(bytes))
            }
            _ => None,
        };
        with_schema.map(|inner| Self { decoders: self.decoders, ..inner }).or_else(|| {
            let json = Self::new(Framing::Bare, Ok(RecordSchema::shared_json()), None);
            let is_json = matches!(bytes, [b'{' | b'[', ..]) && SchemaValue::alone(json, bytes).problem().is_none();
            is_json.then_some(json)
        })
    }

    /// The same reading for data of another type. `None` is a Protobuf message that the schema doesn't have.
    pub(in crate::dissect) fn with_root(self, root: Option<&'p Struct>) -> Self {
        Self { selected: Some(Selection { root, marker: None, is_valid: true }), ..self }
    }

    /// The compressed data of a key or value, if it has any.
    #[inline]
    pub(crate) fn compressed(self, bytes: &[u8]) -> Option<&[u8]> {
        let is_compressed =
            matches!((self.framing, self.shape), (Framing::Glue { is_compressed: true, .. }, Shape::Data));
        if is_compressed { bytes.get(self.framing.size()..) } else { None }
    }

    #[inline]
    pub(super) fn select(self, schema: &'p RecordSchema, data: Bytes<'_>) -> Selection<'p> {
        let default = Selection { root: schema.root(), marker: None, is_valid: true };
        if schema.ty != SchemaType::Protobuf {
            return self.selected.unwrap_or(default);
        }
        let selection = |marker, rest: Bytes<'_>, message| Selection {
            root: message,
            marker: Some((marker, rest.offset() - data.offset())),
            is_valid: true,
        };
        // Indexes and the fields after them can look like a name.
        let has_indexes = || {
            matches!(self.framing, Framing::Id(_) | Framing::Guid(_))
                && message_indexes(data).is_ok_and(|(_, path)| schema.message_at(path).is_some())
        };
        match (self.selected, self.framing, message_name(data)) {
            (Some(selected), ..) => selected,
            (_, Framing::Bare | Framing::Delimited(_), _) => default,
            (_, Framing::Glue { .. }, _) => wire::uvarint(data).map_or(default, |(rest, number)| {
                selection(Marker::MessageNumber, rest, schema.message_numbered(number))
            }),
            (_, _, Ok((rest, name))) if schema.message_named(name).is_some() || !has_indexes() => {
                selection(Marker::MessageName, rest, schema.message_named(name))
            }
            (_, Framing::Id(_) | Framing::Guid(_), _) => match message_indexes(data) {
                Ok((rest, path)) => selection(Marker::MessageIndexes, rest, schema.message_at(path)),
                Err(_) => Selection {
                    root: None,
                    marker: Some((Marker::MessageIndexes, data.len().min(1) as u32)),
                    is_valid: false,
                },
            },
            _ => default,
        }
    }
}

impl<'p> Selection<'p> {
    /// The type that the data is decoded with.
    #[inline]
    pub(super) fn applied(self, schema: &'p RecordSchema) -> Option<&'p Struct> {
        if schema.ty == SchemaType::Protobuf && self.is_valid { schema.root_or(self.root) } else { self.root }
    }
}

/// How well data fits a schema, from worst to best.
#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord)]
enum Fit {
    None,
    UnknownFields,
    Exact,
}

impl Visitor<'_> for Fit {
    fn part(&mut self, part: Part<'_>, _: Span) {
        if let Part::UnknownTag(..) = part {
            *self = Self::UnknownFields.min(*self);
        }
    }

    fn fault(&mut self, fault: &Fault) {
        if !matches!(fault.kind, FaultKind::Value(kind) if kind.is_limit()) {
            *self = Self::None;
        }
    }
}
