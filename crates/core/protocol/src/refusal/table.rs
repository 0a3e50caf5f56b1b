//! Reads `schemas/refusals.tsv`, whose comment describes the columns.

use super::values::Values;
use crate::protocol::VersionRange;

pub(super) static TABLE: &str = include_str!("../../schemas/refusals.tsv");

#[derive(Debug)]
pub(super) struct Row {
    pub versions: VersionRange,
    /// The paths of fields, each with values. The first one is blamed, and the others are conditions.
    pub terms: Vec<(&'static str, Values)>,
    pub outcome: &'static str,
}

/// The rows of a request. Only these are parsed, since most captures have few APIs.
pub(super) fn rows(request: &str) -> impl Iterator<Item = Row> + use<> {
    let heading = format!("\n[{request}]\n");
    let start = memchr::memmem::find(TABLE.as_bytes(), heading.as_bytes());
    let section = start.and_then(|start| TABLE.get(start + heading.len()..)).unwrap_or_default();
    section.lines().take_while(|line| !line.is_empty()).filter(|line| !line.starts_with('#')).filter_map(row)
}

fn row(line: &'static str) -> Option<Row> {
    let mut columns = line.split('\t');
    let versions = VersionRange::parse(columns.next()?)?;
    let terms = columns.next()?.split(" and ").map(|term| {
        let (path, values) = term.split_once(' ')?;
        Some((path, Values::parse(values)?))
    });
    let outcome = columns.next()?;
    Some(Row { versions, terms: terms.collect::<Option<_>>()?, outcome })
}
