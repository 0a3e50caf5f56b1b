//! Messages come in the order of time, also if they are found late.

use std::io::{BufRead, BufReader, Write};
use std::process::{Command, Stdio};

use kafkascope_protocol::protocol::Side;
use kafkascope_testing::capture::Capture;
use kafkascope_testing::project_path;
use serde_json::Value;
use tempfile::TempDir;

use crate::{frame, json_lines, kafkascope, stdout};

fn export(arguments: &[&str]) -> Vec<Value> {
    json_lines(stdout(&[&["export"], arguments].concat()))
}

#[test]
fn files_are_in_the_order_of_time() {
    for name in ["44-java-txn-lost.pcap", "44-java-txn-nosyn.pcap", "44-midstream-java.pcap", "39-kafkajs-none.pcap"] {
        let messages = export(&[project_path("captures").join(name).to_str().unwrap()]);
        assert!(messages.is_sorted_by_key(|message| message["time"].as_str().unwrap().to_owned()), "{name}");
        for (number, message) in (1..).zip(&messages) {
            assert_eq!(message["index"], number);
            if let Some(request) = message["request"].as_u64().map(|request| &messages[request as usize - 1]) {
                let identity = |message: &Value| [&message["connection"], &message["correlationId"]].map(Value::as_i64);
                assert_eq!((identity(request), &request["type"]), (identity(message), &"request".into()), "{name}");
            }
        }
    }
}

/// An ApiVersions request, a response of which the end never arrives, and Metadata requests of this size.
fn stalled(requests: u32, size: u16) -> Vec<u8> {
    stalled_with_pause(requests, size, 0)
}

/// Like [`stalled`], with a pause before the Metadata requests.
fn stalled_with_pause(requests: u32, size: u16, milliseconds: u64) -> Vec<u8> {
    let mut capture = Capture::new(&[]);
    capture.push(Side::Request, &frame(&[&[0, 18, 0, 0, 0, 0, 0, 0, 0, 1, b'c']]), &[]);
    capture.push(Side::Response, &[0, 0, 1, 0, 0, 0, 0, 0, 0, 0], &[]);
    capture.wait(milliseconds);
    let topic = [&size.to_be_bytes()[..], &vec![b't'; size.into()]].concat();
    for number in 1..=requests {
        capture.push(
            Side::Request,
            &frame(&[&[0, 3, 0, 0], &number.to_be_bytes(), &[0, 1, b'c', 0, 0, 0, 1], &topic]),
            &[],
        );
    }
    capture.bytes
}

#[test]
fn incomplete_responses_have_their_place_but_no_latency() {
    let folder = TempDir::new().unwrap();
    let path = folder.path().join("stalled.pcapng");
    std::fs::write(&path, stalled(5, 1)).unwrap();
    let response = &export(&[path.to_str().unwrap()])[1];
    assert_eq!(
        (&response["request"], &response["gap"], &response["latencyMs"]),
        (&1.into(), &250.into(), &Value::Null)
    );
    std::assert_matches!(export(&["-f", "latency", path.to_str().unwrap()])[..], []);
}

#[test]
fn says_when_the_window_is_exceeded() {
    let folder = TempDir::new().unwrap();
    let path = folder.path().join("stalled.pcapng");
    std::fs::write(&path, stalled(1200, 30_000)).unwrap();
    let output = kafkascope(&["list", "-f", "response", path.to_str().unwrap()]).output().unwrap();
    assert!(String::from_utf8(output.stderr).unwrap().contains("1 message recognized late, and so out of time order"));
}

#[test]
fn a_silent_sender_only_holds_back_two_megabytes() {
    let folder = TempDir::new().unwrap();
    let path = folder.path().join("stalled.pcapng");
    for (requests, pause, is_in_order) in [(60, 60_000, true), (80, 0, true), (80, 600, false)] {
        std::fs::write(&path, stalled_with_pause(requests, 30_000, pause)).unwrap();
        let responses = export(&["-f", "response", path.to_str().unwrap()]);
        assert_eq!(responses[0]["index"] == 2, is_in_order, "{requests} requests after {pause} ms");
    }
}

#[test]
fn pipes_are_not_held_back() {
    let mut command = Command::new(env!("CARGO_BIN_EXE_kafkascope"));
    let mut child = command.args(["export", "-q", "-"]).stdin(Stdio::piped()).stdout(Stdio::piped()).spawn().unwrap();
    let mut input = child.stdin.take().unwrap();
    input.write_all(&stalled(5, 1)).unwrap();
    // All requests arrive while the pipe is still open.
    let mut lines = BufReader::new(child.stdout.take().unwrap()).lines();
    assert!(lines.by_ref().take(6).all(|line| line.unwrap().contains(r#""type":"request""#)));
    drop(input);
    assert_eq!(lines.count(), 1);
    assert!(child.wait().unwrap().success());
}

#[test]
fn gap_finds_the_message_after_lost_bytes() {
    let path = project_path("captures/44-java-txn-lost.pcap");
    let path = path.to_str().unwrap();
    let after: Vec<Value> =
        export(&["-f", "gap", path]).into_iter().filter(|message| message["gap"].is_null()).collect();
    assert!(!after.is_empty() && after.iter().all(|message| message["guessed"] == true));
    let packet = format!("packet={}", after[0]["packets"][0]);
    assert!(export(&["-f", &packet, path]).contains(&after[0]));
    // Nothing was lost before the start of a capture.
    std::assert_matches!(
        export(&["-f", "gap", project_path("captures/44-java-txn-nosyn.pcap").to_str().unwrap()])[..],
        []
    );
}
