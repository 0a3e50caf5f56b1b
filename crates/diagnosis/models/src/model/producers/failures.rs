//! Batches that brokers refused for their size or sequence number, or that were sent again for lack of a response.

use std::net::IpAddr;

use foldhash::HashMap;
use kafkascope_base::bounded::{Recent, SmallTable};
use kafkascope_base::duration::Duration;
use kafkascope_base::time::Time;
use kafkascope_protocol::protocol::ApiKey;
use kafkascope_query::codes::{
    MESSAGE_TOO_LARGE, OUT_OF_ORDER_SEQUENCE_NUMBER, RECORD_LIST_TOO_LARGE, UNKNOWN_PRODUCER_ID,
};
use kafkascope_query::exchange::{Exchange, Resend};
use kafkascope_traffic::stream::ConnectionId;

use super::topic_writer::TopicWriter;
use crate::model::Tally;
use crate::observation::{Fact, Field, Observation, Place, Row};

/// Once a batch is refused, those in flight behind it are out of sequence. This is a margin for their responses.
const MAX_FOLLOW_UP_DELAY: Duration = Duration::from_seconds(10);

#[derive(Debug, Default)]
pub(super) struct FailedBatches {
    pub oversized: SmallTable<TopicWriter, Oversized>,
    pub sequence_errors: SmallTable<SequenceError, Tally>,
    pub repeated: SmallTable<UnansweredWriter, RepeatedRequests>,
    runs: Recent<SequenceScope, RefusalRun>,
}

/// Batches that were refused because of their size.
#[derive(Debug, Default)]
pub struct Oversized {
    pub responses: Tally,
    /// The smallest batch whose request was captured.
    pub smallest: Option<BatchSize>,
    /// A batch had a single record, and can't be divided.
    pub has_single_record: bool,
    /// A batch was within `max.message.bytes`, but larger than a segment.
    pub exceeds_segment: bool,
    /// The topic has accepted records after the last error.
    pub has_recovered: bool,
}

#[derive(Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord)]
pub struct BatchSize {
    pub bytes: u64,
    pub records: u64,
}

/// A producer that got `OUT_OF_ORDER_SEQUENCE_NUMBER` or `UNKNOWN_PRODUCER_ID`.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Hash)]
pub struct SequenceError {
    pub writer: TopicWriter,
    pub code: i64,
}

/// A producer, and the connection on which it had waited for a response in vain.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Hash)]
pub struct UnansweredWriter {
    pub writer: TopicWriter,
    pub connection: u64,
}

/// Requests that repeat batches.
#[derive(Debug, Default)]
pub struct RepeatedRequests {
    pub requests: Tally,
    /// The longest time from a request to its repetition.
    pub longest_wait: Duration,
}

/// A producer numbers its records separately for each epoch and partition.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Hash)]
struct SequenceScope {
    host: IpAddr,
    producer: Option<i64>,
    epoch: Option<i64>,
    place: Place,
}

/// A refused batch and the later ones that were refused right after it.
#[derive(Debug, Clone, Copy)]
struct RefusalRun {
    first_sequence: i64,
    last_response: Time,
}

impl FailedBatches {
    pub(super) fn has_overflowed(&self) -> bool {
        self.oversized.has_overflowed()
            || self.sequence_errors.has_overflowed()
            || self.repeated.has_overflowed()
            || self.runs.has_forgotten
    }

    pub(super) fn exchange(&mut self, exchange: &Exchange<Observation<'_>>) {
        if let Some(resend) = exchange.resends
            && !resend.was_rejected
            && let Some(request) = exchange.request()
        {
            self.add_repetition(request, resend);
        }
        let Some(response) = exchange.response() else { return };
        if response.key != Some(ApiKey::PRODUCE) {
            return;
        }
        if response.has(Field::Error) {
            self.add_errors(exchange.request(), response);
        } else if self.oversized.rows().len() > 0 {
            self.add_recovery(response);
        }
    }

    fn add_repetition(&mut self, request: &Observation<'_>, resend: Resend) {
        let ConnectionId(connection) = resend.connection;
        let mut previous_topic = None;
        for (partition, records) in request.rows_with(Field::Records) {
            let Some(topic) = partition.name(Field::Topic) else { continue };
            // The request counts once for a topic, and not for each of its partitions.
            if previous_topic == Some(topic) {
                continue;
            }
            previous_topic = Some(topic);
            let writer = TopicWriter::of(request, topic);
            let (_, repeated) = self.repeated.row(UnansweredWriter { writer, connection });
            repeated.requests.add(request, Some(records));
            repeated.longest_wait = repeated.longest_wait.max(Duration::from_nanoseconds(resend.after));
        }
    }

    fn add_recovery(&mut self, response: &Observation<'_>) {
        for topic in response.rows_with(Field::Topic).filter_map(|(_, topic)| topic.name()) {
            if let Some(oversized) = self.oversized.find(&TopicWriter::of(response, topic)) {
                oversized.has_recovered = true;
            }
        }
    }

    fn add_errors(&mut self, request: Option<&Observation<'_>>, response: &Observation<'_>) {
        let partitions = request.into_iter().flat_map(Observation::partitions);
        let batches: HashMap<Place, Row<'_, '_>> = partitions.map(|(batch, place)| (place, batch)).collect();
        for (partition, error) in response.rows_with(Field::Error) {
            let Some(place @ (topic, _)) = partition.place() else { continue };
            let writer = TopicWriter::of(response, topic);
            let batch = batches.get(&place).copied();
            let starts_run = batch.is_some_and(|batch| self.add_to_run(response, place, batch));
            match error.int() {
                code @ (OUT_OF_ORDER_SEQUENCE_NUMBER | UNKNOWN_PRODUCER_ID) if starts_run => {
                    let (_, responses) = self.sequence_errors.row(SequenceError { writer, code });
                    responses.add(response, Some(error));
                }
                MESSAGE_TOO_LARGE | RECORD_LIST_TOO_LARGE => {
                    let (_, oversized) = self.oversized.row(writer);
                    oversized.add(response, error, batch);
                }
                _ => {}
            }
        }
    }

    /// Remembers a refused batch, if it has a sequence number. Returns whether it starts a new run.
    fn add_to_run(&mut self, response: &Observation<'_>, place: Place, batch: Row<'_, '_>) -> bool {
        let Some(sequence @ 0..) = batch.int(Field::Sequence) else { return false };
        let scope = SequenceScope {
            host: response.client.ip(),
            producer: batch.int(Field::ProducerId),
            epoch: batch.int(Field::ProducerEpoch),
            place,
        };
        let first_sequence = match self.runs.get(&scope) {
            Some(run) if response.time - run.last_response <= MAX_FOLLOW_UP_DELAY => run.first_sequence.min(sequence),
            _ => sequence,
        };
        self.runs.insert(scope, RefusalRun { first_sequence, last_response: response.time });
        first_sequence == sequence
    }
}

impl Oversized {
    fn add<'p>(&mut self, response: &Observation<'p>, error: &Fact<'p>, batch: Option<Row<'_, '_>>) {
        self.responses.add(response, Some(error));
        self.exceeds_segment |= error.int() == RECORD_LIST_TOO_LARGE;
        self.has_recovered = false;

        let Some(carried) = batch.and_then(Row::carried) else { return };
        let size = BatchSize { bytes: carried.all.bytes, records: carried.all.records };
        self.has_single_record |= size.records == 1;
        if self.smallest.is_none_or(|smallest| size < smallest) {
            self.smallest = Some(size);
        }
    }
}
