//! What the rows show: their columns, their decoded texts, and exchanges instead of messages.

use kafkascope_base::time::Time;
use kafkascope_config::action::ViewKind;
use kafkascope_formats::time_format::TimeFormat;
use kafkascope_query::row::{Cell, NO_RESPONSE, Pace, Row};

use super::List;
use crate::components::context::Context;
use crate::components::request::{Requests, notify};
use crate::input_progress::InputProgress;
use crate::jobs::exchanges;
use crate::jobs::rows::Job;
use crate::views::Readiness;

impl List {
    /// Shows or hides the column that has a key in the menu of columns.
    pub(super) fn toggle_column(&mut self, key: char, context: &Context) -> Requests {
        if let Some(name) = self.pane.fields.name_of(key) {
            return self.toggle_field(&name, context);
        }
        let layout = self.pane.layout();
        self.pane.columns.toggle(key, layout.as_ref());
        Requests::none()
    }

    pub(super) fn toggle_field(&mut self, name: &str, context: &Context) -> Requests {
        match self.pane.fields.toggle(name, context.decoding.catalog) {
            Ok(is_added) => {
                self.decode_rows_again();
                notify(format!("{} the column {name}", if is_added { "added" } else { "removed" }))
            }
            Err(reason) => notify(reason),
        }
    }

    /// Resizes the column whose header the mouse is holding, if there is one.
    pub(crate) fn drag_header(&mut self, x: u16) {
        self.pane.columns.drag(x);
    }

    /// Shows times in the next format that the shown view has.
    pub(crate) fn next_time_format(&mut self, shown: ViewKind) -> Requests {
        let name = self.pane.next_time_format();
        let has_previous_message = !matches!(shown, ViewKind::Traffic | ViewKind::Records | ViewKind::Packets);
        if self.pane.time == TimeFormat::Delta && !has_previous_message {
            return notify(self.pane.next_time_format());
        }
        notify(name)
    }

    pub(super) fn decode_rows_again(&mut self) {
        self.row_decoder.cancel();
        self.pane.forget_rows();
    }

    /// Takes the decoded rows, and starts to decode the visible ones that are missing.
    pub(crate) fn load_rows(&mut self, context: &Context, input: &InputProgress) {
        let total = self.messages().total;
        self.pane.counterpart =
            self.selected().and_then(|number| self.navigation.counterpart(number, &context.index, total));
        for rows in self.row_decoder.replies() {
            self.pane.add(rows, input.status().first);
        }
        let missing = self.pane.missing_rows(context.list_height());
        if !missing.is_empty() && !self.row_decoder.is_busy() {
            let columns = self.pane.fields.columns();
            self.row_decoder.start(Job { numbers: missing, columns });
        }
    }

    pub(crate) fn is_loading(&self) -> bool {
        self.row_decoder.is_busy()
    }

    pub(crate) fn take_resent(&mut self, input: &InputProgress) {
        self.resent.update(input);
    }

    pub(crate) fn lay_out(&mut self, context: &Context, input: &InputProgress) {
        if self.len() == 0 {
            return;
        }
        let (area, index, open) = (context.panes.areas.list, &context.index, &input.status().open_requests);
        self.pane.update_requests(area.height.into(), |row| {
            if index.outcome(row.index, open).is_unanswered() {
                row.add_note(NO_RESPONSE);
            } else {
                row.remove_note(NO_RESPONSE);
            }
            if self.resent.contains(row.index) {
                row.add_note("resent");
            }
            show_age(row, index.entry(row.index).and_then(|entry| index.age(&entry, open)));
        });
        let has_marks = !self.marks().is_empty() || !self.selected_rows.is_empty();
        self.pane.lay_out(area, self.sorted_by(), has_marks);
    }

    /// Lists the exchanges that were paired, and starts to pair the messages that have changed.
    pub(crate) fn take_exchanges(&mut self, context: &Context, input: &InputProgress) {
        for exchanges::Reply { from, exchanges, is_sorted } in self.pairing.worker.replies() {
            // A list that was just sorted is shown from the top.
            let has_new_order = std::mem::take(&mut self.pairing.has_new_order);
            let keeps_selection = !has_new_order || !is_sorted || self.pane.exchanges.is_none();
            let selected = if keeps_selection { self.filter.anchor.or(self.selected()) } else { None };
            // Its row may only come with a later reply.
            self.filter.anchor = selected;
            self.pane.are_exchanges_sorted = is_sorted;
            let known = self.pane.exchanges.get_or_insert_default();
            known.truncate(from);
            known.extend(exchanges);
            if let Some(selected) = selected {
                self.scroll_to(selected, context);
            }
        }
        // This comes after the replies, because a worker that has just finished may have paired only some matches.
        let may_lag = self.is_filtering() || input.is_open_ended();
        self.pairing.update(self.filter.text.as_deref(), &self.pane.messages, may_lag, &context.clock);
    }

    pub(super) fn leave_exchanges(&mut self, context: &Context) {
        if self.pane.exchanges.is_none() {
            return;
        }
        let selected = self.selected();
        self.pairing.stop();
        self.pane.exchanges = None;
        self.scroll_to(selected.unwrap_or(1), context);
    }

    pub(crate) fn readiness_of_exchanges(&self, input: &InputProgress) -> Readiness {
        let is_pairing = self.pairing.worker.is_busy();
        let is_sorting = is_pairing && self.messages().order.is_some();
        if self.pane.exchanges.is_none() || is_sorting {
            return Readiness::Nothing;
        }
        // The rows may be those of a filter's first matches. A stream gets further matches all the time.
        let lacks_matches = is_pairing && self.messages().subset.is_some();
        if lacks_matches && self.len() == 0 {
            Readiness::Nothing
        } else if lacks_matches && !input.is_stream() {
            Readiness::Partial
        } else {
            Readiness::Complete
        }
    }
}

/// Shows for how long a request has waited, as the least that its latency can be.
fn show_age(row: &mut Row, age: Option<i64>) {
    const TENTH: i64 = Time::SECOND / 10;
    let text = match age.map_or(0, |age| age / TENTH) {
        // Most requests are answered before anyone could read that.
        0 => String::new(),
        tenths @ ..10_000 => format!("≥{}.{} s", tenths / 10, tenths % 10),
        tenths => format!("≥{} min", tenths / 600),
    };
    row.replace(Cell::Latency, &text);
    row.pace = age.map_or_default(Pace::of);
}
