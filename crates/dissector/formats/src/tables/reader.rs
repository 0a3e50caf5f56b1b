//! Turns messages into rows.

use std::borrow::Cow;
use std::sync::{Arc, LazyLock};

use foldhash::{HashMap, HashMapExt};
use kafkascope_base::dev_assert;
use kafkascope_base::time::Time;
use kafkascope_pipeline::Rows;
use kafkascope_protocol::dissect::{DecodeOptions, FaultSummary};
use kafkascope_protocol::repair::Repairer;
use kafkascope_protocol::select::TopicIdReader;
use kafkascope_query::filter::datum::json_at;
use kafkascope_query::filter::{EmptyRow, RowData};
use kafkascope_query::records::{self, Decoding, Found};
use kafkascope_query::zone::Zone;
use kafkascope_render::fields;
use kafkascope_traffic::conversation::Message;
use kafkascope_traffic::stream::ConnectionId;
use memchr::memmem::Finder;

use super::added::{Added, AddedValue};
use super::column::Column;
use super::message::{ReferenceReader, References};
use super::row::{Addresses, Row};
use super::{StoredRow, Table, TableFormat, TableLayout};
use crate::escape::is_changed_in_cell;
use crate::grouping::FieldReader;
use crate::ndjson::NdjsonWriter;

/// Connections whose names are cached.
const MAX_CONNECTIONS: usize = 4096;

/// Reads rows from messages, on one thread.
pub(crate) struct RowReader<'p> {
    layout: Arc<TableLayout>,
    decoding: DecodeOptions<'p>,
    references: ReferenceReader<'p>,
    json: NdjsonWriter<'p>,
    /// A column is named by a path in the JSON of the message.
    needs_json: bool,
    /// A column has its body, or what is found by decoding all of that.
    needs_body: bool,
    fields: Option<FieldReader<'p>>,
    leaves: fields::FieldReader,
    repairer: Repairer,
    topic_ids: TopicIdReader<'p>,
    /// The message as a line of JSON.
    line: Vec<u8>,
    connections: HashMap<ConnectionId, Addresses>,
}

impl<'p> RowReader<'p> {
    /// A reader for a table in which no column depends on the start of the capture or on the time zone.
    pub(crate) fn new(layout: Arc<TableLayout>, decoding: DecodeOptions<'p>) -> Self {
        Self::with_clock(layout, decoding, (Time::default(), &Zone::utc()))
    }

    /// `clock` has the time of the first packet, and the time zone.
    pub(crate) fn with_clock(layout: Arc<TableLayout>, decoding: DecodeOptions<'p>, clock: (Time, &Zone)) -> Self {
        // Exchanges have no keys or values unless a column asks for them, so nothing there counts as undecoded.
        let has_no_values = layout.table == Table::Exchanges && layout.added.is_empty();
        let decoding = if has_no_values { DecodeOptions { decoders: None, ..decoding } } else { decoding };
        let needs_body = layout.columns.iter().any(Column::needs_body);
        Self {
            needs_json: layout.added.iter().any(|added| matches!(added, Added::Json(_))),
            needs_body,
            fields: layout
                .fields
                .as_ref()
                .map(|columns| FieldReader::new(columns, decoding, clock, usize::MAX).typed()),
            layout,
            decoding,
            references: ReferenceReader::new(decoding.catalog),
            json: NdjsonWriter::new(decoding).without_repairs(),
            leaves: fields::FieldReader::default(),
            repairer: Repairer::default(),
            topic_ids: TopicIdReader::default(),
            line: Vec::new(),
            connections: HashMap::new(),
        }
    }

    /// See [`FieldReader::with_record_check`].
    #[must_use]
    pub(crate) fn with_record_check(self, check: Option<DecodeOptions<'p>>) -> Self {
        Self { fields: self.fields.map(|fields| fields.with_record_check(check)), ..self }
    }

    /// The values of a message, for a row that is completed later.
    pub(crate) fn stored(&mut self, message: &Message<'_, 'p>) -> (StoredRow, FaultSummary) {
        let mut stored = StoredRow::default();
        let faults = self.read(message, Rows::default(), &mut |row| stored = StoredRow::new(row));
        stored.take_json(&mut self.line);
        (stored, faults)
    }

    /// Passes the rows of a message to a function. In the tables of messages and exchanges, a message has one row, with the
    /// values that come from it.
    pub(crate) fn read(
        &mut self,
        message: &Message<'_, 'p>,
        rows: Rows<'_>,
        add: &mut dyn FnMut(&Row<'_, 'p>),
    ) -> FaultSummary {
        let Self {
            layout,
            decoding,
            references,
            json,
            needs_json,
            needs_body,
            fields,
            leaves,
            repairer,
            topic_ids,
            line,
            connections,
        } = self;
        let mut faults = fields.as_mut().map_or_default(|fields| fields.read(message));
        line.clear();
        if *needs_json {
            faults = json.message(line, message);
        } else if *needs_body {
            line.push(b'{');
            faults = json.rest(line, message, None, &mut |_| ());
        }
        if connections.len() >= MAX_CONNECTIONS {
            connections.clear();
        }
        let connection = connections.entry(message.connection).or_insert_with(|| Addresses::of(message));
        let added: Vec<AddedValue> =
            layout.added.iter().map(|added| added.read(line, fields.as_ref(), layout.format)).collect();
        let empty = EmptyRow::default();
        let mut data = empty.of(message, rows.history);
        if layout.format == TableFormat::Csv {
            data.is_changed = is_changed_in_cell;
        }
        let mut row = Row {
            layout,
            data,
            decoding,
            connection,
            references: &References::default(),
            json: line,
            body: None,
            faults: 0,
            tallies: &[],
            continues_last: false,
            is_plain: false,
            has_inferred_topic: !layout.table.has_records() && message.has_inferred_topic(topic_ids),
            added: &added,
        };
        if layout.table == Table::Fields {
            let decoding = decoding.with_topics(message.topics);
            let mut find_unreadable = || repairer.diagnose(decoding, &message.layout, message.frame)?.unreadable_from();
            return leaves.read(decoding, &message.layout, message.frame, &mut find_unreadable, &mut |leaf| {
                let field = Row { data: RowData { leaf, ..data }, ..row };
                if rows.leaves.is_none_or(|filter| filter.accepts(&field.data)) {
                    add(&field);
                    row.continues_last = true;
                }
            });
        }
        if layout.table.has_records() {
            let wanted = if layout.table == Table::Records { Decoding::Wanted } else { Decoding::Unwanted };
            let mut last = None;
            return records::read(message, (*decoding, wanted), (rows.filter, rows.history), &mut |found| match (
                found,
                layout.table,
            ) {
                (Found::Batch(batch), Table::Batches) => {
                    add(&Row { data: RowData { batch, ..data }, has_inferred_topic: batch.has_inferred_topic, ..row });
                }
                (Found::Record(batch, record, tallies), Table::Records) => {
                    let is_plain = record.is_plain();
                    let continues_last = last.replace((batch.start, is_plain)) == Some((batch.start, is_plain));
                    let has_inferred_topic = batch.has_inferred_topic;
                    let data = RowData { batch, record, ..data };
                    add(&Row { data, tallies, continues_last, is_plain, has_inferred_topic, ..row });
                }
                _ => {}
            });
        }
        let body = if *needs_body { body(line) } else { None };
        if *needs_body {
            let diagnosis =
                if faults.faulty { repairer.diagnose(*decoding, &message.layout, message.frame) } else { None };
            let trusted = diagnosis.and_then(|diagnosis| message.before_misread(&diagnosis));
            row.references = references.read(trusted.as_ref().unwrap_or(message));
            row.body = body.as_deref();
            row.faults = count_faults(line);
        }
        add(&row);
        faults
    }
}

/// The end of the JSON of most messages.
const NO_FAULTS: &[u8] = b",\"faults\":[]}\n";

/// The body in the JSON of a message.
fn body(line: &[u8]) -> Option<Cow<'_, str>> {
    static KEY: LazyLock<Finder<'_>> = LazyLock::new(|| Finder::new("\"body\":"));
    let parse = || json_at(str::from_utf8(line).ok()?, ".body");
    // Parsing takes longer than writing did. Only strings can come between the body and the faults.
    let before = line.strip_suffix(NO_FAULTS).filter(|before| before.ends_with(b"}"));
    let body = before.and_then(|before| before.get(KEY.find(before)? + KEY.needle().len()..));
    let Some(body) = body.and_then(|body| simdutf8::basic::from_utf8(body).ok()) else {
        return parse().map(Cow::Owned);
    };
    dev_assert!(Some(body) == parse().as_deref(), "{body} is not what the frame has");
    Some(body.into())
}

/// Number of faults in the JSON of a message.
fn count_faults(line: &[u8]) -> u64 {
    if line.ends_with(NO_FAULTS) {
        return 0;
    }
    let offsets = str::from_utf8(line).ok().and_then(|line| json_at(line, ".faults.offset")).unwrap_or_default();
    if offsets == "[]" { 0 } else { offsets.split(',').count() as u64 }
}
