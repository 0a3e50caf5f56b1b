//! Adds the offsets that a broker has assigned to produced records.

use std::fmt;

use kafkascope_protocol::dissect::BatchInfo;

use super::JsonWriter;

/// Where a record is in its message.
#[derive(Debug, Clone, Copy)]
pub struct RecordPlace {
    /// The position of its batch in the frame.
    pub batch_start: u32,
    /// The header of that batch.
    pub batch: Option<BatchInfo>,
    /// The number of records before it in the batch.
    pub position: u64,
    /// The offset that the producer has sent.
    pub offset: i64,
}

pub(super) struct LogOffsets<'w> {
    find: &'w dyn Fn(RecordPlace) -> Option<i64>,
    batch_start: u32,
    position: u64,
}

impl fmt::Debug for LogOffsets<'_> {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str("LogOffsets")
    }
}

impl LogOffsets<'_> {
    pub(super) fn start_batch(&mut self, start: u32) {
        self.batch_start = start;
        self.position = 0;
    }
}

impl<'w> JsonWriter<'w, '_> {
    /// Adds `_logOffset` to each record for which a function finds one.
    pub fn add_log_offsets(&mut self, find: &'w dyn Fn(RecordPlace) -> Option<i64>) {
        self.log_offsets = Some(LogOffsets { find, batch_start: 0, position: 0 });
    }

    /// Called once for each record, after its `offset` was written.
    #[inline]
    pub(super) fn write_log_offset(&mut self, offset: i64) {
        let Some(LogOffsets { find, batch_start, position }) = &mut self.log_offsets else { return };
        let found =
            find(RecordPlace { batch_start: *batch_start, batch: self.batch_info, position: *position, offset });
        *position += 1;
        if let Some(log_offset) = found {
            self.out.extend_from_slice(b",\"_logOffset\":");
            super::integer(self.out, log_offset);
        }
    }
}
