//! When the capture has missed bytes of a connection. TCP shows that: the receiver acknowledges more than was captured.

use kafkascope_base::time::Time;

/// With more periods, the last one is extended.
const MAX_PERIODS: usize = 16;

/// The periods in which bytes of one side of a connection were missed, the oldest first.
#[derive(Debug, Default, Clone)]
pub(crate) struct MissedBytes {
    periods: Vec<(Time, Time)>,
}

impl MissedBytes {
    /// Whether bytes may be missing from a period.
    pub(crate) fn overlaps(&self, (start, end): (Time, Time)) -> bool {
        self.periods.iter().any(|(from, to)| *from <= end && start <= *to)
    }

    /// Whether bytes may be missing at a time or after it.
    pub(crate) fn any_since(&self, time: Time) -> bool {
        self.last() >= Some(time)
    }

    /// The latest time at which bytes may be missing.
    pub(crate) fn last(&self) -> Option<Time> {
        self.periods.last().map(|(_, end)| *end)
    }

    /// Compares how much was missing at the start and at the end of a period.
    pub(super) fn update(&mut self, missing_before: u64, missing_now: u64, period: (Time, Time)) {
        if missing_now == 0 {
            // If anything seemed to be missing, the packets were only out of order.
            self.periods.clear();
        } else if missing_now > missing_before {
            self.add(period);
        }
    }

    fn add(&mut self, (start, end): (Time, Time)) {
        let is_full = self.periods.len() >= MAX_PERIODS;
        match self.periods.last_mut() {
            Some((_, last_end)) if is_full || *last_end >= start => *last_end = end,
            _ => self.periods.push((start, end)),
        }
    }
}
