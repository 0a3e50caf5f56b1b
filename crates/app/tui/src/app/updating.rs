//! What follows each event: takes over what the index and the workers have found, and lays out the panes.

use std::time::Instant;

use kafkascope_base::text::sanitize;
use kafkascope_protocol::values::FailureKind;
use kafkascope_query::row::NO_RESPONSE;
use ratatui::layout::Rect;

use super::pasted::wrong_byte;
use super::screen::needs_status_line;
use super::{App, Mode};
use crate::clock::Clock;
use crate::draw::layout::Demands;
use crate::event::Effect;
use crate::message::offsets::MIN_DIGITS;
use crate::panes::view::Destination;
use crate::table::Table;

impl App {
    /// Begins an update.
    pub(crate) fn set_time(&mut self, now: Instant) {
        self.clock = Clock::at(now);
    }

    /// Brings the state up to date after an event, with the keys that no longer have to wait.
    pub(crate) fn update(&mut self, window: Rect) -> Vec<Effect> {
        self.window = window;
        self.refresh();
        while self.leave_request.is_none() && self.replay_next() {
            self.refresh();
        }
        self.take_effects()
    }

    pub(super) fn take_effects(&mut self) -> Vec<Effect> {
        self.effects.drain(..).chain(self.workers.take_tasks().into_iter().map(Effect::Run)).collect()
    }

    /// When the state changes without any event.
    pub(crate) fn timer(&self) -> Option<Instant> {
        self.clock.timer()
    }

    /// Whether something visible isn't decoded yet.
    pub(crate) fn is_loading(&self) -> bool {
        self.message.is_loading() || self.views.table().is_some_and(Table::is_loading) || self.decoders.rows.is_busy()
    }

    pub(crate) fn report_panic(&mut self, sentence: &str) {
        self.is_impaired = true;
        // They may have been typed for the result that is missing now.
        self.typeahead.clear();
        self.fail(sentence);
    }

    /// Takes the results, and starts the work that the state asks for.
    fn refresh(&mut self) {
        self.take_opened();
        self.take_input();
        self.divide_window();
        self.apply_topic_names();
        self.take_filter_replies();
        self.resent.update(&self.input);
        self.take_sorted();
        self.take_seen_values();
        self.take_search_replies();
        self.take_copied();
        self.take_changed();
        self.take_saved();
        self.refresh_exchanges();
        self.take_comparison();
        // Results can move the focus, and with it a pane.
        self.divide_window();
        self.refresh_views();
        self.decode_selected();
        self.take_decoded();
        self.mark_matches();
        self.lay_out();
    }

    fn take_input(&mut self) {
        let news = self.input.update(&self.clock);
        self.follow_forgetting();
        self.count_messages();
        if news.needs_repaint {
            self.effects.push(Effect::Clear);
        }
        if let Some(error) = news.error {
            self.fail(error);
        }
    }

    pub(super) fn count_messages(&mut self) {
        let total = self.source.pasted().map_or(self.input.messages(), |pasted| pasted.len());
        self.list.messages.total = total.max(self.forgotten.messages);
        self.following.update(self.input.description(), total);
    }

    /// Whether the cursor moves to new messages now. What is typed after `:` may be an offset in the selected one.
    pub(super) fn moves_to_newest(&self) -> bool {
        self.following.is_on() && !matches!(&self.mode, Mode::Prompt(prompt) if prompt.question.takes_commands())
    }

    /// Gives each pane its area.
    pub(super) fn divide_window(&mut self) {
        let digits = self.message.shown().map_or(MIN_DIGITS, |view| {
            let offsets = self.message.hex.offsets;
            offsets.width(&view.message, 0).max(offsets.width(&view.message, view.hex.buffer))
        });
        let demands = Demands {
            status_line: self.source.pasted().is_none() && needs_status_line(self.window),
            live_line: self.live_line().is_some(),
            list_height: self.needed_list_height(),
            extra_digits: (digits - MIN_DIGITS) as u16,
            cause_lines: self.cause().map_or(0, |cause| cause.height(self.window.width)),
            hex_width: self.message.hex.width,
        };
        self.panes.resize(self.window, demands);
        self.lay_out_notes();
    }

    /// The rows that the list needs with its header, if it won't grow. The panes below it must not move with each message.
    fn needed_list_height(&self) -> Option<u16> {
        if let Some(pasted) = self.source.pasted() {
            return Some(pasted.height(self.window));
        }
        let is_complete = self.input.status().finished && !self.filter.is_filling;
        if !is_complete || !self.views.shown.is_list() || self.list.len() == 0 {
            return None;
        }
        u16::try_from(self.list.len() + 1).ok()
    }

    /// Lets the visible panes scroll and wrap for their areas, so that drawing has nothing to change.
    fn lay_out(&mut self) {
        let areas = self.panes.areas;
        if self.views.shown.is_list() && self.list.len() > 0 {
            let (index, resent) = (&self.index, &self.resent);
            self.list.add_notes(areas.list.height.into(), |request| {
                [index.outcome(request).is_lost().then_some(NO_RESPONSE), resent.contains(request).then_some("resent")]
            });
            let has_marks = !self.navigation.marks.is_empty() || !self.sorting.rows.is_empty();
            self.list.lay_out(areas.list, self.sorted_by(), has_marks);
        }
        if !self.is_covered() {
            self.message.lay_out(&areas);
        }
        self.reading.lay_out(self.body_area());
        if let Mode::Help(help) = &mut self.mode {
            help.lay_out(&self.keymap, self.subject.proxy.as_ref(), self.window, self.theme);
        }
    }

    fn decode_selected(&mut self) {
        if self.moves_to_newest() {
            self.list.scroll.cursor = self.list.len().saturating_sub(1);
            self.filter.anchor = None;
        }
        // While a filter fills the list, the selected message stays until its row is known.
        let is_filling = self.filter.anchor.is_some_and(|anchor| self.is_filtering() && self.filter.progress < anchor);
        let selected = self.list.selected();
        if selected != self.message.wanted && !is_filling {
            if self.message.has_changed_copy() {
                self.message.end_changed_copy();
                self.notify("the changed copy was discarded");
            }
            self.message.wanted = selected;
            self.message.unreadable = None;
            self.navigation.last = selected.or(self.navigation.last);
            // Only the match of a search matters more than the wrong byte of a paste.
            if let (Some(pasted), Some(number)) = (self.source.pasted(), selected)
                && !matches!(self.message.destination, Some((wanted, Destination::Match(_))) if wanted == number)
                && let Some(destination) = wrong_byte(pasted, number)
            {
                self.message.destination = Some((number, destination));
            }
            match selected {
                Some(number) => self.decoders.message.start(number),
                None => self.message.clear(),
            }
        }
        self.list.counterpart =
            selected.and_then(|number| self.navigation.counterpart(number, &self.index, self.list.messages.total));
    }

    fn take_decoded(&mut self) {
        for rows in self.decoders.rows.replies() {
            self.list.add(rows, self.input.status().first);
        }
        let missing = self.list.missing_rows(self.list_height());
        if !missing.is_empty() && !self.decoders.rows.is_busy() {
            self.decoders.rows.start((missing, self.list.fields.columns()));
        }
        self.load_packet();
        for message in self.decoders.message.replies() {
            match message {
                Ok(message) => {
                    if let Some(failure) = message.tree.failure(FailureKind::Unavailable) {
                        self.fail(failure.reason.to_string());
                    }
                    self.message.show(*message, self.panes.areas.tree.height);
                    self.divide_window();
                }
                Err(error) => {
                    self.message.clear();
                    let error = format!("#{}: {error}", self.message.wanted.unwrap_or_default());
                    self.message.unreadable = Some(sanitize(&error));
                    self.fail(error);
                }
            }
        }
    }
}
