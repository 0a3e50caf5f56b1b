//! What keys do in a table. They do the same in all views.

use kafkascope_base::units::counted;
use kafkascope_config::action::{Action, Motion};
use kafkascope_protocol::dissect::DecodeOptions;

use super::{App, Mode};
use crate::draw::layout::Pane;
use crate::event::Effect;
use crate::input::prompt::Question;
use crate::jobs::save::Content;
use crate::jobs::worker::{Worker, Workers};
use crate::message::pattern::Pattern;
use crate::saving::Save;
use crate::table::Table;
use crate::table::scan::{Outcome, Reader, Snapshot, Task};
use crate::views::records::rows::OFFSET;
use crate::views::{Readiness, ViewKind};

/// Work on all rows of the shown table.
pub(crate) struct Scans {
    pub(crate) worker: Worker<(Snapshot, Task), Outcome>,
    /// What the outcome is for.
    purpose: Purpose,
    /// The offset of the record to select once all are listed.
    wanted: Option<i64>,
}

#[derive(Default)]
enum Purpose {
    #[default]
    Other,
    Search(String),
    Marked {
        is_forward: bool,
    },
    Record(i64),
    Sort,
}

impl Scans {
    pub(super) fn new(decoding: DecodeOptions<'static>, workers: &Workers) -> Self {
        let worker = workers.add("reading a table", move |index, (rows, task): (Snapshot, Task), context| {
            context.reply(rows.run(&task, Reader { index, decoding, go_on: &|_| !context.is_cancelled() }));
        });
        Self { worker, purpose: Purpose::Other, wanted: None }
    }

    pub(crate) fn is_busy(&self) -> bool {
        self.worker.is_busy() || self.wanted.is_some()
    }

    pub(super) fn is_sorting(&self) -> bool {
        self.worker.is_busy() && matches!(self.purpose, Purpose::Sort)
    }
}

pub(super) const COPY_MENU: [(char, &str); 3] =
    [('r', "this row"), ('t', "this table, separated by tabs"), ('f', "the filter for this row")];

impl App {
    /// Whether the keys are for a table.
    pub(super) fn is_in_table(&self) -> bool {
        !self.views.shown.is_list() && self.panes.focus == Pane::List && !self.reading.is_open()
    }

    /// Runs an action if it is for the shown view.
    pub(super) fn act_on_view(&mut self, action: Action) -> bool {
        let shown = self.views.shown;
        match action {
            _ if shown.is_list() => return false,
            Action::NextMessage if shown == ViewKind::Packets => self.move_in_table(Motion::Down),
            Action::PreviousMessage if shown == ViewKind::Packets => self.move_in_table(Motion::Up),
            Action::Search
            | Action::SearchNext
            | Action::SearchPrevious
            | Action::Sort
            | Action::Save
            | Action::Include
            | Action::Exclude
                if shown == ViewKind::Packets =>
            {
                self.panes.focus(Pane::List);
                return self.act_on_table(action);
            }
            _ if self.panes.focus != Pane::List => return false,
            _ if let Some(notice) = self.act_in_view(action) => {
                if !notice.is_empty() {
                    self.notify(notice);
                }
            }
            _ => return self.act_on_table(action),
        }
        true
    }

    fn act_on_table(&mut self, action: Action) -> bool {
        let (is_covered, is_findings) = (self.is_covered(), self.views.shown == ViewKind::Findings);
        let is_opened = self.views.opened.is_some();
        let Some(table) = self.views.table_mut() else { return false };
        match action {
            Action::Move(motion) => self.move_in_table(motion),
            Action::Open | Action::Toggle => self.drill_down(),
            Action::Escape if self.scans.is_busy() => _ = self.cancel(),
            Action::Escape if table.sorted_by().is_some() => self.sort_table(None),
            Action::Escape => {
                table.pattern = None;
                if self.views.opened.take().is_none() && !self.ascend() {
                    self.show(ViewKind::Messages);
                }
            }
            Action::Search => self.ask(Question::Search, ""),
            Action::SearchNext | Action::SearchPrevious if is_findings && table.pattern.is_none() => {
                self.next_evidence(action == Action::SearchNext);
            }
            Action::SearchNext | Action::SearchPrevious => self.search_table(None, action == Action::SearchNext),
            Action::NextProblem | Action::PreviousProblem if !is_opened => {
                let is_forward = action == Action::NextProblem;
                self.scan(Task::Marked(is_forward), Purpose::Marked { is_forward });
            }
            Action::Sort => {
                let next = table.next_sort();
                self.sort_table(next);
            }
            Action::Copy | Action::Save if table.len() == 0 => self.notify("the table is empty"),
            Action::Copy => self.mode = Mode::TableCopyMenu,
            Action::Save => self.mode = Mode::SaveMenu,
            Action::Include | Action::Exclude => match self.selected_target().and_then(|target| target.filter()) {
                Some(filter) if action == Action::Include => self.filter_in_place(|app| app.narrow_filter(&filter)),
                Some(filter) => self.filter_in_place(|app| app.narrow_filter(&format!("not ({filter})"))),
                None if is_opened => return false,
                None => self.with_message_of_row(action),
            },
            Action::Packet => self.cross(),
            Action::GoTo => return false,
            _ if action.needs_message() && is_covered => self.with_message_of_row(action),
            _ => return false,
        }
        true
    }

    pub(super) fn move_in_table(&mut self, motion: Motion) {
        let Some(view) = self.views.view_mut() else { return };
        view.table_mut().apply(motion);
        if view.is_chronological() {
            let place = view.place();
            self.follow_if_at_end(motion, place);
        }
    }

    /// Sorts the table by a column of a section, or restores its order.
    pub(super) fn sort_table(&mut self, by: Option<(usize, usize)>) {
        self.scans.worker.cancel();
        let Some(view) = self.views.view_mut() else { return };
        self.following.stop_if(view.is_chronological());
        let unread = view.table_mut().sort(by);
        let title = view.table().sorted_by().map(|(title, _)| title.to_owned());
        match (title, unread) {
            (Some(title), Some(column)) => {
                self.notify(format!("sorting by {title}"));
                self.scan(Task::Sort(column), Purpose::Sort);
            }
            (Some(title), None) => self.notify(format!("sorted by {title}")),
            (None, _) => self.notify("in the original order"),
        }
    }

    /// Searches the table for a new pattern, or for the last one.
    pub(super) fn search_table(&mut self, pattern: Option<(String, Pattern)>, is_forward: bool) {
        let Some(table) = self.views.table_mut() else { return };
        table.pattern = pattern.or(table.pattern.take());
        match table.pattern.clone() {
            Some((text, pattern)) => {
                self.notify(format!("searching for {text}"));
                self.scan(Task::Search(pattern, is_forward), Purpose::Search(text));
            }
            None => self.notify("no previous search"),
        }
    }

    /// Selects a record as soon as the view has all of them.
    pub(super) fn seek_record(&mut self, offset: i64) {
        self.scans.wanted = Some(offset);
    }

    /// Copies what a letter of [`COPY_MENU`] stands for.
    pub(super) fn copy_from_table(&mut self, letter: char) {
        match (letter, self.selected_target().and_then(|target| target.filter())) {
            ('r' | 't', _) => self.scan(Task::Copy { is_all: letter == 't' }, Purpose::Other),
            ('f', Some(filter)) => {
                self.effects.push(Effect::Copy { what: filter.clone(), content: filter.into_bytes() });
            }
            ('f', None) => self.notify("no filter can select this row"),
            _ => {}
        }
    }

    pub(super) fn save_table(&mut self) {
        let Some(rows) = self.views.table().map(Table::snapshot) else { return };
        self.ask_file_name(
            Save::Content(Content::Table(rows)),
            Question::File,
            &format!("{}.csv", self.views.shown.name()),
        );
    }

    fn scan(&mut self, task: Task, purpose: Purpose) {
        let Some(rows) = self.views.table().map(Table::snapshot) else { return };
        self.scans.purpose = purpose;
        // The next sheet could replace these rows before a worker has answered.
        if rows.is_in_memory() {
            self.finish_scan(rows.run(&task, Reader { index: &self.index, decoding: self.decoding, go_on: &|_| true }));
        } else {
            self.scans.worker.start((rows, task));
        }
    }

    /// Stops the work on the table, and returns whether there was any.
    pub(super) fn cancel_scan(&mut self) -> bool {
        let was_busy = self.scans.is_busy();
        if self.scans.is_sorting()
            && let Some(table) = self.views.table_mut()
        {
            table.sort(None);
        }
        self.scans.worker.cancel();
        self.scans.wanted = None;
        was_busy
    }

    pub(super) fn take_scans(&mut self) {
        let is_complete = self.views.view().is_some_and(|view| view.readiness() == Readiness::Complete);
        if let Some(offset) = self.scans.wanted.take_if(|_| is_complete) {
            self.scan(Task::Seek(OFFSET, offset), Purpose::Record(offset));
        }
        for outcome in self.scans.worker.replies() {
            self.finish_scan(outcome);
        }
    }

    fn finish_scan(&mut self, outcome: Outcome) {
        let Some(view) = self.views.view_mut() else { return };
        let (is_chronological, table) = (view.is_chronological(), view.table_mut());
        match (outcome, std::mem::take(&mut self.scans.purpose)) {
            (Outcome::Found(rank, is_plain), purpose) => {
                table.select_rank(rank);
                self.following.stop_if(is_chronological);
                self.notice = None;
                match purpose {
                    Purpose::Record(_) if is_plain => self.notify("this is the next record"),
                    Purpose::Record(offset) => {
                        self.notify(format!(
                            "offset {offset} isn't among these records; this is the first one after it"
                        ));
                    }
                    _ if !is_plain => self.notify("search wrapped around"),
                    _ => {}
                }
            }
            (Outcome::NotFound, Purpose::Search(text)) => self.fail(format!("{text} not found")),
            (Outcome::NotFound, Purpose::Marked { is_forward }) => {
                self.notify(format!("no {} rows with !", if is_forward { "more" } else { "earlier" }));
            }
            (Outcome::NotFound, Purpose::Record(offset)) => {
                table.apply(Motion::Last);
                self.notify(format!("neither offset {offset} nor a later one is among these records"));
            }
            (Outcome::NotFound, _) => {}
            (Outcome::Sorted(order), _) => {
                if let Some(notice) = table.use_order(order).map(|title| format!("sorted by {title}")) {
                    self.notify(notice);
                }
            }
            (Outcome::Copied(text, count), _) => {
                self.effects.push(Effect::Copy { what: counted(count, "row", "rows"), content: text });
            }
            (Outcome::Refused(reason), purpose) => {
                if matches!(purpose, Purpose::Sort) {
                    table.sort(None);
                }
                self.fail(reason);
            }
        }
    }
}
