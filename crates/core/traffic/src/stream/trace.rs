//! What reassembly and decryption have found out about single packets.
//!
//! It is only passed on by request ([`MessageReader::trace`](crate::conversation::MessageReader::trace)).

use std::net::SocketAddr;
use std::ops::{BitOr, BitOrAssign};

use super::{ConnectionId, Direction};
use crate::capture::{Packet, Segment};

/// A packet, or news about a connection.
#[derive(Debug, Clone, Copy)]
pub enum Traced<'a> {
    /// A packet with a TCP segment, or the fragment that completes one.
    Segment(&'a Packet<'a>, &'a Segment<'a>, Trace),
    /// The last segment was reassembled from IP fragments. These bytes of its header have flags and window.
    Reassembled([u8; 4]),
    /// Any other packet. An ICMP error has the stream that it is about.
    Other(&'a Packet<'a>, Option<u32>),
    /// It replaces an earlier one of the same stream with the same first packet.
    Anchor(Anchor),
    /// See [`TlsTrace`].
    Tls(ConnectionId, TlsTrace),
    /// A connection starts with a handshake with a proxy: its bytes forward and backward, without credentials.
    ProxyHandshake(ConnectionId, [&'a [u8]; 2]),
}

/// The place of a segment, and what is known of it.
#[derive(Debug, Clone, Copy, Default)]
pub struct Trace {
    /// Wireshark's `tcp.stream`.
    pub stream: u32,
    /// Which of the stream's two endpoints has sent it.
    pub is_from_first: bool,
    /// The same two for the stream on the other side of NAT, if that has the connection.
    pub original: Option<(u32, bool)>,
    /// Bytes of its direction that were delivered so far. Its own offset is near to that.
    pub delivered: u64,
    /// What was known when it was captured.
    pub notes: Notes,
}

/// How the sequence numbers of a stream relate to the offsets of a connection. A stream of Wireshark has several
/// connections if their SYNs are missing.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub struct Anchor {
    /// Wireshark's `tcp.stream`.
    pub stream: u32,
    /// The first packet of the connection.
    pub since: u64,
    /// The connection.
    pub connection: ConnectionId,
    /// Its responder, as messages name it.
    pub responder: SocketAddr,
    /// Its initiator is the first endpoint of the stream.
    pub is_initiator_first: bool,
    /// The sequence numbers of offset 0, forward and backward.
    pub starts: [Option<u32>; 2],
}

/// News about TLS.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum TlsTrace {
    /// The connection uses TLS.
    Recognized,
    /// Its cipher suite doesn't encrypt, or isn't known to.
    Unencrypted,
    /// A record with data was decrypted.
    Decrypted {
        /// Its stream.
        direction: Direction,
        /// Where the ciphertext of its data starts in the TCP stream.
        encrypted: u64,
        /// Where the data starts in the plaintext.
        plain: u64,
        /// Length of the data.
        length: u64,
    },
}

/// A set of facts about a segment.
#[derive(Debug, Clone, Copy, Default, PartialEq, Eq)]
pub struct Notes(pub u16);

impl Notes {
    /// Nothing is unusual.
    pub const NONE: Self = Self(0);
    /// The capture has this packet twice.
    pub const COPY: Self = Self(1);
    /// Its sender has sent these bytes before.
    pub const RETRANSMITTED: Self = Self(1 << 1);
    /// It is one of these two.
    pub const REPEATED: Self = Self(1 << 2);
    /// Later bytes, or the acknowledgment of these, were captured before it.
    pub const OUT_OF_ORDER: Self = Self(1 << 3);
    /// The bytes before it weren't captured so far.
    pub const FOLLOWS_GAP: Self = Self(1 << 4);
    /// It acknowledges bytes that weren't captured so far.
    pub const ACKNOWLEDGES_UNSEEN: Self = Self(1 << 5);
    /// Its sender has data after missing bytes.
    pub const REPORTS_GAP: Self = Self(1 << 6);
    /// Its sender can't take more data.
    pub const ZERO_WINDOW: Self = Self(1 << 7);
    /// It asks whether the receiver is still there.
    pub const KEEP_ALIVE: Self = Self(1 << 8);
    /// It asks whether the receiver has a window again.
    pub const WINDOW_PROBE: Self = Self(1 << 9);

    /// Whether any of the others is among these.
    pub fn has(self, others: Self) -> bool {
        self.0 & others.0 != 0
    }

    /// These, or none.
    #[must_use]
    pub(super) fn when(self, applies: bool) -> Self {
        if applies { self } else { Self::NONE }
    }
}

impl BitOr for Notes {
    type Output = Self;

    fn bitor(self, other: Self) -> Self {
        Self(self.0 | other.0)
    }
}

impl BitOrAssign for Notes {
    fn bitor_assign(&mut self, other: Self) {
        self.0 |= other.0;
    }
}
