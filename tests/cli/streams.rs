//! Data that may or may not have a layout of Kafka Streams.

use std::fs;

use kafkascope_protocol::encode::{self, Datum, Header, Record, RecordBatch};
use kafkascope_protocol::protocol::{ApiKey, Catalog, Side};
use kafkascope_testing::capture::pcapng;
use serde_json::{Value, json};
use tempfile::TempDir;

use crate::kafkascope;

const TIME: [u8; 8] = 1_760_000_000_000_i64.to_be_bytes();
const TIME_TEXT: &str = "2025-10-09T08:53:20.000Z";
/// Has schema 2.
const TEA: &[u8] = b"\0\0\0\0\x02\x06tea";
const REGISTRY: &str = "--registry r.json";

/// A capture of keys or values, and a registry.
struct Topic(TempDir, &'static str);

impl Topic {
    fn new(topic: &str, part: &'static str, subject: &str, all: &[Vec<u8>]) -> Self {
        let record = |bytes: &Vec<u8>| {
            let [key, value] = ["key", "value"].map(|own| (own == part).then(|| bytes.clone()));
            Record { key, value, ..Record::default() }
        };
        let batch = RecordBatch::new(0, 0, all.iter().map(record).collect()).encode();
        let catalog = Catalog::builtin();
        let plan = catalog.api_plan(ApiKey::PRODUCE, Side::Request, 9).unwrap();
        let mut body = encode::minimal(plan);
        *body.at_mut(plan, "topicData[0].name").unwrap() = Datum::text(topic);
        *body.at_mut(plan, "topicData[0].partitionData[0].records").unwrap() = Datum::Records(Some(batch));
        let frame = encode::frame(&catalog, ApiKey::PRODUCE, Side::Request, 9, &Header::default(), &body).unwrap();
        let schema = r#"{"type":"record","name":"Item","fields":[{"name":"item","type":"string"}]}"#;
        let registry = json!([{"id": 2, "subject": subject, "version": 1, "schema": schema}]);
        let folder = tempfile::tempdir().unwrap();
        fs::write(folder.path().join("t.pcapng"), pcapng(&[(Side::Request, frame)], &[])).unwrap();
        fs::write(folder.path().join("r.json"), registry.to_string()).unwrap();
        Self(folder, part)
    }

    fn run(&self, command: &str, options: &str) -> String {
        let arguments: Vec<_> = [command, options, "t.pcapng"].into_iter().flat_map(str::split_whitespace).collect();
        let output = kafkascope(&arguments).current_dir(&self.0).output().unwrap();
        assert!(!output.stdout.is_empty(), "{output:?}");
        String::from_utf8(output.stdout).unwrap()
    }

    /// The decoded key or value of each record.
    fn decoded(&self, options: &str) -> Value {
        let message: Value = self.run("export", options).parse().unwrap();
        let records = message["body"]["topicData"][0]["partitionData"][0]["records"][0]["records"].as_array().unwrap();
        records.iter().map(|record| record["_decoded"][self.1].clone()).collect()
    }

    fn has_finding(&self, options: &str) -> bool {
        self.run("check", options).contains("undecodable-record")
    }
}

fn int(number: i32) -> Vec<u8> {
    number.to_be_bytes().into()
}

fn long(number: i64) -> Vec<u8> {
    number.to_be_bytes().into()
}

fn join(parts: &[&[u8]]) -> Vec<u8> {
    parts.concat()
}

#[test]
fn a_change_without_a_schema_needs_json() {
    let avro = b"\x482b088147-6047-4798-a385-67de746ecc67\0".to_vec();
    let protobuf = join(&[b"\x0a\x20", &[b'a'; 32], b"\x28\x01"]);
    let topic = Topic::new("a-repartition", "value", "o-value", &[avro, protobuf, b"{\"a\":1}\x01".to_vec()]);
    assert_eq!(topic.decoded(""), json!([null, null, {"a": 1, "_change": "new"}]));
}

#[test]
fn a_layout_does_not_hide_a_missing_id() {
    let window = join(&[&TIME, &int(0)]);
    for (name, part, plain, end) in
        [("a-repartition", "value", &b"{\"item\":\"tea\"}"[..], &[1][..]), ("a-changelog", "key", b"ann", &window)]
    {
        let subject = format!("{name}-{part}");
        let has_finding = |subject, all: &[Vec<u8>]| Topic::new(name, part, subject, all).has_finding(REGISTRY);
        let mut all = vec![join(&[TEA, end]); 9];
        assert!(!has_finding(&subject, &all), "{name}");
        all.push(join(&[plain, end]));
        assert!(has_finding(&subject, &all) && has_finding("o-value", &all), "{name}");
        assert!(has_finding(&subject, &all[9..]) && !has_finding("o-value", &all[9..]), "{name}");
    }
}

#[test]
fn numbers_in_a_layout_are_no_ids() {
    // It starts like schema 2.
    let large = long(35_000_000);
    for (name, part, bytes) in [
        ("a-repartition", "value", join(&[&large, &[1]])),
        ("a-repartition", "value", join(&[&int(5), &[0]])),
        ("out", "key", join(&[&large, &TIME])),
        ("out", "key", join(&[&large, &TIME, &TIME])),
        ("out", "key", join(&[&int(300), &TIME])),
        ("a-changelog", "key", join(&[&int(1), &long(60_000), &int(0)])),
        ("a-changelog", "key", join(&[&TIME, &[1], &long(5)])),
        ("a-subscription-store-changelog", "key", join(&[&int(8), &long(1), &long(5)])),
        ("a-subscription-store-changelog", "key", join(&[&int(3), b"abc", &long(5)])),
    ] {
        let all = [bytes.clone(), bytes];
        assert!(!Topic::new(name, part, "o-value", &all).has_finding(REGISTRY), "{name} {all:02x?}");
        assert!(Topic::new(name, part, &format!("{name}-{part}"), &all).has_finding(REGISTRY), "{name} {all:02x?}");
    }
}

#[test]
fn scalar_formats_apply_to_the_data_in_a_layout() {
    const RULE: &str = "--decode a*=long";
    let topic = Topic::new("a-changelog", "key", "o-value", &[join(&[&long(7), &TIME, &int(0)]), long(8)]);
    assert_eq!(topic.decoded(RULE), json!([{"_content": 7, "_windowStart": TIME_TEXT, "_sequence": 0}, 8]));
    assert!(!topic.has_finding(RULE));
    assert_eq!(topic.run("records --format ndjson -f key._content=7", RULE).lines().count(), 1);
    let topic = Topic::new("all", "key", "o-value", &[join(&[&long(7), &TIME])]);
    assert_eq!(topic.decoded(RULE), json!([{"_content": 7, "_windowStart": TIME_TEXT}]));
    let topic = Topic::new("a-changelog", "key", "o-value", &[join(&[b"ann", &TIME, &int(0)]), long(8)]);
    assert!(topic.has_finding(RULE));
}

#[test]
fn a_second_layout_with_times_needs_a_schema() {
    // As the key of a join buffer, it has a time in 2004.
    let key = join(&[&int(1), &long(60_000), &int(0)]);
    assert_eq!(Topic::new("a-changelog", "key", "o-value", &[key]).decoded(""), json!([null]));
}

#[test]
fn a_schema_id_is_not_part_of_a_time() {
    // After its first byte, the key with schema 300 reads as a time in 2010.
    let keys = [join(&[b"\0\0\0\x01\x2c\x06ann", &TIME, &int(0)]), join(&[&int(1), &TIME, &int(0)])];
    let decoded = Topic::new("a-changelog", "key", "o-value", &keys).decoded("");
    assert_eq!((&decoded[0], &decoded[1]["_windowStart"]), (&Value::Null, &json!(TIME_TEXT)));
}
