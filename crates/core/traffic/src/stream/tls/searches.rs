//! The searches of all readers of a key log. Captures are read a second time for the names of topics, and for pages.

use std::fmt;
use std::hash::{BuildHasher, Hash};
use std::sync::atomic::{AtomicU64, Ordering};
use std::sync::{Arc, Mutex, PoisonError};

use foldhash::HashMap;

use super::allowance::Allowance;
use super::key_material::Random;
use super::suite::Suite;
use crate::stream::Direction;

/// Further results aren't kept.
const MAX_RESULTS: usize = 1 << 10;

/// Shows how the searches of a [`KeyLog`](super::KeyLog) and its clones are going, and keeps their results.
#[derive(Clone, Default)]
pub struct Searches(Arc<Shared>);

#[derive(Default)]
struct Shared {
    /// By a hash of the question.
    results: Mutex<HashMap<u64, Answer>>,
    /// Of the running search, and of all.
    connections: AtomicU64,
    keys: AtomicU64,
}

/// What was found, and what was left for the next search.
#[derive(Clone)]
pub(super) struct Answer {
    pub(super) outcomes: Vec<Outcome>,
    pub(super) effort: u64,
    pub(super) allowance: Allowance,
}

/// The result of a search for one connection.
#[derive(Debug, Clone, Copy)]
pub(super) enum Outcome {
    Found(Found),
    /// No secret fits.
    Missed,
    /// Not all keys were tried, because the allowance was used up.
    Skipped,
}

/// The connection of the key log that has encrypted a record.
#[derive(Debug, Clone, Copy)]
pub(super) struct Found {
    pub(super) random: Random,
    pub(super) suite: Suite,
    pub(super) client: Direction,
}

impl Searches {
    /// While a search is running: the number of its connections, and that of the keys that all searches have tried.
    pub fn progress(&self) -> Option<(u64, u64)> {
        let connections = self.0.connections.load(Ordering::Relaxed);
        if connections > 0 { Some((connections, self.tried())) } else { None }
    }

    pub(super) fn tried(&self) -> u64 {
        self.0.keys.load(Ordering::Relaxed)
    }

    pub(super) fn count_keys(&self, count: u64) {
        self.0.keys.fetch_add(count, Ordering::Relaxed);
    }

    pub(super) fn show(&self, connections: usize) {
        self.0.connections.store(connections as u64, Ordering::Relaxed);
    }

    /// Calls `search`, unless another reader has asked the same. If one is at it, waiting is faster than starting anew.
    pub(super) fn answer(&self, question: impl Hash, search: impl FnOnce() -> Answer) -> Answer {
        let mut results = self.0.results.lock().unwrap_or_else(PoisonError::into_inner);
        let question = results.hasher().hash_one(question);
        if let Some(answer) = results.get(&question) {
            return answer.clone();
        }
        let answer = search();
        if results.len() < MAX_RESULTS {
            results.insert(question, answer.clone());
        }
        answer
    }
}

impl fmt::Debug for Searches {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.debug_struct("Searches").finish_non_exhaustive()
    }
}
