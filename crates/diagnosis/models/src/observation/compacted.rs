//! The offsets that compaction has left in a batch.

use kafkascope_protocol::dissect::{BatchInfo, Codec, inflate};
use kafkascope_protocol::wire::Bytes;
use kafkascope_protocol::wire::batch::{batch_header, sized_record};

use super::{Batch, Row};

/// Limits of decompression, so that the work stays linear.
const MAX_RATIO: u32 = 64;
const MAX_INFLATED: u32 = 4 << 20;
/// For one message.
const MAX_SURVIVORS: usize = 1 << 18;

/// Adds the offsets of the records in the first batch of a row, or none if any can't be read.
#[cold]
pub(super) fn read(info: BatchInfo, batch: &[u8], row: u32, all: &mut Vec<(u32, i64)>) -> Option<()> {
    let (rest, header) = batch_header(Bytes::new(batch)).ok()?;
    let count = usize::try_from(header.records_count).ok().filter(|it| all.len() + it <= MAX_SURVIVORS)?;
    let (mut records, mut inflated) = (rest.as_slice(), Vec::new());
    if info.codec() != Codec::NONE {
        let limit = (batch.len() as u32).saturating_mul(MAX_RATIO).min(MAX_INFLATED);
        inflate(info.codec(), info.magic, records, limit, &mut inflated).ok()?;
        records = &inflated;
    }
    let mut rest = Bytes::new(records);
    let offsets = (0..count).map(|_| {
        let (after, record) = sized_record(rest).ok()?;
        rest = after;
        Some((row, info.base_offset.saturating_add(record.offset_delta.into())))
    });
    all.extend(offsets.collect::<Option<Vec<_>>>()?);
    Some(())
}

impl Row<'_, '_> {
    /// The number of records in one of its batches from a fetch offset on. Brokers return whole batches, and the cleaner
    /// keeps the first and the last offset of a batch even if it removes their records.
    pub(crate) fn records_from(self, batch: &Batch, offset: i64) -> u32 {
        if offset <= batch.offset {
            return batch.records;
        }
        let all = &self.observation.survivors;
        let own = all.iter().skip(all.partition_point(|it| it.0 < self.row)).take_while(|it| it.0 == self.row);
        if self.batches().first().is_some_and(|first| first.start == batch.start) && own.clone().next().is_some() {
            return own.filter(|it| it.1 >= offset).count() as u32;
        }
        batch.end().saturating_sub(offset).clamp(0, batch.records.into()).unsigned_abs() as u32
    }
}
