//! Traffic over time: a row with bars for each interval.

mod chart;

use std::iter::successors;
use std::ops::{Range, RangeInclusive};

use kafkascope_base::time::Time;
use kafkascope_base::units::{self, counted};
use kafkascope_config::action::{Action, Motion, TRAFFIC_HINTS};
use kafkascope_formats::time_format::{TimeFormat, with_milliseconds};
use kafkascope_index::histogram::{Bucket, Histogram, Intervals};
use kafkascope_index::{Entry, Forgotten, MessageIndex, Step, Wanted};
use kafkascope_models::stats::round_lengths;

use super::{Context, Readiness, View};
use crate::components::request::{ListRequest, Requests, notify};
use crate::input::place::message_at;
use crate::jobs::worker::{JobContext, Worker, Workers};
use crate::table::Table;
use crate::table::target::Target;

/// The histogram of the listed messages. Its table has the intervals around the cursor.
pub(crate) struct Traffic {
    worker: Worker<Job, Counted>,
    /// The filter that the rest is for.
    filter: Option<String>,
    state: State,
    table: Table,
    /// The number of rows that fit into the window.
    height: u16,
}

#[derive(Default)]
struct State {
    /// The length of intervals that the user has chosen. `None`: all fit into the window.
    zoom: Option<i64>,
    /// Times of the earliest and the latest message.
    times: Option<(Time, Time)>,
    /// The intervals that are shown, and those of them that are counted.
    window: Option<(Intervals, Range<i64>)>,
    counted: Option<Counted>,
    /// The window has been counted to its end at least once.
    is_complete: bool,
    /// Times instead of rows, so that they survive zooming.
    cursor: Option<Time>,
    /// The other end of the selected range.
    anchor: Option<Time>,
    /// What the table was filled with: the intervals, their numbers, the time format and the width.
    filled: Option<(Intervals, RangeInclusive<i64>, TimeFormat, u16)>,
    /// The position in the table that the cursor was last seen at.
    position: Option<u64>,
    /// The interval that was zoomed into. The cursor goes to its busiest part.
    zoomed_into: Option<Range<Time>>,
}

/// A histogram of the listed messages up to a number.
#[derive(Debug, Clone)]
pub(crate) struct Counted {
    histogram: Histogram,
    last: u64,
}

/// Messages to add to a histogram: those of a subset, or else all up to a number.
pub(crate) struct Job {
    counted: Counted,
    subset: Option<Vec<u64>>,
    last: u64,
    /// Whether the screen marks incomplete counts as such.
    reports_progress: bool,
}

/// Intervals around the cursor that are counted at once. No window has more than a quarter as many rows.
/// Searching, sorting and saving cover only these rows.
const BUCKETS: i64 = 2048;

fn count(index: &MessageIndex<'_>, job: Job, context: &JobContext<'_, Counted>) {
    let Job { mut counted, subset, last, reports_progress } = job;
    let mut listed = subset.iter().flatten().peekable();
    let from = listed.peek().map_or(counted.last, |first| **first - 1);
    for entry in index.entries(from, Step::Forward).take_while(|entry| entry.index <= last) {
        if subset.is_none() || listed.next_if_eq(&&entry.index).is_some() {
            counted.histogram.add(index, &entry);
            counted.last = entry.index;
        }
        if entry.index % 4096 == 0 {
            if context.is_cancelled() {
                return;
            }
            if reports_progress {
                context.report_progress(|| counted.clone());
            }
        }
    }
    context.reply(counted);
}

impl Traffic {
    pub(super) fn new(workers: &Workers) -> Self {
        let worker = workers.add("counting traffic", move |index, job, context| count(index, job, context));
        Self { worker, filter: None, state: State::default(), table: Table::default(), height: 0 }
    }

    /// Takes over a move of the table's cursor.
    fn follow_table(&mut self) {
        let position = self.table.selected_position();
        if let Some(((_, numbers, ..), position)) = self.state.filled.as_ref().zip(position)
            && self.state.position.replace(position) != Some(position)
        {
            self.go_to(numbers.start().saturating_add_unsigned(position));
        }
    }

    /// Gives the table the current rows, cursor and range.
    fn fill_table(&mut self, has_new_counts: bool, context: &Context<'_, '_>) {
        let Some(((intervals, window), all)) = self.state.window.clone().zip(self.numbers()) else { return };
        let numbers = window.start.max(*all.start())..=(window.end - 1).min(*all.end());
        let filled = Some((intervals, numbers.clone(), context.list.time, context.size.0));
        if has_new_counts || self.state.filled != filled {
            self.table.replace(self.sheet(intervals, numbers.clone(), context));
            self.state.filled = filled;
        }
        let position = |number: i64| number.max(*numbers.start()).abs_diff(*numbers.start());
        self.table.select(position(intervals.number(self.state.cursor.unwrap_or_default())));
        self.table.range = self.selected().map(|selected| position(*selected.start())..=position(*selected.end()));
        self.state.position = self.table.selected_position();
    }

    fn count_missing(&mut self, intervals: Intervals, (total, subset): (u64, Option<&[u64]>)) {
        let state = &mut self.state;
        // Sorted rows stay, wherever the cursor is among them.
        let margin = if self.table.sorted_by().is_some() { 0 } else { i64::from(self.height) };
        let cursor = intervals.number(state.cursor.unwrap_or_default());
        let is_covered = state.window.as_ref().is_some_and(|(shown, range)| {
            *shown == intervals && range.contains(&(cursor - margin)) && range.contains(&(cursor + margin))
        });
        if !is_covered {
            if state.window.as_ref().is_none_or(|(shown, _)| *shown != intervals) {
                state.counted = None;
            }
            (state.window, state.is_complete) = (Some((intervals, cursor - BUCKETS / 2..cursor + BUCKETS / 2)), false);
        } else if self.worker.is_busy() {
            return;
        }
        // A response can add its request to the matches, before messages that are counted already.
        let is_prefix = |counted: &&Counted| {
            let last = (counted.histogram.messages as usize).checked_sub(1);
            is_covered && subset.is_none_or(|subset| last.and_then(|last| subset.get(last)) == Some(&counted.last))
        };
        let (counted, last) =
            (state.counted.as_ref().filter(is_prefix), subset.and_then(<[u64]>::last).unwrap_or(&total));
        if counted.is_some_and(|counted| counted.last == *last) {
            return;
        }
        let first = state.window.as_ref().map_or(0, |(_, range)| range.start);
        let empty = || Counted { histogram: Histogram::new(intervals, first, BUCKETS as usize), last: 0 };
        let counted = counted.cloned().unwrap_or_else(empty);
        let subset = subset.and_then(|subset| subset.get(counted.histogram.messages as usize..)).map(<[u64]>::to_vec);
        self.worker.start(Job { counted, subset, last: *last, reports_progress: !state.is_complete });
    }

    fn go_to_busiest(&mut self) {
        let Some(intervals) = self.intervals().filter(|_| self.state.is_complete) else { return };
        let Some(times) = self.state.zoomed_into.take() else { return };
        let numbers = intervals.number(times.start)..=intervals.number(times.end.after(-1));
        let load = |number: &i64| self.bucket(*number).map(|bucket| (bucket.requests, bucket.bytes));
        if let Some(number) = numbers.rev().max_by_key(load) {
            self.go_to(number);
        }
    }

    fn intervals(&self) -> Option<Intervals> {
        self.state.window.as_ref().map(|(intervals, _)| *intervals)
    }

    fn bucket(&self, number: i64) -> Option<Bucket> {
        self.state.counted.as_ref()?.histogram.get(number)
    }

    /// Numbers of all intervals.
    fn numbers(&self) -> Option<RangeInclusive<i64>> {
        let (intervals, (start, end)) = self.intervals().zip(self.state.times)?;
        Some(intervals.number(start)..=intervals.number(end))
    }

    /// Numbers of the selected intervals.
    fn selected(&self) -> Option<RangeInclusive<i64>> {
        let (intervals, cursor) = self.intervals().zip(self.state.cursor)?;
        let anchor = self.state.anchor.unwrap_or(cursor);
        Some(intervals.number(anchor.min(cursor))..=intervals.number(anchor.max(cursor)))
    }

    fn go_to(&mut self, number: i64) {
        self.state.cursor = self.intervals().map(|intervals| intervals.start(number));
    }

    /// Starts a range at the cursor, unless there is one, or clears it. Returns whether there was one.
    pub(crate) fn set_range(&mut self, is_set: bool) -> bool {
        // The cursor is still where the button was pressed.
        self.follow_table();
        let anchor = self.state.anchor.or(self.state.cursor).filter(|_| is_set);
        std::mem::replace(&mut self.state.anchor, anchor).is_some()
    }

    /// Goes to the next interval with a listed message, or with one that has an error.
    fn next_interval(&mut self, step: Step, with_error: bool, context: &Context<'_, '_>) -> Requests {
        let Some((start, end)) = self.selected_times() else { return Requests::none() };
        let (index, listed, is_forward) = (context.index, &context.list.messages, step == Step::Forward);
        let after = message_at(index, if is_forward { end } else { start }).unwrap_or(index.len() + 1);
        let is_beyond = |entry: &Entry| if is_forward { entry.time >= end } else { entry.time < start };
        let from = after - u64::from(is_forward);
        let found = if with_error {
            let is_wanted = |entry: &Entry| is_beyond(entry) && entry.has_errors && listed.contains(entry.index);
            index.find_next(from, step, Wanted::Problem, is_wanted).and_then(|number| index.entry(number))
        } else {
            let numbers = successors(listed.next(from, step), |number| listed.next(*number, step));
            numbers.filter_map(|number| index.entry(number)).find(is_beyond)
        };
        let Some(entry) = found else {
            let what = if with_error { "errors" } else { "traffic" };
            return notify(format!("no {} {what}", if is_forward { "more" } else { "earlier" }));
        };
        self.select(entry.time);
        ListRequest::Follow(false).into()
    }

    /// Shortens or lengthens the intervals by a step.
    ///
    /// # Errors
    /// If that is the end of the scale.
    fn zoom(&mut self, is_in: bool) -> Result<(), &'static str> {
        let Some(((intervals, times), cursor)) = self.intervals().zip(self.state.times).zip(self.state.cursor) else {
            return Ok(());
        };
        let fitting = fitting_length(intervals.origin, times, self.height);
        if is_in {
            let shorter = round_lengths().take_while(|length| *length < intervals.length).last();
            self.state.zoom = Some(shorter.ok_or("1 ms is the shortest interval")?);
            let start = intervals.start(intervals.number(cursor));
            self.state.zoomed_into = Some(start..start.after(intervals.length));
        } else {
            self.state.zoom.ok_or("the whole capture is shown")?;
            let longer = round_lengths().find(|length| *length > intervals.length);
            self.state.zoom = longer.filter(|length| *length < fitting);
        }
        Ok(())
    }

    /// Selects the interval of a time.
    pub(crate) fn select(&mut self, time: Time) {
        self.state.cursor = Some(time);
    }

    /// The start and the end of the selected intervals.
    pub(crate) fn selected_times(&self) -> Option<(Time, Time)> {
        let (intervals, numbers) = self.intervals().zip(self.selected())?;
        Some((intervals.start(*numbers.start()), intervals.start(numbers.end().saturating_add(1))))
    }
}

impl View for Traffic {
    fn table(&self) -> &Table {
        &self.table
    }

    fn table_mut(&mut self) -> &mut Table {
        &mut self.table
    }

    fn update(&mut self, context: &Context<'_, '_>) {
        let Context { index, list, filter, .. } = *context;
        if self.filter != filter.text {
            self.filter.clone_from(&filter.text);
            self.cancel();
        }
        // An incomplete selection would look complete.
        if filter.is_filling {
            return;
        }
        self.height = context.size.1.saturating_sub(1);
        self.follow_table();
        let (state, counted) = (&mut self.state, self.worker.replies().pop());
        let has_new_counts = counted.is_some();
        state.counted = counted.or(state.counted.take());
        state.is_complete |= state.window.is_some() && !self.worker.is_busy();

        let (total, subset) = (list.messages.total, list.messages.subset.as_deref());
        let oldest = list.messages.forgotten + 1;
        let ends = subset.map_or(Some((&oldest, &total)), |subset| subset.first().zip(subset.last()));
        let time = |number: u64| index.entry(number).map(|entry| entry.time);
        let Some((first, last)) = ends.and_then(|(first, last)| time(*first).zip(time(*last))) else {
            return self.cancel();
        };
        // Packets can be out of order, so the first and last message needn't be the earliest and the latest.
        let known = [Some((last, first)), state.times, state.counted.as_ref().and_then(|done| done.histogram.times)];
        let widen = |(start, end): (Time, Time), (from, to): (Time, Time)| (start.min(from), end.max(to));
        let (start, end) = known.into_iter().flatten().fold((first, last), widen);
        state.times = Some((start, end));
        let cursor = state.cursor.or_else(|| time(list.selected()?)).unwrap_or(start);
        state.cursor = Some(if context.is_following { end } else { cursor.clamp(start, end) });

        // Either way, the labels are round.
        let origin = context.status.first.filter(|_| list.time != TimeFormat::Absolute).unwrap_or_default();
        let length = state.zoom.unwrap_or_else(|| fitting_length(origin, (start, end), self.height));
        self.count_missing(Intervals { origin, length }, (total, subset));
        self.go_to_busiest();
        self.fill_table(has_new_counts, context);
    }

    fn readiness(&self) -> Readiness {
        if self.state.is_complete || self.state.times.is_none() { Readiness::Complete } else { Readiness::Nothing }
    }

    fn titles(&self, context: &Context<'_, '_>) -> Vec<String> {
        let mut titles = vec!["traffic".to_owned()];
        let Some(intervals) = self.intervals() else { return titles };
        titles.push(format!("{} per row", units::duration(intervals.length)));
        if !self.state.is_complete {
            let done = self.state.counted.as_ref().map_or(0, |counted| counted.histogram.messages);
            titles.push(format!("{done} of {} messages counted", context.list.messages.len()));
        } else if let Some((start, end)) = self.selected_times().filter(|_| self.state.anchor.is_some()) {
            // A long range can reach beyond the counted intervals.
            let requests: Option<u64> =
                self.selected().into_iter().flatten().map(|number| Some(self.bucket(number)?.requests)).sum();
            let requests = requests.map(|count| format!(", {}", counted(count, "request", "requests")));
            titles.push(format!("{} selected{}", units::duration(end.since(start)), requests.unwrap_or_default()));
        }
        if self.state.filled.as_ref().map(|(_, numbers, ..)| numbers) != self.numbers().as_ref() {
            titles.push(format!("the table has {} rows around the cursor", self.table.len()));
        }
        titles
    }

    fn hints(&self) -> &'static [(Action, &'static str)] {
        &TRAFFIC_HINTS
    }

    fn cancel(&mut self) {
        self.worker.cancel();
        self.table.clear();
        self.state = State::default();
    }

    fn forget(&mut self, _: Forgotten) {
        let State { zoom, cursor, anchor, .. } = self.state;
        self.cancel();
        self.state = State { zoom, cursor, anchor, ..State::default() };
    }

    fn act(&mut self, action: Action, context: &Context<'_, '_>) -> Option<Requests> {
        let (times, is_sorted) = (self.state.times?, self.table.sorted_by().is_some());
        match action {
            Action::Move(Motion::Right) => return Some(self.next_interval(Step::Forward, false, context)),
            Action::Move(Motion::Left) => return Some(self.next_interval(Step::Backward, false, context)),
            Action::NextProblem => return Some(self.next_interval(Step::Forward, true, context)),
            Action::PreviousProblem => return Some(self.next_interval(Step::Backward, true, context)),
            // The table may not have these rows.
            Action::Move(Motion::First | Motion::LineStart) if !is_sorted => {
                self.select(times.0);
                return Some(ListRequest::Follow(false).into());
            }
            Action::Move(Motion::Last | Motion::LineEnd) if !is_sorted => {
                self.select(times.1);
                return Some(ListRequest::Follow(!context.status.finished).into());
            }
            Action::Taller | Action::Shorter => {
                return Some(self.zoom(action == Action::Taller).err().map_or_else(Requests::none, notify));
            }
            Action::SelectRange | Action::Toggle => {
                self.set_range(self.state.anchor.is_none());
                return Some(ListRequest::Follow(false).into());
            }
            Action::Escape if self.state.anchor.is_some() => _ = self.set_range(false),
            Action::Escape if !is_sorted => _ = self.state.zoom.take()?,
            _ => return None,
        }
        Some(Requests::none())
    }

    fn target(&self, Context { list, .. }: &Context<'_, '_>) -> Option<Target> {
        let (origin, (start, end)) = (self.intervals()?.origin, self.selected_times()?);
        let text = |time: Time| match time.since(origin) {
            _ if list.time == TimeFormat::Absolute => with_milliseconds(time, &list.zone),
            since @ 0.. => format!("+{}s", units::seconds(since).trim_end_matches('0').trim_end_matches('.')),
            // Filters have no times before the first packet. This form is as precise as the origin.
            _ => time.to_string(),
        };
        Some(Target::Filter(format!("time >= {} time < {}", text(start), text(end))))
    }

    fn place(&self) -> (u64, u64) {
        let (row, len) = self.table.place();
        match (&self.state.filled, self.numbers()) {
            (Some((_, numbers, ..)), Some(all)) if self.table.sorted_by().is_none() => {
                (row + numbers.start().abs_diff(*all.start()), all.end().abs_diff(*all.start()) + 1)
            }
            _ => (row, len),
        }
    }
}

/// The shortest round length at which the intervals between two times fit into some rows.
fn fitting_length(origin: Time, (start, end): (Time, Time), rows: u16) -> i64 {
    let fits = |length: &i64| {
        let intervals = Intervals { origin, length: *length };
        intervals.number(end).abs_diff(intervals.number(start)) < rows.max(2).into()
    };
    round_lengths().find(fits).unwrap_or(i64::MAX)
}
