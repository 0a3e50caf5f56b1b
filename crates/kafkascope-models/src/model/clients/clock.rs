//! Divides the time of a producer or consumer into states.
//!
//! A client can wait for several things at once, and what a request waited for only shows in its response. So periods
//! are collected in any order, and each moment goes to the first [`State`] that covers it.

use std::ops::Range;

use kafkascope_base::time::Time;

/// What a client waits for, in order of precedence.
#[derive(Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord)]
pub enum State {
    Throttled,
    /// Waiting for a commit of offsets, or for any request of a transaction.
    Commit,
    /// From the first to the last byte of a message.
    Transfer,
    /// Only separated from the others when the time is described.
    RoundTrip,
    Broker,
    /// A response that is due, and never comes.
    Unanswered,
    Rebalance,
    /// Logins, metadata and offsets.
    Lookup,
    /// From a failure to the next attempt.
    Backoff,
    /// A record waits in the producer.
    Queue,
    /// The broker has records, and the consumer doesn't ask for them.
    Paused,
    /// The broker waits for records.
    LongPoll,
    Idle,
}

impl State {
    pub const ALL: [Self; 13] = [
        Self::Throttled,
        Self::Commit,
        Self::Transfer,
        Self::RoundTrip,
        Self::Broker,
        Self::Unanswered,
        Self::Rebalance,
        Self::Lookup,
        Self::Backoff,
        Self::Queue,
        Self::Paused,
        Self::LongPoll,
        Self::Idle,
    ];

    /// Its key in JSON, and the words after a percentage.
    pub fn names(self) -> (&'static str, &'static str) {
        match self {
            Self::Throttled => ("throttled", "throttled"),
            Self::Commit => ("commit", "in commits"),
            Self::Transfer => ("transfer", "in transfer"),
            Self::RoundTrip => ("round_trip", "in round trips"),
            Self::Broker => ("broker", "waiting for the broker"),
            Self::Unanswered => ("unanswered", "without a response"),
            Self::Rebalance => ("rebalance", "in rebalances"),
            Self::Lookup => ("lookup", "in lookups"),
            Self::Backoff => ("backoff", "backing off"),
            Self::Queue => ("queue", "batching (record queue time)"),
            Self::Paused => ("paused", "not fetching available records"),
            Self::LongPoll => ("long_poll", "waiting for records"),
            Self::Idle => ("idle", "idle"),
        }
    }
}

/// Nanoseconds by state.
pub type Totals = [i64; State::ALL.len()];

/// With so many periods, the older half is added up.
const MAX_PERIODS: usize = 128;

#[derive(Debug, Clone, Default)]
pub struct Clock {
    periods: Vec<(State, Range<Time>)>,
    /// The totals up to some earlier times, the oldest first. They are further apart the older they are.
    history: Vec<Stretch>,
}

/// Time that has been added up.
#[derive(Debug, Clone)]
struct Stretch {
    times: Range<Time>,
    totals: Totals,
}

const MAX_STRETCHES: usize = 16;

impl Clock {
    /// `start` is the time of the client's first message.
    pub(super) fn add(&mut self, start: Time, state: State, period: Range<Time>) {
        let settled = self.history.last().map_or(start, |last| last.times.end);
        for stretch in self.history.iter_mut().rev().take_while(|it| it.times.end > period.start) {
            stretch.amend(state, &period);
        }
        if period.end > period.start.max(settled) {
            self.periods.push((state, period));
        }
        if self.periods.len() >= MAX_PERIODS {
            let until = self.periods.select_nth_unstable_by_key(MAX_PERIODS / 2, |(_, it)| it.end).1.1.end;
            self.history.push(Stretch { times: settled..until, totals: self.sweep(settled..until) });
            self.periods.retain(|(_, period)| period.end > until);
            self.compact(until);
        }
    }

    /// The times of the states from `start`, as above, to `end`.
    pub fn totals(&self, start: Time, end: Time) -> Totals {
        let settled = self.history.last().map_or(start, |last| last.times.end);
        self.history.iter().fold(self.sweep(settled..end), |totals, stretch| sum(totals, stretch.totals))
    }

    fn sweep(&self, times: Range<Time>) -> Totals {
        let edges = self.periods.iter().flat_map(|(state, it)| [(it.start, *state, 1), (it.end, *state, -1)]);
        let mut edges: Vec<(Time, State, i32)> = edges.filter(|(time, ..)| *time < times.end).collect();
        edges.sort_unstable_by_key(|(time, ..)| *time);
        let (mut totals, mut open) = (Totals::default(), State::ALL.map(|state| i32::from(state == State::Idle)));
        let mut now = times.start;
        for (time, state, change) in edges.into_iter().chain([(times.end, State::Idle, 0)]) {
            if time > now
                && let Some((total, _)) = totals.iter_mut().zip(open).find(|(_, count)| *count > 0)
            {
                (*total, now) = (total.saturating_add(time.since(now)), time);
            }
            if let Some(count) = open.get_mut(state as usize) {
                *count += change;
            }
        }
        totals
    }

    /// Joins the two stretches that are shortest for their age.
    fn compact(&mut self, now: Time) {
        let pairs = self.history.array_windows().map(|[one, next]| {
            i128::from(next.times.end.since(one.times.start)) * 1024 / i128::from(now.since(one.times.start).max(1))
        });
        if self.history.len() > MAX_STRETCHES
            && let Some((_, at)) = pairs.zip(0..).min()
        {
            let next = self.history.remove(at + 1);
            if let Some(one) = self.history.get_mut(at) {
                (one.times.end, one.totals) = (next.times.end, sum(one.totals, next.totals));
            }
        }
    }
}

impl Stretch {
    /// Adds a long period that has ended after many short ones. If it covers only a part of the stretch, it gets that
    /// part of each later state.
    fn amend(&mut self, state: State, period: &Range<Time>) {
        let covered = period.end.min(self.times.end).since(period.start.max(self.times.start)).max(0);
        let length = self.times.end.since(self.times.start).max(1);
        let Some([own, later @ ..]) = self.totals.get_mut(state as usize..) else { return };
        for total in later.iter_mut().filter(|total| **total > 0) {
            let moved = (i128::from(*total) * i128::from(covered) / i128::from(length)) as i64;
            (*own, *total) = (own.saturating_add(moved), *total - moved);
        }
    }
}

fn sum(mut totals: Totals, more: Totals) -> Totals {
    totals.iter_mut().zip(more).for_each(|(total, more)| *total = total.saturating_add(more));
    totals
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn agrees_with_a_state_for_each_moment() {
        let (mut random, time) =
            (fastrand::Rng::with_seed(3), |tick: u32| Time::from_nanoseconds(i64::from(tick) * 1000));
        // Short periods are exact. Long ones span hundreds of others.
        for (longest, tolerance) in [(30, 0), (4000, 2_000_000)] {
            let (mut clock, mut moments) = (Clock::default(), vec![State::Idle; 100_000]);
            for end in (4000..100_000).step_by(10) {
                let start = end - random.u32(..if end % 5000 == 0 { longest } else { 12 });
                let state = random.choice(State::ALL).unwrap();
                clock.add(time(0), state, time(start)..time(end));
                moments[start as usize..end as usize].iter_mut().for_each(|known| *known = state.min(*known));
            }
            let totals = clock.totals(time(0), time(100_000));
            assert_eq!(totals.iter().sum::<i64>(), 100_000_000);
            for (state, total) in State::ALL.into_iter().zip(totals) {
                let expected: i64 = moments.iter().filter(|it| **it == state).map(|_| 1000).sum();
                assert!((total - expected).abs() <= tolerance, "{state:?}: {total}, not {expected}");
            }
        }
    }
}
