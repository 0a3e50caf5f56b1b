//! Every output tells a message that a peer has cut off from one that the capture lacks.

use kafkascope_protocol::protocol::Side;
use kafkascope_testing::capture::Capture;
use serde_json::json;

use crate::{capture, encoded, json_for, json_lines, kafkascope, output_for, piped, stderr};

/// The broker closes the connection within 12 requests. The first of them is message 96.
const CLOSED: &str = "oversized-request";
const SNAPPED: &str = "44-snaplen96-java";
/// Only the sequence number of an ACK shows that the broker has sent more of message 22.
const BLACK_HOLE: &str = "mtu-black-hole-fetch-java-client";

#[test]
fn trees_json_tables_and_encode_name_the_same_cause() {
    for (name, number, cut, found, cause) in [
        (CLOSED, "96", "close", "found the end of the connection", "the connection was closed"),
        (SNAPPED, "1", "gap", "found a gap in the capture", "the capture dropped packets"),
        (BLACK_HOLE, "22", "gap", "found a gap in the capture", "the capture dropped packets"),
    ] {
        let tree = output_for(&["show", "-m", number], name);
        assert!(tree.contains(found), "{tree}");
        let row = json_lines(output_for(&["export", "--table", "messages", "-m", number], name)).remove(0);
        assert_eq!(row["cut_by"], cut);
        let line = output_for(&["export", "-m", number], name);
        assert!(line.ends_with(&format!("\"cutBy\":\"{cut}\"}}\n")), "{line}");
        let refusal = kafkascope(&["encode"]).write_stdin(line).assert().failure().get_output().stderr.clone();
        assert!(String::from_utf8(refusal).unwrap().contains(cause), "{name}");

        let slice = kafkascope(&["slice", "-m", number, "-o", "-", &capture(name)]).output().unwrap().stdout;
        let sliced = json_lines(piped(&["export", "-"], slice));
        assert_eq!(sliced.iter().rev().find_map(|message| message["cutBy"].as_str()), Some(cut), "{name}");
    }
}

#[test]
fn a_capture_with_cut_off_messages_is_complete() {
    for command in ["check", "describe", "stats"] {
        let report = output_for(&[command], CLOSED);
        assert!(report.contains("12 messages cut off by a closed connection"), "{report}");
        assert!(!report.contains("Incomplete"), "{report}");
    }
    let total = &json_for(&["stats"], CLOSED)["total"];
    assert_eq!((&total["truncated"], &total["cut_by_close"]), (&json!(0), &json!(12)));
    let note = stderr(&["list", "-f", "records.key=absent", &capture(CLOSED)]);
    assert!(!note.contains("not captured") && !note.contains("truncated"), "{note}");
}

#[test]
fn the_library_says_which_messages_were_cut_off() {
    for (name, cut_off) in [(CLOSED, 12), (SNAPPED, 0)] {
        let mut messages = kafkascope::Capture::open(capture(name)).unwrap();
        assert_eq!(messages.by_ref().filter(|message| message.as_ref().unwrap().cut_off).count(), cut_off);
        assert_eq!(messages.missing().unwrap().is_empty(), cut_off > 0);
    }
}

#[test]
fn the_end_of_the_capture_is_neither_a_gap_nor_a_close() {
    let request = encoded(
        &json!({"api": "Metadata", "apiVersion": 1, "type": "request", "body": {"topics": [{"name": "orders"}]}}),
    );
    let mut capture = Capture::new(&[]);
    capture.push(Side::Request, &request, &[]);
    capture.push(Side::Request, &request[..request.len() - 3], &[]);
    let message = json_lines(piped(&["export", "-"], capture.bytes)).remove(1);
    assert_eq!(message["cutBy"], "capture-end");
    assert_eq!(message["faults"][0]["found"], "the end of the capture");
}
