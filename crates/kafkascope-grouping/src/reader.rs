//! Reads the values of a message's dimensions, on any thread.

mod fields;
mod listing;
mod records;

use std::sync::Arc;

use kafkascope_pipeline::{LARGE, Part, Renderer, Rows};
use kafkascope_protocol::dissect::{
    BatchInfo, DecodeOptions, Fault, FaultSummary, Format, Interest, Member, Nesting, PlainRecord, SchemaValue, Scope,
    Span, TopicId, Value, Visitor, dissect,
};
use kafkascope_protocol::protocol::{self, Plan, Side};
use kafkascope_query::filter::datum::Receiver;
use kafkascope_query::filter::{Field, record, scope_key};
use kafkascope_traffic::conversation::{ConnectionEvent, ConnectionEventKind, Event, Message};

pub(super) use self::listing::list;
use self::records::{OpenBatch, Selected};
use super::dimension::{Dimension, Grouping, Level, Origin};
use super::key::Atom;
use super::nest::Nest;
use super::part::{GroupingPart, Head, Item, Record};

/// Entries of a message wait for its end, where there may be more values, unless there are more than this.
const MAX_WAITING: usize = 1 << 18;

#[derive(Debug)]
pub struct GroupingRenderer<'g, 'p> {
    grouping: &'g Grouping,
    decoding: DecodeOptions<'p>,
    counts_forwarded: bool,
    nest: Nest,
}

impl<'g, 'p> GroupingRenderer<'g, 'p> {
    pub(super) fn new(grouping: &'g Grouping, decoding: DecodeOptions<'p>, counts_forwarded: bool) -> Self {
        Self { grouping, decoding, counts_forwarded, nest: Nest::default() }
    }
}

type Flush<'f> = &'f mut dyn FnMut(&mut GroupingPart);

impl<'p> Renderer<'p> for GroupingRenderer<'_, 'p> {
    type Part = GroupingPart;

    fn message(&mut self, message: &Message<'_, 'p>, part: &mut GroupingPart, flush: Flush<'_>) -> FaultSummary {
        self.rows(message, Rows { is_match: true, ..Rows::default() }, part, flush)
    }

    fn rows(
        &mut self,
        message: &Message<'_, 'p>,
        rows: Rows<'_>,
        part: &mut GroupingPart,
        flush: Flush<'_>,
    ) -> FaultSummary {
        if message.is_forwarded() && !self.counts_forwarded {
            return FaultSummary::default();
        }
        let (grouping, is_request) = (self.grouping, message.side() == Side::Request);
        let head = Head {
            index: message.index,
            connection: message.connection.0,
            request: message.request.map_or(0, |request| request.request),
            size: message.size(),
            delay: message.request.and_then(|request| request.delay()).filter(|delay| *delay >= 0),
            is_request,
        };
        part.push(Item::Message(head), []);
        let has_records = message.layout.body.is_some_and(Plan::has_records);
        let may_count = match grouping.level {
            Level::Messages => rows.is_match,
            Level::Batches => rows.is_match || rows.filter.may_accept(),
            Level::Records => has_records && rows.filter.may_accept(),
        };
        if !(may_count || is_request && grouping.has(|it| it.inherits.is_some())) {
            return FaultSummary::default();
        }
        let selects = !rows.filter.accepts_all();
        let selected = (selects && has_records && rows.filter.bits().selects_records())
            .then(|| Selected::read(message, self.decoding, rows));
        let reads_records =
            may_count && (grouping.reads_records || selected.is_some() || grouping.has(|it| it.field == Field::Fault));
        let options = DecodeOptions { internal_only: !reads_records, ..self.decoding.with_topics(message.topics) };
        let mut reader = Reader::new(grouping, (message, rows), options, &mut self.nest, (part, flush));
        reader.selected = selected;
        reader.envelope(reader.dimensions());
        dissect::<dyn Visitor>(&message.layout, message.frame, &mut reader);
        reader.finish();
        if may_count { reader.faults } else { FaultSummary::default() }
    }

    fn event(&mut self, event: &Event, part: &mut GroupingPart) {
        match *event {
            Event::Unanswered(request, ..) => part.push(Item::Unanswered(request), []),
            Event::Connection(ConnectionEvent {
                connection: Some(id),
                kind: ConnectionEventKind::Closed { .. },
                ..
            }) => {
                part.push(Item::Closed(id.0), []);
            }
            Event::Connection(_) => {}
        }
    }
}

impl Dimension {
    /// Whether a [`PlainRecord`] may not do.
    fn needs_fields_of_records(&self) -> bool {
        matches!(&self.field, Field::Path(path) if path.keys.iter().any(|key| ["headers", "attributes"].contains(&&**key)))
    }
}

struct Reader<'r, 'p> {
    grouping: &'r Grouping,
    message: &'r Message<'r, 'p>,
    rows: Rows<'r>,
    options: DecodeOptions<'p>,
    nest: &'r mut Nest,
    out: (&'r mut GroupingPart, Flush<'r>),
    interest: Interest,
    /// The filter may reject some partitions of the message.
    selects: bool,
    selected: Option<Selected>,
    takes_plain_records: bool,
    /// Keys of the enclosing fields, as in JSON output.
    keys: Vec<&'p str>,
    in_header: bool,
    /// Number of open payloads, and the latest array.
    payloads: u32,
    array: Option<&'p protocol::Field>,
    /// Only if it `selects`. Each has the depth of its node.
    topic: Option<(usize, Arc<str>, Option<TopicId>)>,
    partition: Option<(usize, i64)>,
    software: Vec<u8>,
    /// Of a request for a coordinator: the type of its keys and, before version 4, the key that precedes it.
    lookup: (i64, Vec<u8>),
    batch: Option<OpenBatch>,
    record: Option<Record>,
    /// The dimension with the name of the record's current header.
    header: Option<usize>,
    /// As the headers of batches count them.
    records: u64,
    decoded_records: u32,
    faults: FaultSummary,
}

impl<'r, 'p> Reader<'r, 'p> {
    fn new(
        grouping: &'r Grouping,
        (message, rows): (&'r Message<'r, 'p>, Rows<'r>),
        options: DecodeOptions<'p>,
        nest: &'r mut Nest,
        out: (&'r mut GroupingPart, Flush<'r>),
    ) -> Self {
        let (selects, has_records) = (!rows.filter.accepts_all(), message.layout.body.is_some_and(Plan::has_records));
        let reads_fields = grouping.lists || grouping.has(|it| matches!(it.origin, Origin::Body | Origin::Inside));
        nest.start();
        Self {
            grouping,
            message,
            rows,
            options,
            nest,
            out,
            interest: if has_records || selects || reads_fields { Interest::All } else { Interest::Errors },
            selects,
            selected: None,
            takes_plain_records: !grouping.lists && !grouping.has(Dimension::needs_fields_of_records),
            keys: Vec::new(),
            in_header: false,
            payloads: 0,
            array: None,
            topic: None,
            partition: None,
            software: Vec::new(),
            lookup: Default::default(),
            batch: None,
            record: None,
            header: None,
            records: 0,
            decoded_records: 0,
            faults: FaultSummary::default(),
        }
    }

    fn dimensions(&self) -> impl Iterator<Item = (usize, &'r Dimension)> + use<'r> {
        self.grouping.dimensions.iter().enumerate()
    }

    /// Gives the current node a value, if the field is a dimension.
    fn set(&mut self, field: &Field, atom: Atom<'_>) {
        match self.dimensions().find(|(_, it)| it.field == *field) {
            Some((number, Dimension { inherits: Some(_), .. })) => self.nest.set_inherited(number, atom),
            Some((number, _)) => self.nest.set(number, atom),
            None => {}
        }
    }

    fn leave_node(&mut self) {
        if self.selects {
            self.select_place();
            let depth = self.nest.depth();
            self.topic.take_if(|(own, ..)| *own == depth);
            self.partition.take_if(|(own, _)| *own == depth);
        }
        self.nest.leave();
        if self.nest.waiting() > MAX_WAITING {
            self.drain();
        }
    }

    /// Asks the filter about the current node, if it is a topic or partition.
    fn select_place(&mut self) {
        let Some((depth, name, id)) = &self.topic else { return };
        if self.partition.map_or(*depth, |(depth, _)| depth) == self.nest.depth() {
            let Rows { is_match, filter, .. } = self.rows;
            let is_selected = self.selected.is_none()
                && (is_match || !filter.bits().selects_records())
                && filter.accepts_partition(Some(name.as_bytes()), *id, self.partition.map(|(_, number)| number));
            self.nest.change(|node| node.is_selected = Some(is_selected));
        }
    }

    fn drain(&mut self) {
        let ((part, flush), is_match) = (&mut self.out, self.rows.is_match);
        self.nest.drain(|entry, values| {
            let is_unit = match self.grouping.level {
                Level::Messages => is_match,
                Level::Batches => true,
                Level::Records => entry.load.record.is_some(),
            };
            if is_unit && entry.is_selected.unwrap_or(is_match) {
                part.push(Item::Entry(entry.load), values.take(self.grouping.dimensions.len()));
                if part.size() >= LARGE {
                    flush(part);
                }
            }
        });
    }

    fn finish(&mut self) {
        let key = std::mem::take(&mut self.lookup.1);
        self.coordinator_key(&key);
        self.set(&Field::Fault, Atom::Flag(self.faults.faulty));
        if self.records > 0 {
            self.set(&Field::Records, Atom::Int(self.records.cast_signed()));
        }
        // A response that only matches by its request has no topic to be counted for.
        self.nest.finish(self.grouping.level == Level::Messages);
        self.drain();
        if let Some(values) = self.nest.inherited().filter(|_| self.message.side() == Side::Request) {
            self.out.0.push(Item::Inherited, values.take(self.grouping.dimensions.len()));
        }
    }

    /// Records of internal topics are decoded even if no others are.
    fn is_skipping(&self) -> bool {
        self.in_header || self.batch.is_some() && self.options.internal_only
    }
}

fn is_node(scope: &Scope<'_>) -> bool {
    matches!(scope, Scope::Struct(Member::Element(..), _) | Scope::Batch(_, _, Nesting::TopLevel) | Scope::LegacyRecord)
}

impl<'p> Visitor<'p> for Reader<'_, 'p> {
    fn enter(&mut self, scope: Scope<'p>, start: u32) {
        if is_node(&scope) {
            self.nest.enter();
        }
        self.keys.extend(scope_key(&scope));
        match scope {
            Scope::Header(..) => self.in_header = true,
            Scope::Payload(..) => self.payloads += 1,
            Scope::Batch(_, _, Nesting::TopLevel) => self.enter_batch(start),
            Scope::Array(member, element, count) => {
                self.array = member.field();
                // An array of structs stands for its length.
                if let Some(count) =
                    count.filter(|_| matches!(element.ty, protocol::Type::Struct(_)) && !self.is_skipping())
                {
                    self.path(None, member, Value::Int(count.into()));
                } else if count.is_none() && self.grouping.lists && !self.is_skipping() {
                    self.path(None, member, Value::NullStruct);
                }
            }
            _ => {}
        }
    }

    fn leave(&mut self, scope: Scope<'p>, _: u32) {
        match scope {
            Scope::Header(..) => self.in_header = false,
            Scope::Payload(..) => self.payloads = self.payloads.saturating_sub(1),
            Scope::Batch(_, _, Nesting::TopLevel) => self.leave_batch(),
            _ if self.record.is_some() && record::is_record(&scope, &self.keys) => self.end_record(),
            _ => {}
        }
        if scope_key(&scope).is_some() {
            self.keys.pop();
        }
        if is_node(&scope) {
            self.leave_node();
        }
    }

    fn interest(&self) -> Interest {
        self.interest
    }

    fn value(&mut self, member: Member<'p>, value: Value<'_>, _: Span) {
        match (member, value) {
            _ if self.is_skipping() => {}
            (_, Value::Records(records)) => {
                for (_, batch) in BatchInfo::batches(records.unwrap_or_default()) {
                    self.nest.enter();
                    self.count_batch(batch);
                    self.leave_node();
                }
            }
            (Member::Element(..), _) => {
                self.nest.enter();
                self.field(member, value);
                self.leave_node();
            }
            _ => {
                self.contents(member, value);
                self.field(member, value);
            }
        }
    }

    fn content(&mut self, member: Member<'p>, bytes: &[u8], format: Format, span: Span) {
        self.formatted(member, bytes, format);
        self.value(member, Value::Bytes(Some(bytes)), span);
    }

    fn schema_value(&mut self, member: Member<'p>, value: &SchemaValue<'_, 'p>) {
        if let Some(part) = self.record_part(member) {
            self.with_schema(part, value);
        }
        self.contents(member, Value::Bytes(Some(value.bytes)));
    }

    fn payload(&mut self, member: Member<'p>, plain: Value<'_>) {
        self.contents(member, plain);
        if self.grouping.lists && !self.is_skipping() {
            self.path(None, member, plain);
        }
    }

    fn record(&mut self, offset: i64, timestamp: i64) {
        self.start_record(offset, timestamp);
        if self.grouping.lists && self.record.is_some() {
            self.list_record(offset, timestamp);
        }
    }

    fn takes_plain_records(&self) -> bool {
        self.takes_plain_records
    }

    fn plain_record(&mut self, record: &PlainRecord<'_>) {
        self.whole_record(record, &[None, None]);
    }

    fn schema_record(&mut self, record: &PlainRecord<'_>, parts: &[Option<SchemaValue<'_, 'p>>; 2]) {
        self.whole_record(record, parts);
    }

    fn options(&self) -> Option<DecodeOptions<'p>> {
        Some(self.options)
    }

    fn fault(&mut self, fault: &Fault) {
        let found = FaultSummary::of(std::slice::from_ref(fault));
        self.faults.faulty |= found.faulty;
        self.faults.limited |= found.limited;
    }
}
