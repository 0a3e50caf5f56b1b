//! Reads the batches and records of a message that a filter selects.

use std::sync::Arc;

use kafkascope_protocol::datum::may_be_envelope;
use kafkascope_protocol::dissect::{
    self, BatchInfo, DecodeOptions, DecodedValue, Fault, FaultKind, FaultSummary, Format, MaskedValue, Member, Nesting,
    Part, PlainRecord, SchemaValue, Scope, Span, TopicNames, Value, Visitor, Withheld, dissect, uuid_text,
};
use kafkascope_protocol::protocol::{Field, Meaning, Plan, Side};
use kafkascope_protocol::values::Tally;
use kafkascope_protocol::values::framing::{RecordPart, likely_id};
use kafkascope_protocol::wire::batch::control_key;
use kafkascope_protocol::wire::{self};
use kafkascope_render::json;
use kafkascope_render::json::JsonWriter;
use kafkascope_traffic::conversation::Message;

use super::record::{RecordHead, part_of};
use super::rows::{RowFilter, RowValues};
use super::sieve::Sieve;
use super::{ConditionSet, Elements, EmptyRow, RowData, Unsearched};
use crate::acquired::Acquisitions;
use crate::batch::history::History;
use crate::batch::{Batch, Decoded, Record, text};
use crate::cell::{Contents, Header};

/// Whether a caller reads [`Decoded`] keys and values.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum Decoding {
    Wanted,
    Unwanted,
}

/// Something that was read completely.
pub enum Found<'r> {
    Batch(&'r Batch),
    /// With the tallies of its keys and values that weren't decoded, for callers that print it.
    Record(&'r Batch, &'r Record, &'r [&'r Tally]),
}

/// The name of a topic or, if it isn't known, its id.
pub fn topic_name(names: &TopicNames, id: [u8; 16]) -> Arc<str> {
    names.name(id).unwrap_or_else(|| uuid_text(id).into())
}

/// Passes the selected batches and records of a message to a function. A batch is selected with any of its records.
pub fn read<'m, 'p>(
    message: &Message<'m, 'p>,
    (options, decoding): (DecodeOptions<'p>, Decoding),
    (filter, history): (RowFilter<'m>, Option<&History>),
    found: &mut dyn FnMut(Found<'_>),
) -> FaultSummary {
    if !message.layout.body.is_some_and(Plan::has_records) || !filter.may_accept() {
        return FaultSummary::default();
    }
    let options = options.with_topics(message.topics);
    // Conditions may be about the decoded keys and values.
    let decoding = if filter.needs_whole_records() { Decoding::Wanted } else { decoding };
    let mut json = Vec::new();
    let mut reader = Reader {
        message,
        options,
        history,
        acquisitions: Acquisitions::of(message),
        selection: Selection {
            filter: Some(filter).filter(|filter| !filter.accepts_all()),
            contents: filter.contents(options),
            sieve: filter.sieve(),
            outside_of_record: ConditionSet::EMPTY,
            has_selected: false,
            waiting: Vec::new(),
        },
        found,
        batch: Batch::default(),
        in_batch: false,
        record: Record::default(),
        depth: 0,
        in_headers: false,
        faults: FaultSummary::default(),
        unsearched: Unsearched::if_incomplete(message),
        decoding,
        tallies: Vec::new(),
        json: JsonWriter::new(options, &mut json),
        internal: None,
        empty: EmptyRow::default(),
    };
    dissect::<dyn Visitor>(&message.layout, message.frame, &mut reader);
    if let Some(reason) = reader.unsearched.or(reader.selection.contents.and_then(|contents| contents.unsearched)) {
        filter.report(reason);
    }
    reader.faults
}

struct Reader<'r, 'm, 'p> {
    message: &'r Message<'m, 'p>,
    options: DecodeOptions<'p>,
    history: Option<&'r History>,
    acquisitions: Acquisitions,
    selection: Selection<'m, 'p>,
    found: &'r mut dyn FnMut(Found<'_>),
    /// The current batch; between batches, topic and partition of the next one.
    batch: Batch,
    in_batch: bool,
    /// The current record. The next one reuses its memory.
    record: Record,
    /// Number of open scopes in the record, including itself. 0 between records.
    depth: u32,
    in_headers: bool,
    faults: FaultSummary,
    unsearched: Option<Unsearched>,
    decoding: Decoding,
    /// Counters for the problems of the current record.
    tallies: Vec<&'p Tally>,
    /// Receives the fields of [`Reader::internal`].
    json: JsonWriter<'r, 'p>,
    internal: Option<Internal>,
    empty: EmptyRow,
}

/// The key or value of an internal topic that is being decoded.
#[derive(Clone, Copy)]
struct Internal {
    part: RecordPart,
    /// Faults of the record before it.
    faults: u64,
}

/// Evaluates the filter while the records are read.
struct Selection<'m, 'p> {
    filter: Option<RowFilter<'m>>,
    contents: Option<super::Contents<'m, 'p>>,
    sieve: Option<Sieve<'m>>,
    /// The conditions on contents that the header of the current batch meets.
    outside_of_record: ConditionSet,
    /// A record of the current batch was selected.
    has_selected: bool,
    /// The records that [wait for the end of their batch](RowFilter::waits_for_batches).
    waiting: Vec<Candidate>,
}

/// What the filter has found in a record, or in a batch without any.
struct Candidate {
    offset: Option<i64>,
    /// The conditions on contents that it meets, and where in its headers.
    contents: ConditionSet,
    headers: Option<Elements>,
    /// The conditions on text, and on the fields that only records have.
    met: ConditionSet,
}

impl Selection<'_, '_> {
    fn met(&mut self) -> ConditionSet {
        self.contents.as_mut().map_or(ConditionSet::EMPTY, |contents| *contents.met())
    }

    /// Forgets the conditions that were met so far, because they may be about another partition.
    fn start_batch(&mut self) {
        if let Some(contents) = &mut self.contents {
            *contents.met() = ConditionSet::EMPTY;
        }
        self.has_selected = false;
        self.waiting.clear();
    }

    /// Takes the conditions on contents that were met. The next record starts with those that are met `outside` of it.
    #[inline]
    fn take_candidate(&mut self, offset: Option<i64>, met: ConditionSet, outside: ConditionSet) -> Candidate {
        let contents =
            self.contents.as_mut().map_or(ConditionSet::EMPTY, |contents| std::mem::replace(contents.met(), outside));
        Candidate { offset, contents, headers: self.contents.as_mut().map(super::Contents::take_elements), met }
    }

    /// Keeps a record until the end of its batch, unless the filter can't tell it from the last one.
    fn postpone(&mut self, record: Candidate, needs_offsets: bool) {
        let has_headers = record.headers.as_ref().is_some_and(|headers| !headers.is_empty());
        let is_alike = |last: &Candidate| (last.contents, last.met) == (record.contents, record.met);
        if needs_offsets || has_headers || !self.waiting.last().is_some_and(is_alike) {
            self.waiting.push(record);
        }
    }

    /// `of_batch` are those conditions on the fields that only batches have which are met.
    #[inline]
    fn accepts(&self, batch: &Batch, of_batch: ConditionSet, candidate: &Candidate) -> bool {
        self.filter.is_none_or(|filter| {
            filter.accepts(&RowValues {
                topic: batch.topic.as_deref().map(str::as_bytes),
                topic_id: batch.topic_id,
                partition: batch.partition.map(Into::into),
                offset: candidate.offset,
                codec: batch.info.map(|info| info.codec().0.into()),
                producer: batch.producer_id,
                error: batch.history.error,
                contents: candidate.contents,
                met: candidate.met.union(of_batch),
                headers: candidate.headers.as_ref(),
            })
        })
    }
}

impl<'p> Reader<'_, '_, 'p> {
    /// Passes on the value of a field.
    fn field(&mut self, member: Member<'p>, value: Value<'_>) {
        let Member::Field(field) = member else { return };
        if self.depth > 0 {
            self.contents(field, value, self.depth);
        } else if self.in_batch {
            self.batch_field(field, value);
        } else {
            self.message_field(field, value);
        }
    }

    /// Which part of the current record a member is, if any.
    fn record_part(&self, member: Member<'_>) -> Option<RecordPart> {
        if self.depth > 0 { part_of(member) } else { None }
    }

    /// Where the decoded form of a key or value goes, if it is wanted.
    fn decoded(&mut self, part: Option<RecordPart>) -> Option<&mut Decoded> {
        let Record { key_decoded, value_decoded, .. } = &mut self.record;
        if self.decoding != Decoding::Wanted {
            return None;
        }
        let part = part?;
        Some(if part == RecordPart::Key { key_decoded } else { value_decoded })
    }

    /// Notes the schema id that a key or value without a format seems to start with, or the schema in it.
    #[inline]
    fn guess_schema(&mut self, part: impl Fn(&Self) -> Option<RecordPart>, bytes: Option<&[u8]>) {
        if let Some(bytes @ [0, ..]) = bytes
            && let Some(decoders) = self.options.decoders.filter(|decoders| !decoders.has_registry())
            && let Some((id, decoded)) = likely_id(bytes).zip(self.decoded(part(self)))
        {
            decoded.schema = Some(format!("{id}?"));
            self.tallies.push(decoders.likely_ids());
        } else if let Some(bytes) = bytes.filter(|bytes| self.decoding == Decoding::Wanted && may_be_envelope(bytes)) {
            self.read_envelope(part(self), bytes);
        }
    }

    /// Kafka Connect's JSON has its schema in it, so it needs no format.
    #[cold]
    fn read_envelope(&mut self, part: Option<RecordPart>, bytes: &[u8]) {
        if let Some(decoded) = self.decoded(part) {
            decoded.readable = json::readable_bytes(Format::Json, bytes);
        }
    }

    fn decode_with_schema(&mut self, part: Option<RecordPart>, value: &SchemaValue<'_, 'p>) {
        let Some(decoded) = self.decoded(part) else { return };
        let (json, problem) = json::schema_text(value);
        let remark = if problem.is_none() { value.remark() } else { None };
        *decoded = Decoded {
            value: json.map(DecodedValue::Json),
            readable: json::readable_value(value),
            is_partial: problem.is_some(),
            schema: value.schema_name(),
            note: problem.as_ref().map(ToString::to_string).or_else(|| remark.map(|remark| remark.to_string())),
        };
        self.tallies.extend(problem.map(|problem| problem.tally()));
        self.tallies.extend(self.options.decoders.zip(remark).map(|(decoders, remark)| decoders.remarks(remark)));
    }

    /// Starts to write a payload as JSON, if it is the key or value of a record, or else a scope in one.
    fn enter_internal(&mut self, scope: Scope<'p>, start: u32) {
        if self.internal.is_some() {
            self.json.enter(scope, start);
        } else if let Scope::Payload(member, plan) = scope
            && let Some(part) = self.record_part(member)
            && self.decoding == Decoding::Wanted
            && self.record.control.is_none()
        {
            self.internal = Some(Internal { part, faults: self.record.faults });
            self.json.enter(Scope::Body(plan), start);
        }
    }

    fn leave_internal(&mut self, scope: Scope<'p>, end: u32) {
        let Some(Internal { part, faults }) = self.internal else { return };
        let (Scope::Payload(_, plan), 2) = (scope, self.depth) else { return self.json.leave(scope, end) };
        self.json.leave(Scope::Body(plan), end);
        let (value, is_partial) = (self.json.take_body().map(DecodedValue::Json), self.record.faults > faults);
        (self.internal, self.record.is_internal) = (None, true);
        if let Some(decoded) = self.decoded(Some(part)) {
            let note = is_partial.then(|| format!("not a valid {}", plan.name));
            *decoded = Decoded { value, readable: None, is_partial, schema: Some(plan.name.to_string()), note };
        }
    }

    /// Starts a record. Its key and value are still those of the last one.
    #[inline]
    fn start_record(&mut self, offset: i64, timestamp: i64) {
        let Batch { info, base_offset, records, .. } = self.batch;
        let record = &mut self.record;
        let head = RecordHead { offset, timestamp, captured: self.message.time };
        record.offset = head.log_offset(self.message.side(), info, base_offset, records);
        record.control = info.filter(|info| info.is_control()).map(|_| -1);
        record.delivery = self.acquisitions.delivery(self.batch.start, offset);
        (record.timestamp, record.faults, record.is_internal) = (timestamp, 0, false);
        (record.key_decoded, record.value_decoded) = Default::default();
        record.headers.clear();
        record.headers_decoded.clear();
        self.tallies.clear();
    }

    #[inline]
    fn end_record(&mut self) {
        let of_batch = text::OfBatch { catalog: self.options.catalog, history: self.history, batch: &self.batch };
        let searchable = || text::searchable(&of_batch, &self.record);
        let words = self.selection.filter.map_or(ConditionSet::EMPTY, |filter| filter.words_in(searchable));
        if self.selects(words) {
            self.pass_on_record();
        }
    }

    /// Counts the current record, and decides on it. `words` are the conditions on text that it meets.
    #[inline]
    fn selects(&mut self, words: ConditionSet) -> bool {
        self.batch.records += 1;
        let Some(filter) = &self.selection.filter else { return true };
        let (bits, waits_for_batch) = (filter.bits(), filter.waits_for_batches());
        let met = words.union(self.met_by_row(bits.only_of_record));
        let record = self.selection.take_candidate(self.record.offset, met, self.selection.outside_of_record);
        if waits_for_batch {
            self.selection.postpone(record, bits.needs_offsets());
            return false;
        }
        self.selection.accepts(&self.batch, self.met_by_row(bits.only_of_batch), &record)
    }

    /// Whether the batch that has just ended is selected.
    fn selects_batch(&mut self) -> bool {
        let Some(filter) = self.selection.filter else { return true };
        let of_batch = self.met_by_row(filter.bits().only_of_batch);
        let selection = &mut self.selection;
        let whole = selection.take_candidate(self.batch.base_offset, ConditionSet::EMPTY, ConditionSet::EMPTY);
        if self.batch.records == 0 {
            return selection.accepts(&self.batch, of_batch, &whole);
        }
        selection.has_selected
            || selection.waiting.iter().any(|record| selection.accepts(&self.batch, of_batch, record))
    }

    /// Those of some conditions that the current batch and record meet.
    #[inline]
    fn met_by_row(&self, conditions: ConditionSet) -> ConditionSet {
        if conditions.is_empty() {
            return conditions;
        }
        let row = RowData { batch: &self.batch, record: &self.record, ..self.empty.of(self.message, self.history) };
        self.selection.filter.map_or(ConditionSet::EMPTY, |filter| filter.met_by(conditions, &row))
    }

    #[inline]
    fn pass_on_record(&mut self) {
        self.selection.has_selected = true;
        (self.found)(Found::Record(&self.batch, &self.record, &self.tallies));
    }

    /// Key or value of a record or header.
    fn contents(&mut self, field: &Field, value: Value<'_>, depth: u32) {
        let record = &mut self.record;
        let contents = match value {
            Value::Bytes(bytes) => Contents::new(bytes),
            Value::Withheld(length) => Contents::Text(Withheld(length as usize).to_string()),
            _ => Contents::Null,
        };
        if let (Value::Bytes(Some(key)), "Key", 1) = (value, &*field.name, depth)
            && self.batch.info.is_some_and(BatchInfo::is_control)
        {
            record.control = wire::read(key, control_key);
        }
        match (&*field.name, depth) {
            ("Key", 1) => record.key = contents,
            ("Value", 1) => record.value = contents,
            ("Key", 3) if self.in_headers => {
                let key = match contents {
                    Contents::Text(text) => text,
                    Contents::Bytes(bytes) => String::from_utf8_lossy(&bytes).into(),
                    Contents::Null => String::new(),
                };
                record.headers.push(Header { key, value: Contents::Null });
            }
            ("Value", 3) if self.in_headers => {
                if let Some(header) = record.headers.last_mut() {
                    header.value = contents;
                }
            }
            _ => {}
        }
    }

    fn batch_field(&mut self, field: &Field, value: Value<'_>) {
        let Value::Int(number) = value else { return };
        match &*field.name {
            // Including offset and length.
            "BatchLength" | "MessageSize" if self.batch.size == 0 => {
                self.batch.size = number.cast_unsigned().saturating_add(12);
            }
            "ProducerId" => self.batch.producer_id = Some(number).filter(|id| *id >= 0),
            "ProducerEpoch" => self.batch.producer_epoch = Some(number).filter(|epoch| *epoch >= 0),
            "BaseSequence" => self.batch.base_sequence = Some(number).filter(|sequence| *sequence >= 0),
            _ => {}
        }
    }

    /// A field outside of batches.
    fn message_field(&mut self, field: &Field, value: Value<'_>) {
        match (field.meaning, value) {
            (Some(Meaning::TopicId), Value::Uuid(id)) => {
                let topic = self.message.topics.topic(id);
                self.batch.has_inferred_topic = topic.as_ref().is_some_and(|topic| topic.is_inferred);
                self.batch.topic = Some(topic.map_or_else(|| uuid_text(id).into(), |topic| topic.name));
                self.batch.topic_id = Some(id);
            }
            (Some(Meaning::Topic), Value::String(Some(name))) => {
                self.batch.topic = Some(String::from_utf8_lossy(name).into());
            }
            (Some(Meaning::Partition), Value::Int(number)) => self.batch.partition = i32::try_from(number).ok(),
            _ => {}
        }
    }
}

impl<'p> Visitor<'p> for Reader<'_, '_, 'p> {
    fn enter(&mut self, scope: Scope<'p>, start: u32) {
        self.selection.contents.iter_mut().for_each(|contents| contents.enter(scope, start));
        if let Scope::Batch(_, _, Nesting::TopLevel) = scope {
            self.in_batch = true;
            let topic = self.batch.topic.take();
            let Batch { topic_id, has_inferred_topic, partition, .. } = self.batch;
            let history = self.history.and_then(|history| history.batch(start)).copied().unwrap_or_default();
            let base_offset = history.offset;
            self.batch = Batch {
                topic,
                topic_id,
                has_inferred_topic,
                partition,
                start,
                base_offset,
                history,
                ..Batch::default()
            };
            self.selection.start_batch();
        }
        if self.depth > 0 {
            self.enter_internal(scope, start);
            self.depth += 1;
            if self.depth == 2 {
                self.in_headers = matches!(scope, Scope::Array(..));
            }
        }
    }

    fn leave(&mut self, scope: Scope<'p>, end: u32) {
        self.selection.contents.iter_mut().for_each(|contents| contents.leave(scope, end));
        if self.depth > 0 {
            self.leave_internal(scope, end);
            self.depth -= 1;
            if self.depth == 0 {
                self.end_record();
            }
        }
        if let Scope::Batch(_, _, Nesting::TopLevel) = scope {
            if self.selects_batch() {
                (self.found)(Found::Batch(&self.batch));
            }
            self.in_batch = false;
        }
    }

    fn batch(&mut self, info: BatchInfo) {
        // The messages in a compressed one have headers of their own.
        let info = self.batch.info.get_or_insert(info);
        if self.message.side() == Side::Response {
            self.batch.base_offset = Some(info.base_offset);
        }
    }

    fn uncompressed_size(&mut self, size: u32) {
        // A payload may be compressed too, inside or outside of records.
        if self.in_batch && self.depth == 0 {
            self.batch.inflated_size = Some(size);
        }
    }

    fn record(&mut self, offset: i64, timestamp: i64) {
        self.selection.outside_of_record = self.selection.met();
        self.start_record(offset, timestamp);
        if let Some(contents) = &mut self.selection.contents {
            contents.start_record(RecordHead { offset, timestamp, captured: self.message.time }, self.record.offset);
        }
        (self.record.key, self.record.value) = Default::default();
        self.depth = 1;
    }

    fn takes_plain_records(&self) -> bool {
        self.selection.contents.as_ref().is_none_or(Visitor::takes_plain_records)
    }

    fn plain_record(&mut self, record: &PlainRecord<'_>) {
        self.schema_record(record, &[None, None]);
    }

    #[inline]
    fn schema_record(&mut self, record: &PlainRecord<'_>, parts: &[Option<SchemaValue<'_, 'p>>; 2]) {
        self.start_record(record.offset, record.timestamp);
        if let Some(contents) = &mut self.selection.contents {
            self.selection.outside_of_record = *contents.met();
            contents.schema_record(record, parts);
        }
        // Unless the filter needs all of it, a record is only copied and decoded if it is selected.
        let of_batch = text::OfBatch { catalog: self.options.catalog, history: self.history, batch: &self.batch };
        let is_decided = match (&mut self.selection.sieve, parts) {
            (Some(sieve), [None, None]) => sieve.rules_out(&of_batch, &self.record, record),
            _ => !self.selection.filter.is_some_and(|filter| filter.needs_whole_records()),
        };
        if is_decided && !self.selects(ConditionSet::EMPTY) {
            return;
        }
        let [key, value] = parts;
        self.record.key.set(record.key);
        self.record.value.set(record.value);
        let header = |(key, value)| Header { key: String::from_utf8_lossy(key).into(), value: Contents::new(value) };
        self.record.headers.extend(record.headers().map(header));
        for (part, bytes, with_schema) in [(RecordPart::Key, record.key, key), (RecordPart::Value, record.value, value)]
        {
            match with_schema {
                Some(value) => self.decode_with_schema(Some(part), value),
                None => self.guess_schema(|_| Some(part), bytes),
            }
        }
        if is_decided { self.pass_on_record() } else { self.end_record() }
    }

    fn value(&mut self, member: Member<'p>, value: Value<'_>, span: Span) {
        self.selection.contents.iter_mut().for_each(|contents| contents.value(member, value, span));
        if self.internal.is_some() {
            return self.json.value(member, value, span);
        }
        self.field(member, value);
        if let Value::Bytes(bytes) = value {
            self.guess_schema(|reader| reader.record_part(member), bytes);
        }
    }

    fn content(&mut self, member: Member<'p>, bytes: &[u8], format: Format, span: Span) {
        self.selection.contents.iter_mut().for_each(|contents| contents.content(member, bytes, format, span));
        self.field(member, Value::Bytes(Some(bytes)));
        let decode = || {
            let dissect::Decoded { value, note } = format.decode(bytes);
            Decoded { value, note, readable: json::readable_bytes(format, bytes), ..Decoded::default() }
        };
        if let Some(decoded) = self.decoded(self.record_part(member)) {
            *decoded = decode();
        } else if self.decoding == Decoding::Wanted {
            self.record.headers_decoded.push((self.record.headers.len().saturating_sub(1), decode()));
        }
    }

    fn masked_value(&mut self, member: Member<'p>, value: &MaskedValue<'_>, span: Span) {
        value.report(self, member, span);
        if let Some(decoded) = self.decoded(Some(RecordPart::Value)) {
            decoded.note = Some(MaskedValue::NOTE.to_owned());
        }
    }

    fn schema_value(&mut self, member: Member<'p>, value: &SchemaValue<'_, 'p>) {
        self.selection.contents.iter_mut().for_each(|contents| contents.schema_value(member, value));
        self.field(member, Value::Bytes(Some(value.bytes)));
        self.decode_with_schema(self.record_part(member), value);
    }

    fn payload(&mut self, member: Member<'p>, plain: Value<'_>) {
        self.selection.contents.iter_mut().for_each(|contents| contents.payload(member, plain));
        if let (Member::Field(field), 2) = (member, self.depth) {
            self.contents(field, plain, 1);
        } else if self.internal.is_some() {
            self.json.payload(member, plain);
        }
    }

    fn part(&mut self, part: Part<'_>, span: Span) {
        if self.internal.is_some() {
            self.json.part(part, span);
        }
    }

    fn withheld(&mut self, part: Part<'static>, span: Span) {
        if self.internal.is_some() {
            self.json.withheld(part, span);
        }
    }

    fn options(&self) -> Option<DecodeOptions<'p>> {
        Some(self.options)
    }

    // Each damaged record is marked.
    fn takes_follow_up_faults(&self) -> bool {
        true
    }

    fn fault(&mut self, fault: &Fault) {
        let found = FaultSummary::of(std::slice::from_ref(fault));
        self.faults.faulty |= found.faulty;
        self.faults.limited |= found.limited;
        self.unsearched = self.unsearched.or(Unsearched::after(fault.kind));
        if matches!(fault.kind, FaultKind::Truncated { .. }) {
            return;
        }
        self.batch.faults += u64::from(self.in_batch);
        self.record.faults += u64::from(self.depth > 0);
    }
}
