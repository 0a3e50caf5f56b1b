//! Batches on their way from the reading thread to the workers, and their results back in capture order.

use std::collections::VecDeque;
use std::sync::atomic::{AtomicBool, Ordering};
use std::sync::{Condvar, Mutex, MutexGuard, PoisonError};

/// Batches in capture order.
#[derive(Debug)]
pub(crate) struct Queue<B, P> {
    state: Mutex<State<B, P>>,
    // Separate condition variables avoid needless wake-ups.
    /// There is another batch, or the queue was closed.
    work: Condvar,
    /// There is another result, or one was taken.
    results: Condvar,
    /// Batches in flight at most.
    limit: usize,
    /// A worker panicked: its result will never arrive. Outside the lock, since it is checked for every packet.
    has_failed: AtomicBool,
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
    is_closed: bool,
}

#[derive(Debug)]
struct Slot<B, P> {
    /// None once a worker has taken it.
    batch: Option<B>,
    /// Results that were not merged yet.
    parts: Vec<P>,
    is_done: bool,
}

impl<B: Default, P: Default> Queue<B, P> {
    pub(crate) fn new(limit: usize) -> Self {
        let state =
            State { slots: VecDeque::new(), first: 0, spare: Vec::new(), spare_parts: Vec::new(), is_closed: false };
        Self {
            state: Mutex::new(state),
            work: Condvar::new(),
            results: Condvar::new(),
            limit,
            has_failed: AtomicBool::new(false),
        }
    }

    fn lock(&self) -> MutexGuard<'_, State<B, P>> {
        self.state.lock().unwrap_or_else(PoisonError::into_inner)
    }

    /// Adds a batch and returns an empty one. The queue must not be [full](Queue::is_full).
    pub(crate) fn push(&self, batch: B) -> B {
        let mut state = self.lock();
        state.slots.push_back(Slot { batch: Some(batch), parts: Vec::new(), is_done: false });
        let next = state.spare.pop().unwrap_or_default();
        drop(state);
        self.work.notify_all();
        next
    }

    pub(crate) fn limit(&self) -> usize {
        self.limit
    }

    pub(crate) fn is_full(&self) -> bool {
        self.lock().slots.len() >= self.limit
    }

    pub(crate) fn is_empty(&self) -> bool {
        self.lock().slots.is_empty()
    }

    /// Returns the next results in capture order. Can wait for results if any batches are in flight.
    pub(crate) fn pop(&self, may_wait: bool) -> Vec<P> {
        let mut state = self.lock();
        loop {
            let Some(slot) = state.slots.front_mut() else { return Vec::new() };
            let parts = std::mem::take(&mut slot.parts);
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
            if !may_wait || self.has_failed() {
                return parts;
            }
            state = self.results.wait(state).unwrap_or_else(PoisonError::into_inner);
        }
    }

    /// Lets the workers end when all batches are taken.
    pub(crate) fn close(&self) {
        self.lock().is_closed = true;
        self.work.notify_all();
    }

    /// Waits until at least `backlog` batches have no worker, and returns the first of them with its number. None when
    /// the queue is closed.
    pub(crate) fn take(&self, backlog: usize) -> Option<(u64, B)> {
        let mut state = self.lock();
        loop {
            let first = state.first;
            let mut waiting = state.slots.iter_mut().enumerate().filter(|(_, slot)| slot.batch.is_some());
            if let Some((at, slot)) = waiting.next()
                && waiting.count() + 1 >= backlog
                && let Some(batch) = slot.batch.take()
            {
                return Some((first + at as u64, batch));
            }
            if state.is_closed {
                return None;
            }
            state = self.work.wait(state).unwrap_or_else(PoisonError::into_inner);
        }
    }

    /// Hands over a part of a batch's result, once it is that batch's turn to be merged: so the memory that large
    /// results take doesn't grow with the number of workers.
    pub(crate) fn submit_result(&self, number: u64, part: P) {
        let mut state = self.lock();
        while !self.has_failed()
            && (state.first != number || state.slots.front().is_some_and(|slot| !slot.parts.is_empty()))
        {
            state = self.results.wait(state).unwrap_or_else(PoisonError::into_inner);
        }
        state.add(number, part, false);
        drop(state);
        self.results.notify_all();
    }

    /// Hands over the last part of a batch's result, and the batch to be used again.
    pub(crate) fn finish(&self, number: u64, part: P, batch: B) {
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
        let mut state = self.lock();
        if state.spare_parts.len() < self.limit {
            state.spare_parts.push(part);
        }
    }

    /// Reports that a worker panicked.
    pub(crate) fn fail(&self) {
        // The lock keeps threads that are about to wait from missing the notification.
        let _state = self.lock();
        self.has_failed.store(true, Ordering::Relaxed);
        self.results.notify_all();
    }

    pub(crate) fn has_failed(&self) -> bool {
        self.has_failed.load(Ordering::Relaxed)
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

#[cfg(test)]
mod tests {
    use std::sync::mpsc::channel;
    use std::thread;
    use std::time::Duration;

    use super::*;
    use crate::pipeline::CloseGuard;

    #[test]
    fn a_panic_of_the_reader_ends_waiting_workers() {
        let (done, ended) = channel();
        thread::spawn(move || {
            let queue = Queue::<(), ()>::new(2);
            thread::scope(|scope| {
                let _close = CloseGuard(&queue);
                queue.push(());
                queue.push(());
                scope.spawn(|| {
                    // The first batch is never merged.
                    queue.submit_result(1, ());
                    done.send(()).unwrap();
                });
                panic!("while reading");
            });
        });
        assert_eq!(ended.recv_timeout(Duration::from_mins(2)), Ok(()));
    }
}
