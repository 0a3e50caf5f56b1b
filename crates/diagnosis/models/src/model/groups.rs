//! Groups of all four protocols: who their members are, why they rebalance, and who owns which partition.
//!
//! The model follows the messages between members and their coordinator. `coordination` applies each of them to the
//! current state of a [`Group`] and of a [`Member`], and `history` records what has changed: in a [`GroupHistory`] for
//! each group, and a [`MemberHistory`] for each client in it. The history is only kept for findings and lags.
//!
//! `generations` follows the coordinator's side of the same messages, and finds the rebalances. The model keeps
//! 65,536 each of groups, members, rebalances and events of members (4,096 for one client), and the histories of 16,384
//! groups. It reports when there were more.

mod admissions;
mod assignments;
mod coordination;
mod generations;
mod group;
mod group_history;
mod history;
mod member_history;
mod members;
mod memberships;
mod owners;
mod protocol;
mod rebalance;
mod rejected_commits;

use foldhash::HashMap;
use kafkascope_base::bounded::Table;
use kafkascope_base::measured::Measured;
use kafkascope_base::time::Time;
use kafkascope_protocol::protocol::ApiKey;
use kafkascope_traffic::conversation::ConnectionEvent;

pub use self::admissions::Admission;
use self::admissions::Admissions;
pub use self::assignments::{Assignments, ForeignTopic};
use self::coordination::{LastFetch, Step};
use self::generations::TopicSizes;
pub use self::group::Group;
pub use self::group_history::{GroupHistory, JoinWait, RebalanceSeries, Returner};
use self::history::History;
pub use self::history::StaticId;
pub use self::member_history::{
    GroupClient, HeartbeatPause, MemberDeparture, MemberEvent, MemberHistory, MemberRemoval,
};
pub use self::members::Member;
use self::members::Members;
pub use self::memberships::{MemberJoin, MemberLeave, Membership};
pub use self::owners::{Owners, Tenure};
pub use self::protocol::{GroupProtocol, is_heartbeat};
pub use self::rebalance::{Cause, Durations, Rebalance};
pub(crate) use self::rejected_commits::REBALANCE_ERRORS;
pub use self::rejected_commits::RejectedCommits;
use super::coverage::Coverage;
use super::partitions::DELETE_GROUPS;
use crate::observation::{Field, Instance, Needs, Observation, Place, Row, Symbol, Symbols};

const MAX_MEMBER_IDS: usize = 1 << 18;
/// Maximum number of members, partitions and triggers in the generations of all groups together.
const MAX_GENERATION_ENTRIES: usize = 1 << 20;

#[derive(Debug, Default)]
pub struct Groups {
    by_name: Table<Symbol, Group>,
    members: Members,
    rebalances: Vec<Rebalance>,
    history: History,
    admissions: Admissions,
    /// The pairs of group and member id that [`Group::members`] has counted.
    counted_ids: Table<(Symbol, Symbol), (), MAX_MEMBER_IDS>,
    generation_entries: usize,
    topic_sizes: TopicSizes,
    /// The times of the first and the last request of any kind.
    start: Option<Time>,
    end: Time,
    /// A member or a rebalance didn't fit.
    has_overflowed: bool,
}

/// What other models need to know about a response of a coordinator.
#[derive(Debug, Default)]
pub(crate) struct GroupNews {
    pub rebalance: Option<NewRebalance>,
    /// The client that got an assignment.
    pub assigned: Option<Instance>,
}

/// A rebalance that a response is the first to show.
#[derive(Debug, Clone, Copy)]
pub(crate) struct NewRebalance {
    pub group: Symbol,
    /// For `Groups::rebalance`. Later responses complete it.
    pub position: usize,
}

/// Queries.
impl Groups {
    /// Whether requests of an API are sent by members to their coordinator.
    pub fn is_coordinator_api(key: ApiKey) -> bool {
        protocol::is_for_coordinator(Some(key))
    }

    /// Whether the model reads any messages of an API.
    pub fn reads_api(key: ApiKey) -> bool {
        Self::is_coordinator_api(key) || key == ApiKey::METADATA
    }

    pub fn get(&self, name: Symbol) -> Option<&Group> {
        self.by_name.get(&name)
    }

    /// The groups with their names, in the order in which they appeared.
    pub fn all(&self) -> impl ExactSizeIterator<Item = (&Symbol, &Group)> {
        self.by_name.rows()
    }

    /// The entry that stands for all groups beyond the limit.
    pub fn others(&self) -> Option<&Group> {
        self.by_name.others()
    }

    /// The rebalances of all groups, in the order of their first responses.
    pub fn rebalances(&self) -> impl Iterator<Item = &Rebalance> {
        self.rebalances.iter().filter(|rebalance| !rebalance.is_doubtful)
    }

    /// The rebalance that a [`NewRebalance`] has announced, unless no captured member has taken part in it.
    pub(crate) fn rebalance(&self, position: usize) -> Option<&Rebalance> {
        self.rebalances.get(position).filter(|rebalance| !rebalance.is_doubtful)
    }

    pub fn last_rebalance(&self, group: Symbol) -> Option<&Rebalance> {
        self.rebalance(self.get(group)?.generations.last_rebalance()?)
    }

    /// How often a group rebalanced in the time of the capture. `None` if no member would have shown it.
    pub fn rebalance_count(&self, group: &Group) -> Option<Measured<u64>> {
        group.generations.rebalances(self.end)
    }

    /// How long the rebalances of each group took.
    pub fn rebalance_durations(&self) -> HashMap<Symbol, Durations> {
        let mut by_group = HashMap::<Symbol, Durations>::default();
        for rebalance in self.rebalances() {
            by_group.entry(rebalance.group).or_default().add(rebalance);
        }
        for (name, durations) in &mut by_group {
            let count = self.get(*name).and_then(|group| self.rebalance_count(group));
            let is_exact = count.is_some_and(|count| count.is_exact());
            if !is_exact || self.last_rebalance(*name).is_none() {
                durations.add_unseen();
            }
        }
        by_group
    }

    /// A number for the [`Member`] that sent a request. It stays the same when the member id changes.
    pub fn sender(&self, group: Symbol, request: &Observation<'_>) -> Option<usize> {
        self.members.find(group, request.single(Field::Member), request.connection)
    }

    /// Whether a client was ever a member of a group.
    pub fn admission(&self, group: Symbol, client: Instance) -> Admission {
        self.admissions.get(group, client)
    }

    /// The history of each group with captured members, by the group's name.
    pub fn histories(&self) -> impl Iterator<Item = (Symbol, &GroupHistory)> {
        self.history.groups.rows().map(|(name, history)| (*name, history))
    }

    /// The history of each client that has paused, left, been removed or had a commit rejected.
    pub fn member_histories(&self) -> impl Iterator<Item = (GroupClient, &MemberHistory)> {
        self.history.members.all()
    }

    /// When each client last left any group.
    pub fn last_departures(&self) -> HashMap<Instance, Time> {
        let mut times = HashMap::<Instance, Time>::default();
        for (client, history) in self.member_histories() {
            if let Some(left) = history.last_departure {
                let latest = times.entry(client.instance).or_insert(left);
                *latest = left.max(*latest);
            }
        }
        times
    }

    /// What each member was assigned, in the order in which the members became active.
    pub fn assignments(&self) -> Vec<(&Member, &Assignments)> {
        let members = self.members.all().iter();
        let mut all: Vec<_> = members.filter_map(|member| Some((member, member.assignments.as_deref()?))).collect();
        all.sort_by_cached_key(|(_, assignments)| assignments.first_message());
        all
    }

    /// How each member id began and ended.
    pub fn memberships(&self) -> impl Iterator<Item = &Membership> {
        self.history.memberships.all()
    }

    pub(super) fn membership(&self, group: Symbol, id: Symbol) -> Option<&Membership> {
        self.history.memberships.get(group, id)
    }

    /// Each `group.instance.id` that was in use.
    pub fn static_ids(&self) -> impl Iterator<Item = &StaticId> {
        self.history.static_ids.rows().filter_map(|(_, id)| id.as_ref())
    }

    /// Which member owned a partition when.
    pub fn owners(&self) -> &Owners {
        &self.history.owners
    }

    /// Each partition with the member id that had it last in a group, unless a later assignment took it away.
    ///
    /// The partitions of members that got them before the capture are only known with [`Needs::details`].
    pub fn last_owners(&self, names: &Symbols) -> impl Iterator<Item = (&Membership, Place)> {
        self.owners().latest(names).filter_map(|(place, tenure)| {
            let membership = self.history.memberships.get(tenure.group, tenure.member?)?;
            let is_in_last_assignment = membership.assigned.is_none_or(|message| message == tenure.confirmed);
            is_in_last_assignment.then_some((membership, place))
        })
    }

    pub(super) fn limits(&self) -> [(bool, &'static str); 2] {
        let has_overflowed = self.has_overflowed
            || self.by_name.has_overflowed()
            || self.counted_ids.has_overflowed()
            || self.admissions.has_overflowed()
            || self.history.has_overflowed();
        [(has_overflowed, "groups, members or rebalances"), (self.owners().has_overflowed(), "assignments")]
    }
}

/// Updates.
impl Groups {
    pub(super) fn connection(&mut self, event: &ConnectionEvent) {
        if let Some(connection) = event.connection {
            self.members.disconnect(connection.0);
        }
    }

    pub(super) fn metadata(&mut self, response: &Observation<'_>, names: &mut Symbols) {
        self.topic_sizes.learn(response, names);
    }

    pub(super) fn request(
        &mut self,
        request: &Observation<'_>,
        needs: Needs,
        coverage: &Coverage,
        last_fetch: LastFetch<'_>,
    ) {
        self.start.get_or_insert(request.time);
        self.end = self.end.max(request.time);
        // The groups that it names may never have existed.
        if request.key == Some(DELETE_GROUPS) {
            return;
        }
        // Requests such as OffsetFetch can name several groups.
        for name in request.rows_with(Field::Group).filter_map(|(_, name)| name.name()) {
            let (_, group) = self.by_name.row(name);
            group.mention(request);
        }
        let Some(name) = request.top().name(Field::Group) else { return };
        self.count_generation_and_ids(name, request);
        if needs.findings {
            self.admissions.request(name, request);
        }
        let size_before = self.size_of_generations(name);
        if request.key == Some(ApiKey::LEAVE_GROUP) {
            // Since version 3, one request can remove several members.
            for (row, id) in request.rows_with(Field::Member) {
                if let Some(mut step) = self.step(name, row, request, request, needs) {
                    step.leave(row, id, last_fetch);
                }
            }
        } else if let Some(mut step) = self.step(name, request.top(), request, request, needs) {
            step.apply_request(coverage, last_fetch);
        }
        self.limit_generations(name, size_before);
    }

    #[inline]
    pub(super) fn response<'p>(
        &mut self,
        request: &Observation<'p>,
        response: &Observation<'p>,
        needs: Needs,
    ) -> GroupNews {
        let Some(name) = request.top().name(Field::Group) else { return GroupNews::default() };
        let size_before = self.size_of_generations(name);
        let news = self.follow_response(name, request, response, needs).unwrap_or_default();
        self.limit_generations(name, size_before);
        if needs.findings {
            self.admissions.response(name, request, response);
        }
        if needs.has_owners() {
            self.history.record_response(name, request, response);
        }
        if needs.details {
            self.history.record_accepted_commit(name, request, response);
        }
        news
    }

    fn count_generation_and_ids(&mut self, name: Symbol, request: &Observation<'_>) {
        let Some(group) = self.by_name.entry(name) else { return };
        if let Some(generation @ 1..) = request.top().int(Field::Generation) {
            group.count_generation(generation);
        }
        for id in request.rows_with(Field::Member).filter_map(|(_, id)| id.name()) {
            let is_new = self.counted_ids.get(&(name, id)).is_none();
            if is_new && self.counted_ids.entry((name, id)).is_some() {
                group.members += 1;
            }
        }
    }

    /// Finds the group and the member that a message is about. `row` is the part of the request that names the member.
    fn step<'s, 'p>(
        &'s mut self,
        name: Symbol,
        row: Row<'_, 'p>,
        request: &'s Observation<'p>,
        message: &'s Observation<'p>,
        needs: Needs,
    ) -> Option<Step<'s, 'p>> {
        let group = self.by_name.entry(name)?;
        let member = if protocol::is_about_membership(request.key) {
            let member = self.members.identify(name, group.generation(), row, request);
            self.has_overflowed |= member.is_none();
            member?
        } else if request.key == Some(ApiKey::OFFSET_COMMIT) {
            self.members.with_id(name, row.name(Field::Member)?)?
        } else {
            return None;
        };
        let history = needs.has_owners().then_some(&mut self.history);
        Some(Step {
            group,
            member,
            request,
            message,
            history,
            rebalances: &mut self.rebalances,
            topic_sizes: &self.topic_sizes,
            capture_start: self.start.unwrap_or(request.time),
        })
    }

    fn follow_response<'p>(
        &mut self,
        name: Symbol,
        request: &Observation<'p>,
        response: &Observation<'p>,
        needs: Needs,
    ) -> Option<GroupNews> {
        // A member has left as soon as it says so, because it may not wait for the response.
        if request.key == Some(ApiKey::LEAVE_GROUP) {
            if response.error().is_some() {
                self.by_name.find(&name)?.generations.refuse(request);
            }
            return None;
        }
        let mut step = self.step(name, request.top(), request, response, needs)?;
        let outcome = step.apply_response();
        let assigned = outcome.has_assignment.then(|| step.member.instance());
        if let Some(id) = step.member.id {
            self.members.learn_id(name, id, request.connection);
        }
        if !outcome.has_rebalance {
            return Some(GroupNews { rebalance: None, assigned });
        }
        let position = self.by_name.get(&name)?.generations.last_rebalance();
        self.has_overflowed |= position.is_none();
        Some(GroupNews { rebalance: position.map(|position| NewRebalance { group: name, position }), assigned })
    }

    fn size_of_generations(&self, name: Symbol) -> usize {
        self.by_name.get(&name).map_or(0, |group| group.generations.size())
    }

    /// Makes a group forget its members if a message has taken all groups together beyond their limit.
    fn limit_generations(&mut self, name: Symbol, size_before: usize) {
        let Some(group) = self.by_name.find(&name) else { return };
        let of_others = self.generation_entries - size_before;
        if of_others + group.generations.size() > MAX_GENERATION_ENTRIES {
            group.generations.forget_members();
            self.has_overflowed = true;
        }
        self.generation_entries = of_others + group.generations.size();
    }
}
