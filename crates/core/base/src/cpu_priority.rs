//! Lets work that can wait give way to a thread that has to keep up with live traffic.
//!
//! Priorities of the system would also make that work give way to other programs, and can't be raised again.

use std::sync::{Condvar, Mutex, MutexGuard, PoisonError};
use std::time::{Duration, Instant};

/// A claim lapses unless it is renewed, because its thread may be blocked: by a slow disk, or for lack of traffic.
const CLAIM: Duration = Duration::from_millis(20);

/// Says whether a thread is falling behind, and needs the processors more than others do.
#[derive(Debug, Default)]
pub struct CpuPriority {
    claimed_until: Mutex<Option<Instant>>,
    released: Condvar,
}

impl CpuPriority {
    /// Claims priority for a moment if `is_behind`, and otherwise releases it.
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
        let priority = CpuPriority::default();
        priority.update(true);
        priority.give_way();
        assert!(priority.lock().is_some_and(|until| until <= Instant::now()));
    }

    #[test]
    fn releasing_ends_the_wait() {
        let priority = CpuPriority::default();
        *priority.lock() = Some(Instant::now() + Duration::from_hours(24));
        thread::scope(|scope| {
            scope.spawn(|| priority.give_way());
            priority.update(false);
        });
        assert_eq!(*priority.lock(), None);
    }

    #[test]
    fn others_make_progress_while_a_claim_is_renewed() {
        let (priority, is_done) = (CpuPriority::default(), AtomicBool::new(false));
        priority.update(true);
        thread::scope(|scope| {
            scope.spawn(|| {
                priority.give_way();
                is_done.store(true, Ordering::Relaxed);
            });
            while !is_done.load(Ordering::Relaxed) {
                priority.update(true);
                thread::yield_now();
            }
        });
        assert!(priority.lock().is_some());
    }
}
