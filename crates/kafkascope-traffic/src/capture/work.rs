//! Counts the work of reading, so that tests can check that it is linear without looking at a clock.

use std::cell::Cell;

thread_local! {
    static WORK: Cell<u64> = const { Cell::new(0) };
}

/// Adds positions searched or bytes moved.
pub(super) fn add(count: usize) {
    WORK.set(WORK.get() + count as u64);
}

/// Returns the count of this thread and resets it.
pub(super) fn take() -> u64 {
    WORK.take()
}
