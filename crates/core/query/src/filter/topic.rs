//! Conditions on topics, which filters and messages can each identify by name or by id.
//!
//! If a topic was deleted and created again, its name selects both topics. Like `partition`, `topic` also matches in
//! subscriptions, assignments and forwarded requests.

use std::net::SocketAddr;

use kafkascope_base::time::Time;
use kafkascope_protocol::dissect::{TopicId, TopicNames, uuid_of, uuid_text};
use kafkascope_traffic::conversation::Message;

use super::elements::TopicKey;
use super::role::Topic;
use super::{Condition, Operator, Pattern, Value};

/// What is known about topics at the time of a message.
#[derive(Debug, Clone, Copy)]
pub(super) struct Topics<'m> {
    pub(super) names: &'m TopicNames,
    pub(super) time: Time,
    broker: SocketAddr,
    connection: u64,
}

impl<'m> Topics<'m> {
    pub(super) fn of(message: &Message<'m, '_>) -> Self {
        Self { names: message.topics, time: message.time, broker: message.broker, connection: message.connection.0 }
    }

    pub(super) fn accepts(self, condition: &Condition, topic: Topic<'_>) -> bool {
        let mut ids = condition.values.iter().filter_map(|value| match value {
            Value::TopicId(id) => Some(*id),
            _ => None,
        });
        match topic {
            Topic::Name(name) => condition.accepts_text(name) || ids.any(|id| self.is_name_of(name, id)),
            Topic::Id(id) if ids.any(|expected| expected == id) => true,
            Topic::Id(id) => match self.names.name(id) {
                Some(name) => condition.accepts_text(name.as_bytes()),
                // Patterns apply to what outputs show.
                None if condition.values.iter().any(|value| matches!(value, Value::Text(Pattern::Regex(_)))) => {
                    condition.accepts_text(uuid_text(id).as_bytes())
                }
                None => condition.operator == Operator::Exists,
            },
        }
    }

    /// Starts from the id, because looking ahead for the id of each name could take the whole capture.
    fn is_name_of(self, name: &[u8], id: TopicId) -> bool {
        self.names.is_id_of(id, name, self.time, || self.names.cluster(self.broker, self.connection))
            || uuid_of(name) == Some(id)
    }

    pub(super) fn key(self, topic: Topic<'_>) -> TopicKey {
        match topic {
            Topic::Name(name) => TopicKey::new(Some(name), uuid_of(name)),
            Topic::Id(id) => TopicKey::new(self.names.name(id).as_deref().map(str::as_bytes), Some(id)),
        }
    }
}
