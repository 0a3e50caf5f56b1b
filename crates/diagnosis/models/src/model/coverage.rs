//! What was watched and when, and what the filter selects of it.
//!
//! That something isn't in a capture only shows that it didn't happen if the capture would have had it. So such a claim
//! takes its period from a [`Watched`], which can only be had from here.
//!
//! The model learns what was missed from gaps in streams, truncated messages and exchanges that lack one half. From these,
//! it infers the times in which any connection may have lost packets (`holes` and `blackouts`). It answers questions
//! about connections in `watched`, and about clients and hosts in `clients`.
//!
//! A figure about the state of a group, log or transaction rests on messages of several connections. `losses` keeps what each
//! connection has lost, and `concerns` finds the figures that this can have changed. [`Models::watched`](super::Models::watched)
//! answers for them, and an exact figure is built from that answer.
//!
//! It keeps 4,096 holes and as many blackouts. Beyond that, the oldest ones are joined, so that less counts as watched.

mod blackouts;
mod clients;
mod concerns;
mod holes;
mod losses;
mod selected;
mod watched;

use std::net::SocketAddr;
use std::sync::{Arc, OnceLock};

use kafkascope_base::bounded::Table;
use kafkascope_base::time::Time;
use kafkascope_document::Filtering;
use kafkascope_protocol::protocol::Side;
use kafkascope_query::exchange::{Exchange, Outcome};
use kafkascope_traffic::conversation::Unanswered;
use kafkascope_traffic::stream::{ConnectionId, Spans, Transport};

use self::blackouts::Blackouts;
pub use self::clients::Blind;
pub(crate) use self::clients::{ClientIndex, Vantage};
pub use self::concerns::Concern;
use self::concerns::LossIndex;
use self::holes::{Gap, Holes};
use self::losses::Losses;
pub use self::selected::Selected;
pub use self::watched::{Moment, Recorded, Silence, Watched};
use super::connections::{Connections, Purposes};
use crate::observation::Observation;

#[derive(Debug, Default)]
pub struct Coverage {
    /// Only what matches a filter is reported.
    pub filtering: Filtering,
    /// A request log has left out records, so no count of them is known.
    pub lacks_records: bool,
    last_message: Option<Time>,
    last_packet: Option<Time>,
    /// The capture has gone on until then, maybe without packets.
    end: Option<Time>,
    /// The times that the files of each capture point cover.
    spans: Arc<Spans>,
    /// The connections that have missed something, by number.
    resumed: Table<u64, Resumed>,
    blackouts: Blackouts,
    holes: Holes,
    /// Acknowledgments show that whole packets are missing. Otherwise, gaps come from truncated packets.
    has_missed_packets: bool,
    losses: Losses,
    clients: OnceLock<ClientIndex>,
    concerns: OnceLock<LossIndex>,
    /// The number of requests that need a response.
    pub asked: u64,
    /// The number of responses whose request is known.
    pub answered: u64,
    /// The number of messages, selected or not.
    pub messages: u64,
    /// How many of them weren't fully decoded: see [`Selected::undecoded`].
    pub undecoded: u64,
    /// The records that weren't decompressed, as often as they were sent.
    pub unread_records: u64,
    pub selected: Selected,
}

/// What a claim needs to have seen of a connection.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum Aspect {
    /// Every request, with all its fields.
    Requests,
    /// Every request and response, even if it is truncated.
    Messages,
    /// Every request and response, with all its fields.
    Contents,
}

impl Aspect {
    fn sides(self) -> &'static [Side] {
        if self == Self::Requests { &[Side::Request] } else { &[Side::Request, Side::Response] }
    }
}

/// For each [`Aspect`] of a connection, the number of the message from which on nothing is missing.
#[derive(Debug, Default, Clone, Copy)]
struct Resumed {
    requests: u64,
    messages: u64,
    contents: u64,
}

/// How much the capture has missed.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
enum Missed {
    WholeMessages,
    PartOfMessage,
}

impl Coverage {
    pub fn new(filtering: Filtering) -> Self {
        Self { filtering, ..Self::default() }
    }

    /// Whether the models only got the messages in a range of time, but TCP and TLS of whole connections.
    pub fn has_range(&self) -> bool {
        self.filtering.by_range
    }

    /// How far the reading has got. Not every connection was watched until then.
    pub fn last_message(&self) -> Option<Time> {
        self.last_message
    }

    /// The time of the last packet of any TCP connection.
    pub fn last_packet(&self) -> Option<Time> {
        self.last_packet
    }

    /// Drops what was derived from the other models, because these are about to change.
    pub(crate) fn invalidate_indexes(&mut self) {
        self.clients.take();
        self.concerns.take();
    }

    pub(crate) fn use_spans(&mut self, spans: Arc<Spans>) {
        self.invalidate_indexes();
        self.spans = spans;
    }

    /// The end of the files that have a connection, if others go on.
    pub(super) fn early_end(&self, [client, server]: [SocketAddr; 2]) -> Option<Time> {
        self.spans.early_end(client, server)
    }

    /// The coverage for a follower that starts with these connections.
    pub(super) fn successor(&self, connections: &Connections) -> Self {
        let mut next = Self { last_packet: self.last_packet, end: self.end, ..Self::new(self.filtering) };
        for (number, resumed) in self.resumed.rows().filter(|(number, _)| connections.get(**number).is_some()) {
            let (_, inherited) = next.resumed.row(*number);
            *inherited = *resumed;
        }
        next
    }

    pub(super) fn extend_to(&mut self, time: Time) {
        self.invalidate_indexes();
        self.end = self.end.max(Some(time));
    }

    pub(super) fn transport(&mut self, transport: &Transport) {
        self.extend_to(transport.captured_until);
        self.last_packet = self.last_packet.max(Some(transport.last));
        self.has_missed_packets |= transport.total(|sent| sent.not_captured) > 0;
        if let Some(ConnectionId(connection)) = transport.connection
            && transport.has_two_clocks
        {
            // A message that comes at the wrong time is missing at the right one.
            self.miss(connection, Side::Request, u64::MAX, Missed::WholeMessages);
            self.losses.add(connection, None, (transport.opened.time, Time::MAX));
        }
    }

    /// The number of the message from which on a connection has missed nothing.
    #[inline]
    fn resumed(&self, connection: u64, aspect: Aspect) -> u64 {
        let Some(resumed) = self.resumed.get(&connection).or(self.resumed.others()) else { return 0 };
        match aspect {
            Aspect::Requests => resumed.requests,
            Aspect::Messages => resumed.messages,
            Aspect::Contents => resumed.contents,
        }
    }

    /// Notes that something of one side is missing before the message `next`.
    fn miss(&mut self, connection: u64, side: Side, next: u64, missed: Missed) {
        let (_, resumed) = self.resumed.row(connection);
        resumed.contents = resumed.contents.max(next);
        if side == Side::Request {
            resumed.requests = resumed.requests.max(next);
        }
        if missed == Missed::WholeMessages {
            resumed.messages = resumed.messages.max(next);
        }
    }

    pub(super) fn exchange(&mut self, exchange: &Exchange<Observation<'_>>) {
        match (exchange.request(), exchange.response(), exchange.outcome) {
            (None, Some(response), _) if !response.is_at_edge => {
                self.miss(response.connection, Side::Request, response.index, Missed::WholeMessages);
            }
            // A slice leaves out messages without a gap in the stream.
            (Some(request), _, Outcome::Unanswered(Unanswered::NotCaptured | Unanswered::Skipped, noticed)) => {
                self.miss(request.connection, Side::Response, request.index + 1, Missed::WholeMessages);
                self.losses.add(request.connection, Purposes::of(request), (request.time, noticed));
            }
            _ => {}
        }
    }

    /// Notes the time in which messages of a connection are missing before this one.
    #[cold]
    fn add_gap(&mut self, message: &Observation<'_>, connections: &Connections) {
        let Some(connection) = connections.get(message.connection).filter(|connection| connection.has_messages())
        else {
            return;
        };
        self.blackouts.gap(connection.last);
        // The correlation ids on both sides of one lost exchange differ by two.
        let ids = connection.last_correlation.zip(message.framing.correlation);
        let is_long = ids.is_some_and(|(before, after)| before.abs_diff(after) > 2);
        self.holes.add(Gap { connection: message.connection, start: connection.last, end: message.time, is_long });
    }

    /// Notes the requests that are missing before a message, and the part of it that is. Lost responses show in exchanges.
    #[cold]
    fn add_losses(&mut self, message: &Observation<'_>, connections: &Connections) {
        let lacks_request = !message.is_request() && message.answers.is_none() && !message.is_at_edge;
        if lacks_request || message.is_request() && message.follows_gap {
            let previous = connections.get(message.connection).and_then(|known| known.last_of(Side::Request));
            let period = (previous.unwrap_or(Time::MIN), message.time);
            self.losses.add(message.connection, None, period);
            // The response may show that the connection has a further use.
            if lacks_request && let Some(purposes) = Purposes::of(message) {
                self.losses.add(message.connection, Some(purposes), period);
            }
        }
        if !message.framing.is_whole && !message.is_at_edge && !message.is_unfinished {
            // The effect of a request begins before its response.
            let latency = message.answers.map_or(0, |answered| answered.latency);
            self.losses.add(
                message.connection,
                Purposes::of(message),
                (message.time.after(latency.saturating_neg()), message.time),
            );
        }
    }

    /// Adds a message that `connections` doesn't have yet.
    pub(super) fn message(&mut self, message: &Observation<'_>, connections: &Connections) {
        self.blackouts.pause(self.last_message.unwrap_or(message.time), message.time);
        self.last_message = self.last_message.max(Some(message.time));
        if message.follows_gap {
            self.miss(message.connection, message.side, message.index, Missed::WholeMessages);
            self.add_gap(message, connections);
        } else if message.is_incomplete && !message.is_at_edge || message.framing.is_placeholder {
            self.miss(message.connection, message.side, message.index, Missed::PartOfMessage);
        }
        let lacks_request = !message.is_request() && message.answers.is_none();
        if message.follows_gap || lacks_request || !message.framing.is_whole {
            self.add_losses(message, connections);
        }
        self.lacks_records |= message.lacks_records;
        self.asked += u64::from(message.is_request() && message.expects_response());
        self.answered += u64::from(message.answers.is_some());
        let is_faulty = message.fault.is_some() && !message.is_request() && !message.has_corrupt_batch;
        let is_undecoded = (!message.is_decoded && !message.is_at_edge) || is_faulty;
        self.messages += 1;
        self.undecoded += u64::from(is_undecoded);
        self.unread_records += message.unread_records();
        if message.is_match {
            self.selected.add(message, is_undecoded);
        }
    }
}
