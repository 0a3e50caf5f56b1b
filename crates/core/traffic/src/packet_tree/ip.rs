//! IPv4, IPv6 and their extension headers.
//!
//! References: RFC 791 (IPv4), RFC 8200 (IPv6), RFC 3168 (ECN), RFC 2675 (jumbograms), RFC 4302 (authentication header).

use etherparse::IpNumber;

use super::builder::Builder;
use super::options::Options;
use super::spec::Format::{Address, Decimal, Hex, Offset, Secret, Size};
use super::spec::{Spec, bits, field, flag, packed};

const ECN: &[(u16, &str)] = &[(0, "Not-ECT"), (1, "ECT(1)"), (2, "ECT(0)"), (3, "congestion experienced")];

const OPTIONS_4: Options = Options {
    kind: field("Type", "ip.opt.type", 1, Decimal),
    length: field("Length", "ip.opt.len", 1, Size(1)),
    is_ipv6: false,
    known: &[
        (0, "End of options", "ip.options.eol", &[], &[]),
        (1, "No operation", "ip.options.nop", &[], &[]),
        (7, "Record route", "ip.options.record_route", &[field("Pointer", "ip.opt.ptr", 1, Decimal)], &[]),
        (68, "Timestamp", "ip.options.timestamp", &[], &[]),
        (131, "Loose source route", "", &[field("Pointer", "ip.opt.ptr", 1, Decimal)], &[]),
        (137, "Strict source route", "", &[field("Pointer", "ip.opt.ptr", 1, Decimal)], &[]),
        (148, "Router alert", "ip.options.routeralert", &[field("Value", "ip.opt.ra", 2, Decimal)], &[]),
    ],
};

const OPTIONS_6: Options = Options {
    kind: field("Type", "ipv6.opt.type", 1, Hex),
    length: field("Length", "ipv6.opt.length", 1, Size(1)),
    is_ipv6: true,
    known: &[
        (0, "Pad1", "ipv6.opt", &[], &[]),
        (1, "PadN", "ipv6.opt", &[], &[]),
        (5, "Router alert", "ipv6.opt", &[field("Value", "ipv6.opt.router_alert", 2, Decimal)], &[]),
        (0xc2, "Jumbo payload", "ipv6.opt", &[field("Payload length", "ipv6.opt.jumbo", 4, Size(1))], &[]),
    ],
};

const fn protocol(name: &'static str, wireshark: &'static str) -> Spec {
    field(name, wireshark, 1, Decimal).named_by(|number| IpNumber(number as u8).keyword_str())
}

pub(super) fn version_4(b: &mut Builder<'_>) -> Option<()> {
    const FIXED: usize = 20;
    const FIRST: &[Spec] =
        &[bits("Version", "ip.version", 0xf0, Decimal), bits("Header length", "ip.hdr_len", 0x0f, Size(4))];
    const SERVICES: &[Spec] =
        &[bits("DSCP", "ip.dsfield.dscp", 0xfc, Decimal), bits("ECN", "ip.dsfield.ecn", 0x03, Decimal).named(ECN)];
    const FRAGMENT: &[Spec] = &[
        flag("Reserved", "ip.flags.rb", 0x8000),
        flag("Don't fragment", "ip.flags.df", 0x4000),
        flag("More fragments", "ip.flags.mf", 0x2000),
        bits("Fragment offset", "ip.frag_offset", 0x1fff, Offset),
    ];

    let start = b.at;
    b.summary = &[("", "ip.src"), (" → ", "ip.dst")];
    let header = (b.length(&packed("Version and header length", "", 1, FIRST))? & 0x0f) * 4;
    if header < FIXED {
        return b.reject(format!("expected a header of at least {FIXED} bytes, found {header}"));
    }
    b.field(&packed("Differentiated services", "ip.dsfield", 1, SERVICES))?;
    let claimed = packet_length(b, &field("Total length", "ip.len", 2, Size(1)), start, header)?;
    b.field(&field("Identification", "ip.id", 2, Hex))?;
    if b.field(&packed("Flags and fragment offset", "", 2, FRAGMENT))? & 0x3fff != 0 {
        b.summary =
            &[("", "ip.src"), (" → ", "ip.dst"), (", fragment of ", "ip.id"), (" at offset ", "ip.frag_offset")];
    }
    b.fields(&[
        field("Time to live", "ip.ttl", 1, Decimal),
        protocol("Protocol", "ip.proto"),
        field("Header checksum", "ip.checksum", 2, Hex),
        field("Source", "ip.src", 4, Address),
        field("Destination", "ip.dst", 4, Address),
    ])?;
    b.group("Options", "", |b| b.within("Options", header - FIXED, |b| OPTIONS_4.read(b)))?;
    b.claimed = claimed;
    Some(())
}

pub(super) fn version_6(b: &mut Builder<'_>) -> Option<()> {
    const FIXED: usize = 40;
    const FIRST: &[Spec] = &[
        bits("Version", "ipv6.version", 0xf000_0000, Decimal),
        bits("DSCP", "ipv6.tclass.dscp", 0x0fc0_0000, Decimal),
        bits("ECN", "ipv6.tclass.ecn", 0x0030_0000, Decimal).named(ECN),
        bits("Flow label", "ipv6.flow", 0x000f_ffff, Hex),
    ];
    let payload = b.at + FIXED;
    b.summary = &[("", "ipv6.src"), (" → ", "ipv6.dst")];
    b.field(&packed("Version, class and flow", "", 4, FIRST))?;
    let claimed = packet_length(b, &field("Payload length", "ipv6.plen", 2, Size(1)), payload, 0)?;
    b.fields(&[
        protocol("Next header", "ipv6.nxt"),
        field("Hop limit", "ipv6.hlim", 1, Decimal),
        field("Source", "ipv6.src", 16, Address),
        field("Destination", "ipv6.dst", 16, Address),
    ])?;
    b.claimed = claimed;
    Some(())
}

pub(super) fn other_version(b: &mut Builder<'_>) -> Option<()> {
    let version = b.field(&field("Version", "", 1, Decimal))? >> 4;
    b.reject(format!("expected 4 or 6, found {version}"))
}

/// Reads a length that counts from `start`, and returns where the packet ends.
fn packet_length(b: &mut Builder<'_>, spec: &Spec, start: usize, least: usize) -> Option<usize> {
    let (length, most) = (b.length(spec)?, b.claimed.saturating_sub(start));
    if length == 0 {
        if let Some(node) = b.nodes.last_mut().filter(|_| most > least && !b.is_excerpt) {
            node.value = "0 (not set, as with segmentation offload)".into();
        }
        return Some(b.claimed);
    }
    if length < least {
        b.reject(format!("expected at least the header's {least} bytes, found {length}"))?;
    }
    if length > most {
        // The capture reader takes the rest as missing, and reads on.
        b.reject(format!("expected at most the {most} bytes that the packet has room for, found {length}"));
    }
    Some(start + length)
}

pub(super) fn hop_by_hop(b: &mut Builder<'_>) -> Option<()> {
    extension(b, "ipv6.hopopts.nxt", "ipv6.hopopts.len_oct", |b| OPTIONS_6.read(b))
}

pub(super) fn destination(b: &mut Builder<'_>) -> Option<()> {
    extension(b, "ipv6.dstopts.nxt", "ipv6.dstopts.len_oct", |b| OPTIONS_6.read(b))
}

pub(super) fn routing(b: &mut Builder<'_>) -> Option<()> {
    const TYPES: &[(u16, &str)] = &[(0, "source route"), (2, "Mobile IPv6"), (3, "RPL"), (4, "segment routing")];
    b.summary = &[("", "ipv6.routing.type"), (", segments left ", "ipv6.routing.segleft")];
    extension(b, "ipv6.routing.nxt", "ipv6.routing.len_oct", |b| {
        b.fields(&[
            field("Type", "ipv6.routing.type", 1, Decimal).named(TYPES),
            field("Segments left", "ipv6.routing.segleft", 1, Decimal),
        ])
    })
}

fn extension(
    b: &mut Builder<'_>,
    next: &'static str,
    length: &'static str,
    read: fn(&mut Builder<'_>) -> Option<()>,
) -> Option<()> {
    b.field(&protocol("Next header", next))?;
    let total = (b.length(&field("Length", length, 1, Decimal))? + 1) * 8;
    // On the wire, it counts the units of eight bytes after the first.
    b.nodes.last_mut()?.value = format!("{total} bytes").into();
    b.within("Extension header", total - 2, read)
}

pub(super) fn fragment(b: &mut Builder<'_>) -> Option<()> {
    const OFFSET: &[Spec] = &[
        bits("Fragment offset", "ipv6.fraghdr.offset", 0xfff8, Offset),
        flag("More fragments", "ipv6.fraghdr.more", 1),
    ];
    b.summary = &[("fragment of ", "ipv6.fraghdr.ident"), (" at offset ", "ipv6.fraghdr.offset")];
    b.fields(&[
        protocol("Next header", "ipv6.fraghdr.nxt"),
        field("Reserved", "ipv6.fraghdr.reserved_octet", 1, Hex),
        packed("Fragment offset and flags", "", 2, OFFSET),
        field("Identification", "ipv6.fraghdr.ident", 4, Hex),
    ])
}

pub(super) fn authentication(b: &mut Builder<'_>) -> Option<()> {
    b.summary = &[("SPI ", "ah.spi")];
    b.field(&protocol("Next header", "ah.next_header"))?;
    let words = b.length(&field("Length in words, less 2", "ah.length", 1, Decimal))?;
    if words == 0 {
        return b.reject("expected at least 1, found 0".into());
    }
    b.fields(&[
        field("Reserved", "ah.reserved", 2, Hex),
        field("Security parameters index", "ah.spi", 4, Hex),
        field("Sequence number", "ah.sequence", 4, Decimal),
        field("Integrity check value", "ah.icv", (words - 1) * 4, Secret),
    ])
}
