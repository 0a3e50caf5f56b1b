//! What differs for bytes without a capture: their status, their notes, and their keys.

use kafkascope_config::action::Action;
use ratatui::buffer::Buffer;
use ratatui::style::Style;

use super::{Screen, Undo};
use crate::components::context::needs_capture;
use crate::draw::text::{Pen, keep_end};
use crate::pasted::Pasted;

impl Screen<'_> {
    /// Whether `Esc` closes pasted bytes, because there is nothing else to undo.
    pub(crate) fn escape_closes_paste(&self) -> bool {
        let is_at_top = match self.next_undo() {
            None | Some(Undo::Save) => true,
            Some(Undo::Focus) => !self.context.pasted.was_in_list && !self.list.search().has_count(),
            Some(_) => false,
        };
        self.context.pasted.is_above && is_at_top
    }

    /// Adapts the keys of the bottom line.
    pub(super) fn pasted_hints(&self, hints: Vec<(Action, &'static str)>) -> Vec<(Action, &'static str)> {
        if self.context.source.pasted().is_none() {
            return hints;
        }
        let mut own = Vec::new();
        if self.inspector.panes().unrepaired().is_some_and(|message| !message.repaired.is_empty()) {
            own.push((Action::Repair, "repair"));
        }
        if self.escape_closes_paste() {
            own.push((Action::Escape, "back"));
        }
        let applies = |(action, _): &(Action, &str)| {
            let is_replaced = own.iter().any(|(own_action, _)| own_action == action);
            needs_capture(*action).is_none()
                && (*action != Action::Save || self.inspector.panes().has_changed_copy())
                && !is_replaced
        };
        let others: Vec<_> = hints.into_iter().filter(applies).collect();
        [own, others].concat()
    }

    /// Draws the status bar and the notes.
    pub(super) fn draw_pasted(&self, pasted: &Pasted<'_>, buffer: &mut Buffer) {
        let area = self.context.panes.areas.status_bar;
        let theme = self.context.theme;
        let key = |action| self.context.first_key(action).unwrap_or_default();
        let mut status = format!("  {}", pasted.count_text());
        if !self.context.pasted.is_above {
            status.push_str(", no capture");
        }
        if self.list.search().worker.is_busy() {
            status.push_str("  searching…");
        } else if let Some(matches) = self.list.search().match_count(self.list.messages()) {
            status = format!("{status}  {matches}");
        }
        let mut right = self.list.selected().map_or_default(|number| format!("{number}/{} ", pasted.len()));
        if self.context.pasted.is_above {
            let back = if self.escape_closes_paste() { Action::Escape } else { Action::Quit };
            let place = if self.context.pasted.covers_live { " to the live capture" } else { "" };
            right = format!("{} goes back{place}  {right}", key(back));
        }
        buffer.set_style(area, theme.status_bar());
        let mut pen = Pen::new(buffer, area);
        pen.reserve(right.len() as u16 + 1);
        pen.skip(1);
        pen.put(&keep_end(&pasted.name, usize::from(area.width) / 3), theme.heading());
        pen.put(&status, Style::new());
        pen.put_right(&right, Style::new());

        let advice = if self.context.panes.layout.zoomed {
            "`kafkascope explain` prints all".to_owned()
        } else {
            format!("{} in the list makes room", key(Action::Zoom))
        };
        pasted.draw_notes(self.list.selected(), &advice, self.context.pasted.notes, buffer, theme);
    }
}
