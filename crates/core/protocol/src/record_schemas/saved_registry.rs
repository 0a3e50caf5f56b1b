//! A registry in a file: saved answers of `GET /schemas`, or the values of the `_schemas` topic.

#[cfg(test)]
mod tests;

use std::borrow::Cow;
use std::collections::{BTreeMap, BTreeSet, HashMap};
use std::fmt;
use std::path::Path;
use std::sync::{Arc, OnceLock};

use kafkascope_base::text::escaped;
use kafkascope_base::units::counted;
use kafkascope_base::{saved_text, small_file};
use serde::de::{Deserializer, SeqAccess, Visitor};
use serde_json::Value;
use serde_json::value::RawValue;

use super::proto::message_names;
use super::registry::{
    LookupError, Reference, Registered, Registry, Row, SchemaId, SchemaType, ServerError, Subject, number,
};

/// Number of rows after which Confluent's registry ends a list without saying so.
const SERVER_PAGE: usize = 1000;

/// Schemas that were saved from a registry.
#[derive(Default)]
pub struct SavedRegistry {
    /// By id, then by context.
    ids: HashMap<SchemaId, BTreeMap<String, Entry>>,
    /// By qualified subject.
    subjects: HashMap<String, Versions>,
    /// The last list has as many rows as a full page.
    is_cut: bool,
    /// Rows whose id or schema can't be read.
    damaged_rows: usize,
    /// Protobuf schemas by the full names of their messages. Only an `Any` needs them.
    messages: OnceLock<HashMap<String, Lookup>>,
}

type Lookup = Arc<Result<Registered, LookupError>>;

/// What an id means in one context.
struct Entry {
    schema: Lookup,
    /// How many versions of each subject have the id. The names lack the context.
    subjects: BTreeMap<String, usize>,
    /// Rows disagree about the schema.
    has_conflict: bool,
}

/// The versions of a subject.
#[derive(Default)]
struct Versions {
    all: BTreeMap<i32, Version>,
    /// The numbers of those that aren't soft-deleted.
    live: BTreeSet<i32>,
}

impl Versions {
    fn latest(&self) -> Option<&Version> {
        self.all.get(self.live.last()?)
    }
}

struct Version {
    schema: Lookup,
    /// Its number and its GUID.
    ids: [Option<SchemaId>; 2],
}

impl SavedRegistry {
    /// Size limit of a file, in bytes.
    pub const MAX_SIZE: u64 = 512 << 20;

    /// Reads a file in UTF-8 or UTF-16. Errors don't include its name.
    pub fn read(path: &Path) -> Result<Self, String> {
        let bytes = small_file::read(path, Self::MAX_SIZE).map_err(|error| error.to_string())?;
        let text = saved_text::decode(&bytes).map_err(|error| error.to_string())?;
        drop(bytes);
        Self::parse(&text)
    }

    /// Reads a sequence of JSON values: rows, or arrays of rows. Of the values without a schema, only the
    /// deletions of the `_schemas` topic count.
    pub fn parse(text: &str) -> Result<Self, String> {
        let mut loader = Loader::default();
        let text = text.trim_start_matches('\u{feff}');
        if text.trim_start().starts_with('<') {
            return Err(format!("HTML or XML instead of JSON; {EXPECTED}"));
        }
        for value in serde_json::Deserializer::from_str(&with_json_nulls(text)).into_iter::<&RawValue>() {
            let value = value.map_err(|error| {
                if error.is_eof() { format!("truncated JSON: {error}") } else { format!("invalid JSON: {error}") }
            })?;
            if value.get().starts_with('[') {
                let rows = value.deserialize_seq(&mut loader).map_err(|error| error.to_string())?;
                loader.registry.is_cut = rows == SERVER_PAGE;
                loader.has_empty_list |= rows == 0;
            } else {
                loader.add(value);
            }
        }
        loader.finish()
    }

    /// Returns whether the row has a name by which it can be found.
    fn insert(&mut self, row: Row) -> bool {
        let (ids, version, is_deleted) =
            ([row.id.map(SchemaId::Number), row.guid.map(SchemaId::Guid)], row.version, row.is_deleted);
        let qualified = row.subject.clone();
        let subject = Subject::parse(qualified.as_deref().unwrap_or_default());
        let mut schema = Arc::new(row.into_schema());
        for id in ids.into_iter().flatten() {
            let entry = self.ids.entry(id).or_default().entry(subject.context.to_owned()).or_insert_with(|| Entry {
                schema: Arc::clone(&schema),
                subjects: BTreeMap::new(),
                has_conflict: false,
            });
            *entry.subjects.entry(subject.name.to_owned()).or_default() += 1;
            if entry.schema == schema {
                schema = Arc::clone(&entry.schema);
            } else if entry.schema.is_err() {
                entry.schema = Arc::clone(&schema);
            } else {
                entry.has_conflict |= schema.is_ok();
            }
        }
        let version = if qualified.is_some() { version } else { None };
        if let Some(version) = version {
            // In the `_schemas` topic, a later row replaces an earlier one.
            let versions = self.subjects.entry(subject.to_string()).or_default();
            if is_deleted {
                versions.live.remove(&version);
            } else {
                versions.live.insert(version);
            }
            let replaced = versions.all.insert(version, Version { schema, ids });
            if replaced.is_some_and(|replaced| replaced.ids == ids) {
                self.release_ids(subject, ids);
            }
        }
        version.is_some() || ids.iter().any(Option::is_some)
    }

    /// Soft-deletes the versions of a subject up to the `last` one.
    fn delete_subject(&mut self, subject: Subject<'_>, last: i32) {
        let Some(versions) = self.subjects.get_mut(&subject.to_string()) else { return };
        while versions.live.first().is_some_and(|first| *first <= last) {
            versions.live.pop_first();
        }
    }

    /// Deletes a version permanently.
    fn remove_version(&mut self, subject: Subject<'_>, version: i32) {
        let Some(versions) = self.subjects.get_mut(&subject.to_string()) else { return };
        versions.live.remove(&version);
        if let Some(removed) = versions.all.remove(&version) {
            self.release_ids(subject, removed.ids);
        }
    }

    /// Takes back one use of the ids by a subject. An id is gone when no version has it.
    fn release_ids(&mut self, subject: Subject<'_>, ids: [Option<SchemaId>; 2]) {
        for id in ids.iter().flatten() {
            let Some(contexts) = self.ids.get_mut(id) else { continue };
            let Some(Entry { subjects, .. }) = contexts.get_mut(subject.context) else { continue };
            let Some(uses) = subjects.get_mut(subject.name) else { continue };
            *uses -= 1;
            if *uses == 0 {
                subjects.remove(subject.name);
            }
            if subjects.is_empty() {
                contexts.remove(subject.context);
            }
        }
    }

    /// Of several schemas with a message, takes the one that was registered last.
    fn index_messages(&self) -> HashMap<String, Lookup> {
        let mut entries: Vec<_> = self
            .ids
            .iter()
            .flat_map(|(id, contexts)| contexts.iter().map(move |(context, entry)| (id, context, entry)))
            .collect();
        entries.sort_by_key(|(id, context, _)| match id {
            SchemaId::Guid(guid) => (context.is_empty(), None, *context, *guid),
            SchemaId::Number(number) => (context.is_empty(), Some(*number), *context, [0; 16]),
        });
        let mut messages = HashMap::new();
        for (_, _, entry) in entries {
            if let Ok(Registered { ty: SchemaType::Protobuf, text, .. }) = &*entry.schema {
                messages.extend(message_names(text).into_iter().map(|name| (name, Arc::clone(&entry.schema))));
            }
        }
        messages
    }

    fn missing(&self) -> LookupError {
        if self.damaged_rows > 0 {
            let rows = counted(self.damaged_rows as u64, "row", "rows");
            return LookupError::Unusable(format!(
                "not in the registry file, which has {rows} without a valid `id` or `schema`"
            ));
        }
        if !self.is_cut {
            return LookupError::Missing;
        }
        LookupError::Unusable(format!(
            "not in the registry file, which the server probably cut at {SERVER_PAGE} rows; save all of them with \
             `kafkascope schema fetch`"
        ))
    }
}

impl Registry for SavedRegistry {
    fn schema(&self, id: SchemaId, subject: Option<&str>) -> Result<Registered, LookupError> {
        // Ids are only unique within a context. The one with the topic's subject is preferred, then the default one.
        // Other contexts only count if they agree on the schema.
        let mut candidates: Vec<(&String, &Entry)> = self.ids.get(&id).into_iter().flatten().collect();
        let mut prefer = |is_better: &dyn Fn(&str, &Entry) -> bool| {
            if candidates.iter().any(|(context, entry)| is_better(context, entry)) {
                candidates.retain(|(context, entry)| is_better(context, entry));
            }
        };
        if let Some(subject) = subject.map(Subject::parse) {
            prefer(&|context, _| !context.is_empty() && context == subject.context);
            prefer(&|_, entry| entry.subjects.contains_key(subject.name));
        }
        prefer(&|context, _| context.is_empty());
        let Some(((first, entry), others)) = candidates.split_first() else { return Err(self.missing()) };
        // A GUID is a hash of the schema, so any context will do.
        if matches!(id, SchemaId::Number(_))
            && let Some((second, _)) = others.iter().find(|(_, other)| other.schema != entry.schema)
        {
            let (first, second) = (escaped(first), escaped(second));
            return Err(LookupError::Unusable(format!(
                "ambiguous: the contexts .{first} and .{second} have different schemas with this id"
            )));
        }
        if entry.has_conflict {
            return Err(LookupError::Unusable(
                "ambiguous: the registry file has different schemas with this id".into(),
            ));
        }
        Result::clone(&entry.schema)
    }

    fn reference(&self, reference: &Reference) -> Result<Registered, LookupError> {
        let versions = self.subjects.get(&Subject::parse(&reference.subject).to_string());
        let found = versions.and_then(|versions| match reference.version {
            -1 => versions.latest().or_else(|| versions.all.values().next_back()),
            version => versions.all.get(&version),
        });
        found.map_or_else(|| Err(self.missing()), |version| Result::clone(&version.schema))
    }

    fn latest(&self, subject: &str) -> Result<Registered, LookupError> {
        let versions = self.subjects.get(&Subject::parse(subject).to_string()).ok_or_else(|| self.missing())?;
        let found = versions.latest().ok_or(LookupError::Missing)?;
        Result::clone(&found.schema)
    }

    fn message(&self, name: &str) -> Result<Registered, LookupError> {
        let own = self.reference(&Reference { name: String::new(), subject: name.to_owned(), version: -1 });
        own.ok().filter(|schema| schema.ty == SchemaType::Protobuf).map_or_else(
            || {
                self.messages
                    .get_or_init(|| self.index_messages())
                    .get(name)
                    .map_or(Err(LookupError::Missing), |found| Result::clone(found))
            },
            Ok,
        )
    }

    fn is_remote(&self) -> bool {
        false
    }
}

impl fmt::Debug for SavedRegistry {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.debug_struct("SavedRegistry").field("subjects", &self.subjects.len()).finish_non_exhaustive()
    }
}

const EXPECTED: &str = "expected the answer of GET /schemas, or the output of `kafkascope schema fetch`";

/// `kcat -Z` prints a tombstone as `NULL`. At the end of a line, that can't be inside of a JSON string.
fn with_json_nulls(text: &str) -> Cow<'_, str> {
    if !text.lines().any(|line| line.ends_with("NULL")) {
        return Cow::Borrowed(text);
    }
    let mut json = String::with_capacity(text.len());
    for line in text.lines() {
        match line.strip_suffix("NULL") {
            Some(key) => json.extend([key, "null\n"]),
            None => json.extend([line, "\n"]),
        }
    }
    Cow::Owned(json)
}

/// Collects rows, and what is needed to explain a file without any.
#[derive(Default)]
struct Loader {
    registry: SavedRegistry,
    has_rows: bool,
    has_nameless_row: bool,
    has_empty_list: bool,
    error: Option<ServerError>,
    /// The previous value, if it was the key of a schema in the `_schemas` topic.
    schema_key: Option<(String, i32)>,
    /// If there are any, keys precede their values.
    keys_before_first_row: usize,
}

impl Loader {
    fn add(&mut self, value: &RawValue) {
        let key = self.schema_key.take();
        if value.get() == "null" {
            return self.add_tombstone(key);
        }
        if !value.get().starts_with('{') {
            return;
        }
        let Ok(json) = serde_json::from_str::<Value>(value.get()) else { return self.registry.damaged_rows += 1 };
        if json.get("keytype").is_some() {
            self.keys_before_first_row += usize::from(!self.has_rows);
            self.add_empty_value(key);
        }
        let row = Row::from_json(&json);
        if row.is_none() {
            self.add_deletion(&json);
        }
        // The `_schemas` topic also has rows without either, such as settings.
        let is_damaged = row.as_ref().map_or(json.get("id").is_some(), |row| row.id.is_none() && row.guid.is_none());
        self.registry.damaged_rows += usize::from(is_damaged);
        match row.map(|row| self.registry.insert(row)) {
            Some(true) => self.has_rows = true,
            Some(false) => self.has_nameless_row = true,
            None => self.error = self.error.take().or_else(|| ServerError::from_json(&json)),
        }
    }

    /// kcat prints nothing for a tombstone. If values come first, the key belongs to the previous one instead.
    fn add_empty_value(&mut self, schema_key: Option<(String, i32)>) {
        if self.keys_before_first_row > 0 {
            self.add_tombstone(schema_key);
        }
    }

    /// A tombstone deletes the version in its key permanently.
    fn add_tombstone(&mut self, schema_key: Option<(String, i32)>) {
        if let Some((subject, version)) = schema_key {
            self.registry.remove_version(Subject::parse(&subject), version);
        }
    }

    /// Reads the keys and values of the `_schemas` topic that name a version, but have no schema.
    fn add_deletion(&mut self, json: &Value) {
        let text = |key| json.get(key).and_then(Value::as_str);
        let (Some(subject), Some(version)) = (text("subject"), number(json, "version")) else { return };
        // A reference to a schema also has a subject and a version.
        let names_schema = json.get("id").is_some() || json.get("name").is_some();
        match text("keytype") {
            Some("SCHEMA") => self.schema_key = Some((subject.to_owned(), version)),
            // This is the value of a record with the key type `DELETE_SUBJECT`.
            None if !names_schema => self.registry.delete_subject(Subject::parse(subject), version),
            _ => {}
        }
    }

    fn finish(mut self) -> Result<SavedRegistry, String> {
        let key_without_value = self.schema_key.take();
        self.add_empty_value(key_without_value);
        // Also among valid pages, because the rows of one page are missing.
        if let Some(ServerError { code, message }) = self.error {
            return Err(format!("the file has an error of the registry instead of schemas: {message} (code {code})"));
        }
        if self.has_rows || self.has_empty_list {
            return Ok(self.registry);
        }
        let problem = if self.has_nameless_row { "the schema has no `id`" } else { "no registered schemas" };
        Err(format!("{problem}; {EXPECTED}"))
    }
}

/// Adds the rows of an array one at a time, and counts them.
impl<'de> Visitor<'de> for &mut Loader {
    type Value = usize;

    fn expecting(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str("an array")
    }

    fn visit_seq<A: SeqAccess<'de>>(self, mut rows: A) -> Result<usize, A::Error> {
        let mut count = 0;
        while let Some(row) = rows.next_element()? {
            self.add(row);
            count += 1;
        }
        Ok(count)
    }
}
