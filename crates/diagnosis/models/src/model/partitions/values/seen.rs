//! Recognizes a batch when it is produced, sent again and fetched, so that its records count once.

use std::collections::BTreeMap;

use kafkascope_base::bounded::Recent;

use crate::model::Offset;
use crate::observation::values::BatchValues;
use crate::observation::{BatchIdentity, Place};

/// Maximum number of separate ranges of offsets, in all partitions together.
const MAX_RANGES: usize = 1 << 16;

/// What a message says about the position of a batch in its partition.
#[derive(Debug, Clone, Copy)]
pub(super) enum Sighting {
    /// Its first offset.
    At(Offset),
    /// It was produced, but the response is missing. It may be sent again.
    Unanswered,
    /// It was produced with `acks=0`, so it is sent only once.
    Unacknowledged,
}

#[derive(Debug, Default)]
pub(super) struct Seen {
    /// The ends of ranges of offsets, by their partitions and starts. Consecutive batches form one range.
    ranges: BTreeMap<(Place, Offset), Offset>,
    /// The latest batches, and how many equal ones were counted without an offset.
    without_offset: Recent<(Place, BatchIdentity), u32>,
    /// There were too many ranges, so records may have been counted twice.
    pub(super) has_forgotten: bool,
}

impl Seen {
    /// Returns whether the batch is new.
    pub(super) fn add(&mut self, place: Place, batch: &BatchValues, sighting: Sighting) -> bool {
        if let Sighting::At(offset) = sighting
            && !self.add_range(place, offset, batch.length)
        {
            return false;
        }
        let key = (place, batch.identity);
        let known = self.without_offset.get(&key).copied();
        let mut without_offset = known.unwrap_or(0);
        let is_new = match sighting {
            // A batch that was counted when it was produced now gets its offset.
            Sighting::At(_) if without_offset > 0 => {
                without_offset -= 1;
                false
            }
            Sighting::At(_) => true,
            // The producer has sent the batch again.
            Sighting::Unanswered if known.is_some() => false,
            Sighting::Unanswered | Sighting::Unacknowledged => {
                without_offset = without_offset.saturating_add(1);
                true
            }
        };
        self.without_offset.insert(key, without_offset);
        is_new
    }

    /// Adds offsets, and joins them with the ranges that they touch. Returns false if `start` is already known.
    fn add_range(&mut self, place: Place, start: Offset, length: i64) -> bool {
        let joined_start = match self.ranges.range((place, Offset::MIN)..=(place, start)).next_back() {
            Some((_, &previous_end)) if start < previous_end => return false,
            Some((&(_, previous_start), &previous_end)) if start == previous_end => previous_start,
            _ => start,
        };
        let mut end = start + length.max(1);
        while let Some((&next, &next_end)) = self.ranges.range((place, start)..=(place, end)).next() {
            self.ranges.remove(&next);
            end = end.max(next_end);
        }
        if self.ranges.len() >= MAX_RANGES {
            self.ranges.clear();
            self.has_forgotten = true;
        }
        self.ranges.insert((place, joined_start), end);
        true
    }
}
