//! What the trees of messages and of packets have in common. Text, web pages and the TUI show both through it.

use std::sync::Arc;

use kafkascope_base::bits::MaskText;
use kafkascope_protocol::dissect::{MessageLayout, Node, NodeKind, Span, Tree, dissect};

use crate::tree_formatter::{NodeLine, TreeFormatter};

/// What the name of a fault starts with.
pub const FAULT_MARK: &str = "!! ";

/// The fields of a message or a packet. Nodes are numbered from top to bottom, and the root is 0.
pub trait FieldTree {
    /// Returns `None` after the last node.
    fn outline(&self, node: u32) -> Option<Outline>;

    /// Replaces the texts of a line with those of a node, so that one line's memory can serve all nodes.
    fn fill_line(&self, line: &mut NodeLine, node: u32);

    /// The bits that a node with [`Role::Bits`] stands for, such as `.... ..1.`.
    fn mask(&self, _node: u32) -> Option<MaskText> {
        None
    }

    /// Whether a node has [`Role::Fault`].
    fn is_fault(&self, node: u32) -> bool {
        self.outline(node).is_some_and(|outline| outline.role == Role::Fault)
    }
}

/// Where a node is in its tree and in the bytes.
#[derive(Debug, Clone, Copy)]
pub struct Outline {
    /// What the span is to it.
    pub role: Role,
    /// Its bytes.
    pub span: Span,
    /// The root is its own parent.
    pub parent: u32,
    /// The number of its ancestors.
    pub depth: u16,
    /// The number of nodes below it, which follow it directly.
    pub descendants: u32,
}

/// How a node relates to the bytes of its span.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum Role {
    /// It is a field with these bytes, or a group of such fields.
    Field,
    /// It says what is wrong with them.
    Fault,
    /// It is some of their bits.
    Bits,
    /// It is computed, and the span is only that of its parent.
    Derived,
}

impl FieldTree for TreeFormatter<'_, '_> {
    #[inline]
    fn outline(&self, node: u32) -> Option<Outline> {
        let Node { ref kind, span, parent, depth, descendants, .. } = *self.tree.nodes().get(node as usize)?;
        let role = if matches!(kind, NodeKind::Fault(_)) { Role::Fault } else { Role::Field };
        Some(Outline { role, span, parent, depth, descendants })
    }

    #[inline]
    fn fill_line(&self, line: &mut NodeLine, node: u32) {
        TreeFormatter::fill_line(self, line, node as usize);
    }
}

impl<T: FieldTree> FieldTree for Arc<T> {
    fn outline(&self, node: u32) -> Option<Outline> {
        T::outline(self, node)
    }

    fn fill_line(&self, line: &mut NodeLine, node: u32) {
        T::fill_line(self, line, node);
    }

    fn mask(&self, node: u32) -> Option<MaskText> {
        T::mask(self, node)
    }
}

/// Decodes a frame into a tree. This isn't generic, so the decoder is compiled here, where development builds optimize it.
pub fn fill_tree<'p>(tree: &mut Tree<'p>, layout: &MessageLayout<'p>, frame: &[u8]) {
    dissect(layout, frame, tree);
}
