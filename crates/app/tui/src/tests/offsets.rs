//! Offsets in decimal, and from another byte. Message 20 of the tour has its port 9092 at 0x3b, which is 59, or 55 after
//! the size.

use super::{MONOCHROME, TestUi, capture, options, start_ui, with_ui};

fn with_message(number: u64, size: (u16, u16), test: impl FnOnce(&mut TestUi)) {
    with_ui(&capture("tour.pcapng"), size, MONOCHROME, |ui| {
        ui.enter(&format!(":{number}"));
        test(ui);
    });
}

fn count_after_the_size(ui: &mut TestUi) {
    for line in [":0x4", ":origin", ":decimal"] {
        ui.enter(line);
    }
}

#[test]
fn both_panes_and_the_bottom_line_count_alike() {
    with_message(20, (120, 35), |ui| {
        count_after_the_size(ui);
        ui.enter(":55");
        assert_eq!(ui.shown().hex.cursor, 0x3b);
        ui.assert_shown(&[" 55 (0x0037), byte 1 of 4 in Port int32 = 9092  [55, 4B]", "[55,  4B]"]);
        ui.assert_shown(&[" from byte 4 ", "  -4 │00 00 00 43│", " dec "]);
        ui.enter(":decimal");
        ui.assert_shown(&[" 0x0037 (55)", "[0x0037,  4B]", "-004 │00 00 00 43│"]);
        ui.enter(":origin");
        ui.assert_shown(&[" 0x003b (59)", "[0x003b,  4B]"]);
        assert!(!ui.text().contains("from byte"));
    });
}

#[test]
fn every_screen_with_other_offsets_says_so() {
    for size in [(60, 20), (80, 24), (200, 50)] {
        for (command, mark) in [(":origin", " from byte 4 "), (":offsets", " TCP offsets ")] {
            with_message(280, size, |ui| {
                ui.enter(":0x4");
                ui.enter(command);
                for keys in ["j", "shift-tab", "r", r#"esc / "key-" enter v"#] {
                    ui.press(keys);
                    ui.assert_shown(&[mark]);
                }
            });
        }
    }
}

#[test]
fn origin_holds_for_the_next_message_but_not_for_packets() {
    with_message(20, (120, 35), |ui| {
        count_after_the_size(ui);
        ui.press("J");
        ui.enter(":byte 0");
        assert_eq!((ui.shown().message.number, ui.shown().hex.cursor), (21, 4));
        ui.press("z");
        assert!(!ui.text().contains("from byte") && !ui.text().contains("[-"), "{}", ui.text());
    });
}

/// Message 83 has a compressed batch.
#[test]
fn every_offset_that_is_shown_can_be_typed() {
    for commands in [&[][..], &[":decimal"], &[":0x4", ":origin"], &[":z1:0x5", ":origin", ":decimal"], &[":offsets"]] {
        with_message(83, (120, 35), |ui| {
            for line in commands {
                ui.enter(line);
            }
            let offsets = ui.app.message().hex.offsets;
            for (buffer, offset) in [(0, 0), (0, 3), (0, 4), (0, 171), (1, 0), (1, 5), (1, 79)] {
                let text = offsets.text(&ui.shown().message, buffer, offset);
                ui.enter(&format!(":[{text}, 1B]"));
                assert_eq!((ui.shown().hex.buffer, ui.shown().hex.cursor), (buffer, offset), "{text} {commands:?}");
            }
        });
    }
}

#[test]
fn decompressed_data_has_a_name_of_its_own_and_answers_to_the_old_one() {
    with_message(83, (200, 50), |ui| {
        ui.enter(":#1:0x10");
        ui.assert_shown(&[" z1:0x0010 (16)", "z1: RecordBatch[0] decompressed", "buffer z1"]);
        assert!(!ui.text().contains("#1:") && !ui.text().contains("buffer #"), "{}", ui.text());
    });
}

#[test]
fn prompt_says_how_it_reads_a_number() {
    with_message(20, (80, 24), |ui| {
        for (keys, typed, reading) in [
            ("", "79", "message 79; for an offset, type byte 79"),
            ("", "byte 79", "offset 0x004f (decimal 79), size included; see :origin"),
            ("", "c42", "the correlation id 42"),
            ("", "10:00:05", "the first message from 2026-11-29T10:00:05.000Z"),
            ("tab tab", "79", "offset 0x0079 (decimal 121), size included; see :origin"),
            ("", "+4", "4 bytes after the cursor"),
            ("", "#2:0x10", "offset 0x0010 (decimal 16) in the decompressed data z2"),
            (r#": "4" enter : "origin" enter : "decimal" enter"#, "79", "offset 79 (hex 0x004f), counted from byte 4"),
            ("", "file offset 9", "offset 9 (hex 0x0009) in the capture file"),
        ] {
            ui.press(&format!(r#"{keys} : "{typed}""#));
            ui.assert_shown(&[&format!("Enter goes to {reading} ")]);
            ui.press("esc");
        }
    });
}

#[test]
fn setting_reaches_causes_comparisons_changes_and_pasted_bytes() {
    let mut options = options();
    options.config.decimal = true;
    let mut ui = start_ui(&options, &capture("wrong-compact-length.pcap.gz"), (160, 40));
    ui.settle();
    ui.press("j");
    ui.assert_shown(&["expected 04 at 10 "]);
    ui.press("r");
    ui.assert_shown(&["[8, "]);
    assert!(!ui.text().contains("[0x"), "{}", ui.text());
    ui.press("esc k");
    ui.enter(":byte 11");
    ui.enter(":set 7f");
    assert_eq!(ui.notice(), "the copy differs at [11, 1B]");
    ui.paste("0000000f003c00020000000000000000000000");
    ui.settle();
    ui.assert_shown(&["DescribeClusterRequest", "[0, 19B]"]);
}
