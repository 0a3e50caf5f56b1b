//! TCP segments, and why a packet has none.

use std::net::SocketAddr;

use kafkascope_base::time::Time;

use super::Location;

/// A TCP segment, with the fields needed for reassembly.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct Segment<'a> {
    /// Number of the packet.
    pub packet: u64,
    /// Capture time of the packet.
    pub time: Time,
    /// Sender.
    pub source: SocketAddr,
    /// Receiver.
    pub destination: SocketAddr,
    /// Sequence number.
    pub sequence: u32,
    /// Acknowledgment number; None without the ACK flag.
    pub acknowledgment: Option<u32>,
    /// SYN flag.
    pub syn: bool,
    /// FIN flag.
    pub fin: bool,
    /// RST flag.
    pub rst: bool,
    /// Captured payload.
    pub payload: &'a [u8],
    /// Position of the payload.
    pub place: Location,
    /// Number of payload bytes that weren't captured (snap length).
    pub truncated: u32,
}

impl Segment<'_> {
    /// Whether there is payload, captured or not.
    pub(crate) fn has_data(&self) -> bool {
        !self.payload.is_empty() || self.truncated > 0
    }

    /// The sequence number after it. SYN and FIN take one each.
    #[inline]
    pub(crate) fn end(&self) -> u32 {
        let flags = u32::from(self.syn) + u32::from(self.fin);
        self.sequence.wrapping_add(self.payload.len() as u32).wrapping_add(self.truncated).wrapping_add(flags)
    }
}

/// Why a packet has no TCP segment.
#[derive(Clone, Copy, Debug, PartialEq, Eq, thiserror::Error)]
pub enum SkipReason {
    /// Another protocol, such as ARP, UDP or ICMP.
    #[error("not TCP")]
    NotTcp,
    /// A tag or protocol that isn't known, and may have TCP inside.
    #[error("unknown EtherType {0:#06x}")]
    EtherType(u16),
    /// An encrypted or unknown tunnel, or too many nested ones.
    #[error("unsupported tunnel")]
    Tunnel,
    /// A fragment of an incomplete IP datagram, or a copy of one.
    #[error("IP fragment")]
    Fragment,
    /// Invalid or truncated headers.
    #[error("invalid headers")]
    InvalidHeaders,
    /// A wrong IPv4 or TCP checksum, if checksums are verified.
    #[error("wrong checksum")]
    Checksum,
    /// An unsupported link type.
    #[error("unsupported link type {0}")]
    LinkType(u16),
}
