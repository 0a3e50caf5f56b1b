//! Schemas and data that would take unlimited time or memory.

use kafkascope_protocol::values::RecordSchema;
use serde_json::json;

use super::{avro, framed, protobuf, varint, zigzag};

#[test]
fn invalid_schemas() {
    let record = |fields| json!({"type": "record", "name": "R", "fields": fields}).to_string();
    let field = |name: &str, ty| json!({"name": name, "type": ty});
    for (schema, error) in [
        (String::new(), "invalid JSON"),
        ("[".repeat(100_000), "invalid JSON"),
        ("7".to_owned(), "expected a type"),
        (r#"[["int"]]"#.to_owned(), "a union contains a union"),
        (r#"{"type": "fixed", "name": "F", "size": -1}"#.to_owned(), "no valid size"),
        (record(json!([field("a", "X")])), r#"field "a": unknown type "X""#),
        (record(json!([field("a", "int"), field("a", "int")])), "two fields"),
        (record(json!([field("", "int")])), "empty name"),
        (record(json!([field(&"a".repeat(501), "int")])), "longer than 500 bytes"),
        (format!("[{}\"int\"]", "\"int\",".repeat(100_000)), "more than 100000"),
    ] {
        let found = RecordSchema::avro(&schema, &[]).unwrap_err();
        assert!(found.contains(error), "{found}");
    }
}

#[test]
fn values_without_bytes_are_limited() {
    let mut doubled = json!({"type": "record", "name": "R0", "fields": []});
    for level in 1..40 {
        let fields = json!([{"name": "a", "type": doubled}, {"name": "b", "type": format!("R{}", level - 1)}]);
        doubled = json!({"type": "record", "name": format!("R{level}"), "fields": fields});
    }
    let nulls = json!({"type": "array", "items": "null"});
    assert_eq!(framed(&avro(&nulls.to_string()), &[6, 0]).whole(), json!([null, null, null]));
    for (schema, bytes) in
        [(&doubled, vec![]), (&nulls, zigzag(i64::MAX)), (&nulls, [zigzag(i64::MIN), vec![0]].concat())]
    {
        let decoded = framed(&avro(&schema.to_string()), &bytes);
        assert!(decoded.nodes < 5000);
        assert!(decoded.note().ends_with("values, found more"));
    }
}

#[test]
fn depth_is_limited() {
    let chain =
        |next| avro(&json!({"type": "record", "name": "R", "fields": [{"name": "r", "type": next}]}).to_string());
    framed(&chain(json!(["null", "R"])), &[vec![2; 60], vec![0]].concat()).whole();
    let nested = (0..200).fold(Vec::new(), |inner, _| [vec![0x0a], varint(inner.len() as u64), inner].concat());
    let groups = "edition = '2023'; message M { M m = 1 [features.message_encoding = DELIMITED]; }";
    for (decoders, bytes) in [
        (chain(json!("R")), vec![]),
        (chain(json!(["null", "R"])), vec![2; 10_000]),
        (protobuf("syntax = 'proto3'; message M { M m = 1; }"), nested),
        (protobuf(groups), vec![0x0b; 10_000]),
    ] {
        assert!(framed(&decoders, &bytes).note().ends_with("expected at most 64 levels of nesting, found more"));
    }
    framed(&protobuf("syntax = 'proto3'; message M {}"), &vec![0x0b; 10_000]).note();
}

#[test]
fn recursive_protobuf_definitions_end() {
    let in_entry = "syntax = 'proto3';
        message M { message E { option map_entry = true; int32 key = 1; int32 value = 2;
        message N { repeated E e = 1; } } }";
    let wrapper = "syntax = 'proto3'; package google.protobuf; message Int32Value { Int32Value value = 1; }";
    for schema in [in_entry, wrapper] {
        assert_eq!(framed(&protobuf(schema), &[]).whole(), json!({}));
    }
}
