//! The records that a share consumer gets. Brokers send whole batches, and the client drops the records that it hasn't
//! acquired (`ShareCompletedFetch` in Kafka).

use std::ops::Range;

use super::{Field, Observation, Row};

/// Offsets in the partition with this row.
struct Acquired {
    row: u32,
    offsets: Range<i64>,
}

impl Observation<'_> {
    /// Makes a complete `ShareFetch` response count only the acquired records.
    pub(super) fn keep_acquired(&mut self) {
        let mut all: Vec<Acquired> =
            self.rows_with(Field::AcquiredFirst).filter_map(|(row, _)| acquired(row)).collect();
        all.sort_unstable_by_key(|acquired| (acquired.row, acquired.offsets.start));
        let mut ranges = all.into_iter().peekable();
        let mut batches = self.batches.iter_mut().peekable();
        for carried in &mut self.carried {
            let mut records = 0;
            while let Some(batch) = batches.next_if(|batch| batch.row == carried.row) {
                let mut offsets = 0_u64;
                while let Some(range) = ranges.peek().filter(|range| range.row <= batch.row) {
                    if range.row == batch.row {
                        let shared =
                            range.offsets.end.min(batch.end()).saturating_sub(range.offsets.start.max(batch.offset));
                        offsets = offsets.saturating_add(shared.max(0).unsigned_abs());
                        if range.offsets.end > batch.end() {
                            break;
                        }
                    }
                    ranges.next();
                }
                // Markers and the gaps that compaction leaves are acquired too, but are no records.
                batch.selected = batch.selected.min(offsets.try_into().unwrap_or(u32::MAX));
                records += u64::from(batch.selected);
            }
            carried.all.records = records;
            carried.selected.records = records;
        }
    }
}

fn acquired(row: Row<'_, '_>) -> Option<Acquired> {
    let offsets = row.int(Field::AcquiredFirst)?..row.int(Field::AcquiredLast)?.saturating_add(1);
    Some(Acquired { row: row.observation.rows.get(row.row as usize)?.parent, offsets })
}
