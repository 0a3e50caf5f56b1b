//! The headers of ICMP and `ICMPv6`.
//!
//! References: RFC 792, 1191 and 1812 (ICMP), RFC 4443 (`ICMPv6`).

use super::builder::Builder;
use super::spec::Format::{Address, Decimal, Hex};
use super::spec::{Spec, field};

/// What follows the header.
#[derive(Clone, Copy, PartialEq, Eq)]
pub(super) enum Body {
    /// The message is an error, and has the start of the packet that caused it.
    QuotedPacket,
    Data,
}

type Names = &'static [(u16, &'static str)];

const TYPE_4: Spec = field("Type", "icmp.type", 1, Decimal).named(&[
    (0, "Echo reply"),
    (3, "Destination unreachable"),
    (5, "Redirect"),
    (8, "Echo request"),
    (11, "Time exceeded"),
    (12, "Parameter problem"),
]);
const UNREACHABLE_4: Names = &[
    (0, "network unreachable"),
    (1, "host unreachable"),
    (2, "protocol unreachable"),
    (3, "port unreachable"),
    (4, "fragmentation needed"),
    (5, "source route failed"),
    (9, "network administratively prohibited"),
    (10, "host administratively prohibited"),
    (13, "administratively prohibited"),
];
const TYPE_6: Spec = field("Type", "icmpv6.type", 1, Decimal).named(&[
    (1, "Destination unreachable"),
    (2, "Packet too big"),
    (3, "Time exceeded"),
    (4, "Parameter problem"),
    (128, "Echo request"),
    (129, "Echo reply"),
    (133, "Router solicitation"),
    (134, "Router advertisement"),
    (135, "Neighbor solicitation"),
    (136, "Neighbor advertisement"),
    (137, "Redirect"),
    (143, "Multicast listener report"),
]);
const UNREACHABLE_6: Names = &[
    (0, "no route"),
    (1, "administratively prohibited"),
    (2, "beyond the scope of the source address"),
    (3, "address unreachable"),
    (4, "port unreachable"),
    (5, "source address failed a policy"),
    (6, "reject route"),
];
const EXCEEDED: Names = &[(0, "in transit"), (1, "in reassembly")];

pub(super) fn version_4(b: &mut Builder<'_>) -> Option<Body> {
    const UNUSED: Spec = field("Unused", "icmp.unused", 4, Hex);
    const ECHO: &[Spec] =
        &[field("Identifier", "icmp.ident", 2, Decimal), field("Sequence number", "icmp.seq", 2, Decimal)];
    let kind = b.field(&TYPE_4)?;
    let (codes, fields): (Names, &[Spec]) = match (kind, b.rest().first()) {
        (0 | 8, _) => (&[], ECHO),
        (3, Some(4)) => {
            (UNREACHABLE_4, &[field("Unused", "icmp.unused", 2, Hex), field("MTU of next hop", "icmp.mtu", 2, Decimal)])
        }
        (3, _) => (UNREACHABLE_4, &[UNUSED]),
        (5, _) => (&[], &[field("Gateway", "icmp.redir_gw", 4, Address)]),
        (11, _) => (EXCEEDED, &[UNUSED]),
        (12, _) => (&[], &[field("Pointer", "icmp.pointer", 1, Decimal), field("Unused", "", 3, Hex)]),
        _ => (&[], &[]),
    };
    b.summary = if codes.is_empty() {
        &[("", "icmp.type"), (" to ", "icmp.redir_gw"), (", sequence number ", "icmp.seq")]
    } else {
        &[
            ("", "icmp.type"),
            (": ", "icmp.code"),
            (", MTU ", "icmp.mtu"),
            (", for ", "ip"),
            (", TCP ", "tcp"),
            (", UDP ", "udp"),
        ]
    };
    b.fields(&[field("Code", "icmp.code", 1, Decimal).named(codes), field("Checksum", "icmp.checksum", 2, Hex)])?;
    b.fields(fields)?;
    Some(if matches!(kind, 3 | 5 | 11 | 12) { Body::QuotedPacket } else { Body::Data })
}

pub(super) fn version_6(b: &mut Builder<'_>) -> Option<Body> {
    const UNUSED: Spec = field("Unused", "icmpv6.reserved", 4, Hex);
    const ECHO: &[Spec] = &[
        field("Identifier", "icmpv6.echo.identifier", 2, Decimal),
        field("Sequence number", "icmpv6.echo.sequence_number", 2, Decimal),
    ];
    let kind = b.field(&TYPE_6)?;
    let (codes, fields): (Names, &[Spec]) = match kind {
        1 => (UNREACHABLE_6, &[UNUSED]),
        2 => (&[], &[field("MTU", "icmpv6.mtu", 4, Decimal)]),
        3 => (EXCEEDED, &[UNUSED]),
        4 => (&[], &[field("Pointer", "icmpv6.pointer", 4, Decimal)]),
        128 | 129 => (&[], ECHO),
        _ => (&[], &[]),
    };
    b.summary = if codes.is_empty() {
        &[("", "icmpv6.type"), (", MTU ", "icmpv6.mtu"), (", for ", "ipv6"), (", TCP ", "tcp"), (", UDP ", "udp")]
    } else {
        &[("", "icmpv6.type"), (": ", "icmpv6.code"), (", for ", "ipv6"), (", TCP ", "tcp"), (", UDP ", "udp")]
    };
    b.fields(&[field("Code", "icmpv6.code", 1, Decimal).named(codes), field("Checksum", "icmpv6.checksum", 2, Hex)])?;
    b.fields(fields)?;
    Some(if matches!(kind, 1..=4) { Body::QuotedPacket } else { Body::Data })
}
