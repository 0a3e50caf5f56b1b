//! Writes a table as comma-separated values, with the keys of its columns in the first line.

use kafkascope_document::{Table, UNFILTERED};

use crate::rows::{self, ChangedCells};

pub fn write(table: &Table, changed: &mut ChangedCells) -> Vec<u8> {
    let mut out = Vec::new();
    let unfiltered = table.unfiltered_keys();
    let bounds = table.bound_columns();
    let columns = || table.columns.iter().chain(&bounds);
    let keys = columns().map(|column| &*column.heading.key);
    rows::csv_header(&mut out, keys.chain(unfiltered.as_ref().map(|_| UNFILTERED)));
    for row in 0..table.rows.len() {
        let cells = columns().map(|column| column.cell(row));
        rows::csv(&mut out, cells.chain(&unfiltered).map(Into::into), changed);
    }
    out
}
