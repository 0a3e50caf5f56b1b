//! Schemas and data that would take unlimited time or memory.

use kafkascope_protocol::values::RecordSchema;
use serde_json::json;

use super::{avro, decode, framed, protobuf, varint, with_rule, zigzag};

const TOO_DEEP: &str = "expected at most 64 levels of nesting (a limit of kafkascope), found more";

#[test]
fn invalid_schemas() {
    let record = |fields| json!({"type": "record", "name": "R", "fields": fields}).to_string();
    let field = |name: &str, ty| json!({"name": name, "type": ty});
    for (schema, error) in [
        (String::new(), "invalid JSON"),
        ("[".repeat(100_000), "invalid JSON"),
        ("[".repeat(401) + &"]".repeat(401), "exceeds the limit of 400 levels"),
        ("[".repeat(400) + &"]".repeat(400), "a union contains a union"),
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
        assert!(decoded.note().ends_with("values (a limit of kafkascope), found more"));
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
        assert!(framed(&decoders, &bytes).note().ends_with(TOO_DEEP));
    }
    framed(&protobuf("syntax = 'proto3'; message M {}"), &vec![0x0b; 10_000]).note();
}

#[test]
fn the_outermost_record_holds_64_levels() {
    let records = |levels: usize| {
        let record = |inner, level| {
            format!(r#"{{"type":"record","name":"R{level}","fields":[{{"name":"x","type":["null",{inner}]}}]}}"#)
        };
        framed(&avro(&(0..=levels).fold(r#""int""#.to_owned(), record)), &[vec![2; levels + 1], vec![14]].concat())
    };
    let messages = |levels| {
        let bytes =
            (0..levels).fold(vec![0x10, 7], |inner, _| [vec![0x0a], varint(inner.len() as u64), inner].concat());
        framed(&protobuf("syntax = 'proto3'; message M { M m = 1; int32 x = 2; }"), &bytes)
    };
    // An array and a record in it are two levels.
    let lists = |pairs| {
        let schema =
            r#"{"type":"record","name":"R","fields":[{"name":"x","type":["int",{"type":"array","items":"R"}]}]}"#;
        framed(&avro(schema), &[vec![2; 2 * pairs], vec![0, 14], vec![0; pairs]].concat())
    };
    for (at_limit, above) in [(records(64), records(65)), (messages(64), messages(65)), (lists(32), lists(33))] {
        assert!(at_limit.whole().to_string().contains(r#"{"x":7}"#));
        assert!(above.note().ends_with(TOO_DEEP));
    }
}

#[test]
fn avro_has_4096_values_and_16_for_each_byte() {
    let nulls = |count| framed(&avro(r#"{"type": "array", "items": "null"}"#), &[zigzag(count), vec![0]].concat());
    // There are three bytes, and the array is a value too.
    assert_eq!(nulls(4096 + 3 * 16 - 1).whole().as_array().unwrap().len(), 4143);
    assert!(nulls(4096 + 3 * 16).note().ends_with("at most 4144 values (a limit of kafkascope), found more"));
}

#[test]
fn valid_json_is_only_refused_as_a_limit() {
    let text = |length: usize| format!("\"{}\"", "a".repeat(length - 2));
    let nested = |levels| "[".repeat(levels) + &"]".repeat(levels);
    let decoders = with_rule("json", "");
    for prefix in ["", "\u{1}0123456789abcdef"] {
        let decode = |json: &str| decode(&decoders, format!("{prefix}{json}").as_bytes());
        for json in [text(1 << 20), nested(64), "1e308".to_owned()] {
            decode(&json).whole();
        }
        for json in [&text((1 << 20) + 1), &nested(65), "1e309", r#""\ud800""#, r#"{"a":1,"a":2}"#] {
            let note = decode(json).note();
            assert!(note.contains("a limit of kafkascope") && !note.contains("not JSON"), "{note}");
        }
        assert!(!decode("[1e309").note().contains("limit"));
    }
}

#[test]
fn refusals_are_not_counted_as_misfits() {
    let decoders = avro(r#"{"type": "array", "items": "null"}"#);
    framed(&decoders, &zigzag(10_000));
    let refused = "1 key or value decoded only in part: schema schema.avsc: the data exceeds a limit of kafkascope";
    assert_eq!(decoders.problems(), [refused]);
    framed(&decoders, &[2]);
    let misfit = "1 key or value not decoded: schema schema.avsc: the data doesn't fit";
    assert_eq!(decoders.problems(), [refused, misfit]);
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
