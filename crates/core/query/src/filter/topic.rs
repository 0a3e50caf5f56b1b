//! Conditions on topics, which filters and messages can each identify by name or by id.
//!
//! If a topic was deleted and created again, its name selects both topics. Like `partition`, `topic` also matches in
//! subscriptions, assignments and forwarded requests.

use std::net::SocketAddr;

use kafkascope_base::time::Time;
use kafkascope_protocol::dissect::{TopicId, TopicNames, has_topic, uuid_of, uuid_text};
use kafkascope_traffic::conversation::Message;

use super::elements::TopicKey;
use super::role::Topic;
use super::{Condition, ConditionSet, Field, Filter, Operator, Pattern, Value};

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
        let mut ids = condition.topic_ids();
        match topic {
            Topic::Name(name) => condition.accepts_text(name) || ids.any(|id| self.is_name_of(name, id)),
            Topic::Id(id) if ids.any(|expected| expected == id) => true,
            Topic::Id(id) => match self.names.topic(id) {
                Some(topic) if condition.accepts_text(topic.name.as_bytes()) => true,
                Some(topic) => topic.is_inferred && condition.has_pattern_for(id),
                None => condition.operator == Operator::Exists || condition.has_pattern_for(id),
            },
        }
    }

    /// Starts from the id, because looking ahead for the id of each name could take the whole capture.
    fn is_name_of(self, name: &[u8], id: TopicId) -> bool {
        if self.names.name(id).is_none_or(|own| own.as_bytes() != name) {
            return uuid_of(name) == Some(id);
        }
        let cluster = self.names.cluster(self.broker, self.connection);
        let generation = self.names.generation_in(cluster, name, self.time, Some(self.broker));
        self.names.is_id_of_generation(id, cluster, name, generation)
    }

    pub(super) fn key(self, topic: Topic<'_>) -> TopicKey {
        match topic {
            Topic::Name(name) => TopicKey::new(Some(name), uuid_of(name)),
            Topic::Id(id) => TopicKey::new(self.names.name(id).as_deref().map(str::as_bytes), Some(id)),
        }
    }
}

impl Condition {
    /// Patterns apply to what outputs show. That is the id unless the name is proven, because not all of them infer names.
    fn has_pattern_for(&self, id: TopicId) -> bool {
        self.values.iter().any(|value| matches!(value, Value::Text(Pattern::Regex(_))))
            && self.accepts_text(uuid_text(id).as_bytes())
    }

    fn topic_ids(&self) -> impl Iterator<Item = TopicId> {
        self.values.iter().filter_map(|value| if let Value::TopicId(id) = value { Some(*id) } else { None })
    }
}

impl Filter {
    /// The topics that it gives by id.
    pub fn topic_ids(&self) -> impl Iterator<Item = TopicId> {
        self.conditions.iter().flat_map(Condition::topic_ids)
    }

    /// The conditions that give a topic by this id.
    pub fn conditions_with_id(&self, id: TopicId) -> ConditionSet {
        self.select(|condition| condition.topic_ids().any(|own| own == id))
    }

    /// The conditions that a message may only meet once a topic id has its name.
    pub fn conditions_on_topics(&self) -> ConditionSet {
        self.select(|condition| match condition.field.own() {
            Field::Topic => condition.operator != Operator::Exists,
            Field::Line | Field::Summary => true,
            // Such a field is also compared with the name.
            Field::Path(path) => path.keys.last().is_some_and(|key| key.eq_ignore_ascii_case("topicId")),
            _ => false,
        })
    }

    /// Whether it has a [condition on topics](Filter::conditions_on_topics).
    pub fn asks_for_topics(&self) -> bool {
        !self.conditions_on_topics().is_empty()
    }

    /// The conditions on topics that the name of a topic meets, or may meet beside other text.
    pub fn conditions_met_by(&self, name: &str) -> ConditionSet {
        let has_name = |value: &Value| match value {
            Value::Text(Pattern::Exact(text)) => str::from_utf8(text).is_ok_and(|text| has_topic(text, name)),
            _ => false,
        };
        let met = self.select(|condition| match condition.field {
            Field::Line | Field::Summary => {
                condition.is_in(name)
                    || condition.accepts_text(name.as_bytes())
                    || condition.values.iter().any(has_name)
            }
            _ => condition.accepts_text(name.as_bytes()),
        });
        met.intersection(self.conditions_on_topics())
    }
}
