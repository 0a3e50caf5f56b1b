//! The list of messages or exchanges: which are listed, in which order, and which one is selected.

mod filtering;
mod navigating;
mod rows;
mod searching;
mod sorting;

use std::collections::{BTreeSet, HashMap};

use kafkascope_config::action::{Action, Motion};
use kafkascope_formats::list::layout::Column;
use kafkascope_index::Step;
use kafkascope_os::history::FilterHistory;
use kafkascope_report::inference;

use self::filtering::TopicNames;
use super::context::Context;
use super::mode::Mode;
use super::request::{DialogRequest, ListRequest, Request, Requests, TablesRequest};
use crate::Options;
use crate::draw::scroll::Scroll;
use crate::following::Following;
use crate::input_progress::InputProgress;
use crate::jobs::decoders::{self, RowDecoder};
use crate::jobs::exchanges::{self, Pairing};
use crate::jobs::filter::{self, ActiveFilter};
use crate::jobs::last_search::Search;
use crate::jobs::messages::MessageList;
use crate::jobs::resent::Resent;
use crate::jobs::sort::{self, SortBy, SortJob};
use crate::jobs::source::Source;
use crate::jobs::worker::{Worker, Workers};
use crate::navigation::Navigation;
use crate::panes::columns::Columns;
use crate::panes::list::ListPane;
use crate::pasted::Pasted;

/// The columns that need no capture.
const PASTED_COLUMNS: [Column; 5] = [Column::Number, Column::Api, Column::Version, Column::Correlation, Column::Size];

pub(crate) struct List {
    pane: ListPane,
    row_decoder: RowDecoder,
    resent: Resent,
    pairing: Pairing,
    filter: ActiveFilter,
    history: Option<FilterHistory>,
    topic_names: TopicNames,
    /// Infers the groups of fetches for a column. The job of a filter does that itself.
    group_finder: Worker<(), ()>,
    sorter: Worker<SortJob, Vec<u64>>,
    /// The order that the user has asked for, which may still be being computed.
    sort_key: Option<SortBy>,
    /// The messages that the user has selected with `Space`.
    selected_rows: BTreeSet<u64>,
    navigation: Navigation,
    following: Following,
    search: Search,
}

/// What the cursor does when the matches of the filter change.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(crate) enum CursorRule {
    MovesToNewest,
    /// The user is looking at its message, which stays listed even if it doesn't match any more.
    HoldsMessage,
    /// It stays at its message for as long as that is listed.
    StaysIfListed,
}

impl List {
    pub(crate) fn new(options: &Options, source: &Source, workers: &Workers) -> Self {
        let decoding = options.decoding;
        let filter =
            workers.add("filtering", move |index, filter, context| filter::filter(index, decoding, filter, context));
        let pairing =
            workers.add("pairing messages", |index, messages, context| exchanges::pair(index, &messages, context));
        Self {
            pane: ListPane::new(options.config.columns.clone(), options.config.time, options.zone.clone()),
            row_decoder: decoders::for_rows(options, source, workers),
            resent: Resent::new(decoding, workers),
            pairing: Pairing::new(pairing),
            filter: ActiveFilter::new(filter),
            history: options.history.clone(),
            topic_names: TopicNames::default(),
            group_finder: workers.add("finding the groups of fetches", |index, (), context| {
                inference::prepare_groups(index, &context.cancelled);
            }),
            sorter: workers.add("sorting", |index, job, context| sort::sort(index, &job, context)),
            sort_key: None,
            selected_rows: BTreeSet::new(),
            navigation: Navigation::default(),
            following: Following::default(),
            search: Search::new(source, decoding, workers),
        }
    }

    /// Lists pasted bytes, and selects the first malformed message if there is one.
    pub(crate) fn start_pasted(&mut self, pasted: &Pasted<'_>) {
        self.pane.columns = Columns::new(PASTED_COLUMNS.to_vec());
        self.pane.messages.total = pasted.len();
        if let Some(number) = pasted.first_malformed {
            self.pane.scroll.cursor = number - 1;
        }
    }

    pub(crate) fn act(&mut self, action: Action, context: &Context) -> Requests {
        match action {
            Action::Move(motion) => self.move_cursor(motion, context),
            Action::NextMessage => self.move_cursor(Motion::Down, context),
            Action::PreviousMessage => self.move_cursor(Motion::Up, context),
            Action::Toggle => self.toggle_row(context),
            Action::Sort => self.sort(SortBy::next(self.sort_key), context),
            Action::Back => self.back(context),
            Action::Pair => self.go_to_counterpart(context),
            Action::NextInConnection => self.next_in_connection(Step::Forward, context),
            Action::PreviousInConnection => self.next_in_connection(Step::Backward, context),
            Action::SetMark => Mode::SetMark.into(),
            Action::GoToMark => Mode::GoToMark.into(),
            Action::Columns => Mode::ColumnMenu.into(),
            Action::Filter => DialogRequest::EditFilter(self.filter.typed_text().unwrap_or_default().to_owned()).into(),
            Action::Clear => self.toggle_cleared(context),
            _ => Requests::none(),
        }
    }

    pub(crate) fn handle(&mut self, request: ListRequest, context: &Context, input: &InputProgress) -> Requests {
        match request {
            ListRequest::Jump(number) => return self.jump(number, context),
            ListRequest::Move(motion) => return self.move_cursor(motion, context),
            ListRequest::ScrollToTop => {
                self.filter.anchor = None;
                self.pane.scroll = Scroll::default();
            }
            ListRequest::Follow(is_on) => self.following.set(is_on),
            ListRequest::CountMessages => self.count_messages(context, input),
            ListRequest::Unsort if self.sort_key.is_none() => {}
            ListRequest::Unsort => return self.sort(None, context),
            ListRequest::LeaveExchanges => self.leave_exchanges(context),
            ListRequest::Restore { filter, message } => {
                return self.restore(filter.map(|filter| *filter), message, context);
            }
            ListRequest::EnterFilter(text) => return self.enter_filter(&text, context),
            ListRequest::ReplaceFilter(text) => return self.replace_filter(&text, context),
            ListRequest::NarrowFilter(condition) => return self.narrow_filter(&condition, context),
            ListRequest::AskForCondition { is_excluded } => return self.ask_for_condition(is_excluded, context),
            ListRequest::SetMark(letter) => return self.set_mark(letter),
            ListRequest::GoToMark(letter) => return self.go_to_mark(letter, context),
            ListRequest::ToggleColumn(letter) => return self.toggle_column(letter, context),
            ListRequest::ToggleField(name) => return self.toggle_field(&name, context),
            ListRequest::Search { in_start, forward } => return self.start_search(in_start, forward),
            ListRequest::FindProblem(step) => return self.find_problem(step, context),
        }
        Requests::none()
    }

    pub(crate) fn count_messages(&mut self, context: &Context, input: &InputProgress) {
        let total = context.source.pasted().map_or(input.messages(), |pasted| pasted.len());
        self.pane.messages.total = total.max(context.forgotten.messages);
        self.following.update(input.description(), total);
    }

    /// Drops the messages up to a number, which the index has forgotten.
    pub(crate) fn forget(&mut self, last: u64) -> Requests {
        let selected = self.selected();
        self.pane.forget(last);
        if let Some(again) = &mut self.filter.again {
            again.forget(last);
        }
        self.pairing.stop();
        self.selected_rows.retain(|number| *number > last);
        self.resent.forget(last);
        self.search.forget_count();
        self.navigation.forget(last);
        match selected {
            Some(selected) if selected <= last => TablesRequest::SelectionForgotten(selected).into(),
            _ => Requests::none(),
        }
    }

    fn move_cursor(&mut self, motion: Motion, context: &Context) -> Requests {
        let len = self.len();
        self.pane.scroll.apply(motion, len, context.list_height());
        Request::CursorMoved { motion, is_at_last_row: self.pane.scroll.cursor + 1 >= len }.into()
    }

    pub(crate) fn stop_following(&mut self) {
        self.following.stop();
    }

    pub(crate) fn pane(&self) -> &ListPane {
        &self.pane
    }

    pub(crate) fn messages(&self) -> &MessageList {
        &self.pane.messages
    }

    /// Number of rows.
    pub(crate) fn len(&self) -> u64 {
        self.pane.len()
    }

    /// The message at the cursor.
    pub(crate) fn selected(&self) -> Option<u64> {
        self.pane.selected()
    }

    pub(crate) fn selected_rows(&self) -> &BTreeSet<u64> {
        &self.selected_rows
    }

    pub(crate) fn filter(&self) -> &ActiveFilter {
        &self.filter
    }

    pub(crate) fn marks(&self) -> &HashMap<char, u64> {
        &self.navigation.marks
    }

    pub(crate) fn following(&self) -> &Following {
        &self.following
    }

    pub(crate) fn search(&self) -> &Search {
        &self.search
    }
}
