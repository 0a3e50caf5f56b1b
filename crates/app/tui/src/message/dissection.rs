//! What the tree, the bytes and the details show: a message or a packet.

mod message;
pub(crate) mod packet;

use std::iter::successors;
use std::ops::Range;

use kafkascope_inspect::bits::Bits;
use kafkascope_inspect::contents::Piece;
use kafkascope_inspect::decoded::mistake::Mistake;
use kafkascope_protocol::dissect::Span;
use kafkascope_query::zone::Zone;
use kafkascope_render::field_tree::{FieldTree, Role};
use kafkascope_render::regions::Region;
use kafkascope_render::tree_formatter::NodeLine;

use super::node_info::Info;
use crate::draw::text::title_part_width;

/// How a node is drawn in the tree.
#[derive(Debug, Clone, PartialEq, Eq)]
pub(crate) enum Look {
    /// With its type and value.
    Field,
    /// An error code.
    Failure,
    Fault,
    /// The field that has the wrong bytes of a malformed message.
    Wrong,
    /// With a summary instead of type and value.
    Contents(Vec<Piece>),
}

/// A tree of fields with its bytes, and with what only the panes need of it.
pub(crate) trait Dissection: FieldTree {
    /// `#20` or `packet 34`.
    fn reference(&self) -> String;

    /// The parts of the tree's title that fit into `room` columns. The first one says what it is.
    fn title(&self, room: usize, zone: &Zone) -> Vec<String>;

    fn is_packet(&self) -> bool {
        false
    }

    /// The name of its type. The selected field stays from one to the next of the same type.
    fn type_name(&self) -> &str;

    /// What a buffer is called. Those after 0 have decompressed data.
    fn buffer_name(&self, number: u32) -> String;

    fn buffers(&self) -> u32 {
        1
    }

    /// The bytes, including those that must not be shown.
    fn buffer(&self, number: u32) -> &[u8];

    /// The offset of the first byte in a range that must not be shown.
    fn first_secret(&self, span: Span) -> Option<u32>;

    fn contains_secret(&self, node: u32) -> bool;

    /// The position of the first byte in its TCP stream, if all bytes are in one.
    fn stream_offset(&self) -> Option<u64>;

    /// Whether a capture has these bytes. If not, offsets only count from their start.
    fn is_captured(&self) -> bool {
        true
    }

    /// Converts an offset in buffer 0 to one in the capture file.
    fn file_offset(&self, offset: u32) -> Option<u64>;

    /// The reverse of [`Dissection::file_offset`].
    fn offset_of(&self, file_offset: u64) -> Option<u64>;

    /// Where a range of buffer 0 was captured.
    fn captured_at(&self, span: Span) -> String;

    /// The innermost node that has a byte as its own.
    fn node_at(&self, buffer: u32, offset: u32) -> Option<u32>;

    /// The nodes that are worth unfolding at first, besides the root: level by level, and each from top to bottom.
    fn levels(&self) -> Vec<Vec<u32>>;

    /// The node that the first screen has to show: the mistake, or else the first error, or else the first record.
    fn main_node(&self) -> Option<u32> {
        self.faults().first().copied()
    }

    /// Whether a node is an element of an array, or a batch among others.
    fn is_element(&self, _node: u32) -> bool {
        false
    }

    /// Whether a node is an array, or the batches of a partition. Its elements are named after it or after their type.
    fn is_array(&self, _node: u32) -> bool {
        false
    }

    /// Whether a node is a value or a short array of values, which may be folded into one row with its neighbors.
    fn is_plain(&self, _node: u32) -> bool {
        false
    }

    /// What some plain fields say, with the most important ones first.
    fn summary_of_fields(&self, _fields: &[u32]) -> Vec<Piece> {
        Vec::new()
    }

    /// Whether a node is a record.
    fn is_record(&self, _node: u32) -> bool {
        false
    }

    /// The offset in its partition of the record at a node, if the message has it.
    fn record_offset(&self, _node: u32) -> Option<i64> {
        None
    }

    /// Whether a node is in the second record of its batch, or in the fourth, and so on.
    fn is_in_other_record(&self, _node: u32) -> bool {
        false
    }

    /// Whether the user has changed any byte of a range.
    fn is_changed(&self, _span: Span) -> bool {
        false
    }

    fn name(&self, node: u32) -> String;

    fn line(&self, node: u32) -> NodeLine;

    fn look(&self, node: u32, is_unfolded: bool) -> Look;

    /// The nodes of its faults, in order.
    fn faults(&self) -> Vec<u32> {
        (0..=self.outline(0).map_or(0, |root| root.descendants)).filter(|node| self.is_fault(*node)).collect()
    }

    /// Where a malformed message goes wrong.
    fn mistake(&self) -> Option<&Mistake> {
        None
    }

    /// Determines the color.
    fn region(&self, node: u32) -> Region;

    /// What the legend calls a color.
    fn region_name(&self, region: Region) -> &'static str {
        region.name()
    }

    /// The bits that a leaf unfolds into.
    fn bits(&self, _node: u32) -> Vec<Bits> {
        Vec::new()
    }

    /// What follows a node if its details have only one line.
    fn remarks(&self, node: u32, line: &NodeLine) -> Vec<String>;

    /// The details of a node: its meaning, and its encoding and location.
    fn details(&self, node: u32, line: &NodeLine) -> (Info, Info);

    /// The value to copy.
    ///
    /// # Errors
    /// Why there is none, as a sentence.
    fn value_to_copy(&self, node: u32) -> Result<Vec<u8>, String>;

    /// The path to copy. Empty for the root.
    fn path_to_copy(&self, node: u32) -> String;
}

impl dyn Dissection + '_ {
    /// The [title](Dissection::title), followed by some marks, which matter more than its details.
    pub(crate) fn marked_title(
        &self,
        marks: impl IntoIterator<Item = String>,
        room: usize,
        zone: &Zone,
    ) -> Vec<String> {
        let marks: Vec<String> = marks.into_iter().filter(|mark| !mark.is_empty()).collect();
        let reserved: usize = marks.iter().map(|mark| title_part_width(mark)).sum();
        [self.title(room.saturating_sub(reserved), zone), marks].concat()
    }

    pub(crate) fn span(&self, node: u32) -> Option<Span> {
        self.outline(node).map(|outline| outline.span)
    }

    /// The span to print for a node.
    pub(crate) fn place(&self, node: u32) -> Option<Span> {
        self.outline(node).filter(|outline| outline.role != Role::Derived).map(|outline| outline.span)
    }

    /// `None` for the root.
    pub(crate) fn parent(&self, node: u32) -> Option<u32> {
        self.outline(node).map(|outline| outline.parent).filter(|parent| *parent != node)
    }

    pub(crate) fn descendants(&self, node: u32) -> u32 {
        self.outline(node).map_or(0, |outline| outline.descendants)
    }

    pub(crate) fn children(&self, node: u32) -> impl Iterator<Item = u32> {
        self.siblings(node + 1..node + 1 + self.descendants(node))
    }

    /// The first of some nodes, and its siblings among them.
    pub(crate) fn siblings(&self, nodes: Range<u32>) -> impl Iterator<Item = u32> {
        successors(Some(nodes.start), |node| Some(node + 1 + self.descendants(*node)))
            .take_while(move |node| *node < nodes.end)
    }

    /// The nodes from the root down to a node.
    pub(crate) fn lineage(&self, node: u32) -> Vec<u32> {
        let mut nodes: Vec<u32> = successors(Some(node), |node| self.parent(*node)).collect();
        nodes.reverse();
        nodes
    }

    /// The names from the root's child down to a node.
    pub(crate) fn path(&self, node: u32) -> Vec<String> {
        self.lineage(node).into_iter().skip(1).map(|node| self.name(node)).collect()
    }

    /// The node with a path.
    pub(crate) fn find(&self, path: &[String]) -> Option<u32> {
        path.iter().try_fold(0, |node, name| self.child_named(node, name))
    }

    /// The node with a path, or its closest ancestor that exists.
    pub(crate) fn closest(&self, path: &[String]) -> u32 {
        let mut node = 0;
        for name in path {
            let Some(child) = self.child_named(node, name) else { break };
            node = child;
        }
        node
    }

    fn child_named(&self, node: u32, name: &str) -> Option<u32> {
        // Formatting the names of thousands of earlier elements would take long.
        let index = name.strip_suffix(']').and_then(|name| name.rsplit_once('[')?.1.parse().ok());
        let earlier = if self.is_array(node) { index.unwrap_or(0) } else { 0 };
        self.children(node).skip(earlier).find(|child| self.name(*child) == name)
    }

    /// The innermost node that contains a range.
    pub(crate) fn node_with(&self, range: Span) -> Option<u32> {
        let contains = |span: Span| span.buffer == range.buffer && span.end() >= range.end();
        successors(self.node_at(range.buffer, range.start), |node| self.parent(*node))
            .find(|node| self.span(*node).is_some_and(contains))
    }

    /// Whether a node follows a mistake that may have shifted it.
    pub(crate) fn is_doubtful(&self, node: u32) -> bool {
        self.mistake().is_some_and(|mistake| mistake.doubtful.contains(&node))
    }

    /// The first fault after a node, or the last one before it.
    pub(crate) fn next_fault(&self, node: u32, forward: bool) -> Option<u32> {
        let mut faults = self.faults().into_iter();
        if forward { faults.find(|fault| *fault > node) } else { faults.rfind(|fault| *fault < node) }
    }

    /// The bytes of a range, up to the first secret.
    pub(crate) fn bytes_in(&self, span: Span) -> &[u8] {
        let bytes = self.buffer(span.buffer);
        let end = self.first_secret(span).unwrap_or(span.end());
        bytes.get(span.start as usize..bytes.len().min(end as usize)).unwrap_or_default()
    }

    /// The bytes of a node; none if they contain a secret.
    pub(crate) fn bytes(&self, node: u32) -> &[u8] {
        match self.span(node) {
            Some(span) if !self.contains_secret(node) => self.bytes_in(span),
            _ => &[],
        }
    }
}
