//! A terminal doesn't wait for the end of a file to get the names of topics.

use std::process::{Command, Output};

use kafkascope_protocol::protocol::Side;
use kafkascope_testing::capture::Capture;
use serde_json::{Value, json};
use tempfile::NamedTempFile;

use crate::{kafkascope, pty, stdout};

const ID: &str = "4rbUfcCNROmw08Di0zNvYw";

fn push(capture: &mut Capture, side: Side, api: &str, correlation: i32, body: &Value) {
    let message =
        json!({ "api": api, "apiVersion": 13, "type": side.as_str(), "correlationId": correlation, "body": body });
    let encoded = kafkascope(&["encode", "--format", "raw"]).write_stdin(message.to_string()).assert().success();
    capture.push(side, &encoded.get_output().stdout, &[]);
}

/// A Produce request whose topic id is named this many MiB later, just before the response.
fn named_after(mebibytes: usize) -> NamedTempFile {
    const LOCAL_BLOCK: u32 = 0x8000_0001;
    const SIZE: u32 = 1 << 20;
    let mut capture = Capture::new(&[]);
    let written = json!([{ "index": 0, "records": [{ "records": [{ "value": "hello" }] }] }]);
    push(&mut capture, Side::Request, "Metadata", 1, &json!({}));
    push(
        &mut capture,
        Side::Request,
        "Produce",
        2,
        &json!({ "acks": 1, "topicData": [{ "topicId": ID, "partitionData": written }] }),
    );
    let filler =
        [&LOCAL_BLOCK.to_le_bytes()[..], &SIZE.to_le_bytes(), &vec![0; SIZE as usize - 12], &SIZE.to_le_bytes()]
            .concat();
    capture.bytes.extend(filler.repeat(mebibytes));
    push(&mut capture, Side::Request, "Metadata", 3, &json!({}));
    push(
        &mut capture,
        Side::Response,
        "Metadata",
        1,
        &json!({ "clusterId": "shop", "topics": [{ "name": "prices", "topicId": ID }] }),
    );
    let offsets = json!([{ "index": 0, "baseOffset": 41 }]);
    push(
        &mut capture,
        Side::Response,
        "Produce",
        2,
        &json!({ "responses": [{ "topicId": ID, "partitionResponses": offsets }] }),
    );
    let file = NamedTempFile::new().unwrap();
    std::fs::write(&file, capture.bytes).unwrap();
    file
}

/// The output and the notes.
fn on_terminal(arguments: &[&str], file: &NamedTempFile) -> [String; 2] {
    let mut command = Command::new(env!("CARGO_BIN_EXE_kafkascope"));
    command.args(arguments).arg(file.path());
    let Output { status, stdout, stderr } = pty::output(command, 200);
    assert!(status.success(), "{}", stderr.escape_ascii());
    [stdout, stderr].map(|bytes| String::from_utf8(bytes).unwrap())
}

#[test]
fn a_terminal_gets_names_from_the_first_64_mebibytes() {
    let [lines, notes] = on_terminal(&["list"], &named_after(63));
    assert_eq!(lines.matches("prices[0]").count(), 2, "{lines}");
    assert_eq!(notes, "");
}

#[test]
fn a_terminal_is_told_of_later_names() {
    let file = named_after(65);
    for jobs in ["1", "3"] {
        let [lines, notes] = on_terminal(&["list", "--jobs", jobs], &file);
        assert_eq!(lines.matches("prices[0]").count(), 1, "{lines}");
        assert!(
            notes.contains("only read 64 MiB ahead for topic names, and later packets have named 1 topic;"),
            "{notes}"
        );
    }
    let [tree, notes] = on_terminal(&["show", "-m", "2"], &file);
    assert!(tree.contains(ID) && !tree.contains("prices"), "{tree}");
    assert!(notes.contains("later packets may have more; to read further, pipe the output"), "{notes}");
    let [records, _] = on_terminal(&["records"], &file);
    assert!(records.contains(&format!("{ID}[0]@41")), "{records}");
}

#[test]
fn pipes_filters_and_clusters_get_the_whole_look_ahead() {
    let file = named_after(65);
    assert_eq!(stdout(&["list", file.path().to_str().unwrap()]).matches("prices[0]").count(), 2);
    let [lines, _] = on_terminal(&["list", "-f", "topic=prices"], &file);
    assert_eq!(lines.matches("prices[0]").count(), 2, "{lines}");
    let [lines, _] = on_terminal(&["list", "--fields", "cluster"], &file);
    assert_eq!(lines.matches("shop").count(), 5, "{lines}");
}
