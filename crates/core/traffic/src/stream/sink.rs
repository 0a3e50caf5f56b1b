//! The interface between reassembly and the consumers of streams.

use std::net::SocketAddr;

use kafkascope_base::time::Time;

use super::tls::Tls;
use crate::capture::Location;

/// Number of a connection, from 1 in order of appearance.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord, Hash)]
pub struct ConnectionId(pub u64);

/// A TCP connection.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct Connection {
    /// Number of the connection.
    pub id: ConnectionId,
    /// Sender of the SYN, or of the first data if no SYN was captured.
    pub initiator: SocketAddr,
    /// The other side.
    pub responder: SocketAddr,
    /// A SYN was captured, so it is certain which side is the initiator.
    pub handshake: bool,
    /// Time of the first packet.
    pub opened: Time,
    /// Nanoseconds from the SYN to its answer, if both were captured and the SYN was sent once.
    pub round_trip: Option<i64>,
    /// Set if the streams were decrypted.
    pub tls: Option<Tls>,
}

impl Connection {
    /// Returns the sender of a stream.
    pub fn sender(&self, direction: Direction) -> SocketAddr {
        match direction {
            Direction::Forward => self.initiator,
            Direction::Backward => self.responder,
        }
    }
}

/// One of the two streams of a connection.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord, Hash)]
pub enum Direction {
    /// From the initiator.
    Forward,
    /// To the initiator.
    Backward,
}

impl Direction {
    /// Returns the other direction.
    #[must_use]
    pub fn opposite(self) -> Self {
        match self {
            Self::Forward => Self::Backward,
            Self::Backward => Self::Forward,
        }
    }
}

/// Where data comes from.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub struct Origin {
    /// Number of the packet.
    pub packet: u64,
    /// Time of the packet.
    pub time: Time,
    /// That time is contradicted or estimated, so no duration may be measured with it.
    pub is_untimed: bool,
    /// Offset of the first byte in the stream, which starts after the SYN or with the first captured byte.
    pub offset: u64,
    /// Position of the data in the capture.
    pub place: Location,
    /// Number of the TLS record, from 1 in its direction; 0 without TLS.
    pub record: u32,
    /// Where its segment stands in TCP.
    pub tcp: TcpNumbers,
}

/// The sequence number and the acknowledgment of a segment. They order the data of both directions without a clock,
/// also under TLS. Data that didn't come from TCP has zeros, which order nothing.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub struct TcpNumbers {
    /// The sequence number of its first new byte.
    pub sequence: u32,
    /// The sequence number that its sender expected next.
    pub acknowledgment: u32,
}

impl TcpNumbers {
    /// The numbers of data that didn't come from TCP.
    pub const NONE: Self = Self { sequence: 0, acknowledgment: 0 };

    /// Whether its sender had got the start of a segment of the other side.
    pub(crate) fn acknowledges(self, other: Self) -> bool {
        self.acknowledgment.wrapping_sub(other.sequence).cast_signed() > 0
    }

    /// Whether its sender had yet to get a segment of the other side. Numbers that are far apart show nothing: a
    /// firewall between two capture points may have rewritten them.
    pub(crate) fn awaits(self, other: Self) -> bool {
        const MAX_DISTANCE: u32 = 16 << 20;
        other.sequence.wrapping_sub(self.acknowledgment) <= MAX_DISTANCE
    }

    /// Whether both sides agree that a segment of the other side was sent after this one had arrived.
    pub(crate) fn precedes(self, other: Self) -> bool {
        self.awaits(other) && other.acknowledges(self)
    }
}

/// A packet.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, PartialOrd, Ord)]
pub struct Mark {
    /// Its number.
    pub packet: u64,
    /// Its time.
    pub time: Time,
}

/// Missing bytes of a stream.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct Gap {
    /// Offset of the first missing byte in the stream.
    pub offset: u64,
    /// Number of missing bytes.
    pub missing: u64,
    /// Reliability of that number.
    pub extent: Extent,
    /// Why the bytes are missing.
    pub cause: GapCause,
    /// Packet at which the bytes were given up.
    pub packet: u64,
    /// Time of that packet.
    pub time: Time,
}

/// Reliability of [`Gap::missing`].
#[derive(Clone, Copy, Debug, PartialEq, Eq, Hash)]
pub enum Extent {
    /// The number is exact.
    Exact,
    /// There may be fewer bytes: missing TLS records may contain something other than data.
    AtMost,
    /// The number is a guess.
    Unknown,
}

impl Gap {
    /// Whether its connection was given up. No more bytes may follow then, although they are still sent.
    pub(crate) fn is_given_up(&self) -> bool {
        (self.cause, self.extent) == (GapCause::BufferLimit, Extent::Unknown)
    }
}

/// Why bytes are missing.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Hash)]
pub enum GapCause {
    /// Their packets weren't captured.
    NotCaptured,
    /// Their packet was truncated (snap length).
    Truncated,
    /// The buffer limit was reached while waiting for them, or their connection was given up.
    BufferLimit,
    /// They can't be decrypted.
    Undecrypted,
}

/// How a connection ended.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Hash)]
pub enum Close {
    /// Both sides sent a FIN.
    Finished,
    /// One side sent a RST.
    Reset,
    /// Its ports were reused for another connection.
    Reused,
    /// It was idle when the limit of connections was reached.
    Evicted,
    /// The capture ended.
    EndOfCapture,
}

/// The end of a connection.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct End {
    /// Why the connection isn't followed any longer.
    pub how: Close,
    /// The first FIN or RST, if one was captured.
    pub first: Option<FirstClose>,
    /// The responder sent data.
    pub is_answered: bool,
    /// The capture lacks the packets of one side.
    pub is_one_way: bool,
    /// For the forward and the backward stream: see [`End::lacks_last_bytes`].
    pub has_sent_more: [bool; 2],
}

impl End {
    /// Whether the sequence number of an ACK or RST shows that a stream has more bytes than were delivered or reported
    /// as a gap.
    pub fn lacks_last_bytes(&self, direction: Direction) -> bool {
        let [forward, backward] = self.has_sent_more;
        if direction == Direction::Forward { forward } else { backward }
    }
}

/// The first FIN or RST of a connection.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct FirstClose {
    /// Stream of its sender, or of the side whose TLS alert it answers.
    pub by: Direction,
    /// Time of its packet.
    pub time: Time,
    /// It was a RST.
    pub is_reset: bool,
}

impl From<Close> for End {
    fn from(how: Close) -> Self {
        Self { how, first: None, is_answered: false, is_one_way: false, has_sent_more: [false; 2] }
    }
}

/// Receives the streams of connections.
pub trait StreamSink {
    /// A new connection. Data or a gap follows immediately.
    fn open(&mut self, connection: &Connection);

    /// The next bytes of a stream, which continue after the previous data or gap.
    fn data(&mut self, connection: &Connection, direction: Direction, bytes: &[u8], origin: Origin);

    /// The next bytes of a stream are missing.
    fn gap(&mut self, connection: &Connection, direction: Direction, gap: Gap);

    /// This many bytes of a connection were captured for the first time, but won't be delivered. It may also be called
    /// after the end of the connection.
    fn discard(&mut self, connection: ConnectionId, bytes: u64) {
        let _ = (connection, bytes);
    }

    /// The end of a connection.
    fn close(&mut self, connection: &Connection, end: End);

    /// The end of a TLS connection of which no data was decrypted, so that the sink doesn't know it.
    fn close_undecrypted(&mut self, connection: &Connection, end: End) {
        let _ = (connection, end);
    }

    /// A SYN was refused or not answered. The connection has no number, unless a repeated SYN is accepted later.
    fn unreachable(&mut self, connection: &Connection, is_refused: bool) {
        let _ = (connection, is_refused);
    }

    /// Returns true if the connection can't be decrypted: of the rest, only
    /// [`close_undecrypted`](StreamSink::close_undecrypted) is called. Called once after each data and gap.
    fn refuses(&mut self) -> bool {
        false
    }
}
