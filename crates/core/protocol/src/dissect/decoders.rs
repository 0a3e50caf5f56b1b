//! How to decode the keys and values of each topic. Kafka itself treats them as opaque bytes.

use std::collections::{BTreeMap, BTreeSet};
use std::path::Path;
use std::sync::atomic::{AtomicBool, Ordering};
use std::sync::{Arc, OnceLock};

use crate::record_schemas::registry::Registry;
use kafkascope_base::units::counted;

use super::format::{FORMATS, Format};
use super::{MaskedValue, ValueRemark};
use crate::protocol::Plan;
use crate::values::framing::RecordPart;
use crate::values::proto_folder::ProtoFolder;
use crate::values::{Failure, FailureKind, Lookups, Patience, Query, RecordSchema, Tally, schemaless};

/// User-defined formats and schemas by topic, and a registry for the other topics. Clones share what they look up.
#[derive(Debug, Clone, Default)]
pub struct Decoders {
    rules: Vec<Rule>,
    header_rules: Vec<HeaderRule>,
    lookups: Option<Arc<Lookups>>,
    global_ids: Option<Arc<Failure>>,
    /// Whether one of Apicurio's content ids was looked up.
    has_content_ids: Arc<AtomicBool>,
    patience: Patience,
    /// Keys and values that seem to have a schema id, although there is no registry.
    likely_ids: Tally,
    /// Values whose secrets were masked.
    masked_values: Tally,
    /// Keys and values with [`ValueRemark::AvroJson`].
    avro_json: Tally,
    /// Keys and values with another [`ValueRemark`].
    doubtful_messages: Tally,
    impatient: OnceLock<Box<Self>>,
}

/// One user-defined rule.
#[derive(Debug, Clone)]
struct Rule {
    topics: Topics,
    /// `None` applies to keys and values.
    part: Option<RecordPart>,
    decoder: Decoder,
}

/// A user-defined rule for the headers with one name.
#[derive(Debug, Clone)]
struct HeaderRule {
    topics: Topics,
    name: Box<str>,
    format: Format,
}

/// The topics that a rule applies to.
#[derive(Debug, Clone)]
struct Topics {
    name: Box<str>,
    is_prefix: bool,
}

#[derive(Debug, Clone)]
enum Decoder {
    Format(Format),
    /// With the name of its file and, for Protobuf, the files beside it.
    Schema(Arc<RecordSchema>, Box<str>, Option<Arc<ProtoFolder>>),
}

/// Formats of a topic's records.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Default)]
pub(super) struct Formats {
    /// Format of the keys.
    pub(super) key: Option<Format>,
    /// Format of the values.
    pub(super) value: Option<Format>,
    /// A bit for each rule for headers that applies to the topic.
    headers: u64,
}

/// An invalid decoder rule.
#[derive(Debug, thiserror::Error, PartialEq, Eq)]
pub enum DecoderError {
    /// The rule has the wrong syntax.
    #[error("expected TOPIC=FORMAT, TOPIC:key=FORMAT or TOPIC:value=FORMAT, as in orders:value=json")]
    Syntax,
    /// The topic name is invalid.
    #[error(
        "invalid topic name {0:?}: expected letters, digits, `.`, `_` and `-`, optionally followed by `*` to match a \
         prefix"
    )]
    Topic(String),
    /// The part is not `key`, `value` or a header.
    #[error("unknown record part {0:?}; expected key, value or headers.NAME")]
    Part(String),
    /// Unknown format.
    #[error(
        "unknown format {0:?}; expected one of {known}, protobuf, avro:FILE, protobuf:FILE#MESSAGE",
        known = FORMATS.map(|(name, _)| name).join(", ")
    )]
    Format(String),
    /// The file of a schema can't be read or is invalid, or the rule can't have this format.
    #[error("{0}")]
    Schema(String),
}

impl Decoders {
    /// Adds a rule: `TOPIC=FORMAT`, `TOPIC:key=FORMAT`, `TOPIC:value=FORMAT` or `TOPIC:headers.NAME=FORMAT`. A topic
    /// ending with `*` is a prefix. The formats `avro:FILE` and `protobuf:FILE#MESSAGE` read a schema. A format alone
    /// applies to all values.
    pub fn add(&mut self, rule: &str) -> Result<(), DecoderError> {
        self.add_in(rule, Path::new(""))
    }

    /// Like [`add`](Self::add). Paths in the rule are relative to `folder`.
    pub fn add_in(&mut self, rule: &str, folder: &Path) -> Result<(), DecoderError> {
        let has_no_topic =
            matches!(rule.split(':').next(), Some("avro" | "protobuf")) || Format::from_name(rule).is_some();
        let split = rule.split_once('=').or(has_no_topic.then_some(("*:value", rule)));
        let (subject, format) = split.ok_or(DecoderError::Syntax)?;
        let (topic, part) = subject.split_once(':').map_or((subject, None), |(topic, part)| (topic, Some(part)));
        let topics = Topics::parse(topic)?;
        self.impatient.take();
        let part = match part {
            None => None,
            Some("key") => Some(RecordPart::Key),
            Some("value") => Some(RecordPart::Value),
            Some(part) => {
                let name = part.strip_prefix("headers.").filter(|name| !name.is_empty());
                return self.add_header(topics, name.ok_or_else(|| DecoderError::Part(part.to_owned()))?, format);
            }
        };
        self.rules.push(Rule { topics, part, decoder: Decoder::parse(format, folder)? });
        Ok(())
    }

    fn add_header(&mut self, topics: Topics, name: &str, format: &str) -> Result<(), DecoderError> {
        let Some(format) = Format::from_name(format) else {
            let known = FORMATS.map(|(name, _)| name).join(", ");
            return Err(DecoderError::Schema(format!(
                "unknown format {format:?} for a header; expected one of {known}"
            )));
        };
        if self.header_rules.len() >= u64::BITS as usize {
            return Err(DecoderError::Schema(format!("the limit is {} rules for headers", u64::BITS)));
        }
        self.header_rules.push(HeaderRule { topics, name: name.into(), format });
        Ok(())
    }

    /// Sets the registry for keys and values that name their schema and have no rule.
    pub fn set_registry(&mut self, registry: Arc<dyn Registry>) {
        self.impatient.take();
        self.lookups = Some(Lookups::new(registry));
        let reason = "an id of Apicurio that --registry can't look up; use --decode".into();
        self.global_ids = Some(Arc::new(Failure { kind: FailureKind::OtherFraming, reason, tally: Tally::new() }));
    }

    /// The same decoders, with another limit on waiting for the registry.
    #[must_use]
    pub fn with_patience(&self, patience: Patience) -> Self {
        Self { patience, ..self.clone() }
    }

    /// The same decoders with [`Patience::None`], for as long as these live.
    pub fn impatient(&self) -> &Self {
        self.impatient.get_or_init(|| Box::new(self.with_patience(Patience::None)))
    }

    /// Whether there are neither rules nor a registry.
    #[inline]
    pub fn is_empty(&self) -> bool {
        self.rules.is_empty() && self.header_rules.is_empty() && self.lookups.is_none()
    }

    /// Whether there is a registry.
    #[inline]
    pub fn has_registry(&self) -> bool {
        self.lookups.is_some()
    }

    /// Whether keys or values of a topic may have a schema or format that they can fail to fit.
    pub fn can_verify(&self, topic: &[u8]) -> bool {
        let (formats, schemas) = self.for_topic(topic);
        let is_strict = |format: Format| format == Format::Json || format.is_scalar();
        let has_format = [formats.key, formats.value].into_iter().flatten().any(is_strict);
        self.has_registry() || has_format || schemas.iter().any(Option::is_some)
    }

    /// Whether a schema is that of a rule, and not of the registry.
    pub fn is_of_rule(&self, schema: &RecordSchema) -> bool {
        let has_it =
            |rule: &Rule| matches!(&rule.decoder, Decoder::Schema(own, ..) if std::ptr::eq(&raw const **own, schema));
        std::ptr::eq(schema, RecordSchema::shared_json()) || self.rules.iter().any(has_it)
    }

    /// The number of lookups that have ended.
    pub fn answered(&self) -> usize {
        self.lookups.as_ref().map_or(0, |lookups| lookups.answered())
    }

    /// Counts keys and values that seem to have a schema id, although there is no registry.
    pub fn likely_ids(&self) -> &Tally {
        &self.likely_ids
    }

    /// Notes whether the secrets in any value were masked.
    pub(super) fn masked_values(&self) -> &Tally {
        &self.masked_values
    }

    /// Counts keys and values with this kind of remark.
    pub fn remarks(&self, remark: ValueRemark<'_>) -> &Tally {
        match remark {
            ValueRemark::AvroJson => &self.avro_json,
            ValueRemark::NoIndexes(_) | ValueRemark::OtherMessage { .. } => &self.doubtful_messages,
        }
    }

    /// Describes what wasn't decoded so far: one message for each reason, with a count.
    pub fn problems(&self) -> Vec<String> {
        /// Messages beyond this number are summed up.
        const MAX_MESSAGES: usize = 10;
        let mut problems: BTreeMap<(&str, &str), Problem> = BTreeMap::new();
        let mut add = |key, name: Option<String>, tally: &Tally| {
            if let Some(count) = tally.count() {
                problems.entry(key).or_default().add(name, count);
            }
        };
        let misfit = ("not decoded", "the data doesn't fit");
        let refusal = ("decoded only in part", "the data exceeds a limit of kafkascope");
        let doubt = ("may have wrong fields", "the framing selects another Protobuf message, or none");
        add(doubt, None, &self.doubtful_messages);
        add(("shown as written", "JSON text instead of binary Avro"), None, &self.avro_json);
        if let Some(Failure { reason, tally, .. }) = self.global_ids() {
            add(("not decoded", &**reason), None, tally);
        }
        let mut counted_schemas = std::collections::HashSet::new();
        for (id, result) in self.lookups.iter().flat_map(|lookups| lookups.results()) {
            let name = id.map(|id| id.to_string());
            match result {
                Ok(schema) if name.is_some() && counted_schemas.insert(std::ptr::from_ref(schema)) => {
                    add(misfit, name.clone(), &schema.misfits);
                    add(refusal, name, &schema.refusals);
                }
                Ok(_) => {}
                Err(Failure { kind, reason, tally }) => {
                    let name = if *kind == FailureKind::Unavailable { None } else { name };
                    add(("not decoded", &**reason), name, tally);
                }
            }
        }
        let mut choices = BTreeSet::new();
        if self.has_content_ids.load(Ordering::Relaxed) {
            let text = "headers name schemas by content id, so the registry must be Apicurio's, without legacy id mode";
            choices.insert(text.to_owned());
        }
        for rule in &self.rules {
            if let Decoder::Schema(schema, name, _) = &rule.decoder {
                add(misfit, Some(name.to_string()), &schema.misfits);
                add(refusal, Some(name.to_string()), &schema.refusals);
                choices.extend(schema.choice().map(|choice| format!("{name}: {choice}")));
            }
        }
        let others = problems.len().saturating_sub(MAX_MESSAGES) as u64;
        let texts = problems.into_iter().take(MAX_MESSAGES).map(|((what, why), problem)| problem.text(what, why));
        let others =
            (others > 0).then(|| format!("and {} with schemas", counted(others, "more problem", "more problems")));
        let hint = self.likely_ids.count().map(|count| {
            let verb = if count == 1 { "seems" } else { "seem" };
            format!("{} {verb} to start with a schema id; decode with --registry FILE|URL", keys_or_values(count))
        });
        let masking = self.masked_values.count().map(|_| MaskedValue::NOTE.to_owned());
        choices.into_iter().chain(texts).chain(others).chain(hint).chain(masking).collect()
    }

    /// Returns the formats and the schemas of a topic's keys and values. The last matching rule wins.
    pub(super) fn for_topic(&self, topic: &[u8]) -> (Formats, [Option<&RecordSchema>; 2]) {
        let [(key, key_schema), (value, value_schema)] = [RecordPart::Key, RecordPart::Value].map(|part| {
            let rule =
                self.rules.iter().rfind(|rule| rule.topics.contains(topic) && rule.part.is_none_or(|own| own == part));
            match rule.map(|rule| &rule.decoder) {
                Some(Decoder::Format(format)) => (Some(*format), None),
                Some(Decoder::Schema(schema, ..)) => (None, Some(&**schema)),
                None => (None, None),
            }
        });
        let matching = self.header_rules.iter().enumerate().filter(|(_, rule)| rule.topics.contains(topic));
        let headers = matching.fold(0, |bits, (index, _)| bits | 1 << index);
        (Formats { key, value, headers }, [key_schema, value_schema])
    }

    /// The format of the headers with a name, in a topic with these formats. The last matching rule wins.
    pub(super) fn for_header(&self, formats: Formats, name: &[u8]) -> Option<Format> {
        let mut rules = self.header_rules.iter().enumerate();
        let found = rules.rfind(|(index, rule)| formats.headers & 1 << index != 0 && rule.name.as_bytes() == name);
        found.map(|(_, rule)| rule.format)
    }

    /// Why the registry, if there is one, isn't asked for Apicurio's global ids.
    pub(super) fn global_ids(&self) -> Option<&Failure> {
        self.global_ids.as_deref()
    }

    /// Notes that a content id is looked up. No answer of a registry shows whether it serves such ids.
    pub(super) fn note_content_id(&self) {
        if !self.has_content_ids.load(Ordering::Relaxed) {
            self.has_content_ids.store(true, Ordering::Relaxed);
        }
    }

    /// Asks the registry, if there is one.
    pub(super) fn look_up(&self, query: &Query) -> Option<Result<&RecordSchema, &Failure>> {
        Some(self.lookups.as_ref()?.get(query, self.patience))
    }

    /// A schema with the Protobuf message that has a full name: beside the file of the `outer` one, or in the registry.
    pub(super) fn schema_of_message(&self, outer: &Plan, name: &[u8]) -> Option<&RecordSchema> {
        let beside = self.rules.iter().find_map(|rule| {
            let Decoder::Schema(schema, _, Some(folder)) = &rule.decoder else { return None };
            let is_of_outer = std::ptr::eq(&raw const schema.plan, outer) || folder.has(outer);
            if is_of_outer { folder.schema_of(name) } else { None }
        });
        beside.or_else(|| self.lookups.as_ref()?.message(name, self.patience))
    }
}

impl Decoder {
    fn parse(format: &str, folder: &Path) -> Result<Self, DecoderError> {
        let (file, schema, beside) = match format.split_once(':').filter(|(_, file)| !file.is_empty()) {
            Some((language @ ("avro" | "protobuf"), place)) => {
                let is_name = |name: &str| !name.contains(['/', '\\']) && !folder.join(place).exists();
                let split = place.rsplit_once('#').filter(|(_, name)| is_name(name));
                let (file, name) = split.map_or((place, None), |(file, name)| (file, Some(name)));
                let read = if language == "avro" { RecordSchema::avro_file } else { RecordSchema::protobuf_file };
                let path = folder.join(file);
                let beside = (language == "protobuf").then(|| Arc::new(ProtoFolder::around(&path)));
                (place, read(&path, name.filter(|name| !name.is_empty())), beside)
            }
            None if format == "protobuf" => (format, schemaless::schema(), None),
            _ => return Format::from_name(format).map(Self::Format).ok_or_else(|| DecoderError::Format(format.into())),
        };
        Ok(Self::Schema(Arc::new(schema.map_err(DecoderError::Schema)?), file.into(), beside))
    }
}

impl Topics {
    fn parse(text: &str) -> Result<Self, DecoderError> {
        let (name, is_prefix) = text.strip_suffix('*').map_or((text, false), |name| (name, true));
        if !(is_prefix && name.is_empty()) && super::topics::topic_name(name.as_bytes()).is_none() {
            return Err(DecoderError::Topic(text.to_owned()));
        }
        Ok(Self { name: name.into(), is_prefix })
    }

    fn contains(&self, topic: &[u8]) -> bool {
        let name = self.name.as_bytes();
        if self.is_prefix { topic.starts_with(name) } else { topic == name }
    }
}

/// Keys and values that weren't decoded for the same reason.
#[derive(Default)]
struct Problem {
    count: u64,
    schemas: Vec<String>,
}

impl Problem {
    fn add(&mut self, schema: Option<String>, count: u64) {
        self.count += count;
        self.schemas.extend(schema);
    }

    fn text(mut self, what: &str, why: &str) -> String {
        const MAX_NAMES: usize = 5;
        self.schemas.sort_by(|first, second| (first.len(), first).cmp(&(second.len(), second)));
        self.schemas.dedup();
        let (named, others) = self.schemas.split_at(self.schemas.len().min(MAX_NAMES));
        let more = if others.is_empty() { String::new() } else { format!(" and {} more", others.len()) };
        let schemas = match named {
            [] => String::new(),
            [schema] => format!("schema {schema}: "),
            _ => format!("schemas {}{more}: ", named.join(", ")),
        };
        format!("{} {what}: {schemas}{why}", keys_or_values(self.count))
    }
}

/// Those that only a filter has seen aren't counted.
fn keys_or_values(count: u64) -> String {
    if count == 0 { "some keys or values".to_owned() } else { counted(count, "key or value", "keys or values") }
}

#[cfg(test)]
mod tests {
    use super::*;

    fn formats(rules: &[&str], topic: &str) -> Formats {
        let mut decoders = Decoders::default();
        for rule in rules {
            decoders.add(rule).unwrap();
        }
        decoders.for_topic(topic.as_bytes()).0
    }

    #[test]
    fn last_matching_rule_wins() {
        let both = |format| Formats { key: Some(format), value: Some(format), headers: 0 };
        assert_eq!(formats(&["orders=json"], "orders"), both(Format::Json));
        assert_eq!(formats(&["orders=json"], "orders2"), Formats::default());
        assert_eq!(formats(&["orders*=json"], "orders2"), both(Format::Json));
        assert_eq!(formats(&["*=hex"], "any"), both(Format::Hex));
        assert_eq!(
            formats(&["*=hex", "orders:value=json"], "orders"),
            Formats { key: Some(Format::Hex), value: Some(Format::Json), headers: 0 }
        );
        assert_eq!(
            formats(&["orders:key=string"], "orders"),
            Formats { key: Some(Format::Text), ..Formats::default() }
        );
        assert_eq!(formats(&["orders=json", "*=string"], "orders"), both(Format::Text));
    }

    #[test]
    fn rejects_invalid_rules() {
        let error = |rule: &str| Decoders::default().add(rule).unwrap_err();
        assert_eq!(error("orders"), DecoderError::Syntax);
        assert_eq!(error("a b=json"), DecoderError::Topic("a b".to_owned()));
        assert_eq!(error("*a=json"), DecoderError::Topic("*a".to_owned()));
        assert_eq!(error("=json"), DecoderError::Topic(String::new()));
        assert_eq!(error("orders:header=json"), DecoderError::Part("header".to_owned()));
        assert_eq!(error("orders:headers.=json"), DecoderError::Part("headers.".to_owned()));
        assert!(error("orders:headers.id=avro:a.avsc").to_string().contains("for a header; expected one of string"));
        let mut decoders = Decoders::default();
        assert_eq!((0..70).filter(|_| decoders.add("a:headers.b=int").is_ok()).count(), 64);
        assert_eq!(decoders.for_header(decoders.for_topic(b"a").0, b"b"), Some(Format::Int));
        assert_eq!(
            error("orders=avro").to_string(),
            "unknown format \"avro\"; expected one of string, json, hex, short, int, long, float, double, uuid, \
             protobuf, avro:FILE, protobuf:FILE#MESSAGE"
        );
    }
}
