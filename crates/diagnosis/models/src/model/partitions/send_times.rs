//! When each batch was sent by its producer, for the end-to-end latency of its records.
//!
//! A fetched batch is recognized by its offset. But a consumer can get it before the producer learns that offset, and with
//! `acks=0` the producer never does. Until then, a batch is recognized by its checksum.

use std::collections::VecDeque;
use std::ops::Range;

use kafkascope_base::bounded::Recent;
use kafkascope_base::spread::Spread;
use kafkascope_base::time::Time;

use crate::model::common::Offset;
use crate::observation::{Batch, Place};

/// Limits for all partitions together: the acknowledged batches, and the buckets of the histograms of latencies.
const MAX_BATCHES: usize = 1 << 20;
const MAX_BUCKETS: usize = 1 << 20;
/// A batch isn't inserted before this many others, so that the work stays linear.
const MAX_DISPLACED: usize = 1024;

/// The part that all partitions share.
#[derive(Debug, Default)]
pub(super) struct SendTimes {
    by_checksum: Recent<(Place, u32), Time>,
    batch_count: usize,
    bucket_count: usize,
    has_lost_latencies: bool,
}

/// The batches of one partition whose offsets are known.
#[derive(Debug, Default)]
pub(super) struct AcknowledgedBatches {
    /// Sorted by offset.
    kept: VecDeque<SentBatch>,
    /// The base offsets of the batches that were dropped for lack of room.
    forgotten: Option<Range<Offset>>,
}

#[derive(Debug, Clone, Copy)]
struct SentBatch {
    offset: Offset,
    records: u32,
    time: Time,
}

impl SendTimes {
    /// When a fetched batch was sent.
    pub(super) fn get(&self, place: Place, log: &AcknowledgedBatches, batch: &Batch) -> Option<Time> {
        match log.containing(Offset::new(batch.offset)) {
            Some(sent) => Some(sent.time),
            None => self.by_checksum.get(&(place, batch.crc?)).copied(),
        }
    }

    pub(super) fn has_overflowed(&self) -> bool {
        self.has_lost_latencies
    }

    pub(super) fn send(&mut self, place: Place, batches: &[Batch], time: Time) {
        for checksum in batches.iter().filter_map(|batch| batch.crc) {
            self.by_checksum.insert((place, checksum), time);
        }
    }

    /// Files the batches of a Produce request under their offsets, which start at `base`.
    pub(super) fn acknowledge(
        &mut self,
        place: Place,
        log: &mut AcknowledgedBatches,
        batches: &[Batch],
        base: Offset,
        sent: Time,
    ) {
        for batch in batches {
            if log.insert(SentBatch { offset: base + batch.offset, records: batch.records, time: sent }) {
                self.batch_count += 1;
            }
            if let Some(checksum) = batch.crc {
                self.by_checksum.remove(&(place, checksum));
            }
            if self.batch_count > MAX_BATCHES && log.forget_oldest() {
                self.batch_count -= 1;
            }
        }
    }

    /// Adds the latency of each selected record in the batches of a Fetch response.
    pub(super) fn measure(
        &mut self,
        place: Place,
        log: &AcknowledgedBatches,
        batches: &[Batch],
        fetched: Time,
        latencies: &mut Spread,
    ) {
        for batch in batches.iter().filter(|batch| batch.selected > 0) {
            match self.get(place, log, batch) {
                Some(sent) if self.bucket_count < MAX_BUCKETS => {
                    let is_new_bucket = latencies.add((fetched - sent).nanoseconds(), batch.selected.into());
                    self.bucket_count += usize::from(is_new_bucket);
                }
                Some(_) => self.has_lost_latencies = true,
                None => self.has_lost_latencies |= log.has_forgotten(Offset::new(batch.offset)),
            }
        }
    }
}

impl AcknowledgedBatches {
    fn containing(&self, offset: Offset) -> Option<&SentBatch> {
        let index = self.kept.partition_point(|batch| batch.offset <= offset).checked_sub(1)?;
        self.kept.get(index).filter(|batch| offset - batch.offset < i64::from(batch.records))
    }

    fn has_forgotten(&self, offset: Offset) -> bool {
        self.forgotten.as_ref().is_some_and(|forgotten| forgotten.contains(&offset))
    }

    /// Returns whether the batch was added.
    fn insert(&mut self, batch: SentBatch) -> bool {
        // Responses on different connections can overtake each other.
        let index = self.kept.partition_point(|known| known.offset < batch.offset);
        let is_known = self.kept.get(index).is_some_and(|known| known.offset == batch.offset);
        if is_known || self.kept.len() - index >= MAX_DISPLACED {
            return false;
        }
        self.kept.insert(index, batch);
        true
    }

    /// Returns whether there was a batch to forget.
    fn forget_oldest(&mut self) -> bool {
        let Some(oldest) = self.kept.pop_front() else { return false };
        let start = self.forgotten.as_ref().map_or(oldest.offset, |forgotten| forgotten.start);
        self.forgotten = Some(start..oldest.offset + 1);
        true
    }
}
