//! Which partitions the fetches on each connection ask for, and what holds them back.
//!
//! A fetch session starts with a full request, which names all partitions. Its later requests and responses only name the
//! partitions that have news (KIP-227). A fetch without a session is like the first one of a session.

use kafkascope_base::bounded::Table;
use kafkascope_base::duration::Duration;
use kafkascope_base::time::Time;

use super::aborted::AbortedTransactions;
use super::blocks::{BlockedReader, Blocks, MAX_PAUSE, Polling};
use super::cursors::Cursors;
use super::positions::Positions;
use super::reading::{FetchExchange, PartitionData, Reading};
use super::wire::is_read_committed;
use crate::model::clients::{Activity, Served};
use crate::model::common::{Offset, Peers, Point, Tally};
use crate::model::connections::Connections;
use crate::model::coverage::{Aspect, Coverage, Moment};
use crate::model::groups::Owners;
use crate::observation::{Fact, Field, Instance, Observation, Place, Row};

const MAX_PARTITIONS: usize = 1 << 17;
/// A broker's timer counts whole milliseconds, so a full wait can look this much shorter.
const TIMER_TOLERANCE: Duration = Duration::MILLISECOND;

#[derive(Debug, Default)]
pub struct Sessions {
    by_connection: Table<u64, Session>,
    partitions: Table<(u64, Place), SessionPartition, MAX_PARTITIONS>,
}

#[derive(Debug, Default)]
struct Session {
    peers: Option<Peers>,
    first_message: Moment,
    is_replication: bool,
    /// The number of the last full request; 0 if none was captured.
    full_request: u64,
    /// The partitions that were named since then, as rows of [`Sessions::partitions`].
    rows: Vec<u32>,
    /// The sum of their `PartitionMaxBytes`.
    capacity: i64,
    last_response: Time,
    last_cut_off: Option<Time>,
    /// The total of the long pauses between its fetches.
    paused: Duration,
    starved: Option<Box<Starved>>,
}

#[derive(Debug, Default)]
struct SessionPartition {
    /// [`Session::full_request`] when the partition was last named. It is part of the session while the two are equal.
    full_request: Option<u64>,
    /// When it was last part of the session, if it no longer is.
    left: Option<Time>,
    max_bytes: Option<i64>,
    reading: Reading,
    blocks: Blocks,
}

/// Fetches that had records, but waited in vain for more than their partitions can return. The settings are those of the last
/// such fetch.
#[derive(Debug, Default)]
pub struct Starved {
    pub requests: Tally,
    pub min_bytes: i64,
    pub max_wait: Duration,
    pub partitions: u64,
    /// The most that a response can have for these partitions, in bytes.
    pub capacity: i64,
}

/// The fetches of a consumer on one connection.
#[derive(Debug, Clone, Copy)]
pub(crate) struct ConsumerSession {
    pub instance: Instance,
    /// Its first message.
    pub first: Moment,
    /// A captured request has named all its partitions.
    pub has_start: bool,
}

/// What was fetched of a partition on a connection.
#[derive(Debug)]
pub struct SessionReading<'m> {
    pub peers: Peers,
    pub connection: u64,
    /// The partition as the fetches name it, which may be by the id of a topic whose name became known later.
    pub place: Place,
    pub reading: &'m Reading,
    /// The capture may have missed some of it.
    pub has_gap: bool,
    /// The last response to a fetch that included the partition, even if neither of them named it.
    pub polled: Time,
    /// The last response whose end never came. It may have had records of any partition.
    pub last_cut_off: Option<Time>,
}

/// A partition together with its session.
struct Entry<'m> {
    peers: Peers,
    connection: u64,
    place: Place,
    session: &'m Session,
    partition: &'m SessionPartition,
}

impl Sessions {
    /// The last block of each partition, and the longest earlier one.
    pub fn blocks(&self, owners: &Owners) -> impl Iterator<Item = BlockedReader<'_>> {
        self.entries().flat_map(move |Entry { peers: Peers { instance, .. }, place, session, partition, .. }| {
            partition.blocks.iter().filter_map(move |block| {
                let duration =
                    block.cost(session.last_response, |period| owners.time_without(instance, place, period))?;
                Some(BlockedReader { instance, place, block, duration })
            })
        })
    }

    /// The partitions of consumers for which a request or response shows an offset.
    pub fn readings(&self, coverage: &Coverage, connections: &Connections) -> impl Iterator<Item = SessionReading<'_>> {
        self.entries().filter_map(|Entry { peers, connection, place, session, partition }| {
            let reading = &partition.reading;
            if reading.start.is_none() && reading.end.is_none() {
                return None;
            }
            let is_watched = coverage.since(session.first_message, connections, Aspect::Contents).is_some();
            let polled = partition.left.unwrap_or(session.last_response);
            let has_gap = reading.has_gap || !is_watched;
            Some(SessionReading {
                peers,
                connection,
                place,
                reading,
                has_gap,
                polled,
                last_cut_off: session.last_cut_off,
            })
        })
    }

    pub(crate) fn of_consumers(&self) -> impl Iterator<Item = ConsumerSession> {
        let sessions = self.by_connection.rows().filter(|(_, session)| !session.is_replication);
        sessions.filter_map(|(_, session)| {
            let instance = session.peers?.instance;
            Some(ConsumerSession { instance, first: session.first_message, has_start: session.has_start() })
        })
    }

    /// The partitions that the fetches of consumers have named.
    pub fn places(&self) -> impl Iterator<Item = (Instance, Place)> {
        self.entries().filter(|entry| !entry.session.is_replication).map(|entry| (entry.peers.instance, entry.place))
    }

    pub fn starved(&self) -> impl Iterator<Item = (Instance, &Starved)> {
        self.by_connection
            .rows()
            .filter_map(|(_, session)| Some((session.peers?.instance, session.starved.as_deref()?)))
    }

    fn entries(&self) -> impl Iterator<Item = Entry<'_>> {
        self.partitions.rows().filter_map(|(&(connection, place), partition)| {
            let session = self.by_connection.get(&connection)?;
            Some(Entry { peers: session.peers?, connection, place, session, partition })
        })
    }

    pub(super) fn has_overflowed(&self) -> bool {
        self.by_connection.has_overflowed() || self.partitions.has_overflowed()
    }

    pub(super) fn request(&mut self, request: &Observation<'_>) {
        // Followers have many partitions, and are only of interest here if they can be starved.
        if request.is_replication && request.top().int(Field::MinBytes) <= Some(1) {
            return;
        }
        let Some(session) = self.by_connection.entry(request.connection) else { return };
        if session.peers.replace(Peers::of(request)).is_none() {
            session.first_message = Moment::of(request);
        }
        session.is_replication = request.is_replication;
        let mut replaced_rows = 0;
        if is_full(request) {
            replaced_rows = session.rows.len();
            session.full_request = request.index;
            session.capacity = 0;
        }
        for (row, place) in request.partitions() {
            if let Some((number, partition)) = self.partitions.numbered_entry((request.connection, place)) {
                partition.request(request, row);
                session.include(number, partition);
            }
        }
        // A partition leaves the session if a full request doesn't name it, or an incremental one lists it as forgotten.
        for number in session.rows.drain(..replaced_rows) {
            let partition = self.partitions.at(number);
            if partition.full_request != Some(session.full_request) {
                partition.leave(session.last_response);
            }
        }
        for place in request.places(Field::Topic, Field::Forgotten) {
            if let Some(partition) = self.partitions.find(&(request.connection, place)) {
                partition.leave(session.last_response);
            }
        }
    }

    pub(super) fn response<'p>(
        &mut self,
        request: Option<&Observation<'p>>,
        response: &Observation<'p>,
        cursors: &Cursors,
        positions: &mut Positions,
        consumer: &mut Activity,
        coverage: &Coverage,
    ) -> Served {
        if request.is_none() {
            if response.is_replication || response.has_unknown_client {
                return Served::default();
            }
            self.begin_with(response);
            if !response.has_records() && !response.is_unfinished {
                self.note_empty(response);
                return Served::default();
            }
        }
        let Some(session) = self.by_connection.find(&response.connection) else { return Served::default() };
        let has_gap = coverage.between(session.first_message, response, Aspect::Contents).is_none();
        let mut fetch = FetchExchange {
            request,
            response,
            // Only consumers with `read_committed` are told of aborted transactions. So without the request, that level
            // counts the right records for both.
            is_read_committed: request.is_none_or(is_read_committed),
            previous_response: session.was_answered().then_some(session.last_response),
            last_assignment: consumer.last_assignment,
            aborted: AbortedTransactions::of(response),
            ages: &mut consumer.consuming.get_or_insert_default().ages,
            served: Served::default(),
        };
        let polling = session.answer(request, response);
        if response.is_replication {
            return Served::default();
        }
        for (row, watermark) in response.rows_with(Field::HighWatermark) {
            let Some(place) = row.place() else { continue };
            let Some((number, partition)) = self.partitions.numbered_entry((response.connection, place)) else {
                continue;
            };
            if partition.full_request.is_none() {
                // It was added to the session before the capture began.
                session.include(number, partition);
            }
            let asked = cursors.asked(response.connection, place);
            let mut fetch_offset = asked;
            if has_gap {
                // A request that is missing may have moved the offset.
                partition.reading.has_gap = true;
                fetch_offset = asked.max(row.batches().first().map(|batch| Offset::new(batch.offset)));
            }
            let mut position = positions.all.find(&(response.instance(), place));
            let last_lookup = position.as_ref().and_then(|position| position.last_lookup);
            let data = PartitionData { row, place, fetch_offset, max_bytes: partition.max_bytes, last_lookup };
            let fetched = position.as_mut().map(|position| &mut position.fetched);
            let delivered_end = partition.reading.add(&mut fetch, &data, fetched);
            if let Some(position) = position {
                position.deliver(response, row, fetch_offset, delivered_end);
            }
            if request.is_some() {
                partition.follow_log_end(&fetch, row, watermark, asked, polling);
            }
        }
        fetch.served
    }

    /// After a response without records, those of the next one are known to be new.
    fn note_empty(&mut self, response: &Observation<'_>) {
        if let Some(session) = self.by_connection.find(&response.connection) {
            session.last_response = response.time;
        }
    }

    /// A capture can begin between a request and its response, whose records count too.
    fn begin_with(&mut self, response: &Observation<'_>) {
        if let Some(session) = self.by_connection.entry(response.connection)
            && session.peers.is_none()
        {
            session.peers = Some(Peers::of(response));
            session.first_message = Moment::of(response);
        }
    }
}

/// Whether a request shows all partitions. Epoch 0 opens a session, and -1 does without one.
pub(super) fn is_full(request: &Observation<'_>) -> bool {
    request.is_decoded && request.top().int(Field::SessionEpoch).is_none_or(|epoch| epoch <= 0)
}

impl Session {
    fn has_start(&self) -> bool {
        self.full_request > 0
    }

    fn was_answered(&self) -> bool {
        self.last_response != Time::default()
    }

    /// Adds a partition, unless the session has it.
    fn include(&mut self, row: u32, partition: &mut SessionPartition) {
        if partition.full_request != Some(self.full_request) {
            partition.full_request = Some(self.full_request);
            self.rows.push(row);
            self.capacity = self.capacity.saturating_add(partition.max_bytes.unwrap_or(0).max(0));
        }
    }

    fn answer(&mut self, request: Option<&Observation<'_>>, response: &Observation<'_>) -> Polling {
        let mut asked_until = response.time;
        if let Some(request) = request {
            self.note_starvation(request, response);
            let pause = request.time - self.last_response;
            if pause > MAX_PAUSE {
                self.paused += pause;
                asked_until = self.last_response;
            }
        }
        self.last_response = response.time;
        if response.is_unfinished {
            self.last_cut_off = Some(response.time);
        }
        Polling { asked_until, paused: self.paused }
    }

    fn note_starvation(&mut self, request: &Observation<'_>, response: &Observation<'_>) {
        // Otherwise the capacity isn't known.
        if !self.has_start() || request.is_incomplete {
            return;
        }
        let top = request.top();
        let Some(min_bytes) = top.get(Field::MinBytes) else { return };
        // Brokers wait for at most as much as the whole response can have.
        let wanted = min_bytes.int().min(top.int(Field::MaxBytes).unwrap_or(i64::MAX));
        if self.capacity == 0 || self.capacity >= wanted {
            return;
        }
        let Some(answered) = response.answers.filter(|answered| !answered.timing.is_untimed) else { return };
        let latency = Duration::from_nanoseconds(answered.latency - answered.timing.throttled);
        let max_wait = Duration::from_nanoseconds(top.get(Field::MaxWait).map_or(0, Fact::nanoseconds));
        if max_wait.is_positive() && latency >= max_wait - TIMER_TOLERANCE && response.has_records() {
            let starved = self.starved.get_or_insert_default();
            starved.requests.add(request, Some(min_bytes));
            starved.min_bytes = min_bytes.int();
            starved.max_wait = max_wait;
            starved.partitions = self.rows.len() as u64;
            starved.capacity = self.capacity;
        }
    }
}

impl SessionPartition {
    fn request(&mut self, request: &Observation<'_>, row: Row<'_, '_>) {
        self.left = None;
        self.max_bytes = row.int(Field::PartitionMaxBytes);
        if !request.is_replication
            && let Some(offset) = row.int(Field::FetchOffset)
        {
            self.reading.ask(request, Offset::new(offset));
        }
    }

    /// Notes that the consumer hasn't asked for the partition since `time`.
    fn leave(&mut self, time: Time) {
        self.left.get_or_insert(time);
        self.blocks.close(time);
    }

    /// Compares the consumer's position with the ends of the log in a response, for its blocks and its lag.
    fn follow_log_end<'p>(
        &mut self,
        fetch: &FetchExchange<'_, 'p>,
        row: Row<'_, 'p>,
        watermark_field: &Fact<'p>,
        asked: Option<Offset>,
        polling: Polling,
    ) {
        let watermark = Offset::new(watermark_field.int());
        let stable_field = row.get(Field::LastStableOffset);
        if fetch.is_read_committed
            && let Some(stable_field) = stable_field
        {
            self.blocks.add(fetch.response, stable_field, watermark, asked, polling);
        }
        let Some(asked) = asked else { return };
        // Errors have no high watermark.
        if !watermark.is_valid() {
            return;
        }
        let position = row.batches().last().map_or(asked, |batch| Offset::new(batch.end()).max(asked));
        // What a consumer can't read because of an open transaction is no lag.
        let end = match stable_field.map(|field| Offset::new(field.int())) {
            Some(stable) if stable.is_valid() && (fetch.is_read_committed || stable == asked) => stable,
            _ => watermark,
        };
        self.reading.track_lag(fetch.response, watermark_field, Point::new(fetch.response.time, position, Some(end)));
    }
}
