//! The tree pane is a plain tree. The rules are checked on what is drawn, not on the rows behind it.

use std::collections::HashMap;
use std::sync::LazyLock;

use regex::Regex;

use super::{MONOCHROME, TestUi, capture, root, with_ui};
use crate::draw::layout::Pane;
use crate::message::dissection::Dissection;

const SIZES: [(u16, u16); 3] = [(80, 24), (120, 35), (200, 50)];

/// A line of the pane.
#[derive(Debug)]
struct Line {
    /// Where its name starts.
    column: usize,
    is_unfolded: bool,
    text: String,
    /// Pinned rows and bits have none.
    place: Option<Place>,
}

#[derive(Debug, Clone, Copy)]
struct Place {
    buffer: u32,
    start: u32,
    /// Large sizes are rounded.
    len: Option<u32>,
}

fn lines(ui: &TestUi) -> Vec<Line> {
    static LINE: LazyLock<Regex> = LazyLock::new(|| {
        Regex::new(r"^([│… ]*[▸▾]? ?)(.*?) *(?:\[(?:z(\d+):)?0x([0-9a-f]+)(?:, +(\d+)B|[^\]]*)\])? *$").unwrap()
    });
    let texts = ui.app.panes().areas.tree.rows().map(|row| row.positions().map(|at| ui.screen[at].symbol()).collect());
    let parse = |text: String| {
        let parts = LINE.captures(&text).unwrap();
        let number = |group: usize| parts.get(group).map(|digits| digits.as_str().parse().unwrap());
        let start = parts.get(4).map(|digits| u32::from_str_radix(digits.as_str(), 16).unwrap());
        Line {
            column: parts[1].chars().count(),
            // The root is a heading without a mark.
            is_unfolded: parts[1].contains('▾') || parts[1].is_empty(),
            text: parts[2].to_owned(),
            place: start.map(|start| Place { buffer: number(3).unwrap_or(0), start, len: number(5) }),
        }
    };
    texts.map(parse).filter(|line| !line.text.is_empty()).collect()
}

/// Children are further right than their parent, and the rows without children have each byte once, in order.
#[track_caller]
fn assert_plain(ui: &TestUi) {
    let mut lines = lines(ui);
    let pinned = lines.iter().take_while(|line| line.place.is_none()).count();
    lines.drain(..pinned);
    let mut next_byte: HashMap<u32, u32> = HashMap::new();
    for (at, line) in lines.iter().enumerate() {
        let next = lines.get(at + 1);
        if let Some(next) = next {
            assert_eq!(next.column > line.column, line.is_unfolded, "{line:?}\n{}", ui.text());
        }
        // A fault is about the bytes of other rows.
        let is_fault = line.text.starts_with("!!");
        if is_fault {
            continue;
        }
        let Some(place) = line.place else { continue };
        if let Some(expected) = next_byte.remove(&place.buffer) {
            assert_eq!(place.start, expected, "{line:?}\n{}", ui.text());
        }
        let has_children_with_bytes = line.is_unfolded && next.is_some_and(|next| next.place.is_some());
        if has_children_with_bytes {
            next_byte.insert(place.buffer, place.start);
        } else if let Some(len) = place.len {
            next_byte.insert(place.buffer, place.start + len);
        }
    }
    let is_at_end = lines.len() + pinned < ui.app.panes().areas.tree.height.into();
    if is_at_end && let Some(end) = next_byte.get(&0) {
        assert_eq!(*end as usize, ui.shown().message.frame.len(), "{}", ui.text());
    }
}

/// The line with the first byte of the fault, the first error or the first record is on the screen.
#[track_caller]
fn assert_main_node_is_shown(ui: &TestUi) {
    let message = &ui.shown().message;
    let Some(span) = message.main_node().and_then(|main| message.span(main)) else { return };
    let is_main = |place: Place| (place.buffer, place.start) == (span.buffer, span.start);
    assert!(lines(ui).iter().filter_map(|line| line.place).any(is_main), "{span:?}\n{}", ui.text());
}

#[test]
fn drawn_keys_leave_a_plain_tree() {
    const KEYS: [&str; 13] =
        ["j", "j j j", "k", "h", "h h", "l", "l l", "space", "*", "G", "ctrl-d", "e", "tab j j l shift-tab"];
    let mut random = fastrand::Rng::with_seed(134);
    let mut paths: Vec<_> = std::fs::read_dir(capture("")).unwrap().map(|entry| entry.unwrap().path()).collect();
    paths.retain(|path| path.extension().is_some_and(|name| name == "pcap" || name == "pcapng"));
    paths.sort();
    for path in paths {
        with_ui(&path, SIZES[0], MONOCHROME, |ui| {
            let messages = ui.app.list().len();
            if messages == 0 {
                return;
            }
            ui.press("enter");
            let open = |ui: &mut TestUi, (width, height), number| {
                ui.resize(width, height);
                ui.enter(&format!(":{number}"));
                assert_plain(ui);
            };
            for size in SIZES {
                open(ui, size, random.u64(1..=messages));
                assert_main_node_is_shown(ui);
            }
            for size in SIZES.repeat(kafkascope_testing::thoroughness() as usize) {
                open(ui, size, random.u64(1..=messages));
                for _ in 0..5 {
                    ui.press(random.choice(KEYS).unwrap());
                    assert_plain(ui);
                }
            }
        });
    }
}

#[test]
fn messages_with_records_errors_or_faults_open_on_them() {
    for size in SIZES {
        with_ui(&capture("tour.pcapng"), size, MONOCHROME, |ui| {
            for number in [22, 77, 83, 87, 91, 97, 99, 122, 280, 311, 324, 337] {
                ui.enter(&format!(":{number}"));
                assert!(ui.shown().message.main_node().is_some(), "#{number}");
                assert_main_node_is_shown(ui);
                assert_plain(ui);
            }
        });
    }
}

/// The header of a batch has 13 fields and 61 bytes, and starts with the base offset and the length.
#[test]
fn run_of_fields_is_an_ordinary_row() {
    with_ui(&capture("tour.pcapng"), (120, 35), MONOCHROME, |ui| {
        ui.press(r#": "280" enter enter / "RecordBatch[0]" enter j"#);
        ui.assert_shown(&["▸ 13 fields: base_offset=0, crc=valid", " 13 fields  [0x003f, 61B]", "enter unfold"]);
        let bytes = ui.copied("c h");
        assert!(bytes.starts_with("00 00 00 00 00 00 00 00 00 00 01 55"), "{bytes}");
        assert_eq!(bytes.split_whitespace().count(), 61);
        for keys in ["v", "a", r#": "set 5" enter"#] {
            ui.press(keys);
            assert_eq!(ui.notice(), "this row has several fields; select one of them");
        }
        ui.press("enter");
        ui.assert_shown(&["▾ 13 fields", "base_offset int64 = 0", "enter fold"]);
        ui.press("j j h h");
        ui.assert_shown(&["▸ 13 fields"]);
    });
}

#[test]
fn all_ways_to_a_field_unfold_its_run() {
    for keys in [r#"/ "magic" enter"#, r#": "0x4f" enter"#, r#"/ "RecordBatch[0]" enter tab j j"#] {
        with_ui(&capture("tour.pcapng"), (120, 35), MONOCHROME, |ui| {
            ui.press(&format!(r#": "280" enter enter {keys}"#));
            assert_eq!(ui.copied("c p"), "topicData[0].partitionData[0].records[0].magic");
            ui.assert_shown(&["magic int8 = 2"]);
            assert_plain(ui);
        });
    }
}

#[test]
fn array_gets_its_row_back_when_it_is_found() {
    with_ui(&capture("tour.pcapng"), (120, 35), MONOCHROME, |ui| {
        ui.press(r#": "280" enter enter"#);
        ui.assert_shown(&["TopicData length uvarint = 2 (1 element)"]);
        ui.enter("/TopicData");
        assert_eq!(ui.copied("c p"), "topicData");
        ui.assert_shown(&["▾ TopicData []TopicProduceData = 1 element"]);
        assert_plain(ui);
    });
}

#[test]
fn folding_holds_for_the_next_message_of_the_type() {
    with_ui(&capture("tour.pcapng"), (120, 35), MONOCHROME, |ui| {
        // A response lies between the requests, and the cursor is elsewhere.
        ui.press(r#": "269" enter enter / "RecordBatch[0]" enter j enter home j j enter home"#);
        ui.press(r#": "284" enter : "280" enter home"#);
        ui.assert_shown(&["client_id nullable_string"]);
        ui.press("G");
        ui.assert_shown(&["records_count int32 = 4"]);
    });
}

#[test]
fn fault_unfolds_what_the_user_has_folded() {
    with_ui(&capture("tour.pcapng"), (120, 35), MONOCHROME, |ui| {
        ui.press(r#": "33" enter enter h : "217" enter"#);
        ui.assert_shown(&["▸ MetadataRequest message v13"]);
        ui.enter(":337");
        ui.assert_shown(&["! Name", "!! tagged_fields"]);
    });
}

#[test]
fn folded_topics_and_partitions_have_their_error_code() {
    for size in SIZES {
        with_ui(&capture("tour.pcapng"), size, MONOCHROME, |ui| {
            for (number, element, expected) in [
                (34, "Topics[1]", r"\[1\] adm-b ErrorCode=0"),
                (122, "Partitions[0]", r"\[0\] Partiti\S*=0 ErrorCode=0"),
                (311, "PartitionResponses[0]", r"\[0\].* INVALID_RECORD"),
            ] {
                ui.press(&format!(r#": "{number}" enter enter / "{element}" enter l h"#));
                if ui.text().contains("enter fold") {
                    ui.press("h");
                }
                assert!(Regex::new(&format!("▸.*{expected}")).unwrap().is_match(&ui.text()), "{}", ui.text());
                ui.press("esc");
            }
        });
    }
}

#[test]
fn first_screen_answers_the_first_question() {
    with_ui(&capture("tour.pcapng"), (120, 35), MONOCHROME, |ui| {
        for (number, answer) in [
            (34, "Topics[1] adm-b ErrorCode=0 Partitions=5"),
            (311, "ErrorMessage = \"One or more records"),
            (337, "! Name = \"t-44-mss-librdkafk\" (compact, len+1=19)"),
        ] {
            ui.enter(&format!(":{number}"));
            ui.assert_shown(&[answer]);
        }
    });
}

/// The value of a header in a compressed record is the deepest field that Kafka itself has.
#[test]
fn deep_rows_keep_room_for_their_values() {
    with_ui(&capture("tour.pcapng"), (120, 35), MONOCHROME, |ui| {
        ui.press(r#": "87" enter enter * / "records[4]" enter ctrl-d"#);
        let lines = lines(ui);
        let deepest = lines.iter().filter(|line| line.place.is_some()).map(|line| line.column).max().unwrap();
        let width = usize::from(ui.app.panes().areas.tree.width);
        assert!(width - deepest - " [z1:0x0000, 1784B] ".len() - "value = ".len() >= 24, "{}", ui.text());
        ui.assert_shown(&[r#"value = "go value 4 lorem ipsum l"#]);
    });
}

#[test]
fn wrong_checksum_has_both_values_below_the_panes() {
    with_ui(&root().join("tests/data/malformed/crc.pcap"), (120, 35), MONOCHROME, |ui| {
        ui.press("e");
        ui.assert_shown(&[
            "expected checksum 0x76a13c15 at ",
            ".crc, found",
            " 0x76a13c14; possibly",
            "should be 76 a1 3c 15",
        ]);
    });
}

#[test]
fn array_without_a_row_keeps_its_name_in_a_small_window() {
    with_ui(&capture("44-java-errors-part.pcap"), (80, 24), MONOCHROME, |ui| {
        ui.enter(":53");
        ui.assert_shown(&["Responses length = 2 (1 e", "Partition… length = 2 (1 e"]);
    });
}

#[test]
fn tutorial_has_the_rows_of_the_screen() {
    let tutorial = std::fs::read_to_string(root().join("docs/tutorial.md")).unwrap();
    with_ui(&capture("tour.pcapng"), (120, 35), MONOCHROME, |ui| {
        ui.press(r#": "20" enter enter / "Host" enter"#);
        let first = ui.text();
        ui.enter(":337");
        let rows: Vec<&str> = tutorial.lines().filter(|line| line.starts_with('│')).collect();
        assert_eq!(rows.len(), 9);
        for row in rows {
            assert!(first.contains(row) || ui.text().contains(row), "{row}\n{first}\n{}", ui.text());
        }
    });
}

#[test]
fn escape_goes_back_before_it_clears_the_filter() {
    with_ui(&capture("tour.pcapng"), (120, 35), MONOCHROME, |ui| {
        ui.press(r#"f "produce" enter enter esc"#);
        assert_eq!(ui.app.panes().focus, Pane::List);
        ui.assert_shown(&["exchange filter: produce"]);
    });
}

#[test]
fn small_window_has_latencies_and_can_show_the_text_of_bytes() {
    with_ui(&capture("tour.pcapng"), (80, 24), MONOCHROME, |ui| {
        ui.press(r#": "87" enter enter tab"#);
        ui.assert_shown(&["kafka-go-c ← Produce", " 1.5 ms ", "66 6b 61 2d 67 6f 2d 63 fka-go-c"]);
    });
}
