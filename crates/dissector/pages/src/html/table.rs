//! Writes a table of a document as HTML. The script of the page makes it sortable.

use std::io;

use askama::Template;
use kafkascope_document::{Cell, FilledColumn, Style, Table};
use kafkascope_formats::document::cell;

/// The width of a text or a list of names in a table of data.
const MAX_CELL: usize = 48;

#[derive(Template)]
#[template(path = "table.html", whitespace = "suppress")]
struct Markup<'a> {
    table: &'a Table,
    /// The columns that are shown, each with whether it has numbers.
    columns: Vec<(&'a FilledColumn, bool)>,
}

impl Markup<'_> {
    fn text(&self, cell: &Cell) -> String {
        let room = if self.table.style == Style::Data { MAX_CELL } else { usize::MAX };
        cell::text_in(self.table.style, cell, room)
    }
}

pub fn write(table: &Table) -> io::Result<String> {
    super::render(&Markup {
        table,
        columns: table.shown_columns().map(|column| (column, column.is_numeric())).collect(),
    })
}
