//! Turns the tables of `stats` and `describe` into those of the screen.

use std::sync::Arc;

use kafkascope_base::table::Align;
use kafkascope_formats::sheet::{is_text, order, text};
use kafkascope_query::sheet;
use kafkascope_report::describe::table::Table;
use ratatui::style::Style;

use super::target::Target;
use crate::table::sheet::{Cell, Column, Line, Row, Sheet};

/// Rows of a table at most, and before the rest is folded.
pub(super) const MAX_ROWS: usize = 5000;
pub(super) const FIRST_ROWS: usize = 8;
/// Width of a list of names at most.
const MAX_CELL: usize = 100;
/// The name that a row is about isn't shortened further than this. Less important columns are hidden instead.
const MIN_SUBJECT: usize = 24;

/// The columns and the first rows of a table of `stats`. Columns without a priority are hidden.
pub(super) fn of_stats(
    table: &sheet::Sheet,
    priority: impl Fn(usize) -> Option<u8>,
    target: impl Fn(usize) -> Target,
) -> (Vec<Column>, Vec<Row>) {
    let rows = || table.rows.iter().take(MAX_ROWS);
    let cells = |column: usize| rows().filter_map(move |row| row.get(column));
    let columns = table.columns.iter().enumerate().map(|(at, column)| {
        let align = if at == 0 || cells(at).any(is_text) { Align::Left } else { Align::Right };
        let priority = priority(at).filter(|_| at == 0 || cells(at).any(|cell| !cell.is_empty()));
        let column = Column::new(column.title.as_ref(), align, priority.unwrap_or(0));
        (if at == 0 { column.at_least(MIN_SUBJECT) } else { column }, priority.is_some())
    });
    let (columns, shown): (Vec<Column>, Vec<bool>) = columns.unzip();
    let cell = |(cell, is_shown): (&sheet::Cell, &bool)| {
        // A column without a width is hidden, but still copied and saved.
        let drawing = if *is_shown { Line::new() } else { vec![(String::new(), Style::new())] };
        // The table shortens names when it knows their column.
        let room = if matches!(cell, sheet::Cell::Text(_)) { usize::MAX } else { MAX_CELL };
        Cell { order: order(cell), drawing, ..text(cell, room).into() }
    };
    let rows = rows().zip(0..).map(|(row, at)| Row::new(row.iter().zip(&shown).map(cell).collect(), target(at)));
    (columns, rows.collect())
}

/// Says how many rows of a table are missing.
pub(super) fn note_limit(sheet: &mut Sheet, count: usize, style: Style) {
    if let more @ 1.. = count.saturating_sub(MAX_ROWS) {
        sheet.text(format!("{more} more; filter the messages to see them"), style);
    }
}

/// Adds a table of `describe`, with `shown` rows before the fold.
pub(super) fn add_described(sheet: &mut Sheet, table: Table, shown: usize, faint: Style) {
    let mut columns: Vec<Column> = table.ranked_headings().iter().map(|it| Column::new(it.0, it.1, it.2)).collect();
    if let Some(last) = columns.last_mut() {
        *last = Column::wrapped(&last.title);
    }
    let notes: Vec<String> = table.notes().cloned().collect();
    let rows = table.rows.into_iter().map(|row| Row {
        cells: row.cells.iter().map(|cell| Cell { order: cell.order, ..cell.text().into() }).collect(),
        target: row.link.map(|link| Target::Subject(Arc::new(link))).unwrap_or_default(),
        is_marked: row.is_marked,
        repeated: row.repeated,
        ..Row::default()
    });
    sheet.folded_table(columns, rows.collect(), shown);
    for note in notes {
        sheet.text(note, faint);
    }
}
