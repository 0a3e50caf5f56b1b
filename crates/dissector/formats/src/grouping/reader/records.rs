//! The values in batches and records.

use kafkascope_pipeline::Rows;
use kafkascope_protocol::dissect::{
    BatchInfo, DecodeOptions, DecodedValue, Format, Member, PlainRecord, RecordsOverview, SchemaValue, Value, Withheld,
    producer_ids,
};
use kafkascope_protocol::values::framing::{RecordPart, likely_id};
use kafkascope_protocol::{datum, protocol};
use kafkascope_query::acquired::{Acquisitions, Delivery, has_acquisitions};
use kafkascope_query::filter::datum::{DatumMatcher, Receiver};
use kafkascope_query::filter::record::{self, RecordHead};
use kafkascope_query::filter::{BatchValue, Extent, Field, Getter, RecordGetter, RowFilter};
use kafkascope_query::history::Role;
use kafkascope_query::records::{self, Decoding, Found};
use kafkascope_render::json;
use kafkascope_traffic::conversation::Message;

use super::Reader;
use super::rows::Place;
use crate::grouping::dimension::{Grouping, Level, Origin};
use crate::grouping::key::Atom;
use crate::grouping::part::Record;

/// The value of a named header belongs to the node of its record, which is this many levels further out.
const HEADER_DEPTH: usize = 1;

/// The records that the filter selects: the start of their batch, and their position in it.
pub(super) struct Selected(Vec<(u32, u32)>);

impl Selected {
    pub(super) fn read<'p>(message: &Message<'_, 'p>, decoding: DecodeOptions<'p>, rows: Rows<'_>) -> Self {
        let mut all = Vec::new();
        records::read(message, (decoding, Decoding::Unwanted), (rows.filter, rows.history), &mut |found| {
            if let Found::Record(batch, ..) = found {
                all.push((batch.start, batch.position()));
            }
        });
        Self(all)
    }
}

/// Which records of a message count. The others weren't produced, fetched or replicated.
pub(super) enum Counted {
    All,
    /// Those that the member of a share group has acquired.
    Acquired(Acquisitions),
    /// They are a snapshot.
    Nothing,
}

impl Counted {
    /// All count if a dimension or the filter tells them apart.
    pub(super) fn of(message: &Message<'_, '_>, grouping: &Grouping, filter: &RowFilter<'_>) -> Self {
        let is_named = |field| grouping.has(|dimension| dimension.field == field) || filter.asks_for(&field);
        if grouping.lists {
            return Self::All;
        }
        if has_acquisitions(message) && !is_named(Field::Acquired) {
            return Self::Acquired(Acquisitions::of(message));
        }
        if Role::of(message) == Role::Snapshot && !is_named(Field::Action) { Self::Nothing } else { Self::All }
    }

    #[inline]
    fn includes(&self, batch_start: u32, offset: i64) -> bool {
        match self {
            Self::All => true,
            Self::Acquired(acquisitions) => acquisitions.delivery(batch_start, offset) != Some(Delivery::NotAcquired),
            Self::Nothing => false,
        }
    }
}

/// A batch that is being decoded.
pub(super) struct OpenBatch {
    start: u32,
    info: Option<BatchInfo>,
    /// The offset that the broker assigned.
    base_offset: Option<i64>,
    /// Number of records so far.
    records: u32,
    has_selected: bool,
}

impl<'p> Reader<'_, 'p> {
    /// Reads the header of the batch that is the current node. `start` is its position, or that of its partition's batches.
    pub(super) fn count_batch(&mut self, start: u32, batch: &[u8]) {
        let overview = RecordsOverview::counted(self.options.catalog, batch);
        for (_, dimension) in self.dimensions() {
            let Extent::Batch(wanted) = dimension.field.extent() else { continue };
            let atom = match wanted {
                BatchValue::Codec => overview.codecs().next().map(|codec| Atom::text(codec.name())),
                BatchValue::ProducerId => producer_ids(batch).next().filter(|id| *id >= 0).map(Atom::Int),
            };
            if let Some(atom) = atom {
                self.set(&dimension.field, atom);
            }
        }
        if self.grouping.lists {
            self.list_batch(batch);
        }
        self.records += overview.records;
        let records = match &self.counted {
            // Records that are decoded count themselves.
            _ if !self.options.internal_only => 0,
            Counted::All => overview.records,
            Counted::Acquired(acquisitions) => {
                acquisitions.count(self.options.catalog, start, batch).unwrap_or(overview.records)
            }
            Counted::Nothing => 0,
        };
        let records = u32::try_from(records).unwrap_or(u32::MAX);
        self.nest.change(|node| (node.load.records, node.load.batch_bytes) = (records, batch.len() as u32));
    }

    pub(super) fn enter_batch(&mut self, start: u32) {
        let batch = BatchInfo::batches(self.message.frame.get(start as usize..).unwrap_or_default()).next();
        if let Some((_, bytes)) = batch {
            self.count_batch(start, bytes);
        }
        let history = self.rows.history.and_then(|history| history.batch(start)).copied().unwrap_or_default();
        if let Some(code) = history.error
            && self.grouping.level == Level::Records
        {
            self.error(code, false);
        }
        if let Some(values) = &self.row_values {
            values.set(Place { batch_start: start, record: None }, self.nest);
        }
        let info = batch.map(|(info, _)| info);
        self.batch = Some(OpenBatch { start, info, base_offset: history.offset, records: 0, has_selected: false });
    }

    pub(super) fn leave_batch(&mut self) {
        if let Some(batch) = self.batch.take()
            && self.selected.is_some()
        {
            self.nest.change(|node| node.is_selected = Some(batch.has_selected));
        }
    }

    #[inline]
    pub(super) fn start_record(&mut self, offset: i64, timestamp: i64) {
        if self.options.internal_only {
            return;
        }
        let Some(batch) = &mut self.batch else { return };
        let position = batch.records;
        batch.records += 1;
        if let Some(Selected(all)) = &self.selected {
            let is_selected = all.binary_search(&(batch.start, position)).is_ok();
            batch.has_selected |= is_selected;
            self.nest.change(|node| node.is_selected = Some(is_selected));
        }
        let counts_markers = || self.grouping.lists || self.grouping.has(|dimension| dimension.field == Field::Control);
        if batch.info.is_some_and(BatchInfo::is_control) && !counts_markers() {
            return;
        }
        if !self.counted.includes(batch.start, offset) {
            return;
        }
        if let Some(values) = &self.row_values {
            values.set(Place { batch_start: batch.start, record: Some(position) }, self.nest);
        }
        let head = RecordHead { offset, timestamp, captured: self.message.time };
        let log_offset = head.log_offset(self.message.side(), batch.info, batch.base_offset, position.into());
        let age = head.age();
        self.decoded_records += 1;
        self.record = Some(Record { number: self.decoded_records, size: 0, age });
        for (number, dimension) in self.dimensions() {
            let atom = match dimension.origin {
                // A column with a path shows the offset as it was sent, which `list_record` adds.
                Origin::Offset if self.grouping.lists && matches!(dimension.field, Field::Path(_)) => None,
                Origin::Offset => log_offset.map(Atom::Int),
                Origin::Timestamp if timestamp >= 0 => Some(Atom::timestamp(timestamp)),
                Origin::Record if let Getter::Record(getter) = dimension.field.getter() => match getter {
                    RecordGetter::Number(get) => {
                        let value = get(head).filter(|value| *value != RecordHead::AGE_OUT_OF_RANGE);
                        value.map(|value| self.number(dimension.ty, value))
                    }
                    // These values are only known later in the record.
                    RecordGetter::Size | RecordGetter::Header => None,
                },
                Origin::Timestamp
                | Origin::Record
                | Origin::Interval(_)
                | Origin::Envelope
                | Origin::Row
                | Origin::Exchange
                | Origin::Body
                | Origin::Part(_)
                | Origin::Inside => None,
            };
            if let Some(atom) = atom {
                self.nest.set(number, atom);
            }
        }
    }

    #[inline]
    pub(super) fn end_record(&mut self) {
        let Some(record) = self.record.take() else { return };
        self.set(&Field::RecordSize, Atom::Size(record.size.into()));
        self.nest.change(|node| node.load.record = Some(record));
    }

    pub(super) fn whole_record(&mut self, record: &PlainRecord<'_>, [key, value]: &[Option<SchemaValue<'_, 'p>>; 2]) {
        self.nest.enter();
        self.start_record(record.offset, record.timestamp);
        let mut size = 0;
        for (part, bytes, with_schema) in [(RecordPart::Key, record.key, key), (RecordPart::Value, record.value, value)]
        {
            let Some(bytes) = bytes else { continue };
            size += bytes.len();
            if let Some(value) = with_schema {
                self.with_schema(part, value);
            }
            self.plain_part(part, bytes);
        }
        for (name, value) in record.headers() {
            size += name.len() + value.map_or(0, <[u8]>::len);
            if let Some((number, value)) = self.named_header(name).zip(value) {
                self.nest.set(number, Atom::Text(value));
            }
        }
        if let Some(record) = &mut self.record {
            record.size = size as u32;
        }
        self.end_record();
        self.leave_node();
    }

    fn named_header(&self, name: &[u8]) -> Option<usize> {
        self.dimensions()
            .position(|(_, dimension)| matches!(&dimension.field, Field::Header(own) if own.as_bytes() == name))
    }

    /// The dimension that is a whole key or value.
    #[inline]
    pub(super) fn whole(&self, part: RecordPart) -> Option<usize> {
        self.dimensions().position(|(_, dimension)| dimension.origin == Origin::Part(part))
    }

    pub(super) fn record_part(&self, member: Member<'_>) -> Option<RecordPart> {
        if self.record.is_some() { record::part_of(member) } else { None }
    }

    /// A field of a record that is decoded field by field.
    pub(super) fn contents(&mut self, member: Member<'p>, value: Value<'_>) {
        let Some(record) = &mut self.record else { return };
        record.size += self.cursor.record_bytes(member, value);
        if self.grouping.lists {
            self.list_contents(member, value);
        }
        let withheld;
        let bytes = match value {
            Value::Bytes(Some(bytes)) => bytes,
            Value::Withheld(length) => {
                withheld = Withheld(length as usize).to_string();
                withheld.as_bytes()
            }
            _ => return,
        };
        if let Some(part) = self.record_part(member) {
            self.plain_part(part, bytes);
        } else if self.cursor.is_in_record_header() {
            match member.field().map(protocol::Field::key) {
                Some("key") => self.header = self.named_header(bytes),
                Some("value") if let Some(number) = self.header.take() => {
                    self.nest.set_outside(HEADER_DEPTH, number, Atom::Text(bytes));
                }
                _ => {}
            }
        }
    }

    #[inline]
    fn plain_part(&mut self, part: RecordPart, bytes: &[u8]) {
        if let Some(number) = self.whole(part) {
            self.nest.set(number, Atom::Text(bytes));
        }
        if self.targets.iter().all(|target| target.part != part) {
            return;
        }
        if record::looks_like_json(bytes) {
            DatumMatcher::new(self.nest, &self.targets, part).json(bytes);
        } else if let Some(decoders) = self.options.decoders
            && !decoders.has_registry()
            && likely_id(bytes).is_some()
        {
            decoders.likely_ids().add();
        }
    }

    /// A key, value or header with a format. Its bytes follow, and count if it can't be decoded.
    pub(super) fn formatted(&mut self, member: Member<'p>, bytes: &[u8], format: Format) {
        let place = match self.record_part(member) {
            Some(part) => self.whole(part).map(|number| (0, number)),
            None if self.record.is_some() => self.header.map(|number| (HEADER_DEPTH, number)),
            None => None,
        };
        let Some((levels, number)) = place else { return };
        match format.decode(bytes).value {
            Some(DecodedValue::Text(text)) => self.nest.set_outside(levels, number, Atom::text(&text)),
            Some(DecodedValue::Json(text)) => self.set_json(levels, number, &text),
            None => {}
        }
    }

    pub(super) fn with_schema(&mut self, part: RecordPart, value: &SchemaValue<'_, 'p>) {
        let mut problem = None;
        if let Some(number) = self.whole(part) {
            let text;
            (text, problem) = json::schema_text(value);
            if problem.is_none()
                && let Some(text) = text
            {
                self.set_json(0, number, &text);
            }
        }
        if self.targets.iter().any(|target| target.part == part) {
            problem = datum::emit(value, &mut DatumMatcher::new(self.nest, &self.targets, part));
        }
        if let Some(problem) = problem {
            problem.tally().add();
        }
    }

    fn set_json(&mut self, levels: usize, number: usize, json: &str) {
        let text = if json.starts_with('"') { serde_json::from_str::<String>(json).ok() } else { None };
        self.nest.set_outside(
            levels,
            number,
            text.as_deref().map_or_else(|| Atom::digits(json.as_bytes()), Atom::text),
        );
    }
}
