//! What is in a value: zero values, branches of unions, Kafka Connect's types, `Any`, and the files of its schema.

use std::fs;

use kafkascope_protocol::encode::{self, Datum, Header, Record, RecordBatch};
use kafkascope_protocol::protocol::{ApiKey, Catalog, Side};
use kafkascope_testing::capture::pcapng;
use kafkascope_testing::variants;
use serde_json::{Value, json};
use tempfile::TempDir;

use crate::kafkascope;

/// A folder with a capture of values and the files of their schema, and the option that selects it.
struct Topic(TempDir, String);

impl Topic {
    fn new(option: &str, files: &[(&str, &str)], values: &[&[u8]]) -> Self {
        let record = |(index, value): (usize, &&[u8])| Record {
            key: Some(index.to_string().into()),
            value: Some(value.to_vec()),
            ..Record::default()
        };
        let batch = RecordBatch::new(0, 0, values.iter().enumerate().map(record).collect()).encode();
        let catalog = Catalog::builtin();
        let plan = catalog.api_plan(ApiKey::PRODUCE, Side::Request, 9).unwrap();
        let mut body = encode::minimal(plan);
        *body.at_mut(plan, "topicData[0].name").unwrap() = Datum::text("t");
        *body.at_mut(plan, "topicData[0].partitionData[0].records").unwrap() = Datum::Records(Some(batch));
        let frame = encode::frame(&catalog, ApiKey::PRODUCE, Side::Request, 9, &Header::default(), &body).unwrap();
        let topic = Self(tempfile::tempdir().unwrap(), option.to_owned());
        topic.write("t.pcapng", &pcapng(&[(Side::Request, frame)], &[]));
        for (name, text) in files {
            topic.write(name, text.as_bytes());
        }
        topic
    }

    fn write(&self, name: &str, bytes: &[u8]) {
        fs::write(self.0.path().join(name), bytes).unwrap();
    }

    /// Standard output and standard error.
    fn run(&self, arguments: &[&str]) -> [String; 2] {
        let mut command = kafkascope(arguments);
        let output = command.args(self.1.split_whitespace()).arg("t.pcapng").current_dir(&self.0).output().unwrap();
        [output.stdout, output.stderr].map(|bytes| String::from_utf8(bytes).unwrap())
    }

    /// The JSON in a column of the records table.
    #[track_caller]
    fn column(&self, name: &str) -> Value {
        let [rows, errors] = self.run(&["records", "--format", "ndjson"]);
        assert!(!rows.is_empty(), "{errors}");
        let cell = |row: &str| row.parse::<Value>().unwrap()[name].as_str().map(|json| json.parse::<Value>().unwrap());
        rows.lines().map(cell).collect()
    }

    fn exported(&self) -> Value {
        let message: Value = self.run(&["export"])[0].parse().unwrap();
        message["body"]["topicData"][0]["partitionData"][0]["records"][0]["records"].clone()
    }

    /// Each filter selects the records at these positions.
    #[track_caller]
    fn assert_selects(&self, cases: &[(&str, &str)]) {
        for (filter, expected) in cases {
            let [rows, errors] = self.run(&["records", "--format", "ndjson", "-f", filter]);
            let keys: String =
                rows.lines().map(|row| row.parse::<Value>().unwrap()["key"].as_str().unwrap().to_owned()).collect();
            assert!(keys == *expected && !errors.contains("--filter"), "{filter}: {keys:?} {errors}");
        }
    }
}

fn record(name: &str, fields: &[(&str, Value)]) -> Value {
    let fields: Value = fields.iter().map(|(name, ty)| json!({"name": name, "type": ty})).collect();
    json!({"type": "record", "name": name, "fields": fields})
}

fn avro(schema: &Value, values: &[&[u8]]) -> Topic {
    Topic::new("--decode avro:s.avsc", &[("s.avsc", &schema.to_string())], values)
}

fn protobuf(schema: &str, values: &[&[u8]]) -> Topic {
    Topic::new("--decode protobuf:s.proto", &[("s.proto", schema)], values)
}

/// A length-delimited Protobuf field.
fn field(number: u8, bytes: &[u8]) -> Vec<u8> {
    [&[number << 3 | 2, bytes.len() as u8], bytes].concat()
}

#[test]
fn a_table_says_when_its_columns_leave_out_binary_values() {
    let topic = Topic::new("", &[], &[b"text", b"\x00\xff", b"\xfe"]);
    let note = "value is null for 2 records in which it isn't text: add value_bytes to --fields";
    for format in ["ndjson", "csv"] {
        for (fields, has_note) in
            [("key,value", true), ("records.Value", true), ("value,valueBytes", false), ("key", false)]
        {
            let [_, notes] = topic.run(&["export", "--records", "--format", format, "--fields", fields]);
            assert_eq!((notes.contains(note), notes.contains("key is null")), (has_note, false), "{fields}: {notes}");
        }
    }
    assert!(!topic.run(&["export", "--records"])[1].contains("is null"));
}

#[test]
fn zero_values_match_filters() {
    let schema = "syntax = 'proto3'; message M { enum State { OPEN = 0; PAID = 1; } State state = 1; int64 retries = 2;
        bool paid = 3; string name = 4; double rate = 5; optional int32 limit = 6; oneof by { int32 card = 7; } M next = 8; }";
    // Nothing; all set; zeros on the wire, and an empty message; cut off.
    let values: [&[u8]; 4] =
        [b"", b"\x08\x01\x10\x02\x18\x01\x22\x01x", b"\x08\0\x10\0\x30\0\x38\0\x42\0", b"\x22\x05a"];
    protobuf(schema, &values).assert_selects(&[
        ("value.state = OPEN", "02"),
        ("value.state = 0", "02"),
        ("value.state = 1", "1"),
        ("value.state > 0", "1"),
        ("value.state in {OPEN, PAID}", "012"),
        ("value.retries < 1", "02"),
        ("value.retries != 0", "13"),
        ("value.paid = false", "02"),
        ("value.name = \"\"", "02"),
        ("value.rate = 0.0", "012"),
        ("value.limit = 0", "2"),
        ("value.card = 0", "2"),
        ("value.next.retries = 0", "2"),
        ("not records.value.retries", "023"),
    ]);
    let explicit = "syntax = 'proto2'; message M { optional int32 n = 1; }";
    protobuf(explicit, &[b"", b"\x08\0"]).assert_selects(&[("value.n = 0", "1")]);
}

#[test]
fn branches_that_look_alike_are_named() {
    let id = ("id", json!("long"));
    let events =
        json!(["null", record("a.Opened", &[id.clone(), ("closed", json!("boolean"))]), record("a.Closed", &[id])]);
    let numbers = json!({"type": "array", "items": ["int", "long", "string"]});
    let schema = record("Event", &[("e", events), ("n", numbers)]);
    let topic = avro(&schema, &[b"\x02\x0e\0\x04\0\x02\x02\x02\0", b"\x04\x0e\x02\x04\x02x\0", b"\0\0"]);
    let plain =
        json!([{"e": {"id": 7, "closed": false}, "n": [1, 1]}, {"e": {"id": 7}, "n": ["x"]}, {"e": null, "n": []}]);
    let readable = json!([
        {"e": {"Opened": {"id": 7, "closed": false}}, "n": [{"int": 1}, {"long": 1}]},
        {"e": {"Closed": {"id": 7}}, "n": ["x"]},
        null,
    ]);
    assert_eq!([topic.column("value_decoded"), topic.column("value_readable")], [plain.clone(), readable.clone()]);
    let exported = topic.exported();
    for index in 0..3 {
        assert_eq!(exported[index]["_decoded"]["value"], plain[index]);
        assert_eq!(exported[index]["_readable"]["value"], readable[index]);
    }
    assert!(topic.run(&["records"])[0].contains(r#"{"e":{"Closed":{"id":7}},"n":["x"]}"#));
    assert!(!topic.run(&["records", "--format", "value"])[0].contains("Closed"));
    topic.assert_selects(&[
        ("value.e.id = 7", "01"),
        ("value.e.Opened", "0"),
        ("value.e.Closed.id = 7", "1"),
        ("value.e.closed", "0"),
        ("value.n.long = 1", "0"),
    ]);

    let symbols = json!({"type": "enum", "name": "b.T", "symbols": ["A"]});
    let others = json!(["string", symbols, record("a.T", &[]), {"type": "map", "values": "int"}]);
    let topic = avro(&others, &[b"\0\x02A", b"\x02\0", b"\x04", b"\x06\0"]);
    assert_eq!(topic.column("value_readable"), json!([{"string": "A"}, {"b.T": "A"}, {"a.T": {}}, {"map": {}}]));
}

#[test]
fn connect_types_in_json() {
    let lines = include_str!("../data/values/connect.jsonl").lines();
    let values: Vec<&[u8]> = lines.map(str::as_bytes).collect();
    // What was given to the converter.
    let mut payload = json!({
        "date": "1969-07-20", "time": "09:42:07.123", "timestamp": "2024-08-13T09:42:07.123Z", "decimal": "-12.50",
        "hundreds": "1200", "d_date": "2024-08-13", "d_time": "09:42:07.123", "micro_time": "09:42:07.123456",
        "nano_time": "09:42:07.123456789", "d_timestamp": "2024-08-13T09:42:07.123",
        "micro_timestamp": "2024-08-13T09:42:07.123456", "nano_timestamp": "2024-08-13T09:42:07.123456789",
        "micro_duration": "-90.500s", "nano_duration": "3600.000000005s", "variable": "123456789012345678901.234",
        "list": ["1970-01-02", null], "by_name": {"a": "0.5"}, "by_day": [["1970-01-02", 1]], "plain": i64::MAX,
    });
    let base64 = json!({"payload": payload});
    (payload["decimal"], payload["hundreds"], payload["by_name"]["a"]) = (json!(-12.5), json!(1200.0), json!(0.5));
    for option in ["", "--decode json"] {
        let topic = Topic::new(option, &[], &values);
        assert_eq!(topic.column("value_readable"), json!([base64, {"payload": payload}]));
        for command in ["records", "show"] {
            assert!(topic.run(&[command])[0].contains(r#""decimal":"-12.50""#), "{command} {option}");
        }
        topic.assert_selects(&[
            ("value.payload.decimal = -12.5", "01"),
            ("value.payload.decimal > -12.4", ""),
            ("value.payload.decimal = \"+x4=\"", "0"),
            ("value.payload.d_date >= 2024-08-13", "01"),
            ("value.schema.type = struct", "01"),
        ]);
    }
    let exported = Topic::new("--decode json", &[], &values).exported();
    assert_eq!(exported[0]["_decoded"]["value"], serde_json::from_slice::<Value>(values[0]).unwrap());
    assert_eq!(exported[0]["_readable"]["value"], base64);
}

#[test]
fn connect_types_in_avro() {
    let named = |ty, name: &str| json!({"type": ty, "connect.name": format!("io.debezium.time.{name}")});
    let amount = record("io.debezium.data.VariableScaleDecimal", &[("scale", json!("int")), ("value", json!("bytes"))]);
    let fields = [
        ("born", json!(["null", named("int", "Date")])),
        ("at", named("long", "Timestamp")),
        ("took", named("long", "MicroDuration")),
        ("amount", amount),
    ];
    // 19948, 1000, 1, 123456 with scale 3; -1, 0, 100 s, 5 with scale -2; cut off in the decimal.
    let values: [&[u8]; 3] = [
        b"\x02\xd8\xb7\x02\xd0\x0f\x02\x06\x06\x01\xe2\x40",
        b"\x02\x01\0\x80\x84\xaf\x5f\x03\x02\x05",
        b"\0\x02\x02\x06",
    ];
    let topic = avro(&record("Row", &fields), &values);
    let plain = json!({"born": 19948, "at": 1000, "took": 1, "amount": {"scale": 3, "value": "AeJA"}});
    assert_eq!(topic.column("value_decoded")[0], plain);
    let readable = json!([
        {"born": "2024-08-13", "at": "1970-01-01T00:00:01.000", "took": "0.000001s", "amount": "123.456"},
        {"born": "1969-12-31", "at": "1970-01-01T00:00:00.000", "took": "100s", "amount": "500"},
        null,
    ]);
    assert_eq!(topic.column("value_readable"), readable);
    assert_eq!(topic.exported()[2]["_readable"], Value::Null, "data that doesn't fit has no fields");
    let [tree, _] = topic.run(&["show"]);
    assert!(tree.contains("born int = 19948 (2024-08-13)") && tree.contains("Decimal = 123.456 "), "{tree}");
    topic.assert_selects(&[
        ("value.born >= 2024-01-01", "0"),
        ("value.born = 19948", "0"),
        // As text, both dates are before this.
        ("value.born < 5000", "1"),
        ("value.born > 2025", ""),
        ("value.born < 1970", "1"),
        ("value.at < \"1970-01-01 00:00:01\"", "1"),
        ("value.took > 90s", "1"),
        ("value.took = 1", "0"),
        ("value.amount > 123.4561", "1"),
        ("value.amount.scale = 3", "0"),
    ]);
}

#[test]
fn connect_types_in_protobuf_and_json_schema() {
    let schema = "syntax = 'proto3'; import 'google/type/date.proto'; import 'google/type/timeofday.proto';
        import 'confluent/type/decimal.proto';
        message Row { google.type.Date day = 1; google.type.TimeOfDay at = 2; confluent.type.Decimal price = 3;
        VariableScaleDecimal amount = 4; message VariableScaleDecimal { int32 scale = 1; bytes value = 2; } }";
    let fields: [&[u8]; 4] =
        [b"\x08\xe8\x0f\x10\x08\x18\x0d", b"\x08\x09", b"\x0a\x02\x04\xe2\x18\x02", b"\x12\x01\x07"];
    let row: Vec<u8> = (1..).zip(fields).flat_map(|(number, bytes)| field(number, bytes)).collect();
    let topic = protobuf(schema, &[&row, &field(1, b"\x10\x08")]);
    let readable = json!({"day": "2024-08-13", "at": "09:00:00", "price": "12.50", "amount": "7"});
    assert_eq!(topic.column("value_readable"), json!([readable, null]));
    topic.assert_selects(&[("value.price > 12 value.day = 2024-08-13", "0"), ("value.day.month = 8", "01")]);

    let day = json!({"oneOf": [{"type": "null"}, {"type": "integer", "title": "io.debezium.time.Date"}]});
    let schema = json!({"type": "object", "properties": {"day": day}}).to_string();
    let registry = json!([{"id": 1, "schemaType": "JSON", "schema": schema}]).to_string();
    let topic = Topic::new("--registry r.json", &[("r.json", &registry)], &[b"\0\0\0\0\x01{\"day\":1,\"n\":1}"]);
    assert_eq!(topic.column("value_readable"), json!([{"day": "1970-01-02", "n": 1}]));
    topic.assert_selects(&[("value.day = 1970-01-02 value.day = 1", "0")]);
}

#[test]
fn any_is_resolved_from_the_registry() {
    let row = |id, text: &str| json!({"id": id, "subject": format!("s{id}"), "version": 1, "schemaType": "PROTOBUF", "schema": text});
    let envelope = "syntax = 'proto3'; import 'google/protobuf/any.proto';
        enum Level { LOW = 0; HIGH = 1; } message Envelope { google.protobuf.Any event = 1; Level level = 2; }";
    let pay = |name| {
        format!("syntax = 'proto3'; package shop; enum By {{ CASH = 0; CARD = 1; }} message Pay {{ By {name} = 1; }}")
    };
    let registry = json!([row(1, envelope), row(3, &pay("by")), row(2, &pay("old"))]).to_string();
    let value = |url: &str, bytes| {
        [&[0, 0, 0, 0, 1, 0], &*field(1, &[field(1, url.as_bytes()), field(2, bytes)].concat()), b"\x10\x01"].concat()
    };
    let values = [value("x/shop.Pay", b"\x08\x01"), value("x/shop.Pay", b""), value("x/shop.Gone", b"\x08\x01")];
    let files = [("r.json", &*registry), ("e.proto", envelope)];
    for option in ["--registry r.json", "--registry r.json --decode protobuf:e.proto"] {
        let topic = Topic::new(option, &files, &values.each_ref().map(Vec::as_slice));
        let events = [
            json!({"@type": "x/shop.Pay", "by": "CARD"}),
            json!({"@type": "x/shop.Pay"}),
            json!({"@type": "x/shop.Gone", "_undecoded": "CAE="}),
        ];
        assert_eq!(topic.column("value_decoded"), json!(events.map(|event| json!({"event": event, "level": "HIGH"}))));
        let [tree, _] = topic.run(&["show"]);
        assert!(tree.contains("by By = 1 (CARD)") && tree.matches("level Level = 1 (HIGH)").count() == 3, "{tree}");
        topic.assert_selects(&[("value.event.by = CASH", "1")]);
    }
}

#[test]
fn any_is_resolved_from_the_folder() {
    let file = |body| format!("syntax = 'proto3'; package shop; import 'google/protobuf/any.proto'; message {body}");
    let files = [
        ("e.proto", file("Envelope { google.protobuf.Any event = 1; }")),
        ("pay.proto", file("Pay { int32 cents = 1; }")),
        ("copy.proto", file("Pay { int32 cents = 1; }")),
        ("retry.proto", file("Retry { google.protobuf.Any of = 1; }")),
        ("old.proto", file("Twice { int32 old = 1; }")),
        ("new.proto", file("Twice { int32 new = 1; }")),
        ("broken.proto", file("{")),
    ];
    let any = |url: &str, bytes: &[u8]| field(1, &[field(1, url.as_bytes()), field(2, bytes)].concat());
    let pay = any("x/shop.Pay", b"\x08\x05");
    let values = [&*pay, &any("x/shop.Retry", &pay), &any("x/shop.Twice", b"\x08\x01")];
    let topic =
        Topic::new("--decode protobuf:e.proto", &files.each_ref().map(|(name, text)| (*name, &**text)), &values);
    let pay = json!({"@type": "x/shop.Pay", "cents": 5});
    let events = [
        pay.clone(),
        json!({"@type": "x/shop.Retry", "of": pay}),
        json!({"@type": "x/shop.Twice", "_undecoded": "CAE="}),
    ];
    assert_eq!(topic.column("value_decoded"), json!(events.map(|event| json!({"event": event}))));
    topic.assert_selects(&[("value.event.cents = 5", "0")]);
}

#[test]
fn avro_types_come_from_other_files() {
    let address = record("shop.Addr", &[("zip", json!("int"))]).to_string();
    let customer = record("shop.Cust", &[("n", json!("int")), ("a", json!("Addr"))]).to_string();
    let other = address.replace("zip", "code");
    // fastavro computes this fingerprint for the two files.
    let value: &[u8] = b"\xc3\x01\x3b\x4c\xe2\x39\x9e\xae\x90\x5f\x12\x0a";
    let topic = |rule: &str, files: &[(&str, &str)]| {
        Topic::new(&format!("--decode avro:{rule}"), &[files, &[("c.avsc", &customer)]].concat(), &[value])
    };
    let (list, reversed) = (format!("[{address},{customer}]"), format!("[{customer},{address}]"));
    let answer = json!({"subject": "c", "version": 1, "id": 1, "schema": customer}).to_string();
    let quoted = json!(customer).to_string();
    for (rule, files) in [
        ("c.avsc", &[("address.avsc", &*address), ("same.avsc", &address), ("broken.avsc", "{")][..]),
        ("c.avsc", &[("shop.Addr.avsc", &address), ("old.avsc", &other)]),
        ("l.avsc#shop.Cust", &[("l.avsc", &list), ("Addr.avsc", &other)]),
        ("l.avsc#Cust", &[("l.avsc", &reversed)]),
        ("a.json", &[("a.json", &answer), ("a.avsc", &address)]),
        ("q.avsc", &[("q.avsc", &quoted), ("a.avsc", &address)]),
    ] {
        assert_eq!(topic(rule, files).column("value_decoded"), json!([{"n": 9, "a": {"zip": 5}}]), "{rule} {files:?}");
    }
    for (rule, files, error) in [
        ("c.avsc", &[][..], "unknown type \"Addr\"; no .avsc file in the folder defines it"),
        ("c.avsc", &[("a.avsc", "{")], "a.avsc: invalid JSON"),
        ("c.avsc", &[("a.avsc", &address), ("b.avsc", &other)], "define \"shop.Addr\" in different ways"),
        ("c.avsc#Nothing", &[], "no type \"Nothing\"; it has \"shop.Cust\""),
        ("a.json", &[("a.json", &format!("[{answer}]"))], "use it with --registry"),
        ("a.json", &[("a.json", r#"{"schemaType": "PROTOBUF", "schema": ""}"#)], "use the format protobuf:FILE"),
        ("a.json", &[("a.json", r#"{"error_code": 40403, "message": "Schema not found"}"#)], "Schema not found"),
    ] {
        let [_, errors] = topic(rule, files).run(&["records"]);
        assert!(errors.contains(error), "{errors}");
    }
}

#[test]
fn a_note_says_which_of_several_types_was_taken() {
    let notes = |topic: Topic, text: &str| topic.run(&["records"])[1].matches(text).count();
    let schema = "syntax = 'proto3'; message Money { int32 units = 1; } message Pay { int32 id = 1; }";
    let note = "s.proto: read as Money, the first of 2 messages; to select another, add #MESSAGE, as in #Pay";
    assert_eq!(notes(protobuf(schema, &[b"\x08\x01", b"\x08\x02"]), note), 1);
    assert_eq!(notes(protobuf(schema, &[b"\0\0\0\0\x01\0\x08\x01"]), "#"), 0);
    assert_eq!(notes(Topic::new("--decode protobuf:s.proto#Money", &[("s.proto", schema)], &[b"\x08\x01"]), "#"), 0);
    let types = [record("A", &[]), record("B", &[])];
    assert_eq!(notes(avro(&json!(types), &[b"\0", b"\x02"]), "read as a union; to select one type, add #NAME"), 1);
    assert_eq!(notes(avro(&json!(["null", types[0]]), &[b"\0"]), "#"), 0);
}

#[test]
fn schemas_are_read_however_they_were_saved() {
    let proto = "// Größe\nsyntax = 'proto3';\nmessage M {\nsint32 n = 1; // last\n}\n";
    let avsc =
        "// Größe\n{\"type\": \"record\", \"name\": \"M\",\n\"fields\": [{\"name\": \"n\", \"type\": \"int\"}]}\n";
    let answer = format!("{:#}\n", json!({"id": 1, "schemaType": "PROTOBUF", "schema": proto}));
    for (option, text, value) in [
        ("--decode avro:s", avsc, &b"\x0e"[..]),
        ("--decode protobuf:s", proto, b"\x08\x0e"),
        ("--decode protobuf:s", &answer, b"\x08\x0e"),
        ("--registry s", &answer, b"\0\0\0\0\x01\0\x08\x01\x08\x0e"),
    ] {
        let topic = Topic::new(option, &[], &[value]);
        for file in &variants(text) {
            topic.write("s", file);
            assert_eq!(topic.column("value_decoded"), json!([{"n": 7}]), "{option} {file:?}");
        }
    }
}
