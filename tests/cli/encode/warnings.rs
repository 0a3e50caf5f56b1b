//! Wrong messages are written, but never silently.

use serde_json::{Value, json};

use super::{request, stderr};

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
        (json!([{ "records": [{}] }, { "records": [{}] }]), "exactly one for each partition"),
        (json!([]), "there is no batch"),
        (json!("AAAA"), "less than any header"),
        (json!({ "crc": 1, "records": [{}] }), "always computed"),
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
fn errors_do_not_repeat_a_token() {
    for token in [json!("\0alice\0hunter2"), json!({ "password": "hunter2" })] {
        let error =
            stderr(&["encode"], &request("SaslAuthenticate", 1, &json!({ "auth_bytes": token })).to_string(), 2);
        assert!(error.contains("base64") && !error.contains("hunter2"), "{error}");
    }
}
