//! Applies a message between a member and its coordinator to the state of the member and its group.
//!
//! In the classic protocol, a member gets a generation with JoinGroup and its partitions with SyncGroup, and leaves with
//! `LeaveGroup`. In the others (KIP-848), heartbeats do all of that: epoch 0 asks to join, and a negative epoch leaves.
//! "Generation" stands for generations and epochs alike.

use kafkascope_base::duration::Duration;
use kafkascope_base::time::Time;
use kafkascope_protocol::protocol::ApiKey;
use kafkascope_query::codes::FENCED_INSTANCE_ID;

use super::assignments::Handover;
use super::generations::{Answer, Generations, TopicSizes};
use super::group::{Caller, Group};
use super::history::{Change, History, Occasion};
use super::members::Member;
use super::membership::Departure;
use super::protocol::{GroupProtocol, JOIN_EPOCH, assigned_topics, is_heartbeat};
use super::rebalance::{Cause, Rebalance};
use crate::model::coverage::{Aspect, Coverage, Moment};
use crate::observation::{Fact, Field, Instance, Observation, Row, Symbol};

/// With this epoch, a static member leaves for a restart. It keeps its partitions while it is away.
const STATIC_LEAVE_EPOCH: i64 = -2;

/// Tells when a client last sent a Fetch request.
pub(super) type LastFetch<'c> = &'c dyn Fn(Instance) -> Option<Time>;

/// One message, with the member and the group that it changes.
pub(super) struct Step<'s, 'p> {
    pub group: &'s mut Group,
    pub member: &'s mut Member,
    pub request: &'s Observation<'p>,
    /// The request itself, or its response.
    pub message: &'s Observation<'p>,
    pub history: Option<&'s mut History>,
    pub rebalances: &'s mut Vec<Rebalance>,
    pub topic_sizes: &'s TopicSizes,
    pub capture_start: Time,
}

/// What a response has brought.
#[derive(Default)]
pub(super) struct Outcome {
    pub has_rebalance: bool,
    pub has_assignment: bool,
}

/// Requests.
impl<'p> Step<'_, 'p> {
    pub(super) fn apply_request(&mut self, coverage: &Coverage, last_fetch: LastFetch<'_>) {
        let fields = self.request.top();
        let generation = fields.int(Field::Generation);
        if self.is_heartbeat()
            && generation.is_some_and(i64::is_negative)
            && let Some(id) = fields.get(Field::Member)
        {
            return self.leave(fields, id, last_fetch);
        }
        self.group.generations.request(self.group.protocol, self.request);
        self.member.learn_timeouts(fields);

        let id = fields.name(Field::Member);
        let has_known_id = id.is_some() && id == self.member.id;
        let previous_contact = self.member.last_contact.replace(Moment::of(self.request));
        if has_known_id && let Some(contact) = previous_contact {
            self.end_silence(contact, coverage);
        }

        let has_joined_unseen = self.group.generations.roster_mut().request(self.member.group, self.request);
        if self.is_join_group() || (self.is_heartbeat() && generation == Some(JOIN_EPOCH)) {
            let was_member = has_known_id && self.is_present();
            self.member.is_joining = true;
            self.group.last_caller = Some(Caller { client: self.member.client, time: self.request.time, was_member });
        } else if has_joined_unseen || self.member.id.is_none() && generation > Some(JOIN_EPOCH) {
            self.member.id = id;
            self.member.entries = self.member.entries.max(1);
        }
    }

    /// `row` is the part of the request that names the member.
    pub(super) fn leave(&mut self, row: Row<'_, 'p>, id: &Fact<'p>, last_fetch: LastFetch<'_>) {
        self.group.last_caller = Some(Caller { client: self.member.client, time: self.request.time, was_member: true });
        if self.request.top().int(Field::Generation) == Some(STATIC_LEAVE_EPOCH) {
            self.group.generations.pause(self.member.group, self.request, row);
        } else {
            self.group.generations.leave(self.member.group, self.group.protocol, self.request, row);
        }
        self.member.id = self.member.id.or(id.name());
        self.member.last_contact = None;
        self.record(Change::Left {
            id,
            reason: row.get(Field::Reason),
            last_fetch: last_fetch(self.request.instance()),
        });
    }

    /// Measures the time since the member's previous contact, unless the capture has missed requests since then.
    fn end_silence(&mut self, previous_contact: Moment, coverage: &Coverage) {
        let Some(silence) = coverage.between(previous_contact, self.request, Aspect::Requests) else { return };
        if self.member.longest_silence.is_none_or(|longest| silence.duration() >= longest.duration()) {
            self.member.longest_silence = Some(silence);
        }
        self.record(Change::Heard { silence });
    }
}

/// Responses.
impl<'p> Step<'_, 'p> {
    pub(super) fn apply_response(&mut self) -> Outcome {
        let response = self.message;
        // JoinGroup requests have no generation.
        let requested = self.request.top().int(Field::Generation).unwrap_or(JOIN_EPOCH);
        self.group.is_selected |= response.is_match;
        if self.is_present() {
            self.member.last_contact = Some(Moment::of(response));
        }
        if let Some(error) = response.error() {
            self.apply_error(error);
        }
        if self.is_heartbeat() && requested < JOIN_EPOCH {
            self.settle_leave(self.request.top().name(Field::Member), response.error());
        }
        if response.error().is_none() && response.is_decoded && requested >= JOIN_EPOCH {
            return self.apply_success(requested);
        }
        Outcome::default()
    }

    /// Applies the response to the request of a member to leave. `error` is the one for that member.
    pub(super) fn settle_leave(&mut self, id: Option<Symbol>, error: Option<i64>) {
        let Some(id) = id else { return };
        if self.group.generations.roster_mut().settle_leave(id, self.request, self.message, error) {
            self.record(Change::Stayed);
        }
    }

    fn apply_error(&mut self, error: i64) {
        let (generations, mut answer) = self.answer();
        generations.failure(&mut answer, error);
        let is_removed = self.group.generations.roster_mut().refuse(self.request, self.message, error);
        // A static member that is fenced lives on in its successor.
        if is_removed && error != FENCED_INSTANCE_ID && self.request.top().name(Field::Member) == self.member.id {
            self.member.last_contact = None;
            self.record(Change::Removed);
        }
    }

    /// Applies a response without an error. `requested` is the generation in its request.
    fn apply_success(&mut self, requested: i64) -> Outcome {
        let response = self.message;
        let granted = response.top().int(Field::Generation).unwrap_or(requested.max(self.member.generation));
        let id = response.top().name(Field::Member).or_else(|| self.request.top().name(Field::Member));
        let is_joining = self.is_join_group() || (self.is_heartbeat() && requested == JOIN_EPOCH);

        let was_away =
            matches!(self.group.roster().departure(self.member.id), Some(Departure::Left(_) | Departure::Refused(_)));
        if is_joining && self.shows_recreated_group(granted, id) {
            self.group.recreate(response);
            self.member.generation = 0;
        }
        self.learn_settings();

        let rebalances_before = self.group.generations.begun();
        let (generations, mut answer) = self.answer();
        let has_arrived = generations.success(&mut answer);
        let has_rebalance = self.group.generations.begun() > rebalances_before;
        if has_rebalance {
            self.record(Change::RebalanceBegan);
        }

        let previous = std::mem::replace(&mut self.member.generation, granted);
        let has_advanced = granted != previous && granted > requested;
        let assigned_topics = assigned_topics(response);
        let has_news = self.is_join_group() || has_advanced || assigned_topics.is_some();
        if has_news && granted == self.group.generation() && self.group.generations.begun() > 0 {
            self.record(Change::RebalanceContinued);
        }
        if is_joining {
            self.join(id, has_arrived.then_some(Change::Entered { was_away }));
        }
        if let Some(topics) = assigned_topics {
            self.member.has_empty_assignment = topics <= 0;
            self.record(Change::Assigned { handover: self.handover() });
        }
        Outcome { has_rebalance, has_assignment: assigned_topics.is_some() }
    }

    /// Whether a granted join shows that the group was deleted and created again: the group was empty and had another protocol,
    /// or its generations start over.
    fn shows_recreated_group(&self, granted: i64, id: Option<Symbol>) -> bool {
        if self.group.generations.is_replaced_by(GroupProtocol::of(self.request.key)) {
            return true;
        }
        let is_used_generation = (1..=self.group.generation()).contains(&granted);
        // The response to such an early request may just have been overtaken by a later one.
        let predates_generation = self.request.time < self.group.generations.since();
        if !is_used_generation || predates_generation {
            return false;
        }
        let is_new_member = !self.is_present() || self.member.id != id;
        let is_static = self.request.top().name(Field::Instance).is_some();
        if granted == self.group.generation() {
            // Static members return to their generation, and the newer protocols may put off the next assignment.
            let was_only_fenced = self.group.generations.has_member(id);
            is_new_member && !is_static && !was_only_fenced && !self.group.roster().has_others(self.member.id)
        } else if self.is_heartbeat() {
            let resumes_own_epoch = is_static && granted == self.member.generation;
            !resumes_own_epoch
        } else {
            // Classic members of a consumer group get their own epoch, which may be lower than the group epoch.
            granted == 1 || (is_new_member && !self.has_other_non_classic_members())
        }
    }

    fn learn_settings(&mut self) {
        let response = self.message.top();
        self.group.coordinator = Some(self.message.broker);
        // A consumer group becomes a classic one when its last member of the new protocol is gone.
        if self.is_heartbeat() || (self.is_join_group() && !self.has_other_non_classic_members()) {
            self.group.confirm_protocol(GroupProtocol::of(self.request.key));
        }
        if self.is_join_group() {
            self.group.protocol_type = self.request.top().name(Field::ProtocolType);
            self.group.assignor = response.name(Field::ProtocolName).or(self.group.assignor);
        }
        if let Some(milliseconds) = response.int(Field::HeartbeatInterval) {
            self.member.heartbeat_interval = Some(Duration::from_milliseconds(milliseconds));
        }
    }

    /// How the last rebalance may have made a member wait for partitions that others had to give up.
    fn handover(&self) -> Handover {
        let generation = self.member.generation;
        match self.group.protocol {
            GroupProtocol::Share => Handover::Always,
            GroupProtocol::Classic => {
                let last = self.group.generations.last_rebalance().and_then(|position| self.rebalances.get(position));
                let is_rejoin = matches!(last.and_then(Rebalance::cause), None | Some(Cause::Rejoined));
                if is_rejoin { Handover::IfCooperative { since: generation - 1 } } else { Handover::Never }
            }
            // Its join may have been put off, so that it began to wait with an earlier epoch.
            _ if self.group.roster().entered(self.member.id) == Some(generation) => Handover::Always,
            _ => Handover::Since(generation),
        }
    }

    /// Applies a granted request to join, with the `arrival` of the member unless it was in the group.
    fn join(&mut self, id: Option<Symbol>, arrival: Option<Change<'_, 'p>>) {
        self.member.id = id;
        self.member.is_joining = false;
        self.member.joined = Some(self.message.time);
        self.member.last_contact = Some(Moment::of(self.message));
        self.member.longest_silence = None;
        if let Some(arrival) = arrival {
            self.member.entries += 1;
            self.record(arrival);
        }
        if self.is_join_group() {
            self.record(Change::JoinGroupGranted);
        }
    }
}

/// Steps that requests and responses share.
impl<'p> Step<'_, 'p> {
    fn is_join_group(&self) -> bool {
        self.request.key == Some(ApiKey::JOIN_GROUP)
    }

    /// Whether the request is a heartbeat of a protocol other than the classic one.
    fn is_heartbeat(&self) -> bool {
        is_heartbeat(self.request.key)
    }

    fn is_present(&self) -> bool {
        self.group.roster().is_present(self.member.id)
    }

    fn has_other_non_classic_members(&self) -> bool {
        self.group.roster().has_other_non_classic(self.member.id)
    }

    /// The generations of the group, and the exchange as they need it.
    fn answer(&mut self) -> (&mut Generations, Answer<'_, 'p>) {
        let answer = Answer {
            group: self.member.group,
            protocol: self.group.protocol,
            request: self.request,
            response: self.message,
            rebalances: self.rebalances,
            topic_sizes: self.topic_sizes,
            capture_start: self.capture_start,
        };
        (&mut self.group.generations, answer)
    }

    fn record(&mut self, change: Change<'_, 'p>) {
        if let Some(history) = &mut self.history {
            let occasion = Occasion { group: self.group, request: self.request, message: self.message };
            history.record(change, self.member, occasion);
        }
    }
}
