//! What windows of ordinary sizes show.

use super::{MONOCHROME, capture, with_ui};

/// Selects the key of a record, which is nested deeply.
const TO_KEY: &str = r#": "280" enter / "key-" enter tab"#;

#[test]
fn bytes_are_beside_the_tree_from_80_columns() {
    for (size, place, bytes) in [
        ((80, 24), "", "0080│00│0c│6b 65 79 2d 33 36 ..key-36"),
        ((100, 30), "6B", "0080 │00│0c│6b 65 79 2d 33 36  ..key-36"),
        ((120, 35), "", "0080 │00│0c│6b 65 79 2d 33 36 │78│76 61 6c 75 65 20 33  ..key-36xvalue 3"),
        ((152, 40), "[0x0082,   6B]", "0080 │00│0c│6b 65 79 2d 33 36 │78│76 61 6c 75 65 20 33  ..key-36xvalue 3"),
    ] {
        with_ui(&capture("tour.pcapng"), size, MONOCHROME, |ui| {
            ui.press(TO_KEY);
            let text = ui.text();
            let rows: Vec<(&str, &str)> = text.lines().skip(1).filter_map(|line| line.split_once('│')).collect();
            let (indentation, rest) =
                rows.iter().find_map(|(tree, _)| tree.split_once(r#"key bytes = 6 bytes "key-36""#)).unwrap();
            assert!(indentation.len() <= usize::from(size.0) / 8, "{text}");
            assert_eq!(rest.trim(), place, "{text}");
            assert!(rows.iter().any(|(_, hex)| hex.trim() == bytes), "{text}");
            assert!(text.contains("length varint = 96 (bytes c0 01)"), "{text}");
        });
    }
}

#[test]
fn views_keep_their_names_with_a_filter() {
    for (size, tabs) in [
        ((80, 24), " 1 msgs 2 exch 3 stats 4 check 5 ladder 6 conns 7 traffic 8 recs 9 events Z pkts"),
        ((120, 35), " 1 messages  2 exchanges  3 overview  4 findings  5 ladder  6 connections  7 traffic  8 records "),
    ] {
        with_ui(&capture("tour.pcapng"), size, MONOCHROME, |ui| {
            for keys in ["", "f \"joingroup\" enter", "4"] {
                ui.press(keys);
                assert!(ui.text().starts_with(tabs), "{}", ui.text());
            }
            assert!(ui.text().contains("filter: joingroup"), "{}", ui.text());
        });
    }
}
