//! Reads the topics of messages, and passes over all other fields.

use std::sync::Arc;

use super::{FieldConsumer, FieldPath, FieldValue, PlanMap, ScopeId, Selection};
use crate::dissect::{Member, MessageLayout, Span, TopicId, Value, topic_name};
use crate::protocol::{Meaning, Plan};

/// Finds the topic ids in the bodies of messages, apart from the null id.
pub type TopicIdReader<'p> = TopicReader<'p, TopicId>;

/// What a message can identify a topic by: an id or a name.
pub trait TopicKey: Sized {
    /// The meaning of the fields that have it.
    const MEANING: Meaning;

    /// `None` if no topic can have the value.
    fn of(value: Value<'_>) -> Option<Self>;
}

impl TopicKey for TopicId {
    const MEANING: Meaning = Meaning::TopicId;

    #[inline]
    fn of(value: Value<'_>) -> Option<Self> {
        match value {
            Value::Uuid(id) if id != Self::default() => Some(id),
            _ => None,
        }
    }
}

impl TopicKey for Arc<str> {
    const MEANING: Meaning = Meaning::Topic;

    fn of(value: Value<'_>) -> Option<Self> {
        let Value::String(Some(name)) = value else { return None };
        topic_name(name).map(Self::from)
    }
}

/// Finds the ids or the names of topics in the bodies of messages.
#[derive(Debug)]
pub struct TopicReader<'p, K> {
    /// `None` for a message without such fields.
    selections: PlanMap<'p, Option<Selection<'p, ()>>>,
    found: Found<K>,
}

#[derive(Debug)]
struct Found<K> {
    topics: Vec<K>,
    needs_records: bool,
    /// The latest topic, while it waits for records.
    pending: Option<K>,
}

impl<K> Default for TopicReader<'_, K> {
    fn default() -> Self {
        let found = Found { topics: Vec::new(), needs_records: false, pending: None };
        Self { selections: PlanMap::default(), found }
    }
}

impl<'p, K: TopicKey> TopicReader<'p, K> {
    /// A reader that only finds the topics of which a message has records.
    pub fn of_records() -> Self {
        let mut reader = Self::default();
        reader.found.needs_records = true;
        reader
    }

    /// The topics of a message up to its first fault, in wire order. One may be repeated.
    pub fn read(&mut self, layout: &MessageLayout<'p>, frame: &[u8]) -> &[K] {
        self.found.reset();
        let needs_records = self.found.needs_records;
        if let Some(plan) = layout.body
            && let Some(selection) =
                self.selections.get_or_insert_with(plan, || select(plan, K::MEANING, needs_records))
        {
            selection.read((layout, frame), u64::MAX, &mut self.found);
        }
        &self.found.topics
    }
}

fn select(plan: &Plan, meaning: Meaning, needs_records: bool) -> Option<Selection<'_, ()>> {
    let mut selection = Selection::new(plan);
    let mut has_topics = false;
    FieldPath::for_each(plan, |path, field, _| {
        let is_topic = field.meaning == Some(meaning);
        has_topics |= is_topic;
        if is_topic || needs_records && *field.type_name == *"records" {
            selection.select(ScopeId::TOP, path, ());
        }
    });
    (has_topics && (plan.has_records() || !needs_records)).then_some(selection)
}

impl<'p, K: TopicKey> FieldConsumer<'p, ()> for Found<K> {
    #[inline]
    fn field(&mut self, (): &(), _: Member<'p>, value: FieldValue<'_>, _: Span) {
        let FieldValue::Value(value) = value else { return };
        match value {
            Value::Records(Some([_, ..])) => self.topics.extend(self.pending.take()),
            Value::Records(_) => {}
            _ if self.needs_records => self.pending = K::of(value),
            _ => self.topics.extend(K::of(value)),
        }
    }

    fn reset(&mut self) {
        self.topics.clear();
        self.pending = None;
    }

    fn checks_only(&self) -> bool {
        true
    }
}
