//! The thread that reads the source of a relay, and decides which packets there is room for.

use std::io::{self, Read};

use super::{Backlog, FullDisk, Relay, RelayOptions, Room};
use crate::blocks::{Blocks, Kind, READ_SIZE};

/// A read of this size has found the pipe nearly full, so the capturing program has had to wait.
const NEARLY_FULL: usize = READ_SIZE / 4 * 3;
/// Further room in the queue for blocks without packets. They describe interfaces, and count what the system drops.
const RESERVE: u64 = 1 << 20;
/// Bytes from which a batch is stored. A disk takes all of it or nothing.
const BATCH_SIZE: usize = 64 << 10;

pub(super) struct Filler {
    relay: Relay,
    options: RelayOptions,
    /// The bytes of packets that may wait.
    limit: u64,
    /// Packets are skipped until half of the queue is free. Many short gaps would leave few messages whole.
    is_skipping: bool,
}

/// Neighboring blocks, which are stored at once.
#[derive(Default)]
struct Batch {
    length: usize,
    packets: u64,
}

impl Filler {
    pub(super) fn new(relay: Relay, options: RelayOptions) -> Self {
        let limit = match &options.room {
            Room::Memory(bytes) => *bytes as u64,
            Room::Copy(spool) => spool.source("").capacity().unwrap_or(u64::MAX).saturating_sub(RESERVE),
        };
        relay.queue().backlog.limit = limit;
        Self { relay, options, limit, is_skipping: false }
    }

    pub(super) fn run(mut self, mut source: impl Read) -> io::Result<()> {
        let mut blocks = Blocks::new();
        while self.is_needed() {
            let count = match blocks.read_from(&mut source) {
                Err(error) if error.kind() == io::ErrorKind::Interrupted => continue,
                read => read?,
            };
            self.relay.0.recording.update(count >= NEARLY_FULL);
            if count == 0 {
                // The viewer reports an incomplete last block.
                let (length, waiting) = (blocks.unconsumed().len(), self.relay.backlog().waiting);
                if self.admits(Kind::Other, length, waiting) {
                    self.store(&mut blocks, &Batch { length, packets: 0 });
                }
                break;
            }
            self.add_complete(&mut blocks);
            self.relay.0.changed.notify_all();
        }
        Ok(())
    }

    /// Whether the packets are still recorded, shown, or counted as lost.
    fn is_needed(&self) -> bool {
        let queue = self.relay.queue();
        !self.options.ends_with_viewer || !queue.is_closed || queue.backlog.full_disk.is_some()
    }

    /// Queues the complete blocks for which there is room.
    fn add_complete(&mut self, blocks: &mut Blocks) {
        let mut waiting = self.relay.backlog().waiting;
        let mut batch = Batch::default();
        while let Some((kind, length)) = blocks.next_after(batch.length) {
            let was_skipping = self.is_skipping;
            let is_admitted = self.admits(kind, length, waiting);
            if is_admitted {
                batch.length += length;
                batch.packets += u64::from(kind == Kind::Packet);
                waiting += length as u64;
            }
            if !is_admitted || batch.length >= BATCH_SIZE {
                self.store(blocks, &std::mem::take(&mut batch));
            }
            if !is_admitted {
                if self.is_skipping && !was_skipping {
                    blocks.interrupt(length);
                } else {
                    blocks.consume(length);
                }
                self.skip(kind);
            }
        }
        self.store(blocks, &batch);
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

    fn skip(&self, kind: Kind) {
        let queue = &mut *self.relay.queue();
        match (kind, &mut queue.backlog.full_disk) {
            (Kind::Packet, Some(disk)) => disk.refused += 1,
            _ if queue.is_closed => {}
            (Kind::Packet, None) => queue.backlog.skipped += 1,
            // Later packets would be read with the wrong interfaces.
            (Kind::Section | Kind::Preamble, _) => {
                queue.is_closed = true;
                queue.error = Some(io::Error::other("too many interfaces to keep up with"));
            }
            (Kind::Names | Kind::Statistics | Kind::Clock | Kind::Other, _) => {}
        }
    }

    /// Moves the first blocks to the end of the queue.
    fn store(&mut self, blocks: &mut Blocks, batch: &Batch) {
        let bytes = blocks.consume(batch.length);
        let mut queue = self.relay.queue();
        if let Some(disk) = &mut queue.backlog.full_disk {
            disk.refused += batch.packets;
        }
        if queue.is_closed || bytes.is_empty() {
            return;
        }
        match &mut self.options.room {
            Room::Memory(memory) => {
                let needed = queue.bytes.len() + bytes.len();
                if needed > queue.bytes.capacity() {
                    // Doubling alone could take twice the limit.
                    let size = needed.saturating_mul(2).min(*memory + RESERVE as usize).max(needed);
                    let more = size - queue.bytes.len();
                    queue.bytes.reserve_exact(more);
                }
                queue.bytes.extend(bytes);
            }
            Room::Copy(spool) => {
                let Backlog { arrived, waiting, .. } = queue.backlog;
                // The viewer and the screen must not wait for the disk.
                drop(queue);
                let outcome = spool.append_ahead(bytes, waiting);
                queue = self.relay.queue();
                queue.backlog.on_disk = spool.size();
                if let Err(error) = outcome {
                    queue.is_closed = true;
                    queue.backlog.full_disk =
                        Some(FullDisk { reason: error.to_string().into(), refused: batch.packets });
                    // Without a header, the viewer would take the end for an empty capture.
                    queue.error = (arrived == 0).then_some(error);
                    return;
                }
            }
        }
        queue.backlog.arrived += bytes.len() as u64;
        queue.backlog.waiting += bytes.len() as u64;
    }
}
