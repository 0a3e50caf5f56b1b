//! Measures the columns of a table, and shortens their cells to the widths that they get.

use kafkascope_base::table::Align;
use kafkascope_base::width::{start, width};
use kafkascope_document::{FilledColumn, Style, Table};

use crate::document::cell;
use crate::document::fit::{Demand, Overflow, fit};

/// A wrapped text gets at least this width.
pub(super) const MIN_WRAPPED: usize = 20;

/// The widths of a text or a list of names in a table of data: see [`Demand`].
const FULL_TEXT: usize = 100;
const READABLE_TEXT: usize = 24;

/// The widths of a name in a summary, without the words around it.
const FULL_NAME: usize = 48;
const READABLE_NAME: usize = 32;
const LEAST_NAME: usize = 16;
/// Names are shortened in steps, so that a name tends to have the same form in all tables of a summary.
const NAME_STEP: usize = 8;

pub(super) struct TextColumn {
    title: String,
    pub cells: Vec<String>,
    pub width: usize,
    align: Align,
}

/// The columns of a table that fit into `room`.
pub(super) fn fitted(table: &Table, room: usize) -> Vec<TextColumn> {
    let mut demands: Vec<_> = table.shown_columns().map(|column| (column, demand(table, column))).collect();
    if table.style == Style::Summary
        && let Some((_, last)) = demands.last_mut()
    {
        // The last column is wrapped into the room that the others leave.
        let wrapped = last.full.min(MIN_WRAPPED);
        *last = Demand { full: wrapped, readable: wrapped, least: wrapped, ..*last };
    }
    let shown = fit(demands, room, Overflow::Allow);
    let mut columns = Vec::new();
    for (position, &(column, width)) in shown.iter().enumerate() {
        columns.push(match table.style {
            Style::Data => with_texts_cut(table, column, width),
            Style::Summary if position + 1 == shown.len() => TextColumn::new(table, column, FULL_NAME),
            Style::Summary => with_names_cut(table, column, width),
        });
    }
    columns
}

fn demand(table: &Table, column: &FilledColumn) -> Demand {
    let priority = column.heading.priority;
    let width_with = |limit| TextColumn::new(table, column, limit).width;
    if table.style == Style::Summary {
        return Demand {
            priority,
            full: width_with(FULL_NAME),
            readable: width_with(READABLE_NAME),
            least: width_with(LEAST_NAME),
        };
    }
    let full = width_with(FULL_TEXT);
    let readable = match table.align(column) {
        Align::Left => column.cells.iter().map(cell::address_width).fold(READABLE_TEXT, usize::max).min(full),
        Align::Right => full,
    };
    Demand { priority, full, readable, least: readable }
}

fn with_texts_cut(table: &Table, column: &FilledColumn, room: usize) -> TextColumn {
    let mut cut = TextColumn::new(table, column, room);
    cut.title = start(&cut.title, room).into_owned();
    cut.width = widest(&cut.cells).max(room);
    cut
}

fn with_names_cut(table: &Table, column: &FilledColumn, room: usize) -> TextColumn {
    let mut limit = FULL_NAME;
    loop {
        let cut = TextColumn::new(table, column, limit);
        if cut.width <= room || limit <= LEAST_NAME {
            return cut;
        }
        limit -= NAME_STEP;
    }
}

fn widest(texts: &[String]) -> usize {
    texts.iter().map(|text| width(text)).max().unwrap_or(0)
}

impl TextColumn {
    /// Formats a column with its texts and names shortened to `limit`.
    fn new(table: &Table, column: &FilledColumn, limit: usize) -> Self {
        let mut cells = cell::texts(column.cells.iter(), limit);
        if table.style == Style::Summary {
            for ((text, cell), row) in cells.iter_mut().zip(&column.cells).zip(&table.rows) {
                if cell.is_empty() || row.continues_subject && column.layout.is_of_subject {
                    text.clear();
                }
            }
        }
        let title = column.heading.title.to_string();
        Self { width: widest(&cells).max(width(&title)), title, cells, align: table.align(column) }
    }

    pub(super) fn padded_title(&self) -> String {
        self.padded(&self.title)
    }

    pub(super) fn padded_cell(&self, row: usize) -> String {
        self.padded(self.cells.get(row).map_or("", String::as_str))
    }

    fn padded(&self, text: &str) -> String {
        let padding = " ".repeat(self.width.saturating_sub(width(text)));
        match self.align {
            Align::Left => text.to_owned() + &padding,
            Align::Right => padding + text,
        }
    }
}
