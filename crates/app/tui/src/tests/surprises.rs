//! Keys, clicks and counters do what a new user expects.

use super::*;
use crate::views::ViewKind;

#[test]
fn counters_in_the_header_lead_to_what_they_count() {
    with_ui(&capture("tour.pcapng"), (160, 35), MONOCHROME, |ui| {
        for (counter, view) in [
            ("3 findings", ViewKind::Findings),
            ("25 connections", ViewKind::Connections),
            ("341 messages", ViewKind::Messages),
            ("1 TLS not decrypted", ViewKind::Connections),
        ] {
            ui.click(counter);
            assert_eq!(ui.app.views().shown, view, "{counter}");
        }
        ui.click("1 fault");
        ui.assert_shown(&["exchange filter: fault", " 337! "]);
        ui.click("2 truncated");
        ui.assert_shown(&["exchange filter: gap"]);
        assert!(ui.app.list().len() >= 2);
    });
}

#[test]
fn only_a_topic_without_a_name_says_how_to_get_one() {
    let has_id = regex::Regex::new(r"[ ,][\w-]{21}[AQgw]\[").unwrap();
    for size in [(80, 24), (120, 40)] {
        with_ui(&production(), size, MONOCHROME, |ui| {
            ui.enter("ffetch request");
            let mut seen = [false; 2];
            for _ in 0..60 {
                ui.press("j");
                let text = ui.text();
                let line = text.lines().nth(ui.app.panes().areas.detail.y.into()).unwrap();
                let has_hint = line.contains(":topics kafka://127.0.0.1:909");
                assert!(has_hint || !has_id.is_match(line.split(" · ").next().unwrap()), "{text}");
                seen[usize::from(has_hint)] = true;
            }
            assert_eq!(seen, [true; 2]);
        });
    }
}

#[test]
fn a_mark_has_to_be_a_letter() {
    with_ui(&capture("tour.pcapng"), (80, 24), MONOCHROME, |ui| {
        ui.press("m :");
        assert_eq!(ui.notice(), "no mark was set, because : isn't a letter");
        assert!(ui.app.list().marks().is_empty());
    });
}

#[test]
fn details_have_a_hint_in_a_small_window_and_esc_closes_them() {
    with_ui(&capture("tour.pcapng"), (80, 24), MONOCHROME, |ui| {
        ui.press("enter");
        ui.assert_shown(&["i details"]);
        ui.press("i esc");
        assert!(ui.app.panes().layout.detail);
        ui.press("esc");
        assert!(!ui.app.panes().layout.detail);
    });
}

#[test]
fn a_search_for_an_api_names_the_filter() {
    with_ui(&capture("tour.pcapng"), (80, 24), MONOCHROME, |ui| {
        ui.enter("/Produce");
        assert_eq!(ui.notice(), "the search finds any text; to list only Produce messages, type f Produce");
        ui.enter("/key-36");
        assert_eq!(ui.notice(), "");
    });
}

#[test]
fn offsets_in_a_compressed_file_say_so() {
    for (name, is_compressed) in [("wrong-compact-length.pcap.gz", true), ("44-java-none.pcap", false)] {
        with_ui(&capture(name), (200, 50), MONOCHROME, |ui| {
            ui.press("enter i");
            ui.assert_shown(&["file offset "]);
            assert_eq!(ui.text().contains(" after decompression"), is_compressed, "{}", ui.text());
        });
    }
}
