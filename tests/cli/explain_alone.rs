//! `explain` with one message of real traffic, and nothing else. The capture that it is from says what it is.

mod rates;

use std::collections::BTreeMap;

use kafkascope::{Capture, Message, encode_response};
use kafkascope_paste::explain::{Explained, Finding, Hint, explain};
use kafkascope_protocol::protocol::ApiKey;
use kafkascope_testing::{capture_path, catalog, hex};
use serde_json::{Value, json};

use crate::kafkascope;

/// One valid response for each API, version and power of four in size.
fn responses() -> Vec<Message> {
    let mut by_kind = BTreeMap::new();
    for name in ["consumer-lag", "production", "44-java-txn"] {
        for captured in Capture::open(capture_path(name)).unwrap().flatten() {
            let message = captured.decoded;
            let size = message.frame().len();
            if captured.request.is_some() && captured.missing == 0 && (41..200_000).contains(&size) {
                by_kind.entry((message.api_key(), message.version(), size.ilog2() / 2)).or_insert(message);
            }
        }
    }
    by_kind.into_values().filter(|message| message.faults().is_empty()).collect()
}

fn first<'p>(bytes: &[u8], hint: &Hint) -> Explained<'p> {
    explain(catalog(), bytes, hint).unwrap().next().unwrap()
}

#[test]
fn valid_responses_are_recognized_alone() {
    let responses = responses();
    assert!(responses.len() > 20, "{}", responses.len());
    for response in responses {
        let (key, name) = (ApiKey(response.api_key().unwrap()), format!("{}Response ", response.api().unwrap()));
        for hint in [Hint::None, Hint::ResponseOf(key, response.version())] {
            let answer = first(response.frame(), &hint);
            let is_named = matches!(answer.finding, Finding::Message { key: found, .. } if found == key);
            let is_listed = answer.candidates.iter().any(|candidate| candidate.name.starts_with(&name));
            assert!(is_named || is_listed && hint == Hint::None, "{response:?} {hint:?}: {:?}", answer.remarks);
            if let Finding::Message { fit, .. } = answer.finding {
                assert!(fit.layout.has_size && answer.stated.is_none(), "{response:?} {hint:?}: {:?}", answer.remarks);
            }
        }
    }
}

fn explained(arguments: &[&str], frame: &[u8]) -> Value {
    let mut command = kafkascope(&["explain", "--format", "json"]);
    serde_json::from_slice(&command.args(arguments).write_stdin(frame).assert().success().get_output().stdout).unwrap()
}

fn fetch_response(correlation: i32, value: &str) -> Vec<u8> {
    let body = json!({ "responses": [{ "topic": "t", "partitions": [{ "records": [{ "value": value }] }] }] });
    encode_response("Fetch", 11, &json!({ "correlationId": correlation, "body": body })).unwrap()
}

/// Without its size, this is an `ApiVersions` response whose first 700 elements fit.
#[test]
fn a_checksum_beats_any_number_of_plausible_elements() {
    for value in ["\0\x03".repeat(3000), "r=nonce,s=c2FsdA==,i=4096".to_owned()] {
        let frame = fetch_response(720, &value);
        for bytes in [&frame[..], &frame[4..]] {
            for arguments in [&[][..], &["--show-secrets"], &["--response-of", "Fetch:11"]] {
                let answer = explained(arguments, bytes);
                assert_eq!((&answer["api"], &answer["header"]["correlationId"]), (&json!("Fetch"), &json!(720)));
                assert_eq!(answer["body"]["responses"][0]["partitions"][0]["records"][0]["records"][0]["value"], value);
                assert_eq!(answer["faults"], json!([]));
            }
        }
    }
}

/// Its size, taken for a correlation id, would make it a whole response of version 4.
#[test]
fn the_start_of_the_named_version_beats_a_whole_other_one() {
    let answer = explained(&["--response-of", "Heartbeat:1"], b"0000000a 00000019 00000000");
    assert_eq!((&answer["apiVersion"], &answer["header"]["correlationId"]), (&json!(1), &json!(25)));
}

#[test]
fn the_start_of_a_batch_shows_its_header() {
    let frame = fetch_response(7, &"x".repeat(200));
    let batch = &frame[frame.len() - 270..];
    for (length, last_field) in [(100, "records_count int32 = 1"), (30, "last_offset_delta int32 = 0")] {
        let mut command = kafkascope(&["explain", "--as", "record-batch"]);
        let output = command.write_stdin([batch, &batch[..length]].concat()).assert().success();
        let tree = String::from_utf8_lossy(&output.get_output().stdout).into_owned();
        let (_, second) = tree.split_once("RecordBatch[1]").unwrap();
        let rows: Vec<&str> = second.lines().collect();
        assert!(rows[2].contains("batch_length int32 = 258"), "{tree}");
        assert!(rows[rows.len() - 2].contains(last_field) && rows[rows.len() - 1].contains("partial_batch"), "{tree}");
    }
}

/// With a small correlation id, this starts like a Produce request, and the last partition like another one within it.
#[test]
fn a_flawless_response_is_no_torn_request() {
    let partition = |index| json!({ "partitionIndex": index, "leaderId": 1, "replicaNodes": [1], "isrNodes": [1] });
    let body = json!({
        "brokers": [{ "nodeId": 1, "host": "10.90.0.1", "port": 9092 }],
        "controllerId": 1,
        "topics": [{ "name": "orders", "partitions": [partition(0), partition(1), partition(2)] }],
    });
    let frame = encode_response("Metadata", 4, &json!({ "correlationId": 2, "body": body })).unwrap();
    let answer = explained(&[], &frame);
    assert_eq!((&answer["api"], &answer["faults"]), (&json!("Metadata"), &json!([])));
    assert_eq!(answer["body"]["topics"][0]["partitions"][2]["partitionIndex"], 2);
}

/// Its correlation id reads as Produce v187, and its topic as a client id. That alone is no proof of a request.
#[test]
fn a_damaged_response_is_no_certain_request_of_an_unknown_version() {
    let body = json!({ "responses": [{ "name": "faststream-out", "partitionResponses": [{ "baseOffset": 63 }] }] });
    let frame = encode_response("Produce", 7, &json!({ "correlationId": 187, "body": body })).unwrap();
    let content = &frame[4..frame.len() - 1];
    let size = u32::try_from(content.len()).unwrap().to_be_bytes();
    assert!(first(&[&size, content].concat(), &Hint::None).guessed);
}

/// Its bytes also fit `InitProducerId` v6 exactly, with the error code 28025.
#[test]
fn a_request_with_a_compact_client_id_is_no_response() {
    let frame = hex("00000020 0012 0003 00000001 0a 6d792d636c69656e74 00 06 6d796c6962 06 302e312e30 00");
    let answer = first(&frame, &Hint::None);
    std::assert_matches!(answer.finding, Finding::Message { key: ApiKey::API_VERSIONS, version: 3, .. });
    assert_eq!(candidates(&answer), ["ApiVersionsRequest v3"]);
}

/// With the API key, the size reads as 1.7 MB, and the version as the key of Fetch.
#[test]
fn a_request_with_a_size_of_two_bytes_keeps_its_api() {
    let answer = first(&hex("001a 0014 0001 00000001 ffff 00000001 0006 6f7264657273 00001388"), &Hint::None);
    std::assert_matches!(answer.finding, Finding::Message { key: ApiKey(20), version: 1, .. }, "{:?}", answer.remarks);
}

#[test]
fn an_impossible_value_counts_against_a_reading() {
    // ListOffsets v1 for partition 0 of "orders" has an error code, a timestamp and an offset.
    let response =
        |values: &str| hex(&format!("0000002a 00000020 00000001 0006 6f7264657273 00000001 00000000 {values}"));
    let is_probable = |values| first(&response(values), &Hint::None).remarks.concat().contains("probably ListOffsets");
    assert!(is_probable("0003 0000018bcfe56800 000000000000002a"));
    assert!(!is_probable("0300 0000018bcfe56800 000000000000002a"));
    assert!(!is_probable("0003 00018bcfe5680000 000000000000002a"));
}

/// The correlation id of this Heartbeat response reads as Metadata v1, so it may as well be a malformed request.
#[test]
fn close_readings_are_both_named() {
    let answer = first(&hex("0000000a 00030001 00000000 001b"), &Hint::None);
    let names = candidates(&answer);
    assert!(names[0] == "MetadataRequest v1" && names[1].contains("Response"), "{names:?}");
    assert!(!answer.remarks.concat().contains("probably"), "{:?}", answer.remarks);
}

#[test]
fn valid_responses_without_their_size_are_not_blamed() {
    // The correlation id 3 is no size, and the assignment proves where the fields are.
    let sync = "00000003 0000 0000001a 0001 00000001 0006 6f7264657273 00000001 00000000 ffffffff";
    // From its second byte on, this looks like a frame of 1,024 bytes.
    let join = "00000004 00 00000000 001a ffffffff 00 00 01 00 01 01 00";
    for (bytes, name) in [(sync, "SyncGroupResponse"), (join, "JoinGroupResponse")] {
        let answer = explained(&[], &hex(bytes));
        assert!(answer["candidates"][0]["name"].as_str().unwrap().starts_with(name), "{answer}");
        assert_eq!(answer["faults"], json!([]));
    }
}

/// The error code and the text have a zero before each, like the user and the password of PLAIN.
#[test]
fn an_error_text_is_no_sasl_token() {
    let text = b"Entity type 'region' is not supported here";
    let body = [&hex("00000000 0023 002a")[..], text, &[0; 4]].concat();
    let answer = first(&body, &Hint::None);
    assert!(candidates(&answer).contains(&"DescribeClientQuotasResponse v0"), "{:?}", answer.remarks);
}

fn candidates<'e>(answer: &'e Explained<'_>) -> Vec<&'e str> {
    answer.candidates.iter().map(|candidate| &*candidate.name).collect()
}
