//! Decodes the keys and values of a message's records, and keeps only what is wrong with them.

use std::sync::Arc;

use kafkascope_base::text::display_text;
use kafkascope_protocol::dissect::{
    BatchInfo, DecodeOptions, FaultKind, Format, Member, Nesting, SchemaValue, Scope, Span, Value, ValueFault,
    ValueProblem, ValueRemark, Visitor, dissect, topic_name,
};
use kafkascope_protocol::protocol::{Meaning, Side};
use kafkascope_protocol::record_schemas::registry::{SchemaId, SchemaType};
use kafkascope_protocol::values::FailureKind;
use kafkascope_protocol::values::framing::{Framing, RecordPart};
use kafkascope_protocol::wire::batch::batch_header;
use kafkascope_protocol::wire::{self};
use kafkascope_traffic::conversation::Message;

use super::BatchIdentity;

/// Keys or values with the same defect that are described. Further ones are only counted.
pub(crate) const MAX_DESCRIBED: usize = 5;
/// Maximum length of a name or reason from a schema or registry, in characters.
const MAX_TEXT: usize = 300;

/// The keys and values of a complete batch with a valid checksum.
#[derive(Debug, Clone)]
pub(crate) struct BatchValues {
    /// Position in the frame.
    pub span: Span,
    /// Index among the batches of its partition.
    pub number: u32,
    pub is_legacy: bool,
    pub identity: BatchIdentity,
    /// Its first offset. In a request, it counts from the first one for the partition.
    pub offset: i64,
    /// Number of offsets that it takes up.
    pub length: i64,
    pub keys: Counts,
    pub values: Counts,
    /// Of the keys and of the values. The registry is only asked if some have no schema id.
    pub subjects: [Subject; 2],
    /// The first ones for each part and defect.
    pub described: Vec<BadValue>,
    pub skipped: Vec<(Obstacle, u64)>,
}

/// Numbers of keys or of values. Null is not counted.
#[derive(Debug, Clone, Copy, Default)]
pub struct Counts {
    pub decoded: u64,
    /// Eight bytes that may be a number, or a schema id with data.
    pub ambiguous: u64,
    /// Those with an id of Apicurio that can't be looked up.
    pub apicurio: u64,
    defects: [u64; Defect::ALL.len()],
}

/// Whether the registry has the usual subject of a topic's keys or values.
#[derive(Debug, Clone, Default, PartialEq, Eq, PartialOrd, Ord)]
pub enum Subject {
    #[default]
    NotAsked,
    /// With the reason, escaped.
    Unknown(String),
    Missing,
    Registered,
}

/// Why a deserializer would fail.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum Defect {
    /// The data doesn't fit its schema or format.
    Misfit,
    /// It doesn't start with a schema id, which is only wrong if others do.
    Unframed,
    /// The registry doesn't have its schema.
    UnknownSchema,
    /// JSON text follows the id of an Avro schema, which is only wrong if others are binary.
    Json,
}

/// Why a key or value can't be judged.
#[derive(Debug, Clone, PartialEq, Eq, Hash)]
pub enum Obstacle {
    /// The registry doesn't answer, or the schema is invalid. With the reason, escaped.
    NoSchema(String),
    /// A rule of the schema encrypts or changes the data. With the reason, escaped.
    EncodingRule(String),
    /// One of the decoder's own limits.
    Limit,
    /// A slice has masked it.
    Redacted,
}

/// A key or value with a defect. It has nothing of the contents, except for a schema id.
#[derive(Debug, Clone)]
pub struct BadValue {
    pub part: RecordPart,
    pub detail: Detail,
    /// Index of the record in its batch, and its offset relative to the batch.
    pub index: u32,
    pub delta: i64,
    /// The bad bytes, unless they are compressed.
    pub span: Option<Span>,
}

/// What is known about a [`Defect`].
#[derive(Debug, Clone)]
pub enum Detail {
    Misfit(Box<Misfit>),
    /// It isn't a number or UUID of this format. With its size.
    NotScalar(Format, u32),
    Empty,
    NoId,
    Json,
    /// The bytes may be no GUID but contents, so they aren't kept.
    UnknownGuid,
    UnknownSchema(SchemaId),
}

/// The first byte that doesn't fit. Texts are escaped.
#[derive(Debug, Clone)]
pub struct Misfit {
    /// The id or type of the schema; `None` for plain JSON.
    pub schema: Option<String>,
    pub doubt: Option<Doubt>,
    pub byte: u32,
    /// The position is in the decompressed data of the key or value.
    pub is_inflated: bool,
    pub field: String,
    pub expected: String,
}

/// Why consumers may be able to read data that doesn't fit.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum Doubt {
    /// The schema is the user's, whichever one the record names.
    Rule,
    /// The number in a header is Apicurio's content id, which not all registries serve.
    ContentId,
    /// Only Confluent's deserializers need the message indexes of Protobuf.
    NoIndexes,
}

impl Defect {
    pub const ALL: [Self; 4] = [Self::Misfit, Self::Unframed, Self::UnknownSchema, Self::Json];
}

impl Detail {
    pub(crate) fn defect(&self) -> Defect {
        match self {
            Self::Misfit(_) | Self::NotScalar(..) => Defect::Misfit,
            Self::Empty | Self::NoId | Self::UnknownGuid => Defect::Unframed,
            Self::Json => Defect::Json,
            Self::UnknownSchema(_) => Defect::UnknownSchema,
        }
    }
}

impl Counts {
    pub fn with(&self, defect: Defect) -> u64 {
        self.defects.get(defect as usize).copied().unwrap_or(0)
    }

    pub(crate) fn add(&mut self, other: &Self) {
        self.decoded += other.decoded;
        self.ambiguous += other.ambiguous;
        self.apicurio += other.apicurio;
        self.defects.iter_mut().zip(other.defects).for_each(|(own, other)| *own += other);
    }
}

impl BatchValues {
    /// Approximate size in memory.
    pub(super) fn size(&self) -> usize {
        size_of::<Self>() + (self.described.len() + self.skipped.len()) * (size_of::<BadValue>() + MAX_TEXT)
    }

    fn counts(&mut self, part: RecordPart) -> &mut Counts {
        if part == RecordPart::Key { &mut self.keys } else { &mut self.values }
    }
}

/// The batches of a message, in wire order.
pub(super) fn read<'p>(message: &Message<'_, 'p>, options: DecodeOptions<'p>) -> Vec<BatchValues> {
    let mut reader = Reader {
        options: options.with_topics(message.topics),
        frame: message.frame,
        side: message.side(),
        topic: None,
        batches: Vec::new(),
        batch: None,
        records: 0,
        delta: 0,
        produced: 0,
    };
    dissect::<dyn Visitor>(&message.layout, message.frame, &mut reader);
    reader.batches
}

struct Reader<'m> {
    options: DecodeOptions<'m>,
    frame: &'m [u8],
    side: Side,
    /// The current topic, if its name is known.
    topic: Option<Arc<str>>,
    batches: Vec<BatchValues>,
    /// The current batch, unless it is corrupt.
    batch: Option<BatchValues>,
    /// Its number of records so far.
    records: u32,
    /// Offset of the current record, relative to the batch.
    delta: i64,
    /// Offsets that the earlier batches for the partition take up.
    produced: i64,
}

impl Reader<'_> {
    fn start_batch(&mut self, member: Member<'_>, start: u32) -> Option<BatchValues> {
        let bytes = self.frame.get(start as usize..)?;
        let header = wire::read(bytes, batch_header);
        self.records = 0;
        let legacy = || {
            Some(BatchIdentity { producer: -1, epoch: -1, first: wire::read(bytes, wire::batch::message_header)?.crc })
        };
        Some(BatchValues {
            span: Span { buffer: 0, start, len: BatchInfo::total_size(bytes)? },
            number: if let Member::Element(_, number) = member { number } else { 0 },
            is_legacy: header.is_none(),
            identity: BatchIdentity::of(bytes).or_else(legacy)?,
            offset: BatchInfo::peek(bytes)?.base_offset,
            length: header.map_or(0, |header| i64::from(header.last_offset_delta) + 1),
            keys: Counts::default(),
            values: Counts::default(),
            subjects: Default::default(),
            described: Vec::new(),
            skipped: Vec::new(),
        })
    }

    fn subject(&self, part: RecordPart, counts: &Counts) -> Subject {
        // Kafka's own topics aren't judged.
        let topic = self.topic.as_deref().filter(|topic| !topic.starts_with("__"));
        let is_needed = counts.with(Defect::Unframed) + counts.ambiguous > 0;
        let Some((decoders, topic)) = self.options.decoders.zip(topic).filter(|_| is_needed) else {
            return Subject::NotAsked;
        };
        match decoders.has_subject(topic.as_bytes(), part) {
            Ok(true) => Subject::Registered,
            Ok(false) => Subject::Missing,
            Err(failure) => Subject::Unknown(escaped(&failure.reason)),
        }
    }

    /// The part of a record that a member is. The key of a compressed legacy message belongs to no record.
    fn record_part(&self, member: Member<'_>) -> Option<RecordPart> {
        let field = member.field().filter(|field| self.records > 0 && field.is_record_part())?;
        Some(if field.key() == "key" { RecordPart::Key } else { RecordPart::Value })
    }

    fn add(&mut self, part: RecordPart, defect: Defect, span: Span, detail: impl FnOnce() -> Detail) {
        let Some(batch) = &mut self.batch else { return };
        let Some(count) = batch.counts(part).defects.get_mut(defect as usize) else { return };
        *count += 1;
        if *count <= MAX_DESCRIBED as u64 {
            let span = Some(span).filter(|span| span.buffer == 0);
            batch.described.push(BadValue { part, detail: detail(), index: self.records - 1, delta: self.delta, span });
        }
    }

    /// Counts the application's data if it has no schema.
    fn add_unframed(&mut self, part: RecordPart, bytes: &[u8], span: Span) {
        let Some(batch) = &mut self.batch else { return };
        if bytes.len() == size_of::<i64>() && matches!(Framing::read(bytes), Framing::Id(_)) {
            batch.counts(part).ambiguous += 1;
        } else {
            self.add(part, Defect::Unframed, span, || if bytes.is_empty() { Detail::Empty } else { Detail::NoId });
        }
    }

    fn skip(&mut self, obstacle: Obstacle) {
        let Some(batch) = &mut self.batch else { return };
        match batch.skipped.last_mut() {
            Some((last, count)) if *last == obstacle => *count += 1,
            _ => batch.skipped.push((obstacle, 1)),
        }
    }

    /// Counts a key or value that is decoded completely.
    fn examine_fitting(&mut self, part: RecordPart, value: &SchemaValue<'_, '_>) {
        let Some(batch) = &mut self.batch else { return };
        let Some(schema) = value.data_schema() else {
            if value.data_format().is_some() {
                batch.counts(part).decoded += 1;
            } else if let Some(data) = value.layout_data() {
                self.add_unframed(part, data, value.span);
            }
            return;
        };
        let is_of_rule = || self.options.decoders.is_some_and(|decoders| decoders.is_of_rule(schema));
        match value.remark() {
            // A header tells deserializers the encoding of each record.
            Some(ValueRemark::AvroJson) if !matches!(value.reading.framing, Framing::Header(_)) => {
                self.add(part, Defect::Json, value.span, || Detail::Json);
            }
            Some(ValueRemark::NoIndexes(_)) if !is_of_rule() => self.add(part, Defect::Misfit, value.span, || {
                Detail::Misfit(Box::new(Misfit {
                    schema: value.schema_name(),
                    doubt: Some(Doubt::NoIndexes),
                    byte: value.reading.framing.size() as u32,
                    is_inflated: false,
                    field: String::new(),
                    expected: "the message indexes that Confluent's deserializers need".to_owned(),
                }))
            }),
            _ => batch.counts(part).decoded += 1,
        }
    }

    fn examine(&mut self, member: Member<'_>, value: &SchemaValue<'_, '_>) {
        let (Some(part), Some(batch)) = (self.record_part(member), &mut self.batch) else { return };
        let Some(problem) = value.problem() else { return self.examine_fitting(part, value) };
        match &problem {
            ValueProblem::Schema(id, failure) => match failure.kind {
                FailureKind::Missing => {
                    self.add(part, Defect::UnknownSchema, value.span, || Detail::UnknownSchema(*id));
                }
                FailureKind::WrongGuess => self.add(part, Defect::Unframed, value.span, || Detail::UnknownGuid),
                FailureKind::OtherFraming => batch.counts(part).apicurio += 1,
                FailureKind::Invalid => self.skip(Obstacle::NoSchema(escaped(&problem.to_string()))),
                FailureKind::Encrypted | FailureKind::Transformed => {
                    self.skip(Obstacle::EncodingRule(escaped(&problem.to_string())));
                }
                FailureKind::Unavailable | FailureKind::Pending => {
                    self.skip(Obstacle::NoSchema(escaped(&failure.reason)));
                }
            },
            ValueProblem::Data { .. } if !problem.breaks_consumers() => self.skip(Obstacle::Limit),
            ValueProblem::Data { schema, fault, byte, is_inflated } => {
                let is_of_rule = self.options.decoders.is_some_and(|decoders| decoders.is_of_rule(schema));
                let name = || match schema.ty {
                    _ if !is_of_rule => value.schema_name(),
                    SchemaType::Json => None,
                    _ => value.root().or(schema.root()).map(|root| escaped(&root.name)),
                };
                let doubt = match value.reading.framing {
                    _ if is_of_rule => Some(Doubt::Rule),
                    // Confluent's serializers put GUIDs into headers, and JSON text is read without a schema.
                    Framing::Header(SchemaId::Number(_)) if value.remark().is_none() => Some(Doubt::ContentId),
                    _ => None,
                };
                // Missing bytes have no place that could be shown.
                let span = if *is_inflated || fault.span.len == 0 { value.span } else { fault.span };
                self.add(part, Defect::Misfit, span, || {
                    Detail::Misfit(Box::new(Misfit {
                        schema: name(),
                        doubt,
                        byte: *byte,
                        is_inflated: *is_inflated,
                        field: escaped(&fault.path),
                        expected: match fault.kind {
                            FaultKind::Value(ValueFault::OtherFormat(name)) => {
                                format!("{}, not {name}", fault.expected())
                            }
                            _ => fault.expected(),
                        },
                    }))
                });
            }
        }
    }
}

impl<'m> Visitor<'m> for Reader<'m> {
    fn options(&self) -> Option<DecodeOptions<'m>> {
        Some(self.options)
    }

    fn enter(&mut self, scope: Scope<'m>, start: u32) {
        match scope {
            Scope::Records(..) => self.produced = 0,
            Scope::Batch(member, _, Nesting::TopLevel) => self.batch = self.start_batch(member, start),
            _ => {}
        }
    }

    fn leave(&mut self, scope: Scope<'m>, _: u32) {
        if let Scope::Batch(_, _, Nesting::TopLevel) = scope
            && let Some(mut batch) = self.batch.take()
        {
            batch.subjects =
                [self.subject(RecordPart::Key, &batch.keys), self.subject(RecordPart::Value, &batch.values)];
            if self.side == Side::Request {
                batch.offset = self.produced;
                self.produced = self.produced.saturating_add(batch.length);
            }
            self.batches.push(batch);
        }
    }

    fn batch(&mut self, info: BatchInfo) {
        // The producer isn't to blame for what was changed afterwards.
        self.batch.take_if(|_| !info.crc_valid);
        // Control batches have no keys and values to examine, but they close the gaps between offsets.
        if info.is_control() {
            self.batches.extend(self.batch.take().filter(|_| self.side == Side::Response));
        }
    }

    fn record(&mut self, offset: i64, _: i64) {
        let Some(batch) = &mut self.batch else { return };
        if batch.is_legacy && self.records == 0 {
            batch.offset = offset;
        }
        // Producers of legacy messages may send any offsets.
        let is_counted = batch.is_legacy && self.side == Side::Request;
        self.delta = if is_counted { self.records.into() } else { offset.wrapping_sub(batch.offset) };
        if batch.is_legacy {
            batch.length = self.delta.saturating_add(1);
        }
        self.records += 1;
    }

    fn value(&mut self, member: Member<'m>, value: Value<'_>, span: Span) {
        let bytes = match (value, member.field().and_then(|field| field.meaning)) {
            (Value::Bytes(Some(bytes)), _) => bytes,
            (Value::String(Some(name)), Some(Meaning::Topic)) if self.batch.is_none() => {
                self.topic = topic_name(name).map(Arc::from);
                return;
            }
            (Value::Uuid(id), Some(Meaning::TopicId)) if self.batch.is_none() => {
                self.topic = self.options.topics.and_then(|topics| topics.name(id));
                return;
            }
            _ => return,
        };
        if let Some(part) = self.record_part(member) {
            self.add_unframed(part, bytes, span);
        }
    }

    fn content(&mut self, member: Member<'m>, bytes: &[u8], format: Format, span: Span) {
        if format == Format::Json {
            return self.examine(member, &SchemaValue::json(bytes, span));
        }
        let (Some(part), Some(batch), true) = (self.record_part(member), &mut self.batch, format.is_scalar()) else {
            return;
        };
        if format.decode(bytes).value.is_some() {
            batch.counts(part).decoded += 1;
        } else {
            self.add(part, Defect::Misfit, span, || Detail::NotScalar(format, bytes.len() as u32));
        }
    }

    fn redacted(&mut self, member: Member<'m>, _: &[u8], _: Span) {
        if self.record_part(member).is_some() {
            self.skip(Obstacle::Redacted);
        }
    }

    fn schema_value(&mut self, member: Member<'m>, value: &SchemaValue<'_, 'm>) {
        self.examine(member, value);
    }
}

fn escaped(text: &str) -> String {
    let quoted = display_text(text.as_bytes());
    let text = quoted.get(1..quoted.len() - 1).unwrap_or_default().replace("\\\"", "\"");
    match text.char_indices().nth(MAX_TEXT) {
        Some((end, _)) => format!("{}…", text.get(..end).unwrap_or_default()),
        None => text,
    }
}
