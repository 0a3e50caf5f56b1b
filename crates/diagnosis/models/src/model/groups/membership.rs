//! The time that a member spent in a group under one member id, and what holds of it when the capture ends.
//!
//! The [roster](super::generations) writes these records. Reports don't read its decisions directly, but through
//! [`Models::member_state`] and [`Models::assignment`], which ask the coverage whether a later one may be missing.

use kafkascope_base::duration::Duration;
use kafkascope_base::time::Time;
use kafkascope_protocol::protocol::Side;
use kafkascope_query::codes::{COORDINATOR_NOT_AVAILABLE, NOT_COORDINATOR};
use kafkascope_traffic::stream::Mark;

use super::protocol::shows_intent;
use crate::model::{Aspect, Concern, Connection, Models, Moment};
use crate::observation::{Instance, Observation, Place, Reference, Symbol};

/// The default of `session.timeout.ms`, and of its counterparts at the broker. Only JoinGroup has the real one.
const USUAL_SESSION_TIMEOUT: Duration = Duration::from_seconds(45);

/// A member gets another id when it is restarted or has been removed.
#[derive(Debug)]
pub struct Membership {
    pub group: Symbol,
    /// The member id.
    pub member: Symbol,
    pub instance: Instance,
    pub joined: Option<MemberJoin>,
    /// The filter selects one of its requests or their responses.
    pub is_selected: bool,
    /// Number of commit requests that were accepted.
    pub commits: u64,
    /// Its last request that the coordinator has answered.
    pub(in crate::model) last_contact: Moment,
    /// When it was last known to be a member.
    pub(super) heard: Time,
    /// The highest generation or epoch that the coordinator has accepted from it or given to it.
    pub(super) generation: i64,
    pub(super) departure: Option<Departure>,
    /// Its last assignment, if that names partitions which it has to itself.
    pub(super) assignment: Option<Assignment>,
    pub(super) session_timeout: Option<Duration>,
    /// It waits for a response to JoinGroup, and its session doesn't expire meanwhile.
    pub(super) is_waiting: bool,
    /// The last response sent it to look for another coordinator.
    is_redirected: bool,
}

#[derive(Debug, Clone, Copy)]
pub struct MemberJoin {
    pub response: Reference,
    pub generation: i64,
}

#[derive(Debug, Clone, Copy)]
pub struct MemberLeave {
    pub request: Reference,
    pub reason: Option<Symbol>,
}

#[derive(Debug, Clone, Copy)]
pub(super) struct Assignment {
    pub response: Reference,
    /// The generation in which it stays the same. With epochs, it can change at any heartbeat.
    pub generation: Option<i64>,
}

/// What shows that a member is no longer in its group.
#[derive(Debug, Clone, Copy)]
pub(super) enum Departure {
    Left(MemberLeave),
    /// This response told it that the coordinator doesn't have it.
    Refused(Reference),
    /// This response shows the group without it. With a `rebalance`, that is a guess until the one at this position is complete.
    Missed {
        response: Reference,
        rebalance: Option<usize>,
    },
}

/// Where a member stands when the capture ends.
#[derive(Debug, Clone, Copy)]
pub enum MemberState {
    Active,
    Left(MemberLeave),
    /// The coordinator has removed it, as this message shows. Without one, its session has expired.
    Removed(Option<Reference>),
    /// With this packet, it closed its last connection to the coordinator without leaving.
    Disconnected(Mark),
}

impl MemberState {
    pub fn name(self) -> &'static str {
        match self {
            Self::Active => "active",
            Self::Left(_) => "left",
            Self::Removed(_) => "removed",
            Self::Disconnected(_) => "disconnected",
        }
    }
}

impl Departure {
    fn message(self) -> Reference {
        match self {
            Self::Left(leave) => leave.request,
            Self::Refused(response) | Self::Missed { response, .. } => response,
        }
    }

    /// Whether it still holds although the coordinator has accepted a request, which was sent before it.
    pub(super) fn outlasts(self, request: &Observation<'_>) -> bool {
        let is_guess = matches!(self, Self::Missed { rebalance: Some(_), .. });
        !is_guess && self.message().message > request.index
    }
}

impl Membership {
    pub(super) fn new(group: Symbol, member: Symbol, instance: Instance, first_request: Moment) -> Self {
        Self {
            group,
            member,
            instance,
            joined: None,
            is_selected: false,
            commits: 0,
            last_contact: first_request,
            heard: first_request.time,
            generation: 0,
            departure: None,
            assignment: None,
            session_timeout: None,
            is_waiting: false,
            is_redirected: false,
        }
    }

    pub(in crate::model) fn has_left(&self) -> bool {
        matches!(self.departure, Some(Departure::Left(_)))
    }

    /// Notes where the member is, from a response that takes it for one or says that the coordinator has moved.
    pub(super) fn locate(&mut self, request: &Observation<'_>, response: &Observation<'_>) {
        self.is_selected |= request.is_match || response.is_match;
        self.instance = request.instance();
        self.last_contact = Moment::of(request);
        self.is_redirected = matches!(response.error(), Some(NOT_COORDINATOR | COORDINATOR_NOT_AVAILABLE));
        // The rest of a request may be a leave, and that of a response an error.
        let has_stayed = shows_intent(request) && response.is_decoded;
        if has_stayed && self.departure.is_none_or(|departure| !departure.outlasts(request)) {
            self.heard = response.time;
        }
    }

    fn concern(&self) -> Concern {
        Concern::Member(self.group, self.instance)
    }
}

impl Models {
    /// Where a member stands when the capture ends. `None` if the capture may have missed a change, or doesn't show it.
    pub fn member_state(&self, member: &Membership) -> Option<MemberState> {
        let (missed, rebalance) = match member.departure {
            Some(Departure::Left(leave)) => return Some(MemberState::Left(leave)),
            Some(Departure::Refused(response)) => {
                // A member that has left is refused too.
                self.watched(member.concern(), (member.heard, response.time))?;
                return Some(MemberState::Removed(Some(response)));
            }
            Some(Departure::Missed { response, rebalance }) => (Some(response), rebalance),
            None => (None, None),
        };
        self.watched_after(member.concern(), member.heard)?;
        let watched_until = |end| self.watched(Concern::Group(member.group), (member.heard, end));
        let connection = self.connections.get(member.last_contact.connection);
        // The states of TCP can be ahead of the messages, and so of a request to leave. `closed` is in order with them.
        if let Some(connection) = connection
            && connection.closed.is_some()
            && let Some((close, Side::Request)) = connection.first_close()
            && !member.is_redirected
            && missed.is_none_or(|response| close.time <= response.time)
        {
            return watched_until(close.time).map(|_| MemberState::Disconnected(close));
        }
        if let Some(response) = missed {
            watched_until(response.time)?;
            let is_proven = |position| self.groups.rebalance(position).is_some_and(|proof| proof.is_complete);
            return rebalance.is_none_or(is_proven).then_some(MemberState::Removed(Some(response)));
        }
        watched_until(Time::MAX)?;
        self.state_by_silence(member, connection?)
    }

    /// The state of a member of which no message says that it is gone.
    fn state_by_silence(&self, member: &Membership, connection: &Connection) -> Option<MemberState> {
        if connection.may_lack_close_of_client() {
            return None;
        }
        let silence = self.coverage.messages(connection).end() - member.heard;
        if member.is_waiting || silence <= member.session_timeout.unwrap_or(USUAL_SESSION_TIMEOUT) {
            return Some(MemberState::Active);
        }
        // It may have found a coordinator outside of the capture.
        let has_stayed = !member.is_redirected && connection.closed.is_none();
        let watched = self.coverage.since(member.last_contact, &self.connections, Aspect::Messages)?;
        (has_stayed && watched.end() - member.heard > member.session_timeout?).then_some(MemberState::Removed(None))
    }

    /// The response with the last assignment of a member, unless the capture may have lost a later one.
    pub fn assignment(&self, member: &Membership) -> Option<Reference> {
        let Assignment { response, generation } = member.assignment?;
        let shown = if generation == Some(member.generation) { member.heard } else { response.time };
        let until = member.departure.map_or(Time::MAX, |departure| departure.message().time);
        self.watched(member.concern(), (shown.max(response.time), until)).map(|_| response)
    }

    /// Each partition with the member id that had it last in a group, unless a later assignment took it away, or may have.
    ///
    /// The partitions of members that got them before the capture are only known with
    /// [`Needs::details`](crate::observation::Needs::details).
    pub fn last_owners(&self) -> impl Iterator<Item = (&Membership, Place)> {
        self.groups.owners().latest(&self.names).filter_map(|(place, tenure)| {
            let member = self.groups.membership(tenure.group, tenure.member?)?;
            let is_current = member.assignment.is_none() || self.assignment(member)?.message == tenure.confirmed;
            is_current.then_some((member, place))
        })
    }
}
