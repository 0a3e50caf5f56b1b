//! The records that a share consumer gets.

use kafkascope_protocol::protocol::Catalog;
use kafkascope_query::acquired::Acquisitions;
use kafkascope_traffic::conversation::Message;

use super::Observation;

impl Observation<'_> {
    /// Makes a `ShareFetch` response count only the acquired records.
    pub(super) fn keep_acquired(&mut self, catalog: &Catalog, message: &Message<'_, '_>) {
        if self.batches.is_empty() {
            return;
        }
        let acquisitions = Acquisitions::of(message);
        let mut batches = self.batches.iter_mut().peekable();
        for carried in &mut self.carried {
            let mut records = 0;
            while let Some(batch) = batches.next_if(|batch| batch.row == carried.row) {
                let acquired =
                    batch.bytes(message.frame).and_then(|bytes| acquisitions.count(catalog, batch.start, bytes));
                if let Some(acquired) = acquired {
                    batch.selected = acquired.try_into().unwrap_or(u32::MAX);
                }
                records += u64::from(batch.selected);
            }
            carried.all.records = records;
            carried.selected.records = records;
        }
    }
}
