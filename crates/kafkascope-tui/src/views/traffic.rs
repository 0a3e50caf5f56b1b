//! Traffic over time: a row with bars for each interval.

mod chart;

use std::ops::{Range, RangeInclusive};

use kafkascope_analysis::index::histogram::{Bucket, Histogram, Intervals};
use kafkascope_analysis::index::{MessageIndex, Step};
use kafkascope_base::time::Time;
use kafkascope_base::units;
use kafkascope_config::action::Motion;
use kafkascope_models::stats::round_lengths;
use kafkascope_query::zone::Zone;
use kafkascope_report::time_format::{TimeFormat, with_milliseconds};
use ratatui::layout::Rect;

use super::Readiness;
use crate::draw::scroll::Scroll;
use crate::jobs::worker::{JobContext, Worker};
use crate::panes::list::ListPane;

/// The histogram of the listed messages.
pub(crate) struct Traffic {
    pub(crate) worker: Worker<Job, Counted>,
    /// The filter that the rest is for.
    filter: Option<String>,
    state: State,
    /// Where the rows were drawn.
    area: Rect,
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
    /// The first visible row.
    top: u64,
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
const BUCKETS: i64 = 2048;

pub(crate) fn count(index: &MessageIndex<'_>, job: Job, context: &JobContext<'_, Counted>) {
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
    pub(crate) fn new(worker: Worker<Job, Counted>) -> Self {
        Self { worker, filter: None, state: State::default(), area: Rect::default() }
    }

    /// Discards what was counted.
    pub(crate) fn reset(&mut self) {
        self.worker.cancel();
        self.state = State::default();
    }

    pub(crate) fn readiness(&self) -> Readiness {
        if self.state.is_complete || self.state.times.is_none() { Readiness::Complete } else { Readiness::Nothing }
    }

    /// Takes the worker's replies, and has it count what is missing. `area` includes the title and the header.
    pub(crate) fn update(
        &mut self,
        index: &MessageIndex<'_>,
        (pane, filter): (&ListPane, Option<&str>),
        area: Rect,
        follow: bool,
    ) {
        if self.filter.as_deref() != filter {
            self.filter = filter.map(ToOwned::to_owned);
            self.reset();
        }
        self.area = Rect { y: area.y + area.height.min(2), height: area.height.saturating_sub(2), ..area };
        let state = &mut self.state;
        if let Some(counted) = self.worker.replies().pop() {
            state.counted = Some(counted);
        }
        state.is_complete |= state.window.is_some() && !self.worker.is_busy();

        let (total, subset) = (pane.messages.total, pane.messages.subset.as_deref());
        let ends = subset.map_or(Some((&1, &total)), |subset| subset.first().zip(subset.last()));
        let time = |number: u64| index.entry(number).map(|entry| entry.time);
        let Some((first, last)) = ends.and_then(|(first, last)| time(*first).zip(time(*last))) else {
            return self.reset();
        };
        // Packets can be out of order, so the first and last message needn't be the earliest and the latest.
        let known = [Some((last, first)), state.times, state.counted.as_ref().and_then(|done| done.histogram.times)];
        let widen = |(start, end): (Time, Time), (from, to): (Time, Time)| (start.min(from), end.max(to));
        let (start, end) = known.into_iter().flatten().fold((first, last), widen);
        state.times = Some((start, end));
        let cursor = state.cursor.or_else(|| time(pane.selected()?)).unwrap_or(start);
        state.cursor = Some(if follow { end } else { cursor.clamp(start, end) });

        // Either way, the labels are round.
        let origin = index.status().first.filter(|_| pane.time != TimeFormat::Absolute).unwrap_or_default();
        let length = state.zoom.unwrap_or_else(|| fitting_length(origin, (start, end), self.area.height));
        self.count_missing(Intervals { origin, length }, (total, subset));
        self.go_to_busiest();
    }

    fn count_missing(&mut self, intervals: Intervals, (total, subset): (u64, Option<&[u64]>)) {
        let state = &mut self.state;
        let (cursor, margin) = (intervals.number(state.cursor.unwrap_or_default()), i64::from(self.area.height));
        let is_covered = state.window.as_ref().is_some_and(|(shown, range)| {
            *shown == intervals && range.contains(&(cursor - margin)) && range.contains(&(cursor + margin))
        });
        if !is_covered {
            if state.window.as_ref().is_none_or(|(shown, _)| *shown != intervals) {
                let row = cursor - state.times.map_or(cursor, |(start, _)| intervals.number(start));
                (state.counted, state.top) = (None, (row - margin / 2).max(0).unsigned_abs());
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

    /// The number of the first interval, the scroll position in rows from it, and the number of rows.
    fn rows(&self) -> Option<(i64, Scroll, u64)> {
        let (intervals, (start, end)) = self.intervals().zip(self.state.times)?;
        let first = intervals.number(start);
        let row = |time: Time| intervals.number(time.clamp(start, end)).abs_diff(first);
        let mut scroll = Scroll { cursor: row(self.state.cursor?), top: self.state.top };
        scroll.reveal_cursor(row(end) + 1, self.area.height.into());
        Some((first, scroll, row(end) + 1))
    }

    /// The selected row, from 1, and the number of rows.
    pub(crate) fn position(&self) -> (u64, u64) {
        self.rows().map_or((0, 0), |(_, scroll, len)| (scroll.cursor + 1, len))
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

    /// Changes the scroll position, given the number of rows and the height.
    fn scroll_with(&mut self, change: impl FnOnce(&mut Scroll, u64, u64)) {
        let Some((first, mut scroll, len)) = self.rows() else { return };
        change(&mut scroll, len, self.area.height.into());
        self.state.top = scroll.top;
        self.go_to(first.saturating_add_unsigned(scroll.cursor));
    }

    pub(crate) fn apply(&mut self, motion: Motion) {
        self.scroll_with(|scroll, len, height| scroll.apply(motion, len, height));
    }

    pub(crate) fn scroll(&mut self, down: bool, rows: u64) {
        self.scroll_with(|scroll, len, height| scroll.scroll(down, rows, len, height));
    }

    /// Selects the row at a line of the window, and clears the range. Returns whether the row was selected already.
    pub(crate) fn click(&mut self, y: u16) -> bool {
        let before = self.selected();
        if (self.area.top()..self.area.bottom()).contains(&y) {
            self.point(y);
            self.state.anchor = None;
            return before == self.selected();
        }
        false
    }

    /// Extends the range to a line of the window.
    pub(crate) fn drag(&mut self, y: u16) {
        self.state.anchor = self.state.anchor.or(self.state.cursor);
        self.point(y);
    }

    fn point(&mut self, y: u16) {
        let distance = i64::from(y) - i64::from(self.area.y);
        self.scroll_with(|scroll, len, height| scroll.jump(scroll.top.saturating_add_signed(distance), len, height));
    }

    /// Starts a range at the cursor, or clears it.
    pub(crate) fn toggle_range(&mut self) {
        self.state.anchor = self.state.anchor.xor(self.state.cursor);
    }

    pub(crate) fn has_range(&self) -> bool {
        self.state.anchor.is_some()
    }

    /// Shortens or lengthens the intervals by a step.
    ///
    /// # Errors
    /// If that is the end of the scale.
    pub(crate) fn zoom(&mut self, is_in: bool) -> Result<(), &'static str> {
        let Some(((intervals, times), cursor)) = self.intervals().zip(self.state.times).zip(self.state.cursor) else {
            return Ok(());
        };
        let fitting = fitting_length(intervals.origin, times, self.area.height);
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

    /// Returns to the scale at which all intervals fit. Returns false if that is shown already.
    pub(crate) fn unzoom(&mut self) -> bool {
        self.state.zoom.take().is_some()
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

    /// The filter for the selected intervals.
    pub(crate) fn selected_filter(&self, format: TimeFormat, zone: &Zone) -> Option<String> {
        let (origin, (start, end)) = (self.intervals()?.origin, self.selected_times()?);
        let text = |time: Time| match time.since(origin) {
            _ if format == TimeFormat::Absolute => with_milliseconds(time, zone),
            since @ 0.. => format!("+{}s", units::seconds(since).trim_end_matches('0').trim_end_matches('.')),
            // Filters have no times before the first packet. This form is as precise as the origin.
            _ => time.to_string(),
        };
        Some(format!("time >= {} time < {}", text(start), text(end)))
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
