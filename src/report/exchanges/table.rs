//! The table of exchanges: a row combines the values of the request with those of the response.

use std::io::{self, Write};
use std::sync::Arc;

use kafkascope_analysis::exchange::pairing::{Exchange, Half, Item, Outcome};
use kafkascope_analysis::pipeline::{LARGE, Part};
use kafkascope_traffic::conversation::Unanswered;

use crate::report::tables::{Cell, Rows, TableLayout, TableWriter};

pub(super) struct ExchangeTable {
    pub(super) layout: Arc<TableLayout>,
    writer: TableWriter,
    /// Rows that weren't written yet.
    rows: Rows,
}

impl ExchangeTable {
    pub(super) fn new(layout: Arc<TableLayout>) -> io::Result<Self> {
        Ok(Self { writer: TableWriter::new(Arc::clone(&layout))?, layout, rows: Rows::default() })
    }

    pub(super) fn item(&mut self, item: &Item, out: &mut dyn Write) -> io::Result<()> {
        let Item::Exchange(exchange) = item else { return Ok(()) };
        self.rows.add(&self.layout, cells(exchange, self.layout.table.columns().len()));
        if self.rows.size() >= LARGE { self.writer.write(&mut self.rows, out) } else { Ok(()) }
    }

    pub(super) fn finish(&mut self, out: &mut dyn Write) -> io::Result<()> {
        self.writer.write(&mut self.rows, out)?;
        self.writer.finish(out)
    }
}

/// The values of an exchange: `columns` that messages have, the outcome, and further fields. Where both messages have a
/// value, it is that of the request.
fn cells(exchange: &Exchange, columns: usize) -> Vec<Cell> {
    let [request, response] =
        [exchange.request.as_deref(), exchange.response()].map(|half| half.map_or(&[][..], |half: &Half| &half.cells));
    let is_empty = |cell: &Cell| match cell {
        Cell::Null => true,
        Cell::Texts(texts) => texts.is_empty(),
        _ => false,
    };
    let count = request.len().max(response.len());
    let cell = |column: usize| {
        let own = request.get(column).filter(|cell| !is_empty(cell));
        own.or_else(|| response.get(column)).or_else(|| request.get(column)).cloned().unwrap_or(Cell::Null)
    };
    let outcome = [Cell::text(outcome(exchange)), exchange.resends.map_or(Cell::Null, Cell::count)];
    (0..columns).map(cell).chain(outcome).chain((columns..count).map(cell)).collect()
}

fn outcome(exchange: &Exchange) -> &'static str {
    match exchange.outcome {
        Outcome::Answered(_) if exchange.request.is_none() => "request not captured",
        Outcome::Answered(_) => "answered",
        Outcome::NotRequested => "no response requested",
        Outcome::Unanswered(Unanswered::NotCaptured) => "response not captured",
        Outcome::Unanswered(Unanswered::Closed) => "connection closed",
        Outcome::Unanswered(Unanswered::Skipped) => "no answer",
        Outcome::Unanswered(Unanswered::EndOfCapture) => "capture ended",
        Outcome::Pending => "pending",
    }
}
