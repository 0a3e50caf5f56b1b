use std::collections::HashSet;

use super::catalog::LAYOUTS;
use super::*;

/// Kafka 3.5 swapped the codes of `MIGRATION` and `PRE_MIGRATION`.
#[test]
fn names_zookeeper_migration_states() {
    let catalog = Catalog::builtin();
    let names = catalog.enumerations().by_name("ZkMigrationState").unwrap();
    let names: Vec<_> = (0..5).map(|code| names.code(code).unwrap().name.as_str()).collect();
    assert_eq!(names, ["NONE", "MIGRATION", "PRE_MIGRATION", "POST_MIGRATION", "ZK"]);
}

#[test]
fn request_limits_follow_the_version_table() {
    let table = include_str!("../../schemas/versions.tsv");
    let (key, version) = Releases::parse(table).request_limits();
    assert!(key >= 94 && version >= 18, "{key} {version}");
    let extended = format!("{table}clients\trequest\t{}\tNewRequest\t0-{}\t0+\n", key + 1, version + 1);
    assert_eq!(Releases::parse(extended.leak()).request_limits(), (key + 1, version + 1));
}

#[test]
fn every_embedded_message_has_plans_for_all_versions() {
    let catalog = Catalog::builtin();
    let (mut messages, mut requests) = (0, 0);
    for name in catalog.names() {
        let schema = catalog.schema(name).unwrap_or_else(|| panic!("invalid schema: {name}"));
        assert_eq!(&*schema.name, name);
        let row = catalog.releases().row(name).unwrap_or_else(|| panic!("{name} is not in versions.tsv"));
        assert_eq!((row.kind, row.api_key, row.all), (schema.kind, schema.api_key, schema.valid), "{name}");
        for version in schema.valid.first..=schema.valid.last {
            assert_eq!(catalog.plan(name, version).map(|plan| plan.version), Some(version));
            requests += i32::from(schema.kind == SchemaKind::Request);
        }
        messages += 1;
    }
    assert!(messages >= 294 && requests >= 368 && catalog.apis().len() >= 95, "{messages} {requests}");
}

/// An entry for a field that doesn't exist would be ignored.
#[test]
fn explanations_and_enumerations_name_existing_fields() {
    fn add(schema: &Schema, fields: &[SchemaField], holder: &str, known: &mut HashSet<String>) {
        for field in fields {
            let path = format!("{holder}.{}", field.name);
            // Messages can be recursive.
            if path.matches('.').count() < 8 {
                add(schema, schema.members(field), &path, known);
            }
            known.extend([field.name.to_string(), path]);
        }
    }
    let catalog = Catalog::builtin();
    let mut known = HashSet::new();
    for name in catalog.names().chain(LAYOUTS.iter().map(|(name, _)| *name)) {
        let schema = catalog.schema(name).unwrap();
        add(schema, &schema.fields, name, &mut known);
    }
    let enumerated = catalog.enumerations().field_keys().map(|field| field.split(':').next().unwrap_or_default());
    for field in catalog.glossary().overrides().chain(enumerated) {
        assert!(known.contains(field), "{field}");
    }
}
