//! `--decode`: keys and values in formats chosen by the user, also for topics that are identified by id.

use kafkascope_protocol::encode::{self, Datum, Header, Record, RecordBatch};
use kafkascope_protocol::protocol::{ApiKey, Catalog, Side};
use kafkascope_testing::capture::pcapng;
use serde_json::{Value, json};

use crate::{kafkascope, stderr_of_usage_error};

const METADATA: ApiKey = ApiKey(3);
const CLUSTER_METADATA: [u8; 16] = [0, 0, 0, 0, 0, 0, 0, 0, 0, 0, 0, 0, 0, 0, 0, 1];
const SOME_ID: [u8; 16] = [7; 16];

/// Key and value of a record.
type Pair<'b> = (Option<&'b [u8]>, Option<&'b [u8]>);

/// Creates a capture of one connection.
struct Conversation {
    catalog: Catalog,
    frames: Vec<(Side, Vec<u8>)>,
    correlation: i32,
}

impl Conversation {
    fn new() -> Self {
        Self { catalog: Catalog::builtin(), frames: Vec::new(), correlation: 0 }
    }

    fn push(&mut self, key: ApiKey, version: i16, side: Side, values: &[(&str, Datum)]) {
        let plan = self.catalog.api_plan(key, side, version).unwrap();
        let mut body = encode::minimal(plan);
        for (path, datum) in values {
            *body.at_mut(plan, path).unwrap_or_else(|| panic!("{} has no {path}", plan.name)) = datum.clone();
        }
        self.correlation += i32::from(side == Side::Request);
        let header = Header { correlation_id: self.correlation, ..Header::default() };
        let frame = encode::frame(&self.catalog, key, side, version, &header, &body).unwrap();
        self.frames.push((side, frame));
    }

    /// Adds a Produce request with a topic name, and its response.
    fn produce(&mut self, topic: &str, records: &[Pair<'_>]) {
        self.produce_batch(topic, batch(records));
    }

    fn produce_batch(&mut self, topic: &str, batch: Vec<u8>) {
        let records = Datum::Records(Some(batch));
        let name = ("topicData[0].name", Datum::text(topic));
        let values = [("acks", Datum::Int(1)), name, ("topicData[0].partitionData[0].records", records)];
        self.push(ApiKey::PRODUCE, 9, Side::Request, &values);
        self.push(ApiKey::PRODUCE, 9, Side::Response, &[]);
    }

    /// Adds a Fetch request, and a response with a topic id.
    fn fetch(&mut self, id: [u8; 16], records: Vec<u8>) {
        self.push(ApiKey::FETCH, 17, Side::Request, &[("topics[0].topicId", Datum::Uuid(id))]);
        let id = ("responses[0].topicId", Datum::Uuid(id));
        let records = ("responses[0].partitions[0].records", Datum::Records(Some(records)));
        self.push(ApiKey::FETCH, 17, Side::Response, &[id, records]);
    }

    /// Adds a Metadata request, and a response with name and id of a topic.
    fn metadata(&mut self, name: &str, id: [u8; 16]) {
        self.push(METADATA, 12, Side::Request, &[]);
        let values = [("topics[0].name", Datum::text(name)), ("topics[0].topicId", Datum::Uuid(id))];
        self.push(METADATA, 12, Side::Response, &values);
    }

    fn run(&self, arguments: &[&str]) -> String {
        self.output(arguments).0
    }

    /// Standard output and standard error.
    fn output(&self, arguments: &[&str]) -> (String, String) {
        let folder = tempfile::tempdir().unwrap();
        let path = folder.path().join("conversation.pcapng");
        std::fs::write(&path, pcapng(&self.frames, &[])).unwrap();
        let output = kafkascope(arguments).arg(path).assert().success().get_output().clone();
        (String::from_utf8(output.stdout).unwrap(), String::from_utf8(output.stderr).unwrap())
    }

    /// The values of the records that a filter selects.
    fn select(&self, rules: &[&str], filter: &str) -> String {
        self.run(&[&["records", "--format", "value", "-f", filter], rules].concat()).replace('\n', "")
    }

    /// Exports the message with this number, starting at 1.
    fn export(&self, arguments: &[&str], message: usize) -> Value {
        let text = self.run(&[&["export"], arguments].concat());
        serde_json::from_str(text.lines().nth(message - 1).unwrap()).unwrap()
    }
}

fn batch(records: &[Pair<'_>]) -> Vec<u8> {
    let owned = |bytes: Option<&[u8]>| bytes.map(<[u8]>::to_vec);
    let record = |(key, value): &Pair<'_>| Record { key: owned(*key), value: owned(*value), ..Record::default() };
    RecordBatch::new(0, 1_700_000_000_000, records.iter().map(record).collect()).encode()
}

fn produced(message: &Value) -> &Value {
    &message["body"]["topicData"][0]["partitionData"][0]["records"][0]["records"]
}

fn fetched(message: &Value) -> &Value {
    &message["body"]["responses"][0]["partitions"][0]["records"][0]["records"]
}

#[test]
fn adds_decoded_keys_and_values() {
    let mut conversation = Conversation::new();
    let value = b"{\n  \"id\" : 12345678901234567890,\n  \"tags\" : [\"a b\"]\n}".as_slice();
    conversation.produce("orders", &[(Some(b"k\xff"), Some(value)), (None, Some(b"{\"a\":")), (Some(b"1"), None)]);

    let line = conversation.export(&["--decode", "orders:value=json", "--decode", "orders:key=hex"], 1);
    let records = produced(&line);
    assert_eq!(records[0]["value"], std::str::from_utf8(value).unwrap(), "unchanged");
    assert_eq!(records[0]["keyBase64"], "a/8=");
    let number: u64 = 12_345_678_901_234_567_890;
    assert_eq!(records[0]["_decoded"], json!({"key": "6bff", "value": {"id": number, "tags": ["a b"]}}));
    assert_eq!(records[0]["_decodeNotes"], Value::Null);
    assert_eq!(records[1]["value"], "{\"a\":");
    assert_eq!(records[1]["_decoded"], Value::Null);
    let note = records[1]["_decodeNotes"]["value"].as_str().unwrap();
    assert!(note.starts_with("not JSON: EOF while parsing"), "{note}");
    assert_eq!(records[2]["_decoded"], json!({"key": "31"}), "null isn't decoded");
    assert_eq!(line["faults"], json!([]));

    let line = conversation.export(&["--decode", "ord*=string"], 1);
    assert_eq!(produced(&line)[0]["_decoded"]["key"], r"k\xff");
    assert!(produced(&line)[0]["_decodeNotes"]["key"].as_str().unwrap().starts_with("not UTF-8"));
    assert_eq!(produced(&line)[0]["_decodeNotes"].as_object().unwrap().len(), 1);

    for (rule, matches) in [("order=json", false), ("orders2=json", false), ("*=json", true)] {
        let line = conversation.export(&["--decode", rule], 1);
        assert_eq!(produced(&line)[0]["_decoded"].is_object(), matches, "{rule}");
    }
}

#[test]
fn numbers_are_decoded_and_compared_as_numbers() {
    let keys = [9i64, 123_456, -1, i64::MAX].map(i64::to_be_bytes);
    let mut records: Vec<Pair<'_>> =
        keys.iter().zip(["a", "b", "c", "d"]).map(|(key, value)| (Some(&key[..]), Some(value.as_bytes()))).collect();
    records.push((Some(b"4711"), Some(b"e")));
    let mut conversation = Conversation::new();
    conversation.produce("orders", &records);
    let rule = ["--decode", "orders:key=long"];
    let line = conversation.export(&rule, 1);
    let decoded: Vec<_> = (0..5).map(|record| produced(&line)[record]["_decoded"]["key"].as_i64()).collect();
    assert_eq!(decoded, [Some(9), Some(123_456), Some(-1), Some(i64::MAX), None]);
    assert_eq!(produced(&line)[4]["_decodeNotes"]["key"], "invalid long: expected 8 bytes, found 4 bytes");
    for (filter, values) in [
        ("records.key=123456", "b"),
        ("records.key>10", "bde"),
        ("records.key<10", "ac"),
        ("records.key=9223372036854775806", ""),
        ("records.key in {9, -1}", "ac"),
    ] {
        assert_eq!(conversation.select(&rule, filter), values, "{filter}");
    }
}

#[test]
fn headers_have_formats() {
    let record = |value: &str, offset: &[u8], price: f64| {
        let headers = [("kafka_dlt-original-offset", offset), ("price", &price.to_be_bytes())];
        let headers = headers.iter().map(|(name, value)| (name.as_bytes().to_vec(), Some(value.to_vec()))).collect();
        Record { value: Some(value.into()), headers, ..Record::default() }
    };
    let records = vec![record("a", &47_110i64.to_be_bytes(), 12.5), record("b", b"12345678", 9.75)];
    let mut conversation = Conversation::new();
    conversation.produce_batch("orders", RecordBatch::new(0, 0, records).encode());
    let rules = ["--decode", "ord*:headers.price=double", "--decode", "other:headers.price=long"];
    let decoded = |rules: &[&str], record: usize| {
        let line = conversation.export(rules, 1);
        [0, 1].map(|header| produced(&line)[record]["headers"][header]["_decoded"]["value"].clone())
    };
    assert_eq!(decoded(&[], 0), [json!(47_110), Value::Null]);
    assert_eq!(decoded(&rules, 0), [json!(47_110), json!(12.5)]);
    assert_eq!(decoded(&rules, 1), [Value::Null, json!(9.75)], "text stays text");
    let lines = conversation.run(&[&["records", "-v"], &rules[..]].concat());
    assert!(lines.contains("[kafka_dlt-original-offset=47110, price=12.5]"), "{lines}");
    assert!(conversation.run(&["show"]).contains("value bytes = 8 bytes 47110 "));
    for (filter, values) in [
        ("records.headers.kafka_dlt-original-offset=47110", "a"),
        ("records.headers.value=47110", "a"),
        ("records.headers.price<10", "b"),
        ("records.headers.price=12.500", "a"),
        ("records.headers.key=price records.headers.value<10", "b"),
        ("records.headers.price>=12.50", "a"),
    ] {
        assert_eq!(conversation.select(&rules, filter), values, "{filter}");
    }
}

#[test]
fn only_printed_records_count_as_undecoded() {
    let mut conversation = Conversation::new();
    let with_id: Pair<'_> = (None, Some(b"\0\0\0\0\x07data"));
    conversation.produce("orders", &[(None, Some(b"plain")), with_id, with_id, with_id]);
    for format in ["text", "ndjson"] {
        let notes = |count| conversation.output(&["records", "--format", format, "-c", count]).1;
        assert!(!notes("1").contains("schema id"));
        assert!(notes("3").contains("2 keys or values seem to start with a schema id"));
        assert!(notes("9").contains("3 keys or values seem to start with a schema id"));
    }
    assert!(conversation.output(&["export", "--table", "records"]).1.contains("3 keys or values"));
    assert!(!conversation.output(&["export", "--table", "exchanges"]).1.contains("schema id"));
}

#[test]
fn key_is_that_of_a_record_where_the_rows_are_records() {
    const HINT: &str = "key is the API key here; for the key of a record, use records.key";
    let mut conversation = Conversation::new();
    conversation.produce("orders", &[(Some(b"4711"), Some(b"a")), (Some(b"3"), Some(b"b")), (Some(b"k"), Some(b"c"))]);
    conversation.produce("orders", &[(Some(b"0"), Some(b"d"))]);
    for (filter, values) in [
        ("key=4711", "a\n"),
        ("key=3", "b\n"),
        ("key=k", "c\n"),
        ("key!=k", "a\nb\nd\n"),
        ("key in {3, k} value=b", "b\n"),
        ("key contains 71", "a\n"),
        ("key=0", "d\n"),
        ("key=Produce", ""),
        ("api_key=0", "a\nb\nc\nd\n"),
    ] {
        let (records, notes) = conversation.output(&["records", "--format", "value", "-f", filter]);
        assert_eq!((&*records, notes.contains(HINT)), (values, false), "{filter}: {notes}");
    }
    assert!(conversation.output(&["list", "-f", "key=4711"]).1.contains(HINT));
    assert!(conversation.output(&["list", "-f", "key=Prodce"]).1.contains("did you mean Produce"));
    assert!(!conversation.output(&["records", "-f", "api=0 records.key=4711"]).1.contains("API key"));
}

#[test]
fn a_word_is_found_in_decoded_values_and_without_its_escapes() {
    let mut conversation = Conversation::new();
    conversation.produce("orders", &[(None, Some(&987_654_i32.to_be_bytes()))]);
    conversation.produce("notes", &[(None, Some(br#"say "Hi""#)), (None, Some(b"other"))]);
    let count = |command: &[&str], filter| {
        conversation.output(&[command, &["--decode", "orders=int", "-f", filter]].concat()).0.lines().count()
    };
    for command in [&["records"][..], &["export", "--table", "records"], &["export", "--table", "batches"]] {
        assert_eq!([count(command, "987654"), count(command, r#"("say \"hi\"")"#)], [1, 1], "{command:?}");
    }
}

/// Format 1 consists of offset, size, CRC-32, magic, attributes, timestamp, key and value.
#[test]
fn old_message_formats() {
    let body = [&[1, 0, 0, 0, 1, 0x8b, 0xcf, 0xe5, 0x68, 0][..], b"\0\0\0\x01k\0\0\0\x07[1, 2 ]"].concat();
    let size = [0, 0, 0, body.len() as u8 + 4];
    let message = [&[0; 8][..], &size, &crc32fast::hash(&body).to_be_bytes(), &body].concat();
    let mut conversation = Conversation::new();
    let records = ("topicData[0].partitionData[0].records", Datum::Records(Some(message)));
    let values = [("acks", Datum::Int(1)), ("topicData[0].name", Datum::text("orders")), records];
    conversation.push(ApiKey::PRODUCE, 2, Side::Request, &values);
    let line = conversation.export(&["--decode", "orders:value=json", "--decode", "orders:key=hex"], 1);
    assert_eq!(line["faults"], json!([]));
    let record = &produced(&line)[0];
    assert_eq!((&record["key"], &record["value"]), (&json!("k"), &json!("[1, 2 ]")));
    assert_eq!(record["_decoded"], json!({"key": "6b", "value": [1, 2]}));
    let shown = conversation.run(&["show", "--decode", "orders:value=json"]);
    assert!(shown.contains("value bytes = 7 bytes [1,2] [0x"), "{shown}");
}

#[test]
fn trees_contain_decoded_values() {
    let mut conversation = Conversation::new();
    conversation.produce("orders", &[(Some(b"k\xff"), Some(b"{\"a\": \"\xc2\x9b\"}")), (None, Some(b"[1,"))]);
    let shown = conversation.run(&["show", "-m", "1", "--decode", "orders:value=json", "--decode", "*:key=string"]);
    for line in [
        r#"key bytes = 2 bytes "k\xff" [0x"#,
        r"string, not UTF-8: \xNN is a byte, \\ a backslash",
        r#"value bytes = 11 bytes {"a":"\u009b"} [0x"#,
        r#"value bytes = 3 bytes "[1," [0x"#,
        "not JSON: EOF while parsing",
    ] {
        assert!(shown.contains(line), "{line}\n{shown}");
    }
    let tree = conversation.run(&["export", "--format", "tree", "--decode", "orders:value=json"]);
    let tree: Value = serde_json::from_str(tree.lines().next().unwrap()).unwrap();
    let mut nodes = vec![&tree["tree"]];
    let mut decoded = Vec::new();
    while let Some(node) = nodes.pop() {
        decoded.extend(node.get("decoded"));
        nodes.extend(node["children"].as_array().unwrap());
    }
    assert_eq!(decoded, [&json!({"a": "\u{9b}"})]);
}

#[test]
fn rules_apply_to_topic_ids() {
    let mut conversation = Conversation::new();
    conversation.fetch(SOME_ID, batch(&[(None, Some(b"[1]"))]));
    conversation.metadata("orders", SOME_ID);
    conversation.fetch(SOME_ID, batch(&[(None, Some(b"[1]"))]));
    let decode = ["--decode", "orders=json"];
    assert_eq!(fetched(&conversation.export(&decode, 2))[0]["_decoded"], json!({"value": [1]}), "named later");
    assert_eq!(fetched(&conversation.export(&decode, 6))[0]["_decoded"], json!({"value": [1]}));
}

#[test]
fn internal_topics_use_kafkas_schemas() {
    // Keys: record type 1, group, topic, partition. Values start with their version.
    let key = b"\0\x01\0\x05group\0\x06orders\0\0\0\x02".as_slice();
    let value = b"\0\x03\0\0\0\0\0\0\0\x2a\0\0\0\x07\0\x01m\0\0\x01\x8b\xcf\xe5\x68\x00".as_slice();
    let mut conversation = Conversation::new();
    conversation.metadata("__consumer_offsets", SOME_ID);
    conversation.fetch(SOME_ID, batch(&[(Some(key), Some(value))]));
    for arguments in [&[][..], &["--decode", "*=hex"]] {
        let line = conversation.export(arguments, 4);
        let record = &fetched(&line)[0];
        assert_eq!(record["_key"], json!({"group": "group", "topic": "orders", "partition": 2}));
        assert_eq!(record["_value"]["offset"], 42);
        assert_eq!(record["_value"]["commitTimestamp"], 1_700_000_000_000_i64);
        assert_eq!(record["_decoded"], Value::Null, "Kafka's schemas take precedence");
    }
}

/// Encodes a `TopicRecord` of the metadata log: frame version, record type 2, version 0 (KIP-631).
fn topic_record(name: &str, id: [u8; 16]) -> Vec<u8> {
    [&[1, 2, 0, name.len() as u8 + 1], name.as_bytes(), &id, &[0]].concat()
}

#[test]
fn learns_topic_names_from_metadata_log() {
    let mut conversation = Conversation::new();
    let record = topic_record("payments", SOME_ID);
    conversation.fetch(SOME_ID, batch(&[(None, Some(b"x"))]));
    conversation.fetch(CLUSTER_METADATA, batch(&[(None, Some(&record))]));
    conversation.fetch(SOME_ID, batch(&[(None, Some(b"x"))]));
    // Batches with a wrong checksum are ignored.
    let other = [9; 16];
    let mut corrupted = batch(&[(None, Some(&topic_record("other", other)))]);
    corrupted[17] ^= 1;
    conversation.fetch(CLUSTER_METADATA, corrupted);
    conversation.fetch(other, batch(&[(None, Some(b"x"))]));
    // So are records in other topics.
    conversation.fetch(SOME_ID, batch(&[(None, Some(&topic_record("third", [8; 16])))]));
    conversation.fetch([8; 16], batch(&[(None, Some(b"x"))]));
    let name = |message| conversation.export(&[], message)["body"]["responses"][0]["_topicId"].clone();
    assert_eq!(name(2), "payments");
    assert_eq!(name(4), "__cluster_metadata");
    assert_eq!(name(6), "payments");
    assert_eq!(name(10), Value::Null);
    assert_eq!(name(14), Value::Null);
}

#[test]
fn invalid_rules() {
    for command in ["list", "show", "export"] {
        let error = stderr_of_usage_error(&[command, "--decode", "orders=avro", "-"]);
        let expected = "kafkascope: --decode orders=avro: unknown format \"avro\"; expected one of string, json, hex, \
                        short, int, long, float, double, uuid, \
                        protobuf, avro:FILE, protobuf:FILE#MESSAGE\n";
        assert_eq!(error, expected, "{command}");
    }
}

#[test]
fn reports_have_decoded_values_only_on_request() {
    let folder = tempfile::tempdir().unwrap();
    let schema = r#"{"type": "record", "name": "R", "fields": [{"name": "<hostile>", "type": "string"},
        {"name": "n", "type": "long"}, {"name": "u", "type": ["null"]}]}"#;
    std::fs::write(folder.path().join("r.avsc"), schema).unwrap();
    let rule = format!("avro:{}", folder.path().join("r.avsc").display());
    let valid = b"\0\0\0\0\x01\x0eprivate\xe2\xa2\xf3\xad\x07\0".as_slice();
    // The last number is no index of the union.
    let invalid = b"\0\0\0\0\x01\x0eprivate\xe2\xa2\xf3\xad\x07\xaa\xb4\xde\x75".as_slice();
    let mut records = batch(&[(None, Some(valid)), (None, Some(invalid))]);
    // A wrong checksum makes the report cite the request.
    records[17] ^= 1;
    let records = ("topicData[0].partitionData[0].records", Datum::Records(Some(records)));
    let request = [("acks", Datum::Int(1)), ("topicData[0].name", Datum::text("t")), records];
    let mut conversation = Conversation::new();
    conversation.push(ApiKey::PRODUCE, 9, Side::Request, &request);
    conversation.push(ApiKey::PRODUCE, 9, Side::Response, &[]);
    for (command, is_shown) in [(&["show"][..], true), (&["check", "--show-records"], true), (&["check"], false)] {
        let page = conversation.run(&[command, &["--format", "html", "--decode", &rule]].concat());
        for content in ["private", "987654321", "123456789"] {
            assert_eq!(page.contains(content), is_shown, "{command:?}: {content}");
        }
        assert!(!page.contains("<hostile>"));
    }
}
