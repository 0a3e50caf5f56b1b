//! The library gets the same JSON as the program, and has to give the same bytes or the same error.

use kafkascope::{encode_request, encode_response};
use serde_json::{Value, json};

use super::{exported, raw, stderr};

fn from_library(api: &str, version: i16, side: &str, message: &Value) -> Result<Vec<u8>, String> {
    let encoded =
        if side == "request" { encode_request(api, version, message) } else { encode_response(api, version, message) };
    encoded.map_err(|error| error.to_string())
}

fn typed(api: &str, version: i16, side: &str, message: &Value) -> Value {
    let mut message = message.clone();
    for (key, value) in [("api", json!(api)), ("apiVersion", json!(version)), ("type", json!(side))] {
        message[key] = value;
    }
    message
}

fn produce(records: &Value) -> Value {
    json!({ "body": { "acks": "all", "topicData": [{ "name": "t", "partitionData": [{ "records": records }] }] } })
}

#[test]
fn written_json_gives_the_same_bytes() {
    let subscription = json!({ "name": "range", "metadata": { "version": 3, "topics": ["orders"] } });
    for (api, version, side, message) in [
        ("Produce", 9, "request", produce(&json!([{ "key": "k", "value": "v" }]))),
        ("Produce", 2, "request", produce(&json!([{ "key": "k", "value": "v" }]))),
        ("Produce", 9, "request", produce(&json!({ "compression": "zstd", "records": [{ "value": "v" }] }))),
        ("Metadata", 12, "request", json!({ "correlationId": 7, "client_id": "a", "body": { "Topics": null } })),
        ("JoinGroup", 9, "request", json!({ "body": { "protocolType": "consumer", "protocols": [subscription] } })),
        ("ApiVersions", 3, "response", json!({ "body": { "errorCode": "UNSUPPORTED_VERSION" } })),
        ("Heartbeat", 4, "response", json!({})),
    ] {
        let expected = raw(&typed(api, version, side, &message));
        assert_eq!(from_library(api, version, side, &message), Ok(expected), "{message}");
    }
}

#[test]
fn exported_json_gives_the_same_bytes() {
    let messages = [exported("44-franz-zstd.pcap", &[]), exported("44-java-txn.pcap", &[])].concat();
    let encode = |message: &Value| {
        let (api, side) = (message["api"].as_str().unwrap(), message["type"].as_str().unwrap());
        from_library(api, message["apiVersion"].as_i64().unwrap() as i16, side, message).unwrap()
    };
    assert!(messages.iter().flat_map(encode).eq(raw(&json!(messages))));
}

#[test]
fn mistakes_get_the_same_error() {
    for (api, version, message) in [
        ("Metadata", 12, json!({ "topics": [{ "name": "orders" }] })),
        ("Metadata", 12, json!({ "body": { "topics": [{ "nmae": "orders" }] } })),
        ("Produce", 9, produce(&json!([{ "key": "k", "valu": "v" }]))),
        ("Produce", 9, json!({ "body": { "acks": "some" } })),
    ] {
        let error = from_library(api, version, "request", &message).unwrap_err();
        assert_eq!(
            stderr(&["encode"], &typed(api, version, "request", &message).to_string(), 2),
            format!("line 1: {error}")
        );
    }
    assert_eq!(
        from_library("Metadata", 12, "request", &json!("hello")).unwrap_err(),
        "expected a message as an object"
    );
    let other = json!({ "api": "Fetch" });
    assert_eq!(
        from_library("Metadata", 12, "request", &other).unwrap_err(),
        "api and type say that this is a request of Fetch"
    );
}

/// The library can't know either whether a tool has rounded such a number.
#[test]
fn a_number_that_looks_rounded_needs_quotes() {
    let producer_id = 1_000_000_000_000_000_000_i64;
    let encode = |id: Value| from_library("InitProducerId", 0, "response", &json!({ "body": { "producerId": id } }));
    assert!(encode(producer_id.into()).unwrap_err().contains("looks rounded"));
    assert_eq!(encode(producer_id.to_string().into()).unwrap()[14..22], producer_id.to_be_bytes());
}
