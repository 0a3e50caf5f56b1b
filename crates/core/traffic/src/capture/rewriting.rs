//! Removes data from a captured packet, and everything in its headers that gives this data away.
//!
//! References: RFC 1071 (checksums), RFC 9293 (TCP), RFC 768 (UDP), RFC 2784 (GRE), RFC 792 and 4443 (ICMP), RFC 4302
//! (authentication header).

use std::net::IpAddr;
use std::ops::Range;

use etherparse::checksum::Sum16BitWords;
use etherparse::{IpNumber, ip_number};

use super::ip::Ip;
use super::layers::{Content, LayerParser};
use super::tcp_options::TcpOptions;
use super::trace::{Step, trace};
use super::tracer::Header;
use super::{LinkType, Packet, links};

const TCP_HEADER: usize = 20;
const TCP_CHECKSUM: Range<usize> = 16..18;
/// The header of UDP, and that of an ICMP error.
const SHORT_HEADER: usize = 8;

/// The headers of a packet, and where its data is.
#[derive(Debug)]
pub struct PacketLayout {
    steps: Vec<Step>,
    /// Bytes of the packet that weren't captured.
    truncated: u32,
    /// What follows the innermost header.
    pub kind: DataKind,
    /// Where that is in the packet.
    pub data: Range<usize>,
}

/// What the data of a packet is.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum DataKind {
    /// The payload of a TCP segment.
    Segment,
    /// A DNS message.
    Dns,
    /// The start of a TCP payload, which an ICMP error quotes.
    Quote,
    /// A part of an IP datagram, or anything else.
    Other,
}

impl PacketLayout {
    /// Finds the headers of a packet that was `original_length` bytes long.
    pub fn of(link: LinkType, bytes: &[u8], original_length: u32) -> Self {
        let truncated = original_length.saturating_sub(bytes.len() as u32);
        let (steps, _) = trace(link, bytes, truncated);
        let (kind, data) = match steps.last().cloned() {
            Some(Step { header: Header::Protocol(ip_number::TCP), bytes: segment }) => {
                (DataKind::Segment, tcp_payload(bytes, segment))
            }
            Some(Step { header: Header::Protocol(ip_number::ICMP | ip_number::IPV6_ICMP), bytes: message }) => {
                let segment = quoted_segment(bytes, &message);
                (DataKind::Quote, segment.map_or(after(&message, SHORT_HEADER), |segment| tcp_payload(bytes, segment)))
            }
            Some(Step { header: Header::Dns, bytes: message }) => (DataKind::Dns, message),
            Some(step) => (DataKind::Other, step.bytes),
            None => (DataKind::Other, 0..bytes.len()),
        };
        Self { steps, truncated, kind, data }
    }

    /// Completes a packet whose data may have been overwritten, or cut off at its end. Checksums are computed anew, or
    /// are zero if they cover bytes that the packet lacks. Signatures and whatever follows the data become zero.
    pub fn seal(&self, bytes: &mut [u8], is_overwritten: bool) {
        let has_cleared = self.clear_secrets_in_headers(bytes);
        let is_cut = bytes.len() < self.data.end || self.truncated > 0;
        if is_overwritten || has_cleared || is_cut {
            self.update_checksums(bytes);
        }
    }

    /// Whether other programs still find the headers if the packet ends after them. With NFLOG, Wireshark doesn't.
    pub fn can_be_cut(&self) -> bool {
        self.steps.first().is_none_or(|link| link.header != Header::Nflog)
    }

    /// Removes the names and ids of processes from Apple's header.
    pub fn clear_processes(&self, bytes: &mut [u8]) {
        for step in self.steps.iter().filter(|step| step.header == Header::Pktap) {
            for field in links::pktap_processes(bytes.get(step.bytes.clone()).unwrap_or_default()) {
                clear(bytes, within(step.bytes.start, field));
            }
        }
    }

    /// Returns whether that has changed a byte.
    fn clear_secrets_in_headers(&self, bytes: &mut [u8]) -> bool {
        let mut has_cleared = clear_signatures(&self.steps, bytes);
        if let (DataKind::Quote, Some(message)) = (self.kind, self.steps.last()) {
            let quote = after(&message.bytes, SHORT_HEADER).start..message.bytes.end.min(bytes.len());
            has_cleared |= bytes.get_mut(quote).is_some_and(clear_secrets_in_quote);
        }
        // Ethernet may end with a checksum of the whole frame, also in a tunnel. NFLOG has further attributes after it.
        let frame_end = match self.steps.as_slice() {
            [Step { header: Header::Nflog, .. }, logged, ..] => logged.bytes.end,
            _ => bytes.len(),
        };
        has_cleared | clear(bytes, self.data.end..frame_end)
    }

    /// Goes outward, because the checksum of a tunnel covers those in it.
    fn update_checksums(&self, bytes: &mut [u8]) {
        for (position, Step { header, bytes: own }) in self.steps.iter().enumerate().rev() {
            let Header::Protocol(protocol) = *header else { continue };
            let Some(field) = checksum_field(protocol, bytes.get(own.start..).unwrap_or_default()) else { continue };
            let field = within(own.start, field);
            clear(bytes, field.clone());
            let ip = self.steps.iter().take(position).rfind(|step| step.header == Header::Ip);
            let ip = ip.and_then(|ip| Ip::parse(bytes.get(ip.bytes.clone())?, self.truncated, false, ()).ok());
            let Some(checksum) = ip.filter(|ip| ip.missing == 0).map(|ip| checksum_of(&ip)) else { continue };
            if let Some(field) = bytes.get_mut(field) {
                field.copy_from_slice(&checksum);
            }
        }
    }
}

/// A part of an IP datagram in a packet.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct IpFragment {
    /// It is the same for all parts.
    pub datagram: DatagramKey,
    /// Where the part is in the payload of the datagram.
    pub offset: usize,
    protocol: IpNumber,
}

/// Identifies a datagram for a while.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Hash)]
pub struct DatagramKey {
    source: IpAddr,
    destination: IpAddr,
    identification: u32,
}

impl DatagramKey {
    /// Its source and destination.
    pub fn hosts(self) -> [IpAddr; 2] {
        [self.source, self.destination]
    }
}

impl IpFragment {
    /// `None` for any other packet.
    pub fn of(packet: &Packet<'_>) -> Option<Self> {
        let Ok(Content::Fragment(_, ip, fragment)) = LayerParser::parse(packet, false) else { return None };
        let datagram =
            DatagramKey { source: ip.source, destination: ip.destination, identification: fragment.identification };
        Some(Self { datagram, offset: fragment.offset, protocol: ip.protocol })
    }

    /// An IP header with which the payload of the datagram is a packet of [`LinkType::RAW`]. Ask the first fragment:
    /// in IPv6, only it knows the protocol. The header has no length, as before segmentation offload.
    pub fn header_of_datagram(&self) -> Vec<u8> {
        const HOP_LIMIT: u8 = 64;
        let DatagramKey { source, destination, .. } = self.datagram;
        let start: &[u8] = if source.is_ipv4() {
            &[0x45, 0, 0, 0, 0, 0, 0, 0, HOP_LIMIT, self.protocol.0, 0, 0]
        } else {
            &[0x60, 0, 0, 0, 0, 0, self.protocol.0, HOP_LIMIT]
        };
        [start, &octets(source), &octets(destination)].concat()
    }
}

fn octets(address: IpAddr) -> Vec<u8> {
    match address {
        IpAddr::V4(address) => address.octets().to_vec(),
        IpAddr::V6(address) => address.octets().to_vec(),
    }
}

/// The range without its first bytes.
fn after(range: &Range<usize>, count: usize) -> Range<usize> {
    (range.start + count).min(range.end)..range.end
}

/// A range that counts from `start`.
fn within(start: usize, range: Range<usize>) -> Range<usize> {
    start + range.start..start + range.end
}

/// Sets those of some bytes to zero that the packet has. Returns whether any of them wasn't.
fn clear(bytes: &mut [u8], range: Range<usize>) -> bool {
    let end = range.end.min(bytes.len());
    let bytes = bytes.get_mut(range.start..end).unwrap_or_default();
    let was_set = bytes.iter().any(|byte| *byte != 0);
    bytes.fill(0);
    was_set
}

fn tcp_payload(bytes: &[u8], segment: Range<usize>) -> Range<usize> {
    const DATA_OFFSET: usize = 12;
    let header = bytes.get(segment.start + DATA_OFFSET).map_or(0, |byte| usize::from(byte >> 4) * 4);
    after(&segment, header.max(TCP_HEADER))
}

/// Clears the signatures in some headers, because they cover the payload. Returns whether that has changed a byte.
fn clear_signatures(steps: &[Step], bytes: &mut [u8]) -> bool {
    /// Next header, length, two reserved bytes, security parameters index and sequence number.
    const BEFORE_SIGNATURE: usize = 12;
    let mut has_cleared = false;
    for (position, Step { header, bytes: own }) in steps.iter().enumerate() {
        let signature = match *header {
            Header::Protocol(ip_number::TCP) => {
                // It can cover the payload of later segments too.
                let checksum = in_tcp_options(bytes, own, TcpOptions::multipath_checksum);
                has_cleared |= checksum.is_some_and(|checksum| clear(bytes, checksum));
                in_tcp_options(bytes, own, TcpOptions::signature)
            }
            Header::Extension(ip_number::AUTHENTICATION_HEADER) => {
                steps.get(position + 1).map(|next| own.start + BEFORE_SIGNATURE..next.bytes.start)
            }
            _ => None,
        };
        has_cleared |= signature.is_some_and(|signature| clear(bytes, signature));
    }
    has_cleared
}

/// Clears the signatures and checksums of the packet in an ICMP error. They cover all of its payload, which the error
/// may not have. Returns whether that has changed a byte.
fn clear_secrets_in_quote(quote: &mut [u8]) -> bool {
    let (steps, _) = trace(LinkType::RAW, quote, 0);
    let mut has_cleared = clear_signatures(&steps, quote);
    for Step { header, bytes: own } in steps {
        let Header::Protocol(protocol) = header else { continue };
        let checksum = checksum_field(protocol, quote.get(own.start..).unwrap_or_default());
        has_cleared |= checksum.is_some_and(|checksum| clear(quote, within(own.start, checksum)));
    }
    has_cleared
}

fn in_tcp_options<'b>(
    bytes: &'b [u8],
    segment: &Range<usize>,
    find: fn(TcpOptions<'b>) -> Option<Range<usize>>,
) -> Option<Range<usize>> {
    let header = segment.start..tcp_payload(bytes, segment.clone()).start;
    let options = after(&header, TCP_HEADER);
    Some(within(options.start, find(TcpOptions(bytes.get(options)?))?))
}

/// The TCP segment in an ICMP error, with whatever follows it.
fn quoted_segment(bytes: &[u8], message: &Range<usize>) -> Option<Range<usize>> {
    let quote = after(message, SHORT_HEADER);
    let (steps, _) = trace(LinkType::RAW, bytes.get(quote.start..quote.end.min(bytes.len()))?, 0);
    let segment = steps.last().filter(|step| step.header == Header::Protocol(ip_number::TCP))?;
    Some(quote.start + segment.bytes.start..quote.end)
}

/// Where a header has its checksum, if it has one.
fn checksum_field(protocol: IpNumber, header: &[u8]) -> Option<Range<usize>> {
    const GRE_HAS_CHECKSUM: u8 = 0x80;
    match protocol {
        ip_number::TCP => Some(TCP_CHECKSUM),
        ip_number::UDP if header.get(6..8) != Some(&[0, 0]) => Some(6..8),
        ip_number::ICMP | ip_number::IPV6_ICMP => Some(2..4),
        ip_number::GRE if header.first()? & GRE_HAS_CHECKSUM != 0 => Some(4..6),
        _ => None,
    }
}

/// The checksum for the payload of an IP packet, in which that field is zero.
fn checksum_of(ip: &Ip<'_>) -> [u8; 2] {
    let mut sum = Sum16BitWords::new();
    if !matches!(ip.protocol, ip_number::ICMP | ip_number::GRE) {
        // The pseudo-headers of both versions of IP have the same sum.
        sum = sum.add_slice(&octets(ip.source)).add_slice(&octets(ip.destination));
        sum = sum.add_2bytes([0, ip.protocol.0]).add_4bytes((ip.payload.len() as u32).to_be_bytes());
    }
    sum = sum.add_slice(ip.payload);
    // In UDP, zero means that there is no checksum.
    let checksum =
        if ip.protocol == ip_number::UDP { sum.to_ones_complement_with_no_zero() } else { sum.ones_complement() };
    checksum.to_ne_bytes()
}
