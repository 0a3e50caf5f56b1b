//! Counts work, so that tests can check that it is linear without looking at a clock. Only development builds count.

use std::cell::Cell;

thread_local! {
    static WORK: Cell<usize> = const { Cell::new(0) };
}

/// Adds bytes or values that were looked at or moved.
#[inline]
pub fn add(count: usize) {
    if crate::checks::ARE_ON {
        WORK.set(WORK.get().saturating_add(count));
    }
}

/// Returns the count of this thread and resets it.
pub fn take() -> usize {
    WORK.take()
}
