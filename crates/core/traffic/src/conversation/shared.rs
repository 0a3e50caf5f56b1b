//! What all connections share: options, counters, the receiver of the messages.

mod order;

use std::collections::VecDeque;
use std::net::SocketAddr;

use foldhash::{HashSet, HashSetExt};
use kafkascope_base::time::Time;
use kafkascope_protocol::answer::Outliner;
use kafkascope_protocol::dissect::{Cut, Marks, MessageLayout, NameHistory, TopicNames};
use kafkascope_protocol::protocol::{Catalog, Side};

use self::order::Order;
use super::brokers::BrokerLearner;
use super::buffers::{Buffers, SharedBuffer};
use super::clusters::ClusterLearner;
use super::connection_event::{ConnectionEvent, ConnectionEventKind, TLS};
use super::detect::Detector;
use super::endpoint::Endpoint;
use super::fetch_sessions::FetchSessions;
use super::in_flight::InFlightRequest;
use super::message::Message;
use super::picker::Picker;
use super::pool::Pool;
use super::stream::{Chunk, Origins};
use super::topics::TopicLearner;
use super::unanswered::Unanswered;
use crate::capture::Names;
use crate::decisions::DecisionLog;
use crate::other_protocols::{OtherProtocol, identify_protocol};
use crate::stream::{Close, Connection, Direction, End, FirstClose, Traced};

/// Receives the messages of a capture.
pub trait MessageSink<'p> {
    /// A message is complete, or as complete as it will be.
    fn message(&mut self, message: &Message<'_, 'p>);

    /// Until the next call, frames may be in this buffer. A sink can keep it instead of copying them.
    fn buffer(&mut self, buffer: Option<&SharedBuffer>) {
        let _ = buffer;
    }

    /// Called after each request. The response has the result as [`AnsweredRequest::tag`](super::AnsweredRequest::tag).
    fn request_tag(&mut self) -> u64 {
        0
    }

    /// A request has no response in the capture, which became apparent at `time`. Not called for requests that brokers
    /// don't answer by design.
    fn unanswered(&mut self, request: u64, reason: Unanswered, time: Time) {
        let _ = (request, reason, time);
    }

    /// A packet has a comment. Comments come before the messages that the packet completes.
    fn comment(&mut self, packet: u64, text: &str) {
        let _ = (packet, text);
    }

    /// See [`MessageReader::trace`](super::MessageReader::trace).
    fn trace(&mut self, traced: Traced<'_>) {
        let _ = traced;
    }

    /// A connection was closed, after its last message, or a client couldn't connect.
    fn connection(&mut self, event: &ConnectionEvent) {
        let _ = event;
    }
}

/// How messages are found in streams.
#[derive(Debug, Clone)]
pub struct Options {
    /// Largest frame size accepted without further evidence. Brokers accept 100 MiB by default.
    pub max_frame: u32,
    /// Endpoints where everything is (`true`) or nothing is (`false`) Kafka. The last match wins.
    pub decode_as: Vec<(Endpoint, bool)>,
    /// Memory for incomplete frames of all connections. When it is exceeded, the largest are emitted incomplete.
    pub max_buffered: usize,
    /// Drop packets with invalid checksums, see [`Segments`](crate::capture::Segments).
    pub check_checksums: bool,
    /// Leave the secrets that error messages repeat in [`Message::frame`].
    pub show_secrets: bool,
}

impl Default for Options {
    fn default() -> Self {
        Self {
            max_frame: 100 << 20,
            decode_as: Vec::new(),
            max_buffered: 256 << 20,
            check_checksums: false,
            show_secrets: false,
        }
    }
}

impl Options {
    /// What the user has said about an endpoint.
    pub(super) fn is_kafka(&self, address: SocketAddr) -> Option<bool> {
        self.decode_as.iter().rev().find(|(endpoint, _)| endpoint.is(address)).map(|(_, is_kafka)| *is_kafka)
    }
}

/// Counts for the closing summary.
#[derive(Debug, Clone, Copy, Default, PartialEq, Eq)]
pub struct Counters {
    /// Messages found.
    pub messages: u64,
    /// Kafka connections.
    pub connections: u64,
    /// Ended Kafka connections whose packets are all from the same side.
    pub one_way: u64,
    /// Incomplete messages, apart from the following.
    pub truncated: u64,
    /// Messages that were still being sent when a capture of running connections ended.
    pub cut_by_end: u64,
    /// Messages whose connection was closed while they were being sent. The capture has every byte that was sent.
    pub cut_by_close: u64,
    /// The responses among `cut_by_close` whose client closed first. That is normal when a consumer shuts down.
    pub abandoned: u64,
    /// Messages from a request log, which has left out their records.
    pub records_not_logged: u64,
    /// Captured bytes of Kafka connections that are in no message, without repetitions. The handshakes of TLS and proxies
    /// don't count, nor do the headers of decrypted records.
    pub skipped_bytes: u64,
    /// Frame boundaries that had to be inferred.
    pub inferred: u64,
    /// Those of them that nothing has confirmed.
    pub unconfirmed: u64,
    /// Invalid frame lengths.
    pub invalid_lengths: u64,
    /// Connections that exceeded the buffer limit ([`Options::max_buffered`]).
    pub over_limit: u64,
    /// Responses whose request was not captured, apart from the following.
    pub unmatched: u64,
    /// Responses to requests that were sent before the capture began.
    pub earlier_requests: u64,
    /// Responses with an earlier time than their requests.
    pub negative_latencies: u64,
    /// Responses from another capture than their requests.
    pub mixed_latencies: u64,
    /// Messages that came too late to be put in the order of time.
    pub out_of_order: u64,
}

impl Counters {
    /// The number of messages that a closed connection has cut off, or 0 if they are all [normal](Counters::abandoned).
    pub fn cut_off_to_report(&self) -> u64 {
        if self.cut_by_close > self.abandoned { self.cut_by_close } else { 0 }
    }

    #[inline]
    pub(super) fn add_message(&mut self, layout: &MessageLayout<'_>) {
        self.messages += 1;
        match layout.cut() {
            None => {}
            Some(Cut::Close) => self.cut_by_close += 1,
            Some(Cut::CaptureEnd) if layout.marks.has(Marks::IN_TRANSIT_AT_END) => self.cut_by_end += 1,
            Some(Cut::Gap | Cut::CaptureEnd | Cut::MemoryLimit) => self.truncated += 1,
        }
    }
}

/// What all connections share.
#[derive(Debug)]
pub(super) struct Shared<'p, S: ?Sized> {
    pub(super) catalog: &'p Catalog,
    pub(super) options: Options,
    pub(super) detector: Detector<'p>,
    pub(super) counters: Counters,
    /// The number of connections of each protocol other than Kafka and TLS.
    pub(super) other_protocols: Vec<(&'static str, u64)>,
    /// Open connections whose protocol isn't known yet.
    pub(super) undecided: u64,
    /// Endpoints of known brokers.
    brokers: HashSet<SocketAddr>,
    /// Where the current message came from.
    pub(super) origins: Origins,
    pub(super) spare: Spare,
    pub(super) topics: TopicNames,
    pub(super) names: Names,
    /// How many of the [appended topics](Names::appended_topics) it has learned.
    pub(super) appended_topics: usize,
    pub(super) topic_learner: TopicLearner<'p>,
    pub(super) cluster_learner: ClusterLearner,
    pub(super) broker_learner: BrokerLearner,
    /// Replaces both learners once the whole capture has been read ahead.
    pub(super) history: Option<NameHistory>,
    /// See [`MessageReader::only_learn_names`](super::MessageReader::only_learn_names).
    pub(super) only_learns_names: bool,
    pub(super) picker: Picker<'p>,
    pub(super) fetch_sessions: FetchSessions,
    pub(super) outliner: Outliner<'p>,
    /// Time of the current packet.
    pub(super) now: Time,
    pub(super) order: Order<'p>,
    pub(super) log: DecisionLog,
    /// The decisions that are only logged the first time. The schemas limit their number.
    pub(super) logged_once: HashSet<String>,
    pub(super) sink: S,
}

/// Allocations that connections reuse.
#[derive(Debug, Default)]
pub(super) struct Spare {
    pub(super) buffers: Buffers,
    pub(super) chunks: Pool<Vec<Chunk>>,
    pub(super) in_flight: Pool<VecDeque<InFlightRequest>>,
}

/// The port that brokers use by default.
pub(super) const KAFKA_PORT: u16 = 9092;
const MAX_BROKERS: usize = 1 << 16;

impl<'p, S: ?Sized> Shared<'p, S> {
    pub(super) fn new(catalog: &'p Catalog, options: Options, sink: S) -> Self
    where
        S: Sized,
    {
        Self {
            catalog,
            detector: Detector::new(catalog, options.max_frame),
            options,
            sink,
            counters: Counters::default(),
            other_protocols: Vec::new(),
            undecided: 0,
            brokers: HashSet::new(),
            origins: Origins::default(),
            spare: Spare::default(),
            topics: TopicNames::default(),
            names: Names::default(),
            appended_topics: 0,
            topic_learner: TopicLearner::default(),
            cluster_learner: ClusterLearner::default(),
            broker_learner: BrokerLearner::default(),
            history: None,
            only_learns_names: false,
            picker: Picker::default(),
            fetch_sessions: FetchSessions::default(),
            outliner: Outliner::new(catalog),
            now: Time::default(),
            order: Order::default(),
            log: DecisionLog::Off,
            logged_once: HashSet::new(),
        }
    }

    /// The number of the next message.
    pub(super) fn next_index(&self) -> u64 {
        self.counters.messages + 1
    }

    /// Whether an endpoint is a known broker, or has the default port.
    pub(super) fn is_broker(&self, address: SocketAddr) -> bool {
        address.port() == KAFKA_PORT || self.brokers.contains(&address)
    }

    pub(super) fn add_broker(&mut self, address: SocketAddr) {
        if self.brokers.len() < MAX_BROKERS {
            self.brokers.insert(address);
        }
    }
}

impl<'p, S: MessageSink<'p> + ?Sized> Shared<'p, S> {
    /// Reports the end of a Kafka connection, unless it went on.
    pub(super) fn report_closed(&mut self, connection: &Connection, client: Direction, end: End) {
        if end.first.is_some() || end.how == Close::Reused {
            let is_reset = end.first.is_some_and(|first| first.is_reset);
            let kind = ConnectionEventKind::Closed { by: closed_by(end, client), is_reset };
            self.report(connection, client, end.first, kind);
        }
    }

    /// Reports the end of another connection.
    pub(super) fn report_other(&mut self, connection: &Connection, name: Option<&'static str>, end: End) {
        let is_reversed = self.is_broker(connection.initiator) && !self.is_broker(connection.responder);
        let client = if is_reversed { Direction::Backward } else { Direction::Forward };
        let kind = ConnectionEventKind::OtherProtocol {
            name,
            is_answered: end.is_answered || is_reversed,
            closed_by: closed_by(end, client),
        };
        self.report(connection, client, end.first, kind);
    }

    /// Counts a connection as soon as it is known not to be Kafka.
    pub(super) fn count_other(&mut self, protocol: &'static str) {
        // TLS is counted by the reason why it wasn't decrypted.
        if protocol == TLS {
            return;
        }
        match self.other_protocols.iter_mut().find(|(known, _)| *known == protocol) {
            Some((_, count)) => *count += 1,
            None => self.other_protocols.push((protocol, 1)),
        }
    }

    /// Reports what a server sent first, if it is another protocol.
    pub(super) fn check_server(&mut self, connection: &Connection, client: Direction, bytes: &[u8]) {
        let name = match identify_protocol(bytes) {
            Some(OtherProtocol::Tls { .. }) => Some(TLS),
            other => other.and_then(OtherProtocol::protocol),
        };
        if let Some(name) = name {
            self.report(connection, client, None, ConnectionEventKind::OtherServer { name });
        }
    }

    /// Reports that a client couldn't connect.
    pub(super) fn report_failed(&mut self, connection: &Connection, is_refused: bool) {
        self.report(connection, Direction::Forward, None, ConnectionEventKind::Failed { is_refused });
    }

    pub(super) fn report(
        &mut self,
        connection: &Connection,
        client: Direction,
        first: Option<FirstClose>,
        kind: ConnectionEventKind,
    ) {
        let event = ConnectionEvent {
            connection: Some(connection.id).filter(|id| id.0 > 0),
            client: connection.sender(client),
            broker: connection.sender(client.opposite()),
            time: first.map_or(self.now, |first| first.time),
            kind,
        };
        self.connection_event(&event);
    }
}

fn closed_by(end: End, client: Direction) -> Option<Side> {
    end.first.map(|first| if first.by == client { Side::Request } else { Side::Response })
}
