//! Keys that are typed before the result that they apply to exists. They wait for it, in order.

use std::collections::VecDeque;
use std::time::{Duration, Instant};

use super::{App, Request};
use crate::config::action::{Action, Motion};
use crate::config::keys::Key;
use crate::tui::draw::layout::Pane;
use crate::tui::views::{Readiness, ViewKind};

#[derive(Debug, Default)]
pub(in crate::tui) struct Typeahead {
    queue: VecDeque<Input>,
    /// What the first one is waiting for, and since when.
    obstacle: Option<(&'static str, Instant)>,
}

#[derive(Debug)]
enum Input {
    Action(Action),
    Key(Key),
    Paste(String),
}

/// After this time the user has seen the wait, so Esc is meant to end it.
const REACTION_TIME: Duration = Duration::from_millis(500);

impl Typeahead {
    pub(in crate::tui) fn is_empty(&self) -> bool {
        self.queue.is_empty()
    }

    /// What the keys are waiting for.
    pub(super) fn obstacle(&self) -> Option<&'static str> {
        self.obstacle.filter(|_| !self.is_empty()).map(|(what, _)| what)
    }
}

impl App<'_, '_> {
    pub(in crate::tui) fn key(&mut self, key: Key) {
        self.capture.piped.is_user_active = true;
        let is_noticed = self.typeahead.obstacle.is_some_and(|(_, since)| since.elapsed() > REACTION_TIME);
        if self.typeahead.is_empty() {
            self.press(key);
        } else if self.keymap.is_bound(key, Action::Cancel) || is_noticed && self.keymap.is_bound(key, Action::Escape) {
            self.typeahead = Typeahead::default();
            self.cancel();
            self.notify("cancelled");
        } else {
            self.typeahead.queue.push_back(Input::Key(key));
        }
    }

    pub(in crate::tui) fn paste(&mut self, text: &str) {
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
        let since = self.typeahead.obstacle.map_or_else(Instant::now, |(_, since)| since);
        self.typeahead.obstacle = Some((what, since));
        self.defer(action);
        false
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
        if self.search.worker.is_busy() {
            return Some("the search");
        }
        if self.sorting.worker.is_busy() {
            return Some("the sort");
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
        (self.message.is_loading() && !only_moves && !self.is_covered()).then_some("the message")
    }

    /// What fills the shown view, and how far it has got.
    pub(super) fn readiness(&mut self) -> (&'static str, Readiness) {
        let (status, is_empty) = (&self.capture.status, self.list.len() == 0);
        if self.list.messages.total == 0 && !self.is_live() && !status.finished && !self.capture.paused {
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
            ViewKind::Traffic => ("the histogram", self.views.traffic.readiness()),
            _ => ("this view", self.page().map_or(Readiness::Complete, |pane| pane.readiness())),
        }
    }
}
