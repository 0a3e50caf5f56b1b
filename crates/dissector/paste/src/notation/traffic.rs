//! Dumps of traffic: whole packets (`tcpdump -X`, `tshark -x`) or both directions of streams.

use super::dump::row_bytes;
use super::row::{Row, may_hold_zeros};
use super::skipped::{Skipped, Source};
use super::streams::Streams;
use super::text::{decode, lines};
use super::{PasteError, follow, strace};

/// What a text contains if it is a dump of traffic.
#[derive(Debug, Clone, PartialEq, Eq)]
pub enum Traffic {
    /// Dumps that are packets if they start with the headers of one.
    Packets(Vec<Vec<u8>>),
    /// Data that is already in order.
    Streams(Streams),
}

/// Parses text as a dump of traffic. Other input has no packets. Also says where the text around it looks like bytes.
pub fn read_traffic(input: &[u8]) -> Result<(Traffic, Option<Skipped>), PasteError> {
    let text = decode(input).unwrap_or_default();
    if let Some(streams) = strace::parse(&text) {
        return Ok((Traffic::Streams(streams), Skipped::find(&text, strace::source(&text))));
    }
    if let Some((streams, source)) = follow::parse(&text)? {
        return Ok((Traffic::Streams(streams), Skipped::find(&text, source)));
    }
    let (packets, source) = packets(&text);
    let skipped = if packets.is_empty() { None } else { Skipped::find(&text, source) };
    Ok((Traffic::Packets(packets), skipped))
}

/// Collects the dumps that start at offset 0. One with a lost or damaged row ends before it.
fn packets(text: &str) -> (Vec<Vec<u8>>, Source) {
    let mut source = Source::new();
    // The rows repeat the data of packets.
    let mut is_copy = false;
    let mut packets: Vec<Vec<u8>> = Vec::new();
    let (mut is_open, mut is_derived) = (false, false);
    for line in lines(text, 0..text.len()) {
        let row = Some(line).filter(|line| is_open || is_copy || may_hold_zeros(line.text)).and_then(Row::read);
        let length = packets.last().map(|packet| packet.len() as u64);
        if row.as_ref().is_some_and(|row| row.groups.is_empty() && row.offset.value(16) == length) {
            // Some dumps end with their length.
            source.push(line.range_from(0));
        }
        let Some(row) = row.filter(|row| !row.groups.is_empty()) else {
            // tshark also prints data that it made from packets: `Reassembled TCP (584 bytes):`.
            is_derived = line.text.trim_end().ends_with(" bytes):")
                && !["Frame (", "Packet ("].iter().any(|name| line.text.contains(name));
            is_copy = false;
            continue;
        };
        let offset = row.offset.value(16);
        if offset == Some(0) {
            is_copy = std::mem::take(&mut is_derived);
            is_open = !is_copy;
            packets.extend(is_open.then(Vec::new));
        }
        match packets.last_mut() {
            Some(packet) if is_open && offset == Some(packet.len() as u64) => packet.extend(row_bytes(&row)),
            _ => is_open = false,
        }
        if is_open || is_copy {
            source.push(line.range_from(row.offset.start));
        }
    }
    (packets, source)
}

#[cfg(test)]
mod tests;
