//! Detects TLS connections and replaces their streams with plaintext.

mod searching;

use std::collections::{BTreeMap, BTreeSet, VecDeque};

use foldhash::{HashMap, HashMapExt};
use kafkascope_base::time::Time;

use super::connection::{TlsConnection, first_data};
use super::context::{Context, Counters};
use super::event::Event;
use super::keylog::KeyLog;
use super::keys::Budget;
use super::matching::Matching;
use super::outline::Alert;
use super::recognition::{self, starts_connection, starts_frame};
use crate::capture::Spool;
use crate::decisions::{DecisionLog, Place};
use crate::stream::{Connection, ConnectionId, Direction, End, Gap, Origin, StreamSink, TlsTrace};

/// Maximum memory for data that waits for secrets.
const MAX_QUEUED: usize = 64 << 20;
/// That leaves a connection some records to try new secrets on.
const MIN_QUEUE: usize = 128 << 10;

/// Decrypts TLS connections for a sink, and passes all others through.
pub(crate) struct TlsDecryptor<S: ?Sized> {
    /// TLS connections, and those without data so far.
    connections: HashMap<ConnectionId, State>,
    /// Undecided connections with data, by its earliest time.
    held: BTreeSet<(Time, ConnectionId)>,
    /// Discarded bytes of undecided connections, which the sink doesn't know yet.
    discarded: HashMap<ConnectionId, u64>,
    /// Closed connections without secrets, oldest first.
    closed: VecDeque<(Box<TlsConnection>, End)>,
    /// The last event showed that its connection can't be decrypted.
    has_refused: bool,
    matching: Matching,
    /// The time of the latest packet.
    now: Time,
    context: Context<S>,
}

enum State {
    /// Events of a connection whose first bytes are missing.
    Undecided(Connection, Vec<(Direction, Event)>),
    Tls(Box<TlsConnection>),
}

impl<S: StreamSink + ?Sized> TlsDecryptor<S> {
    /// Creates a decryptor without secrets.
    pub(crate) fn new(sink: S) -> Self
    where
        S: Sized,
    {
        let context = Context {
            sink,
            keys: KeyLog::default(),
            counters: Counters::default(),
            spool: None,
            budget: Budget::default(),
            queued: 0,
            alerts: None,
            traces: None,
            log: DecisionLog::Off,
        };
        Self {
            context,
            connections: HashMap::new(),
            held: BTreeSet::new(),
            discarded: HashMap::new(),
            closed: VecDeque::new(),
            has_refused: false,
            matching: Matching::default(),
            now: Time::default(),
        }
    }

    /// Stores plaintext, so that it can be read again. `source` becomes the source of its
    /// [`Location`](crate::capture::Location).
    pub(crate) fn keep(&mut self, spool: Spool, source: u16) {
        self.context.spool = Some((spool, source));
    }

    pub(crate) fn use_log(&mut self, log: DecisionLog) {
        self.context.log = log;
    }

    /// Replaces the key log.
    pub(crate) fn use_keys(&mut self, keys: KeyLog) {
        self.context.keys = keys;
    }

    /// Adds lines of a key log.
    pub(crate) fn learn(&mut self, secrets: &[u8]) {
        self.context.keys.add(secrets);
    }

    /// Announces that the capture may contain secrets, so that connections wait for them.
    pub(crate) fn expect_keys(&mut self) {
        self.context.keys.expect();
    }

    /// Searches the key log on another thread. Messages may then come later than those of other connections.
    pub(crate) fn never_wait(&mut self) {
        self.matching.is_live = true;
    }

    /// Whether data waits for a decision or a search.
    pub(crate) fn is_holding(&self) -> bool {
        !self.held.is_empty() || self.matching.has_waiting() || self.matching.is_running()
    }

    /// Decides what can be decided without further packets.
    pub(crate) fn release(&mut self) {
        for (_, id) in self.held.clone() {
            if let Some(State::Undecided(connection, events)) = self.connections.get(&id)
                && recognition::has_plaintext(events)
            {
                self.settle(&connection.clone(), false);
            }
        }
        self.search_while_idle();
    }

    /// Decrypts closed connections whose secrets came late. Call this at the end of the capture.
    pub(crate) fn finish(&mut self) {
        self.context.keys.check_files(true);
        self.search_at_end();
        for (connection, end) in std::mem::take(&mut self.closed) {
            connection.close(&mut self.context, Some(end));
        }
    }

    /// The fatal alerts that were decrypted. They are kept from the first call on.
    pub(crate) fn alerts(&mut self) -> &mut BTreeMap<ConnectionId, Alert> {
        self.context.alerts.get_or_insert_default()
    }

    /// News about connections and records. They are kept from the first call on.
    pub(crate) fn traces(&mut self) -> &mut Vec<(ConnectionId, TlsTrace)> {
        self.context.traces.get_or_insert_default()
    }

    /// Returns the sink.
    pub(crate) fn sink_mut(&mut self) -> &mut S {
        &mut self.context.sink
    }

    /// Returns the sink.
    pub(crate) fn sink(&self) -> &S {
        &self.context.sink
    }

    /// The earliest time, from `floor` on, of data that waits until it is clear whether its connection uses TLS.
    #[inline]
    pub(crate) fn held_since(&self, floor: Option<Time>) -> Option<Time> {
        let from = (floor.unwrap_or(Time::from_nanoseconds(i64::MIN)), ConnectionId(0));
        let holds = [&self.held, self.matching.holds()].into_iter().filter(|held| !held.is_empty());
        holds.filter_map(|held| held.range(from..).next()).map(|(time, _)| *time).min()
    }

    /// Returns the number of TLS connections by outcome.
    pub(crate) fn counters(&self) -> Counters {
        let Context { keys, counters, .. } = &self.context;
        Counters { invalid_lines: keys.invalid_lines(), dropped_secrets: keys.dropped(), ..counters.clone() }
    }

    /// Whether no data is kept.
    #[cfg(test)]
    pub(super) fn is_empty(&self) -> bool {
        self.connections.is_empty() && self.closed.is_empty() && self.context.queued == 0
    }

    #[cfg(test)]
    pub(super) fn searcher(&mut self) -> &mut super::search::Searcher {
        self.matching.searcher()
    }

    /// Number of bytes decrypted without success.
    #[cfg(test)]
    pub(super) fn wasted_work(&self) -> u64 {
        self.context.budget.spent
    }

    /// Adds an event to an undecided connection.
    #[cold]
    fn decide(&mut self, connection: &Connection, direction: Direction, event: Event) {
        let Some(State::Undecided(known, events)) = self.connections.get_mut(&connection.id) else { return };
        // A proxy may have named its client.
        *known = *connection;
        events.push((direction, event));
        self.held.extend(first_data(events).map(|time| (time, connection.id)));
        if let Some(is_tls) = recognition::is_tls(events, connection.handshake) {
            self.settle(connection, is_tls);
        }
    }

    /// Processes the events of an undecided connection.
    fn settle(&mut self, connection: &Connection, is_tls: bool) {
        let Some(State::Undecided(_, events)) = self.connections.remove(&connection.id) else { return };
        if let Some(time) = first_data(&events) {
            self.held.remove(&(time, connection.id));
        }
        if is_tls {
            self.log_recognition(connection, &events);
            self.context.trace(connection.id, TlsTrace::Recognized);
            self.connections.insert(connection.id, State::Tls(Box::new(TlsConnection::new(*connection))));
        } else {
            self.context.sink.open(connection);
        }
        if let Some(bytes) = self.discarded.remove(&connection.id) {
            self.discard(connection.id, bytes);
        }
        for (direction, event) in events {
            match event {
                Event::Data(origin, bytes) => self.data(connection, direction, &bytes, origin),
                Event::Gap(gap) => self.gap(connection, direction, gap),
            }
            if self.has_refused {
                break;
            }
        }
    }

    /// The last event is the one that has shown TLS.
    fn log_recognition(&self, connection: &Connection, events: &[(Direction, Event)]) {
        let Some((_, Event::Data(origin, bytes))) = events.last() else { return };
        let reason = if connection.handshake && origin.offset == 0 {
            "its first bytes are the header of a TLS record"
        } else if recognition::starts_record(bytes) {
            "a segment starts with the header of a TLS record"
        } else {
            "its bytes contain a whole TLS record"
        };
        self.context.log.write_at(Place::of(connection, Some(origin.packet)), format_args!("TLS, because {reason}"));
    }

    /// Enforces the limits, drops a connection that can't be decrypted, and notes one that needs a search.
    fn check(&mut self, id: ConnectionId, now: Time) {
        while self.context.queued > MAX_QUEUED
            && let Some((connection, end)) = self.closed.pop_front()
        {
            self.matching.remove(connection.id());
            connection.close(&mut self.context, Some(end));
        }
        let Some(State::Tls(tls)) = self.connections.get_mut(&id) else { return };
        // Connections that may never be found leave room for those whose secrets are about to be logged.
        let is_missed = tls.needs_search() && !self.matching.is_waiting(id);
        let (own, all) = (tls.queued, self.context.queued);
        if own > 0 && all > MAX_QUEUED || is_missed && own > MIN_QUEUE && all > MAX_QUEUED / 2 {
            tls.make_room(&mut self.context);
        }
        if let Some(since) = tls.needs_search().then(|| tls.queued_since()).flatten() {
            self.matching.add(id, since, now);
        } else if tls.has_failed()
            && let Some(State::Tls(tls)) = self.connections.remove(&id)
        {
            self.matching.remove(id);
            tls.close(&mut self.context, None);
            self.has_refused = true;
        }
    }
}

impl<S: StreamSink + ?Sized> StreamSink for TlsDecryptor<S> {
    fn open(&mut self, connection: &Connection) {
        self.connections.insert(connection.id, State::Undecided(*connection, Vec::new()));
    }

    fn data(&mut self, connection: &Connection, direction: Direction, bytes: &[u8], origin: Origin) {
        if self.matching.is_crowded(bytes.len()) {
            self.search(false);
        }
        let state = if self.connections.is_empty() { None } else { self.connections.get_mut(&connection.id) };
        let is_first = connection.handshake && origin.offset == 0;
        let is_plain = || if is_first { !starts_connection(bytes) } else { starts_frame(bytes) };
        match state {
            None => self.context.sink.data(connection, direction, bytes, origin),
            Some(State::Undecided(_, events)) if events.is_empty() && is_plain() => {
                self.settle(connection, false);
                self.context.sink.data(connection, direction, bytes, origin);
            }
            Some(State::Undecided(..)) => self.decide(connection, direction, Event::Data(origin, bytes.to_vec())),
            Some(State::Tls(tls)) => {
                tls.data(&mut self.context, direction, bytes, origin);
                self.check(connection.id, origin.time);
            }
        }
    }

    fn gap(&mut self, connection: &Connection, direction: Direction, gap: Gap) {
        match self.connections.get_mut(&connection.id) {
            None => self.context.sink.gap(connection, direction, gap),
            Some(State::Undecided(..)) => self.decide(connection, direction, Event::Gap(gap)),
            Some(State::Tls(tls)) => {
                tls.gap(&mut self.context, direction, gap);
                self.check(connection.id, gap.time);
            }
        }
    }

    fn discard(&mut self, connection: ConnectionId, bytes: u64) {
        match self.connections.get_mut(&connection) {
            None => self.context.sink.discard(connection, bytes),
            Some(State::Undecided(..)) => *self.discarded.entry(connection).or_default() += bytes,
            Some(State::Tls(tls)) => tls.discard(&mut self.context, bytes),
        }
    }

    fn close(&mut self, connection: &Connection, end: End) {
        if let Some(State::Undecided(..)) = self.connections.get(&connection.id) {
            self.settle(connection, false);
        }
        if self.matching.is_waiting(connection.id) && !self.matching.is_live {
            self.search(false);
        }
        match self.connections.remove(&connection.id) {
            None | Some(State::Undecided(..)) => self.context.sink.close(connection, end),
            Some(State::Tls(mut tls)) => {
                self.context.keys.check_files(true);
                tls.start_decryption(&mut self.context, false);
                if tls.needs_secrets() && self.context.keys.has_sources() {
                    // Its search may have seen too few records to tell the version.
                    if tls.needs_search() {
                        tls.specimens();
                    }
                    tls.wait(&mut self.context);
                    self.closed.push_back((tls, end));
                } else {
                    self.matching.remove(connection.id);
                    tls.close(&mut self.context, Some(end));
                }
            }
        }
    }

    fn close_undecrypted(&mut self, connection: &Connection, end: End) {
        self.context.sink.close_undecrypted(connection, end);
    }

    fn unreachable(&mut self, connection: &Connection, is_refused: bool) {
        self.context.sink.unreachable(connection, is_refused);
    }

    fn refuses(&mut self) -> bool {
        std::mem::take(&mut self.has_refused)
    }
}
