//! Passes messages on in the order of their times.
//!
//! A message is found late if its connection waits: for missing bytes, for its start, for the request of a response, or
//! for the rest of a frame that never arrives. While any connection does, later messages are held back.
//! Otherwise they pass through. Messages get their final numbers here.
//!
//! The messages of a stream keep their order, and a response never comes before its request.
//!
//! Once in order, messages wait in a second queue while [`Legs`] can't tell yet whether a proxy has forwarded one.

use std::collections::{BTreeMap, VecDeque};
use std::num::NonZeroU64;

use foldhash::HashMap;
use kafkascope_base::time::Time;
use kafkascope_protocol::protocol::Side;

use super::{MessageSink, Shared};
use crate::conversation::buffers::SharedBuffer;
use crate::conversation::connection_event::{ConnectionEvent, ConnectionEventKind};
use crate::conversation::legs::{Examined, Legs, Urgency};
use crate::conversation::message::{Envelope, Message, OwnedMessage};
use crate::conversation::unanswered::Unanswered;
use crate::holds::{Holds, earlier};
use crate::stream::ConnectionId;

/// Memory for messages that are held back.
const WINDOW: usize = 32 << 20;
/// The part of that memory that is spent on waiting for a sender that has fallen silent in the middle of a frame.
const WINDOW_FOR_SILENCE: usize = 2 << 20;
/// A sender is silent after this time. It is a margin over Linux's shortest retransmission timeout, 200 ms.
const SILENCE: i64 = 500 * Time::MILLISECOND;
/// Captures of several queues or cores have smaller differences all the time.
const TOLERANCE: i64 = Time::MILLISECOND;
/// If a packet is older than others by more than this, the clock was set back.
const MAX_JITTER: i64 = 10 * Time::SECOND;
/// More than a connection can have in flight. Further requests are those that needed no response.
const MAX_REQUESTS: usize = 1 << 13;

#[derive(Debug, Default)]
pub(in crate::conversation) struct Order<'p> {
    /// Only set if someone releases messages after each packet.
    pub(in crate::conversation) is_enabled: bool,
    /// Connections with data that may still become a message.
    pub(in crate::conversation) holds: Holds,
    /// Connections that wait for the rest of a frame. Its time so far only counts if the rest never arrives.
    pub(in crate::conversation) unfinished_frames: Holds,
    /// Since when TCP reassembly has held back data.
    reassembly: Option<Time>,
    /// Data from before this time is no longer waited for.
    pub(in crate::conversation) floor: Option<Time>,
    /// Time of the newest packet.
    newest: Time,
    /// By how much packets may be older than that, in nanoseconds.
    jitter: i64,
    /// By time and arrival. No time is later than `newest`.
    held: BTreeMap<(Time, u64), Held<'p>>,
    /// What is in order, from the first message of a connection that may be the second leg of a proxy.
    undecided: VecDeque<(Time, Held<'p>, Option<Examined>)>,
    pub(in crate::conversation) legs: Legs,
    arrivals: u64,
    /// Of both queues.
    size: usize,
    /// The position of the last message, if it was held back.
    last: Option<Time>,
    /// Number of messages that were passed on, and their latest time.
    passed: u64,
    latest: Option<Time>,
    connections: HashMap<ConnectionId, Moved>,
    /// The buffer that the next frames may be in.
    buffer: Option<SharedBuffer>,
}

#[derive(Debug)]
enum Held<'p> {
    Message(Box<OwnedMessage<'p>>),
    Unanswered(ConnectionId, u64, Unanswered, Time),
    Connection(Box<ConnectionEvent>),
    Comment(u64, Box<str>),
    /// No more messages of the connection follow.
    End(ConnectionId),
}

/// A connection with messages that were held back.
#[derive(Debug, Default)]
struct Moved {
    /// Positions of the last request and the last response.
    requests_until: Option<Time>,
    responses_until: Option<Time>,
    /// Requests without a response yet, by their provisional numbers.
    requests: BTreeMap<u64, MovedRequest>,
    /// Provisional and final number of the request that was answered last.
    answered: (u64, u64),
}

#[derive(Debug, Clone, Copy)]
struct MovedRequest {
    position: Time,
    /// It gets its final number when it is passed on.
    number: Option<u64>,
    tag: u64,
}

impl Held<'_> {
    fn size(&self) -> usize {
        size_of::<Self>()
            + match self {
                Self::Message(message) => message.size(),
                Self::Connection(_) => size_of::<ConnectionEvent>(),
                Self::Comment(_, text) => text.len(),
                Self::Unanswered(..) | Self::End(_) => 0,
            }
    }
}

impl<'p> Order<'p> {
    pub(in crate::conversation) fn is_empty(&self) -> bool {
        self.held.is_empty() && self.undecided.is_empty()
    }

    /// The number that the sink knows a request by, unless it is still held back.
    pub(in crate::conversation) fn final_number(&self, connection: ConnectionId, provisional: u64) -> Option<u64> {
        let moved = self.connections.get(&connection).and_then(|moved| moved.requests.get(&provisional));
        moved.map_or(Some(provisional), |moved| moved.number)
    }

    /// Messages that are found from now on are not older than this.
    #[inline]
    fn watermark(&mut self) -> Option<Time> {
        let jitter = (self.jitter > 0).then(|| self.newest.after(-self.jitter));
        let unfinished = self.unfinished_frames.earliest(self.floor_of_unfinished_frames());
        let of_connections = earlier(self.holds.earliest(self.floor), unfinished);
        if self.is_enabled { earlier(of_connections, earlier(self.reassembly, jitter)) } else { None }
    }

    /// Frames whose last packet is older than this are no longer waited for. Otherwise, each client that vanishes would fill
    /// the whole window.
    #[inline]
    fn floor_of_unfinished_frames(&self) -> Option<Time> {
        // While reassembly waits for a lost packet, a sender may only seem to be silent.
        if self.size <= WINDOW_FOR_SILENCE || self.reassembly.is_some() {
            return self.floor;
        }
        self.floor.max(Some(self.newest.after(-SILENCE)))
    }

    fn hold(&mut self, position: Time, item: Held<'p>) {
        self.arrivals += 1;
        self.size += item.size();
        self.held.insert((position, self.arrivals), item);
    }

    /// Passes a message on, or holds it back. Its number is provisional. Returns whether it is out of order.
    #[inline]
    pub(in crate::conversation) fn message<S: MessageSink<'p> + ?Sized>(
        &mut self,
        message: &Message<'_, 'p>,
        sink: &mut S,
    ) -> bool {
        self.last = None;
        if !self.held.is_empty() || self.watermark().is_some_and(|watermark| watermark < message.time) {
            let (position, item) = self.copy(message);
            self.hold(position, item);
            return false;
        }
        let examined = if self.is_enabled { self.legs.examine(message) } else { None };
        if !self.undecided.is_empty()
            || examined.is_some() && self.legs.is_undecided(message.connection, message.time, Urgency::None)
        {
            let (position, item) = self.copy(message);
            self.size += item.size();
            self.undecided.push_back((position, item, examined));
            return false;
        }
        if examined.is_some() || message.side() == Side::Response && !self.connections.is_empty() {
            let mut message = *message;
            if let Some(examined) = &examined {
                self.legs.mark(&mut message.envelope, examined);
            }
            self.renumber(&mut message.envelope);
            let is_over = |moved: &Moved| moved.requests.is_empty() && moved.answered.0 == moved.answered.1;
            if self.connections.get(&message.connection).is_some_and(is_over) {
                self.connections.remove(&message.connection);
            }
            sink.message(&message);
        } else {
            sink.message(message);
        }
        self.pass(message.time)
    }

    /// Copies a message that has to wait, and returns its position.
    #[cold]
    fn copy(&mut self, message: &Message<'_, 'p>) -> (Time, Held<'p>) {
        let moved = self.connections.entry(message.connection).or_default();
        let request = message.request.and_then(|request| moved.requests.get(&request.request));
        let earliest = request.map(|request| request.position);
        let until = match message.side() {
            Side::Request => &mut moved.requests_until,
            Side::Response => &mut moved.responses_until,
        };
        let position = earliest.max(*until).map_or(message.time, |earliest| earliest.max(message.time));
        // Times from before the clock was set back lie ahead. There, the message would come after the end of its
        // connection, when the numbers of its requests are forgotten.
        let position = position.min(self.newest);
        *until = Some(position);
        self.last = Some(position);
        (position, Held::Message(Box::new(OwnedMessage::new(message, self.buffer.as_ref()))))
    }

    /// Counts a message that is passed on. Returns whether it is out of order.
    #[inline]
    fn pass(&mut self, position: Time) -> bool {
        self.passed += 1;
        self.latest = self.latest.max(Some(position));
        self.latest.is_some_and(|latest| latest.since(position) >= TOLERANCE)
    }

    /// Replaces the provisional numbers that a response refers to.
    fn renumber(&mut self, response: &mut Envelope<'_>) {
        let (Some(moved), Some(answered)) = (self.connections.get_mut(&response.connection), &mut response.request)
        else {
            return;
        };
        let previous = &mut answered.timing.previous;
        if previous.is_some_and(|previous| previous.get() == moved.answered.0) {
            *previous = NonZeroU64::new(moved.answered.1);
        }
        let provisional = answered.request;
        if let Some(request) = moved.requests.remove(&provisional) {
            (answered.request, answered.tag) = (request.number.unwrap_or(provisional), request.tag);
        }
        moved.answered = (provisional, answered.request);
    }
}

impl<'p, S: MessageSink<'p> + ?Sized> Shared<'p, S> {
    /// See [`MessageSink::buffer`].
    pub(in crate::conversation) fn use_buffer(&mut self, buffer: Option<&SharedBuffer>) {
        self.order.buffer = buffer.cloned();
        self.sink.buffer(buffer);
    }

    /// Notes that the last message may get a response. Returns its tag, unless it is held back.
    #[inline]
    pub(in crate::conversation) fn await_response(&mut self, connection: ConnectionId, number: u64) -> u64 {
        let Some(position) = self.order.last else { return self.sink.request_tag() };
        let requests = &mut self.order.connections.entry(connection).or_default().requests;
        requests.insert(number, MovedRequest { position, number: None, tag: 0 });
        0
    }

    /// Notes that no response will refer to a request that didn't ask for one.
    #[inline]
    pub(in crate::conversation) fn forget_request(&mut self, connection: ConnectionId, number: u64) {
        if let Some(moved) = self.order.connections.get_mut(&connection) {
            moved.requests.remove(&number);
        }
    }

    pub(in crate::conversation) fn unanswered(
        &mut self,
        connection: ConnectionId,
        request: u64,
        reason: Unanswered,
        time: Time,
    ) {
        self.add(Held::Unanswered(connection, request, reason, time));
    }

    pub(in crate::conversation) fn connection_event(&mut self, event: &ConnectionEvent) {
        let item = Held::Connection(Box::new(*event));
        let ConnectionEventKind::LostFraming { side, packet } = event.kind else { return self.add(item) };
        // It may be noticed late, but belongs between the messages of its stream.
        let moved = event.connection.and_then(|connection| self.order.connections.get(&connection));
        let previous =
            moved.and_then(|moved| if side == Side::Request { moved.requests_until } else { moved.responses_until });
        let position = previous.map_or(packet.time, |previous| previous.max(packet.time));
        self.add_at(position.min(self.order.newest), item);
    }

    pub(in crate::conversation) fn comment(&mut self, packet: u64, text: &str) {
        self.add(Held::Comment(packet, text.into()));
    }

    pub(in crate::conversation) fn end_connection(&mut self, connection: ConnectionId) {
        self.add(Held::End(connection));
    }

    /// Adds something that follows all messages so far.
    fn add(&mut self, item: Held<'p>) {
        self.add_at(self.order.newest, item);
    }

    fn add_at(&mut self, position: Time, item: Held<'p>) {
        if self.order.is_empty() && self.order.watermark().is_none() {
            self.release_one(position, item);
        } else {
            self.order.hold(position, item);
            self.make_room();
        }
    }

    /// Sets the time of the current packet.
    #[inline]
    pub(in crate::conversation) fn set_time(&mut self, time: Time) {
        self.now = time;
        let age = self.order.newest.since(time);
        if age < TOLERANCE {
            self.order.newest = self.order.newest.max(time);
        } else if age <= MAX_JITTER {
            self.order.jitter = self.order.jitter.max(2 * age);
        } else {
            self.release_all(Urgency::Now);
            self.counters.out_of_order += u64::from(self.order.latest.take().is_some());
            (self.order.newest, self.order.floor) = (time, None);
        }
    }

    /// Passes on what no other message can precede any more. TCP reassembly has held back data since `reassembly`.
    #[inline]
    pub(in crate::conversation) fn release(&mut self, reassembly: Option<Time>) {
        self.order.reassembly = reassembly;
        if !self.order.is_empty() {
            let watermark = self.order.watermark();
            self.release_while(Urgency::None, |_, position| watermark.is_none_or(|watermark| position <= watermark));
        }
    }

    pub(in crate::conversation) fn release_all(&mut self, urgency: Urgency) {
        self.release_while(urgency, |_, _| true);
    }

    /// Gives up waiting for the oldest data if the window is full.
    #[inline]
    pub(in crate::conversation) fn make_room(&mut self) {
        if self.order.size > WINDOW {
            self.release_decided(Urgency::Now);
        }
        if self.order.size > WINDOW {
            self.release_while(Urgency::None, |size, _| size > WINDOW / 2);
            self.order.floor =
                self.order.held.first_key_value().map(|((time, _), _)| *time).or(Some(self.order.newest));
        }
    }

    fn release_while(&mut self, urgency: Urgency, is_due: impl Fn(usize, Time) -> bool) {
        while let Some(first) = self.order.held.first_entry().filter(|first| is_due(self.order.size, first.key().0)) {
            let ((position, _), item) = first.remove_entry();
            let examined = match &item {
                Held::Message(message) => self.order.legs.examine(&message.borrow(&self.topics, &self.names)),
                Held::End(connection) => {
                    self.order.legs.close(*connection);
                    None
                }
                _ => None,
            };
            self.order.undecided.push_back((position, item, examined));
            self.release_decided(Urgency::None);
        }
        self.release_decided(urgency);
    }

    fn release_decided(&mut self, urgency: Urgency) {
        // Proof may be among the messages that still wait for their order.
        let now = self.order.held.first_key_value().map_or(self.order.newest, |((time, _), _)| *time);
        while let Some((position, mut item, examined)) = self.order.undecided.pop_front() {
            if let (Held::Message(message), Some(found)) = (&mut item, &examined) {
                if self.order.legs.is_undecided(message.envelope.connection, now, urgency) {
                    return self.order.undecided.push_front((position, item, examined));
                }
                self.order.legs.mark(&mut message.envelope, found);
            }
            self.order.size -= item.size();
            self.release_one(position, item);
        }
    }

    fn release_one(&mut self, position: Time, item: Held<'p>) {
        let Self { order, sink, .. } = self;
        match item {
            Held::Message(mut message) => {
                self.counters.out_of_order += u64::from(order.pass(position));
                let envelope = &mut message.envelope;
                let (provisional, connection) =
                    (std::mem::replace(&mut envelope.index, order.passed), envelope.connection);
                order.renumber(envelope);
                sink.buffer(message.buffer());
                sink.message(&message.borrow(&self.topics, &self.names));
                sink.buffer(order.buffer.as_ref());
                let Some(moved) = order.connections.get_mut(&connection) else { return };
                if let Some(request) = moved.requests.get_mut(&provisional) {
                    (request.number, request.tag) = (Some(order.passed), sink.request_tag());
                    if moved.requests.len() > MAX_REQUESTS && order.held.is_empty() && order.undecided.is_empty() {
                        moved.requests.pop_first();
                    }
                }
            }
            Held::Unanswered(connection, request, reason, time) => {
                let moved = order.connections.get_mut(&connection).and_then(|moved| moved.requests.remove(&request));
                sink.unanswered(moved.and_then(|moved| moved.number).unwrap_or(request), reason, time);
            }
            Held::Connection(event) => sink.connection(&event),
            Held::Comment(packet, text) => sink.comment(packet, &text),
            Held::End(connection) => {
                order.connections.remove(&connection);
                order.legs.forget(connection);
            }
        }
    }
}
