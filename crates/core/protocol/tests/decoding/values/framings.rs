//! How values name their schema. Glue's bytes are those of the Python package aws-glue-schema-registry 1.1.3, and
//! Avro data and fingerprints those of fastavro.

use std::io::Write;

use kafkascope_protocol::dissect::Decoders;
use kafkascope_protocol::values::RecordSchema;
use kafkascope_testing::hex;
use serde_json::json;

use super::{avro, decode, first_value, protobuf, with_headers, with_rule};

const ORDER: &str = r#"{"type": "record", "name": "Order", "namespace": "shop", "doc": "x", "fields": [
    {"name": "id", "type": "long"}, {"name": "note", "type": ["null", "string"], "default": null}]}"#;
const DATA: &str = "0e02046869";
const UUID: &str = "b7b4a7f09c964e4aa687fb5de9ef0c63";
/// Sorted by name: A, B, B.C, B.TagsEntry, Z.
const MESSAGES: &str = "syntax = 'proto3'; package p; message Z { int32 z = 1; }
    message B { int32 b = 1; map<string, int32> tags = 2; message C { int32 c = 1; } } message A { int32 a = 1; }";
const LONG_ID: (&str, &[u8]) = ("apicurio.value.globalId", b"\0\0\0\0\0\0\0\x09");

#[test]
fn avro_in_every_framing() {
    let (decoders, order) = (avro(ORDER), json!({"id": 7, "note": "hi"}));
    let (guid, glue) = (format!("01{UUID}"), format!("0300{UUID}"));
    for prefix in ["", "0000000009", "000000000000000009", &guid, &glue, "c301073cbfba068e9a01"] {
        assert_eq!(decode(&decoders, &hex(&format!("{prefix}{DATA}"))).whole(), order, "{prefix}");
    }
    assert_eq!(decode(&decoders, &hex(&format!("0305{UUID}789ce36362c9c80400019800e6"))).whole(), order);
    for header in [LONG_ID, ("__value_schema_id", &hex(&guid))] {
        assert_eq!(with_headers(&decoders, &hex(DATA), &[header]).whole(), order);
    }
}

#[test]
fn bare_data_can_start_like_a_prefix() {
    let decoders = avro(r#"{"type": "fixed", "name": "F", "size": 6}"#);
    assert_eq!(decode(&decoders, &hex("000000000900")).whole(), "AAAAAAkA");
}

#[test]
fn only_confluent_omits_the_length_of_bytes() {
    let decoders = avro(r#""bytes""#);
    let (plain, zlib) = (format!("0300{UUID}06616263"), format!("0305{UUID}789c634b4c4a06000266012d"));
    for bytes in ["000000000961626364", "0861626364"] {
        assert_eq!(decode(&decoders, &hex(bytes)).whole(), "YWJjZA==", "{bytes}");
    }
    for bytes in [&*plain, &zlib, "c301651920c3da16c04f06616263", "00000000000000000906616263"] {
        assert_eq!(decode(&decoders, &hex(bytes)).whole(), "YWJj", "{bytes}");
    }
    assert_eq!(with_headers(&decoders, b"\x06abc", &[LONG_ID]).whole(), "YWJj");
}

#[test]
fn fingerprints() {
    let record = r#"{"type":"record","name":"a.R","fields":[{"name":"e","type":{"type":"enum","name":"E",
        "symbols":["A","B"]}},{"name":"f","type":"E"},{"name":"r","type":["null","R"]}]}"#;
    for (schema, bytes) in [
        (r#""null""#, "8a8f25cce724dd63"),
        (r#"{"type":"int","logicalType":"date"}"#, "8f5c393f1ad57572"),
        (r#"["int",{"type":"array","items":{"type":"map","values":"long"}}]"#, "84cf65660df1b153"),
        (r#"{"type":"fixed","name":"F","namespace":"a.b","size":15,"aliases":["G"]}"#, "c4a0aaad83990115"),
        (record, "ea89434e8bb589d2"),
    ] {
        assert_eq!(RecordSchema::avro(schema, &[]).unwrap().fingerprint().unwrap().to_le_bytes(), *hex(bytes));
    }
    let note = decode(&avro(ORDER), &hex(&format!("c3018a8f25cce724dd63{DATA}"))).note();
    assert_eq!(note, "byte 2: expected 019a8e06babf3c07, found another fingerprint");
}

#[test]
fn damaged_zlib_has_a_note() {
    let (decoders, bytes) = (avro(ORDER), hex(&format!("0305{UUID}789ce36362c9c80400019800e6")));
    for end in 1..bytes.len() {
        decode(&decoders, &bytes[..end]).note();
    }
}

#[test]
fn framings_select_protobuf_messages() {
    let decoders = protobuf(MESSAGES);
    for (prefix, field) in [
        ("", "z"),
        ("0000000009 00", "z"),
        ("0000000009 0204", "a"),
        ("0000000009 040200", "c"),
        (&format!("01{UUID} 0202"), "b"),
        (&format!("0300{UUID} 00"), "a"),
        (&format!("0300{UUID} 02"), "c"),
        (&format!("0300{UUID} 04"), "z"),
        // Apicurio 3 and 2.
        ("0000000009 030a0142", "b"),
        ("000000000000000009 030a0141", "a"),
    ] {
        assert_eq!(decode(&decoders, &hex(&format!("{prefix} 0807"))).whole(), json!({field: 7}), "{prefix}");
    }
    let entry = decode(&decoders, &hex(&format!("0305{UUID}789c63e660070000230013")));
    assert_eq!(entry.whole(), json!({"_unknownFields": [1]}), "the key of a map entry is a string");
    for prefix in ["0000000009 0206", "0000000009 030a0151", &format!("0300{UUID} 05")] {
        assert!(
            decode(&decoders, &hex(&format!("{prefix} 0807")))
                .note()
                .contains("the position of a message in the schema")
        );
    }
    let pinned = with_rule("protobuf:FILE#B.C", MESSAGES);
    assert_eq!(decode(&pinned, &hex("0000000009 0206 0807")).whole(), json!({"c": 7}));
}

#[test]
fn headers_select_protobuf_messages() {
    let decoders = protobuf(MESSAGES);
    let read = |data, headers: &[_]| with_headers(&decoders, &hex(data), headers).whole();
    assert_eq!(read("0807", &[("__value_schema_id", b"\0\0\0\0\x09\x02\x04")]), json!({"a": 7}));
    let named = [("apicurio.protobuf.type", b"B".as_slice()), LONG_ID, ("apicurio.protobuf.type.key", b"A")];
    assert_eq!(read("0807", &named), json!({"b": 7}));
    assert_eq!(read("030a0142 0807", &named), json!({"b": 7}));
}

#[test]
fn indexes_can_look_like_a_name() {
    let schema = "syntax = 'proto3'; message A {} message B {} message C {} message D {} message E {}
        message F { message G {} message H { int32 h = 6; } }";
    assert_eq!(decode(&protobuf(schema), &hex("0000000009 040a02 3031")).whole(), json!({"h": 49}));
}

#[test]
fn json_after_a_framing() {
    let mut decoders = Decoders::default();
    decoders.add("*=json").unwrap();
    for prefix in ["0000000009", &format!("01{UUID}"), &format!("0300{UUID}")] {
        assert_eq!(decode(&decoders, &[&*hex(prefix), b"{\"id\": 7}"].concat()).whole(), json!({"id": 7}));
    }
    let compressed = hex(&format!("0305{UUID}789cab56ca4c51b25230af05000d80029b"));
    assert_eq!(decode(&decoders, &compressed).whole(), json!({"id": 7}));
    // A time in milliseconds that ends like the text 123.
    assert_eq!(decode(&decoders, &hex("0000019a00313233")).json, None);
}

#[test]
fn legacy_messages() {
    let message = |magic: u8, codec: u8, value: &[u8]| {
        let timestamp = vec![0; usize::from(magic) * 8];
        let body = [&[magic, codec][..], &timestamp, &[0xff; 4], &(value.len() as u32).to_be_bytes(), value].concat();
        [&[0; 8][..], &(body.len() as u32 + 4).to_be_bytes(), &crc32fast::hash(&body).to_be_bytes(), &body].concat()
    };
    let (decoders, zlib) = (avro(ORDER), format!("0305{UUID}789ce36362c9c80400019800e6"));
    for (magic, value) in [(0, "00000000090e02046869"), (1, "00000000090e02046869"), (1, &zlib)] {
        let plain = message(magic, 0, &hex(value));
        let mut gzip = flate2::write::GzEncoder::new(Vec::new(), flate2::Compression::fast());
        gzip.write_all(&plain.repeat(2)).unwrap();
        for batches in [plain, message(magic, 1, &gzip.finish().unwrap()).repeat(2)] {
            assert_eq!(first_value(&decoders, &batches).whole(), json!({"id": 7, "note": "hi"}));
        }
    }
    let note = first_value(&decoders, &message(1, 0, &hex("00000000090e04"))).note();
    assert_eq!(note, "byte 6, note: expected an index from 0 to 1, found 2");
}

const PAY: &str = "syntax = 'proto3'; package shop; message Pay { int64 id = 1; string who = 2; }
    message Refund { int64 id = 1; string why = 2; }";
/// Field 1 is 7, and field 2 is `ann`.
const PAID: &str = "0807 1203616e6e";

#[test]
fn length_delimited_protobuf() {
    let (decoders, pay) = (protobuf(PAY), json!({"id": "7", "who": "ann"}));
    assert_eq!(decode(&decoders, &hex(&format!("07 {PAID}"))).whole(), pay);
    let long = [&hex("cb01 12c801")[..], &[b'a'; 200]].concat();
    assert_eq!(decode(&decoders, &long).whole(), json!({"who": "a".repeat(200)}));
    // The key of field 2 is also the number of bytes after it.
    assert_eq!(decode(&decoders, b"\x12\x11seventeen letters").whole(), json!({"who": "seventeen letters"}));
    let several = decode(&decoders, &hex(&format!("07 {PAID} 07 {PAID}")));
    assert_eq!(several.json, None);
    assert!(several.note().ends_with("found several length-delimited messages"));
}

#[test]
fn protobuf_without_message_indexes_has_a_note() {
    for decoders in [protobuf(PAY), with_rule("protobuf:FILE#Pay", PAY)] {
        let decoded = decode(&decoders, &hex(&format!("0000000005 {PAID}")));
        assert_eq!(decoded.json, Some(json!({"id": "7", "who": "ann"})));
        assert_eq!(decoded.note(), "no message indexes, as from KafkaJS; decoded as shop.Pay");
    }
}

#[test]
fn a_forced_message_has_a_note_if_the_framing_selects_another() {
    let decoders = with_rule("protobuf:FILE#Pay", PAY);
    let note = |prefix: &str| decode(&decoders, &hex(&format!("{prefix} {PAID}"))).note;
    let refund = "the framing selects shop.Refund; decoded as shop.Pay, as the rule says";
    assert_eq!((note("0000000005 00"), note("")), (None, None));
    assert_eq!(note("0000000005 0202").unwrap(), refund);
    assert_eq!(note("0000000005 080a06526566756e64").unwrap(), refund);
    assert_eq!(note("0000000005 030a0151").unwrap(), refund.replace("shop.Refund", "another message"));
    assert_eq!(with_headers(&decoders, &hex(PAID), &[("__value_schema_id", b"\0\0\0\0\x05\x02\x02")]).note(), refund);
}

#[test]
fn containers_and_compression_are_named_instead_of_decoded() {
    let mut gzip = flate2::write::GzEncoder::new(Vec::new(), flate2::Compression::fast());
    gzip.write_all(&hex(DATA)).unwrap();
    for (bytes, name) in [
        (b"Obj\x01\x04\x14avro.codec\x08null".to_vec(), "an Avro object container"),
        (gzip.finish().unwrap(), "gzip data"),
        (hex("789ce36362c9c80400019800e6"), "what starts like zlib data"),
        (zstd::encode_all(&*hex(DATA), 1).unwrap(), "zstd data"),
    ] {
        for decoders in [avro(ORDER), protobuf(PAY), with_rule("json", "")] {
            for prefix in ["", "0000000009"] {
                let decoded = decode(&decoders, &[&hex(prefix)[..], &bytes].concat());
                assert_eq!(decoded.json, None, "{name}");
                assert!(decoded.note().ends_with(&format!("found {name}")), "{name}");
            }
        }
    }
    let fixed = avro(r#"{"type": "fixed", "name": "F", "size": 4}"#);
    assert_eq!(decode(&fixed, b"Obj\x01").whole(), "T2JqAQ==");
}
