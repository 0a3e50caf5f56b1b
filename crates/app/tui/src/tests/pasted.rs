//! Bytes without a capture, and opening them or another file from the UI.

use kafkascope_inspect::notation::Notation;
use kafkascope_inspect::pasted::Hints;

use super::*;
use crate::Pasted;
use crate::components::mode::Mode;

/// The frames of some messages of a capture.
fn frames(path: &Path, numbers: &[u64]) -> Vec<u8> {
    let catalog = Catalog::builtin();
    let index = read(&catalog, path);
    let frame = |number: &u64| index.message(*number, &mut MessageBuffer::default()).unwrap().frame.to_vec();
    numbers.iter().flat_map(frame).collect()
}

fn with_pasted(input: impl Into<Vec<u8>>, size: (u16, u16), test: impl FnOnce(&mut TestUi)) {
    let options = options();
    let pasted = Pasted::find("bytes", input.into(), &Hints::default(), options.decoding, &Arc::default());
    let mut ui = TestUi::start(&options, FirstInput::Open(Document::bytes(pasted.unwrap())), size, MONOCHROME);
    ui.settle();
    test(&mut ui);
}

fn cursor(ui: &TestUi) -> (u64, u32) {
    (ui.app.list().selected().unwrap(), ui.app.message().shown().unwrap().hex.cursor)
}

/// An ApiVersions request of version 0.
const REQUEST: &str = "0000000e 0012 0000 00000007 0004 73686f70";
/// An ApiVersions request of version 3, and its response. At offset 0x0a of that, the length of a compact array of two
/// elements is 2 instead of 3.
const MALFORMED: &str = "00000015 0012 0003 00000008 0004 73686f70 00 03 6b73 02 31 00 \
                         0000001a 00000008 0000 02 0003 0000 000c 00 0012 0000 0003 00 00000000 00";

#[test]
fn starts_at_the_wrong_byte_and_repairs_it() {
    with_pasted(MALFORMED, (120, 35), |ui| {
        assert_eq!(cursor(ui), (2, 0x0a));
        ui.assert_shown(&["fault at 0x000a", "mistake: the compact length of apiKeys", "R repair", "read as hex"]);
        ui.press("R");
        ui.assert_shown(&["#2 repaired", "2 elements"]);
        ui.press("R K");
        assert_eq!(cursor(ui), (1, 0));
        assert!(!ui.text().contains("mistake"), "{}", ui.text());
        ui.press("J");
        assert_eq!(cursor(ui), (2, 0x0a));
        ui.press("K e");
        assert_eq!(cursor(ui), (2, 0x0a));
    });
}

#[test]
fn a_window_without_room_for_notes_names_the_mistake() {
    with_pasted(MALFORMED, (100, 12), |ui| ui.assert_shown(&["mistake (R repairs it): the compact length of apiKeys"]));
}

#[test]
fn withheld_bytes_are_not_repaired() {
    // SaslAuthenticate v1, with an int16 as the length of its token.
    let login = b"\0\0\0\x1e\0\x24\0\x01\0\0\0\x02\0\x04shop\0\x0e\0alice\0hunter2";
    with_pasted(login, (160, 45), |ui| {
        ui.press("R");
        assert_eq!(ui.notice(), "a repair could reveal withheld bytes; use --show-secrets");
        assert!(ui.app.message().view.as_ref().unwrap().message.is_as_sent());
    });
}

#[test]
fn a_missing_end_is_no_mistake() {
    let mut frame = frames(&capture("tour.pcapng"), &[5]);
    frame.truncate(frame.len() - 6);
    with_pasted(frame, (120, 35), |ui| {
        assert_eq!(cursor(ui), (1, 0));
        ui.assert_shown(&["! truncated"]);
        assert!(!ui.text().contains("fault at"), "{}", ui.text());
    });
}

#[test]
fn pairs_compares_searches_and_copies() {
    with_pasted(frames(&capture("tour.pcapng"), &[1, 3, 4]), (160, 45), |ui| {
        ui.press("p");
        assert_eq!(ui.notice(), "#1 has no matching request or response in these bytes");
        ui.press("m a j =");
        assert!(ui.notice().ends_with("differences"), "{}", ui.notice());
        ui.press("esc r");
        ui.assert_shown(&["ApiVersionsRequest", "ApiVersionsResponse"]);
        ui.press("esc p");
        assert_eq!(cursor(ui).0, 3);
        ui.assert_shown(&["decoded as the response to the ApiVersions request before it"]);
        ui.press(r#": "1" enter / "metadata.version" enter"#);
        assert_eq!(cursor(ui).0, 3);
        assert_eq!(ui.copied("c v"), "metadata.version");
        assert_eq!(ui.copied("c j"), "\"metadata.version\"");
        let json: serde_json::Value = serde_json::from_str(&ui.copied("c m")).unwrap();
        assert_eq!(json["api"], "ApiVersions");
        assert!(["time", "client", "broker", "latency"].iter().all(|key| json.get(key).is_none()), "{json}");
        ui.press("v");
        ui.assert_shown(&["next value"]);
    });
}

#[test]
fn shows_nothing_that_only_captures_have() {
    with_pasted(REQUEST, (200, 50), |ui| {
        for keys in ["i", "j j l", "tab", "tab"] {
            ui.press(keys);
            for invented in ["1970", "0.0.0.0", "0.000", "Elapsed", "Latency", "packet ", "stream offset"] {
                assert!(!ui.text().contains(invented), "{invented}\n{}", ui.text());
            }
        }
        for keys in [
            "2",
            "3",
            "4",
            "8",
            "Z",
            "z",
            "f",
            "a",
            "S",
            "s",
            "o",
            "t",
            "F",
            r#": "+1s" enter"#,
            r#": "topics" enter"#,
            r#": "filter api=Fetch" enter"#,
        ] {
            ui.press(keys);
            assert!(ui.notice().contains("needs a capture"), "{keys}: {}", ui.notice());
            assert!(matches!(ui.app.mode(), Mode::Normal));
            ui.assert_shown(&["ApiVersionsRequest"]);
        }
    });
}

#[test]
fn opens_a_record_batch() {
    let batch = "00000000000000000000003b00000001020318a2700000000000000000015dff7b063c0000015dff7b063cffffffffffffffff\
                 ffffffffffff0000000112000000010631323300";
    with_pasted(batch, (120, 50), |ui| {
        ui.assert_shown(&["Records", "base_offset"]);
        ui.press("v");
        assert_eq!(ui.copied("c v"), "123");
    });
    // Another value no longer fits the checksum at offset 0x11.
    with_pasted(batch.replace("313233", "313234"), (120, 50), |ui| assert_eq!(cursor(ui), (1, 0x11)));
}

/// Message 293 of `tour.pcapng` has the password `throw-away`.
#[test]
fn secrets_are_neither_shown_nor_found_nor_copied() {
    let frame = frames(&capture("tour.pcapng"), &[293]);
    for input in [Notation::Hex.text(&frame).into_bytes(), frame[4..].to_vec(), frame] {
        with_pasted(input, (200, 60), |ui| {
            ui.press("* i G");
            let text = ui.text();
            assert!(text.contains("withheld") && !text.contains("74 68") && !text.contains("thro"), "{text}");
            ui.press(r#"/ "throw" enter"#);
            assert_eq!(ui.notice(), "throw not found");
            ui.press(r#": "0x1c" enter c h"#);
            assert!(ui.notice().contains("contains a secret"), "{}", ui.notice());
            assert!(!ui.copied("c m").contains("throw"));
        });
    }
}

#[test]
fn shows_the_notes_of_explain() {
    with_pasted("Invalid receive (size = 369295616 larger than 104857600)", (80, 24), |ui| ui.assert_shown(&["TLS"]));
    let response = frames(&capture("tour.pcapng"), &[8]);
    with_pasted(response, (120, 35), |ui| ui.assert_shown(&["! guessed", "probably MetadataResponse v12"]));
    let junk = "0000000c 7fff7fff 7fff7fff 7fff7fff ".repeat(20);
    with_pasted(format!("{REQUEST} {junk}"), (80, 24), |ui| {
        ui.assert_shown(&["bytes 18 to 34: not recognized as a Kafka message", "notes don't fit"]);
    });
}

#[test]
fn pasted_text_is_opened_above_the_capture() {
    with_ui(&capture("tour.pcapng"), (120, 35), MONOCHROME, |ui| {
        ui.paste("quit");
        ui.settle();
        assert!(ui.notice().starts_with("cannot open the pasted text: "), "{}", ui.notice());
        assert!(ui.covered.is_none() && ui.exit.is_none());
        ui.paste("00000000: 0000 000e 0012 0000 0000 0007 0004 7368  ..............sh\r00000010: 6f70  op\r");
        ui.settle();
        assert_eq!(ui.app.message().view.as_ref().unwrap().message.frame.len(), 18);
        ui.press("q");
        ui.assert_shown(&[" 1/341 "]);
    });
}

#[test]
fn a_paste_cannot_be_saved_over_the_file_below_it() {
    let folder = tempfile::tempdir().unwrap();
    let path = folder.path().join("request.hex");
    fs::write(&path, REQUEST).unwrap();
    with_pasted(REQUEST, (120, 35), |ui| {
        ui.press(&format!(r#": "open {}" enter"#, path.display()));
        ui.paste(REQUEST);
        ui.press(&format!(r#"c M "{}" enter"#, path.display()));
        assert!(ui.covered.is_some() && ui.notice().ends_with("is in use; choose another name"), "{}", ui.notice());
    });
}

#[test]
fn a_token_is_no_response() {
    with_pasted("00616c69636500616c6963652d736563726574", (120, 35), |ui| {
        ui.assert_shown(&["SaslToken", " body "]);
        assert!(!ui.text().contains("response body"), "{}", ui.text());
    });
}

#[test]
fn only_a_readable_file_replaces_the_capture() {
    let folder = tempfile::tempdir().unwrap();
    let file = |name: &str, content: &[u8]| {
        fs::write(folder.path().join(name), content).unwrap();
        format!(r#": "open {}" enter"#, folder.path().join(name).display())
    };
    with_ui(&capture("tour.pcapng"), (120, 35), MONOCHROME, |ui| {
        for (keys, error) in [
            (file("notes", b"nothing here\n"), "nor was a Kafka message recognized"),
            (file("headless", &fs::read(capture("44-java-txn.pcap")).unwrap()[1000..]), "unknown format"),
            (file("cut", b"\xd4\xc3\xb2\xa1\x02\0"), "truncated file header"),
            (file("keys", format!("CLIENT_RANDOM {REQUEST}\n").as_bytes()), "a TLS key log"),
            (format!(r#": "open {}" enter"#, folder.path().display()), "the folder has no captures"),
        ] {
            ui.press(&keys);
            assert!(ui.notice().contains(error), "{}", ui.notice());
            ui.assert_shown(&[" 1/341 "]);
        }
        ui.press(&file("request", REQUEST.as_bytes()));
        ui.assert_shown(&["1 message, no capture"]);
        ui.press("q");
        assert!(ui.exit.is_some());
    });
}

#[test]
fn random_keys_and_sizes_never_panic() {
    let mut random = fastrand::Rng::with_seed(77);
    let mut keys: Vec<&str> = action::all().flat_map(|entry| entry.keys.iter().copied()).collect();
    // Without Enter, no file is written.
    keys.retain(|key| *key != "enter");
    for input in [MALFORMED, "Invalid receive (size = 369295616 larger than 104857600)"] {
        with_pasted(input, (80, 24), |ui| {
            for _ in 0..200 * kafkascope_testing::thoroughness() {
                if random.u8(..) < 30 {
                    ui.resize(random.u16(0..140), random.u16(0..50));
                }
                for key in keys[random.usize(..keys.len())].split(' ') {
                    ui.key(Key::parse(key).unwrap());
                }
                ui.draw();
                ui.step();
                ui.step();
            }
        });
    }
}
