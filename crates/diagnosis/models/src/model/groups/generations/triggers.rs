//! The messages that show that a group is going to rebalance.

use std::net::SocketAddr;

use kafkascope_base::time::Time;

use crate::model::groups::rebalance::{Cause, Origin, Rebalance, Start};
use crate::observation::{Client, Instance, Observation, Symbol};

/// Only the first triggers of a rebalance matter. This leaves room for the members that start together.
const MAX_TRIGGERS: usize = 256;

/// An event that begins a rebalance, unless one is under way.
#[derive(Debug, Clone, Copy)]
pub(super) struct Trigger {
    /// `None` for a message that only shows that a rebalance is under way.
    pub origin: Option<Origin>,
    /// The id of the new member, once its request to join was answered.
    pub member: Option<Symbol>,
    pub message: u64,
    pub time: Time,
    is_match: bool,
    sender: Instance,
    coordinator: SocketAddr,
}

impl Trigger {
    pub(super) fn by_request(
        cause: Cause,
        client: Option<Client>,
        reason: Option<Symbol>,
        request: &Observation<'_>,
    ) -> Self {
        let origin = Origin { cause, client, reason, start: Start::At(request.time) };
        Self { origin: Some(origin), ..Self::sign(request) }
    }

    /// A message that follows from an earlier event.
    pub(super) fn sign(message: &Observation<'_>) -> Self {
        Self {
            origin: None,
            member: None,
            message: message.index,
            time: message.time,
            is_match: message.is_match,
            sender: message.instance(),
            coordinator: message.broker,
        }
    }

    /// A response that tells a member of an event that had no message.
    pub(super) fn effect_of(origin: Origin, response: &Observation<'_>) -> Self {
        Self { origin: Some(origin), ..Self::sign(response) }
    }

    pub(super) fn cause(&self) -> Option<Cause> {
        Some(self.origin?.cause)
    }

    /// Notes that a rebalance was under way at the time of this message.
    pub(super) fn add_to(&self, rebalance: &mut Rebalance) {
        if self.time <= rebalance.first_sign {
            rebalance.first_sign = self.time;
            rebalance.request = self.origin;
        }
        rebalance.is_selected |= self.is_match;
    }
}

/// The triggers that no generation has followed yet, in the order of their messages.
#[derive(Debug, Default)]
pub(super) struct Triggers(Vec<Trigger>);

impl Triggers {
    pub(super) fn len(&self) -> usize {
        self.0.len()
    }

    pub(super) fn add(&mut self, trigger: Trigger) {
        // A client that asks another broker has got no answer from the first, which may never have seen its request.
        self.0.retain(|earlier| {
            earlier.sender != trigger.sender || earlier.coordinator == trigger.coordinator || earlier.member.is_some()
        });
        if self.0.len() < MAX_TRIGGERS {
            self.0.push(trigger);
        }
    }

    /// Whether a request to join still waits for its response.
    pub(super) fn has_open_join(&self) -> bool {
        self.0.iter().any(|trigger| trigger.cause() == Some(Cause::Joined) && trigger.member.is_none())
    }

    pub(super) fn has_rejoin_in(&self, message: u64) -> bool {
        self.0.iter().any(|trigger| trigger.message == message && trigger.cause() == Some(Cause::Rejoined))
    }

    pub(super) fn has_join_of(&self, member: Symbol) -> bool {
        self.0.iter().any(|trigger| trigger.member == Some(member))
    }

    /// Notes who has sent a request to join. Early versions leave it to the coordinator to choose the id.
    pub(super) fn identify(&mut self, message: u64, member: Symbol) {
        if let Some(trigger) = self.0.iter_mut().find(|trigger| trigger.message == message) {
            trigger.member = Some(member);
        }
    }

    /// Removes the first ones.
    pub(super) fn take(&mut self, count: usize) -> Vec<Trigger> {
        self.0.drain(..count.min(self.0.len())).collect()
    }

    pub(super) fn take_join_of(&mut self, member: Symbol) -> Option<Trigger> {
        let position = self.0.iter().position(|trigger| trigger.member == Some(member))?;
        Some(self.0.remove(position))
    }

    /// Removes those of a request that has turned out to begin nothing.
    pub(super) fn withdraw(&mut self, message: u64) {
        self.0.retain(|trigger| trigger.message != message);
    }

    /// Removes the joins that have got their responses.
    pub(super) fn drop_answered(&mut self) {
        self.0.retain(|trigger| trigger.member.is_none());
    }

    pub(super) fn drop_before(&mut self, message: u64) {
        self.0.retain(|trigger| trigger.message >= message);
    }

    /// Removes those that the coordinator would have acted on by now. `latest` is the time of the last such request.
    pub(super) fn drop_requests_until(&mut self, latest: Time) {
        self.0.retain(|trigger| trigger.time > latest);
    }

    /// Removes the signs that came before a request which found no rebalance.
    pub(super) fn drop_signs_before(&mut self, message: u64) {
        self.0.retain(|trigger| trigger.origin.is_some() || trigger.message >= message);
    }

    pub(super) fn keep_joins(&mut self) {
        self.0.retain(|trigger| trigger.cause() == Some(Cause::Joined));
    }
}
