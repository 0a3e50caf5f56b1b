//! Conditions on the client's software and user, which only some messages of a connection contain.

use std::collections::BTreeMap;

use kafkascope_traffic::stream::ConnectionId;

use super::{ConditionSet, Conditions, Filter, Source};

/// Remembers which conditions hold for a connection. They apply to all messages after the one that meets them.
#[derive(Debug)]
pub struct ConnectionConditions {
    pub all: ConditionSet,
    met: BTreeMap<ConnectionId, ConditionSet>,
}

/// Maximum number of connections to remember.
const MAX_CONNECTIONS: usize = 1 << 16;

impl ConnectionConditions {
    pub fn new(filter: &Filter) -> Self {
        Self { all: filter.conditions_from(Source::Connection), met: BTreeMap::new() }
    }

    /// Adds the conditions that earlier messages of the connection have met to those of a message.
    pub fn apply(&mut self, connection: ConnectionId, conditions: &mut Conditions) {
        if self.all.is_empty() {
            return;
        }
        let before = self.met.get(&connection).copied().unwrap_or_default();
        let met = before.union(conditions.met.intersection(self.all));
        if met != before {
            self.met.insert(connection, met);
            if self.met.len() > MAX_CONNECTIONS {
                self.met.pop_first();
            }
        }
        *conditions = *conditions | Conditions { evaluated: self.all, met };
    }
}
