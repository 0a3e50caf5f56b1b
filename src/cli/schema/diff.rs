//! `kafkascope schema diff`: compares versions, drafts and releases.

mod html;
mod report;
mod subject;
mod text;
mod wording;

use anyhow::bail;
use kafkascope_protocol::protocol::diff::{compare, compare_versions};
use kafkascope_protocol::protocol::{Catalog, Schema, VersionNote};

use super::lookup::Style;
use crate::cli::catalog::note_unknown_attributes;
use crate::cli::formats::SchemaDiffFormat;
use crate::cli::terminal::Terminal;
use report::{Report, Section, SetSummary};
use subject::{Message, Subject, subjects};
use wording::wire_sentence;

pub(super) fn output(
    catalog: &Catalog,
    what: &[String],
    (format, descriptions): (SchemaDiffFormat, bool),
    style: Style,
    terminal: Terminal,
) -> anyhow::Result<String> {
    let (left, right) = subjects(catalog, what)?;
    let files = [&left, &right].into_iter().filter(|subject| !subject.is_known);
    let messages = files.flat_map(|subject| &subject.messages);
    note_unknown_attributes(messages.flat_map(|message| &message.schema.unknown_attributes), terminal);
    let report = if left.is_set || right.is_set {
        sets(&left, &right, descriptions)
    } else {
        messages_of(catalog, &left, &right)?
    };
    Ok(match format {
        SchemaDiffFormat::Text => text::text(&report, descriptions, style),
        SchemaDiffFormat::Html => html::page(&report, descriptions)?,
    })
}

/// Compares single messages, or both directions of an API.
fn messages_of(catalog: &Catalog, left: &Subject, right: &Subject) -> anyhow::Result<Report> {
    // Built-in schemas have our own descriptions. Drafts without any get them, too, so that they don't differ.
    let described = |message: &Message| {
        let Message { schema, source } = message.clone();
        let schema = if left.is_known || right.is_known { catalog.glossary().explain(schema) } else { schema };
        Message { schema, source }
    };
    let section = |(old, new)| pair(catalog, (left, described(old)), (right, described(new)));
    let sections = pairs(left, right).into_iter().map(section).collect::<anyhow::Result<Vec<_>>>()?;
    let title = match sections.as_slice() {
        [] => bail!("cannot compare {} with {}: one is a request, the other a response", left.word, right.word),
        [only] => only.title.clone(),
        _ => [left, right].map(|side| if side.is_known { &*side.word } else { &*side.label }).join(" -> "),
    };
    Ok(Report { title, sections, set: None })
}

/// The messages to compare: the only ones, or those of the same direction.
fn pairs<'s>(left: &'s Subject, right: &'s Subject) -> Vec<(&'s Message, &'s Message)> {
    if let ([old], [new]) = (left.messages.as_slice(), right.messages.as_slice()) {
        return vec![(old, new)];
    }
    let partner = |old: &Message| right.messages.iter().find(|new| new.schema.kind == old.schema.kind);
    left.messages.iter().filter_map(|old| Some((old, partner(old)?))).collect()
}

fn pair(
    catalog: &Catalog,
    (left, before): (&Subject, Message),
    (right, after): (&Subject, Message),
) -> anyhow::Result<Section> {
    let (old, new) = (&before.schema, &after.schema);
    let is_same = old.name == new.name;
    let is_one_message = is_same && left.is_known && right.is_known;
    // A draft without a version takes that of the other side, if it has it. A built-in message takes its newest, because
    // it would otherwise be compared with itself.
    let near = |schema: &Schema, version| {
        if !is_one_message && schema.valid.contains(version) { version } else { schema.valid.last }
    };
    let versions = match (left.version, right.version) {
        (None, None) => None,
        (Some(old_version), Some(new_version)) => Some((old_version, new_version)),
        (Some(version), None) => Some((version, near(new, version))),
        (None, Some(version)) => Some((near(old, version), version)),
    };
    let (title, comparison) = match versions {
        None if is_same => (format!("{}: {} -> {}", new.name, left.label, right.label), compare(old, new)),
        None => (format!("{} ({}) -> {} ({})", old.name, left.label, new.name, right.label), compare(old, new)),
        Some((old_version, new_version)) => {
            for (schema, version) in [(old, old_version), (new, new_version)] {
                if !schema.valid.contains(version) {
                    bail!("{} has no version {version}; known versions: {}", schema.name, schema.valid);
                }
            }
            let title = if is_one_message {
                format!("{}: v{old_version} -> v{new_version}", new.name)
            } else {
                let (old, new) = (&old.name, &new.name);
                format!("{old} v{old_version} ({}) -> {new} v{new_version} ({})", left.label, right.label)
            };
            (title, compare_versions((old, old_version), (new, new_version)))
        }
    };
    // The history says nothing about files, or about the way from one message to another.
    let notes = match versions {
        Some(versions) if is_one_message => notes_between(catalog, &new.name, versions),
        _ => Vec::new(),
    };
    let wire = wire_sentence(&comparison.wire, versions.is_some(), left, right);
    Ok(Section { title, old: before, new: after, versions, comparison, compares_descriptions: true, notes, wire })
}

/// The notes of the versions after the lower one, up to the higher one.
fn notes_between(catalog: &Catalog, message: &str, (one, other): (i16, i16)) -> Vec<VersionNote> {
    let mut notes = catalog.history(message);
    notes.retain(|note| one.min(other) < note.version && note.version <= one.max(other));
    notes
}

/// Compares folders, or the built-in schemas with a folder. Messages are matched by name.
fn sets(left: &Subject, right: &Subject, descriptions: bool) -> Report {
    // Messages without versions were removed.
    let [old_messages, new_messages] = [left, right]
        .map(|subject| subject.messages.iter().filter(|message| !message.schema.valid.is_empty()).collect::<Vec<_>>());
    // The built-in schemas don't have Kafka's descriptions.
    let compares_descriptions = descriptions && !left.is_known && !right.is_known;
    let (mut same, mut sections, mut added) = (0, Vec::new(), Vec::new());
    for &new in &new_messages {
        let Some(&old) = old_messages.iter().find(|old| old.schema.name == new.schema.name) else {
            added.push(new);
            continue;
        };
        let mut comparison = compare(&old.schema, &new.schema);
        if !compares_descriptions {
            comparison.explanations.clear();
        }
        if comparison.is_empty() {
            same += 1;
            continue;
        }
        sections.push(Section {
            title: new.schema.name.to_string(),
            old: old.clone(),
            new: new.clone(),
            versions: None,
            wire: wire_sentence(&comparison.wire, false, left, right),
            comparison,
            compares_descriptions,
            notes: Vec::new(),
        });
    }
    let mut removed = old_messages;
    removed.retain(|old| new_messages.iter().all(|new| new.schema.name != old.schema.name));
    let counts =
        format!("same: {same}, different: {}, new: {}, not there: {}", sections.len(), added.len(), removed.len());
    let list = |(title, messages): (&str, &Vec<&Message>)| {
        let names = messages.iter().map(|Message { schema, .. }| format!("{} ({})", schema.name, schema.valid));
        (!messages.is_empty()).then(|| format!("{title}: {}", names.collect::<Vec<_>>().join(", ")))
    };
    let names = [("new", &added), ("not there", &removed)].into_iter().filter_map(list).collect();
    let set = SetSummary { counts, names, added: added.into_iter().cloned().collect() };
    Report { title: format!("{} -> {}", left.label, right.label), sections, set: Some(set) }
}
