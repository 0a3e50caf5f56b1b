//! The current state of a group.

use std::net::SocketAddr;
use std::ops::RangeInclusive;

use kafkascope_base::time::Time;

use super::generations::{Generations, Roster};
use super::protocol::GroupProtocol;
use crate::model::Watched;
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

    pub(super) generations: Generations,
    /// The proof that no loss of the capture hides a rebalance.
    pub(super) watched: Option<Watched>,
    pub(super) last_caller: Option<Caller>,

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

impl Group {
    /// Number of generations or epochs from the first to the last one in requests.
    pub fn generation_count(&self) -> u64 {
        let Some(range) = &self.requested_generations else { return self.earlier_generations };
        let current = range.end().abs_diff(*range.start()).saturating_add(1);
        self.earlier_generations.saturating_add(current)
    }

    /// The current generation or, in the protocols without JoinGroup, the highest member epoch.
    pub fn generation(&self) -> i64 {
        self.generations.current()
    }

    /// The number of rebalances that members were captured in.
    pub fn captured_rebalances(&self) -> u64 {
        self.generations.captured()
    }

    pub(super) fn roster(&self) -> &Roster {
        self.generations.roster()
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

    /// Notes that the group was deleted and created again, so that its generations start over.
    pub(super) fn recreate(&mut self, response: &Observation<'_>) {
        self.earlier_generations = self.generation_count();
        self.requested_generations = None;
        self.generations.restart(response);
        self.assignor = None;
    }
}
