//! Writes a table of a document as HTML. The script of the page makes it sortable.

use std::io;

use askama::Template;
use kafkascope_document::{Cell, FilledColumn, Part, Style, Table};
use kafkascope_formats::document::cell;

/// The width of a text or a list of names in a table of data.
const MAX_CELL: usize = 48;

#[derive(Template)]
#[template(path = "table.html", whitespace = "suppress")]
struct Markup<'a> {
    table: &'a Table,
    marked_title: Option<String>,
    /// The columns that are shown, each with whether it has numbers.
    columns: Vec<(&'a FilledColumn, bool)>,
}

impl Markup<'_> {
    fn text(&self, cell: &Cell) -> String {
        let room = if self.table.style == Style::Data { MAX_CELL } else { usize::MAX };
        cell::text_in(self.table.style, cell, room)
    }
}

pub fn write(whole: &Table) -> io::Result<String> {
    let mut html = String::new();
    for Part { marked_title, table } in whole.parts() {
        let columns = table.shown_columns().map(|column| (column, column.is_numeric())).collect();
        html += &super::render(&Markup { table: &table, marked_title, columns })?;
    }
    Ok(html)
}
