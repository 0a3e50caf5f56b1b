//! The current state of a group.

use std::net::SocketAddr;
use std::ops::RangeInclusive;

use kafkascope_base::duration::Duration;
use kafkascope_base::time::Time;

use super::protocol::GroupProtocol;
use super::rebalance::{Cause, Rebalance};
use crate::observation::{Client, Observation, Symbol};

#[derive(Debug, Default)]
pub struct Group {
    /// One of its messages matches the filter.
    pub is_selected: bool,
    /// The current protocol. A consumer group can also have classic members while it migrates.
    pub protocol: GroupProtocol,
    /// `consumer`, `connect` or other.
    pub protocol_type: Option<Symbol>,
    pub assignor: Option<Symbol>,
    pub coordinator: Option<SocketAddr>,
    /// Number of member ids.
    pub members: u64,
    /// The current generation or, in the protocols without JoinGroup, the highest member epoch.
    pub generation: i64,
    /// Number of generations that members were captured joining.
    pub rebalances: u64,
    pub longest_rebalance: Option<Duration>,
    pub last_rebalance: Option<Rebalance>,

    /// The position of `last_rebalance` in the list of all rebalances.
    pub(super) listed_rebalance: Option<usize>,
    /// The time of the first response with the current generation.
    pub(super) generation_time: Time,
    /// How often the group was deleted and created again.
    pub(super) incarnation: u64,
    pub(super) last_caller: Option<Caller>,
    pub(super) trigger: Option<Trigger>,
    /// Number of captured members that have joined and not left.
    pub(super) present: u64,
    /// Number of present members that joined this incarnation with a protocol other than the classic one.
    pub(super) present_non_classic: u64,
    pub(super) roster: Roster,

    /// The coordinator has accepted a member, so requests alone no longer say what the protocol is.
    is_protocol_confirmed: bool,
    /// The generations in the requests to this incarnation.
    requested_generations: Option<RangeInclusive<i64>>,
    /// Number of generations of earlier incarnations.
    earlier_generations: u64,
}

/// A client that asked to join or to leave. Either request can be the last one that a rebalance waits for.
#[derive(Debug, Clone, Copy)]
pub(super) struct Caller {
    pub client: Client,
    pub time: Time,
    pub was_member: bool,
}

/// Why there will be another rebalance.
#[derive(Debug, Clone, Copy)]
pub(super) struct Trigger {
    pub cause: Cause,
    pub client: Option<Client>,
    pub reason: Option<Symbol>,
    pub is_selected: bool,
    /// The generation that the rebalance will end.
    pub generation: i64,
}

impl Group {
    /// Number of generations or epochs from the first to the last one in requests.
    pub fn generation_count(&self) -> u64 {
        let Some(range) = &self.requested_generations else { return self.earlier_generations };
        let current = range.end().abs_diff(*range.start()).saturating_add(1);
        self.earlier_generations.saturating_add(current)
    }

    /// The number of rebalances. `None` if the capture has no member, in whose requests they would show.
    pub fn known_rebalances(&self) -> Option<u64> {
        (self.members > 0 || self.rebalances > 0).then_some(self.rebalances)
    }

    /// Notes any request that names the group.
    pub(super) fn mention(&mut self, request: &Observation<'_>) {
        self.is_selected |= request.is_match;
        if !self.is_protocol_confirmed {
            self.protocol = self.protocol.max(GroupProtocol::of(request.key));
        }
    }

    pub(super) fn confirm_protocol(&mut self, protocol: GroupProtocol) {
        self.protocol = protocol;
        self.is_protocol_confirmed = true;
    }

    pub(super) fn count_generation(&mut self, generation: i64) {
        self.requested_generations = Some(match &self.requested_generations {
            Some(range) => generation.min(*range.start())..=generation.max(*range.end()),
            None => generation..=generation,
        });
    }

    /// Notes why the group is going to rebalance. The first trigger in a generation counts.
    pub(super) fn expect_rebalance(&mut self, trigger: Trigger) {
        if let Some(pending) = &self.trigger {
            // A group whose last member has left doesn't rebalance until somebody joins.
            let fills_empty_group = pending.cause == Cause::Left && trigger.cause == Cause::Joined && self.present == 0;
            if pending.generation == self.generation && !fills_empty_group {
                return;
            }
        }
        self.trigger = Some(trigger);
    }

    /// Moves on to a generation. Returns the trigger that ended the previous one, if it was captured.
    pub(super) fn enter_generation(&mut self, generation: i64, time: Time) -> Option<Trigger> {
        let trigger = self.trigger.take().filter(|trigger| trigger.generation == self.generation);
        self.generation = generation;
        self.generation_time = time;
        trigger
    }

    /// Starts a rebalance with the first response that has its generation.
    pub(super) fn begin_rebalance(&mut self, name: Symbol, generation: i64, response: &Observation<'_>) {
        let trigger = self.enter_generation(generation, response.time);
        self.rebalances += 1;
        self.last_rebalance = Some(Rebalance {
            group: name,
            protocol: self.protocol,
            generation,
            start: response.time,
            end: response.time,
            cause: trigger.map_or(Cause::Unknown, |trigger| trigger.cause),
            client: trigger.and_then(|trigger| trigger.client),
            reason: trigger.and_then(|trigger| trigger.reason),
            message: response.index,
            joined: 0,
            size: None,
            is_selected: response.is_match || trigger.is_some_and(|trigger| trigger.is_selected),
        });
    }

    /// Notes that the group was deleted and created again, so that its generations start over.
    pub(super) fn recreate(&mut self) {
        self.earlier_generations = self.generation_count();
        self.requested_generations = None;
        self.incarnation += 1;
        self.present_non_classic = 0;
        self.assignor = None;
    }
}

/// The member ids in the JoinGroup response to the leader of a generation. It is empty until a leader is captured.
#[derive(Debug, Default)]
pub(super) struct Roster {
    sorted_ids: Vec<Symbol>,
    generation: i64,
}

impl Roster {
    pub(super) fn new(mut ids: Vec<Symbol>, generation: i64) -> Self {
        ids.sort_unstable();
        Self { sorted_ids: ids, generation }
    }

    pub(super) fn len(&self) -> usize {
        self.sorted_ids.len()
    }

    /// Whether exactly one rebalance lies between two rosters, so that their difference explains it.
    pub(super) fn follows(&self, previous: &Self) -> bool {
        !previous.sorted_ids.is_empty() && previous.generation + 1 == self.generation
    }

    pub(super) fn first_missing_from(&self, later: &Self) -> Option<Symbol> {
        self.sorted_ids.iter().copied().find(|id| later.sorted_ids.binary_search(id).is_err())
    }
}
