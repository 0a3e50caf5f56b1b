//! The batches of one producer for one partition, and the signs that it may send some of them again.
//!
//! Such a sign is an error, a new connection, a response that is overdue, or a repeated sequence number. From then on,
//! [`Retries`] compares the records of each new batch with the expected ones.

use std::collections::VecDeque;

use foldhash::HashSet;
use kafkascope_base::duration::Duration;
use kafkascope_base::time::Time;

use super::attempt::{Attempt, BatchOutcome};
use super::fates::{Fate, Fates};
use super::frames::Frames;
use super::mishaps::Mishaps;
use super::record::{Totals, Youngest};
use super::retries::{IsCapturedSince, Retries};
use crate::observation::Shape;

/// Clients rarely give up sooner without closing the connection.
const MIN_TIMEOUT: Duration = Duration::from_milliseconds(500);
/// How many attempts are searched for each new one, and kept after their acknowledgment. This is a wide margin over the
/// five requests that an idempotent producer may have in flight.
const RECENT_ATTEMPTS: usize = 64;
const MAX_ATTEMPTS: usize = 1 << 14;

/// The records of one producer for one partition.
#[derive(Debug, Default)]
pub struct Stream {
    pub fates: Fates,
    pub mishaps: Option<Box<Mishaps>>,
    /// The codecs and sizes of all batches, including the refused ones.
    pub shape: Shape,
    /// The size of the batches, without the share of the records that were sent before.
    pub bytes: u64,
    /// When the first batch was sent.
    pub began: Option<Time>,
    last_sent: Option<Time>,
    /// The connection on which that happened.
    pub(crate) last_connection: u64,
    /// The attempts in flight, and the latest acknowledged ones, whose responses the client may have missed. They are in
    /// the order of their requests.
    attempts: VecDeque<Attempt>,
    retries: Option<Box<Retries>>,
    youngest: Youngest,
    /// The attempts up to this request have been examined for a timeout.
    examined_until: u64,
}

impl Stream {
    /// When the last batch was sent.
    pub(crate) fn last_sent(&self) -> Option<Time> {
        self.last_sent
    }

    pub(super) fn last_attempt(&self) -> Option<&Attempt> {
        self.attempts.back()
    }

    /// Adds a batch. Returns how many of its records were sent before.
    #[inline]
    pub(super) fn send(&mut self, mut attempt: Attempt, frames: &mut Frames, is_captured: IsCapturedSince<'_>) -> u64 {
        self.began.get_or_insert(attempt.time);
        self.last_sent = Some(attempt.time);
        self.last_connection = attempt.connection;
        self.drop_old_attempts(frames);
        if self.is_new_connection(attempt.connection) {
            self.expect_all_recent(attempt.time, frames);
        } else {
            self.expect_overdue(attempt.time, frames);
        }
        self.expect_same_sequence(&attempt, frames);

        let resent = self.retries.as_mut().map_or(0, |retries| retries.recognize(&mut attempt, frames, is_captured));
        if resent == 0 {
            self.expire_retries(attempt.time, frames);
        }
        self.fates.add(Fate::Unknown, u64::from(attempt.records).saturating_sub(resent));
        if self.attempts.is_empty() {
            // There can be many streams with a single batch.
            self.attempts.reserve_exact(1);
        }
        self.attempts.push_back(attempt);
        resent
    }

    fn drop_old_attempts(&mut self, frames: &mut Frames) {
        while let Some(oldest) = self.attempts.front()
            && oldest.is_acknowledged()
            && (self.attempts.len() > RECENT_ATTEMPTS || !frames.has(oldest.request))
        {
            self.attempts.pop_front();
        }
        if self.attempts.len() >= MAX_ATTEMPTS {
            self.attempts.pop_front();
            frames.is_limited = true;
        }
    }

    /// Frees the attempts if the next batch would drop all of them.
    pub(super) fn release_attempts(&mut self, frames: &Frames) {
        let is_obsolete = |attempt: &Attempt| attempt.is_acknowledged() && !frames.has(attempt.request);
        // A longer list has attempts in flight, or had some at the last batch, and takes too long to search each time.
        if self.attempts.len() <= 2 * RECENT_ATTEMPTS && self.attempts.iter().rev().all(is_obsolete) {
            self.attempts = VecDeque::new();
        }
    }

    fn is_new_connection(&self, connection: u64) -> bool {
        self.attempts.iter().rev().take(RECENT_ATTEMPTS).all(|earlier| earlier.connection != connection)
    }

    fn first_unexamined(&self) -> usize {
        self.attempts.partition_point(|attempt| attempt.request <= self.examined_until)
    }

    /// A producer that has lost its connection may have missed responses that the capture has.
    fn expect_all_recent(&mut self, now: Time, frames: &mut Frames) {
        let first = self.first_unexamined().saturating_sub(RECENT_ATTEMPTS);
        for earlier in self.attempts.range_mut(first..) {
            self.examined_until = earlier.request;
            self.retries.get_or_insert_default().expect_again(earlier, now, frames);
        }
    }

    /// A producer may have given up on the attempts that are still in flight after a while.
    fn expect_overdue(&mut self, now: Time, frames: &mut Frames) {
        let first = self.first_unexamined();
        for earlier in self.attempts.range_mut(first..) {
            if now - earlier.time < MIN_TIMEOUT {
                break;
            }
            self.examined_until = earlier.request;
            if !earlier.is_acknowledged() {
                self.retries.get_or_insert_default().expect_again(earlier, now, frames);
            }
        }
    }

    /// The outcome of an attempt can become known late, but its sequence number shows at once that it is repeated.
    fn expect_same_sequence(&mut self, attempt: &Attempt, frames: &mut Frames) {
        for earlier in self.attempts.iter_mut().rev().take(RECENT_ATTEMPTS) {
            if earlier.is_acknowledged() {
                return;
            }
            if attempt.is_idempotent_retry_of(earlier.identity) {
                self.retries.get_or_insert_default().expect_again(earlier, attempt.time, frames);
                return;
            }
        }
    }

    /// Expects the records of a failed attempt, which was taken from `position`.
    pub(super) fn expect_retry(&mut self, position: usize, failed: &mut Attempt, frames: &mut Frames) -> &Retries {
        let retries = self.retries.get_or_insert_default();
        // The attempt before it shows whether the records of the producer differ at all.
        if position > 0
            && let Some(previous) = self.attempts.get_mut(position - 1)
        {
            retries.track(previous, frames);
        }
        retries.expect_again(failed, failed.time, frames);
        retries
    }

    /// A producer that has given up on one attempt may also have given up on a retry that was answered as late.
    pub(super) fn expect_after_late_answer(&mut self, attempt: &mut Attempt, answered: Time, frames: &mut Frames) {
        if attempt.is_retry
            && answered - attempt.time >= MIN_TIMEOUT
            && let Some(retries) = &mut self.retries
        {
            retries.expect_again(attempt, answered, frames);
        }
    }

    /// Expects the records of a request that has just been refused, if they are already tracked.
    pub(super) fn expect_another_retry(&mut self, request: u64, frames: &mut Frames) {
        if let Some(retries) = &mut self.retries
            && let Ok(position) = self.attempts.binary_search_by_key(&request, |attempt| attempt.request)
            && let Some(attempt) = self.attempts.get_mut(position)
            && attempt.is_tracked()
        {
            retries.expect_again(attempt, attempt.time, frames);
        }
    }

    /// Goes back to counting by batch if no more retries are to come.
    pub(super) fn expire_retries(&mut self, now: Time, frames: &mut Frames) {
        let Some(retries) = self.retries.take_if(|retries| retries.is_over(now)) else { return };
        frames.release(retries.len());
        // Tracked records have been counted one by one, so a late outcome must not count their batch again.
        self.attempts.retain(|attempt| attempt.is_acknowledged() || !attempt.is_tracked());
        for attempt in &mut self.attempts {
            attempt.tracked = Box::default();
        }
    }

    /// Stops counting a refused record, because it was sent to another partition. Returns whether there was one.
    pub(super) fn give_up(&mut self, contents: u64) -> bool {
        let is_found = self.retries.as_mut().is_some_and(|retries| retries.give_up(contents));
        if is_found {
            self.fates.remove(Fate::Refused, 1);
        }
        is_found
    }

    /// Removes the attempt of a request, unless it has an outcome. Returns it with its position.
    #[inline]
    pub(super) fn take_in_flight(&mut self, request: u64) -> Option<(usize, Attempt)> {
        let position = self.attempts.partition_point(|attempt| attempt.request < request);
        let attempt = self.attempts.get(position)?;
        if attempt.request != request || attempt.fate != Fate::Unknown {
            return None;
        }
        Some((position, self.attempts.remove(position)?))
    }

    /// Puts an attempt back where it was taken from.
    #[inline]
    pub(super) fn keep_acknowledged(&mut self, position: usize, attempt: Attempt) {
        self.attempts.insert(position, attempt);
    }

    /// Returns whether the broker has answered an attempt with the offsets of an earlier one with its sequence number, instead
    /// of writing it. `newly_acknowledged` of its records had no acknowledgment before.
    pub(super) fn count_deduplicated(
        &mut self,
        attempt: &Attempt,
        newly_acknowledged: u64,
        frames: &mut Frames,
    ) -> bool {
        let is_original = |other: &&Attempt| {
            attempt.is_idempotent_retry_of(other.identity) && other.base_offset == attempt.base_offset
        };
        let first_recent = self.attempts.len().saturating_sub(2 * RECENT_ATTEMPTS);
        let Some(original) = self.attempts.range(first_recent..).find(is_original) else { return false };
        if newly_acknowledged == 0 {
            return true;
        }
        let written: HashSet<u64> = frames.fingerprints(original).iter().map(|record| record.contents).collect();
        let mishaps = self.mishaps.get_or_insert_default();
        mishaps.deduplicated += newly_acknowledged;
        if !written.is_empty() {
            let others = frames.fingerprints(attempt).into_iter().filter(|record| !written.contains(&record.contents));
            mishaps.dropped += newly_acknowledged.min(others.count() as u64);
        }
        true
    }

    /// Counts the outcome of an attempt. Returns false if the broker may have answered with offsets that it had
    /// assigned to the same records before.
    #[inline]
    pub(super) fn settle(&mut self, attempt: &mut Attempt, outcome: &BatchOutcome) -> bool {
        attempt.fate = outcome.fate;
        attempt.base_offset = outcome.base_offset;
        if let Some(mishaps) = &mut self.mishaps
            && attempt.is_acknowledged()
        {
            mishaps.add_acknowledgment(attempt);
        }
        if let Some(retries) = &mut self.retries
            && attempt.is_tracked()
        {
            let mut totals = Totals {
                fates: &mut self.fates,
                mishaps: self.mishaps.get_or_insert_default(),
                youngest_before: self.youngest,
                youngest: &mut self.youngest,
            };
            return retries.settle(attempt, outcome, &mut totals);
        }
        self.fates.change(Fate::Unknown, attempt.fate, attempt.records.into());
        if attempt.is_acknowledged() {
            self.youngest = self.youngest.max(Youngest { first_request: attempt.request, offset: attempt.base_offset });
        }
        true
    }
}
