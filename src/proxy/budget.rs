//! Limits the memory for responses that are held until they are complete.

use std::sync::{Condvar, Mutex, PoisonError};

/// Bytes that connections share. Those that have to wait stop reading from their broker.
#[derive(Debug)]
pub(super) struct Budget {
    limit: usize,
    used: Mutex<usize>,
    released: Condvar,
}

/// A part of the budget, which is returned when this is dropped.
#[derive(Debug)]
pub(super) struct Reservation<'b>(&'b Budget, usize);

impl Budget {
    pub(super) fn new(limit: usize) -> Self {
        Self { limit, used: Mutex::new(0), released: Condvar::new() }
    }

    /// Waits until there is room. More than the limit is granted when nothing else is in use.
    pub(super) fn reserve(&self, size: usize) -> Reservation<'_> {
        let used = self.used.lock().unwrap_or_else(PoisonError::into_inner);
        let waited = self.released.wait_while(used, |used| *used > 0 && *used + size > self.limit);
        *waited.unwrap_or_else(PoisonError::into_inner) += size;
        Reservation(self, size)
    }
}

impl Drop for Reservation<'_> {
    fn drop(&mut self) {
        let Self(budget, size) = self;
        *budget.used.lock().unwrap_or_else(PoisonError::into_inner) -= *size;
        budget.released.notify_all();
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn waits_for_room_and_admits_a_large_frame_alone() {
        let budget = Budget::new(100);
        let used = || *budget.used.lock().unwrap();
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
}
