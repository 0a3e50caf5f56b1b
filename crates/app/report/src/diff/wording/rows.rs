//! The row of each difference: its label, its values before and after, and a remark.

use kafkascope_base::units::brief;
use kafkascope_models::model::Library;
use kafkascope_pages::diff::page::Row;

use crate::diff::comparison::Subject;
use crate::diff::fact::{Change, Kind};
use crate::diff::findings::FindingChange;
use crate::diff::value::{Reading, Set, Unit};
use crate::settings;
use crate::wording::{listed, number, size};

/// Two decimals can't show a lower rate, so it is given per hour.
const MIN_PER_SECOND: f64 = 0.01;
const SECONDS_PER_HOUR: f64 = 3600.0;
const NANOSECONDS_PER_MILLISECOND: f64 = 1e6;

#[derive(Default)]
pub(super) struct SubjectRows {
    pub shown: Vec<Row>,
    /// The number of changes that got no row.
    pub left_out: usize,
}

/// Errors and measures get up to `max_measures` rows each, and a cell lists up to `max_values` values.
pub(super) fn of_subject(
    subject: &Subject<'_>,
    changes: &[Change],
    max_measures: usize,
    max_values: usize,
) -> SubjectRows {
    let library = common_library(subject);
    let mut rows = SubjectRows::default();
    for of_one_kind in changes.chunk_by(|one, next| one.kind == next.kind) {
        let all = of_one_kind.iter().map(|change| of_change(change, library, max_values));
        match of_one_kind.first().map(|change| change.kind) {
            Some(Kind::Version) => rows.shown.push(merge_versions(all)),
            Some(Kind::Error | Kind::Measure) => {
                rows.shown.extend(all.take(max_measures));
                rows.left_out += of_one_kind.len().saturating_sub(max_measures);
            }
            _ => rows.shown.extend(all),
        }
    }
    rows
}

pub(super) fn of_finding(change: &FindingChange<'_>) -> Row {
    let cells = change.sides.map(|side| match side {
        Some(finding) => format!("{}: {}", finding.severity.name(), finding.headline),
        None => String::new(),
    });
    let remark = match change.sides {
        [None, _] => "only after",
        [_, None] => "only before",
        _ => "",
    };
    Row { label: change.name.to_owned(), cells, remark: remark.to_owned() }
}

/// The library whose names for settings are used. Different libraries only have Java's names in common.
fn common_library(subject: &Subject<'_>) -> Option<Library> {
    let Subject::Client(_, sides) = subject else { return None };
    let mut libraries = sides.iter().flatten().filter_map(|client| client.library);
    let first = libraries.next()?;
    libraries.all(|other| other == first).then_some(first)
}

/// An upgrade changes the versions of many APIs at once, so they share a row.
fn merge_versions(rows: impl Iterator<Item = Row>) -> Row {
    let mut before = Vec::new();
    let mut after = Vec::new();
    for Row { label: api, cells: [old, new], .. } in rows {
        before.push(format!("{api} {old}"));
        after.push(format!("{api} {new}"));
    }
    Row { label: "API versions".to_owned(), cells: [before.join(", "), after.join(", ")], remark: String::new() }
}

fn of_change(change: &Change, library: Option<Library>, max_values: usize) -> Row {
    let mut style = CellStyle { change, label: &change.label, suffix: "", max_values };
    if is_shown_as_setting(change) {
        style.label = settings::name_in(library, &change.name);
        style.suffix = settings::unit_in(library, &change.name);
    }
    let [before, after] = &change.readings;
    Row {
        label: style.label.to_owned(),
        cells: [style.cell(before, after), style.cell(after, before)],
        remark: remark(change),
    }
}

/// An estimate with a unit is shown as the behavior that was observed instead, such as `commits every`.
fn is_shown_as_setting(change: &Change) -> bool {
    change.kind == Kind::Setting || (change.kind == Kind::Estimate && change.unit == Unit::None)
}

/// How both values of a change are written.
struct CellStyle<'a> {
    change: &'a Change,
    label: &'a str,
    /// The unit after each value of a setting.
    suffix: &'a str,
    max_values: usize,
}

impl CellStyle<'_> {
    fn cell(&self, reading: &Reading, other_side: &Reading) -> String {
        let text = match reading {
            Reading::Set(set) => self.list(set, other_side),
            Reading::Number(number) => figure(number.value, self.change.unit),
        };
        let is_estimated_setting = self.change.kind == Kind::Estimate && is_shown_as_setting(self.change);
        if is_estimated_setting { format!("≈{text}") } else { text }
    }

    fn list(&self, set: &Set, other_side: &Reading) -> String {
        let mut items: Vec<_> = set.items.iter().collect();
        // If not all values fit, the values that the other side lacks come first.
        if items.len() > self.max_values
            && let Reading::Set(other_side) = other_side
        {
            items.sort_by_cached_key(|(key, _)| other_side.contains(key));
        }
        let texts = items.iter().map(|(_, (text, _))| settings::value_as(self.label, text.clone()) + self.suffix);
        listed(texts, self.max_values)
    }
}

/// For most measures, the remark is the factor by which they have changed: `×2.5` or `÷3.0`.
fn remark(change: &Change) -> String {
    if &*change.name == "linger.ms" {
        return "median; linger.ms and their size limit it".to_owned();
    }
    let [Reading::Number(before), Reading::Number(after)] = &change.readings else { return String::new() };
    let has_factor = !is_shown_as_setting(change) && change.unit != Unit::Share && before.value.min(after.value) > 0.0;
    if !has_factor {
        return String::new();
    }
    let factor = after.value / before.value;
    if factor > 1.0 { format!("×{}", decimal(factor)) } else { format!("÷{}", decimal(1.0 / factor)) }
}

fn figure(value: f64, unit: Unit) -> String {
    match unit {
        Unit::None => decimal(value),
        Unit::PerSecond | Unit::BytesPerSecond if value <= 0.0 => "none".to_owned(),
        Unit::PerSecond if value < MIN_PER_SECOND => format!("{}/h", decimal(value * SECONDS_PER_HOUR)),
        Unit::PerSecond => format!("{}/s", decimal(value)),
        Unit::BytesPerSecond => format!("{}/s", size(rounded(value))),
        Unit::Bytes => size(rounded(value)),
        Unit::Milliseconds => brief((value * NANOSECONDS_PER_MILLISECOND) as i64),
        Unit::Share => format!("{:.0} %", value * 100.0),
    }
}

/// `0.25`, `2.5` or `25`. The limits are the values that round up to 1 and to 10.
fn decimal(value: f64) -> String {
    match value {
        ..0.995 => format!("{value:.2}"),
        ..9.95 => format!("{value:.1}"),
        _ => number(rounded(value)),
    }
}

fn rounded(value: f64) -> u64 {
    (value.round() as i64).unsigned_abs()
}
