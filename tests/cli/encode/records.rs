//! Batches, written by hand or edited.

use serde_json::{Value, json};

use super::{assert_refused, raw, request, reread, stderr};

fn produce(version: i16, batch: &Value) -> Value {
    request("Produce", version, &json!({ "topicData": [{ "name": "t", "partitionData": [{ "records": [batch] }] }] }))
}

/// The first batch as it is exported after encoding.
fn reread_batch(version: i16, batch: &Value) -> Value {
    let mut message = reread(&produce(version, batch)).remove(0);
    assert_eq!(message["faults"], json!([]));
    message["body"]["topicData"][0]["partitionData"][0]["records"][0].take()
}

fn column(batch: &Value, key: &str) -> Value {
    batch["records"].as_array().unwrap().iter().map(|record| record[key].clone()).collect()
}

#[test]
fn a_batch_needs_only_its_records() {
    let frame = raw(&produce(3, &json!({ "records": [{ "key": "k", "value": "v" }] })));
    // No attributes or last delta; no timestamps, producer or sequence; one record of eight bytes.
    let checked = [&[0; 6][..], &[0xff; 30], &[0, 0, 0, 1], b"\x10\0\0\0\x02k\x02v\0"].concat();
    let crc = crc32c::crc32c(&checked).to_be_bytes();
    assert!(frame.ends_with(&[&[0, 0, 0, 70][..], &[0; 11], &[58], &[0xff; 4], &[2], &crc, &checked].concat()));
}

#[test]
fn builds_all_codecs_in_the_format_of_the_version() {
    // More than one block of snappy and lz4.
    let long = "long ".repeat(14_000);
    for (magic, version) in [(0, 1), (1, 2), (2, 7)] {
        for (code, codec) in (1..).zip(["gzip", "snappy", "lz4", "zstd"]) {
            let stated =
                json!({ "_compression": codec, "records": [{ "offset": 5, "value": long }, { "value": "b" }] });
            if codec == "zstd" && magic < 2 {
                assert_refused(&produce(version, &stated), "zstd needs a batch with magic 2");
                continue;
            }
            let batch = reread_batch(version, &stated);
            assert_eq!([&batch["magic"], &batch["attributes"]], [magic, code]);
            assert_eq!(column(&batch, "offset"), json!([5, 6]));
            assert_eq!(column(&batch, "value"), json!([long, "b"]));
        }
    }
}

#[test]
fn a_compressed_batch_can_be_empty() {
    let stated = json!({ "_compression": "gzip", "records": [] });
    assert_eq!(reread_batch(9, &reread_batch(9, &stated))["recordsCount"], 0);
}

#[test]
fn the_header_follows_added_and_removed_records() {
    let records = [10, 30, 20].map(|timestamp| json!({ "timestamp": timestamp }));
    let mut batch = reread_batch(9, &json!({ "records": records }));
    batch["records"].as_array_mut().unwrap().remove(1);
    batch = reread_batch(9, &batch);
    assert_eq!([&batch["recordsCount"], &batch["lastOffsetDelta"], &batch["maxTimestamp"]], [2, 1, 20]);

    batch["records"].as_array_mut().unwrap().push(json!({ "timestamp": 40 }));
    batch = reread_batch(9, &batch);
    assert_eq!([&batch["recordsCount"], &batch["lastOffsetDelta"], &batch["maxTimestamp"]], [3, 2, 40]);
    assert_eq!(column(&batch, "offset"), json!([0, 1, 2]));
}

#[test]
fn no_edit_is_ignored() {
    for (batch, expected) in [
        (json!({ "attributes": 0, "_compression": "lz4", "records": [] }), "_compression: contradicts attributes"),
        (json!({ "baseOffset": 0, "value": "a" }), "records[0].baseOffset: unknown key"),
        (json!({ "records": {} }), "records[0].records: expected an array"),
        (json!({ "records": [{ "value": "a", "valueBase64": "/w==" }] }), "value: contradicts valueBase64"),
        (json!({ "records": [{ "_decoded": { "value": 1 } }] }), "_decoded.value: decoded contents can't be encoded"),
        (json!({ "records": [{ "_control": "COMMIT" }] }), "_control: isn't the type in the record's key"),
        (json!({ "attributes": 8, "maxTimestamp": 5, "records": [{ "timestamp": 6 }] }), "with LogAppendTime"),
        (json!({ "magic": 1, "records": [{ "headers": [{ "key": "a" }] }] }), "headers need a batch with magic 2"),
        (json!({ "magic": 0, "records": [{ "timestamp": 1 }] }), "has no timestamp"),
    ] {
        assert_refused(&produce(9, &batch), expected);
    }
    let decoded = produce(9, &json!({ "records": [{ "value": "1", "_decoded": { "value": 2 } }] }));
    assert!(stderr(&["encode"], &decoded.to_string(), 0).contains("_decoded isn't encoded"));
}

#[test]
fn builds_control_records_from_their_fields() {
    let marker = json!({
        "_key": { "_schema": "ControlRecordTypeSchema:0", "type": 1 },
        "_value": { "_schema": "EndTxnMarker:0", "coordinatorEpoch": 9 },
    });
    let frame = raw(&produce(3, &json!({ "_isControlBatch": true, "records": [marker] })));
    assert!(frame.ends_with(&[8, 0, 0, 0, 1, 12, 0, 0, 0, 0, 0, 9, 0]));
}

/// Java refuses a wrapper whose offset is below that of its last record (`AbstractLegacyRecordBatch`).
#[test]
fn a_compressed_message_has_the_offset_of_its_last_record() {
    let records = json!([{ "offset": 5, "value": "a" }, { "offset": 6, "value": "b" }]);
    let batch = |offset: u8| json!({ "baseOffset": offset, "_compression": "gzip", "records": records });
    assert_eq!(raw(&produce(2, &batch(5))), raw(&produce(2, &batch(6))));
    assert_refused(&produce(2, &batch(3)), "baseOffset: contradicts");
}

#[test]
fn an_error_does_not_repeat_a_value() {
    let message = produce(9, &json!({ "records": [{ "value": 41_111_111 }] }));
    let error = stderr(&["encode"], &message.to_string(), 2);
    assert!(error.contains("found a number") && !error.contains("4111"), "{error}");
}

#[test]
fn records_need_no_batch_around_them() {
    let record = json!({ "key": "k", "value": "v" });
    assert_eq!(raw(&produce(9, &record)), raw(&produce(9, &json!({ "records": [record] }))));
    assert_refused(&produce(9, &json!({ "headers": { "a": "b" } })), "headers: expected an array such as");
}

#[test]
fn takes_the_deltas_that_trees_show() {
    let records = json!([{ "attributes": 0, "offset_delta": 0 }, { "offset_delta": 2, "timestamp_delta": 7 }]);
    let stated = json!({ "base_offset": 10, "base_timestamp": 100, "compression": "GZIP", "Records": records });
    let batch = reread_batch(9, &stated);
    assert_eq!(column(&batch, "offset"), json!([10, 12]));
    assert_eq!(column(&batch, "timestamp"), json!([100, 107]));
    assert_eq!(batch["attributes"], 1);
    assert_refused(&produce(9, &json!({ "timestamp_delta": 7 })), "needs a baseTimestamp");
    assert_refused(&produce(9, &json!({ "offset": 3, "offset_delta": 1 })), "offsetDelta: contradicts offset");
}

#[test]
fn default_offsets_continue_from_batch_to_batch() {
    let batch = |first: Value| json!({ "compression": "gzip", "records": [first, {}] });
    let batches = [json!({}), json!({}), json!({ "offset": 10 }), json!({})].map(batch);
    let body = json!({ "responses": [{ "partitions": [{ "records": batches }, { "records": batches }] }] });
    // These versions have the formats 0, 1 and 2.
    for version in [1, 3, 11] {
        let response = reread(&json!({ "api": "FetchResponse", "version": version, "body": body })).remove(1);
        let written = response["body"]["responses"][0]["partitions"][1]["records"].as_array().unwrap();
        let offsets: Value = written.iter().map(|batch| column(batch, "offset")).collect();
        assert_eq!(offsets, json!([[0, 1], [2, 3], [10, 11], [12, 13]]), "v{version}");
    }
}
