//! What one member has subscribed to, and what it was assigned over time.

use foldhash::fast::RandomState;
use indexmap::IndexSet;
use kafkascope_base::duration::Duration;
use kafkascope_base::time::Time;
use kafkascope_protocol::protocol::ApiKey;

use crate::model::common::{Details, Tally};
use crate::observation::{Field, Observation, Place, Reference, Symbol, Symbols};

/// Maximum number of topics in all subscriptions together.
const MAX_SUBSCRIBED_TOPICS: usize = 1 << 20;

#[derive(Debug, Default)]
pub struct Assignments {
    /// The partitions of the last assignment.
    pub(super) owned: Vec<Place>,
    /// The topics in the last JoinGroup request. The set is empty if they aren't known.
    subscription: IndexSet<Symbol, RandomState>,
    first_seen: Reference,
    last_seen: Time,
    empty: Tally,
    idle: Option<Idle>,
    /// The longest times without partitions that have ended: those that may have been a cooperative handover, and the others.
    longest_handover: Duration,
    longest_idle: Duration,
    foreign: Tally,
    last_foreign_topic: Option<ForeignTopic>,
}

/// When a member got an empty assignment, and in which generation.
#[derive(Debug, Clone, Copy)]
struct Idle {
    since: Time,
    generation: i64,
}

/// When a member that gets partitions has only waited for their former owners or for the coordinator, and so wasn't spare.
#[derive(Debug, Clone, Copy)]
pub(super) enum Handover {
    Never,
    Always,
    /// If it has waited since this epoch.
    Since(i64),
    /// If it has waited since this generation, and the assignor takes two rebalances to move a partition (KIP-429).
    IfCooperative {
        since: i64,
    },
}

/// A topic that a member was assigned although it hadn't subscribed to it.
#[derive(Debug, Clone)]
pub struct ForeignTopic {
    pub assigned: Symbol,
    /// The member's subscription at that time.
    pub subscribed: Details<Symbol>,
}

/// Limits the memory for the subscriptions of all members.
#[derive(Debug, Default)]
pub(super) struct SubscriptionBudget {
    topics: usize,
    has_overflowed: bool,
}

impl SubscriptionBudget {
    pub(super) fn has_overflowed(&self) -> bool {
        self.has_overflowed
    }
}

impl Assignments {
    pub(super) fn new(first_message: &Observation<'_>) -> Self {
        Self { first_seen: first_message.reference(), ..Self::default() }
    }

    /// The time from the first to the last message about the member.
    pub fn time_in_group(&self) -> Duration {
        self.last_seen - self.first_seen.time
    }

    /// The longest time for which the member was in the group without partitions, and didn't just wait for them.
    pub fn longest_idle(&self, is_cooperative: bool) -> Duration {
        let ongoing = self.idle.map_or(Duration::ZERO, |idle| self.last_seen - idle.since);
        let handover = if is_cooperative { Duration::ZERO } else { self.longest_handover };
        self.longest_idle.max(ongoing).max(handover)
    }

    /// The assignments with which a time without partitions began.
    pub fn empty(&self) -> &Tally {
        &self.empty
    }

    /// The SyncGroup responses with a topic outside the subscription.
    pub fn foreign(&self) -> &Tally {
        &self.foreign
    }

    /// Subscriptions are by name, so a topic that was created again between JoinGroup and SyncGroup isn't foreign.
    pub fn last_foreign_topic(&self, names: &Symbols) -> Option<&ForeignTopic> {
        let foreign = self.last_foreign_topic.as_ref()?;
        let is_created_again = names.predecessor(foreign.assigned).is_some();
        if is_created_again
            && self.subscription.iter().any(|topic| names.bytes(*topic) == names.bytes(foreign.assigned))
        {
            return None;
        }
        Some(foreign)
    }

    pub(super) fn first_message(&self) -> u64 {
        self.first_seen.message
    }

    /// Notes any message about the member. `is_idle` is its state after that message.
    pub(super) fn advance_to(&mut self, time: Time, is_idle: bool, handover: Handover) {
        self.last_seen = time;
        if is_idle {
            return;
        }
        let Some(idle) = self.idle.take() else { return };
        let longest = match handover {
            Handover::Always => return,
            Handover::Since(epoch) if epoch == idle.generation => return,
            Handover::IfCooperative { since } if since == idle.generation => &mut self.longest_handover,
            _ => &mut self.longest_idle,
        };
        *longest = (time - idle.since).max(*longest);
    }

    pub(super) fn subscribe(&mut self, request: &Observation<'_>, budget: &mut SubscriptionBudget) {
        budget.topics -= self.subscription.len();
        self.subscription = IndexSet::default();
        if budget.topics >= MAX_SUBSCRIBED_TOPICS {
            budget.has_overflowed = true;
        } else if request.is_decoded {
            self.subscription.extend(request.rows_with(Field::Subscribed).filter_map(|(_, topic)| topic.name()));
            budget.topics += self.subscription.len();
        }
    }

    pub(super) fn assign(&mut self, response: &Observation<'_>, is_idle: bool, generation: i64) {
        if is_idle && self.idle.is_none() {
            let assignment = response.rows_with(Field::Assigned).next().map(|(_, field)| field);
            self.empty.add(response, assignment);
            self.idle = Some(Idle { since: response.time, generation });
        } else if response.key == Some(ApiKey::SYNC_GROUP) {
            self.compare_with_subscription(response);
        }
    }

    fn compare_with_subscription(&mut self, response: &Observation<'_>) {
        if self.subscription.is_empty() {
            return;
        }
        for (_, field) in response.rows_with(Field::AssignedTopic) {
            if let Some(assigned) = field.name()
                && !self.subscription.contains(&assigned)
            {
                self.foreign.add(response, Some(field));
                let subscribed = self.subscription.iter().copied().collect();
                self.last_foreign_topic = Some(ForeignTopic { assigned, subscribed });
                return;
            }
        }
    }
}
