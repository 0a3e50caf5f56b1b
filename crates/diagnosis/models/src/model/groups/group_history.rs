//! The rebalances of a group taken together: how many there were, who came and went, and how long members waited.
//!
//! Every member takes part in every classic rebalance, so this history is summed up while the messages pass.

use std::ops::Range;

use kafkascope_base::duration::Duration;
use kafkascope_base::time::Time;

use super::group::Group;
use super::members::Member;
use crate::model::common::{Bursts, Details, Tally};
use crate::observation::{Client, Field, Instance, Observation};

/// So long a time without a rebalance ends a series. It is a margin over the default `max.poll.interval.ms` of 5 minutes,
/// which is the period at which a slow consumer causes rebalances.
const MAX_PAUSE_IN_SERIES: Duration = Duration::from_seconds(15 * 60);
/// A quicker JoinGroup response isn't recorded as a wait. This is a margin over the latency of a healthy coordinator.
const MIN_WAIT: Duration = Duration::SECOND;

#[derive(Debug, Default)]
pub struct GroupHistory {
    series: Bursts<RebalanceSeries>,
    granted_joins: Tally,
    last_to_join: Option<Instance>,
    waits: Tally,
    longest_wait: Option<JoinWait>,
    /// The last generation that `waits` has counted.
    counted_generation: i64,
    /// From the first response with the previous generation to the first one with the current generation.
    previous_generation: Range<Time>,
}

/// Rebalances without a long pause between them.
#[derive(Debug, Default)]
pub struct RebalanceSeries {
    /// The first response of each rebalance.
    pub rebalances: Tally,
    /// How often a member entered the group for the first time, or went away without coming back.
    pub turnover: u64,
    /// The member that came back most often.
    pub returner: Option<Returner>,
    /// All clients that came back during this series, and how often they did so together.
    pub returners: Details<Client>,
    pub returns: u64,
}

impl AsRef<Tally> for RebalanceSeries {
    fn as_ref(&self) -> &Tally {
        &self.rebalances
    }
}

/// A member that has entered its group more than once.
#[derive(Debug, Clone, Copy)]
pub struct Returner {
    pub client: Client,
    pub returns: u64,
}

/// The time from a JoinGroup request to its response.
#[derive(Debug)]
pub struct JoinWait {
    pub duration: Duration,
    /// The last member to rejoin or leave, if it did so in the second half of the wait. Otherwise the capture doesn't
    /// show whether a member or the coordinator was slow.
    pub awaited: Option<Client>,
    /// The period of the generation that this rebalance ended.
    pub previous_generation: Range<Time>,
}

impl GroupHistory {
    /// The series with the most rebalances.
    pub fn longest_series(&self) -> &RebalanceSeries {
        self.series.longest()
    }

    /// The JoinGroup responses without an error.
    pub fn granted_joins(&self) -> &Tally {
        &self.granted_joins
    }

    /// The client that got the last JoinGroup response without an error.
    pub fn last_to_join(&self) -> Option<Instance> {
        self.last_to_join
    }

    /// One response of each rebalance in which JoinGroup took a second or more, unless a new member prolonged it.
    pub fn waits(&self) -> &Tally {
        &self.waits
    }

    pub fn longest_wait(&self) -> Option<&JoinWait> {
        self.longest_wait.as_ref()
    }

    pub(super) fn begin_rebalance(&mut self, response: &Observation<'_>) {
        self.previous_generation = self.previous_generation.end..response.time;
        let series = self.series.at(response.time, MAX_PAUSE_IN_SERIES);
        series.rebalances.add(response, response.top().get(Field::Generation));
    }

    pub(super) fn continue_rebalance(&mut self, response: &Observation<'_>) {
        self.series.current.rebalances.include(response);
    }

    pub(super) fn count_entry(&mut self, member: &Member, was_away: bool) {
        let series = &mut self.series.current;
        let returns = member.entries - 1;
        if returns == 0 {
            series.turnover += 1;
            return;
        }
        if was_away {
            // Its exit only counted for as long as it didn't come back.
            series.turnover = series.turnover.saturating_sub(1);
        }
        series.returners.add(member.client);
        series.returns += 1;
        if series.returner.is_none_or(|other| returns > other.returns) {
            series.returner = Some(Returner { client: member.client, returns });
        }
    }

    pub(super) fn count_exit(&mut self) {
        self.series.current.turnover += 1;
    }

    pub(super) fn grant_join(&mut self, group: &Group, request: &Observation<'_>, response: &Observation<'_>) {
        self.granted_joins.add(response, response.top().get(Field::ProtocolName));
        self.last_to_join = Some(request.instance());
        // A wait concerns all members, also the one that they wait for.
        self.waits.is_selected |= response.is_match;
        let duration = response.time - request.time;
        if duration >= MIN_WAIT && response.answers.is_none_or(|answer| !answer.timing.is_untimed) {
            self.add_wait(group, response, duration);
        }
    }

    fn add_wait(&mut self, group: &Group, response: &Observation<'_>, duration: Duration) {
        let Some(last_caller) = group.last_caller else { return };
        let came_late = response.time - last_caller.time < duration / 2;
        // Each new member prolongs the first rebalance of a group (`group.initial.rebalance.delay.ms`).
        if came_late && !last_caller.was_member {
            return;
        }
        if self.counted_generation != group.generation() {
            self.counted_generation = group.generation();
            self.waits.add(response, response.top().get(Field::Generation));
        }
        if self.longest_wait.as_ref().is_none_or(|longest| duration > longest.duration) {
            self.longest_wait = Some(JoinWait {
                duration,
                awaited: came_late.then_some(last_caller.client),
                previous_generation: self.previous_generation.clone(),
            });
        }
    }
}
