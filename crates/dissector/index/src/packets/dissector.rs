//! Completes the tree of a packet with what its connection shows, and withholds what may be secret.

use std::ops::Range;

use compact_str::ToCompactString;
use kafkascope_base::units::byte_count;
use kafkascope_protocol::dissect::{DecodeOptions, TreeMemory};
use kafkascope_traffic::packet_tree::{self, Kind, Layer, PacketTree};
use rangemap::RangeSet;

use super::finder::MessageFinder;
use super::kept::KeptMessages;
use super::parts::Part;
use super::read::PacketBuffer;
use super::visible::Fields;
use super::{DecodedPacket, PacketRow};
use crate::{IndexError, MessageBuffer, MessageIndex};

/// They are computed from the payload, so they give a short secret away, and confirm the guess of a long one.
const CHECKSUMS: [&str; 5] = ["tcp.checksum", "udp.checksum", "icmp.checksum", "icmpv6.checksum", "gre.checksum"];
const WITHHELD: &str = "<withheld>";

/// Dissects packets. A message that is in many of them is only decoded once. It may miss messages that are added to the index
/// after it was created.
#[derive(Debug)]
pub struct PacketDissector<'i, 'p> {
    index: &'i MessageIndex<'p>,
    decoding: DecodeOptions<'p>,
    buffer: PacketBuffer,
    finder: MessageFinder,
    message: MessageBuffer,
    kept: KeptMessages<'p>,
    /// The memory of the last tree that wasn't kept, for the next one.
    memory: TreeMemory,
}

impl<'i, 'p> PacketDissector<'i, 'p> {
    pub fn new(index: &'i MessageIndex<'p>, decoding: DecodeOptions<'p>) -> Self {
        let (buffer, message) = (PacketBuffer::sequential(), MessageBuffer::sequential());
        let (finder, kept, memory) = Default::default();
        Self { index, decoding, buffer, finder, message, kept, memory }
    }

    /// As [`MessageIndex::packet`].
    pub fn packet(&mut self, number: u64) -> Result<DecodedPacket, IndexError> {
        let read = self.index.read_row(number, &mut self.buffer, &mut self.finder)?;
        if !read.packet.is_packet() {
            return Err(IndexError::NoPacket { number });
        }
        let mut tree = read.tree(self.index, &mut self.buffer)?;
        let mut bytes = std::mem::take(&mut self.buffer.bytes);
        let mut hidden = RangeSet::new();
        if !self.decoding.show_secrets {
            hide_payloads(&tree, &mut hidden);
        }
        if let Some(payload) = tree.tcp_payload() {
            let mut parts = Vec::new();
            for part in &read.cargo.parts {
                let at = |offset: u32| payload.start.saturating_add(offset).min(payload.end);
                let own = at(part.bytes.start)..at(part.bytes.end);
                if !own.is_empty() {
                    let plain = (!read.cargo.is_tls).then_some(bytes.as_slice());
                    let part = Part { bytes: own, ..part.clone() };
                    parts.push(self.describe(&part, number, plain, &mut hidden)?);
                }
            }
            tree.divide_payload(&parts);
        }
        // A checksum also covers the bytes that the snap length has cut off, or that an ICMP error doesn't quote.
        let is_partial = read.packet.length < read.packet.original_length || tree.has_quote();
        mark_hidden(&mut tree, &mut hidden, is_partial && !self.decoding.show_secrets);
        add_derived(&mut tree, &read.row);
        let withheld: Vec<Range<u32>> = hidden.into_iter().collect();
        for range in &withheld {
            // A range may go on after the captured bytes.
            bytes.iter_mut().take(range.end as usize).skip(range.start as usize).for_each(|byte| *byte = 0);
        }
        Ok(DecodedPacket { row: read.row, bytes, withheld, tree, file_offset: Some(read.packet.place.offset) })
    }

    /// Calls [`describe`] with the message of a part in a packet.
    fn describe(
        &mut self,
        part: &Part,
        packet: u64,
        plain: Option<&[u8]>,
        hidden: &mut RangeSet<u32>,
    ) -> Result<packet_tree::Part, IndexError> {
        if let Some(fields) = self.kept.get(part.message) {
            return Ok(describe(part, fields, plain, hidden));
        }
        let message = self.index.message(part.message, &mut self.message)?;
        if part.is_whole() {
            let fields = Fields::new(&message, self.decoding, std::mem::take(&mut self.memory));
            let described = describe(part, &fields, plain, hidden);
            self.memory = fields.into_memory();
            return Ok(described);
        }
        self.kept.advance_to(packet);
        let fields = Fields::new(&message, self.decoding, TreeMemory::default());
        let described = describe(part, &fields, plain, hidden);
        self.kept.add(fields, packet);
        Ok(described)
    }
}

/// Describes a part, whose bytes count from the start of the packet. If the packet is `plain` text, the visible bytes of the
/// message become visible in it.
fn describe(part: &Part, fields: &Fields<'_>, plain: Option<&[u8]>, hidden: &mut RangeSet<u32>) -> packet_tree::Part {
    let bytes = part.bytes.clone();
    let in_message = part.offset..part.offset.saturating_add(bytes.end - bytes.start);
    let mut node = packet_tree::Part {
        kind: Kind::Message { number: part.message, offset: part.offset },
        name: part.title().into(),
        value: part.extent().unwrap_or_else(|| format!("all {}", byte_count(part.size))),
        bytes: bytes.clone(),
    };
    if !part.is_whole()
        && let Some(span) = fields.span(&in_message)
    {
        node.value = format!("{}, {span}", node.value);
    }
    let Some(own) = plain.and_then(|packet| packet.get(bytes.start as usize..bytes.end as usize)) else {
        node.value.push_str(", encrypted");
        return node;
    };
    // One different byte hides all, because those that are equal would tell something about the others.
    let first_captured = fields.frame.get(part.offset as usize..).unwrap_or_default();
    if !own.starts_with(first_captured) && !first_captured.starts_with(own) {
        let value = format!("differs from the bytes of #{} that were captured first", part.message);
        return packet_tree::Part { kind: Kind::Payload, name: "Conflicting bytes".into(), value, bytes };
    }
    let at = |offset: u32| bytes.start + (offset - part.offset);
    for visible in fields.visible(in_message.clone()) {
        reveal(hidden, at(visible.start)..at(visible.end));
    }
    for echo in fields.echoes(in_message) {
        hide(hidden, at(echo.start)..at(echo.end));
    }
    node
}

// A set of ranges refuses empty ones.
fn hide(hidden: &mut RangeSet<u32>, bytes: Range<u32>) {
    if !bytes.is_empty() {
        hidden.insert(bytes);
    }
}

fn reveal(hidden: &mut RangeSet<u32>, bytes: Range<u32>) {
    if !bytes.is_empty() {
        hidden.remove(bytes);
    }
}

/// How many of some bytes are hidden.
fn count_hidden(hidden: &RangeSet<u32>, bytes: &Range<u32>) -> u64 {
    let common = |range: &Range<u32>| range.end.min(bytes.end).saturating_sub(range.start.max(bytes.start));
    hidden.overlapping(bytes).map(|range| u64::from(common(range))).sum()
}

/// Hides all bytes that aren't decoded, except for those in the messages of a TLS handshake, which are public. Other
/// records may not be encrypted at all: five bytes can look like their header by chance, and some cipher suites are null.
fn hide_payloads(tree: &PacketTree, hidden: &mut RangeSet<u32>) {
    for node in tree.nodes.iter().filter(|node| node.kind == Kind::Payload) {
        hide(hidden, node.bytes.clone());
    }
    for message in tree.nodes.iter().filter(|node| node.field == "tls.handshake") {
        reveal(hidden, message.bytes.clone());
    }
}

/// Hides the checksums of hidden bytes, or else all, and says in the tree what is hidden.
fn mark_hidden(tree: &mut PacketTree, hidden: &mut RangeSet<u32>, hides_all_checksums: bool) {
    let mut is_covered = hides_all_checksums;
    for node in tree.nodes.iter_mut().rev() {
        match node.kind {
            Kind::Payload | Kind::Message { .. } if let count @ 1.. = count_hidden(hidden, &node.bytes) => {
                is_covered |= node.layer != Layer::Link;
                node.value = match node.value.as_str() {
                    "" => WITHHELD.into(),
                    value => format!("{value}; {} withheld", byte_count(count)).into(),
                };
            }
            Kind::Field if is_covered && CHECKSUMS.contains(&node.field) => {
                node.value = WITHHELD.into();
                hide(hidden, node.bytes.clone());
            }
            _ => {}
        }
    }
}

fn add_derived(tree: &mut PacketTree, row: &PacketRow) {
    for note in &row.notes {
        tree.add_derived("frame", "Note", "", note.as_str());
    }
    let Some(tcp) = &row.tcp else { return };
    if tree.find("tcp").is_none() {
        let text = format!("{} → {}, {}, payload {}", row.source, row.destination, tcp.flags, byte_count(tcp.length));
        tree.add_derived("frame", "Reassembled segment", "", text);
        return;
    }
    tree.add_derived("tcp", "Stream", "tcp.stream", tcp.stream.to_compact_string());
    tree.add_derived("tcp", "Relative sequence number", "tcp.seq", tcp.sequence.to_compact_string());
    if let Some(number) = tcp.acknowledgment {
        tree.add_derived("tcp", "Relative acknowledgment number", "tcp.ack", number.to_compact_string());
    }
    match tcp.window_scale {
        Some(_) => tree.add_derived("tcp", "Scaled window", "tcp.window_size", byte_count(tcp.window)),
        None => tree.add_derived("tcp", "Scaled window", "", "unknown without the handshake"),
    }
}
