//! DNS over UDP.
//!
//! References: RFC 1035, RFC 3596 (AAAA), RFC 6891 (EDNS).

use kafkascope_base::text::display_text;

use super::Kind;
use super::builder::Builder;
use super::spec::Format::{Address, Decimal, Hex, Size};
use super::spec::{Spec, bits, field, flag, packed};

const MAX_NAME: usize = 255;
const RESPONSE: u64 = 0x8000;
const OPT: u64 = 41;

const CODES: &[(u16, &str)] =
    &[(0, "NOERROR"), (1, "FORMERR"), (2, "SERVFAIL"), (3, "NXDOMAIN"), (4, "NOTIMP"), (5, "REFUSED")];
const CLASSES: &[(u16, &str)] = &[(1, "IN")];
const TYPES: &[(u16, &str)] = &[
    (1, "A"),
    (2, "NS"),
    (5, "CNAME"),
    (6, "SOA"),
    (12, "PTR"),
    (15, "MX"),
    (16, "TXT"),
    (28, "AAAA"),
    (33, "SRV"),
    (41, "OPT"),
    (65, "HTTPS"),
];
const FLAGS: &[Spec] = &[
    flag("Response", "dns.flags.response", RESPONSE),
    bits("Opcode", "dns.flags.opcode", 0x7800, Decimal).named(&[(0, "query")]),
    flag("Authoritative", "dns.flags.authoritative", 0x0400),
    flag("Truncated", "dns.flags.truncated", 0x0200),
    flag("Recursion desired", "dns.flags.recdesired", 0x0100),
    flag("Recursion available", "dns.flags.recavail", 0x0080),
    flag("Reserved", "dns.flags.z", 0x0040),
    flag("Authentic data", "dns.flags.authenticated", 0x0020),
    flag("Checking disabled", "dns.flags.checkdisable", 0x0010),
    bits("Response code", "dns.flags.rcode", 0x000f, Decimal).named(CODES),
];

pub(super) fn message(b: &mut Builder<'_>) -> Option<()> {
    let message = b.rest();
    b.field(&field("Transaction ID", "dns.id", 2, Hex))?;
    b.summary = if b.field(&packed("Flags", "dns.flags", 2, FLAGS))? & RESPONSE == 0 {
        &[("Query ", "dns.qry.type"), (" ", "dns.qry.name")]
    } else {
        &[
            ("Response ", "dns.flags.rcode"),
            (" for ", "dns.qry.type"),
            (" ", "dns.qry.name"),
            (", CNAME ", "dns.cname"),
            (", A ", "dns.a"),
            (", AAAA ", "dns.aaaa"),
        ]
    };
    let mut count = |name, wireshark| b.length(&field(name, wireshark, 2, Decimal));
    let questions = count("Questions", "dns.count.queries")?;
    let sections = [
        ("Answer", count("Answers", "dns.count.answers")?),
        ("Authority record", count("Authority records", "dns.count.auth_rr")?),
        ("Additional record", count("Additional records", "dns.count.add_rr")?),
    ];
    for _ in 0..questions {
        b.group("Question", "", |b| {
            b.summary = &[("", "dns.qry.type"), (" ", "dns.qry.name")];
            name(b, message, "dns.qry.name")?;
            b.fields(&[
                field("Type", "dns.qry.type", 2, Decimal).named(TYPES),
                field("Class", "dns.qry.class", 2, Decimal).named(CLASSES),
            ])
        })?;
    }
    for (section, count) in sections {
        (0..count).try_for_each(|_| b.group(section, "", |b| record(b, message)))?;
    }
    Some(())
}

fn record(b: &mut Builder<'_>, message: &[u8]) -> Option<()> {
    const EDNS: &[Spec] = &[
        field("UDP payload size", "dns.rr.udp_payload_size", 2, Size(1)),
        field("Extended response code", "dns.resp.ext_rcode", 1, Decimal),
        field("EDNS version", "dns.resp.edns0_version", 1, Decimal),
        packed("Flags", "dns.resp.z", 2, &[flag("DNSSEC OK", "dns.resp.z.do", 0x8000)]),
    ];
    const USUAL: &[Spec] = &[
        field("Class", "dns.resp.class", 2, Decimal).named(CLASSES),
        field("Time to live", "dns.resp.ttl", 4, Decimal),
    ];

    b.summary =
        &[("", "dns.resp.type"), (" ", "dns.resp.name"), (": ", "dns.a"), (": ", "dns.aaaa"), (": ", "dns.cname")];
    name(b, message, "dns.resp.name")?;
    let kind = b.field(&field("Type", "dns.resp.type", 2, Decimal).named(TYPES))?;
    b.fields(if kind == OPT { EDNS } else { USUAL })?;
    b.prefixed("Data", &field("Data length", "dns.resp.len", 2, Size(1)), |b| match kind {
        // Updates have records without data (RFC 2136).
        _ if b.at == b.claimed => Some(()),
        1 => b.fields(&[field("Address", "dns.a", 4, Address)]),
        2 => name(b, message, "dns.ns"),
        5 => name(b, message, "dns.cname"),
        12 => name(b, message, "dns.ptr.domain_name"),
        28 => b.fields(&[field("Address", "dns.aaaa", 16, Address)]),
        _ => Some(()),
    })
}

fn name(b: &mut Builder<'_>, message: &[u8], wireshark: &'static str) -> Option<()> {
    match expand(b.rest(), message) {
        _ if b.is_full() => return None,
        Ok((name, length)) => {
            b.leaf(Kind::Field, "Name", wireshark, display_text(&name), length);
            return Some(());
        }
        Err(Some(text)) => b.fault("Name", text),
        Err(None) if b.claimed > b.end => b.fault("Name", "truncated: its end wasn't captured".into()),
        Err(None) => b.fault("Name", "expected its last label, found the end of the data".into()),
    }
    None
}

/// Returns the name at the start of `bytes` and its length there, or what is wrong unless it is only incomplete.
fn expand<'a>(bytes: &'a [u8], message: &'a [u8]) -> Result<(Vec<u8>, usize), Option<String>> {
    let (mut name, mut rest, mut length) = (Vec::new(), bytes, None);
    // Pointers may form a loop.
    for _ in 0..MAX_NAME {
        match rest {
            _ if name.len() > MAX_NAME => break,
            [0, after @ ..] => {
                name.pop();
                let name = if name.is_empty() { b".".to_vec() } else { name };
                return Ok((name, length.unwrap_or_else(|| bytes.len() - after.len())));
            }
            [size @ 1..=63, after @ ..] => {
                let (label, after) = after.split_at_checked(usize::from(*size)).ok_or(None)?;
                name.extend(label.iter().chain(b"."));
                rest = after;
            }
            [high @ 0xc0..=0xff, low, after @ ..] => {
                length.get_or_insert_with(|| bytes.len() - after.len());
                let target = usize::from(u16::from_be_bytes([high & 0x3f, *low]));
                let wrong = || format!("expected a pointer into the message, found {target}");
                rest = message.get(target..).ok_or_else(|| Some(wrong()))?;
            }
            [size @ 64..=0xbf, ..] => return Err(Some(format!("expected a label of at most 63 bytes, found {size}"))),
            _ => return Err(None),
        }
    }
    Err(Some(format!("expected at most {MAX_NAME} bytes, found more, or a loop")))
}
