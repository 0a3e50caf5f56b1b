//! Records as the serializers of Apicurio and Confluent write them, with a registry.

use std::sync::Arc;

use kafkascope_protocol::dissect::Decoders;
use kafkascope_protocol::record_schemas::saved_registry::SavedRegistry;
use kafkascope_testing::hex;
use serde_json::{Value, json};

use super::{avro, decode, with_headers};

const ORDER: &str = r#"{"type": "record", "name": "Order", "fields": [
    {"name": "id", "type": "int"}, {"name": "item", "type": "string"}]}"#;
const ONE: &[u8] = &1_u64.to_be_bytes();
const CONTENT_ID: (&str, &[u8]) = ("apicurio.value.contentId", ONE);
const GLOBAL_ID: (&str, &[u8]) = ("apicurio.value.globalId", ONE);
const JSON_NOTE: &str = "JSON text instead of binary Avro";

/// Decoders with a registry that has one schema, whose id is 1.
fn registry(mut row: Value) -> Decoders {
    row["id"] = 1.into();
    let mut decoders = Decoders::default();
    decoders.set_registry(Arc::new(SavedRegistry::parse(&row.to_string()).unwrap()));
    decoders
}

fn after_id(data: &[u8]) -> Vec<u8> {
    [b"\0\0\0\0\x01", data].concat()
}

#[test]
fn a_header_comes_before_a_prefix() {
    let decoders = registry(json!({"schema": r#"{"type": "fixed", "name": "F", "size": 6}"#}));
    let data = after_id(b"\0");
    for header in [CONTENT_ID, ("__value_schema_id", b"\0\0\0\0\x01")] {
        assert_eq!(with_headers(&decoders, &data, &[header]).whole(), "AAAAAAEA");
    }
    assert!(with_headers(&decoders, &data, &[GLOBAL_ID]).note().contains("an id of Apicurio"));
    // The header of the key says nothing about the value.
    assert!(with_headers(&decoders, &data, &[("apicurio.key.contentId", ONE)]).note().starts_with("byte 5"));
}

#[test]
fn only_content_ids_are_looked_up() {
    let (decoders, data) = (registry(json!({"schema": ORDER})), b"\x02\x06tea");
    assert_eq!(with_headers(&decoders, data, &[GLOBAL_ID]).json, None);
    assert!(!decoders.problems().concat().contains("legacy id mode"));
    for headers in [[CONTENT_ID, GLOBAL_ID], [GLOBAL_ID, CONTENT_ID]] {
        assert_eq!(with_headers(&decoders, data, &headers).whole(), json!({"id": 1, "item": "tea"}));
    }
    assert!(decoders.problems().concat().contains("legacy id mode"));
}

#[test]
fn content_ids_of_protobuf_and_json_schema() {
    let text = "syntax = 'proto3'; message A { int32 a = 1; } message B { int32 b = 1; }";
    let decoders = registry(json!({"schemaType": "PROTOBUF", "schema": text}));
    // Only Apicurio 3 repeats the name before the data.
    for data in ["0807", "030a0142 0807"] {
        let decoded = with_headers(&decoders, &hex(data), &[CONTENT_ID, ("apicurio.protobuf.type", b"B")]);
        assert_eq!(decoded.whole(), json!({"b": 7}));
    }
    let decoders = registry(json!({"schemaType": "JSON", "schema": "{}"}));
    assert_eq!(with_headers(&decoders, br#"{"b":7}"#, &[CONTENT_ID]).whole(), json!({"b": 7}));
}

#[test]
fn json_is_not_read_as_binary_avro() {
    // As binary Avro, the second text is the id -62 and a string of 17 bytes.
    for text in [r#"{"id":0,"item":"tea"}"#, r#"{"id":0,"item":"t"}"#] {
        for decoders in [registry(json!({"schema": ORDER})), avro(ORDER)] {
            let headers = [GLOBAL_ID, ("apicurio.value.encoding", b"JSON")];
            let by_header = with_headers(&decoders, text.as_bytes(), &headers);
            for decoded in [by_header, decode(&decoders, &after_id(text.as_bytes()))] {
                assert_eq!(decoded.json, Some(text.parse().unwrap()));
                assert_eq!(decoded.note(), JSON_NOTE);
            }
        }
    }
    assert_eq!(decode(&avro(r#""string""#), &after_id(br#""tea""#)).note(), JSON_NOTE);
    // Binary data that fits may be valid JSON too.
    assert_eq!(decode(&avro(r#""int""#), &after_id(b"7")).whole(), -28);
    assert_eq!(decode(&avro(r#""bytes""#), &after_id(br#"{"a":1}"#)).whole(), "eyJhIjoxfQ==");
}

#[test]
fn data_that_does_not_fit_has_no_fields_in_the_tree() {
    let decoders = registry(json!({"schema": ORDER}));
    let [cut, extended] = [&b"\x02\x06te"[..], b"\x02\x06tea!"].map(|data| decode(&decoders, &after_id(data)));
    for decoded in [cut, extended] {
        assert_eq!(decoded.json, None);
        assert!(!decoded.tree.contains("id int =") && decoded.tree.contains("!! "), "{}", decoded.tree);
    }
    assert!(decode(&decoders, &after_id(b"\x02\x06tea")).tree.contains("id int = 1"));
}

#[test]
fn only_rules_that_run_for_writing_replace_the_data() {
    let (encrypts, changes) =
        ("a rule of the schema encrypts the data", "an encoding rule of the schema changes the data");
    for (rule, enable_at, reason) in [
        (json!({"type": "ENCRYPT_PAYLOAD"}), "ALL", Some(encrypts)),
        (json!({"type": "ENCRYPT_PAYLOAD", "mode": "WRITE", "disabled": false}), "CLIENT", Some(encrypts)),
        (json!({"type": "ENCRYPT_PAYLOAD", "mode": "READ"}), "ALL", None),
        (json!({"type": "ENCRYPT_PAYLOAD", "disabled": true}), "ALL", None),
        (json!({"type": "ENCRYPT_PAYLOAD"}), "NONE", None),
        (json!({"type": "ZIP", "kind": "TRANSFORM"}), "ALL", Some(changes)),
        (json!({"type": "SIZE", "kind": "CONDITION"}), "ALL", None),
    ] {
        let decoders = registry(json!({"schema": ORDER, "ruleSet": {"encodingRules": [rule], "enableAt": enable_at}}));
        let decoded = decode(&decoders, &after_id(b"\x02\x06tea"));
        assert_eq!(decoded.note, reason.map(|reason| format!("schema 1: {reason}")), "{rule} {enable_at}");
        assert_eq!(decoded.json.is_some(), reason.is_none());
    }
}
