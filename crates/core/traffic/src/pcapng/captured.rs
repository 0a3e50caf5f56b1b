//! Writes captured packets, whatever files and interfaces they are from.

use foldhash::HashMap;
use kafkascope_base::time::Time;

use super::{
    Resolution, Statistics, WrittenInterface, WrittenPacket, commented_section_header, described_interface,
    packet_of_interface, statistics,
};
use crate::capture::{InterfaceId, LinkType, Location, Names, PacketDirection};

/// The state of a pcapng file with captured packets. Interfaces stay apart, because a packet on two of them is no
/// retransmission.
#[derive(Debug)]
pub struct CapturedPackets {
    /// Their numbers in the file.
    interfaces: HashMap<Interface, u32>,
    names: Names,
    last_time: Time,
    packets: u64,
    before_packets: Vec<u8>,
}

#[derive(Debug, Clone, Copy, PartialEq, Eq, Hash)]
struct Interface {
    capture: u16,
    id: InterfaceId,
    link: LinkType,
}

impl CapturedPackets {
    /// Writes the file header. Interfaces only get the names that `names` has.
    pub fn new(out: &mut Vec<u8>, comments: &[String], names: Names) -> Self {
        let program = concat!("kafkascope ", env!("CARGO_PKG_VERSION"));
        commented_section_header(out, comments.iter().map(String::as_str), Some(program));
        Self {
            interfaces: HashMap::default(),
            names,
            last_time: Time::default(),
            packets: 0,
            before_packets: Vec::new(),
        }
    }

    /// Writes blocks once the first interface is described, which Wireshark expects right after the header.
    pub fn add_before_packets(&mut self, blocks: Vec<u8>) {
        self.before_packets = blocks;
    }

    /// Writes a packet that was read from `place`.
    pub fn packet(
        &mut self,
        out: &mut Vec<u8>,
        place: Location,
        link: LinkType,
        direction: Option<PacketDirection>,
        packet: &WrittenPacket<'_>,
    ) {
        let id = match place.interface {
            // These are no interfaces, but the results of comments.
            InterfaceId::PLACEHOLDER | InterfaceId::RECORDS_NOT_LOGGED => InterfaceId(1),
            id => id,
        };
        let next = self.interfaces.len() as u32;
        let number = *self.interfaces.entry(Interface { capture: place.capture, id, link }).or_insert_with(|| {
            let known = self.names.interface(id).filter(|known| !known.name.is_empty());
            let name = known.as_ref().map(|known| known.name.as_str());
            let resolution = Resolution::Nanoseconds;
            described_interface(out, &WrittenInterface { link, resolution, snap_length: 0, name, filter: None });
            next
        });
        out.append(&mut self.before_packets);
        packet_of_interface(out, number, direction, packet, Resolution::Nanoseconds);
        self.last_time = packet.time;
        self.packets += 1;
    }

    /// Whether the packets so far have several link types. libpcap stops reading at the second one.
    pub fn mixes_link_types(&self) -> bool {
        let mut links = self.interfaces.keys().map(|interface| interface.link);
        links.next().is_some_and(|first| links.any(|link| link != first))
    }

    /// Ends the file with the number of packets that were dropped while capturing. They explain its gaps.
    pub fn finish(self, out: &mut Vec<u8>, drops: u64) {
        if drops > 0 && self.packets > 0 {
            let (time, received) = (self.last_time, self.packets.saturating_add(drops));
            let counters = Statistics { time, received, dropped_by_interface: 0, dropped_by_system: drops };
            statistics(out, &counters, Resolution::Nanoseconds);
        }
    }
}
