//! Waking a thread that waits for changes.

use std::fmt;
use std::panic::{RefUnwindSafe, UnwindSafe};
use std::sync::OnceLock;
use std::sync::atomic::{AtomicBool, AtomicU64, Ordering};

/// Wakes one waiting thread when any other thread has something new. While nobody waits, notifying only counts.
#[derive(Debug, Default)]
pub struct Notifier {
    notifications: AtomicU64,
    is_waiting: AtomicBool,
    wake: OnceLock<Waker>,
}

struct Waker(Box<dyn Fn() + Send + Sync + UnwindSafe + RefUnwindSafe>);

impl fmt::Debug for Waker {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str("Waker")
    }
}

impl Notifier {
    /// Sets the function that wakes the waiting thread. Only the first call has an effect.
    pub fn set_waker(&self, wake: impl Fn() + Send + Sync + UnwindSafe + RefUnwindSafe + 'static) {
        let _ = self.wake.set(Waker(Box::new(wake)));
    }

    /// Reports that there is something new.
    pub fn notify(&self) {
        // Both sides write first and then read, so that at least one of them sees the other.
        self.notifications.fetch_add(1, Ordering::SeqCst);
        if self.is_waiting.swap(false, Ordering::SeqCst)
            && let Some(Waker(wake)) = self.wake.get()
        {
            wake();
        }
    }

    /// Number of notifications so far.
    pub fn count(&self) -> u64 {
        self.notifications.load(Ordering::SeqCst)
    }

    /// Returns true if the caller may wait, because there were no notifications since it saw this count. The next one
    /// wakes it.
    pub fn start_waiting(&self, seen: u64) -> bool {
        self.is_waiting.store(true, Ordering::SeqCst);
        let is_current = self.count() == seen;
        if !is_current {
            self.stop_waiting();
        }
        is_current
    }

    /// Must be called when the thread wakes up for another reason.
    pub(crate) fn stop_waiting(&self) {
        self.is_waiting.store(false, Ordering::SeqCst);
    }
}

#[cfg(test)]
mod tests {
    use std::sync::atomic::AtomicUsize;
    use std::sync::{Condvar, Mutex};
    use std::time::Duration;

    use super::*;

    #[test]
    fn wakes_only_a_waiting_thread_and_only_once() {
        static WAKES: AtomicUsize = AtomicUsize::new(0);
        let wakes = || WAKES.load(Ordering::SeqCst);
        let notifier = Notifier::default();
        notifier.set_waker(|| _ = WAKES.fetch_add(1, Ordering::SeqCst));
        let seen = notifier.count();
        notifier.notify();
        assert_eq!(wakes(), 0);
        // A thread that hasn't seen the notification must not wait.
        assert!(!notifier.start_waiting(seen));
        notifier.notify();
        assert_eq!(wakes(), 0);
        let seen = notifier.count();
        assert!(notifier.start_waiting(seen));
        notifier.notify();
        notifier.notify();
        assert_eq!((wakes(), notifier.count()), (1, seen + 2));
        assert!(notifier.start_waiting(notifier.count()));
        notifier.stop_waiting();
        notifier.notify();
        assert_eq!(wakes(), 1);
    }

    #[test]
    fn waiting_thread_never_misses_a_notification() {
        static WOKEN: (Mutex<bool>, Condvar) = (Mutex::new(false), Condvar::new());
        const NOTIFICATIONS: u64 = 50_000;
        let notifier = Notifier::default();
        notifier.set_waker(|| {
            *WOKEN.0.lock().unwrap() = true;
            WOKEN.1.notify_one();
        });
        std::thread::scope(|scope| {
            scope.spawn(|| (0..NOTIFICATIONS).for_each(|_| notifier.notify()));
            loop {
                let seen = notifier.count();
                if seen == NOTIFICATIONS {
                    break;
                }
                if notifier.start_waiting(seen) {
                    let woken = WOKEN.0.lock().unwrap();
                    let timeout = Duration::from_mins(1);
                    let (mut woken, result) = WOKEN.1.wait_timeout_while(woken, timeout, |woken| !*woken).unwrap();
                    assert!(!result.timed_out(), "still waiting at {seen} of {}", notifier.count());
                    *woken = false;
                }
            }
        });
    }
}
