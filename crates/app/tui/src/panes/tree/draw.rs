//! Draws the visible rows of a tree, below their pinned ancestors.

use ratatui::buffer::Buffer;
use ratatui::layout::Rect;

use super::guides::{Fold, Guides};
use super::row::Place;
use super::rows::{Kind, Row};
use super::{TreePane, bits_of, row, summary};
use crate::draw::text::{Pen, mark_matches};
use crate::message::dissection::Dissection;
use crate::panes::legend::Legend;
use crate::panes::scene::Scene;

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
        let rows: Vec<Row> = positions.map_while(|position| self.rows.get(position)).collect();
        let places: Vec<Option<Place>> = rows.iter().map(|row| place_of(message, *row)).collect();
        let places = row::places(message, &places, scene.options.offsets, area.width);
        let depth = |row: &Row| self.rows.lineage(message, *row).len() - 1;
        let deepest = rows.iter().map(depth).max().unwrap_or_default();
        let guides = Guides::new(area.width, row::width_of_places(&places), deepest);

        let mut lines = area.rows();
        // A pinned row stands for what is scrolled out of view, so it has the summary of a folded one, and no place.
        for (row, line) in self.pinned.iter().zip(&mut lines) {
            legend.add(message.region(row.node));
            let mut pen = Pen::new(buffer, line);
            pen.put(&guides.before(depth(row), Fold::Unfolded), theme.faint());
            self.draw_text(scene, *row, Fold::Folded, &mut pen);
            if *row == self.cursor() {
                theme.select_line(line, has_focus, buffer);
            } else {
                theme.relate_line(line, buffer);
            }
        }
        for ((row, place), line) in rows.iter().zip(&places).zip(lines) {
            legend.add(message.region(row.node));
            let fold = self.rows.fold_of(message, *row);
            let mut pen = Pen::new(buffer, line);
            row::draw_place(place, &mut pen, theme);
            pen.put(&guides.before(depth(row), fold), theme.faint());
            let text = pen.area_ahead();
            self.draw_text(scene, *row, fold, &mut pen);
            if *row == self.cursor() {
                theme.select_line(line, has_focus, buffer);
            }
            if !matches!(row.kind, Kind::Bit(_)) {
                draw_marks(scene, *row, fold, text, buffer);
            }
        }
    }

    fn draw_text(&self, scene: &Scene<'_>, row: Row, fold: Fold, pen: &mut Pen<'_>) {
        let Scene { message, theme, .. } = *scene;
        if row.is_run() {
            return summary::draw_run(message, row, fold, pen, theme);
        }
        if let Some(bits) = bits_of(message, row) {
            return row::draw_bits(&bits, theme.region(message.region(row.node)), pen, theme);
        }
        if row == scene.selected
            && let Some(found) = scene.found
            && row::draw_excerpt(message, row.node, found, pen, theme)
        {
            return;
        }
        let line = match message.parent(row.node) {
            Some(array) if self.rows.is_inlined(array) => row::line_in_inlined(message, row.node, array, pen.room()),
            _ => row::line(message, row.node),
        };
        row::draw_node(message, row.node, line, fold, pen, theme);
    }
}

/// The bytes to name beside a row. Bits have those of their field.
fn place_of(message: &dyn Dissection, row: Row) -> Option<Place> {
    match row.kind {
        Kind::Run { .. } => row.span(message).map(Place::Own),
        Kind::Node => row::place(message, row.node),
        Kind::Bit(_) => None,
    }
}

/// Marks the matches in the text of a row, and puts `*` before it if it has changed bytes that no other row shows.
fn draw_marks(scene: &Scene<'_>, row: Row, fold: Fold, text: Rect, buffer: &mut Buffer) {
    let Scene { message, theme, .. } = *scene;
    if let Some(matches) = scene.matches
        && matches.has_any_in(row.nodes(message))
        && let Some(regex) = matches.pattern.regex()
    {
        mark_matches(regex, text, theme.matched(), buffer);
    }
    let is_innermost = fold != Fold::Unfolded || row.children(message).next().is_none();
    if is_innermost && !message.is_fault(row.node) && row.span(message).is_some_and(|span| message.is_changed(span)) {
        Pen::new(buffer, Rect { x: text.x.saturating_sub(1), width: 1, ..text }).put("*", theme.changed());
    }
}
