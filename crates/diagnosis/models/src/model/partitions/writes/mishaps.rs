//! The failures and retries of one producer in one partition, and what they did to the log.

use std::collections::VecDeque;
use std::ops::Range;

use kafkascope_base::time::Time;
use kafkascope_query::codes::{
    KAFKA_STORAGE_ERROR, NOT_ENOUGH_REPLICAS, NOT_ENOUGH_REPLICAS_AFTER_APPEND, NOT_LEADER_OR_FOLLOWER,
    OUT_OF_ORDER_SEQUENCE_NUMBER, REQUEST_TIMED_OUT,
};

use super::attempt::Attempt;
use crate::model::{Details, Offset, Tally};
use crate::observation::{BatchIdentity, Field, Observation, Row};

/// Older batches without a response are only counted.
const MAX_UNANSWERED: usize = 256;
/// Producers retry after these errors, and the next leader of the partition may accept the records.
const ERRORS_OF_ONE_LEADER: [i64; 5] = [
    NOT_LEADER_OR_FOLLOWER,
    KAFKA_STORAGE_ERROR,
    REQUEST_TIMED_OUT,
    NOT_ENOUGH_REPLICAS,
    NOT_ENOUGH_REPLICAS_AFTER_APPEND,
];

#[derive(Debug, Default)]
#[expect(clippy::struct_excessive_bools, reason = "independent properties")]
pub struct Mishaps {
    /// Requests that were refused or not answered.
    pub failures: Tally,
    /// The error codes of the refused ones.
    pub errors: Details<i64>,
    pub last_refusal: Option<LastRefusal>,
    /// The latest batches without a response.
    pub unanswered: VecDeque<UnansweredBatch>,
    /// Requests with records that were sent before.
    pub resends: Tally,
    /// The number of records that were sent again.
    pub resent: u64,
    /// Records that were acknowledged with a second offset.
    pub duplicates: u64,
    /// Some of these got further offsets.
    pub has_third_copies: bool,
    /// Acknowledged records that the log didn't gain, because their batch had the sequence number of an earlier one.
    pub deduplicated: u64,
    /// The number of those records that differ from the earlier batch, and so are lost.
    pub dropped: u64,
    /// Records that were written after younger ones.
    pub reordered: u64,
    /// Copies of acknowledged records that may be in the log too, although they weren't acknowledged.
    pub suspects: u64,
    /// The offsets among which these copies would be.
    pub window: Option<Range<Offset>>,
    /// No offset of the partition was known when one of these copies was sent, so the window has no real start.
    pub has_open_window: bool,
    /// Some refusal was of a kind that another leader would give too.
    pub has_lasting_error: bool,
    /// The first batch that was refused for its sequence number, until the broker accepts it unchanged.
    out_of_sequence: Option<BatchIdentity>,
    has_resumed_sequence: bool,
}

/// The latest request that a broker has refused. Later ones are greater.
#[derive(Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord)]
pub struct LastRefusal {
    /// The number of the message.
    pub request: u64,
    pub code: i64,
}

#[derive(Debug, Clone, Copy)]
pub struct UnansweredBatch {
    pub connection: u64,
    pub time: Time,
    pub records: u32,
}

impl Mishaps {
    /// Whether a batch was refused for its sequence number, and hasn't been accepted since.
    pub fn is_out_of_sequence(&self) -> bool {
        self.out_of_sequence.is_some()
    }

    /// Whether a batch was refused for its sequence number, and later accepted unchanged.
    pub fn has_resumed_sequence(&self) -> bool {
        self.has_resumed_sequence
    }

    /// Whether the last refusal sent the producer to another leader.
    pub fn is_redirected(&self) -> bool {
        self.last_refusal.is_some_and(|refusal| refusal.code == NOT_LEADER_OR_FOLLOWER)
    }

    pub(super) fn add_resend<'p>(&mut self, request: &Observation<'p>, partition: Row<'_, 'p>, records: u64) {
        self.resends.add(request, partition.get(Field::Records));
        self.resent += records;
    }

    /// Adds an attempt that got an error, or else no response.
    pub(super) fn add_failure<'p>(
        &mut self,
        request: &Observation<'p>,
        partition: Row<'_, 'p>,
        attempt: &Attempt,
        error: Option<i64>,
    ) {
        self.failures.add(request, partition.get(Field::Records));
        match error {
            Some(code) => self.add_refusal(attempt, code),
            None => self.add_unanswered(attempt),
        }
    }

    fn add_refusal(&mut self, attempt: &Attempt, code: i64) {
        self.errors.add(code);
        self.has_lasting_error |= !ERRORS_OF_ONE_LEADER.contains(&code);
        // The outcome of an attempt can become known after those of later ones.
        if self.last_refusal.is_none_or(|last| last.request < attempt.request) {
            self.last_refusal = Some(LastRefusal { request: attempt.request, code });
        }
        if code == OUT_OF_ORDER_SEQUENCE_NUMBER && self.out_of_sequence.is_none() {
            self.out_of_sequence = attempt.identity;
        }
    }

    fn add_unanswered(&mut self, attempt: &Attempt) {
        if self.unanswered.len() >= MAX_UNANSWERED {
            self.unanswered.pop_front();
        }
        let Attempt { connection, time, records, .. } = *attempt;
        self.unanswered.push_back(UnansweredBatch { connection, time, records });
    }

    pub(super) fn add_acknowledgment(&mut self, attempt: &Attempt) {
        if attempt.is_idempotent_retry_of(self.out_of_sequence) {
            self.out_of_sequence = None;
            self.has_resumed_sequence = true;
        }
    }

    /// Notes that a suspected copy would be between these offsets.
    pub(super) fn widen_window(&mut self, start: Option<Offset>, end: Offset) {
        self.has_open_window |= start.is_none();
        let start = start.unwrap_or(Offset::ZERO);
        let window = self.window.get_or_insert(start..end);
        window.start = window.start.min(start);
        window.end = window.end.max(end);
    }
}
