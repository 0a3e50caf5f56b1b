//! Warns about keys and values that a table of records leaves out.
//!
//! The columns `key` and `value` are null for bytes that aren't text. Without the column that has those bytes, such a
//! value looks like a tombstone.

use kafkascope_base::units::counted;
use kafkascope_query::records::Record;

use super::TableLayout;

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
