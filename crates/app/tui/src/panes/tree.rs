//! The tree pane: the fields of a message or packet.

mod draw;
mod first_screen;
pub(crate) mod guides;
pub(crate) mod row;
mod rows;

use kafkascope_config::action::Motion;
use kafkascope_inspect::bits::Bits;

use self::guides::Fold;
use self::rows::{Row, Rows};
use crate::draw::scroll::Scroll;
use crate::draw::scrollbar::Scrollbar;
use crate::message::dissection::Dissection;

/// The unfolded part of a tree, and the selected node.
#[derive(Debug, Clone)]
pub(crate) struct TreePane {
    rows: Rows,
    /// Its top row is the first one below the pinned ones.
    scroll: Scroll,
    /// The ancestors of the top row that stay visible above it.
    pinned: Vec<u32>,
    /// Set until the user folds or unfolds something. So long, the rows are chosen again for another height.
    first_screen: Option<FirstScreen>,
    /// The selected node was just unfolded, so what is in it is scrolled into view as far as the cursor allows.
    has_opened: bool,
}

/// The height that a tree was opened for, and the node that was selected then.
#[derive(Debug, Clone, Copy)]
struct FirstScreen {
    height: u16,
    /// `None` once something else has chosen a node, even the same one.
    selected: Option<u32>,
}

impl TreePane {
    /// Opens a tree in a pane of this height, which is 0 while the pane is hidden.
    pub(crate) fn new(message: &dyn Dissection, height: u16) -> Self {
        let rows = first_screen::rows(message, height.into());
        // The cursor only leaves the root if the pane is too low for both.
        let is_below_pane = |main: &u32| height > 0 && rows.position(*main) >= height.into();
        let selected = message.main_node().filter(is_below_pane).unwrap_or(0);
        let scroll = Scroll { cursor: rows.position(selected).into(), top: 0 };
        let first_screen = Some(FirstScreen { height, selected: Some(selected) });
        Self { rows, scroll, pinned: Vec::new(), first_screen, has_opened: false }
    }

    fn len(&self) -> u64 {
        self.rows.len().into()
    }

    fn row(&self) -> Row {
        self.rows.get(self.scroll.cursor as u32).unwrap_or_default()
    }

    /// The selected node, and the position of the selected bit in it.
    pub(crate) fn cursor(&self) -> (u32, Option<u8>) {
        (self.row().node, self.row().bit)
    }

    /// The selected node, or the one whose bits are selected.
    pub(crate) fn selected(&self) -> u32 {
        self.row().node
    }

    /// The node from which searches start. That is the root until the user has moved the cursor.
    pub(crate) fn start_of_search(&self) -> u32 {
        let is_as_opened = self.first_screen.is_some_and(|first| first.selected == Some(self.selected()));
        if is_as_opened { 0 } else { self.selected() }
    }

    pub(crate) fn selected_bits(&self, message: &dyn Dissection) -> Option<Bits> {
        bits_of(message, self.row())
    }

    /// The state of the selected node.
    pub(crate) fn fold(&self, message: &dyn Dissection) -> Fold {
        self.rows.fold_of(message, self.selected())
    }

    /// Whether the selected node is unfolded with everything in it.
    pub(crate) fn is_all_unfolded(&self, message: &dyn Dissection) -> bool {
        self.rows.has_all_in(message, self.selected())
    }

    /// Selects a node and unfolds its ancestors.
    pub(crate) fn select(&mut self, message: &dyn Dissection, node: u32, height: u16) {
        if let Some(first) = &mut self.first_screen {
            first.selected = None;
        }
        self.rows.reveal(message, node);
        self.scroll.jump(self.rows.position(node).into(), self.len(), self.room(height));
    }

    pub(crate) fn apply(&mut self, message: &dyn Dissection, motion: Motion, height: u16) {
        let Row { node, bit } = self.row();
        let fold = if bit.is_some() { Fold::Leaf } else { self.fold(message) };
        match (motion, fold) {
            (Motion::Right, Fold::Leaf) => {}
            (Motion::Right, Fold::Unfolded) => self.apply(message, Motion::Down, height),
            (Motion::Right, Fold::Folded | Fold::Abridged) => self.toggle(message),
            (Motion::Left, Fold::Unfolded | Fold::Abridged) => self.refold(message, Rows::fold),
            (Motion::Left, _) if bit.is_some() => self.select(message, node, height),
            (Motion::Left, _) => self.select(message, message.parent(node).unwrap_or(node), height),
            _ => self.scroll.apply(motion, self.len(), self.room(height)),
        }
    }

    /// Scrolls without the cursor, which only moves to stay visible.
    pub(crate) fn scroll(&mut self, message: &dyn Dissection, down: bool, rows: u64, height: u16) {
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
            self.scroll.cursor = position;
        }
        exists
    }

    pub(crate) fn toggle(&mut self, message: &dyn Dissection) {
        if self.fold(message) == Fold::Unfolded {
            return self.refold(message, Rows::fold);
        }
        self.refold(message, Rows::unfold);
        self.has_opened = true;
    }

    /// Unfolds the selected node and everything in it, or folds it if that is already unfolded.
    pub(crate) fn toggle_all(&mut self, message: &dyn Dissection) {
        // A small message opens unfolded. The keys that unfold any other one must not fold that one away.
        let is_as_opened = self.first_screen.is_some();
        let folds = self.is_all_unfolded(message) && !is_as_opened;
        self.refold(message, if folds { Rows::fold_all } else { Rows::unfold_all });
    }

    /// Folds or unfolds the selected node.
    fn refold(&mut self, message: &dyn Dissection, change: fn(&mut Rows, &dyn Dissection, u32)) {
        let node = self.selected();
        change(&mut self.rows, message, node);
        // The cursor may have been on one of its bits.
        self.scroll.cursor = self.rows.position(node).into();
        self.first_screen = None;
    }

    /// Scrolls so that the cursor, and what was just unfolded, are visible in a pane of this height.
    pub(crate) fn lay_out(&mut self, message: &dyn Dissection, height: u16) {
        if height == 0 {
            return;
        }
        self.open_again_for(message, height);
        let cursor = self.scroll.cursor;
        let mut end = cursor + 1;
        if std::mem::take(&mut self.has_opened) {
            end = self.rows.below(message, self.selected()).end.into();
        }
        self.set_top(message, self.scroll.top.max(end.saturating_sub(height.into())).min(cursor), height);
        while self.scroll.top < cursor && self.scroll.top + self.room(height) < end {
            self.set_top(message, self.scroll.top + 1, height);
        }
        self.fill_pane(message, height);
    }

    /// Chooses the rows for another height. Once the cursor has moved, a lower pane doesn't take any away.
    fn open_again_for(&mut self, message: &dyn Dissection, height: u16) {
        let Some(first) = self.first_screen else { return };
        let selected = self.selected();
        let has_moved = Some(selected) != first.selected;
        if height == first.height || has_moved && height < first.height {
            return;
        }
        *self = Self::new(message, height);
        if has_moved {
            self.select(message, selected, height);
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

    /// The ancestors of a row that say where it is. The title names the root, and an element is named after its array.
    fn ancestors_to_pin(&self, message: &dyn Dissection, position: u64, height: u16) -> Vec<u32> {
        let Some(row) = self.rows.get(position as u32) else { return Vec::new() };
        let lineage = message.lineage(row.node);
        let is_telling = |[parent, child]: &&[u32; 2]| *parent != 0 && !message.is_element(*child);
        let mut ancestors: Vec<u32> = lineage.array_windows().filter(is_telling).map(|[parent, _]| *parent).collect();
        if row.bit.is_some() {
            ancestors.push(row.node);
        }
        // In a low pane, the elements stay longest. Of those, the first two have the topic and the partition.
        while ancestors.len() > usize::from(height) * 2 / 5 {
            let middle = ancestors.len().saturating_sub(2).min(2);
            ancestors.remove(ancestors.iter().position(|node| !message.is_element(*node)).unwrap_or(middle));
        }
        ancestors
    }
}

fn bits_of(message: &dyn Dissection, row: Row) -> Option<Bits> {
    let bit = row.bit?;
    message.bits(row.node).into_iter().nth(bit.into())
}
