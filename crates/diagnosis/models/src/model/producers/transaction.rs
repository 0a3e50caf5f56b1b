//! One transaction: how long it was open, and how it ended.

use arrayvec::ArrayVec;
use kafkascope_base::duration::Duration;
use kafkascope_base::measured::Measured;
use kafkascope_base::time::Time;

use crate::model::{Silence, Tally, Watched};
use crate::observation::{Field, Instance, Observation, Row, Symbol};

const MAX_TOPICS: usize = 16;

#[derive(Debug)]
pub struct Transaction {
    pub instance: Instance,
    /// Cites the request that began it and the one that ended it. Its period ends with the last request before that.
    pub requests: Tally,
    /// The first topics that it has written to.
    pub topics: ArrayVec<Symbol, MAX_TOPICS>,
    pub outcome: Option<TransactionOutcome>,
    /// The last time in which its producer changed its connection to the coordinator. It may have ended then.
    pub reconnection: Option<Silence>,
    /// `transaction.timeout.ms`, if the producer registered during the capture.
    pub timeout: Option<Duration>,
    /// The capture has its coordinator, and the end of the transaction before.
    pub(crate) has_start: bool,
    /// The time of the message that showed that end.
    pub(crate) previous_end: Time,
    /// Its position in the journal.
    pub(crate) entry: Option<usize>,
    pub(super) producer: Option<ProducerEpoch>,
    /// `None` while nothing says that it has ended.
    pub(super) end: Option<TransactionEnd>,
}

/// A producer id with one of its epochs.
#[derive(Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Hash)]
pub struct ProducerEpoch {
    pub id: i64,
    pub epoch: i64,
}

/// When the outcome of a transaction was decided.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(super) enum TransactionEnd {
    /// A request of its producer or coordinator ended it at this time, or its marker says so.
    At(Time),
    /// It ended at this time, unless it had timed out.
    AtOrTimeout(Time),
    /// It had ended by this time, when its producer or a consumer found out.
    Before(Time),
    /// Nothing had ended it by this time, unless it had timed out. Its end wasn't captured.
    After(Time),
    /// Later messages show that its end wasn't captured.
    Unseen,
}

#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum TransactionOutcome {
    /// Only a producer can commit.
    Committed,
    Aborted(Option<Ender>),
    /// The producer asked for its end, but got no response.
    Unconfirmed,
}

/// Who has ended a transaction.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum Ender {
    Producer,
    /// A new producer with the same transactional id.
    Successor,
    Coordinator,
}

/// How long a transaction was open since its first captured request.
#[derive(Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord)]
pub struct OpenTime {
    /// For this long it was certainly open.
    pub least: Duration,
    /// After this time it had ended. `None` if the capture doesn't show that.
    pub most: Option<Duration>,
    /// It has outlasted its timeout.
    pub has_timed_out: bool,
}

impl OpenTime {
    /// Its duration. Unless the capture has `watched` the start of the transaction, only a lower bound is known.
    pub fn duration(self, watched: Option<Watched>) -> Measured<Duration> {
        match self.most.zip(watched) {
            Some((most, watched)) if most == self.least => watched.exact(most),
            Some((most, _)) => Measured::at_most(most),
            None => Measured::at_least(self.least),
        }
    }

    pub(super) fn exactly(duration: Duration) -> Self {
        Self { least: duration, most: Some(duration), has_timed_out: false }
    }

    /// Moves the start back to a request that came `extra` earlier.
    pub(super) fn longer_by(self, extra: Duration) -> Self {
        Self { least: self.least + extra, most: self.most.map(|most| most + extra), ..self }
    }
}

impl ProducerEpoch {
    pub(super) fn read(row: Row<'_, '_>) -> Option<Self> {
        Some(Self { id: row.int(Field::ProducerId)?, epoch: row.int(Field::ProducerEpoch)? })
    }
}

impl Transaction {
    pub fn is_open(&self) -> bool {
        self.end.is_none()
    }

    /// The time until its end or, if it is still open, until `now`.
    pub(crate) fn open_time(&self, now: Time) -> OpenTime {
        let active = self.requests.duration();
        let known = match self.end.unwrap_or(TransactionEnd::After(now)) {
            // The clock was set back meanwhile.
            TransactionEnd::At(end) | TransactionEnd::AtOrTimeout(end) | TransactionEnd::Before(end)
                if self.requests.first() > Some(end) =>
            {
                return OpenTime { least: Duration::ZERO, most: None, has_timed_out: false };
            }
            TransactionEnd::At(end) => {
                let age = self.age_at(end);
                let is_forced = self.outcome == Some(TransactionOutcome::Aborted(Some(Ender::Coordinator)));
                let has_timed_out = is_forced && self.timeout.is_some_and(|timeout| timeout < age);
                return OpenTime { has_timed_out, ..OpenTime::exactly(age) };
            }
            TransactionEnd::Unseen => return OpenTime { least: active, most: None, has_timed_out: false },
            TransactionEnd::AtOrTimeout(end) => OpenTime::exactly(self.age_at(end)),
            TransactionEnd::Before(end) => {
                OpenTime { least: active, most: Some(self.age_at(end)), has_timed_out: false }
            }
            // The response may have been an error, because a successor had aborted the transaction long before.
            TransactionEnd::After(_) if self.outcome == Some(TransactionOutcome::Unconfirmed) => {
                return OpenTime { least: active, most: None, has_timed_out: false };
            }
            TransactionEnd::After(time) => OpenTime { least: self.age_at(time), most: None, has_timed_out: false },
        };
        match self.timeout {
            // The coordinator aborts it some time after its timeout, without telling the producer.
            Some(timeout) if timeout < known.most.unwrap_or(known.least) => {
                OpenTime { least: timeout.max(active), has_timed_out: true, ..known }
            }
            _ => known,
        }
    }

    /// From its first request to the message that shows its end, or else to its last request.
    pub(crate) fn period(&self) -> (Time, Time) {
        let (first, last) = self.requests.times.unwrap_or_default();
        match self.end {
            None | Some(TransactionEnd::Unseen) => (first, last),
            Some(
                TransactionEnd::At(end)
                | TransactionEnd::AtOrTimeout(end)
                | TransactionEnd::Before(end)
                | TransactionEnd::After(end),
            ) => (first, end),
        }
    }

    /// Whether the time in a marker can be that of its end. The broker's clock may differ from that of the capture.
    pub(super) fn may_end_at(&self, time: Time, fetched: Time) -> bool {
        self.requests.times.is_some_and(|(_, last_request)| (last_request..=fetched).contains(&time))
    }

    /// Orders transactions by their length, but a longer one must not hide the one that a filter asks for.
    pub(crate) fn rank(&self, now: Time) -> impl Ord {
        (self.requests.is_selected, self.open_time(now))
    }

    pub(super) fn began_before(&self, message: &Observation<'_>) -> bool {
        self.requests.citations.first().is_some_and(|first| first.message < message.index)
    }

    pub(super) fn add_topics(&mut self, request: &Observation<'_>) {
        for topic in request.rows_with(Field::Topic).filter_map(|(_, topic)| topic.name()) {
            if !self.topics.is_full() && !self.topics.contains(&topic) {
                self.topics.push(topic);
            }
        }
    }

    /// Cites the request that shows its end. That doesn't prove that it was still open, so its period stays.
    pub(super) fn cite_end(&mut self, request: &Observation<'_>) {
        let active = self.requests.times;
        self.requests.add(request, None);
        self.requests.times = active;
    }

    fn age_at(&self, time: Time) -> Duration {
        self.requests.first().map_or(Duration::ZERO, |start| time - start)
    }
}
