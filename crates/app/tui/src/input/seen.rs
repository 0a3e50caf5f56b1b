//! Values that occur in the capture, as suggestions for filters.

use std::collections::BTreeSet;

use foldhash::HashMap;
use kafkascope_base::text::is_unsafe;
use kafkascope_index::{MessageBuffer, MessageIndex, Step};
use kafkascope_protocol::dissect::{Member, Scope, Span, TopicId, TopicNames, Value, Visitor, dissect};
use kafkascope_protocol::protocol::{ApiKey, Field, Side};
use kafkascope_query::filter::entity_field;
use kafkascope_query::records::topic_name;
use kafkascope_traffic::conversation::Message;
use kafkascope_traffic::stream::ConnectionId;

/// Values with the name of their filter field.
#[derive(Debug, Clone, Default)]
pub(crate) struct SeenValues(BTreeSet<(&'static str, String)>);

const MAX_VALUES: usize = 5000;
/// Kafka allows 249 characters for a topic.
const MAX_LENGTH: usize = 250;
/// Maximum number of messages to decode.
const MAX_MESSAGES: u32 = 10_000;
/// Maximum number of messages to decode for each API and connection. Most have the same topics.
const MAX_SIMILAR: u8 = 4;

impl SeenValues {
    /// Adds a value, unless it can't be typed.
    pub(crate) fn add(&mut self, field: &'static str, value: &[u8]) {
        if let Ok(value) = std::str::from_utf8(value)
            && (1..=MAX_LENGTH).contains(&value.len())
            && self.0.len() < MAX_VALUES
            && !value.chars().any(is_unsafe)
        {
            self.0.insert((field, value.to_owned()));
        }
    }

    pub(crate) fn of(&self, field: &str) -> impl Iterator<Item = &str> {
        self.0.iter().filter(move |(known, _)| *known == field).map(|(_, value)| value.as_str())
    }
}

/// Finds values in a sample of the messages.
#[derive(Default)]
pub(crate) struct Collector {
    seen: SeenValues,
    /// The last message that was considered.
    last: u64,
    /// Number of messages that were decoded.
    decoded: u32,
    similar: HashMap<(ConnectionId, Option<ApiKey>, Side), u8>,
}

impl Collector {
    /// Returns the values of all messages so far.
    pub(crate) fn update(&mut self, index: &MessageIndex<'_>, is_cancelled: impl Fn() -> bool) -> SeenValues {
        let mut buffer = MessageBuffer::default();
        for entry in index.entries(self.last, Step::Forward) {
            if self.decoded >= MAX_MESSAGES || is_cancelled() {
                break;
            }
            self.last = entry.index;
            let similar = self.similar.entry((entry.connection, entry.key, entry.side)).or_default();
            if *similar < MAX_SIMILAR
                && let Ok(message) = index.message(entry.index, &mut buffer)
            {
                *similar += 1;
                self.decoded += 1;
                self.add(&message);
            }
        }
        let topics = index.topics();
        for topic in topics.changed_since(0).into_iter().take(MAX_VALUES / 2).filter_map(|id| topics.known(id)) {
            self.seen.add("topic", topic.name.as_bytes());
        }
        self.seen.clone()
    }

    fn add(&mut self, message: &Message<'_, '_>) {
        self.seen.add("client_id", message.client_id().unwrap_or_default().get(false).unwrap_or_default());
        self.seen.add("client", message.client.ip().to_string().as_bytes());
        self.seen.add("broker", message.broker.to_string().as_bytes());
        let mut visitor = ValueVisitor { seen: &mut self.seen, topics: message.topics, array: None };
        dissect::<dyn Visitor>(&message.layout, message.frame, &mut visitor);
    }
}

struct ValueVisitor<'s, 'p> {
    seen: &'s mut SeenValues,
    topics: &'s TopicNames,
    /// The array that was entered last.
    array: Option<&'p Field>,
}

impl<'p> Visitor<'p> for ValueVisitor<'_, 'p> {
    fn enter(&mut self, scope: Scope<'p>, _: u32) {
        if let Scope::Array(member, ..) = scope {
            self.array = member.field();
        }
    }

    fn value(&mut self, member: Member<'p>, value: Value<'_>, _: Span) {
        let Some(name) = member.field().or(self.array).and_then(entity_field) else { return };
        match value {
            Value::String(Some(text)) => self.seen.add(name, text),
            Value::Uuid(id) if id != TopicId::default() => self.seen.add(name, topic_name(self.topics, id).as_bytes()),
            Value::Int(number @ 0..) => self.seen.add(name, number.to_string().as_bytes()),
            _ => {}
        }
    }
}
