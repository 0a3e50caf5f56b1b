//! The table of exchanges: a row combines the values of the request with those of the response.

use std::io::{self, Write};
use std::num::NonZeroUsize;
use std::sync::Arc;

use kafkascope_pipeline::{LARGE, Part};
use kafkascope_query::exchange::{Exchange, Listed};

use super::Summarized;
use crate::tables::{CellRef, Rows, Source, StoredCell, TableLayout, TableWriter};

pub(super) struct ExchangeTable {
    pub(super) layout: Arc<TableLayout>,
    writer: TableWriter,
    /// Rows that weren't written yet.
    rows: Rows,
}

impl ExchangeTable {
    pub(super) fn new(layout: Arc<TableLayout>, jobs: NonZeroUsize) -> io::Result<Self> {
        Ok(Self { writer: TableWriter::new(Arc::clone(&layout), jobs)?, layout, rows: Rows::default() })
    }

    pub(super) fn item(&mut self, item: &Listed<Summarized>, out: &mut dyn Write) -> io::Result<()> {
        let Listed::Exchange(exchange) = item else { return Ok(()) };
        self.rows.add_stored(&self.layout, cells(exchange, &self.layout));
        if self.rows.size() >= LARGE { self.writer.write(&mut self.rows, out) } else { Ok(()) }
    }

    pub(super) fn finish(&mut self, out: &mut dyn Write) -> io::Result<()> {
        self.writer.write(&mut self.rows, out)?;
        self.writer.finish(out)
    }
}

/// The values of an exchange: those of its messages, its outcome, and further fields. Where both messages have a
/// value, it is that of the request.
fn cells<'e>(exchange: &'e Exchange<Summarized>, layout: &'e TableLayout) -> impl Iterator<Item = StoredCell<'e>> {
    let [request, response] = [exchange.request(), exchange.response()].map(|half| half.map(|half| &half.cells));
    let columns = &layout.columns;
    let cell = move |column: usize| {
        let own = request.map_or(StoredCell::Plain(CellRef::Null), |request| request.get(column));
        if !matches!(own, StoredCell::Plain(CellRef::Null | CellRef::Texts([]))) {
            return own;
        }
        let of_exchange = match columns.get(column).map(|column| &column.source) {
            Some(Source::Outcome) if exchange.request.is_none() => CellRef::Text(exchange.instead_of_request().into()),
            Some(Source::Outcome) => CellRef::Text(exchange.outcome.name().into()),
            Some(Source::Exchange(get)) => CellRef::Flag(get(exchange.facts())),
            Some(Source::Resends) => exchange.resends.map_or(CellRef::Null, |resend| CellRef::count(resend.request)),
            _ => return response.map_or(own, |response| response.get(column)),
        };
        StoredCell::Plain(of_exchange)
    };
    (0..columns.len()).map(cell)
}
