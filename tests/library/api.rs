//! The public API, used as other crates use it.

use kafkascope::{
    Capture, CapturedMessage, Error, Message, Value, decode_request, decode_response, encode_request, encode_response,
    minimal_request, minimal_response,
};
use serde_json::json;

fn captured(file: &str) -> Vec<CapturedMessage> {
    Capture::open(format!("captures/{file}")).unwrap().collect::<Result<_, _>>().unwrap()
}

fn encode(message: &Message) -> Result<Vec<u8>, Error> {
    let (api, version, json) = (message.api_key().unwrap(), message.version().unwrap(), message.to_json());
    if message.is_request() { encode_request(api, version, &json) } else { encode_response(api, version, &json) }
}

#[test]
fn types_are_owned_and_can_be_sent() {
    fn check<T: Send + 'static>() {}
    check::<Message>();
    check::<Capture>();
    check::<Error>();
}

#[test]
fn all_versions_roundtrip_through_json() {
    let mut count = 0;
    for (api, version) in (0..100).flat_map(|api| (0..30).map(move |version| (api, version))) {
        let request = minimal_request(api, version).map(|frame| (decode_request(&frame).unwrap(), frame));
        let response =
            minimal_response(api, version).map(|frame| (decode_response(&frame, api, version).unwrap(), frame));
        for (message, frame) in request.into_iter().chain(response) {
            assert_eq!(message.faults(), []);
            // Records of the old formats can't be encoded from JSON, but these are empty.
            assert_eq!(encode(&message).unwrap(), frame, "{message}");
            count += 1;
        }
    }
    assert!(count > 500, "{count}");
}

#[test]
fn captured_messages_roundtrip_through_json() {
    for file in ["44-java-none.pcap", "44-java-admin-acls.pcap", "44-java-consumer-protocol.pcap"] {
        let messages = captured(file);
        assert!(!messages.is_empty());
        for message in messages {
            let message = message.decoded.show_secrets();
            assert_eq!(encode(&message).unwrap(), message.frame(), "{file}: {message}");
        }
    }
}

#[test]
fn fields_have_paths_values_and_ranges() {
    let frame =
        encode_request("metadata", 12, &json!({ "body": { "topics": [{ "name": "a" }, { "name": null }] } })).unwrap();
    let request = decode_request(&frame).unwrap();
    let names: Vec<_> = request.fields().filter(|field| field.path.ends_with("].name")).collect();
    assert_eq!(names.iter().map(|field| &*field.path).collect::<Vec<_>>(), ["topics[0].name", "topics[1].name"]);
    assert_eq!(names[0].value, Value::String("a".to_owned()));
    assert_eq!(frame[names[0].range.clone()], [2, b'a']);
    assert_eq!(names[1].value, Value::Null);
    assert_eq!(request.field("topics").unwrap().value, Value::Array(2));
    assert_eq!(request.field("header.requestApiKey").unwrap().label.as_deref(), Some("Metadata"));
    // The default in Kafka's schema.
    assert_eq!(request.field("allowAutoTopicCreation").unwrap().value, Value::Bool(true));
}

#[test]
fn records_are_decoded_and_encoded() {
    let body = json!({ "topicData": [{ "name": "t", "partitionData": [{ "records": [
        { "records": [
            { "timestamp": 1_700_000_000_000_i64, "key": "k", "value": "v", "headers": [{ "key": "h" }] },
            {},
        ] },
    ] }] }] });
    let frame = encode_request("Produce", 9, &json!({ "body": body })).unwrap();
    let request = decode_request(&frame).unwrap();
    assert_eq!(request.faults(), []);
    let batch = &request.to_json()["body"]["topicData"][0]["partitionData"][0]["records"][0];
    assert_eq!(batch["_crcValid"], true);
    assert_eq!(batch["records"][0]["headers"][0], json!({ "key": "h", "value": null }));
    assert_eq!(
        batch["records"][1],
        json!({ "offset": 1, "timestamp": 1_700_000_000_000_i64, "key": null, "value": null, "headers": [] })
    );

    let compressed = captured("44-franz-zstd.pcap");
    let fields = compressed.iter().flat_map(|message| message.decoded.fields());
    let value = fields.into_iter().find(|field| field.path.ends_with("records[0].records[0].value")).unwrap();
    assert_eq!((value.value.as_str(), value.buffer), (Some("go value 0 "), 1));
}

#[test]
fn ranges_refer_to_buffers_that_can_be_read() {
    let messages = captured("44-franz-zstd.pcap");
    let message = &messages.iter().find(|message| message.decoded.api() == Some("Produce")).unwrap().decoded;
    let value = message.fields().find(|field| field.path.ends_with("records[0].records[0].value")).unwrap();
    assert_eq!(message.buffer(value.buffer).unwrap()[value.range], *b"go value 0 ");
    assert_eq!((message.buffer(0).as_deref(), message.buffer(99)), (Some(message.frame()), None));

    let metadata = encode_request("Metadata", 9, &json!({ "body": { "allowAutoTopicCreation": false } })).unwrap();
    let flag = |path| decode_request(&metadata).unwrap().field(path).unwrap().value.as_bool();
    assert_eq!((flag("allowAutoTopicCreation"), flag("header.correlationId")), (Some(false), None));
}

#[test]
fn captures_say_what_they_skip() {
    let missing = |mut capture: Capture| {
        assert_eq!(capture.missing(), None, "{capture:?}");
        capture.by_ref().for_each(drop);
        capture.missing().unwrap()
    };
    let encrypted = || Capture::open("captures/44-kafkajs-tls13-chacha.pcap").unwrap();
    let skipped = missing(encrypted());
    std::assert_matches!(&skipped[..], [only] if only.ends_with("TLS connections not decrypted"), "{skipped:?}");
    assert_eq!(missing(encrypted().with_filter("Produce").unwrap()), skipped);
    assert_eq!(missing(encrypted().with_key_log("captures/44-kafkajs-tls13-chacha.keylog").unwrap()), [""; 0]);
}

#[test]
fn captures_pair_requests_with_responses() {
    let messages = captured("44-java-none.pcap");
    let response = messages.iter().find(|message| message.latency.is_some()).unwrap();
    let request = messages.iter().find(|message| Some(message.number) == response.request).unwrap();
    assert!(request.decoded.is_request() && !response.decoded.is_request());
    assert_eq!(request.decoded.correlation_id(), response.decoded.correlation_id());
    assert_eq!(request.decoded.client_id(), response.decoded.client_id());
    let same = request.decoded.decode_response(response.decoded.frame()).unwrap();
    assert_eq!(same.to_json(), response.decoded.to_json());
}

#[test]
fn secrets_are_withheld_by_default() {
    let messages = captured("44-java-sasl-plain.pcap");
    let token = messages.into_iter().find(|message| message.decoded.api() == Some("SaslAuthenticate")).unwrap().decoded;
    let password = |message: &Message| message.fields().find(|field| field.path.ends_with("password")).unwrap().value;
    std::assert_matches!(password(&token), Value::Withheld(_));
    assert!(token.to_string().contains("<withheld"));
    std::assert_matches!(encode(&token), Err(Error::Encode { .. }));
    std::assert_matches!(password(&token.show_secrets()), Value::String(_));
}

#[test]
fn truncated_messages_have_faults() {
    let mut frame = minimal_response("Heartbeat", 0).unwrap();
    frame.truncate(9);
    frame[3] = 5;
    let response = decode_response(&frame, "Heartbeat", 0).unwrap();
    assert_eq!(response.faults()[0].path, "errorCode");
    assert!(response.to_string().contains("!! ErrorCode"));
}

#[test]
fn error_messages() {
    let frame = minimal_request("Metadata", 12).unwrap();
    let text = |error: Error| error.to_string();
    let half = decode_request(&frame[..10]).unwrap_err();
    std::assert_matches!(half, Error::Incomplete { needed, available: 10 } if needed == frame.len());
    std::assert_matches!(decode_request(&[]), Err(Error::Incomplete { needed: 4, available: 0 }));
    std::assert_matches!(decode_request(b"GET / HTTP/1.1"), Err(Error::InvalidSize { .. }));
    assert_eq!(text(minimal_request("Metadate", 1).unwrap_err()), "unknown API Metadate");
    assert_eq!(text(minimal_request("Metadata", 99).unwrap_err()), "unknown version 99 of Metadata");
    let body = |body| text(encode_request("Metadata", 12, &json!({ "body": body })).unwrap_err());
    assert!(body(json!({ "topics": [{ "nmae": "a" }] })).starts_with("body.topics[0].nmae: "));
    assert_eq!(body(json!({ "topics": [{ "name": 1 }] })), "body.topics[0].name: expected string, found a number");
    assert!(body(json!({ "topics": [{ "topicId": "x" }] })).starts_with("body.topics[0].topicId: expected uuid; "));
    std::assert_matches!(Capture::open("no such file"), Err(Error::Open(_)));
    assert_eq!(text(Capture::open("Cargo.toml").unwrap_err()), "Cargo.toml: not a capture file: looks like text");
}
