//! What keys and the mouse do in a table. They do the same in all views.

use kafkascope_config::action::{Action, Motion};
use ratatui::layout::Position;

use super::scanning::Purpose;
use super::{Around, Tables};
use crate::components::context::Context;
use crate::components::mode::Mode;
use crate::components::request::{DialogRequest, ListRequest, Request, Requests, ask_file_name, notify};
use crate::draw::layout::Pane;
use crate::event::Effect;
use crate::input::prompt::Question;
use crate::jobs::save::Content;
use crate::saving::Save;
use crate::table::draw::Hit;
use crate::table::scan::Task;
use crate::views::{View, ViewKind};

pub(crate) const COPY_MENU: [(char, &str); 3] =
    [('r', "this row"), ('t', "this table, separated by tabs"), ('f', "the filter for this row")];

/// These are for the table of packets even if the tree or the bytes of a packet have the focus.
const FOR_ALL_PACKETS: [Action; 7] = [
    Action::Search,
    Action::SearchNext,
    Action::SearchPrevious,
    Action::Sort,
    Action::Save,
    Action::Include,
    Action::Exclude,
];

impl Tables {
    /// Runs an action if it is for the shown view.
    pub(crate) fn act(&mut self, action: Action, around: Around<'_>) -> Option<Requests> {
        if self.views.shown == ViewKind::Packets {
            match action {
                Action::NextMessage => return Some(self.move_cursor(Motion::Down)),
                Action::PreviousMessage => return Some(self.move_cursor(Motion::Up)),
                _ if FOR_ALL_PACKETS.contains(&action) => {
                    return Some(Requests::from(Request::Focus(Pane::List)).and(self.act_on_table(action, around)?));
                }
                _ => {}
            }
        }
        if !around.context.has_focus(Pane::List) {
            return None;
        }
        let view_context = self.view_context(around);
        self.views.view_mut()?.act(action, &view_context).or_else(|| self.act_on_table(action, around))
    }

    fn act_on_table(&mut self, action: Action, around: Around<'_>) -> Option<Requests> {
        let context = around.context;
        let table = self.views.table()?;
        let has_evidence_keys = self.views.shown == ViewKind::Findings && table.pattern.is_none();
        Some(match action {
            Action::Move(motion) => self.move_cursor(motion),
            Action::Open | Action::Toggle => self.open_row(around),
            Action::Escape if self.scans.is_busy() => Request::Cancel.into(),
            Action::Escape if table.sorted_by().is_some() => self.sort(None, context),
            Action::Escape => self.escape(around),
            Action::Search => DialogRequest::Ask(Question::Search).into(),
            Action::SearchNext | Action::SearchPrevious if has_evidence_keys => {
                self.next_evidence(action == Action::SearchNext, around)
            }
            Action::SearchNext | Action::SearchPrevious => self.search(None, action == Action::SearchNext, context),
            Action::NextProblem | Action::PreviousProblem if self.views.opened.is_none() => {
                let is_forward = action == Action::NextProblem;
                self.scan(Task::Marked(is_forward), Purpose::Marked { is_forward }, context)
            }
            Action::Sort => self.sort(table.next_sort(), context),
            Action::Copy | Action::Save if table.len() == 0 => notify("the table is empty"),
            Action::Copy => Mode::TableCopyMenu.into(),
            Action::Save => Mode::SaveMenu.into(),
            Action::Include | Action::Exclude => match self.filter_of_row(around) {
                Some(filter) => {
                    let condition = if action == Action::Include { filter } else { format!("not ({filter})") };
                    Request::UndoableFilter(ListRequest::NarrowFilter(condition)).into()
                }
                None if self.views.opened.is_some() => return None,
                None => self.with_message_of_row(action, around),
            },
            Action::Packet => self.switch_packet_and_message(around),
            Action::GoTo => return None,
            _ if action.needs_message() && self.covers_panes() => self.with_message_of_row(action, around),
            _ => return None,
        })
    }

    /// Ends the search, and closes the message below the table or else leaves the view.
    fn escape(&mut self, around: Around<'_>) -> Requests {
        if let Some(table) = self.views.table_mut() {
            table.pattern = None;
        }
        if self.views.opened.take().is_some() {
            return Requests::none();
        }
        self.go_back().unwrap_or_else(|| self.show(ViewKind::Messages, around))
    }

    fn move_cursor(&mut self, motion: Motion) -> Requests {
        let Some(view) = self.views.view_mut() else { return Requests::none() };
        view.table_mut().apply(motion);
        if !view.is_chronological() {
            return Requests::none();
        }
        let (row, rows) = view.place();
        Request::CursorMoved { motion, is_at_last_row: row >= rows }.into()
    }

    /// Stops following if the cursor of the shown view would move to new rows.
    pub(super) fn hold_row(&self) -> Requests {
        if self.views.view().is_some_and(View::is_chronological) {
            return ListRequest::Follow(false).into();
        }
        Requests::none()
    }

    fn filter_of_row(&self, around: Around<'_>) -> Option<String> {
        self.selected_target(around)?.filter()
    }

    /// Copies what a letter of [`COPY_MENU`] stands for.
    pub(super) fn copy(&mut self, letter: char, around: Around<'_>) -> Requests {
        match (letter, self.filter_of_row(around)) {
            ('r' | 't', _) => self.scan(Task::Copy { is_all: letter == 't' }, Purpose::Other, around.context),
            ('f', Some(filter)) => Effect::Copy { what: filter.clone(), content: filter.into_bytes() }.into(),
            ('f', None) => notify("no filter can select this row"),
            _ => Requests::none(),
        }
    }

    pub(super) fn save(&self) -> Requests {
        let Some(table) = self.views.table() else { return Requests::none() };
        let name = format!("{}.csv", self.views.shown.name());
        ask_file_name(Save::Content(Content::Table(table.snapshot())), Question::File, name)
    }

    /// Whether the shown table is at a position of the window.
    pub(crate) fn is_at(&self, at: Position, context: &Context) -> bool {
        !self.shows_list() && self.area(context).contains(at)
    }

    /// Handles a click in the table. One on a title sorts by its column.
    pub(crate) fn click(&mut self, at: Position, context: &Context) -> Requests {
        let mut requests = self.hold_row().and(Request::Focus(Pane::List));
        match self.views.table_mut().and_then(|table| table.click(at)) {
            Some(Hit::Heading(section, column)) => requests.push(self.sort(Some((section, column)), context)),
            Some(Hit::Row { was_selected }) => {
                let had_range = self.views.shown == ViewKind::Traffic && self.views.traffic.set_range(false);
                requests.push(Request::DragSelectsIn(Pane::List));
                if was_selected && !had_range {
                    requests.push(Request::Submit(Action::Open));
                }
            }
            None => {}
        }
        requests
    }

    /// Extends a range of rows from where the button was pressed, if the view has ranges.
    pub(crate) fn select_rows_to(&mut self, at: Position) {
        if self.views.shown == ViewKind::Traffic {
            self.views.traffic.set_range(true);
            self.views.traffic.table_mut().drag(at);
        }
    }

    pub(crate) fn scroll(&mut self, down: bool, rows: u64) -> Requests {
        if let Some(table) = self.views.table_mut() {
            table.scroll(down, rows);
        }
        self.hold_row()
    }
}
