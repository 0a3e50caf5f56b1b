//! The generations of one group, as its coordinator goes through them.
//!
//! A rebalance begins with a [`Trigger`], and ends when the last member has its assignment. A capture may lack either,
//! and any of the members, so each of these facts needs a proof. `classic` finds it in the leader's list of members, and
//! `epochs` in the numbers of epochs and in the partitions that members hold. Addresses prove little: a host can have
//! some of the members, or all.
//!
//! The states and rules are those of Kafka's `GroupMetadataManager`. "Generation" stands for epochs as well.

mod classic;
mod epochs;
mod holdings;
mod roster;
mod round;
mod seats;
mod triggers;

use kafkascope_base::duration::Duration;
use kafkascope_base::measured::Measured;
use kafkascope_base::time::Time;
use kafkascope_protocol::protocol::ApiKey;
use kafkascope_query::codes::{MEMBER_ID_REQUIRED, NOT_COORDINATOR};

use self::classic::Classic;
use self::epochs::Epochs;
pub(super) use self::holdings::TopicSizes;
pub(super) use self::roster::Roster;
use self::seats::Enrolled;
use self::triggers::{Trigger, Triggers};
use super::protocol::{GroupProtocol, JOIN_EPOCH, is_heartbeat};
use super::rebalance::{Cause, Rebalance};
use crate::model::Watched;
use crate::observation::{Field, Observation, Row, Symbol};

const MAX_REBALANCES: usize = 1 << 16;
/// Twice the longest default.
const MAX_HEARTBEAT_INTERVAL: Duration = Duration::from_seconds(10);

#[derive(Debug, Default)]
pub(super) struct Generations {
    /// The protocol of the last response without an error.
    protocol: GroupProtocol,
    state: State,
    classic: Classic,
    epochs: Epochs,
}

/// What the coordinator keeps in all protocols.
#[derive(Debug, Default)]
struct State {
    /// The generation, or the highest epoch that a member has. It is 0 until one is captured.
    current: i64,
    /// The time of the first response with the current generation.
    since: Time,
    /// The time of the first response without an error.
    first_heard: Option<Time>,
    /// Until then, no rebalance had begun after the last one, and the capture showed all that the next one starts from.
    last_stable: Time,
    /// That time when the group got the current generation.
    stable_before: Time,
    roster: Roster,
    triggers: Triggers,
    /// Number of rebalances that members were captured in.
    count: u64,
    /// How many of them were only captured in the response to a new member, which may have had no part in them.
    doubted: u64,
    /// How many of them are known to have had no other members.
    with_all_members: u64,
    /// The position of the last one in the list of all rebalances.
    last: Option<usize>,
    /// Members may have got a generation that `count` lacks.
    may_have_missed: bool,
    /// The current generation was only captured for static members, which may just have restarted.
    is_in_doubt: bool,
    /// The last response has sent a member to another coordinator.
    is_redirected: bool,
    /// How long the capture had run when it first heard of a generation from before it.
    unheard: Duration,
    /// The longest time between two requests of one member.
    longest_pause: Option<Duration>,
}

/// A request of a member and the coordinator's response, with what is known beyond their group.
pub(super) struct Answer<'a, 'p> {
    pub group: Symbol,
    pub protocol: GroupProtocol,
    pub request: &'a Observation<'p>,
    pub response: &'a Observation<'p>,
    pub rebalances: &'a mut Vec<Rebalance>,
    pub topic_sizes: &'a TopicSizes,
    pub capture_start: Time,
}

impl Answer<'_, '_> {
    /// The generation in the request. JoinGroup has none.
    fn requested(&self) -> i64 {
        self.request.top().int(Field::Generation).unwrap_or(JOIN_EPOCH)
    }

    fn granted(&self) -> i64 {
        self.response.top().int(Field::Generation).unwrap_or(self.requested())
    }

    fn member_id(&self) -> Option<Symbol> {
        self.response.top().name(Field::Member).or_else(|| self.request.top().name(Field::Member))
    }

    fn static_id(&self) -> Option<Symbol> {
        self.request.top().name(Field::Instance)
    }

    fn rebalance(&mut self, position: Option<usize>) -> Option<&mut Rebalance> {
        self.rebalances.get_mut(position?)
    }

    /// Makes a rebalance last at least until this response.
    fn extend(&mut self, position: Option<usize>) {
        let (time, is_match) = (self.response.time, self.request.is_match || self.response.is_match);
        if let Some(rebalance) = self.rebalance(position) {
            rebalance.end = rebalance.end.max(time);
            rebalance.is_selected |= is_match;
        }
    }
}

/// Queries.
impl Generations {
    pub(super) fn current(&self) -> i64 {
        self.state.current
    }

    /// The time of the first response with the current generation.
    pub(super) fn since(&self) -> Time {
        self.state.since
    }

    /// The number of rebalances that members were captured in.
    pub(super) fn captured(&self) -> u64 {
        self.state.count - self.state.doubted
    }

    pub(super) fn roster(&self) -> &Roster {
        &self.state.roster
    }

    pub(super) fn roster_mut(&mut self) -> &mut Roster {
        &mut self.state.roster
    }

    /// The periods in which a rebalance would leave no trace in the numbers of the generations: before the first one, and
    /// after the last one.
    pub(super) fn unnumbered_periods(&self) -> [(Time, Time); 2] {
        [(Time::MIN, self.state.first_heard.unwrap_or(Time::MAX)), (self.state.last_stable, Time::MAX)]
    }

    /// Whether a request to join finds an empty group of another protocol, which is deleted for it.
    pub(super) fn is_replaced_by(&self, protocol: GroupProtocol) -> bool {
        let is_empty = || self.state.roster.seats.by_silence().all(|member| member.is_pending);
        self.protocol != GroupProtocol::Unknown && self.protocol != protocol && is_empty()
    }

    /// The number of rebalances until a time. It is a lower bound unless the capture has `watched` the group, and would have
    /// shown each one.
    pub(super) fn rebalances(&self, end: Time, watched: Option<Watched>) -> Option<Measured<u64>> {
        let state = &self.state;
        let may_have_more = state.may_have_missed || state.is_in_doubt || state.is_redirected || state.has_come_late();
        let has_all = !may_have_more && state.with_all_members == state.count;
        let exact = if has_all { watched.map(|watched| watched.exact(state.count)) } else { None };
        if self.captured() > 0 {
            return exact.or(Some(Measured::at_least(self.captured())));
        }
        // Only a member that stays to the end shows that there was none.
        let last_heard = state.roster.seats.by_silence().next_back()?;
        let has_stayed = last_heard.generation > 0 && end - last_heard.last_contact <= MAX_HEARTBEAT_INTERVAL;
        if has_stayed { exact } else { None }
    }

    /// The number of rebalances, with those that are still in doubt.
    pub(super) fn begun(&self) -> u64 {
        self.state.count
    }

    pub(super) fn has_member(&self, id: Option<Symbol>) -> bool {
        self.state.roster.seats.get(id, None).is_some_and(|member| !member.is_pending)
    }

    pub(super) fn last_rebalance(&self) -> Option<usize> {
        self.state.last
    }

    /// The number of members, partitions and triggers that are kept.
    pub(super) fn size(&self) -> usize {
        self.state.roster.size() + self.state.triggers.len() + self.epochs.size()
    }
}

/// Updates.
impl Generations {
    /// Applies a request to join or to stay.
    pub(super) fn request(&mut self, protocol: GroupProtocol, request: &Observation<'_>) {
        let trigger = if is_heartbeat(request.key) {
            epochs::trigger(&self.state, request)
        } else if request.key == Some(ApiKey::JOIN_GROUP) {
            // In a consumer group, classic members only rejoin to fetch their assignment.
            let trigger = classic::trigger(&self.state, request);
            (protocol == GroupProtocol::Classic || trigger.cause() == Some(Cause::Joined)).then_some(trigger)
        } else {
            None
        };
        if let Some(trigger) = trigger {
            self.state.triggers.add(trigger);
        }
    }

    /// Removes the member that `row` names.
    pub(super) fn leave(
        &mut self,
        group: Symbol,
        protocol: GroupProtocol,
        request: &Observation<'_>,
        row: Row<'_, '_>,
    ) {
        let id = row.name(Field::Member);
        self.state.roster.leave(group, request, row);
        let known = self.state.roster.vacate(row);
        let client = match &known {
            Some(member) => member.client,
            // A tool that removes a static member names only its `group.instance.id`.
            None => id.map(|_| request.sender()),
        };
        self.state.triggers.add(Trigger::by_request(Cause::Left, client, row.name(Field::Reason), request));
        if protocol != GroupProtocol::Classic {
            self.epochs.remove(&mut self.state, known.map(|member| member.id));
        }
    }

    /// Notes that a static member leaves for a restart. Some clients name their `group.instance.id` only then and when
    /// they join.
    pub(super) fn pause(&mut self, group: Symbol, request: &Observation<'_>, row: Row<'_, '_>) {
        self.state.roster.leave(group, request, row);
        if let Some(member) = self.state.roster.seats.take(row.name(Field::Member), None) {
            self.state.roster.seats.insert(Enrolled { static_id: row.name(Field::Instance), ..member });
        }
    }

    /// Applies a response without an error. Returns whether its member has arrived with it.
    pub(super) fn success(&mut self, answer: &mut Answer<'_, '_>) -> bool {
        self.state.is_redirected = false;
        self.state.first_heard.get_or_insert(answer.response.time);
        self.protocol = answer.protocol;
        let requested = answer.requested();
        if let Some(member) = self.state.roster.seats.get(answer.member_id(), None) {
            let pause = answer.request.time - member.last_contact;
            self.state.longest_pause = self.state.longest_pause.max(Some(pause));
        }
        if requested > self.state.current {
            // The rebalance that led to this generation wasn't captured.
            self.state.may_have_missed |= self.state.current > 0;
            self.state.unheard = answer.request.time - answer.capture_start;
            self.state.triggers.drop_before(answer.request.index);
            self.state.enter(requested, answer.response.time);
            self.classic = Classic::default();
            self.epochs.inherit();
        }
        if answer.protocol == GroupProtocol::Classic {
            self.classic.success(&mut self.state, answer);
        } else {
            self.epochs.success(&mut self.state, answer);
        }
        // A static member that has left for a restart keeps its epoch, and so may still commit.
        answer.request.key != Some(ApiKey::OFFSET_COMMIT) && self.state.roster.accept(answer)
    }

    /// A request that is refused begins no rebalance.
    pub(super) fn refuse(&mut self, request: &Observation<'_>) {
        self.state.triggers.withdraw(request.index);
    }

    /// Applies a response with an error.
    pub(super) fn failure(&mut self, answer: &mut Answer<'_, '_>, error: i64) {
        self.refuse(answer.request);
        match error {
            NOT_COORDINATOR => self.state.is_redirected = true,
            MEMBER_ID_REQUIRED => self.state.roster.seats.expect(answer),
            _ if answer.protocol == GroupProtocol::Classic => self.classic.failure(&mut self.state, answer, error),
            _ => self.epochs.failure(&mut self.state, answer, error),
        }
    }

    /// Starts over, because the group was deleted and the request that this response answers has created it again.
    pub(super) fn restart(&mut self, response: &Observation<'_>) {
        let State { current, roster, triggers, .. } = &mut self.state;
        *current = 0;
        triggers.keep_joins();
        roster.seats = roster.seats.only_pending();
        roster.miss_unseated(response);
        self.classic = Classic::default();
        self.epochs = Epochs::default();
    }

    /// Goes on as if the capture began here.
    pub(super) fn forget_members(&mut self) {
        self.state.roster.forget();
        self.state.triggers = Triggers::default();
        self.classic = Classic::default();
        self.epochs = Epochs::default();
    }
}

impl State {
    fn enter(&mut self, generation: i64, time: Time) {
        self.current = generation;
        self.since = time;
        self.stable_before = self.last_stable;
    }

    /// Whether its members would have been heard earlier, so that they were with a coordinator outside the capture.
    fn has_come_late(&self) -> bool {
        self.unheard > self.longest_pause.map_or(MAX_HEARTBEAT_INTERVAL, |pause| MAX_HEARTBEAT_INTERVAL.min(pause * 2))
    }

    /// Hides the last rebalance until a member turns out to take part in it.
    fn doubt(&mut self, answer: &mut Answer<'_, '_>) {
        if let Some(rebalance) = answer.rebalance(self.last) {
            rebalance.is_doubtful = true;
            self.doubted += 1;
        }
    }

    fn confirm(&mut self, answer: &mut Answer<'_, '_>, position: Option<usize>) {
        if let Some(rebalance) = answer.rebalance(position)
            && std::mem::take(&mut rebalance.is_doubtful)
        {
            self.doubted -= 1;
        }
    }

    /// Counts the rebalance that has led to the current generation. Returns its position, if the list has room.
    fn add_rebalance(&mut self, answer: &mut Answer<'_, '_>) -> Option<usize> {
        self.count += 1;
        let position = answer.rebalances.len();
        if position >= MAX_REBALANCES {
            self.last = None;
            return None;
        }
        answer.rebalances.push(Rebalance {
            group: answer.group,
            protocol: answer.protocol,
            generation: self.current,
            origin: None,
            request: None,
            rests_on: self.stable_before,
            granted: answer.response.time,
            watched: None,
            first_sign: answer.response.time,
            end: answer.response.time,
            is_complete: false,
            is_doubtful: false,
            message: answer.response.index,
            joined: 0,
            size: None,
            is_selected: answer.response.is_match,
        });
        self.last = Some(position);
        self.last
    }
}
