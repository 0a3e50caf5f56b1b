//! Writes a table as comma-separated values, with the keys of its columns in the first line.

use kafkascope_document::Table;

use crate::rows;

pub fn write(table: &Table) -> Vec<u8> {
    let mut out = Vec::new();
    rows::csv_header(&mut out, table.columns.iter().map(|column| &*column.heading.key));
    for row in 0..table.rows.len() {
        rows::csv(&mut out, table.columns.iter().map(|column| column.cell(row).into()));
    }
    out
}
