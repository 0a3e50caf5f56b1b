//! The connections of a capture, and what each was identified as.

mod logging;
mod waiting;

use std::collections::BTreeSet;
use std::net::SocketAddr;

use foldhash::{HashMap, HashMapExt};
use kafkascope_base::time::Time;
use kafkascope_protocol::dissect::TopicNames;
use kafkascope_protocol::protocol::{Catalog, Side};

use super::connection::KafkaConnection;
use super::connection_event::{TLS, UNKNOWN_PROTOCOL};
use super::reason::Reason;
use super::shared::{Counters, MessageSink, Options, Shared};
use super::stream::Chunk;
use super::undecided::{Decision, UndecidedConnection};
use crate::capture::Names;
use crate::other_protocols::{OtherProtocol, identify_protocol};
use crate::stream::{Connection, ConnectionId, Direction, End, Gap, Origin, StreamSink};

/// As many as the reassembler remembers.
const MAX_CLOSED: usize = 1 << 16;

/// Turns streams into messages.
#[derive(Debug)]
pub struct MessageAssembler<'p, S: ?Sized> {
    pub(super) connections: HashMap<ConnectionId, State>,
    /// The latest Kafka connections that have ended. Data that was under way may still arrive.
    closed: BTreeSet<ConnectionId>,
    /// Bytes received since memory was last checked.
    unchecked: usize,
    pub(super) shared: Shared<'p, S>,
}

#[derive(Debug)]
pub(super) enum State {
    Undecided(Box<UndecidedConnection>),
    Kafka(Box<KafkaConnection>),
    /// Not Kafka. Contains the name of the protocol, if it was recognized.
    OtherProtocol(Option<&'static str>),
    /// Excluded with [`Options::decode_as`].
    Ignored,
}

impl<'p, S: MessageSink<'p> + ?Sized> MessageAssembler<'p, S> {
    /// Creates an assembler without connections.
    pub fn new(catalog: &'p Catalog, options: Options, sink: S) -> Self
    where
        S: Sized,
    {
        let shared = Shared::new(catalog, options, sink);
        Self { shared, connections: HashMap::new(), closed: BTreeSet::new(), unchecked: 0 }
    }

    /// Receiver of the messages.
    pub fn sink(&mut self) -> &mut S {
        &mut self.shared.sink
    }

    /// Attaches names of hosts and interfaces to the messages that follow.
    pub fn use_names(&mut self, names: Names) {
        self.shared.names = names;
    }

    /// Says that a broker is at this address, so that even a malformed first request is taken for Kafka.
    pub fn expect_broker(&mut self, address: SocketAddr) {
        self.shared.add_broker(address);
    }

    /// Sets the time of the current packet, for [`MessageSink::unanswered`].
    pub fn set_time(&mut self, time: Time) {
        self.shared.set_time(time);
    }

    /// Topic names by id, as far as they are known.
    pub fn topics(&self) -> &TopicNames {
        &self.shared.topics
    }

    /// Counts so far.
    pub fn counters(&self) -> Counters {
        self.shared.counters
    }

    /// Checks the buffer limit, and flushes the largest buffers if it is exceeded.
    fn check_memory(&mut self) {
        let mut allowance = self.shared.options.max_buffered / 8;
        for state in self.connections.values_mut() {
            if let State::Kafka(connection) = state {
                connection.trim(&mut allowance);
            }
        }
        self.shared.spare.buffers.reserved = 0;
        let memory = |(id, state): (&ConnectionId, &State)| state.memory().map(|(bytes, side)| (bytes, *id, side));
        let mut buffers: Vec<(usize, ConnectionId, Side)> = self.connections.iter().flat_map(memory).collect();
        let mut total: usize = buffers.iter().map(|(bytes, ..)| bytes).sum();
        let limit = self.shared.options.max_buffered;
        if total <= limit {
            return;
        }
        buffers.sort_unstable();
        // Down to half of the limit, so that it is not exceeded again at once.
        while let Some((bytes, id, side)) = buffers.pop().filter(|_| total > limit / 2) {
            total -= bytes;
            match self.connections.get_mut(&id) {
                Some(State::Kafka(connection)) => {
                    self.shared.counters.over_limit += u64::from(!connection.over_limit);
                    connection.over_limit = true;
                    connection.free_memory(&mut self.shared, side);
                }
                Some(state) => {
                    self.shared.counters.over_limit += 1;
                    state.decide(&mut self.shared, Decision::OtherProtocol(Reason::OutOfMemory));
                }
                None => {}
            }
        }
    }
}

impl<'p, S: MessageSink<'p> + ?Sized> StreamSink for MessageAssembler<'p, S> {
    fn open(&mut self, connection: &Connection) {
        let decode_as = |address| self.shared.options.is_kafka(address);
        let (responder, initiator) = (decode_as(connection.responder), decode_as(connection.initiator));
        let client = if responder.is_some() { Direction::Forward } else { Direction::Backward };
        let declared = responder.or(initiator);
        if let Some(is_kafka) = declared {
            self.shared.log_declared(connection, client, is_kafka);
        }
        let state = match declared {
            Some(true) => State::Kafka(Box::new(KafkaConnection::open(
                &mut self.shared,
                *connection,
                client,
                connection.handshake,
            ))),
            Some(false) => State::Ignored,
            None => {
                self.shared.undecided += 1;
                State::Undecided(Box::new(UndecidedConnection::new(*connection)))
            }
        };
        self.connections.insert(connection.id, state);
    }

    fn data(&mut self, connection: &Connection, direction: Direction, bytes: &[u8], origin: Origin) {
        self.unchecked += bytes.len() + size_of::<Chunk>();
        if self.unchecked > self.shared.options.max_buffered / 8 {
            self.unchecked = 0;
            self.check_memory();
        }
        let Some(state) = self.connections.get_mut(&connection.id) else { return };
        match state {
            State::Kafka(connection) => connection.data(&mut self.shared, direction, bytes, origin),
            State::Undecided(undecided) => {
                undecided.data(direction, bytes, origin);
                let decision = undecided.decide(&self.shared, false);
                state.decide(&mut self.shared, decision);
            }
            State::OtherProtocol(_) | State::Ignored => {}
        }
    }

    fn gap(&mut self, connection: &Connection, direction: Direction, gap: Gap) {
        let Some(state) = self.connections.get_mut(&connection.id) else { return };
        if let State::Undecided(undecided) = state {
            let decision = undecided.gap(&self.shared, direction, gap);
            state.decide(&mut self.shared, decision);
        }
        if let State::Kafka(connection) = state {
            connection.gap(&mut self.shared, direction, gap);
        }
    }

    fn discard(&mut self, connection: ConnectionId, bytes: u64) {
        match self.connections.get_mut(&connection) {
            Some(State::Undecided(undecided)) => undecided.captured += bytes,
            Some(State::Kafka(_)) => self.shared.counters.skipped_bytes += bytes,
            None if self.closed.contains(&connection) => self.shared.counters.skipped_bytes += bytes,
            Some(State::OtherProtocol(_) | State::Ignored) | None => {}
        }
    }

    fn close(&mut self, connection: &Connection, end: End) {
        let Some(mut state) = self.connections.remove(&connection.id) else { return };
        if let State::Undecided(undecided) = &mut state {
            let decision = undecided.close(&self.shared);
            state.decide(&mut self.shared, decision);
        }
        match &mut state {
            State::Kafka(kafka) => {
                kafka.close(&mut self.shared, end);
                self.shared.report_closed(connection, kafka.client, end);
                self.closed.insert(connection.id);
                if self.closed.len() > MAX_CLOSED {
                    self.closed.pop_first();
                }
            }
            State::OtherProtocol(name) => self.shared.report_other(connection, *name, end),
            State::Undecided(_) | State::Ignored => {}
        }
    }

    fn close_undecrypted(&mut self, connection: &Connection, end: End) {
        self.shared.report_other(connection, Some(TLS), end);
    }

    fn unreachable(&mut self, connection: &Connection, is_refused: bool) {
        self.shared.report_failed(connection, is_refused);
    }
}

impl State {
    /// Memory used for each side; for both together while undecided.
    pub(super) fn memory(&self) -> [(usize, Side); 2] {
        let [requests, responses] = match self {
            Self::Undecided(undecided) => [undecided.memory(), 0],
            Self::Kafka(connection) => [Side::Request, Side::Response].map(|side| connection.memory(side)),
            Self::OtherProtocol(_) | Self::Ignored => [0, 0],
        };
        [(requests, Side::Request), (responses, Side::Response)]
    }

    fn decide<'p, S: MessageSink<'p> + ?Sized>(&mut self, shared: &mut Shared<'p, S>, decision: Decision) {
        let Self::Undecided(undecided) = self else { return };
        if !matches!(decision, Decision::Wait) {
            shared.order.holds.remove(&mut undecided.hold);
            shared.undecided -= 1;
        }
        match decision {
            Decision::Wait => {
                let since = undecided.held_since();
                shared.order.holds.set(&mut undecided.hold, since);
            }
            Decision::OtherProtocol(reason) => {
                let name = identify_protocol(undecided.first_bytes()).and_then(OtherProtocol::protocol);
                shared.log_other(undecided, name, reason);
                shared.count_other(name.unwrap_or(UNKNOWN_PROTOCOL));
                *self = Self::OtherProtocol(name);
            }
            Decision::Kafka { client, reason } => {
                shared.log_kafka(undecided, client, reason);
                *self = Self::Kafka(Box::new(undecided.replay(shared, client)));
            }
        }
    }
}
