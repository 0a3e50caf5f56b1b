//! Records what happens in groups. To keep another fact, add it to the arm of its [`Change`] in [`History::record`].

use arrayvec::ArrayVec;
use kafkascope_base::bounded::SmallTable;
use kafkascope_base::time::Time;
use kafkascope_query::codes::{FENCED_INSTANCE_ID, UNRELEASED_INSTANCE_ID};

use super::assignments::{Assignments, Handover, SubscriptionBudget};
use super::group::Group;
use super::group_history::GroupHistory;
use super::member_history::{
    GroupClient, HeartbeatPause, MemberDeparture, MemberEvent, MemberHistories, MemberRemoval,
};
use super::members::Member;
use super::owners::{Owners, Tenure};
use super::protocol::{GroupProtocol, is_commit, is_for_coordinator};
use crate::model::common::Tally;
use crate::model::coverage::Silence;
use crate::observation::{Fact, Field, Instance, Observation, Place, Symbol};

const MAX_USERS_OF_STATIC_ID: usize = 4;

#[derive(Debug, Default)]
pub(super) struct History {
    pub groups: SmallTable<Symbol, GroupHistory>,
    pub members: MemberHistories,
    pub owners: Owners,
    /// The key is a group and a `group.instance.id`.
    pub static_ids: SmallTable<(Symbol, Symbol), Option<StaticId>>,
    subscriptions: SubscriptionBudget,
}

/// What a message has done to a member.
#[derive(Debug, Clone, Copy)]
pub(super) enum Change<'m, 'p> {
    /// The member is the first to get a new generation.
    RebalanceBegan,
    /// The member takes part in the last rebalance.
    RebalanceContinued,
    /// The member has entered the group. It `was_away` if it had left or been removed before.
    Entered { was_away: bool },
    /// The member got a generation in response to JoinGroup, whether it is new to the group or not.
    JoinGroupGranted,
    /// The member got an assignment, which may be empty.
    Assigned { handover: Handover },
    /// The member sent its first request after this silence.
    Heard { silence: Silence },
    /// The member said that it leaves.
    Left { id: &'m Fact<'p>, reason: Option<&'m Fact<'p>>, last_fetch: Option<Time> },
    /// The coordinator has refused to let it leave.
    Stayed,
    /// The coordinator no longer knows the member, or has fenced its epoch.
    Removed,
}

/// The message that shows a change, the request of its exchange, and the group after the change.
#[derive(Clone, Copy)]
pub(super) struct Occasion<'m, 'p> {
    pub group: &'m Group,
    pub request: &'m Observation<'p>,
    pub message: &'m Observation<'p>,
}

/// The use of one `group.instance.id`.
#[derive(Debug)]
pub struct StaticId {
    pub group: Symbol,
    pub id: Symbol,
    /// The first clients that used the id.
    pub users: ArrayVec<Instance, MAX_USERS_OF_STATIC_ID>,
    /// The responses that refused a client because another one had the id.
    pub refusals: Tally,
}

impl History {
    pub(super) fn has_overflowed(&self) -> bool {
        self.groups.has_overflowed()
            || self.members.has_overflowed()
            || self.static_ids.has_overflowed()
            || self.subscriptions.has_overflowed()
    }

    pub(super) fn record<'p>(&mut self, change: Change<'_, 'p>, member: &mut Member, occasion: Occasion<'_, 'p>) {
        let Occasion { group, request, message } = occasion;
        let client = GroupClient { group: member.group, instance: member.instance() };
        let (is_idle, generation) = (member.is_idle(group), member.generation);
        let assignments = member.assignments.get_or_insert_with(|| Box::new(Assignments::new(message)));
        let handover = if let Change::Assigned { handover } = change { handover } else { Handover::Never };
        assignments.advance_to(message.time, is_idle, handover);
        let (_, group_history) = self.groups.row(member.group);

        match change {
            Change::RebalanceBegan => group_history.begin_rebalance(message),
            Change::RebalanceContinued => group_history.continue_rebalance(message),
            Change::Entered { was_away } => {
                group_history.count_entry(member, was_away);
                if was_away {
                    self.members.add_return(client, request.connection);
                }
            }
            Change::JoinGroupGranted => {
                group_history.grant_join(group, request, message);
                assignments.subscribe(request, &mut self.subscriptions);
            }
            Change::Assigned { .. } => {
                assignments.assign(message, is_idle, generation);
                let partitions = message.places(Field::AssignedTopic, Field::AssignedPartition).collect();
                self.replace_partitions(member, partitions, occasion);
            }
            Change::Heard { silence } => {
                if let Some(pause) = HeartbeatPause::if_long(silence, member, group, request) {
                    self.members.add(client, MemberEvent::Paused(pause));
                }
            }
            Change::Left { id, reason, last_fetch } => {
                group_history.count_exit();
                let sender = GroupClient { instance: request.instance(), ..client };
                let departure = MemberDeparture::new(member, request, id, reason, last_fetch);
                self.members.add_departure(sender, departure);
                if let Some(assignments) = &member.assignments {
                    self.owners.revoke(Tenure::by_assignment(member, message), assignments.owned.iter().copied());
                }
            }
            Change::Stayed => self.owners.resume(client.group, &assignments.owned, request.index),
            Change::Removed => {
                group_history.count_exit();
                self.members.add(client, MemberEvent::Removed(MemberRemoval::new(member, group, message)));
                self.replace_partitions(member, Vec::new(), occasion);
            }
        }
    }

    /// Makes a member the owner of exactly these partitions.
    fn replace_partitions(&mut self, member: &mut Member, partitions: Vec<Place>, occasion: Occasion<'_, '_>) {
        // Share consumers have their partitions in common.
        if occasion.group.protocol == GroupProtocol::Share {
            return;
        }
        let tenure = Tenure::by_assignment(member, occasion.message);
        if let Some(assignments) = &mut member.assignments {
            assignments.owned = self.owners.reassign(tenure, &assignments.owned, partitions);
        }
    }

    /// Records what a response shows even if its client isn't known as a member.
    pub(super) fn record_response(&mut self, group: Symbol, request: &Observation<'_>, response: &Observation<'_>) {
        if !is_for_coordinator(request.key) {
            return;
        }
        if let Some(id) = request.top().name(Field::Instance) {
            self.record_static_id(group, id, request, response);
        }
        if is_commit(request.key) {
            self.members.add_commit(GroupClient { group, instance: request.instance() }, request, response);
        }
    }

    fn record_static_id(&mut self, group: Symbol, id: Symbol, request: &Observation<'_>, response: &Observation<'_>) {
        let Some(entry) = self.static_ids.entry((group, id)) else { return };
        let StaticId { users, refusals, .. } =
            entry.get_or_insert_with(|| StaticId { group, id, users: ArrayVec::new(), refusals: Tally::default() });
        if !users.is_full() && !users.contains(&request.instance()) {
            users.push(request.instance());
        }
        if let Some(error) = response.error_among(&[FENCED_INSTANCE_ID, UNRELEASED_INSTANCE_ID]) {
            refusals.add(response, Some(error));
        }
    }

    /// Records the partitions in the accepted commit of a member whose assignment isn't known.
    pub(super) fn record_committed(&mut self, group: Symbol, id: Symbol, request: &Observation<'_>) {
        for (_, place) in request.partitions() {
            self.owners.add(place, Tenure::by_commit(group, id, request));
        }
    }
}
