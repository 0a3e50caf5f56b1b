//! TCP and UDP.
//!
//! References: RFC 9293 (TCP), RFC 7323 and 2018 (its common options), RFC 768 (UDP).

use kafkascope_base::units::byte_count;

use super::builder::Builder;
use super::options::{BLOCKS, Options};
use super::spec::Format::{Decimal, Hex, Secret, Size};
use super::spec::{Spec, bits, field, flag, packed};

/// The name of the node with the payload of TCP.
pub(super) const PAYLOAD: &str = "TCP payload";

const FLAGS: &[Spec] = &[
    bits("Header length", "tcp.hdr_len", 0xf000, Size(4)),
    bits("Reserved", "tcp.flags.res", 0x0e00, Decimal),
    flag("AE", "tcp.flags.ae", 0x0100),
    flag("CWR", "tcp.flags.cwr", 0x0080),
    flag("ECE", "tcp.flags.ece", 0x0040),
    flag("URG", "tcp.flags.urg", 0x0020),
    flag("ACK", "tcp.flags.ack", 0x0010),
    flag("PSH", "tcp.flags.push", 0x0008),
    flag("RST", "tcp.flags.reset", 0x0004),
    flag("SYN", "tcp.flags.syn", 0x0002),
    flag("FIN", "tcp.flags.fin", 0x0001),
];

const MSS: Spec = field("Size", "tcp.options.mss_val", 2, Decimal);
const SHIFT: Spec = field("Shift count", "tcp.options.wscale.shift", 1, Decimal);
const LEFT: Spec = field("Left edge", "tcp.options.sack_le", 4, Decimal);
const RIGHT: Spec = field("Right edge", "tcp.options.sack_re", 4, Decimal);
const VALUE: Spec = field("Value", "tcp.options.timestamp.tsval", 4, Decimal);
const ECHO: Spec = field("Echo reply", "tcp.options.timestamp.tsecr", 4, Decimal);
const EXPERIMENT: Spec = field("Experiment ID", "tcp.options.experimental.exid", 2, Hex);

const OPTIONS: Options = Options {
    kind: field("Kind", "tcp.option_kind", 1, Decimal),
    length: field("Length", "tcp.option_len", 1, Size(1)),
    is_ipv6: false,
    known: &[
        (0, "End of options", "tcp.options.eol", &[], &[]),
        (1, "No operation", "tcp.options.nop", &[], &[]),
        (2, "Maximum segment size", "tcp.options.mss", &[MSS], &[("", MSS.field)]),
        (3, "Window scale", "tcp.options.wscale", &[SHIFT], &[("shift ", SHIFT.field)]),
        (4, "SACK permitted", "tcp.options.sack_perm", &[], &[]),
        (5, "SACK", "tcp.options.sack", &[LEFT, RIGHT], BLOCKS),
        (8, "Timestamps", "tcp.options.timestamp", &[VALUE, ECHO], &[("", VALUE.field), (", echo ", ECHO.field)]),
        (19, "MD5 signature", "tcp.options.md5", &[field("Digest", "tcp.options.md5.digest", 16, Secret)], &[]),
        (28, "User timeout", "tcp.options.user_to", &[], &[]),
        (29, "Authentication", "tcp.options.ao", &[], &[]),
        (30, "Multipath TCP", "", &[], &[]),
        (34, "Fast Open cookie", "tcp.options.tfo", &[], &[]),
        (253, "Experiment", "tcp.options.experimental", &[EXPERIMENT], &[("", EXPERIMENT.field)]),
        (254, "Experiment", "tcp.options.experimental", &[EXPERIMENT], &[("", EXPERIMENT.field)]),
    ],
};

pub(super) fn tcp(b: &mut Builder<'_>) -> Option<()> {
    const FIXED: usize = 20;
    let most = b.claimed.saturating_sub(b.at);
    b.summary = &[("", "tcp.srcport"), (" → ", "tcp.dstport"), (", ", "tcp.flags"), (", payload ", "tcp.len")];
    b.fields(&[
        field("Source port", "tcp.srcport", 2, Decimal),
        field("Destination port", "tcp.dstport", 2, Decimal),
        field("Sequence number", "tcp.seq_raw", 4, Decimal),
        field("Acknowledgment number", "tcp.ack_raw", 4, Decimal),
    ])?;
    let header = (b.field(&packed("Flags", "tcp.flags", 2, FLAGS).masked(0x0fff))? >> 12) as usize * 4;
    if header < FIXED {
        return b.reject(format!("expected a header of at least {FIXED} bytes, found {header}"));
    }
    if header > most {
        return b.reject(format!("expected a header of at most the segment's {most} bytes, found {header}"));
    }
    b.fields(&[
        field("Window", "tcp.window_size_value", 2, Decimal),
        field("Checksum", "tcp.checksum", 2, Hex),
        field("Urgent pointer", "tcp.urgent_pointer", 2, Decimal),
    ])?;
    let result = b.group("Options", "tcp.options", |b| {
        b.summary = &[
            ("MSS ", MSS.field),
            (", window shift ", SHIFT.field),
            (", SACK ", "tcp.options.sack"),
            (", timestamp ", "tcp.options.timestamp"),
        ];
        b.within("Options", header - FIXED, |b| OPTIONS.read(b))
    });
    // The length of a quoted packet may be unknown.
    if b.claimed != usize::MAX {
        b.derived("Payload length", "tcp.len", byte_count((most - header) as u64));
    }
    result
}

pub(super) fn udp(b: &mut Builder<'_>) -> Option<()> {
    b.summary = &[("", "udp.srcport"), (" → ", "udp.dstport")];
    b.fields(&[
        field("Source port", "udp.srcport", 2, Decimal),
        field("Destination port", "udp.dstport", 2, Decimal),
        field("Length", "udp.length", 2, Size(1)),
        field("Checksum", "udp.checksum", 2, Hex),
    ])
}
