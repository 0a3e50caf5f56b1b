//! The views besides the list of messages: which one is shown, what keys do in its table, and the way back.

mod draw;
mod keys;
mod navigating;
mod scanning;
mod switching;

use std::sync::Arc;

use kafkascope_index::Forgotten;
use ratatui::layout::Rect;

pub(crate) use self::keys::COPY_MENU;
use self::navigating::Position;
use self::scanning::Scans;
use super::context::Context;
use super::inspector::Inspector;
use super::list::List;
use super::request::{Request, Requests, TablesRequest, notify};
use crate::Options;
use crate::draw::layout::Pane;
use crate::input_progress::InputProgress;
use crate::jobs::worker::Workers;
use crate::table::Table;
use crate::table::target::Target;
use crate::views::{self, Readiness, View, ViewKind, Views};

pub(crate) struct Tables {
    views: Views,
    /// The positions that `Enter` has led down from, the latest at the end.
    way_back: Vec<Position>,
    scans: Scans,
}

/// What the tables read of the rest of their document.
#[derive(Clone, Copy)]
pub(crate) struct Around<'a> {
    pub(crate) context: &'a Context,
    pub(crate) input: &'a InputProgress,
    pub(crate) list: &'a List,
    pub(crate) inspector: &'a Inspector,
}

impl Tables {
    pub(crate) fn new(options: &Options, context: &Context, workers: &Workers) -> Self {
        Self {
            views: Views::new(options, context.theme, Arc::clone(&context.index), workers),
            way_back: Vec::new(),
            scans: Scans::new(options.decoding, workers),
        }
    }

    pub(crate) fn handle(&mut self, request: TablesRequest, around: Around<'_>) -> Requests {
        match request {
            TablesRequest::Show(view) => return self.show(view, around),
            TablesRequest::GoToTable(heading) => self.views.reports.go_to_table(heading),
            TablesRequest::MessageSelected(number) => self.views.ladder.select(number),
            TablesRequest::SelectionForgotten(number) => return self.leave_forgotten(number, around),
            TablesRequest::SwitchPacketAndMessage => return self.switch_packet_and_message(around),
            TablesRequest::SeekRecord(offset) => self.scans.seek_record(offset),
            TablesRequest::CancelScan => _ = self.cancel_scan(),
            TablesRequest::UncoverNewest => return self.uncover_newest(around.context),
            TablesRequest::RenameTopics => self.views.rename(),
            TablesRequest::Copy(letter) => return self.copy(letter, around),
            TablesRequest::Save => return self.save(),
        }
        Requests::none()
    }

    /// Lets the shown view take what its workers have found. `moves_to_newest` selects its newest row.
    pub(crate) fn update(&mut self, moves_to_newest: bool, around: Around<'_>) {
        self.lay_out(around.context);
        let context = views::Context { is_following: moves_to_newest, ..self.view_context(around) };
        self.views.update(&context);
    }

    /// Takes the results of the work on all rows, and shows what belongs to the selected row.
    pub(crate) fn take_results(&mut self, around: Around<'_>) -> Requests {
        let mut requests = Requests::none();
        if let Some(missing) = self.views.reports.take_missing_table() {
            requests.push(notify(format!("these messages have no table of {}s", missing.to_lowercase())));
        }
        requests.push(self.take_scans(around.context));
        self.load_rows();
        requests.and(self.follow_selected_row(around))
    }

    pub(crate) fn load_rows(&mut self) {
        if let Some(table) = self.views.table_mut() {
            table.load();
        }
    }

    pub(crate) fn forget(&mut self, forgotten: Forgotten) {
        self.cancel_scan();
        self.views.forget(forgotten);
    }

    /// Keeps another message from taking the place of the selected one unnoticed.
    fn leave_forgotten(&mut self, selected: u64, around: Around<'_>) -> Requests {
        let is_watched = self.views.opened.is_some() || self.shows_list() && !around.list.following().is_on();
        let mut requests = self.close_row();
        if is_watched && let Some(refusal) = around.context.refuse_forgotten(selected) {
            requests.push(refusal);
        }
        requests
    }

    /// Undoes whatever would keep new rows off the screen.
    fn uncover_newest(&mut self, context: &Context) -> Requests {
        let mut requests = self.close_row();
        if self.views.view().is_some_and(|view| view.is_chronological() && view.table().sorted_by().is_some()) {
            requests.push(self.sort(None, context));
        }
        requests
    }

    /// Removes the message below the table.
    fn close_row(&mut self) -> Requests {
        if self.views.opened.take().is_some() { Request::Focus(Pane::List).into() } else { Requests::none() }
    }

    /// Stops filling the shown view and leaves it. Returns `None` if it is complete.
    pub(crate) fn cancel_view(&mut self, around: Around<'_>) -> Option<Requests> {
        if self.readiness(around.list, around.input).1 == Readiness::Complete {
            return None;
        }
        self.views.view_mut()?.cancel();
        Some(self.show(ViewKind::Messages, around))
    }

    /// What fills the shown view, and how far it has got.
    pub(crate) fn readiness(&self, list: &List, input: &InputProgress) -> (&'static str, Readiness) {
        if list.messages().total == 0 && input.is_reading_file() {
            return ("the first message", Readiness::Nothing);
        }
        let filter = list.filter();
        match self.views.shown {
            ViewKind::Records => ("the records", self.views.records.readiness()),
            shown if filter.is_filling => {
                let has_row = shown.is_list() && list.len() > 0 && filter.anchor <= Some(filter.progress);
                ("the filter", if has_row { Readiness::Partial } else { Readiness::Nothing })
            }
            ViewKind::Exchanges => ("the exchanges", list.readiness_of_exchanges(input)),
            _ => ("this view", self.views.view().map_or(Readiness::Complete, View::readiness)),
        }
    }

    pub(crate) fn views(&self) -> &Views {
        &self.views
    }

    pub(crate) fn shown(&self) -> ViewKind {
        self.views.shown
    }

    /// Whether the list of messages or exchanges is shown instead of a table.
    pub(crate) fn shows_list(&self) -> bool {
        self.views.shown.is_list()
    }

    /// Whether the message that the list has selected is on the screen, in the list or below a table.
    pub(crate) fn shows_selected_message(&self) -> bool {
        self.shows_list() || self.views.opened.is_some()
    }

    /// Whether a view takes the place of the tree and the bytes, too.
    pub(crate) fn covers_panes(&self) -> bool {
        !self.shows_selected_message() && self.views.shown != ViewKind::Packets
    }

    /// Whether visible rows aren't read yet.
    pub(crate) fn is_loading(&self) -> bool {
        self.views.table().is_some_and(Table::is_loading)
    }

    /// Where the shown view is, unless it is a list of messages.
    fn area(&self, context: &Context) -> Rect {
        if self.covers_panes() { context.body_area() } else { context.panes.areas.list }
    }

    fn selected_target(&self, around: Around<'_>) -> Option<Target> {
        self.views.view()?.target(&self.view_context(around))
    }

    fn view_context<'a>(&self, Around { context, input, list, .. }: Around<'a>) -> views::Context<'a, 'static> {
        views::Context {
            size: (context.panes.areas.status_bar.width, self.area(context).height.saturating_sub(1)),
            is_following: list.following().is_on(),
            index: &context.index,
            list: list.pane(),
            filter: list.filter(),
            input,
            status: input.status(),
            forgotten: context.forgotten,
            clock: &context.clock,
            theme: context.theme,
        }
    }
}
