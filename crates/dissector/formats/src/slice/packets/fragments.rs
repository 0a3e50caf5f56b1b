//! Finds the IP fragments of connections. The index only knows the connection of the one that completes a segment.

use std::io;
use std::ops::Range;

use foldhash::{HashMap, HashSet};
use kafkascope_base::time::Time;
use kafkascope_index::MessageIndex;
use kafkascope_index::packets::{PacketCursor, PacketEntry, StreamSet};
use kafkascope_traffic::capture::{DatagramKey, IpFragment, LinkType, PacketLayout};

use super::read;

/// As in reassembly, older fragments belong to another datagram with the same number.
const MAX_AGE: i64 = 30 * Time::SECOND;

#[derive(Debug, Default)]
pub(super) struct Fragments {
    /// The packets of each datagram, by the number of the last one.
    datagrams: HashMap<u64, Vec<PacketEntry>>,
    /// That number for each of these packets.
    last_packets: HashMap<u64, u64>,
    /// Fragments between the same hosts that complete nothing: copies, and the rest of datagrams with a loss.
    strays: HashSet<u64>,
}

/// A datagram as a packet of [`LinkType::RAW`].
pub(super) struct Datagram {
    pub(super) bytes: Vec<u8>,
    /// The length of its IP header.
    pub(super) header_length: usize,
}

impl Fragments {
    pub(super) fn find(index: &MessageIndex<'_>, streams: &StreamSet, numbers: Range<u64>) -> io::Result<Self> {
        let mut fragments = Self::default();
        if index.status().packets.fragments == 0 {
            return Ok(fragments);
        }
        let (mut cursor, mut bytes) = (PacketCursor::new(index), Vec::new());
        let mut incomplete: HashMap<DatagramKey, Vec<PacketEntry>> = HashMap::default();
        let mut hosts = HashSet::default();
        for number in numbers {
            let Some(packet) = cursor.entry(number) else { continue };
            read(&mut cursor, &packet, &mut bytes)?;
            let Some(IpFragment { datagram: key, .. }) = IpFragment::of(&packet.with(&bytes)) else { continue };
            incomplete.entry(key).or_default().push(packet);
            if !packet.has_segment() {
                continue;
            }
            let mut parts = incomplete.remove(&key).unwrap_or_default();
            if streams.has(&packet) {
                parts.retain(|part| packet.time().since(part.time()) <= MAX_AGE);
                fragments.last_packets.extend(parts.iter().map(|part| (part.number(), number)));
                fragments.datagrams.insert(number, parts);
                hosts.insert(key.hosts());
            }
        }
        let strays = incomplete.into_iter().filter(|(key, _)| hosts.contains(&key.hosts()));
        fragments.strays = strays.flat_map(|(_, parts)| parts).map(|part| part.number()).collect();
        Ok(fragments)
    }

    /// The number of the packet that completes the datagram of a fragment.
    pub(super) fn datagram_of(&self, packet: u64) -> Option<u64> {
        self.last_packets.get(&packet).copied()
    }

    pub(super) fn is_stray(&self, packet: u64) -> bool {
        self.strays.contains(&packet)
    }

    /// Puts together the datagram that a packet completes. As in reassembly, the first copy of a byte wins.
    pub(super) fn reassemble(&self, last: u64, cursor: &mut PacketCursor<'_, '_>) -> io::Result<Datagram> {
        let (mut header, mut payload, mut bytes) = (Vec::new(), Vec::new(), Vec::new());
        for packet in self.datagrams.get(&last).into_iter().flatten().rev() {
            read(cursor, packet, &mut bytes)?;
            let Some(fragment) = IpFragment::of(&packet.with(&bytes)) else { continue };
            let layout = PacketLayout::of(packet.link(), &bytes, packet.original_length());
            let part = bytes.get(layout.data).unwrap_or_default();
            let end = fragment.offset + part.len();
            payload.resize(payload.len().max(end), 0);
            payload.splice(fragment.offset..end, part.iter().copied());
            if fragment.offset == 0 {
                header = fragment.header_of_datagram();
            }
        }
        Ok(Datagram { header_length: header.len(), bytes: [header, payload].concat() })
    }
}

impl Datagram {
    pub(super) fn layout(&self) -> PacketLayout {
        PacketLayout::of(LinkType::RAW, &self.bytes, self.bytes.len() as u32)
    }

    /// What it has from an offset of its payload on.
    pub(super) fn part(&self, offset: usize) -> &[u8] {
        self.bytes.get(self.header_length + offset..).unwrap_or_default()
    }
}
