//! What readers make of the bytes that a slice has masked, or that a snap length has cut off: nothing.

use std::fs;
use std::path::Path;

use kafkascope_protocol::encode::{Record, RecordBatch};
use kafkascope_protocol::protocol::Side::{self, Request, Response};
use kafkascope_testing::capture::{Capture, pcapng};
use kafkascope_testing::encapsulation::pcap_records;
use kafkascope_testing::{capture_path, read};
use serde_json::{Value, json};

use crate::{frame, kafkascope};

const PASSWORD: &[u8] = b"Zq7wXk9vRt2mYp4sLh6n";
const HEARTBEAT: u8 = 12;
const SASL_HANDSHAKE: u8 = 17;
const SASL_AUTHENTICATE: u8 = 36;

fn request(key: u8, version: u8, id: u8, body: &[&[u8]]) -> (Side, Vec<u8>) {
    (Request, frame(&[&[0, key, 0, version, 0, 0, 0, id], b"\0\x03app", &body.concat()]))
}

fn response(id: u8, body: &[&[u8]]) -> (Side, Vec<u8>) {
    (Response, frame(&[&[0, 0, 0, id], &body.concat()]))
}

/// Its response has the error `REBALANCE_IN_PROGRESS`.
fn heartbeat(id: u8) -> [(Side, Vec<u8>); 2] {
    [request(HEARTBEAT, 1, id, &[b"\0\x04shop\0\0\0\x01\0\x02m1"]), response(id, &[b"\0\0\0\0\0\x1b"])]
}

fn login() -> [(Side, Vec<u8>); 4] {
    [
        request(SASL_HANDSHAKE, 1, 1, &[b"\0\x05PLAIN"]),
        response(1, &[b"\0\0\0\0\0\x01\0\x05PLAIN"]),
        request(SASL_AUTHENTICATE, 1, 2, &[&frame(&[b"\0app\0", PASSWORD])]),
        response(2, &[b"\0\0\xff\xff", &[0; 12]]),
    ]
}

fn run(arguments: &[&str], capture: &[u8]) -> std::process::Output {
    kafkascope(&[arguments, &["-"]].concat()).write_stdin(capture).output().unwrap()
}

/// Returns the file and its summary.
fn slice(options: &[&str], capture: &[u8]) -> (Vec<u8>, Value) {
    let output = run(&[&["slice", "-q", "--summary", "json"], options].concat(), capture);
    assert!(output.status.success(), "{}", String::from_utf8_lossy(&output.stderr));
    (output.stdout, serde_json::from_slice(&output.stderr).unwrap())
}

/// The packets from the frame with this position on. [`Capture`] has a packet every 0.7 ms, after two for the handshake.
fn packets_from(position: u32, options: &[&str], capture: &[u8]) -> (Vec<u8>, Value) {
    let start = format!("--from=1700000000.{:06}", 700 * (2 + position));
    slice(&[&["--packets", &start], options].concat(), capture)
}

fn messages(capture: &[u8]) -> Vec<String> {
    let output = run(&["list", "--fields", "correlation_id,api,error"], capture);
    String::from_utf8(output.stdout).unwrap().lines().map(|line| line.replace('\t', " ").trim().to_owned()).collect()
}

/// The names of the warnings and errors.
fn findings(capture: &[u8]) -> Vec<String> {
    let findings: Vec<Value> = serde_json::from_slice(&run(&["check", "--format", "json"], capture).stdout).unwrap();
    let grave = findings.iter().filter(|finding| finding["severity"] != "note");
    grave.map(|finding| finding["name"].as_str().unwrap().to_owned()).collect()
}

fn contains(bytes: &[u8], part: &[u8]) -> bool {
    memchr::memmem::find(bytes, part).is_some()
}

fn snapped(pcap: &Path, length: usize) -> Vec<u8> {
    let (mut file, records) = pcap_records(&read(pcap));
    for mut record in records {
        record.truncate(16 + length);
        let captured = record.len() as u32 - 16;
        record[8..12].copy_from_slice(&captured.to_le_bytes());
        file.extend(record);
    }
    file
}

#[test]
fn a_response_stays_as_it_is_if_its_request_precedes_the_period() {
    let frames = [heartbeat(1), heartbeat(2)].concat();
    let (saved, summary) = packets_from(1, &[], &pcapng(&frames, &[]));
    assert!(frames[1..].iter().all(|(_, frame)| contains(&saved, frame)));
    assert_eq!(messages(&saved), ["1 unknown", "2 Heartbeat", "2 Heartbeat REBALANCE_IN_PROGRESS"]);
    assert_eq!([&summary["truncated"], &summary["unrecognized"], &summary["withheld"]["undecoded"]], [0, 0, 0]);
}

#[test]
fn a_login_stays_without_its_token_if_its_handshake_precedes_the_period() {
    let frames = [&login()[..], &heartbeat(3)].concat();
    let (saved, summary) = packets_from(2, &[], &pcapng(&frames, &[]));
    let (_, masked) = request(SASL_AUTHENTICATE, 1, 2, &[&frame(&[&[b'*'; 5 + PASSWORD.len()]])]);
    assert!(contains(&saved, &masked) && frames[3..].iter().all(|(_, frame)| contains(&saved, frame)));
    assert_eq!([&summary["truncated"], &summary["unrecognized"]], [0, 0]);
}

#[test]
fn a_masked_response_is_found_but_gets_no_api() {
    // Sixteen asterisks would fit InitProducerId, and seven fit nothing.
    for body in [&login()[3].1[8..], &[0; 7]] {
        let frames = [&[response(2, &[body])][..], &heartbeat(3)].concat();
        let (from_the_middle, _) = packets_from(0, &["--redact", "none"], &pcapng(&frames, &[]));
        for kind in [&[][..], &["--packets"]] {
            let (saved, summary) = slice(kind, &from_the_middle);
            assert!(contains(&saved, &response(2, &[&vec![b'*'; body.len()]]).1));
            assert_eq!(messages(&saved), ["2 unknown", "3 Heartbeat", "3 Heartbeat REBALANCE_IN_PROGRESS"]);
            assert_eq!(summary["unrecognized"], 0);
        }
    }
}

#[test]
fn explain_guesses_no_api_from_asterisks() {
    let output = run(&["explain", "-r"], &response(2, &[&[b'*'; 16]]).1);
    let text = String::from_utf8([output.stdout, output.stderr].concat()).unwrap();
    assert!(text.contains("correlation_id int32 = 2") && text.contains("is masked"), "{text}");
    assert!(!text.contains("10794"), "{text}");
}

#[test]
fn both_kinds_count_the_messages_that_readers_lose() {
    // Without a request on its connection, only the port would show that a response is Kafka's.
    let mut capture = pcapng(&heartbeat(1), &[]);
    let port = 9092_u16.to_be_bytes();
    for at in memchr::memmem::find_iter(&capture.clone(), &port) {
        capture[at..at + 2].copy_from_slice(&7000_u16.to_be_bytes());
    }
    let (saved, summary) = packets_from(1, &[], &capture);
    assert_eq!((messages(&saved).len(), &summary["unrecognized"]), (0, &Value::from(1)));
    let (_, summary) = slice(&["--packets", "--redact", "all"], &capture);
    assert_eq!(summary["unrecognized"], 2);

    // A malformed request is only recognized by the other connections to its broker, or by its response.
    let malformed = pcapng(&[request(HEARTBEAT, 1, 2, &[b"\0\x09shop"])], &[]);
    let mut second = malformed.clone();
    for at in memchr::memmem::find_iter(&malformed, &port) {
        second[at..at + 2].copy_from_slice(&7000_u16.to_be_bytes());
    }
    for at in memchr::memmem::find_iter(&malformed, &51522_u16.to_be_bytes()) {
        second[at + 1] += 1;
    }
    let (saved, summary) = slice(&["-f", "fault"], &[capture, second].concat());
    assert_eq!((messages(&saved).len(), &summary["saved"], &summary["unrecognized"]), (0, &1.into(), &1.into()));
}

#[test]
fn no_number_is_read_from_the_masked_body_of_a_known_api() {
    // The response is that of a login, so its body is withheld as a whole.
    let token = frame(&[b"v=rmF9pqV8S7suAoZWja4dJRkFsKQ="]);
    let frames = [heartbeat(1)[0].clone(), response(1, &[b"\0\0\xff\xff", &token, &[0; 8]])];
    for kind in [&[][..], &["--packets"]] {
        let (saved, _) = slice(kind, &pcapng(&frames, &[]));
        assert_eq!(messages(&saved), ["1 Heartbeat", "1 Heartbeat"]);
        let export = String::from_utf8(run(&["export", "--show-secrets"], &saved).stdout).unwrap();
        assert!(!export.contains("10794") && !export.contains("707406378"), "{export}");
        assert_eq!(findings(&saved), [""; 0]);
    }
}

#[test]
fn a_bare_token_without_its_request_keeps_no_character() {
    let frames = [&heartbeat(1)[..], &[(Response, frame(&[b"v=rmF9pqV8S7suAoZWja4dJRkFsKQ="]))]].concat();
    let (saved, _) = slice(&["--packets"], &pcapng(&frames, &[]));
    assert!(contains(&saved, &frame(&[&[b'*'; 30]])));
    assert_eq!(messages(&saved)[2], "SaslToken");
}

#[test]
fn masked_records_are_no_duplicates() {
    let mut capture = Capture::new(&[]);
    for (id, value) in [(1, "first"), (2, "other")] {
        let record = Record { value: Some(value.into()), ..Record::default() };
        let batch = RecordBatch::new(0, 1_700_000_000_000 + i64::from(id), vec![record]).encode();
        let place: &[u8] = b"\0\0\0\x01\0\x01t\0\0\0\x01\0\0\0\0";
        capture.push(Request, &request(0, 3, id, &[b"\xff\xff\0\x01\0\0\x03\xe8", place, &frame(&[&batch])]).1, &[]);
        // The first batch fails with NOT_ENOUGH_REPLICAS.
        let error = if id == 1 { 19 } else { 0 };
        capture.push(Response, &response(id, &[place, &[0, error], &[0; 8], &[0xff; 8], &[0; 4]]).1, &[]);
        capture.wait(100);
    }
    let figures = |capture: &[u8]| run(&["stats", "--by", "topic", "--format", "csv"], capture).stdout;
    let (saved, _) = slice(&["--redact", "records"], &capture.bytes);
    assert!(!contains(&saved, b"first"));
    assert_eq!(String::from_utf8(figures(&saved)), String::from_utf8(figures(&capture.bytes)));
}

#[test]
fn payload_that_is_cut_off_or_masked_is_no_silence() {
    for name in ["44-kafkajs-tls13-chacha", "39-sarama-sasl-v0-scram", "44-kafkajs-gzip"] {
        let path = capture_path(name);
        let capture = read(&path);
        let known = findings(&capture);
        let headers = slice(&["--packets", "--redact", "all"], &capture).0;
        for part in [headers, snapped(&path, 66), snapped(&path, 84), snapped(&path, 100)] {
            let found = findings(&part);
            assert!(found.iter().all(|finding| known.contains(finding)), "{name}: {found:?}");
        }
    }
}

#[test]
fn responses_that_the_capture_lacks_are_no_silence() {
    let (mut file, records) = pcap_records(&fs::read(capture_path("44-kafkajs-gzip")).unwrap());
    let is_to_broker = |record: &Vec<u8>| record[16 + 36..][..2] == 9092_u16.to_be_bytes();
    file.extend(records.into_iter().filter(is_to_broker).flatten());
    assert_eq!(messages(&file).len(), 16);
    assert_eq!(findings(&slice(&[], &file).0), [""; 0]);
}

fn encoded(messages: &[Value]) -> Vec<u8> {
    let lines: Vec<String> = messages.iter().map(Value::to_string).collect();
    run(&["encode", "--format", "pcapng"], lines.join("\n").as_bytes()).stdout
}

fn names_of_findings(capture: &[u8]) -> Vec<String> {
    let findings: Vec<Value> = serde_json::from_slice(&run(&["check", "--all", "--json"], capture).stdout).unwrap();
    findings.iter().map(|finding| finding["name"].as_str().unwrap().to_owned()).collect()
}

#[test]
fn a_record_with_an_asterisk_as_its_key_is_still_found_twice() {
    let produce = |id: i32, second: u32, connection: u32| {
        let record = json!({"key": "*", "value": "order 4711", "timestamp": 1_700_000_000_000_i64});
        let bodies = [
            json!({"acks": -1, "topicData": [{"name": "orders", "partitionData": [{"records": [record]}]}]}),
            json!({"responses": [{"name": "orders", "partitionResponses": [{"baseOffset": id}]}]}),
        ];
        ["request", "response"].into_iter().zip(bodies).map(move |(side, body)| {
            json!({
                "api": "Produce", "apiVersion": 7, "type": side, "correlationId": id, "clientId": "shop", "body": body,
                "time": format!("2023-11-14T22:13:{second}Z"), "connection": connection,
                "client": format!("10.0.0.1:4000{connection}"), "broker": "10.0.0.2:9092",
            })
        })
    };
    // The second request on the first connection gets no response, so the producer sends both again.
    let mut unanswered = produce(2, 21, 1).next().unwrap();
    unanswered["body"]["topicData"][0]["partitionData"][0]["records"][0]["key"] = json!("z");
    let mut messages: Vec<Value> = produce(1, 21, 1).chain(produce(3, 54, 2)).collect();
    messages.insert(1, unanswered);
    assert!(names_of_findings(&encoded(&messages)).contains(&"duplicate-records".to_owned()));
}

#[test]
fn a_banner_with_asterisks_is_no_mask() {
    let frames = [heartbeat(1).to_vec(), vec![(Request, b"**** welcome ****\r\n".to_vec())]].concat();
    assert!(names_of_findings(&pcapng(&frames, &[])).contains(&"lost-framing".to_owned()));
}

fn produced(id: i32, client: &str, topic: &str, partition: i32, records: &Value) -> Value {
    let body =
        json!({"acks": 0, "topicData": [{"name": topic, "partitionData": [{"index": partition, "records": records}]}]});
    json!({"api": "Produce", "apiVersion": 7, "type": "request", "correlationId": id, "clientId": client, "body": body})
}

#[test]
fn masked_keys_values_and_headers_are_missing_in_groupings() {
    let record =
        |key: &str| json!({"key": key, "value": format!("user {key}"), "headers": [{"key": "h", "value": key}]});
    let capture = encoded(&[produced(1, "shop", "users", 0, &["a", "b", "cd"].map(record).into())]);
    let (saved, _) = slice(&["--redact", "records"], &capture);
    for field in ["records.key", "records.value", "records.headers.value"] {
        let rows = |capture: &[u8]| {
            let rows: Vec<Value> =
                serde_json::from_slice(&run(&["stats", "--by", field, "--json"], capture).stdout).unwrap();
            rows.iter().map(|row| row[field].clone()).filter(|value| !value.is_null()).count()
        };
        assert_eq!([rows(&capture), rows(&saved)], [3, 0], "{field}");
    }
}

#[test]
fn masked_keys_are_not_one_key_in_two_partitions() {
    let traffic = |other_keys: &str| {
        let requests = (0..20).flat_map(|id| {
            // Keys of one length are equal once they are masked.
            let record = |start: &str| json!([{"key": format!("{start}{}", "x".repeat(usize::try_from(id).unwrap())), "value": "v"}]);
            [
                produced(2 * id, "one", "trips", 0, &record("a")),
                produced(2 * id + 1, "other", "trips", 1, &record(other_keys)),
            ]
        });
        encoded(&requests.collect::<Vec<_>>())
    };
    let has_mismatch = |capture: &[u8]| names_of_findings(capture).contains(&"split-keys".to_owned());
    assert!(has_mismatch(&traffic("a")) && !has_mismatch(&traffic("b")));
    assert!(!has_mismatch(&slice(&["--redact", "records"], &traffic("b")).0));
}

#[test]
fn masked_values_do_not_misfit_their_format() {
    let capture = encoded(&[produced(1, "shop", "users", 0, &json!([{"value": "[12]"}]))]);
    let (saved, _) = slice(&["--redact", "records"], &capture);
    let findings = run(&["check", "--all", "--json", "--decode", "users:value=json"], &saved).stdout;
    assert!(!contains(&findings, b"undecodable-record"));
    let export = run(&["export", "--decode", "users:value=json"], &saved).stdout;
    assert!(contains(&export, br#""value":"****""#) && !contains(&export, b"_decodeNotes"));
}
