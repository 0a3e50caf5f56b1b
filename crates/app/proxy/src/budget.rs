//! Limits the memory for responses that are held until they are complete.

use std::mem;
use std::sync::{Condvar, Mutex, PoisonError};

/// Besides the limit, this fraction of it is kept for reuse. New buffers cost a page fault for each 4 KiB.
const SPARE_DIVISOR: usize = 8;

/// Bytes that connections share. Those that have to wait stop reading from their broker.
#[derive(Debug)]
pub(super) struct Budget {
    limit: usize,
    state: Mutex<State>,
    released: Condvar,
}

#[derive(Debug, Default)]
struct State {
    used: usize,
    /// Empty buffers of earlier reservations.
    spare: Vec<Vec<u8>>,
}

/// A part of the budget, which is returned when this is dropped.
#[derive(Debug)]
pub(super) struct Reservation<'b> {
    budget: &'b Budget,
    size: usize,
    /// Empty at first. It grows as bytes arrive, because the size may be a lie.
    pub(super) buffer: Vec<u8>,
}

impl Budget {
    pub(super) fn new(limit: usize) -> Self {
        Self { limit, state: Mutex::default(), released: Condvar::new() }
    }

    /// Waits until there is room. More than the limit is granted when nothing else is in use.
    pub(super) fn reserve(&self, size: usize) -> Reservation<'_> {
        let state = self.state.lock().unwrap_or_else(PoisonError::into_inner);
        let waited = self.released.wait_while(state, |state| state.used > 0 && state.used + size > self.limit);
        let mut state = waited.unwrap_or_else(PoisonError::into_inner);
        let room = self.limit.saturating_sub(state.used);
        let buffer = state.spare.pop_if(|buffer| buffer.capacity() <= room).unwrap_or_default();
        let size = size.max(buffer.capacity());
        state.used += size;
        Reservation { budget: self, size, buffer }
    }
}

impl Drop for Reservation<'_> {
    fn drop(&mut self) {
        let mut state = self.budget.state.lock().unwrap_or_else(PoisonError::into_inner);
        state.used -= self.size;
        let kept: usize = state.spare.iter().map(Vec::capacity).sum();
        if self.buffer.capacity() > 0 && kept + self.buffer.capacity() <= self.budget.limit / SPARE_DIVISOR {
            self.buffer.clear();
            state.spare.push(mem::take(&mut self.buffer));
        }
        self.budget.released.notify_all();
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn waits_for_room_and_admits_a_large_frame_alone() {
        let budget = Budget::new(100);
        let used = || budget.state.lock().unwrap().used;
        let held = [budget.reserve(60), budget.reserve(40)];
        std::thread::scope(|scope| {
            let large = scope.spawn(|| {
                let _large = budget.reserve(500);
                used()
            });
            assert_eq!(used(), 100);
            drop(held);
            assert_eq!(large.join().unwrap(), 500);
        });
        assert_eq!(used(), 0);
    }

    #[test]
    fn reuses_a_limited_amount_of_buffers_and_counts_them() {
        let budget = Budget::new(800);
        let mut held = [budget.reserve(70), budget.reserve(70)];
        for reservation in &mut held {
            reservation.buffer = vec![1; 70];
        }
        drop(held);
        let held = [budget.reserve(10), budget.reserve(10)];
        assert_eq!(held.each_ref().map(|held| (held.buffer.len(), held.buffer.capacity())), [(0, 70), (0, 0)]);
        assert_eq!(budget.state.lock().unwrap().used, 80);
    }
}
