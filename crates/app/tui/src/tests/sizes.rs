//! What windows of ordinary sizes show.

use regex::Regex;

use super::{MONOCHROME, capture, with_ui};

/// Selects the key of a record, which is nested deeply.
const TO_KEY: &str = r#": "280" enter / "key-" enter tab"#;

#[test]
fn bytes_are_beside_the_tree_from_80_columns() {
    let key = Regex::new(r#"  key bytes = (6 bytes )?"key-36" .*\[0x0082, +6B\] ?[│┃]"#).unwrap();
    for (size, bytes) in [
        ((80, 24), "0080│00│0c│6b 65 79 2d 33 36"),
        ((100, 30), "0080│00│0c│6b 65 79 2d 33 36 ..key-36"),
        ((120, 35), "0080 │00│0c│6b 65 79 2d 33 36  ..key-36"),
        ((200, 50), "0080 │00│0c│6b 65 79 2d 33 36 │78│76 61 6c 75 65 20 33  ..key-36xvalue 3"),
    ] {
        with_ui(&capture("tour.pcapng"), size, MONOCHROME, |ui| {
            ui.press(TO_KEY);
            let text = ui.text();
            assert!(key.is_match(&text), "{text}");
            assert!(text.lines().any(|line| line.trim_end_matches([' ', '┃']).ends_with(bytes)), "{text}");
            ui.assert_shown(&[" RecordBatch  Record "]);
        });
    }
}

/// The messages are a Produce request, a compressed one, and a Metadata response with long names.
#[test]
fn every_row_has_its_offset_at_every_width() {
    let place = Regex::new(r"\[(z\d+:)?0x[0-9a-f]{4}, +\d+B\] ?$").unwrap();
    with_ui(&capture("tour.pcapng"), (80, 70), MONOCHROME, |ui| {
        for number in [280, 83, 324] {
            ui.press(&format!(r#"esc : "{number}" enter enter g g *"#));
            for width in 80..=280 {
                ui.resize(width, 70);
                ui.settle();
                let (tree, text) = (ui.app.panes().areas.tree, ui.text());
                let rows = text.lines().skip(tree.y.into()).take(20);
                for row in rows.map(|line| line.chars().take(tree.width.into()).collect::<String>()) {
                    assert!(place.is_match(&row), "{row:?} at {width} columns:\n{text}");
                }
            }
        }
    });
}

#[test]
fn explanations_give_way_first() {
    for (width, expected) in [
        (200, "   Maximum time for the operation, in ms [0x0023,   4B]"),
        (120, "TransactionalId string = \"tx-p\" (compact, len+1=5)         [0x001c,   5B]"),
        (100, "TransactionalId string = \"tx-p\"           [0x001c,   5B]"),
        (80, "TransactionalId string = \"tx-p\" [0x001c,   5B]"),
    ] {
        with_ui(&capture("tour.pcapng"), (width, 35), MONOCHROME, |ui| {
            ui.press(r#": "280" enter"#);
            ui.assert_shown(&[expected]);
        });
    }
}

#[test]
fn result_of_an_exchange_is_on_the_first_screen() {
    for size in [(80, 24), (120, 35)] {
        with_ui(&capture("tour.pcapng"), size, MONOCHROME, |ui| {
            ui.press(r#": "280" enter r"#);
            ui.assert_shown(&["ErrorCode int16 = 0", "BaseOffset int64 = 42"]);
            ui.press(r#": "321" enter r"#);
            ui.assert_shown(&["ErrorCode = 29 (TOPIC_AUTH"]);
        });
    }
}

#[test]
fn tabs_are_numbered_without_gaps() {
    let rest = " 6 connections  7 traffic  8 records  9 events ";
    for (size, more) in [((80, 24), ""), ((120, 35), rest), ((200, 50), rest)] {
        with_ui(&capture("tour.pcapng"), size, MONOCHROME, |ui| {
            let tabs = " 1 messages  2 exchanges  3 overview  4 findings  5 ladder ";
            for keys in ["", "f \"joingroup\" enter", "4"] {
                ui.press(keys);
                assert!(ui.text().starts_with(&format!("{tabs}{more} : more ")), "{}", ui.text());
            }
            ui.press("Z");
            ui.assert_shown(&[" Z packets  : more ", "filter: joingroup"]);
        });
    }
}

/// Its partition has failed with `INVALID_RECORD`.
#[test]
fn shortened_row_keeps_its_error_and_looks_shortened() {
    with_ui(&capture("tour.pcapng"), (80, 50), MONOCHROME, |ui| {
        ui.press(r#"f "produce response error" enter enter"#);
        for width in 80..110 {
            ui.resize(width, 50);
            ui.settle();
            let text = ui.text();
            let row = text
                .lines()
                .find(|line| line.contains("▾ ") && line.contains("[0] ") && line.contains("[0x001b,"))
                .unwrap();
            assert!(row.contains(": INVALID_RECORD ") || row.contains("… INVALID_RECORD "), "{row}");
        }
    });
}

#[test]
fn narrow_side_by_side_has_the_offset_of_the_selected_row() {
    with_ui(&capture("tour.pcapng"), (80, 24), MONOCHROME, |ui| {
        // The headers start after the size.
        ui.press(r#": "280" enter r home down"#);
        ui.assert_shown(&["[0x0004, 24B]", "[0x0004, 5B]"]);
    });
}

#[test]
fn titles_side_by_side_have_whole_addresses_or_none() {
    for (width, title) in [
        (80, "► #321 ═ [0x"),
        (120, "► #321 MetadataRequest v13 ═ 10:00:18.688085 UTC ═══"),
        (200, "► #321 MetadataRequest v13 ═ 10:00:18.688085 UTC ═ 127.0.0.1:34190 -> 127.0.0.1:9192 ═"),
    ] {
        with_ui(&capture("tour.pcapng"), (width, 24), MONOCHROME, |ui| {
            ui.press(r#": "324" enter r home"#);
            ui.assert_shown(&[title]);
        });
    }
}

#[test]
fn the_summary_has_the_room_of_microseconds_ports_and_sizes() {
    with_ui(&capture("tour.pcapng"), (120, 40), MONOCHROME, |ui| {
        ui.enter(":77");
        let text = ui.text();
        let before_summary = text.lines().nth(2).unwrap().split_once("Summary").unwrap().0;
        assert!(120 - before_summary.chars().count() >= 45, "{text}");
        ui.assert_shown(&[" 2.897 p-none ", "codec-none[1]: 28 records, 5.9 KiB, [0]: 32 ", "p-none (:38088)"]);
        ui.assert_shown(&["[0] key=key-0 value=value 0 u mdolo r si"]);
        ui.press("2");
        ui.assert_shown(&["codec-none[1]: 28 rec", " → [1]: offset 0, [0]: ", "gzip[0]: 30 records, gzi… → offset 0 "]);
        ui.resize(160, 40);
        ui.press("1");
        ui.assert_shown(&[" 2.897418 p-none ", ":38088 → ", " 11905 "]);
    });
}
