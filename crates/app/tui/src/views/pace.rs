//! When a view is computed again while messages arrive.

use std::time::{Duration, Instant};

use crate::clock::Clock;

/// Remembers the state of the input that a view was last computed for.
#[derive(Debug)]
pub(crate) struct Pace<S> {
    computed: Option<S>,
    not_before: Option<Instant>,
}

const MIN_REST: Duration = Duration::from_millis(100);
/// After some work, a worker rests for this many times as long.
const REST: u32 = 5;

impl<S> Default for Pace<S> {
    fn default() -> Self {
        Self { computed: None, not_before: None }
    }
}

impl<S: PartialEq> Pace<S> {
    /// Whether to compute the view for this state now. The final state doesn't wait.
    pub(crate) fn is_due(&mut self, state: S, is_final: bool, clock: &Clock) -> bool {
        let has_changed = self.computed.as_ref() != Some(&state);
        let is_due = has_changed && (is_final || self.not_before.is_none_or(|time| clock.has_reached(time)));
        if is_due {
            self.computed = Some(state);
        }
        is_due
    }

    /// Called with the time of the work that has to be repeated each time.
    pub(crate) fn rest(&mut self, work: Duration, clock: &Clock) {
        self.not_before = clock.now().checked_add(work.saturating_mul(REST).max(MIN_REST));
    }
}
