//! What a list of packets needs of a TCP header, beyond its segment.

use std::ops::Range;

use super::layers::{Content, LayerParser};
use super::tcp_options::TcpOptions;
use super::{Generator, MultipathOption, Packet, Segment};

/// A segment with the rest of its header.
#[derive(Clone, Copy, Debug)]
pub struct TcpOutline<'a> {
    /// The segment.
    pub segment: Segment<'a>,
    /// The bytes of the header with flags and window.
    pub flags_and_window: [u8; 4],
    options: &'a [u8],
}

impl<'a> TcpOutline<'a> {
    /// `None` for any other packet, also for IP fragments.
    pub fn of(packet: &Packet<'a>) -> Option<Self> {
        let Ok(Content::Segment(segment, ip)) = LayerParser::parse(packet, false) else { return None };
        let options = ip.payload.get(20..ip.payload.len() - segment.payload.len()).unwrap_or_default();
        Some(Self { segment, flags_and_window: flags_and_window(ip.payload), options })
    }

    /// Whether kafkascope has marked it as generated.
    pub fn is_generated(&self) -> bool {
        Generator::of(self.options).is_some()
    }

    /// The shift of windows that a SYN announces (RFC 7323).
    pub fn window_scale(&self) -> Option<u8> {
        TcpOptions(self.options).window_scale()
    }

    /// Its first option of Multipath TCP.
    pub(crate) fn multipath(&self) -> Option<MultipathOption> {
        TcpOptions(self.options).multipath()
    }

    /// Whether all options were captured.
    pub fn has_all_options(&self) -> bool {
        usize::from(self.flags_and_window[0] >> 4) * 4 == 20 + self.options.len()
    }

    /// The sequence numbers that it acknowledges selectively (RFC 2018).
    pub fn selective(&self) -> impl Iterator<Item = Range<u32>> {
        TcpOptions(self.options).selective()
    }
}

pub(super) fn flags_and_window(header: &[u8]) -> [u8; 4] {
    header.get(12..).and_then(<[u8]>::first_chunk).copied().unwrap_or_default()
}
