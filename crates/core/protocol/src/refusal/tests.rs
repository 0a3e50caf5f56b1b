//! The table fits the schemas. `tests/library/refusals.rs` has a request for each row.

use super::Refusals;
use super::table::{TABLE, rows};
use crate::protocol::Catalog;

/// The names of the requests, each with its number of rows.
fn sections() -> impl Iterator<Item = (&'static str, usize)> {
    TABLE.split("\n\n[").skip(1).map(|section| {
        let (name, lines) = section.split_once("]\n").unwrap();
        (name, lines.lines().filter(|line| !line.starts_with('#')).count())
    })
}

#[test]
fn every_row_applies_in_all_of_its_versions() {
    let catalog = Catalog::builtin();
    let errors = catalog.enumerations().by_name("ErrorCode").unwrap();
    for (name, count) in sections() {
        assert_eq!(rows(name).count(), count, "{name}");
        let versions = catalog.versions(name);
        for row in rows(name) {
            assert!(versions.contains(row.versions.first), "{name}: {row:?}");
            let word = row.outcome.split(' ').next().unwrap();
            assert!(matches!(word, "closes" | "throws") || errors.codes.iter().any(|code| code.name == word), "{word}");
        }
        for version in versions.first..=versions.last {
            let expected = rows(name).filter(|row| row.versions.contains(version)).count();
            let refusals = Refusals::of(&catalog, catalog.plan(name, version).unwrap());
            assert_eq!(refusals.as_ref().map_or(0, |refusals| refusals.rules.len()), expected, "{name} v{version}");
            for term in refusals.iter().flat_map(|refusals| &refusals.terms) {
                assert_eq!(term.enumeration.is_some(), term.values.has_unknown(), "{}", term.field.path);
            }
        }
    }
}

#[test]
fn a_version_of_the_users_schemas_may_have_other_codes() {
    let mut catalog = Catalog::builtin();
    let schema = r#"{"apiKey": 43, "type": "request", "name": "ElectLeadersRequest", "validVersions": "0-3",
        "flexibleVersions": "2+", "fields": [{"name": "ElectionType", "type": "int8", "versions": "1+"}]}"#;
    catalog.overlay_text("ElectLeadersRequest.json", schema.to_owned()).unwrap();
    let has_rules = |version| Refusals::of(&catalog, catalog.plan("ElectLeadersRequest", version).unwrap()).is_some();
    assert!(has_rules(2));
    assert!(!has_rules(3));
}
