//! Values at the edges of the mapping to JSON. The texts are those of Python's `decimal` and `datetime`.

use kafkascope_testing::hex;
use serde_json::json;

use super::{avro, framed, protobuf, zigzag};

#[test]
fn decimals() {
    let text = |scale: u8, digits: &str| {
        let schema = json!({"type": "bytes", "logicalType": "decimal", "precision": 400, "scale": scale});
        framed(&avro(&schema.to_string()), &[zigzag(digits.len() as i64 / 2), hex(digits)].concat()).whole()
    };
    assert_eq!(text(2, "80000000000000000000000000000000"), "-1701411834604692317316873037158841057.28");
    assert_eq!(text(0, "7fffffffffffffffffffffffffffffff"), "170141183460469231731687303715884105727");
    assert_eq!(text(2, "ffffffffffffffffce"), "-0.50");
    assert_eq!(text(1, "000000000000000000"), "0.0");
    assert_eq!(text(19, "8000000000000000"), "-0.9223372036854775808");
    assert_eq!(text(255, "ff"), format!("-0.{}1", "0".repeat(254)));
    let longest = text(255, &format!("80{}", "00".repeat(127)));
    let longest = longest.as_str().unwrap();
    assert!(longest.len() == 310 && longest.starts_with("-8988465674311579538") && longest.ends_with("2112068608"));
    assert_eq!(text(0, &"00".repeat(129)), "A".repeat(172), "longer ones stay bytes");
}

#[test]
fn times_out_of_range_stay_numbers() {
    for (ty, logical, number, text) in [
        ("int", "date", -719_162, Some("0001-01-01")),
        ("int", "date", 2_932_896, Some("9999-12-31")),
        ("int", "date", 11_016, Some("2000-02-29")),
        ("int", "date", -25_508, Some("1900-03-01")),
        ("int", "date", -719_163, None),
        ("int", "date", 2_932_897, None),
        ("long", "date", 1, None),
        ("int", "time-millis", 86_399_999, Some("23:59:59.999")),
        ("int", "time-millis", 86_400_000, None),
        ("long", "time-micros", -1, None),
        ("long", "timestamp-millis", -1, Some("1969-12-31T23:59:59.999Z")),
        ("long", "timestamp-millis", i64::MIN, None),
        ("long", "timestamp-micros", i64::MAX, None),
        ("long", "timestamp-nanos", i64::MAX, Some("2262-04-11T23:47:16.854775807Z")),
        ("long", "local-timestamp-nanos", i64::MIN, Some("1677-09-21T00:12:43.145224192")),
    ] {
        let decoders = avro(&json!({"type": ty, "logicalType": logical}).to_string());
        assert_eq!(framed(&decoders, &zigzag(number)).whole(), text.map_or(json!(number), |text| json!(text)));
    }
}

#[test]
fn last_entry_of_a_map_wins() {
    let maps = avro(r#"{"type": "map", "values": {"type": "map", "values": "int"}}"#);
    // a: {x: 1}, b: {x: 2, y: 3, x: 4}, a: {}
    let bytes = hex("06 0261 02027802 00 0262 06 027804 027906 027808 00 0261 00 00");
    assert_eq!(framed(&maps, &bytes).whole(), json!({"a": {}, "b": {"x": 4, "y": 3}}));
    for end in 0..bytes.len() {
        framed(&maps, &bytes[..end]).note();
    }
    let map = protobuf("syntax = 'proto3'; message M { map<string, int32> m = 1; }");
    assert_eq!(framed(&map, &hex("0a050a01611001 0a050a01611002")).whole(), json!({"m": {"a": 2}}));
    // Both keys become the replacement character.
    assert!(framed(&map, &hex("0a030a01fe 0a030a01ff")).note().contains("UTF-8"));
}

#[test]
fn names_stay_text() {
    let names = ["a\u{1b}[2J", "a\u{7}[2J", "\"}\\\n", "\u{202e}\u{9b}"];
    let symbols = json!({"type": "enum", "name": "E\u{1b}", "symbols": names});
    let mut fields = names.map(|name| json!({"name": name, "type": "int", "doc": name})).to_vec();
    fields.push(json!({"name": "e", "type": symbols}));
    let decoders = avro(&json!({"type": "record", "name": "R\n\u{1b}", "fields": fields}).to_string());
    let bytes = [0, 2, 4, 6, 0];
    let record = framed(&decoders, &bytes).whole();
    for (number, name) in names.iter().enumerate() {
        assert_eq!(record[name], number);
        framed(&decoders, &bytes[..number]).note();
    }
}

#[test]
fn faults_name_their_byte() {
    let decoders = avro(
        r#"{"type": "record", "name": "R", "fields": [{"name": "flag", "type": "boolean"},
        {"name": "texts", "type": {"type": "array", "items": "string"}}, {"name": "n", "type": "int"}]}"#,
    );
    for (bytes, note) in [
        ("02", "byte 0, flag: expected 0 or 1, found 2"),
        ("01 04 0261 0461ff", "byte 6, texts[1]: expected UTF-8"),
        ("01 02 01", "byte 2, texts[0]: expected a length, found -1"),
        ("01 01 06 0261 00", "byte 2, texts: expected a block of 3 bytes"),
        ("00 00 8080808010", "byte 2, n: expected a number of 32 bits"),
        ("00 00 02 00", "byte 3: expected the end, found 1 more byte"),
    ] {
        let decoded = framed(&decoders, &hex(bytes));
        assert_eq!(decoded.json, None);
        let found = decoded.note();
        assert!(found.starts_with(note), "{found}");
    }
}
