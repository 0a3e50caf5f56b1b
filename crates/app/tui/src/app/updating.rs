//! What follows each event: the components take what the index and the workers have found, and get their areas.

use std::time::Instant;

use kafkascope_config::action::ViewKind;
use ratatui::layout::Rect;

use super::{App, around};
use crate::clock::Clock;
use crate::components::list::CursorRule;
use crate::components::request::{Requests, TablesRequest, fail, notify};
use crate::draw::layout::{Demands, Pane};
use crate::event::Effect;
use crate::screen::needs_status_line;

impl App {
    /// Begins an update.
    pub(crate) fn set_time(&mut self, now: Instant) {
        self.context.clock = Clock::at(now);
    }

    /// Brings the state up to date after an event, with the keys that no longer have to wait.
    pub(crate) fn update(&mut self, window: Rect) -> Vec<Effect> {
        self.context.window = window;
        self.refresh();
        while !self.input.may_leave() && self.replay_next() {
            self.refresh();
        }
        self.take_effects()
    }

    pub(super) fn take_effects(&mut self) -> Vec<Effect> {
        self.effects.drain(..).chain(self.workers.take_tasks().into_iter().map(Effect::Run)).collect()
    }

    /// When the state changes without any event.
    pub(crate) fn timer(&self) -> Option<Instant> {
        self.context.clock.timer()
    }

    /// Whether something visible isn't decoded yet.
    pub(crate) fn is_loading(&self) -> bool {
        self.inspector.panes().is_loading() || self.tables.is_loading() || self.list.is_loading()
    }

    pub(crate) fn report_panic(&mut self, sentence: &str) {
        self.has_panicked = true;
        // They may have been typed for the result that is missing now.
        self.typeahead.clear();
        self.handle(fail(sentence));
    }

    /// Takes the results, and starts the work that the state asks for. Each step sees what the earlier ones asked for.
    fn refresh(&mut self) {
        self.step(|app| app.input.take_opened());
        self.step(Self::take_input);
        self.divide_window();
        self.step(|app| app.list.apply_topic_names(&app.context, app.input.progress()));
        self.step(|app| app.list.take_matches(app.cursor_rule(), &app.context, app.input.progress()));
        self.step(|app| app.list.note_hidden_processes(&app.context));
        self.list.take_resent(self.input.progress());
        self.step(|app| app.list.take_sorted());
        self.dialogs.take_seen_values();
        self.step(|app| app.list.take_search_replies(app.inspector.stays_in_changed_copy(&app.context), &app.context));
        self.step(|app| app.inspector.take_copied());
        self.step(|app| app.inspector.take_changed(&app.context));
        self.step(|app| app.input.take_saved(app.typeahead.has_save(), &app.context));
        if self.tables.shown() == ViewKind::Exchanges {
            self.list.take_exchanges(&self.context, self.input.progress());
        }
        self.step(|app| app.inspector.take_comparison());
        // Results can move the focus, and with it a pane.
        self.divide_window();
        self.refresh_tables();
        self.step(Self::inspect_selected);
        self.take_decoded();
        self.inspector.mark_matches(&self.list);
        self.inspector.free_messages();
        self.lay_out();
    }

    fn step(&mut self, step: impl FnOnce(&mut Self) -> Requests) {
        let requests = step(self);
        self.handle(requests);
    }

    fn take_input(&mut self) -> Requests {
        let requests = self.input.update(&self.context);
        self.step(Self::follow_forgetting);
        self.list.count_messages(&self.context, self.input.progress());
        requests
    }

    /// With a ring, the index forgets its oldest messages. The components then drop all that they have of them, even
    /// during a pause. Only TCP figures and the counts of losses and faults still cover the whole capture.
    fn follow_forgetting(&mut self) -> Requests {
        let forgotten = self.context.index.forgotten();
        if forgotten == self.context.forgotten {
            return Requests::none();
        }
        let is_first = self.context.forgotten.messages == 0 && forgotten.messages > 0;
        if is_first && self.notice.is_none() {
            self.handle(notify("the oldest messages are forgotten from now on; the ring isn't affected"));
        }
        self.context.forgotten = forgotten;
        self.tables.forget(forgotten);
        self.list.forget(forgotten.messages)
    }

    /// Whether the cursor moves to new messages now. What is typed after `:` may be an offset in the selected one.
    fn moves_to_newest(&self) -> bool {
        self.list.following().is_on() && !self.dialogs.takes_command()
    }

    fn cursor_rule(&self) -> CursorRule {
        let is_opened = !self.context.has_focus(Pane::List) || self.inspector.has_overlay();
        if self.moves_to_newest() {
            CursorRule::MovesToNewest
        } else if self.tables.shows_selected_message() && (is_opened || self.input.progress().is_stream()) {
            CursorRule::HoldsMessage
        } else {
            CursorRule::StaysIfListed
        }
    }

    fn refresh_tables(&mut self) {
        if self.context.source.pasted().is_some() {
            return;
        }
        self.tables.update(self.moves_to_newest(), around!(self));
        if self.starts_with_connections() {
            self.handle(TablesRequest::Show(ViewKind::Connections));
            self.tables.update(self.moves_to_newest(), around!(self));
        }
        self.step(|app| app.tables.take_results(around!(app)));
        // The rows can change the area of the table, and another area can need other rows.
        self.tables.lay_out(&self.context);
        self.tables.load_rows();
    }

    /// A capture without messages starts with its connections, unless the user has done something already.
    fn starts_with_connections(&self) -> bool {
        let is_untouched =
            !self.is_touched && self.tables.shown() == ViewKind::Messages && self.list.filter().text.is_none();
        is_untouched && self.tables.views().reports.has_only_connections && self.input.progress().status().finished
    }

    /// Gives the inspector the message that the list has selected.
    fn inspect_selected(&mut self) -> Requests {
        if self.moves_to_newest() {
            self.list.select_newest();
        }
        // While a filter fills the list, the selected message stays until its row is known.
        if self.list.selected() == self.inspector.panes().wanted || self.list.awaits_anchor() {
            return Requests::none();
        }
        self.list.remember_selected();
        self.inspector.select_message(self.list.selected(), &self.context)
    }

    fn take_decoded(&mut self) {
        self.list.load_rows(&self.context, self.input.progress());
        self.inspector.load_packet(&self.context);
        for decoded in self.inspector.take_decoded() {
            let is_readable = decoded.is_ok();
            self.step(|app| app.inspector.show_decoded(decoded, &app.context));
            if is_readable {
                self.divide_window();
            }
        }
    }

    /// Gives each pane its area.
    pub(super) fn divide_window(&mut self) {
        let window = self.context.window;
        let demands = Demands {
            status_line: self.context.source.pasted().is_none() && needs_status_line(window),
            live_line: self.screen().live_line().is_some(),
            list_height: self.needed_list_height(),
            extra_digits: self.inspector.extra_digits(),
            cause_lines: self.inspector.cause(&self.context).map_or(0, |cause| cause.height(window.width)),
            hex_width: self.inspector.panes().hex.width,
        };
        let context = &mut self.context;
        context.panes.resize(window, demands);
        if let Some(pasted) = context.source.pasted() {
            (context.panes.areas.list, context.pasted.notes) = pasted.divide(context.panes.areas.list);
        }
    }

    /// The rows that the list needs with its header, if it won't grow. The panes below must not move with each message.
    fn needed_list_height(&self) -> Option<u16> {
        if let Some(pasted) = self.context.source.pasted() {
            return Some(pasted.height(self.context.window));
        }
        let is_complete = self.input.progress().status().finished && !self.list.filter().is_filling;
        if !is_complete || !self.tables.shows_list() || self.list.len() == 0 {
            return None;
        }
        u16::try_from(self.list.len() + 1).ok()
    }

    /// Lets the visible panes scroll and wrap for their areas, so that drawing has nothing to change.
    fn lay_out(&mut self) {
        if self.tables.shows_list() {
            self.list.lay_out(&self.context, self.input.progress());
        }
        if !self.tables.covers_panes() {
            self.inspector.lay_out(&self.context);
        }
        self.inspector.lay_out_overlay(&self.context);
        self.dialogs.lay_out(&self.context);
    }
}
