//! Which bytes of a message a packet may show.
//!
//! This works by allowing: a byte is visible if it belongs to a field that the decoder has read and not withheld.

use std::ops::Range;

use kafkascope_protocol::dissect::{
    DecodeOptions, Node, NodeKind, Part, Scope, Tree, TreeMemory, Value, dissect, fits_exactly, is_client_id,
};
use kafkascope_protocol::protocol::{Catalog, Side};
use kafkascope_render::tree_formatter::TreeFormatter;
use kafkascope_traffic::conversation::Message;

/// A decoded message.
#[derive(Debug)]
pub(super) struct Fields<'p> {
    pub(super) number: u64,
    /// The last packet from which the message has bytes.
    pub(super) last_packet: u64,
    /// As the packets have it.
    pub(super) frame: Vec<u8>,
    /// Where it repeats secrets, within fields that are visible.
    echoes: Vec<Range<usize>>,
    catalog: &'p Catalog,
    tree: Tree<'p>,
    /// The leaves of the frame in order: their bytes, their nodes, and whether they are visible.
    leaves: Vec<(Range<u32>, usize, bool)>,
}

impl<'p> Fields<'p> {
    pub(super) fn new(message: &Message<'_, 'p>, decoding: DecodeOptions<'p>, memory: TreeMemory) -> Self {
        // Schemas of keys and values change nothing about secrets, and may have to be fetched.
        let mut tree = Tree::reusing(memory, DecodeOptions { decoders: None, ..decoding });
        dissect(&message.layout, message.frame, &mut tree);
        let nodes = tree.nodes();
        let is_unfitting_request =
            message.side() == Side::Request && !decoding.show_secrets && !fits_exactly(&message.layout, message.frame);
        let may_be_secret =
            |node: &Node<'p>| node.is_withheld || is_unfitting_request && is_misread(&tree, message, node);
        let secret = nodes.iter().find(|node| may_be_secret(node));
        let header = nodes.iter().find(|node| matches!(node.kind, NodeKind::Scope(Scope::Header(..))));
        let header_end = header.map_or(0, |header| header.span.end());
        // If lengths may be wrong, even the numbers around a secret may be parts of it.
        let end = match secret.map(|node| node.span) {
            Some(span) if span.buffer == 0 && span.start < header_end => span.start,
            Some(_) if !tree.faults().is_empty() => header_end,
            _ => u32::MAX,
        };
        let is_visible = |node: &Node<'p>| match node.kind {
            NodeKind::Part(Part::Undecoded(_) | Part::Trailing(_) | Part::Partial(_) | Part::UnknownTag(..)) => false,
            // Compressed bytes often have a secret literally.
            NodeKind::Part(Part::Compressed(_)) if secret.is_some() => false,
            _ => !may_be_secret(node) && node.span.end() <= end,
        };
        let leaves = nodes.iter().enumerate().filter(|(_, it)| it.is_leaf() && it.span.buffer == 0 && it.span.len > 0);
        let leaves = leaves.map(|(index, node)| (node.span.start..node.span.end(), index, is_visible(node))).collect();
        let last_packet = message.packets.iter().copied().max().unwrap_or(0);
        Self {
            number: message.index,
            last_packet,
            // It is compared with packets, and only the names of its fields are shown.
            frame: message.as_sent().frame.to_vec(),
            echoes: message.masked_echoes(),
            catalog: decoding.catalog,
            tree,
            leaves,
        }
    }

    pub(super) fn into_memory(self) -> TreeMemory {
        self.tree.into_memory()
    }

    fn leaves_in(&self, bytes: &Range<u32>) -> &[(Range<u32>, usize, bool)] {
        let first = self.leaves.partition_point(|(leaf, ..)| leaf.end <= bytes.start);
        self.leaves.get(first..self.leaves.partition_point(|(leaf, ..)| leaf.start < bytes.end)).unwrap_or_default()
    }

    /// The visible ones among some bytes of the frame.
    pub(super) fn visible(&self, bytes: Range<u32>) -> impl Iterator<Item = Range<u32>> {
        let runs = self.leaves_in(&bytes).chunk_by(|(one, _, is_visible), (next, _, is_next_visible)| {
            one.end == next.start && is_visible == is_next_visible
        });
        runs.filter_map(move |run| {
            let ((first, _, is_visible), (last, ..)) = (run.first()?, run.last()?);
            is_visible.then(|| first.start.max(bytes.start)..last.end.min(bytes.end))
        })
    }

    /// The parts of a byte range in which the frame repeats a secret.
    pub(super) fn echoes(&self, bytes: Range<u32>) -> impl Iterator<Item = Range<u32>> {
        let earlier = self.echoes.partition_point(|echo| echo.end <= bytes.start as usize);
        let overlapping = self.echoes.iter().skip(earlier).take_while(move |echo| echo.start < bytes.end as usize);
        overlapping.map(move |echo| (echo.start as u32).max(bytes.start)..(echo.end as u32).min(bytes.end))
    }

    /// The fields of the first and the last of some bytes, such as `from size to Records`.
    pub(super) fn span(&self, bytes: &Range<u32>) -> Option<String> {
        let Self { catalog, tree, frame, .. } = self;
        let formatter =
            TreeFormatter { catalog, tree, frame, title: ("", ""), sample: false, topics: None, is_brief: true };
        let name = |leaf: &(Range<u32>, usize, bool)| formatter.line(leaf.1).name;
        match self.leaves_in(bytes) {
            [.., (last, ..)] if last.end < bytes.end => None,
            [only] => Some(format!("in {}", name(only))),
            [first, .., last] => Some(format!("from {} to {}", name(first), name(last))),
            [] => None,
        }
    }
}

/// Whether a node shows that the decoder has lost its way in a request, which could then be any other one.
fn is_misread<'p>(tree: &Tree<'p>, message: &Message<'_, 'p>, node: &Node<'p>) -> bool {
    match node.kind {
        NodeKind::Part(Part::Undecoded(_) | Part::Trailing(_)) => message.layout.truncated == 0,
        _ => matches!(tree.value(message.frame, node), Some(Value::String(Some(text))) if !is_client_id(text)),
    }
}
