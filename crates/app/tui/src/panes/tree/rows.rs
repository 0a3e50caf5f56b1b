//! The rows that a tree has, as far as it is unfolded.
//!
//! They are kept as runs of consecutive nodes, so unfolding millions of nodes takes no longer than unfolding one.

use std::collections::HashMap;
use std::ops::Range;

use super::guides::Fold;
use crate::message::dissection::Dissection;

/// A visible node, or one of the bits that it is unfolded into.
#[derive(Debug, Clone, Copy, Default, PartialEq, Eq, PartialOrd, Ord)]
pub(super) struct Row {
    pub(super) node: u32,
    pub(super) bit: Option<u8>,
}

impl Row {
    fn of(node: u32) -> Self {
        Self { node, bit: None }
    }
}

/// Consecutive nodes, or consecutive bits of one node.
#[derive(Debug, Clone, Copy)]
struct Run {
    first: Row,
    len: u32,
    /// The number of rows before it.
    position: u32,
}

impl Run {
    fn new(first: Row, len: u32) -> Self {
        Self { first, len, position: 0 }
    }

    fn row(self, distance: u32) -> Row {
        match self.first.bit {
            Some(bit) => Row { bit: Some(bit + distance as u8), ..self.first },
            None => Row::of(self.first.node + distance),
        }
    }
}

/// The visible rows. A node is unfolded if its children are among them.
#[derive(Debug, Clone)]
pub(super) struct Rows {
    /// Nodes are numbered from top to bottom, so this is sorted.
    runs: Vec<Run>,
    /// What was visible below each node that has been folded, for when it is unfolded again.
    folded: HashMap<u32, Vec<Run>>,
    /// How many children were left out when each node was unfolded. Counting them for each frame could take long.
    hidden: HashMap<u32, u32>,
}

impl Rows {
    /// Only the root.
    pub(super) fn new() -> Self {
        Self { runs: vec![Run::new(Row::of(0), 1)], folded: HashMap::new(), hidden: HashMap::new() }
    }

    pub(super) fn len(&self) -> u32 {
        self.runs.last().map_or(0, |run| run.position + run.len)
    }

    pub(super) fn get(&self, position: u32) -> Option<Row> {
        let run = self.runs.get(self.run_at(position))?;
        Some(run.row(position - run.position))
    }

    /// The number of rows before that of a node, whether or not the node is visible.
    pub(super) fn position(&self, node: u32) -> u32 {
        let later = self.runs.partition_point(|run| run.first.node < node);
        let Some(run) = self.runs.split_at(later).0.last() else { return 0 };
        run.position + if run.first.bit.is_some() { run.len } else { run.len.min(node - run.first.node) }
    }

    /// The positions of the rows in a visible node.
    pub(super) fn below(&self, message: &dyn Dissection, node: u32) -> Range<u32> {
        self.position(node) + 1..self.position(node + message.descendants(node) + 1)
    }

    /// The state of a visible node.
    pub(super) fn fold_of(&self, message: &dyn Dissection, node: u32) -> Fold {
        match self.below(message, node).next().and_then(|first| self.get(first)) {
            Some(first) if first.node > node + 1 => Fold::Abridged,
            Some(_) => Fold::Unfolded,
            None if message.descendants(node) > 0 || !message.bits(node).is_empty() => Fold::Folded,
            None => Fold::Leaf,
        }
    }

    /// The number of children that an abridged node hides.
    pub(super) fn hidden_children(&self, node: u32) -> u32 {
        self.hidden.get(&node).copied().unwrap_or_default()
    }

    /// Whether a visible node is unfolded, with all nodes in it. Their bits don't count.
    pub(super) fn has_all_in(&self, message: &dyn Dissection, node: u32) -> bool {
        let below = self.below(message, node);
        let bits = self.runs.iter().filter(|run| run.first.bit.is_some() && below.contains(&run.position));
        !below.is_empty() && below.end - below.start - bits.map(|run| run.len).sum::<u32>() == message.descendants(node)
    }

    /// Shows all children of a visible node, or its bits.
    pub(super) fn unfold(&mut self, message: &dyn Dissection, node: u32) {
        if let Some(earlier) = self.folded.remove(&node) {
            self.replace(self.below(message, node), earlier);
        }
        if message.descendants(node) > 0 {
            self.show_children_from(message, node, node + 1);
        } else if let count @ 1.. = message.bits(node).len() {
            self.replace(self.below(message, node), vec![Run::new(Row { node, bit: Some(0) }, count as u32)]);
        }
    }

    /// Shows the children of a visible node from one of them on.
    pub(super) fn show_children_from(&mut self, message: &dyn Dissection, node: u32, first: u32) {
        let below = self.position(node) + 1;
        let shown = self.get(below).map_or(u32::MAX, |row| row.node);
        let mut hidden = 0;
        let mut runs = Vec::new();
        for child in message.children(node).take_while(|child| *child < shown) {
            if child < first {
                hidden += 1;
            } else {
                runs.push(Run::new(Row::of(child), 1));
            }
        }
        self.hidden.insert(node, hidden);
        self.replace(below..below, runs);
    }

    /// Shows all nodes in a visible node. Bits only unfold at their own field.
    pub(super) fn unfold_all(&mut self, message: &dyn Dissection, node: u32) {
        self.fold_all(message, node);
        match message.descendants(node) {
            0 => self.unfold(message, node),
            count => _ = self.replace(self.below(message, node), vec![Run::new(Row::of(node + 1), count)]),
        }
    }

    pub(super) fn fold(&mut self, message: &dyn Dissection, node: u32) {
        let hidden = self.replace(self.below(message, node), Vec::new());
        self.folded.insert(node, hidden);
    }

    /// Folds a visible node and all nodes in it.
    pub(super) fn fold_all(&mut self, message: &dyn Dissection, node: u32) {
        self.replace(self.below(message, node), Vec::new());
        self.folded.retain(|other, _| !(node..=node + message.descendants(node)).contains(other));
    }

    /// Unfolds those ancestors of a node that hide it.
    pub(super) fn reveal(&mut self, message: &dyn Dissection, node: u32) {
        for [parent, child] in message.lineage(node).array_windows() {
            if self.get(self.position(*child)) != Some(Row::of(*child)) {
                self.unfold(message, *parent);
            }
        }
    }

    /// Puts runs in the place of some rows, and returns those.
    fn replace(&mut self, positions: Range<u32>, runs: Vec<Run>) -> Vec<Run> {
        let first = self.split_at(positions.start);
        let end = self.split_at(positions.end);
        let replaced = self.runs.splice(first..end, runs).collect();
        let mut position = positions.start;
        for run in self.runs.iter_mut().skip(first) {
            run.position = position;
            position += run.len;
        }
        replaced
    }

    /// Lets a run start at a position, and returns its index.
    fn split_at(&mut self, position: u32) -> usize {
        let index = self.run_at(position);
        let Some(run) = self.runs.get_mut(index).filter(|run| run.position < position) else { return index };
        let kept = position - run.position;
        let rest = Run { first: run.row(kept), len: run.len - kept, position };
        run.len = kept;
        self.runs.insert(index + 1, rest);
        index + 1
    }

    fn run_at(&self, position: u32) -> usize {
        self.runs.partition_point(|run| run.position + run.len <= position)
    }
}
