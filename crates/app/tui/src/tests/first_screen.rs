//! What an opened message shows, and what stays visible while its tree is scrolled.

use crossterm::event::{MouseButton, MouseEventKind};
use kafkascope_config::action::Motion;
use kafkascope_protocol::dissect::DecodeOptions;
use kafkascope_render::tree_text::write_node;

use super::{MONOCHROME, capture, catalog, decode_all, production, with_ui};
use crate::draw::layout::Pane;
use crate::message::dissection::Dissection;
use crate::panes::tree::TreePane;
use crate::panes::tree::guides::Fold;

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
            for (number, text) in [(280, "[0] key-36"), (83, "[0] k0"), (324, "= 29 (TOPIC"), (337, "! ")] {
                ui.enter(&format!(":{number}"));
                let tree = ui.app.panes().areas.tree;
                let rows: String = tree.positions().map(|position| ui.screen[position].symbol()).collect();
                assert!(rows.contains(text), "{text} isn't shown:\n{}", ui.text());
                let has_legend = ui.text().contains("+N: hidden fields");
                let says_so = regex::Regex::new(if has_legend { r" hides \w| \+\d" } else { r" hides \w|\d hidden" });
                let says_so = says_so.unwrap();
                for row in ui.text().lines().filter(|row| row.contains('▹')) {
                    assert!(says_so.is_match(row), "{}", ui.text());
                }
            }
        });
    }
}

#[test]
fn search_starts_at_the_top_if_a_low_pane_has_selected_the_first_record() {
    with_ui(&capture("tour.pcapng"), (80, 18), MONOCHROME, |ui| {
        ui.press(r#": "280" enter enter"#);
        assert_eq!(ui.copied("c p"), "topicData[0].partitionData[0].records[0].records[0]");
        ui.enter("/Acks");
        assert_eq!((ui.shown().message.number, ui.shown().hex.cursor), (280, 0x21));
    });
}

#[test]
fn hidden_fields_are_counted_and_can_be_unfolded() {
    with_ui(&capture("tour.pcapng"), (120, 35), MONOCHROME, |ui| {
        ui.press(r#": "280" enter enter / "RecordBatch[0]" enter"#);
        // The header of a batch has 13 fields.
        ui.assert_shown(&["transactional  +13 hidden", "enter show hidden fields"]);
        ui.press("enter");
        ui.assert_shown(&["base_offset int64 = 0", "enter fold"]);
    });
}

/// Produce 13 has only the id of its topic, and Produce 7 has the name.
#[test]
fn a_name_that_was_looked_up_says_so_and_has_its_id_below_it() {
    with_ui(&capture("44-java-none.pcap"), (120, 40), MONOCHROME, |ui| {
        ui.enter(":13");
        ui.assert_shown(&["TopicData[0] id of codec-none", "TopicId uuid = ", "[0] key-0 = "]);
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
        ui.assert_shown(&[" [0] offset 0 k0 = ", " [1] offset 1 k1 = "]);
    });
    with_ui(&capture("tour.pcapng"), (120, 35), MONOCHROME, |ui| {
        ui.press(r#": "20" enter enter / "Brokers" enter h"#);
        ui.assert_shown(&["Brokers 1 element: 1 at 127.0.0.1:9092", "Frame size=67"]);
    });
}

#[test]
fn ancestors_stay_visible_and_can_be_clicked() {
    with_ui(&capture("tour.pcapng"), (80, 24), MONOCHROME, |ui| {
        ui.press(r#": "280" enter enter * G k k k k k"#);
        ui.assert_shown(&["▾ TopicData[0] id of txn", "▾ PartitionData[0] Index=", "▾ records[3] ", "┃"]);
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

/// After any keys, the rows are in the order of the tree, and each has its parent above it.
#[test]
fn rows_stay_a_tree() {
    let mut random = fastrand::Rng::with_seed(93);
    for message in decode_all(&capture("44-kafkajs-gzip.pcap"), DecodeOptions::new(catalog())) {
        let any: &dyn Dissection = &message;
        let height = random.u16(1..30);
        let mut pane = TreePane::new(any, height);
        for _ in 0..40 * kafkascope_testing::thoroughness() {
            match random.u8(..6) {
                0 => pane.select(any, random.u32(..=any.descendants(0)), height),
                1 => pane.toggle(any),
                2 => pane.toggle_all(any),
                3 => pane.scroll(any, random.bool(), 3, height),
                _ => pane.apply(any, random.choice([Motion::Left, Motion::Right, Motion::PageDown]).unwrap(), height),
            }
            pane.lay_out(any, height);
        }
        pane.apply(any, Motion::First, height);
        let mut open = Vec::new();
        for _ in 1..pane.scrollbar(height).len {
            let before = pane.cursor();
            open.extend(matches!(pane.fold(any), Fold::Unfolded | Fold::Abridged).then_some(before.0));
            pane.apply(any, Motion::Down, height);
            assert!(pane.cursor() > before && open.contains(&any.parent(pane.selected()).unwrap()));
        }
    }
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
            if !text.contains(&line.value.replace("buffer z", "buffer #")) {
                // JSON is shown as it is on the wire.
                let json = line.value.split_once(" bytes ").unwrap().1.trim_end_matches('…');
                assert!(message.content(node).unwrap().starts_with(json.as_bytes()), "{text}: {line:?}");
            }
        }
    }
}
