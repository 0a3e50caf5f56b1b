//! What each version of a message changed, from `schemas/history.tsv` and `schemas/versions.tsv`.

use super::catalog::Catalog;
use super::diff::{MessageChange, compare_versions};
use super::release::ReleaseRow;

static HISTORY: &str = include_str!("../../schemas/history.tsv");

/// What a version of a message changed, and which Kafka releases have it.
#[derive(Debug, Clone, Default, PartialEq, Eq)]
pub struct VersionNote {
    /// The version of the message.
    pub version: i16,
    /// One or two sentences. The first starts with a verb and has the version as its subject: `Adds EndpointType.`
    /// Empty if unknown.
    pub text: String,
    /// Numbers of the Kafka Improvement Proposals for the change, as far as they are known.
    pub kips: Vec<u32>,
    /// The release that introduced the version, such as `2.8`. Followed by `or earlier` if it isn't known exactly.
    pub since: Option<String>,
    /// The release that dropped the version, in the same form.
    pub removed: Option<String>,
}

impl VersionNote {
    /// The text with its KIPs: `Adds EndpointType (KIP-919).`
    pub fn text_with_kips(&self) -> String {
        if self.text.is_empty() || self.kips.is_empty() {
            return self.text.clone();
        }
        let kips: Vec<String> = self.kips.iter().map(|number| format!("KIP-{number}")).collect();
        format!("{} ({}).", self.text.trim_end_matches('.'), kips.join(", "))
    }
}

impl Catalog {
    /// One note for each known version of a message, in ascending order. Only requests and responses have texts.
    ///
    /// A note only has its version if the user's schemas add that version or give it other fields.
    pub fn history(&self, message: &str) -> Vec<VersionNote> {
        let Some(name) = self.schema(message).map(|schema| &*schema.name) else { return Vec::new() };
        let rows: Vec<Row> = rows().filter(|row| row.message == name).collect();
        let versions = self.versions(name);
        let known = (versions.first..=versions.last).filter(|version| self.schema_for(name, *version).is_some());
        known.map(|version| self.note(name, version, &rows)).collect()
    }

    fn note(&self, name: &str, version: i16, rows: &[Row]) -> VersionNote {
        let mut note = VersionNote { version, ..VersionNote::default() };
        if !self.is_as_released(name, version) {
            return note;
        }
        if let Some(releases) = self.releases().row(name) {
            note.since = releases.since(version).map(|release| release.to_string());
            note.removed = removed(releases, &self.releases().names, version);
        }
        // A text describes the difference from the previous version, so it depends on that one, too.
        let applies = |row: &&Row| row.version == version && (version == 0 || self.is_as_released(name, version - 1));
        if let Some(row) = rows.iter().find(applies) {
            row.text.clone_into(&mut note.text);
            note.kips = row.kips.split(',').filter_map(|number| number.parse().ok()).collect();
        }
        note
    }

    /// Whether Kafka has released a version with the fields that it has in this catalog.
    fn is_as_released(&self, name: &str, version: i16) -> bool {
        let released = self.embedded_schema(name).filter(|schema| schema.valid.contains(version));
        let (Some(released), Some(used)) = (released, self.schema_for(name, version)) else { return false };
        if std::ptr::eq(released, used) {
            return true;
        }
        let comparison = compare_versions((released, version), (used, version));
        // These two belong to a release, not to a version.
        let is_harmless = |change| matches!(change, &MessageChange::Listeners(..) | &MessageChange::Unstable(..));
        comparison.fields.is_empty() && comparison.message.iter().all(is_harmless)
    }
}

/// A line of `history.tsv`.
struct Row {
    message: &'static str,
    version: i16,
    kips: &'static str,
    text: &'static str,
}

/// The embedded text is checked by tests, so invalid lines are ignored here.
fn rows() -> impl Iterator<Item = Row> {
    HISTORY.lines().filter(|line| !line.starts_with('#')).filter_map(|line| {
        let mut columns = line.split('\t');
        let mut next = || columns.next();
        Some(Row { message: next()?, version: next()?.parse().ok()?, kips: next()?, text: next()? })
    })
}

/// The feature release after the last one that has a version. `names` are the releases of the table, newest first.
fn removed(row: &ReleaseRow, names: &[&str], version: i16) -> Option<String> {
    let last = row.cells().position(|cell| cell.versions.contains(version))?;
    let feature = |index: usize| {
        let mut numbers = names.get(index)?.split('.').map(|number| number.parse::<u32>().ok());
        Some((numbers.next()??, numbers.next()??))
    };
    let (major, minor) = feature(last.checked_sub(1)?)?;
    // The table skips some releases.
    let is_exact = minor == 0 || feature(last)? == (major, minor - 1);
    Some(format!("{major}.{minor}{}", if is_exact { "" } else { " or earlier" }))
}

#[cfg(test)]
mod tests;
