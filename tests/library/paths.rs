//! Fields are found by the paths of the JSON, and give their bytes without a length.

use base64::prelude::{BASE64_STANDARD, Engine};
use kafkascope::{Capture, Field, Message, RecordSchemas, Value, decode_request, decode_response, encode_request};
use kafkascope_protocol::encode::{RandomOptions, random_frame};
use kafkascope_protocol::protocol::{ApiKey, Side};
use kafkascope_testing::{catalog, random_trials, report, seeded};
use serde_json::{Value as Json, json};

const BATCH: &str = "topicData[0].partitionData[0].records[0]";

/// The version of Produce, the format and the codec, for all formats and codecs, flexible or not.
fn formats() -> impl Iterator<Item = (i16, u8, &'static str)> {
    let codecs = |(version, magic)| ["none", "gzip", "snappy", "lz4", "zstd"].map(|codec| (version, magic, codec));
    let all = [(1, 0), (2, 1), (7, 2), (9, 2)].into_iter().flat_map(codecs);
    all.filter(|(_, magic, codec)| *magic == 2 || *codec != "zstd")
}

fn produce(version: i16, batch: &Json) -> Message {
    let body = json!({ "topicData": [{ "name": "orders", "partitionData": [{ "records": [batch] }] }] });
    decode_request(&encode_request("Produce", version, &json!({ "body": body })).unwrap()).unwrap()
}

/// Null, empty, text, other bytes, and so many that a varint of their length has two bytes.
fn contents() -> [Option<Vec<u8>>; 5] {
    [None, Some(Vec::new()), Some(b"hi".to_vec()), Some(vec![0, 0xff]), Some(vec![b'a'; 200])]
}

/// A record or header.
fn key_and_value(key: Option<&[u8]>, value: Option<&[u8]>) -> Json {
    let members = [("keyBase64", key), ("valueBase64", value)].into_iter();
    members.filter_map(|(name, bytes)| Some((name, BASE64_STANDARD.encode(bytes?)))).collect()
}

/// All values below a path, including objects and arrays.
fn collect<'j>(json: &'j Json, path: String, values: &mut Vec<(String, &'j Json)>) {
    for (key, member) in json.as_object().into_iter().flatten() {
        collect(member, format!("{path}.{key}"), values);
    }
    for (index, element) in json.as_array().into_iter().flatten().enumerate() {
        collect(element, format!("{path}[{index}]"), values);
    }
    values.push((path, json));
}

fn has_value(field: &Field, json: &Json) -> bool {
    match (&field.value, json) {
        (Value::Null, Json::Null) | (Value::Struct, Json::Object(_)) => true,
        (Value::Array(count), Json::Array(elements)) => *count == elements.len(),
        (Value::Bool(flag), _) => json == flag,
        (Value::Int(number), _) => json == number,
        (Value::Uint(number), _) => json == number,
        (Value::Float(number), _) => json == number || !number.is_finite() && json.is_string(),
        (Value::String(text), _) => json == text,
        (Value::Bytes(bytes), Json::String(text)) => text.as_bytes() == bytes || *text == BASE64_STANDARD.encode(bytes),
        (Value::Uuid(_) | Value::Withheld(_), Json::String(text)) => *text == field.value.to_string(),
        _ => false,
    }
}

/// Looks up this many of the paths in the JSON of a message, and describes those that fail.
fn wrong_paths(message: &Message, trials: usize) -> Vec<String> {
    let json = message.to_json();
    let mut values = Vec::new();
    for part in ["header", "body"] {
        collect(&json[part], part.to_owned(), &mut values);
    }
    let mut problems = Vec::new();
    for (path, value) in random_trials(values, trials) {
        let found = message.field(&path);
        if !found.as_ref().is_some_and(|field| has_value(field, value)) {
            problems.push(format!("{message:?}: {path} is {value}, not {found:?}"));
        }
    }
    problems
}

#[test]
fn json_paths_find_records_of_all_formats_and_codecs() {
    let mut random = seeded();
    for (version, magic, codec) in formats() {
        let mut record = |index: i64| {
            let [key, value] = [(); 2].map(|()| random.choice(contents()).unwrap());
            let mut record = key_and_value(key.as_deref(), value.as_deref());
            record["offset"] = (40 + index).into();
            record["timestamp"] = if magic == 0 { -1 } else { 1_700_000_000_000 + index }.into();
            if magic == 2 {
                record["headers"] = json!([key_and_value(Some(b"h"), key.as_deref())]);
            }
            record
        };
        let batch = json!({ "magic": magic, "compression": codec, "records": [record(0), record(1), record(2)] });
        report(&wrong_paths(&produce(version, &batch), 1000));
    }
}

#[test]
fn json_paths_find_fields_of_drawn_messages() {
    let mut random = seeded();
    let options = RandomOptions { elements: 3, length: 20, unknown_tags: true };
    let mut problems = Vec::new();
    for api in catalog().apis() {
        for side in [Side::Request, Side::Response] {
            let ApiKey(key) = api.key;
            let known = catalog().api_versions(api.key, side);
            let version = random.i16(known.first..=known.last);
            let frame = random_frame(catalog(), api.key, side, version, &mut || random.u64(..), &options).unwrap();
            let decoded = match side {
                Side::Request => decode_request(&frame),
                Side::Response => decode_response(&frame, key, version),
            };
            problems.extend(wrong_paths(&decoded.unwrap(), 20));
        }
    }
    report(&problems);
}

#[test]
fn json_paths_find_fields_of_payloads_tokens_and_old_clients() {
    let mut problems = Vec::new();
    for name in ["44-java-txn", "44-multi-envelopes", "44-franz-sasl-scram256", "39-java-0.9.0.1-gzip"] {
        let messages = Capture::open(format!("captures/{name}.pcap")).unwrap().map(|it| it.unwrap().decoded);
        let has_nested_data = |message: &Message| message.to_json().to_string().contains("\"_");
        for message in random_trials(messages.filter(has_nested_data), 8) {
            problems.extend(wrong_paths(&message, 30));
        }
    }
    report(&problems);
}

#[test]
fn json_paths_find_fields_of_avro_protobuf_and_json() {
    let schemas = RecordSchemas::new().with_registry_file("tests/data/values/registry.json").unwrap();
    let capture = Capture::open("tests/data/values/values.pcapng.gz").unwrap().with_schemas(&schemas);
    let small = capture.map(|message| message.unwrap().decoded).filter(|message| message.frame().len() < 4000);
    let decoded: Vec<_> = small.filter(|message| message.to_json().to_string().contains("_decoded")).collect();
    assert!(decoded.len() > 5, "{}", decoded.len());
    report(&decoded.iter().flat_map(|message| wrong_paths(message, 25)).collect::<Vec<_>>());
}

#[test]
fn keys_values_and_headers_have_their_bytes_without_a_length() {
    for ((version, magic, codec), bytes) in formats().flat_map(|format| contents().map(|bytes| (format, bytes))) {
        let mut record = key_and_value(bytes.as_deref(), bytes.as_deref());
        let mut parts = vec!["key", "value"];
        if magic == 2 {
            record["headers"] = json!([key_and_value(Some(b"h"), bytes.as_deref())]);
            parts.push("headers[0].value");
        }
        let request = produce(version, &json!({ "magic": magic, "compression": codec, "records": [record] }));
        for part in parts {
            let field = request.field(&format!("{BATCH}.records[0].{part}")).unwrap();
            assert_eq!(request.content(&field), bytes, "{part} in {request}");
            let length_size = if magic == 2 { 0 } else { 4 };
            assert_eq!(field.range.len(), length_size + bytes.as_ref().map_or(0, Vec::len), "{part} in {request}");
        }
        assert_eq!(request.content(&request.field("topicData[0].name").unwrap()).unwrap(), b"orders");
        assert_eq!(request.field("acks").unwrap().content_range, None);
        let records = request.field("topicData[0].partitionData[0].records").unwrap();
        assert_eq!(records.content_range, Some(request.field(BATCH).unwrap().range));
    }
}

#[test]
fn decoded_bytes_have_their_content_and_both_paths() {
    let registry = r#"[{"id": 7, "subject": "orders-value", "version": 1, "schema":
        "{\"type\":\"record\",\"name\":\"Order\",\"fields\":[{\"name\":\"item\",\"type\":\"string\"}]}"}]"#;
    let schemas = RecordSchemas::new().with_registry_json(registry).unwrap();
    let order = b"\0\0\0\0\x07\x06tea";
    for (version, magic, codec) in formats() {
        let batch = json!({ "magic": magic, "compression": codec, "records": [key_and_value(None, Some(order))] });
        let request = produce(version, &batch).with_schemas(&schemas);
        let content = |path| request.content(&request.field(&format!("{BATCH}.records[0].{path}")).unwrap()).unwrap();
        assert_eq!((&*content("value"), &*content("_decoded.value.item")), (&order[..], &b"tea"[..]), "{request}");
        report(&wrong_paths(&request, 1000));
    }
    for version in [5, 9] {
        let protocols = json!([{ "metadata": { "version": 0, "topics": ["t"] } }]);
        let join = json!({ "body": { "protocolType": "consumer", "protocols": protocols } });
        let request = decode_request(&encode_request("JoinGroup", version, &join).unwrap()).unwrap();
        let metadata = request.field("protocols[0].metadata").unwrap();
        assert_eq!(request.content(&metadata).unwrap(), b"\0\0\0\0\0\x01\0\x01t\xff\xff\xff\xff");
    }
}

#[test]
fn no_path_or_content_gives_a_secret() {
    let token = b"\0alice\0hunter2";
    let login = json!({ "body": { "authBytes": BASE64_STANDARD.encode(token) } });
    let request = decode_request(&encode_request("SaslAuthenticate", 2, &login).unwrap()).unwrap();
    let by_json_path = request.field("body.authBytes").unwrap();
    assert_eq!(by_json_path.value, Value::Withheld(token.len()));
    for field in request.fields().chain([by_json_path]) {
        assert!(!request.content(&field).unwrap_or_default().ends_with(b"hunter2"), "{}", field.path);
    }
    let shown = request.show_secrets();
    assert_eq!(shown.content(&shown.field("authBytes").unwrap()).unwrap(), token);
}

#[test]
fn paths_can_be_spelled_as_for_the_encoder() {
    let request = produce(2, &json!({ "compression": "gzip", "records": [{ "value": "hi" }] }));
    let own = request.field(&format!("{BATCH}.messages[0].value")).unwrap();
    for path in [
        "topicData[0].partitionData[0].records[0].records[0].value",
        "topic_data[0].partition_data[0].records[0].messages[0].value",
        "body.TopicData[0].partition_data[0].records[0].records[0].VALUE",
    ] {
        assert_eq!(request.field(path).as_ref(), Some(&own), "{path}");
    }
    assert_eq!(request.field("header.client_id").unwrap().path, "header.clientId");
    assert_eq!(request.field(&format!("{BATCH}.compression")).unwrap().value.as_str(), Some("gzip"));
    for absent in ["_acks", "ack", "topicData[1]", "topicData[0].name.name", "faults"] {
        assert_eq!(request.field(absent), None, "{absent}");
    }
}
