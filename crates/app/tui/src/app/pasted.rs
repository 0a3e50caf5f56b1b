//! The UI over bytes without a capture: how it starts, its status and notes, and the keys that differ.

use kafkascope_config::action::{Action, ViewKind};
use kafkascope_formats::list::layout::Column;
use kafkascope_index::Step;
use ratatui::buffer::Buffer;
use ratatui::layout::Rect;
use ratatui::style::Style;

use super::App;
use super::escaping::Undo;
use crate::draw::layout::Pane;
use crate::draw::text::{Pen, keep_end};
use crate::panes::columns::Columns;
use crate::panes::view::Destination;
use crate::pasted::{Flaw, Pasted};

/// The columns that need no capture.
const COLUMNS: [Column; 5] = [Column::Number, Column::Api, Column::Version, Column::Correlation, Column::Size];

/// Where pasted bytes are on the screen.
#[derive(Debug, Default)]
pub(crate) struct PastedPanes {
    /// They cover something else, to which closing them returns.
    pub(crate) is_above: bool,
    /// What they cover is a live capture, which isn't affected.
    covers_live: bool,
    /// The list has had the focus, so that it is a stop on the way back.
    was_in_list: bool,
    /// The part of the list's area that has the notes.
    pub(super) notes: Rect,
}

/// What an action needs a capture for, as the subject of a sentence. `None` if it works without one.
fn needs_capture(action: Action) -> Option<&'static str> {
    Some(match action {
        Action::Show(ViewKind::Messages) => return None,
        Action::Show(_) => "this view",
        Action::Filter | Action::Include | Action::Exclude => "filtering",
        Action::Sort => "sorting",
        Action::Columns | Action::FieldColumn => "choosing columns",
        Action::Packet => "going to a packet",
        Action::NextInConnection | Action::PreviousInConnection => "following a connection",
        Action::Offsets => "counting offsets in the stream or file",
        Action::TimeFormat => "showing times",
        Action::Follow | Action::Pause | Action::Stop | Action::Start => "controlling live traffic",
        _ => return None,
    })
}

/// Where the cursor goes in an item when it is selected: to its first wrong byte.
pub(super) fn wrong_byte(pasted: &Pasted<'_>, number: u64) -> Option<Destination> {
    let Some(Flaw::Malformed { offset, .. }) = &pasted.get(number)?.flaw else { return None };
    Some(offset.map_or(Destination::Problem(Step::Forward), Destination::Byte))
}

impl App {
    /// Puts this UI of pasted bytes above another one, whose files must not be overwritten meanwhile.
    pub(crate) fn cover(&mut self, below: &App) {
        self.pasted.is_above = true;
        self.pasted.covers_live = below.live_line().is_some();
        self.subject.inputs.clone_from(&below.subject.inputs);
    }

    /// Starts at the first wrong byte, if there is one.
    pub(super) fn start_pasted(&mut self, pasted: &Pasted<'_>) {
        self.list.columns = Columns::new(COLUMNS.to_vec());
        self.list.messages.total = pasted.len();
        self.input.start_empty();
        if let Some(number) = pasted.first_malformed {
            self.list.scroll.cursor = number - 1;
            self.panes.focus(Pane::Hex);
        } else if pasted.len() == 1 {
            self.panes.focus(Pane::Tree);
        }
    }

    /// Returns true and says so if there is no capture for an action.
    pub(super) fn refuse_without_capture(&mut self, action: Action) -> bool {
        let (Some(_), Some(what)) = (self.source.pasted(), needs_capture(action)) else { return false };
        if self.pasted.is_above {
            self.notify(format!("{what} isn't for pasted bytes; go back first"));
        } else {
            self.notify(format!("{what} needs a capture; these are only bytes"));
        }
        true
    }

    /// Runs an action if pasted bytes are shown. Returns false if it's the same as for a capture.
    pub(super) fn act_on_pasted(&mut self, action: Action) -> bool {
        if self.source.pasted().is_none() {
            return false;
        }
        self.pasted.was_in_list |= self.panes.focus == Pane::List && self.source.len() > 1;
        match action {
            Action::Escape if self.escape_closes_paste() => self.quit(),
            Action::Save if !self.message.has_changed_copy() => {
                let key = self.keymap.keys_of(Action::Copy).into_iter().next().unwrap_or_else(|| "copy".to_owned());
                self.notify(format!("saving messages needs a capture; {key} and a capital letter saves bytes or JSON"));
            }
            _ => return self.refuse_without_capture(action),
        }
        true
    }

    /// Whether there is nothing else to undo.
    fn escape_closes_paste(&self) -> bool {
        let is_at_top = match self.next_undo() {
            None | Some(Undo::Save) => true,
            Some(Undo::Focus) => !self.pasted.was_in_list && !self.search.has_count(),
            Some(_) => false,
        };
        self.pasted.is_above && is_at_top
    }

    /// Adapts the keys of the bottom line.
    pub(super) fn pasted_hints(&self, hints: Vec<(Action, &'static str)>) -> Vec<(Action, &'static str)> {
        if self.source.pasted().is_none() || self.reading.is_open() {
            return hints;
        }
        let mut own = Vec::new();
        if self.message.unrepaired().is_some_and(|message| !message.repaired.is_empty()) {
            own.push((Action::Repair, "repair"));
        }
        if self.escape_closes_paste() {
            own.push((Action::Escape, "back"));
        }
        let applies = |(action, _): &(Action, &str)| {
            let is_replaced = own.iter().any(|(own_action, _)| own_action == action);
            needs_capture(*action).is_none()
                && (*action != Action::Save || self.message.has_changed_copy())
                && !is_replaced
        };
        let others: Vec<_> = hints.into_iter().filter(applies).collect();
        [own, others].concat()
    }

    /// Takes the area of the notes from that of the list.
    pub(super) fn lay_out_notes(&mut self) {
        if let Some(pasted) = self.source.pasted() {
            (self.panes.areas.list, self.pasted.notes) = pasted.divide(self.panes.areas.list);
        }
    }

    /// Draws the status bar and the notes.
    pub(super) fn draw_pasted(&self, pasted: &Pasted<'_>, buffer: &mut Buffer) {
        let (area, theme) = (self.panes.areas.status_bar, self.theme);
        let key = |action| self.keymap.keys_of(action).into_iter().next().unwrap_or_default();
        let mut status = format!("  {}", pasted.count_text());
        if !self.pasted.is_above {
            status.push_str(", no capture");
        }
        if self.search.worker.is_busy() {
            status.push_str("  searching…");
        } else if let Some(matches) = self.search.match_count(&self.list.messages) {
            status = format!("{status}  {matches}");
        }
        let mut right = self.list.selected().map(|number| format!("{number}/{} ", pasted.len())).unwrap_or_default();
        if self.pasted.is_above {
            let back = if self.escape_closes_paste() { Action::Escape } else { Action::Quit };
            let place = if self.pasted.covers_live { " to the live capture" } else { "" };
            right = format!("{} goes back{place}  {right}", key(back));
        }
        buffer.set_style(area, theme.status_bar());
        let mut pen = Pen::new(buffer, area);
        pen.reserve(right.len() as u16 + 1);
        pen.skip(1);
        pen.put(&keep_end(&pasted.name, usize::from(area.width) / 3), theme.heading());
        pen.put(&status, Style::new());
        pen.put_right(&right, Style::new());

        let advice = if self.panes.layout.zoomed {
            "`kafkascope explain` prints all".to_owned()
        } else {
            format!("{} in the list makes room", key(Action::Zoom))
        };
        pasted.draw_notes(self.list.selected(), &advice, self.pasted.notes, buffer, theme);
    }
}
