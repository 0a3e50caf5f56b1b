//! Payloads, which are exported both as bytes and as fields.

use serde_json::{Value, json};

use super::{assert_refused, exported, raw, request, reread, stderr};

fn join(protocol: &Value) -> Value {
    request("JoinGroup", 0, &json!({ "groupId": "g", "protocolType": "consumer", "protocols": [protocol] }))
}

#[test]
fn edited_fields_need_their_schema() {
    let fields = json!({ "_schema": "ConsumerProtocolSubscription:0", "topics": ["a"] });
    let message = join(&json!({ "_metadata": fields }));
    assert!(raw(&message).ends_with(b"\0\0\0\x0d\0\0\0\0\0\x01\0\x01a\xff\xff\xff\xff"));

    let mut edited = reread(&message).remove(0);
    edited["body"]["protocols"][0]["_metadata"]["topics"][0] = "b".into();
    assert_refused(&edited, r#"delete metadata and add "_schema": "ConsumerProtocolSubscription:0""#);
}

#[test]
fn notices_edits_in_nested_payloads() {
    let user_data = json!({ "_schema": "StickyAssignorUserData:1", "generation": 3 });
    let fields = json!({ "_schema": "ConsumerProtocolSubscription:0", "_userData": user_data });
    let mut message = reread(&join(&json!({ "name": "sticky", "_metadata": fields }))).remove(0);
    assert!(raw(&message).ends_with(&[0, 0, 0, 8, 0, 0, 0, 0, 0, 0, 0, 3]));
    message["body"]["protocols"][0]["_metadata"]["_userData"]["generation"] = 4.into();
    assert_refused(&message, "body.protocols[0]._metadata._userData: contradicts userData");
}

#[test]
fn builds_envelopes() {
    let inner = json!({ "_schema": "ListGroupsRequest:1", "header": { "correlationId": 5 } });
    let frame = raw(&request("Envelope", 0, &json!({ "_requestData": inner })));
    assert_eq!(frame[15..26], [11, 0, 16, 0, 1, 0, 0, 0, 5, 0, 0]);
}

#[test]
fn tokens_are_only_encoded_from_their_bytes() {
    let mut message = exported("44-java-sasl-plain.pcap", &["--show-secrets", "-f", "api=SaslAuthenticate"]).remove(0);
    message["body"]["_authBytes"]["username"] = "other".into();
    assert_refused(&message, "body._authBytes: contradicts authBytes, and can't be encoded");
}

#[test]
fn fields_can_stand_in_the_place_of_the_bytes() {
    let stated = join(&json!({ "metadata": { "Version": 1, "Topics": ["a"] } }));
    assert!(raw(&stated).ends_with(b"\0\0\0\x11\0\x01\0\0\0\x01\0\x01a\xff\xff\xff\xff\0\0\0\0"));
    assert_eq!(stderr(&["encode"], &stated.to_string(), 0), "");

    let open = join(&json!({ "metadata": { "topics": ["a"], "owned_partitions": [] } }));
    assert_eq!(raw(&open), raw(&stated));
    assert!(stderr(&["encode"], &open.to_string(), 0).contains("writing ConsumerProtocolSubscription v1"));

    let too_old = join(&json!({ "metadata": { "version": 1, "rackId": "r" } }));
    assert_refused(
        &too_old,
        "metadata.rackId: ConsumerProtocolSubscription v1 has no such field; it belongs to version 3",
    );
}

#[test]
fn without_a_protocol_type_the_keys_select_the_schema() {
    let sync = |fields: Value| request("SyncGroup", 0, &json!({ "assignments": [{ "assignment": fields }] }));
    assert!(raw(&sync(json!({ "assignedPartitions": [] }))).ends_with(b"\0\0\0\x0a\0\0\0\0\0\0\xff\xff\xff\xff"));
    assert_refused(&sync(json!({ "version": 0 })), "ConsumerProtocolAssignment:3 has {assignedPartitions: [");
}

#[test]
fn an_envelope_takes_a_message() {
    let inner = json!({ "api": "ListGroups", "apiVersion": 1, "correlationId": 5 });
    let frame = raw(&request("Envelope", 0, &json!({ "requestData": inner })));
    assert_eq!(frame[15..26], [11, 0, 16, 0, 1, 0, 0, 0, 5, 0, 0]);
}

#[test]
fn a_control_record_needs_no_schema() {
    let marker = json!({ "key": { "type": "COMMIT" }, "value": { "coordinatorEpoch": 9 } });
    let partition = json!({ "records": { "isControlBatch": true, "records": [marker] } });
    let frame = raw(&request("Produce", 3, &json!({ "topicData": [{ "partitionData": [partition] }] })));
    assert!(frame.ends_with(&[8, 0, 0, 0, 1, 12, 0, 0, 0, 0, 0, 9, 0]));
}
