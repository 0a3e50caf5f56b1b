//! Rows as lines of CSV or JSON. What the records of a batch or the fields of a message have in common is only
//! formatted once.

use kafkascope_render::json::string;

use super::schema::Row;
use super::{CellRef, TableFormat, TableLayout};
use crate::rows::{write_csv, write_json};

/// Writes the rows of one thread.
#[derive(Debug)]
pub(crate) struct LineWriter {
    is_json: bool,
    /// What comes before the value of each column.
    labels: Vec<Vec<u8>>,
    /// The last row without the values that vary, and for each of these its position there and its column.
    common: Vec<u8>,
    gaps: Vec<(usize, usize)>,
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
            labels: layout.columns().enumerate().map(label).collect(),
            common: Vec::new(),
            gaps: Vec::new(),
        }
    }

    /// Appends a row, without a line break.
    pub(crate) fn write(&mut self, out: &mut Vec<u8>, row: &Row<'_, '_>) {
        let Self { is_json, labels, common, gaps } = self;
        let write =
            |out: &mut Vec<u8>, cell: &CellRef<'_>| if *is_json { write_json(out, cell) } else { write_csv(out, cell) };
        if !row.continues_last {
            common.clear();
            gaps.clear();
            // A row with a whole message may be large, and isn't needed again.
            let target = if row.table.splits_messages() { &mut *common } else { &mut *out };
            for (column, label) in labels.iter().enumerate() {
                target.extend_from_slice(label);
                if row.is_varying(column) {
                    gaps.push((target.len(), column));
                } else {
                    write(target, &row.cell(column));
                }
            }
            target.extend(is_json.then_some(b'}'));
        }
        let mut copied = 0;
        for (position, column) in gaps.iter() {
            out.extend_from_slice(common.get(copied..*position).unwrap_or_default());
            write(out, &row.cell(*column));
            copied = *position;
        }
        out.extend_from_slice(common.get(copied..).unwrap_or_default());
    }
}
