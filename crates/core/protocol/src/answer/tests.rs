use std::collections::BTreeSet;
use std::fmt::Write;

use super::*;
use crate::encode::minimal_frame;
use crate::protocol::Side;

fn has_field(catalog: &Catalog, path: &str) -> bool {
    let name = path.split('.').next().unwrap();
    let mut plans = (0..20).filter_map(|version| catalog.plan(name, version));
    plans.any(|plan| name == path || plan.fields().iter().any(|field| &*field.path == path))
}

#[test]
fn tables_match_the_schemas() {
    let catalog = Catalog::builtin();
    let lines = |table: &str| table.lines().filter(|line| !line.starts_with('#')).count();
    assert_eq!([recipe::ROWS.len(), successes::ROWS.len()], [lines(recipe::TABLE), lines(successes::TABLE)]);
    for (path, role, _) in &*recipe::ROWS {
        let roles = ["key", "position", "count", "filter", "all", "page", "ignored"];
        assert!(has_field(&catalog, path) && roles.contains(role), "{path}");
    }
    for path in successes::ROWS.iter().flat_map(|row| row.others().chain([row.path])) {
        assert!(has_field(&catalog, path), "{path}");
    }
}

/// A new schema is compared without any row, so it must be checked against Kafka's handler when this list changes.
#[test]
fn subjects_are_derived_for_all_apis() {
    let catalog = Catalog::builtin();
    let mut found = String::new();
    for api in catalog.apis() {
        let plans = (0..20).filter_map(|version| catalog.api_plan(api.key, Side::Request, version));
        let keys = plans.filter_map(|plan| recipe::common_keys(&catalog, plan, Side::Request)).flatten();
        let nouns = Vec::from_iter(keys.map(|key| key.noun).collect::<BTreeSet<_>>());
        if !nouns.is_empty() {
            writeln!(found, "{}: {}", api.name, nouns.join(", ")).unwrap();
        }
    }
    assert_eq!(found, include_str!("subjects.txt"), "\n{found}");
}

#[test]
fn minimal_responses_answer_minimal_requests() {
    let catalog = Catalog::builtin();
    let mut outliner = Outliner::new(&catalog);
    for (api, version) in catalog.apis().iter().flat_map(|api| (0..20).map(move |version| (api, version))) {
        let [Some(request), Some(response)] = [Side::Request, Side::Response].map(|side| {
            let layout = MessageLayout::new(&catalog, catalog.api_plan(api.key, side, version)?, side);
            outliner.read(&layout, &minimal_frame(&catalog, api.key, side, version).unwrap(), Depth::Subjects).cloned()
        }) else {
            continue;
        };
        assert_eq!(response.compare(&request), [], "{} v{version}", api.name);
        assert!(!request.digest().is_some_and(|it| response.contradicts(it)), "{} v{version}", api.name);
    }
}
