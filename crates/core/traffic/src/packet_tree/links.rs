//! The headers of link types.
//!
//! References: the link-layer header types of tcpdump.org, IEEE 802.3.

use super::builder::Builder;
use super::spec::Format::{Bytes, Decimal, Hex, Mac, Size, Terminated};
use super::spec::{Spec, ether_type, field};
use crate::capture::ByteOrder;

pub(super) fn ethernet(b: &mut Builder<'_>) -> Option<()> {
    b.summary = &[("", "eth.src"), (" → ", "eth.dst"), (", ", "eth.type")];
    b.fields(&[field("Destination", "eth.dst", 6, Mac), field("Source", "eth.src", 6, Mac)])?;
    let is_length = b.rest().first_chunk().is_some_and(|number| matches!(u16::from_be_bytes(*number), 1..=1500));
    b.fields(&[if is_length { field("Length", "eth.len", 2, Size(1)) } else { ether_type("eth.type") }])
}

pub(super) fn loopback(b: &mut Builder<'_>) -> Option<()> {
    const FAMILIES: &[(u16, &str)] = &[(2, "IPv4"), (24, "IPv6"), (28, "IPv6"), (30, "IPv6")];
    b.summary = &[("", "null.family")];
    b.order = if b.rest().starts_with(&[0, 0]) { ByteOrder::Big } else { ByteOrder::Little };
    b.fields(&[field("Family", "null.family", 4, Decimal).named(FAMILIES)])
}

const PACKET_TYPES: &[(u16, &str)] =
    &[(0, "to this host"), (1, "broadcast"), (2, "multicast"), (3, "to another host"), (4, "from this host")];
const DEVICE_TYPE: Spec =
    field("Device type", "sll.hatype", 2, Decimal).named(&[(1, "Ethernet"), (772, "loopback"), (0xfffe, "none")]);

pub(super) fn cooked(b: &mut Builder<'_>) -> Option<()> {
    b.summary = &[("", "sll.etype"), (" ", "sll.pkttype")];
    b.fields(&[field("Packet type", "sll.pkttype", 2, Decimal).named(PACKET_TYPES), DEVICE_TYPE])?;
    cooked_address(b, 2)?;
    b.fields(&[ether_type("sll.etype")])
}

pub(super) fn cooked_2(b: &mut Builder<'_>) -> Option<()> {
    b.summary = &[("", "sll.etype"), (" ", "sll.pkttype"), (", interface ", "sll.ifindex")];
    b.fields(&[
        ether_type("sll.etype"),
        field("Reserved", "", 2, Hex),
        field("Interface index", "sll.ifindex", 4, Decimal),
        DEVICE_TYPE,
        field("Packet type", "sll.pkttype", 1, Decimal).named(PACKET_TYPES),
    ])?;
    cooked_address(b, 1)
}

/// The length of the address, in `width` bytes, and eight bytes for it.
fn cooked_address(b: &mut Builder<'_>, width: usize) -> Option<()> {
    let length = b.length(&field("Address length", "sll.halen", width, Size(1)))?.min(8);
    b.within("Source", 8, |b| {
        b.field(&field("Source", if length == 6 { "sll.src.eth" } else { "sll.src.other" }, length, Mac))?;
        b.padding("Unused", "sll.unused");
        Some(())
    })
}

pub(super) fn nflog(b: &mut Builder<'_>) -> Option<()> {
    const PAYLOAD: u64 = 9;
    const HOOKS: &[(u16, &str)] = &[(0, "prerouting"), (1, "input"), (2, "forward"), (3, "output"), (4, "postrouting")];
    const TYPE: Spec = field("Type", "nflog.tlv_type", 2, Decimal).masked(0x7fff).named(&[
        (1, "packet header"),
        (2, "mark"),
        (3, "timestamp"),
        (4, "input interface"),
        (5, "output interface"),
        (6, "physical input interface"),
        (7, "physical output interface"),
        (8, "hardware address"),
        (9, "payload"),
        (10, "prefix"),
        (11, "UID"),
        (14, "GID"),
        (15, "hardware type"),
        (16, "hardware header"),
        (17, "hardware header length"),
    ]);

    b.summary = &[("group ", "nflog.res_id"), (", prefix ", "nflog.prefix")];
    b.field(&field("Family", "nflog.family", 1, Decimal).named(&[(2, "IPv4"), (7, "bridge"), (10, "IPv6")]))?;
    let version = b.field(&field("Version", "nflog.version", 1, Decimal))?;
    if version != 0 {
        return b.reject(format!("expected 0, found {version}"));
    }
    b.field(&field("Group", "nflog.res_id", 2, Decimal))?;
    // Length and type have the byte order of the capturing host, and the first type is a small number.
    let order = if b.rest().get(2) == Some(&0) { ByteOrder::Big } else { ByteOrder::Little };
    let mut kind = 0;
    while kind != PAYLOAD && !b.rest().is_empty() {
        b.group("Attribute", "nflog.tlv", |b| {
            (b.summary, b.order) = (&[("", "nflog.tlv_type")], order);
            let length = b.length(&field("Length", "nflog.tlv_length", 2, Size(1)))?;
            if length < 4 {
                return b.reject(format!("expected at least 4 bytes, found {length}"));
            }
            kind = b.field(&TYPE)?;
            b.order = ByteOrder::Big;
            let fields: &[Spec] = match kind {
                PAYLOAD => return Some(()),
                1 => &[ether_type("nflog.protocol"), field("Hook", "nflog.hook", 1, Decimal).named(HOOKS)],
                4 => &[field("Index", "nflog.ifindex_indev", 4, Decimal)],
                5 => &[field("Index", "nflog.ifindex_outdev", 4, Decimal)],
                6 => &[field("Index", "nflog.ifindex_physindev", 4, Decimal)],
                7 => &[field("Index", "nflog.ifindex_physoutdev", 4, Decimal)],
                10 => &[field("Prefix", "nflog.prefix", length - 4, Terminated)],
                11 => &[field("UID", "nflog.uid", 4, Decimal)],
                14 => &[field("GID", "nflog.gid", 4, Decimal)],
                _ => &[],
            };
            b.within("Value", length.next_multiple_of(4) - 4, |b| {
                b.fields(fields)?;
                b.padding(if fields.is_empty() { "Value" } else { "Padding" }, "");
                Some(())
            })
        })?;
    }
    Some(())
}

/// Of version 2, only the length and the link type are decoded.
pub(super) fn pktap(b: &mut Builder<'_>) -> Option<()> {
    const VERSION_2: u32 = 0x0008_0000;
    const LINK: Spec =
        field("Link type", "pktap.dlt", 4, Decimal).named(&[(0, "loopback"), (1, "Ethernet"), (12, "IP")]);
    const FIELDS: &[Spec] = &[
        field("Record type", "pktap.rectype", 4, Decimal).named(&[(1, "packet")]),
        LINK,
        field("Interface", "pktap.ifname", 24, Terminated),
        field("Flags", "pktap.flags", 4, Hex),
        field("Protocol family", "pktap.pfamily", 4, Decimal),
        field("Link header length", "pktap.llhdrlen", 4, Size(1)),
        field("Link trailer length", "pktap.lltrlrlen", 4, Size(1)),
        field("Process ID", "pktap.pid", 4, Decimal),
        field("Command", "pktap.cmdname", 20, Terminated),
        field("Service class", "pktap.svc_class", 4, Decimal),
        field("Interface type", "pktap.iftype", 2, Decimal),
        field("Interface unit", "pktap.ifunit", 2, Decimal),
        field("Effective process ID", "pktap.epid", 4, Decimal),
        field("Effective command", "pktap.ecmdname", 20, Terminated),
    ];
    const FIELDS_2: &[Spec] = &[field("Offsets of optional fields", "", 5, Bytes), field("Link type", "", 2, Decimal)];

    b.summary = &[("interface ", "pktap.ifname"), (", command ", "pktap.cmdname")];
    b.order = ByteOrder::Little;
    let is_2 = b.order.words::<10>(b.rest()).is_some_and(|[.., flags]| flags & VERSION_2 != 0);
    let (width, least, fields) = if is_2 { (1, 40, FIELDS_2) } else { (4, 108, FIELDS) };
    let length = b.length(&field("Header length", "pktap.hdrlen", width, Size(1)))?;
    if length < least {
        return b.reject(format!("expected at least {least} bytes, found {length}"));
    }
    b.within("Header", length - width, |b| b.fields(fields))
}
