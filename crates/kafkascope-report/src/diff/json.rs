//! A comparison of captures for programs.

use std::collections::BTreeSet;

use serde_json::{Value, json};

use super::client::Client;
use super::comparison::{Comparison, Subject};
use super::fact::{Change, Kind, Outcome};
use super::matching::Basis;
use super::snapshot::Snapshot;
use super::value::{Reading, Unit};

pub(super) fn comparison(comparison: &Comparison<'_>, names: &[String; 2]) -> String {
    let capture = |it: &Snapshot, name: &str, unmatched: &[Vec<&Client>]| {
        json!({
            "file": name,
            "messages": it.messages,
            "duration_ms": rounded(it.duration as f64 / 1e6),
            "incomplete": it.missing,
            "has_rates": !it.is_lossy,
            "unmatched_clients": ids(&unmatched.concat()),
        })
    };
    let findings = comparison.findings.iter().map(|change| {
        let [before, after] = change.sides.map(|side| {
            side.map(|it| json!({ "severity": it.severity.name(), "summary": it.summary, "filter": it.filter }))
        });
        json!({ "name": change.name, "before": before, "after": after, "is_certain": change.is_certain })
    });
    let Comparison { snapshots, subjects, unmatched, .. } = comparison;
    format!(
        r#"{{"after":{},"before":{},"differs":{},"findings":[{}],"subjects":[{}]}}"#,
        capture(snapshots[1], &names[1], &unmatched[1]),
        capture(snapshots[0], &names[0], &unmatched[0]),
        comparison.differs(),
        elements(findings),
        elements(subjects.iter().map(subject)),
    )
}

/// One at a time, because a tree of values is many times as large as its text.
fn elements(values: impl Iterator<Item = Value>) -> String {
    values.map(|value| value.to_string()).collect::<Vec<_>>().join(",")
}

fn ids(instances: &[&Client]) -> Value {
    let ids = instances.iter().map(|it| it.identity.id.as_deref().unwrap_or(&it.name));
    ids.collect::<BTreeSet<_>>().into_iter().collect()
}

fn subject((subject, outcome): &(Subject<'_>, Outcome)) -> Value {
    let (kind, basis, [before, after]) = match subject {
        Subject::Client(basis, sides) => ("client", *basis, sides.each_ref().map(|side| ids(side))),
        Subject::Part(kind, "") => (*kind, Basis::Role, [json!([]), json!([])]),
        Subject::Part(kind, name) => (*kind, Basis::Id, [json!([name]), json!([name])]),
    };
    let basis = match basis {
        Basis::Id => "id",
        Basis::Stem => "numbered_id",
        Basis::Group => "group",
        Basis::Topics => "topics",
        Basis::Role => "role",
    };
    json!({
        "type": kind,
        "before": before,
        "after": after,
        "matched_by": basis,
        "caveat": subject.caveat(),
        "compared": outcome.compared,
        "unknown": outcome.unknown.iter().map(|name| &**name).collect::<Value>(),
        "changes": outcome.changes.iter().map(change).collect::<Value>(),
    })
}

fn change(change: &Change) -> Value {
    let kind = match change.kind {
        Kind::Software => "software",
        Kind::Setting => "setting",
        Kind::Estimate => "estimate",
        Kind::Property => "property",
        Kind::Error => "error",
        Kind::Measure => "measure",
        Kind::Version => "version",
    };
    let unit = match change.unit {
        Unit::None => None,
        Unit::PerSecond => Some("1/s"),
        Unit::BytesPerSecond => Some("B/s"),
        Unit::Bytes => Some("B"),
        Unit::Milliseconds => Some("ms"),
        Unit::Share => Some("share"),
    };
    let [before, after] = change.readings.each_ref().map(|reading| match reading {
        Reading::Set(set) => json!({ "values": set.items.iter().map(|(_, (_, value))| value).collect::<Vec<_>>() }),
        Reading::Number(number) => json!({ "value": rounded(number.value), "samples": number.events }),
    });
    let size = rounded(change.size);
    json!({ "kind": kind, "name": *change.name, "unit": unit, "before": before, "after": after, "size": size })
}

fn rounded(number: f64) -> f64 {
    (number * 1e6).round() / 1e6
}
