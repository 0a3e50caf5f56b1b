//! Tables with one row per message, exchange, record batch, record or field, for databases and spreadsheets.
//!
//! The columns are the same for every capture. `schema` has those of each table, and `layout` those that users name.

mod added;
mod binary;
mod column;
mod json_column;
mod layout;
mod lines;
mod message;
#[cfg(feature = "parquet")]
mod parquet;
mod reader;
mod row;
mod schema;
mod stored;

use std::io::{self, Write};
use std::num::NonZeroUsize;
use std::sync::Arc;
use std::sync::atomic::{AtomicBool, AtomicU64, Ordering};

use clap::ValueEnum;
use kafkascope_base::time::Time;
pub(crate) use kafkascope_document::CellRef;
use kafkascope_pipeline::{self as pipeline, Input, Part, Renderer, Report, Summary, Unit};
use kafkascope_protocol::dissect::{DecodeOptions, FaultSummary};
use kafkascope_query::filter::{Matcher, RowKind};
use kafkascope_query::zone::Zone;
use kafkascope_traffic::conversation::Message;

use self::added::AddedValue;
use self::binary::BinaryCounts;
pub(crate) use self::column::Source;
pub use self::layout::{Precedence, TableLayout};
pub(crate) use self::lines::LineWriter;
pub(crate) use self::reader::RowReader;
pub(crate) use self::row::Row;
pub use self::schema::Table;
pub(crate) use self::stored::{StoredCell, StoredRow};
use super::format::FormatOptions;
use super::grouping::{Heir, Inheritance};
use super::rows::{self, ChangedCells};

/// File formats of tables.
#[derive(Debug, Clone, Copy, PartialEq, Eq, ValueEnum)]
pub enum TableFormat {
    /// Comma-separated values
    Csv,
    /// One line of JSON per row
    Ndjson,
    /// Apache Parquet
    #[cfg(feature = "parquet")]
    Parquet,
}

impl TableFormat {
    pub fn is_binary(self) -> bool {
        !matches!(self, Self::Csv | Self::Ndjson)
    }
}

pub(crate) const NO_RECORD: &str = "no record matches the filter";

/// Writes a table with rows of single messages, unlike that of exchanges.
pub fn write<'p>(
    input: Input<'_, 'p>,
    layout: TableLayout,
    options: &FormatOptions<'p>,
    out: &mut dyn Write,
) -> io::Result<Summary> {
    write_only(input, layout, None, options, out)
}

/// Like [`write()`], but only messages with these ascending numbers have rows. The others add to their history.
pub fn write_only<'p>(
    mut input: Input<'_, 'p>,
    layout: TableLayout,
    numbers: Option<&[u64]>,
    options: &FormatOptions<'p>,
    out: &mut dyn Write,
) -> io::Result<Summary> {
    let only = numbers.map(|numbers| Only { numbers, is_done: AtomicBool::new(false) });
    let layout = Arc::new(layout);
    let writer = TableWriter::new(Arc::clone(&layout), input.jobs(), options)?;
    let is_filtered = input.is_filtered();
    let selects_leaves =
        input.filter().is_some_and(|matcher| !matcher.filter().conditions_on_rows(RowKind::Fields).is_empty());
    let is_counted = input.is_counted();
    let rows_left = (is_counted && layout.table.has_records()).then(|| AtomicU64::new(input.take_count()));
    if rows_left.is_some() {
        // No row after the last one may be written into a column of Parquet, or count for a note.
        input.use_one_thread();
    }
    let mut report = TableReport {
        inheritance: Inheritance::new(layout.inherited()),
        layout,
        decoding: options.decoding,
        record_check: input.filter().and_then(Matcher::record_check),
        start: Time::default(),
        zone: &options.zone,
        only: only.as_ref(),
        rows_left: rows_left.as_ref(),
        writer,
        has_rows: false,
        binary: BinaryCounts::default(),
        out,
    };
    let mut summary = pipeline::run(input, &mut report)?;
    summary.limits.extend(report.inheritance.limit());
    summary.empty_fields = report.binary.note(&report.layout);
    summary.changed_cells = report.writer.note_on_changes();
    let is_empty = !report.has_rows && summary.messages.messages > 0;
    if is_counted && summary.stopped_early && selects_leaves {
        summary.uncounted_rows = Some("--count counts messages, also those without a matching row".to_owned());
    } else if is_empty && is_filtered && report.layout.table.has_records() {
        summary.no_match = Some(NO_RECORD.to_owned());
    } else if is_empty && selects_leaves {
        summary.no_match = Some("no row matches the filter".to_owned());
    }
    Ok(summary)
}

/// The messages that have rows.
struct Only<'n> {
    numbers: &'n [u64],
    /// The last of them has got its history, so the rest of the input isn't needed.
    is_done: AtomicBool,
}

struct TableReport<'o, 'p> {
    only: Option<&'o Only<'o>>,
    /// Set if `--count` limits the rows.
    rows_left: Option<&'o AtomicU64>,
    out: &'o mut dyn Write,
    layout: Arc<TableLayout>,
    decoding: DecodeOptions<'p>,
    record_check: Option<DecodeOptions<'p>>,
    /// Time of the first packet.
    start: Time,
    zone: &'o Zone,
    inheritance: Inheritance<AddedValue>,
    writer: TableWriter,
    has_rows: bool,
    binary: BinaryCounts,
}

impl TableReport<'_, '_> {
    /// Gives the rows that have waited for it the values of earlier messages, and adds those that are listed.
    fn complete(&mut self, part: &mut Rows) {
        part.incomplete_size = 0;
        for (heir, mut row) in std::mem::take(&mut part.incomplete) {
            let is_kept = |value: &&AddedValue| !value.is_null() && value.size() <= Inheritance::<AddedValue>::MAX_SIZE;
            let inherited = self.inheritance.pass(heir, |column| row.added.get(column).filter(is_kept).cloned());
            if !heir.is_listed {
                continue;
            }
            for (column, value) in row.added.iter_mut().enumerate().filter(|(_, value)| value.is_null()) {
                *value = inherited.get(column).cloned().unwrap_or(AddedValue::NULL);
            }
            let cells = (0..self.layout.columns.len()).map(|column| row.get(column));
            part.add_stored(&self.layout, cells, row.has_inferred_topic);
        }
    }
}

impl<'o, 'p> Report<'p> for TableReport<'o, 'p> {
    type Renderer = TableRenderer<'o, 'p>;

    fn start(&mut self, time: Time) {
        self.start = time;
    }

    fn unit(&self) -> Unit {
        if self.layout.table.has_records() { Unit::Records } else { self.inheritance.unit() }
    }

    fn searches_repairs(&self) -> bool {
        self.layout.table == Table::Fields
    }

    fn renderer(&self) -> TableRenderer<'o, 'p> {
        let reader = RowReader::with_clock(Arc::clone(&self.layout), self.decoding, (self.start, self.zone));
        TableRenderer {
            layout: Arc::clone(&self.layout),
            lines: LineWriter::new(&self.layout),
            reader: reader.with_record_check(self.record_check),
            is_completed_later: self.inheritance.is_needed(),
            rows_left: self.rows_left,
            only: self.only,
        }
    }

    fn merge(&mut self, part: &mut Rows) -> io::Result<()> {
        self.complete(part);
        self.has_rows |= part.size() > 0;
        self.binary.add(&std::mem::take(&mut part.binary));
        self.writer.write(part, self.out)
    }

    fn flush(&mut self) -> io::Result<()> {
        self.out.flush()
    }

    fn is_done(&self) -> bool {
        self.only.is_some_and(|only| only.is_done.load(Ordering::Relaxed))
            || self.rows_left.is_some_and(|left| left.load(Ordering::Relaxed) == 0)
    }

    fn finish(&mut self) -> io::Result<()> {
        self.writer.finish(self.out)
    }
}

struct TableRenderer<'o, 'p> {
    only: Option<&'o Only<'o>>,
    rows_left: Option<&'o AtomicU64>,
    layout: Arc<TableLayout>,
    lines: LineWriter,
    reader: RowReader<'p>,
    /// Rows go through [`TableReport::complete`].
    is_completed_later: bool,
}

impl<'p> Renderer<'p> for TableRenderer<'_, 'p> {
    type Part = Rows;

    fn message(
        &mut self,
        message: &Message<'_, 'p>,
        rows: pipeline::Rows<'_>,
        part: &mut Rows,
        flush: &mut dyn FnMut(&mut Rows),
    ) -> FaultSummary {
        if let Some(Only { numbers, is_done }) = self.only {
            is_done.fetch_or(numbers.last() <= Some(&message.index), Ordering::Relaxed);
            if numbers.binary_search(&message.index).is_err() {
                return FaultSummary::default();
            }
        }
        if self.is_completed_later {
            return part.add_incomplete(&mut self.reader, message, rows.is_match);
        }
        self.reader.read(message, rows, &mut |row| {
            if let Some(left) = self.rows_left {
                let Some(after_this) = left.load(Ordering::Relaxed).checked_sub(1) else { return };
                left.store(after_this, Ordering::Relaxed);
            }
            row.tallies.iter().for_each(|tally| tally.add());
            part.binary.count(row.record());
            part.add_row(&self.layout, &mut self.lines, row);
            flush(part);
        })
    }
}

/// Rows to write, as text if the format is one.
#[derive(Debug, Default)]
pub(crate) struct Rows {
    text: Vec<u8>,
    /// The rows that still lack the values of earlier messages, and their size in memory.
    incomplete: Vec<(Heir, StoredRow)>,
    incomplete_size: usize,
    changed: ChangedCells,
    binary: BinaryCounts,
    #[cfg(feature = "parquet")]
    columns: parquet::Columns,
    /// The columns that can change in rows that continue the last one.
    #[cfg(feature = "parquet")]
    varying: Vec<usize>,
}

impl Rows {
    fn add_incomplete<'p>(
        &mut self,
        reader: &mut RowReader<'p>,
        message: &Message<'_, 'p>,
        is_listed: bool,
    ) -> FaultSummary {
        let heir = Heir::new(message, is_listed);
        let (row, faults) = if is_listed || heir.is_request { reader.stored(message) } else { Default::default() };
        self.incomplete_size += size_of::<(Heir, StoredRow)>() + row.size();
        self.incomplete.push((heir, row));
        if is_listed { faults } else { FaultSummary::default() }
    }

    fn add_row(&mut self, layout: &TableLayout, lines: &mut LineWriter, row: &Row<'_, '_>) {
        if !layout.format.is_binary() {
            lines.write(&mut self.text, row, &mut self.changed);
            return self.text.push(b'\n');
        }
        #[cfg(feature = "parquet")]
        if row.continues_last && self.columns.size() > 0 {
            let cell = |number: &usize| Some((*number, row.cell(layout.columns.get(*number)?)));
            return self.columns.add(self.varying.iter().filter_map(cell));
        } else if matches!(layout.table, Table::Records | Table::Fields) {
            self.varying.clear();
            let varying = layout.columns.iter().enumerate().filter(|(_, column)| column.varies(row.is_plain));
            self.varying.extend(varying.map(|(number, _)| number));
        }
        self.add(layout, row.cells(), row.has_inferred_topic);
    }

    pub(crate) fn add_stored<'c>(
        &mut self,
        layout: &'c TableLayout,
        cells: impl Iterator<Item = StoredCell<'c>>,
        has_inferred_topic: bool,
    ) {
        #[cfg(feature = "parquet")]
        if layout.format == TableFormat::Parquet {
            return self.columns.add_stored(cells);
        }
        self.add(layout, cells.map(StoredCell::into_plain), has_inferred_topic);
    }

    fn add<'c>(&mut self, layout: &'c TableLayout, cells: impl Iterator<Item = CellRef<'c>>, has_inferred_topic: bool) {
        match layout.format {
            TableFormat::Csv => rows::csv(&mut self.text, cells, &mut self.changed),
            TableFormat::Ndjson => {
                rows::json(&mut self.text, layout.headings().map(|(name, _)| name).zip(cells));
                self.text.pop();
                lines::end_object(&mut self.text, has_inferred_topic);
                self.text.push(b'\n');
            }
            #[cfg(feature = "parquet")]
            TableFormat::Parquet => self.columns.add(cells.enumerate()),
        }
    }
}

impl Part for Rows {
    fn size(&self) -> usize {
        let size = self.text.len() + self.incomplete_size;
        #[cfg(feature = "parquet")]
        let size = size + self.columns.size();
        size
    }
}

/// Writes rows in the format of a table.
pub(crate) struct TableWriter {
    layout: Arc<TableLayout>,
    has_header: bool,
    escapes_line_breaks: bool,
    changed: ChangedCells,
    #[cfg(feature = "parquet")]
    parquet: Option<parquet::ParquetWriter>,
}

impl TableWriter {
    #[cfg_attr(not(feature = "parquet"), allow(unused_variables, reason = "only Parquet needs threads"))]
    pub(crate) fn new(layout: Arc<TableLayout>, jobs: NonZeroUsize, options: &FormatOptions<'_>) -> io::Result<Self> {
        Ok(Self {
            #[cfg(feature = "parquet")]
            parquet: match layout.format {
                TableFormat::Parquet => {
                    Some(parquet::ParquetWriter::new(layout.headings(), parquet::encoders(layout.table, jobs))?)
                }
                _ => None,
            },
            has_header: layout.format != TableFormat::Csv,
            escapes_line_breaks: layout.format == TableFormat::Csv && options.reaches_terminal,
            changed: ChangedCells::default(),
            layout,
        })
    }

    pub(crate) fn write(&mut self, rows: &mut Rows, out: &mut dyn Write) -> io::Result<()> {
        if !std::mem::replace(&mut self.has_header, true) {
            let mut header = Vec::new();
            rows::csv_header(&mut header, self.layout.headings().map(|(name, _)| name));
            out.write_all(&header)?;
        }
        #[cfg(feature = "parquet")]
        if let Some(parquet) = &mut self.parquet {
            parquet.add(&mut rows.columns, out)?;
        }
        if self.escapes_line_breaks {
            rows.text = rows::csv_for_terminal(&rows.text);
        }
        out.write_all(&rows.text)?;
        rows.text.clear();
        self.changed.add(&std::mem::take(&mut rows.changed));
        Ok(())
    }

    /// Says how many of the written cells were changed, and where their exact values are.
    pub(crate) fn note_on_changes(&self) -> Option<String> {
        binary::note_on_changes(&self.changed, &self.layout)
    }

    pub(crate) fn finish(&mut self, out: &mut dyn Write) -> io::Result<()> {
        self.write(&mut Rows::default(), out)?;
        #[cfg(feature = "parquet")]
        if let Some(parquet) = &mut self.parquet {
            parquet.finish(out)?;
        }
        Ok(())
    }
}
