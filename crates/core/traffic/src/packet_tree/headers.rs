//! Dissects the headers that the capture reader finds in a packet.

use etherparse::ip_number;
use kafkascope_base::units::byte_count;

use super::builder::Builder;
use super::{Kind, Layer, QUOTED, TCP_PAYLOAD, dns, icmp, ip, links, transport, tunnels};
use crate::capture::{ByteOrder, Header, LinkType, SkipReason, Step, trace};

type Read = fn(&mut Builder<'_>) -> Option<()>;

/// Reads all remaining bytes as a packet.
pub(super) fn read(b: &mut Builder<'_>, link: LinkType) {
    let (start, end) = (b.at, b.end);
    let truncated = if b.is_excerpt { 0 } else { b.claimed.saturating_sub(end) as u32 };
    let (mut steps, reason) = trace(link, b.rest(), truncated);
    if matches!(reason, Some(SkipReason::LinkType(_))) {
        // The parser has only tried these headers.
        steps.clear();
    }
    let mut is_read = true;
    for (index, Step { header, bytes }) in steps.iter().enumerate() {
        if b.is_full() {
            is_read = false;
            break;
        }
        let next = steps.get(index + 1);
        b.end = start + next.map_or(bytes.end, |next| next.bytes.start);
        is_read = read_header(b, *header, next.is_some()).is_some();
    }
    if b.is_full() {
        b.derived("Not decoded", "", "too many fields".into());
    }
    match reason.filter(|_| !b.is_excerpt) {
        Some(SkipReason::InvalidHeaders) if b.nodes.iter().all(|node| node.kind != Kind::Fault) => {
            b.fault("Headers", "invalid, so the packet is skipped".into());
        }
        Some(reason @ (SkipReason::LinkType(_) | SkipReason::Tunnel | SkipReason::EtherType(_))) => {
            b.derived("Not decoded", "", reason.to_string());
        }
        _ => {}
    }
    b.layer = Layer::Application;
    match steps.last().map(|step| step.header).filter(|_| is_read) {
        None => b.undecoded(),
        Some(_) if b.is_excerpt => b.payload("Quoted payload", ""),
        Some(Header::Protocol(ip_number::TCP)) => b.payload(transport::PAYLOAD, TCP_PAYLOAD),
        Some(Header::Protocol(ip_number::UDP)) => b.payload("UDP payload", "udp.payload"),
        Some(Header::Fragment) => b.payload("Fragment", ""),
        Some(_) => b.payload("Payload", ""),
    }
    if is_read && !b.is_excerpt && b.end == end && b.claimed > end {
        b.derived("Not captured", "", byte_count((b.claimed - end) as u64));
    }
    (b.end, b.layer) = (end, Layer::Link);
    b.padding("Trailer", "");
}

/// `is_followed` says that the header reaches up to the end of the builder.
fn read_header(b: &mut Builder<'_>, header: Header, is_followed: bool) -> Option<()> {
    use Layer::{Application, Link, Network, Transport};
    let (name, field, layer, read): (_, _, _, Read) = match header {
        Header::Link(LinkType::LINUX_SLL) => ("Linux cooked v1", "sll", Link, links::cooked),
        Header::Link(LinkType::LINUX_SLL2) => ("Linux cooked v2", "sll", Link, links::cooked_2),
        Header::Link(_) => ("Ethernet", "eth", Link, links::ethernet),
        Header::Loopback => ("Loopback", "null", Link, links::loopback),
        Header::Nflog => ("NFLOG", "nflog", Link, links::nflog),
        Header::Pktap => ("PKTAP", "pktap", Link, links::pktap),
        Header::Tag(tag) => {
            let layout = tag.layout();
            (b.layer, b.order) = (Link, ByteOrder::Big);
            return b.group(layout.name, layout.field, |b| {
                b.summary = layout.summary;
                b.fields(layout.fields)
            });
        }
        Header::Mpls => ("MPLS", "mpls", Link, tunnels::mpls),
        Header::Pppoe => ("PPPoE", "pppoes", Link, tunnels::pppoe),
        Header::Ppp => ("PPP", "ppp", Link, tunnels::ppp),
        Header::Ip => match b.rest().first().map(|byte| byte >> 4) {
            Some(4) => ("IPv4", "ip", Network, ip::version_4),
            Some(6) => ("IPv6", "ipv6", Network, ip::version_6),
            _ => ("IP", "", Network, ip::other_version),
        },
        Header::Extension(ip_number::IPV6_HEADER_HOP_BY_HOP) => {
            ("Hop-by-hop options", "ipv6.hopopts", Network, ip::hop_by_hop)
        }
        Header::Extension(ip_number::IPV6_DESTINATION_OPTIONS) => {
            ("Destination options", "ipv6.dstopts", Network, ip::destination)
        }
        Header::Extension(ip_number::IPV6_ROUTE_HEADER) => ("Routing header", "ipv6.routing", Network, ip::routing),
        Header::Extension(ip_number::IPV6_FRAGMENTATION_HEADER) => {
            ("Fragment header", "ipv6.fraghdr", Network, ip::fragment)
        }
        Header::Extension(_) => ("Authentication header", "ah", Network, ip::authentication),
        Header::Protocol(ip_number::GRE) => ("GRE", "gre", Network, tunnels::gre),
        Header::Vxlan => ("VXLAN", "vxlan", Network, tunnels::vxlan),
        Header::Geneve => ("Geneve", "geneve", Network, tunnels::geneve),
        Header::Erspan2 => ("ERSPAN II", "erspan", Network, tunnels::erspan_2),
        Header::Erspan3 => ("ERSPAN III", "erspan", Network, tunnels::erspan_3),
        Header::Protocol(ip_number::TCP) => ("TCP", "tcp", Transport, transport::tcp),
        Header::Protocol(ip_number::UDP) => ("UDP", "udp", Transport, transport::udp),
        Header::Protocol(ip_number::ICMP) => {
            ("ICMP", "icmp", Transport, |b| icmp::version_4(b).map(|body| read_icmp_body(b, body)))
        }
        Header::Protocol(ip_number::IPV6_ICMP) => {
            ("ICMPv6", "icmpv6", Transport, |b| icmp::version_6(b).map(|body| read_icmp_body(b, body)))
        }
        // Other protocols use its port too. Messages of DNS have one question or none (RFC 9619).
        Header::Dns if !b.is_excerpt && matches!(b.rest(), [_, _, _, _, 0, 0 | 1, ..]) => {
            ("DNS", "dns", Application, dns::message)
        }
        Header::Dns | Header::Fragment | Header::Protocol(_) => return Some(()),
    };
    (b.layer, b.order) = (layer, ByteOrder::Big);
    b.group(name, field, |b| {
        let result = read(b);
        if is_followed {
            b.undecoded();
        }
        result
    })
}

/// Reads what follows an ICMP header, with the headers of the packet that an error is about.
fn read_icmp_body(b: &mut Builder<'_>, body: icmp::Body) {
    // There are no errors about errors, which also ends the recursion.
    if body == icmp::Body::QuotedPacket && !b.is_excerpt {
        let claimed = std::mem::replace(&mut b.claimed, usize::MAX);
        b.is_excerpt = true;
        b.group(QUOTED, "", |b| {
            b.summary = &[("", "ip"), (", ", "ipv6")];
            read(b, LinkType::RAW);
            Some(())
        });
        b.is_excerpt = false;
        b.claimed = claimed;
    }
    b.payload("Data", "");
}
