//! The commits of a client that failed because its group had moved on.

use arrayvec::ArrayVec;
use kafkascope_base::duration::Duration;
use kafkascope_base::time::Time;
use kafkascope_query::codes::{ILLEGAL_GENERATION, REBALANCE_IN_PROGRESS, STALE_MEMBER_EPOCH, UNKNOWN_MEMBER_ID};

use crate::model::common::Tally;
use crate::observation::{Fact, Field, Observation};

/// The errors that tell a member that its group is rebalancing, or has done so.
pub(crate) const REBALANCE_ERRORS: [i64; 4] =
    [ILLEGAL_GENERATION, UNKNOWN_MEMBER_ID, REBALANCE_IN_PROGRESS, STALE_MEMBER_EPOCH];

/// Asynchronous commits and retries fail together. This is a margin over the default `retry.backoff.ms` of 100 ms.
const ROUND: Duration = Duration::SECOND;

#[derive(Debug, Default)]
pub struct RejectedCommits {
    pub responses: Tally,
    /// The distinct error codes, in the order in which they occurred.
    pub codes: ArrayVec<i64, { REBALANCE_ERRORS.len() }>,
    /// Number of rounds: a rejection together with all others within the next second.
    pub rounds: u64,
    /// Number of rounds that began with `STALE_MEMBER_EPOCH`, and ended with a commit that the group didn't reject.
    pub recovered_rounds: u64,
    /// Number of generations in which commits were rejected.
    pub generations: u64,
    /// No rejected request had a member id, like those of a consumer that assigns partitions itself.
    pub lacks_member_id: bool,
    last_generation: Option<i64>,
    last_round: Option<Round>,
}

#[derive(Debug, Clone, Copy)]
struct Round {
    start: Time,
    first_code: i64,
}

impl RejectedCommits {
    pub(super) fn reject<'p>(&mut self, request: &Observation<'_>, response: &Observation<'p>, error: &Fact<'p>) {
        let code = error.int();
        let had_member_id = self.responses.count > 0 && !self.lacks_member_id;
        self.lacks_member_id = !had_member_id && request.top().get(Field::Member).is_none();
        self.responses.add(response, Some(error));
        if !self.codes.contains(&code) {
            self.codes.push(code);
        }
        let generation = request.top().int(Field::Generation);
        if generation != self.last_generation {
            self.last_generation = generation;
            self.generations += 1;
        }
        if self.round_at(response.time).is_none() {
            self.last_round = Some(Round { start: response.time, first_code: code });
            self.rounds += 1;
        }
    }

    /// Notes a commit that got none of the [`REBALANCE_ERRORS`].
    pub(super) fn accept(&mut self, time: Time) {
        if self.round_at(time).is_some_and(|round| round.first_code == STALE_MEMBER_EPOCH) {
            self.last_round = None;
            self.recovered_rounds += 1;
        }
    }

    fn round_at(&self, time: Time) -> Option<Round> {
        self.last_round.filter(|round| time - round.start < ROUND)
    }
}
