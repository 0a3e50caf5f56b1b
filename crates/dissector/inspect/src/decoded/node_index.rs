//! Lists of nodes by their kind, so that no question about a large message has to walk its tree.

use kafkascope_protocol::dissect::{NodeKind, Scope, Tree};

/// The numbers of some nodes of a tree. Each list is in order.
#[derive(Debug)]
pub(super) struct NodeIndex {
    /// The non-empty leaves of each buffer. They cover it without gaps.
    pub(super) leaves: Vec<Vec<u32>>,
    /// Error codes that report a failure.
    pub(super) errors: Vec<u32>,
    pub(super) faults: Vec<u32>,
    /// The nodes that span a decompressed buffer.
    pub(super) inflated: Vec<u32>,
    pub(super) has_secrets: bool,
}

impl NodeIndex {
    pub(super) fn new(tree: &Tree<'_>, frame: &[u8]) -> Self {
        let mut index = Self {
            leaves: vec![Vec::new(); tree.buffers().len() + 1],
            errors: Vec::new(),
            faults: Vec::new(),
            inflated: Vec::new(),
            has_secrets: false,
        };
        for (number, node) in (0..).zip(tree.nodes()) {
            match node.kind {
                NodeKind::Fault(_) => index.faults.push(number),
                NodeKind::Scope(Scope::Inflated(_)) => index.inflated.push(number),
                _ => {}
            }
            if node.is_leaf()
                && node.span.len > 0
                && let Some(leaves) = index.leaves.get_mut(node.span.buffer as usize)
            {
                leaves.push(number);
            }
            if tree.is_failure(frame, node) {
                index.errors.push(number);
            }
            index.has_secrets |= node.is_withheld;
        }
        index
    }
}
