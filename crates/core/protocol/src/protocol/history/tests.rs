use std::collections::HashSet;

use super::*;
use crate::protocol::diff::{Change, Comparison};
use crate::protocol::{Schema, SchemaField, Side};

/// Words with capitals in texts that aren't fields, APIs or codes.
const PROPER_NAMES: [&str; 4] = ["API", "ID", "ZooKeeper", "ListClientMetricsResources"];

fn note(catalog: &Catalog, message: &str, version: i16) -> VersionNote {
    catalog.history(message).into_iter().find(|note| note.version == version).unwrap()
}

fn words(text: &str) -> impl Iterator<Item = &str> {
    text.split(|letter: char| !letter.is_ascii_alphanumeric() && letter != '_').filter(|word| !word.is_empty())
}

/// What a row's version changes. None for the first version.
fn changes(catalog: &Catalog, row: &Row) -> Option<Comparison> {
    let schema = catalog.schema(row.message).unwrap();
    (row.version > 0).then(|| compare_versions((schema, row.version - 1), (schema, row.version)))
}

/// Adds the names of the fields of a version and the one before it.
fn add_fields(schema: &Schema, fields: &[SchemaField], version: i16, names: &mut HashSet<String>) {
    for field in fields.iter().filter(|field| field.versions.contains(version) || field.versions.contains(version - 1))
    {
        names.insert(field.name.to_string());
        add_fields(schema, &field.fields, version, names);
    }
    if std::ptr::eq(fields, schema.fields.as_slice()) {
        schema.common.iter().for_each(|shared| add_fields(schema, &shared.fields, version, names));
    }
}

#[test]
fn rows_are_the_versions_of_all_apis() {
    let catalog = Catalog::builtin();
    let mut expected = Vec::new();
    for api in catalog.apis() {
        for side in [Side::Request, Side::Response] {
            let (name, versions) =
                (catalog.api_schema_name(api.key, side).unwrap(), catalog.api_versions(api.key, side));
            expected.extend((versions.first..=versions.last).map(|version| (name, version)));
        }
    }
    let mut found = rows().map(|row| (row.message, row.version));
    for version in expected {
        assert_eq!(found.next(), Some(version), "history.tsv has each version once, sorted by API key");
    }
    assert_eq!(found.next(), None);
}

#[test]
fn rows_are_well_formed() {
    for line in HISTORY.lines().filter(|line| !line.starts_with('#')) {
        assert_eq!(line.split('\t').count(), 4, "{line}");
    }
    for Row { text, kips, .. } in rows() {
        // The verb follows "Version N" in comments.
        assert!(text.starts_with(char::is_uppercase) && words(text).next().unwrap().ends_with('s'), "{text}");
        assert!(text.ends_with('.') && text.matches(". ").count() <= 1 && !text.contains("KIP"), "{text}");
        let numbers: Vec<u32> = kips.split_terminator(',').map(|number| number.parse().unwrap()).collect();
        assert!(numbers.is_sorted_by(|one, next| one < next), "{kips}");
    }
}

#[test]
fn texts_only_name_what_exists() {
    let catalog = Catalog::builtin();
    let codes = catalog.enumerations().iter().flat_map(|known| &known.codes).map(|code| code.name.as_str());
    let codes = codes.filter(|name| name.contains('_'));
    let apis = catalog.apis().into_iter().map(|api| api.name.as_str());
    let others: HashSet<&str> = codes.chain(apis).chain(PROPER_NAMES).collect();
    for row in rows() {
        let schema = catalog.schema(row.message).unwrap();
        let api = crate::protocol::ApiKey(schema.api_key.unwrap());
        let mut fields = HashSet::new();
        // A text may name fields of the other direction.
        for side in [Side::Request, Side::Response] {
            let name = catalog.api_schema_name(api, side).unwrap();
            if name == row.message || !row.text.starts_with("Adds") {
                let schema = catalog.schema(name).unwrap();
                add_fields(schema, &schema.fields, row.version, &mut fields);
            }
        }
        let names = row.text.split(". ").flat_map(|sentence| words(sentence).skip(1));
        for name in names.filter(|word| word.contains(char::is_uppercase)) {
            assert!(fields.contains(name) || others.contains(name), "{} v{}: {name}", row.message, row.version);
        }
    }
}

#[test]
fn texts_agree_with_schemas() {
    let catalog = Catalog::builtin();
    let mut problems = Vec::new();
    for row in rows() {
        let mut check = |holds: bool, what: &str| {
            problems.extend((!holds).then(|| format!("{} v{}: {} ({what})", row.message, row.version, row.text)));
        };
        let Some(changes) = changes(&catalog, &row) else {
            check(row.text.starts_with("Introduces the API"), "first version");
            continue;
        };
        let is_flexible = changes.message.iter().any(|change| matches!(change, MessageChange::Flexible(..)));
        check(row.text.contains("flexible") == is_flexible, "flexible");
        check(
            row.text.starts_with("Has the same fields") == (changes.fields.is_empty() && !is_flexible),
            "same fields",
        );
        for change in &changes.fields {
            let (parent, name) = change.path.rsplit_once('.').unwrap_or(("", &change.path));
            // The name of a new or renamed struct stands for its fields.
            let is_in_new_struct = changes
                .fields
                .iter()
                .any(|other| other.path == parent && matches!(other.change, Change::Added(..) | Change::Renamed(_)));
            if !is_in_new_struct
                && matches!(change.change, Change::Added(..) | Change::Nullable(..) | Change::Renamed(_))
            {
                check(words(row.text).any(|word| word == name), name);
            }
        }
    }
    assert!(problems.is_empty(), "{}", problems.join("\n"));
}

/// The values are from the comments in Kafka's schema files.
#[test]
fn has_kips_and_releases() {
    let catalog = Catalog::builtin();
    for (message, version, word, kip) in [
        ("DescribeClusterRequest", 1, "EndpointType", 919),
        ("DescribeClusterResponse", 2, "IsFenced", 1073),
        ("FetchRequest", 13, "TopicId", 516),
        ("ProduceRequest", 7, "zstd", 110),
        ("ProduceResponse", 11, "TRANSACTION_ABORTABLE", 890),
        ("LeaderAndIsrRequest", 6, "LeaderRecoveryState", 704),
    ] {
        let note = note(&catalog, message, version);
        assert!(note.text.contains(word) && note.kips == [kip], "{message} {note:?}");
    }
    for (message, version, since, removed) in [
        ("DescribeConfigsRequest", 0, "0.11.0", Some("4.0")),
        ("DescribeConfigsRequest", 4, "2.8", None),
        ("ShareFetchResponse", 0, "3.9", Some("4.1")),
        ("OffsetCommitValue", 0, "2.8 or earlier", None),
    ] {
        let note = note(&catalog, message, version);
        assert_eq!((note.since.as_deref(), note.removed.as_deref()), (Some(since), removed), "{message}");
    }
    assert_eq!(note(&catalog, "AccessControlRecord", 0).removed.unwrap(), "3.7 or earlier");
    assert_eq!(catalog.history("fetchrequest"), catalog.history("FetchRequest"));
    assert_eq!(catalog.history("Nothing"), []);
}

#[test]
fn drafts_only_keep_notes_that_apply() {
    let released = include_str!("../../../schemas/messages/DescribeClusterResponse.json");
    let history = |text: String| {
        let mut catalog = Catalog::builtin();
        catalog.overlay_text("draft.json", text).unwrap();
        catalog.history("DescribeClusterResponse")
    };
    let known = Catalog::builtin().history("DescribeClusterResponse");
    let unknown = |version| VersionNote { version, ..VersionNote::default() };
    assert_eq!(history(released.to_owned()), known);
    assert_eq!(history(released.replace("\"0-2\"", "\"2-3\"")), [&known[..], &[unknown(3)]].concat());
    assert_eq!(history(released.replace("\"0-2\"", "\"5\"")), [&known[..], &[unknown(5)]].concat());
    assert_eq!(history(released.replace("IsFenced", "Fenced")), [&known[..2], &[unknown(2)]].concat());
    // Version 2 is as released, but no longer the one that adds the field.
    let earlier = history(released.replace("\"2+\"", "\"1+\""));
    assert_eq!(earlier[1..], [unknown(1), VersionNote { since: Some("4.0".to_owned()), ..unknown(2) }]);
}
