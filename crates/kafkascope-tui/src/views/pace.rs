//! When a view is computed again while messages arrive.

use std::time::{Duration, Instant};

/// Remembers the state of the input that a view was last computed for.
#[derive(Debug)]
pub(crate) struct Pace<S> {
    computed: Option<S>,
    not_before: Option<Instant>,
    is_waiting: bool,
}

const MIN_REST: Duration = Duration::from_millis(100);
/// After some work, a worker rests for this many times as long.
const REST: u32 = 5;

impl<S> Default for Pace<S> {
    fn default() -> Self {
        Self { computed: None, not_before: None, is_waiting: false }
    }
}

impl<S: PartialEq> Pace<S> {
    /// Whether to compute the view for this state now. The final state doesn't wait.
    pub(crate) fn is_due(&mut self, state: S, is_final: bool) -> bool {
        let has_changed = self.computed.as_ref() != Some(&state);
        self.is_waiting = has_changed && !is_final && self.not_before.is_some_and(|time| Instant::now() < time);
        if has_changed && !self.is_waiting {
            self.computed = Some(state);
        }
        has_changed && !self.is_waiting
    }

    /// Called with the time of the work that has to be repeated each time.
    pub(crate) fn rest(&mut self, work: Duration) {
        self.not_before = Instant::now().checked_add(work.saturating_mul(REST).max(MIN_REST));
    }

    /// When a change that has had to wait is due.
    pub(crate) fn next_update(&self) -> Option<Instant> {
        self.not_before.filter(|_| self.is_waiting)
    }
}
