//! Sheets as tables.

use askama::Template;
use kafkascope_query::sheet::{Cell, Sheet};

use crate::sheet;

const MAX_ROWS: usize = 50;
/// Columns of a text or a list of names.
const MAX_CELL: usize = 48;

#[derive(Debug, Template)]
#[template(path = "table.html", whitespace = "suppress")]
pub(crate) struct Table {
    columns: Vec<Column>,
    rows: Vec<Vec<String>>,
    note: Option<String>,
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
            positions.iter().filter_map(|position| Some(sheet::text(row.get(*position)?, MAX_CELL))).collect()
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
