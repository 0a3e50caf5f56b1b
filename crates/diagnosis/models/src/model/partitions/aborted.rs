//! Which batches of a Fetch response a consumer with `read_committed` drops.
//!
//! The broker returns aborted records too, and lists the producer and the first offset of each aborted transaction. The
//! consumer drops that producer's batches from there up to its abort marker (KIP-98).

use foldhash::HashMap;

use crate::model::common::Offset;
use crate::observation::{Batch, Field, Observation, Place};

/// The type of the control batch that aborts a transaction.
const ABORT_MARKER: i16 = 0;

#[derive(Debug)]
pub(super) struct AbortedTransactions {
    /// The first offsets by partition and producer id, with the lowest one last.
    starts: HashMap<(Place, i64), Vec<Offset>>,
}

impl AbortedTransactions {
    pub(super) fn of(response: &Observation<'_>) -> Self {
        let mut starts = HashMap::<_, Vec<Offset>>::default();
        for (row, first) in response.rows_with(Field::AbortedFrom) {
            if let Some(key) = row.place().zip(row.int(Field::AbortedProducer)) {
                starts.entry(key).or_default().push(Offset::new(first.int()));
            }
        }
        for offsets in starts.values_mut() {
            offsets.sort_unstable_by(|one, other| other.cmp(one));
        }
        Self { starts }
    }

    /// Moves past the next batch of a partition. Returns whether it is part of an aborted transaction.
    pub(super) fn pass(&mut self, place: Place, batch: &Batch) -> bool {
        let Some((producer, _)) = batch.transaction else { return false };
        let Some(starts) = self.starts.get_mut(&(place, producer)) else { return false };
        let is_aborted = starts.last().is_some_and(|start| *start <= Offset::new(batch.offset));
        if is_aborted && batch.control == Some(ABORT_MARKER) {
            starts.pop();
        }
        is_aborted
    }
}
