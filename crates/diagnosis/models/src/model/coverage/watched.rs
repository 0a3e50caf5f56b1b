//! Proof that the capture would have shown something.
//!
//! Models ask `Coverage::between` while messages arrive. The other questions also depend on the states of TCP, which
//! arrive in no fixed order with messages, so they are for descriptions and rules.

use kafkascope_base::duration::Duration;
use kafkascope_base::measured::Measured;
use kafkascope_base::time::Time;
use kafkascope_protocol::protocol::Side;
use kafkascope_traffic::stream::{Stall, Start, Transport};

use super::concerns::LossIndex;
use super::{Aspect, Concern, Coverage};
use crate::model::Models;
use crate::model::connections::{Connection, Connections};
use crate::observation::Observation;

/// A period in which what the capture doesn't have didn't happen. Only [`Coverage`] creates one.
#[derive(Debug, Clone, Copy)]
pub struct Watched {
    start: Time,
    end: Time,
}

impl Watched {
    pub fn start(self) -> Time {
        self.start
    }

    pub fn end(self) -> Time {
        self.end
    }

    pub fn duration(self) -> Duration {
        self.end - self.start
    }

    /// A figure that nothing can have changed unseen. The models have no other way to an exact one, but adding these up.
    pub fn exact<T>(self, value: T) -> Measured<T> {
        Measured::exact(value)
    }

    /// The part of the period before a time, or all of it for `None`.
    #[must_use]
    pub fn until(self, end: impl Into<Option<Time>>) -> Self {
        Self { end: end.into().map_or(self.end, |end| end.min(self.end)), ..self }
    }
}

/// A period in which a connection was captured, possibly with gaps. It says how long something lasted, but is no proof
/// that something didn't happen.
#[derive(Debug, Clone, Copy)]
pub struct Recorded {
    start: Time,
    end: Time,
}

impl Recorded {
    pub fn end(self) -> Time {
        self.end
    }
}

/// A connection at the time of a message.
#[derive(Debug, Clone, Copy, Default)]
pub struct Moment {
    pub connection: u64,
    pub message: u64,
    pub time: Time,
}

impl Moment {
    pub fn of(message: &Observation<'_>) -> Self {
        Self { connection: message.connection, message: message.index, time: message.time }
    }
}

/// A time between two messages of a client in which its connections had no gap. If it has changed its connection, later
/// messages can still show that others were missed: see [`Coverage::confirm`].
#[derive(Debug, Clone, Copy)]
pub struct Silence {
    connections: [u64; 2],
    period: Watched,
}

impl Silence {
    pub fn duration(self) -> Duration {
        self.period.duration()
    }

    /// The connection that the client had used before, if it has changed its connection.
    pub(crate) fn former_connection(self) -> Option<u64> {
        let [old, new] = self.connections;
        (old != new).then_some(old)
    }
}

/// The questions that come before an exact figure about the state of a group, log or transaction.
impl Models {
    /// The time from `start` until the capture may have lost a message with this concern.
    pub fn watched_from(&self, concern: Concern, start: Time) -> Watched {
        let Coverage { losses, concerns, .. } = &self.coverage;
        let index = concerns.get_or_init(|| LossIndex::new(&losses.all(&self.connections), self));
        Watched { start, end: index.first_after(concern, start).unwrap_or(Time::MAX) }
    }

    /// The proof that the capture has lost no message with this concern in a period.
    pub fn watched(&self, concern: Concern, (start, end): (Time, Time)) -> Option<Watched> {
        let watched = self.watched_from(concern, start);
        (watched.end >= end).then(|| watched.until(end))
    }

    /// Like [`Models::watched`], until the end of the capture. `start` is when the capture last showed the state in question.
    pub fn watched_after(&self, concern: Concern, start: Time) -> Option<Watched> {
        self.watched(concern, (start, Time::MAX))
    }
}

impl Coverage {
    /// The time from an earlier message to the current one, unless their connections have missed something since.
    #[inline]
    pub(crate) fn between(&self, from: Moment, now: &Observation<'_>, aspect: Aspect) -> Option<Silence> {
        let connections = [from.connection, now.connection];
        let is_whole = connections.iter().all(|connection| self.resumed(*connection, aspect) <= from.message);
        is_whole.then_some(Silence { connections, period: Watched { start: from.time, end: now.time } })
    }

    /// The period of a silence, unless the client may have used a connection, or the start of one, that wasn't captured.
    pub fn confirm(&self, silence: Silence, connections: &Connections) -> Option<Watched> {
        let Silence { connections: [old, new], period } = silence;
        if old == new {
            return Some(period);
        }
        let old = connections.get(old)?;
        let new = connections.get(new)?;
        let is_whole = (new.has_start() || new.opened() <= period.start)
            && !old.missed(Side::Request).any_since(period.start)
            && self.packets(old).end >= period.end
            && !self.has_hole((period.start, period.end));
        is_whole.then_some(period)
    }

    /// The start of the first time that isn't over at `time`, and in which any connection may have lost packets.
    fn next_hole(&self, time: Time) -> Option<Time> {
        let hole = if self.has_missed_packets { self.holes.first_after(time) } else { None };
        hole.into_iter().chain(self.blackouts.first_after(time)).min()
    }

    /// Whether packets of any connection may be missing from a period without a trace on that connection.
    pub(crate) fn has_hole(&self, (start, end): (Time, Time)) -> bool {
        start < end && self.next_hole(start).is_some_and(|hole| hole < end)
    }

    /// The time from a connection's first packet for as long as its path was captured, even if it was closed earlier.
    pub fn packets(&self, connection: &Connection) -> Recorded {
        let transport = connection.transport.as_deref();
        let start = connection.opened();
        let last = last_packet(connection);
        if transport.is_some_and(has_vanished) {
            return Recorded { start, end: last };
        }
        let ends = [
            self.end.max(self.last_packet).max(self.last_message),
            transport.and_then(|transport| self.spans.early_end(transport.client.address, transport.server.address)),
            // The connection may have ended in a blackout. If it goes on, its sequence numbers show what was missed.
            self.blackouts.first_after(last),
        ];
        Recorded { start, end: ends.into_iter().flatten().min().map_or(last, |end| end.max(last)) }
    }

    /// The part of a connection's [recording](Coverage::packets) from which the models got messages.
    pub fn messages(&self, connection: &Connection) -> Recorded {
        let Recorded { start, end } = self.packets(connection);
        match self.last_message {
            Some(last) if self.has_range() => Recorded { start, end: end.min(last) },
            _ => Recorded { start, end },
        }
    }

    /// The proof for what one side of a connection didn't send in a period: the capture has all of its packets. The
    /// result ends earlier if the [recording](Coverage::packets) of the connection does.
    pub fn sent_by(&self, side: Side, connection: &Connection, (start, end): (Time, Time)) -> Option<Watched> {
        let end = end.min(self.packets(connection).end);
        // Up to its last packet, the sequence numbers show what is missing.
        let unproven = (last_packet(connection).max(start), end);
        let is_whole = !connection.missed(side).overlaps((start, end)) && !self.has_hole(unproven);
        is_whole.then_some(Watched { start, end })
    }

    /// A period in which the capture has everything that the client and the broker sent on a connection.
    pub fn exchanged(&self, connection: &Connection, period: (Time, Time)) -> Option<Watched> {
        self.sent_by(Side::Request, connection, period).and(self.sent_by(Side::Response, connection, period))
    }

    /// The proof that an acknowledgment didn't come, rather than that the capture has missed it.
    pub fn stall(&self, connection: &Connection, stall: &Stall) -> Option<Watched> {
        let end = stall.start.time.after(stall.duration);
        // An acknowledgment has no sequence number of its own, so only a retransmission shows that there was none.
        let last_proof = stall.last_repeat.unwrap_or(stall.start).time;
        if !stall.is_proven() || self.has_hole((last_proof, end)) {
            return None;
        }
        self.exchanged(connection, (stall.start.time, end))
    }

    /// The proof for what a server never answered: the capture has all that it has sent on a connection.
    pub fn answers(&self, connection: &Connection) -> Option<Watched> {
        let began_earlier = connection.transport.as_ref().is_some_and(|transport| transport.start == Start::Missed);
        // A ClientHello is the first data of its connection.
        if began_earlier && connection.tls().is_none() {
            return None;
        }
        self.sent_by(Side::Response, connection, (connection.opened(), last_packet(connection)))
    }

    /// The time from a message to the end of [its connection's period](Coverage::messages), unless that has missed
    /// something since. It ends at a hole in which the connection may have ended.
    pub fn since(&self, from: Moment, connections: &Connections, aspect: Aspect) -> Option<Watched> {
        let connection = connections.get(from.connection)?;
        let watched = self.all_since(&[connection], from, aspect)?;
        let last = last_packet(connection);
        Some(watched.until(self.next_hole(last).map(|hole| hole.max(last))))
    }

    /// The time from a message for as long as any of a client's connections was captured, unless one of them has missed
    /// something since.
    pub fn all_since(&self, connections: &[&Connection], from: Moment, aspect: Aspect) -> Option<Watched> {
        if !connections.iter().all(|connection| self.is_whole(connection, from, aspect)) {
            return None;
        }
        let end = connections.iter().map(|connection| self.messages(connection).end).max()?;
        Some(Watched { start: from.time, end })
    }

    /// The proof for what never happened on a connection: all of its messages in the time of the capture are known.
    pub fn throughout(&self, connection: &Connection) -> Option<Watched> {
        if self.has_range() || !self.is_whole(connection, Moment::default(), Aspect::Messages) {
            return None;
        }
        let Recorded { start, end } = self.packets(connection);
        Some(Watched { start, end })
    }

    /// The proof for what never happened in the whole life of a connection: the capture also has its start.
    pub fn lifetime(&self, connection: &Connection) -> Option<Watched> {
        if connection.has_start() { self.throughout(connection) } else { None }
    }

    /// Whether all messages of the connection were captured in full.
    pub fn has_whole_messages(&self, connection: &Connection) -> bool {
        self.is_whole(connection, Moment::default(), Aspect::Contents)
    }

    fn is_whole(&self, connection: &Connection, from: Moment, aspect: Aspect) -> bool {
        // No message follows a gap at the end, but the receiver has acknowledged its bytes.
        aspect.sides().iter().all(|side| !connection.missed(*side).any_since(from.time))
            && connection.number.is_none_or(|number| self.resumed(number, aspect) <= from.message)
            && !connection.is_undecrypted()
            && !connection.may_hide_messages()
    }
}

fn last_packet(connection: &Connection) -> Time {
    connection.transport.as_ref().map_or(connection.last, |transport| transport.last.max(connection.last))
}

/// Whether the capture has lost sight of an open connection: its last data was neither acknowledged nor sent again.
/// TCP always does one of the two.
fn has_vanished(transport: &Transport) -> bool {
    let sides = [&transport.client.sent, &transport.server.sent];
    // A capture filter may only let packets with data pass.
    let has_acknowledgments = sides.iter().any(|sent| sent.packets > sent.segments + u64::from(sent.syns));
    let is_left_hanging = |stall: Stall| stall.size > 0 && stall.repeats == 0 && !stall.is_unseen;
    transport.is_final
        && transport.closed.is_none()
        && !transport.is_generated()
        && has_acknowledgments
        && sides.iter().all(|sent| sent.packets > 0)
        && sides.iter().any(|sent| sent.last_stall.is_some_and(is_left_hanging))
}
