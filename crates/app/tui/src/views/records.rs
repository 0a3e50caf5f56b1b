//! The records that match the filter. Only their positions are kept; the table reads those that it needs.
//!
//! Once the view has been shown, its search goes on while it is hidden, so that no message is read twice.

pub(crate) mod rows;

use std::cell::Cell;
use std::sync::{Arc, PoisonError, RwLock};

use kafkascope_base::units::{amount, counted};
use kafkascope_config::action::{Action, RECORDS_HINTS};
use kafkascope_formats::time_format::TimeFormat;
use kafkascope_index::Forgotten;
use kafkascope_index::matching::Follower;
use kafkascope_index::records::{self, MAX_RUNS, Runs, Update};
use kafkascope_protocol::dissect::DecodeOptions;
use kafkascope_protocol::protocol::Catalog;
use kafkascope_query::filter::{Filter, OmissionCounter, Source};

use self::rows::RecordRows;
use super::{Context, Readiness, View};
use crate::components::request::{Requests, notify};
use crate::jobs::topic_names::hint_for_filter;
use crate::jobs::worker::{Worker, Workers};
use crate::table::Table;

pub(crate) struct Records {
    finder: Worker<(Option<Filter>, Arc<RwLock<Runs>>), Progress>,
    /// `None` until the search is started.
    search: Option<Search>,
    /// The message whose first record, or else the next one, is selected once it is found.
    wanted: Option<u64>,
    /// Where the cursor waits for that record. If the user moves it, the record is no longer wanted.
    waiting_at: Option<u64>,
    /// The user has unfolded the copies that followers fetch.
    shows_replication: bool,
    /// A filter for a partition, and what its reader needs next.
    pub(crate) remark: Option<(String, String)>,
    table: Table,
}

/// How far the finder has got. It adds the runs itself, so that they don't pile up as replies.
#[derive(Debug, Clone, Copy, Default)]
struct Progress {
    /// Messages read so far.
    done: u64,
    unreadable: u64,
    /// It has reached the newest message at least once.
    was_current: bool,
    is_limited: bool,
}

/// Reading this many messages takes seconds, which is too long for keys to wait.
const MANY_MESSAGES: u64 = 20_000;

#[derive(Default)]
struct Search {
    filter: Option<String>,
    /// Why the filter can't select records.
    error: Option<String>,
    /// What the filter means among records, if it may have been meant otherwise.
    note: Option<String>,
    omissions: Arc<OmissionCounter>,
    runs: Arc<RwLock<Runs>>,
    progress: Progress,
    /// It has reached the end of a file, or the newest message of a stream.
    has_caught_up: bool,
    /// The number of replicated records, and whether the table has them.
    replicated: u64,
    has_replication: bool,
    /// The time format of the table, once it has its source.
    time: Option<TimeFormat>,
}

impl Progress {
    fn after(self, update: Update, runs: &RwLock<Runs>) -> Self {
        match update {
            Update::Runs(found) => {
                let mut runs = runs.write().unwrap_or_else(PoisonError::into_inner);
                for run in &found {
                    runs.push(run);
                }
                self
            }
            Update::Progress { done, unreadable, is_current } => {
                Self { done, unreadable, was_current: self.was_current || is_current, ..self }
            }
            Update::Limited => Self { is_limited: true, ..self },
        }
    }
}

impl Records {
    pub(super) fn new(table: Table, decoding: DecodeOptions<'static>, workers: &Workers) -> Self {
        let finder = workers.add("finding records", move |index, (filter, runs): (_, Arc<RwLock<Runs>>), context| {
            let progress = Cell::new(Progress::default());
            let report = |update| {
                progress.set(progress.get().after(update, &runs));
                context.reply_merged(progress.get(), |waiting, newer| *waiting = newer);
            };
            records::follow(
                index,
                decoding,
                filter,
                kafkascope_models::batch_outcomes::new,
                Follower { cancelled: &context.cancelled, wait: &|| context.wait_for_index() },
                &report,
            );
        });
        Self { finder, search: None, wanted: None, waiting_at: None, shows_replication: false, remark: None, table }
    }

    fn selected_message(&self) -> Option<u64> {
        self.table.selected()?.target.message()
    }

    /// Selects the first record of a message, or else the next one.
    pub(crate) fn select(&mut self, message: Option<u64>) {
        self.wanted = message.filter(|_| self.selected_message() != message);
        self.waiting_at = None;
    }

    /// Lets the search go on while another view is shown, unless that has changed the filter.
    pub(super) fn update_hidden(&mut self, context: &Context<'_, '_>) {
        let is_outdated = self.search.as_ref().is_some_and(|search| search.filter != context.filter.text);
        if is_outdated && self.finder.is_busy() {
            self.start_again();
        }
        self.take_progress(context);
    }

    fn take_progress(&mut self, context: &Context<'_, '_>) {
        let Some(search) = &mut self.search else { return };
        search.progress = self.finder.replies().pop().unwrap_or(search.progress);
        let is_current = search.progress.was_current || context.list.messages.total == 0;
        search.has_caught_up |= !self.finder.is_busy() || is_current && context.input.is_open_ended();
    }

    /// Drops the search, so that the next update starts a new one, which returns to the selected record.
    fn start_again(&mut self) {
        self.wanted = self.wanted.or(self.selected_message());
        self.cancel();
    }

    fn start(&mut self, filter: Option<&Filter>, catalog: &Catalog) {
        self.cancel();
        let (mut counting, error) = match filter.map(|filter| for_records(filter, catalog)).transpose() {
            Ok(filter) => (filter, None),
            Err(error) => (None, Some(error)),
        };
        let note = counting.as_ref().and_then(Filter::note);
        let runs = Arc::default();
        let omissions = counting.as_mut().map_or_default(Filter::count_omissions);
        if error.is_none() {
            self.finder.start((counting, Arc::clone(&runs)));
        }
        let filter = filter.map(|filter| filter.text.to_string());
        self.search = Some(Search { filter, error, note, omissions, runs, ..Search::default() });
    }
}

/// What the filter of the list means for records, or why it can't select them.
fn for_records(filter: &Filter, catalog: &Catalog) -> Result<Filter, String> {
    let filter = filter.for_records(catalog).map_err(|error| error.message)?;
    match filter.conditions.iter().find(|condition| condition.field.source() == Source::Exchange) {
        Some(condition) => Err(format!("{} is a property of exchanges, so it can't select records", condition.field)),
        None => Ok(filter),
    }
}

impl View for Records {
    fn table(&self) -> &Table {
        &self.table
    }

    fn table_mut(&mut self) -> &mut Table {
        &mut self.table
    }

    fn update(&mut self, context: &Context<'_, '_>) {
        if self.search.as_ref().is_none_or(|search| search.filter != context.filter.text) {
            self.start(context.filter.parsed.as_ref(), context.index.catalog());
        }
        let is_frozen = context.input.is_paused() && self.search.as_ref().is_some_and(|search| search.has_caught_up);
        self.take_progress(context);
        let selected = self.selected_message();
        let Some(search) = &mut self.search else { return };
        let shared = Arc::clone(&search.runs);
        let runs = shared.read().unwrap_or_else(PoisonError::into_inner);
        // Nothing is gained by folding all there is.
        let has_replication = self.shows_replication || search.has_caught_up && runs.rows(false) == 0;
        if std::mem::replace(&mut search.has_replication, has_replication) != has_replication {
            (self.wanted, search.time) = (self.wanted.or(selected), None);
            self.waiting_at = None;
            self.table.clear();
        }
        if search.time.replace(context.list.time) != Some(context.list.time) {
            self.table.replace(RecordRows::sheet(Arc::clone(&shared), has_replication, context));
        }
        if !is_frozen || self.table.len() == 0 {
            search.replicated = runs.rows(true) - runs.rows(false);
            self.table.grow(runs.rows(has_replication));
        }
        let has_moved = self.waiting_at.take().is_some_and(|row| self.table.selected_position() != Some(row));
        let Some(wanted) = self.wanted.take().filter(|_| !context.is_following && !has_moved) else { return };
        match runs.first_row_from(wanted, has_replication) {
            Some(row) => self.table.select(row),
            None if search.has_caught_up => self.table.select(self.table.len().saturating_sub(1)),
            None => {
                self.wanted = Some(wanted);
                self.waiting_at = self.table.selected_position();
            }
        }
    }

    fn readiness(&self) -> Readiness {
        match &self.search {
            Some(search) if self.wanted.is_none_or(|wanted| wanted > search.progress.done + MANY_MESSAGES) => {
                Readiness::of(search.has_caught_up, &self.table)
            }
            _ => Readiness::Nothing,
        }
    }

    fn titles(&self, context: &Context<'_, '_>) -> Vec<String> {
        let Some(search) = &self.search else { return vec!["records".to_owned()] };
        let titles = [
            Some("records".to_owned()),
            self.remark
                .as_ref()
                .filter(|(filter, _)| search.filter.as_ref() == Some(filter))
                .map(|(_, text)| text.clone()),
            (!search.has_caught_up).then(|| {
                let done = search.progress.done.saturating_sub(context.forgotten.messages);
                format!("{done} of {} messages examined", context.list.messages.kept())
            }),
            (search.replicated > 0 && !search.has_replication)
                .then(|| format!("{} folded", amount(search.replicated, "replicated record"))),
            search.progress.is_limited.then(|| format!("only the first {MAX_RUNS} batches; filter to see the others")),
            (search.progress.unreadable > 0)
                .then(|| counted(search.progress.unreadable, "unreadable message", "unreadable messages")),
            search.omissions.read().note_on_records(),
            // Without rows, the empty table has the note.
            if self.table.len() > 0 { search.note.clone() } else { None },
        ];
        titles.into_iter().flatten().collect()
    }

    fn hints(&self) -> &'static [(Action, &'static str)] {
        let has_folds = self.search.as_ref().is_some_and(|search| search.replicated > 0);
        RECORDS_HINTS.split_last().filter(|_| !has_folds).map_or(&RECORDS_HINTS, |(_, others)| others)
    }

    fn cancel(&mut self) {
        self.finder.cancel();
        self.search = None;
        self.waiting_at = None;
        self.table.clear();
    }

    fn rename(&mut self) {
        // Names decide what a filter selects. Otherwise, a new search could only find the age of a few more records.
        match &self.search {
            Some(search) if search.filter.is_none() && search.progress.done > MANY_MESSAGES => self.table.reload(),
            _ => self.start_again(),
        }
    }

    /// The rows would rush by faster than they can be read again.
    fn is_chronological(&self) -> bool {
        self.search.as_ref().is_some_and(|search| search.has_caught_up)
    }

    fn forget(&mut self, _: Forgotten) {
        self.start_again();
    }

    fn act(&mut self, action: Action, _: &Context<'_, '_>) -> Option<Requests> {
        if action != Action::Toggle {
            return None;
        }
        self.shows_replication = !self.shows_replication;
        Some(notify(format!("replicated records are {}", if self.shows_replication { "shown" } else { "folded" })))
    }

    fn why_empty(&self, context: &Context<'_, '_>) -> Option<String> {
        let (search, yet) = (self.search.as_ref()?, if context.status.finished { "" } else { " yet" });
        Some(match (&search.error, &context.filter.parsed) {
            (Some(error), _) => error.clone(),
            _ if context.status.conversation.records_not_logged > 0 => {
                kafkascope_formats::records::NOT_LOGGED.to_owned()
            }
            (None, Some(filter)) => {
                let mut parts = vec![format!("no record matches the filter{yet}")];
                parts.extend(hint_for_filter(filter, context.input, &context.index.topics()));
                parts.extend(search.note.clone());
                parts.join("; ")
            }
            (None, None) => format!("no message has records{yet}"),
        })
    }
}
