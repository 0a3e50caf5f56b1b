//! Keys and values that real serializers wrote, in every command. See `tests/data/values`.

use std::sync::LazyLock;

use base64::prelude::{BASE64_STANDARD, Engine};
use kafkascope::{Capture, RecordSchemas};
use kafkascope_testing::data;
use serde_json::{Value, json};

use crate::{json_lines, kafkascope, stdout};

const CAPTURE: &str = "tests/data/values/values.pcapng.gz";
const REGISTRY: &str = "tests/data/values/registry.json";
const PARTS: [&str; 2] = ["key", "value"];

static EXPECTED: LazyLock<Vec<Value>> = LazyLock::new(|| data("values/expected.jsonl.gz"));

/// Runs a command on the capture, with the registry.
fn run(arguments: &[&str]) -> String {
    stdout(&[arguments, &["--registry", REGISTRY, CAPTURE]].concat())
}

fn lines(arguments: &[&str]) -> Vec<Value> {
    json_lines(run(arguments))
}

fn stderr(arguments: &[&str]) -> String {
    String::from_utf8(kafkascope(arguments).output().unwrap().stderr).unwrap()
}

fn of_topic(topic: &str) -> impl Iterator<Item = &'static Value> {
    EXPECTED.iter().filter(move |line| line["topic"] == topic)
}

fn has_schema(part: &Value) -> bool {
    matches!(part["format"].as_str().unwrap(), "avro" | "protobuf" | "json")
}

/// The outermost objects that have a member.
fn find<'v>(value: &'v Value, member: &str) -> Vec<&'v Value> {
    match value {
        Value::Object(members) if members.contains_key(member) => vec![value],
        Value::Object(members) => members.values().flat_map(|inner| find(inner, member)).collect(),
        Value::Array(elements) => elements.iter().flat_map(|inner| find(inner, member)).collect(),
        _ => Vec::new(),
    }
}

/// Removes what may differ: zeros at the end of times, the width of floats, and what kafkascope adds to messages.
fn normal(value: &Value) -> Value {
    match value {
        Value::Object(members) => {
            let own = members.iter().filter(|(name, _)| !matches!(name.as_str(), "_decimal" | "_unknownFields"));
            own.map(|(name, inner)| (name.clone(), normal(inner))).collect()
        }
        Value::Array(elements) => elements.iter().map(normal).collect(),
        Value::Number(number) if number.is_f64() => json!((number.as_f64().unwrap() as f32).to_bits()),
        Value::String(text) if text.matches(':').count() == 2 && text.contains('.') => {
            let (time, zone) = text.split_at(text.trim_end_matches('Z').len());
            json!(format!("{}{zone}", time.trim_end_matches('0').trim_end_matches('.')))
        }
        _ => value.clone(),
    }
}

#[track_caller]
fn assert_part(expected: &Value, decoded: Option<&Value>, note: &Value) {
    if has_schema(expected) {
        assert_eq!((decoded.map(normal), note), (Some(normal(&expected["json"])), &Value::Null));
    } else if expected["format"] == "broken" {
        assert!(decoded.is_none() && note.as_str().unwrap().starts_with("byte "), "{note}");
    } else {
        assert!(decoded.is_none() && (note.is_null() || expected["format"] == "unknown"), "{expected}");
    }
}

#[test]
fn export() {
    let messages = Value::from(lines(&["export"]));
    let records = find(&messages, "headers");
    assert_eq!(records.len(), EXPECTED.len());
    for (record, expected) in records.into_iter().zip(&*EXPECTED) {
        for part in PARTS {
            assert_part(&expected[part], record["_decoded"].get(part), &record["_decodeNotes"][part]);
        }
    }
}

#[test]
fn records_table() {
    let rows = lines(&["export", "--table", "records", "--format", "ndjson"]);
    assert_eq!(rows.len(), EXPECTED.len());
    for (row, expected) in rows.iter().zip(&*EXPECTED) {
        for part in PARTS {
            let [decoded, schema, note] = ["decoded", "schema", "note"].map(|name| &row[format!("{part}_{name}")]);
            assert_part(&expected[part], decoded.as_str().map(|text| text.parse().unwrap()).as_ref(), note);
            if expected[part]["framing"] == "id" {
                assert_eq!(*schema, expected[part]["schemaId"].to_string());
            }
        }
    }
}

#[test]
fn records_command() {
    let values = lines(&["records", "-f", "topic=shipments", "--format", "value"]);
    assert!(values.iter().eq(of_topic("shipments").map(|line| &line["value"]["json"])));
    let text = run(&["records", "-f", "topic=poison-avro"]);
    assert!(
        !text.contains("{}  (value:")
            && text.contains("  (value: byte 5, coupon: expected an index from 0 to 1, found 7)\n"),
        "{text}"
    );
}

#[test]
fn filters_find_no_fields_in_data_that_does_not_fit() {
    let broken: Vec<_> = of_topic("poison-avro").filter(|line| line["value"]["format"] == "broken").collect();
    let rows = lines(&["records", "--format", "ndjson", "-f", "topic=poison-avro records.value.customer"]);
    assert!(!rows.is_empty() && !broken.is_empty());
    assert!(broken.iter().all(|line| rows.iter().all(|row| row["offset"] != line["offset"])));
}

#[test]
fn trees_have_values_and_tile_them() {
    fn assert_tiled(node: &Value) {
        let range = |node: &Value| ["offset", "length"].map(|name| node[name].as_u64().unwrap());
        let ([mut end, length], children) = (range(node), node["children"].as_array().unwrap());
        let last = end + length;
        for child in children.iter().filter(|child| !child["name"].as_str().unwrap().starts_with("!!")) {
            assert_eq!(range(child)[0], end, "{node}");
            end += range(child)[1];
            assert_tiled(child);
        }
        assert!(children.is_empty() || end == last, "{node}");
    }
    let topics = ["orders", "payments", "payments-header", "proto2-groups", "proto-wire", "avro-blocks", "clicks"];
    let filter = format!("topic in {{{}}}", topics.join(","));
    let trees = Value::from(lines(&["export", "--format", "tree", "-f", &filter]));
    let lines = EXPECTED.iter().filter(|line| topics.iter().any(|topic| line["topic"] == *topic));
    let expected: Vec<_> =
        lines.flat_map(|line| PARTS.map(|part| &line[part])).filter(|part| has_schema(part)).collect();
    let nodes = find(&trees, "decoded");
    assert_eq!(nodes.len(), expected.len());
    for (node, expected) in nodes.into_iter().zip(expected) {
        assert_part(expected, Some(&node["decoded"]), &Value::Null);
        assert_tiled(node);
    }
}

#[test]
fn filters() {
    type Accepts = fn(&Value) -> bool;
    fn number(text: &Value) -> f64 {
        text.as_str().map_or(0.0, |text| text.parse().unwrap())
    }
    let cases: [(&str, &str, Accepts); 12] = [
        ("orders-header", "customer.id = 7", |order| order["customer"]["id"] == 7),
        ("orders-header", "total = 429.380", |order| order["total"] == "429.38"),
        ("orders", "total > 999.5", |order| number(&order["total"]) > 999.5),
        ("orders", "placed_at >= 2026-09-27", |order| order["placed_at"].as_str() >= Some("2026-09-27")),
        ("orders", "placed_at < 2026-09-27T23:00:00+23:00", |order| {
            order["placed_at"].as_str().is_some_and(|time| time < "2026-09-27")
        }),
        ("orders", "placed_at >= 1790467200000", |order| order["placed_at"].as_str() >= Some("2026-09-27")),
        ("orders-header", "labels.channel = web", |order| order["labels"]["channel"] == "web"),
        ("orders", "items.quantity = 5", |order| find(order, "quantity").iter().any(|item| item["quantity"] == 5)),
        ("orders", "customer.email = null", |order| order["customer"].get("email") == Some(&Value::Null)),
        ("payments", "amount.cents > 50000", |payment| number(&payment["amount"]["cents"]) > 50_000.0),
        ("clicks", "user.id < 20", |click| click["user"]["id"].as_i64().is_some_and(|id| id < 20)),
        // JSON without a schema.
        ("poison-avro", "id = 17", |order| order["id"] == 17),
    ];
    for (topic, condition, accepts) in cases {
        let expected = of_topic(topic).filter(|line| accepts(&line["value"]["json"])).count();
        assert!(expected > 0 && expected < of_topic(topic).count(), "{condition} tests nothing");
        let found = run(&["records", "-f", &format!("topic={topic} records.value.{condition}")]);
        assert_eq!(found.lines().count(), expected, "{condition}");
    }
    // Kafka's own schemas have fields with these names too.
    for condition in ["value.id = 17", "value.state = FAILED", "topic=payments not value.state", "value.coupon"] {
        let [short, long] =
            [condition, &condition.replace("value.", "records.value.")].map(|text| run(&["records", "-f", text]));
        assert!(!short.is_empty() && short == long, "{condition}");
    }
}

#[test]
fn problems_are_reported_once_with_a_count() {
    let broken = of_topic("poison-avro").filter(|line| line["value"]["format"] == "broken").count();
    for command in [&["export"][..], &["records"], &["show"], &["export", "--table", "records"]] {
        let text = stderr(&[command, &["-f", "topic=poison-avro", "--registry", REGISTRY, CAPTURE]].concat());
        let misfits = format!(": {broken} keys or values not decoded: schema 25: ");
        for message in [&*misfits, ": 1 key or value not decoded: schema 999999: not in the registry\n"] {
            assert_eq!(text.matches(message).count(), 1, "{command:?}: {text}");
        }
        // The keys of this topic are numbers of eight bytes.
        let text = stderr(&[command, &["-f", "topic=accounts-union", CAPTURE]].concat());
        let hint = format!(": {} keys or values seem to start with a schema id", of_topic("accounts-union").count());
        assert!(text.contains(&hint) && text.matches("--registry").count() == 1, "{command:?}: {text}");
    }
}

#[test]
fn explain() {
    let folder = tempfile::tempdir().unwrap();
    let schema = r#"{"type": "record", "name": "Key", "fields": [{"name": "own", "type": "long"}]}"#;
    std::fs::write(folder.path().join("key.avsc"), schema).unwrap();
    let rule = format!("avro:{}", folder.path().join("key.avsc").display());
    let id = of_topic("orders").next().unwrap()["key"]["schemaId"].as_u64().unwrap() as u8;
    for pasted in [format!("00000000{id:02x}d00f"), BASE64_STANDARD.encode([0, 0, 0, 0, id, 0xd0, 0x0f])] {
        for (option, value, field) in [("--registry", REGISTRY, "number"), ("--decode", &rule, "own")] {
            let line: Value = stdout(&["explain", option, value, "--format", "json", &pasted]).parse().unwrap();
            assert_eq!(line["_decoded"]["value"], json!({field: 1000}));
            assert!(stdout(&["explain", option, value, &pasted]).contains(&format!("{field} long = 1000")));
        }
        assert!(stdout(&["explain", "--as", "value", &pasted]).contains(&format!("probably schema {id}")));
        assert!(stderr(&["explain", &pasted]).contains(&format!("a key or value with schema {id}")));
    }
}

#[test]
fn settings_have_rules_with_relative_paths() {
    let folder = tempfile::tempdir().unwrap();
    let schema = r#"{"type": "record", "name": "R", "fields": [{"name": "text", "type": "string"}]}"#;
    std::fs::write(folder.path().join("r.avsc"), schema).unwrap();
    let settings = folder.path().join("config.toml");
    std::fs::write(&settings, "[decode]\n'avro-str*:value' = 'avro:r.avsc'").unwrap();
    let values =
        lines(&["records", "-f", "topic=avro-string", "--format=value", "--config", settings.to_str().unwrap()]);
    assert!(values.into_iter().eq(of_topic("avro-string").map(|line| json!({"text": line["value"]["json"]}))));
}

#[test]
fn library() {
    let schemas = RecordSchemas::new().with_registry_file(REGISTRY).unwrap();
    let mut messages = Capture::open(CAPTURE).unwrap().with_schemas(&schemas).map(|message| message.unwrap().decoded);
    let message = messages.find(|message| message.to_json().to_string().contains("orders-header")).unwrap();
    let expected = &of_topic("orders-header").next().unwrap()["value"];
    assert_part(expected, find(&message.to_json(), "_decoded")[0]["_decoded"].get("value"), &Value::Null);
    let field = |path: &str| message.fields().find(|field| field.path.ends_with(path)).unwrap();
    let (name, text) =
        (field("records[0].value.customer.name"), expected["json"]["customer"]["name"].as_str().unwrap());
    assert_eq!(message.frame()[name.range], [&[text.len() as u8 * 2], text.as_bytes()].concat());
    assert_eq!(field("records[0].value.total").label.unwrap(), expected["json"]["total"]);

    let broken = of_topic("poison-avro").find(|line| line["value"]["format"] == "broken").unwrap();
    let bytes = BASE64_STANDARD.decode(broken["value"]["base64"].as_str().unwrap()).unwrap();
    assert!(schemas.decode_value("poison-avro", &bytes).unwrap_err().to_string().contains("byte 61, placed_at"));
    assert!(schemas.decode_key("orders", &7_i64.to_be_bytes()).is_err());
}
