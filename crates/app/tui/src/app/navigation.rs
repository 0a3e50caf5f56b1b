//! Going to other messages.

use kafkascope_base::time::Time;
use kafkascope_config::action::Action;
use kafkascope_formats::list::TimeFormat;
use kafkascope_index::{Step, Wanted};

use super::App;
use crate::draw::layout::Pane;
use crate::input::place::{Offset, Place, message_at};
use crate::jobs::problem::ProblemJob;
use crate::message::pattern::Pattern;
use crate::panes::view::{AnyView, Destination};
use crate::views::ViewKind;

impl App {
    /// Goes to a message and remembers where it came from.
    pub(crate) fn jump(&mut self, number: u64) {
        if self.refuse_forgotten(number) {
            return;
        }
        if let Some(from) = self.list.selected().filter(|from| *from != number) {
            self.navigation.note_jump(from);
        }
        self.select(number);
    }

    fn select(&mut self, number: u64) {
        if self.refuse_forgotten(number) {
            return;
        }
        if self.list.messages.order.as_ref().is_some_and(|order| !order.contains(&number)) {
            (self.sorting.by, self.list.messages.order) = (None, None);
        }
        if !self.list.messages.contains(number) {
            // It stays until the filter changes.
            self.list.messages.update(&[(number, true)].into());
            self.notify(format!("#{number} doesn't match the filter, but is listed now"));
        }
        self.following.stop();
        self.filter.anchor = None;
        self.scroll_to(number);
        self.views.ladder.select(number);
    }

    /// Selects the row of a message, or the next one.
    pub(super) fn scroll_to(&mut self, number: u64) {
        let request = self.index.entry(number).and_then(|entry| entry.request);
        let (row, len) = (self.list.row_of(number, request), self.list.len());
        self.list.scroll.jump(row, len, self.list_height());
    }

    /// The selected message. Shows a notice if there is none.
    pub(super) fn selected(&mut self) -> Option<u64> {
        let number = self.list.selected();
        if number.is_none() {
            self.notify("no messages are listed");
        }
        number
    }

    /// Whether the panes show the selected message or packet. Shows a notice if they don't.
    pub(super) fn has_fields(&mut self) -> bool {
        let (is_shown, error) = if self.message.packet.is_some() {
            (self.message.shown().is_some() && !self.message.is_loading(), "this packet isn't decoded")
        } else {
            let Some(number) = self.selected() else { return false };
            (self.message.decoded(number).is_some(), "this message isn't decoded")
        };
        if !is_shown {
            self.fail(error);
        }
        is_shown
    }

    pub(super) fn back(&mut self) {
        match self.navigation.back() {
            Some(number) => self.select(number),
            None => self.notify("no earlier position"),
        }
    }

    pub(super) fn go_to_counterpart(&mut self) {
        let Some(number) = self.selected() else { return };
        match self.source.counterpart(number) {
            Ok(other) => self.jump(other),
            Err(reason) => self.notify(reason),
        }
    }

    pub(super) fn next_in_connection(&mut self, step: Step) {
        let Some(number) = self.selected() else { return };
        let Some(connection) = self.index.entry(number).map(|entry| entry.connection) else { return };
        match self.next(number, step, Wanted::Connection(connection)) {
            Some(other) => self.jump(other),
            None => self.notify("no more messages on this connection"),
        }
    }

    /// Goes to the next fault or error code in the selected message, or to the next message with one.
    pub(super) fn next_problem(&mut self, step: Step) {
        let Some(number) = self.selected() else { return };
        let height = self.panes.areas.tree.height;
        let forward = step == Step::Forward;
        let wraps_around = self.stays_in_changed_copy();
        if let Some(view) = self.message.decoded(number) {
            let mut problem = view.message.next_problem(view.tree.start_of_search(), forward);
            if wraps_around {
                problem = problem.or_else(|| view.message.next_problem(if forward { 0 } else { u32::MAX }, forward));
            }
            if let Some(problem) = problem {
                return AnyView::select(view, problem, height);
            }
        }
        if wraps_around {
            return self.notify("this copy has no faults or errors");
        }
        let known = self.next(number, step, Wanted::Problem);
        let messages = self.list.messages.in_capture_order();
        self.search.find_problem(ProblemJob { from: number, step, known, messages });
    }

    /// Shows what the search for a fault or error code has found.
    pub(super) fn go_to_problem(&mut self, message: Option<u64>, step: Step) {
        let Some(other) = message else {
            let notice = self.no_more_problems(step);
            return self.notify(notice);
        };
        self.message.destination = Some((other, Destination::Problem(step)));
        self.jump(other);
    }

    /// Says that the search has ended. In live traffic, it starts at the newest message, so all problems are earlier.
    fn no_more_problems(&self, step: Step) -> String {
        if step == Step::Backward {
            return "no earlier faults or errors".to_owned();
        }
        let earlier = self.list.selected().and_then(|number| self.next(number, Step::Backward, Wanted::Problem));
        match (earlier, self.keymap.way_to(Action::PreviousProblem)) {
            (Some(number), Some(key)) => format!("no later faults or errors; {key} goes back to #{number}"),
            _ => "no later faults or errors".to_owned(),
        }
    }

    /// The next listed message that is wanted.
    pub(super) fn next(&self, from: u64, step: Step, wanted: Wanted) -> Option<u64> {
        self.source.find_next(from, step, wanted, |number| self.list.messages.contains(number))
    }

    pub(super) fn mark(&mut self, letter: char, go: bool) {
        match (go, self.navigation.marks.get(&letter)) {
            (true, Some(number)) => self.jump(*number),
            (true, None) => self.notify(format!("no mark {letter}")),
            (false, _) => {
                let Some(number) = self.selected() else { return };
                self.navigation.marks.insert(letter, number);
                self.notify(format!("marked #{number} as {letter}"));
            }
        }
    }

    /// Goes to the byte or the message that was entered. Returns false if it may be in the unread part of a file.
    pub(super) fn go_to(&mut self, text: &str, in_bytes: bool) -> bool {
        let start = self.input.status().first.unwrap_or(Time::from_nanoseconds(0));
        let end = self.index.entry(self.list.messages.total).map_or(start, |entry| entry.time);
        let (offset, place) = (Offset::parse(text, in_bytes), Place::parse(text, start, end, &self.list.zone));
        if self.views.shown == ViewKind::Packets && offset.is_none() {
            return self.go_to_packet(place);
        }
        let is_ahead = match place.filter(|_| offset.is_none()) {
            Some(Place::Message(number)) => number > self.list.messages.total,
            Some(Place::Time(time)) => time > end,
            _ => false,
        };
        if is_ahead && self.input.is_reading_file() {
            return false;
        }
        // These views have a row for any message. Others would hide it.
        let has_row = matches!(self.views.shown, ViewKind::Traffic | ViewKind::Records)
            && offset.is_none()
            && !matches!(place, Some(Place::Correlation(_)));
        if self.is_covered() && !has_row && (offset.is_some() || place.is_some()) {
            self.show(ViewKind::Messages);
        }
        match offset {
            Some(offset) => self.go_to_offset(offset),
            None => self.go_to_place(text, place),
        }
        if has_row && let Some(entry) = self.list.selected().and_then(|number| self.index.entry(number)) {
            match place {
                Some(Place::Time(time)) if time <= end => self.views.traffic.select(time),
                Some(_) if !is_ahead => self.views.traffic.select(entry.time),
                _ => return true,
            }
            self.views.records.select(Some(entry.index));
        }
        true
    }

    fn go_to_packet(&mut self, place: Option<Place>) -> bool {
        let (first, count) = (self.forgotten.packets + 1, self.input.packets());
        match place {
            Some(Place::Message(number)) if number > count && self.input.is_reading_file() => return false,
            Some(Place::Message(number)) if (first..=count).contains(&number) => {
                self.views.packets.go_to(number);
                self.following.stop();
            }
            _ => self.fail(format!("expected a packet from {first} to {count}, or an offset (0x2a)")),
        }
        true
    }

    fn go_to_place(&mut self, text: &str, place: Option<Place>) {
        match place {
            Some(Place::Message(number)) if (1..=self.list.messages.total).contains(&number) => self.jump(number),
            Some(Place::Message(_)) => {
                self.fail(format!("messages are numbered from 1 to {}", self.list.messages.total));
            }
            Some(Place::Correlation(id)) => {
                self.search.pattern = Some((format!("correlation id {id}"), Pattern::Correlation(id)));
                self.search_first();
            }
            Some(Place::Time(_)) if self.source.pasted().is_some() => {
                self.notify("going to a time needs a capture; these are only bytes");
            }
            Some(Place::Time(time)) => match message_at(&self.index, time) {
                Some(number) => {
                    while text.contains(':') && self.list.time != TimeFormat::Absolute {
                        self.list.next_time_format();
                    }
                    let row = self.list.messages.row_of(number);
                    self.jump(self.list.messages.number(row).unwrap_or(number));
                }
                None => self.fail("the capture ends before that"),
            },
            None => self.fail("expected a message (#42), time (18:33:50, +1.2s), id (c42) or offset (0x2a)"),
        }
    }

    fn go_to_offset(&mut self, offset: Offset) {
        let (has_fields, offsets) = (self.has_fields(), self.message.hex.offsets);
        let Some(view) = self.message.shown_mut().filter(|_| has_fields) else { return };
        let outcome = view.hex.go_to(&view.message, offset, offsets).or_else(|error| match offset {
            // The tree beside decompressed data also has offsets in the frame.
            Offset::Shown(label) => view.hex.go_to(&view.message, Offset::In(0, label), offsets).or(Err(error)),
            _ => Err(error),
        });
        if let Err(error) = outcome {
            return self.fail(error);
        }
        view.sync_tree(self.panes.areas.tree.height);
        if let (Offset::Shown(label), 1..) = (offset, view.hex.buffer) {
            self.notify(format!("this is in the decompressed data; #0:{label:#06x} would be in the frame"));
        }
        self.message.remember_field();
        self.following.stop();
        // Only this pane has a cursor on a byte.
        self.panes.focus(Pane::Hex);
    }
}
