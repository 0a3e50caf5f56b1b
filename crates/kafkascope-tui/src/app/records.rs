//! The view of records, and the way from a record to its bytes.

use kafkascope_config::action::Action;
use ratatui::buffer::Buffer;
use ratatui::layout::Rect;

use super::App;
use crate::draw::layout::Pane;
use crate::draw::scroll::Scroll;
use crate::draw::text::{draw_title, draw_wrapped};
use crate::panes::view::Destination;
use crate::views::records::CONTENTS_HINT;

impl App<'_, '_> {
    /// Runs an action if it has a meaning of its own in this view.
    pub(super) fn act_on_records(&mut self, action: Action) -> bool {
        match action {
            Action::Move(motion) => {
                self.move_in_records(|scroll, len, height| scroll.apply(motion, len, height));
                self.follow_if_at_end(motion, self.views.records.position());
            }
            Action::Open => {
                if self.open_record() {
                    self.panes.focus(Pane::Hex);
                }
            }
            Action::View if self.views.opened.is_none() => {
                if self.open_record() {
                    self.defer(Action::View);
                }
            }
            Action::Search if self.views.opened.is_none() => self.notify(CONTENTS_HINT),
            _ => return false,
        }
        true
    }

    /// Moves the cursor. If a message is shown below the records, it follows.
    pub(super) fn move_in_records(&mut self, change: impl FnOnce(&mut Scroll, u64, u64)) {
        self.views.records.scroll_with(change);
        if self.views.opened.is_some() {
            self.open_record();
        }
    }

    /// Shows the message of the selected record below the records, and selects the record in it.
    fn open_record(&mut self) -> bool {
        let Some(run) = self.views.records.selected() else { return false };
        self.views.opened = Some(0);
        self.message.destination = Some((run.message, Destination::Record(run.batch, run.positions.start)));
        self.jump(run.message);
        self.message.go_to_destination(self.panes.areas.tree.height);
        true
    }

    pub(super) fn refresh_records(&mut self) {
        let (area, live) = (self.page_area(), self.is_live().then_some(self.list.messages.total));
        let rows = Rect { y: area.y + area.height.min(1), height: area.height.saturating_sub(1), ..area };
        let records = &mut self.views.records;
        records.start(self.filter.parsed.as_ref(), None);
        records.take_found(live, self.capture.follow, self.capture.paused);
        records.update_lines(rows, self.list.time);
    }

    pub(super) fn draw_records(&self, buffer: &mut Buffer) {
        let (records, area, has_focus) = (&self.views.records, self.page_area(), self.panes.focus == Pane::List);
        let title = Rect { height: area.height.min(1), ..area };
        draw_title(&records.titles(self.list.messages.total), 0, title, buffer, self.theme, has_focus);
        match records.why_empty(self.capture.status.finished) {
            Some(reason) => draw_wrapped(&reason, self.theme.faint(), records.area(), buffer),
            None => records.draw(buffer, self.theme, has_focus),
        }
    }
}
