//! Passes dumped packets to TCP reassembly.

use std::collections::HashMap;

use kafkascope_base::time::Time;
use kafkascope_base::units::plural;
use kafkascope_protocol::protocol::Catalog;
use kafkascope_traffic::capture::{CaptureReader, LinkType, Packet, segment};
use kafkascope_traffic::conversation::{MessageReader, Options};
use kafkascope_traffic::decisions::DecisionLog;
use kafkascope_traffic::pcapng;
use kafkascope_traffic::pcapng::{Resolution, WrittenPacket};
use kafkascope_traffic::stream::{
    Connection, ConnectionId, Direction, End, Gap, Limits, Origin, Reassembler, StreamSink,
};

use super::{Collector, Conversations};

/// Dumps don't name their link type. Those that other bytes match less easily come first.
const LINKS: [LinkType; 5] =
    [LinkType::ETHERNET, LinkType::LINUX_SLL, LinkType::LINUX_SLL2, LinkType::NULL, LinkType::RAW];

/// Finds the messages, or only joins the TCP data. `None` if no dump is a TCP packet.
pub(super) fn read<'p>(
    catalog: &'p Catalog,
    dumps: &[Vec<u8>],
    wants_data: bool,
    log: DecisionLog,
) -> Option<Conversations<'p>> {
    let file = blank_capture();
    let mut capture = CaptureReader::new(file.as_slice()).ok()?;
    let blank = capture.next().ok()??;
    let is_tcp = |packet: &Packet<'_>, link| segment(&Packet { link, ..packet.clone() }).is_ok();
    let Split { packets: dumps, skipped } = Split::of(dumps, &blank);
    let packets = (1..).zip(&dumps).map(|(number, data)| Packet {
        number,
        data,
        original_length: data.len() as u32,
        ..blank.clone()
    });
    let mut link = packets.clone().find_map(|packet| LINKS.into_iter().find(|link| is_tcp(&packet, *link)))?;
    let packets = packets.map(move |packet| {
        // IP fragments keep the link type of the packets before them.
        link = [link].into_iter().chain(LINKS).find(|link| is_tcp(&packet, *link)).unwrap_or(link);
        Packet { link, ..packet }
    });

    log.write(format_args!("the input is read as a dump of packets, because it has the headers of IP and TCP"));
    let mut notes = vec![format!("read as a dump of {}", plural(dumps.len() as u64, "packet(s)"))];
    if skipped > 0 {
        notes.push(format!("skipped {} after the end of a packet", plural(skipped as u64, "byte(s)")));
    }
    if wants_data {
        return Some(Conversations { notes, pieces: pieces(packets), ..Conversations::default() });
    }
    let mut reader = MessageReader::new(catalog, Options::default(), Collector::default());
    reader.use_log(log);
    packets.clone().for_each(|packet| reader.packet(&packet));
    reader.finish();
    let collector = std::mem::take(reader.sink());
    let counts = reader.packets();
    notes.extend(collector.losses(reader.streams().delivered_bytes, reader.streams().gaps, None));
    let others = counts.not_tcp + counts.tunnels + counts.invalid_headers + counts.lost_fragments;
    if others > 0 {
        notes.push(format!("skipped {} without a TCP segment", plural(others, "packet(s)")));
    }
    let encrypted = reader.tls().undecrypted();
    if encrypted > 0 {
        let count = plural(encrypted, "TLS connection(s)");
        notes.push(format!("{count} not decrypted: save a capture and use `kafkascope show --keylog`"));
    }
    let pieces = if collector.messages.is_empty() && encrypted == 0 { pieces(packets) } else { Vec::new() };
    Some(Conversations { notes, messages: collector.messages, topics: reader.topics().clone(), pieces })
}

/// The packets in dumps. Lines of plain hex have no offsets that start again, so a dump can have several.
struct Split<'d> {
    packets: Vec<&'d [u8]>,
    /// The number of bytes that follow a TCP packet, and are neither another one nor the padding of a short frame.
    skipped: usize,
}

impl<'d> Split<'d> {
    fn of(dumps: &'d [Vec<u8>], blank: &Packet<'_>) -> Self {
        /// Ethernet pads shorter frames.
        const MIN_FRAME: usize = 60;
        let mut split = Self { packets: Vec::new(), skipped: 0 };
        for dump in dumps {
            let mut rest = dump.as_slice();
            let link = LINKS.into_iter().find(|link| tcp_length(rest, *link, blank).is_some());
            let length_at = |bytes: &[u8], start: usize| tcp_length(bytes.get(start..)?, link?, blank);
            while !rest.is_empty() {
                let length = length_at(rest, 0).unwrap_or(rest.len());
                let next = (length..rest.len()).find(|start| length_at(rest, *start).is_some()).unwrap_or(rest.len());
                let (packet, after) = rest.split_at(next);
                split.packets.push(packet);
                split.skipped += next.saturating_sub(length.max(MIN_FRAME));
                rest = after;
            }
        }
        split
    }
}

/// The length of the TCP packet that the bytes start with, according to its headers.
fn tcp_length(data: &[u8], link: LinkType, blank: &Packet<'_>) -> Option<usize> {
    let packet = Packet { link, data, original_length: data.len() as u32, ..blank.clone() };
    let payload = segment(&packet).ok()?.payload;
    Some(data.subslice_range(payload)?.end)
}

/// A capture with an empty packet, which provides everything that dumps don't say about theirs.
fn blank_capture() -> Vec<u8> {
    let mut file = Vec::new();
    pcapng::section_header(&mut file, None, None);
    pcapng::interface(&mut file, LinkType::RAW, Resolution::Microseconds);
    let packet = WrittenPacket { time: Time::default(), data: &[0], original_length: 1, comments: &[] };
    pcapng::packet(&mut file, &packet, Resolution::Microseconds);
    file
}

/// The data of each stream from one gap to the next.
fn pieces<'a>(packets: impl Iterator<Item = Packet<'a>>) -> Vec<Vec<u8>> {
    let (mut reassembler, mut pieces) = (Reassembler::new(Limits::default()), Pieces::default());
    for segment in packets.filter_map(|packet| segment(&packet).ok()) {
        reassembler.push(&segment, &mut pieces);
    }
    reassembler.finish(&mut pieces);
    pieces.all
}

#[derive(Default)]
pub(super) struct Pieces {
    pub(super) all: Vec<Vec<u8>>,
    /// The piece that each stream continues.
    open: HashMap<(ConnectionId, Direction), usize>,
}

impl StreamSink for Pieces {
    fn open(&mut self, _: &Connection) {}

    fn data(&mut self, connection: &Connection, direction: Direction, bytes: &[u8], _: Origin) {
        let index = *self.open.entry((connection.id, direction)).or_insert(self.all.len());
        match self.all.get_mut(index) {
            Some(piece) => piece.extend_from_slice(bytes),
            None => self.all.push(bytes.to_vec()),
        }
    }

    fn gap(&mut self, connection: &Connection, direction: Direction, _: Gap) {
        self.open.remove(&(connection.id, direction));
    }

    fn close(&mut self, _: &Connection, _: End) {}
}
