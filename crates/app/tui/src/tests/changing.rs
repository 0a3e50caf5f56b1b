//! `:set`. Message 20 of the tour has the controller's id at 0x28, and the host `127.0.0.1` at 0x31.

use std::collections::HashSet;
use std::sync::Arc;

use kafkascope_inspect::change::{Target, changed};
use kafkascope_inspect::decoded::DecodedMessage;
use kafkascope_protocol::dissect::{DecodeOptions, Member, NodeKind, Span, Value, Verdict};
use kafkascope_render::json_import::message_from_json;
use serde_json::json;

use super::{MONOCHROME, TestUi, capture, catalog, decode_all, decoding_of, root, with_ui};

fn with_message(number: u64, test: impl FnOnce(&mut TestUi, &[u8])) {
    with_ui(&capture("tour.pcapng"), (120, 35), MONOCHROME, |ui| {
        ui.press(&format!(r#": "{number}" enter L"#));
        let original = ui.shown().message.frame.clone();
        test(ui, &original);
    });
}

fn set(ui: &mut TestUi, field: &str, value: &str) {
    ui.press("g g");
    ui.enter(&format!("//^{field}$/"));
    ui.enter(&format!(":set {value}"));
}

#[test]
fn changes_add_up_until_escape() {
    with_message(20, |ui, original| {
        set(ui, "Host", r#""kafka""#);
        set(ui, "ControllerId", "258");
        let expected =
            [&[0, 0, 0, 63], &original[4..0x2a], &[1, 2], &original[0x2c..0x31], b"\x06kafka", &original[0x3b..]];
        assert_eq!(ui.shown().message.frame, expected.concat());
        assert_eq!(ui.notice(), "the copy differs at [0x0003, 1B] [0x002a, 2B] [0x0031, 6B]");
        ui.assert_shown(&["#20 changed copy", "9 bytes changed, 4 bytes shorter", "*Host", " Port"]);
        assert_eq!([ui.copied("c h"), ui.copied("c j")], ["00 00 01 02", "258"]);
        set(ui, "Host", "127.0.0.1");
        assert_eq!(ui.notice(), "the copy differs at [0x002a, 2B]");
        ui.press("esc");
        assert_eq!(ui.shown().message.frame, original);
        assert!(!ui.text().contains("changed"), "{}", ui.text());
    });
}

#[test]
fn nothing_follows_a_change_of_bytes() {
    with_message(20, |ui, original| {
        ui.enter(":0x31");
        ui.enter(":set 09");
        assert_eq!(ui.shown().message.frame, [&original[..0x31], &[9], &original[0x32..]].concat());
        ui.assert_shown(&[r#""127.0.0.""#, "N instead of N + 1"]);
        ui.press("esc V l");
        ui.enter(":set 04 00 ff");
        assert_eq!(ui.shown().message.frame, [&original[..0x31], &[4, 0, 0xff], &original[0x33..]].concat());
        assert!(ui.shown().message.tree.verdict().is_malformed());
    });
}

/// The encoder builds the same message from its JSON, in another way.
#[test]
fn lengths_and_checksums_are_those_of_the_encoder() {
    let long = "x".repeat(200);
    for (value, text) in
        [(json!(long), format!("{long:?}")), (json!(null), "null".to_owned()), (json!(""), "\"\"".to_owned())]
    {
        with_message(280, |ui, _| {
            let mut json: serde_json::Value = serde_json::from_str(&ui.copied("c m")).unwrap();
            json["body"]["topicData"][0]["partitionData"][0]["records"][0]["records"][0]["value"] = value;
            set(ui, "value", &text);
            assert_eq!(ui.shown().message.frame, message_from_json(catalog(), &mut json).unwrap().frame);
        });
    }
}

#[test]
fn request_is_read_as_its_changed_header_says() {
    with_message(280, |ui, _| {
        set(ui, "request_api_version", "7");
        ui.assert_shown(&["#280 changed copy: ProduceRequest v7"]);
    });
}

#[test]
fn says_why_a_change_is_refused() {
    with_message(280, |ui, original| {
        for (field, value, expected) in [
            ("Acks", "40000", "Acks (int16) takes a number from -32768 to 32767"),
            ("Acks", r#""orders""#, "Acks (int16) takes a number from -32768 to 32767"),
            ("key", "04 00", "key (bytes) takes text in quotes, or hex digits after 0x"),
            (
                "TopicData",
                "null",
                "TopicData ([]TopicProduceData) can't be null in this version; set its bytes to try that",
            ),
            ("Frame", "1", "Frame has no value to set; select a field, or set its bytes"),
        ] {
            set(ui, field, value);
            assert_eq!((ui.notice(), &*ui.shown().message.frame), (expected, original));
        }
        ui.press(r#": "293" enter tab"#);
        ui.enter(":set 00");
        assert_eq!(ui.notice(), "#293 has withheld bytes; use --show-secrets to change it");
    });
}

#[test]
fn searches_stay_in_the_copy_and_leaving_it_says_so() {
    with_message(280, |ui, _| {
        ui.enter("/key-37");
        ui.press("tab o o");
        ui.enter(":set 41");
        ui.press("e");
        // The CRC is before the changed byte.
        assert_eq!((ui.shown().message.reference(), ui.shown().hex.cursor), ("#280 changed copy".to_owned(), 0x50));
        assert!(!ui.text().contains("????"), "{}", ui.text());
        ui.enter("/Metadata");
        assert_eq!(ui.notice(), "Metadata not found in this copy");
        ui.press("8 s");
        ui.assert_shown(&["this table as CSV"]);
        ui.press("esc 1 j");
        assert_eq!(ui.notice(), "the changed copy was discarded");
    });
}

#[test]
fn copy_with_a_secret_is_not_saved_as_a_capture() {
    let mut options = super::options();
    options.decoding.show_secrets = true;
    let mut ui = super::start_ui(&options, &capture("tour.pcapng"), (120, 35));
    ui.press(r#": "293" enter L"#);
    set(&mut ui, "client_id", "other");
    ui.press("s m p");
    assert_eq!(ui.notice(), "the copy has a secret, which a saved capture must not have; b saves its bytes");
}

#[test]
fn copy_is_saved_in_each_format() {
    let folder = tempfile::tempdir().unwrap();
    with_message(20, |ui, _| {
        set(ui, "Host", "kafka");
        let [bytes, pcapng, texts @ ..] = ["b", "p", "j", "m", "t"].map(|letter| {
            let path = folder.path().join(letter);
            ui.press(&format!("s m {letter}"));
            ui.enter(path.to_str().unwrap());
            path
        });
        let copy = &ui.shown().message;
        assert_eq!(std::fs::read(bytes).unwrap(), copy.frame);
        let saved = decode_all(&pcapng, DecodeOptions::new(catalog())).last().unwrap();
        assert_eq!((&saved.frame, saved.label()), (&copy.frame, copy.label()));
        for path in texts {
            let json: serde_json::Value = serde_json::from_slice(&std::fs::read(path).unwrap()).unwrap();
            assert!(json.to_string().contains(r#":"kafka""#), "{json}");
        }
    });
}

/// The texts and bytes of all fields, which no length or checksum is among.
fn contents<'m>(message: &'m DecodedMessage<'_>) -> Vec<(u32, &'m [u8])> {
    let leaves = (0..).zip(message.tree.nodes()).filter(|(_, node)| node.is_leaf());
    leaves.filter_map(|(node, _)| Some((node, message.content(node)?))).collect()
}

/// Each field is tried once for each version and codec: in headers, tagged fields, payloads, all record formats, Avro
/// and Protobuf.
#[test]
fn any_field_can_be_set_without_harm_to_the_others() {
    let names =
        ["tour.pcapng", "39-java-0.9.0.1-gzip.pcap", "39-sarama-0.10.pcap", "44-franz-zstd.pcap", "44-sarama-lz4.pcap"];
    let mut problems = Vec::new();
    let mut count = 0;
    for path in names.map(capture).into_iter().chain([root().join("tests/data/values/values.pcapng.gz")]) {
        let decoding = decoding_of(&path);
        let mut tried = HashSet::new();
        for message in decode_all(&path, decoding) {
            if message.tree.verdict() != Verdict::Sound || !message.faults().is_empty() || message.contains_secret(0) {
                continue;
            }
            for (node, found) in (0..).zip(message.tree.nodes()) {
                let NodeKind::Value(Member::Field(field)) = found.kind else { continue };
                if tried.insert((std::ptr::from_ref(field), found.span.buffer > 0)) {
                    problems
                        .extend(try_field(&message, node, decoding).err().map(|why| format!("{}: {why}", field.path)));
                    count += 1;
                }
            }
        }
    }
    assert!(problems.is_empty() && count > 1000, "{count} {problems:#?}");
}

/// A number is set to itself, and a text gets so long that the varints around it grow.
fn try_field(
    message: &Arc<DecodedMessage<'static>>,
    node: u32,
    decoding: DecodeOptions<'static>,
) -> Result<(), String> {
    let set = |text: &str| changed(message, Target::Field(node), text, decoding, &Arc::default());
    let name = message.name(node);
    // These decide how other fields are read.
    let selects_schema =
        ["ProtocolType", "ProtocolName", "Name", "Topic", "type_url", "key", "ChannelBindingFlag"].contains(&&*name);
    let long = "x".repeat(200);
    let is_right = match message.value(node) {
        Some(Value::Int(number)) => set(&number.to_string())?.frame == message.frame,
        Some(Value::Uint(number)) => set(&number.to_string())?.frame == message.frame,
        Some(Value::Float(number)) if !number.is_nan() => set(&number.to_string())?.frame == message.frame,
        Some(Value::Bytes(Some(_))) if name != "value" || message.tree.value_plan(node as usize).is_some() => true,
        Some(Value::String(Some(_)) | Value::Bytes(Some(_))) if !selects_schema => {
            let copy = set(&long)?;
            let mut expected = contents(message);
            expected.iter_mut().find(|(other, _)| *other == node).unwrap().1 = long.as_bytes();
            // Another compressor may write a container with other fields, which shifts the numbers of the nodes.
            let actual = contents(&copy);
            let texts = actual.iter().map(|(_, content)| content);
            copy.faults().is_empty() && texts.eq(expected.iter().map(|(_, content)| content))
        }
        _ => true,
    };
    if is_right { Ok(()) } else { Err(format!("wrong in #{}", message.number)) }
}

/// Changes of any kind, one upon the other, also in messages that earlier ones have made malformed.
#[test]
fn unmarked_bytes_are_always_those_of_the_original() {
    let texts =
        ["0", "-1", "300", "null", "[]", "[1,2]", "\"\"", "\"ü\\n\"", "\"", "ff", "00 01 02", "0x", "é", "1e999"];
    let mut random = fastrand::Rng::with_seed(93);
    let decoding = DecodeOptions::new(catalog());
    for original in decode_all(&capture("44-kafkajs-gzip.pcap"), decoding) {
        let mut message = Arc::clone(&original);
        for _ in 0..8 * kafkascope_testing::thoroughness() {
            let node = random.u32(..message.tree.nodes().len() as u32);
            let target =
                if random.u8(..4) == 0 { Target::Selection(message.span(node).unwrap()) } else { Target::Field(node) };
            let Ok(copy) = changed(&message, target, random.choice(texts).unwrap(), decoding, &Arc::default()) else {
                continue;
            };
            let is_marked = |start| copy.differences().unwrap().touch(Span { buffer: 0, start, len: 1 });
            let mut kept = (0..).zip(&copy.frame).filter(|(offset, _)| !is_marked(*offset));
            let mut old = original.frame.iter();
            assert!(kept.all(|(_, byte)| old.any(|old| old == byte)), "#{}", original.number);
            message = Arc::new(copy);
        }
    }
}
