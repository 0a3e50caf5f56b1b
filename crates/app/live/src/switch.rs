//! Stops a live capture, and starts it again.
//!
//! The capturing program goes on meanwhile, and its packets are discarded. Starting it again could need a password, and
//! a proxy must keep serving its clients.
//!
//! The time of a packet decides, not its arrival: tcpdump delivers packets up to a second late.
//!
//! While a capture is stopped, `--duration`, `--packets` and `--size` keep counting. Connections that were active
//! meanwhile have a gap, and those with TLS may not be decrypted after it.

#[cfg(test)]
mod tests;

use std::io::{self, Read, Write};
use std::sync::atomic::{AtomicU64, Ordering};
use std::sync::{Arc, Mutex};

use kafkascope_base::time::Time;

use super::blocks::{Blocks, Format, Kind, PacketTimes};
use super::{Clock, lock};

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
    /// It has discarded the last packet.
    is_discarding: bool,
}

/// What a [`Gate`] does with a block.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(super) enum Verdict {
    Keep,
    Discard,
    /// Discard it, and say so in its place. Otherwise, a request whose response is discarded would seem to wait for ever.
    Interrupt,
}

/// A capture without the packets that are captured while its [`Switch`] is stopped.
#[derive(Debug)]
pub struct Switched<R> {
    source: R,
    gate: Gate,
    blocks: Blocks,
    /// How many bytes at the start of `blocks` are kept, and haven't been passed on yet.
    kept: usize,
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
        Switched { source, gate: Gate { switch: self.clone(), ..Gate::default() }, blocks: Blocks::new(), kept: 0 }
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
    pub(super) fn judge(&mut self, format: Format, kind: Kind, block: &[u8]) -> Verdict {
        if kind != Kind::Packet {
            self.times.learn(format, kind, block);
            return if kind == Kind::Clock && self.switch.is_stopped() { Verdict::Discard } else { Verdict::Keep };
        }
        let is_discarded = self.was_stopped(format, block);
        match (std::mem::replace(&mut self.is_discarding, is_discarded), is_discarded) {
            (_, false) => Verdict::Keep,
            (false, true) => Verdict::Interrupt,
            (true, true) => Verdict::Discard,
        }
    }

    /// Whether the packet in a block was captured while the switch was stopped.
    fn was_stopped(&self, format: Format, block: &[u8]) -> bool {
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
    /// Discards complete blocks up to the next one that is kept. Returns whether there are kept bytes.
    fn find_kept(&mut self) -> bool {
        while self.kept == 0
            && let Some((kind, length)) = self.blocks.next()
        {
            let block = self.blocks.unconsumed().get(..length).unwrap_or_default();
            let verdict = self.gate.judge(self.blocks.format(), kind, block);
            match verdict {
                Verdict::Keep => self.kept = length,
                Verdict::Discard => _ = self.blocks.consume(length),
                Verdict::Interrupt => self.blocks.interrupt(length),
            }
            if verdict != Verdict::Keep && kind == Kind::Packet {
                self.gate.switch.0.discarded.fetch_add(1, Ordering::Relaxed);
            }
        }
        self.kept > 0
    }
}

impl<R: Read> Read for Switched<R> {
    fn read(&mut self, buffer: &mut [u8]) -> io::Result<usize> {
        while !self.find_kept() {
            if self.blocks.read_from(&mut self.source)? == 0 {
                // The reader reports an incomplete last block.
                self.kept = self.blocks.unconsumed().len();
                break;
            }
        }
        let mut free = &mut *buffer;
        while !free.is_empty() && self.find_kept() {
            let bytes = self.blocks.consume(self.kept.min(free.len()));
            self.kept -= bytes.len();
            free.write_all(bytes)?;
        }
        let left = free.len();
        Ok(buffer.len() - left)
    }
}
