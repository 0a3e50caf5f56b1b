//! Rows as lines of CSV or JSON. What the records of a batch or the fields of a message have in common is only
//! formatted once.

use kafkascope_render::json::{integer, string};

use super::column::Getter;
use super::row::Row;
use super::{CellRef, TableFormat, TableLayout};
use crate::rows::{write_csv, write_json};

/// Writes the rows of one thread.
#[derive(Debug)]
pub(crate) struct LineWriter {
    is_json: bool,
    /// What comes before the value of each column.
    labels: Vec<Vec<u8>>,
    /// The last row without the values that vary, and for each of these its position there and its source.
    common: Vec<u8>,
    gaps: Vec<(usize, Varying)>,
}

/// Where a value that varies comes from. Finding that out for each cell would add a tenth to the table of fields.
#[derive(Debug, Clone, Copy)]
enum Varying {
    Getter(Getter),
    /// The column with this number.
    Column(usize),
}

impl LineWriter {
    pub(crate) fn new(layout: &TableLayout) -> Self {
        let is_json = layout.format == TableFormat::Ndjson;
        let label = |(number, (name, _))| {
            let mut label = Vec::from_iter(if number > 0 { Some(b',') } else { is_json.then_some(b'{') });
            if is_json {
                string(&mut label, name);
                label.push(b':');
            }
            label
        };
        Self {
            is_json,
            labels: layout.headings().enumerate().map(label).collect(),
            common: Vec::new(),
            gaps: Vec::new(),
        }
    }

    /// Appends a row, without a line break.
    pub(crate) fn write(&mut self, out: &mut Vec<u8>, row: &Row<'_, '_>) {
        let Self { is_json, labels, common, gaps } = self;
        if !row.continues_last {
            common.clear();
            gaps.clear();
            // A row with a whole message may be large, and isn't needed again.
            let target = if row.layout.table.splits_messages() { &mut *common } else { &mut *out };
            for (number, (column, label)) in row.layout.columns.iter().zip(&*labels).enumerate() {
                target.extend_from_slice(label);
                if column.varies(row.is_plain) {
                    gaps.push((target.len(), column.getter().map_or(Varying::Column(number), Varying::Getter)));
                } else {
                    write_cell(target, *is_json, &row.cell(column));
                }
            }
            target.extend(is_json.then_some(b'}'));
        }
        let mut copied = 0;
        for (position, varying) in gaps.iter() {
            out.extend_from_slice(common.get(copied..*position).unwrap_or_default());
            match varying {
                Varying::Getter(get) => write_cell(out, *is_json, &get(row)),
                Varying::Column(number) => write_column(out, *is_json, row, *number),
            }
            copied = *position;
        }
        out.extend_from_slice(common.get(copied..).unwrap_or_default());
    }
}

#[inline(never)]
fn write_column(out: &mut Vec<u8>, is_json: bool, row: &Row<'_, '_>, number: usize) {
    if let Some(column) = row.layout.columns.get(number) {
        write_cell(out, is_json, &row.cell(column));
    }
}

#[allow(clippy::inline_always, reason = "a call would take as long as writing a number")]
#[inline(always)]
fn write_cell(out: &mut Vec<u8>, is_json: bool, cell: &CellRef<'_>) {
    match cell {
        CellRef::Int(number) => integer(out, *number),
        CellRef::Text(text) if is_json => string(out, text),
        _ if is_json => write_json(out, cell),
        _ => write_csv(out, cell),
    }
}
