//! Tables with one row per message, exchange, record batch, record or field, for databases and spreadsheets.
//!
//! The columns are the same for every capture. To add one, add it to the table in `schema`.

mod field;
mod json_path;
mod lines;
mod message;
#[cfg(feature = "parquet")]
mod parquet;
mod reader;
mod schema;
mod stored;

use std::io::{self, Write};
use std::num::NonZeroUsize;
use std::sync::Arc;
use std::sync::atomic::{AtomicBool, Ordering};

use clap::ValueEnum;
pub(crate) use kafkascope_document::{CellRef, ColumnType};
use kafkascope_pipeline::{self as pipeline, Input, Part, Renderer, Report, Summary, Unit};
use kafkascope_protocol::dissect::{DecodeOptions, FaultSummary};
use kafkascope_traffic::conversation::Message;

pub use self::field::FieldColumn;
pub(crate) use self::lines::LineWriter;
pub(crate) use self::reader::RowReader;
use self::schema::Row;
pub use self::schema::Table;
pub(crate) use self::stored::{StoredCell, StoredRow};
use super::format::FormatOptions;
use super::rows;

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

/// A table with the columns that the user wants.
#[derive(Debug, Clone)]
pub struct TableLayout {
    pub table: Table,
    pub format: TableFormat,
    /// Further columns.
    pub fields: Vec<FieldColumn>,
    /// Names of the captures.
    pub sources: Vec<Arc<str>>,
}

impl TableLayout {
    /// The layout with the names of the captures that are read.
    pub(crate) fn for_input(mut self, input: &Input<'_, '_>) -> Arc<Self> {
        if let Input::Captures(input) = input {
            self.sources = input.captures.sources().iter().map(|source| source.name().into()).collect();
        }
        Arc::new(self)
    }

    /// Names and types of all columns.
    pub(crate) fn columns(&self) -> impl Iterator<Item = (&str, ColumnType)> + Clone {
        let columns = self.table.columns().iter().map(|column| (column.name, column.ty));
        let fields = self.fields.iter().map(|field| (field.name.as_str(), ColumnType::Text));
        columns.chain(fields)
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
    input: Input<'_, 'p>,
    layout: TableLayout,
    numbers: Option<&[u64]>,
    options: &FormatOptions<'p>,
    out: &mut dyn Write,
) -> io::Result<Summary> {
    let only = numbers.map(|numbers| Only { numbers, is_done: AtomicBool::new(false) });
    let layout = layout.for_input(&input);
    let writer = TableWriter::new(Arc::clone(&layout), input.jobs())?;
    let explains = input.is_filtered() && layout.table.has_records();
    let mut report =
        TableReport { layout, decoding: options.decoding, only: only.as_ref(), writer, has_rows: false, out };
    let mut summary = pipeline::run(input, &mut report)?;
    if explains && !report.has_rows && summary.messages.messages > 0 {
        summary.no_match = Some(NO_RECORD.to_owned());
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
    out: &'o mut dyn Write,
    layout: Arc<TableLayout>,
    decoding: DecodeOptions<'p>,
    writer: TableWriter,
    has_rows: bool,
}

impl<'o, 'p> Report<'p> for TableReport<'o, 'p> {
    type Renderer = TableRenderer<'o, 'p>;

    fn unit(&self) -> Unit {
        if self.layout.table.has_records() { Unit::Records } else { Unit::Messages }
    }

    fn searches_repairs(&self) -> bool {
        self.layout.table == Table::Fields
    }

    fn renderer(&self) -> TableRenderer<'o, 'p> {
        let reader = RowReader::new(Arc::clone(&self.layout), self.decoding);
        TableRenderer {
            layout: Arc::clone(&self.layout),
            lines: LineWriter::new(&self.layout),
            reader,
            only: self.only,
        }
    }

    fn merge(&mut self, part: &mut Rows) -> io::Result<()> {
        self.has_rows |= part.size() > 0;
        self.writer.write(part, self.out)
    }

    fn flush(&mut self) -> io::Result<()> {
        self.out.flush()
    }

    fn is_done(&self) -> bool {
        self.only.is_some_and(|only| only.is_done.load(Ordering::Relaxed))
    }

    fn finish(&mut self) -> io::Result<()> {
        self.writer.finish(self.out)
    }
}

struct TableRenderer<'o, 'p> {
    only: Option<&'o Only<'o>>,
    layout: Arc<TableLayout>,
    lines: LineWriter,
    reader: RowReader<'p>,
}

impl<'p> Renderer<'p> for TableRenderer<'_, 'p> {
    type Part = Rows;

    fn message(
        &mut self,
        message: &Message<'_, 'p>,
        part: &mut Rows,
        flush: &mut dyn FnMut(&mut Rows),
    ) -> FaultSummary {
        self.rows(message, pipeline::Rows::default(), part, flush)
    }

    fn rows(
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
        self.reader.read(message, rows, &mut |row| {
            row.tallies.iter().for_each(|tally| tally.add());
            part.add_row(&self.layout, &mut self.lines, row);
            flush(part);
        })
    }
}

/// Rows to write, as text if the format is one.
#[derive(Debug, Default)]
pub(crate) struct Rows {
    text: Vec<u8>,
    #[cfg(feature = "parquet")]
    columns: parquet::Columns,
    /// The columns that can change in rows that continue the last one.
    #[cfg(feature = "parquet")]
    varying: Vec<usize>,
}

impl Rows {
    fn add_row(&mut self, layout: &TableLayout, lines: &mut LineWriter, row: &Row<'_, '_>) {
        if !layout.format.is_binary() {
            lines.write(&mut self.text, row);
            return self.text.push(b'\n');
        }
        #[cfg(feature = "parquet")]
        if row.continues_last && self.columns.size() > 0 {
            return self.columns.add(self.varying.iter().map(|column| (*column, row.cell(*column))));
        } else if matches!(layout.table, Table::Records | Table::Fields) {
            self.varying.clear();
            self.varying.extend((0..layout.table.columns().len()).filter(|column| row.varying(*column).is_some()));
        }
        self.add(layout, row.cells());
    }

    pub(crate) fn add_stored<'c>(&mut self, layout: &'c TableLayout, cells: impl Iterator<Item = StoredCell<'c>>) {
        #[cfg(feature = "parquet")]
        if layout.format == TableFormat::Parquet {
            return self.columns.add_stored(cells);
        }
        self.add(layout, cells.map(StoredCell::into_plain));
    }

    fn add<'c>(&mut self, layout: &'c TableLayout, cells: impl Iterator<Item = CellRef<'c>>) {
        match layout.format {
            TableFormat::Csv => rows::csv(&mut self.text, cells),
            TableFormat::Ndjson => {
                rows::json(&mut self.text, layout.columns().map(|(name, _)| name).zip(cells));
                self.text.push(b'\n');
            }
            #[cfg(feature = "parquet")]
            TableFormat::Parquet => self.columns.add(cells.enumerate()),
        }
    }
}

impl Part for Rows {
    fn size(&self) -> usize {
        let size = self.text.len();
        #[cfg(feature = "parquet")]
        let size = size + self.columns.size();
        size
    }
}

/// Writes rows in the format of a table.
pub(crate) struct TableWriter {
    layout: Arc<TableLayout>,
    has_header: bool,
    #[cfg(feature = "parquet")]
    parquet: Option<parquet::ParquetWriter>,
}

impl TableWriter {
    #[cfg_attr(not(feature = "parquet"), allow(unused_variables, reason = "only Parquet needs threads"))]
    pub(crate) fn new(layout: Arc<TableLayout>, jobs: NonZeroUsize) -> io::Result<Self> {
        Ok(Self {
            #[cfg(feature = "parquet")]
            parquet: match layout.format {
                TableFormat::Parquet => {
                    Some(parquet::ParquetWriter::new(layout.columns(), parquet::encoders(layout.table, jobs))?)
                }
                _ => None,
            },
            has_header: layout.format != TableFormat::Csv,
            layout,
        })
    }

    pub(crate) fn write(&mut self, rows: &mut Rows, out: &mut dyn Write) -> io::Result<()> {
        if !std::mem::replace(&mut self.has_header, true) {
            let mut header = Vec::new();
            rows::csv_header(&mut header, self.layout.columns().map(|(name, _)| name));
            out.write_all(&header)?;
        }
        #[cfg(feature = "parquet")]
        if let Some(parquet) = &mut self.parquet {
            parquet.add(&mut rows.columns, out)?;
        }
        out.write_all(&rows.text)?;
        rows.text.clear();
        Ok(())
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
