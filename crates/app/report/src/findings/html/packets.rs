//! The packets that findings cite.

use std::io;

use kafkascope_formats::format::FormatOptions;
use kafkascope_formats::packets::heading;
use kafkascope_index::Replay;
use kafkascope_index::packets::PacketDissector;
use kafkascope_pages::html::{Contents, packet_dissection, shortened};

use super::Entry;

const MAX_TITLE: usize = 200;

#[derive(Debug)]
pub(super) struct CitedPacket {
    pub(super) number: u64,
    pub(super) anchor: String,
    /// What it is, and what is known of it.
    pub(super) title: String,
    pub(super) heading: String,
    /// As HTML.
    pub(super) dissection: String,
}

/// Adds the cited packets that fit into `room` bytes: the first of each finding, then the second and so on. Returns the
/// room that is left.
pub(super) fn add<'p>(
    entries: &mut [Entry<'_>],
    replay: &Replay<'p>,
    (contents, options): (Contents, &FormatOptions<'p>),
    mut room: usize,
) -> io::Result<usize> {
    let Some(most @ 1..) = entries.iter().map(|entry| entry.finding.packets.len()).max() else { return Ok(room) };
    // Whether a segment is ever acknowledged only shows at the end, so all of the capture is indexed.
    let index = replay.index()?;
    let mut dissector = PacketDissector::new(&index, options.decoding);
    for position in 0..most {
        for entry in &mut *entries {
            let Some(number) = entry.finding.packets.get(position).map(|mark| mark.packet) else { continue };
            let is_new = entry.packets.iter().all(|packet| packet.number != number);
            if !is_new {
                continue;
            }
            let Ok(packet) = dissector.packet(number) else { continue };
            let anchor = format!("{}.p{number}", entry.anchor);
            let dissection = packet_dissection((&packet, &index), &anchor, contents, options);
            let Some(rest) = room.checked_sub(dissection.len()) else { return Ok(room) };
            room = rest;
            let row = &packet.row;
            let kind = match &row.tcp {
                Some(tcp) if row.protocol == "TCP" => format!("TCP {}", tcp.flags),
                _ if row.messages.is_empty() => row.protocol.to_owned(),
                _ => String::new(),
            };
            let parts = [&kind, &row.contents].into_iter().chain(&row.notes).filter(|part| !part.is_empty());
            let title = shortened(parts.map(String::as_str).collect::<Vec<_>>().join(" · "), MAX_TITLE);
            entry.packets.push(CitedPacket { number, anchor, title, heading: heading(row, &options.zone), dissection });
        }
    }
    Ok(room)
}
