//! Failed attempts to connect, divided into series by the times at which their broker was reachable.

use std::net::{IpAddr, SocketAddr};

use foldhash::HashMap;
use kafkascope_base::duration::Duration;
use kafkascope_base::time::Time;
use kafkascope_protocol::protocol::{ApiKey, Side};
use kafkascope_traffic::stream::{Direction, Stall, Start, Transport};

use crate::model::{Connection, Models, Tally, with_transports};

/// TCP repeats an unanswered SYN after a second (RFC 6298). A peer that is silent for twice as long isn't just far away.
const SYN_TIMEOUT: Duration = Duration::from_seconds(2);
/// A generous limit for a client's backoff. A connection that ended longer before the first attempt has nothing to do with it.
const MAX_BACKOFF: Duration = Duration::from_seconds(120);
/// The default of `request.timeout.ms`, after which Java gives up on most requests to a broker that hangs. `JoinGroup`
/// and librdkafka wait longer.
const MAX_HANG: Duration = Duration::from_seconds(30);
/// A margin for a broker to close all of its connections.
const CLOSING_TIME: Duration = Duration::SECOND;

/// The failed attempts of one host between two successful connections to a broker.
#[derive(Debug)]
pub struct Attempts {
    pub host: IpAddr,
    pub broker: SocketAddr,
    pub connections: Tally,
    /// The number of SYN packets, including repeated ones.
    pub syns: u64,
    /// The attempts were answered with RST.
    pub is_refused: bool,
    /// How the broker went away, if it had been reachable before.
    pub loss: Option<BrokerLoss>,
    /// When the broker was reachable next.
    pub back: Option<Time>,
    /// The broker has answered on other connections in the meantime, so it is the path that fails.
    pub is_blocked: bool,
}

/// How a broker that had been reachable went away.
#[derive(Debug, Clone, Copy)]
pub struct BrokerLoss {
    /// When the broker ended its last connection, or else the time of the first failed attempt.
    pub time: Time,
    /// The broker's last response before that time, unless it had been idle.
    pub last_response: Option<Time>,
    /// The broker didn't close its connections, but stopped acknowledging data.
    pub fell_silent: bool,
    /// The broker left a Fetch unanswered.
    pub held_fetch: bool,
}

impl Attempts {
    /// Whether any host has connected to the broker before or after these attempts.
    pub fn was_ever_reachable(&self) -> bool {
        self.loss.is_some() || self.back.is_some()
    }

    /// Finds the series on all paths. The connections of each path are in the order in which they were opened.
    pub(super) fn find(models: &Models, paths: &[&[&Connection]]) -> Vec<Self> {
        let mut histories = HashMap::<SocketAddr, BrokerHistory>::default();
        for connection in paths.iter().copied().flatten() {
            histories.entry(connection.broker).or_default().add(connection);
        }
        histories.values_mut().for_each(BrokerHistory::sort);

        let mut all = Vec::new();
        for connections in paths {
            if let Some(history) = connections.first().and_then(|first| histories.get(&first.broker)) {
                all.extend(series_on_path(models, connections, history));
            }
        }
        all
    }

    fn starting_with(attempt: &Connection, series: Series, history: &BrokerHistory) -> Self {
        Self {
            host: attempt.client.ip(),
            broker: attempt.broker,
            connections: Tally::default(),
            syns: 0,
            is_refused: series.is_refused,
            loss: history.loss_before(attempt.opened()),
            back: history.reached_after(attempt.opened()),
            is_blocked: false,
        }
    }

    fn add(&mut self, attempt: &Connection, transport: &Transport, history: &BrokerHistory) {
        self.connections.add_packets(attempt.peers(), [transport.opened]);
        self.connections.extend_to(transport.last);
        self.syns += u64::from(transport.client.sent.syns.max(1));
        self.is_blocked =
            !self.is_refused && self.connections.first().is_some_and(|first| history.was_alive(first, transport.last));
    }
}

/// Consecutive attempts belong together if they fail in the same way, and no connection succeeds between them.
#[derive(Clone, Copy, PartialEq, Eq)]
struct Series {
    is_refused: bool,
    earlier_successes: usize,
}

fn series_on_path(models: &Models, connections: &[&Connection], history: &BrokerHistory) -> Vec<Attempts> {
    let established = connections.iter().filter(|connection| !connection.has_failed());
    let reached_by_host: Vec<Time> = established.map(|connection| connection.opened()).collect();
    let mut all = Vec::new();
    let mut current = None;
    for (attempt, transport) in with_transports(connections) {
        if !has_certainly_failed(models, attempt, transport) {
            continue;
        }
        let is_refused = transport.start == Start::Refused;
        // A firewall may drop the SYNs of one host while other hosts connect.
        let successes = if is_refused { &history.reached } else { &reached_by_host };
        let series =
            Series { is_refused, earlier_successes: successes.partition_point(|time| *time <= attempt.opened()) };
        if current != Some(series) {
            current = Some(series);
            all.push(Attempts::starting_with(attempt, series, history));
        }
        if let Some(attempts) = all.last_mut() {
            attempts.add(attempt, transport, history);
        }
    }
    all
}

/// An attempt without any answer only counts if the capture would have had the answer.
fn has_certainly_failed(models: &Models, attempt: &Connection, transport: &Transport) -> bool {
    if !transport.has_failed() {
        return false;
    }
    if transport.start == Start::Refused
        || models.connections.network.icmp_error(attempt.client, attempt.broker).is_some()
    {
        return true;
    }
    let wait = (attempt.opened(), attempt.opened() + SYN_TIMEOUT);
    models.coverage.sent_by(Side::Response, attempt, wait).is_some_and(|watched| watched.duration() >= SYN_TIMEOUT)
}

/// What the established connections of all hosts show about one broker. Each list is sorted by time.
#[derive(Default)]
struct BrokerHistory {
    /// When each connection was opened.
    reached: Vec<Time>,
    /// The last response on each connection.
    last_responses: Vec<Time>,
    ends: Vec<End>,
    /// The times of the ends that left a Fetch unanswered.
    held_fetches: Vec<Time>,
    lifetimes: Vec<Lifetime>,
}

/// The broker closed a connection, or stopped acknowledging data on it.
#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord)]
struct End {
    time: Time,
    fell_silent: bool,
}

#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord)]
struct Lifetime {
    opened: Time,
    /// Until when this connection has worked. Sorting extends it to the latest such time of all older connections.
    until: Time,
}

impl End {
    fn of(transport: &Transport) -> Option<Self> {
        let silent_since = transport.client.sent.last_stall.filter(Stall::is_proven).map(|stall| stall.start.time);
        let closed = transport.closed_by(Direction::Backward);
        let time = closed.into_iter().chain(silent_since).min()?;
        Some(Self { time, fell_silent: closed.is_none_or(|closed| closed - time >= SYN_TIMEOUT) })
    }
}

impl BrokerHistory {
    fn add(&mut self, connection: &Connection) {
        if connection.has_failed() {
            return;
        }
        self.reached.push(connection.opened());
        self.last_responses.extend(connection.answered);
        let Some(transport) = &connection.transport else { return };
        let end = End::of(transport);
        self.lifetimes
            .push(Lifetime { opened: transport.opened.time, until: end.map_or(transport.last, |end| end.time) });
        let Some(end) = end else { return };
        self.ends.push(end);
        if connection.first_lost_request().is_some_and(|lost| lost.request.key == Some(ApiKey::FETCH)) {
            self.held_fetches.push(end.time);
        }
    }

    fn sort(&mut self) {
        self.reached.sort_unstable();
        self.last_responses.sort_unstable();
        self.ends.sort_unstable();
        self.held_fetches.sort_unstable();
        self.lifetimes.sort_unstable();
        let Some(mut latest) = self.lifetimes.first().map(|oldest| oldest.until) else { return };
        for lifetime in &mut self.lifetimes {
            latest = latest.max(lifetime.until);
            lifetime.until = latest;
        }
    }

    fn reached_after(&self, time: Time) -> Option<Time> {
        self.reached.get(self.reached.partition_point(|reached| *reached <= time)).copied()
    }

    /// How the broker went away before an attempt failed; `None` if it hadn't been reached yet.
    fn loss_before(&self, attempt: Time) -> Option<BrokerLoss> {
        let last_reached = last_where(&self.reached, |reached| *reached <= attempt)?;
        let End { time, fell_silent } = match last_where(&self.ends, |end| end.time <= attempt) {
            Some(end) if end.time >= last_reached && attempt - end.time <= MAX_BACKOFF => end,
            _ => End { time: attempt, fell_silent: false },
        };
        let last_response = last_where(&self.last_responses, |response| *response <= time);
        let last_held_fetch = last_where(&self.held_fetches, |held| *held <= time);
        Some(BrokerLoss {
            time,
            last_response: last_response.filter(|response| time - *response <= MAX_HANG),
            fell_silent,
            held_fetch: last_held_fetch.is_some_and(|held| time - held <= CLOSING_TIME),
        })
    }

    /// Whether a connection that was opened before `end` still worked after an attempt from `start` had timed out.
    fn was_alive(&self, start: Time, end: Time) -> bool {
        last_where(&self.lifetimes, |lifetime| lifetime.opened < end)
            .is_some_and(|lifetime| lifetime.until - start >= SYN_TIMEOUT)
    }
}

/// The last item of a sorted list that is early enough.
fn last_where<T: Copy>(sorted: &[T], is_early_enough: impl FnMut(&T) -> bool) -> Option<T> {
    sorted.get(sorted.partition_point(is_early_enough).checked_sub(1)?).copied()
}
