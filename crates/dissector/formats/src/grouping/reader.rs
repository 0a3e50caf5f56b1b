//! Reads the values of a message's dimensions, on any thread.

mod envelope;
mod fields;
mod listing;
mod records;
mod rows;

use std::borrow::Cow;
use std::sync::Arc;

use kafkascope_pipeline::{LARGE, Part, Renderer, Rows};
use kafkascope_protocol::dissect::{
    BatchInfo, DecodeOptions, Fault, FaultSummary, Format, Interest, MaskedValue, Member, Nesting, PlainRecord,
    SchemaValue, Scope, Span, TopicId, Value, Visitor, dissect,
};
use kafkascope_protocol::protocol::{self, Plan, Side};
use kafkascope_protocol::repair::Repairer;
use kafkascope_protocol::select::ResourceReader;
use kafkascope_query::exchange::LinkReader;
use kafkascope_query::fetch_groups::PartitionGroups;
use kafkascope_query::filter::datum::{Receiver, Target};
use kafkascope_query::filter::{Cursor, Field};
use kafkascope_query::history::Role;
use kafkascope_traffic::conversation::{ConnectionEvent, ConnectionEventKind, Event, Message};

pub(super) use self::listing::list;
use self::records::{Counted, OpenBatch, Selected};
use self::rows::RowValues;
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
    repairer: Repairer,
    /// Set if messages have to be joined to exchanges.
    links: Option<LinkReader<'p>>,
}

impl<'g, 'p> GroupingRenderer<'g, 'p> {
    pub(super) fn new(grouping: &'g Grouping, decoding: DecodeOptions<'p>, counts_forwarded: bool) -> Self {
        let links = grouping.has_origin(Origin::Exchange).then(|| LinkReader::new(true));
        Self { grouping, decoding, counts_forwarded, nest: Nest::default(), repairer: Repairer::default(), links }
    }

    fn add_entries(
        &mut self,
        message: &Message<'_, 'p>,
        rows: Rows<'_>,
        part: &mut GroupingPart,
        flush: Flush<'_>,
    ) -> FaultSummary {
        if message.is_forwarded() && !self.counts_forwarded {
            return FaultSummary::default();
        }
        let grouping = self.grouping;
        let is_request = message.side() == Side::Request;
        let head = Head {
            index: message.index,
            connection: message.connection.0,
            request: message.request.map_or(0, |request| request.request),
            size: message.wire_size(),
            latency: message.latency(),
            delay: message.request.and_then(|request| request.delay()).filter(|delay| *delay >= 0),
            is_request,
            role: Role::of(message),
            lacks_records: message.lacks_records(),
        };
        part.push(Item::Message(head), []);
        let has_records = message.layout.body.is_some_and(Plan::has_records);
        let may_count = match grouping.level {
            Level::Messages => rows.is_match,
            Level::Batches => rows.is_match || rows.filter.may_accept(),
            Level::Records => has_records && rows.filter.may_accept(),
        };
        if !(may_count || is_request && grouping.has(|dimension| dimension.inherits.is_some())) {
            return FaultSummary::default();
        }
        let selects = !rows.filter.accepts_all();
        let selected = (selects && has_records && rows.filter.bits().selects_records())
            .then(|| Selected::read(message, self.decoding, rows));
        let reads_records = may_count
            && (grouping.reads_records
                || selected.is_some()
                || grouping.has(|dimension| dimension.field == Field::Fault));
        let options = DecodeOptions { internal_only: !reads_records, ..self.decoding.with_topics(message.topics) };
        let mut reader = Reader::new(grouping, (message, rows), options, &mut self.nest, (part, flush));
        reader.selected = selected;
        if may_count && grouping.has_origin(Origin::Row) {
            reader.row_values = Some(RowValues::read(grouping, message, rows.history, self.decoding));
        }
        let mut reader = reader.read_trusted(&mut self.repairer, Reader::group_envelope);
        reader.finish();
        if may_count { reader.faults } else { FaultSummary::default() }
    }
}

type Flush<'f> = &'f mut dyn FnMut(&mut GroupingPart);

impl<'p> Renderer<'p> for GroupingRenderer<'_, 'p> {
    type Part = GroupingPart;

    const SEARCHES_REPAIRS: bool = true;

    fn message(
        &mut self,
        message: &Message<'_, 'p>,
        rows: Rows<'_>,
        part: &mut GroupingPart,
        flush: Flush<'_>,
    ) -> FaultSummary {
        let faults = self.add_entries(message, rows, part, flush);
        if let Some(links) = &mut self.links {
            part.push_link(links.read(message));
        }
        faults
    }

    fn event(&mut self, event: &Event, part: &mut GroupingPart) {
        match *event {
            Event::Unanswered(request, reason, time) => part.push(Item::Unanswered(request, reason, time), []),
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

struct OpenTopic {
    /// The depth of the topic's node in the [`Nest`].
    depth: usize,
    name: Arc<str>,
    id: Option<TopicId>,
}

#[derive(Clone, Copy)]
struct OpenPartition {
    /// The depth of the partition's node in the [`Nest`].
    depth: usize,
    number: i64,
}

/// Puts the values of one message into a [`Nest`] while the message is decoded.
struct Reader<'r, 'p> {
    grouping: &'r Grouping,
    message: &'r Message<'r, 'p>,
    rows: Rows<'r>,
    options: DecodeOptions<'p>,
    nest: &'r mut Nest,
    part: &'r mut GroupingPart,
    flush: Flush<'r>,
    interest: Interest,
    /// The filter may reject some partitions of the message.
    selects: bool,
    selected: Option<Selected>,
    row_values: Option<RowValues>,
    /// The targets of the grouping that the message can have.
    targets: Cow<'r, [Target]>,
    takes_plain_records: bool,
    cursor: Cursor<'p>,
    /// The number of open payloads.
    payloads: u32,
    /// The current topic, which is only kept if the filter `selects`.
    topic: Option<OpenTopic>,
    partition: Option<OpenPartition>,
    /// The name of the client library, until its version follows.
    software: Vec<u8>,
    resources: ResourceReader,
    /// Set if the partitions of a fetch differ in their groups.
    partition_groups: Option<PartitionGroups<'r>>,
    counted: Counted,
    batch: Option<OpenBatch>,
    record: Option<Record>,
    /// The dimension with the name of the record's current header.
    header: Option<usize>,
    /// The number of records, as the headers of batches count them.
    records: u64,
    decoded_records: u32,
    faults: FaultSummary,
    /// Entries of the message were passed on, so it can't be read again.
    has_drained: bool,
}

impl<'r, 'p> Reader<'r, 'p> {
    fn new(
        grouping: &'r Grouping,
        (message, rows): (&'r Message<'r, 'p>, Rows<'r>),
        options: DecodeOptions<'p>,
        nest: &'r mut Nest,
        (part, flush): (&'r mut GroupingPart, Flush<'r>),
    ) -> Self {
        let selects = !rows.filter.accepts_all();
        let has_records = message.layout.body.is_some_and(Plan::has_records);
        let reads_fields =
            grouping.lists || grouping.has(|dimension| matches!(dimension.origin, Origin::Body | Origin::Inside));
        let is_in_message = |target: &Target| message.layout.body.is_none_or(|body| target.is_in(body));
        let mut targets = Cow::Borrowed(grouping.targets.as_slice());
        if !targets.iter().all(is_in_message) {
            targets.to_mut().retain(is_in_message);
        }
        nest.start();
        Self {
            grouping,
            message,
            rows,
            options,
            nest,
            part,
            flush,
            interest: if has_records || selects || reads_fields { Interest::All } else { Interest::Errors },
            selects,
            selected: None,
            row_values: None,
            targets,
            takes_plain_records: !grouping.lists && !grouping.has(Dimension::needs_fields_of_records),
            cursor: Cursor::default(),
            payloads: 0,
            topic: None,
            partition: None,
            software: Vec::new(),
            resources: ResourceReader::default(),
            partition_groups: None,
            counted: if has_records { Counted::of(message, grouping, &rows.filter) } else { Counted::All },
            batch: None,
            record: None,
            header: None,
            records: 0,
            decoded_records: 0,
            faults: FaultSummary::default(),
            has_drained: false,
        }
    }

    /// Reads the envelope and the body. If a mistake has shifted values, it starts over and stops before them.
    fn read_trusted(mut self, repairer: &mut Repairer, read_envelope: impl Fn(&mut Self)) -> Self {
        let message = self.message;
        let read_envelope = |reader: &mut Self| {
            read_envelope(reader);
            if reader.grouping.shows_groups() {
                reader.start_fetch();
            }
        };
        read_envelope(&mut self);
        dissect::<dyn Visitor>(&message.layout, message.frame, &mut self);
        if !self.faults.faulty || self.has_drained {
            return self;
        }
        let diagnosis = repairer.diagnose(self.options, &message.layout, message.frame);
        let Some(trusted) = diagnosis.and_then(|diagnosis| message.before_misread(&diagnosis)) else { return self };

        let Self { grouping, rows, options, nest, part, flush, selected, row_values, faults, .. } = self;
        let mut reader =
            Self { selected, row_values, faults, ..Self::new(grouping, (message, rows), options, nest, (part, flush)) };
        read_envelope(&mut reader);
        dissect::<dyn Visitor>(&trusted.layout, trusted.frame, &mut reader);
        reader
    }

    fn dimensions(&self) -> impl Iterator<Item = (usize, &'r Dimension)> + use<'r> {
        self.grouping.dimensions.iter().enumerate()
    }

    /// Gives the current node a value, if the field is a dimension.
    fn set(&mut self, field: &Field, atom: Atom<'_>) {
        match self.dimensions().find(|(_, dimension)| dimension.field == *field) {
            Some((number, Dimension { inherits: Some(_), .. })) => self.nest.set_inherited(number, atom),
            Some((number, _)) => self.nest.set(number, atom),
            None => {}
        }
    }

    fn leave_node(&mut self) {
        if self.selects {
            self.select_place();
            let depth = self.nest.depth();
            self.topic.take_if(|topic| topic.depth == depth);
            self.partition.take_if(|partition| partition.depth == depth);
        }
        self.nest.leave();
        if self.nest.waiting() > MAX_WAITING {
            self.drain();
        }
    }

    /// Asks the filter about the current node, if it is a topic or partition.
    fn select_place(&mut self) {
        let Some(OpenTopic { depth, name, id }) = &self.topic else { return };
        if self.partition.map_or(*depth, |partition| partition.depth) == self.nest.depth() {
            let partition = self.partition.map(|partition| partition.number);
            let is_selected = self.rows.filter.accepts_partition(Some(name.as_bytes()), *id, partition);
            self.nest.change(|node| node.is_selected = Some(is_selected));
        }
    }

    fn drain(&mut self) {
        self.has_drained = true;
        let is_match = self.rows.is_match;
        let counts_only_batches = self.grouping.has_origin(Origin::Row);
        self.nest.drain(|entry, values| {
            let is_unit = match self.grouping.level {
                Level::Messages => is_match,
                Level::Batches => !counts_only_batches || entry.load.batch_bytes > 0 || entry.load.record.is_some(),
                Level::Records => entry.load.record.is_some(),
            };
            if is_unit && entry.is_selected.unwrap_or(is_match) {
                self.part.push(Item::Entry(entry.load), values.take(self.grouping.dimensions.len()));
                if self.part.size() >= LARGE {
                    (self.flush)(self.part);
                }
            }
        });
    }

    fn finish(&mut self) {
        self.set(&Field::Fault, Atom::Flag(self.faults.faulty));
        if self.message.has_error_token() {
            self.nest.change(|node| node.load.has_error = true);
        }
        let is_intact = self.message.missing == 0 && !self.faults.faulty && !self.message.lacks_records();
        if self.records > 0 || is_intact && self.message.layout.body.is_some_and(Plan::has_records) {
            self.set(&Field::Records, Atom::Int(self.records.cast_signed()));
        }
        // A response that only matches by its request has no topic to be counted for.
        self.nest.finish(self.grouping.level == Level::Messages);
        self.drain();
        if self.message.side() == Side::Request
            && let Some(values) = self.nest.inherited()
        {
            self.part.push(Item::Inherited, values.take(self.grouping.dimensions.len()));
        }
    }

    /// Records of internal topics are decoded even if no others are.
    fn is_skipping(&self) -> bool {
        self.cursor.is_in_message_header() || self.batch.is_some() && self.options.internal_only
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
        self.cursor.enter(&scope);
        match scope {
            Scope::Payload(..) => self.payloads += 1,
            Scope::Batch(_, _, Nesting::TopLevel) => self.enter_batch(start),
            Scope::Array(..) if self.is_skipping() => {}
            // An array of structs stands for its length.
            Scope::Array(member, element, Some(count)) if matches!(element.ty, protocol::Type::Struct(_)) => {
                self.path(None, member, Value::Int(count.into()));
            }
            Scope::Array(member, _, None) if self.grouping.lists => self.path(None, member, Value::NullStruct),
            _ => {}
        }
    }

    fn leave(&mut self, scope: Scope<'p>, _: u32) {
        match scope {
            Scope::Payload(..) => self.payloads = self.payloads.saturating_sub(1),
            Scope::Batch(_, _, Nesting::TopLevel) => self.leave_batch(),
            _ if self.record.is_some() && self.cursor.is_record(&scope) => self.end_record(),
            _ => {}
        }
        self.cursor.leave(&scope);
        if is_node(&scope) {
            self.leave_node();
        }
    }

    fn interest(&self) -> Interest {
        self.interest
    }

    fn value(&mut self, member: Member<'p>, value: Value<'_>, span: Span) {
        match (member, value) {
            _ if self.is_skipping() => {}
            (_, Value::Records(records)) => {
                for (_, batch) in BatchInfo::batches(records.unwrap_or_default()) {
                    self.nest.enter();
                    self.count_batch(span.start, batch);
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

    fn masked_value(&mut self, member: Member<'p>, value: &MaskedValue<'_>, span: Span) {
        value.report(self, member, span);
    }

    fn redacted(&mut self, member: Member<'p>, bytes: &[u8], span: Span) {
        let value = Value::Bytes(Some(bytes));
        if self.grouping.lists {
            return self.value(member, value, span);
        }
        // Different keys of one length would fall into one row.
        if let Some(record) = &mut self.record {
            record.size += self.cursor.record_bytes(member, value);
        }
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
