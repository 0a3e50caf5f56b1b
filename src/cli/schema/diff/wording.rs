//! Changes in words, for text and web pages.

use std::fmt::Display;

use kafkascope_base::text::sanitize;
use kafkascope_protocol::protocol::diff::{Change, Comparison, Compatibility, FieldChange, MessageChange, WireRange};
use kafkascope_protocol::protocol::{TypeName, VersionRange};

use super::subject::Subject;

pub(super) const NO_ENTRIES: &str = "No field differs.";

/// `+`, `-` or `~`, the path, and the change.
pub(super) type Entry = (char, String, String);

/// The changes to the message and its fields. If `is_pair`, two single versions are compared, which have no ranges.
pub(super) fn entries(comparison: &Comparison, is_pair: bool) -> Vec<Entry> {
    let fields = comparison.fields.iter().map(|change| field(change, is_pair));
    comparison.message.iter().map(|change| message(change, is_pair)).chain(fields).collect()
}

/// Says how many descriptions differ, where they aren't shown.
pub(super) fn hidden_descriptions(comparison: &Comparison) -> Option<String> {
    match comparison.explanations.len() {
        0 => None,
        1 => Some("1 description differs (--descriptions shows it).".to_owned()),
        count => Some(format!("{count} descriptions differ (--descriptions shows them).")),
    }
}

fn message(change: &MessageChange, is_pair: bool) -> Entry {
    let list = |listeners: &[Box<str>]| sanitize(&listeners.join(", "));
    let (what, text) = match change {
        MessageChange::Name(old, new) => ("name", arrow(old, new)),
        MessageChange::Kind(old, new) => ("type", arrow(old.as_str(), new.as_str())),
        MessageChange::ApiKey(old, new) => ("key", arrow(or_none(old.as_ref()), or_none(new.as_ref()))),
        MessageChange::Valid(old, new) => ("versions", arrow(old, new)),
        MessageChange::Flexible(old, new) if is_pair => {
            let is_new = old.is_empty() && !new.is_empty();
            let text = if is_new {
                "now: compact lengths and tagged fields"
            } else {
                "no longer: plain lengths and no tagged fields"
            };
            ("flexible", text.to_owned())
        }
        MessageChange::Flexible(old, new) => ("flexible", arrow(old, new)),
        MessageChange::Header(_, old, new) if is_pair => ("header", arrow(format!("v{old}"), format!("v{new}"))),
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

fn field(FieldChange { path, change }: &FieldChange, is_pair: bool) -> Entry {
    let whole = |ty: &TypeName, versions: &VersionRange, tag: &Option<u32>| {
        let versions = if is_pair { String::new() } else { format!(", versions {versions}") };
        format!("{ty}{versions}{}", tag.map_or_default(|tag| format!(", tag {tag}")))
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
        Change::Nullable(_, new) if is_pair => now("nullable", !new.is_empty()),
        Change::Nullable(old, new) => format!("nullable {}", arrow(old, new)),
        Change::Tagged(old, new) => format!("tag {}", arrow(tag(*old, is_pair), tag(*new, is_pair))),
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

fn tag(tag: Option<(u32, VersionRange)>, is_pair: bool) -> String {
    match tag {
        None => "none".to_owned(),
        Some((tag, _)) if is_pair => tag.to_string(),
        Some((tag, versions)) => format!("{tag} in {versions}"),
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
pub(super) fn wire_sentence(ranges: &[WireRange], is_pair: bool, left: &Subject, right: &Subject) -> String {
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
