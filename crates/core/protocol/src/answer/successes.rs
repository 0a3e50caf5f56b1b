//! The values that a response without an error needs, from `schemas/successes.tsv`.

use std::sync::LazyLock;

use super::{Content, Evidence, Outline};
use crate::protocol::{Plan, VersionRange};

pub(super) static TABLE: &str = include_str!("../../schemas/successes.tsv");

pub(super) static ROWS: LazyLock<Vec<Success>> = LazyLock::new(|| {
    let row = |line: &'static str| {
        let mut columns = line.split('\t');
        let (path, versions) = (columns.next()?, VersionRange::parse(columns.next()?)?);
        let requirement = Requirement::parse(columns.next()?)?;
        let is_harmful = columns.next()? != "-";
        let condition = match columns.next() {
            Some(path) => Some((path, Requirement::parse(columns.next()?)?)),
            None => None,
        };
        Some(Success { path, versions, requirement, is_harmful, condition })
    };
    TABLE.lines().filter_map(row).collect()
});

/// Their values are checked from the facts of observations, which saves a pass over the most frequent messages.
const OBSERVED: [&str; 3] = ["ProduceResponse", "FetchResponse", "ListOffsetsResponse"];

/// What a field holds unless there is an error.
#[derive(Debug)]
pub struct Success {
    pub(super) path: &'static str,
    pub(super) versions: VersionRange,
    requirement: Requirement,
    /// A peer is known to go wrong without it.
    pub is_harmful: bool,
    condition: Option<(&'static str, Requirement)>,
}

/// A property of a value. The table describes them.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum Requirement {
    /// The lowest value.
    Min(i64),
    /// It isn't null, empty or the zero id.
    Set,
    /// It is a value of the field with this path.
    In(&'static str),
    /// The same, but one response proves nothing.
    Among(&'static str),
}

/// A value that doesn't meet its requirement.
#[derive(Debug)]
pub struct Breach<'p> {
    /// Name of the field.
    pub field: &'p str,
    /// Safe to print.
    pub value: String,
    /// What it should be.
    pub requirement: Requirement,
    /// See [`Success::is_harmful`].
    pub is_harmful: bool,
    /// The first values of the field that the requirement refers to.
    pub allowed: Vec<String>,
    /// Its struct, for [`Outline::subject`].
    pub entry: u32,
    /// Its bytes.
    pub evidence: Evidence,
}

impl Requirement {
    fn parse(text: &'static str) -> Option<Self> {
        match text.split_once(' ').unwrap_or((text, "")) {
            ("min", number) => number.parse().ok().map(Self::Min),
            ("set", "") => Some(Self::Set),
            ("in", path) => Some(Self::In(path)),
            ("among", path) => Some(Self::Among(path)),
            _ => None,
        }
    }

    /// The path of the field that it refers to.
    pub fn other(self) -> Option<&'static str> {
        if let Self::In(path) | Self::Among(path) = self { Some(path) } else { None }
    }
}

impl Success {
    /// The first row for the field with this path.
    pub fn of(path: &str, version: i16) -> Option<&'static Self> {
        ROWS.iter().find(|row| row.path == path && row.versions.contains(version))
    }

    /// The paths that it refers to.
    pub(super) fn others(&self) -> impl Iterator<Item = &'static str> {
        let condition = self.condition.into_iter().flat_map(|(path, requirement)| [Some(path), requirement.other()]);
        condition.chain([self.requirement.other()]).flatten()
    }

    /// The paths to read in a version, of any message, each with its row unless one only refers to it.
    pub(super) fn fields(plan: &Plan) -> impl Iterator<Item = (&'static str, Option<&'static Self>)> {
        let rows = ROWS.iter().filter(|row| row.versions.contains(plan.version) && !OBSERVED.contains(&&*plan.name));
        rows.flat_map(|row| row.others().map(|path| (path, None)).chain([(row.path, Some(row))]))
    }
}

/// The values that requirements refer to and that are set, sorted by path.
struct Others<'o>(Vec<(&'o str, Content<&'o [u8]>)>);

impl<'o> Others<'o> {
    fn of(&self, path: &str) -> &[(&'o str, Content<&'o [u8]>)] {
        let (start, end) = (self.0.partition_point(|it| it.0 < path), self.0.partition_point(|it| it.0 <= path));
        self.0.get(start..end).unwrap_or_default()
    }

    fn is_met(&self, requirement: Requirement, value: Content<&[u8]>) -> bool {
        match requirement {
            Requirement::Min(lowest) => !matches!(value, Content::Number(number) if number < lowest),
            Requirement::Set => value.is_set(),
            Requirement::In(path) | Requirement::Among(path) => {
                self.of(path).binary_search_by(|it| it.1.cmp(&value)).is_ok()
            }
        }
    }

    fn applies(&self, success: &Success, value: Content<&[u8]>) -> bool {
        let is_comparable = match success.requirement {
            Requirement::In(path) => value.is_set() && !self.of(path).is_empty(),
            Requirement::Among(_) => value >= Content::Number(0),
            _ => true,
        };
        let holds = |(path, requirement)| self.of(path).first().is_some_and(|it| self.is_met(requirement, it.1));
        is_comparable && success.condition.is_none_or(holds)
    }
}

impl<'p> Outline<'p> {
    /// For a response: the first value that breaks each requirement.
    pub fn breaches(&self, request: Option<&Self>) -> Vec<Breach<'p>> {
        const MAX_SHOWN: usize = 4;
        let values = request.into_iter().chain([self]).flat_map(|outline| {
            let others = outline.values.iter().filter(|(_, success)| success.is_none());
            others.map(|(item, _)| (&*item.field.path, outline.content(item)))
        });
        let mut others = Others(values.filter(|(_, value)| value.is_set()).collect());
        others.0.sort_unstable();
        others.0.dedup();
        let mut breaches: Vec<Breach<'p>> = Vec::new();
        for (item, success) in self.values.iter().filter_map(|(item, success)| Some((item, (*success)?))) {
            let (value, requirement, field) = (self.content(item), success.requirement, &*item.field.name);
            if !others.is_met(requirement, value)
                && others.applies(success, value)
                && !self.outwards(item.entry).any(|(_, entry)| entry.has_error)
                && !breaches.iter().any(|known| (known.field, known.requirement) == (field, requirement))
            {
                let allowed = requirement.other().map_or_default(|path| others.of(path));
                let more = (allowed.len() > MAX_SHOWN).then(|| "…".to_owned());
                let allowed = allowed.iter().take(MAX_SHOWN).map(|it| it.1.shown()).chain(more).collect();
                let (value, evidence) = (value.shown(), self.evidence(item));
                breaches.push(Breach {
                    field,
                    value,
                    requirement,
                    is_harmful: success.is_harmful,
                    allowed,
                    entry: item.entry,
                    evidence,
                });
            }
        }
        breaches
    }
}
