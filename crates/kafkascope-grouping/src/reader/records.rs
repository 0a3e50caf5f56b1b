//! The values in batches and records.

use kafkascope_pipeline::Rows;
use kafkascope_protocol::dissect::{
    BatchInfo, DecodeOptions, DecodedValue, Format, Member, PlainRecord, RecordsOverview, SchemaValue, Value, Withheld,
    producer_ids,
};
use kafkascope_protocol::protocol::{self, Side};
use kafkascope_protocol::render::{datum, json};
use kafkascope_protocol::values::framing::{RecordPart, likely_id};
use kafkascope_query::filter::datum::{DatumMatcher, Receiver};
use kafkascope_query::filter::{Field, record};
use kafkascope_query::records::{self, Decoding, Found, produced_offset};
use kafkascope_traffic::conversation::Message;

use super::Reader;
use crate::dimension::{Level, Origin};
use crate::key::Atom;
use crate::part::Record;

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
    /// Reads the header of the batch that is the current node.
    pub(super) fn count_batch(&mut self, batch: &[u8]) {
        let overview = RecordsOverview::counted(self.options.catalog, batch);
        if let Some(codec) = overview.codecs().next() {
            self.set(&Field::Codec, Atom::text(codec.name()));
        }
        if self.grouping.has(|it| it.field == Field::ProducerId)
            && let Some(id @ 0..) = producer_ids(batch).next()
        {
            self.set(&Field::ProducerId, Atom::Int(id));
        }
        if self.grouping.lists {
            self.list_batch(batch);
        }
        self.records += overview.records;
        // Records that are decoded count themselves.
        let records = if self.options.internal_only { u32::try_from(overview.records).unwrap_or(u32::MAX) } else { 0 };
        self.nest.change(|node| (node.load.records, node.load.batch_bytes) = (records, batch.len() as u32));
    }

    pub(super) fn enter_batch(&mut self, start: u32) {
        let batch = BatchInfo::batches(self.message.frame.get(start as usize..).unwrap_or_default()).next();
        if let Some((_, bytes)) = batch {
            self.count_batch(bytes);
        }
        let history = self.rows.history.and_then(|history| history.batch(start)).copied().unwrap_or_default();
        if let Some(code) = history.error.filter(|_| self.grouping.level == Level::Records) {
            self.error(code, false);
        }
        let info = batch.map(|(info, _)| info);
        self.batch = Some(OpenBatch { start, info, base_offset: history.offset, records: 0, has_selected: false });
    }

    pub(super) fn leave_batch(&mut self) {
        if let Some(batch) = self.batch.take().filter(|_| self.selected.is_some()) {
            self.nest.change(|node| node.is_selected = Some(batch.has_selected));
        }
    }

    #[inline]
    pub(super) fn start_record(&mut self, offset: i64, timestamp: i64) {
        let Some(batch) = self.batch.as_mut().filter(|_| !self.options.internal_only) else { return };
        let position = batch.records;
        batch.records += 1;
        if let Some(Selected(all)) = &self.selected {
            let is_selected = all.binary_search(&(batch.start, position)).is_ok();
            batch.has_selected |= is_selected;
            self.nest.change(|node| node.is_selected = Some(is_selected));
        }
        if batch.info.is_some_and(BatchInfo::is_control) && !self.grouping.lists {
            return;
        }
        let offset = match self.message.side() {
            Side::Request => batch.base_offset.map(|base| produced_offset(batch.info, base, offset, position.into())),
            Side::Response => Some(offset),
        };
        let age = record::age(timestamp, self.message.time);
        self.decoded_records += 1;
        self.record = Some(Record { number: self.decoded_records, size: 0, age });
        for (number, dimension) in self.dimensions() {
            let atom = match (dimension.origin, &dimension.field) {
                (Origin::Offset, Field::Path(_)) if self.grouping.lists => None,
                (Origin::Offset, _) => offset.map(Atom::Int),
                (Origin::Timestamp, _) => age.map(|_| Atom::timestamp(timestamp)),
                (_, Field::RecordAge) => age.map(Atom::Duration),
                _ => None,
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
        self.record.iter_mut().for_each(|record| record.size = size as u32);
        self.end_record();
        self.leave_node();
    }

    fn named_header(&self, name: &[u8]) -> Option<usize> {
        self.dimensions().position(|(_, it)| matches!(&it.field, Field::Header(own) if own.as_bytes() == name))
    }

    /// The dimension that is a whole key or value.
    #[inline]
    pub(super) fn whole(&self, part: RecordPart) -> Option<usize> {
        self.dimensions().position(|(_, it)| it.origin == Origin::Part(part))
    }

    pub(super) fn record_part(&self, member: Member<'_>) -> Option<RecordPart> {
        let field = member.field().filter(|field| self.record.is_some() && field.is_record_part())?;
        Some(if field.key() == "key" { RecordPart::Key } else { RecordPart::Value })
    }

    /// A field of a record that is decoded field by field.
    pub(super) fn contents(&mut self, member: Member<'p>, value: Value<'_>) {
        let Some(record) = &mut self.record else { return };
        record.size += record::size_of(member, value, &self.keys);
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
        match (self.record_part(member), member.field().map(protocol::Field::key), &*self.keys) {
            (Some(part), ..) => self.plain_part(part, bytes),
            (_, Some("key"), [.., "records", "headers"]) => self.header = self.named_header(bytes),
            (_, Some("value"), [.., "records", "headers"]) if let Some(number) = self.header.take() => {
                self.nest.set_outside(1, number, Atom::Text(bytes));
            }
            _ => {}
        }
    }

    #[inline]
    fn plain_part(&mut self, part: RecordPart, bytes: &[u8]) {
        if let Some(number) = self.whole(part) {
            self.nest.set(number, Atom::Text(bytes));
        }
        if self.grouping.targets.iter().all(|target| target.part != part) {
            return;
        }
        if matches!(bytes.trim_ascii_start(), [b'{' | b'[', ..]) {
            DatumMatcher::new(self.nest, &self.grouping.targets, part).json(bytes);
        } else if let Some(decoders) =
            self.options.decoders.filter(|it| !it.has_registry() && likely_id(bytes).is_some())
        {
            decoders.likely_ids().add();
        }
    }

    /// A key, value or header with a format. Its bytes follow, and count if it can't be decoded.
    pub(super) fn formatted(&mut self, member: Member<'p>, bytes: &[u8], format: Format) {
        let place = match self.record_part(member) {
            Some(part) => self.whole(part).map(|number| (0, number)),
            None => self.header.filter(|_| self.record.is_some()).map(|number| (1, number)),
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
            text.filter(|_| problem.is_none()).iter().for_each(|text| self.set_json(0, number, text));
        }
        if self.grouping.targets.iter().any(|target| target.part == part) {
            problem = datum::emit(value, &mut DatumMatcher::new(self.nest, &self.grouping.targets, part));
        }
        if let Some(problem) = problem {
            problem.tally().add();
        }
    }

    fn set_json(&mut self, levels: usize, number: usize, json: &str) {
        let text = json.starts_with('"').then(|| serde_json::from_str::<String>(json).ok()).flatten();
        self.nest.set_outside(
            levels,
            number,
            text.as_deref().map_or_else(|| Atom::digits(json.as_bytes()), Atom::text),
        );
    }
}
