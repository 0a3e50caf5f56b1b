//! Keys that are typed before the result that they apply to exists. They wait for it, in order.

use std::collections::VecDeque;
use std::time::{Duration, Instant};

use kafkascope_config::action::{Action, Motion};
use kafkascope_config::keys::Key;

use super::{App, Mode, Request};
use crate::draw::layout::Pane;
use crate::views::{Readiness, View, ViewKind};

#[derive(Debug, Default)]
pub(crate) struct Typeahead {
    queue: VecDeque<Input>,
    /// What the first one is waiting for, and since when.
    obstacle: Option<(&'static str, Instant)>,
}

#[derive(Debug)]
enum Input {
    Action(Action),
    /// An answer to "go to", and whether it was given in the bytes.
    Place(String, bool),
    /// The answer to the question that the action before it asks.
    Answer(String),
    Key(Key),
    Paste(String),
}

/// After this time the user has seen the wait, so keys that close something are meant to end it.
const REACTION_TIME: Duration = Duration::from_millis(500);
/// After these, letters may be text or a choice in a menu.
const ASKING: [Action; 7] =
    [Action::GoTo, Action::Search, Action::Filter, Action::Save, Action::Copy, Action::SetMark, Action::GoToMark];
const REST_OF_FILE: &str = "the rest of the capture";

impl Typeahead {
    pub(crate) fn is_empty(&self) -> bool {
        self.queue.is_empty()
    }

    /// What the keys are waiting for.
    pub(super) fn obstacle(&self) -> Option<&'static str> {
        self.obstacle.filter(|_| !self.is_empty()).map(|(what, _)| what)
    }
}

impl App<'_, '_> {
    pub(crate) fn key(&mut self, key: Key) {
        self.capture.piped.is_user_active = true;
        let is_noticed = self.typeahead.obstacle.is_some_and(|(_, since)| since.elapsed() > REACTION_TIME);
        let is = |action| self.keymap.is_bound(key, action);
        if self.typeahead.is_empty() {
            self.press(key);
        } else if is(Action::Cancel) || is_noticed && is(Action::Escape) {
            self.typeahead = Typeahead::default();
            self.cancel();
            self.notify("cancelled");
        } else if is_noticed && is(Action::Quit) && !self.may_be_asking() {
            self.typeahead = Typeahead::default();
            self.leave();
        } else if is(Action::Suspend) && key.letter().is_none() {
            self.suspend();
        } else {
            self.typeahead.queue.push_back(Input::Key(key));
        }
    }

    /// Whether the waiting input may open a prompt or a menu.
    fn may_be_asking(&self) -> bool {
        self.typeahead.queue.iter().any(|input| match input {
            Input::Action(action) => ASKING.contains(action),
            Input::Key(key) => ASKING.iter().any(|action| self.keymap.is_bound(*key, *action)),
            Input::Place(..) | Input::Answer(_) | Input::Paste(_) => false,
        })
    }

    pub(crate) fn paste(&mut self, text: &str) {
        if self.typeahead.is_empty() {
            self.insert(text);
        } else {
            self.typeahead.queue.push_back(Input::Paste(text.to_owned()));
        }
    }

    /// Runs an action, or defers it. Returns whether it has run.
    pub(super) fn submit(&mut self, action: Action) -> bool {
        let Some(what) = self.obstacle(action) else {
            (self.typeahead.obstacle, self.filter.anchor) = (None, None);
            self.act(action);
            return true;
        };
        self.wait(what, Input::Action(action));
        false
    }

    /// Runs an action, and answers its question.
    pub(super) fn submit_with_answer(&mut self, action: Action, answer: &str) {
        self.typeahead.queue.push_front(Input::Answer(answer.to_owned()));
        self.submit(action);
    }

    fn give_answer(&mut self, text: String) {
        match &mut self.mode {
            Mode::Help(help) => help.search(&text),
            Mode::Prompt(prompt) => {
                let question = prompt.question;
                self.mode = Mode::Normal;
                self.remember(question, &text);
                self.answer(question, text);
            }
            // The action has said why it asks nothing.
            _ => {}
        }
    }

    /// Goes to a place, or defers that until it was read. Returns whether it is done.
    pub(super) fn submit_place(&mut self, text: String, in_bytes: bool) -> bool {
        let is_done = self.go_to(&text, in_bytes);
        if is_done {
            self.typeahead.obstacle = None;
        } else {
            self.wait(REST_OF_FILE, Input::Place(text, in_bytes));
        }
        is_done
    }

    fn wait(&mut self, what: &'static str, input: Input) {
        let since = self.typeahead.obstacle.map_or_else(Instant::now, |(_, since)| since);
        self.typeahead.obstacle = Some((what, since));
        self.typeahead.queue.push_front(input);
    }

    /// Runs an action before all other input, as soon as it can.
    pub(super) fn defer(&mut self, action: Action) {
        self.typeahead.queue.push_front(Input::Action(action));
    }

    /// Handles the input that no longer has to wait. Returns whether there was any.
    pub(super) fn replay(&mut self) -> bool {
        let mut has_changed = false;
        // The terminal takes one request at a time, and only a redraw can be dropped.
        while self.request.as_ref().is_none_or(|request| *request == Request::Redraw)
            && let Some(input) = self.typeahead.queue.pop_front()
        {
            match input {
                Input::Action(action) if !self.submit(action) => break,
                Input::Action(_) => {}
                Input::Place(text, in_bytes) => {
                    if !self.submit_place(text, in_bytes) {
                        break;
                    }
                }
                Input::Answer(text) => self.give_answer(text),
                Input::Key(key) => self.press(key),
                Input::Paste(text) => self.insert(&text),
            }
            has_changed = true;
        }
        has_changed
    }

    /// The work that an action depends on, if it isn't done.
    fn obstacle(&mut self, action: Action) -> Option<&'static str> {
        let is_dependent = action.needs_message() || action == Action::Show(ViewKind::Ladder);
        // Earlier keys may have changed the state since it was drawn.
        self.resize(self.panes.areas.window());
        self.update();
        if self.reading.worker.is_busy() && action != Action::Cancel {
            return Some("the comparison");
        }
        if !is_dependent || action == Action::Escape {
            return None;
        }
        // The next column can be chosen while the rows are sorted by one.
        if self.scans.is_busy() && !(self.scans.is_sorting() && action == Action::Sort) {
            return Some("the rows");
        }
        if self.search.worker.is_busy() {
            return Some("the search");
        }
        if self.sorting.worker.is_busy() {
            return Some("the sort");
        }
        if action == Action::Sort && self.is_reading_file() {
            return Some(REST_OF_FILE);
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
        if !only_moves && self.views.table().is_some_and(|table| table.is_loading()) {
            return Some("the rows");
        }
        (self.message.is_loading() && !only_moves && (!self.is_covered() || action == Action::GoTo))
            .then_some("the message")
    }

    /// What fills the shown view, and how far it has got.
    pub(super) fn readiness(&mut self) -> (&'static str, Readiness) {
        let is_empty = self.list.len() == 0;
        if self.list.messages.total == 0 && self.is_reading_file() {
            return ("the first message", Readiness::Nothing);
        }
        match self.views.shown {
            ViewKind::Records => ("the records", self.views.records.readiness()),
            shown if self.filter.is_filling => {
                let has_row = shown.is_list() && !is_empty && self.filter.anchor <= Some(self.filter.progress);
                ("the filter", if has_row { Readiness::Partial } else { Readiness::Nothing })
            }
            ViewKind::Exchanges => {
                let is_sorting = self.list.messages.order.is_some() && self.views.exchanges.worker.is_busy();
                let is_missing = self.list.exchanges.is_none() || is_sorting;
                ("the exchanges", if is_missing { Readiness::Nothing } else { Readiness::Complete })
            }
            _ => ("this view", self.views.view().map_or(Readiness::Complete, View::readiness)),
        }
    }
}
