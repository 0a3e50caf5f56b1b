//! Going to other messages.

use kafkascope_config::action::Motion;
use kafkascope_formats::list::TimeFormat;
use kafkascope_index::{Step, Wanted};
use ratatui::layout::Position;

use super::List;
use crate::components::context::Context;
use crate::components::request::{InspectorRequest, Requests, TablesRequest, fail, nothing_listed, notify};
use crate::input::place::{Place, message_at};
use crate::input_progress::InputProgress;
use crate::message::pattern::Pattern;

impl List {
    /// Goes to a message and remembers where it came from.
    pub(super) fn jump(&mut self, number: u64, context: &Context) -> Requests {
        if let Some(refusal) = context.refuse_forgotten(number) {
            return refusal;
        }
        if let Some(from) = self.selected().filter(|from| *from != number) {
            self.navigation.note_jump(from);
        }
        self.select(number, context)
    }

    fn select(&mut self, number: u64, context: &Context) -> Requests {
        if let Some(refusal) = context.refuse_forgotten(number) {
            return refusal;
        }
        let mut requests = Requests::none();
        if self.messages().order.as_ref().is_some_and(|order| !order.contains(&number)) {
            self.forget_order();
        }
        if !self.messages().contains(number) {
            // It stays until the filter changes.
            self.pane.messages.update(&[(number, true)].into());
            let is_cleared = self.filter.cleared.is_some_and(|cleared| number <= cleared.last);
            let reason = if is_cleared { "was cleared" } else { "doesn't match the filter" };
            requests.push(notify(format!("#{number} {reason}, but is listed now")));
        }
        self.following.stop();
        self.filter.anchor = None;
        self.scroll_to(number, context);
        requests.and(TablesRequest::MessageSelected(number))
    }

    /// Selects the row of a message, or the next one.
    pub(super) fn scroll_to(&mut self, number: u64, context: &Context) {
        let request = context.index.entry(number).and_then(|entry| entry.request);
        let row = self.pane.row_of(number, request);
        self.pane.scroll.jump(row, self.pane.len(), context.list_height());
    }

    pub(super) fn back(&mut self, context: &Context) -> Requests {
        match self.navigation.back() {
            Some(number) => self.select(number, context),
            None => notify("no earlier position"),
        }
    }

    pub(super) fn go_to_counterpart(&mut self, context: &Context) -> Requests {
        let Some(number) = self.selected() else { return nothing_listed() };
        match context.source.counterpart(number) {
            Ok(other) => self.jump(other, context),
            Err(reason) => notify(reason),
        }
    }

    pub(super) fn next_in_connection(&mut self, step: Step, context: &Context) -> Requests {
        let Some(number) = self.selected() else { return nothing_listed() };
        let Some(entry) = context.index.entry(number) else { return Requests::none() };
        match self.find_next(number, step, Wanted::Connection(entry.connection), context) {
            Some(other) => self.jump(other, context),
            None => notify("no more messages on this connection"),
        }
    }

    /// The next listed message that is wanted.
    pub(crate) fn find_next(&self, from: u64, step: Step, wanted: Wanted, context: &Context) -> Option<u64> {
        context.source.find_next(from, step, wanted, |number| self.messages().contains(number))
    }

    pub(super) fn set_mark(&mut self, letter: char) -> Requests {
        let Some(number) = self.selected() else { return nothing_listed() };
        self.navigation.marks.insert(letter, number);
        notify(format!("marked #{number} as {letter}"))
    }

    pub(super) fn go_to_mark(&mut self, letter: char, context: &Context) -> Requests {
        match self.marks().get(&letter) {
            Some(number) => self.jump(*number, context),
            None => notify(format!("no mark {letter}")),
        }
    }

    /// Goes to the place that was parsed from `text`.
    pub(crate) fn go_to_place(&mut self, text: &str, place: Option<Place>, context: &Context) -> Requests {
        let total = self.messages().total;
        match place {
            Some(Place::Message(number)) if (1..=total).contains(&number) => self.jump(number, context),
            Some(Place::Message(_)) => fail(format!("messages are numbered from 1 to {total}")),
            Some(Place::Correlation(id)) => self.search_for(format!("correlation id {id}"), Pattern::Correlation(id)),
            Some(Place::Time(_)) if context.source.pasted().is_some() => {
                notify("going to a time needs a capture; these are only bytes")
            }
            Some(Place::Time(time)) => {
                let Some(number) = message_at(&context.index, time) else {
                    return fail("the capture ends before that");
                };
                while text.contains(':') && self.pane.time != TimeFormat::Absolute {
                    self.pane.next_time_format();
                }
                let row = self.messages().row_of(number);
                self.jump(self.messages().number(row).unwrap_or(number), context)
            }
            None => fail("expected a message (#42), time (18:33:50, +1.2s), id (c42) or offset (0x2a)"),
        }
    }

    /// Searches for a new pattern, from the cursor on.
    pub(crate) fn search_for(&mut self, text: String, pattern: Pattern) -> Requests {
        self.search.pattern = Some((text, pattern));
        InspectorRequest::SearchFromCursor.into()
    }

    /// Leaving the newest row stops following, and going to the end starts it again.
    pub(crate) fn follow_after(&mut self, motion: Motion, is_at_newest: bool, input: &InputProgress) {
        let is_end = matches!(motion, Motion::Last | Motion::LineEnd) && !input.status().finished;
        self.following.set(is_at_newest && (self.following.is_on() || is_end));
    }

    pub(crate) fn select_newest(&mut self) {
        self.pane.scroll.cursor = self.len().saturating_sub(1);
        self.filter.anchor = None;
    }

    /// Keeps the selected message for a time when a filter lists none.
    pub(crate) fn remember_selected(&mut self) {
        self.navigation.last = self.selected().or(self.navigation.last);
    }

    /// Handles a click at a position in the pane. Returns whether it is on the row that was selected already.
    pub(crate) fn click(&mut self, at: Position) -> bool {
        let Some(line) = at.y.checked_sub(1) else {
            self.pane.press_header(at.x);
            return false;
        };
        let row = self.pane.scroll.top + u64::from(line);
        if row >= self.len() {
            return false;
        }
        self.following.stop();
        std::mem::replace(&mut self.pane.scroll.cursor, row) == row
    }

    pub(crate) fn scroll(&mut self, down: bool, rows: u64, context: &Context) {
        self.pane.scroll.scroll(down, rows, self.pane.len(), context.list_height());
    }
}
