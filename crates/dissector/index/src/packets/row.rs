//! Describes a packet in a row.

use std::net::{IpAddr, SocketAddr};

use kafkascope_base::units::{byte_count, integer, write_endpoint};
use kafkascope_traffic::capture::{Packet, TcpOutline};
use kafkascope_traffic::packet_tree::{Kind, PacketTree};
use kafkascope_traffic::stream::Notes;

use super::finder::MessageFinder;
use super::parts::{Cargo, Part};
use super::read::{PacketBuffer, Tcp};
use super::segment::{Header, Placed};
use super::store::Stored;
use super::stream::Sender;
use super::{ACK, PacketRow, SYN, TcpRow};
use crate::{IndexError, MessageIndex};

/// In Wireshark's order, from the lowest bit.
const FLAGS: [&str; 8] = ["FIN", "SYN", "RST", "PSH", "ACK", "URG", "ECE", "CWR"];
const NOTES: [(Notes, &str); 10] = [
    (Notes::COPY, "second copy"),
    (Notes::RETRANSMITTED, "retransmitted"),
    (Notes::REPEATED, "retransmitted or second copy"),
    (Notes::OUT_OF_ORDER, "out of order"),
    (Notes::FOLLOWS_GAP, "previous segment not captured"),
    (Notes::ACKNOWLEDGES_UNSEEN, "acknowledges data that wasn't captured"),
    (Notes::REPORTS_GAP, "reports a gap"),
    (Notes::ZERO_WINDOW, "zero window"),
    (Notes::KEEP_ALIVE, "keep-alive"),
    (Notes::WINDOW_PROBE, "window probe"),
];
/// Messages that a row names.
const MAX_NAMED: usize = 3;
/// A record with an alert in the clear. A server may send one to a client that doesn't speak TLS.
const ALERT_LENGTH: u32 = 7;

/// A row, and what it was made of.
pub(super) struct ReadRow {
    pub(super) row: PacketRow,
    pub(super) packet: Stored,
    pub(super) cargo: Cargo,
}

impl Part {
    /// Such as `#12 Produce request`.
    pub(super) fn title(&self) -> String {
        let mut text = String::new();
        self.write_title(&mut text);
        text
    }

    /// Such as `bytes 0-1447 of 6118`. `None` for a whole message.
    pub(super) fn extent(&self) -> Option<String> {
        if self.is_whole() {
            return None;
        }
        let mut text = String::new();
        self.write_extent(&mut text, self.bytes.len() as u64);
        Some(text)
    }

    /// Whether it has all bytes of its message.
    pub(super) fn is_whole(&self) -> bool {
        self.bytes.len() as u64 >= self.size
    }

    fn write_title(&self, out: &mut String) {
        out.push('#');
        integer(out, self.message);
        out.push(' ');
        out.push_str(&self.name);
    }

    /// Writes the extent of `length` bytes from its first one on.
    fn write_extent(&self, out: &mut String, length: u64) {
        out.push_str(if length > 1 { "bytes " } else { "byte " });
        integer(out, self.offset);
        if length > 1 {
            out.push('-');
            integer(out, u64::from(self.offset) + length - 1);
        }
        out.push_str(" of ");
        integer(out, self.size);
    }
}

impl MessageIndex<'_> {
    pub(super) fn read_row(
        &self,
        number: u64,
        buffer: &mut PacketBuffer,
        finder: &mut MessageFinder,
    ) -> Result<ReadRow, IndexError> {
        let packet = buffer.stored(self, number).ok_or(IndexError::NoPacket { number })?;
        let row = PacketRow { number, time: packet.time, size: packet.original_length, ..PacketRow::default() };
        let mut read = ReadRow { row, packet, cargo: Cargo::default() };
        if !packet.is_packet() {
            "a pcapng block without a packet".clone_into(&mut read.row.contents);
            return Ok(read);
        }
        let mut is_generated = self.packets().are_generated.get(usize::from(packet.place.capture)) == Some(&true);
        if let Some((tcp, placed)) = buffer.tcp(self, &packet)?.zip(packet.segment) {
            is_generated |= tcp.is_generated;
            self.describe_segment(&mut read, (&tcp, &placed), buffer, finder)?;
        } else {
            let tree = read.tree(self, buffer)?;
            describe_other(&mut read.row, &tree);
        }
        if is_generated {
            // Their windows and acknowledgments say nothing about the network.
            read.row.notes = vec!["generated".to_owned()];
        }
        read.row.notes.extend((packet.length < packet.original_length).then(|| "truncated".to_owned()));
        Ok(read)
    }

    fn describe_segment(
        &self,
        read: &mut ReadRow,
        (tcp, placed): (&Tcp, &Placed),
        buffer: &mut PacketBuffer,
        finder: &mut MessageFinder,
    ) -> Result<(), IndexError> {
        let (header, number) = (&tcp.header, read.packet.stream.unwrap_or_default());
        let found = self.packets().stream(number).map(|stream| (stream.ends, stream.sides(placed.is_from_first)));
        let Some(([first, second], [sender, receiver])) = found else { return Ok(()) };
        let (source, destination) = if placed.is_from_first { (first, second) } else { (second, first) };
        read.cargo = self.cargo(&read.packet, header, finder);
        let payload = tcp.payload.and_then(|start| buffer.bytes.get(start as usize..)).unwrap_or_default();
        read.cargo.is_tls |=
            header.length == ALERT_LENGTH && read.cargo.parts.is_empty() && matches!(payload, [21, 3, _, 0, 2, 2, ..]);

        let ReadRow { row, cargo, packet } = read;
        write_endpoint(&mut row.source, source);
        write_endpoint(&mut row.destination, destination);
        row.tcp = Some(tcp_row(number, header, [&sender, &receiver]));
        row.notes.extend(NOTES.iter().filter(|(note, _)| placed.notes.has(*note)).map(|(_, text)| (*text).to_owned()));
        let is_final = self.state().status.finished;
        row.notes.extend(sender.unacknowledged(header, placed, is_final).map(str::to_owned));
        row.notes.extend(tcp.payload.is_none().then(|| "reassembled from IP fragments".to_owned()));
        row.messages = cargo.parts.iter().map(|part| part.message).collect();
        row.messages.dedup();
        let (protocol, contents) = match header.length {
            _ if !cargo.parts.is_empty() => ("Kafka", contents(&cargo.parts)),
            0 if placed.notes.has(Notes::REPORTS_GAP) => ("TCP", selective(packet, &buffer.bytes, &receiver)),
            0 if header.has(SYN) => {
                let tree = read.tree(self, buffer)?;
                ("TCP", tree.find("tcp.options").map_or_default(|options| options.value.to_string()))
            }
            0 => ("TCP", String::new()),
            _ if placed.notes.has(Notes::KEEP_ALIVE) => ("TCP", String::new()),
            _ if cargo.is_tls => {
                let tree = read.tree(self, buffer)?;
                ("TLS", tree.summary().filter(|(name, _)| *name == "TLS").map_or("", |(_, text)| text).to_owned())
            }
            length => ("TCP", format!("{} not decoded", byte_count(length))),
        };
        (read.row.protocol, read.row.contents) = (protocol, contents);
        Ok(())
    }
}

impl ReadRow {
    /// Reads all bytes of the packet, and dissects its headers and TLS records.
    pub(super) fn tree(&self, index: &MessageIndex<'_>, buffer: &mut PacketBuffer) -> Result<PacketTree, IndexError> {
        buffer.read(index, &self.packet, u32::MAX)?;
        let mut tree = PacketTree::new(self.packet.link, &buffer.bytes, self.packet.original_length);
        if let Some(continued) = self.continued() {
            tree.dissect_tls(&buffer.bytes, continued);
        }
        Ok(tree)
    }

    /// If its payload is known to be TLS records: how many bytes continue an earlier one.
    pub(super) fn continued(&self) -> Option<u32> {
        self.packet.segment?.continued.filter(|_| self.cargo.is_tls)
    }
}

fn relative(sequence: u32, sender: &Sender) -> u32 {
    sequence.wrapping_sub(sender.base.unwrap_or(0))
}

fn tcp_row(stream: u32, header: &Header, [sender, receiver]: [&Sender; 2]) -> TcpRow {
    let [.., high, low] = header.flags_and_window;
    let window_scale = if header.has(SYN) { Some(0) } else { sender.scale(receiver) };
    TcpRow {
        stream,
        flags: flag_names(header),
        sequence: relative(header.sequence, sender),
        acknowledgment: header.has(ACK).then(|| relative(header.acknowledgment, receiver)),
        window: u32::from(u16::from_be_bytes([high, low])) << window_scale.unwrap_or(0),
        window_scale,
        length: header.length,
    }
}

/// Such as `SYN,ACK`.
fn flag_names(header: &Header) -> String {
    let mut names = String::new();
    for (_, name) in (0..).zip(FLAGS).filter(|(bit, _)| header.has(1 << bit)) {
        if !names.is_empty() {
            names.push(',');
        }
        names.push_str(name);
    }
    names
}

/// Names the messages. One that is in several TLS records counts once.
fn contents(parts: &[Part]) -> String {
    const USUAL_LENGTH: usize = 64;
    let mut text = String::with_capacity(USUAL_LENGTH);
    let mut messages = parts.chunk_by(|one, other| one.message == other.message);
    for pieces in messages.by_ref().take(MAX_NAMED) {
        let Some(first) = pieces.first() else { continue };
        if !text.is_empty() {
            text.push_str("; ");
        }
        first.write_title(&mut text);
        let length = pieces.iter().map(|piece| piece.bytes.len() as u64).sum();
        if length < first.size {
            text.push_str(", ");
            first.write_extent(&mut text, length);
        }
    }
    if let more @ 1.. = messages.count() {
        text.push_str("; ");
        integer(&mut text, more);
        text.push_str(" more");
    }
    text
}

/// The ranges of a SACK option. Their ends are exclusive, as in the option.
fn selective(packet: &Stored, bytes: &[u8], sender: &Sender) -> String {
    let outline = TcpOutline::of(&Packet::again(packet.link, bytes, packet.original_length));
    let blocks = outline.iter().flat_map(TcpOutline::selective);
    let blocks = blocks.map(|block| format!("SACK {}-{}", relative(block.start, sender), relative(block.end, sender)));
    blocks.collect::<Vec<_>>().join(", ")
}

/// For a packet of which reassembly got no segment.
fn describe_other(row: &mut PacketRow, tree: &PacketTree) {
    let field = |names: &[&str]| {
        let found = names.iter().filter_map(|name| tree.find(name)).filter(|node| node.kind == Kind::Field);
        found.max_by_key(|node| node.bytes.start)
    };
    let endpoint = |addresses: [&str; 3], ports: [&str; 2]| {
        let address = field(&addresses)?;
        // The ports of a tunnel come before the addresses in it.
        let port = field(&ports).filter(|port| port.bytes.start > address.bytes.start);
        let both = address.value.parse::<IpAddr>().ok().zip(port.and_then(|port| port.value.parse::<u16>().ok()));
        Some(both.map_or_else(|| address.value.to_string(), |both| SocketAddr::from(both).to_string()))
    };
    row.source = endpoint(["eth.src", "ip.src", "ipv6.src"], ["udp.srcport", "tcp.srcport"]).unwrap_or_default();
    row.destination = endpoint(["eth.dst", "ip.dst", "ipv6.dst"], ["udp.dstport", "tcp.dstport"]).unwrap_or_default();
    let (protocol, contents) = tree.summary().unwrap_or(("unknown", ""));
    let endpoints = format!("{} → {}, ", row.source, row.destination);
    (row.protocol, row.contents) = (protocol, contents.strip_prefix(&endpoints).unwrap_or(contents).to_owned());
    if let Some(fault) = tree.nodes.iter().find(|node| node.kind == Kind::Fault) {
        row.contents = format!("{}: {}", fault.name, fault.value);
    } else if protocol == "TCP" {
        row.notes.push("wrong checksum".to_owned());
    }
}
