//! Finds out which schema and framing a key or value has.

use arrayvec::ArrayString;

use super::decoders::{Decoders, Formats};
use super::format::Format;
use super::schema_value::{Reading, SchemaValue};
use crate::values::framing::{Framing, RecordPart, SchemaHeader, message_header, message_name};
use crate::values::registry::{SchemaId, SchemaType};
use crate::values::{Failure, FailureKind, Query, RecordSchema};
use crate::wire;

/// What is known about the keys and values of a topic within one message.
#[derive(Debug)]
pub(super) struct TopicSchemas<'p> {
    decoders: &'p Decoders,
    /// Empty if unknown.
    topic: ArrayString<MAX_TOPIC>,
    key: PartSchemas<'p>,
    value: PartSchemas<'p>,
    /// The user has picked the bytes as a key or value with a schema.
    pub(super) is_pasted: bool,
}

/// Kafka's limit on the names of topics.
const MAX_TOPIC: usize = 249;

#[derive(Debug)]
struct PartSchemas<'p> {
    /// The user's schema.
    given: Option<&'p RecordSchema>,
    /// The last answer of the registry. Most records have the schema of the one before.
    recent: Option<(SchemaId, Lookup<'p>)>,
}

type Lookup<'p> = Result<&'p RecordSchema, &'p Failure>;

impl<'p> TopicSchemas<'p> {
    /// Also returns the formats of the topic. `None` if nothing in it can have a schema.
    pub(super) fn new(decoders: &'p Decoders, topic: &[u8]) -> (Formats, Option<Self>) {
        let (formats, given) = decoders.for_topic(topic);
        let has_json = [formats.key, formats.value].contains(&Some(Format::Json));
        if !decoders.has_registry() && given.iter().all(Option::is_none) && !has_json {
            return (formats, None);
        }
        let topic = super::topics::topic_name(topic).and_then(|name| ArrayString::from(name).ok()).unwrap_or_default();
        let [key, value] = given.map(|given| PartSchemas { given, recent: None });
        (formats, Some(Self { decoders, topic, key, value, is_pasted: false }))
    }

    /// Returns `None` for bytes without a schema.
    #[inline]
    pub(super) fn read(
        &mut self,
        part: RecordPart,
        format: Option<Format>,
        header: Option<SchemaHeader<'_>>,
        bytes: &[u8],
    ) -> Option<Reading<'p>> {
        match (self.part(part).given, format) {
            (Some(schema), _) => Some(with_given(schema, header, bytes)),
            (None, None) => self.with_registry(part, header, bytes),
            (None, Some(Format::Json)) => framed_json(bytes),
            (None, Some(_)) => None,
        }
    }

    #[inline]
    fn with_registry(
        &mut self,
        part: RecordPart,
        header: Option<SchemaHeader<'_>>,
        bytes: &[u8],
    ) -> Option<Reading<'p>> {
        if let Some(SchemaHeader { id, indexes: indexes @ Some(_), .. }) = header {
            return Some(Reading::new(Framing::Header(id), self.look_up(part, id, false)?, indexes));
        }
        let framing @ (Framing::Id(_) | Framing::Guid(_)) = Framing::read(bytes) else { return None };
        let id = framing.id()?;
        if bytes.len() == size_of::<i64>() {
            return self.eight_bytes(part, framing, bytes);
        }
        match (self.look_up(part, id, !framing.is_distinctive())?, framing) {
            (Err(failure), Framing::Id(_)) if failure.kind == FailureKind::WrongGuess => None,
            (lookup, _) => Some(Reading::new(framing, lookup, None)),
        }
    }

    /// A plain number is more common than an id with three bytes of data, and many numbers would fit some schema. So the
    /// topic has to be known for schemas: from the record before, or because the registry has its subject.
    #[cold]
    fn eight_bytes(&mut self, part: RecordPart, framing: Framing, bytes: &[u8]) -> Option<Reading<'p>> {
        let id = framing.id()?;
        let is_recent = matches!(self.part(part).recent, Some((recent, Ok(_))) if recent == id);
        if !is_recent && !self.is_pasted {
            let query = Query { id: None, ..self.query(part, id, false) };
            self.decoders.look_up(Some(&query).filter(|query| !query.subject.is_empty())?)?.ok()?;
        }
        let reading = Reading::new(framing, Ok(self.look_up(part, id, true)?.ok()?), None);
        SchemaValue::alone(reading, bytes).problem().is_none().then_some(reading)
    }

    #[inline]
    fn look_up(&mut self, part: RecordPart, id: SchemaId, is_guess: bool) -> Option<Lookup<'p>> {
        if let Some((_, lookup)) = self.part(part).recent.filter(|(recent, _)| *recent == id) {
            return Some(lookup);
        }
        let lookup = self.decoders.look_up(&self.query(part, id, is_guess))?;
        if lookup.is_ok() || !is_guess {
            self.part(part).recent = Some((id, lookup));
        }
        Some(lookup)
    }

    fn query(&self, part: RecordPart, id: SchemaId, is_guess: bool) -> Query {
        let mut subject = ArrayString::new();
        // A GUID is the same in all contexts.
        if !self.topic.is_empty() && matches!(id, SchemaId::Number(_)) {
            for text in [&self.topic, "-", part.name()] {
                subject.push_str(text);
            }
        }
        Query { id: Some(id), subject, is_guess }
    }

    #[inline]
    fn part(&mut self, part: RecordPart) -> &mut PartSchemas<'p> {
        if part == RecordPart::Key { &mut self.key } else { &mut self.value }
    }
}

/// No JSON text starts like a framing, but a rule for a whole topic also applies to binary keys.
fn framed_json(bytes: &[u8]) -> Option<Reading<'static>> {
    let framing = Framing::read(bytes);
    if matches!(framing, Framing::Bare | Framing::SingleObject(_)) || bytes.len() == size_of::<i64>() {
        return None;
    }
    let reading = Reading::new(framing, Ok(RecordSchema::shared_json()), None);
    (framing.is_distinctive() || SchemaValue::alone(reading, bytes).problem().is_none()).then_some(reading)
}

/// Finds the framing for the user's schema. Data without one can start like a prefix, so both readings are tried.
fn with_given<'p>(schema: &'p RecordSchema, header: Option<SchemaHeader<'_>>, bytes: &[u8]) -> Reading<'p> {
    let read = |framing, indexes: Option<&[u8]>| {
        let reading = Reading::new(framing, Ok(schema), indexes);
        let is_confluent = indexes.is_some() || matches!(framing, Framing::Id(_) | Framing::Guid(_));
        schema.standard_root().filter(|_| !is_confluent).map_or(reading, |root| reading.with_root(Some(root)))
    };
    if let Some(header) = header {
        let reading = read(Framing::Header(header.id), header.indexes);
        // Apicurio 3 also has the name before the data.
        let is_only_here = |name: &&[u8]| wire::read(bytes, message_name) != Some(name);
        let name = header.message.filter(|_| schema.ty == SchemaType::Protobuf).filter(is_only_here);
        return name.map_or(reading, |name| reading.with_root(schema.root_or(schema.message_named(name))));
    }
    let [framed, bare] = [Framing::read(bytes), Framing::Bare].map(|framing| read(framing, None));
    match (framed.framing, schema.ty) {
        (Framing::Bare, _) | (Framing::SingleObject(_), SchemaType::Protobuf) => bare,
        // No field has the number 0.
        (_, SchemaType::Protobuf | SchemaType::Json) => framed,
        // An Avro value that starts like this by chance is unlikely to continue with a zlib header.
        (Framing::Glue { is_compressed: true, .. }, _) => {
            if framed.compressed(bytes).is_some_and(|data| data.first() == Some(&0x78)) { framed } else { bare }
        }
        (framing, _) => {
            let (first, second) = if framing.is_distinctive() { (framed, bare) } else { (bare, framed) };
            let fits = |reading| SchemaValue::alone(reading, bytes).problem().is_none();
            if !fits(first) && fits(second) { second } else { first }
        }
    }
}

/// The headers of a record that name the schemas of its key and value. Like Java's clients, takes the last ones.
#[inline]
pub(super) fn schema_headers<'b>(
    headers: impl Iterator<Item = (&'b [u8], Option<&'b [u8]>)>,
) -> [Option<SchemaHeader<'b>>; 2] {
    let [mut key, mut value] = [None; 2];
    let [mut key_message, mut value_message] = [None; 2];
    for (name, bytes) in headers {
        if let Some(header) = SchemaHeader::read(name, bytes.unwrap_or_default()) {
            *(if header.part == RecordPart::Key { &mut key } else { &mut value }) = Some(header);
        } else if let Some(part) = message_header(name) {
            *(if part == RecordPart::Key { &mut key_message } else { &mut value_message }) = bytes;
        }
    }
    [(key, key_message), (value, value_message)].map(|(header, message)| Some(SchemaHeader { message, ..header? }))
}
