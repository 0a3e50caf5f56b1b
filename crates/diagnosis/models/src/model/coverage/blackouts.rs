//! Times in which nothing may have been captured, as when a rotated file is missing.
//!
//! Only connections that outlast such a time have a gap. Others begin or end in it without a trace.

use std::collections::{BTreeMap, VecDeque};
use std::ops::Bound;

use kafkascope_base::duration::Duration;
use kafkascope_base::time::Time;

/// Shorter pauses are ignored, because no claim rests on a shorter time.
const MIN_PAUSE: Duration = Duration::from_seconds(2);
/// In quiet traffic, one lost packet leaves a shorter pause. Such a pause is only a blackout with a second gap.
const LONG_PAUSE: Duration = Duration::from_seconds(10);
/// Beyond this number, the oldest pauses are forgotten and the oldest blackouts are joined.
const MAX_PERIODS: usize = 1 << 12;

#[derive(Debug, Default, Clone)]
pub(super) struct Blackouts {
    /// The latest pauses in which the traffic may only have been quiet.
    pauses: VecDeque<Pause>,
    /// The starts of the blackouts, by their ends.
    starts: BTreeMap<Time, Time>,
}

/// A time without a message on any connection.
#[derive(Debug, Clone, Copy)]
struct Pause {
    start: Time,
    end: Time,
    /// A connection has a gap around this time.
    has_gap: bool,
}

impl Blackouts {
    /// Adds the time between two consecutive messages.
    #[inline]
    pub(super) fn pause(&mut self, start: Time, end: Time) {
        if end - start < MIN_PAUSE {
            return;
        }
        if self.pauses.len() >= MAX_PERIODS {
            self.pauses.pop_front();
        }
        self.pauses.push_back(Pause { start, end, has_gap: false });
    }

    /// Notes that messages of a connection are missing between a time and now.
    pub(super) fn gap(&mut self, since: Time) {
        let first = self.pauses.partition_point(|pause| pause.start < since);
        for pause in self.pauses.split_off(first) {
            if pause.has_gap || pause.end - pause.start >= LONG_PAUSE {
                self.add_blackout(pause);
            } else {
                self.pauses.push_back(Pause { has_gap: true, ..pause });
            }
        }
    }

    fn add_blackout(&mut self, pause: Pause) {
        self.starts.insert(pause.end, pause.start);
        if self.starts.len() > MAX_PERIODS
            && let Some((_, oldest_start)) = self.starts.pop_first()
            && let Some(mut next) = self.starts.first_entry()
        {
            next.insert(oldest_start);
        }
    }

    /// The start of the first blackout that isn't over at a time.
    pub(super) fn first_after(&self, time: Time) -> Option<Time> {
        self.starts.range((Bound::Excluded(time), Bound::Unbounded)).next().map(|(_, start)| *start)
    }
}
