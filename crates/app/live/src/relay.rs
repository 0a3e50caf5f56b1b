//! Keeps a capture and its recording independent of their viewer.
//!
//! A source saves its packets while it is read. So a thread of its own reads it, and passes the packets on through a
//! queue of limited size, which may continue in a temporary file. That thread never waits for the viewer: if the queue is
//! full, only the viewer misses packets. If the processors are too few for both, the viewer waits.
//!
//! Packets that the viewer misses can't trigger `--keep-on`, and their TLS handshakes aren't repeated in later files of
//! a ring.

mod filler;
#[cfg(test)]
mod tests;

use std::collections::VecDeque;
use std::io::{self, Read};
use std::ops::Range;
use std::panic::{AssertUnwindSafe, catch_unwind};
use std::sync::{Arc, Condvar, Mutex, MutexGuard, PoisonError};
use std::thread;

use kafkascope_base::cpu_priority::CpuPriority;
use kafkascope_traffic::capture::Source;

use self::filler::Filler;
use super::lock;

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

/// How many bytes of packets may wait for the viewer, and whether the source outlasts it.
#[derive(Debug, Clone, Copy, Default)]
pub struct RelayOptions {
    pub memory: usize,
    /// If this is more, the rest waits in a temporary file. That takes at most a quarter of the free space.
    pub total: u64,
    /// Nothing is recorded, so the source ends when the viewer is dropped.
    pub ends_with_viewer: bool,
}

/// How far the viewer of a [`Relay`] is behind its source.
#[derive(Debug, Clone, Copy, Default, PartialEq, Eq)]
pub struct Backlog {
    /// The bytes that were queued so far.
    pub arrived: u64,
    /// How many of them the viewer hasn't read yet.
    pub waiting: u64,
    /// The number of waiting bytes from which on packets are skipped.
    pub limit: u64,
    /// The packets that the viewer has missed for that reason.
    pub skipped: u64,
    /// The size of the temporary file.
    pub on_disk: u64,
}

/// The capture as the viewer gets it: whole packets may be missing.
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
    /// The oldest waiting bytes.
    bytes: VecDeque<u8>,
    /// The part of a temporary file that holds the bytes which follow those in memory.
    overflow: Option<(Source, Range<u64>)>,
    backlog: Backlog,
    /// Nothing more is queued.
    is_closed: bool,
    /// What the viewer gets after the last bytes.
    error: Option<io::Error>,
}

impl Relay {
    /// Starts to read a capture that is recorded. Up to `memory` bytes of packets wait for the viewer.
    pub fn start(&self, source: impl Read + Send + 'static, memory: usize) -> Relayed {
        self.start_with(source, RelayOptions { memory, ..RelayOptions::default() })
    }

    /// Like [`Relay::start`], with all options.
    pub fn start_with(&self, source: impl Read + Send + 'static, options: RelayOptions) -> Relayed {
        *self.queue() = Queue { state: RelayState::Running, ..Queue::default() };
        let (relay, filler) = (self.clone(), Filler::new(self.clone(), options));
        thread::spawn(move || {
            // Others wait for the end, so they must also learn of a panic.
            let outcome = catch_unwind(AssertUnwindSafe(|| filler.run(source)));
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

    pub fn backlog(&self) -> Backlog {
        self.queue().backlog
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
    fn has_overflow(&self) -> bool {
        self.overflow.as_ref().is_some_and(|(_, unread)| !unread.is_empty())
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
        if let Some(report) = self.on_first_skip.take_if(|_| self.relay.backlog().skipped > 0) {
            report();
        }
        self.relay.0.recording.give_way();
        let mut queue = self.relay.wait_while(|queue| queue.backlog.waiting == 0 && !queue.is_closed);
        if queue.backlog.waiting == 0 {
            return queue.error.take().map_or(Ok(0), Err);
        }
        let count = match &queue.overflow {
            Some((file, unread)) if queue.bytes.is_empty() => {
                let (file, offset) = (file.clone(), unread.start);
                let most = usize::try_from(unread.end - offset).unwrap_or(usize::MAX).min(buffer.len());
                // Neither the recording nor the screen must wait for the disk.
                drop(queue);
                file.read_at(buffer.split_at_mut(most).0, offset)?;
                queue = self.relay.queue();
                if let Some((_, unread)) = &mut queue.overflow {
                    unread.start += most as u64;
                }
                most
            }
            _ => queue.bytes.read(buffer)?,
        };
        queue.backlog.waiting -= count as u64;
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
        queue.backlog.on_disk = 0;
        let overflow = queue.overflow.take();
        // Removing a large file takes a while.
        drop(queue);
        drop(overflow);
    }
}
