//! Which clients a coordinator has only refused.

use kafkascope_base::bounded::Table;
use kafkascope_protocol::protocol::ApiKey;

use super::protocol::is_heartbeat;
use crate::observation::{Instance, Observation, Symbol};

/// How far a client has got with a group. The best outcome counts.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum Admission {
    /// It may only keep its offsets there, or still be waiting to join.
    Unknown,
    /// It asked to join, and got an error that isn't a step of joining.
    Refused,
    /// It was a member at some time.
    Member,
}

#[derive(Debug, Default)]
pub(super) struct RefusedJoins {
    clients: Table<(Symbol, Instance), ()>,
}

impl RefusedJoins {
    pub(super) fn contains(&self, group: Symbol, client: Instance) -> bool {
        self.clients.get(&(group, client)).is_some()
    }

    pub(super) fn has_overflowed(&self) -> bool {
        self.clients.has_overflowed()
    }

    pub(super) fn response(&mut self, group: Symbol, request: &Observation<'_>, response: &Observation<'_>) {
        let may_join = request.key == Some(ApiKey::JOIN_GROUP) || is_heartbeat(request.key);
        if may_join && response.is_decoded && response.has_failure() {
            self.clients.row((group, request.instance()));
        }
    }
}
