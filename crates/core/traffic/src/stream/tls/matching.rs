//! Decides when the key log is searched for connections without a handshake.
//!
//! A search reads all secrets, so connections wait for a moment and are looked for together. One that isn't found is only
//! compared with secrets that are logged later. One that was skipped waits until the allowance has recovered.

use std::collections::{BTreeMap, BTreeSet};
use std::sync::mpsc::{self, Receiver, RecvTimeoutError};
use std::thread;
use std::time::Duration;

use kafkascope_base::time::Time;

use super::keylog::KeyLog;
use super::search::{Searcher, Wanted};
use super::searches::Outcome;
use crate::stream::ConnectionId;

/// A search starts after this time, or after this many bytes of any connections.
const DELAY: i64 = Time::SECOND;
const MAX_DELAYED: u64 = 4 << 20;
/// The key log is checked for new secrets at doubling intervals, up to this.
const MAX_INTERVAL: i64 = 32 * Time::SECOND;

/// For each connection, the outcome, and the number of the first secret that remains to be tried.
pub(super) type Results = BTreeMap<ConnectionId, (Outcome, u64)>;

#[derive(Default)]
pub(super) struct Matching {
    /// Searches run on another thread, because packets are dropped while nothing reads them.
    pub(super) is_live: bool,
    /// Connections for the next search and in the running one, with the time of their first data.
    waiting: BTreeMap<ConnectionId, Time>,
    holds: BTreeSet<(Time, ConnectionId)>,
    /// Connections that weren't found, with the number of secrets that were tried.
    missed: BTreeMap<ConnectionId, u64>,
    /// Connections whose search was skipped, with the number of secrets that were tried.
    skipped: BTreeMap<ConnectionId, u64>,
    /// The bytes of TLS and the time that were added to the allowance so far.
    counted_bytes: u64,
    counted_time: Option<Time>,
    /// When the next search starts, and how many bytes may come until then.
    due: Option<Time>,
    room: u64,
    interval: i64,
    /// `None` before the first search, and while another thread has it.
    searcher: Option<Searcher>,
    running: Option<Running>,
}

/// The connections that another thread looks for, and where its results arrive.
type Running = (Vec<ConnectionId>, Receiver<(Searcher, Results)>);

impl Matching {
    /// Adds a connection to the next search, unless it has been in one.
    pub(super) fn add(&mut self, id: ConnectionId, since: Time, now: Time) {
        if self.missed.contains_key(&id) || self.skipped.contains_key(&id) || self.waiting.contains_key(&id) {
            return;
        }
        if self.waiting.is_empty() {
            (self.due, self.room) = (Some(now.after(DELAY)), MAX_DELAYED);
        }
        self.waiting.insert(id, since);
        self.holds.insert((since, id));
    }

    pub(super) fn remove(&mut self, id: ConnectionId) {
        self.missed.remove(&id);
        self.skipped.remove(&id);
        if let Some(since) = self.waiting.remove(&id) {
            self.holds.remove(&(since, id));
        }
    }

    /// Notes that a connection wasn't found among this many secrets.
    pub(super) fn miss(&mut self, id: ConnectionId, tried: u64) {
        self.remove(id);
        self.missed.insert(id, tried);
    }

    /// Notes that the search for a connection was skipped, after this many secrets.
    pub(super) fn skip(&mut self, id: ConnectionId, tried: u64) {
        self.remove(id);
        self.skipped.insert(id, tried);
    }

    /// Adds to the allowance for the traffic since the last call. `bytes` are those of all TLS connections so far.
    /// No search may be running.
    pub(super) fn refill(&mut self, bytes: u64, now: Time) {
        let allowance = &mut self.searcher.get_or_insert_default().allowance;
        allowance.add_bytes(bytes.saturating_sub(self.counted_bytes));
        if self.is_live
            && let Some(since) = self.counted_time
        {
            allowance.add_time(since, now);
        }
        self.counted_bytes = bytes;
        self.counted_time = Some(now);
    }

    #[cfg(test)]
    pub(super) fn searcher(&mut self) -> &mut Searcher {
        self.searcher.get_or_insert_default()
    }

    pub(super) fn is_waiting(&self, id: ConnectionId) -> bool {
        self.waiting.contains_key(&id)
    }

    pub(super) fn has_waiting(&self) -> bool {
        !self.waiting.is_empty()
    }

    pub(super) fn is_running(&self) -> bool {
        self.running.is_some()
    }

    /// The times since which connections have waited.
    pub(super) fn holds(&self) -> &BTreeSet<(Time, ConnectionId)> {
        &self.holds
    }

    /// Counts bytes of any connection. Returns whether the search can't wait any longer.
    #[inline]
    pub(super) fn is_crowded(&mut self, bytes: usize) -> bool {
        self.room = self.room.saturating_sub(bytes as u64);
        self.room == 0 && self.has_waiting() && !self.is_running()
    }

    /// Whether a search should start, or has started.
    #[inline]
    pub(super) fn is_due(&self, now: Time) -> bool {
        self.due.is_some_and(|due| due <= now) || self.is_running()
    }

    /// The connections to look for, with the number of their first secret. With `retries`, also those that weren't found.
    pub(super) fn candidates(&self, secrets: u64, retries: bool) -> BTreeMap<ConnectionId, u64> {
        let missed = self.missed.iter().take(if retries { usize::MAX } else { 0 }).map(|(id, tried)| (*id, *tried));
        let mut candidates: BTreeMap<_, _> =
            self.waiting.keys().map(|id| (*id, 0)).chain(missed.filter(|(_, tried)| *tried < secrets)).collect();
        if retries && self.searcher.as_ref().is_some_and(|searcher| searcher.allowance.has_recovered()) {
            candidates.extend(&self.skipped);
        }
        candidates
    }

    /// Sets the time of the next search after one has ended.
    pub(super) fn schedule(&mut self, now: Time) {
        self.interval = (2 * self.interval).clamp(DELAY, MAX_INTERVAL);
        let has_retries = !self.missed.is_empty() || !self.skipped.is_empty();
        let delay = if self.has_waiting() { Some(DELAY) } else { has_retries.then_some(self.interval) };
        (self.due, self.room) = (delay.map(|delay| now.after(delay)), MAX_DELAYED);
    }

    /// Returns the results, unless another thread is working on them.
    pub(super) fn start(&mut self, keys: &KeyLog, wanted: BTreeMap<ConnectionId, Wanted>) -> Option<Results> {
        let (ids, wanted): (Vec<_>, Vec<_>) = wanted.into_iter().unzip();
        let secrets = keys.traffic_secrets();
        let starts: Vec<_> = ids.iter().zip(&wanted).map(|(id, wanted)| (*id, wanted.from)).collect();
        let results = move |outcomes: Vec<Outcome>| {
            starts.into_iter().zip(outcomes).map(move |((id, from), outcome)| match outcome {
                Outcome::Skipped => (id, (outcome, from)),
                Outcome::Found(_) | Outcome::Missed => (id, (outcome, secrets)),
            })
        };
        if wanted.is_empty() || secrets == 0 {
            return Some(results(vec![Outcome::Missed; ids.len()]).collect());
        }
        let mut searcher = self.searcher.take().unwrap_or_default();
        searcher.learn(keys);
        searcher.is_live = self.is_live;
        if !self.is_live {
            let found = searcher.search_once(&wanted, keys.searches());
            self.searcher = Some(searcher);
            return Some(results(found).collect());
        }
        let (sender, receiver) = mpsc::channel();
        // If the thread can't start, the sender is dropped, and nothing is found.
        let _ = thread::Builder::new().spawn(move || {
            let found = searcher.search(&wanted);
            // Without a receiver, the capture has ended.
            let _ = sender.send((searcher, results(found).collect()));
        });
        self.running = Some((ids, receiver));
        None
    }

    /// The results of the other thread, if it has them within some time.
    pub(super) fn results(&mut self, patience: Duration) -> Option<Results> {
        let (ids, receiver) = self.running.as_ref()?;
        let results = match receiver.recv_timeout(patience) {
            Ok((searcher, results)) => {
                self.searcher = Some(searcher);
                results
            }
            Err(RecvTimeoutError::Disconnected) => ids.iter().map(|id| (*id, (Outcome::Missed, 0))).collect(),
            Err(RecvTimeoutError::Timeout) => return None,
        };
        self.running = None;
        Some(results)
    }
}
