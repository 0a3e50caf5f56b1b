//! Decides whether a key is handled at once, or waits for the result that it applies to.

use kafkascope_config::action::{Action, Motion};
use kafkascope_config::keys::Key;

use super::{App, Mode};
use crate::draw::layout::Pane;
use crate::following::holds_message;
use crate::input::typeahead::Deferred;
use crate::leave_request::{Next, Typed};
use crate::table::Table;
use crate::views::{Readiness, View, ViewKind};

const REST_OF_FILE: &str = "the rest of the capture";
pub(super) const LATEST_PACKETS: &str = "the latest packets";

impl App {
    pub(crate) fn key(&mut self, key: Key) {
        self.is_touched = true;
        self.workers.allow_retries();
        if self.typeahead.is_empty() && self.awaited().is_none() {
            return self.press(key);
        }
        let is = |action| self.keymap.is_bound(key, action);
        let is_noticed = self.typeahead.is_noticed(self.clock.now());
        let is_quitting =
            self.saves.leave_request().is_some_and(|leave_request| matches!(leave_request.next, Next::Nothing));
        // A copy may end with the question for a file name.
        let may_be_text = self.typeahead.may_be_asking(&self.keymap) || self.copying.is_busy();
        let wants_to_quit = is(Action::Quit) && is_noticed && !may_be_text && !self.typeahead.has_save();
        let closes_paste = wants_to_quit && self.opening.paste.is_busy();
        if is(Action::Cancel) || is(Action::Escape) && (is_noticed || is_quitting) || closes_paste {
            self.cancel_wait();
        } else if wants_to_quit {
            self.typeahead.clear();
            self.opening.file.cancel();
            self.quit();
        } else if is(Action::Suspend) && key.letter().is_none() {
            self.suspend();
        } else {
            self.typeahead.extend([Typed::Key(key)]);
        }
    }

    pub(crate) fn paste(&mut self, text: String) {
        self.workers.allow_retries();
        self.typeahead.extend([Typed::Paste(text)]);
    }

    /// Drops the waiting keys, and stops the work that they wait for. A save in the background isn't meant by that.
    fn cancel_wait(&mut self) {
        self.typeahead.clear();
        if self.saves.withdraw_after_drain() {
            return self.notify("cancelled leaving; the capture has ended already, and is still being saved");
        }
        self.cancel_awaited_work();
        self.notify("cancelled");
    }

    /// The work that all input waits for, because it decides which document or dialog gets the input.
    pub(crate) fn awaited(&self) -> Option<&'static str> {
        if self.opening.file.is_busy() {
            Some("the file")
        } else if self.opening.paste.is_busy() {
            Some("the pasted bytes")
        } else if self.copying.is_busy() {
            Some("the copy")
        } else if self.changing.is_busy() {
            Some("the change")
        } else {
            self.saves.leave_request().map(|_| "the save")
        }
    }

    /// Runs an action, or defers it. Returns whether it has run.
    pub(super) fn submit(&mut self, action: Action) -> bool {
        // Before any wait, so that the action gets the message that the user has seen.
        let awaits_first = self.following.is_on() && self.list.len() == 0 && self.views.shown.is_list();
        self.following.stop_if(!awaits_first && holds_message(action, self.panes.focus == Pane::List));
        if let Some(what) = self.obstacle(action) {
            self.wait(what, Deferred::Action(action));
            return false;
        }
        self.filter.anchor = None;
        self.act(action);
        true
    }

    /// Runs an action, and answers its question.
    pub(super) fn submit_with_answer(&mut self, action: Action, answer: &str) {
        self.typeahead.defer(Deferred::Answer(answer.to_owned()));
        self.submit(action);
    }

    fn give_answer(&mut self, text: String) {
        match &mut self.mode {
            Mode::Help(help) => help.search(&text),
            Mode::Prompt(prompt) => {
                let question = prompt.question;
                self.mode = Mode::Normal;
                self.answer(question, text);
            }
            // The action has said why it asks nothing.
            _ => {}
        }
    }

    /// Goes to a place, or defers that until it was read. Returns whether it is done.
    pub(super) fn submit_place(&mut self, text: String, in_bytes: bool) -> bool {
        let is_done = self.go_to(&text, in_bytes);
        if !is_done {
            self.wait(REST_OF_FILE, Deferred::Place { text, in_bytes });
        }
        is_done
    }

    pub(super) fn wait(&mut self, what: &'static str, deferred: Deferred) {
        self.typeahead.wait_for(what, self.clock.now());
        self.typeahead.defer(deferred);
    }

    /// Handles the next input if it no longer has to wait. Returns whether it did.
    pub(super) fn replay_next(&mut self) -> bool {
        if let Some(what) = self.awaited() {
            self.typeahead.wait_for(what, self.clock.now());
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
            Some(Typed::Paste(text)) => self.insert(text),
            None => return false,
        }
        true
    }

    fn retry(&mut self, deferred: Deferred) -> bool {
        match deferred {
            Deferred::Action(action) => self.submit(action),
            Deferred::Place { text, in_bytes } => self.submit_place(text, in_bytes),
            Deferred::Save(save, target, catching_up) => self.save_when_ready(*save, target, catching_up),
            Deferred::Leave(leave_request, catching_up) => self.leave_when_ready(*leave_request, Some(catching_up)),
            Deferred::Answer(text) => {
                self.give_answer(text);
                true
            }
        }
    }

    /// The work that an action depends on, if it isn't done.
    fn obstacle(&self, action: Action) -> Option<&'static str> {
        let is_dependent = action.needs_message() || action == Action::Show(ViewKind::Ladder);
        if self.reading.worker.is_busy() && action != Action::Cancel {
            return Some("the comparison");
        }
        if !is_dependent || action == Action::Escape {
            return None;
        }
        // The next column can be chosen while the rows are sorted by one.
        if (self.scans.worker.is_busy() || self.scans.is_busy() && !self.is_impaired)
            && !(self.scans.is_sorting() && action == Action::Sort)
        {
            return Some("the rows");
        }
        if self.search.worker.is_busy() {
            return Some("the search");
        }
        if self.sorting.worker.is_busy() {
            return Some("the sort");
        }
        if action == Action::Sort && self.input.is_reading_file() {
            return Some(REST_OF_FILE);
        }
        // After a panic, a missing result may never come, unless its worker is still at it.
        if self.is_impaired && !self.filter.is_filling {
            return (self.message.is_loading() && self.decoders.message.is_busy()).then_some("the message");
        }
        let is_in_list = self.panes.focus == Pane::List && !self.reading.is_open();
        // Other actions only concern the selected row.
        let needs_all_rows = matches!(
            action,
            Action::Move(Motion::Last | Motion::LineEnd)
                | Action::Sort
                | Action::Save
                | Action::Search
                | Action::NextProblem
        );
        match self.readiness() {
            (what, Readiness::Nothing) => return Some(what),
            (what, Readiness::Partial) if needs_all_rows => return Some(what),
            _ => {}
        }
        let only_moves = is_in_list && matches!(action, Action::Move(_))
            || !self.reading.is_open() && matches!(action, Action::NextMessage | Action::PreviousMessage);
        if !only_moves && self.views.table().is_some_and(Table::is_loading) {
            return Some("the rows");
        }
        (self.message.is_loading() && !only_moves && (!self.is_covered() || action == Action::GoTo))
            .then_some("the message")
    }

    /// What fills the shown view, and how far it has got.
    pub(super) fn readiness(&self) -> (&'static str, Readiness) {
        let is_empty = self.list.len() == 0;
        if self.list.messages.total == 0 && self.input.is_reading_file() {
            return ("the first message", Readiness::Nothing);
        }
        match self.views.shown {
            ViewKind::Records => ("the records", self.views.records.readiness()),
            shown if self.filter.is_filling => {
                let has_row = shown.is_list() && !is_empty && self.filter.anchor <= Some(self.filter.progress);
                ("the filter", if has_row { Readiness::Partial } else { Readiness::Nothing })
            }
            ViewKind::Exchanges => ("the exchanges", self.readiness_of_exchanges()),
            _ => ("this view", self.views.view().map_or(Readiness::Complete, View::readiness)),
        }
    }

    fn readiness_of_exchanges(&self) -> Readiness {
        let is_pairing = self.views.exchanges.worker.is_busy();
        let is_sorting = is_pairing && self.list.messages.order.is_some();
        if self.list.exchanges.is_none() || is_sorting {
            return Readiness::Nothing;
        }
        // The rows may be those of a filter's first matches. A stream gets further matches all the time.
        let lacks_matches = is_pairing && self.list.messages.subset.is_some();
        if lacks_matches && self.list.len() == 0 {
            Readiness::Nothing
        } else if lacks_matches && !self.input.is_stream() {
            Readiness::Partial
        } else {
            Readiness::Complete
        }
    }
}
