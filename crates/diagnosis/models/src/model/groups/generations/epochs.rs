//! Rebalances of the protocols in which the coordinator assigns the partitions: consumer (KIP-848), share and streams.
//!
//! Each trigger raises the epoch of the group by one, so the numbers show whether the capture has all triggers. One
//! assignment can follow several of them, and members then skip epochs. A member gets the new epoch with a heartbeat, but
//! only when it has given up the partitions that it loses. It gets each new partition when the former owner has done so.
//!
//! No message lists the members. The captured ones are all if they hold all partitions of their topics.

use std::hash::BuildHasher;
use std::net::IpAddr;

use foldhash::quality::FixedState;
use kafkascope_base::duration::Duration;
use kafkascope_base::time::Time;
use kafkascope_protocol::protocol::ApiKey;
use kafkascope_query::codes::UNKNOWN_MEMBER_ID;

use super::holdings::{Difference, Holdings, Share};
use super::round::{Guess, Round};
use super::seats::Enrolled;
use super::triggers::Trigger;
use super::{Answer, State};
use crate::model::groups::protocol::{GroupProtocol, JOIN_EPOCH, assigned_topics, is_heartbeat};
use crate::model::groups::rebalance::{Cause, Origin, Start};
use crate::observation::{Field, Observation, Symbol};

/// The epoch that the first member of a group gets. It is 1 in the first releases with these protocols.
const FIRST_EPOCH: i64 = 2;
/// The coordinator puts off an assignment for this long after the last one (KIP-1263).
const ASSIGNMENT_INTERVAL: Duration = Duration::SECOND;
/// That interval, and a margin for the time that a request waits in the broker.
const MAX_DEFERRAL: Duration = Duration::from_seconds(2);
/// A member that has missed so many heartbeats may have timed out. The session timeout isn't on the wire.
const MISSED_HEARTBEATS: i64 = 2;
/// The coordinator looks for the topics of regular expressions at most this often (`REGEX_BATCH_REFRESH_MIN_INTERVAL_MS`).
const MAX_RESOLUTION: Duration = Duration::from_seconds(10);
/// The status with which a streams group says that it puts off its first assignment.
const ASSIGNMENT_DELAYED: i64 = 5;
/// Older rebalances stay incomplete.
const MAX_OPEN_ROUNDS: usize = 16;

#[derive(Debug, Default)]
pub(super) struct Epochs {
    /// The rebalances that aren't complete, and the last one.
    rounds: Vec<Round>,
    holdings: Holdings,
    current: CurrentEpoch,
    /// Triggers whose epochs no captured member can get, because the last one has gone.
    spent_triggers: usize,
    heartbeat_interval: Duration,
    /// The partitions of each member were known after the last response.
    knew_all_partitions: bool,
    /// A member has had partitions.
    had_partitions: bool,
    /// The hash of the last subscription of any member.
    last_subscription: Option<u64>,
    /// Until then, the coordinator may begin a [sequel](Guess::Sequel) to a new subscription.
    sequel_until: Option<Time>,
    /// Nothing explains the current epoch, so a topic may have changed.
    is_unexplained: bool,
    reach: Reach,
}

/// What was captured since the first response with the current epoch.
#[derive(Debug, Default)]
struct CurrentEpoch {
    /// When the last member got it, or partitions in it.
    all_moved: Option<Time>,
    /// The number of partitions that the members held when it was complete.
    settled_partitions: Option<usize>,
    /// The first heartbeat that took partitions from a member, for the next epoch.
    first_revocation: Option<Heartbeat>,
    /// The last heartbeat that found no later epoch, and came too late for its assignment to be put off.
    last_quiet: Option<Time>,
    /// A captured request may have raised the epoch although it counts as no trigger: a join that was taken for the cause
    /// of this epoch, or the subscription of a member from before the capture.
    may_hide_trigger: bool,
    /// It is from before the capture, and its members may only keep it while they give up partitions for a later one.
    may_be_outdated: bool,
}

/// What suggests that the capture has all members, where their partitions don't prove it.
#[derive(Debug, Default)]
struct Reach {
    first_host: Option<IpAddr>,
    has_several_hosts: bool,
    has_several_members: bool,
    /// The capture has the group's first member, and the trigger of each epoch since.
    has_all_triggers: bool,
}

/// The coordinator has handled a heartbeat between these times.
#[derive(Debug, Clone, Copy)]
struct Heartbeat {
    request: Time,
    response: Time,
}

/// The sender of a request, while its response is applied.
#[derive(Debug)]
struct Sender {
    member: Enrolled,
    /// It has asked to join, and takes the place of no static member.
    is_new: bool,
    /// Its join hadn't taken effect before this response.
    was_waiting: bool,
    /// How the response changes its partitions.
    difference: Difference,
}

impl Heartbeat {
    fn of(answer: &Answer<'_, '_>) -> Self {
        Self { request: answer.request.time, response: answer.response.time }
    }
}

/// The trigger in a heartbeat, unless that leaves the group.
pub(super) fn trigger(state: &State, request: &Observation<'_>) -> Option<Trigger> {
    let fields = request.top();
    let is_joining = fields.int(Field::Generation) == Some(JOIN_EPOCH);
    // A member that returns takes its place again.
    let cause = match state.roster.seats.get(fields.name(Field::Member), fields.name(Field::Instance)) {
        None if is_joining => Cause::Joined,
        Some(member) if member.subscription? != subscription(request)? => Cause::Rejoined,
        _ => return None,
    };
    Some(Trigger::by_request(cause, Some(request.sender()), None, request))
}

/// Whether a static member gets partitions of an epoch that was assigned before it asked to join.
fn is_static_restart(state: &State, answer: &Answer<'_, '_>) -> bool {
    let is_static_join = answer.static_id().is_some() && answer.requested() == JOIN_EPOCH;
    let has_old_epoch = answer.granted() <= state.current && answer.request.time > state.since;
    let is_subscription_change = state.triggers.has_rejoin_in(answer.request.index);
    is_static_join && has_old_epoch && !is_subscription_change && assigned_topics(answer.response) > Some(0)
}

/// Whether a response says that the coordinator waits for further members before it assigns anything.
fn is_delayed(response: &Observation<'_>) -> bool {
    response.rows_with(Field::Status).any(|(_, status)| status.int() == ASSIGNMENT_DELAYED)
}

fn has_regex(request: &Observation<'_>) -> bool {
    let mut subscribed = request.rows_with(Field::Subscribed).filter_map(|(_, fact)| fact.schema());
    subscribed.any(|field| field.key() == "subscribedTopicRegex")
}

/// A hash of the topics that a heartbeat subscribes to, in any order. It only has them if they may have changed.
fn subscription(request: &Observation<'_>) -> Option<u64> {
    subscribed_topics(request).map(|topic| FixedState::default().hash_one(topic)).reduce(u64::wrapping_add)
}

fn subscribed_topics(request: &Observation<'_>) -> impl Iterator<Item = Symbol> {
    request.rows_with(Field::Subscribed).filter_map(|(_, topic)| topic.name())
}

/// Members that go.
impl Epochs {
    pub(super) fn size(&self) -> usize {
        self.holdings.size()
    }

    /// Notes that a member is no longer in the roster, and that the last trigger says so.
    pub(super) fn remove(&mut self, state: &mut State, member: Option<Symbol>) {
        if let Some(id) = member {
            self.holdings.remove(id);
        }
        if state.roster.seats.is_empty() && !state.triggers.has_open_join() {
            // An empty group doesn't rebalance until somebody joins.
            self.spent_triggers += state.triggers.take(usize::MAX).len();
            self.rounds.clear();
        }
    }

    pub(super) fn failure(&mut self, state: &mut State, answer: &Answer<'_, '_>, error: i64) {
        if error != UNKNOWN_MEMBER_ID {
            return;
        }
        let Some(member) = state.roster.seats.take(answer.member_id(), None) else { return };
        // Otherwise, the epoch that removed it may have been captured already.
        if member.generation == state.current {
            let origin = Origin::unseen(Cause::TimedOut, member.client);
            state.triggers.add(Trigger::effect_of(origin, answer.response));
        }
        self.remove(state, Some(member.id));
    }

    /// Notes that a member has an epoch whose rebalance wasn't captured.
    pub(super) fn inherit(&mut self) {
        self.lose_track();
        self.current.may_be_outdated = true;
    }

    /// Notes that the capture lacks a rebalance.
    fn lose_track(&mut self) {
        self.rounds.clear();
        self.current = CurrentEpoch::default();
        self.spent_triggers = 0;
        self.reach.has_all_triggers = false;
    }

    /// Removes up to `count` members that have missed their heartbeats, and returns the one that fell silent first.
    /// That is a guess until the next rebalance is complete.
    fn expire(&mut self, state: &mut State, count: usize, answer: &Answer<'_, '_>) -> Option<Enrolled> {
        let mut first = None;
        for _ in 0..count {
            let Some(member) = state.roster.seats.quietest().copied() else { break };
            let silence = answer.response.time - member.last_contact;
            if !self.heartbeat_interval.is_positive() || silence <= self.heartbeat_interval * MISSED_HEARTBEATS {
                break;
            }
            state.roster.seats.take(Some(member.id), None);
            state.roster.miss(member.id, answer.response, Some(answer.rebalances.len()));
            self.holdings.remove(member.id);
            first = first.or(Some(member));
        }
        first
    }
}

/// Responses without an error.
impl Epochs {
    pub(super) fn success(&mut self, state: &mut State, answer: &mut Answer<'_, '_>) {
        if answer.request.key == Some(ApiKey::OFFSET_COMMIT) {
            return;
        }
        let Some(id) = answer.member_id() else { return };
        let mut sender = self.identify(id, state, answer);
        if answer.granted() > state.current {
            self.begin(state, answer, sender.is_new && sender.difference == Difference::Gain);
        }
        self.settle_join(state, answer, &mut sender);
        let has_advanced = self.give_epoch(state, answer, &mut sender);
        self.seat(state, sender.member);
        self.complete(state, answer, has_advanced || sender.difference != Difference::None);
    }

    /// Takes the sender of a request out of its seat, and gives it the partitions in the response.
    fn identify(&mut self, id: Symbol, state: &mut State, answer: &Answer<'_, '_>) -> Sender {
        let known = state.roster.take_seat(id, answer);
        let mut member = self.hear_from(id, known, answer);
        if is_static_restart(state, answer) {
            state.triggers.withdraw(answer.request.index);
            member.generation = known.map_or(state.current, |known| known.generation);
        }
        let is_new = answer.requested() == JOIN_EPOCH && member.generation == 0;
        if is_new {
            state.triggers.identify(answer.request.index, id);
            self.holdings.insert(id, Vec::new());
        }
        let was_waiting = is_new || state.triggers.has_join_of(id);
        Sender { member, is_new, was_waiting, difference: self.holdings.assign(id, answer) }
    }

    /// Finds out whether the join of the sender has taken effect in the epoch that it gets, or waits for a later one.
    fn settle_join(&mut self, state: &mut State, answer: &mut Answer<'_, '_>, sender: &mut Sender) {
        let Sender { member, is_new, was_waiting, difference } = sender;
        let gets_no_share = *is_new && answer.protocol == GroupProtocol::Share && *difference == Difference::None;
        if gets_no_share && self.holdings.has_partitions() && !state.triggers.has_join_of(member.id) {
            Self::put_off(state, answer, member.id);
        }
        if *difference == Difference::Gain {
            self.gain(state, answer, member);
        }
        if *was_waiting && !state.triggers.has_join_of(member.id) {
            member.entered.get_or_insert(answer.granted());
        }
    }

    /// Gives the sender the epoch in the response. Returns whether that is later than the one that it had.
    fn give_epoch(&mut self, state: &mut State, answer: &mut Answer<'_, '_>, sender: &mut Sender) -> bool {
        let Sender { member, is_new, difference, .. } = sender;
        let granted = answer.granted();
        let previous = if *is_new { granted - 1 } else { member.generation.max(answer.requested()) };
        // A member whose join was put off gets the epoch of the others, but has no part in it.
        let takes_part = granted > previous && !state.triggers.has_join_of(member.id);
        if takes_part {
            self.advance(answer, member, previous);
            member.is_revoking = false;
        }
        match (takes_part, *is_new) {
            (true, false) if granted == state.current => state.confirm(answer, state.last),
            (false, false) => self.stay(state, answer, member, *difference),
            _ => {}
        }
        member.generation = granted;
        granted > previous
    }

    /// Puts a member back among the others.
    fn seat(&mut self, state: &mut State, member: Enrolled) {
        let seats = &mut state.roster.seats;
        seats.insert(member);
        self.reach.has_several_members |= seats.len() > 1;
        self.knew_all_partitions = self.holdings.members() == seats.len();
        self.had_partitions |= self.holdings.has_partitions();
    }

    /// Updates what is known about the sender of a request.
    fn hear_from(&mut self, id: Symbol, known: Option<Enrolled>, answer: &Answer<'_, '_>) -> Enrolled {
        if let Some(predecessor) = known.filter(|known| known.id != id)
            && let Some(partitions) = self.holdings.remove(predecessor.id)
        {
            self.holdings.insert(id, partitions);
        }
        if let Some(milliseconds) = answer.response.top().int(Field::HeartbeatInterval) {
            self.heartbeat_interval = Duration::from_milliseconds(milliseconds);
        }
        let is_from_before = known.is_none() && answer.requested() > JOIN_EPOCH;
        if is_from_before && std::mem::take(&mut self.reach.has_all_triggers) {
            self.rounds.retain(|round| !matches!(round.guess, Guess::FirstJoin(_)));
        }
        let host = answer.request.client.ip();
        self.reach.has_several_hosts |= *self.reach.first_host.get_or_insert(host) != host;
        let is_sender =
            |other: Enrolled| other.id == id || (other.static_id.is_some() && other.static_id == answer.static_id());
        for round in &mut self.rounds {
            if matches!(round.guess, Guess::Timeout { silent, .. } if is_sender(silent)) {
                round.guess = Guess::None;
            }
        }

        let mut member = Enrolled { id, is_pending: false, ..known.unwrap_or(Enrolled::new(id, None)) };
        member.renew_session(answer);
        if let Some(hash) = subscription(answer.request) {
            let is_first_seen = member.subscription.replace(hash).is_none();
            self.current.may_hide_trigger |= is_first_seen && answer.requested() != JOIN_EPOCH;
            let is_new_to_group = self.last_subscription.replace(hash) != Some(hash);
            if is_new_to_group && (answer.protocol == GroupProtocol::Share || has_regex(answer.request)) {
                self.sequel_until = Some(answer.response.time + MAX_RESOLUTION + self.heartbeat_interval);
            }
            self.holdings.subscribed = subscribed_topics(answer.request).collect();
        }
        member
    }

    /// Moves on to the epoch in a response. `has_partitions` is set if a new member gets some with it.
    fn begin(&mut self, state: &mut State, answer: &mut Answer<'_, '_>, has_partitions: bool) {
        let (previous, epoch) = (state.current, answer.granted());
        state.enter(epoch, answer.response.time);
        if previous > 0 {
            return self.follow(state, answer, usize::try_from(epoch - previous).unwrap_or(usize::MAX));
        }

        self.lose_track();
        self.reach.has_all_triggers = epoch <= FIRST_EPOCH && answer.requested() == JOIN_EPOCH;
        if is_delayed(answer.response) {
            // The join stays a trigger, and begins the epoch that follows the delay.
            return;
        }
        let may_be_restart = answer.static_id().is_some() && has_partitions && epoch > FIRST_EPOCH;
        if may_be_restart {
            state.may_have_missed = true;
            return;
        }
        let position = state.add_rebalance(answer);
        // A consumer whose join is put off gets an empty assignment.
        let may_be_put_off = answer.protocol != GroupProtocol::Consumer || assigned_topics(answer.response).is_some();
        if answer.requested() == JOIN_EPOCH && may_be_put_off {
            state.doubt(answer);
        } else if answer.requested() == JOIN_EPOCH {
            let origin = Origin::unseen(Cause::Joined, Some(answer.request.sender()));
            if let Some(rebalance) = answer.rebalance(position) {
                rebalance.origin = Some(origin);
            }
        }
        // The first member of a consumer group gets partitions at once. The others have to set up their state first.
        let is_first_member =
            self.reach.has_all_triggers && answer.protocol != GroupProtocol::Consumer && !has_partitions;
        let join = if is_first_member { state.triggers.take(1).pop() } else { None };
        self.rounds.push(Round::new(epoch, position, Guess::FirstJoin(join)));
    }

    /// Adds the rebalance that has raised a known epoch by `steps`, and finds its origin.
    fn follow(&mut self, state: &mut State, answer: &mut Answer<'_, '_>, steps: usize) {
        if matches!(self.rounds.last(), Some(Round { guess: Guess::FirstJoin(None), .. })) {
            // It is unknown whether the members that have joined were put off, or began the previous epoch.
            let waiting = state.triggers.len();
            state.triggers.drop_answered();
            self.current.may_hide_trigger |= state.triggers.len() < waiting;
            self.rounds.clear();
        }
        let spent_triggers = std::mem::take(&mut self.spent_triggers);
        let expected = steps.saturating_sub(spent_triggers).max(1);
        let triggers = state.triggers.take(expected);
        let unexplained = expected - triggers.len();
        let silent = self.expire(state, unexplained, answer);
        let replaces_silent = silent.is_some() && state.roster.seats.is_empty() && answer.requested() == JOIN_EPOCH;
        // If the group has members outside the capture, its rebalance may have begun with an earlier trigger.
        let seemed_empty = replaces_silent || (spent_triggers > 0 && unexplained == 0);

        let before = std::mem::take(&mut self.current);
        self.current.may_hide_trigger = before.may_be_outdated && !triggers.is_empty();
        // With several steps, the revocation may have been for an epoch in between.
        let first_sign = match before.first_revocation {
            Some(revocation) if steps == 1 => revocation,
            _ => Heartbeat::of(answer),
        };
        // The coordinator notices a change of topics when it handles the next heartbeat of any member.
        let start = if before.last_quiet.is_some() { Start::At(first_sign.request) } else { Start::Unknown };
        let awaited_from = self.partitions_before_share_state(answer);
        let settled_partitions = before.settled_partitions.or(awaited_from);
        let first_join = triggers.iter().find(|trigger| trigger.cause() == Some(Cause::Joined));
        let follows_subscription = unexplained > 0 && self.sequel_until.take() >= Some(answer.request.time);
        let may_await_share_state = answer.protocol == GroupProtocol::Share && self.is_unexplained;
        let is_sequel = follows_subscription || awaited_from.is_some() || may_await_share_state;

        let guess = match (triggers.first(), silent, settled_partitions) {
            (Some(_), _, _) if seemed_empty => Guess::FirstJoin(first_join.copied()),
            (None, Some(silent), _) => {
                Guess::Timeout { silent, start: before.last_quiet.map_or(Start::Unknown, Start::NotBefore) }
            }
            (None, None, Some(_)) if is_sequel => Guess::Sequel,
            (None, None, Some(partitions)) if !before.may_hide_trigger => Guess::TopicChange { partitions, start },
            _ => Guess::None,
        };
        self.is_unexplained = unexplained > 0 && silent.is_none() && awaited_from.is_none();
        if self.is_unexplained {
            self.lose_track();
        }
        if !self.knew_all_partitions {
            // Nothing shows whether a member still waits for partitions of an earlier epoch.
            self.rounds.clear();
        }
        let position = state.add_rebalance(answer);
        if let Some(rebalance) = answer.rebalance(position) {
            rebalance.first_sign = first_sign.response;
            rebalance.rests_on =
                silent.map_or(rebalance.rests_on, |silent| silent.last_contact.min(rebalance.rests_on));
            if unexplained == 0
                && !before.may_be_outdated
                && let Some(first) = triggers.first()
            {
                first.add_to(rebalance);
                let without_start = first.origin.map(|origin| Origin { start: Start::Unknown, ..origin });
                rebalance.origin = if seemed_empty { without_start } else { first.origin };
            }
        }
        for trigger in &triggers {
            state.roster.seats.note_entry(trigger.member, state.current);
        }

        self.rounds.retain(|round| !round.is_complete);
        if self.rounds.len() >= MAX_OPEN_ROUNDS {
            self.rounds.remove(0);
        }
        self.rounds.push(Round::new(state.current, position, guess));
    }

    /// A share group only assigns new partitions in a further epoch, when it has set up their state. Returns the number of
    /// partitions so far, if that epoch may be the next one.
    fn partitions_before_share_state(&self, answer: &Answer<'_, '_>) -> Option<usize> {
        if answer.protocol != GroupProtocol::Share {
            return None;
        }
        if self.rounds.iter().any(|round| !round.is_complete && matches!(round.guess, Guess::Sequel)) {
            return None;
        }
        let mut changes = self.rounds.iter().filter_map(|round| match round.guess {
            Guess::TopicChange { partitions, .. } if !round.is_complete => Some(partitions),
            _ => None,
        });
        match (changes.next(), changes.next()) {
            (None, _) if self.reach.has_all_triggers && !self.had_partitions => Some(0),
            (Some(partitions @ 1..), None) => Some(partitions),
            _ => None,
        }
    }

    /// Takes back that a join has begun the current epoch. Each member of a share group gets partitions, so an assignment
    /// without any for the new member was made before its request was handled.
    fn put_off(state: &mut State, answer: &mut Answer<'_, '_>, member: Symbol) {
        let join = Trigger::by_request(Cause::Joined, Some(answer.request.sender()), None, answer.request);
        state.triggers.add(join);
        state.triggers.identify(answer.request.index, member);
        if let Some(rebalance) = answer.rebalance(state.last) {
            rebalance.origin = None;
        }
    }

    /// Notes that a member gets further partitions.
    fn gain(&mut self, state: &mut State, answer: &mut Answer<'_, '_>, member: &mut Enrolled) {
        let epoch = answer.granted();
        // The assignment of this epoch has the member, so its join waits for no other.
        let join = state.triggers.take_join_of(member.id);
        if join.is_some() {
            member.entered = Some(epoch);
        }
        for round in &mut self.rounds {
            if round.epoch == epoch {
                state.confirm(answer, round.position);
                answer.extend(round.position);
                if let (Guess::FirstJoin(None), Some(join)) = (round.guess, join) {
                    round.guess = Guess::FirstJoin(Some(join));
                }
            } else if member.entered == Some(round.epoch) && answer.protocol != GroupProtocol::Share {
                round.late_end = Some(answer.response.time);
            }
        }
    }

    /// Notes that a member gets a later epoch than `previous`. That also ends its part in the epochs that it skips.
    fn advance(&mut self, answer: &mut Answer<'_, '_>, member: &Enrolled, previous: i64) {
        let granted = answer.granted();
        for round in self.rounds.iter_mut().filter(|round| previous < round.epoch && round.epoch <= granted) {
            answer.extend(round.position);
            // Heartbeats that are under way together may be answered in any order.
            if let Guess::TopicChange { start: Start::At(start), .. } = &mut round.guess {
                *start = answer.request.time.min(*start);
            }
            let Some(rebalance) = answer.rebalance(round.position) else { continue };
            rebalance.joined += 1;
            // If a member from before the capture skips the epoch before a join, the rebalance was under way then.
            if matches!(round.guess, Guess::FirstJoin(_)) && member.entered.is_none() && previous + 1 < round.epoch {
                round.guess = Guess::FirstJoin(None);
                rebalance.origin = None;
            }
        }
    }

    /// Notes that a member keeps its epoch.
    fn stay(&mut self, state: &mut State, answer: &mut Answer<'_, '_>, member: &mut Enrolled, difference: Difference) {
        if answer.granted() < state.current {
            return;
        }
        // On a new connection or after an error, a member sends all its fields and gets its assignment again.
        let is_repeated = answer.requested() == JOIN_EPOCH || answer.request.has(Field::Subscribed);
        match difference {
            _ if answer.request.key == Some(ApiKey::SYNC_GROUP) => {
                answer.extend(self.rounds.last().and_then(|round| round.position));
            }
            Difference::Loss => {
                member.is_revoking = true;
                self.current.first_revocation.get_or_insert(Heartbeat::of(answer));
            }
            Difference::Unknown if !is_repeated => {
                // It may end this rebalance as well as begin the next.
                member.is_revoking = true;
                self.rounds.retain(|round| round.is_complete);
            }
            Difference::None if is_delayed(answer.response) => {}
            Difference::None if !member.is_revoking && is_heartbeat(answer.request.key) => {
                self.current.may_be_outdated = false;
                state.triggers.drop_requests_until(answer.request.time - MAX_DEFERRAL);
                if answer.request.time - state.since > ASSIGNMENT_INTERVAL {
                    self.current.last_quiet = Some(answer.request.time);
                }
                if self.rounds.iter().all(|round| round.is_complete) {
                    state.last_stable = answer.request.time - MAX_DEFERRAL;
                }
            }
            _ => {}
        }
    }

    /// Ends the open rebalances if all members have their assignments. `has_changed` is set if the sender's is new.
    fn complete(&mut self, state: &mut State, answer: &mut Answer<'_, '_>, has_changed: bool) {
        let is_open = self.rounds.last().is_some_and(|round| !round.is_complete);
        if !is_open || !state.roster.seats.have_reached(state.current) {
            return;
        }
        if has_changed || self.current.all_moved.is_none() {
            self.current.all_moved = Some(answer.response.time);
        }
        if !self.has_all_members(state, answer, has_changed) {
            return;
        }

        let partitions = self.holdings.partitions();
        let awaits_share_state = self.partitions_before_share_state(answer) == Some(partitions) && partitions > 0;
        // Without a trigger that explains it, a member outside the capture may have taken a whole topic.
        let has_lost_topic = self.rounds.iter().any(|round| {
            !round.is_complete
                && matches!(round.guess, Guess::TopicChange { partitions: before, .. } if partitions < before)
        });
        if awaits_share_state || has_lost_topic {
            return;
        }
        self.current.settled_partitions = self.knew_all_partitions.then_some(partitions);
        for round in self.rounds.iter_mut().filter(|round| !round.is_complete) {
            state.with_all_members += 1;
            state.confirm(answer, round.position);
            round.complete(answer, self.current.settled_partitions);
        }
    }

    /// Whether the captured members are all that the group has, and get no further partitions in this epoch.
    fn has_all_members(&self, state: &State, answer: &Answer<'_, '_>, has_changed: bool) -> bool {
        if self.knew_all_partitions && self.holdings.has_partitions() {
            // A share group's epoch for its state can't be told from the join of a member outside the capture.
            let is_first_consumer = self.reach.has_all_triggers && answer.protocol == GroupProtocol::Consumer;
            // Only a change can complete the partitions, and this looks at all topics.
            return has_changed
                && match self.holdings.share(answer.topic_sizes) {
                    Share::All => true,
                    Share::WithoutGaps => self.reach.has_several_members || is_first_consumer,
                    Share::Part => false,
                };
        }
        let Some(all_moved) = self.current.all_moved else { return false };
        let were_all_heard_after =
            |time: Time| state.roster.seats.quietest().is_some_and(|member| member.last_contact > time);
        // Members whose joins were put off have an epoch, but say nothing about those that took part in it.
        let last = state.last.and_then(|position| answer.rebalances.get(position));
        let has_participant = last.is_none_or(|rebalance| !rebalance.is_doubtful);
        // A capture with the members of several hosts was made at the coordinator.
        if self.reach.has_several_hosts && has_participant {
            return were_all_heard_after(all_moved);
        }
        // The first member that was captured may have been put off, and then gets the next epoch by this time.
        self.reach.has_all_triggers && were_all_heard_after(all_moved + MAX_DEFERRAL)
    }
}
