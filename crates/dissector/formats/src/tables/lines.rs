//! Rows as lines of CSV or JSON. What the records of a batch or the fields of a message have in common is only
//! formatted once.

use kafkascope_query::filter::ReadCell;
use kafkascope_render::json::{integer, string};

use super::row::Row;
use super::{CellRef, TableFormat, TableLayout};
use crate::rows::{ChangedCells, write_csv, write_json};

/// Writes the rows of one thread.
#[derive(Debug)]
pub(crate) struct LineWriter {
    is_json: bool,
    /// What comes before the value of each column.
    labels: Vec<Vec<u8>>,
    /// The last row without the values that vary, and a gap for each of these.
    common: Vec<u8>,
    gaps: Vec<Gap>,
    /// The columns of the last row that don't vary and were changed.
    changed_in_common: Vec<usize>,
}

/// The place of a value that varies.
#[derive(Debug, Clone, Copy)]
struct Gap {
    /// Its position in [`LineWriter::common`].
    position: usize,
    column: usize,
    /// Looking for a column's getter in each cell would add a tenth to the table of fields.
    getter: Option<ReadCell>,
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
            changed_in_common: Vec::new(),
        }
    }

    /// Appends a row, without a line break.
    pub(crate) fn write(&mut self, out: &mut Vec<u8>, row: &Row<'_, '_>, changed: &mut ChangedCells) {
        let Self { is_json, labels, common, gaps, changed_in_common } = self;
        if !row.continues_last {
            common.clear();
            gaps.clear();
            changed_in_common.clear();
            // A row with a whole message may be large, and isn't needed again.
            let target = if row.layout.table.splits_messages() { &mut *common } else { &mut *out };
            for (number, (column, label)) in row.layout.columns.iter().zip(&*labels).enumerate() {
                target.extend_from_slice(label);
                if column.varies(row.is_plain) {
                    gaps.push(Gap { position: target.len(), column: number, getter: column.getter() });
                } else if write_cell(target, *is_json, &row.cell(column)) {
                    changed_in_common.push(number);
                }
            }
            if *is_json {
                end_object(target, row.has_inferred_topic);
            }
        }
        if *is_json {
            return self.fill_gaps::<true>(out, row, changed);
        }
        for column in changed_in_common {
            changed.count(*column, 1);
        }
        self.fill_gaps::<false>(out, row, changed);
    }

    /// Appends the common part of a row with the values that vary. It is compiled for each format, because it runs for
    /// every cell.
    #[inline]
    fn fill_gaps<const IS_JSON: bool>(&self, out: &mut Vec<u8>, row: &Row<'_, '_>, changed: &mut ChangedCells) {
        let mut copied = 0;
        for gap in &self.gaps {
            out.extend_from_slice(self.common.get(copied..gap.position).unwrap_or_default());
            let is_changed = match gap.getter {
                Some(get) => write_cell(out, IS_JSON, &get(&row.data)),
                None => write_column(out, IS_JSON, row, gap.column),
            };
            if is_changed {
                changed.count(gap.column, 1);
            }
            copied = gap.position;
        }
        out.extend_from_slice(self.common.get(copied..).unwrap_or_default());
    }
}

/// Ends the JSON of a row. The mark is no column, because those are the same for every capture, and few rows have it.
pub(super) fn end_object(out: &mut Vec<u8>, has_inferred_topic: bool) {
    out.extend_from_slice(if has_inferred_topic { b",\"topic_inferred\":true}" } else { b"}" });
}

#[inline(never)]
fn write_column(out: &mut Vec<u8>, is_json: bool, row: &Row<'_, '_>, number: usize) -> bool {
    row.layout.columns.get(number).is_some_and(|column| write_cell(out, is_json, &row.cell(column)))
}

/// Appends a cell, and returns whether it had to be changed.
#[expect(clippy::inline_always, reason = "a call would take as long as writing a number")]
#[inline(always)]
fn write_cell(out: &mut Vec<u8>, is_json: bool, cell: &CellRef<'_>) -> bool {
    match cell {
        CellRef::Int(number) => integer(out, *number),
        CellRef::Text(text) if is_json => string(out, text),
        _ if is_json => write_json(out, cell),
        _ => return write_csv(out, cell),
    }
    false
}
