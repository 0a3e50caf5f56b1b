//! What an opened message shows, and what stays visible while its tree is scrolled.

use crossterm::event::{MouseButton, MouseEventKind};
use kafkascope_protocol::dissect::DecodeOptions;
use kafkascope_render::tree_text::write_node;

use super::{MONOCHROME, capture, catalog, decode_all, production, with_ui};
use crate::draw::layout::Pane;
use crate::message::dissection::Dissection;

#[test]
fn small_message_is_unfolded_with_its_header() {
    with_ui(&capture("tour.pcapng"), (120, 35), MONOCHROME, |ui| {
        for keys in ["", "enter enter", "*"] {
            ui.press(keys);
            ui.assert_shown(&["size int32 = ", "correlation_id int32 = ", "ClientSoftwareName"]);
        }
    });
}

#[test]
fn large_message_opens_on_its_fault_its_error_or_its_first_record() {
    for size in [(80, 24), (120, 35), (200, 50)] {
        with_ui(&capture("tour.pcapng"), size, MONOCHROME, |ui| {
            for (number, text) in [(280, "[0] key=key-36"), (83, "[0] key=k0"), (324, "= 29 (TOPIC"), (337, "! ")] {
                ui.enter(&format!(":{number}"));
                let tree = ui.app.panes().areas.tree;
                let rows: String = tree.positions().map(|position| ui.screen[position].symbol()).collect();
                assert!(rows.contains(text), "{text} isn't shown:\n{}", ui.text());
            }
        });
    }
}

#[test]
fn cursor_stays_on_the_root_if_a_low_pane_scrolls_to_the_first_record() {
    with_ui(&capture("tour.pcapng"), (80, 24), MONOCHROME, |ui| {
        ui.press(r#": "280" enter enter"#);
        ui.assert_shown(&["ProduceRequest message v13", "[0] key=key-36", "0000│00 00 01 9f"]);
        ui.press("j");
        assert_eq!(ui.copied("c h"), "00 00 01 9f");
    });
}

/// Produce 13 has only the id of its topic, and Produce 7 has the name.
#[test]
fn a_name_that_was_looked_up_says_so_and_has_its_id_below_it() {
    with_ui(&capture("44-java-none.pcap"), (120, 40), MONOCHROME, |ui| {
        ui.enter(":13");
        ui.assert_shown(&["TopicData[0] id of codec-none", "TopicId uuid = ", "[0] key=key-0 value="]);
    });
    with_ui(&capture("tour.pcapng"), (120, 40), MONOCHROME, |ui| {
        ui.enter(":83");
        ui.assert_shown(&["TopicData[0] t-44-kafkajs-gzip"]);
    });
}

#[test]
fn folded_rows_say_what_they_contain() {
    with_ui(&capture("commit-each.pcap.gz"), (120, 35), MONOCHROME, |ui| {
        ui.enter(":22");
        ui.assert_shown(&[" [0] offset 0 key=k0 value=", " [1] offset 1 key=k1 value="]);
    });
    with_ui(&capture("tour.pcapng"), (120, 35), MONOCHROME, |ui| {
        ui.press(r#": "20" enter enter / "Brokers" enter h"#);
        ui.assert_shown(&["Brokers 1 element: BrokerId=1 at 127.0.0.1:9092"]);
        ui.press("home j h");
        ui.assert_shown(&["Frame size=67"]);
    });
}

#[test]
fn ancestors_stay_visible_and_can_be_clicked() {
    with_ui(&capture("tour.pcapng"), (80, 24), MONOCHROME, |ui| {
        ui.press(r#": "280" enter enter * G k k k k k"#);
        ui.assert_shown(&["▾ TopicData[0] id of txn", "▾ PartitionData[0] Index=", "▾ [3] key=", "┃"]);
        ui.click("PartitionData[0]");
        assert_eq!(ui.copied("c p"), "topicData[0].partitionData[0]");
    });
}

#[test]
fn page_has_only_the_tree_and_the_bytes() {
    with_ui(&capture("tour.pcapng"), (120, 35), MONOCHROME, |ui| {
        ui.press(r#": "20" enter L"#);
        ui.assert_shown(&["correlation_id int32", "J next message  K previous", "esc show list"]);
        ui.press("tab tab J");
        let areas = ui.app.panes().areas;
        assert_eq!((areas.list.height, areas.tree.height, areas.hex.height), (0, 29, 28));
        assert_eq!((ui.app.panes().focus, ui.shown().message.number), (Pane::Tree, 21));
        ui.press("esc");
        ui.assert_shown(&["Summary"]);
    });
}

#[test]
fn short_list_takes_only_its_rows() {
    with_ui(&capture("wrong-compact-length.pcap.gz"), (120, 35), MONOCHROME, |ui| {
        assert_eq!((ui.app.list().len(), ui.app.panes().areas.list.height), (2, 3));
    });
}

#[test]
fn long_offsets_leave_eight_bytes_per_row() {
    with_ui(&capture("tour.pcapng"), (80, 24), MONOCHROME, |ui| {
        ui.press("G o o");
        assert_eq!(ui.app.panes().layout.demands.extra_digits, 1);
        ui.assert_shown(&["+6 +7"]);
    });
}

#[test]
fn scrollbars_can_be_dragged() {
    with_ui(&capture("tour.pcapng"), (120, 35), MONOCHROME, |ui| {
        ui.press(r#": "280" enter enter *"#);
        for (pane, last_row) in [(Pane::Tree, "[0x01a2,"), (Pane::Hex, "01a0 "), (Pane::List, " 341 ")] {
            let bar = ui.app.panes().areas.scrollbar(pane);
            ui.mouse(MouseEventKind::Down(MouseButton::Left), bar.x, bar.y);
            ui.mouse(MouseEventKind::Drag(MouseButton::Left), bar.x, bar.bottom());
            ui.settle();
            ui.assert_shown(&[last_row]);
            assert_eq!(ui.screen[(bar.x, bar.bottom() - 1)].symbol(), "┃");
            ui.mouse(MouseEventKind::Up(MouseButton::Left), bar.x, bar.bottom());
        }
    });
}

#[test]
fn topic_ids_are_short_in_the_list_and_whole_below_it() {
    let whole = regex::Regex::new(r" ([\w-]{4})[\w-]{14}([\w-]{3}[AQgw])\[\d").unwrap();
    with_ui(&production(), (200, 35), MONOCHROME, |ui| {
        ui.enter("ffetch request");
        let mut shortened = 0;
        for _ in 0..30 {
            ui.press("j");
            let text = ui.text();
            assert!(!text.lines().take(10).any(|line| whole.is_match(line)), "{text}");
            if let Some(id) = whole.captures(text.lines().nth(ui.app.panes().areas.detail.y.into()).unwrap()) {
                ui.assert_shown(&[&format!("{}…{}[", &id[1], &id[2])]);
                shortened += 1;
            }
        }
        assert!(shortened > 0);
    });
}

/// `tests/corpus` holds the text tree against the web page, the JSON tree and the table of fields.
#[test]
fn rows_have_the_values_and_places_of_the_text_tree() {
    let paths = std::fs::read_dir(capture("")).unwrap().map(|entry| entry.unwrap().path());
    let captures = paths.filter(|path| path.extension().is_some_and(|name| name == "pcap" || name == "pcapng"));
    for message in captures.flat_map(|path| decode_all(&path, DecodeOptions::new(catalog()))) {
        let any: &dyn Dissection = &message;
        for node in 0..=any.descendants(0) {
            let mut text = String::new();
            write_node(&mut text, &message.describer(), node as usize);
            let (line, place) = (any.line(node), any.place(node).unwrap());
            assert!(text.contains(&format!("{:#06x}, {}B]", place.start, place.len)), "{text}");
            if !text.contains(&line.value) {
                // JSON is shown as it is on the wire.
                let json = line.value.split_once(" bytes ").unwrap().1.trim_end_matches('…');
                assert!(message.content(node).unwrap().starts_with(json.as_bytes()), "{text}: {line:?}");
            }
        }
    }
}
