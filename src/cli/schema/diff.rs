//! `kafkascope schema diff`: compares versions, drafts and releases.

mod subject;

use std::fmt::Display;

use anyhow::bail;
use kafkascope_base::table::{columns, wrap};
use kafkascope_base::text::sanitize;
use kafkascope_protocol::protocol::diff::{
    Change, Comparison, Compatibility, DescriptionChange, FieldChange, MessageChange, WireRange, compare,
    compare_versions,
};
use kafkascope_protocol::protocol::{Catalog, Schema, TypeName, VersionNote, VersionRange};

use super::super::args::Common;
use super::super::common::note_unknown_attributes;
use super::history;
use super::lookup::{Style, joined};
use subject::{Subject, subjects};

pub(super) fn text(
    catalog: &Catalog,
    what: &[String],
    descriptions: bool,
    style: Style,
    common: &Common,
) -> anyhow::Result<String> {
    let (left, right) = subjects(catalog, what)?;
    let files = [&left, &right].into_iter().filter(|subject| !subject.is_known);
    let schemas = files.flat_map(|subject| &subject.messages);
    note_unknown_attributes(schemas.flat_map(|schema| &schema.unknown_attributes), common);
    if left.is_set || right.is_set {
        return Ok(joined(&sets(&left, &right, descriptions, style)));
    }
    let pairs = pairs(&left, &right);
    if pairs.is_empty() {
        bail!("cannot compare {} with {}: one is a request, the other a response", left.word, right.word);
    }
    // Built-in schemas have our own descriptions. Drafts without any get them, too, so that they don't differ.
    let described = |schema: &Schema| {
        let schema = schema.clone();
        if left.is_known || right.is_known { catalog.glossary().explain(schema) } else { schema }
    };
    let mut lines = Vec::new();
    for (old, new) in pairs {
        if !lines.is_empty() {
            lines.push(String::new());
        }
        lines.extend(pair(catalog, (&left, &described(old)), (&right, &described(new)), descriptions, style)?);
    }
    Ok(joined(&lines))
}

/// The messages to compare: the only ones, or those of the same direction.
fn pairs<'s>(left: &'s Subject, right: &'s Subject) -> Vec<(&'s Schema, &'s Schema)> {
    if let ([old], [new]) = (left.messages.as_slice(), right.messages.as_slice()) {
        return vec![(old, new)];
    }
    let partner = |old: &Schema| right.messages.iter().find(|new| new.kind == old.kind);
    left.messages.iter().filter_map(|old| Some((old, partner(old)?))).collect()
}

fn pair(
    catalog: &Catalog,
    (left, old): (&Subject, &Schema),
    (right, new): (&Subject, &Schema),
    descriptions: bool,
    style: Style,
) -> anyhow::Result<Vec<String>> {
    let near = |schema: &Schema, version| if schema.valid.contains(version) { version } else { schema.valid.last };
    let versions = match (left.version, right.version) {
        (None, None) => None,
        (Some(old_version), Some(new_version)) => Some((old_version, new_version)),
        (Some(version), None) => Some((version, near(new, version))),
        (None, Some(version)) => Some((near(old, version), version)),
    };
    let is_same = old.name == new.name;
    let (title, comparison) = match versions {
        None if is_same => (format!("{}: {} -> {}", new.name, left.label, right.label), compare(old, new)),
        None => (format!("{} ({}) -> {} ({})", old.name, left.label, new.name, right.label), compare(old, new)),
        Some((old_version, new_version)) => {
            for (schema, version) in [(old, old_version), (new, new_version)] {
                if !schema.valid.contains(version) {
                    bail!("{} has no version {version}; known versions: {}", schema.name, schema.valid);
                }
            }
            let title = if is_same && left.is_known && right.is_known {
                format!("{}: v{old_version} -> v{new_version}", new.name)
            } else {
                let (old, new) = (&old.name, &new.name);
                format!("{old} v{old_version} ({}) -> {new} v{new_version} ({})", left.label, right.label)
            };
            (title, compare_versions((old, old_version), (new, new_version)))
        }
    };
    // The history says nothing about files, or about the way from one message to another.
    let steps = versions.filter(|_| is_same && left.is_known && right.is_known);
    let notes = steps.map(|versions| notes_between(catalog, &new.name, versions)).unwrap_or_default();
    let printer = Printer { style, is_pair: versions.is_some(), descriptions, notes };
    Ok(printer.section(&title, &comparison, left, right))
}

/// The notes of the versions after the lower one, up to the higher one.
fn notes_between(catalog: &Catalog, message: &str, (one, other): (i16, i16)) -> Vec<VersionNote> {
    let mut notes = catalog.history(message);
    notes.retain(|note| one.min(other) < note.version && note.version <= one.max(other));
    notes
}

/// Compares folders, or the built-in schemas with a folder. Messages are matched by name.
fn sets(left: &Subject, right: &Subject, descriptions: bool, style: Style) -> Vec<String> {
    let printer = Printer { style, is_pair: false, descriptions, notes: Vec::new() };
    let mut lines = printer.heading(&format!("{} -> {}", left.label, right.label));
    lines.push(String::new());
    // Messages without versions were removed.
    let alive =
        |subject: &'_ Subject| subject.messages.iter().filter(|schema| !schema.valid.is_empty()).cloned().collect();
    let (old_messages, new_messages): (Vec<Schema>, Vec<Schema>) = (alive(left), alive(right));
    let (mut same, mut different, mut added) = (0, 0, Vec::new());
    for new in &new_messages {
        let Some(old) = old_messages.iter().find(|old| old.name == new.name) else {
            added.push(format!("{} ({})", new.name, new.valid));
            continue;
        };
        let mut comparison = compare(old, new);
        // The built-in schemas don't have Kafka's descriptions.
        if !descriptions || left.is_known || right.is_known {
            comparison.explanations.clear();
        }
        if comparison.is_empty() {
            same += 1;
            continue;
        }
        different += 1;
        lines.extend(printer.section(&new.name, &comparison, left, right));
        lines.push(String::new());
    }
    let removed = old_messages.iter().filter(|old| new_messages.iter().all(|new| new.name != old.name));
    let removed: Vec<String> = removed.map(|old| format!("{} ({})", old.name, old.valid)).collect();
    lines.push(format!("same: {same}, different: {different}, new: {}, not there: {}", added.len(), removed.len()));
    for (title, names) in [("new", added), ("not there", removed)] {
        if !names.is_empty() {
            lines.extend(wrap(&format!("{title}: {}", names.join(", ")), style.width, 0));
        }
    }
    lines
}

struct Printer {
    style: Style,
    /// Two single versions are compared, so there are no version ranges to print.
    is_pair: bool,
    /// Show differences in descriptions.
    descriptions: bool,
    /// The history between the two versions.
    notes: Vec<VersionNote>,
}

/// A line of the list: `+`, `-` or `~`, the path, and the change.
type Entry = (char, String, String);

impl Printer {
    fn heading(&self, title: &str) -> Vec<String> {
        wrap(title, self.style.width, 0).into_iter().map(|line| self.style.colors.heading(line)).collect()
    }

    /// A title, the changes, and their effect on the wire.
    fn section(&self, title: &str, comparison: &Comparison, left: &Subject, right: &Subject) -> Vec<String> {
        let mut lines = self.heading(title);
        lines.push(String::new());
        let mut entries: Vec<Entry> = comparison.message.iter().map(|change| self.message(change)).collect();
        entries.extend(comparison.fields.iter().map(|change| self.field(change)));
        if entries.is_empty() {
            lines.push("No field differs.".to_owned());
        }
        let width = entries.iter().map(|(_, path, _)| columns(path)).max().unwrap_or_default();
        let width = width.min(self.style.width / 2);
        for (mark, path, text) in &entries {
            lines.extend(self.entry(*mark, path, text, width));
        }
        match comparison.explanations.len() {
            0 => {}
            _ if self.descriptions => {
                lines.extend([String::new(), "Descriptions".to_owned()]);
                lines.extend(comparison.explanations.iter().flat_map(|change| self.description(change)));
            }
            1 => lines.extend([String::new(), "1 description differs (--descriptions shows it).".to_owned()]),
            count => lines.extend([String::new(), format!("{count} descriptions differ (--descriptions shows them).")]),
        }
        lines.push(String::new());
        lines.extend(history::lines(&self.notes, self.style));
        lines.extend(wrap(&wire_sentence(&comparison.wire, self.is_pair, left, right), self.style.width, 0));
        lines
    }

    fn entry(&self, mark: char, path: &str, text: &str, width: usize) -> Vec<String> {
        let sgr = match mark {
            '+' => "32",
            '-' => "31",
            _ => "33",
        };
        let mark = self.style.colors.with(sgr, format!("  {mark}"));
        let indent = width + 6;
        let mut texts = wrap(text, self.style.width.max(indent + 24), indent);
        if columns(path) > width {
            texts.insert(0, format!("{mark} {path}"));
        } else if let Some(first) = texts.first_mut() {
            *first = format!("{mark} {path:width$}  {}", first.trim_start());
        }
        texts
    }

    fn description(&self, change: &DescriptionChange) -> Vec<String> {
        let mut lines = vec![format!("  ~ {}", change.path)];
        for (mark, sgr, text) in [('-', "31", &change.old), ('+', "32", &change.new)] {
            let text = text.as_deref().map_or_else(|| "(none)".to_owned(), sanitize);
            let wrapped = wrap(&format!("{mark} {text}"), self.style.width, 6);
            lines.extend(wrapped.into_iter().map(|line| self.style.colors.with(sgr, line)));
        }
        lines
    }

    fn message(&self, change: &MessageChange) -> Entry {
        let list = |listeners: &[Box<str>]| sanitize(&listeners.join(", "));
        let (what, text) = match change {
            MessageChange::Name(old, new) => ("name", arrow(old, new)),
            MessageChange::Kind(old, new) => ("type", arrow(old.as_str(), new.as_str())),
            MessageChange::ApiKey(old, new) => ("key", arrow(or_none(old.as_ref()), or_none(new.as_ref()))),
            MessageChange::Valid(old, new) => ("versions", arrow(old, new)),
            MessageChange::Flexible(old, new) if self.is_pair => {
                let is_new = old.is_empty() && !new.is_empty();
                let text = if is_new {
                    "now: compact lengths and tagged fields"
                } else {
                    "no longer: plain lengths and no tagged fields"
                };
                ("flexible", text.to_owned())
            }
            MessageChange::Flexible(old, new) => ("flexible", arrow(old, new)),
            MessageChange::Header(_, old, new) if self.is_pair => {
                ("header", arrow(format!("v{old}"), format!("v{new}")))
            }
            MessageChange::Header(versions, old, new) => ("header", format!("v{old} -> v{new} in versions {versions}")),
            MessageChange::Unstable(_, new) => {
                ("newest version", if *new { "not final yet" } else { "final now" }.to_owned())
            }
            MessageChange::Listeners(old, new) => {
                let [old, new] = [old, new].map(|listeners| Some(list(listeners)).filter(|list| !list.is_empty()));
                ("sent to", arrow(or_none(old.as_ref()), or_none(new.as_ref())))
            }
        };
        ('~', format!("({what})"), text)
    }

    fn field(&self, FieldChange { path, change }: &FieldChange) -> Entry {
        let whole = |ty: &TypeName, versions: &VersionRange, tag: &Option<u32>| {
            let versions = if self.is_pair { String::new() } else { format!(", versions {versions}") };
            format!("{ty}{versions}{}", tag.map(|tag| format!(", tag {tag}")).unwrap_or_default())
        };
        let text = match change {
            Change::Added(ty, versions, tag) => return ('+', path.clone(), whole(ty, versions, tag)),
            Change::Removed(ty, versions, tag) => return ('-', path.clone(), whole(ty, versions, tag)),
            Change::Renamed(old) => format!("renamed, was {old}"),
            Change::Type(old, new) => format!("type {}", arrow(old, new)),
            Change::StructName(old, new) => format!("name of the struct {}", arrow(old, new)),
            Change::Moved(Some(before)) => format!("moved after {before}"),
            Change::Moved(None) => "moved to the start".to_owned(),
            Change::Versions(old, new) => format!("versions {}", arrow(old, new)),
            Change::Nullable(_, new) if self.is_pair => now("nullable", !new.is_empty()),
            Change::Nullable(old, new) => format!("nullable {}", arrow(old, new)),
            Change::Tagged(old, new) => format!("tag {}", arrow(self.tag(*old), self.tag(*new))),
            Change::Default(old, new) => {
                format!("default {}", arrow(text_or_none(old.as_deref()), text_or_none(new.as_deref())))
            }
            Change::Flexible(old, new) => {
                let [old, new] = [old, new].map(|versions| versions.map(|versions| versions.to_string()));
                let inherited = || "like the message".to_owned();
                format!("flexible {}", arrow(old.unwrap_or_else(inherited), new.unwrap_or_else(inherited)))
            }
            Change::Ignorable(_, new) => now("ignorable", *new),
            Change::MapKey(_, new) => now("map key", *new),
            Change::Entity(old, new) => {
                format!("entity {}", arrow(text_or_none(old.as_deref()), text_or_none(new.as_deref())))
            }
        };
        ('~', path.clone(), text)
    }

    fn tag(&self, tag: Option<(u32, VersionRange)>) -> String {
        match tag {
            None => "none".to_owned(),
            Some((tag, _)) if self.is_pair => tag.to_string(),
            Some((tag, versions)) => format!("{tag} in {versions}"),
        }
    }
}

fn arrow(old: impl Display, new: impl Display) -> String {
    format!("{old} -> {new}")
}

fn or_none(value: Option<impl Display>) -> String {
    value.map_or_else(|| "none".to_owned(), |value| value.to_string())
}

fn text_or_none(text: Option<&str>) -> String {
    or_none(text.map(sanitize))
}

/// `nullable now`, `no longer nullable`.
fn now(what: &str, is: bool) -> String {
    if is { format!("{what} now") } else { format!("no longer {what}") }
}

/// Whether the bytes differ, and in which versions.
fn wire_sentence(ranges: &[WireRange], is_pair: bool, left: &Subject, right: &Subject) -> String {
    if let (true, [range]) = (is_pair, ranges) {
        return match range.wire {
            Compatibility::Same => "On the wire: the bytes do not differ.",
            Compatibility::Nulls => "On the wire: the encoding is the same, but other fields can be null.",
            Compatibility::Tagged => "On the wire: only tagged fields differ; unknown ones are skipped.",
            _ => "On the wire: the bytes differ.",
        }
        .to_owned();
    }
    let part = |wire: Compatibility| {
        let list: Vec<String> =
            ranges.iter().filter(|range| range.wire == wire).map(|range| range.versions.to_string()).collect();
        let is_one = list.len() == 1 && list.iter().all(|range| !range.contains(['-', '+']));
        let versions = format!("{} {}", if is_one { "version" } else { "versions" }, list.join(", "));
        let text = match wire {
            Compatibility::Different => format!("the bytes differ in {versions}"),
            Compatibility::Tagged => {
                format!("only tagged fields differ in {versions} (unknown ones are skipped)")
            }
            Compatibility::Nulls => format!("only the fields that can be null differ in {versions}"),
            Compatibility::Same => format!("the bytes do not differ in {versions}"),
            Compatibility::OnlyOld => format!("only {} has {versions}", left.label),
            Compatibility::OnlyNew => format!("only {} has {versions}", right.label),
        };
        (!list.is_empty()).then_some(text)
    };
    let all = [
        Compatibility::Different,
        Compatibility::Tagged,
        Compatibility::Nulls,
        Compatibility::Same,
        Compatibility::OnlyOld,
        Compatibility::OnlyNew,
    ];
    format!("On the wire: {}.", all.into_iter().filter_map(part).collect::<Vec<_>>().join("; "))
}
