//! Completes the tree of a packet with what its connection shows, and withholds what may be secret.

use std::collections::VecDeque;
use std::ops::Range;

use kafkascope_base::units::byte_count;
use kafkascope_protocol::dissect::DecodeOptions;
use kafkascope_traffic::packet_tree::{self, Kind, Layer, PacketTree};

use super::finder::MessageFinder;
use super::parts::Part;
use super::read::PacketBuffer;
use super::visible::Fields;
use super::{DecodedPacket, PacketRow};
use crate::{IndexError, MessageBuffer, MessageIndex};

/// Messages that stay decoded for the next packets: their number, and their bytes apart from the latest.
const MAX_KEPT: usize = 1024;
const MAX_KEPT_BYTES: usize = 32 << 20;
/// They are computed from the payload, so they give a short secret away, and confirm the guess of a long one.
const CHECKSUMS: [&str; 5] = ["tcp.checksum", "udp.checksum", "icmp.checksum", "icmpv6.checksum", "gre.checksum"];
const WITHHELD: &str = "<withheld>";

/// Dissects packets. A message that is in many of them is only decoded once.
#[derive(Debug)]
pub struct PacketDissector<'i, 'p> {
    index: &'i MessageIndex<'p>,
    decoding: DecodeOptions<'p>,
    buffer: PacketBuffer,
    /// The latest first.
    kept: VecDeque<Fields<'p>>,
}

impl<'i, 'p> PacketDissector<'i, 'p> {
    pub fn new(index: &'i MessageIndex<'p>, decoding: DecodeOptions<'p>) -> Self {
        Self { index, decoding, buffer: PacketBuffer::default(), kept: VecDeque::new() }
    }

    /// As [`MessageIndex::packet`].
    pub fn packet(&mut self, number: u64) -> Result<DecodedPacket, IndexError> {
        let read = self.index.read_row(number, &mut self.buffer, &mut MessageFinder::default())?;
        if !read.packet.is_packet() {
            return Err(IndexError::NoPacket { number });
        }
        let mut tree = read.tree(self.index, &mut self.buffer)?;
        let mut bytes = std::mem::take(&mut self.buffer.bytes);
        let mut hidden = vec![false; bytes.len()];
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
                    parts.push(self.node(&Part { bytes: own, ..part.clone() }, plain, &mut hidden)?);
                }
            }
            tree.divide_payload(&parts);
        }
        // A checksum also covers the bytes that the snap length has cut off, or that an ICMP error doesn't quote.
        let is_partial = read.packet.length < read.packet.original_length || tree.has_quote();
        mark_hidden(&mut tree, &mut hidden, is_partial && !self.decoding.show_secrets);
        add_derived(&mut tree, &read.row);
        let mut withheld: Vec<Range<u32>> = Vec::new();
        for (at, (byte, _)) in (0..).zip(bytes.iter_mut().zip(hidden)).filter(|(_, (_, is_hidden))| *is_hidden) {
            *byte = 0;
            match withheld.last_mut() {
                Some(last) if last.end == at => last.end += 1,
                _ => withheld.push(at..at + 1),
            }
        }
        Ok(DecodedPacket { row: read.row, bytes, withheld, tree, file_offset: Some(read.packet.place.offset) })
    }

    /// Describes a part, whose bytes count from the start of the packet. If the packet is `plain` text, the visible bytes
    /// of the message become visible in it.
    fn node(
        &mut self,
        part: &Part,
        plain: Option<&[u8]>,
        hidden: &mut [bool],
    ) -> Result<packet_tree::Part, IndexError> {
        let bytes = part.bytes.clone();
        let in_message = part.offset..part.offset.saturating_add(bytes.end - bytes.start);
        let mut node = packet_tree::Part {
            kind: Kind::Message { number: part.message, offset: part.offset },
            name: part.title().into(),
            value: part.extent().unwrap_or_else(|| format!("all {}", byte_count(part.size))),
            bytes: bytes.clone(),
        };
        let fields = self.fields(part.message)?;
        if let Some(span) = part.extent().and_then(|_| fields.span(&in_message)) {
            node.value = format!("{}, {span}", node.value);
        }
        let Some(own) = plain.and_then(|packet| packet.get(bytes.start as usize..bytes.end as usize)) else {
            node.value.push_str(", encrypted");
            return Ok(node);
        };
        // One different byte hides all, because those that are equal would tell something about the others.
        if own.iter().zip(fields.frame.get(part.offset as usize..).unwrap_or_default()).any(|(one, other)| one != other)
        {
            let value = format!("differs from the bytes of #{} that were captured first", part.message);
            return Ok(packet_tree::Part { kind: Kind::Payload, name: "Conflicting bytes".into(), value, bytes });
        }
        for visible in fields.visible(in_message) {
            let at = |offset: u32| bytes.start + (offset - part.offset);
            set(hidden, &(at(visible.start)..at(visible.end)), false);
        }
        Ok(node)
    }

    fn fields(&mut self, number: u64) -> Result<&Fields<'p>, IndexError> {
        let kept = self.kept.iter().position(|fields| fields.number == number).and_then(|at| self.kept.remove(at));
        let fields = match kept {
            Some(fields) => fields,
            None => Fields::new(&self.index.message(number, &mut MessageBuffer::default())?, self.decoding),
        };
        let mut total = 0;
        let fit = self.kept.iter().take(MAX_KEPT).take_while(|fields| {
            total += fields.frame.len();
            total <= MAX_KEPT_BYTES
        });
        self.kept.truncate(fit.count());
        self.kept.push_front(fields);
        self.kept.front().ok_or(IndexError::NoMessage { index: number })
    }
}

fn set(hidden: &mut [bool], bytes: &Range<u32>, is_hidden: bool) {
    hidden.get_mut(bytes.start as usize..bytes.end as usize).unwrap_or_default().fill(is_hidden);
}

/// Hides all bytes that aren't decoded, except for those in the messages of a TLS handshake, which are public. Other
/// records may not be encrypted at all: five bytes can look like their header by chance, and some cipher suites are null.
fn hide_payloads(tree: &PacketTree, hidden: &mut [bool]) {
    for node in tree.nodes.iter().filter(|node| node.kind == Kind::Payload) {
        set(hidden, &node.bytes, true);
    }
    for message in tree.nodes.iter().filter(|node| node.field == "tls.handshake") {
        set(hidden, &message.bytes, false);
    }
}

/// Hides the checksums of hidden bytes, or else all, and says in the tree what is hidden.
fn mark_hidden(tree: &mut PacketTree, hidden: &mut [bool], hides_all_checksums: bool) {
    let mut is_covered = hides_all_checksums;
    for node in tree.nodes.iter_mut().rev() {
        let own = hidden.get(node.bytes.start as usize..node.bytes.end as usize).unwrap_or_default();
        let count = || own.iter().filter(|is_hidden| **is_hidden).count() as u64;
        match node.kind {
            Kind::Payload | Kind::Message { .. } if let count @ 1.. = count() => {
                is_covered |= node.layer != Layer::Link;
                node.value = match node.value.as_str() {
                    "" => WITHHELD.to_owned(),
                    value => format!("{value}; {} withheld", byte_count(count)),
                };
            }
            Kind::Field if is_covered && CHECKSUMS.contains(&node.field) => {
                WITHHELD.clone_into(&mut node.value);
                set(hidden, &node.bytes, true);
            }
            _ => {}
        }
    }
}

fn add_derived(tree: &mut PacketTree, row: &PacketRow) {
    for note in &row.notes {
        tree.add_derived("frame", "Note", "", note.clone());
    }
    let Some(tcp) = &row.tcp else { return };
    if tree.find("tcp").is_none() {
        let text = format!("{} → {}, {}, payload {}", row.source, row.destination, tcp.flags, byte_count(tcp.length));
        tree.add_derived("frame", "Reassembled segment", "", text);
        return;
    }
    tree.add_derived("tcp", "Stream", "tcp.stream", tcp.stream.to_string());
    tree.add_derived("tcp", "Relative sequence number", "tcp.seq", tcp.sequence.to_string());
    if let Some(number) = tcp.acknowledgment {
        tree.add_derived("tcp", "Relative acknowledgment number", "tcp.ack", number.to_string());
    }
    match tcp.window_scale {
        Some(_) => tree.add_derived("tcp", "Scaled window", "tcp.window_size", byte_count(tcp.window)),
        None => tree.add_derived("tcp", "Scaled window", "", "unknown without the handshake".to_owned()),
    }
}
