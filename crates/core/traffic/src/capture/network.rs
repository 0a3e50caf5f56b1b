//! The network in which a packet was captured. Addresses and ports are only unique within one.

use std::cell::Cell;

use super::layers::LayerParser;
use super::tracer::{Header, Tracer};
use super::{LinkType, Packet};

/// A digest of a packet's interface, its VLANs and the networks of its tunnels.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub(crate) struct Network(u32);

impl Network {
    #[cold]
    pub(crate) fn of(packet: &Packet<'_>) -> Self {
        let network = Cell::new(Self(packet.interface));
        // Only the headers on the way matter.
        let _ = LayerParser::traced(packet.link, packet.data, packet.truncated(), &network);
        network.get()
    }

    /// A step of FNV-1a, on whole numbers.
    fn containing(self, identifier: u32) -> Self {
        Self(self.0.wrapping_mul(0x0100_0193) ^ identifier)
    }
}

impl Tracer for &Cell<Network> {
    fn enter(self, header: Header, bytes: &[u8]) {
        let identifier = match (header, bytes) {
            (Header::Tag(tag), _) => tag.layout().network(bytes),
            (Header::Vxlan | Header::Geneve, &[_, _, _, _, a, b, c, ..]) => u32::from_be_bytes([0, a, b, c]),
            (Header::Link(LinkType::LINUX_SLL2), &[_, _, _, _, a, b, c, d, ..]) => u32::from_be_bytes([a, b, c, d]),
            _ => return,
        };
        self.set(self.get().containing(identifier));
    }
}
