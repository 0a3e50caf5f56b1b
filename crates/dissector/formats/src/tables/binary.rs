//! Warns about keys and values that a table of records leaves out, and about cells that CSV changes.
//!
//! The columns `key` and `value` are null for bytes that aren't text. Without the column that has those bytes, such a
//! value looks like a tombstone.

use kafkascope_base::units::counted;
use kafkascope_query::records::Record;

use super::{Table, TableLayout};
use crate::rows::ChangedCells;

/// How many of the written keys and values aren't text.
#[derive(Debug, Default)]
pub(super) struct BinaryCounts {
    keys: u64,
    values: u64,
}

impl BinaryCounts {
    #[inline]
    pub(super) fn count(&mut self, record: &Record) {
        self.keys += u64::from(record.key.as_binary().is_some());
        self.values += u64::from(record.value.as_binary().is_some());
    }

    pub(super) fn add(&mut self, other: &Self) {
        self.keys += other.keys;
        self.values += other.values;
    }

    pub(super) fn note(&self, layout: &TableLayout) -> Option<String> {
        let mut notes = Vec::new();
        for (column, count) in [("key", self.keys), ("value", self.values)] {
            let bytes_column = format!("{column}_bytes");
            if count > 0 && layout.has_own_column(column) && !layout.has_own_column(&bytes_column) {
                let records = counted(count, "record", "records");
                notes.push(format!(
                    "{column} is null for {records} in which it isn't text: add {bytes_column} to --fields"
                ));
            }
        }
        (!notes.is_empty()).then(|| notes.join("; "))
    }
}

/// Says how many cells were changed, and where their exact values are.
pub(super) fn note_on_changes(changed: &ChangedCells, layout: &TableLayout) -> Option<String> {
    let count = changed.note()?;
    let bytes_columns: Option<Vec<&str>> = changed.columns().map(|column| bytes_column(column, layout)).collect();
    let Some(mut bytes_columns) = bytes_columns else {
        return Some(format!("{count}; JSON and Parquet have the exact values"));
    };
    if bytes_columns.iter().all(|name| layout.has_own_column(name)) {
        return Some(format!("{count}; the exact values are in {}", bytes_columns.join(" and ")));
    }
    bytes_columns.retain(|name| !layout.has_own_column(name));
    Some(format!("{count}; for the exact values, add {} to --fields", bytes_columns.join(",")))
}

/// The column that has the exact values of the one with this number, if there is any.
fn bytes_column(number: usize, layout: &TableLayout) -> Option<&'static str> {
    match (layout.table, layout.own_name(&layout.columns.get(number)?.name)?) {
        (Table::Records, "key") => Some("key_bytes"),
        (Table::Records, "value") => Some("value_bytes"),
        _ => None,
    }
}
