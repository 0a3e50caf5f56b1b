//! Keeps a capture and its recording independent of their viewer.
//!
//! A source saves its packets while it is read. So a thread of its own reads it, and lets the packets wait for the viewer
//! in a [`Room`]. That thread never waits for the viewer: if the room is full, only the viewer misses packets. If the
//! processors are too few for both, the viewer waits.
//!
//! The terminal UI's packets wait in its own copy of the capture. They are written once, when they arrive, so a full disk
//! can only refuse new packets, and never costs those that wait.
//!
//! Packets that the viewer misses can't trigger `--keep-on`.

mod filler;
#[cfg(test)]
mod tests;

use std::collections::VecDeque;
use std::io::{self, Read};
use std::panic::{AssertUnwindSafe, catch_unwind};
use std::sync::{Arc, Condvar, Mutex, MutexGuard, PoisonError};

use kafkascope_base::cpu_priority::CpuPriority;
use kafkascope_base::threads;
use kafkascope_traffic::capture::{Source, Spool};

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

/// Where packets wait for the viewer, and whether the source outlasts it.
#[derive(Debug)]
pub struct RelayOptions {
    pub room: Room,
    /// Nothing is recorded, so the source ends when the viewer is dropped.
    pub ends_with_viewer: bool,
}

/// Where packets wait for the viewer.
#[derive(Debug)]
pub enum Room {
    /// In up to this many bytes of memory.
    Memory(usize),
    /// In an empty spool, from which the viewer can read them again. If it has a limit, it needs a
    /// [lead](Spool::with_lead).
    Copy(Spool),
}

/// How far the viewer of a [`Relay`] is behind its source.
#[derive(Debug, Clone, Default, PartialEq, Eq)]
pub struct Backlog {
    /// The bytes that were queued so far.
    pub arrived: u64,
    /// How many of them the viewer hasn't read yet.
    pub waiting: u64,
    /// The number of waiting bytes from which on packets are skipped. Only sources with a recording have such a limit.
    pub limit: u64,
    /// The packets that the viewer has missed for that reason.
    pub skipped: u64,
    /// The size of the temporary file.
    pub on_disk: u64,
    pub full_disk: Option<FullDisk>,
}

/// The temporary file takes no more packets. The viewer ends after those that wait, and later ones are only counted.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct FullDisk {
    /// The cause and its remedy.
    pub reason: Arc<str>,
    /// The packets that have arrived since.
    pub refused: u64,
}

/// The capture as the viewer gets it: whole packets may be missing.
pub struct Relayed {
    relay: Relay,
    /// Where the packets are, unless they wait in memory.
    copy: Option<Source>,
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
    /// The waiting bytes, unless they are in a copy.
    bytes: VecDeque<u8>,
    backlog: Backlog,
    /// Nothing more is queued.
    is_closed: bool,
    /// What the viewer gets after the last bytes.
    error: Option<io::Error>,
}

impl Relay {
    /// Starts to read a capture that is recorded. Up to `memory` bytes of packets wait for the viewer.
    pub fn start(&self, source: impl Read + Send + 'static, memory: usize) -> Relayed {
        self.start_with(source, RelayOptions { room: Room::Memory(memory), ends_with_viewer: false })
    }

    /// Like [`Relay::start`], with all options.
    pub fn start_with(&self, source: impl Read + Send + 'static, options: RelayOptions) -> Relayed {
        let copy = if let Room::Copy(spool) = &options.room { Some(spool.source("")) } else { None };
        *self.queue() = Queue { state: RelayState::Running, ..Queue::default() };
        let (relay, filler) = (self.clone(), Filler::new(self.clone(), options));
        let fill = move || {
            // Others wait for the end, so they must also learn of a panic.
            let outcome = catch_unwind(AssertUnwindSafe(|| filler.run(source)));
            relay.end(outcome.unwrap_or_else(|_| Err(io::Error::other("internal error while recording"))));
        };
        if let Err(refused) = threads::catch(|| threads::spawn(fill)) {
            self.end(Err(refused.into()));
        }
        Relayed { relay: self.clone(), copy, on_first_skip: None }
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
        self.queue().backlog.clone()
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

impl Backlog {
    /// The packets that the viewer doesn't get, for whichever reason.
    pub fn missed(&self) -> u64 {
        self.skipped + self.full_disk.as_ref().map_or(0, |disk| disk.refused)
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
        let count = match &self.copy {
            Some(copy) => {
                let Backlog { arrived, waiting, .. } = queue.backlog;
                let count = usize::try_from(waiting).unwrap_or(usize::MAX).min(copy.largest_read()).min(buffer.len());
                // Neither the recording nor the screen must wait for the disk.
                drop(queue);
                copy.read_at(buffer.split_at_mut(count).0, arrived - waiting)?;
                queue = self.relay.queue();
                count
            }
            None => queue.bytes.read(buffer)?,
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
    }
}
