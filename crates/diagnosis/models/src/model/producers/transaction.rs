//! One transaction: how long it was open, and how it ended.

use arrayvec::ArrayVec;
use kafkascope_base::duration::Duration;
use kafkascope_base::time::Time;

use crate::model::{Silence, Tally};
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

/// When a transaction has ended.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(super) enum TransactionEnd {
    /// A request of its producer or coordinator ended it at this time.
    At(Time),
    /// It ended at this time, unless it had timed out: a successor registered, or a request was refused.
    By(Time),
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

/// How long a transaction was open, as far as the capture shows.
#[derive(Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord)]
pub struct OpenTime {
    pub duration: Duration,
    /// Its timeout has passed, and the duration is a lower bound.
    pub has_timed_out: bool,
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
    pub fn open_time(&self, now: Time) -> OpenTime {
        let active = self.requests.duration();
        let age = match self.end {
            Some(TransactionEnd::At(end)) => return OpenTime { duration: self.age_at(end), has_timed_out: false },
            Some(TransactionEnd::Unseen) => return OpenTime { duration: active, has_timed_out: false },
            Some(TransactionEnd::By(end)) => self.age_at(end),
            None => self.age_at(now),
        };
        match self.timeout {
            // The coordinator aborts it some time after its timeout, without telling the producer.
            Some(timeout) if timeout < age => OpenTime { duration: timeout.max(active), has_timed_out: true },
            _ => OpenTime { duration: age, has_timed_out: false },
        }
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
