//! Pairs the legs of TCP proxies: the *front* from the client to the proxy, and the *back* from there to the broker.
//!
//! Equal requests prove nothing: instances of an application send them, and so does a client that retries. The evidence is
//! a *round*: the back repeats a request that the front still waits for, is answered first, and the front then gets the
//! same response. `evidence` says how many rounds in a row it takes. A retry never has two, because its client has given
//! up the first connection. Messages are held back meanwhile, so that a back is marked from its start.
//!
//! Only the first exchanges of a connection are compared. Without a proxy, each later message costs one lookup.
//!
//! The legs aren't recognized if the proxy changes requests or correlation ids, if clock skew puts a forwarded request
//! before its original, or if the captures of the two legs begin more than six exchanges apart. In live captures and
//! after lost packets, the first few exchanges may count twice. The time in the proxy is unknown while identical
//! requests are in flight.

mod evidence;
#[cfg(test)]
mod tests;

use std::collections::BTreeMap;
use std::net::SocketAddr;

use foldhash::HashMap;
use kafkascope_base::time::Time;
use kafkascope_protocol::dissect::Marks;
use kafkascope_protocol::protocol::{ApiKey, Side};

use self::evidence::{Digest, Ends, Head, Relation, Rounds, Routes, Weight};
use super::context::leading_int;
use super::message::{Envelope, Message};
use crate::decisions::{DecisionLog, Place};
use crate::stream::ConnectionId;

/// How long messages wait for proof: three heartbeats.
const MAX_HOLD: i64 = 10 * Time::SECOND;
/// Requests this soon after the first message may have been inside a proxy when the capture began.
const EDGE: i64 = 50 * Time::MILLISECOND;
/// A connection is compared for this many requests, or 7 responses, after its start or its last round.
const ATTENTION: u16 = 1024;
const RESPONSE_COST: u16 = 150;
/// Requests that are remembered: in all, and with the same first bytes.
const MAX_REQUESTS: usize = 1 << 15;
const MAX_ALIKE: usize = 64;
/// Possible fronts of a connection, and possible copies of a request.
const MAX_CANDIDATES: usize = 16;
/// Requests in a row that a back may have without its front, whose packets may be missing.
const MAX_MISSES: u8 = 8;

/// Gets messages in the order of time. Their numbers only have to be unique.
#[derive(Debug, Default)]
pub(super) struct Legs {
    connections: HashMap<ConnectionId, Leg>,
    /// Those without a response, by number.
    requests: BTreeMap<u64, Request>,
    alike: HashMap<Head, Vec<u64>>,
    routes: Routes,
    /// Time of the first message.
    start: Option<Time>,
    /// Number of messages that were marked.
    pub(super) forwarded: u64,
    pub(super) log: DecisionLog,
}

#[derive(Debug)]
struct Leg {
    ends: Ends,
    /// What is left of [`ATTENTION`]; `None` once it is known to be a leg.
    attention: Option<u16>,
    /// If it is a back: its front, and the address of the proxy.
    front: Option<(ConnectionId, SocketAddr)>,
    misses: u8,
    candidates: Vec<Candidate>,
    /// Something has contradicted a candidate, or it has sent a request of its own.
    is_doubted: bool,
    /// So far, it only has exchanges that may have begun before the capture.
    awaits_request: bool,
    is_closed: bool,
    deadline: Option<Time>,
    /// Whether its requests are marked, and from which one on. Responses are marked like their requests.
    marked: (bool, u64),
    /// The last packet of the last message that was compared.
    last_packet: Option<u64>,
}

/// A connection that may be the front of another one.
#[derive(Debug, Clone, Copy)]
struct Candidate {
    connection: ConnectionId,
    ends: Ends,
    rounds: Rounds,
}

#[derive(Debug)]
struct Request {
    connection: ConnectionId,
    ends: Ends,
    time: Time,
    digest: Digest,
    /// The requests that it may be a copy of.
    originals: Vec<u64>,
    repeats: Vec<Repeat>,
}

/// A later, equal request on another connection.
#[derive(Debug)]
struct Repeat {
    connection: ConnectionId,
    /// Another client of the same proxy was waiting with an equal request.
    is_ambiguous: bool,
    /// With its latency.
    response: Option<(Digest, i64)>,
}

/// What was found out about a message, for [`Legs::mark`].
#[derive(Debug, Default)]
pub(super) struct Examined {
    is_forwarded: bool,
    /// The connections that may have forwarded the exchange, and by how much their latency was lower.
    backs: Vec<(ConnectionId, i64)>,
}

/// How long messages can wait for proof.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(super) enum Urgency {
    None,
    /// The next packet may take long. Only wait if proof is likely and near.
    Stalled,
    Now,
}

impl Legs {
    /// Learns from the next message. Returns `None` if its connection is no longer compared.
    #[inline]
    pub(super) fn examine(&mut self, message: &Message<'_, '_>) -> Option<Examined> {
        if self.connections.get(&message.connection).is_some_and(|leg| leg.attention == Some(0)) {
            return None;
        }
        self.compare(message)
    }

    #[inline(never)]
    fn compare(&mut self, message: &Message<'_, '_>) -> Option<Examined> {
        let is_at_edge = (0..EDGE).contains(&message.time.since(*self.start.get_or_insert(message.time)));
        let leg = self.connections.entry(message.connection).or_insert_with(|| Leg::new(message, is_at_edge));
        leg.last_packet = message.packets.last().copied();
        let is_request = message.side() == Side::Request;
        leg.awaits_request &= !is_request || is_at_edge;
        if let Some(left) = leg.attention.as_mut().filter(|_| !message.answers_earlier_request()) {
            *left = left.saturating_sub(if is_request { 1 } else { RESPONSE_COST });
            leg.awaits_request &= *left > 0;
        }
        let mut backs = Vec::new();
        if is_request {
            self.request(message);
        } else if let Some(request) = message.request.and_then(|answered| self.take(answered.request)) {
            backs = self.response(message, &request);
        }
        let leg = self.connections.get_mut(&message.connection)?;
        if leg.awaits_request || !leg.candidates.is_empty() {
            leg.deadline.get_or_insert(message.time.after(MAX_HOLD));
        }
        Some(Examined { is_forwarded: leg.front.is_some(), backs })
    }

    fn request(&mut self, message: &Message<'_, '_>) {
        let Envelope { index, connection, time, .. } = message.envelope;
        let Some(leg) = self.connections.get_mut(&connection) else { return };
        let (digest, ends) = (Digest::of(message), leg.ends);
        let alike = self.alike.entry(digest.head).or_default();
        let cluster = |ends: Ends, connection: ConnectionId| message.topics.proven_cluster(ends.server, connection.0);
        let is_original = |other: &Request| {
            other.connection != connection
                && other.digest.may_equal(&digest)
                && other.ends.may_lead_to(ends)
                && (time.since(other.time) <= MAX_HOLD || leg.front.is_some_and(|it| it.0 == other.connection))
                && other.repeats.iter().all(|repeat| repeat.connection != connection)
                && cluster(other.ends, other.connection)
                    .zip(cluster(ends, connection))
                    .is_none_or(|(one, own)| one == own)
        };
        let equal = alike.iter().filter_map(|number| Some((*number, self.requests.get(number)?)));
        let equal: Vec<_> = equal.filter(|(_, other)| is_original(other)).collect();
        let chosen = leg.choose(&equal, &self.routes);
        let front = leg.front;
        if alike.len() >= MAX_ALIKE {
            alike.remove(0);
        }
        alike.push(index);

        let has_acks_0 = !chosen.is_empty()
            && message.key() == Some(ApiKey::PRODUCE)
            && leading_int(&message.layout, message.frame, "Acks") == Some(0);
        for &(number, is_ambiguous) in &chosen {
            let Some(original) = self.requests.get_mut(&number) else { continue };
            if original.repeats.len() < MAX_CANDIDATES {
                original.repeats.push(Repeat { connection, is_ambiguous, response: None });
            }
            let (other, start) = (original.connection, original.time);
            if has_acks_0 && start < time {
                self.add_round(other, connection, (start, time), Weight::Unanswered);
            }
        }
        if let Some(front) = front.and_then(|(front, _)| self.connections.get_mut(&front)) {
            front.attention = None;
        }
        let originals = chosen.iter().map(|(number, _)| *number).collect();
        self.requests.insert(index, Request { connection, ends, time, digest, originals, repeats: Vec::new() });
        if self.requests.len() > MAX_REQUESTS
            && let Some(&oldest) = self.requests.keys().next()
        {
            self.take(oldest);
        }
    }

    fn take(&mut self, number: u64) -> Option<Request> {
        let request = self.requests.remove(&number)?;
        if let Some(alike) = self.alike.get_mut(&request.digest.head) {
            alike.retain(|other| *other != number);
            if alike.is_empty() {
                self.alike.remove(&request.digest.head);
            }
        }
        Some(request)
    }

    /// Returns [`Examined::backs`].
    fn response(&mut self, message: &Message<'_, '_>, request: &Request) -> Vec<(ConnectionId, i64)> {
        let mut backs = Vec::new();
        let has_equals = !request.originals.is_empty() || !request.repeats.is_empty();
        let Some(latency) = message.latency().filter(|_| has_equals) else { return backs };
        let digest = Digest::of(message);
        for number in &request.originals {
            let mut repeats = self.requests.get_mut(number).into_iter().flat_map(|original| &mut original.repeats);
            if let Some(repeat) = repeats.find(|repeat| repeat.connection == request.connection) {
                repeat.response = Some((digest, latency));
            }
        }
        for repeat in &request.repeats {
            match repeat.response.filter(|(_, inner)| *inner < latency) {
                Some((other, inner)) if other.may_equal(&digest) => {
                    let is_certain = [request.digest, digest, other].iter().all(Digest::is_complete);
                    let weight = if is_certain { Weight::of(message) } else { Weight::Lookup };
                    self.add_round(request.connection, repeat.connection, (request.time, message.time), weight);
                    backs.extend((!repeat.is_ambiguous).then_some((repeat.connection, latency.saturating_sub(inner))));
                }
                // Proxies that know Kafka put their own addresses and versions into these.
                Some(_) if Weight::of(message) == Weight::Lookup => {}
                _ => {
                    if let Some(back) = self.connections.get_mut(&repeat.connection) {
                        back.candidates.retain(|candidate| candidate.connection != request.connection);
                        back.is_doubted |= back.candidates.is_empty();
                    }
                }
            }
        }
        backs
    }

    fn add_round(&mut self, front: ConnectionId, back: ConnectionId, period: (Time, Time), weight: Weight) {
        let Some(leg) = self.connections.get_mut(&back) else { return };
        let Some(candidate) = leg.candidates.iter_mut().find(|it| it.connection == front) else { return };
        candidate.rounds.add(period, weight);
        for connection in [front, back] {
            if let Some(left) = self.connections.get_mut(&connection).and_then(|leg| leg.attention.as_mut()) {
                *left = ATTENTION;
            }
        }
        self.decide(back, false);
    }

    /// Makes a connection a back if there is proof. If time is up, a known route is enough.
    fn decide(&mut self, back: ConnectionId, is_due: bool) {
        let Some(leg) = self.connections.get_mut(&back) else { return };
        let is_proven = |it: &&Candidate| {
            let relation = self.routes.relation(it.ends, leg.ends);
            it.rounds.prove(relation, leg.is_doubted) || is_due && relation == Relation::Known && !leg.is_doubted
        };
        let Some(&Candidate { connection, ends, .. }) = leg.candidates.iter().find(is_proven) else { return };
        let evidence = match self.routes.relation(ends, leg.ends) {
            Relation::Known => "it fits that connection's requests, and other connections have proven this route",
            _ => "it repeats that connection's requests while they wait, and no response contradicts that",
        };
        self.log.write_at(
            Place { packet: leg.last_packet, connection: Some(back), ends: [leg.ends.client, leg.ends.server] },
            format_args!(
                "the second leg of connection {} through the proxy {}, because {evidence}",
                connection.0, ends.server
            ),
        );
        self.routes.learn(ends, leg.ends);
        (leg.front, leg.misses, leg.candidates) = (Some((connection, ends.server)), 0, Vec::new());
        (leg.attention, leg.deadline) = (None, None);
        if let Some(front) = self.connections.get_mut(&connection) {
            front.attention = None;
        }
    }

    /// Whether the messages of a connection should wait, because it may turn out to be a back.
    pub(super) fn is_undecided(&mut self, connection: ConnectionId, now: Time, urgency: Urgency) -> bool {
        let Some(leg) = self.connections.get(&connection) else { return false };
        if leg.candidates.is_empty() && !leg.awaits_request {
            return false;
        }
        let has = |relation| leg.candidates.iter().any(|it| self.routes.relation(it.ends, leg.ends) == relation);
        let can_wait = leg.deadline.is_some_and(|deadline| now < deadline)
            && match urgency {
                Urgency::None => true,
                Urgency::Stalled => !leg.is_closed && has(Relation::Through) && !has(Relation::Known),
                Urgency::Now => false,
            };
        // Another connection may have proven the route by now.
        self.decide(connection, !can_wait);
        can_wait && self.connections.get(&connection).is_some_and(|leg| leg.front.is_none())
    }

    /// Sets the marks of a message that is passed on.
    pub(super) fn mark(&mut self, message: &mut Envelope<'_>, examined: &Examined) {
        let is_back =
            |back| self.connections.get(back).and_then(|leg| leg.front).is_some_and(|it| it.1 == message.broker);
        // In a chain, the next leg has the most similar latency.
        let time = examined.backs.iter().filter(|(back, _)| is_back(back)).map(|(_, time)| *time).min();
        let Some(leg) = self.connections.get_mut(&message.connection) else { return };
        let mut is_forwarded = examined.is_forwarded || leg.front.is_some();
        if let Some(answered) = message.request {
            is_forwarded = leg.marked.0 == (answered.request >= leg.marked.1);
        } else if message.layout.side == Side::Request && leg.marked.0 != is_forwarded {
            leg.marked = (is_forwarded, message.index);
        }
        self.forwarded += u64::from(is_forwarded);
        message.layout.marks = message.layout.marks.with(Marks::FORWARDED, is_forwarded).with_proxy_time(time);
    }

    /// Compares all connections again: a further capture may have their other legs.
    #[cold]
    pub(super) fn begin_capture(&mut self) {
        self.start = None;
        for left in self.connections.values_mut().filter_map(|leg| leg.attention.as_mut()) {
            *left = ATTENTION;
        }
    }

    /// Notes that no more messages of a connection follow.
    pub(super) fn close(&mut self, connection: ConnectionId) {
        if let Some(leg) = self.connections.get_mut(&connection) {
            (leg.is_closed, leg.awaits_request) = (true, false);
        }
    }

    /// Forgets a connection after its last message was passed on.
    pub(super) fn forget(&mut self, connection: ConnectionId) {
        self.connections.remove(&connection);
    }
}

impl Leg {
    fn new(first: &Message<'_, '_>, is_at_edge: bool) -> Self {
        Self {
            ends: Ends { client: first.client, server: first.broker },
            attention: Some(ATTENTION),
            front: None,
            misses: 0,
            candidates: Vec::new(),
            is_doubted: false,
            awaits_request: first.answers_earlier_request() || first.inferred && is_at_edge,
            is_closed: false,
            deadline: None,
            marked: (false, 0),
            last_packet: None,
        }
    }

    /// Updates the front or the candidates from the requests that equal its latest one. Returns those that it may have
    /// forwarded, each with [`Repeat::is_ambiguous`].
    fn choose(&mut self, equal: &[(u64, &Request)], routes: &Routes) -> Vec<(u64, bool)> {
        let sent_to = |proxy| equal.iter().filter(move |(_, it)| it.ends.server == proxy);
        let chosen = |(number, request): &(u64, &Request)| (*number, sent_to(request.ends.server).count() > 1);
        if let Some((front, proxy)) = self.front {
            // Clients that began alike may have been paired with each other's backs.
            let own = sent_to(proxy).min_by_key(|(_, it)| (it.connection != front, it.repeats.len()));
            self.misses = if own.is_some() { 0 } else { self.misses + 1 };
            let front = own.map_or(front, |(_, it)| it.connection);
            self.front = (self.misses <= MAX_MISSES).then_some((front, proxy));
            return own.map(chosen).into_iter().collect();
        }
        let before = std::mem::take(&mut self.candidates);
        let rounds =
            |request: &Request| before.iter().find(|it| it.connection == request.connection).map(|it| it.rounds);
        let mut best = equal.to_vec();
        best.sort_by_cached_key(|(_, it)| {
            (rounds(it).is_none(), routes.relation(it.ends, self.ends), it.repeats.len())
        });
        best.truncate(MAX_CANDIDATES);
        self.is_doubted |= best.is_empty() && !self.awaits_request;
        self.candidates.extend(best.iter().map(|(_, it)| Candidate {
            connection: it.connection,
            ends: it.ends,
            rounds: rounds(it).unwrap_or_default(),
        }));
        best.iter().map(chosen).collect()
    }
}
