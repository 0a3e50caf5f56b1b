//! The pace of a producer or consumer: where its time goes, and how its requests follow each other.
//!
//! Each exchange is cut into periods, which go to the [`Clock`] with the [`State`] that the client was in.

use std::collections::VecDeque;
use std::net::SocketAddr;

use foldhash::HashMap;
use kafkascope_base::duration::Duration;
use kafkascope_base::time::Time;
use kafkascope_protocol::protocol::ApiKey;
use kafkascope_query::exchange::{Exchange, Outcome};
use kafkascope_traffic::conversation::{AnsweredRequest, Unanswered};

use super::ages::{Ages, NewBatch};
use super::clock::{Clock, State};
use super::lane::Lane;
use super::timestamps::FetchedTimestamps;
use crate::model::connections::Progress;
use crate::model::{Offset, Sample, Tally, Times};
use crate::observation::{Field, Observation, Place, Row, Symbol};

const MAX_CONNECTIONS: usize = 16;
const MAX_RETRIES: usize = 64;
const MAX_COMMITTED_OFFSETS: usize = 1024;
/// A request that comes later after a failure is no retry. It is a wide margin above the backoffs of libraries.
const MAX_BACKOFF: Duration = Duration::from_seconds(30);
/// Batches that are sent again within this time count as one retry.
const RETRY_RESOLUTION: Duration = Duration::SECOND;

#[derive(Debug, Default)]
pub struct Pace {
    pub clock: Clock,
    /// Produce or Fetch exchanges with records.
    pub data: Lane,
    /// The latencies of Produce requests as `list` has them. Those of `data` include the time to transfer the request.
    pub write_latencies: Times,
    /// The number of Produce responses, including those whose latency is unknown.
    pub answered_writes: u64,
    /// The number of exchanges with a sound clock, less the others.
    timed_surplus: i64,
    /// Successful commits of offsets, and successful ends of transactions.
    pub commits: Lane,
    /// Number of transactions in `commits` that were aborted.
    pub aborts: u64,
    /// By how many offsets each commit went beyond the previous one, in all of its partitions together.
    pub steps: Sample,
    pub ages: Ages,
    /// Fetches that had records, but waited as long as they could for `fetch.min.bytes`.
    pub underfilled: Tally,
    /// The times for which the consumer left available records at a broker.
    pub pauses: Sample<Duration>,
    /// The total of the pauses that ended together with a long poll to another broker.
    pub(crate) paused_for_poll: Duration,
    /// The longest of the polls that ended a pause.
    pub longest_poll: Duration,
    /// Number of fetches that left records at the broker.
    pub(crate) fetches_with_backlog: u64,
    /// Number of fetches that reached `max.partition.fetch.bytes`.
    pub(crate) fetches_at_partition_limit: u64,
    /// Number of fetches that reached `fetch.max.bytes`.
    pub(crate) fetches_at_response_limit: u64,
    /// The last committed offset of each group and partition.
    committed_offsets: HashMap<(Option<Symbol>, Place), Offset>,
    last_empty_fetch: Option<EmptyFetch>,
    /// The time of a failure that hasn't been retried yet.
    backoff_start: Option<Time>,
    /// The API of the last response that failed.
    failed_api: Option<ApiKey>,
    /// One entry for each of the connections that were used last, the latest first.
    last_answered: Vec<LastAnswered>,
    /// The latest times at which the producer began to send batches again, the oldest first.
    retries: VecDeque<Time>,
}

/// A fetch that returned no records.
#[derive(Debug, Clone, Copy)]
struct EmptyFetch {
    broker: SocketAddr,
    end: Time,
    latency: Duration,
}

/// The last request on a connection that got a response.
#[derive(Debug)]
struct LastAnswered {
    connection: u64,
    sent: Time,
}

/// What the offsets of a fetch show about the pace of its consumer.
#[derive(Debug, Default)]
#[expect(clippy::struct_excessive_bools, reason = "independent properties")]
pub(in crate::model) struct Served {
    /// Before the request, the broker had records that the consumer hadn't got.
    pub had_backlog: bool,
    /// After the response, the broker has records that the consumer hasn't got.
    pub has_backlog: bool,
    /// A partition has reached `PartitionMaxBytes`.
    pub is_cut_by_partition_limit: bool,
    /// The response has reached `MaxBytes`.
    pub is_cut_by_response_limit: bool,
    /// From when on the consumer could have had the records.
    pub available: Option<Time>,
}

/// Which of a client's roles an API serves, and in which state the client awaits the response.
#[derive(Debug, Clone, Copy)]
pub(super) struct Purpose {
    pub serves_producer: bool,
    pub serves_consumer: bool,
    pub state: State,
}

impl Purpose {
    /// Returns `None` for an API that holds up neither role, such as heartbeats and telemetry.
    pub(super) fn of(api: ApiKey) -> Option<Self> {
        let producer = |state| Some(Self { serves_producer: true, serves_consumer: false, state });
        let consumer = |state| Some(Self { serves_producer: false, serves_consumer: true, state });
        let both = |state| Some(Self { serves_producer: true, serves_consumer: true, state });
        match api {
            ApiKey::PRODUCE => producer(State::Broker),
            ApiKey::ADD_PARTITIONS_TO_TXN
            | ApiKey::ADD_OFFSETS_TO_TXN
            | ApiKey::TXN_OFFSET_COMMIT
            | ApiKey::END_TXN => producer(State::Commit),
            ApiKey::INIT_PRODUCER_ID => producer(State::Lookup),
            ApiKey::FETCH | ApiKey::SHARE_FETCH => consumer(State::Broker),
            ApiKey::OFFSET_COMMIT | ApiKey::SHARE_ACKNOWLEDGE => consumer(State::Commit),
            ApiKey::JOIN_GROUP | ApiKey::SYNC_GROUP => consumer(State::Rebalance),
            ApiKey::LIST_OFFSETS | ApiKey::OFFSET_FETCH => consumer(State::Lookup),
            ApiKey::GET_TELEMETRY_SUBSCRIPTIONS | ApiKey::PUSH_TELEMETRY => None,
            _ if Progress::of(Some(api)) < Progress::Working => both(State::Lookup),
            _ => None,
        }
    }
}

impl Pace {
    /// Adds an exchange. `client_start` is the time of the client's first message, and `state` that of the [`Purpose`].
    pub(super) fn exchange(
        &mut self,
        client_start: Time,
        state: State,
        exchange: &Exchange<Observation<'_>>,
        served: &Served,
    ) {
        let Some(request) = exchange.request() else { return };
        self.clock.set_start(client_start);
        self.end_backoff(state, request);
        if let Some(response) = exchange.response()
            && let Some(answer) = &response.answers
        {
            self.timed_surplus += if answer.timing.is_untimed { -1 } else { 1 };
            self.add_any_response(request, response);
            match request.key {
                Some(ApiKey::PRODUCE) => self.add_produce(request, response, answer),
                Some(ApiKey::FETCH | ApiKey::SHARE_FETCH) => self.add_fetch(request, response, answer, served),
                _ => self.add_other_exchange(state, request, response, answer),
            }
        } else {
            self.add_request_without_response(state, request, exchange.outcome);
        }
    }

    /// Whether the times of most exchanges are unknown, so that the client's time can't be divided.
    pub(crate) fn is_untimed(&self) -> bool {
        self.timed_surplus < 0
    }

    /// Adds the batches that a Produce request sends for the first time. Any others in it are retries.
    pub(super) fn send<'p>(
        &mut self,
        client_start: Time,
        request: &Observation<'p>,
        batches: Vec<NewBatch<'_, 'p>>,
        fetched: &FetchedTimestamps,
    ) {
        self.clock.set_start(client_start);
        if batches.len() < request.carried.len() {
            self.add_retry(request.time);
        }
        if let Some(wait) = self.ages.send(client_start, request, batches, fetched) {
            self.clock.add(State::Queue, request.time - wait..request.time);
        }
    }

    /// After an assignment, other members may have moved the offsets.
    pub(super) fn forget_committed_offsets(&mut self) {
        self.committed_offsets.clear();
    }

    fn add_retry(&mut self, time: Time) {
        if self.retries.back().is_some_and(|last| time - *last < RETRY_RESOLUTION) {
            return;
        }
        if self.retries.len() >= MAX_RETRIES {
            self.retries.pop_front();
        }
        self.retries.push_back(time);
    }

    /// Counts the time since a failure as a backoff, if this request is the next attempt.
    fn end_backoff(&mut self, state: State, request: &Observation<'_>) {
        let Some(start) = self.backoff_start else { return };
        // Lookups go on during a backoff, unless it is their own.
        let is_background_lookup = state == State::Lookup && self.failed_api != request.key;
        if is_background_lookup || request.time < start {
            return;
        }
        self.backoff_start = None;
        if request.time - start <= MAX_BACKOFF {
            self.clock.add(State::Backoff, start..request.time);
        }
    }

    /// Notes what responses of all APIs show: quotas, failures, and that the connection works.
    fn add_any_response(&mut self, request: &Observation<'_>, response: &Observation<'_>) {
        if let Some(throttle_time) = response.top().get(Field::Throttle) {
            let end = response.time + Duration::from_milliseconds(throttle_time.int());
            self.clock.add(State::Throttled, response.time..end);
        }
        if response.has_failure() && !response.has_records() {
            self.backoff_start = Some(response.time);
            self.failed_api = request.key;
        }
        self.last_answered.retain(|last| last.connection != request.connection);
        self.last_answered.truncate(MAX_CONNECTIONS);
        self.last_answered.insert(0, LastAnswered { connection: request.connection, sent: request.time });
    }

    /// A Produce request is transferred, waits behind earlier requests of its connection, and is then served.
    fn add_produce(&mut self, request: &Observation<'_>, response: &Observation<'_>, answer: &AnsweredRequest) {
        let transfer = Duration::from_nanoseconds(answer.timing.transfer);
        let waited = Duration::from_nanoseconds(answer.timing.waited);
        let first_byte = request.time - transfer;
        let service_start = request.time + Duration::from_nanoseconds(answer.timing.queued) + waited;
        self.clock.add(State::Broker, request.time..service_start);
        self.clock.add(State::Broker, service_start..response.time);
        self.clock.add(State::Transfer, first_byte..request.time);
        self.answered_writes += 1;
        let is_timed = !answer.timing.is_untimed;
        if is_timed {
            self.write_latencies.add(Duration::from_nanoseconds(answer.latency));
        }
        if request.has_records() {
            self.data.add(request, request.time.min(first_byte)..response.time, is_timed);
            self.data.transfer += transfer;
            self.data.service += response.time - service_start;
        }
    }

    /// A fetch waits for records, is served, and its response is then transferred.
    fn add_fetch(
        &mut self,
        request: &Observation<'_>,
        response: &Observation<'_>,
        answer: &AnsweredRequest,
        served: &Served,
    ) {
        if !response.has_records() && !response.is_incomplete && !response.has_failure() {
            let latency = Duration::from_nanoseconds(answer.latency);
            self.last_empty_fetch = Some(EmptyFetch { broker: request.broker, end: response.time, latency });
            self.clock.add(State::LongPoll, request.time..response.time);
            return;
        }
        // A broker that already had the records didn't wait for them.
        let waited =
            if served.had_backlog { Duration::ZERO } else { Duration::from_nanoseconds(answer.timing.polled()) };
        let transfer = Duration::from_nanoseconds(answer.timing.transfer);
        let held_up = Duration::from_nanoseconds(answer.timing.queued + answer.timing.throttled);
        let service_start = request.time + held_up + waited;
        let first_byte = response.time - transfer;
        self.clock.add(State::LongPoll, request.time..service_start);
        self.clock.add(State::Broker, service_start..first_byte);
        self.clock.add(State::Transfer, first_byte..response.time);
        if !response.has_records() {
            return;
        }
        let is_latency = waited == Duration::ZERO && !answer.timing.is_untimed;
        self.data.add(response, request.time.min(first_byte)..response.time, is_latency);
        self.data.requests.is_selected |= request.is_match;
        self.data.transfer += transfer;
        self.data.service += first_byte - service_start;

        self.fetches_with_backlog += u64::from(served.has_backlog);
        self.fetches_at_partition_limit += u64::from(served.is_cut_by_partition_limit);
        self.fetches_at_response_limit += u64::from(served.is_cut_by_response_limit);
        if let Some(available) = served.available {
            self.add_pause(available, request);
        }
        if is_underfilled(response, answer) {
            self.underfilled.sample(request, request.top().get(Field::MinBytes));
        }
    }

    /// Adds the time from when records were available until the consumer asked for them.
    fn add_pause(&mut self, available: Time, fetch: &Observation<'_>) {
        let pause = fetch.time - available;
        self.clock.add(State::Paused, available..fetch.time);
        self.pauses.add(pause);

        // If another broker's long poll returns in the last tenth of the pause, the consumer seems to have awaited it.
        let last_tenth = fetch.time - pause / 10..=fetch.time;
        if let Some(poll) = self.last_empty_fetch
            && poll.broker != fetch.broker
            && last_tenth.contains(&poll.end)
        {
            self.paused_for_poll += pause;
            self.longest_poll = self.longest_poll.max(poll.latency);
        }
    }

    /// Adds a lookup, a commit, or a step of a rebalance or transaction.
    fn add_other_exchange(
        &mut self,
        state: State,
        request: &Observation<'_>,
        response: &Observation<'_>,
        answer: &AnsweredRequest,
    ) {
        let mut start = request.time;
        if state == State::Lookup {
            // Lookups in the background queue up behind long polls.
            start = start + Duration::from_nanoseconds(answer.timing.queued);
        }
        self.clock.add(state, start..response.time);

        let is_commit =
            matches!(request.key, Some(ApiKey::OFFSET_COMMIT | ApiKey::END_TXN | ApiKey::SHARE_ACKNOWLEDGE));
        if is_commit && !response.has(Field::Error) {
            let end = request.time + Duration::from_nanoseconds(answer.latency);
            self.commits.add(request, request.time..end, !answer.timing.is_untimed);
            let is_abort = request.top().int(Field::Committed) == Some(0);
            self.aborts += u64::from(is_abort);
            self.add_step(request);
        }
    }

    /// Measures how far a commit advances, if the previous offsets of all its partitions are known.
    fn add_step(&mut self, commit: &Observation<'_>) {
        let mut is_known = commit.has(Field::CommittedOffset);
        let mut step: i64 = 0;
        for (row, offset) in commit.rows_with(Field::CommittedOffset) {
            let offset = Offset::new(offset.int());
            match self.replace_committed_offset(row, offset) {
                Some(previous) => step = step.saturating_add((offset - previous).max(0)),
                None => is_known = false,
            }
        }
        if is_known {
            self.steps.add(step);
        }
    }

    /// Returns the previous offset of the row's group and partition.
    fn replace_committed_offset(&mut self, row: Row<'_, '_>, offset: Offset) -> Option<Offset> {
        let key = (row.name(Field::Group), row.place()?);
        if self.committed_offsets.len() >= MAX_COMMITTED_OFFSETS && !self.committed_offsets.contains_key(&key) {
            return None;
        }
        self.committed_offsets.insert(key, offset)
    }

    fn add_request_without_response(&mut self, state: State, request: &Observation<'_>, outcome: Outcome) {
        match outcome {
            // A write with `acks=0` takes no time.
            Outcome::NotRequested => self.data.add(request, request.time..request.time, true),
            Outcome::Unanswered(reason, end) if !self.has_capture_missed_response(request, reason) => {
                self.add_wait_in_vain(state, request, end);
            }
            _ => {}
        }
    }

    /// Brokers answer in order, so a later response on the connection also proves that there was one.
    fn has_capture_missed_response(&self, request: &Observation<'_>, reason: Unanswered) -> bool {
        matches!(reason, Unanswered::NotCaptured | Unanswered::Skipped)
            || self.last_answered.iter().any(|last| last.connection == request.connection && last.sent > request.time)
    }

    fn add_wait_in_vain(&mut self, state: State, request: &Observation<'_>, latest_end: Time) {
        // A retry shows that the client has given up, even if the capture doesn't show it closing the connection.
        let next_retry = self.retries.iter().find(|retry| **retry > request.time);
        let end = next_retry.map_or(latest_end, |retry| latest_end.min(*retry));
        let max_wait = Duration::from_milliseconds(request.top().int(Field::MaxWait).unwrap_or(0));
        let due = (request.time + max_wait).min(end);
        self.clock.add(State::LongPoll, request.time..due);

        // Clients drop their lookups when another broker has answered, and rebalances take their time.
        let overdue_state = if matches!(state, State::Broker | State::Commit) { State::Unanswered } else { state };
        self.clock.add(overdue_state, due..end);
        if request.has_records() {
            self.backoff_start = Some(end);
        }
    }
}

/// Whether a fetch took all of `fetch.max.wait.ms`, and still has less than `fetch.min.bytes`.
fn is_underfilled(response: &Observation<'_>, answer: &AnsweredRequest) -> bool {
    let Some(wait) = answer.wait else { return false };
    let bytes: u64 = response.carried.iter().map(|carried| carried.all.bytes).sum();
    // The broker's timer counts whole milliseconds.
    let full_wait = Duration::from_milliseconds(wait.max_ms.into()) - Duration::MILLISECOND;
    bytes < u64::from(wait.min_bytes)
        && !answer.timing.is_untimed
        && Duration::from_nanoseconds(answer.latency - answer.timing.throttled) >= full_wait
}
