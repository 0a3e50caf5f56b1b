//! How far a tree is unfolded when its message is opened.

use std::cmp::Reverse;

use super::rows::{Kind, Row, Rows};
use crate::message::dissection::Dissection;

/// Faults that a new tree is unfolded for.
const INITIAL_FAULTS: usize = 3;
/// These levels are the body and its arrays.
const LEVELS_TO_ELEMENTS: usize = 2;
/// Rows after an error code or a fault that may explain it.
const ROWS_AFTER_PROBLEM: u32 = 6;
/// A shorter run would save next to nothing.
const MIN_RUN: usize = 3;
/// The way to a first record takes about this many rows.
const USUAL_PATH: u32 = 14;

/// The rows for a pane of this height, with the way to the [main node](Dissection::main_node) unfolded.
pub(super) fn rows(message: &dyn Dissection, height: u32) -> Rows {
    let mut rows = Rows::new();
    if message.descendants(0) < height {
        rows.unfold_all(message, Row::of(0));
        return rows;
    }
    rows.unfold(message, Row::of(0));
    for (depth, level) in message.levels().iter().enumerate() {
        let mut deeper = rows.clone();
        for node in level.iter().filter(|node| message.descendants(**node) > 0) {
            deeper.reveal(message, Row::of(*node));
            deeper.unfold(message, Row::of(*node));
        }
        // The summaries of elements say more than those of their fields that would be on the screen.
        let last = level.iter().rfind(|node| message.descendants(**node) > 0);
        if depth >= LEVELS_TO_ELEMENTS && last.is_some_and(|last| deeper.below(message, Row::of(*last)).end > height) {
            break;
        }
        rows = deeper;
    }
    if let Some(main) = message.main_node() {
        rows.reveal(message, Row::of(main));
        if excess(&rows, message, main, height) > 0 {
            rows = shortened_path(message, main, height);
        }
    }
    reveal_faults(&mut rows, message);
    // The header says more than the frame, which precedes it.
    let parts: Vec<Row> = message.children(0).take(height as usize).map(Row::of).collect();
    for part in parts.into_iter().rev() {
        let fits = rows.len() + message.descendants(part.node) <= height;
        if fits && rows.is_visible(part) && rows.below(message, part).is_empty() {
            rows.unfold_all(message, part);
        }
    }
    rows
}

/// Unfolds the way to the mistake of a malformed message, and to its first faults.
pub(super) fn reveal_faults(rows: &mut Rows, message: &dyn Dissection) {
    let mistake = message.mistake().map(|mistake| mistake.node);
    for node in message.faults().into_iter().take(INITIAL_FAULTS).chain(mistake) {
        rows.reveal(message, Row::of(node));
    }
}

/// How many rows too many there are above the main node, for it and its next siblings to be on the first screen.
fn excess(rows: &Rows, message: &dyn Dissection, main: u32, height: u32) -> u32 {
    // A high pane spends some of its height on the next records, rather than all of it on the header of their batch.
    let records = (height.saturating_sub(USUAL_PATH) / 3).max(1);
    let rows_after = if message.is_record(main) { records } else { ROWS_AFTER_PROBLEM };
    let end_of_siblings = rows.below(message, Row::of(message.parent(main).unwrap_or(0))).end;
    end_of_siblings.min(rows.position(Row::of(main)) + 1 + rows_after).saturating_sub(height)
}

/// Unfolds only the way to the main node, and folds the longest runs above that until it fits. If even all of them
/// aren't enough, the arrays on the way give up their rows first.
fn shortened_path(message: &dyn Dissection, main: u32, height: u32) -> Rows {
    let mut rows = Rows::new();
    rows.reveal(message, Row::of(main));
    let path = message.lineage(main);
    let mut runs: Vec<Row> = path.array_windows().flat_map(|[parent, child]| runs(message, *parent, *child)).collect();
    let saved_rows = |run: &Row| run.children(message).count() as u32 - 1;
    if runs.iter().map(saved_rows).sum::<u32>() < excess(&rows, message, main, height) {
        for array in path.into_iter().filter(|node| *node != main && message.is_array(*node)) {
            rows.inline(array);
        }
    }
    runs.sort_by_key(|run| Reverse(saved_rows(run)));
    for run in runs {
        if excess(&rows, message, main, height) > 0 {
            rows.add_run(message, run);
        }
    }
    rows
}

/// The runs of plain fields among those children of a node that precede `end`.
pub(super) fn runs(message: &dyn Dissection, parent: u32, end: u32) -> Vec<Row> {
    let last_node = |field: u32| field + message.descendants(field);
    // A fault is often about the field before it.
    let is_plain = |field: u32| message.is_plain(field) && !message.is_fault(last_node(field) + 1);
    let children: Vec<u32> = message.children(parent).take_while(|child| *child < end).collect();
    let long_runs = children.split(|child| !is_plain(*child)).filter(|fields| fields.len() >= MIN_RUN);
    let row =
        |fields: &[u32]| Some(Row { node: *fields.first()?, kind: Kind::Run { last: last_node(*fields.last()?) } });
    long_runs.filter_map(row).collect()
}
