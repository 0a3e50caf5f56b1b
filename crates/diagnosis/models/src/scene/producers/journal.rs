//! The list of all transactions.

use kafkascope_base::duration::Duration;
use kafkascope_base::measured::Measured;

use super::transactions::may_have_begun_elsewhere;
use crate::model::{Concern, JournalEntry, Models, OpenTime, TransactionOutcome, Watched};
use crate::scene::Connectivity;

#[derive(Debug)]
pub struct ListedTransaction {
    pub entry: JournalEntry,
    /// Its age, if it hasn't ended, and the capture would have shown its end.
    pub open: Option<OpenTime>,
    /// The proof that it began with its first captured request.
    start: Option<Watched>,
}

impl ListedTransaction {
    /// The time from its first write until its outcome was decided.
    pub fn duration(&self) -> Option<Measured<Duration>> {
        Some(self.entry.open_time.or(self.open)?.duration(self.start))
    }
}

/// The transactions that the filter selects, in the order in which they began.
pub fn listed_transactions(connectivity: &Connectivity<'_>) -> Vec<ListedTransaction> {
    let models = connectivity.models;
    // Other leaders tell the coordinator of their first writes, on the connections between brokers.
    let has_other_leaders = models.nodes.replication_period().is_some();
    let mut listed = Vec::new();
    for (position, mut entry) in models.producers.transactions.journal(&models.names).enumerate() {
        if !entry.is_selected || may_have_been_refused(models, &entry) {
            continue;
        }
        let may_be_older = !has_other_leaders && may_have_begun_elsewhere(models, entry.instance, entry.first.key);
        let before = (entry.previous_end, entry.first.time);
        let start = if entry.has_start && !may_be_older {
            models.watched(Concern::Transaction(entry.id), before)
        } else {
            None
        };
        entry.has_start = start.is_some();
        end_at_first_loss(models, &mut entry);
        listed.push(ListedTransaction { open: open_time(models, &entry, position), entry, start });
    }
    listed.sort_by_key(|transaction| transaction.entry.first.time);
    listed
}

/// Whether all that shows a transaction is a request to end it, and the capture may have lost an error for that.
fn may_have_been_refused(models: &Models, entry: &JournalEntry) -> bool {
    entry.has_only_end()
        && entry.outcome == Some(TransactionOutcome::Unconfirmed)
        && models.watched_after(Concern::Outcome(entry.id), entry.first.time).is_none()
}

/// Takes back what follows a loss that may have had the end of a transaction, because that may belong to the next one.
fn end_at_first_loss(models: &Models, entry: &mut JournalEntry) {
    let watched = models.watched_from(Concern::Outcome(entry.id), entry.first.time);
    if watched.end() >= entry.last {
        return;
    }
    let least = entry.open_time.map(|known| known.least.min(watched.duration())).filter(|least| least.is_positive());
    entry.open_time = least.map(|least| OpenTime { least, most: None, has_timed_out: false });
    if entry.has_own_epoch {
        return;
    }
    entry.outcome = None;
    entry.records = 0;
    entry.places.clear();
}

fn open_time(models: &Models, entry: &JournalEntry, position: usize) -> Option<OpenTime> {
    let id = models.producers.transactions.id(entry.id)?;
    let open = id.open_transaction()?;
    if open.entry != Some(position) {
        return None;
    }
    let watched = id.watched(entry.id, models)?;
    Some(open.open_time(watched.end()))
}
