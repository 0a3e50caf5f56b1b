//! Counts the bytes that are in no message.
//!
//! No code that drops bytes counts them. They are what remains of the received bytes without those of messages, and
//! without those that are still buffered.

use super::{FrameStream, KafkaConnection};
use crate::conversation::shared::Counters;

impl KafkaConnection {
    /// Counts the bytes that can no longer become part of a message.
    #[inline]
    pub(super) fn count_skipped(&mut self, counters: &mut Counters) {
        counters.skipped_bytes += self.requests.take_skipped() + self.responses.take_skipped();
    }

    /// Counts all bytes that are in no message as skipped. The connection has ended, so this includes buffered ones.
    pub(super) fn count_rest_as_skipped(&mut self, counters: &mut Counters) {
        for stream in [&mut self.requests, &mut self.responses] {
            counters.skipped_bytes += std::mem::take(&mut stream.unaccounted);
        }
    }
}

impl FrameStream {
    #[inline]
    fn take_skipped(&mut self) -> u64 {
        // The bytes after a gap aren't buffered, although their frame will be a message.
        if self.truncated.is_some() {
            return 0;
        }
        let skipped = self.unaccounted.saturating_sub(self.buffered.bytes.len() as u64);
        self.unaccounted -= skipped;
        skipped
    }
}
