//! Background work as the UI sees it, so that it responds to keys during long operations.

use std::cell::{Cell, RefCell};
use std::rc::Rc;
use std::sync::atomic::{AtomicBool, Ordering};
use std::sync::{Arc, Mutex};
use std::time::{Duration, Instant};

use super::task::{Changes, Deliver, Host, Report, Task, TaskState, Until, Wait, lock};
use crate::Index;

/// Works on one job at a time. A new job cancels the previous one, whose replies are never seen.
pub(crate) struct Worker<J, R> {
    name: &'static str,
    /// A job holds the lock while it runs, so the next one waits for it.
    run: Arc<Mutex<Run<J, R>>>,
    workers: Workers,
    current: Option<Link<R>>,
    /// The [attempt](Workers::allow_retries) in which its last job has panicked.
    failed_attempt: Option<u64>,
}

type Run<J, R> = dyn FnMut(&Index, J, &JobContext<'_, R>) + Send;

/// What a job shares with its worker.
struct Link<R> {
    cancelled: Arc<AtomicBool>,
    mailbox: Arc<Mutex<Mailbox<R>>>,
}

struct Mailbox<R> {
    /// Replies whose report is on its way to the event loop.
    posted: Vec<R>,
    delivered: Vec<R>,
    state: TaskState,
}

impl<R: Send> Deliver for Mutex<Mailbox<R>> {
    fn deliver(&self, state: TaskState) {
        let mailbox = &mut *lock(self);
        mailbox.delivered.append(&mut mailbox.posted);
        mailbox.state = state;
    }
}

/// Creates the workers of a document, and collects the tasks that they start.
#[derive(Clone)]
pub(crate) struct Workers {
    index: Arc<Index>,
    changes: Arc<Changes>,
    started: Rc<RefCell<Vec<Task>>>,
    attempt: Rc<Cell<u64>>,
}

impl Workers {
    pub(crate) fn new(index: Arc<Index>) -> Self {
        Self { index, changes: Arc::default(), started: Rc::default(), attempt: Rc::default() }
    }

    /// Creates a worker. `name` says what it is doing, such as "sorting".
    pub(crate) fn add<J, R>(
        &self,
        name: &'static str,
        run: impl FnMut(&Index, J, &JobContext<'_, R>) + Send + 'static,
    ) -> Worker<J, R> {
        Worker { name, run: Arc::new(Mutex::new(run)), workers: self.clone(), current: None, failed_attempt: None }
    }

    /// Starts work that has no result and can't be cancelled.
    pub(crate) fn start_detached(&self, name: &'static str, work: impl Fn() + Send + 'static) {
        let mut worker: Worker<(), ()> = self.add(name, move |_, (), _| work());
        worker.start(());
        worker.current = None;
    }

    /// The tasks that were started since the last call.
    pub(crate) fn take_tasks(&self) -> Vec<Task> {
        self.started.take()
    }

    /// Resumes the jobs that [wait for the index](JobContext::wait_for_index), if this count of its changes is new.
    pub(crate) fn announce(&self, changes: u64) {
        self.changes.set_count(changes);
    }

    /// Lets workers that have panicked take jobs again. Without a pause until the next key, a result that is always
    /// asked for would panic in a loop.
    pub(crate) fn allow_retries(&self) {
        self.attempt.set(self.attempt.get() + 1);
    }
}

impl<J: Send + 'static, R: Send + 'static> Worker<J, R> {
    pub(crate) fn start(&mut self, job: J) {
        self.cancel();
        if self.failed_attempt == Some(self.workers.attempt.get()) {
            return;
        }
        let mailbox = Mailbox { posted: Vec::new(), delivered: Vec::new(), state: TaskState::Running };
        let link = Link { cancelled: Arc::default(), mailbox: Arc::new(Mutex::new(mailbox)) };
        let (cancelled, mailbox) = (Arc::clone(&link.cancelled), Arc::clone(&link.mailbox));
        let Workers { index, changes, .. } = self.workers.clone();
        let run = Arc::clone(&self.run);
        let work = Box::new(move |host: &dyn Host| {
            // A newer job may have overtaken it, and hold the lock for as long as a stream lasts.
            if cancelled.load(Ordering::Relaxed) {
                return;
            }
            let mut run = lock(&run);
            let seen = Cell::new(changes.count());
            let context = JobContext { cancelled, mailbox, host, changes, seen, reported: Cell::new(host.now()) };
            if !context.is_cancelled() {
                run(&index, job, &context);
            }
        });
        self.workers.started.borrow_mut().push(Task { name: self.name, work, mailbox: link.mailbox.clone() });
        self.current = Some(link);
    }
}

impl<J, R> Worker<J, R> {
    pub(crate) fn cancel(&mut self) {
        if let Some(link) = self.current.take() {
            link.cancelled.store(true, Ordering::Relaxed);
            self.workers.changes.wake();
        }
    }

    pub(crate) fn is_busy(&self) -> bool {
        self.current.is_some()
    }

    /// Takes the replies of the current job that were delivered.
    pub(crate) fn replies(&mut self) -> Vec<R> {
        let Some(link) = self.current.take() else { return Vec::new() };
        let mut mailbox = lock(&link.mailbox);
        let (replies, state) = (std::mem::take(&mut mailbox.delivered), mailbox.state.clone());
        drop(mailbox);
        match state {
            TaskState::Running => self.current = Some(link),
            TaskState::Done => {}
            TaskState::Failed(_) => self.failed_attempt = Some(self.workers.attempt.get()),
        }
        replies
    }

    /// Takes the last reply of the current job, once that has ended and can no longer be cancelled.
    pub(crate) fn result(&mut self) -> Option<R> {
        if lock(&self.current.as_ref()?.mailbox).state == TaskState::Running {
            return None;
        }
        self.replies().pop()
    }
}

impl<J, R> Drop for Worker<J, R> {
    fn drop(&mut self) {
        self.cancel();
    }
}

/// A running job's connection to the UI.
pub(crate) struct JobContext<'a, R> {
    /// Set when the result is no longer needed.
    pub(crate) cancelled: Arc<AtomicBool>,
    mailbox: Arc<Mutex<Mailbox<R>>>,
    host: &'a dyn Host,
    changes: Arc<Changes>,
    /// The count of those changes before the job last read the index.
    seen: Cell<u64>,
    reported: Cell<Instant>,
}

/// Minimum time between progress reports.
const INTERVAL: Duration = Duration::from_millis(30);

impl<R> JobContext<'_, R> {
    pub(crate) fn is_cancelled(&self) -> bool {
        self.cancelled.load(Ordering::Relaxed)
    }

    pub(crate) fn now(&self) -> Instant {
        self.host.now()
    }

    /// Waits until the index has changed or the job is cancelled.
    pub(crate) fn wait_for_index(&self) {
        self.wait(Until::Change(self.seen.get()));
        self.seen.set(self.changes.count());
    }

    /// Waits until some time has passed or the job is cancelled.
    pub(crate) fn sleep(&self, duration: Duration) {
        self.wait(Until::Elapsed(duration));
    }

    fn wait(&self, until: Until) {
        self.host.wait(Wait { until, changes: Arc::clone(&self.changes), cancelled: Arc::clone(&self.cancelled) });
    }
}

impl<R: Send + 'static> JobContext<'_, R> {
    pub(crate) fn reply(&self, reply: R) {
        self.post(|posted| posted.push(reply));
    }

    /// Like [`JobContext::reply`], but adds to a reply that the UI hasn't taken yet. Those of an endless job would pile
    /// up while the terminal is blocked.
    pub(crate) fn reply_merged(&self, reply: R, merge: impl FnOnce(&mut R, R)) {
        self.post(|posted| match posted.last_mut() {
            Some(waiting) => merge(waiting, reply),
            None => posted.push(reply),
        });
    }

    /// Replies unless the last progress report is recent.
    pub(crate) fn report_progress(&self, reply: impl FnOnce() -> R) {
        let now = self.now();
        if now - self.reported.get() >= INTERVAL {
            self.reported.set(now);
            self.reply(reply());
        }
    }

    fn post(&self, add: impl FnOnce(&mut Vec<R>)) {
        let mut mailbox = lock(&self.mailbox);
        let has_report = !mailbox.posted.is_empty();
        add(&mut mailbox.posted);
        drop(mailbox);
        if !has_report {
            self.host.report(Report { mailbox: self.mailbox.clone(), state: TaskState::Running });
        }
    }
}
