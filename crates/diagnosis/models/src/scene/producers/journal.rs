//! The list of all transactions.

use kafkascope_base::duration::Duration;
use kafkascope_base::measured::Measured;

use super::transactions::may_have_begun_elsewhere;
use crate::model::{JournalEntry, Models, OpenTime};
use crate::scene::Connectivity;

#[derive(Debug)]
pub struct ListedTransaction {
    pub entry: JournalEntry,
    /// Its age, if it hasn't ended, and the capture would have shown its end.
    pub open: Option<OpenTime>,
}

impl ListedTransaction {
    /// The time from its first write until its outcome was decided.
    pub fn duration(&self) -> Option<Measured<Duration>> {
        Some(self.entry.open_time.or(self.open)?.duration(self.entry.has_start))
    }
}

/// The transactions that the filter selects, in the order in which they began.
pub fn listed_transactions(connectivity: &Connectivity<'_>) -> Vec<ListedTransaction> {
    let models = connectivity.models;
    // Other leaders tell the coordinator of their first writes, on the connections between brokers.
    let has_other_leaders = models.nodes.replication_period().is_some();
    let mut listed = Vec::new();
    for (position, mut entry) in models.producers.transactions.journal(&models.names).enumerate() {
        if !has_other_leaders && may_have_begun_elsewhere(models, entry.instance, entry.first.key) {
            entry.has_start = false;
        }
        if entry.is_selected {
            listed.push(ListedTransaction { open: open_time(models, &entry, position), entry });
        }
    }
    listed.sort_by_key(|transaction| transaction.entry.first.time);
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
