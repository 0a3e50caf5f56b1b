//! Parses a packet from the link layer down to TCP, through any tunnels.
//!
//! References: the link-layer header types of tcpdump.org, IEEE 802.1Q, RFC 7348 (VXLAN), RFC 8926 (Geneve), RFC
//! 2784 and 2890 (GRE), draft-foschiano-erspan (ERSPAN), RFC 2003, 2473 and 4213 (IP in IP), RFC 3032 (MPLS), RFC
//! 2516 (`PPPoE`).
#![expect(clippy::inline_always, reason = "a packet would be copied at each call")]

use std::net::{IpAddr, SocketAddr};

use etherparse::{TcpSlice, ip_number};
use kafkascope_base::time::Time;

use super::ip::{Fragment, Ip};
use super::tags::{Next, Tag};
use super::tracer::{Header, Tracer};
use super::{LinkType, Location, Packet, Segment, SkipReason, links};

const ETHER_IPV4: u16 = 0x0800;
const ETHER_ARP: u16 = 0x0806;
const ETHER_IPV6: u16 = 0x86dd;
/// The protocols with which neighbors on a link talk to each other: ARP, Wake-on-LAN, RARP, flow control, LACP, `PPPoE`
/// discovery, 802.1X, LLDP, PTP, connectivity checks, and loop detection. None of them carries IP.
const ETHER_CONTROL: [u16; 11] =
    [ETHER_ARP, 0x0842, 0x8035, 0x8808, 0x8809, 0x8863, 0x888e, 0x88cc, 0x88f7, 0x8902, 0x9000];
/// IEEE 802.3: up to this number, the field is a length, and LLC follows.
const MAX_LENGTH: u16 = 1500;
/// In a cooked capture, the protocol of frames with LLC.
const COOKED_LLC: u16 = 4;
/// Ethernet pads shorter payloads.
const MIN_PAYLOAD: usize = 46;
const ETHER_MPLS: [u16; 2] = [0x8847, 0x8848];
const ETHER_PPPOE_SESSION: u16 = 0x8864;
/// Ethernet inside GRE.
const ETHER_BRIDGED: u16 = 0x6558;
const ETHER_ERSPAN: u16 = 0x88be;
const ETHER_ERSPAN_3: u16 = 0x22eb;
/// `AF_INET`, and `AF_INET6` on the other BSDs, `FreeBSD` and macOS.
const ADDRESS_FAMILIES: [u32; 4] = [2, 24, 28, 30];
/// The port of RFC 7348, and the default on Linux.
const PORTS_VXLAN: [u16; 2] = [4789, 8472];
const PORT_DNS: u8 = 53;
const PORT_GENEVE: u16 = 6081;
/// Maximum number of nested tunnels.
const MAX_DEPTH: u8 = 8;

/// What a packet contains.
#[derive(Clone, Copy, Debug)]
pub(super) enum Content<'a, T = ()> {
    Segment(Segment<'a>, Ip<'a>),
    /// DNS or ICMP.
    Notice(Ip<'a>),
    /// A fragment of an IP datagram, and the parser to continue with once the datagram is complete.
    Fragment(LayerParser<'a, T>, Ip<'a>, Fragment),
}

type Parsed<'a, T = ()> = Result<Content<'a, T>, SkipReason>;

/// Strips the layers of a packet or reassembled datagram.
#[derive(Clone, Copy, Debug)]
pub(super) struct LayerParser<'a, T = ()> {
    packet: u64,
    time: Time,
    /// All bytes of the packet or datagram.
    data: &'a [u8],
    /// Position of `data`.
    place: Location,
    /// Bytes after `data` that weren't captured.
    truncated: u32,
    verify_checksums: bool,
    /// Number of tunnels around the current layer.
    depth: u8,
    tracer: T,
}

impl<'a> LayerParser<'a> {
    pub(super) fn parse(packet: &Packet<'a>, verify_checksums: bool) -> Parsed<'a> {
        Self::new(packet, verify_checksums).link(packet.link, packet.data)
    }

    /// A shortcut for most packets: TCP without tunnels, tags or extension headers. Calls `otherwise` for the rest.
    /// Doesn't verify checksums.
    #[inline(always)]
    pub(super) fn parse_common(
        packet: &Packet<'a>,
        otherwise: impl FnOnce() -> Result<Segment<'a>, SkipReason>,
    ) -> Result<Segment<'a>, SkipReason> {
        match Self::common_ip(packet) {
            Some(ip) => Self::new(packet, false).tcp(&ip),
            None => otherwise(),
        }
    }

    /// The IP header of such a packet.
    #[inline(always)]
    pub(super) fn common_ip(packet: &Packet<'a>) -> Option<Ip<'a>> {
        let truncated = packet.truncated();
        let ip = match ether_header(packet.link, packet.data)? {
            (ETHER_IPV4, bytes) => Ip::version_4(bytes, truncated, false),
            (ETHER_IPV6, bytes) => Ip::version_6(bytes, truncated),
            _ => return None,
        };
        ip.ok().filter(|ip| ip.protocol == ip_number::TCP && ip.fragment.is_none())
    }

    fn new(packet: &Packet<'a>, verify_checksums: bool) -> Self {
        Self {
            packet: packet.number,
            time: packet.time,
            data: packet.data,
            place: packet.place,
            truncated: packet.truncated(),
            verify_checksums,
            depth: 0,
            tracer: (),
        }
    }

    /// Continues with the payload of a reassembled datagram.
    pub(super) fn parse_datagram<'b>(self, ip: Ip<'b>, datagram: &'b [u8], place: Location) -> Parsed<'b> {
        let mut ip = Ip { payload: datagram, ..ip };
        let parser = LayerParser { data: datagram, place, ..self.without_data().enter_tunnel()? };
        ip.skip_extensions(())?;
        parser.ip_payload(ip)
    }

    /// Releases the borrowed packet, to continue with other data.
    pub(super) fn without_data<'b>(self) -> LayerParser<'b> {
        LayerParser { data: &[], truncated: 0, ..self }
    }
}

impl<'a, T: Tracer> LayerParser<'a, T> {
    /// Parses the bytes of a packet, and tells `tracer` of each header.
    pub(super) fn traced(link: LinkType, data: &'a [u8], truncated: u32, tracer: T) -> Parsed<'a, T> {
        let (time, place) = (Time::from_nanoseconds(0), Location::UNKNOWN);
        Self { packet: 0, time, data, place, truncated, verify_checksums: false, depth: 0, tracer }.link(link, data)
    }

    fn enter_tunnel(self) -> Result<Self, SkipReason> {
        if self.depth >= MAX_DEPTH { Err(SkipReason::Tunnel) } else { Ok(Self { depth: self.depth + 1, ..self }) }
    }

    fn link(&self, link: LinkType, frame: &'a [u8]) -> Parsed<'a, T> {
        match link {
            LinkType::ETHERNET if is_bare_ip(frame, self.truncated) => self.ip(frame),
            LinkType::ETHERNET => self.ethernet(frame).map_err(|reason| {
                if links::is_wifi(frame) { SkipReason::LinkType(LinkType::IEEE802_11.0) } else { reason }
            }),
            LinkType::LINUX_SLL | LinkType::LINUX_SLL2 => self.ether_frame(link, frame),
            LinkType::NULL | LinkType::LOOP => {
                self.tracer.enter(Header::Loopback, frame);
                let (&family, payload) = frame.split_first_chunk().ok_or(SkipReason::InvalidHeaders)?;
                // In the byte order of the capturing host, which isn't known.
                let known = [u32::from_be_bytes(family), u32::from_le_bytes(family)]
                    .iter()
                    .any(|family| ADDRESS_FAMILIES.contains(family));
                if known { self.ip(payload) } else { Err(SkipReason::NotTcp) }
            }
            LinkType::RAW | LinkType::RAW_12 | LinkType::RAW_14 | LinkType::IPV4 | LinkType::IPV6 => self.ip(frame),
            LinkType::NFLOG => {
                self.tracer.enter(Header::Nflog, frame);
                self.ip(links::nflog(frame)?)
            }
            LinkType::PKTAP | LinkType::USER2 => {
                self.tracer.enter(Header::Pktap, frame);
                match links::pktap(frame) {
                    Ok((link, frame)) => self.enter_tunnel()?.link(link, frame),
                    Err(_) if link == LinkType::USER2 => Err(SkipReason::LinkType(link.0)),
                    Err(reason) => Err(reason),
                }
            }
            LinkType(number) => Err(SkipReason::LinkType(number)),
        }
    }

    fn ethernet(&self, frame: &'a [u8]) -> Parsed<'a, T> {
        self.ether_frame(LinkType::ETHERNET, frame)
    }

    fn ether_frame(&self, link: LinkType, frame: &'a [u8]) -> Parsed<'a, T> {
        self.tracer.enter(Header::Link(link), frame);
        let (ether_type, payload) = ether_header(link, frame).ok_or(SkipReason::InvalidHeaders)?;
        match ether_type {
            _ if link == LinkType::ETHERNET => self.ether_payload(ether_type, payload),
            COOKED_LLC => self.llc(payload),
            // Linux numbers its other protocols without an `EtherType` here too.
            ..=MAX_LENGTH => Err(SkipReason::NotTcp),
            _ if has_leftover_tag(ether_type, payload, self.truncated) => self.tag(Tag::Vlan, payload),
            _ => self.ether_payload(ether_type, payload),
        }
    }

    fn ether_payload(&self, ether_type: u16, payload: &'a [u8]) -> Parsed<'a, T> {
        match ether_type {
            ETHER_IPV4 | ETHER_IPV6 => self.ip(payload),
            ETHER_PPPOE_SESSION => self.enter_tunnel()?.pppoe(payload),
            length @ ..=MAX_LENGTH => self.llc(payload.get(..length.into()).unwrap_or(payload)),
            _ if let Some(tag) = Tag::of(ether_type) => self.tag(tag, payload),
            _ if ETHER_MPLS.contains(&ether_type) => self.enter_tunnel()?.mpls(payload),
            _ if ETHER_CONTROL.contains(&ether_type) => Err(SkipReason::NotTcp),
            _ => Err(SkipReason::EtherType(ether_type)),
        }
    }

    /// Skips a tag and those that follow it directly. Any number of them counts as one tunnel at most.
    fn tag(&self, mut tag: Tag, mut bytes: &'a [u8]) -> Parsed<'a, T> {
        loop {
            self.tracer.enter(Header::Tag(tag), bytes);
            let layout = tag.layout();
            let (header, payload) = bytes.split_at_checked(layout.length()).ok_or(SkipReason::InvalidHeaders)?;
            if layout.next == Next::Frame {
                return self.enter_tunnel()?.ethernet(payload);
            }
            let ether_type = header.last_chunk().map_or(0, |last| u16::from_be_bytes(*last));
            let Some(next) = Tag::of(ether_type) else { return self.ether_payload(ether_type, payload) };
            (tag, bytes) = (next, payload);
        }
    }

    /// Only with these organization codes does SNAP have an `EtherType` (RFC 1042, IEEE 802.1H).
    fn llc(&self, bytes: &'a [u8]) -> Parsed<'a, T> {
        match bytes {
            [0xaa, 0xaa, 0x03, 0, 0, 0 | 0xf8, ..] => self.enter_tunnel()?.tag(Tag::Snap, bytes),
            _ => Err(SkipReason::NotTcp),
        }
    }

    /// Parses an IP packet, which may be followed by padding.
    fn ip(&self, bytes: &'a [u8]) -> Parsed<'a, T> {
        let mut ip = Ip::parse(bytes, self.truncated, self.verify_checksums, self.tracer)?;
        // If an outer length has ended the packet, what its own length counts beyond that is the padding of the frame.
        let padding = self.data.subslice_range(bytes).map_or(0, |range| self.data.len() - range.end) as u32;
        if padding > 0 && ip.missing <= padding.saturating_add(self.truncated) {
            ip.missing = 0;
        }
        self.ip_payload(ip)
    }

    fn ip_payload(&self, ip: Ip<'a>) -> Parsed<'a, T> {
        if let Some(fragment) = ip.fragment {
            self.tracer.enter(Header::Fragment, ip.payload);
            return Ok(Content::Fragment(*self, ip, fragment));
        }
        self.tracer.enter(Header::Protocol(ip.protocol), ip.payload);
        match ip.protocol {
            ip_number::TCP => self.tcp(&ip).map(|segment| Content::Segment(segment, ip)),
            ip_number::ICMP | ip_number::IPV6_ICMP => Ok(Content::Notice(ip)),
            ip_number::UDP if matches!(ip.payload, [0, PORT_DNS, ..] | [_, _, 0, PORT_DNS, ..]) => {
                if let Some(message) = ip.payload.get(8..) {
                    self.tracer.enter(Header::Dns, message);
                }
                Ok(Content::Notice(ip))
            }
            ip_number::UDP => self.udp(ip.payload, ip.missing),
            ip_number::IPV4 | ip_number::IPV6 => self.enter_tunnel()?.ip(ip.payload),
            ip_number::GRE => self.enter_tunnel()?.gre(ip.payload),
            ip_number::MPLS_IN_IP => self.enter_tunnel()?.mpls(ip.payload),
            // Encrypted, or dependent on other packets.
            ip_number::ENCAPSULATING_SECURITY_PAYLOAD | ip_number::LAYER2_TUNNELING_PROTOCOL | ip_number::ETHER_IP => {
                Err(SkipReason::Tunnel)
            }
            _ => Err(SkipReason::NotTcp),
        }
    }

    /// Detects tunnels by port and a valid header. `missing` is the number of bytes that weren't captured.
    fn udp(&self, bytes: &'a [u8], missing: u32) -> Parsed<'a, T> {
        const HEADER: usize = 8;
        let Some((&[_, _, port_0, port_1, length_0, length_1, ..], mut payload)) = bytes.split_first_chunk::<HEADER>()
        else {
            return Err(SkipReason::NotTcp);
        };
        // Before segmentation offload, the length is 0 or that of one segment. So it may only take away padding.
        if let Some(length) = usize::from(u16::from_be_bytes([length_0, length_1])).checked_sub(HEADER)
            && let Some((datagram, padding)) = payload.split_at_checked(length)
            && padding.len() < MIN_PAYLOAD
        {
            payload = datagram;
        }
        match u16::from_be_bytes([port_0, port_1]) {
            PORT_GENEVE => self.enter_tunnel()?.geneve(payload),
            port if PORTS_VXLAN.contains(&port) || is_certainly_vxlan(payload, missing) => {
                self.enter_tunnel()?.vxlan(payload)
            }
            _ => Err(SkipReason::NotTcp),
        }
    }

    /// Flags, one of which must be set, then the network identifier between reserved bytes. Receivers ignore the reserved
    /// bits (RFC 7348, section 5), and Linux's remote checksum offload uses the last byte.
    fn vxlan(&self, bytes: &'a [u8]) -> Parsed<'a, T> {
        match bytes.split_first_chunk::<8>() {
            Some((&[flags, ..], frame)) if flags & 0x08 != 0 => {
                self.tracer.enter(Header::Vxlan, bytes);
                self.ethernet(frame)
            }
            _ => Err(SkipReason::NotTcp),
        }
    }

    /// Version 0 and length of the options in words, flags, `EtherType`, network identifier, a reserved byte.
    /// Receivers ignore the reserved bits (RFC 8926, section 3.4).
    fn geneve(&self, bytes: &'a [u8]) -> Parsed<'a, T> {
        const CONTROL: u8 = 0x80;
        let Some((&[words @ 0..=0x3f, flags, type_0, type_1, ..], rest)) = bytes.split_first_chunk::<8>() else {
            return Err(SkipReason::NotTcp);
        };
        if flags & CONTROL != 0 {
            return Err(SkipReason::NotTcp);
        }
        self.tracer.enter(Header::Geneve, bytes);
        let payload = rest.get(usize::from(words) * 4..).ok_or(SkipReason::InvalidHeaders)?;
        match u16::from_be_bytes([type_0, type_1]) {
            ETHER_BRIDGED => self.ethernet(payload),
            ether_type => self.ether_payload(ether_type, payload),
        }
    }

    fn gre(&self, bytes: &'a [u8]) -> Parsed<'a, T> {
        const CHECKSUM: u8 = 0x80;
        const ROUTING: u8 = 0x40;
        const KEY: u8 = 0x20;
        const SEQUENCE: u8 = 0x10;
        const VERSION: u8 = 0x07;

        let (&[flags, version, type_0, type_1], rest) = bytes.split_first_chunk().ok_or(SkipReason::InvalidHeaders)?;
        // Source routing, which RFC 2784 removed, and the GRE version of PPTP.
        if flags & ROUTING != 0 || version & VERSION != 0 {
            return Err(SkipReason::Tunnel);
        }
        let words = (flags & (CHECKSUM | KEY | SEQUENCE)).count_ones() as usize;
        let payload = rest.get(words * 4..).ok_or(SkipReason::InvalidHeaders)?;
        match u16::from_be_bytes([type_0, type_1]) {
            ETHER_BRIDGED => self.ethernet(payload),
            // ERSPAN type I has no header and no GRE sequence number.
            ETHER_ERSPAN if flags & SEQUENCE == 0 => self.ethernet(payload),
            ETHER_ERSPAN => self.erspan_2(payload),
            ETHER_ERSPAN_3 => self.erspan_3(payload),
            // Keep-alives are empty.
            0 | ETHER_ARP => Err(SkipReason::NotTcp),
            ether_type @ (ETHER_IPV4 | ETHER_IPV6) => self.ether_payload(ether_type, payload),
            ether_type if Tag::of(ether_type).is_some() || ETHER_MPLS.contains(&ether_type) => {
                self.ether_payload(ether_type, payload)
            }
            _ => Err(SkipReason::Tunnel),
        }
    }

    fn erspan_2(&self, bytes: &'a [u8]) -> Parsed<'a, T> {
        self.tracer.enter(Header::Erspan2, bytes);
        match bytes.split_first_chunk::<8>() {
            Some((&[0x10..=0x1f, ..], frame)) => self.ethernet(frame),
            Some(_) => Err(SkipReason::Tunnel),
            None => Err(SkipReason::InvalidHeaders),
        }
    }

    fn erspan_3(&self, bytes: &'a [u8]) -> Parsed<'a, T> {
        self.tracer.enter(Header::Erspan3, bytes);
        let (header, rest) = bytes.split_first_chunk::<12>().ok_or(SkipReason::InvalidHeaders)?;
        let &[0x20..=0x2f, _, _, _, _, _, _, _, _, _, frame_type, last] = header else {
            return Err(SkipReason::Tunnel);
        };
        let subheader = if last & 1 == 0 { 0 } else { 8 };
        let payload = rest.get(subheader..).ok_or(SkipReason::InvalidHeaders)?;
        match frame_type >> 2 & 0x1f {
            0 => self.ethernet(payload),
            2 => self.ip(payload),
            _ => Err(SkipReason::Tunnel),
        }
    }

    /// Labels of four bytes, up to the one with the bottom-of-stack bit. The payload type isn't specified, so only
    /// IP is recognized.
    fn mpls(&self, bytes: &'a [u8]) -> Parsed<'a, T> {
        const BOTTOM: u8 = 0x01;
        let mut rest = bytes;
        loop {
            self.tracer.enter(Header::Mpls, rest);
            let (&[_, _, bits, _], after) = rest.split_first_chunk().ok_or(SkipReason::InvalidHeaders)?;
            rest = after;
            if bits & BOTTOM != 0 {
                break;
            }
        }
        match rest.first().map(|byte| byte >> 4) {
            Some(4 | 6) => self.ip(rest),
            Some(_) => Err(SkipReason::Tunnel),
            None => Err(SkipReason::InvalidHeaders),
        }
    }

    /// Version and type, code (0 for data), session, length, then PPP without framing.
    fn pppoe(&self, bytes: &'a [u8]) -> Parsed<'a, T> {
        const DATA: u8 = 0;
        self.tracer.enter(Header::Pppoe, bytes);
        let (&[0x11, DATA, _, _, length_0, length_1], rest) =
            bytes.split_first_chunk().ok_or(SkipReason::InvalidHeaders)?
        else {
            return Err(SkipReason::NotTcp);
        };
        let length = usize::from(u16::from_be_bytes([length_0, length_1]));
        let ppp = rest.get(..length).unwrap_or(rest);
        self.tracer.enter(Header::Ppp, ppp);
        match ppp {
            // Protocol numbers may be compressed to one byte (RFC 1661).
            [0x00, 0x21 | 0x57, ip @ ..] | [0x21 | 0x57, ip @ ..] => self.ip(ip),
            [0x02, 0x81 | 0x83, labels @ ..] => self.mpls(labels),
            _ => Err(SkipReason::NotTcp),
        }
    }

    #[inline(always)]
    fn tcp(&self, ip: &Ip<'a>) -> Result<Segment<'a>, SkipReason> {
        const FIN: u8 = 0x01;
        const SYN: u8 = 0x02;
        const RST: u8 = 0x04;
        const ACK: u8 = 0x10;

        let (bytes, missing) = (ip.payload, ip.missing);
        let (fixed, _) = bytes.split_first_chunk::<20>().ok_or(SkipReason::InvalidHeaders)?;
        // RFC 9293, section 3.1, without window, checksum and urgent pointer.
        let &[p0, p1, p2, p3, s0, s1, s2, s3, a0, a1, a2, a3, offset, flags, ..] = fixed;
        let header = usize::from(offset >> 4) * 4;
        if header < fixed.len() {
            return Err(SkipReason::InvalidHeaders);
        }
        let (payload, truncated) = match bytes.get(header..) {
            Some(payload) => (payload, missing),
            // Truncated within the options.
            None => match missing.checked_sub((header - bytes.len()) as u32) {
                Some(truncated) => (&[][..], truncated),
                None => return Err(SkipReason::InvalidHeaders),
            },
        };
        if self.verify_checksums && missing == 0 && !is_tcp_checksum_correct(ip) {
            return Err(SkipReason::Checksum);
        }
        let acknowledgment = u32::from_be_bytes([a0, a1, a2, a3]);
        Ok(Segment {
            packet: self.packet,
            time: self.time,
            source: SocketAddr::new(ip.source, u16::from_be_bytes([p0, p1])),
            destination: SocketAddr::new(ip.destination, u16::from_be_bytes([p2, p3])),
            sequence: u32::from_be_bytes([s0, s1, s2, s3]),
            acknowledgment: (flags & ACK != 0).then_some(acknowledgment),
            syn: flags & SYN != 0,
            fin: flags & FIN != 0,
            rst: flags & RST != 0,
            payload,
            place: self.place_of(payload),
            truncated,
        })
    }

    /// Position of a part of `self.data`.
    fn place_of(&self, part: &[u8]) -> Location {
        self.place.after(self.data.subslice_range(part).map_or(0, |range| range.start) as u64)
    }
}

/// Returns the `EtherType` and the payload of a frame, if its link type has one.
#[inline]
fn ether_header(link: LinkType, frame: &[u8]) -> Option<(u16, &[u8])> {
    let (position, length) = match link {
        LinkType::ETHERNET => (12, 14),
        LinkType::LINUX_SLL => (14, 16),
        LinkType::LINUX_SLL2 => (0, 20),
        _ => return None,
    };
    let (header, payload) = frame.split_at_checked(length)?;
    Some((u16::from_be_bytes(*header.get(position..)?.first_chunk()?), payload))
}

/// Whether the payload of UDP is VXLAN, whatever its port: no reserved bit is set, and an Ethernet frame follows whose IP
/// packet ends where the datagram does.
fn is_certainly_vxlan(payload: &[u8], missing: u32) -> bool {
    let [0x08, 0, 0, 0, _, _, _, 0, frame @ ..] = payload else { return false };
    let (ether_type, ip) = match ether_header(LinkType::ETHERNET, frame) {
        Some((tag, &[_, _, high, low, ref ip @ ..])) if Tag::of(tag) == Some(Tag::Vlan) => {
            (u16::from_be_bytes([high, low]), ip)
        }
        Some(untagged) => untagged,
        None => return false,
    };
    is_whole_ip(ether_type, ip, missing)
}

/// Whether the payload of a cooked header starts with a VLAN tag, although the header names the protocol after that. Linux
/// has taken the tag's `EtherType` for the header, and then replaced it.
fn has_leftover_tag(ether_type: u16, payload: &[u8], truncated: u32) -> bool {
    let &[_, _, high, low, ref ip @ ..] = payload else { return false };
    u16::from_be_bytes([high, low]) == ether_type && is_whole_ip(ether_type, ip, truncated)
}

/// Whether some bytes are an IP packet that ends where they do. `missing` more of them weren't captured.
fn is_whole_ip(ether_type: u16, ip: &[u8], missing: u32) -> bool {
    let (stated, uncounted) = match (ether_type, ip) {
        (ETHER_IPV4, &[0x45..=0x4f, _, high, low, ..]) => (u16::from_be_bytes([high, low]), 0),
        (ETHER_IPV6, &[0x60..=0x6f, _, _, _, high, low, ..]) => (u16::from_be_bytes([high, low]), 40),
        _ => return false,
    };
    let claimed = usize::from(stated) + uncounted;
    let length = ip.len().saturating_add(missing as usize);
    // Before segmentation offload, the length may be 0.
    stated == 0 || length == claimed || (claimed..=MIN_PAYLOAD).contains(&length)
}

/// Whether a frame that is labelled as Ethernet is an IP packet of exactly its length.
fn is_bare_ip(frame: &[u8], truncated: u32) -> bool {
    let length = frame.len().saturating_add(truncated as usize);
    let has_ether_type = ether_header(LinkType::ETHERNET, frame).is_some_and(|(ether_type, _)| {
        [ETHER_IPV4, ETHER_IPV6, ETHER_ARP, ETHER_PPPOE_SESSION].contains(&ether_type)
            || Tag::of(ether_type).is_some()
            || ETHER_MPLS.contains(&ether_type)
    });
    match *frame {
        // As Ethernet, this would be a multicast address that no protocol uses. Before segmentation offload, the length is 0.
        [0x45, _, high, low, ..] => [0, length].contains(&usize::from(u16::from_be_bytes([high, low]))),
        _ if has_ether_type => false,
        [0x46..=0x4f, _, high, low, ..] => usize::from(u16::from_be_bytes([high, low])) == length,
        [0x60..=0x6f, _, _, _, high, low, ..] => usize::from(u16::from_be_bytes([high, low])) + 40 == length,
        _ => false,
    }
}

/// Verifies the checksum of a complete TCP segment (RFC 9293, section 3.1; RFC 8200, section 8.1).
fn is_tcp_checksum_correct(ip: &Ip<'_>) -> bool {
    let Ok(tcp) = TcpSlice::from_slice(ip.payload) else { return false };
    let expected = match (ip.source, ip.destination) {
        (IpAddr::V4(source), IpAddr::V4(destination)) => tcp.calc_checksum_ipv4(source.octets(), destination.octets()),
        (IpAddr::V6(source), IpAddr::V6(destination)) => tcp.calc_checksum_ipv6(source.octets(), destination.octets()),
        _ => return false,
    };
    expected.is_ok_and(|expected| expected == tcp.checksum())
}
