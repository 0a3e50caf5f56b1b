//! Lets work that can wait give way to a thread that has to keep up with live traffic.
//!
//! Priorities of the system would also make that work give way to other programs, and can't be raised again.

use std::sync::{Condvar, Mutex, MutexGuard, PoisonError};
use std::time::{Duration, Instant};

/// A claim lapses unless it is renewed, because its thread may be blocked: by a slow disk, or for lack of traffic.
const CLAIM: Duration = Duration::from_millis(20);

/// Says whether a thread is falling behind, and needs the processors more than others do.
#[derive(Debug, Default)]
pub struct RightOfWay {
    claimed_until: Mutex<Option<Instant>>,
    released: Condvar,
}

impl RightOfWay {
    /// Claims the right of way for a moment if `is_behind`, and otherwise releases it.
    pub fn update(&self, is_behind: bool) {
        let mut claimed_until = self.lock();
        if is_behind {
            *claimed_until = Some(Instant::now() + CLAIM);
        } else if claimed_until.take().is_some() {
            self.released.notify_all();
        }
    }

    /// Waits until the current claim is released or lapses. A renewal doesn't prolong the wait, so the caller still
    /// makes progress.
    pub fn give_way(&self) {
        let claimed_until = self.lock();
        let Some(left) = claimed_until.and_then(|until| until.checked_duration_since(Instant::now())) else { return };
        drop(self.released.wait_timeout_while(claimed_until, left, |until| until.is_some()));
    }

    fn lock(&self) -> MutexGuard<'_, Option<Instant>> {
        self.claimed_until.lock().unwrap_or_else(PoisonError::into_inner)
    }
}

#[cfg(test)]
mod tests {
    use std::sync::atomic::{AtomicBool, Ordering};
    use std::thread;

    use super::*;

    #[test]
    fn others_wait_until_a_claim_has_lapsed() {
        let right = RightOfWay::default();
        right.update(true);
        right.give_way();
        assert!(right.lock().is_some_and(|until| until <= Instant::now()));
    }

    #[test]
    fn releasing_ends_the_wait() {
        let right = RightOfWay::default();
        *right.lock() = Some(Instant::now() + Duration::from_hours(24));
        thread::scope(|scope| {
            scope.spawn(|| right.give_way());
            right.update(false);
        });
        assert_eq!(*right.lock(), None);
    }

    #[test]
    fn others_make_progress_while_a_claim_is_renewed() {
        let (right, is_done) = (RightOfWay::default(), AtomicBool::new(false));
        right.update(true);
        thread::scope(|scope| {
            scope.spawn(|| {
                right.give_way();
                is_done.store(true, Ordering::Relaxed);
            });
            while !is_done.load(Ordering::Relaxed) {
                right.update(true);
                thread::yield_now();
            }
        });
        assert!(right.lock().is_some());
    }
}
