//! Times in which the capture may have missed packets of any connection, as when its buffer overflows.
//!
//! A connection that goes on shows by its sequence numbers what was missed. One that has no later packet shows nothing,
//! so only the gaps of other connections tell that its response or its end may be missing. Unlike a
//! [blackout](super::blackouts), a hole can be short.

use std::collections::VecDeque;

use kafkascope_base::time::Time;

/// Beyond this number, the oldest holes are joined.
const MAX_HOLES: usize = 1 << 12;

/// The time between two messages of a connection that had others between them.
#[derive(Debug, Clone, Copy)]
pub(super) struct Gap {
    pub connection: u64,
    pub start: Time,
    pub end: Time,
    /// More than one exchange is missing.
    pub is_long: bool,
}

#[derive(Debug, Default)]
pub(super) struct Holes {
    last_gap: Option<Gap>,
    /// The start and the end of each hole, sorted and without overlaps.
    periods: VecDeque<(Time, Time)>,
}

impl Holes {
    /// A single lost packet says nothing about other connections. It takes a long gap, or two gaps at the same time.
    pub(super) fn add(&mut self, gap: Gap) {
        let previous = self.last_gap.replace(gap);
        let (start, end) = match previous {
            Some(other) if other.connection != gap.connection && other.end > gap.start => {
                (other.start.max(gap.start), other.end.min(gap.end))
            }
            _ if gap.is_long => (gap.start, gap.end),
            _ => return,
        };
        // The gap of an idle connection lasts much longer than the hole that has caused it.
        let is_explained = self.periods.back().is_some_and(|(_, known_end)| *known_end > start);
        if is_explained || end < start {
            return;
        }
        self.periods.push_back((start, end));
        if self.periods.len() > MAX_HOLES
            && let Some((oldest_start, _)) = self.periods.pop_front()
            && let Some((next_start, _)) = self.periods.front_mut()
        {
            *next_start = oldest_start;
        }
    }

    /// The start of the first hole that isn't over at a time.
    pub(super) fn first_after(&self, time: Time) -> Option<Time> {
        let position = self.periods.partition_point(|(_, end)| *end <= time);
        self.periods.get(position).map(|(start, _)| *start)
    }
}
