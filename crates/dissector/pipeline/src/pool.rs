//! Worker threads that process batches and return the results in order.
//!
//! # Waits
//!
//! The *feeder* is the thread that adds batches and takes their results. It waits for the oldest batch, and a worker can
//! wait for four things. Each of these has an owner, which ends the wait when it is dropped. So an error, a closed pipe,
//! a signal or a panic needs no code of its own: returning is enough.
//!
//! | a worker waits for | which is held by | and released by dropping |
//! | --- | --- | --- |
//! | [room for results](Pool::reserve) | earlier results, until the feeder takes them | the feeder's [`CloseGuard`] |
//! | [room to inflate](crate::inflating) | other batches | their [`Reservation`] |
//! | the [look-ahead](kafkascope_protocol::dissect::LookAhead) | the thread that is reading ahead | the guard of its mutex |
//! | the search in a request's records | the request, in the same batch or an earlier one | its [`RecordSearch`](kafkascope_query::filter::RecordSearch) |
//!
//! The waits can't form a circle, because the oldest batch can always go on:
//!
//! - Workers take batches in order, so it has a worker, or is the next to get one.
//! - It always has room to inflate. It has room for a result once the feeder has taken its previous one, which is just
//!   what the feeder waits for.
//! - Its responses have their requests in itself or in batches that are done, and it makes its own searches first.
//! - A thread that reads ahead waits for nothing in this table: it decodes on its own, and
//!   [inflates without asking](kafkascope_protocol::dissect::with_inflate_room). One that infers names has a pool of its own,
//!   which only waits for the look-ahead.
//!
//! When it is done, the same holds for the next one. As soon as the feeder or a worker ends, the pool is closed, and drops
//! the batches that no worker has taken. The others are finished first, so the end can take as long as one look-ahead and
//! one [inference](kafkascope_protocol::dissect::Inferences).

use std::collections::VecDeque;
use std::num::NonZeroUsize;
use std::sync::atomic::{AtomicBool, Ordering};
use std::sync::{Arc, Condvar, Mutex, MutexGuard, PoisonError};
use std::thread;

use kafkascope_base::threads::Refused;

use crate::Budget;
use crate::inflating::{Inflating, Reservation};

/// Batches in flight for each job.
const BATCHES_PER_JOB: usize = 4;
/// Bytes for which a batch counts as one more.
const HEAVY: usize = 2 << 20;
/// Size of the large results, for each job, that may be ready before it is their turn.
const RESULTS_PER_JOB: usize = 4 << 20;
/// More workers would only take memory: one thread finds their messages.
const MAX_JOBS: usize = 32;

/// What the thread that adds batches does in between.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum Feeder {
    /// It takes a core itself, and does the work alone if there is only one job.
    Busy,
    /// It waits for results.
    Idle,
}

/// The position of a batch among all batches.
#[derive(Debug, Clone, Copy)]
pub struct Turn(u64);

/// Batches of type `B` on their way to the workers, and results of type `P` on their way back.
#[derive(Debug)]
pub struct Pool<B, P> {
    state: Mutex<State<B, P>>,
    // Separate condition variables avoid needless wake-ups.
    /// There is another batch, or the pool was closed.
    work: Condvar,
    /// There is another result, one was taken, or the pool was closed.
    results: Condvar,
    inflating: Arc<Inflating>,
    jobs: usize,
    feeder: Feeder,
    /// It is only set with the lock, but can be read without, because the feeder checks it for every packet.
    is_closed: AtomicBool,
}

#[derive(Debug)]
struct State<B, P> {
    slots: VecDeque<Slot<B, P>>,
    /// Number of the first slot.
    first: u64,
    /// Batches whose buffers can be used again.
    spare: Vec<B>,
    /// Merged results whose buffers can be used again.
    spare_parts: Vec<P>,
    /// The feeder waits for results, so its core is free.
    is_waiting: bool,
}

#[derive(Debug)]
struct Slot<B, P> {
    /// None once a worker has taken it.
    batch: Option<B>,
    /// Results that were not merged yet.
    parts: Vec<P>,
    /// The size that was [reserved](Pool::reserve) for them.
    reserved: usize,
    /// For how many batches it counts.
    weight: usize,
    /// Only this many workers, the first ones, may take it. Each worker keeps buffers as large as it has needed.
    workers: usize,
    budget: Budget,
    is_done: bool,
}

impl<B: Default, P: Default> Pool<B, P> {
    pub fn new(jobs: NonZeroUsize, feeder: Feeder) -> Self {
        let state =
            State { slots: VecDeque::new(), first: 0, spare: Vec::new(), spare_parts: Vec::new(), is_waiting: false };
        Self {
            state: Mutex::new(state),
            work: Condvar::new(),
            results: Condvar::new(),
            inflating: Arc::default(),
            jobs: jobs.get().min(MAX_JOBS),
            feeder,
            is_closed: AtomicBool::new(false),
        }
    }

    /// The number of workers to pass to [`Pool::run`].
    pub fn workers(&self) -> usize {
        if self.jobs == 1 && self.feeder == Feeder::Busy { 0 } else { self.jobs }
    }

    /// Runs `feed`, and each worker on a thread of its own until `feed` returns. Results that it hasn't taken are dropped.
    pub fn run<T>(&self, workers: Vec<impl FnMut(Turn, &mut B) -> P + Send>, feed: impl FnOnce() -> T) -> T
    where
        B: Send,
        P: Send,
    {
        thread::scope(|scope| {
            let _close = CloseGuard(self);
            for (number, mut work) in (1..).zip(workers) {
                // A busy feeder takes a core as well, so the last worker only helps out when batches pile up.
                let min_waiting = if number == self.jobs && self.feeder == Feeder::Busy { self.limit() / 2 } else { 1 };
                let work = move || {
                    let _close = CloseGuard(self);
                    while let Some((turn, mut batch, reservation)) = self.take(number, min_waiting) {
                        let result = reservation.run(|| work(turn, &mut batch));
                        self.finish(turn, result, batch);
                    }
                };
                match spawn(scope, Box::new(work)) {
                    Ok(()) => {}
                    Err(refused) if number == 1 => refused.unwind(),
                    // The first worker takes any batch, so the others only make it faster.
                    Err(_) => break,
                }
            }
            feed()
        })
    }

    fn lock(&self) -> MutexGuard<'_, State<B, P>> {
        self.state.lock().unwrap_or_else(PoisonError::into_inner)
    }

    /// Adds a batch and returns an empty one. The pool must not be [full](Pool::is_full).
    pub fn push(&self, batch: B) -> B {
        self.push_sized(batch, 0, Budget::USUAL)
    }

    /// Like [`Pool::push`], for a batch with `size` bytes of messages. The larger it is, the fewer workers may take it.
    pub fn push_sized(&self, batch: B, size: usize, budget: Budget) -> B {
        let weight = 1 + size / HEAVY;
        let workers = budget.workers(size).min(self.jobs);
        let slot = Slot { batch: Some(batch), parts: Vec::new(), reserved: 0, weight, workers, budget, is_done: false };
        let mut state = self.lock();
        if !self.is_closed() {
            state.slots.push_back(slot);
        }
        let next = state.spare.pop().unwrap_or_default();
        drop(state);
        self.work.notify_all();
        next
    }

    /// Batches in flight at most.
    fn limit(&self) -> usize {
        self.jobs.saturating_mul(BATCHES_PER_JOB)
    }

    pub fn is_full(&self) -> bool {
        let slots = &self.lock().slots;
        // More batches than the workers of the largest one can take would only wait in memory.
        let workers = slots.iter().map(|slot| slot.workers).min().unwrap_or(self.jobs);
        slots.len() > workers && slots.iter().map(|slot| slot.weight).sum::<usize>() >= workers * BATCHES_PER_JOB
    }

    pub fn is_empty(&self) -> bool {
        self.lock().slots.is_empty()
    }

    /// Returns the next results in capture order. Can wait for results if any batches are in flight.
    pub fn pop(&self, may_wait: bool) -> Vec<P> {
        let mut state = self.lock();
        loop {
            let Some(slot) = state.slots.front_mut() else { return Vec::new() };
            let parts = std::mem::take(&mut slot.parts);
            if !parts.is_empty() {
                slot.reserved = 0;
            }
            let is_done = slot.is_done;
            if is_done {
                state.slots.pop_front();
                state.first += 1;
            }
            if is_done || !parts.is_empty() {
                drop(state);
                self.results.notify_all();
                return parts;
            }
            if !may_wait {
                return parts;
            }
            state.is_waiting = true;
            if state.slots.iter().any(|slot| slot.batch.is_some()) {
                self.work.notify_all();
            }
            state = self.results.wait(state).unwrap_or_else(PoisonError::into_inner);
            state.is_waiting = false;
        }
    }

    /// Ends all waits for the pool, and drops its batches and results. It stays empty afterwards.
    fn close(&self) {
        let mut state = self.lock();
        self.is_closed.store(true, Ordering::Relaxed);
        state.slots.clear();
        drop(state);
        self.work.notify_all();
        self.results.notify_all();
    }

    /// While the feeder runs, this means that a worker has panicked.
    pub fn is_closed(&self) -> bool {
        self.is_closed.load(Ordering::Relaxed)
    }

    /// Waits until at least `min_waiting` batches have no worker, or any while the feeder waits. Returns the first of them
    /// with its turn, unless it is too large for the worker with this number. Returns None when the pool is closed.
    fn take(&self, worker: usize, min_waiting: usize) -> Option<(Turn, B, Reservation)> {
        let mut state = self.lock();
        loop {
            let (first, min_waiting) = (state.first, if state.is_waiting { 1 } else { min_waiting });
            let mut waiting = state.slots.iter_mut().enumerate().filter(|(_, slot)| slot.batch.is_some());
            if let Some((at, slot)) = waiting.next()
                && worker <= slot.workers
                && waiting.map(|(_, slot)| slot.weight).sum::<usize>() + slot.weight >= min_waiting
                && let Some(batch) = slot.batch.take()
            {
                if slot.workers < self.jobs {
                    // The other workers may take the batches after it.
                    self.work.notify_all();
                }
                let turn = first + at as u64;
                return Some((Turn(turn), batch, self.inflating.add(turn, slot.budget)));
            }
            if self.is_closed() {
                return None;
            }
            state = self.work.wait(state).unwrap_or_else(PoisonError::into_inner);
        }
    }

    /// Waits until there is room for a large result of a batch, or it is next to be merged. This limits the memory of
    /// results that are much larger than their batches.
    pub fn reserve(&self, Turn(number): Turn, size: usize) {
        let mut state = self.lock();
        loop {
            let reserved: usize = state.slots.iter().map(|slot| slot.reserved).sum();
            let is_next = state.first == number && state.slots.front().is_some_and(|slot| slot.parts.is_empty());
            if is_next || reserved + size <= self.jobs.saturating_mul(RESULTS_PER_JOB) || self.is_closed() {
                break;
            }
            state = self.results.wait(state).unwrap_or_else(PoisonError::into_inner);
        }
        let position = (number - state.first) as usize;
        if let Some(slot) = state.slots.get_mut(position) {
            slot.reserved += size;
        }
    }

    /// Hands over a part of a batch's result.
    pub(crate) fn submit_result(&self, Turn(number): Turn, part: P) {
        let mut state = self.lock();
        state.add(number, part, false);
        drop(state);
        self.results.notify_all();
    }

    /// Hands over the last part of a batch's result, and the batch to be used again.
    fn finish(&self, Turn(number): Turn, part: P, batch: B) {
        let mut state = self.lock();
        state.add(number, part, true);
        state.spare.push(batch);
        drop(state);
        self.results.notify_all();
    }

    /// An empty result, with the buffers of an earlier one if possible.
    pub(crate) fn spare_part(&self) -> P {
        self.lock().spare_parts.pop().unwrap_or_default()
    }

    /// Returns the buffers of a merged result.
    pub(crate) fn recycle(&self, part: P) {
        let spare = &mut self.lock().spare_parts;
        if spare.len() <= self.limit() {
            spare.push(part);
        }
    }
}

/// Starting a thread takes much code, which the box keeps from being compiled for each kind of work.
fn spawn<'scope>(
    scope: &'scope thread::Scope<'scope, '_>,
    work: Box<dyn FnOnce() + Send + 'scope>,
) -> Result<(), Refused> {
    thread::Builder::new().spawn_scoped(scope, work).map(drop).map_err(Refused)
}

/// Closes the pool when one of its threads ends, for whatever reason, so that nobody waits for that thread.
struct CloseGuard<'a, B: Default, P: Default>(&'a Pool<B, P>);

impl<B: Default, P: Default> Drop for CloseGuard<'_, B, P> {
    fn drop(&mut self) {
        self.0.close();
    }
}

impl<B, P> State<B, P> {
    fn add(&mut self, number: u64, part: P, is_done: bool) {
        if let Some(slot) = self.slots.get_mut((number - self.first) as usize) {
            slot.parts.push(part);
            slot.is_done = is_done;
        }
    }
}
