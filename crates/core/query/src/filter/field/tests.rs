use std::collections::BTreeSet;

use kafkascope_protocol::protocol::Secret;
use kafkascope_protocol::select::FieldPath;

use super::paths::{is_in_contents, is_known};
use super::*;
use crate::filter::Filter;
use crate::zone::Zone;

const DOCS: &str = include_str!("../../../../../../docs/filter.md");

/// Rows of a table with this header, without backticks.
fn table(header: &str) -> Vec<Vec<&'static str>> {
    let (_, rows) = DOCS.split_once(header).unwrap();
    let rows = rows.lines().skip(2).take_while(|line| line.starts_with('|'));
    rows.map(|row| row.trim_matches('|').split(" | ").map(|cell| cell.trim().trim_matches('`')).collect()).collect()
}

/// Each end of the path of each secret field, alone and in a payload, and in other spellings.
#[test]
fn filters_on_secret_fields_may_search_for_a_secret() {
    let catalog = Catalog::builtin();
    let may_search = |name: &str| {
        let filter = Filter::parse(&format!("{name} contains x"), &catalog, &Zone::utc());
        filter.map(|filter| filter.may_search_for_secret(&catalog)).map_err(|error| error.message)
    };
    let mut paths = BTreeSet::new();
    let plans = catalog.schemas().filter_map(|schema| catalog.plan(&schema.name, schema.valid.last));
    for plan in plans.filter(|plan| plan.has_secrets()) {
        FieldPath::for_each(plan, |path, field, _| {
            if field.secret != Secret::No {
                paths.extend((0..path.keys.len()).map(|start| path.keys[start..].join(".")));
            }
        });
    }
    assert!(paths.contains("resources.configs.value") && paths.contains("proof"));
    let spellings = [
        "body.resources[].configs[].value",
        "CONFIGS.VALUE",
        "salted_password",
        "_authBytes.password",
        "authBytes.pairs.token",
        "records.value.value",
        "value.user.password",
        "records.headers.x-token",
        "frame",
    ];
    for name in paths.iter().map(String::as_str).chain(spellings) {
        assert_eq!(may_search(name), Ok(true), "{name}");
    }
    for name in ["topic", "configs.name", "tokenId", "records.value", "value.user.name", "records.headers.trace"] {
        assert_eq!(may_search(name), Ok(false), "{name}");
    }
}

#[test]
fn documented_conditions_are_valid() {
    let catalog = Catalog::builtin();
    for row in table("| condition | meaning |") {
        let example = row[0].split("`, `").next().unwrap().replace("\\|", "|");
        Filter::parse(&example, &catalog, &Zone::utc()).unwrap_or_else(|error| panic!("{error}"));
    }
}

#[test]
fn no_two_fields_have_one_name() {
    for rows in RowKind::ALL {
        let fields = FIELDS.iter().filter(|info| info.rows == rows);
        let names = fields.flat_map(|info| [info.name].into_iter().chain(info.other_names()));
        let names: Vec<String> = names.map(str::to_ascii_lowercase).collect();
        assert_eq!(names.iter().collect::<BTreeSet<_>>().len(), names.len(), "{rows:?}");
    }
}

#[test]
fn finds_paths_in_schemas() {
    let catalog = Catalog::builtin();
    let find = |text| {
        let path = JsonPath::at_any_depth(FieldPath::parse(text).unwrap().0.keys);
        is_known(&path, &catalog).then(|| is_in_contents(&path, &catalog))
    };
    // In requests and responses only.
    for path in ["topics.name", "minBytes", "topicData.partitionData.index", "throttleTimeMs"] {
        assert_eq!(find(path), Some(false), "{path}");
    }
    // In record batches and other data, too.
    for path in ["records.key", "records.headers.key", "records.offset", "baseOffset", "partitionData.records.key"] {
        assert_eq!(find(path), Some(true), "{path}");
    }
    for path in ["records.keey", "name.topics", "requestApiKey", "records.x", &["name"; 1000].join(".")] {
        assert_eq!(find(path), None, "{path}");
    }
}
