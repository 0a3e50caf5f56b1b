//! The thread that reads the source of a relay, and decides where its packets wait.

use std::io::{self, Read};
use std::thread;

use kafkascope_traffic::capture::Spool;

use super::{Relay, RelayOptions};
use crate::blocks::{Blocks, Kind, READ_SIZE};

/// A read of this size has found the pipe nearly full, so the capturing program has had to wait.
const NEARLY_FULL: usize = READ_SIZE / 4 * 3;
/// Further room in the queue for blocks without packets. They describe interfaces, and count what the system drops.
const RESERVE: u64 = 1 << 20;

pub(super) struct Filler {
    relay: Relay,
    options: RelayOptions,
    /// The temporary file for what doesn't fit into memory, and the number of bytes that were written to it.
    spool: Option<Spool>,
    spooled: u64,
    /// The bytes of packets that may wait in memory and in that file together.
    limit: u64,
    /// Packets are skipped until half of the queue is free. Many short gaps would leave few messages whole.
    is_skipping: bool,
}

impl Filler {
    pub(super) fn new(relay: Relay, options: RelayOptions) -> Self {
        let mut filler = Self { relay, options, spool: None, spooled: 0, limit: 0, is_skipping: false };
        filler.start_spool();
        filler
    }

    /// Starts with an empty temporary file. Without one, packets only wait in memory.
    fn start_spool(&mut self) {
        let RelayOptions { memory, total, .. } = self.options;
        let spool = if total > memory as u64 { Spool::with_limit(Some(total + RESERVE)).ok() } else { None };
        let room = spool.as_ref().map_or(0, capacity).saturating_sub(RESERVE);
        self.spool = if room > memory as u64 { spool } else { None };
        self.spooled = 0;
        self.limit = room.max(memory as u64);
        let mut queue = self.relay.queue();
        queue.backlog.limit = self.limit;
        queue.backlog.on_disk = 0;
    }

    pub(super) fn run(mut self, mut source: impl Read) -> io::Result<()> {
        let mut blocks = Blocks::new();
        while !(self.options.ends_with_viewer && self.relay.queue().is_closed) {
            let count = match blocks.read_from(&mut source) {
                Err(error) if error.kind() == io::ErrorKind::Interrupted => continue,
                read => read?,
            };
            self.relay.0.recording.update(count >= NEARLY_FULL);
            if count == 0 {
                // The viewer reports an incomplete last block.
                let waiting = self.relay.backlog().waiting;
                if self.admits(Kind::Other, blocks.unconsumed().len(), waiting) {
                    self.store(blocks.unconsumed());
                }
                break;
            }
            self.add_complete(&mut blocks);
            self.relay.0.changed.notify_all();
        }
        Ok(())
    }

    /// Queues the complete blocks for which there is room. Neighbors are copied at once.
    fn add_complete(&mut self, blocks: &mut Blocks) {
        self.free_disk();
        let mut waiting = self.relay.backlog().waiting;
        let (mut admitted, mut skipped) = (0, 0);
        while let Some((kind, length)) = blocks.next_after(admitted) {
            if self.admits(kind, length, waiting) {
                admitted += length;
                waiting += length as u64;
                continue;
            }
            self.store(blocks.consume(std::mem::take(&mut admitted)));
            blocks.consume(length);
            match kind {
                Kind::Packet => skipped += 1,
                // Later packets would be read with the wrong interfaces.
                Kind::Section | Kind::Preamble => self.close(io::Error::other("too many interfaces to keep up with")),
                Kind::Names | Kind::Other => {}
            }
        }
        self.store(blocks.consume(admitted));
        let mut queue = self.relay.queue();
        if !queue.is_closed {
            queue.backlog.skipped += skipped;
        }
    }

    fn admits(&mut self, kind: Kind, length: usize, waiting: u64) -> bool {
        let needed = waiting + length as u64;
        if kind != Kind::Packet {
            return needed <= self.limit + RESERVE;
        }
        let room = if self.is_skipping { self.limit / 2 } else { self.limit };
        self.is_skipping = needed > room && waiting > 0;
        !self.is_skipping
    }

    /// Adds bytes to the end of the queue.
    fn store(&mut self, bytes: &[u8]) {
        if bytes.is_empty() {
            return;
        }
        let mut queue = self.relay.queue();
        if queue.is_closed {
            return;
        }
        let (length, needed) = (bytes.len() as u64, queue.bytes.len() + bytes.len());
        let fits = !queue.has_overflow() && (needed <= self.options.memory || queue.bytes.is_empty());
        if let Some(spool) = &mut self.spool
            && !fits
        {
            // The viewer and the screen must not wait for the disk.
            drop(queue);
            let start = match spool.append(bytes) {
                Ok(start) => start,
                Err(error) => return self.close(error),
            };
            self.spooled = start + length;
            queue = self.relay.queue();
            let (_, unread) = queue.overflow.get_or_insert_with(|| (spool.source(""), start..start));
            unread.end = self.spooled;
            queue.backlog.on_disk = self.spooled.min(capacity(spool));
        } else {
            if needed > queue.bytes.capacity() {
                // Doubling alone could take twice the limit.
                let size = needed.saturating_mul(2).min(self.options.memory + RESERVE as usize).max(needed);
                let more = size - queue.bytes.len();
                queue.bytes.reserve_exact(more);
            }
            queue.bytes.extend(bytes);
        }
        queue.backlog.arrived += length;
        queue.backlog.waiting += length;
    }

    /// Removes the temporary file if the viewer needs nothing of it any more.
    fn free_disk(&mut self) {
        let mut queue = self.relay.queue();
        if self.spooled == 0 || queue.has_overflow() && !queue.is_closed {
            return;
        }
        // After an error, the viewer still reads what was queued before it.
        let read = if queue.has_overflow() { None } else { queue.overflow.take() };
        drop(queue);
        let file = (self.spool.take(), read);
        // Removing a large file takes too long for this thread, unless the system has no other.
        let _ = thread::Builder::new().spawn(move || drop(file));
        self.start_spool();
    }

    /// Lets the viewer end with an error after the bytes that are queued.
    fn close(&self, error: io::Error) {
        let mut queue = self.relay.queue();
        if !std::mem::replace(&mut queue.is_closed, true) {
            queue.error = Some(error);
        }
    }
}

fn capacity(spool: &Spool) -> u64 {
    spool.source("").capacity().unwrap_or_default()
}
