//! Filtering.

use kafkascope_base::units::counted;
use kafkascope_index::MessageBuffer;
use kafkascope_query::filter::Filter;

use super::{App, Mode};
use crate::draw::layout::Pane;
use crate::input::command;
use crate::input::completion::Completion;
use crate::input::prompt::Question;
use crate::jobs::messages::MessageList;
use crate::message::condition::Condition;
use crate::panes::help::{self, Help};

impl App {
    /// Lists only matching messages; all if the filter is empty.
    pub(crate) fn set_filter(&mut self, filter: Option<Filter>) {
        let selected = self.list.selected().or(self.navigation.last);
        self.sorting.worker.cancel();
        self.cancel_scan();
        (self.sorting.by, self.list.messages.order) = (None, None);
        self.filter.worker.cancel();
        (self.filter.progress, self.filter.is_filling) = (0, filter.is_some());
        (self.filter.parsed, self.filter.again) = (filter.clone(), None);
        self.filter.text = filter.as_ref().map(|filter| filter.text.to_string());
        self.list.messages.subset = filter.is_some().then(Vec::new);
        if let Some(filter) = filter {
            self.filter.anchor = selected;
            self.filter.worker.start(filter);
        } else {
            self.scroll_to(selected.unwrap_or(1));
        }
    }

    /// Parses a filter and applies it. An invalid one is shown for correction.
    pub(super) fn enter_filter(&mut self, text: &str) {
        if text == "help" {
            self.mode = Mode::Help(Help::new(help::Subject::FilterFields));
            return;
        }
        match Filter::parse(text, self.decoding.catalog, &self.list.zone) {
            Ok(filter) => self.set_filter(Some(filter).filter(|_| !text.is_empty())),
            Err(error) => {
                self.fail(error.message);
                self.ask(Question::Filter, text);
                if let Mode::Prompt(prompt) = &mut self.mode {
                    prompt.is_selected = false;
                }
                self.suggest();
            }
        }
    }

    /// Applies a filter that the user didn't type, which can be recalled like one.
    pub(super) fn set_filter_text(&mut self, text: &str) {
        self.history.add(Question::Filter, text);
        self.enter_filter(text);
    }

    /// Updates what the prompt shows while a filter or a command is typed.
    pub(super) fn suggest(&mut self) {
        let Mode::Prompt(prompt) = &mut self.mode else { return };
        if prompt.question.takes_commands() && prompt.completion.selected.is_none() {
            prompt.completion = command::completion(prompt.parts().0, prompt.question == Question::Offset);
        } else if prompt.question == Question::Filter {
            let catalog = self.decoding.catalog;
            prompt.error = Filter::parse(prompt.text(), catalog, &self.list.zone).err();
            if prompt.completion.selected.is_none() {
                prompt.completion = Completion::new(prompt.parts().0, catalog, &self.seen.values);
            }
        }
    }

    pub(super) fn take_seen_values(&mut self) {
        for values in self.seen.worker.replies() {
            self.seen.values = values;
            self.suggest();
        }
    }

    /// Adds the selected field to the filter, or asks which property of the selected message to add.
    pub(super) fn filter_by_selection(&mut self, is_excluded: bool) {
        let Some(number) = self.selected() else { return };
        let catalog = self.decoding.catalog;
        if let Some(view) = self.message.decoded(number).filter(|_| self.panes.focus != Pane::List) {
            match Condition::of_node(&view.message, view.tree.selected(), catalog) {
                Ok(condition) => self.add_condition(&condition, is_excluded),
                Err(reason) => self.notify(reason),
            }
            return;
        }
        match self.index.message(number, &mut MessageBuffer::default()) {
            Ok(message) => self.mode = Mode::ConditionMenu(Condition::of_message(&message, catalog), is_excluded),
            Err(error) => self.fail(error.to_string()),
        }
    }

    pub(super) fn add_condition(&mut self, condition: &Condition, is_excluded: bool) {
        let operator = if is_excluded { "!=" } else { "==" };
        self.narrow_filter(&format!("{} {operator} {}", condition.field, condition.value));
    }

    /// Lists only those of the listed messages that match a filter.
    pub(super) fn narrow_filter(&mut self, condition: &str) {
        let text = match &self.filter.text {
            Some(text) if text == condition => return,
            Some(text) => {
                let parse = |text: &str| Filter::parse(text, self.decoding.catalog, &self.list.zone);
                let both = parse(text).and_then(|filter| Ok(filter.and(parse(condition)?)));
                both.map_or_else(|_| format!("{text} {condition}"), |filter| filter.text.into())
            }
            None => condition.to_owned(),
        };
        self.set_filter_text(&text);
    }

    pub(super) fn take_filter_replies(&mut self) {
        for reply in self.filter.worker.replies() {
            if let Some(again) = &mut self.filter.again {
                again.update(&reply.changes);
                if reply.checked < self.filter.progress {
                    continue;
                }
                self.finish_filtering_again();
            } else {
                self.change_matches(|messages| messages.update(&reply.changes));
            }
            self.filter.progress = reply.checked;
            if let Some(anchor) = self.filter.anchor.filter(|anchor| *anchor <= reply.checked) {
                self.scroll_to(anchor);
            }
            if reply.unreadable > 0 {
                self.fail(format!(
                    "{} not listed",
                    counted(reply.unreadable, "unreadable message", "unreadable messages")
                ));
            }
        }
        self.filter.is_filling &= self.is_filtering() || self.filter.worker.is_busy() && !self.input.is_open_ended();
    }

    /// Changes the matches of the filter. A late response can add or remove earlier rows, which must not take the
    /// message from a user who is looking at it.
    pub(super) fn change_matches(&mut self, change: impl FnOnce(&mut MessageList)) {
        if self.moves_to_newest() || self.filter.is_filling && self.filter.anchor.is_some() {
            change(&mut self.list.messages);
            self.list.scroll.cursor = self.list.scroll.cursor.min(self.list.len().saturating_sub(1));
        } else {
            let is_shown = self.views.shown.is_list() || self.views.opened.is_some();
            let is_opened = self.panes.focus != Pane::List || self.reading.is_open();
            let is_held = is_shown && (is_opened || self.input.is_stream());
            if let Some(kept) = self.list.change_around_selection(change, is_held) {
                self.notify(format!("#{kept} doesn't match the filter any more, but stays listed"));
            }
        }
    }

    /// Whether the filter is on its first way through the messages. Afterwards, it is only briefly behind a stream.
    pub(super) fn is_filling(&self) -> bool {
        self.filter.is_filling && self.is_filtering()
    }

    /// Whether the filter hasn't seen all messages yet.
    pub(super) fn is_filtering(&self) -> bool {
        self.filter.worker.is_busy() && self.filter.progress < self.list.messages.total
    }
}
