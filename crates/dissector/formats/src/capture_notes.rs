//! Says what a capture holds other than Kafka messages, which explains why it has few or none.

use kafkascope_base::units::{byte_count, plural};
use kafkascope_pipeline::{Summary, UNKNOWN_PROTOCOL};

use crate::tls_notes::tls_notes;

/// A count with its name in JSON and its description.
pub type Count<'t> = (&'static str, u64, &'t str);

/// Describes a capture without messages in short phrases. The first one is the number of packets. `has_keys` is true if
/// there is a key log.
pub fn contents(summary: &Summary, has_keys: bool) -> Vec<String> {
    let mut notes = vec![plural(summary.packets.packets, "packet(s)")];
    notes.extend(connections(summary, has_keys));
    notes.extend(summary.totals().multipath().note());
    notes.extend(summary.totals().skipped().note());
    notes.extend(cut_packets(summary));
    notes.extend(unsupported_link(summary));
    notes.extend(counted(&unreadable_packets(summary)));
    notes.extend(packets_without_data(summary));
    notes.extend(possible_hiding_places(summary));
    notes
}

/// Names the UDP port and the `EtherType` that may hide messages, if there is a sign that some are missing.
pub fn possible_hiding_places(summary: &Summary) -> Vec<String> {
    /// Few hosts send more than one in so many packets with a protocol of their own.
    const NOTABLE_SHARE: u64 = 20;

    let packets = &summary.packets;
    let lacks_streams = summary.messages.messages == 0 || summary.messages.one_way > 0;
    let mut notes = Vec::new();
    if let Some(port) = packets.busiest_udp_port
        && lacks_streams
    {
        notes.push(format!("most undecoded UDP goes to port {} ({})", port.number, plural(port.packets, "packet(s)")));
    }
    if let Some(ether_type) = packets.busiest_ether_type
        && (lacks_streams || summary.streams.gaps > 0 || ether_type.packets > packets.packets / NOTABLE_SHARE)
    {
        let count = plural(ether_type.packets, "packet(s)");
        notes.push(format!("{count} with unknown EtherType {:#06x}", ether_type.number));
    }
    notes
}

/// The length to which packets were cut, if there are such packets and they agree on it. The header of a file doesn't
/// tell: programs that merge or convert captures write their own.
pub fn snap_length(summary: &Summary) -> Option<u32> {
    let (shortest, longest) = summary.payloads.cut_lengths?;
    (shortest == longest).then_some(longest)
}

/// Describes the packets that weren't captured whole.
pub fn cut_packets(summary: &Summary) -> Option<String> {
    let (_, longest) = summary.payloads.cut_lengths?;
    let packets = plural(summary.payloads.cut, "packet(s)");
    Some(match snap_length(summary) {
        Some(length) => format!("{packets} cut by the snap length of {}", byte_count(length)),
        None => format!("{packets} cut to {} or less", byte_count(longest)),
    })
}

/// Describes the connections that aren't Kafka, or aren't decrypted.
pub fn connections(summary: &Summary, has_keys: bool) -> Vec<String> {
    let mut notes = Vec::new();
    for (protocol, count) in &summary.other_protocols {
        // Unknown protocols are normal alongside Kafka, but may explain why there are no messages.
        if summary.messages.messages == 0 || *protocol != UNKNOWN_PROTOCOL {
            notes.push(plural(*count, &format!("{protocol} connection(s)")));
        }
    }
    notes.extend(tls_notes(&summary.tls, has_keys));
    notes.extend(counted(&[("", summary.undecided, "connection(s) not recognized yet")]));
    notes
}

/// Describes the packets that can't have a part of a message. These phrases follow the number of all packets.
pub fn packets_without_data(summary: &Summary) -> Vec<String> {
    counted(&[("", summary.packets.not_tcp, "not TCP"), ("", summary.payloads.empty, "TCP packet(s) without data")])
}

/// Describes the packets whose link layer can't be read.
pub fn unsupported_link(summary: &Summary) -> Option<String> {
    let link = summary.packets.first_unknown_link?;
    let text = format!("packet(s) with unsupported link type {} ({})", link.0, link.advice());
    Some(plural(summary.packets.unknown_link, &text))
}

/// The packets that were skipped above the link layer.
pub fn unreadable_packets(summary: &Summary) -> [Count<'static>; 4] {
    let packets = &summary.packets;
    [
        ("lost_fragments", packets.lost_fragments, "IP fragment(s) not reassembled"),
        ("unsupported_tunnels", packets.tunnels, "packet(s) in unsupported tunnels"),
        ("invalid_headers", packets.invalid_headers, "packet(s) with invalid headers"),
        ("wrong_checksums", packets.wrong_checksums, "packet(s) with wrong checksums"),
    ]
}

/// Describes counts other than 0: `1 gap` or `2 gaps` for `gap(s)`.
pub fn counted(counts: &[Count<'_>]) -> Vec<String> {
    counts.iter().filter(|(_, count, _)| *count > 0).map(|(_, count, text)| plural(*count, text)).collect()
}
