//! Internal topics with message formats 0 and 1, as written by brokers before Kafka 0.11.

use kafkascope_protocol::protocol::Catalog;
use kafkascope_testing::json::Json;

use super::support::{self, at, compress, fetched_from};
use super::{bytes, oracle};

/// Keys and values of committed offsets from the oracle.
fn commits() -> Vec<(Json, Json)> {
    let named = |kind, name: &str| -> Vec<Json> {
        oracle(&[kind]).into_iter().filter(|line| line.at("name").text() == Some(name)).collect()
    };
    let values = named("offsets-value", "OffsetCommitValue");
    let pairs: Vec<(Json, Json)> = named("offsets-key", "OffsetCommitKey").into_iter().zip(values).collect();
    assert_eq!(pairs.len(), 5);
    pairs
}

fn hex(line: &Json) -> Vec<u8> {
    bytes(line.at("hex").text().unwrap())
}

#[test]
fn decodes_keys_and_values() {
    let catalog = Catalog::builtin();
    let pairs = commits();
    for (magic, codec) in [(0, 0), (1, 0), (0, 1), (1, 1), (0, 2), (1, 3)] {
        let plain: Vec<u8> = pairs
            .iter()
            .enumerate()
            .flat_map(|(index, (key, value))| {
                support::message(magic, 0, index as i64, Some(&hex(key)), Some(&hex(value)))
            })
            .collect();
        let records = match codec {
            0 => plain,
            _ => support::message(magic, codec, 4, None, Some(&compress(codec.into(), &plain))),
        };
        for (topic, is_decoded) in [("__consumer_offsets", true), ("orders", false)] {
            let (layout, frame) = fetched_from(&catalog, topic, &records);
            support::tree(&catalog, &layout, &frame);
            let (json, faults) = support::json(&catalog, &layout, &frame);
            // lz4 isn't tested with format 0, where it has a different checksum.
            assert!(faults.is_empty(), "format {magic}, codec {codec}: {faults:?}");
            let batches = at(json.at("body"), "responses[0].partitions[0].records").elements();
            let found: Vec<&Json> = batches.iter().flat_map(|batch| batch.at("records").elements()).collect();
            assert_eq!(found.len(), 5);
            for (record, (key, value)) in found.iter().zip(&pairs) {
                let expected = if is_decoded { (key.at("json"), value.at("json")) } else { (&Json::Null, &Json::Null) };
                assert_eq!(
                    (record.at("_key"), record.at("_value")),
                    expected,
                    "format {magic}, codec {codec}, {topic}"
                );
                // The original bytes are kept.
                assert!(*record.at("key") != Json::Null || *record.at("keyBase64") != Json::Null);
            }
        }
    }
}

/// Tombstones have no value, and unknown record types aren't decoded.
#[test]
fn nulls_and_unknown_record_types() {
    let catalog = Catalog::builtin();
    let (key, value) = &commits()[0];
    let messages = [
        support::message(1, 0, 0, Some(&hex(key)), None),
        support::message(1, 0, 1, None, Some(&hex(value))),
        support::message(1, 0, 2, Some(&[0x7f, 0xff, 0]), Some(&hex(value))),
        support::message(1, 0, 3, Some(&[]), Some(&[])),
    ];
    let (layout, frame) = fetched_from(&catalog, "__consumer_offsets", &messages.concat());
    support::tree(&catalog, &layout, &frame);
    let (json, faults) = support::json(&catalog, &layout, &frame);
    assert!(faults.is_empty(), "{faults:?}");
    let record =
        |index: usize| at(json.at("body"), &format!("responses[0].partitions[0].records[{index}].records[0]")).clone();
    assert_eq!((record(0).at("_key"), record(0).at("value")), (key.at("json"), &Json::Null));
    for index in 1..4 {
        assert_eq!((record(index).at("_key"), record(index).at("_value")), (&Json::Null, &Json::Null), "{index}");
    }
}
