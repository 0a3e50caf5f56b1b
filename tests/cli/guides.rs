//! The guides of `kafkascope layout`. Expected bytes were written or read back by the classes of Apache Kafka 4.4.

use std::io::Read;

use flate2::read::GzDecoder;
use kafkascope_testing::hex;

use crate::{stderr_of_usage_error, stdout};

/// The examples of a guide, in hex.
fn examples(guide: &str) -> Vec<String> {
    stdout(&["layout", guide, "--format", "hex"]).split("\n\n").map(|bytes| bytes.replace([' ', '\n'], "")).collect()
}

fn gunzip(bytes: &[u8]) -> Vec<u8> {
    let mut plain = Vec::new();
    GzDecoder::new(bytes).read_to_end(&mut plain).unwrap();
    plain
}

#[test]
fn examples_have_no_faults() {
    let counts =
        [("Framing", 5), ("Headers", 7), ("Types", 12), ("Flexible", 4), ("RecordBatch", 4), ("MessageSet", 3)];
    for (guide, count) in counts {
        let text = stdout(&["layout", guide]);
        assert_eq!(text.matches("\nObject tree\n").count(), count, "{guide}");
        for fault in ["!!", "undecoded", "trailing", "(wrong)"] {
            assert!(!text.contains(fault), "{guide}:\n{text}");
        }
    }
}

#[test]
fn types_are_encoded_as_in_kafka() {
    // Flexible structs end with 00: no tagged fields.
    let expected = [
        "01 fe ffff c000 01020304 ee6b2800 0000019b76daa800 3ff8000000000000 6f1d0c5a2b7e4c31a8f09d3e5b7c2a14",
        "03 7f0101 80010101 ac020101",
        "00 01 02 7e 8001 ffffffff0f feffffffffffffffff01",
        "00075ac3bc72696368 0000 ffff",
        "085ac3bc72696368 01 00 00",
        "00000004cafebabe 00000000 ffffffff",
        "05cafebabe 01 00 00",
        "000000020000000100000002 00000000 ffffffff",
        "030000000100000002 01 00 00",
    ];
    assert_eq!(examples("Types")[..expected.len()], expected.map(|bytes| bytes.replace(' ', "")));
    let text = stdout(&["layout", "Types"]);
    for line in ["SmallestVarint varint = -2147483648 [0x0006, 5B]", "tag uvarint = 300 [0x0008, 2B]"] {
        assert!(text.contains(line), "{line}");
    }
}

/// The names are those that `Type.toHtml` prints for Kafka's protocol page.
#[test]
fn all_types_are_listed() {
    let text = stdout(&["layout", "Types"]);
    let names = "BOOLEAN INT8 INT16 INT32 INT64 UINT16 UINT32 VARINT VARLONG UUID FLOAT64 STRING COMPACT_STRING \
        NULLABLE_STRING COMPACT_NULLABLE_STRING BYTES COMPACT_BYTES NULLABLE_BYTES COMPACT_NULLABLE_BYTES RECORDS \
        COMPACT_RECORDS NULLABLE_RECORDS COMPACT_NULLABLE_RECORDS ARRAY COMPACT_ARRAY NULLABLE_ARRAY \
        COMPACT_NULLABLE_ARRAY STRUCT NULLABLE_STRUCT";
    for name in names.split(' ') {
        assert!(text.contains(&format!("\n{name}  ")), "{name}");
    }
}

#[test]
fn headers_have_all_versions_and_the_exception() {
    let expected = [
        "0000000c 0007 0000 00000007 00000001",
        "00000021 000c 0003 00000007 0003617070 000762696c6c696e67 00000003 00036d2d31 ffff",
        "00000020 000c 0004 00000007 0003617070 00 0862696c6c696e67 00000003 046d2d31 00 00",
        "0000000a 00000007 00000000 0000",
        "0000000c 00000007 00 00000000 0000 00",
        // ApiVersions v3 is flexible, but its header has no tagged fields.
        "00000013 00000007 0000 02 0012 0000 0003 00 00000000 00",
        "00000010 00000007 0023 00000001 0012 0000 0003",
    ];
    assert_eq!(examples("Headers"), expected.map(|bytes| bytes.replace(' ', "")));
}

#[test]
fn message_sets_are_encoded_as_in_kafka() {
    let [v0, v1, wrapper] = &examples("MessageSet")[..] else { panic!() };
    assert_eq!(v0, "000000000000041200000019d31c029f0000000000076f726465722d310000000470616964");
    assert_eq!(v1, "0000000000000412000000213758c38301000000019b76daa800000000076f726465722d310000000470616964");
    // Offset 1043; format 1 with gzip; a null key. The first inner message is the one above at relative offset 0.
    let wrapper = hex(wrapper);
    assert_eq!((&wrapper[6..8], &wrapper[16..18], &wrapper[26..30]), (&[4, 0x13][..], &[1, 1][..], &[0xff; 4][..]));
    assert_eq!(gunzip(&wrapper[34..])[..45], [&[0; 8], &hex(v1)[8..]].concat());
}

#[test]
fn record_batches_have_compression_and_control_records() {
    let text = stdout(&["layout", "RecordBatch"]);
    for part in [
        "crc uint32 = 2793782615 (valid)",
        "attributes int16 = 48 (none, CreateTime, transactional, control)",
        "Type int16 = 1 (COMMIT)",
        "attributes int16 = 1 (gzip, CreateTime)",
        "key bytes = 7 bytes \"order-1\" [z1:0x0005, 7B]",
        "value_length varint = -1 (byte 01)",
    ] {
        assert!(text.contains(part), "{part}:\n{text}");
    }
}

#[test]
fn terms_select_guides() {
    for (word, title) in [
        ("varint", "Primitive types"),
        ("compact string", "Primitive types"),
        ("tagged-fields", "Flexible versions"),
        ("RequestHeader", "Headers"),
        ("CRC", "Record batches"),
        ("frame", "Framing"),
    ] {
        assert_eq!(stdout(&["layout", word]).lines().next(), Some(title), "{word}");
    }
    assert!(stderr_of_usage_error(&["layout", "Header"]).contains("did you mean Headers"));
    assert!(stderr_of_usage_error(&["layout", "Types", "--version", "2"]).contains("--version doesn't apply"));
}
