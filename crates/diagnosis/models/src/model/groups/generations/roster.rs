//! Who is in a group. Only this type decides that a member has arrived, has departed, or has got an assignment.
//!
//! It has a [`Membership`] for each member id whose own requests are captured, also after its departure. Its [`Seats`] are the
//! members that the coordinator counts in the current generation, among them those that only a leader's list shows.

use foldhash::HashSet;
use foldhash::fast::RandomState;
use indexmap::IndexMap;
use kafkascope_base::duration::Duration;
use kafkascope_protocol::protocol::ApiKey;
use kafkascope_query::codes::{
    COORDINATOR_NOT_AVAILABLE, FENCED_INSTANCE_ID, FENCED_MEMBER_EPOCH, NOT_COORDINATOR, REBALANCE_IN_PROGRESS,
    UNKNOWN_MEMBER_ID,
};

use super::Answer;
use super::seats::{Enrolled, Seats};
use crate::model::coverage::Moment;
use crate::model::groups::membership::{Assignment, Departure, MemberJoin, MemberLeave, Membership};
use crate::model::groups::protocol::{GroupProtocol, JOIN_EPOCH, assigned_topics, is_heartbeat};
use crate::observation::{Field, Instance, Observation, Row, Symbol};

/// At this number of member ids, a group forgets those that have departed.
const MAX_MEMBERSHIPS: usize = 1 << 16;
/// A membership takes about as much memory as this many seats or partitions.
const SIZE_OF_MEMBERSHIP: usize = 4;

#[derive(Debug, Default)]
pub(in crate::model::groups) struct Roster {
    pub(super) seats: Seats,
    /// By member id, in the order in which they appeared.
    memberships: IndexMap<Symbol, Membership, RandomState>,
    /// The ids without a departure, and those of them with a protocol other than the classic one.
    present: HashSet<Symbol>,
    present_non_classic: HashSet<Symbol>,
    /// The clients that have been members.
    clients: HashSet<Instance>,
    /// The seats of the members whose request to leave has no response yet.
    leaving: Seats,
    has_forgotten: bool,
}

/// Queries.
impl Roster {
    pub(in crate::model::groups) fn memberships(&self) -> impl Iterator<Item = &Membership> {
        self.memberships.values()
    }

    pub(in crate::model::groups) fn membership(&self, id: Symbol) -> Option<&Membership> {
        self.memberships.get(&id)
    }

    pub(in crate::model::groups) fn is_present(&self, id: Option<Symbol>) -> bool {
        id.is_some_and(|id| self.present.contains(&id))
    }

    pub(in crate::model::groups) fn departure(&self, id: Option<Symbol>) -> Option<Departure> {
        self.membership(id?)?.departure
    }

    /// The generation in which the join of a member has taken effect, if that was captured.
    pub(in crate::model::groups) fn entered(&self, id: Option<Symbol>) -> Option<i64> {
        self.seats.get(id, None)?.entered
    }

    /// Whether any member but this one is present.
    pub(in crate::model::groups) fn has_others(&self, id: Option<Symbol>) -> bool {
        self.present.len() > usize::from(self.is_present(id))
    }

    pub(in crate::model::groups) fn has_other_non_classic(&self, id: Option<Symbol>) -> bool {
        self.present_non_classic.len() > usize::from(id.is_some_and(|id| self.present_non_classic.contains(&id)))
    }

    pub(in crate::model::groups) fn has_had(&self, client: Instance) -> bool {
        self.clients.contains(&client)
    }

    pub(in crate::model::groups) fn has_forgotten(&self) -> bool {
        self.has_forgotten
    }

    pub(super) fn size(&self) -> usize {
        self.seats.len() + self.leaving.len() + self.clients.len() + SIZE_OF_MEMBERSHIP * self.memberships.len()
    }
}

/// Arrivals and assignments.
impl Roster {
    /// Applies a request to join or to stay. Only a member knows a generation, so such a request shows one whose join wasn't
    /// captured. Returns whether it is the first to do so.
    pub(in crate::model::groups) fn request(&mut self, group: Symbol, request: &Observation<'_>) -> bool {
        let has_generation = self.note_client(request);
        let Some(id) = request.top().name(Field::Member) else { return false };
        if let Some(membership) = self.memberships.get_mut(&id) {
            membership.is_waiting |= request.key == Some(ApiKey::JOIN_GROUP);
            return false;
        }
        if has_generation {
            self.entry(group, id, request);
        }
        has_generation
    }

    /// Counts the sender of a request among the clients that have been members if it has a generation. Returns whether it has.
    pub(in crate::model::groups) fn note_client(&mut self, request: &Observation<'_>) -> bool {
        let has_generation = request.top().int(Field::Generation) > Some(JOIN_EPOCH);
        if has_generation {
            self.clients.insert(request.instance());
        }
        has_generation
    }

    /// Applies a response without an error. Returns whether the member has arrived with it.
    pub(super) fn accept(&mut self, answer: &Answer<'_, '_>) -> bool {
        let Answer { group, request, response, .. } = *answer;
        let Some(id) = answer.member_id() else { return false };
        // Classic members send JoinGroup in every rebalance, without having been away.
        let has_arrived = match request.key {
            Some(ApiKey::JOIN_GROUP) => !self.present.contains(&id),
            key => is_heartbeat(key) && answer.requested() == JOIN_EPOCH,
        };
        self.clients.insert(request.instance());
        let membership = self.entry(group, id, request);
        membership.locate(request, response);
        membership.generation = answer.granted().max(membership.generation);
        if has_arrived {
            membership.generation = answer.granted();
            membership.joined = Some(MemberJoin { response: response.reference(), generation: answer.granted() });
        }
        if let Some(milliseconds @ 1..) = request.top().int(Field::SessionTimeout) {
            membership.session_timeout = Some(Duration::from_milliseconds(milliseconds));
        }
        if let Some(topics) = assigned_topics(response) {
            // Kafka Connect and streams groups assign tasks instead.
            let lists_partitions = response.has(Field::AssignedPartition) || topics <= 0;
            let is_exclusive = answer.protocol != GroupProtocol::Share;
            let generation = (response.key == Some(ApiKey::SYNC_GROUP)).then_some(answer.granted());
            let assignment = Assignment { response: response.reference(), generation };
            membership.assignment = (lists_partitions && is_exclusive).then_some(assignment);
        }
        // A request that was under way when the member departed says nothing about the time after that.
        let is_back = membership.departure.is_some_and(|departure| !departure.outlasts(request));
        if is_back || has_arrived {
            self.admit(id, request);
        }
        has_arrived
    }

    /// Notes where a member is, from any response of a coordinator to it.
    pub(in crate::model::groups) fn locate(
        &mut self,
        group: Symbol,
        request: &Observation<'_>,
        response: &Observation<'_>,
    ) {
        let Some(id) = request.top().name(Field::Member) else { return };
        let error = response.error();
        // Its commits, or messages whose end is cut off, may be all that is captured of a member.
        let is_cut = !request.is_decoded || !response.is_decoded;
        if error.is_none() && (is_cut || request.key == Some(ApiKey::OFFSET_COMMIT)) {
            self.entry(group, id, request);
        }
        let Some(membership) = self.memberships.get_mut(&id) else { return };
        membership.is_waiting &= request.key != Some(ApiKey::JOIN_GROUP);
        if matches!(error, None | Some(REBALANCE_IN_PROGRESS | NOT_COORDINATOR | COORDINATOR_NOT_AVAILABLE)) {
            membership.locate(request, response);
        }
    }

    /// Counts a commit that the coordinator has accepted. A producer that commits in a transaction names its consumer.
    pub(in crate::model::groups) fn count_commit(
        &mut self,
        group: Symbol,
        id: Symbol,
        request: &Observation<'_>,
    ) -> &Membership {
        let membership = self.entry(group, id, request);
        membership.commits += 1;
        membership.heard = membership.heard.max(request.time);
        membership.is_selected |= request.is_match;
        membership
    }

    /// Removes the seat of the sender of a request, to insert it again. A static member takes that of its predecessor.
    pub(super) fn take_seat(&mut self, id: Symbol, answer: &Answer<'_, '_>) -> Option<Enrolled> {
        let known = self.seats.take(Some(id), answer.static_id())?;
        if known.id != id {
            self.miss(known.id, answer.response, None);
        }
        Some(known)
    }

    fn entry(&mut self, group: Symbol, id: Symbol, request: &Observation<'_>) -> &mut Membership {
        if !self.memberships.contains_key(&id) {
            self.make_room();
            self.note_presence(id, request);
        }
        self.memberships
            .entry(id)
            .or_insert_with(|| Membership::new(group, id, request.instance(), Moment::of(request)))
    }

    fn make_room(&mut self) {
        let departed = self.memberships.len() - self.present.len();
        // Freeing only a few would make each further member take as long.
        if self.memberships.len() >= MAX_MEMBERSHIPS && departed >= self.present.len() {
            self.memberships.retain(|_, membership| membership.departure.is_none());
            self.has_forgotten = true;
        }
    }

    fn admit(&mut self, id: Symbol, request: &Observation<'_>) {
        let Some(membership) = self.memberships.get_mut(&id) else { return };
        membership.departure = None;
        self.note_presence(id, request);
    }

    fn note_presence(&mut self, id: Symbol, request: &Observation<'_>) {
        self.present.insert(id);
        if is_heartbeat(request.key) {
            self.present_non_classic.insert(id);
        }
    }
}

/// Departures.
impl Roster {
    /// Notes that the member that `row` names has left. That holds as soon as it says so, because it may not wait for the
    /// response.
    pub(super) fn leave(&mut self, group: Symbol, request: &Observation<'_>, row: Row<'_, '_>) {
        let Some(id) = row.name(Field::Member) else { return };
        let membership = self.entry(group, id, request);
        membership.is_selected |= request.is_match;
        if matches!(membership.departure, None | Some(Departure::Missed { rebalance: Some(_), .. })) {
            let leave = MemberLeave { request: request.reference(), reason: row.name(Field::Reason) };
            self.depart(id, Departure::Left(leave));
        }
    }

    /// Removes the seat of a member that leaves, and keeps it until the response.
    pub(super) fn vacate(&mut self, row: Row<'_, '_>) -> Option<Enrolled> {
        let seat = self.seats.take(row.name(Field::Member), row.name(Field::Instance))?;
        self.leaving.insert(seat);
        Some(seat)
    }

    /// Applies the response to a member's request to leave. Returns whether the member stays in the group.
    pub(in crate::model::groups) fn settle_leave(
        &mut self,
        id: Symbol,
        request: &Observation<'_>,
        response: &Observation<'_>,
        error: Option<i64>,
    ) -> bool {
        let seat = self.leaving.take(Some(id), None);
        let is_leaving =
            matches!(self.departure(Some(id)), Some(Departure::Left(leave)) if leave.request.message == request.index);
        let (Some(error), true) = (error, is_leaving) else { return false };
        if is_removal(error) {
            self.depart(id, Departure::Refused(response.reference()));
            return false;
        }
        self.admit(id, request);
        if let Some(seat) = seat {
            self.seats.insert(seat);
        }
        true
    }

    /// Applies a response with an error. Returns whether it is the first to tell its member that it was removed.
    pub(in crate::model::groups) fn refuse(
        &mut self,
        request: &Observation<'_>,
        response: &Observation<'_>,
        error: i64,
    ) -> bool {
        let Some(id) = request.top().name(Field::Member) else { return false };
        let Some(membership) = self.memberships.get_mut(&id) else { return false };
        // In the protocols without JoinGroup, a member returns with the same id.
        let has_returned = membership.joined.is_some_and(|join| join.response.message > request.index);
        let is_news = matches!(membership.departure, None | Some(Departure::Missed { .. }));
        if !is_removal(error) || has_returned || !is_news {
            return false;
        }
        membership.is_selected |= response.is_match;
        self.depart(id, Departure::Refused(response.reference()));
        true
    }

    /// Notes that the group has gone on without a member, as a response to another one shows. With a `rebalance`, that is a
    /// guess until the rebalance at this position is complete.
    pub(super) fn miss(&mut self, id: Symbol, response: &Observation<'_>, rebalance: Option<usize>) {
        if self.present.contains(&id) {
            self.depart(id, Departure::Missed { response: response.reference(), rebalance });
        }
    }

    /// Notes that the seats are all members that the group has, as this response shows.
    pub(super) fn miss_unseated(&mut self, response: &Observation<'_>) {
        let unseated: Vec<Symbol> =
            self.present.iter().copied().filter(|id| self.seats.get(Some(*id), None).is_none()).collect();
        for id in unseated {
            self.miss(id, response, None);
        }
    }

    /// Goes on as if the capture began here.
    pub(super) fn forget(&mut self) {
        *self = Self { has_forgotten: true, ..Self::default() };
    }

    fn depart(&mut self, id: Symbol, departure: Departure) {
        let Some(membership) = self.memberships.get_mut(&id) else { return };
        membership.departure = Some(departure);
        self.present.remove(&id);
        self.present_non_classic.remove(&id);
    }
}

/// Whether an error says that the coordinator doesn't have a member any more.
fn is_removal(error: i64) -> bool {
    matches!(error, UNKNOWN_MEMBER_ID | FENCED_MEMBER_EPOCH | FENCED_INSTANCE_ID)
}
