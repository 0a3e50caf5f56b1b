//! Wrong messages are written, but never silently.

use serde_json::{Value, json};

use super::{assert_refused, piped, request, reread, stderr};

fn warnings(message: &Value) -> String {
    stderr(&["encode"], &message.to_string(), 0)
}

fn produce(records: &Value) -> Value {
    request("Produce", 9, &json!({ "topicData": [{ "partitionData": [{ "records": [{}] }, { "records": records }] }] }))
}

#[test]
fn warns_about_batches_that_kafka_refuses() {
    let reversed = json!({ "baseOffset": 0, "lastOffsetDelta": 1, "records": [{ "offset": 1 }, { "offset": 0 }] });
    for (records, expected) in [
        (json!([{ "offset": 5 }]), "body.topicData[0].partitionData[1].records[0].baseOffset: BaseOffset is 5"),
        (reversed, "OffsetDelta"),
        (json!([{ "offsetDelta": 1 }, { "offsetDelta": 0 }]), "doesn't follow the previous one"),
        (json!([{ "records": [{}] }, { "records": [{}] }]), "exactly one for each partition"),
        (json!([]), "there is no batch"),
        (json!("AAAA"), "less than any header"),
        (json!({ "crc": 1, "records": [{}] }), "differs from that of the records; these are always computed"),
        (json!({ "crc": 1, "compression": "gzip", "records": [{}] }), "without an edit, because compressors differ"),
    ] {
        let printed = warnings(&produce(&records));
        assert!(printed.contains(expected), "{printed}");
    }
}

#[test]
fn a_transactional_batch_needs_its_id() {
    let batch =
        json!({ "isTransactional": true, "producerId": 1, "producerEpoch": 0, "baseSequence": 0, "records": [{}] });
    let mut message = produce(&batch);
    assert!(warnings(&message).contains("the request has no TransactionalId"));
    message["body"]["transactionalId"] = "t".into();
    assert!(warnings(&message).contains("partitionData[0].records[0].attributes: Attributes don't mark it"));
    message["body"]["topicData"][0]["partitionData"][0]["records"] = batch;
    assert_eq!(warnings(&message), "");
}

#[test]
fn warns_about_a_malformed_payload() {
    // The subscription lacks its user data.
    let body = json!({ "protocolType": "consumer", "protocols": [{ "name": "range", "metadata": "AAAAAAABAAF0" }] });
    let printed = warnings(&request("JoinGroup", 5, &body));
    assert!(printed.contains("writing a malformed JoinGroupRequest v5") && printed.contains("userData"), "{printed}");
}

#[test]
fn warns_about_a_size_that_is_not_written() {
    let sized = |size: u8| json!({ "api": "ApiVersionsRequest", "version": 0, "size": size });
    assert_eq!(warnings(&sized(10)), "");
    assert!(warnings(&sized(11)).contains("size differs"));
}

#[test]
fn refuses_what_it_would_ignore() {
    let enclosed = json!({ "responseData": request("Metadata", 1, &json!({})) });
    for (message, expected) in [
        (produce(&json!([{ "logOffset": 55 }])), "partitionData[1].records[0].logOffset: unknown key"),
        (produce(&json!([{ "value": "a", "compression": "gzip" }])), "records[0].compression: unknown key"),
        (json!({ "api": "MetadataRequest", "version": 1, "client_name": "x" }), "client_name: unknown key"),
        (json!({ "api": "EnvelopeResponse", "version": 0, "body": enclosed }), "has a response"),
        (
            json!({ "api": "Metadata", "version": 3, "requestHeader": {}, "throttleTimeMs": 5, "response": {} }),
            "throttleTimeMs",
        ),
    ] {
        assert_refused(&message, expected);
    }
}

#[test]
fn response_has_the_id_that_its_request_got() {
    let header = json!({ "correlationId": 7 });
    let exchange =
        json!({ "api": "Metadata", "version": 1, "header": header, "correlationId": 8, "request": {}, "response": {} });
    assert_eq!(reread(&exchange).iter().map(|message| &message["correlationId"]).collect::<Vec<_>>(), [7, 7]);
}

#[test]
fn check_does_not_judge_made_up_addresses() {
    let body = json!({ "nodeId": 1, "host": "localhost", "port": 9092 });
    let message = json!({ "api": "FindCoordinatorResponse", "version": 1, "body": body });
    let capture = piped(&["encode", "--format", "pcapng"], message.to_string());
    let report = String::from_utf8(piped(&["check", "--all", "-"], capture)).unwrap();
    assert!(!report.contains("advertised") && !report.contains("proxy"), "{report}");
}

#[test]
fn errors_do_not_repeat_a_token() {
    for token in [json!("\0alice\0hunter2"), json!({ "password": "hunter2" })] {
        let error =
            stderr(&["encode"], &request("SaslAuthenticate", 1, &json!({ "auth_bytes": token })).to_string(), 2);
        assert!(error.contains("base64") && !error.contains("hunter2"), "{error}");
    }
}
