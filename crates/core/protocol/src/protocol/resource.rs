//! The fields that name a resource together, from `schemas/resources.tsv`: a name, and a code that says what it stands for.

use std::sync::LazyLock;

use super::{Field, Meaning};

/// The pattern type of an ACL that applies to all names with a prefix.
const PREFIXED: i64 = 4;
/// The name in an ACL that applies to all resources of its type.
const WILDCARD: &[u8] = b"*";

static TABLE: &str = include_str!("../../schemas/resources.tsv");
static ROWS: LazyLock<Vec<Row>> = LazyLock::new(|| TABLE.lines().filter_map(Row::parse).collect());

/// What a field contributes to the resource of its struct. A [`ResourceReader`](crate::select::ResourceReader) joins them.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub struct ResourceField {
    pub(crate) part: ResourcePart,
    /// Its place among these fields on the wire. The name precedes its code in some structs, and follows it in others.
    pub(crate) is_first: bool,
    pub(crate) is_last: bool,
    row: u8,
}

#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(crate) enum ResourcePart {
    Name,
    Code,
    PatternType,
}

struct Row {
    path: &'static str,
    names: &'static str,
    code: &'static str,
    pattern_type: Option<&'static str>,
    meanings: Vec<(i64, Meaning)>,
}

impl ResourceField {
    /// What a name stands for beside this code and pattern type. `None` for a broker, a prefix and the like.
    pub(crate) fn meaning(self, name: &[u8], code: i64, pattern_type: i64) -> Option<Meaning> {
        let row = ROWS.get(usize::from(self.row))?;
        let is_pattern = row.pattern_type.is_some() && (pattern_type == PREFIXED || name == WILDCARD);
        if is_pattern || name.is_empty() {
            return None;
        }
        row.meanings.iter().find(|(own, _)| *own == code).map(|(_, meaning)| *meaning)
    }
}

impl Row {
    fn parse(line: &'static str) -> Option<Self> {
        let [path, names, code, pattern_type, meanings] = *line.split('\t').collect::<Vec<_>>() else { return None };
        let meaning_of_code = |pair: &str| {
            let (code, name) = pair.split_once('=')?;
            Some((code.parse().ok()?, Meaning::named(name)?))
        };
        let meanings = meanings.split(' ').map(meaning_of_code).collect::<Option<_>>()?;
        Some(Self { path, names, code, pattern_type: (pattern_type != "-").then_some(pattern_type), meanings })
    }

    fn part(&self, field: &str) -> Option<ResourcePart> {
        if self.names.split('|').any(|name| name == field) {
            return Some(ResourcePart::Name);
        }
        if self.code == field {
            return Some(ResourcePart::Code);
        }
        (self.pattern_type == Some(field)).then_some(ResourcePart::PatternType)
    }
}

/// Marks those fields of the struct at `path` that name its resource.
pub(super) fn mark_resource_fields(path: &str, fields: &mut [Field]) {
    let Some((number, row)) = (0..).zip(ROWS.iter()).find(|(_, row)| row.path == path) else { return };
    let parts: Vec<_> = fields.iter_mut().filter_map(|field| Some((row.part(&field.name)?, field))).collect();
    let count = parts.len();
    for (position, (part, field)) in parts.into_iter().enumerate() {
        field.resource =
            Some(ResourceField { part, is_first: position == 0, is_last: position + 1 == count, row: number });
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::protocol::{Catalog, Plan};

    #[test]
    fn each_row_has_its_fields_in_the_latest_version() {
        assert_eq!(ROWS.len(), TABLE.lines().filter(|line| !line.starts_with('#')).count());
        let catalog = Catalog::builtin();
        for row in ROWS.iter() {
            let name = row.path.split('.').next().unwrap();
            let plan = (0..20).rev().find_map(|version| catalog.plan(name, version)).unwrap();
            let marked = plan.fields().iter().filter(|field| field.resource.is_some()).count();
            assert_eq!(marked, 2 + usize::from(row.pattern_type.is_some()), "{}", row.path);
        }
    }

    #[test]
    fn each_name_of_a_resource_has_a_row() {
        let catalog = Catalog::builtin();
        for schema in catalog.schemas() {
            let fields = (0..20).filter_map(|version| catalog.plan(&schema.name, version)).flat_map(Plan::fields);
            for field in fields.filter(|field| field.name.starts_with("ResourceName")) {
                assert!(field.resource.is_some(), "{}", field.path);
            }
        }
    }
}
