//! Counts keys and values that have the same problem, for one message at the end.

use std::sync::atomic::{AtomicBool, AtomicU64, Ordering};

/// How often a problem occurred.
#[derive(Debug, Default)]
pub struct Tally {
    shown: AtomicU64,
    was_filtered: AtomicBool,
}

impl Tally {
    /// A tally of nothing.
    pub const fn new() -> Self {
        Self { shown: AtomicU64::new(0), was_filtered: AtomicBool::new(false) }
    }

    /// Counts a key or value in the output.
    pub fn add(&self) {
        self.shown.fetch_add(1, Ordering::Relaxed);
    }

    /// Notes that a filter needed a key or value. It isn't counted, because the output may have it as well.
    pub fn add_filtered(&self) {
        self.was_filtered.store(true, Ordering::Relaxed);
    }

    /// The number in the output; `None` if the problem didn't occur at all.
    pub fn count(&self) -> Option<u64> {
        let shown = self.shown.load(Ordering::Relaxed);
        (shown > 0 || self.was_filtered.load(Ordering::Relaxed)).then_some(shown)
    }
}
