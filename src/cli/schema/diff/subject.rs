//! Resolves the arguments of `schema diff`.

use std::path::{Path, is_separator};

use anyhow::{Context, bail};
use kafkascope_base::small_file::read_text;
use kafkascope_protocol::protocol::{Catalog, Schema, VersionRange, parse_schema, schema_files};

use super::super::lookup::{self, newest, schema_for, unknown};

/// One side of a comparison.
pub(super) struct Subject {
    /// The argument.
    pub(super) word: String,
    /// Its name in the output.
    pub(super) label: String,
    /// The version to compare.
    pub(super) version: Option<i16>,
    /// One message, both directions of an API, or all messages of a folder.
    pub(super) messages: Vec<Message>,
    /// It is a folder, or all built-in schemas.
    pub(super) is_set: bool,
    /// It comes from the catalog, not from a file.
    pub(super) is_known: bool,
}

/// A message of one side.
#[derive(Clone)]
pub(super) struct Message {
    pub(super) schema: Schema,
    /// The text of its file, unless it comes from the catalog.
    pub(super) source: Option<String>,
}

impl Message {
    fn known(schema: Schema) -> Self {
        Self { schema, source: None }
    }
}

/// Resolves one, two or three arguments to the two sides of a comparison.
pub(super) fn subjects(catalog: &Catalog, words: &[String]) -> anyhow::Result<(Subject, Subject)> {
    let (mut left, mut right) = sides(catalog, words)?;
    if left.label == right.label && !(left.is_known && right.is_known) {
        left.label.clone_from(&left.word);
        right.label.clone_from(&right.word);
    }
    match (left.is_release(), right.is_release()) {
        (true, false) => left.keep_names_of(&right),
        (false, true) => right.keep_names_of(&left),
        _ => {}
    }
    Ok((left, right))
}

impl Subject {
    /// Whether it has all messages of a release. A folder with drafts has only those that change.
    fn is_release(&self) -> bool {
        const IN_EVERY_RELEASE: [&str; 3] = ["RequestHeader", "ProduceRequest", "ApiVersionsRequest"];
        IN_EVERY_RELEASE.into_iter().all(|name| self.has(name))
    }

    fn has(&self, name: &str) -> bool {
        self.messages.iter().any(|message| &*message.schema.name == name)
    }

    /// Leaves out the messages that a draft says nothing about.
    fn keep_names_of(&mut self, draft: &Self) {
        self.messages.retain(|message| draft.has(&message.schema.name));
    }
}

fn sides(catalog: &Catalog, words: &[String]) -> anyhow::Result<(Subject, Subject)> {
    let is_number = |word: &str| word.parse::<i16>().is_ok() && !Path::new(word).exists();
    match words {
        [only] => {
            let right = subject(catalog, only)?;
            if right.is_known {
                bail!("{only} needs a second version, name or file to be compared with");
            }
            let left = if right.is_set { everything(catalog) } else { released(catalog, &right)? };
            Ok((left, right))
        }
        [name, old, new] if is_number(old) && is_number(new) => {
            Ok((subject(catalog, &format!("{name}:{old}"))?, subject(catalog, &format!("{name}:{new}"))?))
        }
        // A number alone would be the key of an API.
        [name, number] | [number, name] if is_number(number) && !is_number(name) => bail!(
            "which versions of {name}? Two versions: kafkascope schema diff {name} 0 {number}; the newest and one \
             other: kafkascope schema diff {name} {name}:{number}"
        ),
        [left, right] => {
            let (left, right) = (subject(catalog, left)?, subject(catalog, right)?);
            match (left.is_set, right.is_set) {
                (false, true) => {
                    let right = same_names(right, &left.messages)?;
                    Ok((left, right))
                }
                (true, false) => Ok((same_names(left, &right.messages)?, right)),
                _ => Ok((left, right)),
            }
        }
        _ => bail!("expected a name and two versions, as in: kafkascope schema diff Metadata 11 12"),
    }
}

/// Reduces a folder to the messages with the same names as others.
fn same_names(folder: Subject, others: &[Message]) -> anyhow::Result<Subject> {
    let is_there = |message: &Message| others.iter().any(|other| other.schema.name == message.schema.name);
    let messages: Vec<Message> = folder.messages.into_iter().filter(is_there).collect();
    if messages.is_empty() {
        let names: Vec<&str> = others.iter().map(|other| &*other.schema.name).collect();
        bail!("{} has no {}", folder.word, names.join(" or "));
    }
    Ok(Subject { messages, is_set: false, ..folder })
}

fn subject(catalog: &Catalog, word: &str) -> anyhow::Result<Subject> {
    let (name, version) = match word.rsplit_once(':').map(|(name, version)| (name, version.parse::<i16>())) {
        Some((name, Ok(version))) if !Path::new(word).exists() => (name, Some(version)),
        _ => (word, None),
    };
    let path = Path::new(name);
    let is_set = path.is_dir();
    let is_path = name.contains(is_separator) || path.extension().is_some_and(|extension| extension == "json");
    if !is_set && !path.is_file() && !is_path {
        return named(catalog, name, version, word);
    }
    let files = if is_set { schema_files(path)? } else { vec![path.to_owned()] };
    let mut messages = Vec::new();
    for file in files {
        let text = read_text(&file).with_context(|| format!("cannot read {}", file.display()))?;
        messages.push(Message { schema: parse_schema(&file.display().to_string(), &text)?, source: Some(text) });
    }
    let label = path.file_name().unwrap_or(path.as_os_str()).display().to_string();
    Ok(Subject { word: word.to_owned(), label, version, messages, is_set, is_known: false })
}

/// A message, or both directions of an API.
fn named(catalog: &Catalog, name: &str, version: Option<i16>, word: &str) -> anyhow::Result<Subject> {
    let names = lookup::messages(catalog, name);
    let Some(first) = names.first() else { return Err(unknown(catalog, name)) };
    let label = known_label(catalog, first);
    let mut messages = Vec::new();
    for name in &names {
        match version {
            None => messages.extend(catalog.schema(name).map(|schema| schema.within(catalog.current_versions(name)))),
            Some(version) => messages.push(schema_for(catalog, name, version)?.clone()),
        }
    }
    let messages = messages.into_iter().map(Message::known).collect();
    Ok(Subject { word: word.to_owned(), label, version, messages, is_set: false, is_known: true })
}

/// The newest release that has a message, or `--schemas`.
fn known_label(catalog: &Catalog, name: &str) -> String {
    let releases = catalog.releases();
    let row = releases.row(name).filter(|_| !catalog.is_overridden(name));
    let alive = row.and_then(|row| row.cells().zip(&releases.names).find(|(cell, _)| !cell.versions.is_empty()));
    alive.map_or_else(|| "--schemas".to_owned(), |(_, release)| format!("Kafka {release}"))
}

/// The released message that a file describes.
fn released(catalog: &Catalog, file: &Subject) -> anyhow::Result<Subject> {
    let name = file.messages.first().map_or_default(|message| message.schema.name.to_string());
    named(catalog, &name, file.version, &name)
        .with_context(|| format!("cannot compare {} with a released message", file.word))
}

/// All messages of the newest release.
fn everything(catalog: &Catalog) -> Subject {
    let current = |name| {
        let (versions, unstable) = newest(catalog, name);
        let schema = catalog.schema(name)?.within(versions);
        Some(Schema { latest_unstable: unstable, ..schema })
    };
    let names = catalog.names().filter(|name| Catalog::has_schema_file(name));
    let messages =
        names.filter_map(current).filter(|schema| schema.valid != VersionRange::NONE).map(Message::known).collect();
    let label = format!("Kafka {}", catalog.releases().names.first().copied().unwrap_or_default());
    Subject { word: label.clone(), label, version: None, messages, is_set: true, is_known: true }
}
