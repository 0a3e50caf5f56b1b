//! Which records of a `ShareFetch` response its member has acquired.
//!
//! Brokers send whole batches, and list the acquired offsets after them. The client drops all other records
//! (`ShareCompletedFetch` in Kafka), so these weren't delivered.

use std::ops::Range;

use kafkascope_protocol::dissect::{
    DecodeOptions, Member, RecordsOverview, Scope, Span, Value, Visitor, dissect, dissect_records,
};
use kafkascope_protocol::protocol::{ApiKey, Catalog, Field, Side};
use kafkascope_traffic::conversation::Message;

/// The key of the delivery count in a range of acquired records.
pub const DELIVERY_COUNT: &str = "deliveryCount";

/// What a share group has done with a record in a response.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum Delivery {
    /// The member got it, and this is its delivery count.
    Acquired(i64),
    /// It was only sent because it is in a batch with others.
    NotAcquired,
}

impl Delivery {
    pub fn count(self) -> Option<i64> {
        match self {
            Self::Acquired(count) => Some(count),
            Self::NotAcquired => None,
        }
    }
}

/// The acquired ranges of a message, for each partition whose list was captured whole.
#[derive(Debug, Default)]
pub struct Acquisitions {
    /// In wire order.
    partitions: Vec<PartitionRanges>,
}

#[derive(Debug)]
struct PartitionRanges {
    /// Where its batches are in the frame.
    batches: Range<u32>,
    /// Sorted, and without overlaps.
    ranges: Vec<AcquiredRange>,
}

#[derive(Debug, Clone, Copy, Default)]
struct AcquiredRange {
    first: i64,
    last: i64,
    delivery_count: i64,
}

impl Acquisitions {
    /// There are none unless the message is a `ShareFetch` response.
    #[inline]
    pub fn of(message: &Message<'_, '_>) -> Self {
        if !has_acquisitions(message) {
            return Self::default();
        }
        let mut reader = Reader::default();
        dissect::<dyn Visitor>(&message.layout, message.frame, &mut reader);
        Self { partitions: reader.partitions }
    }

    /// The delivery of a record, given the position of its batch in the frame. `None` if the message doesn't say.
    #[inline]
    pub fn delivery(&self, batch_start: u32, offset: i64) -> Option<Delivery> {
        Some(delivery_in(self.ranges(batch_start)?, offset))
    }

    /// How many records of a batch were acquired, without markers. `None` if the message doesn't say.
    #[inline]
    pub fn count(&self, catalog: &Catalog, batch_start: u32, batch: &[u8]) -> Option<u64> {
        Some(count_in(self.ranges(batch_start)?, catalog, batch))
    }

    #[inline]
    fn ranges(&self, batch_start: u32) -> Option<&[AcquiredRange]> {
        let position = self.partitions.partition_point(|partition| partition.batches.end <= batch_start);
        let partition = self.partitions.get(position)?;
        partition.batches.contains(&batch_start).then_some(&partition.ranges)
    }
}

/// Whether a message says which of its records were acquired.
#[inline]
pub fn has_acquisitions(message: &Message<'_, '_>) -> bool {
    message.key() == Some(ApiKey::SHARE_FETCH) && message.side() == Side::Response
}

/// The ranges that end at an offset or later.
fn from_offset(ranges: &[AcquiredRange], offset: i64) -> &[AcquiredRange] {
    ranges.get(ranges.partition_point(|range| range.last < offset)..).unwrap_or_default()
}

fn delivery_in(ranges: &[AcquiredRange], offset: i64) -> Delivery {
    match from_offset(ranges, offset).first() {
        Some(range) if range.first <= offset => Delivery::Acquired(range.delivery_count),
        _ => Delivery::NotAcquired,
    }
}

fn count_in(ranges: &[AcquiredRange], catalog: &Catalog, batch: &[u8]) -> u64 {
    let overview = RecordsOverview::of(batch);
    let Some((first, last)) = overview.offsets else { return 0 };
    let has_each_offset = last.abs_diff(first).checked_add(1) == Some(overview.records);
    let later = from_offset(ranges, first);
    let overlapping = later.get(..later.partition_point(|range| range.first <= last)).unwrap_or_default();
    // With more ranges than bytes, adding them up for each batch would no longer be linear work.
    if has_each_offset && overlapping.len() <= batch.len() {
        return overlapping.iter().map(|range| range.last.min(last).abs_diff(range.first.max(first)) + 1).sum();
    }
    if overview.records == 0 && overview.compressed_messages == 0 {
        return 0;
    }
    // The gaps that compaction leaves are acquired too, so only the records themselves can be counted.
    let mut counter = AcquiredCounter { catalog, ranges, count: 0 };
    dissect_records::<dyn Visitor>(batch, &mut counter);
    counter.count
}

struct AcquiredCounter<'r, 'p> {
    catalog: &'p Catalog,
    ranges: &'r [AcquiredRange],
    count: u64,
}

impl<'p> Visitor<'p> for AcquiredCounter<'_, 'p> {
    fn options(&self) -> Option<DecodeOptions<'p>> {
        Some(DecodeOptions::new(self.catalog))
    }

    fn record(&mut self, offset: i64, _: i64) {
        self.count += u64::from(delivery_in(self.ranges, offset) != Delivery::NotAcquired);
    }
}

#[derive(Default)]
struct Reader {
    partitions: Vec<PartitionRanges>,
    /// The position of the latest batches, until their ranges are complete.
    batches: Option<Range<u32>>,
    range: AcquiredRange,
    ranges: Vec<AcquiredRange>,
}

impl<'p> Visitor<'p> for Reader {
    fn value(&mut self, member: Member<'p>, value: Value<'_>, span: Span) {
        match (member.field().map(Field::key), value) {
            (_, Value::Records(Some([_, ..]))) => {
                self.batches = Some(span.start..span.end());
                self.ranges.clear();
            }
            (Some("firstOffset"), Value::Int(offset)) => self.range.first = offset,
            (Some("lastOffset"), Value::Int(offset)) => self.range.last = offset,
            (Some(DELIVERY_COUNT), Value::Int(delivery_count)) => {
                self.ranges.push(AcquiredRange { delivery_count, ..self.range });
            }
            _ => {}
        }
    }

    fn leave(&mut self, scope: Scope<'p>, _: u32) {
        if let Scope::Array(Member::Field(field), _, Some(count)) = scope
            && field.key() == "acquiredRecords"
            && let Some(batches) = self.batches.take()
            && self.ranges.len() == count as usize
        {
            self.partitions.push(PartitionRanges { batches, ranges: without_overlaps(&mut self.ranges) });
        }
    }
}

/// A broker sends its ranges in order. If one doesn't, an offset counts for the range that starts first.
fn without_overlaps(ranges: &mut [AcquiredRange]) -> Vec<AcquiredRange> {
    ranges.sort_by_key(|range| range.first);
    let mut kept = Vec::<AcquiredRange>::with_capacity(ranges.len());
    for range in ranges {
        let first = match kept.last() {
            Some(previous) if range.last <= previous.last => continue,
            Some(previous) => range.first.max(previous.last + 1),
            None => range.first,
        };
        if first <= range.last {
            kept.push(AcquiredRange { first, ..*range });
        }
    }
    kept
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn each_offset_has_the_count_of_one_range() {
        let mut sent = [(7, 8, 3), (2, 4, 1), (3, 5, 2), (4, 4, 9), (12, 10, 9), (i64::MAX, i64::MAX, 4)]
            .map(|(first, last, delivery_count)| AcquiredRange { first, last, delivery_count });
        let ranges = without_overlaps(&mut sent);
        let counts: Vec<_> = (1..12).map(|offset| delivery_in(&ranges, offset).count().unwrap_or(0)).collect();
        assert_eq!(counts, [0, 1, 1, 1, 2, 0, 3, 3, 0, 0, 0]);
        assert_eq!(delivery_in(&ranges, i64::MAX), Delivery::Acquired(4));
    }
}
