//! What the user has folded and unfolded, in a form that also applies to other messages of the same type.

use super::first_screen;
use super::rows::{Row, Rows};
use crate::message::dissection::Dissection;

/// Older choices are forgotten, because each one is repeated whenever a message is opened.
const MAX_CHOICES: usize = 200;

/// Identifies a row by names.
#[derive(Debug, Clone, Default, PartialEq, Eq)]
pub(crate) struct RowPath {
    /// The names from the root's child down to the row's node.
    pub(crate) names: Vec<String>,
    /// It is the run that starts with this node.
    pub(super) is_run: bool,
}

impl RowPath {
    pub(super) fn of(message: &dyn Dissection, row: Row) -> Self {
        Self { names: message.path(row.node), is_run: row.is_run() }
    }
}

/// What a key does to a row.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(super) enum Change {
    Fold,
    Unfold,
    FoldAll,
    UnfoldAll,
}

impl Change {
    pub(super) fn apply(self, rows: &mut Rows, message: &dyn Dissection, row: Row) {
        match self {
            Self::Fold => rows.fold(message, row),
            Self::Unfold => rows.unfold(message, row),
            Self::FoldAll => rows.fold_all(message, row),
            Self::UnfoldAll => rows.unfold_all(message, row),
        }
    }

    fn is_recursive(self) -> bool {
        matches!(self, Self::FoldAll | Self::UnfoldAll)
    }
}

/// The changes that still have an effect, from the oldest to the newest.
#[derive(Debug, Clone, Default)]
pub(crate) struct Choices(Vec<(RowPath, Change)>);

impl Choices {
    pub(super) fn add(&mut self, path: RowPath, change: Change) {
        let is_replaced = |earlier_path: &RowPath, earlier: Change| {
            let is_inside = !path.is_run && earlier_path.names.len() > path.names.len();
            if *earlier_path == path {
                change.is_recursive() || !earlier.is_recursive()
            } else {
                change.is_recursive() && is_inside && earlier_path.names.starts_with(&path.names)
            }
        };
        self.0.retain(|(earlier_path, earlier)| !is_replaced(earlier_path, *earlier));
        if self.0.len() == MAX_CHOICES {
            self.0.remove(0);
        }
        self.0.push((path, change));
    }

    /// Repeats the changes for those rows that a message has.
    pub(super) fn repeat(&self, rows: &mut Rows, message: &dyn Dissection) {
        for (path, change) in &self.0 {
            let Some(node) = message.find(&path.names) else { continue };
            let row = if path.is_run { run_from(rows, message, node, *change) } else { Some(Row::of(node)) };
            if let Some(row) = row {
                rows.reveal(message, row);
                change.apply(rows, message, row);
            }
        }
        first_screen::reveal_faults(rows, message);
    }
}

/// The run that starts with a node. If this message had room for its fields, the run is only added to be folded.
fn run_from(rows: &mut Rows, message: &dyn Dissection, node: u32, change: Change) -> Option<Row> {
    if rows.run_from(node).is_none() && matches!(change, Change::Fold | Change::FoldAll) {
        let runs = first_screen::runs(message, message.parent(node)?, u32::MAX);
        let run = runs.into_iter().find(|run| run.node == node)?;
        rows.reveal(message, Row::of(node));
        rows.add_run(message, run);
    }
    rows.run_from(node)
}
