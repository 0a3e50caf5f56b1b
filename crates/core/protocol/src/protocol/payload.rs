//! Schemas of payloads inside bytes fields, and the conditions that select them, from `schemas/payloads.tsv`.

use base64::Engine;
use base64::engine::general_purpose::URL_SAFE_NO_PAD;
use foldhash::HashMap;

use crate::wire::kerberos;

/// How a field affects the decoding of later fields.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Default)]
pub enum FieldRole {
    /// Not at all.
    #[default]
    None,
    /// Names the topic of the records that follow.
    Topic,
    /// Id of the topic of the records that follow.
    TopicId,
    /// A group's protocol type, which selects the schema of the members' metadata.
    ProtocolType,
    /// A group's assignor, which selects the schema of the user data.
    Assignor,
    /// Compression codec of the bytes that follow.
    Codec,
    /// It names the configuration whose value follows.
    Configuration,
    /// Its bytes have a separate schema: [`Catalog::payloads`](super::Catalog::payloads) says which.
    Payload,
    /// Type of the resource whose configurations follow.
    ConfigResource,
}

/// A schema that applies to the contents of a bytes field under a condition.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub struct PayloadSchema {
    /// Condition on earlier fields.
    pub condition: PayloadCondition,
    /// Whether the bytes are compressed with the codec named by an earlier field.
    pub is_compressed: bool,
    /// Name of the schema, or one of [`PayloadSchema::REQUEST`], [`PayloadSchema::RESPONSE`], [`PayloadSchema::TOKEN`].
    pub schema: &'static str,
}

/// Selects the schema of a payload.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum PayloadCondition {
    /// The field always has this schema.
    Always,
    /// The group has this protocol type.
    ProtocolType(&'static str),
    /// The group uses this assignor.
    Assignor(&'static str),
}

impl PayloadCondition {
    fn parse(word: &'static str) -> Self {
        match word.strip_prefix("assignor=") {
            Some(name) => Self::Assignor(name),
            None if word == "-" => Self::Always,
            None => Self::ProtocolType(word),
        }
    }
}

impl PayloadSchema {
    /// A complete request: header and body, without the size.
    pub const REQUEST: &'static str = "request";
    /// The complete response to the request in an envelope.
    pub const RESPONSE: &'static str = "response";
    /// A token of the connection's SASL mechanism.
    pub const TOKEN: &'static str = "token";
}

/// Format of the records in an internal topic. The value is the Kafka module that writes them.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum TopicFormat {
    /// The record type in the key selects the schemas of key and value.
    Coordinator(&'static str),
    /// The value starts with its record type.
    Metadata(&'static str),
}

/// A kind of SASL token.
#[derive(Debug)]
struct Token {
    mechanism: &'static str,
    /// The token starts with one of these bytes; `None` if any byte is possible.
    first_bytes: Option<&'static [u8]>,
    schema: &'static str,
}

/// The contents of `schemas/payloads.tsv`.
#[derive(Debug, Default)]
pub(super) struct Payloads {
    fields: HashMap<&'static str, Vec<PayloadSchema>>,
    /// Fields that select the schemas of others.
    roles: HashMap<&'static str, FieldRole>,
    topics: HashMap<&'static [u8], TopicFormat>,
    topic_ids: HashMap<[u8; 16], TopicFormat>,
    controls: HashMap<i16, &'static str>,
    tokens: Vec<Token>,
}

impl Payloads {
    /// Parses the table. The embedded text is checked by tests, so invalid lines are ignored here.
    pub(super) fn parse(text: &'static str) -> Self {
        let mut payloads = Self::default();
        for line in text.lines().filter(|line| !line.starts_with('#')) {
            let mut cells = line.split('\t');
            let (Some(subject), Some(name), Some(condition), Some(target)) =
                (cells.next(), cells.next(), cells.next(), cells.next())
            else {
                continue;
            };
            let format = match condition {
                "coordinator" => TopicFormat::Coordinator(target),
                _ => TopicFormat::Metadata(target),
            };
            match subject {
                "field" | "compressed" => {
                    let condition = PayloadCondition::parse(condition);
                    let payload = PayloadSchema { condition, is_compressed: subject == "compressed", schema: target };
                    payloads.fields.entry(name).or_default().push(payload);
                }
                "assignor" => drop(payloads.roles.insert(name, FieldRole::Assignor)),
                "codec" => drop(payloads.roles.insert(name, FieldRole::Codec)),
                "topic" => drop(payloads.topics.insert(name.as_bytes(), format)),
                "topic-id" => {
                    let id = URL_SAFE_NO_PAD.decode(name).ok().and_then(|bytes| bytes.try_into().ok());
                    payloads.topic_ids.extend(id.map(|id| (id, format)));
                }
                "token" => {
                    let first_bytes = Some(condition.as_bytes()).filter(|bytes| *bytes != b"-");
                    payloads.tokens.push(Token { mechanism: name, first_bytes, schema: target });
                }
                "control" => payloads.controls.extend(name.parse().ok().map(|code: i16| (code, target))),
                _ => {}
            }
        }
        payloads
    }

    /// Candidate schemas for a field, in the order of the table.
    pub(super) fn field(&self, path: &str) -> &[PayloadSchema] {
        self.fields.get(path).map_or_default(Vec::as_slice)
    }

    /// The role that the table gives to a field.
    pub(super) fn role(&self, path: &str) -> FieldRole {
        if self.fields.contains_key(path) {
            return FieldRole::Payload;
        }
        self.roles.get(path).copied().unwrap_or_default()
    }

    pub(super) fn topic(&self, name: &[u8]) -> Option<TopicFormat> {
        self.topics.get(name).copied()
    }

    pub(super) fn topic_formats(&self) -> impl Iterator<Item = TopicFormat> {
        self.topics.values().copied()
    }

    pub(super) fn token_schemas(&self) -> impl Iterator<Item = &'static str> {
        self.tokens.iter().map(|token| token.schema)
    }

    pub(super) fn topic_id(&self, id: [u8; 16]) -> Option<TopicFormat> {
        self.topic_ids.get(&id).copied()
    }

    /// The schema of a SASL token. The mechanism is empty if it is unknown.
    pub(super) fn token(&self, mechanism: &str, token: &[u8]) -> Option<&'static str> {
        // The structure of a Kerberos token leaves no doubt about its mechanism.
        if mechanism == kerberos::MECHANISM || mechanism.is_empty() {
            return kerberos::split_token(token).map(|token| token.schema);
        }
        let starts_with = |bytes: &[u8]| token.first().is_some_and(|first| bytes.contains(first));
        let matches = |known: &&Token| known.mechanism == mechanism && known.first_bytes.is_none_or(starts_with);
        self.tokens.iter().find(matches).map(|known| known.schema)
    }

    pub(super) fn control(&self, code: i16) -> Option<&'static str> {
        self.controls.get(&code).copied()
    }
}

#[cfg(test)]
mod tests {
    use super::super::{Catalog, Type};
    use super::*;

    /// A misspelled name would silently disable its line.
    #[test]
    fn every_line_refers_to_an_existing_field_and_schema() {
        let catalog = Catalog::builtin();
        let payloads = Payloads::parse(include_str!("../../schemas/payloads.tsv"));
        assert_eq!((payloads.topics.len(), payloads.topic_ids.len(), payloads.controls.len()), (5, 1, 7));
        let fields = payloads.fields.values().flatten().map(|payload| payload.schema);
        let tokens = payloads.tokens.iter().map(|token| token.schema);
        let is_schema =
            |name: &&str| ![PayloadSchema::REQUEST, PayloadSchema::RESPONSE, PayloadSchema::TOKEN].contains(name);
        for name in fields.chain(payloads.controls.values().copied()).chain(tokens).filter(is_schema) {
            assert!(catalog.schema(name).is_some(), "{name}");
        }
        let type_of = |path: &str| {
            let message = path.split('.').next().unwrap();
            let plan = catalog.plan(message, catalog.versions(message).last).unwrap();
            let field = plan.fields().iter().find(|field| &*field.path == path);
            field.unwrap_or_else(|| panic!("{path}")).ty
        };
        for path in payloads.fields.keys() {
            std::assert_matches!(type_of(path), Type::Bytes | Type::CompactBytes | Type::Raw, "{path}");
        }
        for (path, role) in &payloads.roles {
            let expected = match role {
                FieldRole::Assignor => matches!(type_of(path), Type::String | Type::CompactString),
                _ => type_of(path) == Type::Int8,
            };
            assert!(expected, "{path}");
        }
    }
}
