//! The ways in which people write a message.

use kafkascope_protocol::protocol::Catalog;
use kafkascope_testing::hex;
use serde_json::{Value, json};

use super::{assert_refused, raw, request, stderr};
use crate::stdout;

#[test]
fn a_message_can_be_named_in_several_ways() {
    let header = json!({ "request_api_key": 16, "request_api_version": 1, "correlation_id": 7 });
    for message in [
        json!({ "api": "ListGroupsRequest", "version": 1, "correlation_id": 7 }),
        json!({ "api_key": "LIST_GROUPS", "api_version": 1, "Type": "Request", "header": { "CorrelationId": 7 } }),
        json!({ "RequestHeader": header, "body": {} }),
    ] {
        assert_eq!(raw(&message), hex("0000000a00100001000000070000"), "{message}");
    }
    assert_refused(&json!({ "api": "ListGroupsRequest", "version": 1, "type": "response" }), "type: contradicts api");
    assert_refused(&json!({ "api": "ListGroups", "version": 1 }), r#"type: missing; expected "request" or "response""#);
}

#[test]
fn fields_can_have_their_former_names() {
    let commit = request("OffsetCommit", 1, &json!({ "generation_id": 9 }));
    assert!(raw(&commit).ends_with(&hex("00000009000000000000")));

    let catalog = Catalog::builtin();
    let table = include_str!("../../../crates/core/protocol/schemas/former_names.tsv");
    for (path, _) in table.lines().filter_map(|line| line.split_once('\t')) {
        let message = path.split('.').next().unwrap();
        let mut plans = (0..=catalog.versions(message).last).filter_map(|version| catalog.plan(message, version));
        assert!(plans.any(|plan| plan.fields().iter().any(|field| &*field.path == path)), "{path}");
    }
}

#[test]
fn codes_can_be_named() {
    for (api, version, body, end) in [
        ("HeartbeatResponse", 0, json!({ "error_code": "NOT_COORDINATOR" }), "0010"),
        ("HeartbeatResponse", 0, json!({ "_errorCode": "RebalanceInProgressException" }), "001b"),
        ("ListOffsetsRequest", 2, json!({ "IsolationLevel": "read_committed" }), "0100000000"),
        ("WriteTxnMarkersRequest", 0, json!({ "markers": [{ "transactionResult": "COMMIT" }] }), "010000000000000000"),
        ("MetadataResponse", 8, json!({ "clusterAuthorizedOperations": "READ, WRITE" }), "00000018"),
        // This refusal has the layout of version 0.
        ("ApiVersionsResponse", 3, json!({ "error_code": "UNSUPPORTED_VERSION" }), "002300000000"),
    ] {
        assert!(raw(&json!({ "api": api, "version": version, "body": body })).ends_with(&hex(end)), "{body}");
    }
    assert_refused(&request("Produce", 9, &json!({ "acks": "some" })), "one of these names: all, none, leader");
}

#[test]
fn uuids_can_have_dashes() {
    let metadata = |id: &str| request("Metadata", 12, &json!({ "topics": [{ "topic_id": id }] }));
    for id in ["00010203-0405-0607-0809-0A0B0c0d0e0f", "AAECAwQFBgcICQoLDA0ODw"] {
        assert_eq!(raw(&metadata(id))[16..32], hex("000102030405060708090a0b0c0d0e0f"));
    }
    assert_refused(&metadata("+0010203-0405-0607-0809-0a0b0c0d0e0f"), "expected uuid; write it in hex with dashes");
}

#[test]
fn errors_say_what_to_write() {
    for (api, body, expected) in [
        ("FindCoordinator", json!({ "Key": "g" }), "versions 0 to 3. Version 4 has {keyType, coordinatorKeys: ["),
        ("Metadata", json!({ "topics": [{ "topic_id": "" }] }), "it belongs to versions 10 to "),
        ("Metadata", json!({ "topics": ["a"] }), "topics[0]: expected an object. Version 4 has {topics: [{name}], "),
        ("Produce", json!({ "topics": [] }), "topicData: [{name, partitionData: [{index, records}]}]"),
        ("Produce", json!({ "timeoutMs": 1, "timeout_ms": 2 }), "body.timeout_ms: states timeoutMs a second time"),
    ] {
        assert_refused(&request(api, 4, &body), expected);
    }
    let indented = format!("{:#}", request("Produce", 4, &json!({ "timeout_ms": true })));
    assert_eq!(stderr(&["encode"], &indented, 2), "line 5: body.timeoutMs: expected int32, found true");
}

#[test]
fn keys_without_an_effect_are_refused() {
    for (key, value, expected) in [
        ("mechanism", json!("PLAIN"), "mechanism: this field of SaslHandshakeRequest belongs in body"),
        ("client", json!({ "id": "shop" }), "client: expected a single value"),
        ("request", json!({ "mechanism": "PLAIN" }), "body: contradicts the key request"),
        ("body", json!({ "_mechanismSizeInBytes": 1 }), "has no such field"),
        ("header", json!({ "requestApiKeyName": "METADATA" }), "isn't the name of SaslHandshake"),
    ] {
        let mut message = request("SaslHandshake", 1, &json!({}));
        message[key] = value;
        assert_refused(&message, expected);
    }
}

#[test]
fn the_message_in_the_help_is_valid() {
    let help = stdout(&["encode", "-h"]);
    let from_message = &help[help.find('{').unwrap()..];
    let message: Value = serde_json::Deserializer::from_str(from_message).into_iter().next().unwrap().unwrap();
    assert_eq!(stderr(&["encode"], &message.to_string(), 0), "");
}
