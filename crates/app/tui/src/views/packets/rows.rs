//! The rows of packets, which are read again from the capture.

use std::sync::{Arc, PoisonError, RwLock};

use kafkascope_base::table::Align::{Left, Right};
use kafkascope_base::text::sanitize;
use kafkascope_base::time::Time;
use kafkascope_formats::time_format::TimeFormat;
use kafkascope_index::MessageIndex;
use kafkascope_index::packets::{DecodedPacket, PacketDissector, PacketRow};
use kafkascope_protocol::dissect::DecodeOptions;
use kafkascope_query::zone::Zone;
use ratatui::style::Style;

use crate::draw::theme::Theme;
use crate::message::pattern::Pattern;
use crate::table::sheet::{Cell, Column, Row, Sheet, Source};
use crate::table::target::Target;
use crate::views::Context;

/// Notes that say how a packet was captured, or that a connection was idle.
const HARMLESS: [&str; 4] = ["generated", "second copy", "keep-alive", "reassembled from IP fragments"];

pub(super) struct PacketRows {
    numbers: Option<Arc<RwLock<Vec<u64>>>>,
    forgotten: u64,
    time: TimeFormat,
    zone: Zone,
    theme: Theme,
}

impl PacketRows {
    pub(super) fn sheet(
        numbers: Option<Arc<RwLock<Vec<u64>>>>,
        Context { list, theme, forgotten, .. }: &Context<'_, '_>,
    ) -> Sheet {
        let time = if list.time == TimeFormat::Delta { TimeFormat::Relative } else { list.time };
        let columns = vec![
            Column::new("No.", Right, 0),
            Column::new("Time", Right, 1),
            Column::new("Source", Left, 0).at_least(21),
            Column::new("Destination", Left, 5).at_least(21),
            Column::new("Protocol", Left, 7),
            Column::new("Seq", Right, 2),
            Column::new("Ack", Right, 3),
            Column::new("Win", Right, 6),
            Column::new("Len", Right, 1),
            Column::new("Info", Left, 0).at_least(26),
        ];
        Sheet::stored(
            columns,
            Arc::new(Self { numbers, forgotten: forgotten.packets, time, zone: list.zone.clone(), theme: *theme }),
        )
    }

    fn row(&self, packet: PacketRow, start: Time) -> Row {
        let (theme, tcp) = (self.theme, packet.tcp.as_ref());
        let is_marked = packet.notes.iter().any(|note| !HARMLESS.contains(&note.as_str()));
        let figure = |value: Option<u32>| value.map_or_default(|it| Cell::number(it.to_string(), it.into()));
        let notes = if packet.notes.is_empty() { String::new() } else { format!("[{}] ", packet.notes.join(", ")) };
        let ink = if is_marked { theme.warning() } else { theme.faint() };
        // Without the handshake, the factor of the window is unknown.
        let window = tcp.map(|tcp| {
            Cell::number(
                format!("{}{}", tcp.window, if tcp.window_scale.is_some() { "" } else { "×?" }),
                tcp.window.into(),
            )
        });
        // Nearly all segments with data have one of these.
        let flags = tcp.filter(|tcp| tcp.length == 0 || !matches!(&*tcp.flags, "ACK" | "PSH,ACK"));
        let contents = flags.map_or_default(|tcp| format!("{} ", tcp.flags)) + &packet.contents;
        let text = format!("{notes}{contents}").trim_end().to_owned();
        let time = self.time.text(packet.time, start, None, &self.zone);
        let cells = vec![
            Cell::number(packet.number.to_string(), packet.number.cast_signed()),
            Cell::number(time.as_str(), packet.time.since(start)).styled(theme.faint()),
            packet.source.into(),
            packet.destination.into(),
            packet.protocol.into(),
            figure(tcp.map(|tcp| tcp.sequence)),
            figure(tcp.and_then(|tcp| tcp.acknowledgment)),
            window.unwrap_or_default(),
            figure(tcp.map(|tcp| tcp.length)),
            Cell::drawn(text, vec![(notes, ink), (contents, Style::new())]),
        ];
        Row { is_marked, ..Row::new(cells, Target::Packet(packet.number, tcp.map(|tcp| tcp.stream))) }
    }
}

impl Source for PacketRows {
    fn read<'p>(&self, positions: &[u64], index: &MessageIndex<'p>, _: DecodeOptions<'p>) -> Vec<Row> {
        let numbers: Vec<u64> =
            positions.iter().filter_map(|at| number(self.numbers.as_deref(), self.forgotten, *at)).collect();
        let start = index.status().first.unwrap_or_default();
        let rows = index.packet_rows(&numbers).into_iter().zip(numbers).map(|(packet, number)| match packet {
            Ok(packet) => self.row(packet, start),
            Err(error) => Row::new(vec![sanitize(&format!("{number}: {error}")).into()], Target::Packet(number, None)),
        });
        rows.collect()
    }

    /// Looks at the fields of the headers, and at the bytes that aren't withheld.
    fn search<'p>(
        &self,
        positions: &[u64],
        pattern: &Pattern,
        index: &MessageIndex<'p>,
        decoding: DecodeOptions<'p>,
    ) -> Vec<u64> {
        let mut dissector = PacketDissector::new(index, decoding);
        let has_pattern = |position: &u64| {
            let packet = number(self.numbers.as_deref(), self.forgotten, *position)
                .and_then(|number| dissector.packet(number).ok());
            packet.is_some_and(|DecodedPacket { bytes, withheld, tree, .. }| {
                let starts = [0].into_iter().chain(withheld.iter().map(|range| range.end as usize));
                let ends = withheld.iter().map(|range| range.start as usize).chain([bytes.len()]);
                let values = tree.nodes.iter().map(|node| node.value.as_bytes());
                starts
                    .zip(ends)
                    .filter_map(|(start, end)| bytes.get(start..end))
                    .chain(values)
                    .any(|it| pattern.is_in(it))
            })
        };
        positions.iter().copied().filter(has_pattern).collect()
    }
}

/// The packet at a position. Without a list of numbers, all packets after the forgotten ones are listed.
pub(super) fn number(numbers: Option<&RwLock<Vec<u64>>>, forgotten: u64, position: u64) -> Option<u64> {
    numbers.map_or(Some(forgotten + position + 1), |it| {
        it.read().unwrap_or_else(PoisonError::into_inner).get(position as usize).copied()
    })
}
