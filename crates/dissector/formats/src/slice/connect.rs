//! Finds the secrets in the records in which Kafka Connect stores its configuration.
//!
//! The name of their topic is free, so they are recognized by their form, which Kafka's `KafkaConfigBackingStore` defines:
//!
//! | key | value |
//! | --- | --- |
//! | `connector-NAME`, `task-NAME-NUMBER` | `{"properties":{"SETTING":"VALUE",…}}` |
//! | `session-key` | `{"key":"BASE64","algorithm":"HmacSHA256",…}` |
//!
//! If the worker's internal converter writes schemas, these values are the `payload` of an outer object.

use std::fmt;
use std::ops::Range;

use kafkascope_protocol::dissect::{
    DecodeOptions, Member, Part, PlainRecord, SecretSet, Span, Value, Visitor, dissect, embedded_passwords,
};
use kafkascope_protocol::protocol::Catalog;
use kafkascope_protocol::values::framing::RecordPart;
use kafkascope_query::filter::record::part_of;
use kafkascope_traffic::conversation::Message;
use memchr::memmem;
use serde::de::{Deserializer, MapAccess};
use serde_json::value::RawValue;

/// What the key of a record says about its value.
#[derive(Debug, Clone, Copy)]
enum Form {
    Settings,
    SessionKey,
}

/// Follows the keys and values of a message's records.
#[derive(Debug, Default)]
pub(super) struct Records {
    /// The form that the key of the current record announces for its value.
    form: Option<Form>,
}

impl Records {
    /// Takes the next key or value, and returns where it has secrets. Their bytes are the contents of JSON strings.
    pub(super) fn secrets_in(&mut self, part: RecordPart, bytes: &[u8], catalog: &Catalog) -> Vec<Range<usize>> {
        if part == RecordPart::Key {
            self.form = Form::of(bytes);
            return Vec::new();
        }
        self.form.take().map_or_else(Vec::new, |form| form.secrets_in(bytes, catalog))
    }
}

impl Form {
    fn of(key: &[u8]) -> Option<Self> {
        if key == b"session-key" {
            return Some(Self::SessionKey);
        }
        (key.starts_with(b"connector-") || key.starts_with(b"task-")).then_some(Self::Settings)
    }

    fn secrets_in(self, value: &[u8], catalog: &Catalog) -> Vec<Range<usize>> {
        let outer = members(value);
        let fields = named(&outer, "payload").next().map_or(outer, |payload| members(payload));
        let secrets: Vec<&[u8]> = match self {
            Self::SessionKey if named(&fields, "algorithm").next().is_none() => Vec::new(),
            Self::SessionKey => named(&fields, "key").filter_map(string_contents).collect(),
            Self::Settings => named(&fields, "properties")
                .flat_map(members)
                .filter_map(|(name, value)| Some(secrets_of_setting(&name, string_contents(value)?, catalog)))
                .flatten()
                .collect(),
        };
        let range = |secret: &[u8]| {
            let start = secret.as_ptr().addr() - value.as_ptr().addr();
            start..start + secret.len()
        };
        secrets.into_iter().map(range).collect()
    }
}

/// Last words of settings that say something about a secret, as in `token.timeout.ms`. Their values are ordinary words and
/// numbers, which must not be masked throughout a capture.
const ABOUT_SECRETS: [&str; 19] = [
    "class",
    "enabled",
    "endpoint",
    "file",
    "location",
    "mode",
    "ms",
    "name",
    "path",
    "policy",
    "provider",
    "seconds",
    "source",
    "timeout",
    "tokenizer",
    "type",
    "uri",
    "url",
    "username",
];

/// The value of a sensitive setting, or the passwords in a URL.
fn secrets_of_setting<'v>(name: &str, value: &'v [u8], catalog: &Catalog) -> Vec<&'v [u8]> {
    // `${file:/secrets.properties:password}` only says where the worker finds the value.
    let is_reference = |text: &[u8]| text.starts_with(b"${") && memchr::memchr(b'}', text) == Some(text.len() - 1);
    let has_http_login = memmem::find(&value.to_ascii_lowercase(), b"authorization:").is_some();
    let is_url = memmem::find(value, b"://").is_some() || value.starts_with(b"jdbc:");
    let mut secrets = if names_secret(name, catalog) || has_http_login {
        vec![value]
    } else if is_url {
        secrets_of_url(value)
    } else {
        Vec::new()
    };
    secrets.retain(|secret| !secret.is_empty() && !is_reference(secret));
    secrets
}

fn names_secret(name: &str, catalog: &Catalog) -> bool {
    let dotted = dotted(name);
    let last_word = dotted.rsplit('.').next().unwrap_or_default();
    let is_sensitive = catalog.is_sensitive(dotted.as_bytes()) || catalog.is_sensitive(name.as_bytes());
    last_word == "pass" || is_sensitive && !ABOUT_SECRETS.contains(&last_word)
}

/// `accessKey`, `access-key` and `ACCESS_KEY` as `access.key`.
fn dotted(name: &str) -> String {
    let mut dotted = String::new();
    let mut follows_lower_case = false;
    for character in name.chars() {
        if follows_lower_case && character.is_ascii_uppercase() {
            dotted.push('.');
        }
        follows_lower_case = character.is_ascii_lowercase();
        dotted.push(if matches!(character, '_' | '-') { '.' } else { character.to_ascii_lowercase() });
    }
    dotted
}

/// Its passwords, or all of it if it isn't clear where they end.
fn secrets_of_url(url: &[u8]) -> Vec<&[u8]> {
    let passwords = embedded_passwords(&unescaped(url));
    if passwords.is_empty() {
        // Oracle writes `user/password@host`, and people don't escape the slashes in a password.
        let login = url.iter().rposition(|byte| *byte == b'@').and_then(|end| url.get(..end)).unwrap_or_default();
        let after_scheme = memmem::find(login, b"://").and_then(|scheme| login.get(scheme + 3..)).unwrap_or(login);
        return if after_scheme.contains(&b'/') && after_scheme.contains(&b':') { vec![url] } else { Vec::new() };
    }
    // Masking only a part could cut an escape sequence. SQL Server quotes with braces.
    if url.contains(&b'\\') || memmem::find(url, b"={").is_some() {
        return vec![url];
    }
    passwords.into_iter().filter_map(|password| url.get(password)).collect()
}

fn string_contents(json: &[u8]) -> Option<&[u8]> {
    json.strip_prefix(b"\"")?.strip_suffix(b"\"")
}

/// What the contents of a JSON string stand for.
fn unescaped(contents: &[u8]) -> Vec<u8> {
    let json = [b"\"", contents, b"\""].concat();
    serde_json::from_slice::<String>(&json).map_or_else(|_| contents.to_vec(), String::into_bytes)
}

type Members<'j> = Vec<(String, &'j [u8])>;

fn named<'j>(members: &Members<'j>, wanted: &str) -> std::vec::IntoIter<&'j [u8]> {
    members.iter().filter(|(name, _)| name == wanted).map(|(_, value)| *value).collect::<Vec<_>>().into_iter()
}

/// The names and the JSON of an object's members, up to its first mistake. Unlike a map, this has repeated names too.
fn members(json: &[u8]) -> Members<'_> {
    struct Collector<'m, 'j>(&'m mut Members<'j>);

    impl<'j> serde::de::Visitor<'j> for Collector<'_, 'j> {
        type Value = ();

        fn expecting(&self, formatter: &mut fmt::Formatter<'_>) -> fmt::Result {
            formatter.write_str("an object")
        }

        fn visit_map<A: MapAccess<'j>>(self, mut map: A) -> Result<(), A::Error> {
            while let Some((name, value)) = map.next_entry::<String, &RawValue>()? {
                self.0.push((name, value.get().as_bytes()));
            }
            Ok(())
        }
    }

    let mut members = Vec::new();
    // Anything but an object has no members.
    let _ = serde_json::Deserializer::from_slice(json).deserialize_map(Collector(&mut members));
    members
}

/// Adds the secrets in the records of a message to a set. Returns whether it has such records, or may have in bytes that
/// can't be decoded.
pub(super) fn learn<'p>(message: &Message<'_, 'p>, options: DecodeOptions<'p>, secrets: &mut SecretSet) -> bool {
    let options = DecodeOptions { internal_only: false, ..options };
    let mut learner = Learner { options, records: Records::default(), secrets, has_found: false };
    dissect::<dyn Visitor<'p>>(&message.layout, message.frame, &mut learner);
    learner.has_found
}

struct Learner<'s, 'p> {
    options: DecodeOptions<'p>,
    records: Records,
    secrets: &'s mut SecretSet,
    has_found: bool,
}

impl Learner<'_, '_> {
    fn add(&mut self, part: RecordPart, bytes: Option<&[u8]>) {
        let bytes = bytes.unwrap_or_default();
        for range in self.records.secrets_in(part, bytes, self.options.catalog) {
            let secret = bytes.get(range).unwrap_or_default();
            self.secrets.add(secret);
            self.secrets.add(&unescaped(secret));
            self.has_found = true;
        }
    }
}

impl<'p> Visitor<'p> for Learner<'_, 'p> {
    fn options(&self) -> Option<DecodeOptions<'p>> {
        Some(self.options)
    }

    fn takes_plain_records(&self) -> bool {
        true
    }

    fn plain_record(&mut self, record: &PlainRecord<'_>) {
        self.add(RecordPart::Key, record.key);
        self.add(RecordPart::Value, record.value);
    }

    fn value(&mut self, member: Member<'p>, value: Value<'_>, _: Span) {
        if let (Some(part), Value::Bytes(bytes)) = (part_of(member), value) {
            self.add(part, bytes);
        }
    }

    fn part(&mut self, part: Part<'_>, _: Span) {
        if let Part::Partial(bytes) | Part::Undecoded(bytes) | Part::Trailing(bytes) = part {
            let has = |text: &str| memmem::find(bytes, text.as_bytes()).is_some();
            self.has_found |= has("session-key") || has("\"properties\"") && (has("connector-") || has("task-"));
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    fn secrets<'v>(catalog: &Catalog, key: &str, value: &'v str) -> Vec<&'v str> {
        let mut records = Records::default();
        records.secrets_in(RecordPart::Key, key.as_bytes(), catalog);
        let ranges = records.secrets_in(RecordPart::Value, value.as_bytes(), catalog);
        ranges.into_iter().map(|range| &value[range]).collect()
    }

    const SETTINGS: &str = r#"{"properties":{"connection.user":"app","connection.password":"a\"b","ssl.key.password":null,
        "API_KEY":"c","connection.uri":"mongodb://app:d@db","query":"select * from t where user_id=1",
        "database.password":"${file:/secrets:db}","connection.password":"e"}}"#;

    #[test]
    fn finds_secrets_only_in_the_forms_of_connect() {
        let catalog = &Catalog::builtin();
        let expected = [r#"a\"b"#, "c", "d", "e"];
        assert_eq!(secrets(catalog, "connector-jdbc", SETTINGS), expected);
        assert_eq!(secrets(catalog, "task-jdbc-0", &format!(r#"{{"schema":{{}},"payload":{SETTINGS}}}"#)), expected);
        let session = r#"{"key":"c2VjcmV0","algorithm":"HmacSHA256","creation-timestamp":1}"#;
        assert_eq!(secrets(catalog, "session-key", session), ["c2VjcmV0"]);
        for (key, value) in [
            ("order-1", SETTINGS),
            ("session-key", r#"{"key":"basket"}"#),
            ("task-1", r#"{"password":"mine"}"#),
            ("connector-x", "[1]"),
        ] {
            assert_eq!(secrets(catalog, key, value), [""; 0], "{key}");
        }
    }

    #[test]
    fn tells_secrets_from_settings_about_them() {
        let catalog = &Catalog::builtin();
        for (name, value, is_secret) in [
            ("camel.kamelet.aws-s3-sink.accessKey", "a", true),
            ("db.pass", "a", true),
            ("http.headers", "Authorization: Bearer a", true),
            ("connection.url", "jdbc:oracle:thin:scott/a@db:1521/shop", true),
            ("connection.url", "jdbc:sqlserver://db;password={a;b}", true),
            ("connection.url", "mysql://app:a/b@db", true),
            ("connection.url", "jdbc:oracle:thin:@db:1521/shop", false),
            ("token.url", "https://alice@login/token", false),
            ("token.timeout.ms", "300000", false),
            ("secret.name", "orders", false),
            ("tokenizer", "standard", false),
        ] {
            let expected = Vec::from_iter(is_secret.then_some(value.as_bytes()));
            assert_eq!(secrets_of_setting(name, value.as_bytes(), catalog), expected, "{name}={value}");
        }
    }

    #[test]
    fn masking_keeps_any_json_valid() {
        let catalog = &Catalog::builtin();
        let mut random = fastrand::Rng::with_seed(1);
        for _ in 0..5000 {
            let mut value = SETTINGS.as_bytes().to_vec();
            for _ in 0..random.usize(..4) {
                value[random.usize(..SETTINGS.len())] = b"\\\"{}:,=@ ;'"[random.usize(..11)];
            }
            let is_valid = |json: &[u8]| serde_json::from_slice::<serde_json::Value>(json).is_ok();
            let was_valid = is_valid(&value);
            for range in Form::Settings.secrets_in(&value.clone(), catalog) {
                value[range].fill(b'*');
            }
            assert!(is_valid(&value) || !was_valid, "{}", String::from_utf8_lossy(&value));
        }
    }
}
