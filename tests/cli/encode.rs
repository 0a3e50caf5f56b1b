//! `kafkascope encode`: input, formats and errors.

mod captures;
mod exchanges;
mod library;
mod logs;
mod payloads;
mod properties;
mod records;
mod spellings;
mod warnings;

use kafkascope_testing::{hex, variants};
use serde_json::{Value, json};

use crate::{kafkascope, piped, stdout};

const REQUEST: &str = r#"{"api":"ApiVersions","apiVersion":0,"type":"request","correlationId":7,"clientId":"ü😀"}"#;
const REQUEST_HEX: &str = "0000001000120000000000070006c3bcf09f9880";

fn raw(message: &Value) -> Vec<u8> {
    piped(&["encode", "--format", "raw"], message.to_string())
}

fn stderr(arguments: &[&str], input: &str, code: i32) -> String {
    let output = kafkascope(arguments).write_stdin(input).assert().code(code).get_output().stderr.clone();
    String::from_utf8(output).unwrap().trim_end().replace("kafkascope: ", "")
}

#[track_caller]
fn assert_refused(message: &Value, expected: &str) {
    let error = stderr(&["encode"], &message.to_string(), 2);
    assert!(error.starts_with("line 1: ") && error.contains(expected), "{error}");
}

fn request(api: &str, version: i16, body: &Value) -> Value {
    json!({ "api": api, "apiVersion": version, "type": "request", "body": body })
}

/// Writes one message or an array as a capture, and exports that.
fn reread(messages: &Value) -> Vec<Value> {
    let capture = piped(&["encode", "--format", "pcapng"], messages.to_string());
    serde_json::from_slice(&piped(&["export", "--pretty", "--show-secrets", "-"], capture)).unwrap()
}

fn exported(capture: &str, options: &[&str]) -> Vec<Value> {
    serde_json::from_str(&stdout(&[&["export", "--pretty", &format!("captures/{capture}")], options].concat())).unwrap()
}

#[test]
fn missing_fields_get_kafkas_defaults() {
    // The replica id is -1, and the limit of bytes is the largest int32.
    let expected = "0000001f 0001 0004 00000000 0000 ffffffff 00000000 00000000 7fffffff 00 00000000";
    assert_eq!(raw(&json!({ "api": "Fetch", "apiVersion": 4, "type": "request" })), hex(&expected.replace(' ', "")));
}

#[test]
fn reads_lines_arrays_and_indented_objects_in_any_encoding() {
    let indented = format!("{:#}", serde_json::from_str::<Value>(REQUEST).unwrap());
    let text = format!("{REQUEST}\n\n{indented}\n[]\n[{REQUEST},\n{indented}]\n");
    for file in variants(&text) {
        assert_eq!(piped(&["encode", "--format", "raw"], file), hex(REQUEST_HEX).repeat(4));
    }
}

#[test]
fn text_formats_are_those_of_show() {
    let json = stdout(&["export", "-m", "1-3", "captures/44-java-none.pcap"]);
    for format in ["hex", "rust", "go", "python", "c"] {
        let shown = stdout(&["show", "-m", "1-3", "--format", format, "captures/44-java-none.pcap"]);
        assert_eq!(String::from_utf8(piped(&["encode", "--format", format], json.as_str())).unwrap(), shown);
    }
}

#[test]
fn writes_an_element_before_its_array_ends() {
    use std::io::{Read, Write};
    use std::process::{Command, Stdio};
    let mut command = Command::new(env!("CARGO_BIN_EXE_kafkascope"));
    let mut child =
        command.args(["encode", "--format=raw"]).stdin(Stdio::piped()).stdout(Stdio::piped()).spawn().unwrap();
    write!(child.stdin.as_mut().unwrap(), "[{REQUEST}").unwrap();
    let mut frame = [0; 20];
    child.stdout.as_mut().unwrap().read_exact(&mut frame).unwrap();
    write!(child.stdin.take().unwrap(), "]").unwrap();
    assert!(child.wait().unwrap().success());
    assert_eq!(frame.to_vec(), hex(REQUEST_HEX));
}

#[test]
fn errors_name_the_path() {
    for (body, expected) in [
        (json!({ "ack": 1 }), "body.ack: ProduceRequest v2 has no such field; did you mean acks?"),
        (json!({ "transactionalId": "a" }), "body.transactionalId: ProduceRequest v2 has no such field"),
        (json!({ "_other": 1 }), "body._other: ProduceRequest v2 has no such field"),
        (json!({ "acks": 32768 }), "body.acks: expected int16, found 32768"),
        (json!({ "acks": 1.5 }), "body.acks: expected int16, found 1.5"),
        (json!({ "topicData": [{}, { "name": true }] }), "body.topicData[1].name: expected string, found true"),
        (json!({ "topicData": null }), "body.topicData: expected a value, not null"),
        (json!({ "topicData": [{ "name": "a", "_nameBase64": "/w==" }] }), "_nameBase64: contradicts name"),
        (json!({ "_unknownTaggedFields": [{ "tag": 1, "value": "" }] }), "has no tagged fields"),
    ] {
        assert_refused(&request("Produce", 2, &body), expected);
    }
    assert_refused(&request("Prodcue", 2, &json!({})), "api: unknown API; did you mean Produce");
    assert_refused(&request("Produce", 99, &json!({})), "apiVersion: Produce has versions 0 to ");
    assert_refused(&json!({ "api": "Produce", "type": "request" }), "apiVersion: missing");
    assert_refused(&json!({ "bodyy": {} }), "bodyy: unknown key; did you mean body");
}

#[test]
fn errors_name_the_line() {
    let indented = format!("{:#}", request("Metadata", 1, &json!({ "topics": [{ "name": 1 }] })));
    for (text, expected) in [
        (&*indented, "line 8: body.topics[0].name: expected string"),
        ("{\"api\":1,\n\"api\":2}", "line 3: the key \"api\" occurs twice"),
        ("{api}", "line 2: invalid JSON"),
        ("{\"api\":\n\n", "line 2: the input ends inside this message"),
        ("[", "line 2: the input ends inside an array"),
        ("null", "line 2: expected a message"),
        (&"{\"a\":".repeat(1000), "line 2: invalid JSON: recursion limit"),
    ] {
        let error = stderr(&["encode"], &format!("{REQUEST}\r\n{text}"), 2);
        assert!(error.starts_with(expected), "{error}");
    }
}

#[test]
fn limits_the_values_of_a_message() {
    let text = format!("{{\"a\":[{}0]}}", "0,".repeat(2_000_000));
    assert_eq!(stderr(&["encode"], &text, 2), "line 1: a message can have at most 2000000 values");
}

#[test]
fn refuses_messages_whose_bytes_are_unknown() {
    let secret = exported("44-java-sasl-plain.pcap", &["-f", "api=SaslAuthenticate"]);
    assert_refused(&secret[0], "body.authBytes: this secret was withheld; export it with --show-secrets");
    assert_refused(&exported("44-snaplen96-java.pcap", &[]).into(), "gap: bytes of this message are missing");
    let mut malformed = request("Heartbeat", 0, &json!({}));
    malformed["faults"] = json!([{ "path": "groupId" }]);
    assert_refused(&malformed, "faults[0]: the message was malformed");
}

#[test]
fn warns_about_bytes_after_the_message() {
    let misread = exported("wrong-compact-length.pcap.gz", &["-m", "2"]).remove(0);
    assert!(stderr(&["encode"], &misread.to_string(), 0).starts_with("line 1: appending _trailing"));
}

#[test]
fn tells_rounded_integers_from_exact_ones() {
    let message = |id: Value| request("InitProducerId", 3, &json!({ "producerId": id }));
    // What jq 1.6 makes of 1234567890123456789, and of the largest int64.
    let rounded = 1_234_567_890_123_456_800_i64;
    assert_refused(&message(rounded.into()), "body.producerId: 1234567890123456800 looks rounded");
    assert_refused(&message(9_223_372_036_854_776_000_u64.into()), "is out of range or rounded");

    let mut exact = reread(&message(rounded.to_string().into())).remove(0);
    assert!(raw(&exact).windows(8).any(|bytes| bytes == rounded.to_be_bytes()));
    exact["_precision"] = 9_007_199_254_740_992_u64.into();
    assert_refused(&exact, "looks rounded");
}

#[test]
fn warns_about_outdated_copies() {
    let mut message = reread(&request("Heartbeat", 3, &json!({ "groupId": "g" }))).remove(0);
    message["apiVersion"] = 4.into();
    message["header"]["correlationId"] = 9.into();
    assert_eq!(raw(&message), hex("00000014000c000400000009000000026700000000010000"));
    assert_eq!(
        stderr(&["encode"], &format!("{message}\n{message}"), 0),
        "line 1: correlationId differs from header.correlationId; using header.correlationId\n\
         line 1: header.requestApiVersion differs from apiVersion; using apiVersion"
    );
}

#[test]
fn errors_leave_files_as_they_were() {
    let folder = tempfile::tempdir().unwrap();
    let old = folder.path().join("old");
    std::fs::write(&old, REQUEST).unwrap();
    for path in [&old, &folder.path().join("new")] {
        for input in ["", &format!("{REQUEST}\n{{}}")] {
            stderr(&["encode", "-o", path.to_str().unwrap()], input, 2);
        }
    }
    let name = old.to_str().unwrap();
    assert!(stderr(&["encode", name, "-o", name], "", 2).contains("it is the input"));
    assert_eq!(std::fs::read_to_string(&old).unwrap(), REQUEST);
    assert_eq!(std::fs::read_dir(folder.path()).unwrap().count(), 1);
}

#[test]
fn uses_further_schemas() {
    let folder = tempfile::tempdir().unwrap();
    let schema = json!({
        "apiKey": 1000, "type": "request", "name": "PingRequest", "validVersions": "0", "flexibleVersions": "none",
        "fields": [{ "name": "Hops", "type": "int8", "versions": "0+", "default": "5" }],
    });
    std::fs::write(folder.path().join("PingRequest.json"), schema.to_string()).unwrap();
    let arguments = ["encode", "--format=raw", "--schemas", folder.path().to_str().unwrap()];
    assert_eq!(piped(&arguments, request("Ping", 0, &json!({})).to_string()), hex("0000000b03e8000000000000000005"));
}

#[test]
fn an_encoded_capture_leaks_no_connections() {
    let message = |connection: u32, side| {
        let time = format!("2026-11-29T10:{:02}:{:02}Z", connection / 60, connection % 60);
        json!({ "api": "ApiVersions", "apiVersion": 0, "type": side, "connection": connection, "time": time })
            .to_string()
    };
    let messages: Vec<String> =
        (1..=200).flat_map(|connection| ["request", "response"].map(|side| message(connection, side))).collect();
    let capture = crate::piped(&["encode", "--format=pcapng"], messages.join("\n"));
    assert_eq!(crate::json_lines(crate::piped(&["export", "-"], capture.clone())).len(), 400);
    assert_eq!(crate::piped(&["check", "--only=connection-leak", "--format=json", "-"], capture).trim_ascii(), b"[]");
}
