//! Tables, which the script of the page makes sortable.

use askama::Template;
use kafkascope_base::table::Align;
use kafkascope_formats::sheet;
use kafkascope_query::sheet::{Cell, Sheet};

use crate::describe;

const MAX_ROWS: usize = 50;
/// Columns of a text or a list of names.
const MAX_CELL: usize = 48;

#[derive(Debug, Template)]
#[template(path = "table.html", whitespace = "suppress")]
pub(crate) struct Table {
    columns: Vec<Column>,
    rows: Vec<Row>,
    note: Option<String>,
}

#[derive(Debug)]
struct Row {
    is_marked: bool,
    /// Each with the number by which it is sorted, if it has one.
    cells: Vec<(String, Option<f64>)>,
}

#[derive(Debug)]
struct Column {
    title: String,
    is_number: bool,
}

impl Table {
    /// Has the first rows of a sheet, without empty columns. `command` prints all of them.
    pub(crate) fn new(sheet: &Sheet, command: &str) -> Self {
        let is_cut = sheet.rows.len() > MAX_ROWS;
        let rows = || sheet.rows.iter().take(MAX_ROWS).chain(sheet.others.as_ref().filter(|_| !is_cut));
        let cells = |position: usize| rows().filter_map(move |row| row.get(position)).filter(|cell| !cell.is_empty());
        let shown = || {
            sheet.columns.iter().enumerate().filter(|(position, _)| *position == 0 || cells(*position).next().is_some())
        };
        let positions: Vec<usize> = shown().map(|(position, _)| position).collect();
        let texts = |row: &Vec<Cell>| {
            let cells = positions.iter().filter_map(|position| row.get(*position));
            Row {
                is_marked: false,
                cells: cells.map(|cell| (sheet::text(cell, MAX_CELL), sheet::order(cell))).collect(),
            }
        };
        Self {
            columns: shown()
                .map(|(position, column)| Column {
                    title: column.title.to_string(),
                    is_number: !cells(position).any(sheet::is_text),
                })
                .collect(),
            rows: rows().map(texts).collect(),
            note: is_cut.then(|| format!("The first {MAX_ROWS} of {} rows. For all: {command}", sheet.rows.len())),
        }
    }
}

impl From<&describe::table::Table> for Table {
    fn from(table: &describe::table::Table) -> Self {
        let shown = table.filled();
        let headings = shown.iter().filter_map(|at| table.headings.get(*at));
        let row = |row: &describe::table::Row| {
            let cells = shown.iter().filter_map(|at| row.cells.get(*at));
            Row { is_marked: row.is_marked, cells: cells.map(|it| (it.text(), it.order)).collect() }
        };
        Self {
            columns: headings.map(|it| Column { title: it.0.to_owned(), is_number: it.1 == Align::Right }).collect(),
            rows: table.rows.iter().map(row).collect(),
            note: table.notes().cloned().reduce(|notes, note| format!("{notes}. {note}")),
        }
    }
}
