//! Counts the packets whose payload isn't understood. They may be those of an unknown tunnel or tag that hides Kafka.

use std::cell::Cell;

use etherparse::ip_number;
use foldhash::HashMap;

use super::Packet;
use super::layers::LayerParser;
use super::tracer::{Header, Tracer};

/// The UDP port or `EtherType` with the most of these packets.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct Busiest {
    /// The destination port, or the `EtherType`.
    pub number: u16,
    /// Its packets.
    pub packets: u64,
}

/// Packets by port or `EtherType`.
#[derive(Debug, Default)]
pub(crate) struct Tally {
    packets: HashMap<u16, u64>,
    pub(crate) busiest: Option<Busiest>,
}

impl Tally {
    pub(crate) fn count(&mut self, number: u16) {
        let packets = self.packets.entry(number).or_default();
        *packets += 1;
        if self.busiest.is_none_or(|busiest| busiest.packets < *packets) {
            self.busiest = Some(Busiest { number, packets: *packets });
        }
    }
}

/// The destination port of a packet whose innermost known header is UDP.
#[inline(never)]
pub(crate) fn undecoded_udp_port(packet: &Packet<'_>) -> Option<u16> {
    let innermost = InnermostPort::default();
    // Only the headers on the way matter.
    let _ = LayerParser::traced(packet.link, packet.data, packet.truncated(), &innermost);
    innermost.0.get()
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
