//! Whether a consumer with `read_committed` is kept from open and aborted transactions.
//!
//! The consumer's own responses show that: a transaction ends with a marker in the partition, and the last stable offset
//! only passes the transaction when the high watermark has passed that marker. So no producer needs to be captured.

use super::fetched::Fetched;
use super::figures::broken_isolation::{OpenTransaction, Unstable, WrongAbortList};
use super::{Harm, Rule, Violations};
use crate::model::{Moment, Offset};
use crate::observation::{Batch, Field, Observation, Place};

const OPEN: Rule = Rule { finding: "broken-isolation", variant: "", harm: Harm::Known };
const UNSTABLE: Rule = Rule { variant: "unstable", ..OPEN };
const UNLISTED: Rule = Rule { variant: "unlisted-abort", ..OPEN };
const LISTED: Rule = Rule { variant: "listed-commit", ..OPEN };

/// The types of the control records that end a transaction.
const ABORT: i16 = 0;
const COMMIT: i16 = 1;
/// Further transactions of a partition aren't followed.
const MAX_OPEN: usize = 32;

/// What a consumer has read of a partition without a gap.
#[derive(Debug, Default)]
pub(super) struct Isolation {
    /// The offset after the last batch, and the last stable offset, in the previous response.
    position: i64,
    stable: i64,
    /// That response had records.
    has_moved: bool,
    open: Vec<Open>,
}

/// A transaction whose marker the consumer hasn't got yet.
#[derive(Debug, Clone, Copy)]
struct Open {
    producer: i64,
    first: i64,
    /// AbortedTransactions tells the consumer to drop its first batch.
    is_dropped: bool,
    /// The response with that batch.
    response: Moment,
}

/// The entries of AbortedTransactions in a response, sorted.
#[derive(Debug, Default)]
pub(super) struct Aborted(Vec<AbortedEntry>);

#[derive(Debug, PartialEq, Eq, PartialOrd, Ord)]
struct AbortedEntry {
    place: Place,
    producer: i64,
    first_offset: i64,
    /// The marker of the transaction has come.
    has_ended: bool,
}

impl Aborted {
    pub(super) fn read(&mut self, response: &Observation<'_>) {
        self.0.clear();
        for (row, first_offset) in response.rows_with(Field::AbortedFrom) {
            if let Some((place, producer)) = row.place().zip(row.int(Field::AbortedProducer)) {
                self.0.push(AbortedEntry { place, producer, first_offset: first_offset.int(), has_ended: false });
            }
        }
        self.0.sort_unstable();
    }

    /// The producer's last entry that begins before the end of a batch.
    fn entry_for(&mut self, place: Place, producer: i64, batch: &Batch) -> Option<&mut AbortedEntry> {
        let end = AbortedEntry { place, producer, first_offset: batch.end(), has_ended: false };
        let last = self.0.partition_point(|entry| *entry < end).checked_sub(1)?;
        self.0.get_mut(last).filter(|entry| entry.place == place && entry.producer == producer)
    }
}

impl Isolation {
    /// Kafka notes the watermarks before it reads, so each conclusion about them needs the next response.
    pub(super) fn check(&mut self, fetched: Fetched<'_, '_>, aborted: &mut Aborted, violations: &mut Violations) {
        let Fetched { place, batches, stable, watermark, .. } = fetched;
        if self.has_moved && self.position > stable.max(self.stable) && self.position <= watermark {
            let violation = fetched.violates(UNSTABLE, Field::LastStableOffset, violations);
            violation.describe(Unstable { place, stable: Offset::new(stable), last: Offset::new(self.position - 1) });
        }
        // Deleting records also moves the last stable offset.
        self.open.retain(|open| open.first >= fetched.log_start);
        for batch in batches {
            if batch.offset != self.position {
                // A seek or compaction may have passed over a marker.
                self.open.clear();
            }
            self.position = batch.end();
            let Some((producer, _)) = batch.transaction else { continue };
            let known = self.open.iter().position(|open| open.producer == producer);
            let entry = aborted.entry_for(place, producer, batch);
            if batch.control.is_some() {
                if let Some(entry) = entry
                    && batch.control != Some(COMMIT)
                {
                    entry.has_ended = true;
                }
                if let Some(open) = known.map(|at| self.open.swap_remove(at)) {
                    self.end(open, batch, fetched, violations);
                }
            } else if known.is_none() && batch.records > 0 && self.open.len() < MAX_OPEN {
                let is_dropped = entry.is_some_and(|entry| !entry.has_ended);
                let response = Moment::of(fetched.response);
                self.open.push(Open { producer, first: batch.offset, is_dropped, response });
            }
        }
        if self.position == watermark
            && let Some(open) = self.open.iter().find(|open| open.first < self.stable.min(stable))
        {
            open.report(self.stable, fetched, violations);
            self.open.clear();
        }
        self.stable = stable;
        self.has_moved = !batches.is_empty();
    }

    fn end(&self, open: Open, marker: &Batch, fetched: Fetched<'_, '_>, violations: &mut Violations) {
        let is_first = fetched.batches.first().is_some_and(|first| first.start == marker.start);
        match (marker.control, open.is_dropped) {
            // Had the marker been replicated then, the last stable offset would have been after it.
            _ if is_first && marker.offset == self.stable => open.report(self.stable, fetched, violations),
            (Some(ABORT), false) | (Some(COMMIT), true) => {
                let rule = if open.is_dropped { LISTED } else { UNLISTED };
                let fetched = fetched.against(open.response);
                let violation = fetched.violates_at(rule, marker, violations);
                violation.describe(WrongAbortList {
                    place: fetched.place,
                    producer: open.producer,
                    first: Offset::new(open.first),
                    marker: Offset::new(marker.offset),
                });
            }
            _ => {}
        }
    }
}

impl Open {
    fn report(self, stable: i64, fetched: Fetched<'_, '_>, violations: &mut Violations) {
        let fetched = fetched.against(self.response);
        let violation = fetched.violates(OPEN, Field::LastStableOffset, violations);
        violation.describe(OpenTransaction {
            place: fetched.place,
            stable: Offset::new(stable),
            producer: self.producer,
            first: Offset::new(self.first),
        });
    }
}
