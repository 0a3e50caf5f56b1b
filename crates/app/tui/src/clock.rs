//! The time of an update, and when the next one is needed.

use std::cell::Cell;
use std::time::Instant;

/// The clock of one update. Asking it for a time that hasn't come is the only way to set the timer. So a timer is never
/// overdue, and it disappears as soon as nothing asks for it any more.
#[derive(Debug)]
pub(crate) struct Clock {
    now: Instant,
    timer: Cell<Option<Instant>>,
}

impl Clock {
    pub(crate) fn at(now: Instant) -> Self {
        Self { now, timer: Cell::new(None) }
    }

    pub(crate) fn now(&self) -> Instant {
        self.now
    }

    /// Whether a time has come. If it hasn't, there will be an update when it does.
    pub(crate) fn has_reached(&self, time: Instant) -> bool {
        self.wake_at(time);
        time <= self.now
    }

    /// Asks for an update at a time, unless that has come.
    pub(crate) fn wake_at(&self, time: Instant) {
        if time > self.now && self.timer.get().is_none_or(|timer| time < timer) {
            self.timer.set(Some(time));
        }
    }

    /// The earliest time that this update has waited for.
    pub(crate) fn timer(&self) -> Option<Instant> {
        self.timer.get()
    }
}
