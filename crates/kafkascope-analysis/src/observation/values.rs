//! Decodes the keys and values of a message's records, and keeps only what is wrong with them.

use kafkascope_base::text::display_text;
use kafkascope_protocol::dissect::{
    BatchInfo, DecodeOptions, Fault, Format, Member, Nesting, SchemaValue, Scope, Span, Value, ValueProblem, Visitor,
    dissect,
};
use kafkascope_protocol::protocol::Side;
use kafkascope_protocol::values::FailureKind;
use kafkascope_protocol::values::framing::{Framing, RecordPart};
use kafkascope_protocol::values::registry::{SchemaId, SchemaType};
use kafkascope_protocol::wire::{self, batch::batch_header};
use kafkascope_traffic::conversation::Message;

use super::BatchIdentity;

/// Keys or values with the same defect that are described. Further ones are only counted.
pub(crate) const MAX_DESCRIBED: usize = 5;
/// Maximum length of a name or reason from a schema or registry, in characters.
const MAX_TEXT: usize = 300;

/// The keys and values of a complete batch with a valid checksum.
#[derive(Debug)]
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
    /// The first ones for each part and defect.
    pub described: Vec<BadValue>,
    pub skipped: Vec<(Obstacle, u64)>,
    /// Records after a limit of decompression.
    pub unread: u64,
}

/// Numbers of keys or of values. Null is not counted.
#[derive(Debug, Clone, Copy, Default)]
pub(crate) struct Counts {
    pub decoded: u64,
    /// Eight bytes that may be a number, or a schema id with data.
    pub ambiguous: u64,
    defects: [u64; Defect::ALL.len()],
}

/// Why a deserializer would fail.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(crate) enum Defect {
    /// The data doesn't fit its schema or format.
    Misfit,
    /// It doesn't start with a schema id, which is only wrong if others do.
    Unframed,
    /// The registry doesn't have its schema.
    UnknownSchema,
}

/// Why a key or value can't be judged.
#[derive(Debug, Clone, PartialEq, Eq, Hash)]
pub(crate) enum Obstacle {
    /// The registry doesn't answer, or the schema is invalid. With the reason, escaped.
    NoSchema(String),
    /// One of the decoder's own limits.
    Limit,
}

/// A key or value with a defect. It has nothing of the contents, except for a schema id.
#[derive(Debug, Clone)]
pub(crate) struct BadValue {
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
pub(crate) enum Detail {
    Misfit(Box<Misfit>),
    Empty,
    NoId,
    /// The bytes may be no GUID but contents, so they aren't kept.
    UnknownGuid,
    UnknownSchema(SchemaId),
}

/// The first byte that doesn't fit. Texts are escaped.
#[derive(Debug, Clone)]
pub(crate) struct Misfit {
    /// The id or type of the schema; `None` for plain JSON.
    pub schema: Option<String>,
    /// The schema is the user's, whichever one the record names.
    pub is_of_rule: bool,
    pub byte: u32,
    /// The position is in the decompressed data of the key or value.
    pub is_inflated: bool,
    pub field: String,
    pub expected: String,
}

impl Defect {
    pub(crate) const ALL: [Self; 3] = [Self::Misfit, Self::Unframed, Self::UnknownSchema];
}

impl Detail {
    pub(crate) fn defect(&self) -> Defect {
        match self {
            Self::Misfit(_) => Defect::Misfit,
            Self::Empty | Self::NoId | Self::UnknownGuid => Defect::Unframed,
            Self::UnknownSchema(_) => Defect::UnknownSchema,
        }
    }
}

impl Counts {
    pub(crate) fn with(&self, defect: Defect) -> u64 {
        self.defects.get(defect as usize).copied().unwrap_or(0)
    }

    pub(crate) fn add(&mut self, other: &Self) {
        self.decoded += other.decoded;
        self.ambiguous += other.ambiguous;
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
        batches: Vec::new(),
        batch: None,
        stated: 0,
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
    batches: Vec<BatchValues>,
    /// The current batch, unless it is corrupt.
    batch: Option<BatchValues>,
    /// Its number of records according to its header, and so far.
    stated: u32,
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
        (self.stated, self.records) = (header.and_then(|it| it.records_count.try_into().ok()).unwrap_or(0), 0);
        // A legacy message has its checksum after the offset and the length.
        let checksum = || wire::read(bytes.get(wire::batch::LOG_OVERHEAD..)?, wire::int32);
        let legacy = || Some(BatchIdentity { producer: -1, epoch: -1, first: checksum()?.cast_unsigned() });
        Some(BatchValues {
            span: Span { buffer: 0, start, len: BatchInfo::total_size(bytes)? },
            number: if let Member::Element(_, number) = member { number } else { 0 },
            is_legacy: header.is_none(),
            identity: BatchIdentity::of(bytes).or_else(legacy)?,
            offset: BatchInfo::peek(bytes)?.base_offset,
            length: header.map_or(0, |header| i64::from(header.last_offset_delta) + 1),
            keys: Counts::default(),
            values: Counts::default(),
            described: Vec::new(),
            skipped: Vec::new(),
            unread: 0,
        })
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

    fn skip(&mut self, obstacle: Obstacle) {
        let Some(batch) = &mut self.batch else { return };
        match batch.skipped.last_mut() {
            Some((last, count)) if *last == obstacle => *count += 1,
            _ => batch.skipped.push((obstacle, 1)),
        }
    }

    fn examine(&mut self, member: Member<'_>, value: &SchemaValue<'_, '_>) {
        let (Some(part), Some(batch)) = (self.record_part(member), &mut self.batch) else { return };
        let Some(problem) = value.problem() else {
            batch.counts(part).decoded += 1;
            return;
        };
        match &problem {
            ValueProblem::Schema(id, failure) => match failure.kind {
                FailureKind::Missing => {
                    self.add(part, Defect::UnknownSchema, value.span, || Detail::UnknownSchema(*id));
                }
                FailureKind::WrongGuess => self.add(part, Defect::Unframed, value.span, || Detail::UnknownGuid),
                FailureKind::Invalid => self.skip(Obstacle::NoSchema(escaped(&problem.to_string()))),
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
                // Missing bytes have no place that could be shown.
                let span = if *is_inflated || fault.span.len == 0 { value.span } else { fault.span };
                self.add(part, Defect::Misfit, span, || {
                    Detail::Misfit(Box::new(Misfit {
                        schema: name(),
                        is_of_rule,
                        byte: *byte,
                        is_inflated: *is_inflated,
                        field: escaped(&fault.path),
                        expected: fault.expected(),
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
            batch.unread = batch.unread.saturating_sub(self.records.into());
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
        let Value::Bytes(Some(bytes)) = value else { return };
        let (Some(part), Some(batch)) = (self.record_part(member), &mut self.batch) else { return };
        if bytes.len() == size_of::<i64>() && matches!(Framing::read(bytes), Framing::Id(_)) {
            batch.counts(part).ambiguous += 1;
        } else {
            self.add(part, Defect::Unframed, span, || if bytes.is_empty() { Detail::Empty } else { Detail::NoId });
        }
    }

    fn content(&mut self, member: Member<'m>, bytes: &[u8], format: Format, span: Span) {
        if format == Format::Json {
            self.examine(member, &SchemaValue::json(bytes, span));
        }
    }

    fn schema_value(&mut self, member: Member<'m>, value: &SchemaValue<'_, 'm>) {
        self.examine(member, value);
    }

    fn fault(&mut self, fault: &Fault) {
        if let Some(batch) = self.batch.as_mut().filter(|_| fault.kind.is_limit()) {
            // The limit is reported before the records that fit, which are subtracted at the end.
            batch.unread = self.stated.into();
        }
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
