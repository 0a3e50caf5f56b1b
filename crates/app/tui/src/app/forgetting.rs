//! With a ring, the index forgets its oldest messages. The UI then drops all that it has of them.
//!
//! Views, findings and saved files cover the messages that remain. TCP figures and the counts of losses and faults
//! still cover the whole capture.

use super::App;
use crate::draw::layout::Pane;

impl App {
    /// Catches up with what the index has forgotten. This can't wait for the end of a pause.
    pub(super) fn follow_forgetting(&mut self) {
        let forgotten = self.index.forgotten();
        if forgotten == self.forgotten {
            return;
        }
        let is_first = std::mem::replace(&mut self.forgotten, forgotten).messages == 0;
        let (last, selected) = (forgotten.messages, self.list.selected());
        self.list.forget(last);
        if let Some(again) = &mut self.filter.again {
            again.forget(last);
        }
        self.cancel_scan();
        self.views.forget(forgotten);
        self.sorting.rows.retain(|number| *number > last);
        self.resent.forget(last);
        self.search.forget_count();
        self.navigation.forget(last);

        if is_first && last > 0 && self.notice.is_none() {
            self.notify("the oldest messages are forgotten from now on; the ring isn't affected");
        }
        if let Some(selected) = selected.filter(|number| *number <= last) {
            self.leave_forgotten(selected);
        }
    }

    /// Keeps another message from taking the place of the selected one unnoticed.
    fn leave_forgotten(&mut self, selected: u64) {
        let was_opened = self.views.opened.take().is_some();
        if was_opened {
            self.panes.focus(Pane::List);
        }
        if was_opened || self.views.shown.is_list() && !self.following.is_on() {
            self.refuse_forgotten(selected);
        }
    }

    /// Returns true and says so if a message is forgotten.
    pub(super) fn refuse_forgotten(&mut self, number: u64) -> bool {
        let last = self.forgotten.messages;
        let is_forgotten = (1..=last).contains(&number);
        if is_forgotten {
            self.fail(format!("#{number} is forgotten; only the latest messages are kept"));
        }
        is_forgotten
    }
}
