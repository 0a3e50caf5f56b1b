//! Secrets outside of their own fields: in names, in error messages, and in the records of Kafka Connect.

use std::fs;

use kafkascope::{encode_request, encode_response};
use kafkascope_protocol::protocol::Side;
use kafkascope_testing::capture::pcapng;
use kafkascope_testing::twins::{SECRETS, echoes};
use serde_json::{Value, json};
use tempfile::TempDir;

use crate::{json_lines, piped};

/// Both kinds of slices of some messages.
fn slices(frames: &[(Side, Vec<u8>)], options: &[&str]) -> [Vec<u8>; 2] {
    let folder = TempDir::new().unwrap();
    let path = folder.path().join("capture.pcapng");
    fs::write(&path, pcapng(frames, &[])).unwrap();
    [("messages.pcapng", &[][..]), ("packets.pcapng", &["--packets"])].map(|(name, kind)| {
        let result = folder.path().join(name);
        super::slice(&[options, kind].concat(), &path, &result);
        fs::read(result).unwrap()
    })
}

fn text_of(command: &[&str], capture: &[u8]) -> String {
    String::from_utf8(piped(&[command, &["-q", "-"]].concat(), capture)).unwrap()
}

fn produce(id: i32, topic: &str, records: &Value) -> (Side, Vec<u8>) {
    let body = json!({ "acks": 0, "topicData": [{ "name": topic, "partitionData": [{ "records": records }] }] });
    (Side::Request, encode_request("Produce", 9, &json!({ "header": { "correlationId": id }, "body": body })).unwrap())
}

#[test]
fn names_with_a_password_get_pseudonyms_that_no_other_name_has() {
    for password in ["orders", "aaaaaa"] {
        let mut frames = echoes::connections(password).swap_remove(0);
        // The last two are the first pseudonyms, and are only seen after those have been given out.
        let topics =
            [&format!("{password}-eu"), &format!("{password}-us"), &format!("{password}-eu"), "aaannaaan", "aaaoyaaao"];
        let records = json!([{ "value": format!("from {password}-eu today") }]);
        frames.extend((3..).zip(topics).map(|(id, topic)| produce(id, topic, &records)));
        for slice in slices(&frames, &[]) {
            let text = text_of(&["list", "--fields", "topic", "-f", "api=Produce"], &slice);
            let names: Vec<&str> = text.lines().collect();
            let [eu, us, eu_again, "aaannaaan", "aaaoyaaao"] = names[..] else { panic!("{text}") };
            assert!(eu == eu_again && eu != us && !names[3..].contains(&eu) && !names[3..].contains(&us), "{text}");
            assert!([eu, us].iter().all(|name| name.len() == 9 && !name.contains(['*', '-'])), "{text}");
            assert!(text_of(&["records"], &slice).contains("from ********* today"));
        }
    }
}

#[test]
fn only_a_slice_without_redaction_has_the_secret_that_an_error_repeats() {
    let secret = SECRETS[0];
    let copies = |slice: &[u8]| slice.windows(secret.len()).filter(|part| *part == secret.as_bytes()).count();
    let frames = echoes::connections(secret).swap_remove(0);
    assert_eq!(slices(&frames, &["--redact", "none"]).map(|slice| copies(&slice)), [2, 2]);
    for options in [&[][..], &["--show-secrets"]] {
        for slice in slices(&frames, options) {
            assert_eq!(copies(&slice), 0);
            assert!(text_of(&["export"], &slice).contains("cannot accept '********************', sorry"));
        }
    }
}

#[test]
fn withholds_the_secrets_of_kafka_connect() {
    let settings = |password: &str, short: &str| {
        json!({ "properties": { "connection.user": "app", "connection.password": password, "api.token": short } })
            .to_string()
    };
    let records = |password, short, key: &str| {
        let session = json!({ "key": key, "algorithm": "HmacSHA256", "creation-timestamp": 1 });
        json!([
            { "key": "connector-jdbc", "value": settings(password, short) },
            { "key": "task-jdbc-0", "value": settings(password, short) },
            { "key": "session-key", "value": session.to_string() },
            { "key": "commit-jdbc", "value": r#"{"tasks":1}"# },
            { "key": "order-7", "value": settings("of-an-application", "xyz") },
        ])
    };
    let (sent, expected) =
        (records("made-up-db-pass", "abc", "c2Vzc2lvbi1rZXk="), records("***************", "***", "****************"));
    for compression in ["none", "gzip", "snappy", "lz4", "zstd"] {
        let batch = json!({ "compression": compression, "records": sent });
        let fetch = encode_request("Fetch", 12, &json!({ "header": { "correlationId": 1 } })).unwrap();
        let body = json!({ "responses": [{ "topic": "any-name", "partitions": [{ "records": batch }] }] });
        let fetched = encode_response("Fetch", 12, &json!({ "header": { "correlationId": 1 }, "body": body })).unwrap();
        for frames in [vec![produce(1, "any-name", &batch)], vec![(Side::Request, fetch), (Side::Response, fetched)]] {
            for slice in slices(&frames, &[]) {
                let found = json_lines(text_of(&["records", "--format", "ndjson"], &slice));
                let found = found.iter().map(|record| json!({ "key": record["key"], "value": record["value"] }));
                assert_eq!(found.collect::<Value>(), expected, "{compression}");
                assert_eq!(text_of(&["list", "-f", "fault"], &slice), "", "{compression}");
            }
        }
    }
}

#[test]
fn withholds_a_record_of_kafka_connect_that_the_capture_has_cut() {
    let value = r#"{"properties":{"connection.password":"made-up-db-pass","tasks.max":"1"}}"#;
    let (side, mut frame) = produce(1, "any-name", &json!([{ "key": "connector-jdbc", "value": value }]));
    frame.truncate(frame.len() - 12);
    for slice in slices(&[(side, frame)], &[]) {
        assert!(!slice.windows(7).any(|part| part == b"db-pass"));
    }
}
