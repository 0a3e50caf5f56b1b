//! A decoded message that owns its bytes.
//!
//! Its bytes are in buffers: buffer 0 is the frame, and each further one has decompressed data.

mod decoding;
pub mod differences;
pub mod mistake;
mod node_index;
pub mod origin;

use std::sync::Arc;

use kafkascope_protocol::dissect::{Member, NodeKind, Part, Span, TopicNames, Tree, Value, value_of};
use kafkascope_protocol::protocol::{Catalog, Side};
use kafkascope_protocol::repair::Diagnosis;
use kafkascope_render::field_tree::{FieldTree, Outline};
use kafkascope_render::regions::{Region, region_of};
use kafkascope_render::tree_formatter::{NodeLine, TreeFormatter, member_name};

use self::differences::Differences;
use self::mistake::Mistake;
use self::node_index::NodeIndex;
use self::origin::Origin;
use crate::pasted::{Content, Item};

/// A message with its tree, and the mapping between nodes and bytes.
#[derive(Debug)]
pub struct DecodedMessage<'p> {
    pub number: u64,
    pub side: Side,
    /// Message name and version.
    pub title: (String, String),
    /// Number, time and endpoints.
    pub heading: String,
    pub variant: Variant<'p>,
    /// `None` for pasted bytes and changed copies.
    pub origin: Option<Origin>,

    pub frame: Vec<u8>,
    pub tree: Tree<'p>,
    nodes: NodeIndex,
    /// What its bytes are read as.
    pub(super) content: Content<'p>,
    topics: TopicNames,
    catalog: &'p Catalog,

    /// What is wrong with its bytes.
    pub diagnosis: Option<Diagnosis>,
    /// Where it goes wrong, if it is malformed.
    pub mistake: Option<Mistake>,
    /// The message after each repair, unless it has withheld bytes.
    pub repaired: Vec<Arc<Self>>,
}

/// Whether the bytes of a message are those that were sent.
#[derive(Debug)]
pub enum Variant<'p> {
    Sent,
    Repaired,
    /// It is a copy that the user has changed.
    Changed(Differences<'p>),
}

/// The message as a whole.
impl<'p> DecodedMessage<'p> {
    pub fn is_as_sent(&self) -> bool {
        matches!(self.variant, Variant::Sent)
    }

    /// Whether it isn't from a capture, so that it has no packets and no position in a stream.
    pub fn is_pasted(&self) -> bool {
        self.origin.is_none()
    }

    /// What the user has changed, if it is such a copy.
    pub fn differences(&self) -> Option<&Differences<'p>> {
        match &self.variant {
            Variant::Changed(differences) => Some(differences),
            Variant::Sent | Variant::Repaired => None,
        }
    }

    /// `#20`, and what sets it apart from the message that was sent.
    pub fn reference(&self) -> String {
        let variant = match &self.variant {
            Variant::Sent => "",
            Variant::Repaired => " repaired",
            Variant::Changed(differences) if differences.are_of_repair() => " repaired and changed copy",
            Variant::Changed(_) => " changed copy",
        };
        format!("#{}{variant}", self.number)
    }

    /// `MetadataRequest v12`.
    pub fn label(&self) -> String {
        let (name, kind) = &self.title;
        format!("{name} {}", kind.trim_start_matches("message").trim_start()).trim_end().to_owned()
    }

    /// Comments of the packets before the end of this message.
    pub fn comments(&self) -> &[String] {
        self.origin.as_ref().map_or(&[], |origin| &origin.comments)
    }

    /// Its bytes on their own, for the JSON of a message that no capture has.
    pub fn to_item(&self) -> Item<'p> {
        Item::detached(self.content.clone(), self.frame.clone())
    }

    pub fn describer(&self) -> TreeFormatter<'_, 'p> {
        TreeFormatter {
            catalog: self.catalog,
            tree: &self.tree,
            frame: &self.frame,
            title: (&self.title.0, &self.title.1),
            sample: false,
            topics: Some(&self.topics),
            is_brief: false,
        }
    }
}

/// Its nodes, by their numbers in the tree.
impl<'p> DecodedMessage<'p> {
    pub fn span(&self, node: u32) -> Option<Span> {
        self.tree.nodes().get(node as usize).map(|node| node.span)
    }

    pub fn kind(&self, node: u32) -> Option<NodeKind<'p>> {
        self.tree.nodes().get(node as usize).map(|node| node.kind)
    }

    /// The value of a node, if it has one.
    pub fn value(&self, node: u32) -> Option<Value<'_>> {
        self.tree.value(&self.frame, self.tree.nodes().get(node as usize)?)
    }

    /// The bytes of a text, a byte array, or a key or value whose fields are its children.
    pub fn content(&self, node: u32) -> Option<&[u8]> {
        self.describer().content(node as usize)
    }

    /// The parent of a node; `None` for the root.
    pub fn parent(&self, node: u32) -> Option<u32> {
        self.tree.nodes().get(node as usize).map(|found| found.parent).filter(|parent| *parent != node)
    }

    /// The name of a node. Array elements are named after their array, as in `Partitions[0]`.
    pub fn name(&self, node: u32) -> String {
        self.element_name(node).unwrap_or_else(|| match self.kind(node) {
            Some(NodeKind::Value(member) | NodeKind::Null(member)) => member_name(member),
            Some(_) => self.describer().line(node as usize).name,
            None => String::new(),
        })
    }

    /// The name of an array element.
    pub fn element_name(&self, node: u32) -> Option<String> {
        let mut name = String::new();
        self.describer().write_name_in_array(&mut name, node as usize).then_some(name)
    }

    /// The part of the message that a node belongs to, which determines its color.
    pub fn region(&self, node: u32) -> Region {
        let body = if self.side == Side::Request { Region::RequestBody } else { Region::ResponseBody };
        region_of(&self.tree, node as usize).unwrap_or(body)
    }
}

/// Its bytes, and which nodes show them.
impl DecodedMessage<'_> {
    /// The frame (buffer 0) or decompressed data.
    pub fn buffer(&self, number: u32) -> &[u8] {
        match number.checked_sub(1) {
            None => &self.frame,
            Some(index) => self.tree.buffers().get(index as usize).map_or_default(Vec::as_slice),
        }
    }

    /// Number of buffers, including the frame.
    pub fn buffers(&self) -> u32 {
        self.tree.buffers().len() as u32 + 1
    }

    /// The bytes of a node; none if they contain a secret.
    pub fn bytes(&self, node: u32) -> &[u8] {
        if self.contains_secret(node) {
            return &[];
        }
        self.span(node).map_or_default(|span| self.tree.bytes(&self.frame, span))
    }

    /// The innermost node that contains a byte.
    pub fn node_at(&self, buffer: u32, offset: u32) -> Option<u32> {
        let leaves = self.nodes.leaves.get(buffer as usize)?;
        let ends_before = |leaf: &u32| self.span(*leaf).is_none_or(|span| span.end() <= offset);
        let leaf = leaves.get(leaves.partition_point(ends_before)).copied()?;
        if self.span(leaf)?.start > offset {
            return None;
        }
        // Compressed data has the fields of its container below it, in order.
        let subtree = self.tree.subtree(leaf as usize);
        let (started, _) = subtree.split_at(subtree.partition_point(|node| node.span.start <= offset));
        let field = started.iter().rposition(|node| matches!(node.kind, NodeKind::Container(_)));
        Some(leaf + field.unwrap_or(0) as u32)
    }

    /// Where the compressed bytes that a buffer came from start in the frame.
    pub fn compressed_start(&self, buffer: u32) -> Option<u32> {
        // They are the last leaf of the frame before the decompressed nodes.
        let (frame, first) = (self.nodes.leaves.first()?, self.nodes.leaves.get(buffer as usize)?.first()?);
        let compressed = frame.get(frame.partition_point(|leaf| leaf < first).checked_sub(1)?)?;
        self.span(*compressed).map(|span| span.start)
    }

    /// The node that spans a decompressed buffer.
    pub fn inflated_node(&self, buffer: u32) -> Option<u32> {
        let is_before = |node: &u32| self.span(*node).is_some_and(|span| span.buffer < buffer);
        let node = self.nodes.inflated.get(self.nodes.inflated.partition_point(is_before)).copied()?;
        (self.span(node)?.buffer == buffer).then_some(node)
    }

    /// The first node of decompressed data in a node.
    pub fn inflated_in(&self, node: u32) -> Option<u32> {
        let first =
            self.nodes.inflated.get(self.nodes.inflated.partition_point(|inflated| *inflated < node)).copied()?;
        (first <= node + self.tree.nodes().get(node as usize)?.descendants).then_some(first)
    }

    /// The leaf with the compressed bytes of a node of decompressed data.
    pub fn compressed_node(&self, inflated: u32) -> Option<u32> {
        let is_compressed = |node: &u32| matches!(self.kind(*node), Some(NodeKind::Part(Part::Compressed(_))));
        (self.parent(inflated)?..inflated).rfind(is_compressed)
    }
}

/// Its secrets.
impl DecodedMessage<'_> {
    /// Whether a leaf is a secret that must not be shown.
    pub fn is_secret(&self, leaf: u32) -> bool {
        self.tree.nodes().get(leaf as usize).is_some_and(|node| node.is_withheld)
    }

    /// Whether a node contains a secret that must not be shown.
    pub fn contains_secret(&self, node: u32) -> bool {
        let first = node as usize;
        let last = self.tree.nodes().get(first).map_or(first, |node| first + node.descendants as usize);
        let below = self.tree.nodes().get(first..=last).unwrap_or_default();
        self.nodes.has_secrets && below.iter().any(|node| node.is_withheld)
    }

    /// Whether a range of bytes overlaps a secret that must not be shown.
    pub fn overlaps_secret(&self, buffer: u32, start: u32, len: u32) -> bool {
        self.first_secret(buffer, start, start.saturating_add(len)).is_some()
    }

    /// The offset of the first secret byte in a range.
    pub fn first_secret(&self, buffer: u32, start: u32, end: u32) -> Option<u32> {
        let mut at = start;
        while self.nodes.has_secrets && at < end {
            let leaf = self.node_at(buffer, at)?;
            if self.is_secret(leaf) {
                return Some(at);
            }
            at = self.span(leaf).map_or(end, Span::end).max(at + 1);
        }
        None
    }
}

/// Its faults and error codes.
impl DecodedMessage<'_> {
    /// The nodes of its faults, in order.
    pub fn faults(&self) -> &[u32] {
        &self.nodes.faults
    }

    /// Whether a limit ended decoding early.
    pub fn is_partial(&self) -> bool {
        self.tree.faults().iter().any(|fault| fault.kind.is_limit())
    }

    /// Whether a node follows a mistake that may have shifted it.
    pub fn is_doubtful(&self, node: u32) -> bool {
        self.mistake.as_ref().is_some_and(|mistake| mistake.doubtful.contains(&node))
    }

    /// The error codes in a node that report a failure.
    pub fn errors_in(&self, node: u32) -> &[u32] {
        let end = node + self.tree.nodes().get(node as usize).map_or(0, |node| node.descendants);
        let (first, last) =
            (self.nodes.errors.partition_point(|at| *at < node), self.nodes.errors.partition_point(|at| *at <= end));
        self.nodes.errors.get(first..last).unwrap_or_default()
    }

    /// The next fault or error code after a node, or the last one before it. The same code as at the node doesn't
    /// count, and a known mistake stands for its fault.
    pub fn next_problem(&self, node: u32, forward: bool) -> Option<u32> {
        let known = self.error_code(node);
        let is_problem = |node: &u32| match self.kind(*node) {
            _ if self.mistake.as_ref().is_some_and(|mistake| mistake.node == *node) => true,
            Some(NodeKind::Fault(_)) => self.mistake.as_ref().is_none_or(|mistake| mistake.fault != *node),
            _ if self.is_doubtful(*node) => false,
            Some(NodeKind::Value(_)) => self.is_failure(*node) && self.error_code(*node) != known,
            _ => false,
        };
        let mistake = self.mistake.as_ref().map(|mistake| mistake.node);
        let lists =
            [&self.nodes.faults, &self.nodes.errors, mistake.as_slice()].map(|nodes| nodes.iter().copied()).into_iter();
        if forward {
            lists.filter_map(|nodes| nodes.filter(|other| *other > node).find(is_problem)).min()
        } else {
            lists.filter_map(|nodes| nodes.filter(|other| *other < node).rfind(is_problem)).max()
        }
    }

    /// Whether a node is an error code of a response that isn't routine.
    pub fn is_failure(&self, node: u32) -> bool {
        self.side == Side::Response && self.nodes.errors.binary_search(&node).is_ok()
    }

    /// The value of a response's error code, unless it is 0.
    pub fn error_code(&self, node: u32) -> Option<i64> {
        let Member::Field(field) = self.kind(node)?.member()? else { return None };
        if self.side != Side::Response || !field.is_error_code {
            return None;
        }
        match value_of(field.ty, self.bytes(node))? {
            Value::Int(code) if code != 0 => Some(code),
            _ => None,
        }
    }
}

impl FieldTree for DecodedMessage<'_> {
    fn outline(&self, node: u32) -> Option<Outline> {
        self.describer().outline(node)
    }

    fn fill_line(&self, line: &mut NodeLine, node: u32) {
        self.describer().fill_line(line, node as usize);
    }
}
