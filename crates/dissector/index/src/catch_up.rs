//! Lets a reader of the index ask for the messages of a stream that still wait for missing bytes or further evidence.

use std::sync::{MutexGuard, PoisonError};

use super::MessageIndex;

/// A request of [`MessageIndex::catch_up`]. Later ones are greater.
#[derive(Debug, Clone, Copy, Default, PartialEq, Eq, PartialOrd, Ord)]
pub struct CatchUp(u64);

#[derive(Debug, Default)]
pub(super) struct CatchUps {
    asked: CatchUp,
    answered: CatchUp,
    /// The number of messages at the last answer.
    messages: u64,
    /// The indexer is blocked until packets arrive, and holds nothing back.
    is_idle: bool,
}

impl MessageIndex<'_> {
    /// Asks the indexer to stop waiting, and to add all messages of the packets so far. Bytes that it has waited for
    /// are then a gap, even if they still arrive. Returns `None` if the index has all messages already.
    /// `are_bytes_queued` says that an idle indexer has yet to notice new packets.
    pub fn catch_up(&self, are_bytes_queued: bool) -> Option<CatchUp> {
        let is_finished = self.state().status.finished;
        let mut requests = self.catch_ups();
        if requests.is_idle && !are_bytes_queued || is_finished {
            return None;
        }
        requests.asked.0 += 1;
        Some(requests.asked)
    }

    /// The number of messages with which a request was answered, once it has been.
    pub fn caught_up(&self, request: CatchUp) -> Option<u64> {
        if self.state().status.finished {
            return Some(self.len());
        }
        let requests = self.catch_ups();
        (requests.answered >= request).then_some(requests.messages)
    }

    /// Called by the indexer before it waits for input, with the request that it has served. Returns the next one.
    pub(super) fn answer_catch_up(&self, served: Option<CatchUp>, is_idle: bool) -> Option<CatchUp> {
        let messages = self.len();
        let mut requests = self.catch_ups();
        requests.is_idle = is_idle;
        let answered = if is_idle { Some(requests.asked) } else { served };
        if let Some(answered) = answered.filter(|answered| *answered > requests.answered) {
            (requests.answered, requests.messages) = (answered, messages);
            self.notifier().notify();
        }
        (requests.asked > requests.answered).then_some(requests.asked)
    }

    /// Called by the indexer when input has ended its wait.
    pub(super) fn end_idleness(&self) {
        self.catch_ups().is_idle = false;
    }

    fn catch_ups(&self) -> MutexGuard<'_, CatchUps> {
        self.catch_ups.lock().unwrap_or_else(PoisonError::into_inner)
    }
}
