//! Work on all rows of the shown table: sorting, searching and copying.

use kafkascope_base::units::counted;
use kafkascope_config::action::{Action, Motion};
use kafkascope_protocol::dissect::DecodeOptions;

use super::Tables;
use crate::components::context::Context;
use crate::components::request::{Request, Requests, fail, notify};
use crate::event::Effect;
use crate::jobs::worker::{Worker, Workers};
use crate::message::pattern::Pattern;
use crate::table::Table;
use crate::table::scan::{Outcome, Reader, Snapshot, Task};
use crate::views::Readiness;
use crate::views::records::rows::OFFSET;

pub(super) struct Scans {
    worker: Worker<(Snapshot, Task), Outcome>,
    purpose: Purpose,
    /// The offset of the record to select once all are listed.
    wanted: Option<i64>,
}

/// What the outcome of a scan is for.
#[derive(Default)]
pub(super) enum Purpose {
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

    pub(super) fn seek_record(&mut self, offset: i64) {
        self.wanted = Some(offset);
    }

    pub(super) fn is_busy(&self) -> bool {
        self.worker.is_busy() || self.wanted.is_some()
    }

    fn is_sorting(&self) -> bool {
        self.worker.is_busy() && matches!(self.purpose, Purpose::Sort)
    }
}

impl Tables {
    /// Sorts the table by a column of a section, or restores its order.
    pub(super) fn sort(&mut self, by: Option<(usize, usize)>, context: &Context) -> Requests {
        self.scans.worker.cancel();
        let requests = self.hold_row();
        let Some(table) = self.views.table_mut() else { return requests };
        let unread = table.sort(by);
        requests.and(match (table.sorted_by(), unread) {
            (Some((title, _)), Some(column)) => {
                notify(format!("sorting by {title}")).and(self.scan(Task::Sort(column), Purpose::Sort, context))
            }
            (Some((title, _)), None) => notify(format!("sorted by {title}")),
            (None, _) => notify("in the original order"),
        })
    }

    /// Searches the table for a new pattern, or for the last one.
    pub(crate) fn search(
        &mut self,
        pattern: Option<(String, Pattern)>,
        is_forward: bool,
        context: &Context,
    ) -> Requests {
        let Some(table) = self.views.table_mut() else { return Requests::none() };
        table.pattern = pattern.or(table.pattern.take());
        let Some((text, pattern)) = table.pattern.clone() else { return notify("no previous search") };
        let notice = notify(format!("searching for {text}"));
        notice.and(self.scan(Task::Search(pattern, is_forward), Purpose::Search(text), context))
    }

    pub(super) fn scan(&mut self, task: Task, purpose: Purpose, context: &Context) -> Requests {
        let Some(rows) = self.views.table().map(Table::snapshot) else { return Requests::none() };
        self.scans.purpose = purpose;
        // The next sheet could replace these rows before a worker has answered.
        if rows.is_in_memory() {
            let reader = Reader { index: &context.index, decoding: context.decoding, go_on: &|_| true };
            return self.finish_scan(rows.run(&task, reader));
        }
        self.scans.worker.start((rows, task));
        Requests::none()
    }

    /// Whether an action has to wait for a scan. After a panic, the records that one waits for may never come.
    pub(crate) fn is_scanning_before(&self, action: Action, has_panicked: bool) -> bool {
        // The next column can be chosen while the rows are sorted by one.
        if action == Action::Sort && self.scans.is_sorting() {
            return false;
        }
        if has_panicked { self.scans.worker.is_busy() } else { self.scans.is_busy() }
    }

    /// Stops the work on the table, and returns whether there was any.
    pub(crate) fn cancel_scan(&mut self) -> bool {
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

    pub(super) fn take_scans(&mut self, context: &Context) -> Requests {
        let mut requests = Requests::none();
        let is_complete = self.views.view().is_some_and(|view| view.readiness() == Readiness::Complete);
        if is_complete && let Some(offset) = self.scans.wanted.take() {
            requests.push(self.scan(Task::Seek(OFFSET, offset), Purpose::Record(offset), context));
        }
        for outcome in self.scans.worker.replies() {
            requests.push(self.finish_scan(outcome));
        }
        requests
    }

    fn finish_scan(&mut self, outcome: Outcome) -> Requests {
        let Some(table) = self.views.table_mut() else { return Requests::none() };
        match (outcome, std::mem::take(&mut self.scans.purpose)) {
            (Outcome::Found(rank, is_plain), purpose) => {
                table.select_rank(rank);
                self.hold_row().and(match purpose {
                    Purpose::Record(_) if is_plain => notify("this is the next record"),
                    Purpose::Record(offset) => {
                        notify(format!("offset {offset} isn't among these records; this is the first one after it"))
                    }
                    _ if is_plain => Request::ClearNotice.into(),
                    _ => notify("search wrapped around"),
                })
            }
            (Outcome::NotFound, Purpose::Search(text)) => fail(format!("{text} not found")),
            (Outcome::NotFound, Purpose::Marked { is_forward }) => {
                notify(format!("no {} rows with !", if is_forward { "more" } else { "earlier" }))
            }
            (Outcome::NotFound, Purpose::Record(offset)) => {
                table.apply(Motion::Last);
                notify(format!("neither offset {offset} nor a later one is among these records"))
            }
            (Outcome::NotFound, _) => Requests::none(),
            (Outcome::Sorted(order), _) => {
                table.use_order(order).map_or_else(Requests::none, |title| notify(format!("sorted by {title}")))
            }
            (Outcome::Copied(text, count), _) => {
                Effect::Copy { what: counted(count, "row", "rows"), content: text }.into()
            }
            (Outcome::Refused(reason), purpose) => {
                if matches!(purpose, Purpose::Sort) {
                    table.sort(None);
                }
                fail(reason)
            }
        }
    }
}
