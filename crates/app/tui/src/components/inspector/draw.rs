//! Laying out and drawing the tree, the bytes, and the lines below them.

use kafkascope_config::action::Action;
use kafkascope_protocol::dissect::Span;
use ratatui::buffer::Buffer;

use super::Inspector;
use super::changing::extent_of_changes;
use crate::components::context::Context;
use crate::components::list::List;
use crate::draw::layout::Pane;
use crate::draw::scrollbar::Scrollbar;
use crate::draw::text::{Pen, draw_title, draw_wrapped};
use crate::message::offsets::MIN_DIGITS;
use crate::message::pattern::Match;
use crate::panes::cause::Cause;
use crate::panes::legend::Legend;
use crate::panes::scene::Scene;
use crate::panes::{byte_detail, detail};

impl Inspector {
    /// Scrolls the tree and the bytes to their cursors.
    pub(crate) fn lay_out(&mut self, context: &Context) {
        self.panes.lay_out(&context.panes.areas);
    }

    pub(crate) fn next_hex_width(&mut self) {
        self.panes.hex.width = self.panes.hex.width.next();
    }

    /// Says how many bytes a row is to have, and how many fit.
    pub(crate) fn describe_hex_width(&self, context: &Context) -> String {
        let area = context.panes.areas.hex;
        let shown = match self.panes.shown() {
            Some(view) if !area.is_empty() => Some(view.hex.bytes_per_row(&view.message, area, self.panes.hex)),
            _ => None,
        };
        self.panes.hex.width.describe(shown)
    }

    /// How many digits more than those of a small message the shown offsets have.
    pub(crate) fn extra_digits(&self) -> u16 {
        let Some(view) = self.panes.shown() else { return 0 };
        let digits = |buffer| self.panes.hex.offsets.width(&view.message, buffer);
        (digits(0).max(digits(view.hex.buffer)) - MIN_DIGITS) as u16
    }

    /// What is wrong with the shown message.
    pub(crate) fn cause(&self, context: &Context) -> Option<Cause> {
        let message = self.panes.message()?;
        // Pasted bytes have their flaw in their notes, if there is room for those.
        let entry = context.source.pasted().and_then(|pasted| pasted.get(message.number));
        if entry.is_some_and(|entry| entry.flaw.is_some()) && !context.pasted.notes.is_empty() && message.is_as_sent() {
            return None;
        }
        Cause::of(message, context.first_key(Action::Repair), self.offsets())
    }

    /// The scrollbar of the tree or of the bytes.
    pub(crate) fn scrollbar(&self, pane: Pane, context: &Context) -> Option<Scrollbar> {
        let view = self.panes.shown()?;
        match pane {
            Pane::List => None,
            Pane::Tree => Some(view.tree.scrollbar(context.tree_height())),
            Pane::Hex => Some(view.hex.scrollbar(&view.message, context.panes.areas.hex, self.panes.hex)),
        }
    }

    /// Draws the tree and the bytes.
    pub(crate) fn draw(&self, buffer: &mut Buffer, context: &Context, list: &List) {
        let theme = context.theme;
        let areas = context.panes.areas;
        let has_focus = |pane| context.has_focus(pane);
        let Some(view) = self.panes.shown() else {
            draw_title(&["tree".to_owned()], areas.tree_title, buffer, theme, has_focus(Pane::Tree));
            draw_title(&["bytes".to_owned()], areas.hex_title, buffer, theme, has_focus(Pane::Hex));
            if let Some(error) = self.panes.error() {
                let area = if areas.tree.is_empty() { areas.hex } else { areas.tree };
                draw_wrapped(error, theme.warning(), area, buffer);
            }
            return;
        };
        let message = &view.message;
        let hint = match context.first_key(Action::NextPane) {
            _ if !areas.hex_title.is_empty() || areas.list.is_empty() => String::new(),
            Some(key) if has_focus(Pane::Tree) => format!(" bytes: {key} "),
            Some(key) => format!(" bytes: {key} {key} "),
            None => String::new(),
        };
        let room = usize::from(areas.tree_title.width).saturating_sub(hint.len() + 4);
        let matches = self.marking.matches.as_ref();
        let found = list.search().marked().and(view.hex.found());
        let scene = Scene { message, selected: view.tree.cursor(), matches, found, options: self.panes.hex, theme };
        let mut legend = self.legend_of_marks(&scene);
        view.hex.draw_ruler(&scene, areas.ruler, buffer, has_focus(Pane::Hex));
        view.hex.draw(&scene, areas.hex, buffer, &mut legend, has_focus(Pane::Hex));
        view.tree.draw(&scene, areas.tree, buffer, &mut legend, has_focus(Pane::Tree));
        if let Some(cause) = self.cause(context) {
            cause.draw(areas.cause, buffer, theme);
        }
        legend.draw(message, areas.legend, buffer, theme);
        let mark = self.offsets().mark(message);
        let title = message.marked_title(mark.clone(), room, &list.pane().zone);
        draw_title(&title, areas.tree_title, buffer, theme, has_focus(Pane::Tree));
        Pen::new(buffer, areas.tree_title).put_right(&hint, theme.faint());
        let mut hex_title = vec![message.buffer_name(view.hex.buffer)];
        if areas.tree_title.is_empty() {
            hex_title.extend(mark);
        }
        draw_title(&hex_title, areas.hex_title, buffer, theme, has_focus(Pane::Hex));
    }

    /// Draws the details of the selected byte or field.
    pub(crate) fn draw_details(&self, buffer: &mut Buffer, context: &Context) {
        let Some(view) = self.panes.shown() else { return };
        let area = context.panes.areas.detail;
        if context.has_focus(Pane::Hex) {
            byte_detail::draw(view, self.panes.hex.offsets, area, buffer, context.theme);
        } else if !area.is_empty() {
            detail::draw(view, self.panes.hex.offsets, area, buffer, context.theme);
        }
    }

    /// A legend that counts the changed bytes and the matches.
    fn legend_of_marks(&self, scene: &Scene<'_>) -> Legend {
        let mut legend = Legend::default();
        if let Some(extent) = self.panes.message().and_then(|message| extent_of_changes(message)) {
            legend.add_mark(&extent, scene.theme.changed());
        }
        if scene.message.mistake().is_some_and(|mistake| mistake.doubtful.len() > 1) {
            legend.add_mark("? may be misread", scene.theme.doubtful());
        }
        let at_cursor = Match { node: scene.selected.node, bytes: scene.found };
        if let Some(count) = scene.matches.and_then(|matches| matches.describe(at_cursor)) {
            let place =
                |found: Span| format!(" at {}", scene.options.offsets.text(scene.message, found.buffer, found.start));
            legend.add_mark(&(count + &scene.found.map_or_default(place)), scene.theme.matched());
        }
        legend
    }
}
