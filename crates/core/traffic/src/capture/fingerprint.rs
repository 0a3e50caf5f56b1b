//! Recognizes a packet that was captured at two points, even if NAT has changed its addresses and ports.

use kafkascope_base::time::Time;

use super::layers::{Content, LayerParser};
use super::tcp_options::TcpOptions;
use super::{LinkType, Packet, Segment};

/// Generated captures start all connections with the same small sequence numbers. Real ones are random (RFC 6528).
pub(crate) const MIN_RANDOM: u32 = 1 << 16;
/// A larger difference of hop limits comes from senders with different initial values, such as 64 and 128.
const MAX_HOPS: u8 = 30;
/// Maximum time between copies in one capture. A router may hold a packet while it resolves an address.
const MAX_DELAY: u64 = 5 * Time::SECOND.cast_unsigned();

/// The parts of a segment that NAT and segmentation offload don't change.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Hash)]
pub(crate) struct Fingerprint {
    sequence: u32,
    acknowledgment: Option<u32>,
    flags: [bool; 3],
    mark: Mark,
    /// Start of the payload: up to the correlation id of a request, and within a snap length of 96.
    data: [u8; 12],
}

/// What distinguishes a packet from its retransmissions.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Hash)]
enum Mark {
    /// The TCP option of RFC 7323.
    Timestamps([u8; 8]),
    /// Identification of IPv4, or flow label of IPv6.
    Label(u32),
}

/// Where and when a packet was captured.
#[derive(Clone, Copy, Debug)]
pub(crate) struct Viewpoint {
    pub capture: u16,
    pub(super) time: Time,
    /// The interface in the file, and interface and direction according to the link layer.
    device: (u32, u32, u8),
    hop_limit: u8,
}

impl Viewpoint {
    /// Whether the times allow for one packet. The clocks of different captures may be far apart.
    pub(crate) fn is_near(&self, other: &Self) -> bool {
        self.capture != other.capture || self.time.since(other.time).unsigned_abs() <= MAX_DELAY
    }
}

impl Fingerprint {
    /// Returns None if the packet has no complete TCP header, or its numbers could be those of another connection.
    pub(crate) fn of<'a>(packet: &Packet<'a>) -> Option<(Self, Viewpoint, Segment<'a>)> {
        let Ok(Content::Segment(segment, ip)) = LayerParser::parse(packet, false) else { return None };
        let Segment { sequence, acknowledgment, syn, fin, rst, payload, time, .. } = segment;
        if sequence.max(acknowledgment.unwrap_or(0)) < MIN_RANDOM {
            return None;
        }
        let options = ip.payload.get(20..ip.payload.len() - payload.len())?;
        let mark = TcpOptions(options).timestamps().map_or(Mark::Label(ip.label), Mark::Timestamps);
        let data = std::array::from_fn(|at| payload.get(at).copied().unwrap_or(0));
        let viewpoint =
            Viewpoint { capture: packet.place.capture, time, device: device(packet), hop_limit: ip.hop_limit };
        Some((Self { sequence, acknowledgment, flags: [syn, fin, rst], mark, data }, viewpoint, segment))
    }

    /// For a SYN-ACK with timestamps, the fingerprint of its SYN.
    pub(crate) fn answered_syn(&self) -> Option<Self> {
        let ([true, false, false], Mark::Timestamps([.., a, b, c, d])) = (self.flags, self.mark) else { return None };
        let mark = Mark::Timestamps([a, b, c, d, 0, 0, 0, 0]);
        Some(Self { sequence: self.acknowledgment?.wrapping_sub(1), acknowledgment: None, mark, ..*self })
    }

    pub(super) fn has_timestamps(&self) -> bool {
        matches!(self.mark, Mark::Timestamps(_))
    }

    /// Whether two packets with this fingerprint and different endpoints are one packet before and after NAT.
    ///
    /// Equal numbers aren't enough, since tools clone connections: the packet must also have moved.
    pub(crate) fn is_forwarded(&self, first: &Viewpoint, second: &Viewpoint) -> bool {
        let is_same_capture = first.capture == second.capture;
        if !first.is_near(second) {
            return false;
        }
        let is_routed = (1..=MAX_HOPS).contains(&first.hop_limit.abs_diff(second.hop_limit));
        let is_bridged = is_same_capture && first.device != second.device;
        match self.mark {
            Mark::Timestamps(_) => is_routed || is_bridged || !is_same_capture,
            // The defaults of packet generators.
            Mark::Label(0 | 1) => is_routed,
            Mark::Label(_) => is_routed || is_bridged,
        }
    }
}

fn device(packet: &Packet<'_>) -> (u32, u32, u8) {
    let (index, direction) = match (packet.link, packet.data) {
        (LinkType::LINUX_SLL, &[_, direction, ..]) => (0, direction),
        (LinkType::LINUX_SLL2, &[_, _, _, _, a, b, c, d, _, _, direction, ..]) => {
            (u32::from_be_bytes([a, b, c, d]), direction)
        }
        (LinkType::PKTAP | LinkType::USER2, header) => (0, header.get(36).map_or(0, |flags| flags & 3)),
        _ => (0, 0),
    };
    (packet.interface, index, direction)
}
