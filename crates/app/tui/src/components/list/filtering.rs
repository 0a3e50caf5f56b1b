//! Filtering, and doing it again when the names of topics become known.

use std::time::{Duration, Instant};

use kafkascope_base::units::counted;
use kafkascope_base::user_info::user_info;
use kafkascope_index::MessageBuffer;
use kafkascope_pipeline::HIDDEN_PROCESSES;
use kafkascope_protocol::dissect::{FetchGroups, Inferences};
use kafkascope_query::filter::{ConditionSet, Filter};
use kafkascope_report::inference;

use super::{CursorRule, List};
use crate::components::context::Context;
use crate::components::mode::Mode;
use crate::components::request::{
    DialogRequest, InspectorRequest, Request, Requests, TablesRequest, fail, nothing_listed, notify,
};
use crate::draw::layout::Pane;
use crate::event::Effect;
use crate::input_progress::InputProgress;
use crate::jobs::filter::Cleared;
use crate::jobs::messages::MessageList;
use crate::message::condition::Condition;
use crate::panes::help::{self, Help};

/// Which names of topics the screen has.
#[derive(Debug, Default)]
pub(super) struct TopicNames {
    version: u64,
    inferences: Option<Inferences>,
    fetch_groups: Option<FetchGroups>,
    /// How often connections had got their processes.
    processes: u64,
    has_noted_hidden_processes: bool,
    /// The number of messages when the filter was last started again to infer names, and the earliest time for the next try.
    inference_tried_with: u64,
    next_inference: Option<Instant>,
    /// The earliest time at which a stream's groups are inferred again for a column.
    next_groups: Option<Instant>,
    /// Newer ones aren't applied before this.
    not_before: Option<Instant>,
    /// Number of conflicts with `--topics` that have been reported.
    contradictions: usize,
}

/// Minimum interval between two sets of names, which restart filters and pages. It grows with the number of messages.
const PAUSE: Duration = Duration::from_millis(500);
const PAUSE_PER_MESSAGE: Duration = Duration::from_micros(5);
/// Inferring names in a stream is mostly in vain, so it waits this many pauses.
const PAUSES_PER_INFERENCE: u32 = 10;

impl List {
    /// Lists only matching messages, or all if there is no filter.
    pub(crate) fn set_filter(&mut self, filter: Option<Filter>, context: &Context) -> Requests {
        self.filter.typed = filter;
        if let Some(cleared) = &mut self.filter.cleared {
            cleared.is_newest_change = false;
        }
        self.apply_filter(context)
    }

    /// Hides the messages so far, or brings them back.
    pub(crate) fn toggle_cleared(&mut self, context: &Context) -> Requests {
        if self.filter.cleared.take().is_some() {
            return self.apply_filter(context).and(notify("the cleared messages are back"));
        }
        let last = context.index.len();
        if last == 0 {
            return notify("there are no messages to clear");
        }
        self.filter.cleared = Some(Cleared { last, is_newest_change: true });
        self.selected_rows.clear();
        // The user is waiting for what comes next.
        self.following.set(!context.index.status().finished);
        Requests::from(Request::Focus(Pane::List)).and(self.apply_filter(context))
    }

    /// Lists the messages that match the user's filter and aren't cleared.
    fn apply_filter(&mut self, context: &Context) -> Requests {
        let mut requests = Requests::from(TablesRequest::CancelScan);
        let typed = self.filter.typed.clone();
        let after = |cleared: Cleared| {
            Filter::parse(&format!("index>{}", cleared.last), context.decoding.catalog, &self.pane.zone).ok()
        };
        let filter = match (typed, self.filter.cleared.and_then(after)) {
            (Some(typed), Some(after)) if typed.conditions.len() < ConditionSet::CAPACITY => Some(typed.and(after)),
            (Some(typed), Some(_)) => {
                self.filter.cleared = None;
                requests.push(fail("this filter has too many conditions for a cleared list, so nothing is cleared"));
                Some(typed)
            }
            (typed, after) => typed.or(after),
        };
        let selected = self.selected().or(self.navigation.last);
        self.sorter.cancel();
        self.forget_order();
        self.filter.set(filter);
        if self.filter.parsed.is_some() {
            self.pane.messages.subset = Some(Vec::new());
            self.filter.anchor = selected;
        } else {
            self.pane.messages.subset = None;
            self.scroll_to(selected.unwrap_or(1), context);
        }
        requests
    }

    /// Returns to an earlier filter, and selects a message as soon as that has its row.
    pub(super) fn restore(&mut self, filter: Option<Filter>, message: Option<u64>, context: &Context) -> Requests {
        let mut requests = Requests::none();
        if filter.as_ref().map(|filter| &*filter.text) != self.filter.typed_text() {
            requests = self.set_filter(filter, context);
            self.filter.anchor = if self.filter.is_filling { message } else { None };
        }
        if let Some(number) = message
            && !self.filter.is_filling
        {
            self.scroll_to(number, context);
        }
        requests
    }

    /// Parses a filter and applies it. An invalid one is shown for correction.
    pub(super) fn enter_filter(&mut self, text: &str, context: &Context) -> Requests {
        if text == "help" {
            return Mode::Help(Help::new(help::Subject::FilterFields)).into();
        }
        match Filter::parse_for_messages_or_records(text, context.decoding.catalog, &self.pane.zone) {
            Ok(_) if text.is_empty() => self.set_filter(None, context),
            Ok(filter) => self.keep_for_later_runs(&filter, context).and(self.set_filter(Some(filter), context)),
            Err(error) => fail(error.message).and(DialogRequest::CorrectFilter(text.to_owned())),
        }
    }

    /// Writes a filter into the history, unless it may have a secret in it.
    fn keep_for_later_runs(&self, filter: &Filter, context: &Context) -> Requests {
        let has_login = filter.text.contains("://") && user_info(&filter.text).is_some();
        let may_have_secret =
            has_login || context.decoding.show_secrets || filter.may_search_for_secret(context.decoding.catalog);
        match &self.history {
            Some(history) if !may_have_secret => Effect::KeepFilter(history.clone(), filter.text.to_string()).into(),
            _ => Requests::none(),
        }
    }

    /// Applies a filter that the user didn't type, which can be recalled like one.
    pub(super) fn replace_filter(&mut self, text: &str, context: &Context) -> Requests {
        Requests::from(DialogRequest::RememberFilter(text.to_owned())).and(self.enter_filter(text, context))
    }

    /// Lists only those of the listed messages that match a filter.
    pub(super) fn narrow_filter(&mut self, condition: &str, context: &Context) -> Requests {
        let text = match self.filter.typed_text() {
            Some(text) if text == condition => return Requests::none(),
            Some(text) => {
                let parse =
                    |text: &str| Filter::parse_for_messages_or_records(text, context.decoding.catalog, &self.pane.zone);
                let both = parse(text).and_then(|filter| Ok(filter.and(parse(condition)?)));
                both.map_or_else(|_| format!("{text} {condition}"), |filter| filter.text.into())
            }
            None => condition.to_owned(),
        };
        self.replace_filter(&text, context)
    }

    pub(super) fn ask_for_condition(&self, is_excluded: bool, context: &Context) -> Requests {
        let Some(number) = self.selected() else { return nothing_listed() };
        match context.index.message(number, &mut MessageBuffer::default()) {
            Ok(message) => {
                let conditions = Condition::of_message(&message, context.decoding.catalog);
                Mode::ConditionMenu { conditions, is_excluded }.into()
            }
            Err(error) => fail(error.to_string()),
        }
    }

    /// The user has done something, so the cursor no longer returns to the message that it had before the filter.
    pub(crate) fn drop_anchor(&mut self) {
        self.filter.anchor = None;
    }

    /// Refreshes rows, the tree, the filter and pages if topics have new names, or clients new processes.
    pub(crate) fn apply_topic_names(&mut self, context: &Context, input: &InputProgress) -> Requests {
        let mut requests = Requests::none();
        self.find_groups_for_column(context, input);
        let topics = context.index.topics();
        let has_new_groups = topics.fetch_groups() != self.topic_names.fetch_groups.as_ref();
        let has_new_inferences = topics.inferences() != self.topic_names.inferences.as_ref();
        let has_new_names = topics.version() != self.topic_names.version || has_new_inferences || has_new_groups;
        let is_inference_due = self.is_inference_due(context, input);
        let processes = context.index.names().local_clients().changes();
        let has_new_processes = processes != self.topic_names.processes && self.asks_for_processes();
        if !has_new_names && !has_new_processes && !is_inference_due || input.is_paused() {
            return requests;
        }
        if !input.has_ended() && self.topic_names.not_before.is_some_and(|time| !context.clock.has_reached(time)) {
            return requests;
        }
        let pause = self.pause_between_names();
        let contradictions = topics.contradictions().len();
        if contradictions > self.topic_names.contradictions {
            requests.push(notify("--topics contradicts the capture, which wins"));
        }
        if has_new_inferences && let Some(note) = topics.inference_note() {
            requests.push(notify(note));
        }
        let now = context.clock.now();
        let shown = &mut self.topic_names;
        shown.version = topics.version();
        shown.inferences = topics.inferences().cloned();
        shown.fetch_groups = topics.fetch_groups().cloned();
        shown.processes = processes;
        shown.not_before = now.checked_add(pause);
        shown.contradictions = contradictions;
        if is_inference_due {
            shown.inference_tried_with = context.index.len();
            shown.next_inference = now.checked_add(pause.saturating_mul(PAUSES_PER_INFERENCE));
        }
        self.decode_rows_again();
        requests.push(InspectorRequest::DecodeAgain);
        let Some(filter) = self.filter.parsed.clone() else { return requests.and(TablesRequest::RenameTopics) };
        self.filter.again = Some(MessageList { forgotten: self.messages().forgotten, ..MessageList::of(Vec::new()) });
        self.filter.start(filter);
        requests
    }

    fn asks_for_processes(&self) -> bool {
        self.pane.fields.shows_processes() || self.filter.parsed.as_ref().is_some_and(Filter::asks_for_processes)
    }

    /// Says once that processes are missing for lack of permission.
    pub(crate) fn note_hidden_processes(&mut self, context: &Context) -> Requests {
        if self.topic_names.has_noted_hidden_processes || !context.index.names().local_clients().was_hidden() {
            return Requests::none();
        }
        self.topic_names.has_noted_hidden_processes = true;
        notify(HIDDEN_PROCESSES)
    }

    fn pause_between_names(&self) -> Duration {
        PAUSE + PAUSE_PER_MESSAGE.saturating_mul(self.messages().kept().try_into().unwrap_or(u32::MAX))
    }

    fn find_groups_for_column(&mut self, context: &Context, input: &InputProgress) {
        self.group_finder.result();
        if !self.pane.fields.shows_groups() || self.group_finder.is_busy() || input.is_paused() {
            return;
        }
        let has_waited = self.topic_names.next_groups.is_none_or(|time| context.clock.has_reached(time));
        if (input.has_ended() || input.is_stream() && has_waited) && inference::are_groups_due(&context.index) {
            let pause = self.pause_between_names().saturating_mul(PAUSES_PER_INFERENCE);
            self.topic_names.next_groups = context.clock.now().checked_add(pause);
            self.group_finder.start(());
        }
    }

    /// Whether the filter should start again, because its job begins by inferring the names that it needs.
    fn is_inference_due(&self, context: &Context, input: &InputProgress) -> bool {
        let Some(filter) = &self.filter.parsed else { return false };
        let has_waited = self.topic_names.next_inference.is_none_or(|time| context.clock.has_reached(time));
        (input.has_ended() || input.is_stream() && has_waited)
            && self.topic_names.inference_tried_with != context.index.len()
            && inference::is_due(&context.index, filter)
    }

    pub(crate) fn take_matches(&mut self, rule: CursorRule, context: &Context, input: &InputProgress) -> Requests {
        let mut requests = Requests::none();
        for reply in self.filter.worker.replies() {
            if let Some(again) = &mut self.filter.again {
                again.update(&reply.changes);
                if reply.checked < self.filter.progress {
                    continue;
                }
                requests.push(self.finish_filtering_again(rule, context, input));
            } else {
                requests.push(self.change_matches(rule, |messages| messages.update(&reply.changes)));
            }
            self.filter.progress = reply.checked;
            if let Some(anchor) = self.filter.anchor.filter(|anchor| *anchor <= reply.checked) {
                self.scroll_to(anchor, context);
            }
            if reply.unreadable > 0 {
                let unreadable = counted(reply.unreadable, "unreadable message", "unreadable messages");
                requests.push(fail(format!("{unreadable} not listed")));
            }
        }
        self.filter.is_filling &= self.is_filtering() || self.filter.worker.is_busy() && !input.is_open_ended();
        requests
    }

    /// Lists the matches that were found with the new names of topics.
    fn finish_filtering_again(&mut self, rule: CursorRule, context: &Context, input: &InputProgress) -> Requests {
        let mut requests = Requests::none();
        let subset = self.filter.again.take().and_then(|again| again.subset);
        if subset != self.pane.messages.subset {
            requests.push(self.change_matches(rule, |messages| messages.subset = subset));
            self.pairing.stop();
            // Sorting again would take the selection to the top, so a stream only counts what its order lacks.
            if self.sort_key.is_some() && !input.is_stream() {
                requests.push(self.sort(self.sort_key, context));
            }
        }
        requests.and(TablesRequest::RenameTopics)
    }

    /// Changes the matches of the filter. A late response can add or remove earlier rows, which must not take the
    /// message from a user who is looking at it.
    fn change_matches(&mut self, rule: CursorRule, change: impl FnOnce(&mut MessageList)) -> Requests {
        if rule == CursorRule::MovesToNewest || self.filter.is_filling && self.filter.anchor.is_some() {
            change(&mut self.pane.messages);
            self.pane.scroll.cursor = self.pane.scroll.cursor.min(self.len().saturating_sub(1));
            return Requests::none();
        }
        match self.pane.change_around_selection(change, rule == CursorRule::HoldsMessage) {
            Some(kept) => notify(format!("#{kept} doesn't match the filter any more, but stays listed")),
            None => Requests::none(),
        }
    }

    /// Whether the filter is on its first way through the messages. Afterwards, it is only briefly behind a stream.
    pub(crate) fn is_filling(&self) -> bool {
        self.filter.is_filling && self.is_filtering()
    }

    /// Whether the filter hasn't seen all messages yet.
    pub(crate) fn is_filtering(&self) -> bool {
        self.filter.worker.is_busy() && self.filter.progress < self.messages().total
    }

    /// Whether the filter hasn't reached the message that is to stay selected.
    pub(crate) fn awaits_anchor(&self) -> bool {
        self.filter.anchor.is_some_and(|anchor| self.is_filtering() && self.filter.progress < anchor)
    }
}
