//! The capture of a tap, as a stream.

use std::io::{self, Cursor, Read};

use super::Tap;
use super::packets::Packets;
use super::queue::{Batch, Event};

/// When a feed ends by itself.
#[derive(Debug, Clone, Copy, Default)]
pub(crate) struct Limits {
    pub(crate) packets: Option<u64>,
    /// Size of the capture.
    pub(crate) bytes: Option<u64>,
}

/// What a tap receives, as pcapng. Reading waits for traffic, until the tap is [ended](Tap::end).
#[derive(Debug)]
pub(crate) struct Feed {
    tap: Tap,
    limits: Limits,
    batch: Batch,
    packets: Packets,
    unread: Cursor<Vec<u8>>,
    dropped: u64,
}

impl Feed {
    pub(super) fn new(tap: Tap, limits: Limits) -> Self {
        let mut header = Vec::new();
        let packets = Packets::new(&mut header);
        Self { tap, limits, batch: Batch::default(), packets, unread: Cursor::new(header), dropped: 0 }
    }
}

impl Read for Feed {
    fn read(&mut self, buffer: &mut [u8]) -> io::Result<usize> {
        loop {
            let count = self.unread.read(buffer)?;
            if count > 0 || buffer.is_empty() || !self.tap.queue.take(&mut self.batch) {
                return Ok(count);
            }
            self.unread.set_position(0);
            let out = self.unread.get_mut();
            out.clear();
            if self.batch.dropped > self.dropped {
                self.dropped = self.batch.dropped;
                Packets::drops(out, 0, self.dropped, self.tap.queue.now());
            }
            let mut rest = self.batch.bytes.as_slice();
            for entry in &self.batch.entries {
                let length = if let Event::Data { length, .. } = entry.event { length } else { 0 };
                self.packets.write(out, entry, rest.split_off(..length).unwrap_or_default());
            }
        }
    }
}
