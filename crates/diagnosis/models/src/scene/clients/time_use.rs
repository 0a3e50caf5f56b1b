//! Where the time of a producer or consumer has gone, and what limits it.

use std::cmp::Reverse;

use kafkascope_base::duration::Duration;
use kafkascope_traffic::stream::Obstacle;

use crate::model::{State, Totals};
use crate::scene::percent_of_time;

#[derive(Debug, Default)]
pub struct TimeUse {
    pub(super) totals: Totals,
    /// The shortest round trip in the TCP handshakes between the client and its brokers.
    pub handshake_round_trip: Option<Duration>,
    /// The shortest round trip that handshakes and acknowledgments show. An acknowledgment may wait for the response, so
    /// the network can be much faster. Without it, [`State::Broker`] includes the network.
    pub max_round_trip: Option<Duration>,
    /// There is only a bottleneck if something shows that the client is held back.
    pub bottleneck: Option<Bottleneck>,
    /// It is a producer whose timestamps show how long records wait in it. Otherwise, [`State::Queue`] counts as idle.
    pub has_queue_times: bool,
    /// It is a consumer with more records left than its own rhythm explains.
    pub is_behind: bool,
    /// The client may have spent some of its time with a broker outside the capture, so its shares aren't known.
    pub is_partial: bool,
}

/// A limit, with the time that it costs.
#[derive(Debug, Clone, Copy)]
pub struct Bottleneck {
    pub limit: Limit,
    pub taken: Duration,
    /// The time of which `taken` is a part.
    pub period: Duration,
}

impl Bottleneck {
    pub fn percent(&self) -> u64 {
        percent_of_time(self.taken, self.period)
    }
}

/// What keeps a client from going faster.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum Limit {
    /// It waits for commits of offsets or transactions.
    Commits,
    /// A setting cuts its Fetch responses, so it needs many round trips.
    FetchSize(FetchLimit),
    /// It sends a request, waits for the response, and sends the next.
    Responses,
    /// It waits for each record, and each waits for the batch timer.
    Linger,
    /// It leaves records at one broker until its long poll to another one ends.
    OtherPoll,
    /// TCP is slow to move its records.
    Transfer(Obstacle),
    /// It spends its time in this state, and nothing more specific is known.
    Other(State),
}

/// One of the two limits on the size of a Fetch response.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum FetchLimit {
    Partition,
    Response,
}

impl FetchLimit {
    pub fn setting(self) -> &'static str {
        match self {
            Self::Partition => "max.partition.fetch.bytes",
            Self::Response => "fetch.max.bytes",
        }
    }
}

impl TimeUse {
    pub fn get(&self, state: State) -> Duration {
        self.totals.get(state)
    }

    pub fn total(&self) -> Duration {
        self.totals.sum()
    }

    /// A time as a percentage of the total.
    pub fn percent(&self, time: Duration) -> u64 {
        percent_of_time(time, self.total())
    }

    pub fn limit(&self) -> Option<Limit> {
        self.bottleneck.map(|bottleneck| bottleneck.limit)
    }

    /// The states in parts of `scale`, which they add up to exactly. The largest is first. There are none if the time
    /// [is partial](TimeUse::is_partial).
    pub fn shares(&self, scale: i64) -> Vec<(State, i64)> {
        if self.is_partial {
            return Vec::new();
        }
        let total = i128::from(self.total().nanoseconds());
        let scaled = |state: State| i128::from(self.get(state).nanoseconds()) * i128::from(scale);
        let states = State::ALL.into_iter().filter(|state| self.get(*state).is_positive());
        let mut shares: Vec<(State, i64)> = states.map(|state| (state, (scaled(state) / total) as i64)).collect();

        // The parts that rounding down has left over go to the states with the largest remainders.
        let left_over = scale - shares.iter().map(|(_, share)| share).sum::<i64>();
        shares.sort_by_key(|(state, _)| Reverse(scaled(*state) % total));
        for (_, share) in shares.iter_mut().take(usize::try_from(left_over).unwrap_or(0)) {
            *share += 1;
        }

        shares.retain(|(_, share)| *share > 0);
        shares.sort_by_key(|(state, _)| Reverse(self.get(*state)));
        shares
    }
}
