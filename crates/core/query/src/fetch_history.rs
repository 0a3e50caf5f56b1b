//! When a fetch repeats an earlier one or goes back, and where that leaves its consumer. The models and `list --fold` all
//! ask here, so that they agree about positions and the fetch lag.

use kafkascope_base::duration::Duration;
use kafkascope_base::time::Time;

/// A consumer circles after this many returns to one offset. Error handlers try a few times before they skip a record.
const MIN_ROUNDS: u32 = 4;
/// The next round may take this many times as long as the longest one so far, because a backoff can grow.
const MAX_BACKOFF_GROWTH: i64 = 3;
/// A margin for the next round after very short ones.
const MIN_PATIENCE: Duration = Duration::from_seconds(2);

/// Follows the responses in which one consumer gets batches of one partition.
#[derive(Debug, Default, Clone, Copy)]
pub struct FetchHistory {
    last: Option<Served>,
    /// The offset at which the consumer began, or to which it last went back.
    return_offset: i64,
    /// How often it has returned there, and when it last did.
    rounds: u32,
    last_round: Time,
    longest_round: Duration,
    has_fetched_ahead: bool,
}

/// The batches of a partition in a Fetch response.
#[derive(Debug, Clone, Copy)]
pub struct Served {
    /// The offset that was asked for or, if no captured request has it, that of the first batch.
    pub fetch_offset: i64,
    /// The start of the first batch. Without it, a response whose request is missing would seem to repeat the one before.
    pub first_offset: i64,
    pub time: Time,
}

/// How a fetch relates to the one before it.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum FetchStep {
    Onward,
    /// It goes back to an offset for the first time.
    Seek,
    /// It gets the same batches again, so the consumer probably won't get past them now either.
    Repeat,
    /// It goes back to the same offset as before, after fetching from later ones.
    Return,
}

impl FetchHistory {
    #[inline]
    pub fn add(&mut self, served: Served) -> FetchStep {
        let offset = served.fetch_offset;
        let Some(previous) = self.last.replace(served) else {
            self.expect_return_to(offset);
            return FetchStep::Onward;
        };
        if (offset, served.first_offset) > (previous.fetch_offset, previous.first_offset) {
            return FetchStep::Onward;
        }
        let was_ahead = previous.fetch_offset > offset;
        let is_expected = offset == self.return_offset;
        self.expect_return_to(offset);
        if was_ahead && !is_expected {
            return FetchStep::Seek;
        }
        let round_start = if self.rounds == 0 { previous.time } else { self.last_round };
        self.longest_round = self.longest_round.max(served.time - round_start);
        self.last_round = served.time;
        self.rounds = self.rounds.saturating_add(1);
        self.has_fetched_ahead |= was_ahead;
        if was_ahead { FetchStep::Return } else { FetchStep::Repeat }
    }

    /// Counts returns to this offset from now on, and forgets those to any other.
    pub fn expect_return_to(&mut self, offset: i64) {
        if self.return_offset != offset {
            *self = Self { last: self.last, return_offset: offset, ..Self::default() };
        }
    }

    /// Takes the next fetch for a first one, because it may be that of another consumer.
    pub fn interrupt(&mut self) {
        self.last = None;
    }

    pub fn return_offset(&self) -> i64 {
        self.return_offset
    }

    /// Whether it has fetched from later offsets between its returns.
    pub fn has_fetched_ahead(&self) -> bool {
        self.has_fetched_ahead
    }

    /// Whether it keeps going back to one offset, and its next return isn't overdue.
    pub fn is_circling(&self, now: Time) -> bool {
        let patience = (self.longest_round * MAX_BACKOFF_GROWTH).max(MIN_PATIENCE);
        self.rounds >= MIN_ROUNDS && now - self.last_round <= patience
    }

    /// The position of a consumer whose fetches don't show it, because it reads ahead and keeps going back.
    pub fn position_in_circle(&self, now: Time) -> Option<i64> {
        (self.has_fetched_ahead && self.is_circling(now)).then_some(self.return_offset)
    }
}

#[cfg(test)]
mod tests {
    use super::FetchStep::{Onward, Repeat, Return, Seek};
    use super::*;

    fn at(seconds: i64) -> Time {
        Time::from_nanoseconds(seconds * Time::SECOND)
    }

    /// Fetches once a second.
    fn follow(offsets: &[i64]) -> (FetchHistory, Vec<FetchStep>) {
        let mut history = FetchHistory::default();
        let served = |(second, &offset)| Served { fetch_offset: offset, first_offset: offset, time: at(second) };
        let steps = (0..).zip(offsets).map(served).map(|served| history.add(served)).collect();
        (history, steps)
    }

    #[test]
    fn tells_repeats_from_seeks_and_returns() {
        let (_, steps) = follow(&[0, 5, 5, 9, 7, 9, 7]);
        assert_eq!(steps, [Onward, Onward, Repeat, Onward, Seek, Onward, Return]);
    }

    #[test]
    fn a_consumer_that_keeps_going_back_is_where_it_returns_to() {
        let (after_three_rounds, _) = follow(&[3, 9, 3, 9, 3, 9, 3, 9]);
        assert_eq!(after_three_rounds.position_in_circle(at(7)), None);

        // The last round was at 8 s, and the longest took 2 s.
        let (after_four_rounds, _) = follow(&[3, 9, 3, 9, 3, 9, 3, 9, 3, 9]);
        assert_eq!([14, 15].map(|now| after_four_rounds.position_in_circle(at(now))), [Some(3), None]);

        let (after_skipping, _) = follow(&[3, 9, 3, 9, 3, 9, 3, 9, 3, 9, 4]);
        assert_eq!(after_skipping.position_in_circle(at(10)), None);
    }
}
