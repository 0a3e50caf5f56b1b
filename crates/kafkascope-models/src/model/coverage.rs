//! What was watched and when, and what the filter selects of it.
//!
//! That something isn't in a capture only shows that it didn't happen if the capture would have had it. So such a claim
//! takes its period from a [`Watched`], which can only be had from here.

mod blackouts;
mod holes;
mod watched;

use std::net::SocketAddr;
use std::sync::Arc;

use kafkascope_base::bounded::Table;
use kafkascope_base::time::Time;
use kafkascope_protocol::protocol::{ApiKey, Side};
use kafkascope_query::exchange::{Exchange, Outcome};
use kafkascope_traffic::conversation::Unanswered;
use kafkascope_traffic::stream::{Spans, Transport};

use self::blackouts::Blackouts;
use self::holes::{Gap, Holes};
pub use self::watched::{Moment, Recorded, Silence, Watched};
use super::connections::Connections;
use crate::observation::Observation;

#[derive(Debug, Default)]
pub struct Coverage {
    /// Only what matches a filter is reported.
    pub is_filtered: bool,
    has_range: bool,
    last_message: Option<Time>,
    last_packet: Option<Time>,
    spans: Arc<Spans>,
    /// By connection, for those that have missed something, and by [`Aspect`]: the message from which on nothing is missing.
    resumed: Table<u64, [u64; 3]>,
    blackouts: Blackouts,
    holes: Holes,
    /// Acknowledgments show that whole packets are missing. Otherwise, gaps come from truncated packets.
    has_missed_packets: bool,
    /// Requests that need a response, and responses whose request is known.
    pub asked: u64,
    pub answered: u64,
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

/// The messages that match the filter.
#[derive(Debug, Default)]
pub struct Selected {
    pub messages: u64,
    /// Copies that a proxy has forwarded. They are in none of the other figures.
    pub forwarded: u64,
    /// Messages with missing bytes or an unknown layout, and responses with faults outside of batches.
    pub undecoded: u64,
    /// Times of the first and the last one.
    pub times: Option<(Time, Time)>,
    /// Their API keys as a bit set. The last bit stands for all others.
    apis: u128,
}

const OTHER_API: i16 = 127;

impl Selected {
    pub fn apis(&self) -> impl Iterator<Item = ApiKey> {
        (0..=OTHER_API).filter(|key| self.apis & 1 << key != 0).map(ApiKey)
    }

    /// Whether a period overlaps with that of the messages, or with a client's reaction to the last one.
    pub fn overlaps(&self, (start, end): (Time, Time)) -> bool {
        self.times.is_some_and(|(first, last)| end >= first && start.since(last) <= 2 * Time::SECOND)
    }
}

impl Coverage {
    pub fn new(is_filtered: bool, has_range: bool) -> Self {
        Self { is_filtered, has_range, ..Self::default() }
    }

    /// Whether the models only got the messages in a range of time, but TCP and TLS of whole connections.
    pub fn has_range(&self) -> bool {
        self.has_range
    }

    /// How far the reading has got. Not every connection was watched until then.
    pub fn last_message(&self) -> Option<Time> {
        self.last_message
    }

    pub fn use_spans(&mut self, spans: Arc<Spans>) {
        self.spans = spans;
    }

    /// The end of the files that have a connection, if others go on.
    pub(super) fn early_end(&self, [client, server]: [SocketAddr; 2]) -> Option<Time> {
        self.spans.early_end(client, server)
    }

    /// For a follower that starts with these connections.
    pub(super) fn successor(&self, connections: &Connections) -> Self {
        let mut next = Self { last_packet: self.last_packet, ..Self::new(self.is_filtered, self.has_range) };
        for (number, resumed) in self.resumed.rows().filter(|(number, _)| connections.get(**number).is_some()) {
            *next.resumed.row(*number).1 = *resumed;
        }
        next
    }

    pub(super) fn transport(&mut self, transport: &Transport) {
        self.last_packet = self.last_packet.max(Some(transport.last));
        self.has_missed_packets |= transport.total(|sent| sent.not_captured) > 0;
    }

    #[inline]
    fn resumed(&self, connection: u64, aspect: Aspect) -> u64 {
        let known = self.resumed.get(&connection).or(self.resumed.others());
        known.and_then(|known| known.get(aspect as usize)).copied().unwrap_or(0)
    }

    /// Something is missing before the message `next`: whole messages, or else only parts of one.
    fn miss(&mut self, connection: u64, side: Side, next: u64, is_whole: bool) {
        let affected = [side == Side::Request, is_whole, true];
        for (resumed, _) in self.resumed.row(connection).1.iter_mut().zip(affected).filter(|(_, is)| *is) {
            *resumed = next.max(*resumed);
        }
    }

    pub(super) fn exchange(&mut self, exchange: &Exchange<Observation<'_>>) {
        match (exchange.request(), exchange.response(), exchange.outcome) {
            (None, Some(response), _) if !response.is_at_edge => {
                self.miss(response.connection, Side::Request, response.index, true);
            }
            // A slice leaves out messages without a gap in the stream.
            (Some(request), _, Outcome::Unanswered(Unanswered::NotCaptured | Unanswered::Skipped, _)) => {
                self.miss(request.connection, Side::Response, request.index + 1, true);
            }
            _ => {}
        }
    }

    /// Notes the time in which messages of a connection are missing before this one.
    #[cold]
    fn add_gap(&mut self, message: &Observation<'_>, connections: &Connections) {
        let Some(connection) = connections.get(message.connection).filter(|known| known.first.is_some()) else {
            return;
        };
        self.blackouts.gap(connection.last);
        // The correlation ids on both sides of one lost exchange differ by two.
        let ids = connection.last_correlation.zip(message.framing.correlation);
        let is_long = ids.is_some_and(|(before, after)| before.abs_diff(after) > 2);
        self.holes.add(Gap { connection: message.connection, start: connection.last, end: message.time, is_long });
    }

    /// Adds a message that `connections` doesn't have yet.
    pub(super) fn message(&mut self, message: &Observation<'_>, connections: &Connections) {
        self.blackouts.pause(self.last_message.unwrap_or(message.time), message.time);
        self.last_message = self.last_message.max(Some(message.time));
        if message.follows_gap || message.is_incomplete && !message.is_at_edge {
            self.miss(message.connection, message.side, message.index, message.follows_gap);
            if message.follows_gap {
                self.add_gap(message, connections);
            }
        }
        self.asked += u64::from(message.is_request() && message.expects_response());
        self.answered += u64::from(message.answers.is_some());
        if !message.is_match {
            return;
        }
        let selected = &mut self.selected;
        selected.messages += 1;
        let is_faulty = message.fault.is_some() && !message.is_request() && !message.has_corrupt_batch;
        selected.undecoded += u64::from((!message.is_decoded && !message.is_at_edge) || is_faulty);
        selected.apis |=
            1 << message.key.map(|key| key.0).filter(|key| (0..OTHER_API).contains(key)).unwrap_or(OTHER_API);
        // Some responses are only passed on when their connection ends.
        let (first, last) = selected.times.unwrap_or((message.time, message.time));
        selected.times = Some((first.min(message.time), last.max(message.time)));
    }
}
