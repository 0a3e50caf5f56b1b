//! Finds the packets in the blocks of a capture.

use std::ops::Range;

use kafkascope_traffic::capture::LinkType;

use super::{Format, Kind};

/// More interfaces than any capture has, so that they can't fill the memory.
const INTERFACE_LIMIT: usize = 65_536;

/// The link type of each interface in the current section. A pcap file has one.
#[derive(Debug, Default)]
pub(crate) struct Links(Vec<LinkType>);

/// A packet in its block.
pub(crate) struct Record {
    pub(crate) link: LinkType,
    pub(crate) data: Range<usize>,
    pub(crate) original_length: u32,
}

impl Links {
    /// Call it for each block. It finds nothing in pcapng's simple and obsolete packet blocks, which no capturing program
    /// writes.
    pub(crate) fn packet_in(&mut self, format: Format, kind: Kind, block: &[u8]) -> Option<Record> {
        const ENHANCED_PACKET: u32 = 6;
        if kind == Kind::Section {
            self.0.clear();
        }
        if self.0.len() < INTERFACE_LIMIT {
            self.0.extend(described_link(format, kind, block));
        }
        let (interface, data, original_length) = match (format, kind) {
            (Format::Pcap(order), Kind::Packet) => {
                let [_seconds, _fraction, _length, original_length] = order.words(block)?;
                (0, 16..block.len(), original_length)
            }
            (Format::PcapNg(order), Kind::Packet) => {
                let [ENHANCED_PACKET, _, interface, _high, _low, length, original_length] = order.words(block)? else {
                    return None;
                };
                (interface, 28..28_usize.saturating_add(length as usize), original_length)
            }
            _ => return None,
        };
        Some(Record { link: *self.0.get(interface as usize)?, data, original_length })
    }
}

/// The link type, if the block describes an interface.
fn described_link(format: Format, kind: Kind, block: &[u8]) -> Option<LinkType> {
    match (format, kind) {
        (Format::Pcap(order), Kind::Section) => {
            let [_magic, _version, _zone, _accuracy, _snap_length, link] = order.words(block)?;
            Some(LinkType(link as u16))
        }
        (Format::PcapNg(order), Kind::Preamble) => Some(LinkType(order.u16(*block.get(8..)?.first_chunk()?))),
        _ => None,
    }
}
