//! Turns messages into rows.

use std::borrow::Cow;
use std::sync::Arc;

use foldhash::{HashMap, HashMapExt};
use kafkascope_analysis::pipeline::Rows;
use kafkascope_analysis::records::{self, Batch, Decoding, Found, Record};
use kafkascope_analysis::sheet::Cell;
use kafkascope_protocol::dissect::{DecodeOptions, FaultSummary};
use kafkascope_protocol::protocol::Side;
use kafkascope_traffic::conversation::Message;
use kafkascope_traffic::stream::ConnectionId;

use super::message::{ReferenceReader, References};
use super::schema::{Row, Table};
use super::{TableLayout, json_path};
use crate::report::ndjson::NdjsonWriter;

/// Connections whose names are cached.
const MAX_CONNECTIONS: usize = 4096;

/// Reads rows from messages, on one thread.
pub(crate) struct RowReader<'p> {
    pub(super) layout: Arc<TableLayout>,
    decoding: DecodeOptions<'p>,
    references: ReferenceReader<'p>,
    json: NdjsonWriter<'p>,
    /// The message as a line of JSON.
    line: Vec<u8>,
    connections: HashMap<ConnectionId, Arc<str>>,
}

impl<'p> RowReader<'p> {
    pub(crate) fn new(layout: Arc<TableLayout>, decoding: DecodeOptions<'p>) -> Self {
        Self {
            layout,
            decoding,
            references: ReferenceReader::new(decoding.catalog),
            json: NdjsonWriter::new(decoding),
            line: Vec::new(),
            connections: HashMap::new(),
        }
    }

    /// Passes the rows of a message to a function. In the table of exchanges, a message has one row, with the values
    /// that come from it.
    pub(crate) fn read(
        &mut self,
        message: &Message<'_, 'p>,
        rows: Rows<'_>,
        add: &mut dyn FnMut(Vec<Cell>),
    ) -> FaultSummary {
        let Self { layout, decoding, references, json, line, connections } = self;
        let has_rows_of_records = layout.table.has_records();
        let mut faults = FaultSummary::default();
        line.clear();
        if !has_rows_of_records || !layout.fields.is_empty() {
            faults = json.message(line, message);
        }
        if connections.len() >= MAX_CONNECTIONS {
            connections.clear();
        }
        // Unlike the number of the connection, this is the same in other captures.
        let connection = connections
            .entry(message.connection)
            .or_insert_with(|| format!("{}-{}", message.client, message.broker).into());
        let source = message.chunks.last().map_or(0, |chunk| chunk.place.capture);
        let is_wanted =
            |side: Option<Side>| layout.table != Table::Exchanges || side.is_none_or(|side| side == message.side());
        let fields: Vec<Cell> = layout
            .fields
            .iter()
            .map(|field| if is_wanted(field.side) { field.read(line) } else { Cell::Null })
            .collect();
        let mut row = Row {
            message,
            catalog: decoding.catalog,
            show_secrets: decoding.show_secrets,
            source: layout.sources.get(usize::from(source)),
            connection,
            references: &References::default(),
            body: None,
            faults: 0,
            history: rows.history,
            batch: &Batch::default(),
            record: &Record::default(),
        };
        let cells = |row: &Row<'_, '_>| {
            let columns = layout.table.columns().iter();
            let cells = columns.map(|column| if is_wanted(column.side) { (column.get)(row) } else { Cell::Null });
            cells.chain(fields.iter().cloned()).collect()
        };
        if has_rows_of_records {
            let wanted = if layout.table == Table::Records { Decoding::Wanted } else { Decoding::Unwanted };
            return records::read(message, (*decoding, wanted), (rows.filter, rows.history), &mut |found| match (
                found,
                layout.table,
            ) {
                (Found::Batch(batch), Table::Batches) => add(cells(&Row { batch, ..row })),
                (Found::Record(batch, record), Table::Records) => add(cells(&Row { batch, record, ..row })),
                _ => {}
            });
        }
        let references = references.read(message);
        let body = body(line);
        row.references = &references;
        row.body = body.as_deref();
        row.faults = count_faults(line);
        add(cells(&row));
        faults
    }
}

/// The end of the JSON of most messages.
const NO_FAULTS: &[u8] = b",\"faults\":[]}\n";

/// The body in the JSON of a message.
fn body(line: &[u8]) -> Option<Cow<'_, str>> {
    const KEY: &[u8] = b",\"body\":";
    let parse = || json_path::find(line, &["body".to_owned()]);
    // Parsing takes longer than writing did. Only strings can come between the body and the faults.
    let before = line.strip_suffix(NO_FAULTS).filter(|before| before.ends_with(b"}"));
    let body = before.and_then(|before| before.get(memchr::memmem::find(before, KEY)? + KEY.len()..));
    let Some(body) = body.and_then(|body| str::from_utf8(body).ok()) else { return parse().map(Cow::Owned) };
    debug_assert_eq!(Some(body), parse().as_deref());
    Some(body.into())
}

/// Number of faults in the JSON of a message.
fn count_faults(line: &[u8]) -> u64 {
    if line.ends_with(NO_FAULTS) {
        return 0;
    }
    let offsets = json_path::find(line, &["faults".to_owned(), "offset".to_owned()]).unwrap_or_default();
    if offsets == "[]" { 0 } else { offsets.split(',').count() as u64 }
}
