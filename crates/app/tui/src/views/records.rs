//! The records that match the filter. Only their positions are kept; the table reads those that it needs.

pub(crate) mod rows;

use std::sync::{Arc, PoisonError, RwLock};

use kafkascope_base::units::{amount, counted};
use kafkascope_config::action::{Action, RECORDS_HINTS};
use kafkascope_formats::time_format::TimeFormat;
use kafkascope_index::Forgotten;
use kafkascope_index::matching::Follower;
use kafkascope_index::records::{self, MAX_RUNS, Update};
use kafkascope_protocol::dissect::DecodeOptions;
use kafkascope_query::filter::{Filter, Source};

use self::rows::{RecordRows, Runs};
use super::{Context, Readiness, View};
use crate::components::request::{Requests, notify};
use crate::jobs::worker::{Worker, Workers};
use crate::table::Table;

pub(crate) struct Records {
    finder: Worker<Option<Filter>, Update>,
    /// `None` until the search is started.
    search: Option<Search>,
    /// The message whose first record, or else the next one, is selected once it is found.
    wanted: Option<u64>,
    /// The user has unfolded the copies that followers fetch.
    shows_replication: bool,
    /// A filter for a partition, and what its reader needs next.
    pub(crate) remark: Option<(String, String)>,
    table: Table,
}

#[derive(Default)]
struct Search {
    filter: Option<String>,
    /// Why the filter can't select records.
    error: Option<String>,
    /// What the filter means among records, if it may have been meant otherwise.
    note: Option<String>,
    runs: Arc<RwLock<Runs>>,
    /// Messages read so far.
    done: u64,
    unreadable: u64,
    is_limited: bool,
    /// It has reached the newest message at least once.
    has_caught_up: bool,
    /// The number of replicated records, and whether the table has them.
    replicated: u64,
    has_replication: bool,
    /// The time format of the table, once it has its source.
    time: Option<TimeFormat>,
}

impl Records {
    pub(super) fn new(table: Table, decoding: DecodeOptions<'static>, workers: &Workers) -> Self {
        let finder = workers.add("finding records", move |index, filter, context| {
            records::follow(
                index,
                decoding,
                filter,
                kafkascope_models::batch_outcomes::new,
                Follower { cancelled: &context.cancelled, wait: &|| context.wait_for_index() },
                &|update| context.reply(update),
            );
        });
        Self { finder, search: None, wanted: None, shows_replication: false, remark: None, table }
    }

    fn selected_message(&self) -> Option<u64> {
        self.table.selected()?.target.message()
    }

    /// Selects the first record of a message, or else the next one.
    pub(crate) fn select(&mut self, message: Option<u64>) {
        self.wanted = message.filter(|_| self.selected_message() != message);
    }

    /// Stops a search that would keep taking memory while the view is hidden.
    pub(crate) fn hide(&mut self) {
        if self.finder.is_busy() {
            self.rename();
        }
    }

    fn start(&mut self, filter: Option<&Filter>) {
        self.cancel();
        let mut fields = filter.iter().flat_map(|filter| &filter.conditions).map(|condition| &condition.field);
        let error = fields
            .find(|field| field.source() == Source::Exchange)
            .map(|field| format!("{field} is a property of exchanges, so it can't select records"));
        if error.is_none() {
            self.finder.start(filter.cloned());
        }
        let note = filter.and_then(|filter| filter.clone().for_records().note());
        let filter = filter.map(|filter| filter.text.to_string());
        self.search = Some(Search { filter, error, note, ..Search::default() });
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
            self.start(context.filter.parsed.as_ref());
        }
        let selected = self.selected_message();
        let Some(search) = &mut self.search else { return };
        let is_frozen = context.input.is_paused() && search.has_caught_up;
        let shared = Arc::clone(&search.runs);
        let mut runs = shared.write().unwrap_or_else(PoisonError::into_inner);
        for update in self.finder.replies() {
            match update {
                Update::Runs(found) => found.into_iter().for_each(|run| runs.push(run)),
                Update::Progress { done, unreadable, is_current } => {
                    (search.done, search.unreadable) = (done, unreadable);
                    search.has_caught_up |= is_current && context.input.is_open_ended();
                }
                Update::Limited => search.is_limited = true,
            }
        }
        search.has_caught_up |=
            !self.finder.is_busy() || context.input.is_open_ended() && context.list.messages.total == 0;
        // Nothing is gained by folding all there is.
        let has_replication = self.shows_replication || search.has_caught_up && runs.len(false) == 0;
        if std::mem::replace(&mut search.has_replication, has_replication) != has_replication {
            (self.wanted, search.time) = (self.wanted.or(selected), None);
            self.table.clear();
        }
        if search.time.replace(context.list.time) != Some(context.list.time) {
            self.table.replace(RecordRows::sheet(Arc::clone(&shared), has_replication, context));
        }
        if !is_frozen || self.table.len() == 0 {
            search.replicated = runs.len(true) - runs.len(false);
            self.table.grow(runs.len(has_replication));
        }
        if let Some(wanted) = self.wanted.take().filter(|_| !context.is_following) {
            let row = runs.first_row_from(wanted, has_replication);
            self.table.select(row.unwrap_or(self.table.len().saturating_sub(1)));
            self.wanted = Some(wanted).filter(|_| row.is_none() && !search.has_caught_up);
        }
    }

    fn readiness(&self) -> Readiness {
        match &self.search {
            Some(search) if self.wanted.is_none() => Readiness::of(search.has_caught_up, &self.table),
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
                let done = search.done.saturating_sub(context.forgotten.messages);
                format!("{done} of {} messages examined", context.list.messages.kept())
            }),
            (search.replicated > 0 && !search.has_replication)
                .then(|| format!("{} folded", amount(search.replicated, "replicated record"))),
            search.is_limited.then(|| format!("only the first {MAX_RUNS} batches; filter to see the others")),
            (search.unreadable > 0).then(|| counted(search.unreadable, "unreadable message", "unreadable messages")),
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
        let search = self.search.take();
        self.table.clear();
        if let Some(search) = search {
            // Freeing a million runs would delay the next key. Without a thread, they are freed here.
            let _ = std::thread::Builder::new().spawn(move || drop(search));
        }
    }

    fn rename(&mut self) {
        self.wanted = self.wanted.or(self.selected_message());
        self.cancel();
    }

    fn forget(&mut self, _: Forgotten) {
        self.rename();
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
                parts.extend(filter.topic_hint(&context.index.topics()).map(str::to_owned));
                parts.extend(search.note.clone());
                parts.join("; ")
            }
            (None, None) => format!("no message has records{yet}"),
        })
    }
}
