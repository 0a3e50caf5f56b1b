//! `explain` does what `--as` and `--response-of` say.

use kafkascope_testing::data;
use serde_json::Value;

use crate::{elements, json_lines, kafkascope};

/// Standard output and standard error.
fn explain(arguments: &[&str], input: &str) -> [String; 2] {
    let output = kafkascope(&["explain"]).args(arguments).write_stdin(input).assert().success().get_output().clone();
    [output.stdout, output.stderr].map(|bytes| String::from_utf8(bytes).unwrap())
}

fn json(arguments: &[&str], input: &str) -> Vec<Value> {
    json_lines(&explain(&[arguments, &["--json"]].concat(), input)[0])
}

#[test]
fn the_version_that_is_given_is_shown_with_its_faults() {
    let lines: Vec<Value> = data("oracle/minimal.jsonl.gz");
    for (api, sent, asked) in [("Metadata", 8, 9), ("Fetch", 11, 12), ("JoinGroup", 6, 5), ("ListGroups", 3, 2)] {
        let is_sent = |line: &&Value| line["api"] == api && line["version"] == sent && line["type"] == "response";
        let line = lines.iter().find(is_sent).unwrap();
        let (frame, body) = (line["frame_hex"].as_str().unwrap(), line["body_hex"].as_str().unwrap());
        let (message, schema) = (format!("{api}:{asked}"), format!("{api}Response:{asked}"));
        for (hint, bytes, key) in [
            (["--response-of", &message], frame, "apiVersion"),
            (["--response-of", &message], &frame[8..], "apiVersion"),
            (["--as", &schema], body, "version"),
        ] {
            let [tree, notes] = explain(&hint, bytes);
            assert!(tree.contains(&format!("fields of version {asked}")) && tree.contains("!!"), "{hint:?}\n{tree}");
            let note = notes.split_once(&format!("doesn't fit version {asked}, but would fit exactly as version "));
            assert!(note.is_some_and(|(_, versions)| versions.contains(&sent.to_string())), "{hint:?}\n{notes}");
            let lines = json(&hint, bytes);
            assert!(
                lines.len() == 1 && lines[0][key] == asked && elements(&lines[0]["faults"]).count() > 0,
                "{lines:?}"
            );
        }
    }
}

#[test]
fn a_body_gets_its_repair() {
    // The count of responses is 0, but a compact array has its length plus one.
    let (hint, body) = (["--as", "FetchResponse:16"], "00000000 0000 00000000 00 00");
    let [tree, notes] = explain(&hint, body);
    assert!(tree.contains("responses is null") && !notes.contains("version"), "{tree}{notes}");
    assert!(elements(&json(&hint, body)[0]["repairs"]).count() > 0);
}

#[test]
fn a_broker_refuses_a_version_of_api_versions_in_version_0() {
    let lines = json(&["--response-of", "ApiVersions:4"], "00000010 00000001 0023 00000001 0012 0000 0003");
    assert!(lines[0]["body"]["errorCode"] == 35 && elements(&lines[0]["faults"]).count() == 0, "{lines:?}");
}

#[test]
fn a_response_that_fits_is_not_split_at_its_correlation_id() {
    // After 6 more bytes, the length of the assignment or of the token leads to the end, like a second size.
    let assignment = "0000 00000001 0006 6f7264657273 00000001 00000000 00000000";
    for (hint, response) in [
        ("SyncGroup:3", format!("00000006 00000000 0000 0000001a {assignment}")),
        ("SyncGroup", format!("00000006 00000000 0000 0000001a {assignment}")),
        ("SyncGroup:3", "00000006 00000000 0000 00000008 0102030405060708".to_owned()),
    ] {
        let lines = json(&["--response-of", hint], &response);
        assert!(lines.len() == 1 && lines[0]["header"]["correlationId"] == 6, "{lines:?}");
        assert_eq!(elements(&lines[0]["faults"]).count(), 0);
    }
    let two = json(&["--response-of", "Heartbeat:0"], "00000006 00000007 0000 00000006 00000008 001b");
    assert_eq!(two.iter().map(|line| &line["body"]["errorCode"]).collect::<Vec<_>>(), [0, 27]);
}

#[test]
fn a_correlation_id_that_matches_as_a_size_gets_a_note() {
    let (hint, response) = (["--response-of", "EndTxn:1"], "00000006 00000000 0030");
    let line = &json(&hint, response)[0];
    assert!(
        line["header"]["correlationId"] == 6 && line["body"]["errorCode"] == 48 && line["guessed"] == true,
        "{line}"
    );
    assert!(explain(&hint, response)[1].contains("they also match as a size"));
    // A broker that answers in the version before is far more likely than this correlation id.
    let [tree, notes] = explain(&["--response-of", "Heartbeat:1"], "00000006 00000007 0000");
    assert!(
        tree.contains("correlation_id int32 = 7") && notes.contains("if they are the correlation id"),
        "{tree}{notes}"
    );
}

#[test]
fn another_version_shows_that_there_is_no_size() {
    let [tree, notes] = explain(&["--response-of", "Produce:9"], "00000007 00000000 18782aaf");
    assert!(tree.contains("correlation_id int32 = 7") && notes.contains("exactly as version 1 to 8"), "{tree}{notes}");
}

#[test]
fn comments_between_arrays_and_dumps_keep_them_apart() {
    let array = |id: u8| format!("0, 0, 0, 11, 0, 18, 0, 0,\n    0, 0, 0, {id}, 0, 1, 99");
    let (first, second) = (array(40), array(2));
    for text in [
        format!("class T {{\n  // first\n  byte[] a = {{{first}}};\n  // second\n  byte[] b = {{{second}}};\n}}"),
        format!("a = bytes([\n    {first}])\nb = bytes([\n    {second}])"),
        "# first\n00000000: 0000 000b 0012 0000 0000 0028 0001 63    ...........(..c\n# second\n0000000b0012000000000002000163"
            .to_owned(),
    ] {
        let ids: Vec<_> = json(&[], &text).iter().map(|line| line["header"]["correlationId"].clone()).collect();
        assert_eq!(ids, [40, 2], "{text}");
    }
}

#[test]
fn an_assignment_is_only_decoded_if_it_fits_the_consumer_protocol() {
    let response = |assignment: &str| format!("00000009 00000000 0000 {:08x} {assignment}", assignment.len() / 2);
    let hint = ["--response-of", "SyncGroup:3"];
    let [tree, notes] = explain(&hint, &response("00000000000100066f7264657273000000010000000000000000"));
    assert!(tree.contains("\"orders\"") && notes.contains("protocol type is probably consumer"), "{tree}{notes}");
    let [tree, notes] = explain(&hint, &response("00000000000100066f72646572730000000100"));
    assert!(!tree.contains("!!") && !notes.contains("consumer"), "{tree}{notes}");
}

#[test]
fn a_cut_response_is_no_batch_just_because_it_has_its_magic() {
    let lines = json(&[], "00000034 00000007 00 02 066e65776572 02 00000000 0000 0000000000000000 ffffffffffff");
    assert!(lines[0]["api"] == "Produce" && lines[0]["guessed"] == true, "{lines:?}");
}

#[test]
fn comments_do_not_end_an_array() {
    for (open, comment, close) in
        [("x := []byte{", "// body", "}"), ("x = bytes([", "# body", "])"), ("{", "/* the\n body */", "};")]
    {
        let array =
            |head: &str, body: &str| format!("{open}\n  {comment}\n  {head},\n\n  {comment}\n  {body}\n{close}\n");
        let request = array(
            "0x00, 0x00, 0x00, 0x0d, 0x00, 0x0a, 0x00, 0x00, 0x00, 0x00, 0x00, 0x05, 0xff, 0xff",
            "0x00, 0x01, 0x67",
        );
        let response = array(
            "0x00, 0x00, 0x00, 0x11, 0x00, 0x00, 0x00, 0x05",
            "0x00, 0x00, 0x00, 0x00, 0x00, 0x01, 0x00, 0x01, 0x62, 0x00, 0x00, 0x23, 0x84",
        );
        let lines = json(&[], &format!("{request}\n{response}"));
        assert!(
            lines.len() == 2 && lines[0]["body"]["key"] == "g" && lines[1]["body"]["port"] == 9092,
            "{open} {lines:?}"
        );
    }
}
