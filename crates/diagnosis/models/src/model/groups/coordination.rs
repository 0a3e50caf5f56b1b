//! Applies a message between a member and its coordinator to the state of the member and its group.
//!
//! In the classic protocol, a member gets a generation with JoinGroup and its partitions with SyncGroup, and leaves with
//! `LeaveGroup`. In the others (KIP-848), heartbeats do all of that: epoch 0 asks to join, and a negative epoch leaves.
//! "Generation" stands for generations and epochs alike.

use kafkascope_base::duration::Duration;
use kafkascope_base::time::Time;
use kafkascope_protocol::protocol::ApiKey;
use kafkascope_query::codes::{FENCED_MEMBER_EPOCH, UNKNOWN_MEMBER_ID};

use super::generations::{Answer, Generations, TopicSizes};
use super::group::{Caller, Group};
use super::history::{Change, History, Occasion};
use super::members::{Member, Presence};
use super::protocol::{GroupProtocol, JOIN_EPOCH, assigned_topics, is_heartbeat};
use super::rebalance::Rebalance;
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

        if self.is_join_group() || (self.is_heartbeat() && generation == Some(JOIN_EPOCH)) {
            let was_member = has_known_id && self.member.is_present();
            self.member.is_joining = true;
            self.group.last_caller = Some(Caller { client: self.member.client, time: self.request.time, was_member });
        } else if self.member.presence == Presence::Unknown && generation.is_some_and(i64::is_positive) {
            // The member joined before the capture began.
            self.member.id = id;
            self.member.entries = 1;
            self.set_presence(Presence::Present);
        }
    }

    /// `row` is the part of the request that names the member.
    pub(super) fn leave(&mut self, row: Row<'_, 'p>, id: &Fact<'p>, last_fetch: LastFetch<'_>) {
        self.group.last_caller = Some(Caller { client: self.member.client, time: self.request.time, was_member: true });
        if self.request.top().int(Field::Generation) == Some(STATIC_LEAVE_EPOCH) {
            self.group.generations.pause(row);
        } else {
            self.group.generations.leave(self.group.protocol, self.request, row);
        }
        self.set_presence(Presence::Away);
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
impl Step<'_, '_> {
    pub(super) fn apply_response(&mut self) -> Outcome {
        let response = self.message;
        // JoinGroup requests have no generation.
        let requested = self.request.top().int(Field::Generation).unwrap_or(JOIN_EPOCH);
        self.group.is_selected |= response.is_match;
        if self.member.is_present() {
            self.member.last_contact = Some(Moment::of(response));
        }
        if let Some(error) = response.error() {
            let (generations, mut answer) = self.answer();
            generations.failure(&mut answer, error);
        }
        match response.error() {
            None if response.is_decoded && requested >= 0 => return self.apply_success(requested),
            // Several requests can fail because of the same removal. Only the first finds the member present.
            Some(UNKNOWN_MEMBER_ID | FENCED_MEMBER_EPOCH) if self.member.is_present() => {
                self.set_presence(Presence::Away);
                self.member.last_contact = None;
                self.record(Change::Removed);
            }
            _ => {}
        }
        Outcome::default()
    }

    /// Applies a response without an error. `requested` is the generation in its request.
    fn apply_success(&mut self, requested: i64) -> Outcome {
        let response = self.message;
        let granted = response.top().int(Field::Generation).unwrap_or(requested.max(self.member.generation));
        let id = response.top().name(Field::Member).or_else(|| self.request.top().name(Field::Member));
        let is_joining = self.is_join_group() || (self.is_heartbeat() && requested == JOIN_EPOCH);

        let is_recreated = is_joining && self.shows_recreated_group(granted, id);
        if is_recreated {
            self.group.recreate();
            self.member.generation = 0;
        }
        self.learn_settings();

        let rebalances_before = self.group.generations.begun();
        let (generations, mut answer) = self.answer();
        generations.success(&mut answer);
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
            self.join(id);
        }
        if let Some(topics) = assigned_topics {
            self.member.has_empty_assignment = topics <= 0;
            self.record(Change::Assigned);
        }
        Outcome { has_rebalance, has_assignment: assigned_topics.is_some() }
    }

    /// Whether the generation that a member gets for joining shows that the group was deleted and created again. That
    /// also happens when an empty group changes its protocol.
    fn shows_recreated_group(&self, granted: i64, id: Option<Symbol>) -> bool {
        let is_used_generation = (1..=self.group.generation()).contains(&granted);
        // The response to such an early request may just have been overtaken by a later one.
        let predates_generation = self.request.time < self.group.generations.since();
        if !is_used_generation || predates_generation {
            return false;
        }
        let is_new_member = !self.member.is_present() || self.member.id != id;
        let is_static = self.request.top().name(Field::Instance).is_some();
        if granted == self.group.generation() {
            // Static members return to their generation, and the newer protocols may put off the next assignment.
            let was_only_fenced = self.group.generations.has_member(id);
            is_new_member && !is_static && !was_only_fenced && self.other_members() == 0
        } else if self.is_heartbeat() {
            let resumes_own_epoch = is_static && granted == self.member.generation;
            !resumes_own_epoch
        } else {
            // Classic members of a consumer group get their own epoch, which may be lower than the group epoch.
            granted == 1 || (is_new_member && self.other_non_classic_members() == 0)
        }
    }

    fn learn_settings(&mut self) {
        let response = self.message.top();
        self.group.coordinator = Some(self.message.broker);
        // A consumer group becomes a classic one when its last member of the new protocol is gone.
        if self.is_heartbeat() || (self.is_join_group() && self.other_non_classic_members() == 0) {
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

    /// Applies a granted request to join.
    fn join(&mut self, id: Option<Symbol>) {
        // Classic members send JoinGroup in every rebalance, without having been away.
        let stays = self.is_join_group() && self.member.is_present() && self.member.id == id;
        self.member.id = id;
        self.member.is_joining = false;
        self.member.joined = Some(self.message.time);
        self.member.last_contact = Some(Moment::of(self.message));
        self.member.longest_silence = None;
        if !stays {
            let was_away = self.member.presence == Presence::Away;
            self.member.entries += 1;
            self.set_presence(Presence::Present);
            self.record(Change::Entered { was_away });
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

    fn other_members(&self) -> u64 {
        self.group.present - u64::from(self.member.is_present())
    }

    fn other_non_classic_members(&self) -> u64 {
        let is_counted = self.member.non_classic_in == Some(self.group.incarnation);
        self.group.present_non_classic - u64::from(is_counted)
    }

    /// Changes the presence of the member, and with it the counts of its group.
    fn set_presence(&mut self, presence: Presence) {
        let is_present = presence == Presence::Present;
        let is_non_classic = is_present && self.is_heartbeat();
        self.group.present = self.other_members() + u64::from(is_present);
        self.group.present_non_classic = self.other_non_classic_members() + u64::from(is_non_classic);
        self.member.presence = presence;
        self.member.non_classic_in = is_non_classic.then_some(self.group.incarnation);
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
