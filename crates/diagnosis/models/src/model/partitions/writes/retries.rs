//! Recognizes records that a producer sends again, in whichever batches.
//!
//! A record is the same if it has the same contents and timestamp. Some libraries and all applications stamp it again,
//! so the contents suffice after a failure, unless the producer is known to send equal records.

use std::collections::VecDeque;

use foldhash::HashMap;
use kafkascope_base::duration::Duration;
use kafkascope_base::time::Time;

use super::attempt::{Attempt, BatchOutcome, RecordIndex};
use super::fates::Fate;
use super::fingerprint::Fingerprint;
use super::frames::Frames;
use super::record::{Record, Totals};
use crate::model::Moment;

/// The default of `delivery.timeout.ms` in librdkafka. That of Java is shorter.
const DELIVERY_TIMEOUT: Duration = Duration::from_seconds(300);

/// Says whether the capture has all messages from a moment to the current request.
pub(super) type IsCapturedSince<'c> = &'c dyn Fn(Moment) -> bool;

/// The records of a stream that are tracked one by one.
#[derive(Debug, Default)]
pub(super) struct Retries {
    records: Vec<Record>,
    /// The records that may be sent again, the oldest first.
    expected: HashMap<Fingerprint, VecDeque<RecordIndex>>,
    /// When the producer last had a reason for a retry.
    last_expected: Time,
    /// The latest record with each hash of contents.
    by_contents: HashMap<u64, RecordIndex>,
    /// Two records had the same contents, or one is masked. So contents don't identify the records of this producer.
    has_equal_records: bool,
    unacknowledged_records: usize,
    attempts_in_flight: usize,
}

impl Retries {
    pub(super) fn len(&self) -> usize {
        self.records.len()
    }

    /// Whether all records have arrived, or the producer must have given up.
    pub(super) fn is_over(&self, now: Time) -> bool {
        let is_delivered = self.attempts_in_flight == 0 && self.unacknowledged_records == 0;
        is_delivered || now - self.last_expected > DELIVERY_TIMEOUT
    }

    /// The hashes of the records of an attempt that is tracked.
    pub(super) fn contents(&self, attempt: &Attempt) -> impl Iterator<Item = u64> {
        let records = attempt.tracked.iter().filter_map(|index| self.records.get(*index as usize));
        records.map(|record| record.fingerprint.contents)
    }

    /// Follows the records of an attempt one by one.
    pub(super) fn track(&mut self, attempt: &mut Attempt, frames: &mut Frames) {
        if attempt.is_tracked() {
            return;
        }
        let fingerprints = frames.fingerprints(attempt);
        let mut tracked = Vec::with_capacity(fingerprints.len());
        for (position, fingerprint) in (0..).zip(fingerprints) {
            tracked.push(self.add(Record::new(fingerprint, attempt, attempt.offset_at(position)), frames));
        }
        attempt.tracked = tracked.into();
        if attempt.is_tracked() && attempt.fate == Fate::Unknown {
            self.attempts_in_flight += 1;
        }
    }

    /// Expects that the records of an attempt are sent again, unless they already were.
    pub(super) fn expect_again(&mut self, attempt: &mut Attempt, now: Time, frames: &mut Frames) {
        self.track(attempt, frames);
        self.last_expected = self.last_expected.max(now);
        for &index in &attempt.tracked {
            let Some(record) = self.records.get_mut(index as usize) else { continue };
            if record.last_request == attempt.request && !record.is_given_up && !record.is_expected {
                record.is_expected = true;
                self.expected.entry(record.fingerprint).or_default().push_back(index);
            }
        }
    }

    /// Forgets the refused record with these contents. Returns false if there is none, or contents don't identify records.
    pub(super) fn give_up(&mut self, contents: u64) -> bool {
        let Some(&index) = self.by_contents.get(&contents) else { return false };
        let Some(record) = self.records.get_mut(index as usize) else { return false };
        if self.has_equal_records || record.fate != Fate::Refused || !record.is_expected {
            return false;
        }
        record.is_given_up = true;
        self.expected.remove(&record.fingerprint);
        self.by_contents.remove(&contents);
        self.unacknowledged_records -= 1;
        true
    }

    /// Returns how many records of a new attempt were sent before. If any were, all its records are tracked.
    pub(super) fn recognize(
        &mut self,
        attempt: &mut Attempt,
        frames: &mut Frames,
        is_captured: IsCapturedSince<'_>,
    ) -> u64 {
        let fingerprints = frames.fingerprints(attempt);
        let originals: Vec<Option<RecordIndex>> =
            fingerprints.iter().map(|fingerprint| self.take_expected(*fingerprint, attempt, is_captured)).collect();
        let resent = originals.iter().flatten().count() as u64;
        if resent == 0 {
            return 0;
        }
        let mut tracked = Vec::with_capacity(fingerprints.len());
        for (original, fingerprint) in originals.into_iter().zip(fingerprints) {
            tracked.push(original.unwrap_or_else(|| self.add(Record::new(fingerprint, attempt, None), frames)));
        }
        attempt.tracked = tracked.into();
        attempt.is_retry = true;
        self.attempts_in_flight += 1;
        resent
    }

    /// Finds the expected record that a record of a new attempt repeats, and notes the retry.
    fn take_expected(
        &mut self,
        mut fingerprint: Fingerprint,
        attempt: &Attempt,
        is_captured: IsCapturedSince<'_>,
    ) -> Option<RecordIndex> {
        if !self.expected.contains_key(&fingerprint) {
            fingerprint = self.find_restamped(fingerprint.contents, is_captured)?.fingerprint;
        }
        let candidates = self.expected.get_mut(&fingerprint)?;
        let record = self.records.get_mut(*candidates.front()? as usize)?;
        if record.is_copied_by(attempt) {
            return None;
        }
        // Equal records of the same millisecond can be in consecutive batches.
        if self.has_equal_records && record.may_be_followed_by(attempt) {
            return None;
        }
        // Without their contents, only a sequence number shows that acknowledged records are sent again.
        if fingerprint.is_masked && record.is_acknowledged() && !record.is_deduplicated(attempt) {
            return None;
        }
        record.send_again(attempt);
        candidates.pop_front()
    }

    /// The record with these contents, if the producer is likely to have sent it again with a new timestamp.
    fn find_restamped(&self, contents: u64, is_captured: IsCapturedSince<'_>) -> Option<&Record> {
        if self.has_equal_records {
            return None;
        }
        let record = self.records.get(*self.by_contents.get(&contents)? as usize)?;
        if record.fate.is_failure() || record.was_resent && record.is_acknowledged() {
            return Some(record);
        }
        // One record doesn't show that the others differ from it.
        if record.fate != Fate::Unknown || self.records.len() == 1 {
            return None;
        }
        // A response that only the capture has missed gives the producer no reason.
        let oldest_request = self.records.first()?.first.request.min(record.first.request);
        let since = Moment { connection: record.first.connection, message: oldest_request, ..Moment::default() };
        is_captured(since).then_some(record)
    }

    fn add(&mut self, record: Record, frames: &mut Frames) -> RecordIndex {
        let index = self.records.len() as RecordIndex;
        frames.reserve(1);
        if !record.is_acknowledged() {
            self.unacknowledged_records += 1;
        }
        let equal = self.by_contents.insert(record.fingerprint.contents, index);
        let equal = equal.and_then(|index| self.records.get(index as usize));
        // A retry loop that sends its record once too often says nothing about the producer's other records.
        if equal.is_some_and(|equal| !equal.was_resent) || record.fingerprint.is_masked {
            self.has_equal_records = true;
        }
        self.records.push(record);
        index
    }

    /// Counts the outcome of a tracked attempt. Returns whether all its records got offsets that they didn't have before.
    pub(super) fn settle(&mut self, attempt: &Attempt, outcome: &BatchOutcome, totals: &mut Totals<'_>) -> bool {
        let mut has_new_offsets = true;
        for (position, &index) in (0..).zip(&attempt.tracked) {
            let Some(record) = self.records.get_mut(index as usize) else { continue };
            if record.is_given_up {
                continue;
            }
            let offset = attempt.offset_at(position);
            if record.may_have_had(offset, attempt) {
                has_new_offsets = false;
            }
            if attempt.is_acknowledged() && !record.is_acknowledged() {
                self.unacknowledged_records -= 1;
            }
            record.settle(attempt, outcome, offset, totals);
        }
        self.attempts_in_flight = self.attempts_in_flight.saturating_sub(1);
        has_new_offsets
    }
}
