//! How a TCP connection fared: its start and end, retransmissions, windows and TLS handshake.
//!
//! It is only measured on request ([`MessageReader::watch`](crate::conversation::MessageReader::watch)), and holds wherever on the path
//! the capture was taken. With offloading, a segment may stand for several on the wire.

mod obstacle;
mod sender;
#[cfg(test)]
mod tests;
mod turns;
mod watch;

use std::net::SocketAddr;

use arrayvec::ArrayVec;
use kafkascope_base::time::Time;

pub use self::obstacle::{Obstacle, ObstacleKind};
pub(super) use self::sender::MIN_TIMEOUT;
pub use self::turns::{Unheard, Usage, Waits};
pub(super) use self::watch::{Watch, Watcher};
use super::sink::{ConnectionId, Direction, FirstClose, Mark};
use super::tls::Handshake;
use crate::capture::Generator;

/// The state of a connection at some time. Later ones with the same first packet replace it. Durations are in
/// nanoseconds.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Transport {
    /// `None` if it wasn't established.
    pub connection: Option<ConnectionId>,
    /// The first packet.
    pub opened: Mark,
    /// Time of the last packet.
    pub last: Time,
    /// The time of this state. The capture has gone on at least until then.
    pub captured_until: Time,
    /// How it began.
    pub start: Start,
    /// The side that sent the SYN or, if that wasn't captured, the first data.
    pub client: Peer,
    /// The other side.
    pub server: Peer,
    /// The first FIN or RST. [`Direction::Forward`] is the client.
    pub closed: Option<FirstClose>,
    /// No later state follows.
    pub is_final: bool,
    /// Its directions have different clocks, so neither the times between them nor the order of their packets is known.
    pub has_two_clocks: bool,
    /// The longest time without a packet.
    pub longest_idle: i64,
    /// Set if a ClientHello was captured.
    pub tls: Option<Box<Handshake>>,
    /// It began before the capture, and one of its first segments starts with a TLS record.
    pub has_tls_records: bool,
    /// Whether its server is a broker, if the user or a proxy has said so.
    pub is_kafka: Option<bool>,
    /// What its packets were generated from, unless they were captured.
    pub generator: Option<Generator>,
}

impl Transport {
    /// Whether its packets were generated, so that they show neither the network nor TLS.
    pub fn is_generated(&self) -> bool {
        self.generator.is_some()
    }
}

/// How a connection began.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Start {
    /// Before the capture did.
    Missed,
    /// With a handshake that was captured.
    Established,
    /// A RST answered the SYN.
    Refused,
    /// Nothing but SYNs was captured.
    Unanswered,
}

/// One side of a connection.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Peer {
    /// Its address in the packets.
    pub address: SocketAddr,
    /// From the capture point to this side and back, if the handshake shows it.
    pub round_trip: Option<i64>,
    /// Its stream.
    pub sent: Sent,
}

/// What one side has sent, and what became of it.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct Sent {
    /// All its packets.
    pub packets: u64,
    /// Its SYNs, without copies.
    pub syns: u32,
    /// Segments with data.
    pub segments: u64,
    /// Length of the stream.
    pub bytes: u64,
    /// As its SYN announces it.
    pub max_segment_size: Option<u16>,
    /// Also in its SYN.
    pub window_scale: Option<u8>,
    /// The largest window that it has offered since, without that scale.
    pub largest_window: u16,
    /// Milliseconds between its segments while the other side sent no data: in pauses of at least 1, 2, 4, … of them.
    pub pauses: [u32; 12],
    /// The largest segment that was acknowledged without a retransmission.
    pub largest_delivered: u32,
    /// Segments whose data, FIN or successful SYN was sent before, even if the first ones didn't reach the capture point.
    pub retransmissions: u64,
    /// Those that weren't needed: the receiver had acknowledged the data, or has reported it as a duplicate.
    pub harmless: u64,
    /// Segments that only arrived when they were sent again.
    pub losses: u64,
    /// The first retransmissions of them.
    pub first_losses: ArrayVec<Mark, 3>,
    /// Time for which losses have held up the stream.
    pub recovery: i64,
    /// Bytes that were acknowledged but aren't in the capture, so they were lost there and not on the network.
    pub not_captured: u64,
    /// When a packet last showed that earlier bytes were missing. It only has a meaning with `not_captured`.
    pub last_hole: Time,
    /// The shortest time from a segment to its acknowledgment, once several were timed. The round trip from the capture
    /// point to the receiver is no longer than that.
    pub quickest_acknowledgment: Option<i64>,
    /// Bytes without an acknowledgment.
    pub unacknowledged: u64,
    /// The longest stall that has ended.
    pub longest_stall: Option<Stall>,
    /// The stall that hasn't.
    pub last_stall: Option<Stall>,
    /// Segments in which this side said that it can't take more data.
    pub zero_windows: u64,
    /// Start and duration of the longest time without a window.
    pub longest_zero_window: Option<(Mark, i64)>,
    /// The longest part of any such time in which this side sent no data either.
    pub zero_window_silence: i64,
    /// The sum of all times without a window.
    pub zero_window_time: i64,
    /// Its first FIN or RST.
    pub closed: Option<Mark>,
    /// The receiver has acknowledged one number more than was captured at the end of the stream, as it does for a FIN.
    pub has_unseen_end: bool,
    /// How it has waited for data of the other side.
    pub waits: Waits,
    /// Payload of captured segments that can't be read: it was cut off, or a slice has masked all of it.
    pub unreadable_bytes: u64,
}

impl Sent {
    /// Drops all that was concluded from the packets of the other side.
    fn keep_only_counts(&mut self) {
        let Self { packets, syns, segments, bytes, closed, .. } = *self;
        *self = Self { packets, syns, segments, bytes, closed, ..Self::default() };
    }
}

/// A time in which the receiver acknowledged nothing of what it was sent.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub struct Stall {
    /// The packet from which on an acknowledgment was due.
    pub start: Mark,
    /// Until the acknowledgment, the RST or the last packet.
    pub duration: i64,
    /// How long the connection had no packets before.
    pub idle: i64,
    /// Size of the first segment that is missing; 0 for a keep-alive.
    pub size: u32,
    /// Number of retransmissions or further keep-alives.
    pub repeats: u32,
    /// The last of them.
    pub last_repeat: Option<Mark>,
    /// The bytes didn't even reach the capture point, but later ones did.
    pub is_unseen: bool,
    /// The receiver has sent something in the meantime, other than a RST.
    pub is_heard: bool,
    /// The receiver has answered with a RST.
    pub is_reset: bool,
}

impl Stall {
    /// Otherwise, the capture may just have missed the acknowledgment.
    pub fn is_proven(&self) -> bool {
        self.repeats > 0 || self.is_unseen && self.is_heard
    }
}

impl Transport {
    /// Exchanges client and server, for connections whose first captured data was from the server.
    pub fn reverse(&mut self) {
        std::mem::swap(&mut self.client, &mut self.server);
        if let Some(closed) = &mut self.closed {
            closed.by = closed.by.opposite();
        }
    }

    /// Whether the capture lacks the packets of one side. A side whose peer waits for it in vain has sent none.
    pub fn is_one_way(&self) -> bool {
        let lacks_receiver = |(_, sender, receiver): &(Direction, &Peer, &Peer)| {
            receiver.sent.packets == 0 && sender.sent.last_stall.is_none()
        };
        self.directions().iter().any(lacks_receiver)
    }

    /// Drops what was concluded from missing acknowledgments, because the capture lacks their direction.
    pub(super) fn forget_acknowledgments(&mut self) {
        for sent in [&mut self.client.sent, &mut self.server.sent] {
            sent.unacknowledged = 0;
            sent.last_stall = None;
        }
    }

    /// Drops what was concluded from comparing the directions, because they have different clocks.
    pub(super) fn forget_times(&mut self) {
        self.has_two_clocks = true;
        for peer in [&mut self.client, &mut self.server] {
            peer.round_trip = None;
            peer.sent.keep_only_counts();
        }
    }

    /// Each side as the sender, with the receiver.
    pub fn directions(&self) -> [(Direction, &Peer, &Peer); 2] {
        [(Direction::Forward, &self.client, &self.server), (Direction::Backward, &self.server, &self.client)]
    }

    /// The sum of a number over both sides.
    pub fn total(&self, number: impl Fn(&Sent) -> u64) -> u64 {
        number(&self.client.sent).saturating_add(number(&self.server.sent))
    }

    /// The time of the first FIN or RST, if this side has sent it.
    pub fn closed_by(&self, side: Direction) -> Option<Time> {
        self.closed.filter(|closed| closed.by == side).map(|closed| closed.time)
    }

    /// Whether the client couldn't connect.
    pub fn has_failed(&self) -> bool {
        matches!(self.start, Start::Refused | Start::Unanswered)
    }
}
