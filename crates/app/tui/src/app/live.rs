//! The keys that control a live capture.

use kafkascope_config::action::Motion;

use super::App;
use crate::draw::layout::Pane;
use crate::event::Effect;

impl App {
    pub(super) fn toggle_follow(&mut self) {
        let has_ended = self.input.has_ended();
        if self.following.is_on() && !self.input.is_paused() && !has_ended {
            self.following.stop();
            return self.notify("not following");
        }
        self.input.set_paused(false);
        self.count_messages();
        if !has_ended {
            self.uncover_newest();
        }
        self.move_in_list(Motion::Last);
        self.following.set(!has_ended);
        self.notify(match has_ended {
            false => "following the newest message",
            true if self.input.source().is_recording() => "end of what the display has read",
            true => "end of the capture",
        });
    }

    /// Undoes whatever would keep new messages off the screen.
    fn uncover_newest(&mut self) {
        if self.views.opened.take().is_some() {
            self.panes.focus(Pane::List);
        }
        if self.sorting.by.is_some() {
            self.sort(None);
        }
        if self.views.view().is_some_and(|view| view.is_chronological() && view.table().sorted_by().is_some()) {
            self.sort_table(None);
        }
    }

    /// Leaving the last row stops following, and going to the end starts it again. Rows count from 1.
    pub(super) fn follow_if_at_end(&mut self, motion: Motion, (row, len): (u64, u64)) {
        let is_end = matches!(motion, Motion::Last | Motion::LineEnd) && !self.input.status().finished;
        // A sorted order gets no new rows.
        let is_sorted = self.views.table().map_or(self.sorting.by.is_some(), |table| table.sorted_by().is_some());
        self.following.set(row >= len && !is_sorted && (self.following.is_on() || is_end));
    }

    pub(super) fn toggle_pause(&mut self) {
        self.input.set_paused(!self.input.is_paused());
        self.notify(if self.input.is_paused() { "paused; new messages are kept" } else { "resumed" });
    }

    /// Stops a live capture and its recording, or starts them again.
    pub(super) fn set_capturing(&mut self, is_wanted: bool) {
        let Some(switch) = &self.subject.switch else {
            return self.notify("only the captures of `live` and `proxy` can be stopped and started");
        };
        if self.input.has_ended() && !self.input.source().is_recording() {
            return self.notify("the capture has ended");
        }
        if is_wanted {
            switch.start();
            self.notify("capturing");
        } else {
            switch.stop();
            self.notify("stopped; new packets are neither shown nor saved");
        }
    }

    /// A suspended process saves nothing, so with a recording the user has to ask twice.
    pub(super) fn suspend(&mut self) {
        if self.input.source().is_recording() && !self.has_warned_of_suspending {
            self.has_warned_of_suspending = true;
            return self.fail("nothing is recorded while suspended; press the key again to suspend anyway");
        }
        self.has_warned_of_suspending = false;
        self.effects.push(Effect::Suspend);
    }
}
