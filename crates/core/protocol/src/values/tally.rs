//! Counts keys and values that have the same problem, for one message at the end.

use std::sync::Arc;
use std::sync::atomic::{AtomicBool, AtomicU64, Ordering};

/// How often a problem occurred. Clones share their count.
#[derive(Debug, Clone, Default)]
pub struct Tally(Arc<Counts>);

#[derive(Debug, Default)]
struct Counts {
    shown: AtomicU64,
    was_filtered: AtomicBool,
}

impl Tally {
    /// A tally of nothing.
    pub fn new() -> Self {
        Self::default()
    }

    /// Counts a key or value in the output.
    pub fn add(&self) {
        self.0.shown.fetch_add(1, Ordering::Relaxed);
    }

    /// Notes that a filter needed a key or value. It isn't counted, because the output may have it as well.
    pub fn add_filtered(&self) {
        self.0.was_filtered.store(true, Ordering::Relaxed);
    }

    /// The number in the output; `None` if the problem didn't occur at all.
    pub fn count(&self) -> Option<u64> {
        let shown = self.0.shown.load(Ordering::Relaxed);
        (shown > 0 || self.0.was_filtered.load(Ordering::Relaxed)).then_some(shown)
    }
}
