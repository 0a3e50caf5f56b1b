//! Decides which bytes of a message a page must not have.
//!
//! A page without the contents of records also hides the bytes that could belong to them: compressed data, partial
//! batches, undecodable bytes, and the rest of a message after its first fault. The same applies to its packets.

use kafkascope_protocol::dissect::{FaultKind, FieldShape, Node, NodeKind, Part, Scope, Value, topic_name};
use kafkascope_render::regions::{Region, region_of};
use kafkascope_render::tree_formatter::TreeFormatter;

/// Whether a page has the keys, values and headers of records.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum Contents {
    Shown,
    Hidden,
}

#[derive(Debug, Clone, Copy, PartialEq, Eq)]
enum Visibility {
    Shown,
    /// Its bytes are hidden. The formatter decides about its value.
    Secret,
    /// Its bytes, its value and its descendants are hidden.
    Content,
    /// Its bytes and its value are hidden. Its descendants are the fields of a compression container.
    Compressed,
}

/// What may be shown of each node.
#[derive(Debug)]
pub struct Privacy {
    nodes: Vec<Visibility>,
    /// From this node on, the data may be misaligned, so that even names and numbers can be parts of records.
    pub end: usize,
}

impl Privacy {
    pub fn new(formatter: &TreeFormatter<'_, '_>, contents: Contents) -> Self {
        let nodes = formatter.tree.nodes();
        // The client id is withheld if the message may be another one, with a secret anywhere.
        let in_header = |index: &usize| region_of(formatter.tree, *index) == Some(Region::Header);
        let is_withheld_value = |node: &Node<'_>| node.is_withheld && matches!(node.kind, NodeKind::Value(_));
        let suspect = nodes.iter().position(is_withheld_value).filter(in_header).unwrap_or(nodes.len());
        let end = match contents {
            Contents::Shown => nodes.len(),
            Contents::Hidden => end_of_alignment(formatter).min(suspect + 1),
        };
        let (mut batch_end, mut content_end) = (0, 0);
        let visibility = |(index, node): (usize, &Node<'_>)| {
            let after = index + 1 + node.descendants as usize;
            if matches!(node.kind, NodeKind::Scope(Scope::Batch(..))) {
                batch_end = batch_end.max(after);
            }
            let is_content = contents == Contents::Hidden && is_content(formatter, node, index < batch_end);
            let is_compressed = matches!(node.kind, NodeKind::Part(Part::Compressed(_)));
            let is_hidden_whole = index >= end || index < content_end || is_compressed && node.is_withheld;
            if is_compressed && is_content && !is_hidden_whole {
                Visibility::Compressed
            } else if is_hidden_whole || is_content {
                content_end = content_end.max(after);
                Visibility::Content
            } else if node.is_withheld || index >= suspect && node.is_leaf() {
                Visibility::Secret
            } else {
                Visibility::Shown
            }
        };
        Self { nodes: nodes.iter().enumerate().map(visibility).collect(), end }
    }

    pub fn is_hidden(&self, index: usize) -> bool {
        self.nodes.get(index) != Some(&Visibility::Shown)
    }

    pub fn is_content(&self, index: usize) -> bool {
        matches!(self.nodes.get(index), Some(Visibility::Content | Visibility::Compressed))
    }

    pub fn hides_descendants(&self, index: usize) -> bool {
        self.nodes.get(index) == Some(&Visibility::Content)
    }

    pub fn hides_contents(&self) -> bool {
        (0..self.nodes.len()).any(|index| self.is_content(index))
    }
}

/// The node after the first fault. Or the first string before it that is no plain name: it may have a wrong length.
fn end_of_alignment(formatter: &TreeFormatter<'_, '_>) -> usize {
    let (tree, nodes) = (formatter.tree, formatter.tree.nodes());
    let kind =
        |node: &Node<'_>| if let NodeKind::Fault(fault) = node.kind { Some(tree.fault_at(fault)?.kind) } else { None };
    let is_misaligned = |kind: FaultKind| {
        !matches!(kind, FaultKind::Crc { .. } | FaultKind::Truncated { .. } | FaultKind::Value(_)) && !kind.is_limit()
    };
    let Some(fault) = nodes.iter().position(|node| kind(node).is_some_and(is_misaligned)) else { return nodes.len() };
    let is_odd = |node: &Node<'_>| match tree.value(formatter.frame, node) {
        Some(Value::String(Some(text))) => !text.is_empty() && topic_name(text).is_none(),
        // Strings with control characters are withheld in faulty requests.
        Some(Value::Withheld(_)) => true,
        _ => false,
    };
    nodes.iter().take(fault).position(is_odd).unwrap_or(fault + 1)
}

/// Whether a node is or may be part of what a record contains.
fn is_content(formatter: &TreeFormatter<'_, '_>, node: &Node<'_>, is_in_batch: bool) -> bool {
    match node.kind {
        _ if node.span.len == 0 => false,
        // With a wrong length or API key, undecoded bytes can be those of any message.
        NodeKind::Part(
            Part::Compressed(_) | Part::Partial(_) | Part::Trailing(_) | Part::Undecoded(_) | Part::UnknownTag(..),
        ) => true,
        NodeKind::Container(row) => matches!(row.field.shape, FieldShape::Data | FieldShape::Text),
        NodeKind::Scope(Scope::Payload(..)) => is_in_batch,
        NodeKind::Value(_) => match formatter.tree.value(formatter.frame, node) {
            Some(Value::Int(_) | Value::Records(None | Some([]))) => false,
            Some(Value::Records(_)) => true,
            // A truncated message can end before a wrong length leads to a fault.
            Some(Value::String(Some(text))) if text.contains(&0) => true,
            _ => is_in_batch,
        },
        _ => false,
    }
}
