//! Times in which nothing may have been captured, as when a rotated file is missing.
//!
//! Only connections that outlast such a time have a gap. Others begin or end in it without a trace.

use std::collections::{BTreeMap, VecDeque};
use std::ops::Bound;

use kafkascope_base::time::Time;

/// No claim rests on a shorter time.
const MIN_PAUSE: i64 = 2 * Time::SECOND;
/// In quiet traffic, one lost packet leaves a shorter pause. That only counts with gaps in two connections.
const LONG_PAUSE: i64 = 10 * Time::SECOND;
const MAX_PERIODS: usize = 1 << 12;

#[derive(Debug, Default, Clone)]
pub(super) struct Blackouts {
    /// The latest times without any message that may only have been quiet, and whether a gap has fallen into them.
    pauses: VecDeque<(Time, Time, bool)>,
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
            self.pauses.push_back((start, end, false));
        }
    }

    /// Messages are missing between a time and now.
    pub(super) fn gap(&mut self, since: Time) {
        let first = self.pauses.partition_point(|(start, ..)| *start < since);
        for (start, end, has_gap) in self.pauses.split_off(first) {
            if !has_gap && end.since(start) < LONG_PAUSE {
                self.pauses.push_back((start, end, true));
                continue;
            }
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
