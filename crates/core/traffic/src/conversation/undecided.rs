//! Connections that are not known to be Kafka yet.

use kafkascope_base::time::Time;
use kafkascope_protocol::dissect::RequestHead;
use kafkascope_protocol::protocol::ApiKey;
use kafkascope_protocol::wire::frame::{correlation_id, frame_size, request_start};

use super::connection::KafkaConnection;
use super::detect::Detection;
use super::reason::Reason;
use super::shared::{MessageSink, Shared};
use super::stream::{BufferedStream, Chunk};
use crate::decisions::Place;
use crate::holds::Hold;
use crate::other_protocols::{OtherProtocol, identify_protocol};
use crate::stream::{Connection, Direction, Gap, Origin};

/// Buffers a connection until its protocol is detected.
#[derive(Debug)]
pub(super) struct UndecidedConnection {
    pub(super) connection: Connection,
    /// What the initiator's first bytes are. `None` if the first bytes of either side are missing.
    decoding: Option<Detection>,
    forward: UndecidedStream,
    backward: UndecidedStream,
    /// All bytes that were captured, whether they are still buffered or not.
    pub(super) captured: u64,
    pub(super) hold: Hold,
    /// The number of the latest packet with data.
    last_packet: Option<u64>,
}

#[derive(Debug, Default)]
struct UndecidedStream {
    stream: BufferedStream,
    /// Segments that may start with a request.
    requests: Vec<Candidate>,
    /// Number of buffered bytes when responses were last searched for.
    searched: usize,
    /// The same for requests that don't start a segment.
    scanned: usize,
    /// Number of bytes before the buffered ones.
    dropped: usize,
    /// Whether nothing follows the buffered bytes.
    is_ended: bool,
    follows_gap: bool,
}

/// A position to check once enough bytes follow it.
#[derive(Debug, Clone, Copy)]
struct Candidate {
    at: usize,
    needed: usize,
}

/// What a connection turns out to be.
#[derive(Debug, Clone, Copy)]
pub(super) enum Decision {
    Wait,
    OtherProtocol(Reason),
    Kafka { client: Direction, reason: Reason },
}

/// Bytes buffered per direction. Unless one side is a broker, the connection is then taken for another protocol.
const MAX_UNDECIDED: usize = 2 << 20;
const MAX_CANDIDATES: usize = 256;
/// A server that has sent this much before its client has sent anything isn't a broker.
const MAX_UNREQUESTED: usize = 64 << 10;

impl UndecidedConnection {
    pub(super) fn new(connection: Connection) -> Self {
        let decoding = connection.handshake.then_some(Detection::NeedMore(4));
        Self {
            connection,
            decoding,
            forward: UndecidedStream::default(),
            backward: UndecidedStream::default(),
            captured: 0,
            hold: Hold::default(),
            last_packet: None,
        }
    }

    pub(super) fn place(&self) -> Place {
        Place::of(&self.connection, self.last_packet)
    }

    pub(super) fn memory(&self) -> usize {
        self.forward.stream.memory(usize::MAX) + self.backward.stream.memory(usize::MAX)
    }

    /// The time of the oldest buffered bytes.
    pub(super) fn held_since(&self) -> Option<Time> {
        [&self.forward, &self.backward].into_iter().filter_map(|side| Some(side.stream.chunks.first()?.time)).min()
    }

    /// The first buffered bytes, preferably the initiator's.
    pub(super) fn first_bytes(&self) -> &[u8] {
        let (forward, backward) = (&self.forward.stream.bytes, &self.backward.stream.bytes);
        if forward.is_empty() { backward } else { forward }
    }

    fn side(&mut self, direction: Direction) -> &mut UndecidedStream {
        match direction {
            Direction::Forward => &mut self.forward,
            Direction::Backward => &mut self.backward,
        }
    }

    pub(super) fn data(&mut self, direction: Direction, bytes: &[u8], origin: Origin) {
        self.captured += bytes.len() as u64;
        self.last_packet = Some(origin.packet);
        let UndecidedStream { stream, requests, .. } = self.side(direction);
        if stream.bytes.is_empty() {
            stream.start = origin.offset;
            // Many connections have a single segment.
            stream.chunks.reserve_exact(1);
            requests.reserve_exact(1);
        }
        if requests.len() < MAX_CANDIDATES {
            requests.push(Candidate { at: stream.bytes.len(), needed: 0 });
        }
        stream.receive(Chunk::new(origin, bytes.len()));
        stream.bytes.extend_from_slice(bytes);
    }

    /// Decides with the bytes before a gap, or else drops them.
    pub(super) fn gap<S: ?Sized>(&mut self, shared: &Shared<'_, S>, direction: Direction, gap: Gap) -> Decision {
        // A further subflow of Multipath TCP is given up before its first byte, so only its address can tell.
        let is_unread = gap.is_given_up() && self.connection.handshake && self.first_bytes().is_empty();
        if is_unread && shared.is_broker(self.connection.responder) {
            return Decision::Kafka { client: Direction::Forward, reason: Reason::OpenedToBroker };
        }
        self.side(direction).is_ended = true;
        let decision = self.decide(shared, true);
        if matches!(decision, Decision::Wait) {
            self.decoding = None;
            let side = self.side(direction);
            let (start, budget) = (gap.offset + gap.missing, side.stream.budget);
            let stream = BufferedStream { start, budget, ..BufferedStream::default() };
            *side = UndecidedStream { stream, follows_gap: true, ..UndecidedStream::default() };
        }
        decision
    }

    pub(super) fn close<S: ?Sized>(&mut self, shared: &Shared<'_, S>) -> Decision {
        (self.forward.is_ended, self.backward.is_ended) = (true, true);
        match self.decide(shared, true) {
            Decision::Wait => Decision::OtherProtocol(Reason::NothingUntilEnd),
            decision => decision,
        }
    }

    /// `is_urgent` means that bytes are missing or the connection is closed, so that no better evidence may follow.
    pub(super) fn decide<S: ?Sized>(&mut self, shared: &Shared<'_, S>, is_urgent: bool) -> Decision {
        match self.decoding {
            Some(decoding) => self.decide_by_opening(shared, decoding, is_urgent),
            None => self.decide_by_search(shared, is_urgent),
        }
    }

    /// Decides by what the initiator sends first.
    fn decide_by_opening<S: ?Sized>(
        &mut self,
        shared: &Shared<'_, S>,
        decoding: Detection,
        is_urgent: bool,
    ) -> Decision {
        let UndecidedStream { stream, is_ended, .. } = &mut self.forward;
        let decoding = match decoding {
            Detection::NeedMore(needed) if stream.bytes.len() >= needed || *is_ended => {
                shared.detector.request(&stream.bytes, *is_ended, &mut stream.budget)
            }
            known => known,
        };
        self.decoding = Some(decoding);
        let (request, response) = (&self.forward.stream.bytes, &self.backward.stream.bytes);
        let is_broker = shared.is_broker(self.connection.responder);
        let kafka = |reason| Decision::Kafka { client: Direction::Forward, reason };
        match decoding {
            Detection::Message => kafka(Reason::FirstRequest),
            Detection::NeedMore(_) if !request.is_empty() => Decision::Wait,
            Detection::NeedMore(_) => match self.starts_with_response(shared, Direction::Backward, is_urgent) {
                Some(true) => kafka(reason_for_responses(is_broker)),
                Some(false) if !is_urgent => Decision::OtherProtocol(Reason::UnrequestedBytes),
                _ => Decision::Wait,
            },
            // A damaged first request is recognized on Kafka's own port, or by its response.
            Detection::HeaderOnly if is_broker => kafka(Reason::DamagedRequestToBroker),
            Detection::HeaderOnly if is_answer(response, request) => kafka(Reason::DamagedRequestIsAnswered),
            Detection::HeaderOnly if response.len() < 8 && !is_urgent => Decision::Wait,
            Detection::HeaderOnly => Decision::OtherProtocol(Reason::DamagedRequestIsUnanswered),
            Detection::No if is_broker && !is_other_protocol(request) => kafka(Reason::OpenedToBroker),
            Detection::No => Decision::OtherProtocol(Reason::NoFirstRequest),
        }
    }

    /// Decides by a segment of either side that starts with a request, by any request to a broker, or else by a response.
    fn decide_by_search<S: ?Sized>(&mut self, shared: &Shared<'_, S>, is_urgent: bool) -> Decision {
        for client in [Direction::Forward, Direction::Backward] {
            let [sender, receiver] =
                [client, client.opposite()].map(|side| shared.is_broker(self.connection.sender(side)));
            // Short responses may look like requests, but brokers send none to their clients.
            let may_be_client = !sender || receiver;
            let side = self.side(client);
            if may_be_client && side.starts_request(shared) {
                return Decision::Kafka { client, reason: Reason::SegmentStartsWithRequest };
            }
            if receiver && side.contains_request(shared) {
                return Decision::Kafka { client, reason: Reason::RequestToBroker };
            }
        }
        for broker in [Direction::Forward, Direction::Backward] {
            if self.starts_with_response(shared, broker, is_urgent) == Some(true) {
                let reason = reason_for_responses(shared.is_broker(self.connection.sender(broker)));
                return Decision::Kafka { client: broker.opposite(), reason };
            }
        }
        // The capture may start in a large message, and its client waits until that is complete.
        let has_broker = shared.is_broker(self.connection.initiator) || shared.is_broker(self.connection.responder);
        let limit = MAX_UNDECIDED + if has_broker { shared.options.max_frame as usize } else { 0 };
        for side in [&mut self.forward, &mut self.backward] {
            if side.dropped + side.stream.bytes.len() > limit {
                return Decision::OtherProtocol(Reason::NothingWithinLimit);
            }
            side.trim(shared.options.max_frame);
        }
        Decision::Wait
    }

    /// Whether a side sends responses. `None` if it's too early to decide; checked again when twice as much data is
    /// buffered.
    fn starts_with_response<S: ?Sized>(
        &mut self,
        shared: &Shared<'_, S>,
        direction: Direction,
        is_urgent: bool,
    ) -> Option<bool> {
        let is_broker = shared.is_broker(self.connection.sender(direction));
        let UndecidedStream { stream, searched, .. } = self.side(direction);
        let length = stream.bytes.len();
        let is_due = length > (*searched * 2).max(MAX_UNREQUESTED) || (is_urgent && length > *searched);
        is_due.then(|| {
            *searched = length;
            shared.detector.starts_with_response(stream, is_broker)
        })
    }

    /// Creates the Kafka connection and processes the buffered data in packet order.
    pub(super) fn replay<'p, S: MessageSink<'p> + ?Sized>(
        &self,
        shared: &mut Shared<'p, S>,
        client: Direction,
    ) -> KafkaConnection {
        let (requests, responses) = match client {
            Direction::Forward => (&self.forward, &self.backward),
            Direction::Backward => (&self.backward, &self.forward),
        };
        let mut connection = KafkaConnection::open(shared, self.connection, client, self.decoding.is_some());
        connection.start_streams([requests.follows_gap, responses.follows_gap]);
        let (requests, responses) = (&requests.stream, &responses.stream);
        shared.counters.skipped_bytes += self.captured - (requests.bytes.len() + responses.bytes.len()) as u64;
        let mut requests = requests.segments().peekable();
        let mut responses = responses.segments().peekable();
        loop {
            let is_response = match (requests.peek(), responses.peek()) {
                (Some((request, _)), Some((response, _))) => response.packet < request.packet,
                (request, _) => request.is_none(),
            };
            let next = if is_response { responses.next() } else { requests.next() };
            let Some((origin, bytes)) = next else { return connection };
            let direction = if is_response { client.opposite() } else { client };
            connection.data(shared, direction, bytes, origin);
        }
    }
}

impl UndecidedStream {
    /// Drops old bytes, unless they may be the start of a frame.
    fn trim(&mut self, max_frame: u32) {
        let BufferedStream { bytes, start, chunks, .. } = &mut self.stream;
        let first = frame_size(bytes).filter(|size| self.dropped == 0 && *size <= max_frame);
        if bytes.len() > MAX_UNDECIDED + first.unwrap_or(0) as usize {
            let old = chunks.partition_point(|chunk| (chunk.end - *start) as usize <= bytes.len() - MAX_UNDECIDED / 2);
            let count = chunks.drain(..old).next_back().map_or(0, |last| (last.end - *start) as usize);
            bytes.drain(..count);
            *start += count as u64;
            self.requests.retain_mut(|candidate| candidate.at.checked_sub(count).map(|at| candidate.at = at).is_some());
            (self.dropped, self.searched, self.scanned) = (self.dropped + count, 0, 0);
        }
    }

    /// Whether there is a request at any position. Checked again when twice as much data is buffered.
    fn contains_request<S: ?Sized>(&mut self, shared: &Shared<'_, S>) -> bool {
        let length = self.stream.bytes.len();
        if length <= self.scanned * 2 && !self.is_ended {
            return false;
        }
        self.scanned = length;
        shared.detector.contains_request(&mut self.stream)
    }

    /// Whether a segment starts with a request.
    fn starts_request<S: ?Sized>(&mut self, shared: &Shared<'_, S>) -> bool {
        let Self { stream: BufferedStream { bytes, budget, .. }, requests, is_ended, .. } = self;
        let mut found = false;
        requests.retain_mut(|candidate| {
            let Candidate { at, needed } = *candidate;
            if found || !(*is_ended || bytes.len() >= at + needed) {
                return true;
            }
            let bytes = bytes.get(at..).unwrap_or_default();
            match shared.detector.request(bytes, *is_ended, budget) {
                Detection::Message if may_be_response(bytes) => return false,
                Detection::Message => found = true,
                Detection::NeedMore(needed) => candidate.needed = needed,
                Detection::HeaderOnly | Detection::No => return false,
            }
            true
        });
        found
    }
}

/// Whether bytes are recognized as something else than Kafka with a mistake in its framing.
fn is_other_protocol(bytes: &[u8]) -> bool {
    !matches!(
        identify_protocol(bytes),
        None | Some(OtherProtocol::LittleEndianSize(_) | OtherProtocol::MissingSize { .. })
    )
}

/// What it has taken to recognize responses without requests.
fn reason_for_responses(is_from_broker: bool) -> Reason {
    if is_from_broker { Reason::ResponseFromBroker } else { Reason::ConsecutiveResponses }
}

/// Whether a frame that decodes as a request may be a response as well: the upper half of a small correlation id reads
/// as API key 0, and a Produce request without a client id has few bytes with a fixed value.
fn may_be_response(frame: &[u8]) -> bool {
    let head = RequestHead::read(frame.get(4..).unwrap_or_default());
    head.is_some_and(|head| head.key == ApiKey::PRODUCE && head.client_id.is_none_or(<[u8]>::is_empty))
}

/// Whether bytes start with a response that has the correlation id of the request that the others start with.
fn is_answer(response: &[u8], request: &[u8]) -> bool {
    let is_long_enough = frame_size(response).is_some_and(|size| size >= 4);
    is_long_enough && request_start(request).is_some_and(|(.., asked)| correlation_id(response) == Some(asked))
}
