//! The periods in which something was observed again and again.

use std::collections::VecDeque;

use kafkascope_base::duration::Duration;
use kafkascope_base::time::Time;

const MAX_PERIODS: usize = 1 << 12;

/// The latest periods, in order. Each has the times of its first and its last observation.
#[derive(Debug, Default)]
pub(super) struct Periods {
    latest: VecDeque<(Time, Time)>,
    has_forgotten: bool,
}

impl Periods {
    pub(super) fn all(&self) -> impl DoubleEndedIterator<Item = (Time, Time)> {
        self.latest.iter().copied()
    }

    /// Whether any period overlaps with a range of time.
    pub(super) fn any_in(&self, from: Time, to: Time) -> bool {
        self.first_in(from, to).is_some()
    }

    /// The start of the first period that overlaps with a range of time.
    pub(super) fn first_in(&self, from: Time, to: Time) -> Option<Time> {
        self.overlapping(from, to).next().map(|(first, _)| first)
    }

    /// The end of the last period that overlaps with a range of time.
    pub(super) fn last_in(&self, from: Time, to: Time) -> Option<Time> {
        self.overlapping(from, to).next_back().map(|(_, last)| last)
    }

    /// The end of the last period that had begun at a time.
    pub(super) fn last_begun_by(&self, time: Time) -> Option<Time> {
        self.all().rfind(|(first, _)| *first <= time).map(|(_, last)| last)
    }

    /// The time of the last observation.
    pub(super) fn last(&self) -> Option<Time> {
        self.latest.back().map(|(_, last)| *last)
    }

    /// Whether old periods were dropped to make room.
    pub(super) fn has_forgotten(&self) -> bool {
        self.has_forgotten
    }

    /// Adds an observation. After a pause of `max_pause` or more, it begins a new period.
    pub(super) fn add(&mut self, time: Time, max_pause: Duration) {
        match self.latest.back_mut() {
            Some((_, last)) if time - *last < max_pause => *last = time,
            _ => self.begin(time),
        }
    }

    /// Adds an observation that begins a new period.
    pub(super) fn begin(&mut self, time: Time) {
        self.latest.push_back((time, time));
        if self.latest.len() > MAX_PERIODS {
            self.latest.pop_front();
            self.has_forgotten = true;
        }
    }

    fn overlapping(&self, from: Time, to: Time) -> impl DoubleEndedIterator<Item = (Time, Time)> {
        self.all().filter(move |(first, last)| *last >= from && *first <= to)
    }
}
