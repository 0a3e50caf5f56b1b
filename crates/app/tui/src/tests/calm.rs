//! What a screen leaves out, and what stays the same while it is scrolled or resized.

use std::collections::HashMap;

use kafkascope_config::screen::{Background, ColorDepth};
use ratatui::buffer::Buffer;
use ratatui::layout::Rect;
use ratatui::style::{Color, Modifier, Style};

use super::{MONOCHROME, TestUi, capture, with_ui};
use crate::draw::theme::Theme;
use crate::message::dissection::Dissection;

const COLORS: Theme = Theme::new(ColorDepth::Palette, Background::Dark);
const SIZES: [(u16, u16); 3] = [(80, 24), (120, 35), (200, 50)];

fn text_in(ui: &TestUi, line: Rect) -> String {
    line.positions().map(|position| ui.screen[position].symbol()).collect()
}

fn colors_of(style: Style) -> (Color, Color) {
    let mut buffer = Buffer::empty(Rect::new(0, 0, 1, 1));
    buffer.set_style(buffer.area, style);
    COLORS.finish(&mut buffer);
    (buffer[(0, 0)].fg, buffer[(0, 0)].bg)
}

#[test]
fn explanations_are_whole() {
    for size in SIZES {
        with_ui(&capture("tour.pcapng"), size, COLORS, |ui| {
            ui.press(r#": "280" enter enter *"#);
            let message: &dyn Dissection = &ui.shown().message;
            let notes: Vec<String> = (0..=message.descendants(0)).map(|node| message.line(node).note).collect();
            let mut shown = 0;
            for _ in 0..8 {
                for line in ui.app.panes().areas.tree.rows() {
                    let cells = line.positions().map(|position| &ui.screen[position]);
                    let italics = cells.filter(|cell| cell.modifier.contains(Modifier::ITALIC));
                    let note: String = italics.map(ratatui::buffer::Cell::symbol).collect();
                    assert!(notes.contains(&note), "{note:?} in\n{}", ui.text());
                    shown += usize::from(!note.is_empty());
                }
                ui.press("pagedown");
            }
            assert!(shown > 0 || size.0 == 80);
        });
    }
}

#[test]
fn bottom_line_has_the_explanation_that_the_row_lacks() {
    for size in SIZES {
        with_ui(&capture("tour.pcapng"), size, MONOCHROME, |ui| {
            ui.press(r#": "280" enter enter / "Acks" enter"#);
            let line = text_in(ui, ui.app.panes().areas.detail);
            assert!(line.contains("Required acks: 0 none (no response), 1 leader, -1 all in-sync replicas"), "{line}");
        });
    }
}

#[test]
fn indentation_stays_while_scrolling_and_with_details() {
    for size in SIZES {
        with_ui(&capture("tour.pcapng"), size, MONOCHROME, |ui| {
            ui.press(r#": "280" enter enter *"#);
            // The guides of each row, by the start of its name and its offset.
            let mut guides: HashMap<(String, String), String> = HashMap::new();
            let mut compared = 0;
            for keys in ["j j j j j", "j j j j j j", "i", "j j j j j j j"].repeat(6) {
                ui.press(keys);
                for line in ui.app.panes().areas.tree.rows() {
                    let text = text_in(ui, line);
                    let (Some(name), Some(place)) = (text.find(char::is_alphabetic), text.rfind('[')) else { continue };
                    let row = (text[name..].chars().take(4).collect(), text[place..].replace(' ', ""));
                    if let Some(earlier) = guides.insert(row, text[..name].to_owned()) {
                        assert_eq!(earlier, text[..name], "{text}\n{}", ui.text());
                        compared += 1;
                    }
                }
            }
            assert!(compared > 50);
        });
    }
}

#[test]
fn first_screen_has_no_red_counters_and_no_stumps_of_comments() {
    let stump = regex::Regex::new("# .{0,20}…|# comment|# *┃").unwrap();
    for size in SIZES {
        with_ui(&capture("tour.pcapng"), size, COLORS, |ui| {
            ui.assert_shown(&["3 findings", "1 fault", "# 1. Client startup: version negotiation"]);
            let (red, _) = colors_of(COLORS.error());
            assert!(ui.app.panes().areas.status_bar.positions().all(|position| ui.screen[position].fg != red));
            assert!(!stump.is_match(&ui.text()), "{}", ui.text());
        });
    }
}

#[test]
fn wider_window_has_no_fewer_tabs_and_both_halves_have_the_same_kind_of_title() {
    with_ui(&capture("44-kafkajs-gzip.pcap"), (40, 24), MONOCHROME, |ui| {
        ui.enter(":9");
        for height in [18, 24] {
            let mut most_tabs = 0;
            for width in (40..=220).step_by(3) {
                ui.resize(width, height);
                ui.settle();
                let first_line = text_in(ui, Rect::new(0, 0, width, 1));
                let tabs = first_line.split_once(": more").map_or(0, |(tabs, _)| tabs.split_whitespace().count());
                assert!(tabs >= most_tabs, "{first_line}");
                most_tabs = tabs;
                let [request, response] = ["J", "K"].map(|key| {
                    let title = text_in(ui, ui.app.panes().areas.tree_title);
                    ui.press(key);
                    [" UTC", " -> "].map(|part| title.contains(part))
                });
                assert_eq!(request, response, "{width} columns");
            }
        }
        ui.assert_shown(&["9 events", " UTC ", " -> "]);
    });
}

#[test]
fn viewer_has_the_headers_of_its_record() {
    with_ui(&capture("44-kafkajs-gzip.pcap"), (80, 24), MONOCHROME, |ui| {
        ui.press(r#": "26" enter enter v"#);
        ui.assert_shown(&["header h = v", "js value 0"]);
        ui.press("J");
        assert!(ui.text().contains("js value 1") && !ui.text().contains("header"), "{}", ui.text());
    });
}

#[test]
fn viewer_above_the_records_copies_its_value() {
    with_ui(&capture("44-kafkajs-gzip.pcap"), (120, 35), MONOCHROME, |ui| {
        assert_eq!(ui.copied("8 down v c v"), "js value 1 lorem ipsum");
    });
}

#[test]
fn search_among_records_finds_their_headers() {
    with_ui(&capture("44-java-txn.pcap"), (120, 35), MONOCHROME, |ui| {
        ui.press(r#"8 / "trace" enter v"#);
        ui.assert_shown(&["header trace = t-"]);
    });
}

#[test]
fn tables_of_the_overview_have_titles_and_their_notes_follow_them() {
    with_ui(&capture("44-kafkajs-gzip.pcap"), (120, 70), MONOCHROME, |ui| {
        ui.press("3");
        let text = ui.text();
        let order =
            ["Flows from producers", "Figures count offsets", " Clients", " APIs", "Delay is", "Records and bytes"];
        let positions = order.map(|part| text.find(part).unwrap_or_else(|| panic!("no {part} in\n{text}")));
        assert!(positions.is_sorted(), "{text}");
    });
}

#[test]
fn wrapped_summaries_stay_in_their_column() {
    with_ui(&capture("tour.pcapng"), (100, 60), MONOCHROME, |ui| {
        ui.press("9");
        let text = ui.text();
        let column = text.lines().find_map(|line| line.find("Summary")).unwrap();
        let indents = text.lines().skip(4).filter_map(|line| line.find(|letter: char| letter.is_alphanumeric()));
        let continued: Vec<usize> = indents.filter(|indent| *indent > 12).collect();
        assert!(continued.len() > 3 && continued.iter().all(|indent| *indent >= column), "{text}");
    });
}

#[test]
fn only_differences_have_their_color() {
    with_ui(&capture("44-kafkajs-gzip.pcap"), (120, 35), COLORS, |ui| {
        let (_, background) = colors_of(COLORS.different());
        let rows_with_it = |ui: &TestUi| -> Vec<String> {
            let lines = ui.screen.area.rows().filter(|line| ui.screen[(10, line.y)].bg == background);
            lines.map(|line| text_in(ui, line)).collect()
        };
        ui.press(r#": "26" enter"#);
        assert_eq!(rows_with_it(ui), [""; 0]);
        ui.press(r#": "25" enter m a : "29" enter ="#);
        let [first, second] = rows_with_it(ui).try_into().unwrap();
        assert!(first.contains("correlation_id") && second.contains("FetchOffset"));
    });
}
