//! Finds out which schema and framing a key or value has.

mod framings;
mod layouts;

use crate::record_schemas::registry::SchemaId;
use arrayvec::ArrayString;

use super::decoders::{Decoders, Formats};
use super::format::Format;
use super::schema_value::layout::Candidates;
use crate::values::framing::RecordPart;
use crate::values::{Failure, FailureKind, Query, RecordSchema};

/// What is known about the keys and values of a topic within one message.
#[derive(Debug)]
pub(super) struct TopicSchemas<'p> {
    decoders: Option<&'p Decoders>,
    /// Empty if unknown.
    topic: ArrayString<MAX_TOPIC>,
    key: PartSchemas<'p>,
    value: PartSchemas<'p>,
    /// The user has picked the bytes as a key or value with a schema.
    pub(super) is_pasted: bool,
    /// The key that was just read has a layout without data.
    has_fixed_key: bool,
}

/// Kafka's limit on the names of topics.
const MAX_TOPIC: usize = 249;

#[derive(Debug)]
struct PartSchemas<'p> {
    /// The user's schema.
    given: Option<&'p RecordSchema>,
    /// The last answer of the registry. Most records have the schema of the one before.
    recent: Option<(SchemaId, Lookup<'p>)>,
    layouts: Candidates,
}

type Lookup<'p> = Result<&'p RecordSchema, &'p Failure>;

impl Decoders {
    /// Whether the registry has the usual subject of a topic's keys or values. The error is why that isn't known.
    pub fn has_subject(&self, topic: &[u8], part: RecordPart) -> Result<bool, &Failure> {
        let Some(topic) = super::topics::topic_name(topic) else { return Ok(false) };
        match self.look_up(&Query { id: None, subject: subject(topic, part), is_guess: false }) {
            None => Ok(false),
            Some(Ok(_)) => Ok(true),
            Some(Err(failure)) => match failure.kind {
                FailureKind::Missing => Ok(false),
                FailureKind::Encrypted | FailureKind::Transformed => Ok(true),
                _ => Err(failure),
            },
        }
    }
}

fn subject(topic: &str, part: RecordPart) -> ArrayString<255> {
    let mut subject = ArrayString::new();
    for text in [topic, "-", part.name()] {
        subject.push_str(text);
    }
    subject
}

impl<'p> TopicSchemas<'p> {
    /// Also returns the formats of the topic. `None` if nothing in it can have a schema.
    pub(super) fn new(decoders: Option<&'p Decoders>, topic: &[u8]) -> (Formats, Option<Self>) {
        let (formats, given) = decoders.map_or_default(|decoders| decoders.for_topic(topic));
        let has_format =
            [formats.key, formats.value].into_iter().flatten().any(|it| it == Format::Json || it.is_scalar());
        let layouts = [RecordPart::Key, RecordPart::Value].map(|part| Candidates::of(topic, part));
        let has_schemas = decoders.is_some_and(Decoders::has_registry) || given.iter().any(Option::is_some);
        if !has_schemas && !has_format && !layouts.into_iter().any(Candidates::has_named) {
            return (formats, None);
        }
        let topic = super::topics::topic_name(topic).and_then(|name| ArrayString::from(name).ok()).unwrap_or_default();
        let ([key, value], [key_layouts, value_layouts]) = (given, layouts);
        let key = PartSchemas { given: key, recent: None, layouts: key_layouts };
        let value = PartSchemas { given: value, recent: None, layouts: value_layouts };
        (formats, Some(Self { decoders, topic, key, value, is_pasted: false, has_fixed_key: false }))
    }

    #[inline]
    fn look_up(&mut self, part: RecordPart, id: SchemaId, is_guess: bool) -> Option<Lookup<'p>> {
        if let Some((_, lookup)) = self.part(part).recent.filter(|(recent, _)| *recent == id) {
            return Some(lookup);
        }
        let lookup = self.decoders?.look_up(&self.query(part, id, is_guess))?;
        if lookup.is_ok() || !is_guess {
            self.part(part).recent = Some((id, lookup));
        }
        Some(lookup)
    }

    fn query(&self, part: RecordPart, id: SchemaId, is_guess: bool) -> Query {
        // A GUID is the same in all contexts.
        let has_subject = !self.topic.is_empty() && matches!(id, SchemaId::Number(_));
        let subject = if has_subject { subject(&self.topic, part) } else { ArrayString::new() };
        Query { id: Some(id), subject, is_guess }
    }

    #[inline]
    fn part(&mut self, part: RecordPart) -> &mut PartSchemas<'p> {
        if part == RecordPart::Key { &mut self.key } else { &mut self.value }
    }
}
