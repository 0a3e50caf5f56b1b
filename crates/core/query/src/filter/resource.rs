//! Conditions on the topics, groups and transactional ids that settings and ACLs name as their resources.

use kafkascope_protocol::dissect::Value;
use kafkascope_protocol::protocol::{self, Meaning, Plan};
use kafkascope_protocol::select::Resource;

use super::Field;
use super::elements::TopicKey;
use super::evaluation::Evaluation;
use super::role::Topic;

/// Whether a field is a part of the resource of a setting or an ACL.
pub(super) fn is_in_field(plan: &Plan, field: &protocol::Field) -> bool {
    field.resource.is_some() && !is_lookup(plan)
}

/// Whether a message looks up a coordinator. Filters ignore the type of its keys, because the response doesn't repeat it.
pub(super) fn is_lookup(plan: &Plan) -> bool {
    plan.name.starts_with("FindCoordinator")
}

impl Field {
    /// The field that a resource with this meaning is a value of.
    pub fn of_resource(meaning: Meaning) -> Option<Self> {
        match meaning {
            Meaning::Topic => Some(Self::Topic),
            Meaning::Group => Some(Self::Group),
            Meaning::Transaction => Some(Self::Transaction),
            _ => None,
        }
    }

    /// Whether its conditions also look into payloads, such as assignments and forwarded requests.
    pub(super) fn is_in_payloads(&self) -> bool {
        self.extent().is_place() || matches!(self, Self::Group | Self::Transaction)
    }
}

impl Evaluation<'_, '_> {
    /// Takes a part of a resource. With the last one, it evaluates the conditions on what the resource is.
    pub(super) fn note_resource(&mut self, field: &protocol::Field, value: Value<'_>) {
        let mut reader = std::mem::take(&mut self.resources);
        if let Some(resource) = reader.read(field, value) {
            // What a search for ACLs finds may have other names, and still has to be bound to it.
            if !self.placed.is_empty() && !field.name.ends_with("Filter") {
                self.elements.set_topic(self.key_of(resource));
            }
            self.note_name(resource);
        }
        self.resources = reader;
    }

    /// Each resource is a part of its message, like a topic. Otherwise, the error of a broker's setting would be one of all
    /// topics beside it.
    fn key_of(&self, resource: Resource<'_>) -> TopicKey {
        if resource.meaning == Some(Meaning::Topic) {
            return self.topics.key(Topic::Name(resource.name));
        }
        // No topic has a space in its name.
        TopicKey::new(Some(&[&resource.code.to_be_bytes()[..], b" ", resource.name].concat()), None)
    }

    fn note_name(&mut self, resource: Resource<'_>) {
        let Some(field) = resource.meaning.and_then(Field::of_resource) else { return };
        let topics = self.topics;
        for (number, _) in (0..).zip(self.conditions).filter(|(_, condition)| condition.field == field) {
            self.note(number, true, |condition| match field {
                Field::Topic => topics.accepts(condition, Topic::Name(resource.name)),
                _ => condition.accepts_text(resource.name),
            });
        }
    }
}
