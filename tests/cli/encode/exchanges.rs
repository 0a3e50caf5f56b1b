//! A request with its response: the lines of `export --exchanges` and of Kafka's request log.

use kafkascope_formats::encoded_capture::EncodedCapture;
use kafkascope_formats::json_input::JsonInput;
use kafkascope_protocol::protocol::Catalog;
use kafkascope_testing::{hex, variants};
use serde_json::{Value, json};

use super::{assert_refused, exported, piped, raw, request, stderr};

/// In the form of Kafka's `RequestConvertToJson`.
const ENTRY: &str = concat!(
    r#"{"isForwarded":false,"requestHeader":{"requestApiKey":13,"requestApiVersion":0,"correlationId":7,"#,
    r#""clientId":"c","requestApiKeyName":"LEAVE_GROUP","requestApiVersionDeprecated":true},"#,
    r#""request":{"groupId":"g","memberId":"m"},"response":{"errorCode":25},"#,
    r#""connection":"10.0.0.2:9092-10.0.0.1:51234-3","totalTimeMs":250.0,"requestQueueTimeMs":0.1,"localTimeMs":0.2,"#,
    r#""remoteTimeMs":0.0,"throttleTimeMs":0,"responseQueueTimeMs":0.1,"sendTimeMs":0.1,"#,
    r#""securityProtocol":"PLAINTEXT","principal":"User:ANONYMOUS","listener":"PLAINTEXT","#,
    r#""clientInformation":{"softwareName":"unknown","softwareVersion":"unknown"}}"#,
);
const REQUEST: &str = "00000011000d00000000000700016300016700016d";
const RESPONSE: &str = "00000006000000070019";

fn log_line() -> String {
    format!("[2026-01-31 12:00:01,500] DEBUG Completed request:{ENTRY} (kafka.request.logger)\n")
}

#[test]
fn reads_the_request_log_with_any_prefix() {
    let text = format!("{0}kafka-1  | {0}Completed request:{ENTRY}\n{ENTRY}\n[{ENTRY}]", log_line());
    for file in variants(&text) {
        assert_eq!(piped(&["encode", "--format=raw"], file), [hex(REQUEST), hex(RESPONSE)].concat().repeat(5));
    }
    for (line, expected) in [
        ("[2026-01-31 12:00:01,500] INFO started\n", "line 2: expected a message as a JSON object, or a line of"),
        ("Completed request:RequestHeader(apiKey=FETCH", "line 2: expected JSON"),
        (&log_line().replace(":25}", ":true}"), "line 2: response.errorCode: expected int16, found true"),
        (&log_line().replace(":7", ":true"), "line 2: requestHeader.correlationId: expected int32"),
        (&log_line().trim_end().repeat(2), "line 2: expected only one object"),
    ] {
        let error = stderr(&["encode"], &(log_line() + line), 2);
        assert!(error.starts_with(expected), "{error}");
    }
}

#[test]
fn a_capture_has_the_times_and_addresses_of_the_log() {
    let ipv6 = log_line().replace("10.0.0.", "0:0:0:0:0:0:0:").replace("-3\"", "-1-3\"").replace(":01,", ":02,");
    let capture = piped(&["encode", "--format=pcapng"], log_line() + &ipv6);
    let messages: Vec<Value> = serde_json::from_slice(&piped(&["export", "--pretty", "-"], capture)).unwrap();
    assert_eq!(messages[0]["time"], "2026-01-31T12:00:01.250000000Z");
    assert_eq!(messages[1]["time"], "2026-01-31T12:00:01.500000000Z");
    assert_eq!([&messages[1]["client"], &messages[1]["broker"]], ["10.0.0.1:51234", "10.0.0.2:9092"]);
    assert_eq!(messages[3]["broker"], "[::2]:9092");
}

#[test]
fn warns_about_what_the_log_leaves_out() {
    let warnings = |key: u8, body: Value| {
        let header = json!({ "requestApiKey": key, "requestApiVersion": 1 });
        stderr(&["encode"], &json!({ "requestHeader": header, "request": body, "response": "" }).to_string(), 0)
    };
    let produced = |size: u8| json!({ "topicData": [{ "partitionData": [{ "recordsSizeInBytes": size }] }] });
    assert!(warnings(0, produced(70)).contains("doesn't contain records"));
    assert_eq!(warnings(0, produced(0)), "");
    assert!(warnings(12, json!({})).contains("has no values for this HeartbeatRequest"));
    let hidden = json!({ "resources": [{ "configs": [{ "name": "ssl.key.password", "value": "[hidden]" }] }] });
    assert!(warnings(44, hidden).contains("may have hidden the real value"));
}

#[test]
fn reads_exported_exchanges() {
    let mut messages = exported("44-java-none.pcap", &["-f", "api=Produce"]);
    let response = messages.iter().find(|message| message["request"] == messages[0]["index"]).unwrap().clone();
    let request = &mut messages[0];
    let frames = [raw(request), raw(&response)];
    request["body"]["topicData"][0]["partitionData"][0]["records"][0]["records"][0]["_logOffset"] = 40.into();
    assert_eq!(raw(&json!({ "request": request, "response": response })), frames.concat());
    assert_eq!(raw(&json!({ "request": request, "response": null })), frames[0]);
    assert_eq!(raw(&json!({ "request": null, "response": response })), frames[1]);
    assert_refused(&json!({ "request": response }), "request.type: contradicts");
    assert_refused(&json!({ "request": null, "response": null }), "expected an object in request or response");
}

#[test]
fn a_response_takes_its_identity_from_the_request() {
    let mut leave = request("LeaveGroup", 0, &json!({}));
    leave["correlation_id"] = 7.into();
    let body = json!({ "errorCode": 25 });
    assert!(raw(&json!({ "request": leave, "response": { "body": body } })).ends_with(&hex(RESPONSE)));
    let header = json!({ "requestApiKey": 13, "requestApiVersion": 0, "correlationId": 7 });
    assert_eq!(raw(&json!({ "requestHeader": header, "response": body })), hex(RESPONSE));
}

#[test]
fn damaged_log_lines_give_messages_or_an_error_with_a_line() {
    let catalog = Catalog::builtin();
    let mut random = fastrand::Rng::with_seed(3);
    for _ in 0..1000 {
        let mut text = log_line().into_bytes();
        let position = random.usize(..text.len());
        text[position] = *random.choice(b"[]{}\":,-_e09\n\xff").unwrap();
        let mut input = JsonInput::new(&text[..]).unwrap();
        let mut capture = EncodedCapture::new(&catalog, &mut Vec::new());
        match input.read().and_then(|source| source.unwrap().take_encoded(&catalog)) {
            Ok(messages) => {
                assert_eq!(messages.len(), 2);
                for mut placed in messages {
                    let written = capture.write(&mut Vec::new(), &mut placed);
                    assert!(written.err().is_none_or(|error| ["time", "connection"].contains(&error.path())));
                }
            }
            Err(error) => assert!(error.to_string().starts_with("line "), "{error}"),
        }
    }
}
