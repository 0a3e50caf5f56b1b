//! A packet in the panes.

use kafkascope_base::bits::MaskText;
use kafkascope_base::text::sanitize;
use kafkascope_index::packets::DecodedPacket;
use kafkascope_inspect::contents::Piece;
use kafkascope_protocol::dissect::Span;
use kafkascope_query::zone::Zone;
use kafkascope_render::field_tree::{FieldTree, Outline};
use kafkascope_render::regions::Region;
use kafkascope_render::tree_formatter::NodeLine;
use kafkascope_traffic::packet_tree::{Kind, Layer, Node};

use super::{Dissection, Look};
use crate::draw::text::fitting_title_parts;
use crate::message::node_info::{Info, in_file};

/// A packet, and the mapping from its bytes to its nodes.
#[derive(Debug)]
pub(crate) struct Packet {
    decoded: DecodedPacket,
    /// The nodes that have bytes of their own, in order.
    leaves: Vec<u32>,
    is_capture_compressed: bool,
}

impl Packet {
    pub(crate) fn new(decoded: DecodedPacket, is_capture_compressed: bool) -> Self {
        let is_leaf = |node: &Node| !matches!(node.kind, Kind::Group | Kind::Bits { .. } | Kind::Derived);
        let leaves = (0..).zip(&decoded.tree.nodes).filter(|(_, node)| is_leaf(node) && !node.bytes.is_empty());
        let leaves = leaves.map(|(number, _)| number).collect();
        Self { decoded, leaves, is_capture_compressed }
    }

    /// The message that a byte belongs to and its offset there, or else the first byte of any message in the packet.
    pub(crate) fn message_byte(&self, at: u32) -> Option<(u64, u32)> {
        let mut parts = self.decoded.tree.nodes.iter().filter_map(|node| match node.kind {
            Kind::Message { number, offset } => Some((number, offset, &node.bytes)),
            _ => None,
        });
        match parts.clone().find(|(.., bytes)| bytes.contains(&at)) {
            Some((number, offset, bytes)) => Some((number, offset.saturating_add(at - bytes.start))),
            None => parts.next().map(|(number, offset, _)| (number, offset)),
        }
    }

    pub(crate) fn node(&self, node: u32) -> Option<&Node> {
        self.decoded.tree.nodes.get(node as usize)
    }

    fn bytes(&self, node: u32) -> &[u8] {
        <dyn Dissection>::bytes(self, node)
    }
}

impl FieldTree for Packet {
    fn outline(&self, node: u32) -> Option<Outline> {
        self.decoded.outline(node)
    }

    fn fill_line(&self, line: &mut NodeLine, node: u32) {
        self.decoded.fill_line(line, node);
    }

    fn mask(&self, node: u32) -> Option<MaskText> {
        if self.contains_secret(node) { None } else { self.decoded.mask(node) }
    }
}

impl Dissection for Packet {
    fn reference(&self) -> String {
        format!("packet {}", self.decoded.row.number)
    }

    fn title(&self, room: usize, zone: &Zone) -> Vec<String> {
        let (row, name) = (&self.decoded.row, self.reference());
        let mut time_of_day = String::new();
        zone.write_time_of_day(&mut time_of_day, row.time);
        let mut details = vec![format!("{time_of_day} {}", zone.name())];
        if !row.source.is_empty() {
            details.push(sanitize(&format!("{} -> {}", row.source, row.destination)));
        }
        let details = fitting_title_parts(details, room.saturating_sub(name.len()));
        [name].into_iter().chain(details).collect()
    }

    fn is_packet(&self) -> bool {
        true
    }

    fn type_name(&self) -> &'static str {
        "packet"
    }

    fn buffer_name(&self, _: u32) -> String {
        "packet".to_owned()
    }

    fn buffer(&self, _: u32) -> &[u8] {
        &self.decoded.bytes
    }

    fn first_secret(&self, span: Span) -> Option<u32> {
        let withheld = &self.decoded.withheld;
        let next = withheld.get(withheld.partition_point(|range| range.end <= span.start))?;
        Some(next.start.max(span.start)).filter(|start| *start < span.end())
    }

    fn contains_secret(&self, node: u32) -> bool {
        self.outline(node).is_some_and(|node| self.first_secret(node.span).is_some())
    }

    fn stream_offset(&self) -> Option<u64> {
        None
    }

    fn file_offset(&self, offset: u32) -> Option<u64> {
        self.decoded.file_offset?.checked_add(offset.into())
    }

    fn offset_of(&self, file_offset: u64) -> Option<u64> {
        file_offset.checked_sub(self.decoded.file_offset?)
    }

    fn captured_at(&self, span: Span) -> String {
        self.reference() + &in_file(self.file_offset(span.start), self.is_capture_compressed)
    }

    fn node_at(&self, _: u32, offset: u32) -> Option<u32> {
        let ends_before = |leaf: &u32| self.node(*leaf).is_none_or(|leaf| leaf.bytes.end <= offset);
        let leaf = *self.leaves.get(self.leaves.partition_point(ends_before))?;
        self.node(leaf)?.bytes.contains(&offset).then_some(leaf)
    }

    /// The layers below TCP rarely matter, and their summaries have the addresses.
    fn levels(&self) -> Vec<Vec<u32>> {
        let wanted = |(number, node): (u32, &Node)| match (node.kind, node.layer) {
            (Kind::Message { .. }, _) => Some(node.parent),
            (Kind::Group, Layer::Transport | Layer::Application) if node.depth == 1 => Some(number),
            _ => None,
        };
        vec![(0..).zip(&self.decoded.tree.nodes).filter_map(wanted).collect()]
    }

    fn name(&self, node: u32) -> String {
        self.line(node).name
    }

    fn line(&self, node: u32) -> NodeLine {
        let mut line = NodeLine::default();
        self.fill_line(&mut line, node);
        line
    }

    fn look(&self, number: u32, _: bool) -> Look {
        let Some(node) = self.node(number) else { return Look::Field };
        match node.kind {
            Kind::Fault => Look::Fault,
            Kind::Group => Look::Contents(vec![Piece::Value(node.value.to_string())]),
            Kind::Message { .. } => Look::Contents(vec![Piece::Value(format!("({})", node.value))]),
            _ => Look::Field,
        }
    }

    fn region(&self, node: u32) -> Region {
        match self.node(node).map(|node| node.layer) {
            Some(Layer::Link) | None => Region::Frame,
            Some(Layer::Network) => Region::Header,
            Some(Layer::Transport) => Region::RecordBatch,
            Some(Layer::Application) => Region::RequestBody,
        }
    }

    fn region_name(&self, region: Region) -> &'static str {
        match region {
            Region::Frame => "link",
            Region::Header => "network",
            Region::RecordBatch => "transport",
            _ => "application",
        }
    }

    fn remarks(&self, node: u32, _: &NodeLine) -> Vec<String> {
        match node {
            0 => vec![sanitize(&self.decoded.row.notes.join(", ")), sanitize(&self.decoded.row.contents)],
            _ => self.node(node).map(|node| node.field.to_owned()).into_iter().collect(),
        }
    }

    fn details(&self, number: u32, _: &NodeLine) -> (Info, Info) {
        let (Some(node), Some(outline)) = (self.node(number), self.outline(number)) else {
            return (Info::new(), Info::new());
        };
        let about = match node.kind {
            Kind::Message { number, offset } => format!("bytes of message #{number}, from its offset 0x{offset:04x}"),
            Kind::Derived => "computed; it has no bytes of its own".to_owned(),
            _ => String::new(),
        };
        let field = if node.field.is_empty() { String::new() } else { format!("{} in Wireshark", node.field) };
        let mut meaning = vec![
            ("about", about),
            ("field", field),
            ("packet", sanitize(&self.decoded.row.notes.join(", "))),
            ("carries", sanitize(&self.decoded.row.contents)),
        ];
        meaning.retain(|(_, text)| !text.is_empty());
        (meaning, vec![("location", self.captured_at(outline.span))])
    }

    fn value_to_copy(&self, number: u32) -> Result<Vec<u8>, String> {
        let (Some(node), name) = (self.node(number), self.name(number)) else { return Ok(Vec::new()) };
        match node.kind {
            Kind::Group => Err(format!("{name} has no value of its own; copy it as hex (h)")),
            _ if self.contains_secret(number) => Err(format!("{name} is withheld; use --show-secrets to copy it")),
            Kind::Payload | Kind::Message { .. } => Ok(self.bytes(number).to_vec()),
            _ => Ok(node.value.as_bytes().to_vec()),
        }
    }

    fn path_to_copy(&self, node: u32) -> String {
        let field = self.node(node).map(|node| node.field).filter(|field| node > 0 && !field.is_empty());
        field.map_or_else(|| <dyn Dissection>::path(self, node).join(" / "), str::to_owned)
    }
}
