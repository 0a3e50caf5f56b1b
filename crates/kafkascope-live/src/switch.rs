//! Stops a live capture, and starts it again.
//!
//! The capturing program goes on meanwhile, and its packets are discarded. Starting it again could need a password, and
//! a proxy must keep serving its clients.
//!
//! The time of a packet decides, not its arrival: tcpdump delivers packets up to a second late.

#[cfg(test)]
mod tests;
mod times;

use std::collections::VecDeque;
use std::io::{self, Read};
use std::sync::atomic::{AtomicU64, Ordering};
use std::sync::{Arc, Mutex};

use kafkascope_base::time::Time;

use self::times::PacketTimes;
use super::blocks::{Format, Kind};
use super::{Clock, lock};

/// Bytes that are read from the source at once.
const CHUNK: usize = 256 << 10;

/// Decides whether packets are kept. All clones are the same switch, which is on at first.
#[derive(Debug, Clone, Default)]
pub struct Switch(Arc<State>);

#[derive(Debug, Default)]
struct State {
    history: Mutex<History>,
    discarded: AtomicU64,
}

/// When a switch was stopped and started, by the clock of the packets.
#[derive(Debug)]
struct History {
    clock: Clock,
    /// The first entry is the state at the start of the capture.
    changes: Vec<Change>,
}

#[derive(Debug)]
struct Change {
    time: Time,
    is_stopped: bool,
}

/// Applies a [`Switch`] to one capture, of which it has to see every block.
#[derive(Debug, Default)]
pub(super) struct Gate {
    pub(super) switch: Switch,
    times: PacketTimes,
}

/// A capture without the packets that are captured while its [`Switch`] is stopped.
#[derive(Debug)]
pub struct Switched<R> {
    source: R,
    gate: Gate,
    format: Format,
    chunk: Vec<u8>,
    /// The beginning of a block.
    incomplete: Vec<u8>,
    kept: VecDeque<u8>,
}

impl Switch {
    /// Discards packets from now on.
    pub fn stop(&self) {
        lock(&self.0.history).change(true);
    }

    /// Keeps packets again.
    pub fn start(&self) {
        lock(&self.0.history).change(false);
    }

    pub fn is_stopped(&self) -> bool {
        lock(&self.0.history).is_stopped()
    }

    /// Sets the clock that the packets have their times from. Call this before they are read.
    pub fn use_clock(&self, clock: Clock) {
        let mut history = lock(&self.0.history);
        *history = History::new(clock, history.is_stopped());
    }

    /// The number of packets that were discarded so far.
    pub fn discarded(&self) -> u64 {
        self.0.discarded.load(Ordering::Relaxed)
    }

    /// Puts the switch into a capture.
    pub fn control<R: Read>(&self, source: R) -> Switched<R> {
        Switched {
            source,
            gate: Gate { switch: self.clone(), times: PacketTimes::default() },
            format: Format::Unknown,
            chunk: vec![0; CHUNK],
            incomplete: Vec::new(),
            kept: VecDeque::new(),
        }
    }
}

impl Default for History {
    fn default() -> Self {
        Self::new(Clock::System, false)
    }
}

impl History {
    fn new(clock: Clock, is_stopped: bool) -> Self {
        Self { clock, changes: vec![Change { time: clock.now(), is_stopped }] }
    }

    fn change(&mut self, is_stopped: bool) {
        if is_stopped != self.is_stopped() {
            self.changes.push(Change { time: self.clock.now(), is_stopped });
        }
    }

    fn is_stopped(&self) -> bool {
        self.changes.last().is_some_and(|change| change.is_stopped)
    }

    /// None for a time before the start of the capture.
    fn was_stopped_at(&self, time: Time) -> Option<bool> {
        // A change that seems to be in the future was made before the clock was set back.
        let applies = |change: &&Change| change.time <= time || change.time > self.clock.now();
        self.changes.iter().rfind(applies).map(|change| change.is_stopped)
    }
}

impl Gate {
    /// Whether a block is a packet that was captured while the switch was stopped.
    pub(super) fn discards(&mut self, format: Format, kind: Kind, block: &[u8]) -> bool {
        if kind != Kind::Packet {
            self.times.learn(format, kind, block);
            return false;
        }
        let history = lock(&self.switch.0.history);
        if let [unchanged] = history.changes.as_slice() {
            return unchanged.is_stopped;
        }
        let by_time = self.times.of(format, block).and_then(|time| history.was_stopped_at(time));
        // Without a plausible time, only the arrival is left to go by.
        by_time.unwrap_or_else(|| history.is_stopped())
    }
}

impl<R: Read> Switched<R> {
    /// Reads from the source, and keeps or discards the blocks that are complete. Returns false at its end.
    fn fill(&mut self) -> io::Result<bool> {
        let count = self.source.read(&mut self.chunk)?;
        if count == 0 {
            // The reader reports an incomplete last block.
            self.kept.extend(self.incomplete.drain(..));
            return Ok(false);
        }
        self.incomplete.extend_from_slice(self.chunk.get(..count).unwrap_or_default());
        let mut rest = self.incomplete.as_slice();
        while let Some((kind, length)) = self.format.next(rest) {
            let block = rest.split_off(..length).unwrap_or_default();
            if self.gate.discards(self.format, kind, block) {
                self.gate.switch.0.discarded.fetch_add(1, Ordering::Relaxed);
            } else {
                self.kept.extend(block);
            }
        }
        let used = self.incomplete.len() - rest.len();
        self.incomplete.drain(..used);
        Ok(true)
    }
}

impl<R: Read> Read for Switched<R> {
    fn read(&mut self, buffer: &mut [u8]) -> io::Result<usize> {
        while self.kept.is_empty() && self.fill()? {}
        self.kept.read(buffer)
    }
}
