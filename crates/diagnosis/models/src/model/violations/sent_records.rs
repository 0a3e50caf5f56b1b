//! The records that brokers have acknowledged last, to compare them with what consumers get.

use std::collections::{BTreeMap, VecDeque};

use super::append::Acknowledged;
use crate::observation::{Place, RecordDigest};

/// Bytes of memory, which hold up to 200,000 records.
const MAX_SIZE: usize = 8 << 20;

/// A partition, and the offset after the last record of a batch.
type BatchEnd = (Place, i64);

#[derive(Debug, Default)]
pub(super) struct SentRecords {
    batches: BTreeMap<BatchEnd, SentBatch>,
    oldest_first: VecDeque<BatchEnd>,
    size: usize,
}

#[derive(Debug)]
pub(super) struct SentBatch {
    pub acknowledged: Acknowledged,
    digests: Box<[RecordDigest]>,
}

impl SentRecords {
    pub(super) fn add(&mut self, place: Place, acknowledged: Acknowledged, digests: &[RecordDigest]) {
        // The broker answers a repeated sequence number with the offsets of the first batch.
        let is_taken =
            self.first_from(place, acknowledged.offset).is_some_and(|next| next.acknowledged.offset < acknowledged.end);
        if digests.is_empty() || is_taken {
            return;
        }
        let batch = SentBatch { acknowledged, digests: digests.into() };
        self.size += batch.size();
        self.batches.insert((place, acknowledged.end), batch);
        self.oldest_first.push_back((place, acknowledged.end));
        while self.size > MAX_SIZE
            && let Some(oldest) = self.oldest_first.pop_front()
        {
            self.size -= self.batches.remove(&oldest).map_or(0, |batch| batch.size());
        }
    }

    /// Pairs the fetched records of a partition with those that were acknowledged for their offsets. Offsets must ascend.
    pub(super) fn pairs<'s>(
        &'s self,
        place: Place,
        fetched: &'s [RecordDigest],
    ) -> impl Iterator<Item = (&'s SentBatch, &'s RecordDigest, &'s RecordDigest)> {
        let mut current = fetched.first().and_then(|first| self.first_from(place, first.offset));
        fetched.iter().filter_map(move |record| {
            if record.offset >= current?.acknowledged.end {
                current = self.first_from(place, record.offset);
            }
            let batch = current?;
            let position = usize::try_from(record.offset.checked_sub(batch.acknowledged.offset)?).ok()?;
            Some((batch, batch.digests.get(position)?, record))
        })
    }

    /// The batch that has an offset, or else the next one.
    fn first_from(&self, place: Place, offset: i64) -> Option<&SentBatch> {
        let ends = (place, offset.saturating_add(1))..=(place, i64::MAX);
        self.batches.range(ends).next().map(|(_, batch)| batch)
    }
}

impl SentBatch {
    fn size(&self) -> usize {
        2 * size_of::<(BatchEnd, Self)>() + size_of_val(&*self.digests)
    }
}
