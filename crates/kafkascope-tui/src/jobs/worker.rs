//! Background threads, so that the UI responds to keys during long operations.

use std::cell::Cell;
use std::sync::atomic::{AtomicBool, Ordering};
use std::sync::mpsc::{Sender, channel};
use std::sync::{Arc, Mutex, MutexGuard, PoisonError};
use std::thread::{Scope, ScopedJoinHandle};
use std::time::{Duration, Instant};

use kafkascope_index::Notifier;

/// A thread that works on one job at a time. A new job cancels the previous one.
#[derive(Debug)]
pub(crate) struct Worker<J, R> {
    /// The job that the thread takes when it is woken.
    next: Shared<Option<(J, Link<R>)>>,
    wake: Sender<()>,
    current: Option<Link<R>>,
}

type Shared<T> = Arc<Mutex<T>>;
/// What a job shares with the UI: the flag that cancels it, and its replies.
type Link<R> = (Arc<AtomicBool>, Shared<Outbox<R>>);

#[derive(Debug)]
struct Outbox<R> {
    replies: Vec<R>,
    is_done: bool,
}

impl<R> Default for Outbox<R> {
    fn default() -> Self {
        Self { replies: Vec::new(), is_done: false }
    }
}

/// A running job's connection to the UI.
pub(crate) struct JobContext<'a, R> {
    /// Set when the result is no longer needed.
    pub(crate) cancelled: Arc<AtomicBool>,
    outbox: Shared<Outbox<R>>,
    notifier: &'a Notifier,
    reported: Cell<Instant>,
}

/// Minimum time between progress reports.
const INTERVAL: Duration = Duration::from_millis(30);

/// The threads of all workers. They end when the workers are dropped.
pub(crate) struct Threads<'scope, 'env> {
    scope: &'scope Scope<'scope, 'env>,
    notifier: &'scope Notifier,
    pub(crate) handles: Vec<ScopedJoinHandle<'scope, ()>>,
}

impl<'scope, 'env> Threads<'scope, 'env> {
    pub(crate) fn new(scope: &'scope Scope<'scope, 'env>, notifier: &'scope Notifier) -> Self {
        Self { scope, notifier, handles: Vec::new() }
    }

    /// Like [`Threads::spawn`], for jobs that all need the same thing.
    pub(crate) fn spawn_with<S: Send + 'scope, J: Send + 'scope, R: Send + 'scope>(
        &mut self,
        shared: S,
        mut run: impl FnMut(&S, J, &JobContext<'_, R>) + Send + 'scope,
    ) -> Worker<J, R> {
        self.spawn(move |job, context| run(&shared, job, context))
    }

    /// Starts a thread that runs jobs.
    pub(crate) fn spawn<J: Send + 'scope, R: Send + 'scope>(
        &mut self,
        mut run: impl FnMut(J, &JobContext<'_, R>) + Send + 'scope,
    ) -> Worker<J, R> {
        let next = Arc::new(Mutex::new(None));
        let (jobs, notifier) = (Arc::clone(&next), self.notifier);
        let (wake, wakeups) = channel();
        self.handles.push(self.scope.spawn(move || {
            for (job, link) in wakeups.iter().filter_map(|()| lock(&jobs).take()) {
                let context = JobContext::new(link, notifier);
                if !context.is_cancelled() {
                    run(job, &context);
                }
                lock(&context.outbox).is_done = true;
                notifier.notify();
            }
        }));
        Worker { next, wake, current: None }
    }
}

impl<J, R> Worker<J, R> {
    pub(crate) fn start(&mut self, job: J) {
        self.cancel();
        *lock(&self.next) = Some((job, self.current.get_or_insert_default().clone()));
        // Fails only if the thread panicked, which ends the program anyway.
        let _ = self.wake.send(());
    }

    pub(crate) fn cancel(&mut self) {
        if let Some((cancelled, _)) = self.current.take() {
            cancelled.store(true, Ordering::Relaxed);
        }
    }

    pub(crate) fn is_busy(&self) -> bool {
        self.current.is_some()
    }

    /// Takes the replies of the current job that have arrived.
    pub(crate) fn replies(&mut self) -> Vec<R> {
        let Some((_, outbox)) = &self.current else { return Vec::new() };
        let Outbox { replies, is_done } = std::mem::take(&mut *lock(outbox));
        if is_done {
            self.current = None;
        }
        replies
    }
}

impl<J, R> Drop for Worker<J, R> {
    fn drop(&mut self) {
        self.cancel();
    }
}

impl<'a, R> JobContext<'a, R> {
    fn new((cancelled, outbox): Link<R>, notifier: &'a Notifier) -> Self {
        Self { cancelled, outbox, notifier, reported: Cell::new(Instant::now()) }
    }

    pub(crate) fn is_cancelled(&self) -> bool {
        self.cancelled.load(Ordering::Relaxed)
    }

    pub(crate) fn reply(&self, reply: R) {
        lock(&self.outbox).replies.push(reply);
        self.notifier.notify();
    }

    /// Like [`JobContext::reply`], but adds to a reply that the UI hasn't taken yet. Those of an endless job would pile
    /// up while the terminal is blocked.
    pub(crate) fn reply_merged(&self, reply: R, merge: impl FnOnce(&mut R, R)) {
        let replies = &mut lock(&self.outbox).replies;
        match replies.last_mut() {
            Some(waiting) => merge(waiting, reply),
            None => replies.push(reply),
        }
        self.notifier.notify();
    }

    /// Replies unless the last progress report is recent.
    pub(crate) fn report_progress(&self, reply: impl FnOnce() -> R) {
        if self.reported.get().elapsed() >= INTERVAL {
            self.reported.set(Instant::now());
            self.reply(reply());
        }
    }
}

fn lock<T>(mutex: &Mutex<T>) -> MutexGuard<'_, T> {
    mutex.lock().unwrap_or_else(PoisonError::into_inner)
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn latest_job_wins() {
        let notifier = Notifier::default();
        std::thread::scope(|scope| {
            let run = |job: u32, context: &JobContext<'_, u32>| {
                while job < 5 && !context.is_cancelled() {
                    std::thread::yield_now();
                }
                context.reply(job);
            };
            let mut worker = Threads::new(scope, &notifier).spawn(run);
            (1..=5).for_each(|job| worker.start(job));
            let mut replies = Vec::new();
            while worker.is_busy() {
                replies.extend(worker.replies());
            }
            assert_eq!(replies, [5]);
            worker.start(1);
            worker.cancel();
            assert!(!worker.is_busy());
        });
    }
}
