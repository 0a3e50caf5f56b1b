//! The rows that a tree has, as far as it is unfolded.
//!
//! They are kept as stretches of consecutive nodes, so unfolding millions of nodes takes no longer than unfolding one.

use std::collections::HashMap;
use std::ops::{Range, RangeInclusive};

use kafkascope_protocol::dissect::Span;

use super::guides::Fold;
use crate::message::dissection::Dissection;

/// A line of the tree. Rows are ordered from top to bottom.
#[derive(Debug, Clone, Copy, Default, PartialEq, Eq, PartialOrd, Ord, Hash)]
pub(crate) struct Row {
    /// For a run, this is its first field.
    pub(crate) node: u32,
    pub(crate) kind: Kind,
}

/// What a row stands for.
#[derive(Debug, Clone, Copy, Default, PartialEq, Eq, PartialOrd, Ord, Hash)]
pub(crate) enum Kind {
    /// A run of fields, which are its children. `last` is the last node in them.
    Run { last: u32 },
    #[default]
    Node,
    /// One of the bits that a node unfolds into.
    Bit(u8),
}

impl Row {
    pub(crate) fn of(node: u32) -> Self {
        Self { node, kind: Kind::Node }
    }

    pub(crate) fn is_run(self) -> bool {
        matches!(self.kind, Kind::Run { .. })
    }

    /// Its nodes, with all that are in them.
    pub(crate) fn nodes(self, message: &dyn Dissection) -> RangeInclusive<u32> {
        match self.kind {
            Kind::Run { last } => self.node..=last,
            Kind::Node | Kind::Bit(_) => self.node..=self.node + message.descendants(self.node),
        }
    }

    /// Its bytes.
    pub(crate) fn span(self, message: &dyn Dissection) -> Option<Span> {
        let first = message.span(self.node)?;
        let Kind::Run { last } = self.kind else { return Some(first) };
        Some(Span { len: message.span(last)?.end().saturating_sub(first.start), ..first })
    }

    /// The nodes of its children.
    pub(crate) fn children(self, message: &dyn Dissection) -> impl Iterator<Item = u32> {
        message.siblings(self.inner_nodes(message))
    }

    /// The nodes that only have a row if this one is unfolded.
    fn inner_nodes(self, message: &dyn Dissection) -> Range<u32> {
        let end = self.nodes(message).end() + 1;
        if self.is_run() { self.node..end } else { self.node + 1..end }
    }

    /// No row of a node is above this one.
    fn start_of(node: u32) -> Self {
        Self { node, kind: Kind::Run { last: 0 } }
    }
}

/// Consecutive nodes, consecutive bits of one node, or the row of a run.
#[derive(Debug, Clone, Copy)]
struct Stretch {
    first: Row,
    len: u32,
    /// The number of rows before it.
    position: u32,
}

impl Stretch {
    fn new(first: Row, len: u32) -> Self {
        Self { first, len, position: 0 }
    }

    fn row(self, distance: u32) -> Row {
        match self.first.kind {
            Kind::Run { .. } => self.first,
            Kind::Node => Row::of(self.first.node + distance),
            Kind::Bit(bit) => Row { kind: Kind::Bit(bit + distance as u8), ..self.first },
        }
    }

    /// How many of its rows are above a row that follows its first one.
    fn rows_above(self, row: Row) -> u32 {
        let distance = match (self.first.kind, row.kind) {
            (Kind::Node, Kind::Bit(_)) => row.node - self.first.node + 1,
            (Kind::Node, _) => row.node - self.first.node,
            (Kind::Bit(first), Kind::Bit(bit)) if row.node == self.first.node => (bit - first).into(),
            _ => self.len,
        };
        distance.min(self.len)
    }
}

/// The visible rows. A row is unfolded if its children are among them.
#[derive(Debug, Clone)]
pub(super) struct Rows {
    /// Sorted from top to bottom.
    stretches: Vec<Stretch>,
    /// What was visible below each row that has been folded, for when it is unfolded again.
    folded: HashMap<Row, Vec<Stretch>>,
    /// The rows of all runs, visible or not.
    runs: Vec<Row>,
    /// The arrays that have no row. Their length and their elements stand in its place.
    inlined: Vec<u32>,
}

impl Rows {
    /// Only the root.
    pub(super) fn new() -> Self {
        let stretches = vec![Stretch::new(Row::of(0), 1)];
        Self { stretches, folded: HashMap::new(), runs: Vec::new(), inlined: Vec::new() }
    }

    pub(super) fn len(&self) -> u32 {
        self.stretches.last().map_or(0, |stretch| stretch.position + stretch.len)
    }

    pub(super) fn get(&self, position: u32) -> Option<Row> {
        let stretch = self.stretches.get(self.stretch_at(position))?;
        Some(stretch.row(position - stretch.position))
    }

    /// The number of rows above a row, whether or not that is visible.
    pub(super) fn position(&self, row: Row) -> u32 {
        let later = self.stretches.partition_point(|stretch| stretch.first < row);
        let Some(stretch) = self.stretches.split_at(later).0.last() else { return 0 };
        stretch.position + stretch.rows_above(row)
    }

    pub(super) fn is_visible(&self, row: Row) -> bool {
        self.get(self.position(row)) == Some(row)
    }

    /// The positions of the rows in a visible row.
    pub(super) fn below(&self, message: &dyn Dissection, row: Row) -> Range<u32> {
        let first = self.position(row) + 1;
        match row.kind {
            Kind::Bit(_) => first..first,
            Kind::Run { .. } | Kind::Node => first..self.position(Row::start_of(row.nodes(message).end() + 1)),
        }
    }

    /// The rows from the root down to a row.
    pub(super) fn lineage(&self, message: &dyn Dissection, row: Row) -> Vec<Row> {
        let ancestors = message.lineage(row.node).into_iter().filter(|node| !self.is_inlined(*node));
        let run = self.runs.iter().copied().find(|run| run.nodes(message).contains(&row.node));
        let mut lineage: Vec<Row> = ancestors.map(Row::of).chain(run).filter(|ancestor| *ancestor < row).collect();
        lineage.sort_unstable();
        lineage.push(row);
        lineage
    }

    /// The run that starts with a node.
    pub(super) fn run_from(&self, node: u32) -> Option<Row> {
        self.runs.iter().copied().find(|run| run.node == node)
    }

    pub(super) fn is_inlined(&self, node: u32) -> bool {
        self.inlined.contains(&node)
    }

    /// The state of a visible row.
    pub(super) fn fold_of(&self, message: &dyn Dissection, row: Row) -> Fold {
        let can_unfold = match row.kind {
            Kind::Run { .. } => true,
            Kind::Node => message.descendants(row.node) > 0 || !message.bits(row.node).is_empty(),
            Kind::Bit(_) => false,
        };
        Fold::new(can_unfold, !self.below(message, row).is_empty())
    }

    /// Whether a visible row is unfolded, with all nodes in it. Their bits don't count.
    pub(super) fn has_all_in(&self, message: &dyn Dissection, row: Row) -> bool {
        let below = self.below(message, row);
        let is_other_row = |stretch: &&Stretch| stretch.first.kind != Kind::Node && below.contains(&stretch.position);
        let other_rows: u32 = self.stretches.iter().filter(is_other_row).map(|stretch| stretch.len).sum();
        !below.is_empty() && below.len() - other_rows as usize == row.inner_nodes(message).len()
    }

    /// Shows the children of a visible row, or its bits.
    pub(super) fn unfold(&mut self, message: &dyn Dissection, row: Row) {
        if self.fold_of(message, row) != Fold::Folded {
            return;
        }
        let inside = match self.folded.remove(&row) {
            Some(earlier) => earlier,
            None if row.inner_nodes(message).is_empty() => {
                vec![Stretch::new(Row { kind: Kind::Bit(0), ..row }, message.bits(row.node).len() as u32)]
            }
            None => row.children(message).map(|child| Stretch::new(Row::of(child), 1)).collect(),
        };
        self.replace(self.below(message, row), inside);
    }

    /// Gives each node in a visible row a row of its own. Bits only unfold at their own field.
    pub(super) fn unfold_all(&mut self, message: &dyn Dissection, row: Row) {
        self.fold_all(message, row);
        let nodes = row.inner_nodes(message);
        if nodes.is_empty() {
            return self.unfold(message, row);
        }
        self.replace(self.below(message, row), vec![Stretch::new(Row::of(nodes.start), nodes.len() as u32)]);
    }

    pub(super) fn fold(&mut self, message: &dyn Dissection, row: Row) {
        let inside = self.replace(self.below(message, row), Vec::new());
        if !inside.is_empty() {
            self.folded.insert(row, inside);
        }
    }

    /// Folds a visible row and all rows in it.
    pub(super) fn fold_all(&mut self, message: &dyn Dissection, row: Row) {
        self.replace(self.below(message, row), Vec::new());
        let last = *row.nodes(message).end();
        let is_inside = |other: Row| other > row && other.node <= last;
        self.folded.retain(|other, _| *other != row && !is_inside(*other));
        self.runs.retain(|run| !is_inside(*run));
        self.inlined.retain(|array| !is_inside(Row::of(*array)));
    }

    /// Puts the folded row of a run in the place of its fields, which are visible.
    pub(super) fn add_run(&mut self, message: &dyn Dissection, run: Row) {
        let position = self.position(run);
        self.replace(position..position, vec![Stretch::new(run, 1)]);
        self.runs.push(run);
        self.fold(message, run);
    }

    /// Removes the row of an unfolded array, but not its children.
    pub(super) fn inline(&mut self, array: u32) {
        let position = self.position(Row::of(array));
        self.replace(position..position + 1, Vec::new());
        self.inlined.push(array);
    }

    /// Makes a row visible. An inlined array gets its row back.
    pub(super) fn reveal(&mut self, message: &dyn Dissection, row: Row) {
        for [parent, _] in self.lineage(message, row).array_windows() {
            self.unfold(message, *parent);
        }
        if row.kind == Kind::Node && self.is_inlined(row.node) {
            self.inlined.retain(|array| *array != row.node);
            let position = self.position(row);
            self.replace(position..position, vec![Stretch::new(row, 1)]);
        }
    }

    /// Puts stretches in the place of some rows, and returns those.
    fn replace(&mut self, positions: Range<u32>, stretches: Vec<Stretch>) -> Vec<Stretch> {
        let first = self.split_at(positions.start);
        let end = self.split_at(positions.end);
        let replaced = self.stretches.splice(first..end, stretches).collect();
        let mut position = positions.start;
        for stretch in self.stretches.iter_mut().skip(first) {
            stretch.position = position;
            position += stretch.len;
        }
        replaced
    }

    /// Lets a stretch start at a position, and returns its index.
    fn split_at(&mut self, position: u32) -> usize {
        let index = self.stretch_at(position);
        let Some(stretch) = self.stretches.get_mut(index) else { return index };
        let kept = position - stretch.position;
        if kept == 0 {
            return index;
        }
        let rest = Stretch { first: stretch.row(kept), len: stretch.len - kept, position };
        stretch.len = kept;
        self.stretches.insert(index + 1, rest);
        index + 1
    }

    fn stretch_at(&self, position: u32) -> usize {
        self.stretches.partition_point(|stretch| stretch.position + stretch.len <= position)
    }
}
