//! Chooses the nodes that a page shows: if they are too many, the same number of elements of each array.

use kafkascope_protocol::dissect::{FieldShape, Member, Node, NodeKind, Part, Scope, Span};
use kafkascope_protocol::values::framing::Marker;
use kafkascope_render::tree_formatter::TreeFormatter;

use super::{is_error, is_fault};
use kafkascope_inspect::privacy::Privacy;

/// Faults, and error codes, that are shown wherever they are.
const MAX_PINNED: usize = 4;

/// A row of the tree.
#[derive(Debug, Clone, Copy)]
pub(super) enum Entry {
    Node(usize),
    /// Neighbors that are left out, with their descendants.
    Omitted {
        first: usize,
        count: u64,
        span: Span,
    },
}

/// Returns about `limit` rows at most, in wire order.
pub(super) fn entries(
    formatter: &TreeFormatter<'_, '_>,
    privacy: &Privacy,
    cited: Option<usize>,
    limit: usize,
) -> Vec<Entry> {
    let nodes = formatter.tree.nodes();
    let ranks = ranks(nodes, &pinned(formatter, cited), limit);
    let mut counts = vec![0; limit + 1];
    for rank in &ranks {
        if let Some(count) = counts.get_mut(*rank) {
            *count += 1;
        }
    }
    let totals = counts.iter().scan(0, |total, count| {
        *total += count;
        Some(*total)
    });
    let shown_ranks = totals.take_while(|total| *total <= limit).count().max(1);
    let (mut entries, mut index) = (Vec::new(), 0);
    while let (Some(node), Some(rank)) = (nodes.get(index), ranks.get(index)) {
        // The first elements alone can be too many in a schema that is deeply nested.
        let is_shown = *rank < shown_ranks && entries.len() < 4 * limit && index < privacy.end;
        if is_shown {
            entries.push(Entry::Node(index));
        } else {
            omit(&mut entries, nodes, index, node);
        }
        index += 1 + if is_shown && !privacy.hides_descendants(index) { 0 } else { node.descendants as usize };
    }
    entries
}

/// Marks the nodes that must be shown, and their ancestors.
fn pinned(formatter: &TreeFormatter<'_, '_>, cited: Option<usize>) -> Vec<bool> {
    let nodes = formatter.tree.nodes();
    let faults = nodes.iter().enumerate().filter(|(_, node)| is_fault(node)).take(MAX_PINNED);
    let errors = nodes.iter().enumerate().filter(|(_, node)| is_error(formatter, node)).take(MAX_PINNED);
    let mut pinned = vec![false; nodes.len()];
    for index in faults.chain(errors).map(|(index, _)| index).chain(cited) {
        for index in formatter.tree.ancestors(index).map(|node| node.parent as usize).chain([index]) {
            if let Some(is_pinned) = pinned.get_mut(index) {
                *is_pinned = true;
            }
        }
    }
    pinned
}

/// For each node, the highest position that it or an ancestor has among repeated siblings, up to `limit`.
fn ranks(nodes: &[Node<'_>], pinned: &[bool], limit: usize) -> Vec<usize> {
    let mut ranks = Vec::with_capacity(nodes.len());
    // The rank of each ancestor, and its repeated children so far.
    let mut open: Vec<(usize, usize)> = Vec::new();
    for (node, is_pinned) in nodes.iter().zip(pinned) {
        open.truncate(node.depth.into());
        let mut rank = 0;
        if let Some((parent_rank, repeated)) = open.last_mut() {
            let is_repeated = is_repeated(node.kind);
            rank = if is_repeated && !is_pinned { (*repeated).clamp(*parent_rank, limit) } else { *parent_rank };
            *repeated += usize::from(is_repeated);
        }
        open.push((rank, 0));
        ranks.push(rank);
    }
    ranks
}

/// Whether a parent can have any number of such nodes.
fn is_repeated(kind: NodeKind<'_>) -> bool {
    matches!(kind.member(), Some(Member::Element(..)))
        || matches!(kind, NodeKind::Container(row) if row.field.shape == FieldShape::Group)
        || matches!(
            kind,
            NodeKind::Scope(Scope::Batch(..))
                | NodeKind::Fault(_)
                | NodeKind::Part(
                    Part::Tag(_)
                        | Part::TagSize(_)
                        | Part::UnknownTag(..)
                        | Part::FieldKey { .. }
                        | Part::FieldSize(_)
                        | Part::Marker(Marker::Branch | Marker::BlockCount | Marker::BlockSize, _)
                )
        )
}

fn omit(entries: &mut Vec<Entry>, nodes: &[Node<'_>], index: usize, node: &Node<'_>) {
    match entries.last_mut() {
        Some(Entry::Omitted { first, count, span })
            if nodes.get(*first).is_some_and(|first| first.parent == node.parent) =>
        {
            *count += 1;
            if node.span.buffer == span.buffer {
                span.len = span.len.max(node.span.end().saturating_sub(span.start));
            }
        }
        _ => entries.push(Entry::Omitted { first: index, count: 1, span: node.span }),
    }
}
