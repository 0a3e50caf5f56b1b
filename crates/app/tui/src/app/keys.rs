//! Decides whether a key is handled at once, or waits for the result that it applies to.

use kafkascope_config::action::{Action, Motion};
use kafkascope_config::keys::Key;

use super::App;
use crate::components::mode::Mode;
use crate::components::request::{Request, notify};
use crate::draw::layout::Pane;
use crate::following::holds_message;
use crate::input::prompt::is_editing_key;
use crate::input::typeahead::{Deferred, REST_OF_FILE};
use crate::leave_request::{Next, Typed};
use crate::views::{Readiness, ViewKind};

impl App {
    pub(crate) fn key(&mut self, key: Key) {
        self.is_touched = true;
        self.workers.allow_retries();
        if self.typeahead.is_empty() && self.awaited().is_none() {
            return self.press(key);
        }
        let is = |action| self.context.keymap.is_bound(key, action);
        let is_noticed = self.typeahead.is_noticed(self.context.clock.now());
        let is_quitting = self.input.saves().leave_request().is_some_and(|leave| matches!(leave.next, Next::Nothing));
        // A copy may end with the question for a file name.
        let may_be_text = self.typeahead.may_be_asking(&self.context.keymap) || self.inspector.is_copying();
        let wants_to_quit = is(Action::Quit) && is_noticed && !may_be_text && !self.typeahead.has_save();
        let closes_paste = wants_to_quit && self.input.is_reading_paste();
        if is(Action::Cancel) || is(Action::Escape) && (is_noticed || is_quitting) || closes_paste {
            self.cancel_wait();
        } else if wants_to_quit {
            self.typeahead.clear();
            self.input.cancel_opening();
            self.act_without_waiting(Action::Quit);
        } else if is(Action::Suspend) && key.letter().is_none() {
            self.act_without_waiting(Action::Suspend);
        } else {
            self.typeahead.extend([Typed::Key(key)]);
        }
    }

    pub(crate) fn paste(&mut self, text: String) {
        self.workers.allow_retries();
        self.typeahead.extend([Typed::Paste(text)]);
    }

    fn press(&mut self, key: Key) {
        self.notice = None;
        let key = self.split_off_escape(key);
        let requests = match self.screen().menu() {
            Some(menu) => self.dialogs.press_in_menu(key, &menu, &self.context.keymap),
            None => self.dialogs.press(key, &mut self.context.keymap, self.input.progress()),
        };
        self.handle(requests);
    }

    /// Takes a key with alt that has no meaning for Esc and another key, which then follows. A terminal sends the same
    /// bytes for both, and tmux joins the two keys even if they are half a second apart.
    fn split_off_escape(&mut self, key: Key) -> Key {
        let Some(next) = key.after_escape() else { return key };
        if self.dialogs.is_typing() && is_editing_key(key) || self.context.keymap.uses(key) {
            return key;
        }
        // Apple's Terminal sends these for Option-Left and Option-Right, which must not undo anything.
        if matches!(self.dialogs.mode(), Mode::Normal) && matches!(next.letter(), Some('b' | 'f')) {
            return next;
        }
        self.typeahead.put_back(next);
        Key::ESC
    }

    /// Runs an action for the whole document, whatever has the focus.
    fn act_without_waiting(&mut self, action: Action) {
        let requests = self.act_as_usual(action);
        self.handle(requests);
    }

    /// Drops the waiting keys, and stops the work that they wait for. A save in the background isn't meant by that.
    fn cancel_wait(&mut self) {
        self.typeahead.clear();
        if self.input.stay_after_drain() {
            return self.handle(notify("cancelled leaving; the capture has ended already, and is still being saved"));
        }
        let requests = self.cancel_awaited_work().unwrap_or_default();
        self.handle(requests.and(notify("cancelled")));
    }

    /// The work that all input waits for, because it decides which document or dialog gets the input.
    pub(crate) fn awaited(&self) -> Option<&'static str> {
        let last_save = self.input.saves().leave_request().is_some().then_some("the save");
        self.input.being_opened().or(self.inspector.awaited()).or(last_save)
    }

    /// Runs an action, or defers it. Returns whether it has run.
    pub(super) fn submit(&mut self, action: Action) -> bool {
        // This comes before any wait, so that the action gets the message that the user has seen.
        let awaits_first = self.list.following().is_on() && self.list.len() == 0 && self.tables.shows_list();
        if !awaits_first && holds_message(action, self.context.has_focus(Pane::List)) {
            self.list.stop_following();
        }
        if let Some(what) = self.obstacle(action) {
            self.handle(Request::Wait(what, Deferred::Action(action)));
            return false;
        }
        self.list.drop_anchor();
        self.act(action);
        true
    }

    /// Handles the next input if it no longer has to wait. Returns whether it did.
    pub(super) fn replay_next(&mut self) -> bool {
        if let Some(what) = self.awaited() {
            self.typeahead.wait_for(what, self.context.clock.now());
            return false;
        }
        if let Some(deferred) = self.typeahead.next_deferred() {
            let is_done = self.retry(deferred);
            if is_done {
                self.typeahead.end_wait();
            }
            return is_done;
        }
        self.typeahead.end_wait();
        match self.typeahead.next_typed() {
            Some(Typed::Key(key)) => self.press(key),
            Some(Typed::Paste(text)) => {
                let requests = self.dialogs.paste(text);
                self.handle(requests);
            }
            None => return false,
        }
        true
    }

    /// Returns whether it is done. If not, it is deferred again.
    fn retry(&mut self, deferred: Deferred) -> bool {
        let requests = match deferred {
            Deferred::Action(action) => return self.submit(action),
            Deferred::Place { text, in_bytes } => self.go_to(text, in_bytes),
            Deferred::Save(save, target, catching_up) => {
                self.input.save_when_ready(*save, target, catching_up, &self.context, &self.list)
            }
            Deferred::Leave(request, catching_up) => {
                self.input.leave_when_ready(*request, Some(catching_up), &self.context)
            }
            Deferred::Answer(text) => self.dialogs.give_answer(text),
        };
        let is_done = !requests.has_wait();
        self.handle(requests);
        is_done
    }

    /// The work that an action depends on, if it isn't done.
    fn obstacle(&self, action: Action) -> Option<&'static str> {
        let is_dependent = action.needs_message() || action == Action::Show(ViewKind::Ladder);
        if self.inspector.is_comparing() && action != Action::Cancel {
            return Some("the comparison");
        }
        if !is_dependent || action == Action::Escape {
            return None;
        }
        if self.tables.is_scanning_before(action, self.has_panicked) {
            return Some("the rows");
        }
        if self.list.search().worker.is_busy() {
            return Some("the search");
        }
        if self.list.is_sorting() {
            return Some("the sort");
        }
        if action == Action::Sort && self.input.progress().is_reading_file() {
            return Some(REST_OF_FILE);
        }
        let lacks_message = self.inspector.panes().is_loading();
        // After a panic, a missing result may never come, unless its worker is still at it.
        if self.has_panicked && !self.list.filter().is_filling {
            return (lacks_message && self.inspector.is_decoding()).then_some("the message");
        }
        // Other actions only concern the selected row.
        let needs_all_rows = matches!(
            action,
            Action::Move(Motion::Last | Motion::LineEnd)
                | Action::Sort
                | Action::Save
                | Action::Search
                | Action::NextProblem
        );
        match self.tables.readiness(&self.list, self.input.progress()) {
            (what, Readiness::Nothing) => return Some(what),
            (what, Readiness::Partial) if needs_all_rows => return Some(what),
            _ => {}
        }
        if self.only_selects_another_row(action) {
            return None;
        }
        if self.tables.is_loading() {
            return Some("the rows");
        }
        (lacks_message && (!self.tables.covers_panes() || action == Action::GoTo)).then_some("the message")
    }

    fn only_selects_another_row(&self, action: Action) -> bool {
        match action {
            _ if self.inspector.has_overlay() => false,
            Action::Move(_) => self.context.has_focus(Pane::List),
            _ => matches!(action, Action::NextMessage | Action::PreviousMessage),
        }
    }
}
