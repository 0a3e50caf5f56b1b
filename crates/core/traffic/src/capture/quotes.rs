//! The TCP segments that ICMP messages quote. Wireshark gives their connections a stream number.
//!
//! References: RFC 792 (ICMP), RFC 4443 and 4861 (`ICMPv6`).

use etherparse::ip_number::{ICMP, IPV6_ICMP};

use super::layers::{Content, LayerParser};
use super::{LinkType, Packet, Segment, segment};

/// The segment that an ICMP message is about, if the quote has the fixed part of its header.
pub(crate) fn quoted_segment<'a>(packet: &Packet<'a>) -> Option<Segment<'a>> {
    let Ok(Content::Notice(ip)) = LayerParser::parse(packet, false) else { return None };
    let (&[kind, ..], body) = ip.payload.split_first_chunk::<8>()?;
    let quote = match (ip.protocol, kind) {
        // These are the errors. tshark 4.0 numbers nothing in a redirect of IPv4.
        (ICMP, 3 | 4 | 11 | 12) | (IPV6_ICMP, 1..=4) => body,
        (IPV6_ICMP, 137) => redirected_packet(body)?,
        _ => return None,
    };
    segment(&Packet::again(LinkType::RAW, quote, quote.len() as u32)).ok()
}

/// Finds the quote among the options of a redirect, which follow two addresses.
fn redirected_packet(body: &[u8]) -> Option<&[u8]> {
    const REDIRECTED_HEADER: u8 = 4;
    let mut options = body.get(32..)?;
    while let &[kind, words @ 1..=255, ..] = options {
        if kind == REDIRECTED_HEADER {
            return options.get(8..);
        }
        options = options.get(usize::from(words) * 8..)?;
    }
    None
}
