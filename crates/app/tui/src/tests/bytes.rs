//! The bytes pane as an inspector. Message 20 of the tour is a response to `DescribeCluster`, version 2: the controller's
//! id 1 is at 0x28, the host `127.0.0.1` at 0x31, and the port 9092 at 0x3b.

use super::{MONOCHROME, TestUi, capture, with_ui};

fn with_message_20(test: impl FnOnce(&mut TestUi)) {
    with_ui(&capture("tour.pcapng"), (120, 35), MONOCHROME, |ui| {
        ui.press(r#": "20" enter"#);
        test(ui);
    });
}

pub(super) fn copy(ui: &mut TestUi, form: &str) -> String {
    ui.press(&format!("c {form}"));
    let Some(content) = ui.clipboard.take() else { panic!("{}", ui.notice()) };
    String::from_utf8(content).unwrap()
}

#[test]
fn offsets_work_from_every_pane() {
    for focus in ["", "tab", "tab tab"] {
        with_message_20(|ui| {
            ui.press(&format!(r#"{focus} : "0x2a" enter"#));
            ui.assert_shown(&["0x002a (42), byte 3 of 4 in ControllerId int32 = 1  [0x0028, 4B]"]);
            ui.press(r#": "+17" enter"#);
            ui.assert_shown(&["0x003b (59), byte 1 of 4 in Port int32 = 9092", "as uvarint 0 (1 byte)"]);
            ui.press(r#": "-60" enter"#);
            assert_eq!(ui.notice(), "no byte at this offset; #20 has 0x0000 to 0x0046");
        });
    }
}

#[test]
fn an_offset_beyond_the_bytes_is_named_as_it_was_read() {
    with_message_20(|ui| {
        ui.press(r#"tab tab : "50" enter"#);
        assert_eq!(ui.notice(), "no byte at 0x0050 (80); #20 has 0x0000 to 0x0046");
    });
}

#[test]
fn plus_is_still_a_time_outside_of_the_bytes() {
    with_message_20(|ui| {
        ui.press(r#": "+17" enter"#);
        assert_eq!(ui.app.list().selected(), Some(215));
    });
}

#[test]
fn details_read_the_bytes_at_the_cursor() {
    with_message_20(|ui| {
        ui.press(r#": "0x31" enter i"#);
        ui.assert_shown(&[
            "int8 10 ",
            "uvarint 10 (1 byte)",
            "varint 5 by zigzag (1 byte)",
            r#"compact string "127.0.0.1""#,
        ]);
        // One byte off: `23 84 00 00` instead of `00 00 23 84`.
        ui.press(r#": "3d" enter"#);
        ui.assert_shown(&["int16 9092 ", &format!("int32 {} ", 9092 << 16), "UUID (needs 16 bytes)"]);
    });
}

#[test]
fn all_offsets_change_at_once() {
    let file = std::fs::read(capture("tour.pcapng")).unwrap();
    with_message_20(|ui| {
        let frame = ui.app.message().view.as_ref().unwrap().message.frame.clone();
        let start = file.windows(frame.len()).position(|window| window == frame).unwrap();
        let (field, cursor, text) = (start + 0x28, start + 0x2a, start + 0x32);
        ui.resize(152, 35);
        ui.press(r#": "0x2a" enter o o"#);
        ui.assert_shown(&[
            &format!("{cursor:#06x} ({cursor}), byte 3 of 4 in ControllerId int32 = 1  [{field:#06x}, 4B]"),
            &format!("[{field:#06x},  4B] "),
            &format!("│{:04x} ", start + 0x20),
            "file +0 +1",
        ]);
        ui.press(&format!(r#": "{text:x}" enter v"#));
        ui.assert_shown(&[&format!("{text:06x}  31 32 37")]);
    });
}

#[test]
fn raw_bytes_of_a_message_are_saved() {
    let folder = tempfile::tempdir().unwrap();
    let path = folder.path().join("frame");
    with_message_20(|ui| {
        ui.press("c b");
        ui.enter(path.to_str().unwrap());
        // The message is at this offset of the file.
        assert_eq!(std::fs::read(&path).unwrap(), std::fs::read(capture("tour.pcapng")).unwrap()[0x3302..][..71]);
    });
}

#[test]
fn ranges_are_copied_in_all_notations() {
    with_message_20(|ui| {
        ui.press(r#": "0x3e" enter V h h h"#);
        ui.assert_shown(&["0x003b (59), 4 bytes selected from 0x003b"]);
        for (form, expected) in [
            ("h", "00 00 23 84"),
            ("v", "00 00 23 84"),
            ("p", "brokers[0].port"),
            ("j", "[0, 0, 35, 132]"),
            ("r", "let bytes: [u8; 4] = [\n    0x00, 0x00, 0x23, 0x84,\n];\n"),
            ("g", "bytes := []byte{\n\t0x00, 0x00, 0x23, 0x84,\n}\n"),
            ("y", "data = bytes([\n    0x00, 0x00, 0x23, 0x84,\n])\n"),
            ("c", "static const unsigned char bytes[4] = {\n    0x00, 0x00, 0x23, 0x84,\n};\n"),
        ] {
            assert_eq!(copy(ui, form), expected);
        }
        ui.drag("31 32 37", "31│00 00 23");
        assert_eq!(copy(ui, "v"), "127.0.0.1");
        ui.click("4a 45");
        assert_eq!(ui.app.message().view.as_ref().unwrap().hex.selection(), None);
    });
}

/// Message 293 has the user `alice` at 0x16, and the password from 0x1c on.
#[test]
fn secrets_are_neither_read_nor_copied() {
    with_ui(&capture("tour.pcapng"), (120, 35), MONOCHROME, |ui| {
        ui.press(r#": "293" enter : "0x1a" enter i"#);
        assert!(ui.text().contains("int16 25856 ") && !ui.text().contains(" int32 ("), "{}", ui.text());
        ui.press("V l l c h");
        assert_eq!(ui.notice(), "the selection contains a secret; use --show-secrets to copy it");
        assert_eq!(ui.clipboard, None);
        ui.press("esc");
        assert!(ui.text().contains("byte 1 of 9 in Password") && !ui.text().contains("zigzag"), "{}", ui.text());
    });
}

#[test]
fn decrypted_bytes_have_no_offset_in_the_file() {
    with_ui(&capture("44-aiokafka-tls13-ng-secrets.pcapng"), (120, 35), MONOCHROME, |ui| {
        ui.press(r#": "0x4" enter o o i"#);
        ui.assert_shown(&[" ????, byte 1 of 2 in", "???? │00 00 00", "stream offset 4 "]);
        assert!(!ui.text().contains("file offset "), "{}", ui.text());
    });
}
