//! How far each follower has got, and what it waits for, from its fetches.

use std::ops::Range;

use kafkascope_base::bounded::{SmallTable, Table};
use kafkascope_base::duration::Duration;
use kafkascope_base::time::Time;
use kafkascope_protocol::protocol::ApiKey;

use crate::model::{Aspect, Connections, Coverage, Moment, Offset, Peers, Point, Tally, Track};
use crate::observation::{Field, Observation, Place, Reference, Row, Symbol};

const MAX_REPLICAS: usize = 1 << 17;
/// Twice the default of `replica.fetch.wait.max.ms`, for which a leader holds even a fetch that gets no records.
const MIN_SLOW_FETCH: Duration = Duration::SECOND;
/// Connections are numbered from 1.
const NO_CONNECTION: u64 = 0;

#[derive(Debug, Default)]
pub struct Followers {
    /// The fetchers by the numbers of their connections.
    fetchers: SmallTable<u64, ReplicaFetcher>,
    replicas: Table<Replica, ReplicaProgress, MAX_REPLICAS>,
    divergences: SmallTable<Replica, Divergence>,
}

/// The copy of a partition on the broker with an id.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Hash)]
pub struct Replica {
    pub node: i64,
    pub place: Place,
}

/// Records that a follower had, but its leader doesn't have.
#[derive(Debug, Default)]
pub struct Divergence {
    /// The responses that told it to truncate its log.
    pub responses: Tally,
    /// The largest range that it had to truncate at once.
    pub offsets: Range<Offset>,
    /// Some of the records were below the high watermark that it had been told.
    pub was_committed: bool,
}

impl Followers {
    /// The fetchers with the numbers of their connections.
    pub(crate) fn fetchers(&self) -> impl Iterator<Item = (u64, &ReplicaFetcher)> {
        self.fetchers.rows().map(|(connection, fetcher)| (*connection, fetcher))
    }

    pub fn replicas(&self) -> impl Iterator<Item = (Replica, &ReplicaProgress)> {
        self.replicas.rows().map(|(replica, progress)| (*replica, progress))
    }

    /// The end of a follower's log.
    pub fn log_end(&self, replica: Replica) -> Option<Offset> {
        self.replicas.get(&replica)?.log_end
    }

    pub(super) fn divergences(&self) -> impl Iterator<Item = (Replica, &Divergence)> {
        self.divergences.rows().map(|(replica, divergence)| (*replica, divergence))
    }

    pub(super) fn has_overflowed(&self) -> bool {
        self.fetchers.has_overflowed() || self.replicas.has_overflowed() || self.divergences.has_overflowed()
    }

    /// Makes one topic of those that get the same symbol. Each replica keeps its later progress.
    pub(super) fn unite(&mut self, united: impl Fn(Symbol) -> Symbol) {
        let united_replica =
            |Replica { node, place: (topic, number) }| Replica { node, place: (united(topic), number) };
        self.replicas.rekey(united_replica, |kept, later| *kept = later);
    }

    /// Adds a message of a replica.
    pub(super) fn message(&mut self, message: &Observation<'_>, coverage: &Coverage) {
        if message.key != Some(ApiKey::FETCH) || message.is_of_metadata_log {
            return;
        }
        if message.is_request() {
            self.request(message, coverage);
        } else {
            self.response(message, coverage);
        }
    }

    fn request(&mut self, request: &Observation<'_>, coverage: &Coverage) {
        let Some(fetcher) = self.fetchers.entry(request.connection) else { return };
        fetcher.end_silence(request, coverage);
        let Some(node) = request.rows_with(Field::Sender).next().map(|(_, id)| id.int()) else { return };
        fetcher.identity = Some(FetcherIdentity { node, peers: Peers::of(request) });
        for (row, place) in request.partitions() {
            let (_, progress) = self.replicas.row(Replica { node, place });
            progress.request(request, row.int(Field::FetchOffset).map(Offset::new));
        }
        for place in request.places(Field::Topic, Field::Forgotten) {
            if let Some(progress) = self.replicas.find(&Replica { node, place }) {
                progress.leave_session(request.connection);
            }
        }
    }

    fn response(&mut self, response: &Observation<'_>, coverage: &Coverage) {
        let Some(fetcher) = self.fetchers.find(&response.connection) else { return };
        let Some(FetcherIdentity { node, .. }) = fetcher.identity else { return };
        let Some(answer) = response.answers else { return };

        // The leader names the offset from which the follower's log differs from its own (DivergingEpoch).
        for (row, field) in response.rows_with(Field::EpochEnd) {
            let Some(place) = row.place() else { continue };
            let Some(progress) = self.replicas.get(&Replica { node, place }) else { continue };
            let Some(truncated) = progress.offsets_from(Offset::new(field.int())) else { continue };
            let (_, divergence) = self.divergences.row(Replica { node, place });
            divergence.responses.add(response, Some(field));
            divergence.add_truncation(truncated, progress.high_watermark);
        }

        let mut has_backlog = false;
        for (row, place) in response.partitions() {
            let (_, progress) = self.replicas.row(Replica { node, place });
            has_backlog |= progress.response(response, row, coverage);
        }
        let latency = Duration::from_nanoseconds(answer.latency);
        let bytes = response.carried.iter().map(|carried| carried.all.bytes).sum();
        fetcher.add_response(response, latency, bytes);
        if has_backlog && !answer.timing.is_untimed && latency >= MIN_SLOW_FETCH {
            fetcher.add_slow_fetch(response, SlowFetch { latency, bytes });
        }
    }
}

impl Divergence {
    fn add_truncation(&mut self, truncated: Range<Offset>, high_watermark: Option<Offset>) {
        self.was_committed |= high_watermark > Some(truncated.start);
        if truncated.end - truncated.start > self.offsets.end - self.offsets.start {
            self.offsets = truncated;
        }
    }
}

/// The fetches of a follower on one connection.
#[derive(Debug, Default)]
pub(crate) struct ReplicaFetcher {
    /// Who fetches, once a request has said so.
    pub(crate) identity: Option<FetcherIdentity>,
    pub(crate) responses: Tally,
    /// The size of all batches that it got.
    pub(crate) bytes: u64,
    /// The responses that were a [`SlowFetch`].
    pub(crate) slow_responses: Tally,
    pub(crate) slowest: SlowFetch,
    /// The last response, unless another request has followed.
    silent_since: Option<Reference>,
    longest_ended_silence: Option<ReplicaSilence>,
}

/// The id of a follower, and the two ends of its connection to a leader.
#[derive(Debug, Clone, Copy)]
pub(crate) struct FetcherIdentity {
    pub node: i64,
    pub peers: Peers,
}

/// A fetch that took a second or more, and still left the follower below the high watermark. The slower one is greater.
#[derive(Debug, Clone, Copy, Default, PartialEq, Eq, PartialOrd, Ord)]
pub struct SlowFetch {
    pub latency: Duration,
    pub bytes: u64,
}

/// A time in which a follower sent no request.
#[derive(Debug, Clone, Copy)]
pub struct ReplicaSilence {
    /// The response after which it began.
    pub after: Reference,
    pub duration: Duration,
}

impl ReplicaFetcher {
    /// The longest time from a response to the next request, or else to the end of the connection, of the capture, or `end`.
    pub(crate) fn longest_silence(
        &self,
        connection: u64,
        connections: &Connections,
        coverage: &Coverage,
        end: Time,
    ) -> Option<ReplicaSilence> {
        let closed = connections.get(connection)?.first_close().map(|(mark, _)| mark.time);
        let lasting = self.silent_since.and_then(|after| {
            let watched = coverage.since(moment(connection, after), connections, Aspect::Messages)?;
            Some(ReplicaSilence { after, duration: watched.until(closed).until(end).duration() })
        });
        self.longest_ended_silence.into_iter().chain(lasting).max_by_key(|silence| silence.duration)
    }

    fn end_silence(&mut self, request: &Observation<'_>, coverage: &Coverage) {
        let Some(after) = self.silent_since.take() else { return };
        let Some(silence) = coverage.between(moment(request.connection, after), request, Aspect::Contents) else {
            return;
        };
        let duration = silence.duration();
        if self.longest_ended_silence.is_none_or(|longest| duration > longest.duration) {
            self.longest_ended_silence = Some(ReplicaSilence { after, duration });
        }
    }

    fn add_response(&mut self, response: &Observation<'_>, latency: Duration, bytes: u64) {
        self.responses.sample(response, None);
        self.responses.extend_to(response.time - latency);
        self.bytes += bytes;
        // The follower may still be waiting for the rest of an incomplete response.
        self.silent_since = if response.is_incomplete { None } else { Some(response.reference()) };
    }

    fn add_slow_fetch(&mut self, response: &Observation<'_>, fetch: SlowFetch) {
        self.slow_responses.add(response, None);
        self.slow_responses.extend_to(response.time - fetch.latency);
        self.slowest = self.slowest.max(fetch);
    }
}

fn moment(connection: u64, Reference { message, time, .. }: Reference) -> Moment {
    Moment { connection, message, time }
}

/// How far a follower has got in one partition.
#[derive(Debug, Default)]
pub struct ReplicaProgress {
    /// The number of the connection on which it fetches the partition.
    pub(crate) connection: u64,
    /// The end of the follower's log.
    pub(crate) log_end: Option<Offset>,
    high_watermark: Option<Offset>,
    last_message: Moment,
    starvation: Option<Box<Starvation>>,
    backlog: Option<Box<Backlog>>,
}

/// The time since a follower last got records, if it needs some.
#[derive(Debug)]
struct Starvation {
    /// The responses without records that show that the leader has some.
    responses: Tally,
    /// The end of its log or, if that isn't known, the high watermark before these responses.
    offset: Offset,
}

/// The time since a follower that gets records was last at the high watermark.
#[derive(Debug, Default)]
pub(crate) struct Backlog {
    /// The end of its log over time.
    pub track: Track,
    /// The responses that have a point in the track.
    pub responses: Tally,
}

impl ReplicaProgress {
    /// The number of offsets up to the high watermark. It is a lower bound if the end of its log isn't known.
    pub(crate) fn lag(&self) -> Option<u64> {
        let offset = self.log_end.or(self.starvation.as_ref().map(|starvation| starvation.offset))?;
        Some((self.high_watermark? - offset).max(0).unsigned_abs())
    }

    /// The responses since it last got records that show that it needs some.
    pub(crate) fn starved_responses(&self) -> Option<&Tally> {
        self.starvation.as_ref().map(|starvation| &starvation.responses)
    }

    pub(crate) fn backlog(&self) -> Option<&Backlog> {
        self.backlog.as_deref()
    }

    /// The rest of its log from an offset on, unless that is empty or unknown.
    fn offsets_from(&self, start: Offset) -> Option<Range<Offset>> {
        let end = self.log_end?;
        (start.is_valid() && start < end).then_some(start..end)
    }

    fn request(&mut self, request: &Observation<'_>, fetch_offset: Option<Offset>) {
        let has_moved = self.log_end.is_some() && self.log_end != fetch_offset;
        if has_moved || self.connection != request.connection {
            self.starvation = None;
        }
        self.connection = request.connection;
        self.log_end = fetch_offset;
        self.last_message = Moment::of(request);
    }

    /// Notes that the fetch session on a connection no longer has the partition.
    fn leave_session(&mut self, connection: u64) {
        if self.connection == connection {
            self.connection = NO_CONNECTION;
            self.starvation = None;
        }
    }

    /// Adds the row of the partition in a response. Returns whether the follower got records, but not all.
    fn response<'p>(&mut self, response: &Observation<'p>, row: Row<'_, 'p>, coverage: &Coverage) -> bool {
        if row.get(Field::Error).is_some() {
            // The partition may have another leader by now.
            if self.connection == response.connection {
                self.starvation = None;
            }
            return false;
        }
        if coverage.between(self.last_message, response, Aspect::Messages).is_none() {
            // It may have got records in the gap, and a fetch session doesn't repeat its offset.
            *self = Self::default();
        }
        let previous_watermark = self.high_watermark;
        self.high_watermark = row.int(Field::HighWatermark).map(Offset::new);
        self.connection = response.connection;
        self.last_message = Moment::of(response);

        if let Some(last_batch) = row.batches().last() {
            self.advance_to(Offset::new(last_batch.end()), response, row);
            return self.backlog.is_some();
        }
        // Without its offset, a watermark that keeps moving shows that others get records.
        if let Some(offset) = self.log_end.or(previous_watermark)
            && Some(offset) < self.high_watermark
            && !response.is_incomplete
        {
            let starvation =
                self.starvation.get_or_insert_with(|| Box::new(Starvation { responses: Tally::default(), offset }));
            starvation.responses.sample(response, row.get(Field::HighWatermark));
        }
        false
    }

    fn advance_to<'p>(&mut self, log_end: Offset, response: &Observation<'p>, row: Row<'_, 'p>) {
        self.log_end = Some(log_end);
        self.starvation = None;
        if self.log_end >= self.high_watermark {
            self.backlog = None;
            return;
        }
        let backlog = self.backlog.get_or_insert_default();
        if backlog.track.add(Point::new(response.time, log_end, self.high_watermark)) {
            backlog.responses.add(response, row.get(Field::HighWatermark));
        }
        backlog.responses.extend_to(response.time);
    }
}
