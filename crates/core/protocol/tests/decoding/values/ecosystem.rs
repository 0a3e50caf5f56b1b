//! Kafka Streams and MirrorMaker. `tests/data/ecosystem` has what their own code writes; the expected values are the
//! inputs of `Records.java` there.

use std::sync::{Arc, LazyLock};

use kafkascope_protocol::dissect::{DecodeOptions, Decoders, MessageLayout, Tree, dissect};
use kafkascope_protocol::encode::{Record, RecordBatch};
use kafkascope_protocol::protocol::Side;
use kafkascope_protocol::record_schemas::saved_registry::SavedRegistry;
use kafkascope_render::json::{JsonWriter, close_bracket};
use kafkascope_render::tree_formatter::TreeFormatter;
use kafkascope_render::tree_text::{TreeOptions, write_tree};
use kafkascope_testing::json::Json;
use kafkascope_testing::{hex, project_path};
use serde_json::{Value, json};

use super::{CATALOG, with_rule};

static RECORDS: LazyLock<String> =
    LazyLock::new(|| std::fs::read_to_string(project_path("tests/data/ecosystem/records.tsv")).unwrap());
const TIME: &str = "2026-09-21T09:01:33.447Z";
const MINUTE: &str = "2026-09-21T09:01:00.000Z";
const ITEM: &str = r#"{"type":"record","name":"Item","fields":[{"name":"item","type":"string"}]}"#;
const ANN: &str = "000000000206616e6e";
const TEA: &str = "000000000106746561";

type Bytes = Option<Vec<u8>>;

fn registry() -> Decoders {
    let rows = json!([
        {"id": 1, "subject": "orders-value", "version": 1, "schema": ITEM},
        {"id": 2, "subject": "orders-key", "version": 1, "schema": ITEM.replace("item", "user")},
        {"id": 3, "subject": "names-value", "version": 1, "schema": "\"string\""},
    ]);
    let mut decoders = Decoders::default();
    decoders.set_registry(Arc::new(SavedRegistry::parse(&rows.to_string()).unwrap()));
    decoders
}

fn records() -> impl Iterator<Item = (&'static str, Bytes, Bytes)> {
    RECORDS.lines().map(|line| {
        let [topic, key, value] = line.split('\t').collect::<Vec<_>>()[..] else { panic!("{line}") };
        let bytes = |text| (text != "null").then(|| hex(text));
        (topic, bytes(key), bytes(value))
    })
}

/// The JSON of a produced record, and the text of its tree. The leaves must tile all bytes.
fn produce(decoders: &Decoders, topic: &str, key: Bytes, value: Bytes) -> (Value, String) {
    let batch = RecordBatch::new(0, 0, vec![Record { key, value, ..Record::default() }]).encode();
    let frame = [
        &hex("0000 0003 00000001 ffff ffff 0001 00000000 00000001")[..],
        &(topic.len() as u16).to_be_bytes(),
        topic.as_bytes(),
        &hex("00000001 00000000"),
        &(batch.len() as u32).to_be_bytes(),
        &batch,
    ]
    .concat();
    let plan = CATALOG.plan("ProduceRequest", 3).unwrap();
    let layout = MessageLayout { has_size: false, ..MessageLayout::new(&CATALOG, plan, Side::Request) };
    let options = DecodeOptions { decoders: Some(decoders), ..DecodeOptions::new(&CATALOG) };
    let mut tree = Tree::with_options(options);
    assert!(dissect(&layout, &frame, &mut tree).is_exact());
    let mut end = 0;
    for node in tree.nodes().iter().filter(|node| node.is_leaf()) {
        assert_eq!(std::mem::replace(&mut end, node.span.end()), node.span.start, "{topic} {frame:02x?}");
    }
    assert_eq!(end as usize, frame.len());
    let (catalog, title) = (&*CATALOG, ("Produce", "request"));
    let formatter =
        TreeFormatter { catalog, tree: &tree, frame: &frame, title, sample: false, is_brief: false, topics: None };
    let mut text = String::new();
    write_tree(&mut text, &formatter, TreeOptions::default());

    let mut json = vec![b'{'];
    dissect(&layout, &frame, &mut JsonWriter::new(options, &mut json));
    close_bracket(&mut json, b'}');
    Json::read(&json).unwrap_or_else(|error| panic!("{error}: {}", String::from_utf8_lossy(&json)));
    let json: Value = serde_json::from_slice(&json).unwrap();
    let record = json["body"]["topicData"][0]["partitionData"][0]["records"][0]["records"][0].clone();
    assert!(record.is_object(), "{json}");
    (record, text)
}

/// The decoded key and value of a record in a topic of `records.tsv`.
fn written(decoders: &Decoders, topic: &str, index: usize) -> [Value; 2] {
    let (_, key, value) = records().filter(|(own, ..)| *own == topic).nth(index).unwrap();
    let (record, _) = produce(decoders, topic, key, value);
    ["key", "value"].map(|part| record["_decoded"][part].clone())
}

/// A decoded key or value, and its note.
fn part(decoders: &Decoders, topic: &str, part: &str, bytes: &str) -> (Value, Value) {
    let [key, value] = ["key", "value"].map(|own| (own == part).then(|| hex(bytes)));
    let (record, _) = produce(decoders, topic, key, value);
    (record["_decoded"][part].clone(), record["_decodeNotes"][part].clone())
}

#[test]
fn all_that_streams_writes_is_decoded() {
    let decoders = registry();
    for (topic, key, value) in records() {
        let sizes = [&key, &value].map(|bytes| bytes.as_ref().map(Vec::len));
        let (record, _) = produce(&decoders, topic, key, value);
        assert_eq!(record["_decodeNotes"], Value::Null, "{topic}");
        for (part, size) in ["key", "value"].into_iter().zip(sizes) {
            // Counts are plain numbers.
            let has_schema = topic.starts_with("avro") && size.is_some_and(|size| size != 8);
            assert!(!has_schema || record["_decoded"][part].is_object(), "{topic} {record}");
        }
        assert!(!record["_decoded"].to_string().contains("contentBase64"), "{topic} {record}");
    }
}

#[test]
fn windowed_keys() {
    let decoders = registry();
    let key = |topic, index| written(&decoders, topic, index)[0].clone();
    let session = json!({"user": "ann", "_windowStart": TIME, "_windowEnd": "2026-09-21T09:01:35.447Z"});
    assert_eq!(key("avro-minutes", 0), json!({"user": "ann", "_windowStart": MINUTE}));
    assert_eq!((key("avro-visits", 3), key("avro-sessions-changelog", 3)), (session.clone(), session));
    assert_eq!(key("avro-windows-changelog", 0), json!({"user": "ann", "_windowStart": MINUTE, "_sequence": 0}));
    let joined = key("avro-KSTREAM-OUTERTHIS-0000000015-store-changelog", 1);
    assert_eq!(joined, json!({"user": "ann", "_windowStart": TIME, "_sequence": 2}));

    let (_, tree) = produce(&decoders, "counts", Some(hex(&format!("{ANN}000001a0c33278e0"))), None);
    assert!(tree.contains("key WindowedKey = 17 bytes"), "{tree}");
    assert!(tree.contains(&format!("_windowStart int64 = 1789981260000 ({MINUTE})")), "{tree}");
}

#[test]
fn changes() {
    let decoders = registry();
    let value = |index| written(&decoders, "avro-groups-repartition", index)[1].clone();
    assert_eq!(value(0), json!({"item": "tea", "_change": "new"}));
    assert_eq!(value(1), json!({"item": "teapot", "_old": {"item": "tea"}, "_change": "both"}));
    assert_eq!(value(2), json!({"item": "teapot", "_change": "old"}));
    let (_, tree) = produce(&decoders, "a-repartition", None, Some(hex(&format!("{TEA}01"))));
    assert!(tree.contains("_change int8 = 1 (new)"), "{tree}");
    let value = |decoders, bytes: &str| part(decoders, "a-repartition", "value", bytes).0;
    assert_eq!(value(&decoders, "00000000030674656101"), json!({"_content": "tea", "_change": "new"}));
    assert_eq!(value(&decoders, TEA), json!({"item": "tea"}));
    let (rule, none) = (with_rule("avro:FILE", ITEM), Decoders::default());
    assert_eq!(value(&rule, "0674656101"), json!({"item": "tea", "_change": "new"}));
    assert_eq!(value(&none, "7b2261223a317d00"), json!({"a": 1, "_change": "old"}));
}

#[test]
fn joins_and_buffers() {
    let decoders = registry();
    let [key, value] = written(&decoders, "avro-KSTREAM-OUTERSHARED-0000000015-store-changelog", 1);
    assert_eq!(key, json!({"_timestamp": TIME, "_side": "left", "user": "ann"}));
    assert_eq!(value, json!({"values": [{"_side": "left", "item": "tea"}, {"_side": "left", "item": "jam"}]}));
    let [key, value] = written(&decoders, "avro-priced-subscription-store-changelog", 0);
    assert_eq!(key, json!({"_foreignKey": {"user": "tea"}, "user": "ann"}));
    assert_eq!(value["_instruction"], "PROPAGATE_NULL_IF_NO_FK_VAL_AVAILABLE");
    assert_eq!((&value["user"], &value["_primaryPartition"]), (&json!("ann"), &json!(0)));
    let response = |index| written(&decoders, "avro-priced-subscription-response-topic", index)[1].clone();
    assert_eq!((&response(0)["item"], response(2)), (&json!("low"), json!({"_content": null})));
    let expected = json!({
        "_timestamp": TIME, "_offset": 1, "_topic": "left", "_partition": 0,
        "_headers": [{"key": "trace", "valueBase64": "Bw=="}, {"key": "none", "value": null}],
        "_prior": null, "_old": {"item": "tea"}, "item": "jam", "_bufferTime": 1_789_981_320_000_i64,
    });
    assert_eq!(written(&decoders, "avro-final-store-changelog", 1)[1], expected);
    let [key, _] = written(&decoders, "avro-grace-Buffer-changelog", 0);
    assert_eq!(key, json!({"_timestamp": "2026-09-21T09:01:36.447Z", "user": "bob", "_sequence": 1}));
}

#[test]
fn text_needs_no_schema_in_the_topics_of_streams() {
    let none = Decoders::default();
    let [key, value] = written(&none, "text-windows-changelog", 0);
    assert_eq!((key, value), (json!({"_content": "ann", "_windowStart": MINUTE, "_sequence": 0}), Value::Null));
    // Avro without a framing can have the same bytes.
    assert_eq!(written(&none, "text-groups-repartition", 1)[1], Value::Null);
    assert_eq!(written(&none, "text-minutes", 0)[0], Value::Null);
    // The hint to use a registry stays.
    assert_eq!(written(&none, "avro-windows-changelog", 0)[0], Value::Null);
}

#[test]
fn damage_does_not_pass_for_a_layout() {
    let decoders = registry();
    for (topic, name, bytes, note) in [
        ("counts", "key", format!("{ANN}0000000000000005"), "byte 9: expected the end, found 8 more bytes"),
        ("counts", "key", format!("{ANN}000001a0c33278e000000000"), "byte 9: expected the end, found 12 more bytes"),
        ("counts", "key", format!("{ANN}000001a0c33278e0000001a0c33278e1"), "found 16 more bytes"),
        ("counts", "value", format!("{TEA}000001a0c33278e0"), "found 8 more bytes"),
        ("orders", "value", format!("{TEA}01"), "found 1 more byte"),
        ("a-repartition", "value", format!("{TEA}03"), "found 1 more byte"),
        ("a-repartition", "value", format!("{TEA}0001"), "found 2 more bytes"),
        ("a-repartition", "value", format!("12{TEA}{TEA}0002"), "byte 19: expected the end, found 1 more byte"),
        ("a-changelog", "key", format!("{ANN}ff0001a0c33278e000000000"), "found 12 more bytes"),
        ("a-changelog", "key", "000001a0c332fb8701000000000906616e6e".to_owned(), "schema 9: not in the registry"),
    ] {
        let (_, found) = part(&decoders, topic, name, &bytes);
        assert!(found.as_str().is_some_and(|found| found.ends_with(note)), "{topic} {bytes}: {found}");
    }
}

#[test]
fn mirror_maker() {
    for decoders in [Decoders::default(), registry(), with_rule("avro:FILE", ITEM)] {
        let clusters = json!({"sourceClusterAlias": "east", "targetClusterAlias": "west"});
        for topic in ["heartbeats", "east.heartbeats", "east_heartbeats"] {
            assert_eq!(written(&decoders, topic, 0), [clusters.clone(), json!({"timestamp": TIME})]);
        }
        let key = json!({"group": "billing", "topic": "east.orders", "partition": 3});
        let checkpoint = [key, json!({"upstreamOffset": 47110, "downstreamOffset": 46901, "metadata": ""})];
        for topic in ["east.checkpoints.internal", "east_checkpoints_internal"] {
            assert_eq!(written(&decoders, topic, 0), checkpoint);
        }
        let offsets = json!({"upstreamOffset": 81234, "downstreamOffset": 80077});
        for topic in ["mm2-offset-syncs.west.internal", "mm2-offset-syncs_west_internal"] {
            assert_eq!(written(&decoders, topic, 0), [json!({"topic": "orders", "partition": 3}), offsets.clone()]);
        }
    }
}

#[test]
fn heartbeats_of_an_application() {
    // As a heartbeat, this is version 0 and a time in 2005.
    let value = Some(hex("00000000010870696e67"));
    for key in [None, Some(b"host-7".to_vec()), Some(vec![0; 4])] {
        let (record, _) = produce(&registry(), "heartbeats", key, value.clone());
        assert_eq!(record["_decoded"], json!({"value": {"item": "ping"}}));
    }
}

/// [`produce`] checks the tree and the JSON.
#[test]
fn modified_records_stay_consistent() {
    let all = [registry(), Decoders::default(), with_rule("avro:FILE", ITEM)];
    let mut random = fastrand::Rng::with_seed(7);
    for (topic, key, value) in records() {
        for decoders in all.iter().cycle().take(6) {
            let [key, value] = [key.clone(), value.clone()].map(|bytes| {
                let mut bytes = bytes?;
                let position = random.usize(..bytes.len());
                match random.u8(..4) {
                    0 => bytes.truncate(position),
                    1 => bytes.insert(position, random.u8(..3)),
                    _ => bytes[position] = [0, 1, 2, 0xfe, 0xff, random.u8(..)][random.usize(..6)],
                }
                Some(bytes)
            });
            produce(decoders, topic, key, value);
        }
    }
}
