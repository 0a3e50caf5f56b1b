//! Passes requests to their components, and carries out those that concern several.

use kafkascope_config::action::{Motion, ViewKind};

use super::{App, around};
use crate::components::request::{ListRequest, Request, Requests, TablesRequest, fail, notify};
use crate::draw::layout::Pane;
use crate::input::place::{Offset, Place};
use crate::input::typeahead::{Deferred, REST_OF_FILE};
use crate::leave_request::Next;
use crate::message::pattern::Pattern;
use crate::screen::{Notice, Undo};

impl App {
    /// Carries out requests, and all that they lead to.
    pub(crate) fn handle(&mut self, requests: impl Into<Requests>) {
        for request in requests.into() {
            let further = self.route(request);
            self.handle(further);
        }
    }

    fn route(&mut self, request: Request) -> Requests {
        match request {
            Request::List(request) => return self.list.handle(request, &self.context, self.input.progress()),
            Request::Inspector(request) => return self.inspector.handle(request, &self.context, &self.list),
            Request::Tables(request) => return self.tables.handle(request, around!(self)),
            Request::Dialogs(request) => self.dialogs.handle(request),
            Request::Input(request) => return self.input.handle(request, &self.context, &self.list),

            Request::Notify(text) => self.notice = Some(Notice::plain(&text)),
            Request::Fail(text) => self.notice = Some(Notice::error(&text)),
            Request::ClearNotice => self.notice = None,
            Request::Focus(pane) => self.context.panes.focus(pane),
            Request::DragSelectsIn(pane) => self.context.panes.selecting = Some(pane),
            Request::SetTheme(background) => return self.switch_theme(Some(background)),
            Request::Effect(effect) => self.effects.push(effect),

            Request::Submit(action) => _ = self.submit(action),
            Request::Defer(deferred) => self.typeahead.defer(deferred),
            Request::Wait(what, deferred) => {
                self.typeahead.wait_for(what, self.context.clock.now());
                self.typeahead.defer(deferred);
            }
            Request::DropWaitingKeys => self.typeahead.clear(),
            Request::Cancel => return self.cancel().unwrap_or_default(),

            Request::GoTo { text, in_bytes } => return self.go_to(text, in_bytes),
            Request::JumpKeepingNotice(number) => {
                let earlier = self.notice.take();
                self.handle(ListRequest::Jump(number));
                self.notice = earlier.or(self.notice.take());
            }
            Request::CursorMoved { motion, is_at_last_row } => self.follow_after(motion, is_at_last_row),
            Request::Search(text) => return self.search(text),
            Request::UndoableFilter(change) => {
                let before = self.tables.position(around!(self));
                self.handle(change);
                self.tables.remember_if_filtered(before, &self.list);
            }
            Request::ChooseWhatToSave(letter) => {
                return self.input.choose_what_to_save(letter, self.screen().savable(), &self.context, &self.list);
            }
            Request::Leave(mut request) => {
                if !matches!(request.next, Next::Nothing) {
                    request.typed.extend(self.typeahead.take_typed());
                }
                return self.input.leave(request, &self.context);
            }
        }
        Requests::none()
    }

    fn follow_after(&mut self, motion: Motion, is_at_last_row: bool) {
        // A sorted order gets no new rows.
        let is_sorted = match self.tables.views().table() {
            Some(table) => table.sorted_by().is_some(),
            None => self.list.sort_key().is_some(),
        };
        self.list.follow_after(motion, is_at_last_row && !is_sorted, self.input.progress());
    }

    /// Searches the viewer, the table or the messages. An empty text repeats the last search.
    fn search(&mut self, text: String) -> Requests {
        let is_in_table = self.screen().is_in_table();
        if text.is_empty() && is_in_table {
            return self.tables.search(None, true, &self.context);
        }
        if text.is_empty() {
            return self.inspector.search_next(true, &self.context, &self.list);
        }
        match Pattern::parse(&text, self.context.has_focus(Pane::Hex)) {
            Ok(pattern) if self.inspector.has_viewer() => self.inspector.search_value(&text, &pattern),
            Ok(pattern) if is_in_table => self.tables.search(Some((text, pattern)), true, &self.context),
            Ok(pattern) => self.list.search_for(text, pattern),
            Err(error) => fail(error),
        }
    }

    /// Goes to the byte, the message or the packet that was entered. Waits if it may be in the unread part of a file.
    pub(super) fn go_to(&mut self, text: String, in_bytes: bool) -> Requests {
        if let Some(offset) = Offset::parse(&text, in_bytes, self.inspector.offsets().radix()) {
            self.uncover_panes();
            return self.inspector.go_to_offset(offset, &self.context, &self.list);
        }
        let total = self.list.messages().total;
        let (start, end) = self.screen().period().into_inner();
        let place = Place::parse(&text, start, end, &self.list.pane().zone);
        let wait = |text| Request::Wait(REST_OF_FILE, Deferred::Place { text, in_bytes }).into();
        if self.tables.shown() == ViewKind::Packets {
            return self.tables.go_to_packet(place, around!(self)).unwrap_or_else(|| wait(text));
        }
        let is_ahead = match place {
            Some(Place::Message(number)) => number > total,
            Some(Place::Time(time)) => time > end,
            _ => false,
        };
        if is_ahead && self.input.progress().is_reading_file() {
            return wait(text);
        }
        let has_row = self.tables.has_row_for_any_message() && !matches!(place, Some(Place::Correlation(_)));
        if !has_row && place.is_some() {
            self.uncover_panes();
        }
        // This moves the cursor at once, so the rows of a table can follow it.
        let requests = self.list.go_to_place(&text, place, &self.context);
        if has_row
            && !is_ahead
            && let Some(place) = place
            && let Some(entry) = self.list.selected().and_then(|number| self.context.index.entry(number))
        {
            let time = if let Place::Time(time) = place { time } else { entry.time };
            self.tables.select_rows_at(time, entry.index);
        }
        requests
    }

    /// Shows the list of messages if a table hides the tree and the bytes.
    fn uncover_panes(&mut self) {
        if self.tables.covers_panes() {
            self.handle(TablesRequest::Show(ViewKind::Messages));
        }
    }

    pub(super) fn escape(&mut self) -> Requests {
        let Some(undo) = self.screen().next_undo() else { return Requests::none() };
        match undo {
            Undo::RunningSearch => return Request::Cancel.into(),
            Undo::Range => self.inspector.clear_range(),
            Undo::Changes => self.inspector.discard_changed_copy(),
            Undo::Zoom => self.context.panes.layout.zoomed = false,
            Undo::Page => self.context.panes.toggle_page(),
            Undo::Focus => self.context.panes.focus(Pane::List),
            Undo::SelectedRows => self.list.clear_selected_rows(),
            Undo::Sort => return self.list.unsort(&self.context),
            Undo::OpenedRow => return self.tables.go_back().unwrap_or_default(),
            Undo::Filter => return self.list.set_filter(None, &self.context),
            Undo::Cleared => return self.list.toggle_cleared(&self.context),
            Undo::Exchanges => return TablesRequest::Show(ViewKind::Messages).into(),
            Undo::Matches => self.list.end_search(),
            Undo::Details => self.context.panes.layout.detail = false,
            Undo::Save => return self.input.cancel_save().unwrap_or_default(),
        }
        Requests::none()
    }

    /// Stops the first work that is running. Returns `None` if there is none. Incomplete results are discarded, because
    /// they would look complete.
    pub(super) fn cancel(&mut self) -> Option<Requests> {
        match self.cancel_awaited_work() {
            Some(requests) => Some(requests.and(notify("cancelled"))),
            None => self.input.cancel_save(),
        }
    }

    /// Stops the first work that keys can wait for. Returns `None` if there is none.
    pub(super) fn cancel_awaited_work(&mut self) -> Option<Requests> {
        if self.input.saves().leave_request().is_some() {
            return self.input.cancel_save();
        }
        if self.awaited().is_some() {
            self.input.cancel_opening();
            self.inspector.cancel_awaited();
        } else if self.list.search().worker.is_busy() {
            self.list.cancel_search();
        } else if self.inspector.is_comparing() {
            self.inspector.cancel_comparison();
        } else if self.list.is_sorting() {
            return Some(self.list.unsort(&self.context));
        } else {
            return self.cancel_reading();
        }
        Some(Requests::none())
    }

    /// Stops the first work that reads all messages: a scan, the filter, or that of a view.
    fn cancel_reading(&mut self) -> Option<Requests> {
        let was_scanning = self.tables.cancel_scan();
        if was_scanning {
            return Some(Requests::none());
        }
        if self.list.is_filling() {
            return Some(self.list.set_filter(None, &self.context));
        }
        self.tables.cancel_view(around!(self))
    }
}
