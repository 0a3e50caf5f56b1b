//! The headers of tunnels.
//!
//! References: RFC 3032 (MPLS), RFC 2516 (`PPPoE`), RFC 2784 and 2890 (GRE), RFC 7348 (VXLAN), RFC 8926 (Geneve),
//! draft-foschiano-erspan (ERSPAN).

use super::builder::Builder;
use super::spec::Format::{Bytes, Decimal, Hex, Secret, Size};
use super::spec::{Spec, bits, ether_type, field, flag, packed};

pub(super) fn mpls(b: &mut Builder<'_>) -> Option<()> {
    const ENTRY: &[Spec] = &[
        bits("Label", "mpls.label", 0xffff_f000, Decimal),
        bits("Traffic class", "mpls.exp", 0x0e00, Decimal),
        flag("Bottom of stack", "mpls.bottom", 0x0100),
        bits("Time to live", "mpls.ttl", 0x00ff, Decimal),
    ];
    b.summary = &[("label ", "mpls.label")];
    b.fields(&[packed("Label stack entry", "", 4, ENTRY)])
}

pub(super) fn pppoe(b: &mut Builder<'_>) -> Option<()> {
    const FIRST: &[Spec] =
        &[bits("Version", "pppoe.version", 0xf0, Decimal), bits("Type", "pppoe.type", 0x0f, Decimal)];
    b.summary = &[("session ", "pppoe.session_id")];
    b.fields(&[
        packed("Version and type", "", 1, FIRST),
        field("Code", "pppoe.code", 1, Hex).named(&[(0, "session data")]),
        field("Session ID", "pppoe.session_id", 2, Hex),
    ])?;
    let length = b.length(&field("Payload length", "pppoe.payload_length", 2, Size(1)))?;
    b.claimed = b.claimed.min(b.at + length);
    Some(())
}

pub(super) fn ppp(b: &mut Builder<'_>) -> Option<()> {
    const PROTOCOLS: &[(u16, &str)] =
        &[(0x21, "IPv4"), (0x57, "IPv6"), (0x281, "MPLS"), (0x283, "MPLS multicast"), (0xc021, "LCP")];
    b.summary = &[("", "ppp.protocol")];
    // Only the last byte of a protocol number is odd (RFC 1661).
    let length = if b.rest().first().is_some_and(|byte| byte & 1 == 1) { 1 } else { 2 };
    b.fields(&[field("Protocol", "ppp.protocol", length, Hex).named(PROTOCOLS)])
}

pub(super) fn gre(b: &mut Builder<'_>) -> Option<()> {
    const ROUTING_OR_VERSION: u64 = 0x4007;
    const FLAGS: &[Spec] = &[
        flag("Checksum", "gre.flags.checksum", 0x8000),
        flag("Routing", "gre.flags.routing", 0x4000),
        flag("Key", "gre.flags.key", 0x2000),
        flag("Sequence number", "gre.flags.sequence_number", 0x1000),
        flag("Strict source route", "gre.flags.strict_source_route", 0x0800),
        bits("Recursion control", "gre.flags.recursion_control", 0x0700, Decimal),
        bits("Reserved", "gre.flags.reserved", 0x00f8, Decimal),
        bits("Version", "gre.flags.version", 0x0007, Decimal),
    ];
    const OPTIONAL: &[(u64, Spec)] = &[
        (0x8000, field("Checksum", "gre.checksum", 2, Hex)),
        (0x8000, field("Reserved", "gre.offset", 2, Decimal)),
        (0x2000, field("Key", "gre.key", 4, Hex)),
        (0x1000, field("Sequence number", "gre.sequence_number", 4, Decimal)),
    ];
    b.summary = &[("", "gre.proto"), (", key ", "gre.key")];
    let flags = b.field(&packed("Flags and version", "gre.flags_and_version", 2, FLAGS))?;
    b.field(&ether_type("gre.proto"))?;
    // Other variants of GRE have other fields.
    let mut present = OPTIONAL.iter().filter(|(mask, _)| flags & mask != 0 && flags & ROUTING_OR_VERSION == 0);
    present.try_for_each(|(_, spec)| b.field(spec).map(drop))
}

pub(super) fn vxlan(b: &mut Builder<'_>) -> Option<()> {
    const FLAGS: &[Spec] = &[
        flag("Group policy", "vxlan.flag_g", 0x8000),
        flag("Valid VNI", "vxlan.flag_i", 0x0800),
        flag("Don't learn", "vxlan.flag_d", 0x0040),
        flag("Policy applied", "vxlan.flag_a", 0x0008),
    ];
    b.summary = &[("VNI ", "vxlan.vni")];
    b.fields(&[
        packed("Flags", "vxlan.flags", 2, FLAGS),
        field("Group policy ID", "vxlan.gbp", 2, Decimal),
        field("Network identifier", "vxlan.vni", 3, Decimal),
        field("Reserved", "vxlan.reserved8", 1, Decimal),
    ])
}

pub(super) fn geneve(b: &mut Builder<'_>) -> Option<()> {
    const FIRST: &[Spec] = &[
        bits("Version", "geneve.version", 0xc0, Decimal),
        bits("Options length", "geneve.option.length", 0x3f, Size(4)),
    ];
    const FLAGS: &[Spec] =
        &[flag("Control packet", "geneve.flags.oam", 0x80), flag("Critical options", "geneve.flags.critical", 0x40)];
    b.summary = &[("VNI ", "geneve.vni")];
    let words = b.length(&packed("Version and length", "", 1, FIRST))? & 0x3f;
    b.fields(&[
        packed("Flags", "geneve.flags", 1, FLAGS),
        ether_type("geneve.proto_type"),
        field("Network identifier", "geneve.vni", 3, Decimal),
        field("Reserved", "", 1, Decimal),
    ])?;
    b.within("Options", words * 4, |b| b.repeat(|b| b.group("Option", "geneve.option", geneve_option)))
}

fn geneve_option(b: &mut Builder<'_>) -> Option<()> {
    b.summary = &[("class ", "geneve.option.class"), (", type ", "geneve.option.type")];
    b.fields(&[field("Class", "geneve.option.class", 2, Hex), field("Type", "geneve.option.type", 1, Hex)])?;
    let words = b.length(&field("Length", "", 1, Size(4)).masked(0x1f))?;
    b.fields(&[field("Data", "geneve.option.unknown.data", words * 4, Secret)])
}

const ERSPAN_VLAN: Spec = packed(
    "Version and VLAN",
    "",
    2,
    &[bits("Version", "erspan.version", 0xf000, Decimal), bits("VLAN", "erspan.vlan", 0x0fff, Decimal)],
);
const ERSPAN_CLASS: Spec = bits("Class of service", "erspan.cos", 0xe000, Decimal);
const ERSPAN_TRUNCATED: Spec = flag("Truncated", "erspan.truncated", 0x0400);
const ERSPAN_SESSION: Spec = bits("Session ID", "erspan.spanid", 0x03ff, Decimal);

pub(super) fn erspan_2(b: &mut Builder<'_>) -> Option<()> {
    const SESSION: &[Spec] =
        &[ERSPAN_CLASS, bits("Encapsulation", "erspan.encap", 0x1800, Decimal), ERSPAN_TRUNCATED, ERSPAN_SESSION];
    b.summary = &[("session ", "erspan.spanid")];
    b.fields(&[
        ERSPAN_VLAN,
        packed("Session", "", 2, SESSION),
        field("Index", "erspan.index", 4, Decimal).masked(0xf_ffff),
    ])
}

pub(super) fn erspan_3(b: &mut Builder<'_>) -> Option<()> {
    const SESSION: &[Spec] = &[
        ERSPAN_CLASS,
        bits("Bad, short or oversized", "erspan.bso", 0x1800, Decimal),
        ERSPAN_TRUNCATED,
        ERSPAN_SESSION,
    ];
    const FLAGS: &[Spec] = &[
        flag("Protocol frame", "erspan.p", 0x8000),
        bits("Frame type", "erspan.ft", 0x7c00, Decimal).named(&[(0, "Ethernet"), (2, "IP")]),
        bits("Hardware ID", "erspan.hw", 0x03f0, Decimal),
        flag("Egress", "erspan.direction", 0x0008),
        bits("Timestamp granularity", "erspan.gra", 0x0006, Decimal),
        flag("Subheader", "erspan.o", 0x0001),
    ];
    b.summary = &[("session ", "erspan.spanid")];
    b.fields(&[
        ERSPAN_VLAN,
        packed("Session", "", 2, SESSION),
        field("Timestamp", "erspan.timestamp", 4, Decimal),
        field("Security group tag", "erspan.sgt", 2, Decimal),
    ])?;
    let has_subheader = b.field(&packed("Flags", "", 2, FLAGS))? & 1 == 1;
    b.fields(&[field("Platform subheader", "", if has_subheader { 8 } else { 0 }, Bytes)])
}
