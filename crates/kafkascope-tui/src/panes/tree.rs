//! The tree pane: the fields of a message or packet.

use std::collections::HashSet;

use kafkascope_config::action::Motion;
use kafkascope_protocol::dissect::Span;
use kafkascope_report::message::bits::Bits;
use kafkascope_report::message::contents::Piece;
use ratatui::buffer::Buffer;
use ratatui::layout::Rect;
use ratatui::style::Style;
use unicode_width::UnicodeWidthStr;

use super::hex::Offsets;
use crate::draw::layout::WIDE_TREE;
use crate::draw::scroll::Scroll;
use crate::draw::text::{Pen, short_size};
use crate::draw::theme::Theme;
use crate::message::dissection::{Dissection, Look};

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
/// In a narrower tree, the values need all the room.
const MIN_WIDTH_FOR_SIZES: u16 = 56;
/// Columns that a mask leaves for the name and the value of its bits.
const AFTER_MASK: usize = 24;

impl TreePane {
    pub(crate) fn new(message: &dyn Dissection) -> Self {
        let mut pane =
            Self { rows: vec![Row::of(0)], unfolded: HashSet::new(), scroll: Scroll::default(), has_opened: false };
        for node in [0].into_iter().chain(message.unfolded()).filter(|node| message.descendants(*node) > 0) {
            pane.unfold(message, node);
        }
        let faults = std::iter::successors(message.next_fault(0, true), |fault| message.next_fault(*fault, true));
        for fault in faults.take(INITIAL_FAULTS) {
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

    /// Draws the visible rows.
    pub(crate) fn draw(
        &mut self,
        message: &dyn Dissection,
        area: Rect,
        buffer: &mut Buffer,
        offsets: Offsets,
        (theme, has_focus): (Theme, bool),
    ) {
        if std::mem::take(&mut self.has_opened) {
            let last = self.selected() + message.descendants(self.selected());
            let end = self.rows.partition_point(|row| row.node <= last) as u64;
            self.scroll.top = self.scroll.top.max(end.saturating_sub(area.height.into()));
        }
        self.scroll.reveal_cursor(self.rows.len() as u64, area.height.into());
        let rows: Vec<Row> =
            self.rows.iter().copied().skip(self.scroll.top as usize).take(area.height.into()).collect();
        let depth = |row: &Row| message.outline(row.node).map_or(0, |node| node.depth) + u16::from(row.bit.is_some());
        let indentation = Indentation::new(rows.iter().map(depth), area.width / 6);
        let places = places(message, &rows, offsets, area.width);
        for (y, (row, place)) in (area.y..).zip(rows.iter().zip(places)) {
            let line = Rect { y, height: 1, ..area };
            let mut pen = Pen::new(buffer, line);
            pen.reserve(if place.is_empty() { 0 } else { place.len() as u16 + 1 });
            pen.skip(indentation.of(depth(row)));
            if let Some(Bits { mask, name, value, .. }) = row.bits(message) {
                draw_bits(&mask, (&name, theme.region(message.region(row.node))), &value, &mut pen, theme);
            } else {
                let sign = match (can_unfold(message, row.node), self.unfolded.contains(&row.node)) {
                    (false, _) => "  ",
                    (true, false) => "> ",
                    (true, true) => "v ",
                };
                draw_node(message, row.node, sign, &mut pen, theme);
            }
            pen.put_right(&place, theme.faint());
            if *row == self.row() {
                theme.select_line(line, has_focus, buffer);
            }
        }
    }
}

/// Indents rows by their depth among the visible ones, so that deep nodes keep room for their text.
#[derive(Debug, Clone, Copy)]
pub(super) struct Indentation {
    /// The depth at the left edge. Each level below it takes a column.
    first: u16,
    /// The depth below which levels take a second column.
    wide: u16,
}

impl Indentation {
    pub(super) fn new(depths: impl Iterator<Item = u16> + Clone, max_columns: u16) -> Self {
        let last = depths.clone().max().unwrap_or_default();
        let first = depths.min().unwrap_or_default().max(last.saturating_sub(max_columns));
        let spare = max_columns - (last - first);
        Self { first, wide: last.saturating_sub(spare).max(first) }
    }

    pub(super) fn of(self, depth: u16) -> u16 {
        depth.saturating_sub(self.first) + depth.saturating_sub(self.wide)
    }
}

/// Where the bytes of nodes are, as far as a tree of this width has room to say: `[0x0004, 2B]`, `2B`, or nothing.
/// Bits have those of their field.
fn places(message: &dyn Dissection, rows: &[Row], offsets: Offsets, width: u16) -> Vec<String> {
    let size = |row: &Row| short_size(message.span(row.node).map_or(0, |span| span.len));
    let sizes = rows.iter().map(|row| size(row).len()).max().unwrap_or_default();
    let place = |row: &Row| match message.place(row.node) {
        _ if row.bit.is_some() || message.mask(row.node).is_some() => String::new(),
        Some(Span { buffer, start, .. }) if width >= WIDE_TREE => {
            format!("[{}, {:>sizes$}]", offsets.text(message, buffer, start), size(row))
        }
        Some(_) if width >= MIN_WIDTH_FOR_SIZES => size(row),
        _ => String::new(),
    };
    rows.iter().map(place).collect()
}

/// Draws a node after a sign that says whether it's unfolded: its name, then what it contains, or type and value.
pub(crate) fn draw_node(message: &dyn Dissection, node: u32, sign: &str, pen: &mut Pen<'_>, theme: Theme) {
    let (line, look) = (message.line(node), message.look(node, sign == "v "));
    let is_fault = look == Look::Fault;
    let (name, value) = match look {
        Look::Fault => (theme.warning(), theme.warning()),
        Look::Failure => (theme.error(), theme.error()),
        _ => (theme.region(message.region(node)), Style::new()),
    };
    if let Some(mask) = message.mask(node) {
        return draw_bits(&mask, (&line.name, name), &line.value, pen, theme);
    }
    pen.put(sign, theme.faint());
    pen.put(&message.name(node), name);
    if let Look::Contents(contents) = look {
        pen.put(" ", theme.faint());
        for piece in contents {
            match piece {
                Piece::Name(text) => pen.put(&text, theme.faint()),
                Piece::Value(text) => pen.put(&text, Style::new()),
                Piece::Error(text) => pen.put(&text, theme.error()),
            }
        }
        return;
    }
    // The value matters more than the type.
    let has_room = line.value.is_empty() || line.ty.width() + line.value.width() + 4 <= usize::from(pen.room());
    if !line.ty.is_empty() && (has_room || is_fault) {
        pen.put(&format!(" {}", line.ty), theme.faint());
    }
    if !line.value.is_empty() {
        pen.put(if is_fault { " " } else { " = " }, theme.faint());
        pen.put(&line.value, value);
    }
    if is_fault || look == Look::Annotated {
        pen.skip(2);
        pen.put(&line.note, theme.faint());
    }
}

/// Draws `.... .... ...1 .... = transactional: true`. In a narrow tree, `…` replaces dots at the ends of the mask.
fn draw_bits(whole: &str, (name, style): (&str, Style), value: &str, pen: &mut Pen<'_>, theme: Theme) {
    let (room, mut mask) = (usize::from(pen.room()), whole);
    // This doesn't depend on the name, so that the masks of a field stay aligned.
    while mask.len() + AFTER_MASK > room
        && let Some(rest) = mask.strip_prefix(".... .... ")
    {
        mask = rest;
    }
    let mut mask = if mask.len() < whole.len() { format!("… {mask}") } else { mask.to_owned() };
    if format!("{mask} = {name}: {value}").width() > room && mask.ends_with(" ....") {
        mask = format!("{} …", mask.trim_end_matches(" ...."));
    }
    pen.put(&format!("{mask} = "), theme.faint());
    pen.put(name, style);
    pen.put(": ", theme.faint());
    pen.put(value, Style::new());
}

fn can_unfold(message: &dyn Dissection, node: u32) -> bool {
    message.descendants(node) > 0 || !message.bits(node).is_empty()
}
