//! Bytes as people have them: torn, cut, annotated, or without their start.

use kafkascope_paste::explain::{Finding, Hint, explain};
use kafkascope_paste::notation::read_log;
use kafkascope_protocol::protocol::{ApiKey, Catalog, Side};
use kafkascope_testing::capture::Capture;
use kafkascope_testing::{data, hex};
use serde_json::Value;

use crate::{frame, kafkascope};

/// A Metadata v1 request of the client "till" for the topic "refunds".
const METADATA: &str = "0000001b 0003 0001 00000007 0004 74696c6c 00000001 0007 726566756e6473";

/// Standard output and standard error.
fn run(arguments: &[&str], input: impl Into<Vec<u8>>) -> (String, String) {
    let output = kafkascope(arguments).write_stdin(input).output().unwrap();
    (String::from_utf8(output.stdout).unwrap(), String::from_utf8(output.stderr).unwrap())
}

fn json_lines(input: impl Into<Vec<u8>>) -> Vec<Value> {
    run(&["explain", "--format=json"], input).0.lines().map(|line| serde_json::from_str(line).unwrap()).collect()
}

fn with_length(bytes: &[u8]) -> Vec<u8> {
    frame(&[bytes])
}

/// A message of format 0 without a key, from its checksum on.
fn legacy_message(value: &[u8]) -> Vec<u8> {
    let checked = [hex("00 00 ffffffff"), with_length(value)].concat();
    [crc32fast::hash(&checked).to_be_bytes().to_vec(), checked].concat()
}

/// The body of a Produce v2 request with one message for "refunds".
fn produce_body(value: &[u8]) -> Vec<u8> {
    let messages = [vec![0; 8], with_length(&legacy_message(value))].concat();
    [hex("0001 00000bb8 00000001 0007 726566756e6473 00000001 00000000"), with_length(&messages)].concat()
}

fn produce(correlation_id: u32, value: &[u8]) -> Vec<u8> {
    frame(&[&hex(&format!("0000 0002 {correlation_id:08x} 0004 74696c6c")), &produce_body(value)])
}

fn capture(requests: &[&[u8]]) -> Vec<u8> {
    let mut capture = Capture::new(&[]);
    for request in requests {
        capture.push(Side::Request, request, &[]);
    }
    capture.reconnect();
    capture.bytes
}

#[test]
fn a_pasted_request_is_found_wherever_the_one_before_it_breaks_off() {
    let catalog = Catalog::builtin();
    let torn = produce(6, &[b'x'; 60]);
    let end_of_header = 18;
    for next in [produce(7, &[b'y'; 60]), hex(METADATA)] {
        for length in end_of_header..torn.len() {
            let bytes = [&torn[..length], &next, &hex(METADATA)].concat();
            for hint in [Hint::None, Hint::Request] {
                let found: Vec<_> = explain(&catalog, &bytes, &hint).unwrap().collect();
                let ends: Vec<_> = found.iter().map(|message| message.end).collect();
                assert_eq!(ends, [length, length + next.len(), bytes.len()], "{hint:?}");
                assert!(found[0].remarks[0].starts_with(&format!("the request breaks off after {length} bytes")));
                std::assert_matches!(found[0].finding, Finding::Message { key: ApiKey::PRODUCE, version: 2, .. });
            }
        }
    }
}

#[test]
fn captures_say_where_the_new_request_begins() {
    let torn = produce(6, &[b'x'; 200]);
    // The first request gets all its bytes from the long one, and stays unfinished after the short one.
    for (next, name) in [(produce(7, &[b'y'; 200]), "Produce v2"), (hex(METADATA), "Metadata v1")] {
        let expected =
            format!("the request breaks off after 100 bytes, where a new {name} request (correlation id 7) begins");
        let capture = capture(&[&produce(5, b"first"), &torn[..100], &next]);
        let (tree, _) = run(&["show", "-m", "2", "-"], capture.clone());
        assert!(tree.contains(&format!("mistake: {expected}\n")), "{tree}");
        let (findings, _) = run(&["check", "--format=json", "-"], capture);
        assert!(findings.contains(&expected.replacen("the", "The", 1)), "{findings}");
    }
}

#[test]
fn a_request_in_the_value_of_a_record_is_only_data() {
    let sound = produce(6, &hex(METADATA));
    let with_surplus = frame(&[&sound[4..], b"\x01\x02"]);
    for bytes in [sound, with_surplus] {
        let (out, err) = run(&["explain"], bytes);
        assert!(out.matches(" message v").count() == 1 && !(out + &err).contains("breaks off"), "{err}");
    }
}

#[test]
fn a_sound_header_is_believed_whatever_follows() {
    let catalog = Catalog::builtin();
    let mut random = fastrand::Rng::with_seed(1);
    let anonymous = hex("00000011 0003 0001 00000007 ffff 00000001 000161");
    for (request, api) in [(produce(6, b"paid"), ApiKey::PRODUCE), (anonymous, ApiKey::METADATA)] {
        for length in 1..40 {
            let bytes: Vec<u8> = request.iter().copied().chain((0..length).map(|_| random.u8(..))).collect();
            for hint in [Hint::None, Hint::Request] {
                let first = explain(&catalog, &bytes, &hint).unwrap().next().unwrap();
                let is_right =
                    matches!(first.finding, Finding::Message { key, fit, .. } if key == api && fit.layout.has_size);
                assert!(is_right, "{bytes:02x?}: {:?}", first.remarks);
            }
        }
    }
}

#[test]
fn a_request_that_lost_a_byte_keeps_its_api() {
    let catalog = Catalog::builtin();
    let request = hex(METADATA);
    // Without the low byte of its key, nothing says what it is.
    for lost in (4..request.len()).filter(|offset| *offset != 5) {
        let bytes = [&request[..lost], &request[lost + 1..]].concat();
        let first = explain(&catalog, &bytes, &Hint::None).unwrap().next().unwrap();
        std::assert_matches!(
            first.finding,
            Finding::Message { key: ApiKey::METADATA, .. },
            "{lost}: {:?}",
            first.remarks
        );
        if [4, 6, 12].contains(&lost) {
            assert!(first.guessed && first.remarks[0].starts_with("a byte of the header is missing"), "{lost}");
        }
    }
}

#[test]
fn a_body_is_named_if_a_checksum_or_its_texts_prove_it() {
    // FindCoordinator v1: no error, and node 2 at kafka-2.internal:9092.
    let coordinator = hex("00000064 0000 ffff 00000002 0010 6b61666b612d322e696e7465726e616c 00002384");
    // OffsetCommit v2: group "tills", generation 4, member "till-1", and offset 42 of "refunds".
    let commit = hex("0005 74696c6c73 00000004 0006 74696c6c2d31 ffffffffffffffff 00000001 0007 726566756e6473 \
                      00000001 00000000 000000000000002a 0000");
    for (body, schema) in [(produce_body(b"paid"), "ProduceRequest"), (commit, "OffsetCommitRequest")] {
        let [line] = json_lines(body).try_into().unwrap();
        assert_eq!((&line["schema"], &line["guessed"]), (&schema.into(), &true.into()));
        assert_eq!(line["faults"], serde_json::json!([]));
    }
    // Its throttle time may as well be a correlation id.
    let (_, err) = run(&["explain"], coordinator);
    assert!(err.contains("FindCoordinatorResponse v"), "{err}");
}

#[test]
fn a_body_that_fits_several_messages_gets_the_candidates() {
    // A list of two names.
    let (out, err) = run(&["explain"], hex("00000002 0005 74696c6c73 0007 726566756e6473"));
    assert!(out.is_empty() && err.contains("could be a body without a header, such as "), "{out}{err}");
    for name in ["MetadataRequest", "DescribeGroupsRequest", "DeleteGroupsRequest"] {
        assert!(err.contains(&format!("(--as {name}:")), "{err}");
    }
}

#[test]
fn a_batch_without_its_start_is_found_by_its_checksum() {
    let samples = data::<Value>("oracle/nested.jsonl.gz");
    let sample = samples.iter().find(|sample| sample["kind"] == "control-batch").unwrap();
    let batch = hex(sample["hex"].as_str().unwrap());
    for lost in [8, 12, 16, 17] {
        let (out, err) = run(&["explain", "-q", "--format=json"], &batch[lost..]);
        let line: Value = serde_json::from_str(&out).unwrap();
        assert_eq!((&line["records"][0]["crc"], &line["guessed"]), (&sample["batches"][0]["crc"], &true.into()));
        assert!(err.contains(&format!("a record batch (magic 2) without its first {lost} bytes")), "{err}");
    }
    let mut message = legacy_message(b"paid");
    assert_eq!(json_lines(message.clone())[0]["records"][0]["records"][0]["value"], "paid");
    message[0] ^= 1;
    assert!(!run(&["explain"], message).1.contains("checksum"));
}

#[test]
fn a_paste_that_ends_in_dots_is_only_cut() {
    let digits = "0000001b0003000100000007000474696c6c000000010007726566";
    let escapes = r"\x00\x00\x00\x1b\x00\x03\x00\x01\x00\x00\x00\x07\x00\x04till\x00\x00\x00\x01\x00\x07ref";
    for paste in [
        format!("{digits}..."),
        format!("{digits}7…"),
        format!("b'{escapes}...'"),
        format!("\"{escapes}\"..."),
        "AAAAGwADAAEAAAAHAAR0aWxsAAAAAQAHcmVmd...".to_owned(),
        format!("{:?}", hex(digits)).replace(']', ", ...]"),
    ] {
        let [line] = json_lines(paste.clone()).try_into().unwrap();
        let causes: Vec<_> = line["faults"].as_array().unwrap().iter().map(|fault| &fault["cause"]).collect();
        assert_eq!((&line["size"], causes), (&27.into(), vec![&"the rest was not printed".into(); 2]), "{paste}");
        let (tree, _) = run(&["explain"], paste);
        assert!(
            tree.contains("expected 4 more bytes, found the end of the paste") && !tree.contains("wrong"),
            "{tree}"
        );
    }
    // One more byte isn't enough for this length.
    let (tree, _) = run(&["explain"], format!("<Buffer {digits} ... 1 more byte>"));
    assert!(tree.contains("the size is wrong"), "{tree}");
}

#[test]
fn words_may_follow_the_numbers_of_an_array() {
    let parts = |text: &str| -> Vec<Vec<u8>> {
        read_log(text.as_bytes()).map_or_default(|(log, _)| log.parts.into_iter().map(|part| part.bytes).collect())
    };
    for text in [
        "[\n 0, 0, 0, 10,  size (in bytes)\n 0, 18,  add: api key\n 0, 0,\n 0, 0, 0, 97, 'a'\n 255, 255\n]",
        "let frame = [\r\n0,  size\r\n0,\r\n0,\r\n10,\r\n0, it's the key\r\n18,\r\n0,\r\n0,\r\n0,\r\n0,\r\n0,\r\n97,\r\n-1,\r\n-1 null\r\n];",
    ] {
        assert_eq!(parts(text), [hex("0000000a 0012 0000 00000061 ffff")], "{text}");
    }
    // Each of these words may stand for a byte.
    for text in
        ["[\n 0, 0, 0, size,\n 0, 18,\n 0, 0\n]", "[\n 0, 0, 0, 10,\n 0, 18, 0, key\n]", "[\n 0, size, 4\n 0, 18\n]"]
    {
        assert!(parts(text).is_empty(), "{text}");
    }
}

#[test]
fn text_of_tools_without_bytes_gets_the_way_to_them() {
    for (text, advice) in [
        ("09:15:01.5 IP 10.1.1.2.50100 > 10.1.1.9.9092: Flags [P.], seq 1:32, ack 1, win 502, length 31", "tcpdump -x"),
        ("Kafka (Metadata v1 Request)\n    Length: 27\n    API Key: Metadata (3)\n", "tshark -x"),
        ("    4   0.000412 10.1.1.2 → 10.1.1.9 Kafka 97 Kafka Metadata v1 Request", "tshark -x"),
        ("T 10.1.1.2:50100 -> 10.1.1.9:9092 [AP] #4\n  ..............till......refunds", "ngrep -x"),
        ("baseOffset: 0 lastOffset: 2 count: 3 baseSequence: 0 lastSequence: 2", "--as record-batch"),
    ] {
        let (out, err) = run(&["explain"], text);
        assert!(out.is_empty() && err.contains(advice) && !err.contains("bad hex"), "{text}: {err}");
    }
    let with_bytes = format!("Kafka (Metadata v1 Request)\n{METADATA}\n");
    assert_eq!(json_lines(with_bytes)[0]["api"], "Metadata");
}

#[test]
fn a_response_with_a_small_correlation_id_is_no_produce_request() {
    // SyncGroup v1 with an assignment of "refunds", and InitProducerId v1 for the first producer.
    let assignment = "0000 00000001 0007 726566756e6473 00000001 00000000 00000000";
    let sync = frame(&[&hex("00000004 00000000 0000"), &with_length(&hex(assignment))]);
    let producer_id = hex("00000016 00000003 00 00000000 0000 0000000000000000 0000 00");
    for response in [sync, producer_id] {
        assert_eq!(json_lines(response)[0]["type"], "response");
    }
}

/// The mistake in each member makes the decoder find many faults. They mustn't outweigh a size that matches.
#[test]
fn a_marker_before_a_struct_in_each_element_is_one_mistake() {
    let member = |number: u8| {
        let ids = format!("05 6d656d3{number} 00 00000003 05 74696c6c 0a 2f31302e312e312e32 02 08 726566756e6473");
        format!("{ids} 01 02 0102030405060708090a0b0c0d0e0f10 08 726566756e6473 02 0000000{number} 00 00 00")
    };
    let group = "0000 00 06 74696c6c73 07 537461626c65 00000003 00000003 07 73696d706c65";
    let members = [1, 2, 3].map(member).concat();
    let response = frame(&[&hex(&format!("00000007 00 00000000 02 {group} 04 {members} 80000000 00 00"))]);
    let (tree, _) = run(&["explain", "--response-of", "ShareGroupDescribe:1"], response);
    let mistake = "mistake: there is a surplus marker byte before groups[0].members[0].assignment, which isn't a \
                   nullable struct (and likewise in 2 more elements)";
    assert!(tree.contains(mistake), "{tree}");
}
