//! Malformed messages and their repairs.

use kafkascope_base::text::spaced_hex;
use kafkascope_index::MessageBuffer;
use kafkascope_protocol::encode::{Record, RecordBatch};
use kafkascope_protocol::protocol::{ApiKey, Catalog};
use kafkascope_testing::capture::pcapng;
use kafkascope_testing::twins::{SECRETS, connect};

use super::{MONOCHROME, TestUi, read, with_ui};

fn with_message(name: &str, number: u64, test: impl FnOnce(&mut TestUi)) {
    with_ui(&kafkascope_testing::capture_path(name), (160, 45), MONOCHROME, |ui| {
        ui.press(&format!(r#": "{number}" enter"#));
        test(ui);
    });
}

#[test]
fn switches_to_the_repaired_tree_and_back() {
    with_message("wrong-compact-length", 2, |ui| {
        let mistake = "the compact length of apiKeys is N instead of N + 1, and 3 elements follow";
        ui.assert_shown(&[&format!("mistake (R repairs it): {mistake}; expected 04 at 0x000a")]);
        ui.assert_shown(&["2 elements", "4915200"]);
        ui.press("R");
        assert_eq!(ui.notice(), format!("repair 1 of 1: {mistake}"));
        ui.assert_shown(&["#2 repaired", "repaired frame", "3 elements"]);
        ui.press("R");
        ui.assert_shown(&["the message as it was sent", "2 elements"]);
        ui.press("K R");
        assert_eq!(ui.notice(), "there is no repair for this message");
    });
}

#[test]
fn goes_to_the_wrong_byte_and_marks_what_follows() {
    for size in [(80, 24), (120, 35)] {
        with_ui(&kafkascope_testing::capture_path("wrong-compact-length"), size, MONOCHROME, |ui| {
            ui.press("e");
            assert_eq!((ui.app.list().selected(), ui.app.message().shown().unwrap().hex.cursor), (Some(2), 0x0a));
            ui.assert_shown(&["! length", "00!03", "? ApiKey", "R repairs it", "1 fault"]);
            assert!(!ui.text().contains("? ErrorCode"), "{}", ui.text());
            ui.press("e");
            assert_eq!(ui.notice(), "no later faults or errors");
            ui.press("enter j j");
            ui.assert_shown(&["N instead of N + 1"]);
        });
    }
}

#[test]
fn finds_faults_in_records() {
    let original = kafkascope_testing::capture_path("44-java-none");
    let catalog = Catalog::builtin();
    let index = read(&catalog, &original);
    let is_produce =
        |number: &u64| index.message(*number, &mut MessageBuffer::default()).unwrap().key() == Some(ApiKey::PRODUCE);
    let number = (1..=index.len()).find(is_produce).unwrap();
    let frame = index.message(number, &mut MessageBuffer::default()).unwrap().frame.to_vec();
    let mut bytes = std::fs::read(original).unwrap();
    // This byte is in the last record, so the CRC of its batch is wrong.
    let start = bytes.windows(frame.len()).position(|window| window == frame).unwrap();
    bytes[start + frame.len() - 5] ^= 1;
    let file = tempfile::NamedTempFile::new().unwrap();
    std::fs::write(&file, bytes).unwrap();
    with_ui(file.path(), (160, 45), MONOCHROME, |ui| {
        for (from, key) in [(number - 1, "e"), (number + 1, "E")] {
            ui.press(&format!(r#": "{from}" enter {key}"#));
            assert_eq!(ui.app.list().selected(), Some(number));
            ui.assert_shown(&["fault (R tries repairs): expected checksum"]);
        }
    });
}

#[test]
fn repairs_a_checksum_unless_it_is_withheld() {
    let harmless = RecordBatch::new(0, 0, vec![Record { value: Some(b"first".into()), ..Record::default() }]).encode();
    let right = spaced_hex(&harmless[17..21]);
    let frames = [harmless, connect::batch(SECRETS[0], 0)].map(|mut batch| {
        batch[17..21].reverse();
        connect::produce(1, 9, &batch)
    });
    let file = tempfile::NamedTempFile::new().unwrap();
    std::fs::write(&file, pcapng(&frames, &[])).unwrap();
    with_ui(file.path(), (200, 45), MONOCHROME, |ui| {
        ui.press("g g R");
        let mistake = format!("topicData[0].partitionData[0].records[0].crc should be {right}, but is little-endian");
        assert_eq!(ui.notice(), format!("repair 1 of 1: {mistake}"));
        ui.assert_shown(&["#1 repaired", "(valid)"]);
        ui.press("G R");
        assert_eq!(ui.notice(), "there is no repair for this message");
    });
}
