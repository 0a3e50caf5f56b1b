//! Shares a [`Budget`] between the workers that decompress records.

use std::collections::BTreeMap;
use std::sync::{Arc, Condvar, Mutex, MutexGuard, PoisonError};

use kafkascope_protocol::dissect::with_inflate_room;

use crate::batch::FULL;
use crate::budget::{Budget, MIN_WORKERS};

/// The batches that workers have taken, by their turns.
#[derive(Debug, Default)]
pub(crate) struct Inflating {
    shares: Mutex<BTreeMap<u64, Share>>,
    changed: Condvar,
}

#[derive(Debug, Default)]
struct Share {
    /// The decompressed bytes that one message of the batch may have.
    reserved: usize,
    is_waiting: bool,
}

/// The share of a batch. It is given back when this is dropped, also by a panic.
pub(crate) struct Reservation {
    all: Arc<Inflating>,
    turn: u64,
    budget: Budget,
}

impl Inflating {
    /// Adds a batch that has reserved nothing yet. Batches must be added in the order of their turns.
    pub(crate) fn add(self: &Arc<Self>, turn: u64, budget: Budget) -> Reservation {
        self.lock().insert(turn, Share::default());
        Reservation { all: Arc::clone(self), turn, budget }
    }

    fn lock(&self) -> MutexGuard<'_, BTreeMap<u64, Share>> {
        self.shares.lock().unwrap_or_else(PoisonError::into_inner)
    }

    /// Waits until a batch may hold `size` bytes.
    fn reserve(&self, turn: u64, size: usize, budget: Budget) {
        let mut shares = self.lock();
        while !may_reserve(&shares, turn, size, budget) {
            shares.entry(turn).or_default().is_waiting = true;
            shares = self.changed.wait(shares).unwrap_or_else(PoisonError::into_inner);
        }
        let before = shares.insert(turn, Share { reserved: size, is_waiting: false });
        if before.is_some_and(|share| share.is_waiting) {
            self.changed.notify_all();
        }
    }
}

fn may_reserve(shares: &BTreeMap<u64, Share>, turn: u64, size: usize, budget: Budget) -> bool {
    let earlier = || shares.range(..turn).map(|(_, share)| share);
    // The first batches never wait, so there is always one that ends.
    if earlier().count() < MIN_WORKERS {
        return true;
    }
    // Otherwise each batch would get a part of what it needs, and none could go on.
    if earlier().any(|share| share.is_waiting) {
        return false;
    }
    let of_others: usize = shares.iter().filter(|(other, _)| **other != turn).map(|(_, share)| share.reserved).sum();
    of_others + size <= budget.total
}

impl Reservation {
    /// Runs `work`, which waits whenever it is about to inflate more than it has reserved.
    pub(crate) fn run<T>(self, work: impl FnOnce() -> T) -> T {
        let (all, turn, budget) = (Arc::clone(&self.all), self.turn, self.budget);
        let reserve = move |needed: usize| {
            // Data is inflated block by block, and asking for each block would be slow.
            let size = needed.next_power_of_two();
            all.reserve(turn, size, budget);
            size
        };
        // Any worker may hold as much as a batch of uncompressed messages has.
        with_inflate_room(FULL, Box::new(reserve), work)
    }
}

impl Drop for Reservation {
    fn drop(&mut self) {
        self.all.lock().remove(&self.turn);
        self.all.changed.notify_all();
    }
}
