//! Times in which nothing may have been captured, as when a rotated file is missing.
//!
//! Only connections that outlast such a time have a gap. Others begin or end in it without a trace.

use std::collections::{BTreeMap, VecDeque};
use std::ops::Bound;

use kafkascope_base::time::Time;

/// No claim rests on a shorter time.
const MIN_PAUSE: i64 = 2 * Time::SECOND;
const MAX_PERIODS: usize = 1 << 12;

#[derive(Debug, Default, Clone)]
pub(super) struct Blackouts {
    /// The latest times without any message that no gap has fallen into so far.
    pauses: VecDeque<(Time, Time)>,
    /// The starts of the others, by their ends.
    starts: BTreeMap<Time, Time>,
}

impl Blackouts {
    /// Adds the time between two consecutive messages.
    #[inline]
    pub(super) fn pause(&mut self, start: Time, end: Time) {
        if end.since(start) >= MIN_PAUSE {
            if self.pauses.len() >= MAX_PERIODS {
                self.pauses.pop_front();
            }
            self.pauses.push_back((start, end));
        }
    }

    /// Messages are missing between a time and now.
    pub(super) fn gap(&mut self, since: Time) {
        while let Some((start, end)) = self.pauses.pop_back_if(|(start, _)| *start >= since) {
            self.starts.insert(end, start);
            if self.starts.len() > MAX_PERIODS
                && let (Some((_, start)), Some(mut next)) = (self.starts.pop_first(), self.starts.first_entry())
            {
                next.insert(start);
            }
        }
    }

    /// The start of the first one that isn't over at a time.
    pub(super) fn first_after(&self, time: Time) -> Option<Time> {
        self.starts.range((Bound::Excluded(time), Bound::Unbounded)).next().map(|(_, start)| *start)
    }
}
