//! The secrets in Kafka Connect's records are withheld, and all else in them is shown. `secret_twins.rs` tries every output.

use kafkascope_protocol::dissect::BatchInfo;
use kafkascope_protocol::encode::{Record, RecordBatch};
use kafkascope_protocol::protocol::Side;
use kafkascope_testing::capture::pcapng;
use kafkascope_testing::twins::{SECRETS, connect};

use crate::{frame, json_lines, kafkascope};

const SECRET: &str = SECRETS[0];
const NOTE: &str = "secrets of Kafka Connect are masked";

/// What a command prints on standard output and on standard error.
fn run(arguments: &[&str], frames: &[(Side, Vec<u8>)]) -> [String; 2] {
    let output = kafkascope(&[arguments, &["-"]].concat()).write_stdin(pcapng(frames, &[])).output().unwrap();
    [output.stdout, output.stderr].map(|bytes| String::from_utf8_lossy(&bytes).into_owned())
}

#[test]
fn only_the_secrets_are_masked_and_a_note_says_so() {
    let [frames, _] = connect::connections(SECRET);
    let values = |options: &[&str]| {
        let [values, notes] = run(&[&["records", "--format", "value"], options].concat(), &frames);
        (values, notes.contains(NOTE))
    };
    let (shown, has_note) = values(&["--show-secrets"]);
    // Three secrets, in five codecs, two legacy forms and one response.
    assert_eq!((shown.matches(SECRET).count(), has_note), (24, false));
    assert_eq!(values(&[]), (shown.replace(SECRET, &"*".repeat(SECRET.len())), true));

    let [tree, _] = run(&["show", "-m", "1"], &frames);
    assert!(tree.contains(r#"connection.password\":\"****"#) && tree.contains(NOTE), "{tree}");
    let messages = json_lines(run(&["export", "-m", "1"], &frames)[0].clone());
    assert!(messages[0]["_withheld"].as_str().unwrap().starts_with(NOTE));
    assert_eq!(messages[0]["body"]["topicData"][0]["partitionData"][0]["records"][0]["crc"], "<withheld: 4 bytes>");
}

#[test]
fn filters_find_a_secret_only_if_secrets_are_shown() {
    let frames =
        [connect::produce(1, 9, &connect::batch(SECRET, 0)), connect::produce(2, 9, &connect::batch(SECRET, 3))];
    let count = |filter: &str, options: &[&str]| {
        let [lines, _] = run(&[&["list", "--fields", "index", "-f", filter], options].concat(), &frames);
        lines.lines().count()
    };
    let crc = u32::from_be_bytes(connect::batch(SECRET, 0)[17..21].try_into().unwrap());
    for (filter, shown) in [
        (format!("records.value contains {SECRET}"), 2),
        (format!("records.value.key={SECRET}"), 2),
        (format!("frame contains \"{}\"", &SECRET[..8]), 2),
        (format!("records.crc={crc}"), 1),
    ] {
        assert_eq!([count(&filter, &[]), count(&filter, &["--show-secrets"])], [0, shown], "{filter}");
    }
    assert_eq!(count(&format!("records.value contains {}", connect::CLASS), &[]), 2);
    assert_eq!(count("records.value.algorithm=HmacSHA256", &[]), 2);
}

#[test]
fn the_library_masks_the_secrets_until_it_is_asked_for_them() {
    let (_, frame) = connect::produce(1, 9, &connect::batch(SECRET, 0));
    let outputs = |message: &kafkascope::Message| {
        let field = message.field("topicData[0].partitionData[0].records[0].records[1].value").unwrap();
        let content = String::from_utf8(message.content(&field).unwrap_or_default()).unwrap();
        [message.to_string(), message.to_json().to_string(), format!("{field:?}"), content]
    };
    let request = kafkascope::decode_request(&frame).unwrap();
    let in_decimal = format!("{:?}", SECRET.as_bytes()).replace(['[', ']'], "");
    let has_secret = |text: &String| text.contains(SECRET) || text.contains(&in_decimal);
    assert!(!outputs(&request).iter().any(has_secret) && request.to_json().to_string().contains(connect::CLASS));
    assert!(outputs(&request.show_secrets()).iter().all(has_secret));
}

/// Kafka Connect's settings come with their names, so a changed name can't be helped. Any other byte can.
#[test]
fn no_wrong_byte_before_a_value_gives_its_secret_away() {
    let batch = connect::batch(SECRET, 0);
    let (_, frame) = connect::produce(1, 9, &batch);
    let batch_start = memchr::memmem::find(&frame, &batch).unwrap();
    let key = memchr::memmem::find(&frame, b"connector-jdbc").unwrap();
    let after_key = key + "connector-jdbc".len();
    let mut frames = Vec::new();
    for at in (batch_start - 22..key).chain(after_key..after_key + 2) {
        for change in [1, 2, 0x20, 0x7f, 0xfe, 0xff] {
            let mut changed = frame.clone();
            changed[at] = changed[at].wrapping_add(change);
            frames.push((Side::Request, changed.clone()));
            BatchInfo::repair_checksum(&mut changed[batch_start..batch_start + batch.len()]);
            frames.push((Side::Request, changed));
        }
    }
    let in_base64 = |skipped: usize| base64_of(&SECRET.as_bytes()[skipped..skipped + 9]);
    let in_hex = SECRET.bytes().take(6).map(|byte| format!("{byte:02x}")).collect::<Vec<_>>();
    let copies = [SECRET[..6].to_owned(), in_hex.concat(), in_hex.join(" "), in_base64(0), in_base64(1), in_base64(2)];
    for command in ["list", "export", "export --table fields", "records", "show", "check --all", "slice"] {
        let arguments: Vec<&str> = command.split(' ').collect();
        let output = run(&arguments, &frames).concat();
        assert!(output.len() > 500, "{command}: {output}");
        let leak = output.lines().find(|line| copies.iter().any(|copy| line.contains(copy)));
        assert_eq!(leak, None, "{command}");
    }
}

#[test]
fn the_bytes_around_a_mistake_have_no_secret() {
    let value = format!(r#"{{"properties":{{"password":"{SECRET}"}}}}"#);
    // The rows of a dump have 16 bytes, so one of these ends shortly after the start of a row.
    for padding in (0..16).step_by(4) {
        let key = format!("connector-{}", "x".repeat(padding));
        let record = Record { key: Some(key.into()), value: Some(value.clone().into()), ..Record::default() };
        let (side, sound) = connect::produce(1, 9, &RecordBatch::new(0, 0, vec![record]).encode());
        let without_tags = frame(&[&sound[4..sound.len() - 3]]);
        let [shown, withheld] = [&["show", "--show-secrets"][..], &["show"]]
            .map(|command| run(command, &[(side, without_tags.clone())])[0].clone());
        assert!(shown.contains("mistake: ") && withheld.contains("mistake: "), "{withheld}");
        assert!(!withheld.contains("36 6e"), "{withheld}");
    }
}

fn base64_of(bytes: &[u8]) -> String {
    base64::Engine::encode(&base64::engine::general_purpose::STANDARD, bytes)
}
