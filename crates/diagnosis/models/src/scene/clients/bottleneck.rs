//! Finds what keeps a producer or consumer from going faster.
//!
//! Every client spends its time somewhere, so a large share alone is no bottleneck. Most limits also need a sign that
//! the client has more to do: a consumer is behind, or a producer has queued batches or no time to spare. Of the limits
//! that apply, the one that takes the most time wins.

use kafkascope_base::duration::Duration;
use kafkascope_traffic::stream::{Direction, Obstacle, Transport};

use super::time_use::{Bottleneck, FetchLimit, Limit, TimeUse};
use crate::model::{Lane, Pace, State, fraction_of};
use crate::scene::percent_of_time;

/// Fewer exchanges show no pattern.
pub(super) const MIN_EXCHANGES: u64 = 5;
/// A bottleneck takes at least this time and this percentage of its period. Both are margins against noise.
const MIN_TIME: Duration = Duration::SECOND;
const MIN_PERCENT: u64 = 33;
/// Starting a client, or one election, causes a few seconds of lookups, rebalances or backoffs.
const MIN_INTERRUPTION: Duration = Duration::from_seconds(5);
/// A producer that has requests under way for this percentage of its time has little to spare.
const MIN_BUSY_PERCENT: u64 = 60;

/// These states stop work that the client has begun, so they need no other sign.
const STOPS: [State; 3] = [State::Throttled, State::Unanswered, State::Backoff];
/// Any client has these states, and one that keeps up can afford them.
const OVERHEADS: [State; 3] = [State::Rebalance, State::Lookup, State::Paused];

pub(super) fn of_producer(pace: &Pace, time: &TimeUse, transports: &[&Transport]) -> Option<Bottleneck> {
    let has_backlog = pace.ages.are_queued();
    let mut candidates = Candidates { pace, time, worst: None };
    candidates.add_states(STOPS);
    if has_backlog {
        candidates.add_states(OVERHEADS);
    }
    if let Some(limit) = limit_of_writes(pace, time, transports) {
        candidates.add(limit, time_in_flight(time));
    }
    if waits_for_linger(pace) {
        candidates.add(Limit::Linger, time.get(State::Queue));
    }
    let has_transaction_per_record = pace.data.records <= pace.commits.requests.count;
    let time_in_transactions = time_in_flight(time) + time.get(State::Commit);
    if has_backlog || (has_transaction_per_record && keeps_busy(time_in_transactions, &pace.data)) {
        candidates.add_commits();
    }
    candidates.worst
}

pub(super) fn of_consumer(pace: &Pace, time: &TimeUse, transports: &[&Transport]) -> Option<Bottleneck> {
    let mut candidates = Candidates { pace, time, worst: None };
    candidates.add_states(STOPS);
    if time.is_behind {
        candidates.add_states(OVERHEADS);
    }
    let paused = time.get(State::Paused);
    let mostly_awaits_other_poll = pace.paused_for_poll > paused / 2;
    if mostly_awaits_other_poll && paused >= MIN_INTERRUPTION {
        candidates.add(Limit::OtherPoll, paused);
    }
    if time.is_behind {
        if let Some(limit) = limit_of_fetches(pace, time, transports) {
            candidates.add(limit, time_in_flight(time));
        }
        candidates.add_commits();
    }
    candidates.worst
}

/// Keeps the limit that takes the most time. In a tie the later one wins, so specific limits are added last.
struct Candidates<'a> {
    pace: &'a Pace,
    time: &'a TimeUse,
    worst: Option<Bottleneck>,
}

impl Candidates<'_> {
    fn add(&mut self, limit: Limit, taken: Duration) {
        // A limit on records or commits is measured from the first to the last, without how the client starts and stops.
        let period = match limit {
            Limit::Other(_) | Limit::OtherPoll => self.time.total(),
            Limit::Commits => self.pace.commits.requests.duration().max(taken),
            _ => self.pace.data.requests.duration().max(taken),
        };
        let candidate = Bottleneck { limit, taken, period };
        let is_large = taken >= MIN_TIME && candidate.percent() >= MIN_PERCENT;
        if is_large && self.worst.is_none_or(|worst| taken >= worst.taken) {
            self.worst = Some(candidate);
        }
    }

    fn add_states(&mut self, states: impl IntoIterator<Item = State>) {
        for state in states {
            let taken = self.time.get(state);
            if taken >= MIN_INTERRUPTION {
                self.add(Limit::Other(state), taken);
            }
        }
    }

    fn add_commits(&mut self) {
        if self.pace.commits.requests.count >= MIN_EXCHANGES {
            self.add(Limit::Commits, self.time.get(State::Commit));
        }
    }
}

/// How a producer's Produce requests hold it back, if they do.
fn limit_of_writes(pace: &Pace, time: &TimeUse, transports: &[&Transport]) -> Option<Limit> {
    let writes = &pace.data;
    let has_backlog = pace.ages.are_queued();
    let is_busy = keeps_busy(time_in_flight(time), writes);
    if !has_backlog && !is_busy {
        return None;
    }
    if is_mostly_transfer(time) {
        return obstacle(writes, Direction::Forward, transports).map(Limit::Transfer);
    }
    if writes.requests.count < MIN_EXCHANGES || has_only_few_stalls(writes, time) {
        return None;
    }
    // Without a backlog or single records, slow responses only make the batches larger.
    if writes.is_sequential() && is_busy && (has_backlog || writes.has_singles()) {
        return Some(Limit::Responses);
    }
    if !has_backlog {
        return None;
    }
    let is_network_slower = time.get(State::RoundTrip) > time.get(State::Broker);
    Some(Limit::Other(if is_network_slower { State::RoundTrip } else { State::Broker }))
}

/// How the fetches of a consumer that is behind hold it back, if they do.
fn limit_of_fetches(pace: &Pace, time: &TimeUse, transports: &[&Transport]) -> Option<Limit> {
    let are_most = |fetches: u64| fetches * 2 > pace.data.requests.count && fetches >= MIN_EXCHANGES;
    if is_mostly_transfer(time) {
        obstacle(&pace.data, Direction::Backward, transports).map(Limit::Transfer)
    } else if are_most(pace.fetches_at_partition_limit) {
        Some(Limit::FetchSize(FetchLimit::Partition))
    } else if are_most(pace.fetches_at_response_limit) {
        Some(Limit::FetchSize(FetchLimit::Response))
    } else {
        None
    }
}

/// The time in which exchanges with records were under way.
fn time_in_flight(time: &TimeUse) -> Duration {
    time.get(State::Transfer) + time.get(State::RoundTrip) + time.get(State::Broker)
}

fn is_mostly_transfer(time: &TimeUse) -> bool {
    time.get(State::Transfer) > time.get(State::RoundTrip) + time.get(State::Broker)
}

/// Whether this much work leaves a producer little time between its first and its last write.
fn keeps_busy(work: Duration, writes: &Lane) -> bool {
    percent_of_time(work, writes.requests.duration()) >= MIN_BUSY_PERCENT
}

/// Whether the time at the broker is that of a few slow requests, while most are fast.
fn has_only_few_stalls(writes: &Lane, time: &TimeUse) -> bool {
    /// A margin for the usual spread of latencies.
    const MAX_MEAN_PER_MEDIAN: i64 = 4;

    let mean = time.get(State::Broker) / writes.requests.count.max(1).cast_signed();
    writes.latencies.median().is_some_and(|median| median < mean / MAX_MEAN_PER_MEDIAN)
}

/// Whether each record is created when the previous one is acknowledged, and then waits for `linger.ms`. Its age is then
/// the time from that response to its own request, which a wrong clock wouldn't fit.
pub(super) fn waits_for_linger(pace: &Pace) -> bool {
    /// Timestamps are cut to milliseconds, so a lower age is too inexact to compare.
    const MIN_AGE: Duration = Duration::from_milliseconds(4);
    /// A margin for timers that fire late.
    const TOLERANCE_PERCENT: i64 = 20;

    let writes = &pace.data;
    if !pace.ages.may_be_own() || !writes.has_singles() || !writes.is_sequential() {
        return false;
    }
    let Some(gap) = writes.gaps.steady(MIN_EXCHANGES, TOLERANCE_PERCENT) else { return false };
    let Some(age) = pace.ages.requests.median() else { return false };
    age >= MIN_AGE && age.abs_diff(gap) <= fraction_of(gap, TOLERANCE_PERCENT, 100)
}

/// What slows TCP down on the connection with the most bytes in the direction of the records.
fn obstacle(data: &Lane, direction: Direction, transports: &[&Transport]) -> Option<Obstacle> {
    if data.bytes == 0 {
        return None;
    }
    let bytes_sent = |transport: &Transport| match direction {
        Direction::Forward => transport.client.sent.bytes,
        Direction::Backward => transport.server.sent.bytes,
    };
    let busiest = transports.iter().max_by_key(|transport| bytes_sent(transport))?;
    let bytes = bytes_sent(busiest).min(data.bytes);
    let transfer_time = fraction_of(data.transfer, bytes, data.bytes);
    Some(busiest.obstacle(direction, bytes, transfer_time.nanoseconds()))
}
