//! Protobuf without a schema. The bytes are examples of <https://protobuf.dev/programming-guides/encoding/>, or
//! follow its rules.

use kafkascope_protocol::dissect::{DecodeOptions, NodeKind, Tree, dissect_value};
use kafkascope_protocol::values::framing::RecordPart;
use kafkascope_testing::{hex, thoroughness};
use serde_json::json;

use super::{CATALOG, decode, with_rule};

#[test]
fn fields_are_named_by_their_numbers() {
    let decoders = with_rule("protobuf", "");
    for (bytes, expected) in [
        ("08 9601", json!({"1": 150})),
        ("12 07 74657374696e67", json!({"2": "testing"})),
        ("1a 03 089601", json!({"3": {"1": 150}})),
        ("2801 2802 22 05 68656c6c6f 2803", json!({"4": "hello", "5": [1, 2, 3]})),
        ("08 feffffffffffffffff01", json!({"1": -2})),
        ("09 0000000000002940 15 c8000000", json!({"1": "0x4029000000000000", "2": "0x000000c8"})),
        ("0a 00 12 02 ff00 1a 03 610a62", json!({"1": "", "2": "/wA=", "3": "a\nb"})),
        // Confluent's prefix, with the first and the third message.
        ("00 00000007 00 0801", json!({"1": 1})),
        ("00 00000007 0204 0801", json!({"1": 1})),
    ] {
        assert_eq!(decode(&decoders, &hex(bytes)).whole(), expected, "{bytes}");
    }
    let cut = decode(&decoders, &hex("0801 12 07 7465"));
    assert_eq!(cut.json, None);
    assert!(cut.note().contains("expected a length of at most 2, found 7"));
}

#[test]
fn deep_messages_become_bytes() {
    let wrap = |inner: Vec<u8>, _| [&[0x0a, inner.len() as u8][..], &inner].concat();
    let json = decode(&with_rule("protobuf", ""), &(0..40).fold(vec![0x08, 0x01], wrap)).whole();
    assert!((0..32).fold(&json, |json, _| &json["1"]).is_string(), "{json}");
}

#[test]
fn random_bytes_are_covered_by_the_tree() {
    let (decoders, mut random) = (with_rule("protobuf", ""), fastrand::Rng::with_seed(1));
    let mut whole = 0;
    for _ in 0..1000 * thoroughness() {
        let bytes: Vec<u8> = (0..random.usize(1..12)).map(|_| random.u8(..0x16)).collect();
        whole += usize::from(decode(&decoders, &bytes).note.is_none());
    }
    assert!(whole > 0);
}

#[test]
fn a_fault_in_a_group_ends_with_the_value() {
    let (decoders, bytes) = (with_rule("protobuf", ""), hex("33 3b 62 6f 6f"));
    let mut tree = Tree::with_options(DecodeOptions { decoders: Some(&decoders), ..DecodeOptions::new(&CATALOG) });
    dissect_value(b"t", RecordPart::Value, &bytes, &mut tree);
    let fault = tree.nodes().iter().find(|node| matches!(node.kind, NodeKind::Fault(_))).unwrap();
    assert_eq!((fault.span.start, fault.span.len), (3, 2));
}
