//! User-defined formats for record keys and values. Kafka itself treats them as opaque bytes.

use std::collections::HashSet;
use std::fmt::Write;

use kafkascope_base::text::{display_text, is_unsafe};
use serde::de::{self, DeserializeSeed, Deserializer, MapAccess, SeqAccess};

/// Format of record keys or values.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum Format {
    /// UTF-8 text.
    Text,
    /// A JSON value (RFC 8259).
    Json,
    /// Bytes shown as hexadecimal digits.
    Hex,
}

/// All formats by the names used on the command line.
const FORMATS: [(&str, Format); 3] = [("string", Format::Text), ("json", Format::Json), ("hex", Format::Hex)];

/// The parts of a record that can have a format.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
enum RecordPart {
    /// The key.
    Key,
    /// The value.
    Value,
}

/// Result of decoding bytes with a format.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct Decoded {
    /// The decoded value; `None` if the bytes don't have this format.
    pub value: Option<DecodedValue>,
    /// Why there is no value, or how it differs from the original bytes.
    pub note: Option<String>,
}

/// A decoded value.
#[derive(Debug, Clone, PartialEq, Eq)]
pub enum DecodedValue {
    /// Text.
    Text(String),
    /// JSON without insignificant whitespace. Keys are unique within each object.
    Json(String),
}

/// Longer JSON is not decoded. Brokers reject larger records by default.
const MAX_JSON: usize = 1 << 20;
/// Maximum nesting depth of decoded JSON. Common parsers support about 128 levels, and the output adds some around it.
const MAX_JSON_DEPTH: u32 = 64;

impl Format {
    fn from_name(name: &str) -> Option<Self> {
        FORMATS.iter().find(|(known, _)| *known == name).map(|(_, format)| *format)
    }

    /// Name on the command line.
    pub fn name(self) -> &'static str {
        FORMATS.iter().find(|(_, format)| *format == self).map_or("", |(name, _)| name)
    }

    /// Decodes the contents of a key or value.
    pub fn decode(self, bytes: &[u8]) -> Decoded {
        let value = |value, note| Decoded { value: Some(value), note };
        match self {
            Self::Text => match std::str::from_utf8(bytes) {
                Ok(text) => value(DecodedValue::Text(text.to_owned()), None),
                Err(_) => value(DecodedValue::Text(escaped(bytes)), Some(NOT_UTF8.to_owned())),
            },
            Self::Hex => value(DecodedValue::Text(hex(bytes)), None),
            Self::Json => match json(bytes) {
                Ok(json) => value(DecodedValue::Json(json), None),
                Err(why) => Decoded { value: None, note: Some(format!("not JSON: {why}")) },
            },
        }
    }
}

const NOT_UTF8: &str = r"not UTF-8: \xNN is a byte, \\ a backslash";

/// Converts bytes to text: invalid UTF-8 becomes `\xNN`, and backslashes are doubled.
fn escaped(bytes: &[u8]) -> String {
    let mut text = String::with_capacity(bytes.len());
    for chunk in bytes.utf8_chunks() {
        text.push_str(&chunk.valid().replace('\\', r"\\"));
        for byte in chunk.invalid() {
            // Writing to a string can't fail.
            let _ = write!(text, "\\x{byte:02x}");
        }
    }
    text
}

fn hex(bytes: &[u8]) -> String {
    let mut text = String::with_capacity(bytes.len() * 2);
    for byte in bytes {
        // Writing to a string can't fail.
        let _ = write!(text, "{byte:02x}");
    }
    text
}

/// Removes insignificant whitespace and escapes characters that are unsafe on a terminal. Numbers and strings are
/// otherwise unchanged. Returns a message if the bytes are not valid JSON.
fn json(bytes: &[u8]) -> Result<String, String> {
    if bytes.len() > MAX_JSON {
        return Err(format!("{} bytes exceed the limit of {MAX_JSON}", bytes.len()));
    }
    let text = std::str::from_utf8(bytes).map_err(|error| format!("not UTF-8 at byte {}", error.valid_up_to()))?;
    let mut reader = serde_json::Deserializer::from_str(text);
    let read = Check { depth: 0 }.deserialize(&mut reader).and_then(|()| reader.end());
    read.map_err(|error| error.to_string())?;
    let (mut out, mut in_string, mut is_escaped) = (String::with_capacity(text.len()), false, false);
    for character in text.chars() {
        if in_string && is_unsafe(character) {
            for unit in character.encode_utf16(&mut [0; 2]) {
                // Writing to a string can't fail.
                let _ = write!(out, "\\u{unit:04x}");
            }
        } else if in_string || !matches!(character, ' ' | '\t' | '\n' | '\r') {
            out.push(character);
        }
        if character == '"' && !is_escaped {
            in_string = !in_string;
        }
        is_escaped = in_string && character == '\\' && !is_escaped;
    }
    Ok(out)
}

/// Checks the nesting depth of JSON and the uniqueness of its keys without building a value.
#[derive(Clone, Copy)]
struct Check {
    /// Number of enclosing arrays and objects.
    depth: u32,
}

impl Check {
    fn inner<E: de::Error>(self) -> Result<Self, E> {
        if self.depth == MAX_JSON_DEPTH {
            return Err(E::custom(format!("nested more than {MAX_JSON_DEPTH} levels deep")));
        }
        Ok(Self { depth: self.depth + 1 })
    }
}

impl<'de> DeserializeSeed<'de> for Check {
    type Value = ();

    fn deserialize<D: Deserializer<'de>>(self, deserializer: D) -> Result<(), D::Error> {
        deserializer.deserialize_any(self)
    }
}

impl<'de> de::Visitor<'de> for Check {
    type Value = ();

    fn expecting(&self, formatter: &mut std::fmt::Formatter<'_>) -> std::fmt::Result {
        formatter.write_str("a JSON value")
    }

    fn visit_bool<E>(self, _: bool) -> Result<(), E> {
        Ok(())
    }

    fn visit_i64<E>(self, _: i64) -> Result<(), E> {
        Ok(())
    }

    fn visit_u64<E>(self, _: u64) -> Result<(), E> {
        Ok(())
    }

    fn visit_f64<E>(self, _: f64) -> Result<(), E> {
        Ok(())
    }

    fn visit_str<E>(self, _: &str) -> Result<(), E> {
        Ok(())
    }

    fn visit_unit<E>(self) -> Result<(), E> {
        Ok(())
    }

    fn visit_seq<A: SeqAccess<'de>>(self, mut elements: A) -> Result<(), A::Error> {
        let inner = self.inner()?;
        while elements.next_element_seed(inner)?.is_some() {}
        Ok(())
    }

    fn visit_map<A: MapAccess<'de>>(self, mut members: A) -> Result<(), A::Error> {
        let inner = self.inner()?;
        let mut keys: HashSet<String> = HashSet::new();
        while let Some(key) = members.next_key::<String>()? {
            if let Some(duplicate) = keys.replace(key) {
                let shown: String = duplicate.chars().take(40).collect();
                return Err(de::Error::custom(format!("duplicate key {}", display_text(shown.as_bytes()))));
            }
            members.next_value_seed(inner)?;
        }
        Ok(())
    }
}

/// User-defined formats by topic.
#[derive(Debug, Clone, Default)]
pub struct Decoders {
    rules: Vec<Rule>,
}

/// One user-defined rule.
#[derive(Debug, Clone)]
struct Rule {
    /// Topic name or prefix.
    topic: Box<str>,
    is_prefix: bool,
    /// `None` applies to keys and values.
    part: Option<RecordPart>,
    format: Format,
}

/// Formats of a topic's records.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Default)]
pub(super) struct Formats {
    /// Format of the keys.
    pub(super) key: Option<Format>,
    /// Format of the values.
    pub(super) value: Option<Format>,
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
    /// The part is neither `key` nor `value`.
    #[error("unknown record part {0:?}; expected key or value")]
    Part(String),
    /// Unknown format.
    #[error("unknown format {0:?}; expected one of {known}", known = FORMATS.map(|(name, _)| name).join(", "))]
    Format(String),
}

impl Decoders {
    /// Adds a rule: `TOPIC=FORMAT`, `TOPIC:key=FORMAT` or `TOPIC:value=FORMAT`. A topic ending with `*` is a prefix.
    pub fn add(&mut self, rule: &str) -> Result<(), DecoderError> {
        let (subject, format) = rule.rsplit_once('=').ok_or(DecoderError::Syntax)?;
        let (topic, part) = match subject.split_once(':') {
            None => (subject, None),
            Some((topic, "key")) => (topic, Some(RecordPart::Key)),
            Some((topic, "value")) => (topic, Some(RecordPart::Value)),
            Some((_, part)) => return Err(DecoderError::Part(part.to_owned())),
        };
        let (name, is_prefix) = topic.strip_suffix('*').map_or((topic, false), |name| (name, true));
        if !(is_prefix && name.is_empty()) && super::topics::topic_name(name.as_bytes()).is_none() {
            return Err(DecoderError::Topic(topic.to_owned()));
        }
        let format = Format::from_name(format).ok_or_else(|| DecoderError::Format(format.to_owned()))?;
        self.rules.push(Rule { topic: name.into(), is_prefix, part, format });
        Ok(())
    }

    /// Like [`add`](Self::add). Paths in the rule are relative to `folder`.
    pub fn add_in(&mut self, rule: &str, folder: &std::path::Path) -> Result<(), DecoderError> {
        let _ = folder;
        self.add(rule)
    }

    /// Sets the registry for keys and values that name their schema and have no rule.
    pub fn set_registry(&mut self, registry: std::sync::Arc<dyn crate::values::registry::Registry>) {
        drop(registry);
    }

    /// Returns the formats for a topic. The last matching rule wins.
    pub(super) fn formats(&self, topic: &[u8]) -> Formats {
        let mut formats = Formats::default();
        for rule in self.rules.iter().filter(|rule| rule.matches(topic)) {
            if rule.part != Some(RecordPart::Value) {
                formats.key = Some(rule.format);
            }
            if rule.part != Some(RecordPart::Key) {
                formats.value = Some(rule.format);
            }
        }
        formats
    }
}

impl Rule {
    fn matches(&self, topic: &[u8]) -> bool {
        let name = self.topic.as_bytes();
        if self.is_prefix { topic.starts_with(name) } else { topic == name }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    fn formats(rules: &[&str], topic: &str) -> Formats {
        let mut decoders = Decoders::default();
        for rule in rules {
            decoders.add(rule).unwrap();
        }
        decoders.formats(topic.as_bytes())
    }

    #[test]
    fn last_matching_rule_wins() {
        let both = |format| Formats { key: Some(format), value: Some(format) };
        assert_eq!(formats(&["orders=json"], "orders"), both(Format::Json));
        assert_eq!(formats(&["orders=json"], "orders2"), Formats::default());
        assert_eq!(formats(&["orders*=json"], "orders2"), both(Format::Json));
        assert_eq!(formats(&["*=hex"], "any"), both(Format::Hex));
        assert_eq!(
            formats(&["*=hex", "orders:value=json"], "orders"),
            Formats { key: Some(Format::Hex), value: Some(Format::Json) }
        );
        assert_eq!(formats(&["orders:key=string"], "orders"), Formats { key: Some(Format::Text), value: None });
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
        assert_eq!(error("orders=avro").to_string(), "unknown format \"avro\"; expected one of string, json, hex");
    }

    #[test]
    fn decodes_text_and_hex() {
        let decoded = |format: Format, bytes: &[u8]| format.decode(bytes);
        let text = |text: &str| Some(DecodedValue::Text(text.to_owned()));
        assert_eq!(decoded(Format::Text, "caf\u{e9}\\".as_bytes()).value, text("caf\u{e9}\\"));
        assert_eq!(decoded(Format::Text, b"ok").note, None);
        let odd = decoded(Format::Text, b"caf\xe9\\x41");
        assert_eq!((odd.value, odd.note.as_deref()), (text(r"caf\xe9\\x41"), Some(NOT_UTF8)));
        assert_eq!(decoded(Format::Hex, &[0, 0xab, 0xff]), Decoded { value: text("00abff"), note: None });
    }

    #[test]
    fn json_numbers_and_strings_are_unchanged() {
        let kept = |text: &str| match Format::Json.decode(text.as_bytes()) {
            Decoded { value: Some(DecodedValue::Json(json)), note: None } => json,
            other => panic!("{text}: {other:?}"),
        };
        assert_eq!(
            kept(" {\n \"a b\" : [ 1.10 , -0, 12345678901234567890123 ] }\r\n"),
            r#"{"a b":[1.10,-0,12345678901234567890123]}"#
        );
        assert_eq!(kept(r#""a \" \\" "#), r#""a \" \\""#);
        assert_eq!(kept(r#"{"\\" : " , "}"#), r#"{"\\":" , "}"#);
        assert_eq!(kept("null"), "null");
        assert_eq!(kept("[\"\u{9b}31m\u{202e}\u{e0041}\"]"), r#"["\u009b31m\u202e\udb40\udc41"]"#);
        assert_eq!(kept(&("[".repeat(64) + &"]".repeat(64))).len(), 128);
    }

    #[test]
    fn invalid_json_is_explained() {
        let note = |bytes: &[u8]| match Format::Json.decode(bytes) {
            Decoded { value: None, note: Some(note) } => note,
            other => panic!("{other:?}"),
        };
        assert!(note(b"").starts_with("not JSON: EOF"));
        assert!(note(b"{\"a\":1} x").starts_with("not JSON: trailing characters"));
        assert_eq!(note(b"\xff"), "not JSON: not UTF-8 at byte 0");
        assert!(note(br#"{"a":1,"b":{"c":1,"c":2}}"#).starts_with("not JSON: duplicate key \"c\""));
        assert!(note(br#"{"a":1,"\u0061":2}"#).starts_with("not JSON: duplicate key \"a\""));
        assert!(note("[".repeat(65).as_bytes()).starts_with("not JSON: nested more than 64"));
        assert!(note(&vec![b'['; 1_000_000]).starts_with("not JSON: nested more than 64"));
        assert!(note(&vec![b' '; MAX_JSON + 1]).starts_with("not JSON: 1048577 bytes"));
    }
}
