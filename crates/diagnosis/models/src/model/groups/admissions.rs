//! Which clients a coordinator has let into a group, and which it has only refused.

use kafkascope_base::bounded::Table;
use kafkascope_protocol::protocol::ApiKey;

use super::protocol::{is_about_membership, is_heartbeat};
use crate::observation::{Field, Instance, Observation, Symbol};

/// How far a client has got with a group. The best outcome counts.
#[derive(Debug, Clone, Copy, Default, PartialEq, Eq, PartialOrd, Ord)]
pub enum Admission {
    /// It may only keep its offsets there, or still be waiting to join.
    #[default]
    Unknown,
    /// It asked to join, and got an error that isn't a step of joining.
    Refused,
    /// It was a member at some time.
    Member,
}

#[derive(Debug, Default)]
pub(super) struct Admissions {
    by_client: Table<(Symbol, Instance), Admission>,
}

impl Admissions {
    pub(super) fn get(&self, group: Symbol, client: Instance) -> Admission {
        self.by_client.get(&(group, client)).copied().unwrap_or_default()
    }

    pub(super) fn has_overflowed(&self) -> bool {
        self.by_client.has_overflowed()
    }

    /// Only a member knows a generation or an epoch. A producer that commits in a transaction passes on its consumer's.
    pub(super) fn request(&mut self, group: Symbol, request: &Observation<'_>) {
        let is_own = is_about_membership(request.key) || request.key == Some(ApiKey::OFFSET_COMMIT);
        if is_own && request.top().int(Field::Generation) > Some(0) {
            self.raise(group, request.instance(), Admission::Member);
        }
    }

    pub(super) fn response(&mut self, group: Symbol, request: &Observation<'_>, response: &Observation<'_>) {
        let may_join = request.key == Some(ApiKey::JOIN_GROUP) || is_heartbeat(request.key);
        if !may_join || !response.is_decoded {
            return;
        }
        if response.has_failure() {
            self.raise(group, request.instance(), Admission::Refused);
        } else if response.error().is_none() {
            self.raise(group, request.instance(), Admission::Member);
        }
    }

    fn raise(&mut self, group: Symbol, client: Instance, admission: Admission) {
        if let Some(known) = self.by_client.entry((group, client)) {
            *known = admission.max(*known);
        }
    }
}
