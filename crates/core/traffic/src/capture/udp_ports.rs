//! Finds the UDP port that gets the most packets. In a capture without Kafka, it may be that of an unknown tunnel.

use std::cell::Cell;

use etherparse::ip_number;
use foldhash::HashMap;

use super::Packet;
use super::layers::LayerParser;
use super::tracer::{Header, Tracer};

/// The number of packets to a UDP port whose payload isn't understood.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct UdpPort {
    /// The destination port.
    pub port: u16,
    /// The number of packets.
    pub packets: u64,
}

/// Counts such packets by port.
#[derive(Debug, Default)]
pub(crate) struct UdpPorts {
    packets: HashMap<u16, u64>,
    pub(crate) busiest: Option<UdpPort>,
}

impl UdpPorts {
    /// Counts a packet if its innermost known header is UDP.
    #[inline(never)]
    pub(crate) fn count(&mut self, packet: &Packet<'_>) {
        let innermost = InnermostPort::default();
        let truncated = packet.original_length.saturating_sub(packet.data.len() as u32);
        // Only the headers on the way matter.
        let _ = LayerParser::traced(packet.link, packet.data, truncated, &innermost);
        let Some(port) = innermost.0.get() else { return };
        let packets = self.packets.entry(port).or_default();
        *packets += 1;
        if self.busiest.is_none_or(|busiest| busiest.packets < *packets) {
            self.busiest = Some(UdpPort { port, packets: *packets });
        }
    }
}

/// The destination port of the latest header, if that is UDP.
#[derive(Default)]
struct InnermostPort(Cell<Option<u16>>);

impl Tracer for &InnermostPort {
    fn enter(self, header: Header, bytes: &[u8]) {
        self.0.set(match (header, bytes) {
            (Header::Protocol(ip_number::UDP), &[_, _, high, low, ..]) => Some(u16::from_be_bytes([high, low])),
            _ => None,
        });
    }
}
