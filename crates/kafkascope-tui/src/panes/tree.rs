//! The tree pane: the fields of a message or packet.

pub(crate) mod guides;
pub(crate) mod row;

use std::collections::HashSet;

use kafkascope_config::action::Motion;
use kafkascope_pages::message::bits::Bits;
use ratatui::buffer::Buffer;
use ratatui::layout::Rect;

use self::guides::{Branch, Fold, Guides};
use super::hex::Offsets;
use super::legend::Legend;
use crate::draw::scroll::Scroll;
use crate::draw::text::Pen;
use crate::draw::theme::Theme;
use crate::message::dissection::Dissection;

/// The unfolded part of a tree, and the selected node.
#[derive(Debug)]
pub(crate) struct TreePane {
    /// Nodes are numbered from top to bottom, so this is sorted.
    rows: Vec<Row>,
    unfolded: HashSet<u32>,
    scroll: Scroll,
    /// The selected node was just unfolded, so what is in it is scrolled into view as far as the cursor allows.
    has_opened: bool,
}

/// A visible node, or one of the bits that it is unfolded into.
#[derive(Debug, Clone, Copy, Default, PartialEq, Eq, PartialOrd, Ord)]
struct Row {
    node: u32,
    bit: Option<u8>,
}

impl Row {
    fn of(node: u32) -> Self {
        Self { node, bit: None }
    }

    fn bits(self, message: &dyn Dissection) -> Option<Bits> {
        self.bit.and_then(|bit| message.bits(self.node).into_iter().nth(bit.into()))
    }
}

/// Faults that a new tree is unfolded for.
const INITIAL_FAULTS: usize = 3;
/// In a narrower tree, the offsets would leave no room for names and values.
const MIN_WIDTH_FOR_OFFSETS: u16 = 36;

impl TreePane {
    pub(crate) fn new(message: &dyn Dissection) -> Self {
        let mut pane =
            Self { rows: vec![Row::of(0)], unfolded: HashSet::new(), scroll: Scroll::default(), has_opened: false };
        for node in [0].into_iter().chain(message.unfolded()).filter(|node| message.descendants(*node) > 0) {
            pane.unfold(message, node);
        }
        let faults = std::iter::successors(message.next_fault(0, true), |fault| message.next_fault(*fault, true));
        for fault in faults.take(INITIAL_FAULTS).chain(message.mistake().map(|mistake| mistake.node)) {
            pane.reveal(message, fault);
        }
        pane
    }

    fn row(&self) -> Row {
        self.rows.get(self.scroll.cursor as usize).copied().unwrap_or_default()
    }

    /// The number of the selected row.
    pub(crate) fn cursor(&self) -> u64 {
        self.scroll.cursor
    }

    /// The selected node, or the one whose bits are selected.
    pub(crate) fn selected(&self) -> u32 {
        self.row().node
    }

    pub(crate) fn selected_bits(&self, message: &dyn Dissection) -> Option<Bits> {
        self.row().bits(message)
    }

    /// Whether the selected node can't be unfolded.
    pub(crate) fn is_leaf(&self, message: &dyn Dissection) -> bool {
        !can_unfold(message, self.selected())
    }

    /// Selects a node and unfolds its ancestors.
    pub(crate) fn select(&mut self, message: &dyn Dissection, node: u32, height: u16) {
        self.reveal(message, node);
        let row = self.rows.binary_search(&Row::of(node)).unwrap_or_default();
        self.scroll.jump(row as u64, self.rows.len() as u64, height.into());
    }

    pub(crate) fn apply(&mut self, message: &dyn Dissection, motion: Motion, height: u16) {
        let Row { node, bit } = self.row();
        match motion {
            Motion::Right if bit.is_some() || !can_unfold(message, node) => {}
            Motion::Left if bit.is_some() => self.select(message, node, height),
            Motion::Right if self.unfolded.contains(&node) => self.apply(message, Motion::Down, height),
            Motion::Right => self.toggle(message),
            Motion::Left if self.unfolded.contains(&node) => self.fold(message, node),
            Motion::Left => {
                if let Some(parent) = message.parent(node) {
                    self.select(message, parent, height);
                }
            }
            _ => self.scroll.apply(motion, self.rows.len() as u64, height.into()),
        }
    }

    pub(crate) fn scroll(&mut self, down: bool, rows: u64, height: u16) {
        self.scroll.scroll(down, rows, self.rows.len() as u64, height.into());
    }

    /// Selects the node in a visible row. Returns false if the row is empty.
    pub(crate) fn click(&mut self, row: u16) -> bool {
        let row = self.scroll.top + u64::from(row);
        let exists = row < self.rows.len() as u64;
        if exists {
            self.scroll.cursor = row;
        }
        exists
    }

    pub(crate) fn toggle(&mut self, message: &dyn Dissection) {
        let node = self.selected();
        if self.unfolded.contains(&node) {
            self.fold(message, node);
        } else {
            self.unfold(message, node);
            self.has_opened = true;
        }
    }

    /// Unfolds the selected node and everything in it, or folds it if that is already unfolded. Bits only unfold
    /// at their own field.
    pub(crate) fn toggle_all(&mut self, message: &dyn Dissection) {
        let node = self.selected();
        let parents: Vec<u32> = (node..=node + message.descendants(node))
            .filter(|at| *at == node || message.descendants(*at) > 0)
            .collect();
        let is_unfolded = parents.iter().all(|node| self.unfolded.contains(node));
        self.fold(message, node);
        if is_unfolded {
            self.unfolded.retain(|at| !(node..=node + message.descendants(node)).contains(at));
        } else {
            self.unfolded.extend(parents.into_iter().filter(|parent| *parent != node));
            self.unfold(message, node);
        }
    }

    fn reveal(&mut self, message: &dyn Dissection, node: u32) {
        let ancestors: Vec<u32> = std::iter::successors(message.parent(node), |node| message.parent(*node)).collect();
        for node in ancestors.into_iter().rev() {
            self.unfold(message, node);
        }
    }

    fn unfold(&mut self, message: &dyn Dissection, node: u32) {
        if !can_unfold(message, node) || !self.unfolded.insert(node) {
            return;
        }
        let Ok(row) = self.rows.binary_search(&Row::of(node)) else { return };
        let mut rows = Vec::new();
        let mut next = node;
        while next <= node + message.descendants(node) {
            rows.extend((next != node).then_some(Row::of(next)));
            if self.unfolded.contains(&next) {
                rows.extend((0..message.bits(next).len() as u8).map(|bit| Row { node: next, bit: Some(bit) }));
                next += 1;
            } else {
                next += 1 + message.descendants(next);
            }
        }
        let below = row + 1;
        self.rows.splice(below..below, rows);
    }

    fn fold(&mut self, message: &dyn Dissection, node: u32) {
        if self.unfolded.remove(&node) {
            let end = node + message.descendants(node);
            let first = self.rows.partition_point(|row| *row <= Row::of(node));
            let last = self.rows.partition_point(|row| row.node <= end);
            self.rows.drain(first..last);
            // The cursor may have been on one of its bits.
            self.scroll.cursor = first.saturating_sub(1) as u64;
        }
    }

    /// Whether the root has been scrolled out of view.
    pub(crate) fn is_scrolled(&self) -> bool {
        self.scroll.top > 0
    }

    /// Scrolls so that the cursor, and what was just unfolded, are visible in an area.
    pub(crate) fn lay_out(&mut self, message: &dyn Dissection, area: Rect) {
        if std::mem::take(&mut self.has_opened) {
            let last = self.selected() + message.descendants(self.selected());
            let end = self.rows.partition_point(|row| row.node <= last) as u64;
            self.scroll.top = self.scroll.top.max(end.saturating_sub(area.height.into()));
        }
        self.scroll.reveal_cursor(self.rows.len() as u64, area.height.into());
    }

    /// Draws the visible rows.
    pub(crate) fn draw(
        &self,
        message: &dyn Dissection,
        area: Rect,
        buffer: &mut Buffer,
        offsets: Offsets,
        legend: &mut Legend,
        (theme, has_focus): (Theme, bool),
    ) {
        let rows: Vec<Row> =
            self.rows.iter().copied().skip(self.scroll.top as usize).take(area.height.into()).collect();
        let branches: Vec<Branch> = rows.iter().map(|row| self.branch(message, *row)).collect();
        let guides = Guides::new(&branches, area.width);
        // Bits have the place of their field.
        let has_place = |row: &Row| row.bit.is_none() && area.width >= MIN_WIDTH_FOR_OFFSETS;
        let nodes: Vec<Option<u32>> = rows.iter().map(|row| has_place(row).then_some(row.node)).collect();
        let places = row::places(message, &nodes, offsets, area.width);
        for (y, ((row, branch), place)) in (area.y..).zip(rows.iter().zip(&branches).zip(&places)) {
            let line = Rect { y, height: 1, ..area };
            let region = message.region(row.node);
            legend.add(region);
            let mut pen = Pen::new(buffer, line);
            row::draw_place(place, &mut pen, theme);
            pen.put(&theme.charset.lines(guides.before(branch)), theme.faint());
            match row.bits(message) {
                Some(bits) => row::draw_bits(&bits, theme.region(region), &mut pen, theme),
                None => row::draw_node(message, row.node, branch.fold, &mut pen, theme),
            }
            if *row == self.row() {
                theme.select_line(line, has_focus, buffer);
            }
        }
    }

    fn branch(&self, message: &dyn Dissection, row: Row) -> Branch {
        let last_below = |node: u32| node + message.descendants(node);
        let mut continues = Vec::new();
        let mut node = row.node;
        while let Some(parent) = message.parent(node) {
            continues.push(last_below(node) < last_below(parent));
            node = parent;
        }
        continues.reverse();
        let Some(bit) = row.bit else {
            return Branch {
                continues,
                fold: Fold::new(can_unfold(message, row.node), self.unfolded.contains(&row.node)),
            };
        };
        continues.push(usize::from(bit) + 1 < message.bits(row.node).len());
        Branch { continues, fold: Fold::Leaf }
    }
}

fn can_unfold(message: &dyn Dissection, node: u32) -> bool {
    message.descendants(node) > 0 || !message.bits(node).is_empty()
}
