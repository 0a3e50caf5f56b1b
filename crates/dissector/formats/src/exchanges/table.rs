//! The table of exchanges: a row combines the values of the request with those of the response.

use std::io::{self, Write};
use std::num::NonZeroUsize;
use std::sync::Arc;

use kafkascope_pipeline::{LARGE, Part};
use kafkascope_query::exchange::{Exchange, Listed};

use super::Summarized;
use crate::format::FormatOptions;
use crate::tables::{CellRef, Rows, Source, StoredCell, TableLayout, TableWriter};

pub(super) struct ExchangeTable {
    pub(super) layout: Arc<TableLayout>,
    pub(super) writer: TableWriter,
    /// Rows that weren't written yet.
    rows: Rows,
}

impl ExchangeTable {
    pub(super) fn new(layout: Arc<TableLayout>, jobs: NonZeroUsize, options: &FormatOptions<'_>) -> io::Result<Self> {
        Ok(Self { writer: TableWriter::new(Arc::clone(&layout), jobs, options)?, layout, rows: Rows::default() })
    }

    pub(super) fn item(&mut self, item: &Listed<Summarized>, out: &mut dyn Write) -> io::Result<()> {
        let Listed::Exchange(exchange) = item else { return Ok(()) };
        let columns = self.layout.columns.iter().enumerate();
        let cells = columns.map(|(number, column)| cell(exchange, number, column.source));
        let has_inferred_topic = exchange.halves().any(|half| half.data.cells.has_inferred_topic);
        self.rows.add_stored(&self.layout, cells, has_inferred_topic);
        if self.rows.size() >= LARGE { self.writer.write(&mut self.rows, out) } else { Ok(()) }
    }

    pub(super) fn finish(&mut self, out: &mut dyn Write) -> io::Result<()> {
        self.writer.write(&mut self.rows, out)?;
        self.writer.finish(out)
    }
}

/// A value of an exchange, by the number of its column. Where both messages have one, it is that of the request.
#[inline]
fn cell(exchange: &Exchange<Summarized>, number: usize, source: Source) -> StoredCell<'_> {
    if let Source::Exchange(get) = source {
        return StoredCell::Plain(get(exchange.facts()));
    }
    let own = exchange.request().map_or(StoredCell::Plain(CellRef::Null), |request| request.cells.get(number));
    match (own, exchange.response()) {
        (StoredCell::Plain(CellRef::Null | CellRef::Texts([])), Some(response)) => response.cells.get(number),
        (own, _) => own,
    }
}
