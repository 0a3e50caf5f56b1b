//! Divides the time of a producer or consumer into states.
//!
//! A client can wait for several things at once, and what a request waited for only shows in its response. So periods
//! are collected in any order, and each moment goes to the first [`State`] that covers it.
//!
//! To bound the memory, old periods are added up to stretches, which only keep a total for each state. A long period that
//! reaches back into such stretches is counted approximately.

use std::ops::Range;

use kafkascope_base::duration::Duration;
use kafkascope_base::time::Time;

/// What a client waits for, in order of precedence.
#[derive(Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord)]
pub enum State {
    /// A quota demands a pause.
    Throttled,
    /// Waiting for a commit of offsets, or for any request of a transaction.
    Commit,
    /// A message with records is between its first and its last byte.
    Transfer,
    /// A message is on its way. The clock never has this state: the scene estimates it from the round trips of TCP.
    RoundTrip,
    /// The broker works on a Produce or Fetch request.
    Broker,
    /// A response is due, and never comes.
    Unanswered,
    /// Waiting for JoinGroup or SyncGroup.
    Rebalance,
    /// Waiting for a login, for metadata or for offsets.
    Lookup,
    /// A request has failed, and the next attempt is still to come.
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

    /// Its key in JSON.
    pub fn key(self) -> &'static str {
        match self {
            Self::Throttled => "throttled",
            Self::Commit => "commit",
            Self::Transfer => "transfer",
            Self::RoundTrip => "round_trip",
            Self::Broker => "broker",
            Self::Unanswered => "unanswered",
            Self::Rebalance => "rebalance",
            Self::Lookup => "lookup",
            Self::Backoff => "backoff",
            Self::Queue => "queue",
            Self::Paused => "paused",
            Self::LongPoll => "long_poll",
            Self::Idle => "idle",
        }
    }

    /// The words after a percentage or a time.
    pub fn phrase(self) -> &'static str {
        match self {
            Self::Throttled => "throttled",
            Self::Commit => "in commits",
            Self::Transfer => "in transfer",
            Self::RoundTrip => "in round trips",
            Self::Broker => "waiting for the broker",
            Self::Unanswered => "without a response",
            Self::Rebalance => "in rebalances",
            Self::Lookup => "in lookups",
            Self::Backoff => "backing off",
            Self::Queue => "batching (record queue time)",
            Self::Paused => "not fetching available records",
            Self::LongPoll => "waiting for records",
            Self::Idle => "idle",
        }
    }
}

/// The time that was spent in each state.
#[derive(Debug, Clone, Default)]
pub struct Totals {
    by_state: [Duration; State::ALL.len()],
}

impl Totals {
    pub fn get(&self, state: State) -> Duration {
        self.by_state.get(state as usize).copied().unwrap_or_default()
    }

    pub fn sum(&self) -> Duration {
        self.by_state.iter().copied().sum()
    }

    /// Moves up to `amount` to another state. It is taken from the first of the `sources`, then from the next.
    pub(crate) fn reassign(&mut self, sources: &[State], target: State, mut amount: Duration) {
        for &source in sources {
            let Some(total) = self.by_state.get_mut(source as usize) else { continue };
            let moved = amount.min(*total);
            *total -= moved;
            self.add(target, moved);
            amount -= moved;
        }
    }

    fn add(&mut self, state: State, time: Duration) {
        if let Some(total) = self.by_state.get_mut(state as usize) {
            *total += time;
        }
    }

    fn absorb(&mut self, other: &Self) {
        for (total, more) in self.by_state.iter_mut().zip(other.by_state) {
            *total += more;
        }
    }
}

/// With so many periods, the older half is added up to a stretch.
const MAX_PERIODS: usize = 128;
/// With more stretches, two are joined.
const MAX_STRETCHES: usize = 16;

#[derive(Debug, Clone, Default)]
pub struct Clock {
    /// The time of the client's first message. Nothing before it counts.
    start: Time,
    /// The periods that end after the last stretch. They may overlap.
    periods: Vec<Period>,
    /// Consecutive stretches from the start on. The older they are, the longer.
    stretches: Vec<Stretch>,
}

#[derive(Debug, Clone)]
struct Period {
    state: State,
    times: Range<Time>,
}

/// Time that has been added up.
#[derive(Debug, Clone)]
struct Stretch {
    times: Range<Time>,
    totals: Totals,
}

/// The start or the end of a period.
struct Edge {
    time: Time,
    state: State,
    /// By how much the number of open periods changes: 1 or -1.
    change: i32,
}

impl Clock {
    /// The time in each state from `start`, the time of the client's first message, to `end`.
    pub fn totals(&self, start: Time, end: Time) -> Totals {
        let mut totals = self.add_up(self.end_of_stretches().unwrap_or(start)..end);
        for stretch in &self.stretches {
            totals.absorb(&stretch.totals);
        }
        totals
    }

    /// Must be called before periods are added.
    pub(super) fn set_start(&mut self, start: Time) {
        self.start = start;
    }

    pub(super) fn add(&mut self, state: State, times: Range<Time>) {
        for stretch in self.stretches.iter_mut().rev().take_while(|stretch| stretch.times.end > times.start) {
            stretch.amend(state, &times);
        }
        let added_up_until = self.end_of_stretches().unwrap_or(self.start);
        if times.end > times.start.max(added_up_until) {
            self.periods.push(Period { state, times });
        }
        if self.periods.len() >= MAX_PERIODS {
            self.add_stretch_from(added_up_until);
        }
    }

    fn end_of_stretches(&self) -> Option<Time> {
        self.stretches.last().map(|stretch| stretch.times.end)
    }

    /// Replaces the older half of the periods with a stretch.
    fn add_stretch_from(&mut self, start: Time) {
        let (_, median, _) = self.periods.select_nth_unstable_by_key(MAX_PERIODS / 2, |period| period.times.end);
        let end = median.times.end;
        self.stretches.push(Stretch { times: start..end, totals: self.add_up(start..end) });
        self.periods.retain(|period| period.times.end > end);
        if self.stretches.len() > MAX_STRETCHES {
            self.join_two_stretches(end);
        }
    }

    /// Goes from edge to edge, and gives the time in between to the first state with an open period.
    fn add_up(&self, times: Range<Time>) -> Totals {
        let mut totals = Totals::default();
        let mut open_periods = [0; State::ALL.len()];
        let mut now = times.start;
        for edge in self.edges_before(times.end) {
            if edge.time > now {
                totals.add(first_open_state(&open_periods), edge.time - now);
                now = edge.time;
            }
            if let Some(count) = open_periods.get_mut(edge.state as usize) {
                *count += edge.change;
            }
        }
        if times.end > now {
            totals.add(first_open_state(&open_periods), times.end - now);
        }
        totals
    }

    /// The edges of all periods, in the order of their times.
    fn edges_before(&self, end: Time) -> Vec<Edge> {
        let mut edges = Vec::with_capacity(self.periods.len() * 2);
        for Period { state, times } in &self.periods {
            if times.start < end {
                edges.push(Edge { time: times.start, state: *state, change: 1 });
            }
            if times.end < end {
                edges.push(Edge { time: times.end, state: *state, change: -1 });
            }
        }
        edges.sort_unstable_by_key(|edge| edge.time);
        edges
    }

    /// Joins the two neighbors that are shortest for their age. Recent time stays finely divided, because periods are
    /// likeliest to reach back into it.
    fn join_two_stretches(&mut self, now: Time) {
        /// Ratios are compared as integers, in units of one over this number.
        const PRECISION: i128 = 1024;

        let length_for_age = |[older, newer]: &[Stretch; 2]| {
            let length = newer.times.end - older.times.start;
            let age = (now - older.times.start).max(Duration::NANOSECOND);
            i128::from(length.nanoseconds()) * PRECISION / i128::from(age.nanoseconds())
        };
        let pairs = self.stretches.array_windows().enumerate();
        let Some((position, _)) = pairs.min_by_key(|(_, pair)| length_for_age(pair)) else { return };
        let newer = self.stretches.remove(position + 1);
        if let Some(older) = self.stretches.get_mut(position) {
            older.times.end = newer.times.end;
            older.totals.absorb(&newer.totals);
        }
    }
}

fn first_open_state(open_periods: &[i32; State::ALL.len()]) -> State {
    let first = State::ALL.iter().zip(open_periods).find(|(_, count)| **count > 0);
    first.map_or(State::Idle, |(state, _)| *state)
}

impl Stretch {
    /// Adds a long period that has ended after many short ones. It takes its time from the states of lower precedence: if
    /// it covers a third of the stretch, it gets a third of each.
    fn amend(&mut self, state: State, period: &Range<Time>) {
        let covered = period.end.min(self.times.end) - period.start.max(self.times.start);
        let length = (self.times.end - self.times.start).max(Duration::NANOSECOND);
        let Some([own, lower @ ..]) = self.totals.by_state.get_mut(state as usize..) else { return };
        for total in lower.iter_mut().filter(|total| total.is_positive()) {
            let moved = fraction_of(*total, covered.nanoseconds(), length.nanoseconds());
            *own += moved;
            *total -= moved;
        }
    }
}

/// `time * part / whole` without an overflow in between. `whole` must not be zero, or less than `part`.
pub(crate) fn fraction_of(time: Duration, part: impl Into<i128>, whole: impl Into<i128>) -> Duration {
    Duration::from_nanoseconds((i128::from(time.nanoseconds()) * part.into() / whole.into()) as i64)
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn agrees_with_a_state_for_each_moment() {
        let mut random = fastrand::Rng::with_seed(3);
        let time = |tick: u32| Time::from_nanoseconds(i64::from(tick) * 1000);
        // Short periods are exact. Long ones span hundreds of others.
        for (longest, tolerance) in [(30, 0), (4000, 2_000_000)] {
            let mut clock = Clock::default();
            clock.set_start(time(0));
            let mut moments = vec![State::Idle; 100_000];
            for end in (4000..100_000).step_by(10) {
                let start = end - random.u32(..if end % 5000 == 0 { longest } else { 12 });
                let state = random.choice(State::ALL).unwrap();
                clock.add(state, time(start)..time(end));
                moments[start as usize..end as usize].iter_mut().for_each(|known| *known = state.min(*known));
            }
            let totals = clock.totals(time(0), time(100_000));
            assert_eq!(totals.sum().nanoseconds(), 100_000_000);
            for state in State::ALL {
                let total = totals.get(state).nanoseconds();
                let expected: i64 = moments.iter().filter(|moment| **moment == state).map(|_| 1000).sum();
                assert!(total.abs_diff(expected) <= tolerance, "{state:?}: {total}, not {expected}");
            }
        }
    }
}
