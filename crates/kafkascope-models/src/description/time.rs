//! Where the time of a producer or consumer goes, and what limits it. Times are in nanoseconds.

use std::cmp::Reverse;

use kafkascope_base::sort::ColdSort;
use kafkascope_base::time::Time;
use kafkascope_base::units::{self, amount, brief};
use kafkascope_traffic::stream::{Direction, Obstacle, Transport};

use super::{Profile, Role, percent};
use crate::model::{Lane, Pace, Sample, State, Totals};

#[derive(Debug, Default)]
pub struct TimeUse {
    totals: Totals,
    /// Between the client and its brokers. Without it, [`State::Broker`] includes the network.
    pub round_trip: Option<i64>,
    /// With the time that it takes.
    pub limit: Option<(Limit, i64)>,
}

/// What keeps a client from going faster.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum Limit {
    Commits,
    /// With the setting that cuts the responses.
    FetchSize(&'static str),
    /// It sends a request, waits for the response, and sends the next.
    Responses,
    /// It waits for each record, and each waits for the batch timer.
    Linger,
    /// The same, or the pace of the application: kafka-go stamps records only after its timer of one second.
    Cadence,
    Transfer(Obstacle),
    Other(State),
}

/// Fewer exchanges show no pattern.
const MIN_EXCHANGES: u64 = 5;
/// The percentage of the time from which on something is a limit.
const MIN_SHARE: u64 = 33;

impl TimeUse {
    pub fn get(&self, state: State) -> i64 {
        self.totals.get(state as usize).copied().unwrap_or(0)
    }

    pub fn total(&self) -> i64 {
        self.totals.iter().fold(0, |sum, time| sum.saturating_add(*time))
    }

    pub fn percent(&self, time: i64) -> u64 {
        percent(time, self.total())
    }

    /// The time of which a limit has taken a part. It leaves out how the client starts and stops.
    pub fn period_of(&self, limit: Limit, taken: i64, pace: &Pace) -> i64 {
        match limit {
            Limit::Other(_) => self.total(),
            Limit::Commits => pace.commits.requests.duration().max(taken),
            _ => pace.data.requests.duration().max(taken),
        }
    }

    /// The states in parts of `scale`, which they add up to exactly. The largest is first.
    pub fn shares(&self, scale: i64) -> Vec<(State, i64)> {
        let total = i128::from(self.total());
        let exact = |state: State| i128::from(self.get(state)) * i128::from(scale);
        let states = State::ALL.into_iter().filter(|state| self.get(*state) > 0);
        let mut shares: Vec<(State, i64)> = states.map(|state| (state, (exact(state) / total) as i64)).collect();
        let rest = scale - shares.iter().map(|(_, share)| share).sum::<i64>();
        shares.cold_sort_by_key(|(state, _)| Reverse(exact(*state) % total));
        shares.iter_mut().zip(0..rest).for_each(|((_, share), _)| *share += 1);
        shares.retain(|(_, share)| *share > 0);
        shares.cold_sort_by_key(|(state, _)| Reverse(self.get(*state)));
        shares
    }

    /// Moves up to this much time from the first of some states that have any.
    fn shift(&mut self, from: &[State], to: State, mut time: i64) {
        for state in from {
            if let Ok([from, to]) = self.totals.get_disjoint_mut([*state as usize, to as usize]) {
                let moved = time.min(*from).max(0);
                (*from, *to, time) = (*from - moved, to.saturating_add(moved), time - moved);
            }
        }
    }
}

pub(super) fn divide(client: &mut Profile<'_>) {
    let [producing, consuming] = [(&client.producer, true), (&client.consumer, false)].map(|(role, is_producer)| {
        let role = role.as_ref()?;
        let used = client.connections.iter().filter(|it| role.brokers.is_empty() || role.brokers.contains(&it.broker));
        let transports: Vec<&Transport> =
            used.filter_map(|it| it.transport.as_deref()).filter(|it| !it.is_generated).collect();
        let time = measure(client, role, &transports);
        let limit = limits(client, role, &time, is_producer, &transports)
            .filter(|(limit, taken)| {
                *taken >= Time::SECOND && percent(*taken, time.period_of(*limit, *taken, role.pace)) >= MIN_SHARE
            })
            .max_by_key(|(_, time)| *time);
        Some(TimeUse { limit, ..time })
    });
    for (role, time) in client.producer.iter_mut().zip(producing).chain(client.consumer.iter_mut().zip(consuming)) {
        role.time = time;
    }
}

fn measure(client: &Profile<'_>, role: &Role<'_>, transports: &[&Transport]) -> TimeUse {
    let ((start, end), pace) = (client.period, role.pace);
    // From the capture point to either side and back.
    let to_broker = transports.iter().filter_map(|it| it.round_trips()[0]).min();
    let to_client = transports.iter().filter_map(|it| it.round_trips()[1]).min();
    let round_trip = to_broker.zip(to_client).map(|(one, other)| one.saturating_add(other));
    let mut time = TimeUse { totals: pace.clock.totals(start, end), round_trip, limit: None };
    let each = |lane: &Lane, time: Option<i64>| time.unwrap_or(0).saturating_mul(lane.requests.count.cast_signed());
    let under_way = i128::from(each(&pace.data, to_broker).min(pace.data.service));
    let part = i128::from(time.get(State::Broker)) * under_way / i128::from(pace.data.service.max(1));
    time.shift(&[State::Broker], State::RoundTrip, part as i64);
    // At the broker, the way to the client and back looks like a pause.
    let waits = [State::Paused, State::Idle, State::Queue, State::LongPoll];
    let turns = pace.data.gaps.count.max(pace.with_backlog / role.brokers.len().max(1) as u64);
    time.shift(&waits, State::Commit, to_client.unwrap_or(0).saturating_mul(pace.commits.gaps.count.cast_signed()));
    time.shift(&waits, State::RoundTrip, to_client.unwrap_or(0).saturating_mul(turns.cast_signed()));
    time
}

/// The candidates, each with the time that it takes.
fn limits(
    client: &Profile<'_>,
    role: &Role<'_>,
    time: &TimeUse,
    is_producer: bool,
    transports: &[&Transport],
) -> impl Iterator<Item = (Limit, i64)> {
    let (pace, data) = (role.pace, &role.pace.data);
    let (count, waiting) = (data.requests.count, time.get(State::RoundTrip).saturating_add(time.get(State::Broker)));
    let is_most = |part: u64| part * 2 > count && part >= MIN_EXCHANGES;
    let busy = waiting.saturating_add(time.get(State::Transfer));
    let carrying = match pace.cut {
        _ if time.get(State::Transfer) > waiting => obstacle(data, is_producer, transports).map(Limit::Transfer),
        [partition, _] if is_most(partition) => Some(Limit::FetchSize("max.partition.fetch.bytes")),
        [_, response] if is_most(response) => Some(Limit::FetchSize("fetch.max.bytes")),
        // A client with time to spare isn't held back by its responses.
        _ if !is_producer || count < MIN_EXCHANGES => None,
        // A few stalls are no habit.
        _ if data.latencies.median().is_some_and(|it| it < time.get(State::Broker) / count.cast_signed() / 4) => None,
        _ if data.is_sequential() && percent(busy, data.requests.duration()) >= 60 => Some(Limit::Responses),
        _ if !is_most(pace.ages.predating) => None,
        _ => [State::RoundTrip, State::Broker].into_iter().max_by_key(|state| time.get(*state)).map(Limit::Other),
    };
    let is_one_by_one = is_producer && data.singles * 10 >= count * 9 && data.is_sequential();
    let timer = data.gaps.steady(MIN_EXCHANGES, 20).filter(|_| is_one_by_one).and_then(|gap| {
        let age = pace.ages.requests.median().unwrap_or(0);
        let is_second = (Time::SECOND..Time::SECOND * 103 / 100 + time.round_trip.unwrap_or(0)).contains(&gap);
        if age >= gap - gap / 5 && age >= 4 * Time::MILLISECOND {
            Some((Limit::Linger, time.get(State::Queue)))
        } else {
            (is_second && client.library.is_none() && age < gap / 10).then(|| (Limit::Cadence, time.get(State::Idle)))
        }
    });
    let commits = (pace.commits.requests.count >= MIN_EXCHANGES).then(|| (Limit::Commits, time.get(State::Commit)));
    // Any client begins with lookups and a rebalance.
    let others = [State::Throttled, State::Unanswered, State::Rebalance, State::Lookup, State::Backoff, State::Paused];
    let others = others
        .map(|state| (Limit::Other(state), time.get(state)))
        .into_iter()
        .filter(|(_, time)| *time >= 5 * Time::SECOND);
    others.chain(carrying.map(|limit| (limit, busy))).chain(timer).chain(commits)
}

/// On the connection with the most bytes.
fn obstacle(data: &Lane, is_producer: bool, transports: &[&Transport]) -> Option<Obstacle> {
    let sent = |it: &Transport| if is_producer { it.client.sent.bytes } else { it.server.sent.bytes };
    let busiest = transports.iter().max_by_key(|it| sent(it))?;
    let bytes = sent(busiest).min(data.bytes);
    let duration = (i128::from(data.transfer) * i128::from(bytes)).checked_div(data.bytes.into())?;
    Some(busiest.obstacle(if is_producer { Direction::Forward } else { Direction::Backward }, bytes, duration as i64))
}

impl Role<'_> {
    /// The average number of records in a transaction, or of offsets in a commit.
    pub fn per_commit(&self, client: &Profile<'_>) -> u64 {
        let is_producer = client.producer.as_ref().is_some_and(|it| std::ptr::eq(it.pace, self.pace));
        let (records, commits) =
            (if is_producer { client.sent.total() } else { client.advance }, self.pace.commits.requests.count);
        records.saturating_add(commits / 2) / commits.max(1)
    }

    /// The limit with its figures, as a clause.
    pub fn explain_limit(&self, client: &Profile<'_>) -> Option<String> {
        let (pace, data, (limit, taken)) = (self.pace, &self.pace.data, self.time.limit?);
        let (count, size) = (data.requests.count.max(1), |bytes| units::text(units::bytes, bytes));
        let median = |sample: &Sample| brief(sample.median().unwrap_or(0));
        let round_trip = self.time.round_trip.unwrap_or(0);
        let each = if self.time.get(State::RoundTrip) > self.time.get(State::Broker) {
            format!("a round trip of {}", brief(round_trip))
        } else {
            median(&data.latencies)
        };
        Some(match limit {
            Limit::Commits => {
                let (commits, records) = (pace.commits.requests.count, amount(self.per_commit(client), "record"));
                format!("{} of {records} take {} each", amount(commits, "commit"), brief(taken / commits.cast_signed()))
            }
            Limit::FetchSize(setting) => {
                let limit = size(client.number(setting).unwrap_or(0).unsigned_abs());
                format!("each fetch is cut at the limit of {limit}, and takes {each}")
            }
            Limit::Responses => {
                let records = amount(data.records.saturating_add(count / 2) / count, "record");
                format!("each request has {records}, takes {each}, and is only sent after the previous response")
            }
            Limit::Linger => format!(
                "it sends one record at a time, and each waits {} for a batch that never fills",
                median(&pace.ages.requests)
            ),
            Limit::Cadence => {
                format!("it sends one record at a time, always {} after the previous response", median(&data.gaps))
            }
            Limit::Transfer(obstacle) => {
                format!(
                    "a transfer of {} takes {}, and {obstacle}",
                    size(data.bytes / count),
                    brief(data.transfer / count.cast_signed())
                )
            }
            Limit::Other(State::Paused) => {
                format!(
                    "it waits up to {} before it fetches records that are available (median {})",
                    brief(pace.pauses.max.unwrap_or(0)),
                    median(&pace.pauses)
                )
            }
            Limit::Other(State::RoundTrip | State::Broker) => {
                format!("batches queue up, and each request takes {each}")
            }
            Limit::Other(state) => format!("it spends {} {}", brief(taken), state.names().1),
        })
    }
}
