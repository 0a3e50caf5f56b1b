//! Two messages side by side: a request and its response, or any two with their differences.

use std::collections::HashSet;
use std::sync::Arc;

use kafkascope_config::action::Motion;
use kafkascope_inspect::alignment::{MAX_PAIRS, Pair, align};
use kafkascope_inspect::decoded::DecodedMessage;
use kafkascope_query::zone::Zone;
use ratatui::buffer::Buffer;
use ratatui::layout::Rect;
use ratatui::style::Style;
use ratatui::widgets::{Clear, Widget};

use super::tree::guides::{Fold, Guides};
use super::tree::row::{self, draw_node, draw_place, places, width_of_places};
use crate::draw::scroll::Scroll;
use crate::draw::text::{Pen, draw_title};
use crate::draw::theme::Theme;
use crate::message::dissection::Dissection;
use crate::message::offsets::Offsets;

/// Two messages whose fields are folded alike.
#[derive(Debug)]
pub(crate) struct Comparison<'p> {
    left: Arc<DecodedMessage<'p>>,
    right: Arc<DecodedMessage<'p>>,
    pub(crate) is_exchange: bool,
    pairs: Vec<Pair>,
    /// Visible pairs by row, in order.
    rows: Vec<u32>,
    unfolded: HashSet<u32>,
    scroll: Scroll,
    /// The height of the rows, once they were drawn.
    height: u16,
}

/// Messages are unfolded level by level up to this number of rows.
const INITIAL_ROWS: usize = 40;
/// Columns between the messages.
const GUTTER: u16 = 4;
/// A narrower message needs all of its room for names and values, so its title has the offset of the selected row.
const MIN_WIDTH_FOR_OFFSETS: u16 = 50;
/// Columns of a title that its line and its spaces take.
const TITLE_MARGINS: usize = 3;
/// The pair of the headers follows that of the roots.
const HEADERS: u32 = 1;

impl<'p> Comparison<'p> {
    pub(crate) fn new(left: DecodedMessage<'p>, right: DecodedMessage<'p>, is_exchange: bool) -> Self {
        let pairs = align(&left, &right, is_exchange);
        let mut comparison = Self {
            left: Arc::new(left),
            right: Arc::new(right),
            is_exchange,
            pairs,
            rows: Vec::new(),
            unfolded: HashSet::from([0]),
            scroll: Scroll::default(),
            height: 0,
        };
        comparison.update_rows();
        if is_exchange {
            // The header of a request and that of its response have little in common.
            comparison.unfold_levels(INITIAL_ROWS, |number, pair| number != HEADERS && pair.right.is_some());
        } else {
            comparison.unfold_levels(INITIAL_ROWS, |_, pair| pair.differs);
        }
        comparison
    }

    /// Unfolds the wanted pairs level by level, as long as there are at most `max_rows` rows.
    fn unfold_levels(&mut self, max_rows: usize, is_wanted: impl Fn(u32, &Pair) -> bool) {
        loop {
            let can_unfold = |number: &u32| {
                let is_folded = self.has_children(*number) && !self.unfolded.contains(number);
                is_folded && self.pair(*number).is_some_and(|pair| is_wanted(*number, pair))
            };
            let level: Vec<u32> = self.rows.iter().copied().filter(can_unfold).collect();
            if level.is_empty() {
                return;
            }
            let rows_before = self.rows.len();
            self.unfolded.extend(&level);
            self.update_rows();
            // The fields of the bodies are shown, however many they are.
            if self.rows.len() > max_rows.max(rows_before) && rows_before > 2 {
                for number in &level {
                    self.unfolded.remove(number);
                }
                return self.update_rows();
            }
        }
    }

    /// Puts the result of an exchange on the first screen. What only the request has is unfolded as far as the rest
    /// stays visible, and the first error of the response is selected.
    fn show_result(&mut self) {
        self.unfold_levels(self.height.into(), |number, _| number != HEADERS);
        let Some(error) = self.right.next_problem(0, true) else { return };
        if let Some(pair) = self.pairs.iter().position(|pair| pair.right == Some(error)) {
            self.select(pair as u32);
        }
    }

    pub(crate) fn messages(&self) -> [&Arc<DecodedMessage<'p>>; 2] {
        [&self.left, &self.right]
    }

    fn pair(&self, pair: u32) -> Option<&Pair> {
        self.pairs.get(pair as usize)
    }

    fn has_children(&self, pair: u32) -> bool {
        self.pair(pair).is_some_and(|pair| pair.descendants > 0)
    }

    /// Whether a pair is highlighted.
    fn differs(&self, pair: u32) -> bool {
        !self.is_exchange && self.pair(pair).is_some_and(|pair| pair.differs)
    }

    /// Number of different fields. `None` for a request and its response.
    pub(crate) fn differences(&self) -> Option<u64> {
        let is_field = |pair: &&Pair| pair.differs && pair.descendants == 0;
        (!self.is_exchange).then(|| self.pairs.iter().filter(is_field).count() as u64)
    }

    /// The selected field if there is nothing below it; on the right if it's in both messages.
    pub(crate) fn leaf(&self) -> Option<(&Arc<DecodedMessage<'p>>, u32)> {
        let pair = self.pair(self.selected()).filter(|pair| pair.descendants == 0)?;
        let right = pair.right.map(|node| (&self.right, node));
        right.or(pair.left.map(|node| (&self.left, node)))
    }

    fn update_rows(&mut self) {
        self.rows.clear();
        let mut next = 0;
        while let Some(pair) = self.pairs.get(next as usize) {
            self.rows.push(next);
            next += if self.unfolded.contains(&next) { 1 } else { 1 + pair.descendants };
        }
    }

    fn selected(&self) -> u32 {
        self.rows.get(self.scroll.cursor as usize).copied().unwrap_or_default()
    }

    fn select(&mut self, pair: u32) {
        // The ancestors are the closest pairs above with less depth.
        let mut depth = self.pair(pair).map_or(0, |pair| pair.depth);
        for at in (0..pair).rev() {
            let above = self.pair(at).map_or(0, |pair| pair.depth);
            if above < depth {
                depth = above;
                self.unfolded.insert(at);
            }
        }
        self.update_rows();
        let row = self.rows.binary_search(&pair).unwrap_or_default();
        self.scroll.jump(row as u64, self.rows.len() as u64, self.height.into());
    }

    pub(crate) fn apply(&mut self, motion: Motion) {
        let pair = self.selected();
        match motion {
            Motion::Right if self.unfolded.contains(&pair) => self.apply(Motion::Down),
            Motion::Right => self.toggle(),
            Motion::Left if self.unfolded.contains(&pair) && self.has_children(pair) => self.toggle(),
            Motion::Left => {
                let depth = self.pair(pair).map_or(0, |pair| pair.depth);
                let parent = (0..pair).rfind(|at| self.pair(*at).is_some_and(|pair| pair.depth < depth));
                self.select(parent.unwrap_or_default());
            }
            _ => self.scroll.apply(motion, self.rows.len() as u64, self.height.into()),
        }
    }

    pub(crate) fn scroll(&mut self, down: bool, rows: u64) {
        self.scroll.scroll(down, rows, self.rows.len() as u64, self.height.into());
    }

    /// Folds or unfolds the selected field in both messages.
    pub(crate) fn toggle(&mut self) {
        let pair = self.selected();
        if self.has_children(pair) && !self.unfolded.remove(&pair) {
            self.unfolded.insert(pair);
        }
        self.update_rows();
    }

    /// Folds or unfolds everything in the selected field.
    pub(crate) fn toggle_all(&mut self) {
        let pair = self.selected();
        let end = pair + self.pair(pair).map_or(0, |pair| pair.descendants);
        let parents: Vec<u32> = (pair..=end).filter(|pair| self.has_children(*pair)).collect();
        if parents.iter().all(|parent| self.unfolded.contains(parent)) {
            self.unfolded.retain(|unfolded| !(pair..=end).contains(unfolded));
        } else {
            self.unfolded.extend(parents);
        }
        self.update_rows();
    }

    /// Selects the next or previous different field. Returns false if there is none.
    pub(crate) fn next_difference(&mut self, forward: bool) -> bool {
        let selected = self.selected();
        let is_difference =
            |pair: &u32| self.differs(*pair) && self.pair(*pair).is_some_and(|pair| pair.descendants == 0);
        let count = self.pairs.len() as u32;
        let found =
            if forward { (selected + 1..count).find(is_difference) } else { (0..selected).rfind(is_difference) };
        if let Some(pair) = found {
            self.select(pair);
        }
        found.is_some()
    }

    /// The title of one of the messages, each of which has `width` columns.
    fn title(&self, half: &Half<'_>, width: u16, zone: &Zone) -> Vec<String> {
        let mut ends = Vec::from_iter(half.offsets.mark(half.message));
        if self.pairs.len() >= MAX_PAIRS {
            ends.push("only the beginning".to_owned());
        }
        if width < MIN_WIDTH_FOR_OFFSETS {
            let selected = self.pair(self.selected()).and_then(half.node_of);
            let place = selected.and_then(|node| row::place(half.message, node));
            ends.extend(places(half.message, &[place], half.offsets, MIN_WIDTH_FOR_OFFSETS));
        }
        half.message.marked_title(ends, usize::from(width).saturating_sub(TITLE_MARGINS), zone)
    }

    /// Scrolls so that the cursor is visible in an area, whose first line has the titles.
    pub(crate) fn lay_out(&mut self, area: Rect) {
        let is_first = std::mem::replace(&mut self.height, area.height.saturating_sub(1)) == 0;
        if is_first && self.is_exchange && self.height > 0 {
            self.show_result();
        }
        self.scroll.reveal_cursor(self.rows.len() as u64, self.height.into());
    }

    pub(crate) fn draw(&self, area: Rect, buffer: &mut Buffer, theme: Theme, offsets: Offsets, zone: &Zone) {
        Clear.render(area, buffer);
        if area.height == 0 || area.width <= GUTTER {
            return;
        }
        let title = Rect { height: 1, ..area };
        let area = Rect { y: area.y + 1, height: area.height - 1, ..area };
        let width = (area.width - GUTTER) / 2;
        let columns = |area: Rect| {
            let right = area.x + width + GUTTER;
            (Rect { width, ..area }, Rect { x: right, width: area.right() - right, ..area })
        };
        let rows: Vec<u32> =
            self.rows.iter().copied().skip(self.scroll.top as usize).take(area.height.into()).collect();
        let left = Half { message: &self.left, node_of: |pair| pair.left, offsets };
        let right = Half { message: &self.right, node_of: |pair| pair.right, offsets };
        let (left_area, right_area) = columns(area);
        self.draw_half(&left, &rows, left_area, buffer, theme);
        self.draw_half(&right, &rows, right_area, buffer, theme);
        let (left_title, right_title) = columns(title);
        draw_title(&self.title(&left, width, zone), Rect { width: width + GUTTER, ..left_title }, buffer, theme, true);
        draw_title(&self.title(&right, width, zone), right_title, buffer, theme, false);
        for (y, number) in (area.y..).zip(&rows) {
            let Some(pair) = self.pair(*number) else { continue };
            let line = Rect { y, height: 1, ..area };
            let (left, right) = columns(line);
            let gutter = Rect { x: left.right(), width: GUTTER, ..line };
            let differs = self.differs(*number);
            Pen::new(buffer, gutter).put(" │  ", theme.faint());
            if *number == self.selected() {
                theme.select_line(line, true, buffer);
            } else if differs && pair.descendants == 0 {
                buffer.set_style(left, theme.different());
                buffer.set_style(right, theme.different());
            }
            if differs {
                let sign = match (pair.left, pair.right) {
                    (Some(_), Some(_)) => " <> ",
                    (Some(_), None) => " <  ",
                    _ => "  > ",
                };
                // Above a difference, the sign only leads to it.
                let style = if pair.descendants == 0 { theme.different() } else { Style::new() };
                Pen::new(buffer, gutter).put(sign, style);
            }
        }
        self.scroll.bar(self.rows.len() as u64, area.height.into()).draw(area, buffer, theme);
    }

    /// Draws the rows of one message. A row that only the other message has stays empty.
    fn draw_half(&self, half: &Half<'_>, rows: &[u32], area: Rect, buffer: &mut Buffer, theme: Theme) {
        let Half { message, node_of, offsets } = *half;
        let node_in = |number: &u32| self.pair(*number).and_then(node_of);
        let depth = |number: &u32| self.pair(*number).map_or(0, |pair| usize::from(pair.depth));
        let has_places = area.width >= MIN_WIDTH_FOR_OFFSETS;
        let place_of = |number: &u32| if has_places { row::place(message, node_in(number)?) } else { None };
        let places = places(message, &rows.iter().map(place_of).collect::<Vec<_>>(), offsets, area.width);
        let guides = Guides::new(area.width, width_of_places(&places), rows.iter().map(depth).max().unwrap_or(0));
        for (line, (number, place)) in area.rows().zip(rows.iter().zip(&places)) {
            let Some(node) = node_in(number) else { continue };
            let fold = Fold::new(self.has_children(*number), self.unfolded.contains(number));
            let mut pen = Pen::new(buffer, line);
            draw_place(place, &mut pen, theme);
            pen.put(&guides.before(depth(number), fold), theme.faint());
            draw_node(message, node, row::line(message, node), fold, &mut pen, theme);
        }
    }
}

/// One of the two messages, as it is drawn.
struct Half<'a> {
    message: &'a dyn Dissection,
    /// The node of a pair that is in this message.
    node_of: fn(&Pair) -> Option<u32>,
    offsets: Offsets,
}
