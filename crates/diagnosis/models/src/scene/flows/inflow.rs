//! By how much the log of a partition grew.
//!
//! There are two lower bounds: the records that producers in the capture have sent, and the difference between the first and
//! the last known end of the log. The larger one counts.

use std::iter;
use std::net::SocketAddr;
use std::ops::Range;

use kafkascope_base::duration::Duration;
use kafkascope_base::time::Time;

use super::periods::{Period, hull, per_second};
use crate::model::{Concern, EDGE, Fate, Models, Offset, Partition, SessionReading, Tenure, Watched, length};
use crate::observation::{Place, Shape};
use crate::scene::{Account, Count, Offsets, Reader, Written};

/// A rate needs the log to be watched for this long, or for half of a shorter capture.
const MIN_SPAN: Duration = Duration::from_seconds(2);

/// What is written to a partition.
#[derive(Debug)]
pub struct Inflow<'a> {
    pub place: Place,
    pub account: &'a Account<'a>,
    pub partition: Option<&'a Partition>,
    /// `None` if no message shows whether the log grew.
    pub written: Option<Growth>,
    /// The proof that `written` is all of its growth in the time of the capture.
    whole: Option<Watched>,
    /// The proof that the capture would show if the log had grown until its last moments.
    pub(super) final_end: Option<Watched>,
    /// The combined shape of the batches that clients have sent and fetched.
    pub shape: Shape,
}

/// The offsets that were added to one or more logs.
#[derive(Debug, Clone, Copy)]
pub struct Growth {
    pub offsets: u64,
    /// The rate without transaction markers. `None` if the capture doesn't show which offsets are markers.
    pub records_per_second: Option<f64>,
}

/// The periods in which writes can be seen.
#[derive(Debug, Clone, Copy)]
pub(super) struct Periods {
    pub capture: Period,
    /// The time from the first response to a follower to the last one.
    pub replication: Option<Period>,
}

impl Growth {
    pub(super) fn plus(self, other: Self) -> Self {
        let rates = self.records_per_second.zip(other.records_per_second);
        Self {
            offsets: self.offsets.saturating_add(other.offsets),
            records_per_second: rates.map(|(one, other)| one + other),
        }
    }
}

impl<'a> Inflow<'a> {
    pub(super) fn new(models: &'a Models, place: Place, account: &'a Account<'a>, periods: Periods) -> Self {
        let partition = models.partitions.get(place);
        let mut inflow =
            Self { place, account, partition, written: None, whole: None, final_end: None, shape: shape(account) };
        let sent = inflow.sent_records();
        let added = inflow.added_offsets();
        let advance = added.as_ref().map(length);
        // Producers and followers show each write.
        let watched = if sent.is_some() || inflow.is_replicated() {
            Some(periods.capture)
        } else {
            inflow.watched_by_consumers(models, periods.capture)
        };
        let (capture_start, capture_end) = periods.capture;
        if let Some(offsets) = sent.max(advance)
            && let Some((start, end)) = watched
            && end - start >= MIN_SPAN.min((capture_end - capture_start) / 2)
        {
            let records = sent.max(added.and_then(|added| inflow.records_among(added)));
            let records_per_second = records.map(|records| per_second(records, end - start));
            inflow.written = Some(Growth { offsets, records_per_second });
        }
        // No producer sends the markers of its transactions.
        let has_markers = partition.is_some_and(Partition::is_transactional);
        let is_all_sent = sent.is_some() && sent >= advance && !has_markers && inflow.has_all_requests(models);
        let all_writes = if is_all_sent { inflow.watched_writes(models, (Time::MIN, Time::MAX)) } else { None };
        (inflow.final_end, inflow.whole) = match all_writes {
            Some(watched) => (Some(watched), Some(watched)),
            None => inflow.watched_ends(models, periods),
        };
        inflow
    }

    /// The proofs that the last known end of the log is that at the end of the capture, and that the first one is that at
    /// its start, too.
    fn watched_ends(&self, models: &Models, periods: Periods) -> (Option<Watched>, Option<Watched>) {
        let (capture_start, capture_end) = periods.capture;
        let (Some((from, until)), Some((first_seen, last_seen))) =
            (self.period_of_known_end(models, periods), self.period_of_ends())
        else {
            return (None, None);
        };
        let last = if capture_end - until <= EDGE {
            self.watched_log(models, (last_seen, Time::MAX))
        } else if self.account.writers.is_empty() {
            None
        } else {
            // Its leader may be captured with all producers.
            models.partitions.final_end(self.place)
        };
        let has_first = self.was_empty()
            || from - capture_start <= EDGE && self.watched_log(models, (Time::MIN, first_seen)).is_some();

        let before = if self.was_empty() { Duration::ZERO } else { from - capture_start };
        let is_awaited = sessions(self.account).any(|session| session.reading.backlog() == Some(0));
        let after = if is_awaited { Duration::ZERO } else { capture_end - until };
        let is_whole = has_first && !self.is_likely_to_grow_unseen(before + after, until - from);
        (last, if is_whole { last } else { None })
    }

    /// Whether a log whose writes aren't captured gains an offset in the `unseen` time, at its pace in the `seen` time.
    fn is_likely_to_grow_unseen(&self, unseen: Duration, seen: Duration) -> bool {
        let shows_writes = self.is_replicated() || self.partition.is_some_and(|partition| partition.carried.produced);
        let added = self.added_offsets().map_or(0, |offsets| length(&offsets));
        let expected = i128::from(added) * i128::from(unseen.nanoseconds());
        !shows_writes && expected > 0 && expected >= i128::from(seen.nanoseconds())
    }

    fn watched_writes(&self, models: &Models, period: Period) -> Option<Watched> {
        // If no broker has served it, one may have reported its end or refused its records.
        let writers = self.account.writers.iter().map(|written| written.stream.last_connection);
        let mut connections = iter::once(self.partition?.reported.connection).chain(writers);
        let broker =
            self.broker().or_else(|| connections.find_map(|number| Some(models.connections.get(number)?.broker)));
        models.watched(Concern::Writes(broker?), period)
    }

    /// The proof that the capture has lost no message in a period that would have shown the log to grow.
    fn watched_log(&self, models: &Models, period: Period) -> Option<Watched> {
        let consumers = sessions(self.account).map(|session| session.connection);
        let mut connections = consumers.chain(self.partition?.follower_connection);
        let has_fetches = connections.all(|connection| models.watched(Concern::Fetches(connection), period).is_some());
        if has_fetches { self.watched_writes(models, period) } else { None }
    }

    /// The number of the partition in its topic.
    pub fn number(&self) -> i64 {
        let (_, number) = self.place;
        number
    }

    /// The offsets that were added to its log.
    pub fn total(&self) -> Option<Count<Offsets>> {
        Count::new(self.written?.offsets, self.whole)
    }

    /// The broker that last served it.
    pub fn broker(&self) -> Option<SocketAddr> {
        self.partition?.broker
    }

    fn is_replicated(&self) -> bool {
        self.partition.is_some_and(|partition| partition.carried.replicated)
    }

    /// The records that producers in the capture have added to the log. `None` without producers, or if it isn't known whether any
    /// record arrived.
    fn sent_records(&self) -> Option<u64> {
        let fates = || self.account.writers.iter().map(|written| &written.stream.fates);
        let sent = self.account.writers.iter().map(Written::gained_offsets).reduce(u64::saturating_add)?;
        if sent == 0 && fates().any(|fates| fates.get(Fate::Unknown) > 0) {
            return None;
        }
        Some(sent)
    }

    /// The offsets over which the end of the log was seen to move.
    fn added_offsets(&self) -> Option<Range<Offset>> {
        let ends = &self.partition?.ends;
        // The first known end may already include records that a waiting consumer has just got.
        let fresh = sessions(self.account).filter_map(|session| session.reading.fresh_from);
        let start = fresh.chain(self.partition?.first_acknowledged).fold(ends.first()?.offset, Offset::min);
        Some(start..ends.last()?.offset)
    }

    /// How many of these offsets are no transaction markers. `None` if the capture lacks many of their batches.
    fn records_among(&self, offsets: Range<Offset>) -> Option<u64> {
        /// The last batches may not have been fetched yet.
        const MAX_UNSEEN_ONE_IN: u64 = 20;

        let partition = self.partition?;
        let all = length(&offsets);
        if !partition.is_transactional() {
            return Some(all);
        }
        let seen = partition.served.count(offsets.clone());
        if partition.markers.has_forgotten() || all.saturating_sub(seen) > all / MAX_UNSEEN_ONE_IN {
            return None;
        }
        Some(seen.saturating_sub(partition.markers.count(offsets)))
    }

    /// The time from the first known end of the log to the last one.
    fn period_of_ends(&self) -> Option<Period> {
        let ends = &self.partition?.ends;
        Some((ends.first()?.time, ends.last()?.time))
    }

    /// A consumer that waits at the end shows each write while it is connected. One with a backlog only looks now and then.
    fn watched_by_consumers(&self, models: &Models, (start, end): Period) -> Option<Period> {
        let waiting = sessions(self.account).filter(|session| session.reading.backlog() == Some(0));
        let connected = waiting.filter_map(|session| {
            let connection = models.connections.get(session.connection)?;
            Some((connection.opened().max(start), connection.closed.map_or(end, |(time, _)| time)))
        });
        connected.chain(self.period_of_ends()).reduce(hull)
    }

    /// Whether the capture is one at its leader, and has everything that its producers sent. At a producer's host, others may
    /// have written to it at any time.
    fn has_all_requests(&self, models: &Models) -> bool {
        let coverage = &models.coverage;
        let mut producers = self.account.writers.iter().map(|written| written.instance);
        self.partition.is_some_and(|partition| !partition.has_moved())
            && producers.all(|producer| coverage.is_partly_seen(producer.host) && coverage.has_contents(producer))
    }

    /// Whether its log had no offsets at first, so that its end is known for all earlier times.
    fn was_empty(&self) -> bool {
        self.partition.and_then(|partition| partition.ends.first()).is_some_and(|first| first.offset == Offset::ZERO)
    }

    /// From when until when the capture shows where its log ends.
    fn period_of_known_end(&self, models: &Models, periods: Periods) -> Option<Period> {
        let partition = self.partition?;
        let mut known = self.period_of_ends()?;
        let (capture_start, _) = periods.capture;
        // A fetch that waits would have been answered if anything had been written, but only by the leader.
        if !partition.has_moved() {
            for reader in &self.account.readers {
                let sessions = reader.fetches.sessions.iter();
                known = sessions
                    .filter_map(|session| waiting_period(models, (reader, session), partition, capture_start))
                    .fold(known, hull);
            }
            if self.is_replicated()
                && let Some(replication) = periods.replication
            {
                known = hull(known, replication);
            }
        }
        Some(known)
    }
}

fn sessions<'a>(account: &'a Account<'a>) -> impl Iterator<Item = &'a SessionReading<'a>> {
    account.readers.iter().flat_map(|reader| &reader.fetches.sessions)
}

fn shape(account: &Account<'_>) -> Shape {
    let sent = account.writers.iter().map(|written| written.stream.shape);
    let fetched = sessions(account).map(|session| session.reading.landmarks.seen);
    sent.chain(fetched).fold(Shape::default(), Shape::and)
}

/// The time in which a session asked for more, if it has reached the end of the log.
fn waiting_period(
    models: &Models,
    (reader, session): (&Reader<'_>, &SessionReading<'_>),
    partition: &Partition,
    capture_start: Time,
) -> Option<Period> {
    if session.reading.backlog() != Some(0) || session.has_gap {
        return None;
    }
    // A fetch session from before the capture only names a partition once that has changed. Its earlier end is only known
    // if the consumer then gets all that is new.
    let is_assigned = reader.tenure.is_some_and(Tenure::is_assigned);
    let began_in_capture = is_assigned || models.connections.get(session.connection)?.has_start();
    if !began_in_capture && session.reading.fresh_from.is_some() {
        return Some((capture_start, session.polled));
    }
    let (start, first_end) = (session.reading.start?, partition.ends.first()?);
    // What its first response brings may have been written before its request, or while that waited.
    let has_unplaced_offsets = start.offset < first_end.offset && session.reading.fresh_from.is_none();
    Some((if has_unplaced_offsets { first_end.time } else { start.message.time }, session.polled))
}
