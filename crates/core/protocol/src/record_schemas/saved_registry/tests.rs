use serde_json::json;

use super::*;
use crate::record_schemas::registry::SchemaType;

fn row(subject: &str, version: i32, id: u64, text: &str) -> Value {
    json!({ "subject": subject, "version": version, "id": id, "schema": text })
}

fn with(mut row: Value, key: &str, value: Value) -> Value {
    row[key] = value;
    row
}

fn saved(rows: &[Value]) -> SavedRegistry {
    SavedRegistry::parse(&json!(rows).to_string()).unwrap()
}

/// The text of a schema, or that of the error.
fn text(found: Result<Registered, LookupError>) -> String {
    found.map_or_else(|error| error.to_string(), |schema| schema.text)
}

fn by_id(registry: &SavedRegistry, id: u64, subject: Option<&str>) -> String {
    text(registry.schema(SchemaId::Number(id), subject))
}

fn by_version(registry: &SavedRegistry, subject: &str, version: i32) -> String {
    text(registry.reference(&Reference { name: String::new(), subject: subject.to_owned(), version }))
}

#[test]
fn bad_rows_affect_only_themselves() {
    let registry = saved(&[
        row("a", 1, 1, "avro"),
        with(row("a", 2, 2, "proto"), "schemaType", json!("PROTOBUF")),
        with(row("a", 3, 3, "xml"), "schemaType", json!("XSD\u{1b}")),
        with(row("a", 4, 4, ""), "schema", json!({})),
        with(row("a", 5, 5, ""), "references", json!([{ "name": "b" }])),
        with(row("b", 1, 1, ""), "schema", json!(null)),
        json!(7),
    ]);
    let ty = |id| registry.schema(SchemaId::Number(id), None).unwrap().ty;
    assert_eq!((ty(1), ty(2)), (SchemaType::Avro, SchemaType::Protobuf));
    assert_eq!(by_id(&registry, 3, None), r#"unknown schema type "XSD\x1b""#);
    assert!(by_id(&registry, 4, None).contains("isn't a string"));
    assert!(by_id(&registry, 5, None).contains("a reference"));
    assert_eq!(registry.schema(SchemaId::Number(6), None), Err(LookupError::Missing));
}

#[test]
fn subject_selects_the_context() {
    let registry = saved(&[
        row("a", 1, 1, "default"),
        row(":.x:b", 1, 1, "x"),
        row(":.x:c", 1, 2, "only"),
        row(":.x:d", 1, 3, "x"),
        row(":.y:e", 1, 3, "y"),
        row(":.x:f", 1, 4, "copy"),
        row(":.y:f", 1, 4, "copy"),
        row("g", 1, 5, "one"),
        row("h", 1, 5, "another"),
    ]);
    for (id, subject, expected) in [
        (1, Some("a"), "default"),
        (1, Some("b"), "x"),
        (1, Some(":.x:a"), "x"),
        (1, Some("other"), "default"),
        (1, None, "default"),
        (2, Some("other"), "only"),
        (3, Some("e"), "y"),
        (3, None, "ambiguous: the contexts .x and .y have different schemas with this id"),
        (4, None, "copy"),
        (5, Some("g"), "ambiguous: the registry file has different schemas with this id"),
    ] {
        assert_eq!(by_id(&registry, id, subject), expected, "{id} {subject:?}");
    }
}

#[test]
fn references_stay_in_their_context() {
    let references = ["b", ":.y:b", ":.:b"].map(|subject| json!({ "name": "n", "subject": subject, "version": 1 }));
    let registry = saved(&[
        with(row(":.x:a", 1, 1, ""), "references", json!(references)),
        row("b", 1, 2, "default"),
        row(":.x:b", 1, 2, "x"),
        row(":.y:b", 1, 2, "y"),
    ]);
    let references = registry.schema(SchemaId::Number(1), None).unwrap().references;
    assert_eq!(references.iter().map(|to| &*to.subject).collect::<Vec<_>>(), [":.x:b", ":.y:b", "b"]);
    assert_eq!(references.iter().map(|to| text(registry.reference(to))).collect::<Vec<_>>(), ["x", "y", "default"]);
}

#[test]
fn reads_the_schemas_topic() {
    let key = json!({ "keytype": "SCHEMA", "subject": "a", "version": 2, "magic": 1 });
    let first = with(row("a", 1, 1, "first"), "md5", json!("AAECAwQFBgcICQoLDA0ODw=="));
    let second = with(row("a", 2, 2, "second"), "guid", json!("ffffffff-FFFF-ffff-ffff-ffffffffffff"));
    let deleted = with(second.clone(), "deleted", json!(true));
    let log = format!("null\n{first}\n{key}\t{second}\n{{\"compatibilityLevel\":\"NONE\"}}\n\n{deleted}\n");
    let registry = SavedRegistry::parse(&log).unwrap();
    assert_eq!(text(registry.schema(SchemaId::Guid(std::array::from_fn(|at| at as u8)), None)), "first");
    assert_eq!(text(registry.schema(SchemaId::Guid([0xff; 16]), None)), "second");
    assert_eq!([by_version(&registry, "a", 2), by_version(&registry, "a", -1)], ["second", "first"]);
}

#[test]
fn deletions_in_the_schemas_topic_count() {
    let key = |version| json!({ "keytype": "SCHEMA", "subject": "a", "version": version, "magic": 1 });
    let mut log = format!("{}\n{}\n", row("a", 1, 1, "first"), row("a", 2, 2, "second"));
    let mut append = |line: String| {
        log.push_str(&line);
        SavedRegistry::parse(&log).unwrap()
    };
    let reference = json!({ "name": "a.proto", "subject": "a", "version": 2 });
    assert_eq!(text(append(reference.to_string()).latest("a")), "second");
    let registry = append(json!({ "subject": "a", "version": 2 }).to_string());
    assert_eq!(registry.latest("a"), Err(LookupError::Missing));
    assert_eq!(by_id(&registry, 2, None), "second");

    // A schema that is registered again gets a new version, and its old id.
    append(with(row("a", 2, 2, "second"), "deleted", json!(true)).to_string());
    assert_eq!(text(append(row("a", 3, 1, "first").to_string()).latest("a")), "first");

    let registry = append(format!("{}\tnull\n{}\tnull\n", key(1), key(2)));
    assert_eq!([by_id(&registry, 1, None), by_id(&registry, 2, None)], ["first", "not in the registry"]);
    assert_eq!(by_version(&registry, "a", 1), "not in the registry");
}

#[test]
fn tombstones_count_as_kcat_prints_them() {
    let key = |version| json!({ "keytype": "SCHEMA", "subject": "a", "version": version, "magic": 1 });
    let noop = json!({ "keytype": "NOOP", "magic": 0 });
    for (tombstone, end) in [("", "\n"), ("NULL", "\n"), ("NULL", "\r\n")] {
        let records = [
            format!("{noop}\t{tombstone}"),
            format!("{}\t{}", key(1), row("a", 1, 1, "first")),
            format!("{}\t{}", key(2), row("a", 2, 2, "NULL")),
            format!("{}\t{tombstone}", key(1)),
            format!("{}\t{}", key(3), row("a", 3, 3, "third")),
            format!("{}\t{tombstone}", key(3)),
        ];
        let registry = SavedRegistry::parse(&records.join(end)).unwrap();
        let schemas = [1, 2, 3].map(|id| by_id(&registry, id, None));
        assert_eq!(schemas, ["not in the registry", "NULL", "not in the registry"], "{tombstone:?}");
    }
}

#[test]
fn a_key_after_its_value_is_no_tombstone() {
    let key = json!({ "keytype": "SCHEMA", "subject": "a", "version": 1, "magic": 1 });
    let registry = SavedRegistry::parse(&format!("{}\t{key}", row("a", 1, 1, "first"))).unwrap();
    assert_eq!(by_id(&registry, 1, None), "first");
}

#[test]
fn explains_files_without_schemas() {
    for (file, expected) in [
        ("", "no registered schemas"),
        (r#"["orders-value"]"#, "no registered schemas"),
        (r#"{"type":"record","name":"A","fields":[]}"#, "no registered schemas"),
        (r#"{"schema":"\"int\""}"#, "has no `id`"),
        (r#"[] {"error_code":401,"message":"Unauthorized"}"#, "Unauthorized (code 401)"),
        ("<html>", "HTML"),
        (r#"[{"id":1,"#, "truncated JSON"),
        ("[]\nsyntax", "invalid JSON: expected value at line 2"),
    ] {
        let error = SavedRegistry::parse(file).unwrap_err();
        assert!(error.contains(expected), "{file}: {error}");
    }
    assert!(SavedRegistry::parse("\u{feff}[]").is_ok());
}

#[test]
fn suspects_a_full_page_of_being_cut() {
    let page = json!((0..1000).map(|id| row(&format!("s{id}"), 1, id, "")).collect::<Vec<_>>());
    let missing = |file: String| by_id(&SavedRegistry::parse(&file).unwrap(), 1000, None);
    assert!(missing(page.to_string()).contains("cut at 1000 rows"));
    assert_eq!(missing(format!("{page}[]")), "not in the registry");
}

#[test]
fn finds_every_row_however_it_is_saved() {
    let mut random = fastrand::Rng::with_seed(1);
    for _ in 0..100 {
        let mut rows = Vec::new();
        for number in 0..random.i32(1..20) {
            let (context, id) = (random.choice(["", ":.x:", ":.y:"]).unwrap(), random.u64(1..6));
            rows.push((format!("{context}s{number}"), number, id, format!("ü\r\n{context}{id}")));
        }
        let mut file = String::new();
        for page in rows.chunks(random.usize(1..8)) {
            let page: Vec<_> =
                page.iter().map(|(subject, version, id, text)| row(subject, *version, *id, text)).collect();
            let text = match random.u8(0..3) {
                0 => json!(page).to_string(),
                1 => format!("{:#}\r\n", json!(page)),
                _ => page.iter().map(Value::to_string).collect::<Vec<_>>().join("\nnull\n"),
            };
            file.push_str(&text);
        }
        let registry = SavedRegistry::parse(&file).unwrap();
        for (subject, version, id, text) in &rows {
            assert_eq!(by_id(&registry, *id, Some(Subject::parse(subject).name)), *text);
            assert_eq!(by_version(&registry, subject, *version), *text);
            assert_eq!(by_version(&registry, subject, -1), *text);
        }
        // Damage may cause errors, but no panics.
        let mut bytes = file.into_bytes();
        for _ in 0..10 {
            let at = random.usize(..bytes.len());
            bytes[at] = random.choice(*b"0-9\"[]{}:,.x").unwrap();
            if let Ok(registry) = SavedRegistry::parse(&String::from_utf8_lossy(&bytes)) {
                by_id(&registry, 1, Some("s1"));
            }
        }
    }
}

#[test]
fn a_damaged_row_is_not_a_missing_schema() {
    let lookup = |row: &str| {
        let registry = SavedRegistry::parse(&format!(r#"[{{"id": 1, "schema": "a"}}, {row}]"#)).unwrap();
        registry.schema(SchemaId::Number(2), None).map(|schema| schema.text)
    };
    assert_eq!(lookup(r#"{"id": 2.0, "schema": "b"}"#), Ok("b".to_owned()));
    assert_eq!(lookup(r#"{"compatibilityLevel": "NONE"}"#), Err(LookupError::Missing));
    for row in [r#"{"id": "two", "subject": "s", "version": 1, "schema": "b"}"#, r#"{"id": 2, "Schema": "b"}"#] {
        assert!(lookup(row).unwrap_err().to_string().ends_with("1 row without a valid `id` or `schema`"));
    }
}

#[test]
fn a_deleted_subject_has_no_latest_schema() {
    let rows = r#"[{"id":1,"subject":"a","version":1,"schema":"\"int\""},
        {"id":2,"subject":"a","version":2,"schema":"\"long\"","deleted":true},
        {"id":2,"subject":"b","version":1,"schema":"\"long\"","deleted":true}]"#;
    let registry = SavedRegistry::parse(rows).unwrap();
    assert_eq!(registry.latest("a").unwrap().text, "\"int\"");
    assert_eq!(registry.latest("b"), Err(LookupError::Missing));
}
