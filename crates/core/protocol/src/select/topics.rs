//! Reads the topics of messages, and passes over all other fields.

use std::sync::Arc;

use super::{FieldConsumer, FieldPath, FieldValue, PlanMap, ScopeId, Selection};
use crate::dissect::{DecodeOptions, Member, MessageLayout, Scope, Span, TopicId, Value, Visitor, dissect, topic_name};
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
    payloads: Option<DecodeOptions<'p>>,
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
        Self { selections: PlanMap::default(), found, payloads: None }
    }
}

impl<'p, K: TopicKey> TopicReader<'p, K> {
    /// A reader that only finds the topics of which a message has records.
    pub fn of_records() -> Self {
        let mut reader = Self::default();
        reader.found.needs_records = true;
        reader
    }

    /// A reader that also finds the topics in subscriptions, assignments and forwarded requests.
    pub fn with_payloads(options: DecodeOptions<'p>) -> Self {
        Self { payloads: Some(options), ..Self::default() }
    }

    /// The topics of a message up to its first fault, in wire order. One may be repeated.
    pub fn read(&mut self, layout: &MessageLayout<'p>, frame: &[u8]) -> &[K] {
        self.found.reset();
        let needs_records = self.found.needs_records;
        let Some(plan) = layout.body else { return &[] };
        if let Some(options) = self.payloads
            && plan.has_payloads()
        {
            let mut search = Search { options, topics: &mut self.found.topics, is_in_topics: false };
            dissect::<dyn Visitor>(layout, frame, &mut search);
        } else if let Some(selection) =
            self.selections.get_or_insert_with(plan, || select(plan, K::MEANING, needs_records))
        {
            selection.read((layout, frame), u64::MAX, &mut self.found);
        }
        &self.found.topics
    }
}

/// Reads all of a message, because a selection passes over its payloads.
struct Search<'f, 'p, K> {
    options: DecodeOptions<'p>,
    topics: &'f mut Vec<K>,
    /// The latest array has topics as its elements.
    is_in_topics: bool,
}

impl<'p, K: TopicKey> Visitor<'p> for Search<'_, 'p, K> {
    fn options(&self) -> Option<DecodeOptions<'p>> {
        Some(self.options)
    }

    fn enter(&mut self, scope: Scope<'p>, _: u32) {
        if let Scope::Array(array, ..) = scope {
            self.is_in_topics = array.field().is_some_and(|field| field.meaning == Some(K::MEANING));
        }
    }

    fn value(&mut self, member: Member<'p>, value: Value<'_>, _: Span) {
        if member.field().map_or(self.is_in_topics, |field| field.meaning == Some(K::MEANING)) {
            self.topics.extend(K::of(value));
        }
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
