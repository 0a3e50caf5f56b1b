//! Mistakes in the encoding, as each command shows them.

use std::sync::atomic::AtomicBool;

use kafkascope_index::{Indexer, MessageBuffer, MessageIndex};
use kafkascope_protocol::protocol::{Catalog, Side};
use kafkascope_testing::capture::Capture;
use kafkascope_traffic::capture::{Captures, Reread};
use kafkascope_traffic::conversation::Options;
use serde_json::{Value, json};

use crate::{frame, kafkascope};

const REQUEST: &[u8] = b"\0\x12\0\x04\0\0\0\x01\0\x04shop\0\x05shop\x020\0";
/// Three entries after a compact length of 3 instead of 4. The third would be read as a throttle time of 4,915,200 ms.
const RESPONSE: &[u8] = b"\0\0\0\x01\0\0\x03\0\x01\0\0\0\x10\0\0\x12\0\0\0\x04\0\0\x4b\0\0\0\0\0\0\0\0\0\0";
const MISTAKE: &str = "the compact length of apiKeys is N instead of N + 1, and 3 elements follow";
const EXCERPT: &str =
    "  0000  00 00 00 21 00 00 00 01 00 00 03 00 01 00 00 00\n                                      ^^ expected 04\n";

fn run(arguments: &[&str], input: impl Into<Vec<u8>>) -> String {
    String::from_utf8(kafkascope(arguments).write_stdin(input).assert().success().get_output().stdout.clone()).unwrap()
}

/// A connection with these frames, requests and responses in turn.
fn capture(frames: &[Vec<u8>]) -> Vec<u8> {
    let mut capture = Capture::new(&[]);
    for (frame, side) in frames.iter().zip([Side::Request, Side::Response].into_iter().cycle()) {
        capture.push(side, frame, &[]);
    }
    capture.reconnect();
    capture.bytes
}

fn classic() -> Vec<u8> {
    capture(&[frame(&[REQUEST]), frame(&[RESPONSE])])
}

fn pasted(frames: &[Vec<u8>]) -> String {
    let line = |frame: &Vec<u8>| frame.iter().map(|byte| format!("{byte:02x}")).collect::<Vec<_>>().concat();
    frames.iter().map(line).collect::<Vec<_>>().join("\n")
}

/// Whether an index, as the terminal UI and `slice` have it, returns all its messages.
fn is_read_again(capture: &[u8]) -> bool {
    let folder = tempfile::tempdir().unwrap();
    let path = folder.path().join("capture.pcapng");
    std::fs::write(&path, capture).unwrap();
    let catalog = Catalog::builtin();
    let index = MessageIndex::new(&catalog);
    Indexer::new(&index, Captures::open([&path], Reread::Yes).unwrap(), Options::default())
        .run(&AtomicBool::new(false));
    !index.is_empty() && (1..=index.len()).all(|number| index.message(number, &mut MessageBuffer::default()).is_ok())
}

fn findings(capture: Vec<u8>) -> Vec<Value> {
    serde_json::from_str(&run(&["check", "-q", "--format=json", "-"], capture)).unwrap()
}

#[test]
fn all_commands_name_the_same_mistake() {
    let paste = pasted(&[frame(&[REQUEST]), frame(&[RESPONSE])]);
    for text in [run(&["show", "-q", "-"], classic()), run(&["explain"], paste.clone())] {
        assert!(text.contains(&format!("mistake: {MISTAKE}\n{EXCERPT}")), "{text}");
    }
    for page in [run(&["show", "-q", "--format=html", "-"], classic()), run(&["explain", "--format=html"], paste)] {
        assert!(page.contains(MISTAKE) && page.contains("^^ expected 04"));
    }
    assert!(run(&["check", "-q", "-"], classic()).contains(EXCERPT));
}

#[test]
fn json_has_the_side_and_the_bytes() {
    let found = findings(classic());
    let reception = "Apache Kafka reads the length of apiKeys as 2 instead of 3";
    let summary = format!("{}. {reception}.", MISTAKE.replacen("the", "The", 1));
    assert_eq!(found[0]["headline"], "broker 10.0.0.1:9092 sent 1 malformed ApiVersions v4 response");
    assert_eq!([&found[0]["summary"], &found[0]["side"]], [&json!(summary), &json!("broker")]);
    let repairs = json!([[{ "kind": "off-by-one", "path": "apiKeys", "offset": 10, "length": 1, "expected": "04", "text": MISTAKE }]]);
    assert_eq!(found[0]["repairs"], repairs);
    let lines = run(&["explain", "--format=json"], pasted(&[frame(&[REQUEST]), frame(&[RESPONSE])]));
    assert_eq!(serde_json::from_str::<Value>(lines.lines().nth(1).unwrap()).unwrap()["repairs"], repairs);
}

#[test]
fn misread_values_are_only_exported() {
    let list = run(&["list", "-q", "-"], classic());
    assert!(
        list.ends_with("! fault at 0x001e: 7 B too many, unreadable from 0x000a\n") && !list.contains("throttled"),
        "{list}"
    );
    assert_eq!(findings(classic()).len(), 1);
    assert!(run(&["export", "-q", "-"], classic()).contains(r#""throttleTimeMs":4915200"#));
}

#[test]
fn a_harmless_flaw_is_a_note_unless_an_error_refuses_it() {
    let request = |id: u8| frame(&[b"\0\x0c\0\x01\0\0\0", &[id], b"\0\x04shop\0\x01g\0\0\0\x01\0\x01m\0"]);
    let response = |id: u8, error: u8| frame(&[b"\0\0\0", &[id], &[0; 5], &[error]]);
    let severity = |frames: &[Vec<u8>]| {
        let found = findings(capture(frames));
        found.iter().find(|finding| finding["name"] == "malformed-request").unwrap()["severity"].clone()
    };
    // No error, NOT_COORDINATOR, GROUP_AUTHORIZATION_FAILED and INVALID_REQUEST.
    for (error, expected) in [(0, "note"), (16, "note"), (30, "note"), (42, "error")] {
        assert_eq!(severity(&[request(1), response(1, error)]), expected, "{error}");
    }
    assert_eq!(severity(&[request(1), response(1, 42), request(2), response(2, 0)]), "note");
    assert_eq!(severity(&[request(1)]), "note");
}

#[test]
fn a_repair_must_not_contradict_the_request() {
    // DeleteGroups v0. The length of the group in the result is one too low.
    let request = |group: &[u8]| frame(&[b"\0\x2a\0\0\0\0\0\x07\0\x04shop\0\0\0\x01\0\x07", group]);
    let response = frame(&[b"\0\0\0\x07\0\0\0\0\0\0\0\x01\0\x06billing\0\0"]);
    let repairs = |group| findings(capture(&[request(group), response.clone()]))[0]["repairs"].clone();
    assert_eq!(repairs(b"billing")[0][0]["path"], "results[0].groupId");
    assert_eq!(repairs(b"payment"), json!([]));
}

#[test]
fn a_frame_before_stray_bytes_gets_no_repair() {
    // The size leaves out the member id, and something else follows. So that field isn't missing.
    let short = frame(&[b"\0\x0c\0\x04\0\0\0\x02\0\x04shop\0\x02g\0\0\0\x01"]);
    let answer = frame(&[b"\0\0\0\x01\0\0\x02\0\x0c\0\0\0\x04\0\0\0\0\0\0"]);
    let found = findings(capture(&[frame(&[REQUEST]), answer, [&short, &b"\x09member-1\0\0more"[..]].concat()]));
    assert_eq!([&found[0]["name"], &found[1]["name"]], ["lost-framing", "malformed-request"]);
    assert_eq!(found[1]["repairs"], json!([]));
}

#[test]
fn no_version_matches_if_a_byte_is_left() {
    // ApiVersions v3 with a compact client id and no body. As v2, the last byte would be left.
    let output = kafkascope(&["explain", "000000120012000300000005000773686f702d320000"]).output().unwrap();
    let text = String::from_utf8([output.stdout, output.stderr].concat()).unwrap();
    assert!(text.contains("!! ClientSoftwareName") && !text.contains("version 2") && !text.contains("as v2"), "{text}");
}

#[test]
fn wrong_sizes_are_named() {
    let answer = b"\0\0\0\x01\0\0\x01\0\0\0\0\0";
    for (side, message) in [("client", REQUEST), ("broker", answer)] {
        let length = message.len() as u32;
        for (size, mistake) in [
            (&(length + 4).to_be_bytes()[..], "the size counts its own four bytes".to_owned()),
            (&(length - 1).to_be_bytes(), format!("the size is {}, but the message has {length} bytes", length - 1)),
            (&[0; 4], format!("the size is 0, but the message has {length} bytes")),
            (&length.to_le_bytes(), "the size is little-endian".to_owned()),
            (&[], "the size before the message is missing".to_owned()),
        ] {
            let request = (side == "broker").then(|| frame(&[REQUEST]));
            let capture = capture(&request.into_iter().chain([[size, message].concat()]).collect::<Vec<_>>());
            assert!(is_read_again(&capture), "{mistake}");
            let found = findings(capture);
            assert_eq!([&found[0]["side"], &found[0]["repairs"][0][0]["text"]], [side, &mistake]);
        }
    }
}

#[test]
fn a_size_that_counts_itself_leaves_the_next_message_whole() {
    let answer = |id| [b"\0\0\0\x10\0\0\0", &[id][..], b"\0\0\x01\0\0\0\0\0"].concat();
    let second = frame(&[&REQUEST[..7], b"\x02", &REQUEST[8..]]);
    let found = findings(capture(&[frame(&[REQUEST]), answer(1), second, answer(2)]));
    assert_eq!(found[0]["headline"], "broker 10.0.0.1:9092 sent 2 malformed ApiVersions v4 responses");
    assert_eq!(found[0]["summary"], "The size counts its own four bytes.");
}

#[test]
fn a_compact_client_id_is_named() {
    let capture = capture(&[frame(&[&REQUEST[..8], b"\x05", &REQUEST[10..]]), frame(&[RESPONSE])]);
    assert!(is_read_again(&capture));
    let found: Vec<_> = findings(capture).into_iter().filter(|it| it["side"] == "client").collect();
    let mistake = "the length of clientId is compact (an unsigned varint of N + 1) instead of an int16";
    assert_eq!(found[0]["repairs"][0][0]["text"], mistake);
}

#[test]
fn a_pasted_response_belongs_to_the_request_before_it() {
    // A response with the correlation id 11 also reads as a Produce v11 request.
    let request = frame(&[b"\0\x0e\0\x05\0\0\0\x0b\0\x03kgo\0\x02g\0\0\0\x05\x02m\0\x09consumer\x06range\x01\0"]);
    let response = frame(&[b"\0\0\0\x0b\0\0\0\0\0\0\0\x09consumer\x06range\x01\0"]);
    let lines = run(&["explain", "--format=json"], pasted(&[request, response]));
    let second: Value = serde_json::from_str(lines.lines().nth(1).unwrap()).unwrap();
    assert_eq!([&second["api"], &second["type"]], ["SyncGroup", "response"]);
}

#[test]
fn pasted_pairs_are_checked() {
    // DeleteGroups v0 for "a", with a result for "b".
    let request = frame(&[b"\0\x2a\0\0\0\0\0\x07\0\x04shop\0\0\0\x01\0\x01a"]);
    let response = |group: &[u8]| frame(&[b"\0\0\0\x07\0\0\0\0\0\0\0\x01\0\x01", group, b"\0\0"]);
    let explain = |group| run(&["explain"], pasted(&[request.clone(), response(group)]));
    let violations = |text: &str| text.lines().filter(|line| line.starts_with(['e', 'w', 'n'])).count();
    assert!(violations(&explain(b"b")) > 0 && !explain(b"b").contains("0.0.0.0"), "{}", explain(b"b"));
    assert!(explain(b"b").contains("error: the broker misnamed a result of DeleteGroups. "));
    assert_eq!(violations(&explain(b"a")), 0);
}

#[test]
fn valid_frames_are_never_split_elsewhere() {
    // The correlation id equals the size, so the first ten bytes are also a Heartbeat response without a size.
    let request = |id: u8| frame(&[b"\0\x0c\0\x01\0\0\0", &[id], b"\0\x04shop\0\x01g\0\0\0\x01\0\x01m"]);
    let response = |id: u8| frame(&[b"\0\0\0", &[id], &[0; 6]]);
    let found = findings(capture(&[[request(10), request(40)].concat(), [response(10), response(40)].concat()]));
    assert_eq!(found, [Value::Null; 0]);
}

#[test]
fn check_shows_no_bytes_that_may_be_records() {
    let produce =
        b"\0\0\0\x03\0\0\0\x02\0\x04shop\xff\xff\0\x01\0\0\x03\xe8\0\0\0\x01\0\x01t\0\0\0\x01\0\0\0\0\0\0\0\0ZZZ";
    let text = run(&["check", "-q", "-"], capture(&[frame(&[produce])]));
    assert!(text.contains("3 bytes are left") && !text.contains("5a"), "{text}");
}

#[test]
fn a_request_with_one_mistake_is_not_taken_for_a_response() {
    let text = run(&["explain"], "00000017000c000100000002000473686f70ffff0000000100016d");
    assert!(text.starts_with("HeartbeatRequest") && text.contains("groupId is null"), "{text}");
}

/// Brokers close the connection after a malformed request, so a broken client repeats its mistake on ever new ones.
#[test]
fn the_search_for_repairs_has_a_budget_for_the_whole_run() {
    let folder = tempfile::TempDir::new().unwrap();
    let path = folder.path().join("reconnects.pcapng");
    let mut capture = kafkascope_testing::capture::Capture::new(&[]);
    for generation in 0..100_u32 {
        // Heartbeat v0, with an int32 as the length of its member id.
        let body = [b"\0\x01g", &generation.to_be_bytes()[..], b"\0\0\0\x06member"].concat();
        let request = crate::frame(&[b"\0\x0c\0\0\0\0\0\x01\0\x01c", &body]);
        capture.push(kafkascope_protocol::protocol::Side::Request, &request, &[]);
        capture.reconnect();
    }
    std::fs::write(&path, &capture.bytes).unwrap();
    let run = |arguments: &[&str]| {
        let output = crate::kafkascope(arguments).arg(&path).output().unwrap();
        [output.stdout, output.stderr].map(|text| String::from_utf8(text).unwrap())
    };
    let [trees, notes] = run(&["show", "--jobs", "1"]);
    assert_eq!((trees.matches("of memberId is an int32").count(), trees.matches("wasn't searched").count()), (16, 84));
    assert!(notes.contains("84 malformed messages not searched for a repair"), "{notes}");
    assert_eq!(run(&["show", "--jobs", "4"]), [trees, notes]);
    assert!(run(&["show", "-m", "100"])[0].contains("is an int32"));
    assert!(run(&["check"])[0].contains("100 malformed"));
    assert!(run(&["export"])[1].contains("100 messages with faults"));
    assert!(!run(&["export", "--table=messages"])[1].contains("repair"));
}

/// Three pipelined exchanges, with a change to the first request or response.
fn with_changed_frame(side: &str, change: impl Fn(Vec<u8>) -> Vec<u8>) -> Vec<Value> {
    let request = |id: u8| frame(&[b"\0\x0c\0\x01\0\0\0", &[id], b"\0\x04shop\0\x01g\0\0\0\x01\0\x01m"]);
    let response = |id: u8| frame(&[b"\0\0\0", &[id], &[0; 6]]);
    let mut frames = vec![request(101), response(101)];
    if side == "client" {
        frames.push([change(request(102)), request(103), request(104)].concat());
    } else {
        frames.push([102, 103, 104].map(request).concat());
        frames.push([change(response(102)), response(103), response(104)].concat());
    }
    findings(capture(&frames)).into_iter().filter(|finding| !finding["side"].is_null()).collect()
}

#[test]
fn a_size_that_takes_in_later_messages_is_named() {
    for (side, length) in [("client", 24_u32), ("broker", 10)] {
        for size in [length + 1, length + 9, 3000] {
            let found = with_changed_frame(side, |frame| [&size.to_be_bytes(), &frame[4..]].concat());
            let mistake = format!("the size is {size}, but the message has {length} bytes");
            assert_eq!([&found[0]["side"], &found[0]["repairs"][0][0]["text"]], [side, &mistake]);
            assert!(found.len() == 1 && found[0]["severity"] != "note", "{found:?}");
        }
    }
}

#[test]
fn stray_bytes_that_look_like_a_size_invent_no_message() {
    for side in ["client", "broker"] {
        // 28 and 14 are the lengths of the whole frames.
        for size in [5_u32, 14, 20, 28, 5000] {
            let found = with_changed_frame(side, |frame| [&size.to_be_bytes(), &frame[..]].concat());
            let names: Vec<_> = found.iter().map(|finding| [&finding["name"], &finding["side"]]).collect();
            assert_eq!(names, [["lost-framing", side]], "{size}");
        }
    }
}

#[test]
fn a_response_whose_correlation_id_looks_like_an_api_stays_a_response() {
    let partition = "00000000 0000 00000000000004d2 ffffffffffffffff 0000000000000000";
    let text = run(&["explain"], format!("00000036 00010004 00000001 0006 6f7264657273 00000001 {partition} 00000000"));
    assert!(text.starts_with("ProduceResponse"), "{text}");
}
