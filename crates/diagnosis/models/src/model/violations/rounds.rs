//! The classic protocol of groups: in each generation, the coordinator passes the members' metadata to the leader, and
//! the leader's assignments to the members.

use std::net::SocketAddr;

use foldhash::HashMap;
use kafkascope_base::duration::Duration;
use kafkascope_base::time::Time;
use kafkascope_protocol::protocol::ApiKey;
use kafkascope_query::codes::{ILLEGAL_GENERATION, MEMBER_ID_REQUIRED, UNKNOWN_MEMBER_ID};

use super::charge::Charge;
use super::figures::group_protocol::{
    Anonymous, ChangedAssignment, ChangedMetadata, IgnoredIds, InformedFollower, Lengths, SecondLeader,
    SharedPartition, Stranger, Substitute, UnlistedLeader, WrongGeneration,
};
use super::{Harm, Rule, Violations};
use crate::model::{Citation, Moment};
use crate::observation::{Data, Fact, Field, Observation, Step, Symbol, Text};

const fn rule(variant: &'static str, harm: Harm) -> Rule {
    Rule { finding: "group-protocol", variant, harm }
}

const ASSIGNMENT: Rule = rule("", Harm::Known);
const METADATA: Rule = rule("metadata", Harm::Known);
const MEMBERS: Rule = rule("members", Harm::None);
const LEADER: Rule = rule("leader", Harm::Known);
const PROTOCOL: Rule = rule("protocol", Harm::IfRefused);
const RENAMED: Rule = rule("renamed", Harm::None);
const GENERATIONS: Rule = rule("generations", Harm::Known);
const TWO_LEADERS: Rule = rule("leaders", Harm::Known);
const STAGNANT: Rule = rule("stagnant", Harm::Known);
/// A coordinator may see no need for a rebalance.
const UNCHANGED: Rule = rule("stagnant", Harm::None);
const OVERLAP: Rule = rule("overlap", Harm::Known);
const STRANGER: Rule = rule("stranger", Harm::Known);
const STALE: Rule = rule("stale", Harm::Known);
const ANONYMOUS: Rule = rule("anonymous", Harm::Known);
const FORGETFUL: Rule = rule("forgetful", Harm::Known);

/// Other assignors may give a partition to several members on purpose.
const EXCLUSIVE: [&[u8]; 5] = [b"range", b"roundrobin", b"sticky", b"cooperative-sticky", b"RoundRobinAssigner"];
/// The members of all groups that are kept.
const MAX_MEMBERS: usize = 1 << 16;
/// Several members can start on one connection, so one request without an id means nothing.
const MIN_IGNORED_IDS: u8 = 3;
/// A margin within which the coordinator sends all JoinGroup responses of one rebalance.
const MAX_RESPONSE_SPREAD: Duration = Duration::SECOND;

/// The latest generation of each group. Another coordinator can use its number again, so each has its own.
#[derive(Debug, Default)]
pub(super) struct Rounds {
    all: HashMap<(Symbol, SocketAddr), Round>,
    size: usize,
    pub has_forgotten: bool,
}

/// One generation of a group. Members are known by the hashes of their ids.
#[derive(Debug, Default)]
struct Round {
    generation: i64,
    leader: u64,
    is_exclusive: bool,
    /// The first JoinGroup response.
    first: Option<Citation>,
    /// Members that got their JoinGroup responses before the leader did.
    joined: HashMap<u64, Joined>,
    roster: Option<Roster>,
    plan: Plan,
    /// Members that got their assignments before the leader's own SyncGroup succeeded.
    synced: HashMap<u64, Synced>,
}

/// The assignment that a member has got, and the charge if it isn't what the leader has sent.
#[derive(Debug)]
struct Synced {
    group: Symbol,
    generation: i64,
    member: String,
    got: Data,
    charge: Charge,
}

#[derive(Debug)]
struct Joined {
    request: Moment,
    response: u64,
    metadata: Data,
}

/// What the leader was told.
#[derive(Debug)]
struct Roster {
    group: Symbol,
    /// The numbers of its request and response.
    request: u64,
    response: u64,
    time: Time,
    members: HashMap<u64, ListedMember>,
    /// The charge if the list has other metadata than a member has sent.
    charge: Charge,
}

#[derive(Debug)]
struct ListedMember {
    position: usize,
    metadata: Option<Data>,
}

/// The assignments in the leader's SyncGroup request.
#[derive(Debug, Default)]
enum Plan {
    #[default]
    Awaited,
    Accepted {
        request: Moment,
        assignments: HashMap<u64, Data>,
    },
    /// The leader has sent a plan that may or may not be in force.
    Unknown,
}

/// An exchange about one member.
struct Turn<'t, 'p> {
    request: &'t Observation<'p>,
    response: &'t Observation<'p>,
    asked: &'t Step,
    told: &'t Step,
    group: Symbol,
    generation: i64,
    member: &'t Text,
}

impl Rounds {
    pub(super) fn exchange<'p>(
        &mut self,
        request: &Observation<'p>,
        response: &Observation<'p>,
        violations: &mut Violations,
    ) {
        let Some(group) = request.top().name(Field::Group) else { return };
        let key = (group, request.broker);
        let Some(turn) = Turn::new(request, response, group) else {
            // The coordinator may have stored assignments that it hasn't confirmed.
            if request.key == Some(ApiKey::SYNC_GROUP)
                && request.step().is_none_or(|step| !step.entries.is_empty())
                && let Some(round) = self.all.get_mut(&key)
            {
                round.plan = Plan::Unknown;
            }
            return;
        };
        self.size -= self.all.get(&key).map_or(0, Round::size);
        if self.size > MAX_MEMBERS {
            *self = Self { has_forgotten: true, ..Self::default() };
        }
        let round = self.all.entry(key).or_default();
        if request.key == Some(ApiKey::JOIN_GROUP) {
            turn.check_join(violations);
            round.join(&turn, violations);
        } else if round.generation == turn.generation {
            round.sync(&turn, violations);
        }
        if round.size() > MAX_MEMBERS {
            *round = Round::default();
            self.has_forgotten = true;
        }
        self.size += round.size();
    }
}

impl<'t, 'p> Turn<'t, 'p> {
    /// `None` unless it is a successful JoinGroup or SyncGroup.
    fn new(request: &'t Observation<'p>, response: &'t Observation<'p>, group: Symbol) -> Option<Self> {
        if response.has(Field::Error) {
            return None;
        }
        let (asked, told) = request.step().zip(response.step())?;
        let member = told.member.as_ref().or(asked.member.as_ref()).filter(|member| !member.bytes.is_empty())?;
        let generation = response.top().int(Field::Generation).or(request.top().int(Field::Generation))?;
        Some(Self { request, response, asked, told, group, generation, member })
    }

    /// The coordinator answers static members without a rebalance, and lets them take the place of others.
    fn is_static(&self) -> bool {
        self.request.has(Field::Instance)
    }

    /// A group of the new protocol (KIP-848) has no leader, even if it has classic members.
    fn leader(&self) -> Option<&'t Text> {
        self.told.leader.as_ref().filter(|leader| !leader.bytes.is_empty())
    }

    /// The rules of one JoinGroup exchange.
    fn check_join(&self, violations: &mut Violations) {
        let Self { response, asked, told, member, .. } = *self;
        let name = self.group;
        let mut add_substitute = |rule, path: &str, found: &Text, other: &Text| {
            let violation = violations.add_at(rule, response, (path, found.span));
            violation.describe(Substitute { name, found: found.shown(), other: other.shown() });
            violation.contradicts(Citation::of(self.request));
        };
        if let Some(own) = asked.member.as_ref().filter(|own| !own.bytes.is_empty() && own.bytes != member.bytes) {
            add_substitute(RENAMED, "memberId", member, own);
        }
        if let Some((choice, first)) = told.choice.as_ref().zip(asked.entries.first())
            && !(self.is_static() || first.name.bytes.is_empty())
            && asked.entries.iter().all(|entry| entry.name.bytes != choice.bytes)
        {
            add_substitute(PROTOCOL, "protocolName", choice, &first.name);
        }
        let Some(leader) = self.leader() else { return };
        if leader.bytes != member.bytes && !told.entries.is_empty() {
            let figures = InformedFollower { name, other: member.shown(), members: told.entries.len() };
            violations.add_at(MEMBERS, response, ("leader", leader.span)).describe(figures);
        } else if leader.bytes == member.bytes && told.entries.iter().all(|entry| entry.name.bytes != member.bytes) {
            let figures = UnlistedLeader { name, found: leader.shown(), members: told.entries.len() };
            violations.add_at(LEADER, response, ("leader", leader.span)).describe(figures);
        }
    }

    /// What the member has sent for the protocol that was chosen.
    fn metadata(&self) -> Option<Data> {
        if self.is_static() {
            return None;
        }
        let choice = self.told.choice.as_ref()?;
        let mut offered = self.asked.entries.iter().filter(|entry| entry.name.bytes == choice.bytes);
        let first = offered.next()?;
        let is_ambiguous = offered.next().is_some();
        if is_ambiguous { None } else { first.data }
    }
}

impl Round {
    fn size(&self) -> usize {
        let planned = if let Plan::Accepted { assignments, .. } = &self.plan { assignments.len() } else { 0 };
        1 + self.joined.len()
            + self.synced.len()
            + planned
            + self.roster.as_ref().map_or(0, |roster| roster.members.len())
    }

    fn join(&mut self, turn: &Turn<'_, '_>, violations: &mut Violations) {
        let Turn { request, response, told, generation, member, .. } = *turn;
        let Some(leader) = turn.leader() else {
            *self = Self::default();
            return;
        };
        // Requests that wait at the same time are answered together. Otherwise a coordinator that has loaded the group
        // again may have used the number twice.
        let has_waited_with_first = self.first.as_ref().is_some_and(|first| request.index < first.message);
        if has_waited_with_first && !turn.is_static() {
            self.check_same_leader(turn, leader, violations);
            self.check_same_generation(turn, violations);
        }
        if generation != self.generation || leader.id() != self.leader {
            let is_exclusive = told.choice.as_ref().is_some_and(|choice| EXCLUSIVE.contains(&&*choice.bytes));
            *self = Self {
                generation,
                leader: leader.id(),
                is_exclusive,
                first: Some(Citation::of(response)),
                ..Self::default()
            };
        }
        if leader.bytes == member.bytes {
            self.lead(turn, violations);
        }
        let Some(metadata) = turn.metadata() else { return };
        let joined = Joined { request: Moment::of(request), response: response.index, metadata };
        match &self.roster {
            Some(roster) if request.index < roster.response => roster.compare(member.id(), &joined, violations),
            Some(_) => {}
            None => _ = self.joined.insert(member.id(), joined),
        }
    }

    fn check_same_leader(&self, turn: &Turn<'_, '_>, leader: &Text, violations: &mut Violations) {
        if turn.generation == self.generation && leader.id() != self.leader {
            let violation = violations.add_at(TWO_LEADERS, turn.response, ("leader", leader.span));
            violation.contradicts(self.first.clone());
            violation.describe(SecondLeader { name: turn.group, found: leader.shown(), generation: turn.generation });
        }
    }

    fn check_same_generation(&self, turn: &Turn<'_, '_>, violations: &mut Violations) {
        let Turn { response, group, generation, member, .. } = *turn;
        let Some(roster) = &self.roster else { return };
        if generation == self.generation {
            return;
        }
        let is_listed_follower = roster.members.contains_key(&member.id()) && member.id() != self.leader;
        // After its SyncGroup, the leader may have started the next rebalance.
        let is_same_rebalance = matches!(self.plan, Plan::Awaited) && response.time - roster.time < MAX_RESPONSE_SPREAD;
        if is_listed_follower && is_same_rebalance {
            let violation = violations.add(GENERATIONS, response, response.top().get(Field::Generation));
            violation.describe(WrongGeneration { name: group, found: generation, generation: self.generation });
            violation.contradicts(roster.charge.citation());
        }
    }

    /// Keeps the leader's list of members, and compares it with the requests of the members that were answered earlier.
    fn lead(&mut self, turn: &Turn<'_, '_>, violations: &mut Violations) {
        let Turn { request, response, told, group, .. } = *turn;
        // Its first attempt may have been stored. And a static member may be back in a stable group, whose assignments stay:
        // Redpanda still names it as the leader, and so does Kafka from v9 on (KIP-814).
        let may_be_back = turn.is_static() && turn.asked.member.as_ref().is_none_or(|own| own.bytes.is_empty());
        if self.roster.is_some() || may_be_back {
            self.plan = Plan::Unknown;
        }
        let entries = told.entries.iter().enumerate();
        let members = entries
            .map(|(position, entry)| (entry.name.id(), ListedMember { position, metadata: entry.data }))
            .collect();
        let charge = Charge::new(METADATA, response);
        let roster =
            Roster { group, request: request.index, response: response.index, time: response.time, members, charge };
        let joined = std::mem::take(&mut self.joined);
        for id in told.entries.iter().map(|entry| entry.name.id()) {
            if let Some(joined) = joined.get(&id).filter(|joined| joined.response > roster.request) {
                roster.compare(id, joined, violations);
            }
        }
        self.roster = Some(roster);
    }

    fn sync(&mut self, turn: &Turn<'_, '_>, violations: &mut Violations) {
        let Turn { request, response, asked, told, group, generation, member } = *turn;
        if let Some(got) = told.assignment
            && !matches!(self.plan, Plan::Unknown)
        {
            let charge = Charge::new(ASSIGNMENT, response).at(("assignment", got.span));
            let synced = Synced { group, generation, member: member.shown(), got, charge };
            match &self.plan {
                Plan::Accepted { request, assignments } => {
                    synced.compare(*request, assignments.get(&member.id()), violations);
                }
                _ => drop(self.synced.insert(member.id(), synced)),
            }
        }
        // The coordinator ignores the assignments of followers, and all but the first ones.
        if member.id() != self.leader || !matches!(self.plan, Plan::Awaited) {
            return;
        }
        let Some(roster) = self.roster.as_ref().filter(|roster| roster.response < request.index) else { return };
        self.check_plan(turn, roster, violations);
        let plan: HashMap<_, _> =
            asked.entries.iter().filter_map(|entry| Some((entry.name.id(), entry.data?))).collect();
        let mut synced = std::mem::take(&mut self.synced);
        for id in asked.entries.iter().map(|entry| entry.name.id()) {
            if let Some(got) = synced.remove(&id) {
                got.compare(Moment::of(request), plan.get(&id), violations);
            }
        }
        self.plan = Plan::Accepted { request: Moment::of(request), assignments: plan };
    }

    fn check_plan(&self, turn: &Turn<'_, '_>, roster: &Roster, violations: &mut Violations) {
        let Turn { request, asked, group, .. } = *turn;
        let stranger = asked.entries.iter().enumerate().find(|(_, entry)| {
            entry.data.is_some_and(|data| data.length > 0) && !roster.members.contains_key(&entry.name.id())
        });
        // Without itself in the list, the leader has to guess.
        if let Some((element, entry)) = stranger
            && roster.members.contains_key(&self.leader)
        {
            let spot = (format!("assignments[{element}].memberId"), entry.name.span);
            violations
                .add_at(STRANGER, request, spot)
                .contradicts(roster.charge.citation())
                .describe(Stranger { name: group, member: entry.name.shown() });
        }
        if let Some(overlap) = asked.overlap.as_ref()
            && self.is_exclusive
            && let [Some(first), Some(second)] = overlap.entries.map(|element| asked.entries.get(element))
            && let Some(data) = second.data
            && first.name.bytes != second.name.bytes
        {
            let spot = (format!("assignments[{}].assignment", overlap.entries[1]), data.span);
            let violation = violations.add_at(OVERLAP, request, spot);
            violation.describe(SharedPartition {
                name: group,
                found: overlap.partition.clone(),
                member: first.name.shown(),
                other: second.name.shown(),
            });
        }
    }
}

impl Roster {
    fn compare(&self, member: u64, joined: &Joined, violations: &mut Violations) {
        let sent = joined.metadata;
        if let Some(ListedMember { position, metadata: Some(got) }) = self.members.get(&member)
            && got.hash != sent.hash
        {
            let field = format!("members[{position}].metadata");
            let charge = self.charge.clone().at((field.clone(), got.span));
            charge
                .describe(ChangedMetadata { name: self.group, field, lengths: lengths(*got, sent) })
                .contradicts(Citation::at(joined.request, ApiKey::JOIN_GROUP))
                .file(violations);
        }
    }
}

impl Synced {
    /// `source` is the leader's request, and `sent` its assignment for this member.
    fn compare(self, source: Moment, sent: Option<&Data>, violations: &mut Violations) {
        let Self { group, generation, member, got, charge } = self;
        let Some(sent) = sent.filter(|sent| sent.hash != got.hash) else { return };
        let figures =
            ChangedAssignment { name: group, member, generation, source: source.message, lengths: lengths(got, *sent) };
        charge.describe(figures).contradicts(Citation::at(source, ApiKey::SYNC_GROUP)).file(violations);
    }
}

fn lengths(got: Data, sent: Data) -> Lengths {
    Lengths { got: got.length, sent: sent.length, is_empty: got.length == 0 }
}

/// What the coordinator has last told a member on one connection.
#[derive(Debug, Default)]
pub(super) struct Membership {
    given: Option<Given>,
    offered_ids: Option<OfferedIds>,
}

/// Responses with `MEMBER_ID_REQUIRED` in a row. Each has an id with which the member should join again (KIP-394).
#[derive(Debug, Clone, Copy)]
struct OfferedIds {
    group: Symbol,
    /// The number of the last response.
    last_response: u64,
    count: u8,
}

/// The id and the generation that a member got with JoinGroup.
#[derive(Debug, Clone, Copy)]
struct Given {
    group: Symbol,
    member: Symbol,
    generation: i64,
    is_leader: bool,
    /// The number of the JoinGroup response or, once it is synced, of the SyncGroup response.
    since: u64,
    is_synced: bool,
    /// The JoinGroup response.
    joined: Moment,
}

impl Given {
    fn citation(&self) -> Citation {
        Citation::at(self.joined, ApiKey::JOIN_GROUP)
    }

    /// Checks whether a request was refused because it lacks what the member was given.
    fn check_refused<'p>(
        &self,
        request: &Observation<'p>,
        generation: &Fact<'p>,
        error: i64,
        violations: &mut Violations,
    ) {
        let found = generation.int();
        let member = request.top().name(Field::Member);
        let next_api = if self.is_synced { ApiKey::HEARTBEAT } else { ApiKey::SYNC_GROUP };
        let is_next_step = request.key == Some(next_api);
        // Commits may have been prepared before the rebalance, but no generation is 0.
        let is_stale = (0..self.generation).contains(&found) && (is_next_step || found == 0);
        let is_anonymous = member.is_none() && found >= 0 && is_next_step;
        if error == ILLEGAL_GENERATION && member == Some(self.member) && is_stale {
            let figures = WrongGeneration { name: self.group, found, generation: self.generation };
            violations.add(STALE, request, Some(generation)).describe(figures).contradicts(self.citation());
        } else if error == UNKNOWN_MEMBER_ID && is_anonymous {
            let figures = Anonymous { name: self.group, member: self.member };
            violations.add(ANONYMOUS, request, Some(generation)).describe(figures).contradicts(self.citation());
        }
    }

    /// Checks the generation that the same member gets for joining again.
    fn check_next(&self, next: &Self, response: &Observation<'_>, violations: &mut Violations) {
        let rule = if next.generation < self.generation {
            STAGNANT
        } else if next.generation == self.generation && self.is_leader && next.is_leader {
            // In Apache Kafka, a leader that joins again starts a rebalance.
            UNCHANGED
        } else {
            return;
        };
        let violation = violations.add(rule, response, response.top().get(Field::Generation));
        violation.contradicts(self.citation());
        violation.describe(WrongGeneration { name: self.group, found: next.generation, generation: self.generation });
    }
}

impl Membership {
    pub(super) fn exchange(
        &mut self,
        request: &Observation<'_>,
        response: &Observation<'_>,
        violations: &mut Violations,
    ) {
        let Some(group) = request.top().name(Field::Group) else { return };
        if request.is_incomplete || response.is_incomplete || response.fault.is_some() {
            *self = Self::default();
            return;
        }
        // Requests that were under way may have the previous generation.
        let given = self.given.filter(|given| given.group == group && given.since < request.index);
        if request.key == Some(ApiKey::JOIN_GROUP) {
            self.count_ignored_ids(group, request, response, violations);
            self.given = Self::join(given, group, request, response, violations);
            return;
        }
        if request.fault.is_some() {
            return;
        }
        let Some(given) = given else { return };
        let Some(generation) = request.top().get(Field::Generation) else { return };
        if let Some(error) = response.error() {
            given.check_refused(request, generation, error, violations);
            // A client that gets an error forgets its generation, or may have got another one elsewhere.
            self.given = None;
        } else if request.key == Some(ApiKey::SYNC_GROUP)
            && request.top().name(Field::Member) == Some(given.member)
            && generation.int() == given.generation
        {
            self.given = Some(Given { since: response.index, is_synced: true, ..given });
        }
    }

    fn join(
        given: Option<Given>,
        group: Symbol,
        request: &Observation<'_>,
        response: &Observation<'_>,
        violations: &mut Violations,
    ) -> Option<Given> {
        let turn = Turn::new(request, response, group).filter(|turn| !turn.is_static())?;
        let next = Given {
            group,
            member: response.top().name(Field::Member)?,
            generation: turn.generation,
            is_leader: turn.leader()?.bytes == turn.member.bytes,
            since: response.index,
            is_synced: false,
            joined: Moment::of(response),
        };
        // The coordinator only stores a generation together with its assignments.
        if let Some(stored) = given.filter(|given| given.is_synced) {
            let keeps_id = next.member == stored.member && request.top().name(Field::Member) == Some(stored.member);
            if keeps_id {
                stored.check_next(&next, response, violations);
            }
        }
        Some(next)
    }

    fn count_ignored_ids(
        &mut self,
        group: Symbol,
        request: &Observation<'_>,
        response: &Observation<'_>,
        violations: &mut Violations,
    ) {
        let earlier = self.offered_ids.take().filter(|ids| ids.group == group && ids.last_response < request.index);
        let own = request.step().and_then(|step| step.member.as_ref()).filter(|member| member.bytes.is_empty());
        if let Some(own) = own
            && response.error() == Some(MEMBER_ID_REQUIRED)
            && response.has(Field::Member)
        {
            let ignored = earlier.map_or(0, |ids| ids.count);
            if ignored >= MIN_IGNORED_IDS {
                violations.add_at(FORGETFUL, request, ("memberId", own.span)).describe(IgnoredIds { name: group });
            }
            let count = ignored.saturating_add(1);
            self.offered_ids = Some(OfferedIds { group, last_response: response.index, count });
        }
    }
}
