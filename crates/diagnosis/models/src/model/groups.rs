//! Groups of all four protocols: who their members are, why they rebalance, and who owns which partition.
//!
//! The model follows the messages between members and their coordinator. `coordination` applies each of them to the
//! current state of a [`Group`] and of a [`Member`], and `history` records what has changed: in a [`GroupHistory`] for
//! each group, and a [`MemberHistory`] for each client in it. The history is only kept for findings and lags.
//!
//! `generations` follows the coordinator's side of the same messages. It finds the rebalances, and its roster decides who is
//! a member: see [`Membership`]. The model keeps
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
mod membership;
mod owners;
mod protocol;
mod rebalance;
mod rejected_commits;

use foldhash::{HashMap, HashSet};
use kafkascope_base::bounded::Table;
use kafkascope_base::measured::Measured;
use kafkascope_base::time::Time;
use kafkascope_protocol::protocol::ApiKey;
use kafkascope_traffic::conversation::ConnectionEvent;

pub use self::admissions::Admission;
use self::admissions::RefusedJoins;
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
pub use self::membership::{MemberJoin, MemberLeave, MemberState, Membership};
pub use self::owners::{Owners, Tenure};
pub(in crate::model) use self::protocol::is_about_membership;
pub use self::protocol::{GroupProtocol, is_heartbeat};
pub use self::rebalance::{Cause, Durations, Rebalance};
pub(crate) use self::rejected_commits::REBALANCE_ERRORS;
pub use self::rejected_commits::RejectedCommits;
use super::Models;
use super::coverage::{Concern, Coverage};
use super::partitions::DELETE_GROUPS;
use crate::observation::{Field, Instance, Needs, Observation, Row, Symbol, Symbols};

const MAX_MEMBER_IDS: usize = 1 << 18;
/// Maximum number of members, partitions and triggers in the generations of all groups together.
const MAX_GENERATION_ENTRIES: usize = 1 << 20;

#[derive(Debug, Default)]
pub struct Groups {
    by_name: Table<Symbol, Group>,
    members: Members,
    /// The rebalances as their messages show them, and what holds of them despite the losses of the capture.
    drafts: Vec<Rebalance>,
    rebalances: Vec<Rebalance>,
    history: History,
    refused_joins: RefusedJoins,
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

    /// The last rebalance of a group while messages are still added. It doesn't allow for losses, so it gives no exact figure.
    pub fn last_draft(&self, group: Symbol) -> Option<&Rebalance> {
        self.drafts.get(self.get(group)?.generations.last_rebalance()?).filter(|rebalance| !rebalance.is_doubtful)
    }

    /// How often a group rebalanced in the time of the capture. `None` if no member would have shown it.
    pub fn rebalance_count(&self, group: &Group) -> Option<Measured<u64>> {
        group.generations.rebalances(self.end, group.watched)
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
        if self.get(group).is_some_and(|known| known.roster().has_had(client)) {
            return Admission::Member;
        }
        if self.refused_joins.contains(group, client) { Admission::Refused } else { Admission::Unknown }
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
        self.all().flat_map(|(_, group)| group.roster().memberships())
    }

    pub(super) fn membership(&self, group: Symbol, id: Symbol) -> Option<&Membership> {
        self.get(group)?.roster().membership(id)
    }

    /// Each `group.instance.id` that was in use.
    pub fn static_ids(&self) -> impl Iterator<Item = &StaticId> {
        self.history.static_ids.rows().filter_map(|(_, id)| id.as_ref())
    }

    /// Which member owned a partition when.
    pub fn owners(&self) -> &Owners {
        &self.history.owners
    }

    pub(super) fn limits(&self) -> [(bool, &'static str); 2] {
        let has_overflowed = self.has_overflowed
            || self.by_name.has_overflowed()
            || self.counted_ids.has_overflowed()
            || self.refused_joins.has_overflowed()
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
        if !protocol::shows_intent(request) {
            return;
        }
        let size_before = self.size_of_generations(name);
        if request.key == Some(ApiKey::OFFSET_COMMIT)
            && let Some(group) = self.by_name.find(&name)
        {
            group.generations.roster_mut().note_client(request);
        }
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
        self.locate_member(name, request, response, needs);
        self.limit_generations(name, size_before);
        if needs.findings {
            self.refused_joins.response(name, request, response);
        }
        if needs.has_owners() {
            self.history.record_response(name, request, response);
        }
        news
    }

    /// Tells the roster where the sender of a request is, and what it has committed.
    fn locate_member(&mut self, name: Symbol, request: &Observation<'_>, response: &Observation<'_>, needs: Needs) {
        let Some(id) = request.top().name(Field::Member) else { return };
        let Some(roster) = self.by_name.find(&name).map(|group| group.generations.roster_mut()) else { return };
        // TxnOffsetCommit has the member id of a consumer, but comes from a producer.
        if protocol::is_for_coordinator(request.key) && request.key != Some(ApiKey::TXN_OFFSET_COMMIT) {
            roster.locate(name, request, response);
        }
        let is_accepted_commit = protocol::is_commit(request.key) && response.is_decoded && response.error().is_none();
        // A commit also shows the partitions of a member that was assigned them before the capture.
        if needs.details && is_accepted_commit && roster.count_commit(name, id, request).assignment.is_none() {
            self.history.record_committed(name, id, request);
        }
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
            let member = self.members.identify(name, group, row, request);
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
            rebalances: &mut self.drafts,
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
        if !protocol::shows_intent(request) {
            return None;
        }
        if request.key == Some(ApiKey::LEAVE_GROUP) {
            self.settle_leaves(name, request, response, needs);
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

    /// Applies the response to `LeaveGroup`, which has an error for the whole request, or one for each member.
    fn settle_leaves<'p>(&mut self, name: Symbol, request: &Observation<'p>, response: &Observation<'p>, needs: Needs) {
        let errors: HashMap<Option<Symbol>, i64> =
            response.rows_with(Field::Error).map(|(row, error)| (row.name(Field::Member), error.int())).collect();
        if !errors.is_empty()
            && let Some(group) = self.by_name.find(&name)
        {
            group.generations.refuse(request);
        }
        for (row, id) in request.rows_with(Field::Member) {
            let error = errors.get(&id.name()).or(errors.get(&None)).copied();
            if let Some(mut step) = self.step(name, row, request, response, needs) {
                step.settle_leave(id.name(), error);
            }
        }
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
        }
        self.has_overflowed |= group.roster().has_forgotten();
        self.generation_entries = of_others + group.generations.size();
    }
}

impl Models {
    /// Finds out what holds of the rebalances despite the losses of the capture. It has to be repeated after further messages.
    pub(crate) fn assess_rebalances(&mut self) {
        let rebalances: Vec<Rebalance> = self.groups.drafts.iter().map(|draft| draft.as_far_as_watched(self)).collect();
        let blurred: HashSet<Symbol> = rebalances
            .iter()
            .filter(|rebalance| rebalance.watched.is_none())
            .map(|rebalance| rebalance.group)
            .collect();
        let watched = |(name, group): (&Symbol, &Group)| {
            let [before, after] =
                group.generations.unnumbered_periods().map(|own| self.watched(Concern::Group(*name), own));
            if blurred.contains(name) { None } else { before.and(after) }
        };
        let proofs: Vec<_> = self.groups.all().map(watched).collect();
        for ((_, group), watched) in self.groups.by_name.rows_mut().zip(proofs) {
            group.watched = watched;
        }
        self.groups.rebalances = rebalances;
    }
}
