//! One attempt to write a batch, and what its response says.

use std::net::SocketAddr;
use std::ops::Range;

use kafkascope_base::duration::Duration;
use kafkascope_base::time::Time;
use kafkascope_query::codes::{
    DUPLICATE_SEQUENCE_NUMBER, KAFKA_STORAGE_ERROR, NOT_ENOUGH_REPLICAS_AFTER_APPEND, NOT_LEADER_OR_FOLLOWER,
    REQUEST_TIMED_OUT,
};
use kafkascope_query::exchange::{Exchange, Outcome};
use kafkascope_traffic::conversation::Unanswered;

use super::fates::Fate;
use crate::model::{ACKS_ALL, Offset};
use crate::observation::{BatchIdentity, Field, Observation, Row};

/// The default of `request.timeout.ms`.
pub(super) const DEFAULT_REQUEST_TIMEOUT: Duration = Duration::from_seconds(30);

/// The position of a record among those that its stream tracks one by one.
pub(super) type RecordIndex = u32;

/// A batch in a Produce request.
#[derive(Debug)]
pub(super) struct Attempt {
    /// The number of the message.
    pub request: u64,
    pub connection: u64,
    pub broker: SocketAddr,
    pub time: Time,
    /// The position of the batch in the frame.
    pub bytes: Range<u32>,
    pub records: u32,
    /// Set if the producer is idempotent, so that brokers recognize the batch when it is sent again.
    pub identity: Option<BatchIdentity>,
    /// The known end of the log when it was sent.
    pub log_end: Option<Offset>,
    pub fate: Fate,
    pub base_offset: Option<Offset>,
    /// Its records if they are tracked one by one, or else empty.
    pub tracked: Box<[RecordIndex]>,
    /// Some of its records were sent before.
    pub is_retry: bool,
}

impl Attempt {
    /// Returns `None` if the partition has no batch.
    #[inline]
    pub(super) fn new(request: &Observation<'_>, partition: Row<'_, '_>, log_end: Option<Offset>) -> Option<Self> {
        // In the legacy formats, each record is a batch of its own.
        let batches = partition.batches();
        let first = batches.first()?;
        let last = batches.last()?;
        let carried = partition.carried()?;
        Some(Self {
            request: request.index,
            connection: request.connection,
            broker: request.broker,
            time: request.time,
            bytes: first.start..last.start.saturating_add(last.size),
            records: carried.all.records.try_into().unwrap_or(u32::MAX),
            identity: carried.identity.filter(|identity| identity.producer >= 0),
            log_end,
            fate: Fate::Unknown,
            base_offset: None,
            tracked: Box::default(),
            is_retry: false,
        })
    }

    pub(super) fn is_acknowledged(&self) -> bool {
        self.fate == Fate::Acknowledged
    }

    pub(super) fn is_tracked(&self) -> bool {
        !self.tracked.is_empty()
    }

    /// The offset of the record at this position in the batch.
    pub(super) fn offset_at(&self, position: i64) -> Option<Offset> {
        Some(self.base_offset? + position)
    }

    /// Whether a broker takes it for a duplicate of the batch with this identity, and writes only one of the two.
    pub(super) fn is_idempotent_retry_of(&self, identity: Option<BatchIdentity>) -> bool {
        identity.is_some() && identity == self.identity
    }
}

/// What an exchange says about one of its batches.
#[derive(Debug)]
pub(super) struct BatchOutcome {
    pub fate: Fate,
    pub error: Option<i64>,
    pub base_offset: Option<Offset>,
    /// The records may be in the log, even if they weren't acknowledged.
    pub may_be_written: bool,
}

impl BatchOutcome {
    /// `answer` is the batch's partition in the response.
    #[inline]
    pub(super) fn of(
        exchange: &Exchange<Observation<'_>>,
        request: &Observation<'_>,
        answer: Option<Row<'_, '_>>,
    ) -> Self {
        let error = answer.and_then(|answer| answer.int(Field::Error));
        // A duplicate is already in the log, so producers take that error for a success.
        if let Some(code) = error
            && code != DUPLICATE_SEQUENCE_NUMBER
        {
            let may_be_written = may_be_written_despite(code, request);
            return Self { fate: Fate::Refused, error, base_offset: None, may_be_written };
        }
        let base_offset = answer.and_then(|answer| answer.int(Field::BaseOffset)).map(Offset::new);
        let fate = if base_offset.is_some() {
            Fate::Acknowledged
        } else if !request.expects_response() {
            Fate::Unrequested
        } else if exchange.is_given_up() || has_timed_out(exchange.outcome, request) {
            Fate::Unanswered
        } else {
            Fate::Unknown
        };
        Self { fate, error: None, base_offset: base_offset.filter(|offset| offset.is_valid()), may_be_written: true }
    }
}

/// Whether the request was still unanswered when the capture ended, after at least the default of `request.timeout.ms`.
fn has_timed_out(outcome: Outcome, request: &Observation<'_>) -> bool {
    match outcome {
        Outcome::Unanswered(Unanswered::EndOfCapture(_), end) => end - request.time >= DEFAULT_REQUEST_TIMEOUT,
        _ => false,
    }
}

/// With `acks=all`, the leader appends the records and then waits for its followers. Meanwhile it can lose the partition
/// or its disk.
fn may_be_written_despite(error: i64, request: &Observation<'_>) -> bool {
    match error {
        REQUEST_TIMED_OUT | NOT_ENOUGH_REPLICAS_AFTER_APPEND => true,
        NOT_LEADER_OR_FOLLOWER | KAFKA_STORAGE_ERROR => request.top().int(Field::Acks) == Some(ACKS_ALL),
        _ => false,
    }
}
