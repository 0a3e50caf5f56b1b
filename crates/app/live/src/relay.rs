//! Keeps a recording independent of its viewer.
//!
//! A source saves its packets while it is read. So a thread of its own reads it, and passes the packets on through a
//! queue of limited size. That thread never waits for the viewer: if the queue is full, only the viewer misses packets.
//! If the processors are too few for both, the viewer waits.
//!
//! Packets that the viewer misses can't trigger `--keep-on`, and their TLS handshakes aren't repeated in later files of
//! a ring.

#[cfg(test)]
mod tests;

use std::collections::VecDeque;
use std::io::{self, Read};
use std::panic::{AssertUnwindSafe, catch_unwind};
use std::sync::{Arc, Condvar, Mutex, MutexGuard, PoisonError};
use std::thread;

use kafkascope_base::cpu_priority::CpuPriority;

use super::blocks::{Blocks, Kind, READ_SIZE};
use super::lock;

/// A read of this size has found the pipe nearly full, so the capturing program has had to wait.
const NEARLY_FULL: usize = READ_SIZE / 4 * 3;
/// Further room in the queue for blocks without packets. They describe interfaces, and count what the system drops.
const RESERVE: usize = 1 << 20;
/// An empty queue gives back its memory beyond this.
const IDLE_SIZE: usize = 2 << 20;

/// Reads a source to its end, whatever becomes of the viewer. All clones refer to the same source.
#[derive(Debug, Clone, Default)]
pub struct Relay(Arc<Shared>);

/// How far a [`Relay`] has got with its source.
#[derive(Debug, Clone, Default, PartialEq, Eq)]
pub enum RelayState {
    /// It has no source yet.
    #[default]
    Waiting,
    /// It is reading.
    Running,
    /// The source has ended, and its recording is complete.
    Ended,
    /// The source or its recording has failed, for this reason.
    Failed(String),
}

/// The capture as the viewer gets it: whole packets may be missing. Dropping it doesn't end the source.
pub struct Relayed {
    relay: Relay,
    on_first_skip: Option<Box<dyn FnOnce() + Send>>,
}

#[derive(Debug, Default)]
struct Shared {
    queue: Mutex<Queue>,
    changed: Condvar,
    recording: CpuPriority,
}

#[derive(Debug, Default)]
struct Queue {
    state: RelayState,
    bytes: VecDeque<u8>,
    capacity: usize,
    /// Packets are skipped until half of the queue is free. Many short gaps would leave few messages whole.
    is_skipping: bool,
    skipped: u64,
    /// Nothing more is queued.
    is_closed: bool,
    /// What the viewer gets after the last bytes.
    error: Option<io::Error>,
}

impl Relay {
    /// Starts to read a capture. Up to `capacity` bytes of packets wait for the viewer.
    pub fn start(&self, source: impl Read + Send + 'static, capacity: usize) -> Relayed {
        *self.queue() = Queue { state: RelayState::Running, capacity, ..Queue::default() };
        let relay = self.clone();
        thread::spawn(move || {
            // Others wait for the end, so they must also learn of a panic.
            let outcome = catch_unwind(AssertUnwindSafe(|| relay.pass_on(source)));
            relay.end(outcome.unwrap_or_else(|_| Err(io::Error::other("internal error while recording"))));
        });
        Relayed { relay: self.clone(), on_first_skip: None }
    }

    /// How far it has got.
    pub fn state(&self) -> RelayState {
        self.queue().state.clone()
    }

    /// Whether the source is still being read.
    pub fn is_running(&self) -> bool {
        self.queue().state == RelayState::Running
    }

    /// The number of packets that the viewer has missed because it was too slow.
    pub fn skipped(&self) -> u64 {
        self.queue().skipped
    }

    /// Why the source has failed, unless the viewer has got that as a read error.
    pub fn unseen_failure(&self) -> Option<String> {
        let queue = self.queue();
        let RelayState::Failed(reason) = &queue.state else { return None };
        queue.error.is_some().then(|| reason.clone())
    }

    /// Waits until the source has ended and was dropped.
    pub fn wait(&self) {
        drop(self.wait_while(|queue| queue.state == RelayState::Running));
    }

    fn pass_on(&self, mut source: impl Read) -> io::Result<()> {
        let mut blocks = Blocks::new();
        loop {
            let count = match blocks.read_from(&mut source) {
                Err(error) if error.kind() == io::ErrorKind::Interrupted => continue,
                read => read?,
            };
            self.0.recording.update(count >= NEARLY_FULL);
            if count == 0 {
                // The viewer reports an incomplete last block.
                self.queue().add(Kind::Other, blocks.unconsumed());
                return Ok(());
            }
            self.queue().add_complete(&mut blocks);
            self.0.changed.notify_all();
        }
    }

    fn end(&self, outcome: io::Result<()>) {
        let mut queue = self.queue();
        match outcome {
            Ok(()) => queue.state = RelayState::Ended,
            Err(error) => {
                queue.state = RelayState::Failed(error.to_string());
                queue.error = Some(error);
            }
        }
        queue.is_closed = true;
        self.0.changed.notify_all();
    }

    fn queue(&self) -> MutexGuard<'_, Queue> {
        lock(&self.0.queue)
    }

    fn wait_while(&self, condition: impl FnMut(&mut Queue) -> bool) -> MutexGuard<'_, Queue> {
        self.0.changed.wait_while(self.queue(), condition).unwrap_or_else(PoisonError::into_inner)
    }
}

impl Queue {
    fn add_complete(&mut self, blocks: &mut Blocks) {
        while let Some((kind, length)) = blocks.next() {
            self.add(kind, blocks.consume(length));
        }
    }

    fn add(&mut self, kind: Kind, block: &[u8]) {
        if self.is_closed {
            return;
        }
        let needed = self.bytes.len() + block.len();
        let limit = self.capacity.saturating_add(RESERVE);
        if kind == Kind::Packet {
            let room = if self.is_skipping { self.capacity / 2 } else { self.capacity };
            self.is_skipping = needed > room && !self.bytes.is_empty();
            if self.is_skipping {
                self.skipped += 1;
                return;
            }
        } else if needed > limit {
            if matches!(kind, Kind::Section | Kind::Preamble) {
                // Later packets would be read with the wrong interfaces.
                self.error = Some(io::Error::other("too many interfaces to keep up with"));
                self.is_closed = true;
            }
            return;
        }
        if needed > self.bytes.capacity() {
            // Doubling alone could take twice the limit.
            let size = needed.saturating_mul(2).min(limit).max(needed);
            self.bytes.reserve_exact(size - self.bytes.len());
        }
        self.bytes.extend(block);
    }
}

impl Relayed {
    /// Sets a function that the viewer's thread calls when it first finds that packets were skipped.
    #[must_use]
    pub fn on_first_skip(mut self, report: impl FnOnce() + Send + 'static) -> Self {
        self.on_first_skip = Some(Box::new(report));
        self
    }
}

impl Read for Relayed {
    fn read(&mut self, buffer: &mut [u8]) -> io::Result<usize> {
        // This may block, so the queue must not be locked.
        if let Some(report) = self.on_first_skip.take_if(|_| self.relay.skipped() > 0) {
            report();
        }
        self.relay.0.recording.give_way();
        let mut queue = self.relay.wait_while(|queue| queue.bytes.is_empty() && !queue.is_closed);
        if queue.bytes.is_empty() {
            return queue.error.take().map_or(Ok(0), Err);
        }
        let count = queue.bytes.read(buffer)?;
        if queue.bytes.is_empty() {
            queue.bytes.shrink_to(IDLE_SIZE);
        }
        Ok(count)
    }
}

impl Drop for Relayed {
    fn drop(&mut self) {
        let mut queue = self.relay.queue();
        queue.is_closed = true;
        queue.bytes = VecDeque::new();
    }
}
