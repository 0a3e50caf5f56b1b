//! How far a tree is unfolded when its message is opened.

use super::guides::Fold;
use super::rows::Rows;
use crate::message::dissection::Dissection;

/// Faults that a new tree is unfolded for.
const INITIAL_FAULTS: usize = 3;
/// Rows below the main node, for the next records or an error's message.
const ROWS_AFTER: u32 = 2;

/// The rows for a pane of this height. They have the [main node](Dissection::main_node) as near the top as it takes.
pub(super) fn rows(message: &dyn Dissection, height: u32) -> Rows {
    let mut rows = Rows::new();
    if message.descendants(0) < height {
        rows.unfold_all(message, 0);
        return rows;
    }
    for node in [0].into_iter().chain(message.unfolded()).filter(|node| message.descendants(*node) > 0) {
        rows.reveal(message, node);
        rows.unfold(message, node);
    }
    if let Some(main) = message.main_node() {
        // Unfolding thousands of elements only to find that they don't fit would take long.
        let is_crowded = |parent: &u32| *parent != main && message.children(*parent).nth(height as usize).is_some();
        let may_fit = !message.lineage(main).iter().any(is_crowded);
        if may_fit {
            rows.reveal(message, main);
        }
        if !may_fit || rows.len() > height && rows.position(main) + ROWS_AFTER >= height {
            rows = abridged(message, main, height);
        }
    }
    for fault in message.faults().into_iter().take(INITIAL_FAULTS) {
        rows.reveal(message, fault);
    }
    // The header says more than the frame, which precedes it.
    let parts: Vec<u32> = message.children(0).take(height as usize).collect();
    for part in parts.into_iter().rev() {
        let is_visible = rows.get(rows.position(part)).is_some_and(|row| row.node == part);
        let fits = rows.len() + message.descendants(part) <= height;
        if is_visible && fits && rows.fold_of(message, part) == Fold::Folded {
            rows.unfold_all(message, part);
        }
    }
    rows
}

/// Shows the way to a node, and of the fields before that way as many as leave the node on the screen.
fn abridged(message: &dyn Dissection, main: u32, height: u32) -> Rows {
    let mut rows = Rows::new();
    let mut steps: Vec<[u32; 2]> = message.lineage(main).array_windows().copied().collect();
    for [parent, child] in &steps {
        rows.show_children_from(message, *parent, *child);
    }
    // The node's own siblings come first, and then the levels from the top.
    if let Some(last) = steps.pop() {
        steps.insert(0, last);
    }
    let fits = |rows: &Rows, added: u32| rows.position(main) + added + ROWS_AFTER < height;
    // Until its id is shown, a topic has only a name that the message doesn't contain.
    for [parent, _] in &steps {
        if message.is_named_id(parent + 1) && fits(&rows, rows.hidden_children(*parent)) {
            rows.unfold(message, *parent);
        }
    }
    let mut hiding_one = Vec::new();
    for [parent, _] in steps {
        match rows.hidden_children(parent) {
            1 => hiding_one.push(parent),
            hidden if fits(&rows, hidden) => rows.unfold(message, parent),
            _ => {}
        }
    }
    // The values of lengths and names are in the rows above them too, so they come last, and all or none.
    if fits(&rows, hiding_one.len() as u32) {
        for parent in hiding_one {
            rows.unfold(message, parent);
        }
    }
    rows
}
