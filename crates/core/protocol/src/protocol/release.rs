//! Message versions supported by each Kafka release, from `schemas/versions.tsv`.

use std::fmt;

use super::schema::{SchemaKind, VersionRange};

/// Supported versions: one row per message, one column per release.
#[derive(Debug, Default)]
pub struct Releases {
    /// Release names such as `4.4.0`, newest first.
    pub names: Vec<&'static str>,
    rows: Vec<ReleaseRow>,
}

/// Supported versions of one message.
#[derive(Debug)]
pub struct ReleaseRow {
    /// Kafka module that defines the message, such as `clients` or `metadata`.
    pub module: &'static str,
    /// Kind of the message's schema.
    pub kind: SchemaKind,
    /// API key or record type.
    pub api_key: Option<i16>,
    /// Name of the message, such as `MetadataRequest`.
    pub name: &'static str,
    /// All versions that any release supports.
    pub all: VersionRange,
    /// The feature release that introduced each version of `all`, separated by commas.
    since: &'static str,
    /// The cells of the table. Parsed on demand, because most are never needed.
    cells: &'static str,
}

/// The feature release that introduced a version, such as `0.10.1` or `3.1`.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub struct FirstRelease {
    /// Name of the release.
    pub name: &'static str,
    /// The version may be older: Kafka serialized the message by hand before this release added a schema file.
    pub or_earlier: bool,
}

impl fmt::Display for FirstRelease {
    fn fmt(&self, out: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(out, "{}{}", self.name, if self.or_earlier { " or earlier" } else { "" })
    }
}

/// Versions of one message in one release.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub struct ReleaseCell {
    /// Supported versions; empty if the release doesn't have the message.
    pub versions: VersionRange,
    /// Whether the newest of these versions was not final yet.
    pub unstable: bool,
}

impl Releases {
    /// Parses the table. The embedded text is checked by tests, so invalid lines are ignored here.
    pub(super) fn parse(text: &'static str) -> Self {
        let mut lines = text.lines();
        let names = lines.next().unwrap_or_default().split('\t').skip(7).collect();
        Self { names, rows: lines.filter_map(row).collect() }
    }

    /// All rows, in the order of the table.
    pub fn rows(&self) -> &[ReleaseRow] {
        &self.rows
    }

    /// Looks up a message by name.
    pub fn row(&self, name: &str) -> Option<&ReleaseRow> {
        self.rows.iter().find(|row| row.name == name)
    }

    /// The highest API key and the highest version of any request.
    pub(super) fn request_limits(&self) -> (i16, i16) {
        let requests = || self.rows.iter().filter(|row| row.kind == SchemaKind::Request);
        let key = requests().filter_map(|row| row.api_key).max();
        let version = requests().map(|row| row.all.last).max();
        (key.unwrap_or(0), version.unwrap_or(0))
    }
}

impl ReleaseRow {
    /// The release that introduced a version.
    pub fn since(&self, version: i16) -> Option<FirstRelease> {
        let position = usize::try_from(i32::from(version) - i32::from(self.all.first)).ok()?;
        let word = self.since.split(',').nth(position).filter(|word| !word.is_empty())?;
        let older = word.strip_prefix("<=");
        Some(FirstRelease { name: older.unwrap_or(word), or_earlier: older.is_some() })
    }

    /// One cell per release, in the order of [`Releases::names`].
    pub fn cells(&self) -> impl Iterator<Item = ReleaseCell> + use<> {
        self.cells.split('\t').map(|cell| {
            let (text, unstable) = cell.strip_suffix('!').map_or((cell, false), |text| (text, true));
            ReleaseCell { versions: VersionRange::parse(text).unwrap_or(VersionRange::NONE), unstable }
        })
    }

    /// The versions supported by the newest release that has the message.
    pub fn current(&self) -> VersionRange {
        let newest = self.cells().find(|cell| !cell.versions.is_empty());
        newest.map_or(self.all, |cell| cell.versions)
    }
}

fn row(line: &'static str) -> Option<ReleaseRow> {
    let mut columns = line.splitn(8, '\t');
    let mut next = || columns.next();
    let (module, kind, key, name, all, _flexible) = (next()?, next()?, next()?, next()?, next()?, next());
    Some(ReleaseRow {
        module,
        kind: SchemaKind::parse(kind)?,
        api_key: key.parse().ok(),
        name,
        all: VersionRange::parse(all)?,
        since: next().unwrap_or_default(),
        cells: next().unwrap_or_default(),
    })
}
