//! How each member id began and ended. A member gets another id when it is restarted or has been removed.

use kafkascope_base::bounded::Table;
use kafkascope_protocol::protocol::Side;
use kafkascope_traffic::stream::Mark;

use crate::model::connections::Connections;
use crate::model::coverage::Moment;
use crate::observation::{Instance, Observation, Reference, Symbol};

/// The time that a member spent in a group under one member id.
#[derive(Debug)]
pub struct Membership {
    pub group: Symbol,
    /// The member id.
    pub member: Symbol,
    pub instance: Instance,
    pub joined: Option<MemberJoin>,
    pub left: Option<MemberLeave>,
    /// The response that told the member that it had been removed.
    pub removed: Option<Reference>,
    /// The filter selects one of its requests or their responses.
    pub is_selected: bool,
    /// Number of commit requests that were accepted.
    pub commits: u64,
    /// The number of the message with its last assignment, if that names partitions which it has to itself.
    pub assigned: Option<u64>,
    /// Its last request that the coordinator has answered.
    pub(in crate::model) last_contact: Moment,
    /// The response to that request sent it to look for another coordinator.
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

impl Membership {
    /// The packet with which the client closed its last connection to the coordinator without leaving the group.
    pub fn abandoned(&self, connections: &Connections) -> Option<Mark> {
        if self.left.is_some() || self.removed.is_some() || self.is_redirected {
            return None;
        }
        let connection = connections.get(self.last_contact.connection)?;
        let (packet, closed_by) = connection.first_close()?;
        // The request to leave would be among its last bytes.
        let is_end_missed = connection.missed(Side::Request).any_since(packet.time);
        (closed_by == Side::Request && !is_end_missed).then_some(packet)
    }

    /// Starts the membership, or starts it over: in the protocols without JoinGroup, a member returns with the same id.
    pub(super) fn begin(&mut self, join: MemberJoin) {
        self.joined = Some(join);
        self.left = None;
        self.removed = None;
    }

    /// Notes where the member is, from a response that has no error or says that the coordinator has moved.
    pub(super) fn locate(&mut self, request: &Observation<'_>, response: &Observation<'_>) {
        self.is_selected |= request.is_match || response.is_match;
        self.instance = request.instance();
        self.last_contact = Moment::of(request);
        self.is_redirected = response.error().is_some();
    }
}

#[derive(Debug, Default)]
pub(super) struct Memberships {
    /// The key is a group and a member id.
    by_id: Table<(Symbol, Symbol), Option<Membership>>,
}

impl Memberships {
    pub(super) fn all(&self) -> impl Iterator<Item = &Membership> {
        self.by_id.rows().filter_map(|(_, membership)| membership.as_ref())
    }

    pub(super) fn get(&self, group: Symbol, id: Symbol) -> Option<&Membership> {
        self.by_id.get(&(group, id))?.as_ref()
    }

    pub(super) fn has_overflowed(&self) -> bool {
        self.by_id.has_overflowed()
    }

    /// Finds or adds a membership. `None` if there is no room.
    pub(super) fn entry(&mut self, group: Symbol, id: Symbol, request: &Observation<'_>) -> Option<&mut Membership> {
        let entry = self.by_id.entry((group, id))?;
        Some(entry.get_or_insert_with(|| Membership {
            group,
            member: id,
            instance: request.instance(),
            joined: None,
            left: None,
            removed: None,
            is_selected: false,
            commits: 0,
            assigned: None,
            last_contact: Moment::of(request),
            is_redirected: false,
        }))
    }
}
