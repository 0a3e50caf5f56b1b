//! When lines reach a terminal, and how wide their columns are, depends on neither the machine nor the number of threads.

use std::process::Command;

use kafkascope_protocol::protocol::Side;
use kafkascope_testing::capture::Capture;
use serde_json::json;
use tempfile::NamedTempFile;

use crate::{encoded, pty};

/// A Produce request that needs no response.
fn produce(client_id: &str, value: &str) -> Vec<u8> {
    let partitions = json!([{ "index": 0, "records": [{ "records": [{ "value": value }] }] }]);
    let body = json!({ "acks": 0, "topicData": [{ "name": "prices", "partitionData": partitions }] });
    encoded(&json!({ "api": "Produce", "apiVersion": 9, "type": "request", "clientId": client_id, "body": body }))
}

/// Creates a capture in which each request is repeated the given number of times.
fn capture_of(runs: &[(&[u8], usize)]) -> Vec<u8> {
    const CORRELATION_ID: std::ops::Range<usize> = 8..12;
    let mut capture = Capture::new(&[]);
    let frames = runs.iter().flat_map(|(frame, count)| std::iter::repeat_n(frame.to_vec(), *count));
    for (correlation_id, mut frame) in (1_i32..).zip(frames) {
        frame[CORRELATION_ID].copy_from_slice(&correlation_id.to_be_bytes());
        capture.push(Side::Request, &frame, &[]);
    }
    capture.bytes
}

fn saved(bytes: &[u8]) -> NamedTempFile {
    let file = NamedTempFile::new().unwrap();
    std::fs::write(&file, bytes).unwrap();
    file
}

/// Returns the output and the warnings, in the order in which a terminal gets them.
fn on_terminal(arguments: &str, file: &NamedTempFile) -> String {
    let mut command = Command::new("sh");
    command.args(["-c", r#"exec "$0" "$@" 2>&1"#, env!("CARGO_BIN_EXE_kafkascope")]);
    command.args(arguments.split(' ')).arg(file.path());
    String::from_utf8(pty::output(command, 200).stdout).unwrap()
}

#[test]
fn few_matches_do_not_wait_for_the_end_of_the_file() {
    let rare = produce("rare", "hello");
    let common = produce("common", &"x".repeat(60_000));
    let bytes = capture_of(&[(&rare, 1), (&common, 400)]);
    // The warning about the last packet shows when the end of the file was read.
    let file = saved(&bytes[..bytes.len() - 100]);
    for command in ["list", "list --exchanges", "list --fields topic", "show", "records", "records -v"] {
        for jobs in [1, 3] {
            let text = on_terminal(&format!("{command} -f client_id=rare --jobs {jobs}"), &file);
            let (before_warning, _) = text.split_once(file.path().to_str().unwrap()).expect(&text);
            assert!(before_warning.contains("prices"), "{command} with {jobs} jobs:\n{text}");
        }
    }
}

#[test]
fn only_the_first_thousand_lines_decide_the_first_widths() {
    let short = produce("a", "hello");
    let long = produce("client-with-long-name", "hello");
    for (short_count, is_first_line_wide) in [(999, true), (1000, false)] {
        let file = saved(&capture_of(&[(&short, short_count), (&long, 1)]));
        for command in ["list --jobs 1", "list --jobs 3", "list --exchanges"] {
            let text = on_terminal(command, &file);
            let positions: Vec<_> = text.lines().filter_map(|line| line.find("Produce")).collect();
            assert_eq!(positions.len(), short_count + 1, "{command}");
            assert_eq!(positions[0] == positions[short_count], is_first_line_wide, "{command}, {short_count}");
        }
    }
}

#[test]
fn a_count_leaves_no_room_for_further_lines() {
    let rare = produce("rare", "hello");
    let common = produce("common", &"x".repeat(60_000));
    // The match is just before 16 MiB, where waiting lines are written.
    let [short, long] = [1, 50].map(|count| saved(&capture_of(&[(&common, 276), (&rare, 1), (&common, count)])));
    let command = "list -q --exchanges -c 1 -f client_id=rare";
    let expected = on_terminal(command, &short);
    assert!(expected.contains("prices"), "{expected}");
    for jobs in [1, 3] {
        assert_eq!(on_terminal(&format!("{command} --jobs {jobs}"), &long), expected, "{jobs} jobs");
    }
}
