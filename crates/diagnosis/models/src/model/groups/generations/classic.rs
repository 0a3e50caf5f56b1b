//! Rebalances of the classic protocol.
//!
//! The first trigger takes a stable group to `PreparingRebalance`. Members learn of that from their next heartbeat, and
//! send JoinGroup. When all have, they get the next generation (`CompletingRebalance`), and the leader gets a list of
//! them. The rebalance ends when each has fetched its assignment with SyncGroup.
//!
//! A session that expires sends no message, and the triggers of members outside the capture are missing. Both show in
//! the difference between two lists of members.

use kafkascope_base::duration::Duration;
use kafkascope_base::time::Time;
use kafkascope_protocol::protocol::ApiKey;
use kafkascope_query::codes::REBALANCE_IN_PROGRESS;

use super::seats::{Enrolled, Seats};
use super::triggers::Trigger;
use super::{Answer, State};
use crate::model::groups::rebalance::{Cause, Origin, Rebalance, Start};
use crate::observation::{Client, Field, Observation};

/// A heartbeat can overtake a request on another connection. This is a margin over the time that those wait in a broker.
const MAX_OVERTAKING: Duration = Duration::SECOND;

#[derive(Debug, Default)]
pub(super) struct Classic {
    /// The coordinator was captured accepting the current generation, so the next rebalance begins within the capture.
    was_stable: bool,
    /// The last session timeout that any member has named.
    session_timeout: Option<Duration>,
    round: Option<Round>,
}

/// What the capture shows of the rebalance that has led to the current generation.
#[derive(Debug)]
struct Round {
    /// It is certain that there was a rebalance. Some requests to join get the generation without one.
    is_counted: bool,
    position: Option<usize>,
    /// The generation before, if it was captured.
    previous: Option<i64>,
    was_stable: bool,
    first: Option<Trigger>,
    first_join: Option<Trigger>,
    /// Numbers of captured members: all that have joined, the new ones among them, and those with their assignments.
    joined: u64,
    newcomers: u64,
    synced: u64,
    /// Number of members whose SyncGroup came too late, because the next rebalance had begun.
    overtaken: u64,
    change: Option<Change>,
}

/// How the leader's list differs from the members before.
#[derive(Debug, Default)]
struct Change {
    size: u64,
    /// The number of new members, if all earlier ones are known.
    arrivals: Option<u64>,
    /// A captured member that the list lacks although it hasn't left. If there are several, it fell silent first.
    missing: Option<Missing>,
    lacks_uncaptured_member: bool,
}

#[derive(Debug, Clone, Copy)]
struct Missing {
    client: Client,
    last_contact: Time,
    /// When its session could expire.
    expiry: Option<Time>,
    /// When its session could expire, assuming another member's session timeout if its own wasn't captured.
    likely_expiry: Option<Time>,
}

/// The trigger in a JoinGroup request. If that only gets the member its id, the response withdraws it.
pub(super) fn trigger(state: &State, request: &Observation<'_>) -> Trigger {
    let fields = request.top();
    let id = fields.name(Field::Member);
    let cause = match state.roster.seats.get(id, None) {
        Some(member) if member.is_pending || member.generation == 0 => Cause::Joined,
        Some(_) => Cause::Rejoined,
        None if id.is_none() || state.roster.seats.listed_in == Some(state.current) => Cause::Joined,
        // The member may be from before the capture.
        None => return Trigger::sign(request),
    };
    Trigger::by_request(cause, Some(request.sender()), fields.name(Field::Reason), request)
}

/// Renews the session of the sender of a request that has a generation. Returns whether this is the SyncGroup that
/// follows its JoinGroup.
fn hear_from(state: &mut State, answer: &Answer<'_, '_>) -> bool {
    let Some(id) = answer.member_id() else { return false };
    let known = state.roster.take_seat(id, answer);
    let mut member = Enrolled { id, ..known.unwrap_or(Enrolled::new(id, None)) };
    member.renew_session(answer);
    member.generation = member.generation.max(answer.requested());
    let is_awaited = member.awaits_sync && answer.request.key == Some(ApiKey::SYNC_GROUP);
    member.awaits_sync &= !is_awaited;
    state.roster.seats.insert(member);
    is_awaited
}

impl Classic {
    pub(super) fn success(&mut self, state: &mut State, answer: &mut Answer<'_, '_>) {
        match answer.request.key {
            Some(ApiKey::JOIN_GROUP) => self.join(state, answer),
            _ if answer.requested() < state.current => {}
            // Commits are accepted while a rebalance is prepared.
            Some(ApiKey::OFFSET_COMMIT) => {
                hear_from(state, answer);
            }
            _ => self.confirm(state, answer),
        }
    }

    pub(super) fn failure(&mut self, state: &mut State, answer: &mut Answer<'_, '_>, error: i64) {
        if error != REBALANCE_IN_PROGRESS || answer.requested() < state.current {
            return;
        }
        state.triggers.add(Trigger::sign(answer.response));
        let is_sync = hear_from(state, answer);
        if is_sync && let Some(round) = &mut self.round {
            round.overtaken += 1;
            round.conclude(answer);
        }
    }

    /// Applies a Heartbeat or SyncGroup, which the coordinator only accepts while it prepares no rebalance.
    fn confirm(&mut self, state: &mut State, answer: &mut Answer<'_, '_>) {
        self.was_stable = true;
        state.last_stable = answer.request.time - MAX_OVERTAKING;
        state.triggers.drop_signs_before(answer.request.index);
        state.triggers.drop_requests_until(answer.request.time - MAX_OVERTAKING);

        let is_sync = hear_from(state, answer);
        if is_sync && let Some(round) = &mut self.round {
            round.synced += 1;
            answer.extend(round.position);
            round.conclude(answer);
        }
    }

    fn join(&mut self, state: &mut State, answer: &mut Answer<'_, '_>) {
        let granted = answer.granted();
        let trigger = trigger(state, answer.request);
        if granted > state.current {
            self.begin(state, answer);
        }
        state.triggers.withdraw(answer.request.index);
        if granted < state.current {
            return;
        }
        self.was_stable = true;

        let Some(id) = answer.member_id() else { return };
        let known = state.roster.take_seat(id, answer);
        let mut member = Enrolled { id, ..known.unwrap_or(Enrolled::new(id, None)) };
        let is_static_restart = answer.static_id().is_some() && answer.request.time > state.since;
        let takes_part = member.generation != granted && !is_static_restart;
        let asks_for_id = answer.request.top().name(Field::Member).is_none();
        if takes_part && (member.is_pending || (known.is_none() && asks_for_id)) {
            member.entered = Some(granted);
        }
        member.renew_session(answer);
        member.last_contact = member.last_contact.max(state.since);
        member.generation = granted;
        member.is_pending = false;
        member.awaits_sync = takes_part || (member.awaits_sync && !is_static_restart);
        self.session_timeout = member.session_timeout.or(self.session_timeout);
        state.roster.seats.insert(member);

        if !takes_part {
            return;
        }
        let Some(round) = &mut self.round else { return };
        round.add_member(&member, trigger);
        if !round.is_counted && (round.previous.is_some() || round.is_shown_by(&member, answer)) {
            round.is_counted = true;
            round.position = state.add_rebalance(answer);
        }
        state.is_in_doubt = !round.is_counted;
        if answer.response.has(Field::Peer) && round.change.is_none() {
            round.change = Some(read_list(state, answer.response, round.previous, self.session_timeout));
        }
        if round.is_counted && round.has_all_members() {
            state.with_all_members += 1;
            state.may_have_missed |= round.skips_generations(granted);
        }
        answer.extend(round.position);
        round.conclude(answer);
    }

    /// Moves on to the generation in a JoinGroup response.
    fn begin(&mut self, state: &mut State, answer: &Answer<'_, '_>) {
        state.may_have_missed |= std::mem::take(&mut state.is_in_doubt);
        let previous = (state.current > 0).then_some(state.current);
        let triggers = state.triggers.take(usize::MAX);
        state.enter(answer.granted(), answer.response.time);
        self.round = Some(Round {
            is_counted: false,
            position: None,
            previous,
            was_stable: self.was_stable,
            first: triggers.first().copied(),
            first_join: triggers.iter().find(|trigger| trigger.cause() == Some(Cause::Joined)).copied(),
            joined: 0,
            newcomers: 0,
            synced: 0,
            overtaken: 0,
            change: None,
        });
    }
}

/// Replaces the roster by the list that the leader gets, and returns the difference.
fn read_list(
    state: &mut State,
    response: &Observation<'_>,
    previous: Option<i64>,
    usual_timeout: Option<Duration>,
) -> Change {
    let mut before = std::mem::take(&mut state.roster.seats);
    let was_listed = previous.is_some() && before.listed_in == previous;
    let mut change = Change::default();
    let mut arrivals = 0;
    for (row, id) in response.rows_with(Field::Peer) {
        let Some(id) = id.name() else { continue };
        let static_id = row.name(Field::PeerInstance);
        let mut member = match before.take(Some(id), static_id) {
            Some(known) => Enrolled { id, ..known },
            None => Enrolled { entered: Some(state.current), ..Enrolled::new(id, static_id) },
        };
        if member.is_pending {
            member.entered = Some(state.current);
        }
        // The sessions of all members begin anew when they get the generation.
        member.last_contact = member.last_contact.max(state.since);
        arrivals += u64::from(member.entered == Some(state.current));
        change.size += 1;
        state.roster.seats.insert(member);
    }
    state.roster.seats.listed_in = Some(state.current);
    state.roster.miss_unseated(response);
    change.arrivals = was_listed.then_some(arrivals);
    change.note_missing(&before, previous, usual_timeout);
    change
}

impl Change {
    /// `rest` has the members that the list lacks.
    fn note_missing(&mut self, rest: &Seats, previous: Option<i64>, usual_timeout: Option<Duration>) {
        for member in rest.by_silence().filter(|member| !member.is_pending) {
            let Some(client) = member.client else {
                self.lacks_uncaptured_member |= self.arrivals.is_some();
                continue;
            };
            // Without the list of the previous generation, a member that wasn't captured in it may be long gone.
            let was_member = self.arrivals.is_some() || Some(member.generation) == previous;
            if was_member && self.missing.is_none() {
                let expiry = |timeout: Option<Duration>| Some(member.last_contact + timeout?);
                let likely_expiry = expiry(member.session_timeout.or(usual_timeout));
                self.missing = Some(Missing {
                    client,
                    last_contact: member.last_contact,
                    expiry: expiry(member.session_timeout),
                    likely_expiry,
                });
            }
        }
    }
}

impl Round {
    fn add_member(&mut self, member: &Enrolled, request: Trigger) {
        self.joined += 1;
        self.newcomers += u64::from(member.entered == Some(member.generation));
        // A request that came while the previous generation was handed out was taken for a part of that one.
        if self.first.is_none_or(|first| request.message < first.message) {
            self.first = Some(request);
        }
        if self.first_join.is_none() && request.cause() == Some(Cause::Joined) {
            self.first_join = Some(request);
        }
    }

    /// Whether a JoinGroup response can't be one that a stable group gives: to a static member that takes the place of
    /// its predecessor, or to a follower that rejoins with the same subscription.
    fn is_shown_by(&self, member: &Enrolled, answer: &Answer<'_, '_>) -> bool {
        let asks_for_id = answer.request.top().name(Field::Member).is_none();
        if asks_for_id && answer.static_id().is_some() {
            // Since KIP-814, a leader that restarts gets the list of members too, and is told to skip the assignment.
            let keeps_assignment = answer.response.top().int(Field::SkipAssignment).is_some_and(|skips| skips != 0);
            return answer.response.has(Field::Peer) && !keeps_assignment;
        }
        let leads =
            answer.response.has(Field::Peer) || answer.response.top().name(Field::GroupLeader) == Some(member.id);
        let is_new = member.entered == Some(member.generation);
        let has_other_sign = self.joined > 1 || self.first.is_some_and(|first| first.message < answer.request.index);
        let has_waited = answer.response.time - answer.request.time > MAX_OVERTAKING;
        leads || is_new || has_other_sign || has_waited
    }

    fn has_all_members(&self) -> bool {
        self.change.as_ref().is_some_and(|change| change.size == self.joined)
    }

    fn has_only_newcomers(&self) -> bool {
        self.has_all_members() && self.newcomers == self.joined
    }

    /// Whether members had a generation between the previous one and this. A group gets one, too, when it becomes empty.
    fn skips_generations(&self, generation: i64) -> bool {
        let step = if self.has_only_newcomers() { 2 } else { 1 };
        self.previous.is_some_and(|previous| generation - previous > step)
    }

    /// Writes what is known so far into the rebalance.
    fn conclude(&self, answer: &mut Answer<'_, '_>) {
        let Some(rebalance) = answer.rebalance(self.position) else { return };
        rebalance.joined = self.joined;
        rebalance.size = self.change.as_ref().map(|change| change.size);
        rebalance.is_complete = rebalance.size == Some(self.synced + self.overtaken);
        if let Some(missing) = self.change.as_ref().and_then(|change| change.missing) {
            rebalance.rests_on = rebalance.rests_on.min(missing.last_contact);
        }
        if self.follows_previous(rebalance) {
            if let Some(first) = &self.first {
                first.add_to(rebalance);
            }
            rebalance.origin = self.origin();
            return;
        }
        // The other triggers may belong to a generation in between.
        if let Some(join) = &self.first_join {
            join.add_to(rebalance);
        }
        let has_filled_empty_group = self.has_only_newcomers();
        rebalance.origin = if has_filled_empty_group { self.first_join.and_then(|join| join.origin) } else { None };
    }

    fn follows_previous(&self, rebalance: &Rebalance) -> bool {
        self.previous == Some(rebalance.generation - 1)
    }

    /// The event that came first, unless the capture leaves several possibilities.
    fn origin(&self) -> Option<Origin> {
        let first = self.first?;
        let change = self.change.as_ref()?;
        if !self.has_all_members() && change.arrivals.is_none() {
            return None;
        }

        let timeout = change.missing.and_then(|missing| missing.as_origin(&first));
        let has_expired_before = change.missing.is_some_and(|missing| missing.has_expired(first.time) == Some(true));
        let has_unseen_arrival = change.arrivals.is_some_and(|arrivals| arrivals > self.newcomers);
        let candidates = [
            timeout,
            change.lacks_uncaptured_member.then_some(Origin::unseen(Cause::Gone, None)),
            has_unseen_arrival.then_some(Origin::unseen(Cause::Joined, None)),
            if has_expired_before { None } else { first.origin },
        ];
        let mut candidates = candidates.into_iter().flatten();
        let (Some(origin), None) = (candidates.next(), candidates.next()) else { return None };
        self.as_far_as_proven(origin)
    }

    /// Takes back what an event before the capture, or the request of a member outside it, could make untrue.
    fn as_far_as_proven(&self, origin: Origin) -> Option<Origin> {
        let is_request = matches!(origin.start, Start::At(_));
        if is_request && !self.was_stable {
            return None;
        }
        if self.has_all_members() {
            return Some(origin);
        }
        if origin.cause == Cause::Rejoined {
            return Some(Origin::unseen(Cause::Rejoined, None));
        }
        Some(Origin { start: Start::Unknown, ..origin })
    }
}

impl Missing {
    fn has_expired(self, time: Time) -> Option<bool> {
        Some(self.likely_expiry? <= time)
    }

    /// Its disappearance, unless that came after the first trigger.
    fn as_origin(self, first: &Trigger) -> Option<Origin> {
        if self.has_expired(first.time) != Some(false) {
            let start = self.expiry.map_or(Start::Unknown, Start::NotBefore);
            return Some(Origin { start, ..Origin::unseen(Cause::TimedOut, Some(self.client)) });
        }
        // A tool may have removed it, or the capture has missed its request to leave.
        first.origin.is_none().then_some(Origin::unseen(Cause::Gone, Some(self.client)))
    }
}
