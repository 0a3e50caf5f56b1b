//! The tree pane: the fields of a message or packet.

mod choices;
mod draw;
mod first_screen;
pub(crate) mod guides;
pub(crate) mod row;
mod rows;
pub(crate) mod summary;

use std::ops::Range;

use kafkascope_config::action::Motion;
use kafkascope_inspect::bits::Bits;

use self::choices::Change;
pub(crate) use self::choices::{Choices, RowPath};
use self::guides::Fold;
pub(crate) use self::rows::Row;
use self::rows::{Kind, Rows};
use crate::draw::scroll::Scroll;
use crate::draw::scrollbar::Scrollbar;
use crate::message::dissection::Dissection;

/// Rows that are scrolled into view below the main node, for the next records or an error's message.
const ROWS_AFTER_MAIN: u64 = 2;

/// The unfolded part of a tree, and the selected row.
#[derive(Debug, Clone)]
pub(crate) struct TreePane {
    rows: Rows,
    /// Its top row is the first one below the pinned ones.
    scroll: Scroll,
    /// The ancestors of the top row that stay visible above it.
    pinned: Vec<Row>,
    /// Set until the user folds or unfolds something. So long, the rows are chosen again for another height.
    first_screen: Option<FirstScreen>,
    /// The selected row was just unfolded, so what is in it is scrolled into view as far as the cursor allows.
    has_unfolded: bool,
    /// What the user has folded and unfolded here, and in earlier messages of this type.
    choices: Choices,
}

/// A tree as it was opened.
#[derive(Debug, Clone, Copy)]
struct FirstScreen {
    height: u16,
    /// Until the user moves the cursor from the root, the pane scrolls to the main node instead of to the cursor.
    has_moved: bool,
}

impl TreePane {
    /// Opens a tree in a pane of this height, which is 0 while the pane is hidden.
    pub(crate) fn new(message: &dyn Dissection, height: u16, choices: Choices) -> Self {
        let mut rows = first_screen::rows(message, height.into());
        choices.repeat(&mut rows, message);
        let first_screen = Some(FirstScreen { height, has_moved: false });
        Self { rows, scroll: Scroll::default(), pinned: Vec::new(), first_screen, has_unfolded: false, choices }
    }

    fn is_untouched(&self) -> bool {
        self.first_screen.is_some_and(|first| !first.has_moved)
    }

    fn note_move(&mut self) {
        if let Some(first) = &mut self.first_screen {
            first.has_moved = true;
        }
    }

    fn len(&self) -> u64 {
        self.rows.len().into()
    }

    /// The selected row.
    pub(crate) fn cursor(&self) -> Row {
        self.rows.get(self.scroll.cursor as u32).unwrap_or_default()
    }

    /// The selected node. That is also the one whose bits are selected, or the first field of a selected run.
    pub(crate) fn selected(&self) -> u32 {
        self.cursor().node
    }

    pub(crate) fn selected_path(&self, message: &dyn Dissection) -> RowPath {
        RowPath::of(message, self.cursor())
    }

    pub(crate) fn choices(&self) -> &Choices {
        &self.choices
    }

    /// The node after or before which searches start.
    pub(crate) fn start_of_search(&self, forward: bool) -> u32 {
        let row = self.cursor();
        // The fields of a run are below its row.
        if forward && row.is_run() { row.node - 1 } else { row.node }
    }

    pub(crate) fn selected_bits(&self, message: &dyn Dissection) -> Option<Bits> {
        bits_of(message, self.cursor())
    }

    /// The state of the selected row, or of the field whose bits are selected.
    pub(crate) fn fold(&self, message: &dyn Dissection) -> Fold {
        self.rows.fold_of(message, self.foldable())
    }

    /// Whether the selected row is unfolded with everything in it.
    pub(crate) fn is_all_unfolded(&self, message: &dyn Dissection) -> bool {
        self.rows.has_all_in(message, self.foldable())
    }

    /// The row that the keys fold and unfold.
    fn foldable(&self) -> Row {
        let row = self.cursor();
        if row.is_run() { row } else { Row::of(row.node) }
    }

    /// Selects a node and unfolds its ancestors.
    pub(crate) fn select(&mut self, message: &dyn Dissection, node: u32, height: u16) {
        self.select_row(message, Row::of(node), height);
    }

    /// Selects the row with a path, or its closest ancestor that this message has.
    pub(crate) fn select_path(&mut self, message: &dyn Dissection, path: &RowPath, height: u16) {
        self.select_row(message, self.row_at(message.closest(&path.names), path.is_run), height);
    }

    /// The row of a node or, if that is preferred and exists, the run that starts with it.
    fn row_at(&self, node: u32, prefers_run: bool) -> Row {
        match self.rows.run_from(node) {
            Some(run) if prefers_run => run,
            _ => Row::of(node),
        }
    }

    fn select_row(&mut self, message: &dyn Dissection, row: Row, height: u16) {
        self.note_move();
        self.rows.reveal(message, row);
        self.scroll.jump(self.rows.position(row).into(), self.len(), self.room(height));
    }

    pub(crate) fn apply(&mut self, message: &dyn Dissection, motion: Motion, height: u16) {
        self.note_move();
        let row = self.cursor();
        match (motion, self.rows.fold_of(message, row)) {
            (Motion::Right, Fold::Leaf) => {}
            (Motion::Right, Fold::Unfolded) => self.apply(message, Motion::Down, height),
            (Motion::Right, Fold::Folded) | (Motion::Left, Fold::Unfolded) => self.toggle(message),
            (Motion::Left, _) => {
                let parent = self.rows.lineage(message, row).into_iter().nth_back(1);
                self.select_row(message, parent.unwrap_or(row), height);
            }
            _ => self.scroll.apply(motion, self.len(), self.room(height)),
        }
    }

    /// Scrolls without the cursor, which only moves to stay visible.
    pub(crate) fn scroll(&mut self, message: &dyn Dissection, down: bool, rows: u64, height: u16) {
        self.note_move();
        let top = if down { self.scroll.top + rows } else { self.scroll.top.saturating_sub(rows) };
        self.set_top(message, top.min(self.len() - 1), height);
        self.fill_pane(message, height);
        let last = (self.scroll.top + self.room(height)).min(self.len()) - 1;
        self.scroll.cursor = self.scroll.cursor.clamp(self.scroll.top, last);
    }

    pub(crate) fn scrollbar(&self, height: u16) -> Scrollbar {
        self.scroll.bar(self.len(), self.room(height))
    }

    /// Selects the node in a line of the pane. Returns false if the line is empty.
    pub(crate) fn click(&mut self, line: u16) -> bool {
        let position = match self.pinned.get(usize::from(line)) {
            Some(ancestor) => self.rows.position(*ancestor).into(),
            None => self.scroll.top + u64::from(line) - self.pinned.len() as u64,
        };
        let exists = position < self.len();
        if exists {
            self.note_move();
            self.scroll.cursor = position;
        }
        exists
    }

    pub(crate) fn toggle(&mut self, message: &dyn Dissection) {
        if self.fold(message) == Fold::Unfolded {
            return self.change(message, Change::Fold);
        }
        self.change(message, Change::Unfold);
        self.has_unfolded = true;
    }

    /// Unfolds the selected row and everything in it, or folds it if that is already unfolded.
    pub(crate) fn toggle_all(&mut self, message: &dyn Dissection) {
        // A message may open unfolded. The keys that unfold any other one must not fold that one away.
        let is_as_opened = self.first_screen.is_some();
        let folds = self.is_all_unfolded(message) && !is_as_opened;
        self.change(message, if folds { Change::FoldAll } else { Change::UnfoldAll });
    }

    /// Folds or unfolds the selected row.
    fn change(&mut self, message: &dyn Dissection, change: Change) {
        if self.fold(message) == Fold::Leaf {
            return;
        }
        let row = self.foldable();
        change.apply(&mut self.rows, message, row);
        self.choices.add(RowPath::of(message, row), change);
        // The cursor may have been on one of its bits.
        self.scroll.cursor = self.rows.position(row).into();
        self.first_screen = None;
    }

    /// Scrolls so that the cursor, and what was just unfolded, are visible in a pane of this height.
    pub(crate) fn lay_out(&mut self, message: &dyn Dissection, height: u16) {
        if height == 0 {
            return;
        }
        self.open_again_for(message, height);
        let cursor = self.scroll.cursor;
        if self.is_untouched() {
            self.scroll_to_main_node(message, height);
        } else if std::mem::take(&mut self.has_unfolded) {
            self.scroll_to(message, cursor..self.rows.below(message, self.cursor()).end.into(), height);
        } else {
            self.scroll_to(message, cursor..cursor + 1, height);
        }
    }

    fn scroll_to_main_node(&mut self, message: &dyn Dissection, height: u16) {
        let main = message.main_node().map(Row::of).filter(|main| self.rows.is_visible(*main));
        let position = main.map_or(0, |main| self.rows.position(main).into());
        self.set_top(message, 0, height);
        if position >= height.into() {
            self.scroll_to(message, position..self.len().min(position + 1 + ROWS_AFTER_MAIN), height);
        }
    }

    /// Scrolls as little as it takes to show the first of some rows, and as many of the others as fit.
    fn scroll_to(&mut self, message: &dyn Dissection, Range { start, end }: Range<u64>, height: u16) {
        self.set_top(message, self.scroll.top.max(end.saturating_sub(height.into())).min(start), height);
        while self.scroll.top < start && self.scroll.top + self.room(height) < end {
            self.set_top(message, self.scroll.top + 1, height);
        }
        self.fill_pane(message, height);
    }

    /// Chooses the rows for another height. Once the cursor has moved, a lower pane doesn't take any away.
    fn open_again_for(&mut self, message: &dyn Dissection, height: u16) {
        let Some(first) = self.first_screen else { return };
        if height == first.height || first.has_moved && height < first.height {
            return;
        }
        let selected = self.cursor();
        *self = Self::new(message, height, std::mem::take(&mut self.choices));
        if first.has_moved {
            self.select_row(message, self.row_at(selected.node, selected.is_run()), height);
        }
    }

    /// Scrolls back while there is room after the last row.
    fn fill_pane(&mut self, message: &dyn Dissection, height: u16) {
        let shows_last_row =
            |top: &u64| self.len() - top + self.ancestors_to_pin(message, *top, height).len() as u64 <= height.into();
        if let Some(top) = (self.len().saturating_sub(height.into())..self.scroll.top).find(shows_last_row) {
            self.set_top(message, top, height);
        }
    }

    fn set_top(&mut self, message: &dyn Dissection, top: u64, height: u16) {
        self.scroll.top = top;
        self.pinned = self.ancestors_to_pin(message, top, height);
    }

    /// The lines of a pane below the pinned ones.
    fn room(&self, height: u16) -> u64 {
        u64::from(height).saturating_sub(self.pinned.len() as u64).max(1)
    }

    /// The ancestors of a row that say where it is.
    fn ancestors_to_pin(&self, message: &dyn Dissection, position: u64, height: u16) -> Vec<Row> {
        let Some(row) = self.rows.get(position as u32) else { return Vec::new() };
        let mut ancestors = self.rows.lineage(message, row);
        ancestors.pop();
        // The title names the root and the body, and an element is named after its array.
        let is_named_elsewhere =
            |node| node == 0 || message.is_array(node) || message.name(node) == message.type_name();
        ancestors.retain(|ancestor| !ancestor.is_run() && !is_named_elsewhere(ancestor.node));
        // In a low pane, the elements stay longest. Of those, the first two have the topic and the partition.
        while ancestors.len() > usize::from(height) * 2 / 5 {
            let middle = ancestors.len().saturating_sub(2).min(2);
            ancestors.remove(ancestors.iter().position(|row| !message.is_element(row.node)).unwrap_or(middle));
        }
        // The cursor is on the root, and must stay visible.
        if position > 0 && height > 1 && self.is_untouched() {
            ancestors.insert(0, Row::of(0));
        }
        ancestors
    }
}

fn bits_of(message: &dyn Dissection, row: Row) -> Option<Bits> {
    let Kind::Bit(bit) = row.kind else { return None };
    message.bits(row.node).into_iter().nth(bit.into())
}
