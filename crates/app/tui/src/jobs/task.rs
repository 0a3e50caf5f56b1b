//! Background work as the shell sees it. The shell decides when a task runs, and when the UI hears of its results.

use std::panic::{AssertUnwindSafe, catch_unwind};
use std::sync::atomic::{AtomicBool, Ordering};
use std::sync::{Arc, Condvar, Mutex, MutexGuard, PoisonError};
use std::time::{Duration, Instant};

use kafkascope_base::threads::{self, Refused};

/// The names of the tasks that can be blocked by another program.
pub(crate) const INDEXING: &str = "reading the input";
pub(crate) const OPENING: &str = "opening the input";

/// One job of a worker.
pub(crate) struct Task {
    /// What it is doing, such as "sorting".
    pub(crate) name: &'static str,
    pub(crate) work: Work,
    pub(super) mailbox: Arc<dyn Deliver>,
}

type Work = Box<dyn FnOnce(&dyn Host) + Send>;

/// What a running task needs of the shell.
pub(crate) trait Host {
    fn now(&self) -> Instant;

    /// Passes a report to the event loop.
    fn report(&self, report: Report);

    /// Returns when the wait is over.
    fn wait(&self, wait: Wait);
}

/// News of a task. Its worker sees no result before the report of it is delivered.
pub(crate) struct Report {
    pub(super) mailbox: Arc<dyn Deliver>,
    pub(super) state: TaskState,
}

#[derive(Debug, Clone, PartialEq, Eq)]
pub(super) enum TaskState {
    Running,
    Done,
    /// With a sentence that says why.
    Failed(String),
}

/// The replies of a task, whatever their type.
pub(super) trait Deliver: Send + Sync {
    /// Lets the worker see the replies so far, and the state.
    fn deliver(&self, state: TaskState);
}

impl Task {
    /// Does the work, and reports its end or its panic.
    pub(crate) fn run(self, host: &dyn Host) {
        let Self { name, work, mailbox } = self;
        let state = match catch_unwind(AssertUnwindSafe(|| threads::catch(|| work(host)))) {
            Ok(Ok(())) => TaskState::Done,
            Ok(Err(refused)) => refusal(name, &refused),
            Err(panic) => {
                let text = panic.downcast_ref::<String>().map(String::as_str);
                failed(name, text.or(panic.downcast_ref::<&str>().copied()).unwrap_or("a panic"))
            }
        };
        host.report(Report { mailbox, state });
    }

    /// The report for the case that it gets no thread.
    pub(crate) fn failure(&self) -> impl FnOnce(Refused) -> Report + use<> {
        let (name, mailbox) = (self.name, Arc::clone(&self.mailbox));
        move |refused| Report { mailbox, state: refusal(name, &refused) }
    }
}

fn refusal(name: &str, refused: &Refused) -> TaskState {
    TaskState::Failed(format!("error while {name}: {refused}"))
}

fn failed(name: &str, reason: &str) -> TaskState {
    TaskState::Failed(format!("internal error while {name}: {reason}"))
}

impl Report {
    /// Hands the results to their worker.
    ///
    /// # Errors
    /// Why the task has failed.
    pub(crate) fn deliver(self) -> Result<(), String> {
        self.mailbox.deliver(self.state.clone());
        match self.state {
            TaskState::Running | TaskState::Done => Ok(()),
            TaskState::Failed(reason) => Err(reason),
        }
    }
}

/// A pause of a task. Cancelling the task ends it.
pub(crate) struct Wait {
    pub(crate) until: Until,
    pub(super) changes: Arc<Changes>,
    pub(super) cancelled: Arc<AtomicBool>,
}

#[derive(Debug, Clone, Copy)]
pub(crate) enum Until {
    /// There have been more changes of the index than these.
    Change(u64),
    Elapsed(Duration),
}

impl Wait {
    /// Blocks the thread without using the processor.
    pub(crate) fn block(&self) {
        let (count, woken) = (lock(&self.changes.count), &self.changes.woken);
        let goes_on = |count: &mut u64| !self.is_over_at(*count);
        match self.until {
            Until::Change(_) => drop(woken.wait_while(count, goes_on)),
            Until::Elapsed(timeout) => drop(woken.wait_timeout_while(count, timeout, goes_on)),
        }
    }

    /// Whether it has ended for another reason than the time.
    #[cfg(test)]
    pub(crate) fn is_over(&self) -> bool {
        self.is_over_at(self.changes.count())
    }

    fn is_over_at(&self, count: u64) -> bool {
        self.cancelled.load(Ordering::Relaxed) || matches!(self.until, Until::Change(seen) if seen != count)
    }
}

/// Counts the changes of an index that the UI has passed on to its tasks.
#[derive(Debug, Default)]
pub(super) struct Changes {
    count: Mutex<u64>,
    woken: Condvar,
}

impl Changes {
    pub(super) fn count(&self) -> u64 {
        *lock(&self.count)
    }

    pub(super) fn set_count(&self, count: u64) {
        if std::mem::replace(&mut *lock(&self.count), count) != count {
            self.woken.notify_all();
        }
    }

    /// Lets waiting tasks see that they were cancelled.
    pub(super) fn wake(&self) {
        // With the lock, no task is between its look at the flag and its wait.
        let _count = lock(&self.count);
        self.woken.notify_all();
    }
}

/// Locks a mutex even after a panic, which is reported on its own.
pub(super) fn lock<T: ?Sized>(mutex: &Mutex<T>) -> MutexGuard<'_, T> {
    mutex.lock().unwrap_or_else(PoisonError::into_inner)
}
