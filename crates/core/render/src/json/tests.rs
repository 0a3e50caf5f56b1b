use kafkascope_base::text::is_unsafe;
use kafkascope_protocol::dissect::dissect_records;
use kafkascope_protocol::encode::{Record, RecordBatch};
use kafkascope_protocol::protocol::Catalog;

use super::*;

fn write(text: &[u8]) -> (String, bool) {
    let mut out = Vec::new();
    let valid = lossy_string(&mut out, text);
    (String::from_utf8(out).unwrap(), valid)
}

#[test]
fn escapes_special_and_unsafe_characters() {
    assert_eq!(write(b""), ("\"\"".to_owned(), true));
    assert_eq!(write(b"\"a\\\n\r\t\x08\x1b\x7f"), (r#""\"a\\\n\r\t\u0008\u001b\u007f""#.to_owned(), true));
    assert_eq!(write("größe 中 😀".as_bytes()), ("\"größe 中 😀\"".to_owned(), true));
    assert_eq!(write("\u{9b}\u{e0041}".as_bytes()), (r#""\u009b\udb40\udc41""#.to_owned(), true));
    assert_eq!(write(b"a\xffb\"\xc3"), ("\"a\u{fffd}b\\\"\u{fffd}\"".to_owned(), false));
}

/// Covers all of Unicode, at varying positions in a block.
#[test]
fn all_characters_round_trip_and_none_is_unsafe() {
    let all: Vec<char> = ('\0'..=char::MAX).collect();
    for (index, some) in all.chunks(512).enumerate() {
        let text: String = some.iter().flat_map(|character| [*character, 'x']).collect();
        let text = format!("{}{text}", "y".repeat(index % 32));
        let (json, valid) = write(text.as_bytes());
        assert!(valid && !json.chars().any(is_unsafe), "at {:?}", some[0]);
        assert_eq!(serde_json::from_str::<String>(&json).unwrap(), text);
    }
}

#[test]
fn escapes_across_blocks() {
    let quotes = ("\"".repeat(70), "\\\"".repeat(70));
    let cases: [(&[u8], &str); 8] = [
        (b"\"", r#"\""#),
        (b"\\\n\"", r#"\\\n\""#),
        (quotes.0.as_bytes(), &quotes.1),
        ("€\"".as_bytes(), "€\\\""),
        ("\u{202e}\u{9b}".as_bytes(), r"\u202e\u009b"),
        ("\u{e0041}\"".as_bytes(), r#"\udb40\udc41\""#),
        (b"\xe2\x80", "\u{fffd}"),
        (b"\xc3\xa4\x9b", "ä\u{fffd}"),
    ];
    for (text, expected) in cases {
        for (before, after) in (0..70).flat_map(|before| (0..70).map(move |after| (before, after))) {
            let (before, after) = ("a".repeat(before), "z".repeat(after));
            let written = write(&[before.as_bytes(), text, after.as_bytes()].concat());
            assert_eq!(written, (format!("\"{before}{expected}{after}\""), str::from_utf8(text).is_ok()));
        }
    }
}

/// With a user-defined schema for batches, records are always decoded field by field.
#[test]
fn plain_records_equal_decoded_ones() {
    let export = |catalog: &Catalog, batch: &[u8]| {
        let mut out = Vec::new();
        let mut writer = JsonWriter::new(DecodeOptions::new(catalog), &mut out).in_array();
        dissect_records(batch, &mut writer);
        (format!("{:?}", writer.into_faults()), String::from_utf8(out).unwrap())
    };
    let (builtin, mut custom) = (Catalog::builtin(), Catalog::builtin());
    let schema = include_str!("../../../protocol/schemas/layouts/RecordBatch.json");
    custom.overlay_text("batch.json", schema.replace("\"Headers\"", "\"Labels\"")).unwrap();
    let headers = vec![(b"h".to_vec(), None), (vec![0xff], Some(b"v".to_vec()))];
    let records = vec![
        Record { key: Some(vec![0xfe]), value: Some(b"\"a\"".to_vec()), headers, ..Record::default() },
        Record { timestamp_delta: -300, ..Record::default() },
    ];
    let batch = RecordBatch::new(7, 1000, records).encode();
    let expected = concat!(
        r#"[{"offset":7,"timestamp":1000,"keyBase64":"/g==","value":"\"a\"","headers":[{"key":"h","value":null},"#,
        r#"{"keyBase64":"/w==","value":"v"}]},{"offset":8,"timestamp":700,"key":null,"value":null,"headers":[]}]"#,
    );
    assert!(export(&builtin, &batch).1.contains(expected));
    assert!(export(&custom, &batch).1.contains("\"labels\":"));

    custom.overlay_text("batch.json", schema.to_owned()).unwrap();
    for position in 0..batch.len() {
        for byte in (0..0x30).chain([0x7f, 0x80, 0x81, 0xff]) {
            let mut damaged = batch.clone();
            damaged[position] = byte;
            assert_eq!(export(&builtin, &damaged), export(&custom, &damaged), "{byte:#x} at {position}");
        }
    }
}

/// Applies to fields and to elements of arrays.
#[test]
fn adds_base64_of_invalid_utf_8() {
    use kafkascope_protocol::dissect::{DecodeOptions, dissect, fit_request};
    use kafkascope_protocol::protocol::ApiKey;
    let catalog = Catalog::builtin();
    // DescribeGroups v0, client id `\xff`: an array of strings.
    let body: &[u8] = &[0, 15, 0, 0, 0, 0, 0, 7, 0, 1, 0xff, 0, 0, 0, 3, 0, 1, b'a', 0, 1, 0xfe, 0, 2, b'b', 0x80];
    let frame = [&(body.len() as u32).to_be_bytes(), body].concat();
    let fit = fit_request(&catalog, ApiKey(15), 0, &frame, true, 0);
    let mut out = b"{".to_vec();
    dissect(&fit.layout, &frame, &mut JsonWriter::new(DecodeOptions::new(&catalog), &mut out));
    close_bracket(&mut out, b'}');
    let expected = concat!(
        r#"{"header":{"requestApiKey":15,"requestApiVersion":0,"correlationId":7,"clientId":"X","#,
        r#""_clientIdBase64":"/w=="},"body":{"groups":["a","X","bX"],"#,
        r#""_groupsBase64":[{"index":1,"value":"/g=="},{"index":2,"value":"YoA="}]}}"#,
    );
    assert_eq!(String::from_utf8(out).unwrap(), expected.replace('X', "\u{fffd}"));
}
