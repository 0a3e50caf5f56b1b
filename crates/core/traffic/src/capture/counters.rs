//! Counts of packets for the closing summary.

use super::{Busiest, Generator, LinkType, Overlap, Packet, Segment, SkipReason};

/// Number of packets by outcome.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub struct PacketCounters {
    /// All packets.
    pub packets: u64,
    /// Packets with a TCP segment.
    pub segments: u64,
    /// See [`SkipReason::NotTcp`] and [`SkipReason::EtherType`].
    pub not_tcp: u64,
    /// Where most of the UDP packets go that are neither DNS nor a known tunnel.
    pub busiest_udp_port: Option<Busiest>,
    /// The most frequent [`SkipReason::EtherType`].
    pub busiest_ether_type: Option<Busiest>,
    /// See [`SkipReason::Tunnel`].
    pub tunnels: u64,
    /// See [`SkipReason::Fragment`].
    pub fragments: u64,
    /// Fragments whose datagram was never complete.
    pub lost_fragments: u64,
    /// See [`SkipReason::InvalidHeaders`].
    pub invalid_headers: u64,
    /// See [`SkipReason::Checksum`].
    pub wrong_checksums: u64,
    /// See [`SkipReason::LinkType`].
    pub unknown_link: u64,
    /// Link type of the first of them.
    pub first_unknown_link: Option<LinkType>,
    /// Set if several captures have packets in common.
    pub overlap: Option<Overlap>,
}

impl PacketCounters {
    /// Counts a packet.
    pub fn count(&mut self, outcome: &Result<Segment<'_>, SkipReason>) {
        self.packets += 1;
        match outcome {
            Ok(_) => self.segments += 1,
            Err(SkipReason::NotTcp | SkipReason::EtherType(_)) => self.not_tcp += 1,
            Err(SkipReason::Tunnel) => self.tunnels += 1,
            Err(SkipReason::Fragment) => self.fragments += 1,
            Err(SkipReason::InvalidHeaders) => self.invalid_headers += 1,
            Err(SkipReason::Checksum) => self.wrong_checksums += 1,
            Err(SkipReason::LinkType(_)) => self.unknown_link += 1,
        }
    }
}

/// Number of packets whose TCP payload is empty, or wasn't captured whole.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub struct PayloadCounters {
    /// Segments that were sent without data.
    pub empty: u64,
    /// Packets that were cut within their headers or their TCP payload.
    pub cut: u64,
    /// The captured lengths of the shortest and the longest of those that were cut.
    pub cut_lengths: Option<(u32, u32)>,
}

impl PayloadCounters {
    /// Counts a packet that lacks bytes. `are_slices` has an entry for each capture.
    #[cold]
    pub(crate) fn count_cut(&mut self, packet: &Packet<'_>, are_slices: &[bool]) {
        // Slices and the recordings of a proxy write bare headers for the bytes that they lack or withhold.
        if are_slices.get(usize::from(packet.place.capture)) == Some(&true)
            || packet.data.ends_with(&Generator::Proxy.option())
        {
            return;
        }
        let length = packet.data.len() as u32;
        let (shortest, longest) = self.cut_lengths.unwrap_or((length, length));
        self.cut_lengths = Some((shortest.min(length), longest.max(length)));
        self.cut += 1;
    }
}
