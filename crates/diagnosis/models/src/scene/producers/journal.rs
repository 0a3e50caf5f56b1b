//! The list of all transactions.

use kafkascope_base::sort::SmallCodeSort;

use crate::model::{JournalEntry, Models, OpenTime};

#[derive(Debug)]
pub struct ListedTransaction {
    pub entry: JournalEntry,
    /// Its age, if it hasn't ended, and the capture would have shown its end.
    pub open: Option<OpenTime>,
}

/// The transactions that the filter selects, in the order in which they began.
pub fn listed_transactions(models: &Models) -> Vec<ListedTransaction> {
    let mut listed = Vec::new();
    for (position, entry) in models.producers.transactions.journal(&models.names).enumerate() {
        if entry.is_selected {
            listed.push(ListedTransaction { open: open_time(models, &entry, position), entry });
        }
    }
    listed.small_code_sort_by_key(|transaction| transaction.entry.first.time);
    listed
}

fn open_time(models: &Models, entry: &JournalEntry, position: usize) -> Option<OpenTime> {
    let id = models.producers.transactions.id(entry.id)?;
    let open = id.open_transaction()?;
    if open.entry != Some(position) {
        return None;
    }
    let watched = id.watched(&models.coverage, &models.connections)?;
    Some(open.open_time(watched.end()))
}
