//! Tells the topics with one name apart. Their owner is [`TopicNames`](kafkascope_protocol::dissect::TopicNames).

use kafkascope_base::time::Time;
use kafkascope_protocol::dissect::{Lifetime, uuid_text};

use super::symbols::TopicName;
use super::{Symbol, Symbols, Tag};

/// Later than any message.
const END_OF_TIME: Time = Time::from_nanoseconds(i64::MAX);

impl Symbols {
    /// The name of a topic for its rows and sections, escaped: `orders`, or `orders (deleted)`.
    pub fn topic_label(&self, topic: Symbol) -> String {
        self.text(topic) + &self.topic_suffix(topic)
    }

    /// The [note](Symbols::topic_note) of a topic in parentheses, after a space. Empty if there is none.
    pub fn topic_suffix(&self, topic: Symbol) -> String {
        self.topic_note(topic).map_or_default(|note| format!(" ({note})"))
    }

    /// What people need to know besides the name of a topic: `deleted`, and its id if it could still be taken for another.
    pub fn topic_note(&self, topic: Symbol) -> Option<String> {
        match (self.is_deleted(topic), self.distinction(topic)) {
            (true, Some(distinction)) => Some(format!("deleted, {distinction}")),
            (true, None) => Some("deleted".to_owned()),
            (false, distinction) => distinction,
        }
    }

    /// The id of a topic, as Kafka prints it.
    pub fn topic_id_text(&self, topic: Symbol) -> Option<String> {
        self.topic_id(topic).map(uuid_text)
    }

    /// Only one deleted and one other topic of each name go without a distinction.
    fn distinction(&self, topic: Symbol) -> Option<String> {
        let generation = self.generation(topic)?;
        let is_ambiguous = if self.is_deleted(topic) {
            generation > 1 || (generation == 1 && self.lifetime_of_namesake(topic, 0).is_deleted())
        } else {
            generation != self.last_generation(topic)
        };
        if !is_ambiguous {
            return None;
        }
        Some(match self.topic_id_text(topic) {
            Some(id) => format!("id {id}"),
            None => format!("topic {} with this name", generation + 1),
        })
    }

    /// The generation that the name of a topic means after all messages so far.
    pub(crate) fn last_generation(&self, topic: Symbol) -> u32 {
        self.generation_at(topic, END_OF_TIME)
    }

    fn generation_at(&self, topic: Symbol, time: Time) -> u32 {
        self.topics().generation_in(self.cluster(topic), self.bytes(topic), time, None)
    }

    fn lifetime_of_namesake(&self, topic: Symbol, generation: u32) -> Lifetime {
        self.topics().lifetime(self.cluster(topic), self.bytes(topic), generation)
    }

    /// Whether a topic was deleted, and another one with its name exists.
    pub fn has_successor(&self, topic: Symbol) -> bool {
        self.lifetime(topic).is_replaced && !self.lifetime_of_namesake(topic, self.last_generation(topic)).is_deleted()
    }

    /// Whether a topic had been deleted by a time, or its name meant another topic by then.
    pub fn was_deleted_by(&self, topic: Symbol, time: Time) -> bool {
        let lifetime = self.lifetime(topic);
        if let Some(deleted) = lifetime.deleted {
            return deleted <= time;
        }
        lifetime.is_replaced && self.generation(topic) != Some(self.generation_at(topic, time))
    }

    /// The symbol of the topic that had the name before this one.
    pub(crate) fn add_predecessor(&mut self, topic: Symbol) -> Option<Symbol> {
        let generation = self.topics().predecessor(self.cluster(topic), self.bytes(topic), self.generation(topic)?)?;
        Some(self.add_namesake(topic, generation))
    }

    /// The symbol of the topic that the name of this one means at a time.
    pub(crate) fn add_namesake_at(&mut self, topic: Symbol, time: Time) -> Symbol {
        self.add_namesake(topic, self.generation_at(topic, time))
    }

    fn add_namesake(&mut self, topic: Symbol, generation: u32) -> Symbol {
        let tag = Tag { cluster: self.cluster(topic), generation }.pack();
        self.add_topic(&TopicName { name: self.bytes(topic).into(), tag })
    }
}
