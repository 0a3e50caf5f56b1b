//! A capture of a healthy system that was already running.

use std::path::{Path, PathBuf};

use kafkascope_protocol::protocol::Side;
use kafkascope_testing::capture::Capture;
use kafkascope_testing::project_path;
use serde_json::{Value, json};
use tempfile::TempDir;

use crate::{json_lines, kafkascope};

fn running_broker() -> PathBuf {
    project_path("tests/data/capture-files/running-broker.pcap.gz")
}

/// Standard output and standard error.
fn run(arguments: &[&str], capture: &Path) -> [String; 2] {
    let output = kafkascope(arguments).arg(capture).output().unwrap();
    [output.stdout, output.stderr].map(|bytes| String::from_utf8(bytes).unwrap())
}

fn summary(arguments: &[&str], capture: &Path) -> Value {
    let [_, summary] = run(&[arguments, &["-q", "--summary", "json"]].concat(), capture);
    serde_json::from_str(summary.lines().last().unwrap()).unwrap()
}

#[test]
fn nothing_is_marked_or_incomplete() {
    let [list, notes] = run(&["list"], &running_broker());
    assert!(!list.contains('!') && !notes.contains("guessed") && !notes.contains("unmatched"), "{list}{notes}");
    assert_eq!(list.matches("requested before the capture").count(), 11);
    for command in ["check", "stats"] {
        let text = run(&[command], &running_broker()).concat();
        assert!(!text.contains("Incomplete"), "{text}");
    }
    let [guessed, _] = run(&["export", "-f", "guessed"], &running_broker());
    // The first message of each direction of 17 connections.
    assert_eq!(guessed.matches(r#""guessed":true"#).count(), 34);
}

#[test]
fn clients_are_those_that_send_requests() {
    let ids = |objects: Vec<Value>, key: &str| {
        let mut ids: Vec<String> = objects.iter().map(|object| object[key].to_string()).collect();
        ids.sort();
        ids.dedup();
        ids
    };
    // In the second capture, one connection only has a response.
    for capture in [running_broker(), project_path("captures/39-kafkajs-none.pcap")] {
        let [requests, _] = run(&["export", "-f", "type=request"], &capture);
        let sent = ids(json_lines(&requests), "clientId");
        let [table, _] = run(&["stats", "--by", "client", "--format", "json"], &capture);
        assert_eq!(ids(serde_json::from_str(&table).unwrap(), "client_id"), sent);
        let text = run(&["check"], &capture).concat();
        assert!(text.contains(&format!("messages of {} client", sent.len())), "{text}");
    }
}

#[test]
fn slice_has_no_gaps_and_no_secrets() {
    let folder = TempDir::new().unwrap();
    let (unfinished, result) = (folder.path().join("a.pcapng"), folder.path().join("b.pcapng"));
    let mut capture = Capture::new(&[]);
    let request = kafkascope::encode_request("Metadata", 9, &json!({ "body": { "topics": [] } })).unwrap();
    capture.push(Side::Request, &request, &[]);
    capture.push(Side::Request, &request[..request.len() - 2], &[]);
    std::fs::write(&unfinished, &capture.bytes).unwrap();
    for (capture, undecoded) in
        [(running_broker(), 0), (project_path("captures/39-kafkajs-none.pcap"), 1), (unfinished, 0)]
    {
        let saved = summary(&["slice", "-o", result.to_str().unwrap()], &capture);
        assert_eq!((&saved["withheld"]["secrets"], &saved["withheld"]["undecoded"]), (&json!(0), &json!(undecoded)));
        let (before, after) = (summary(&["list"], &capture), summary(&["list"], &result));
        assert_eq!(after["gaps"], 0);
        for key in ["truncated", "unmatched_responses", "guessed_unconfirmed"] {
            assert_eq!(after[key], before[key], "{key}");
        }
        assert_eq!((&after["messages"], &saved["unrecognized"]), (&before["messages"], &json!(0)));
        std::fs::remove_file(&result).unwrap();
    }
}
