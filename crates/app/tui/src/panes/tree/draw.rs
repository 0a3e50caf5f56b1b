//! Draws the visible rows of a tree, below their pinned ancestors.

use ratatui::buffer::Buffer;
use ratatui::layout::Rect;

use super::guides::{Branch, Fold, Guides, Step};
use super::rows::Row;
use super::{TreePane, bits_of, row};
use crate::draw::text::{Pen, mark_matches};
use crate::message::dissection::Dissection;
use crate::panes::legend::Legend;
use crate::panes::scene::Scene;

/// In a narrower tree, the offsets would leave no room for names and values.
const MIN_WIDTH_FOR_OFFSETS: u16 = 36;
/// In a narrower tree, a deep row may only have the number of the fields that it hides, so the legend explains that.
const MIN_WIDTH_FOR_WORDS: u16 = 72;

impl TreePane {
    pub(crate) fn draw(
        &self,
        scene: &Scene<'_>,
        area: Rect,
        buffer: &mut Buffer,
        legend: &mut Legend,
        has_focus: bool,
    ) {
        let Scene { message, theme, .. } = *scene;
        let positions = (self.scroll.top as u32..).take(self.room(area.height) as usize);
        let pinned = self.pinned.iter().map(|node| Row { node: *node, bit: None });
        let rows: Vec<Row> = pinned.chain(positions.map_while(|position| self.rows.get(position))).collect();
        // Bits have the place of their field.
        let place_of = |row: &Row| (row.bit.is_none() && area.width >= MIN_WIDTH_FOR_OFFSETS).then_some(row.node);
        let nodes: Vec<Option<u32>> = rows.iter().map(place_of).collect();
        let places = row::places(message, &nodes, scene.options.offsets, area.width);
        let guides = Guides::new(area.width);

        let is_abridged = |row: &Row| row.bit.is_none() && self.rows.fold_of(message, row.node) == Fold::Abridged;
        if area.width < MIN_WIDTH_FOR_WORDS && rows.iter().any(is_abridged) {
            legend.add_mark("+N: hidden fields", theme.explanation());
        }

        for (position, ((row, place), line)) in rows.iter().zip(&places).zip(area.rows()).enumerate() {
            legend.add(message.region(row.node));
            let branch = self.branch(message, *row);
            let mut pen = Pen::new(buffer, line);
            row::draw_place(place, &mut pen, theme);
            pen.put(&guides.before(&branch), theme.faint());
            let text = pen.area_ahead();
            self.draw_text(scene, *row, branch.fold, &mut pen);
            if position < self.pinned.len() {
                theme.relate_line(line, buffer);
                continue;
            }
            if *row == self.row() {
                theme.select_line(line, has_focus, buffer);
            }
            if row.bit.is_none() {
                draw_marks(scene, row.node, branch.fold, text, buffer);
            }
        }
    }

    fn branch(&self, message: &dyn Dissection, row: Row) -> Branch {
        let last_below = |node: &u32| node + message.descendants(*node);
        let step = |[parent, child]: &[u32; 2]| Step {
            is_into_list: message.is_list(*parent),
            continues: last_below(child) < last_below(parent),
        };
        let mut steps: Vec<Step> = message.lineage(row.node).array_windows().map(step).collect();
        let Some(bit) = row.bit else { return Branch { steps, fold: self.rows.fold_of(message, row.node) } };
        steps.push(Step { is_into_list: false, continues: usize::from(bit) + 1 < message.bits(row.node).len() });
        Branch { steps, fold: Fold::Leaf }
    }

    fn draw_text(&self, scene: &Scene<'_>, row: Row, fold: Fold, pen: &mut Pen<'_>) {
        let Scene { message, theme, .. } = *scene;
        if let Some(bits) = bits_of(message, row) {
            return row::draw_bits(&bits, theme.region(message.region(row.node)), pen, theme);
        }
        if row.node == scene.selected
            && let Some(found) = scene.found
            && row::draw_excerpt(message, row.node, found, pen, theme)
        {
            return;
        }
        let hidden = if fold == Fold::Abridged { self.rows.hidden_children(row.node) } else { 0 };
        row::draw_node(message, row.node, fold, hidden, pen, theme);
    }
}

/// Marks the matches in the text of a row, and puts `*` before it if it has changed bytes that no other row shows.
fn draw_marks(scene: &Scene<'_>, node: u32, fold: Fold, text: Rect, buffer: &mut Buffer) {
    let Scene { message, theme, .. } = *scene;
    let descendants = message.descendants(node);
    if let Some(matches) = scene.matches
        && matches.has_any_in(node..=node + descendants)
        && let Some(regex) = matches.pattern.regex()
    {
        mark_matches(regex, text, theme.matched(), buffer);
    }
    let is_innermost = fold != Fold::Unfolded || descendants == 0;
    if is_innermost && !message.is_fault(node) && message.span(node).is_some_and(|span| message.is_changed(span)) {
        Pen::new(buffer, Rect { x: text.x.saturating_sub(1), width: 1, ..text }).put("*", theme.changed());
    }
}
