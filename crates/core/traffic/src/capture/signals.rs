//! What a TCP header says about the state of its sender, beyond what reassembly needs.

use super::layers::{Content, LayerParser};
use super::tcp_options::TcpOptions;
use super::{Generator, Packet, Segment};

/// Window, options and identification of a segment.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
#[expect(clippy::struct_excessive_bools, reason = "independent properties")]
pub(crate) struct Signals {
    /// The sender can't take any more data.
    pub(crate) is_window_closed: bool,
    /// Without its scale, which only a SYN has (RFC 7323).
    pub(crate) window: u16,
    pub(crate) window_scale: Option<u8>,
    /// Identification of IPv4. Most systems count the packets of a connection in it.
    pub(crate) identification: Option<u16>,
    /// The clock of the sender (RFC 7323).
    pub(crate) timestamp: Option<u32>,
    pub(crate) max_segment_size: Option<u16>,
    /// The sender has data after missing bytes (RFC 2018).
    pub(crate) reports_gap: bool,
    /// The sender has received data twice (D-SACK, RFC 2883).
    pub(crate) reports_duplicate: bool,
    /// The header has room for such reports, but the capture ends before them.
    pub(crate) has_cut_reports: bool,
    /// Set if the segment was never on a network.
    pub(crate) generator: Option<Generator>,
}

impl Signals {
    /// The signals of the segment in a packet. Fragments have none.
    pub(crate) fn of(packet: &Packet<'_>, segment: &Segment<'_>) -> Self {
        let ip = LayerParser::common_ip(packet).or_else(|| match LayerParser::parse(packet, false) {
            Ok(Content::Segment(_, ip)) => Some(ip),
            _ => None,
        });
        let Some(ip) = ip else { return Self::default() };
        let mut signals = Self {
            is_window_closed: ip.payload.get(14..16) == Some(&[0, 0]),
            window: ip.payload.get(14..).and_then(<[u8]>::first_chunk).map_or(0, |it| u16::from_be_bytes(*it)),
            identification: ip.source.is_ipv4().then_some(ip.label as u16),
            has_cut_reports: !segment.syn && has_cut_reports(ip.payload),
            ..Self::default()
        };
        let options = ip.payload.get(20..ip.payload.len().saturating_sub(segment.payload.len())).unwrap_or_default();
        if let [1, 1, 8, 10, a, b, c, d, _, _, _, _] = *options {
            // Nearly all segments have just these.
            return Self { timestamp: Some(u32::from_be_bytes([a, b, c, d])), ..signals };
        }
        signals.generator = Generator::of(options);
        let options = TcpOptions(options);
        signals.timestamp = options.timestamps().map(|[a, b, c, d, ..]| u32::from_be_bytes([a, b, c, d]));
        signals.window_scale = options.window_scale();
        signals.max_segment_size = options.max_segment_size();
        let mut blocks = options.selective();
        if let Some(first) = blocks.next() {
            let second = blocks.next();
            let is_before = |one: u32, other: u32| one.wrapping_sub(other).cast_signed() < 0;
            let is_acknowledged = segment.acknowledgment.is_some_and(|all| is_before(first.start, all));
            let is_within_second = second
                .as_ref()
                .is_some_and(|second| !is_before(first.start, second.start) && !is_before(second.end, first.end));
            signals.reports_duplicate = is_acknowledged || is_within_second;
            signals.reports_gap = !signals.reports_duplicate || second.is_some();
        }
        signals
    }
}

/// Whether a TCP header is cut off, and long enough for timestamps and a selective acknowledgment.
fn has_cut_reports(segment: &[u8]) -> bool {
    const DATA_OFFSET: usize = 12;
    const WITH_ONE_REPORT: usize = 44;
    let length = segment.get(DATA_OFFSET).map_or(0, |byte| usize::from(byte >> 4) * 4);
    length >= WITH_ONE_REPORT && segment.len() < length
}
