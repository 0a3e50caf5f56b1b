use std::fs::{self, OpenOptions};
use std::io::Write;
use std::path::Path;
use std::sync::atomic::AtomicBool;

use kafkascope_index::{MessageBuffer, Step};

use super::{MONOCHROME, TestUi, capture, root, with_ui};
use crate::message::pattern::{Pattern, Spot};

/// Runs a test with a copy of a capture that can be modified.
fn with_copy(test: impl FnOnce(&mut TestUi, &Path)) {
    let folder = tempfile::tempdir().unwrap();
    let file = folder.path().join("copy.pcapng");
    fs::copy(capture("tour.pcapng"), &file).unwrap();
    with_ui(&file, (190, 40), MONOCHROME, |ui| test(ui, &file));
}

/// The row of a message in the list.
fn row(ui: &TestUi, number: &str) -> String {
    let text = ui.text();
    let row = text.lines().skip(1).find(|line| line.split_whitespace().next() == Some(number));
    row.unwrap_or_else(|| panic!("{number} isn't listed:\n{text}")).to_owned()
}

#[test]
fn reports_unreadable_messages() {
    with_copy(|ui, file| {
        ui.press("/ \"zzzz\" enter");
        assert_eq!(ui.notice(), "zzzz not found");
        let length = fs::metadata(file).unwrap().len();
        OpenOptions::new().write(true).open(file).unwrap().set_len(length / 2).unwrap();
        let index = &*std::sync::Arc::clone(ui.app.index());
        let is_lost = |number: &u64| index.message(*number, &mut MessageBuffer::default()).is_err();
        let lost = (1..=index.len()).filter(is_lost).count();
        assert!(lost > 20 && lost < index.len() as usize);
        ui.press("/ \"zzzz\" enter");
        assert_eq!(ui.notice(), format!("zzzz not found; {lost} messages unreadable"));
        ui.press("f \"size > 0\" enter");
        assert_eq!(ui.notice(), format!("{lost} unreadable messages not listed"));
        ui.press("esc G");
        let unreadable = row(ui, &format!("{}!", index.len()));
        assert!(unreadable.contains(" ?  ") && unreadable.contains("unexpected end of file"), "{unreadable}");
    });
}

#[test]
fn reports_modified_captures_once() {
    with_copy(|ui, file| {
        let warning = "has changed since it was opened; what is shown may be wrong";
        // Appending is fine, because captures can grow.
        OpenOptions::new().append(true).open(file).unwrap().write_all(&[0; 100]).unwrap();
        ui.press("j J pagedown");
        assert!(!ui.text().contains(warning));
        let later = fs::metadata(file).unwrap().modified().unwrap() + std::time::Duration::from_secs(1);
        fs::write(file, fs::read(file).unwrap()).unwrap();
        OpenOptions::new().write(true).open(file).unwrap().set_modified(later).unwrap();
        ui.press("G");
        assert!(ui.notice().ends_with(warning), "{}", ui.notice());
        ui.press("g g");
        assert!(!ui.text().contains(warning));
    });
}

#[test]
fn marks_and_comments_are_listed() {
    with_copy(|ui, _| {
        let comment = ui.app.index().comments_before(1).unwrap().remove(0);
        assert!(row(ui, "1").trim_end_matches([' ', '┃']).ends_with(&format!("apache-kafka-java 4.4.0  # {comment}")));
        let number = ui.app.index().entries(0, Step::Forward).find(|entry| entry.has_faults).unwrap().index;
        ui.press(&format!(": \"{number}\" enter"));
        row(ui, &format!("{number}!"));
        ui.press("m a");
        row(ui, &format!("{number}!a"));
        ui.press("k m b");
        assert!(row(ui, &(number - 1).to_string()).contains(&format!("{} b ", number - 1)));
        ui.press("G e e");
        assert_eq!(ui.notice(), "no later faults or errors; E goes back to #339");
        ui.press("E");
        assert_eq!(ui.app.list().selected(), Some(339));
    });
}

#[test]
fn actions_need_a_selected_message() {
    with_copy(|ui, _| {
        ui.press("f \"nosuchtopic\" enter");
        for key in ["e", "E", "p", "]", "[", "m a", "n", "c", "s"] {
            ui.press(key);
            assert_eq!(ui.notice(), "no messages are listed", "{key}");
        }
    });
}

#[test]
fn reports_undecrypted_connections() {
    with_ui(&capture("44-sarama-tls12-aes256gcm-rsa.pcap"), (120, 40), MONOCHROME, |ui| {
        let text = ui.text();
        let note = "no Kafka messages found, 4 TLS connections not decrypted (use --keylog, or `kafkascope proxy`)";
        assert!(text.contains(note) && text.contains("4 TLS not decrypted"), "{text}");
        assert!(!text.contains(" 0 connections"), "{text}");
    });
}

#[test]
fn describes_hex_settings() {
    with_ui(&capture("tour.pcapng"), (80, 24), MONOCHROME, |ui| {
        ui.press(": \"83\" enter tab tab");
        for (key, notice) in [
            ("w", "8 bytes per row"),
            ("w", "16 bytes per row"),
            ("w", "32 bytes per row don't fit; showing 16"),
            ("w", "as many bytes per row as fit"),
            ("o", "offsets in the TCP stream"),
            ("o", "offsets in the uncompressed capture file"),
            ("o", "offsets in the frame"),
        ] {
            ui.press(key);
            assert_eq!(ui.notice(), notice);
        }
    });
}

#[test]
fn following_ends_a_pause() {
    with_copy(|ui, _| {
        ui.press("P");
        assert!(ui.app.input().is_paused() && ui.text().contains("paused"));
        ui.press("F");
        assert!(!ui.app.input().is_paused() && ui.text().contains(" 341/341 "), "{}", ui.text());
        assert_eq!(ui.notice(), "end of the capture");
    });
}

#[test]
fn search_finds_all_matches_in_order() {
    with_ui(&capture("tour.pcapng"), (120, 40), MONOCHROME, |ui| {
        let pattern = Pattern::parse("adm-b", false).unwrap();
        let mut expected = Vec::new();
        for number in 1..=ui.app.index().len() {
            ui.jump(number);
            ui.settle();
            let view = ui.app.message().view.as_ref().unwrap();
            let next = |node: Option<u32>| {
                let from = node.map(|node| Spot { node, offset: u32::MAX });
                pattern.find(&view.message, from, true, &AtomicBool::new(false)).map(|found| found.node)
            };
            expected.extend(std::iter::successors(next(None), |node| next(Some(*node))).map(|node| (number, node)));
        }
        assert!(expected.len() > 10);
        ui.press(": 1 enter enter / \"adm-b\" enter");
        let selected = |ui: &TestUi| {
            let view = ui.app.message().view.as_ref().unwrap();
            (view.message.number, view.tree.selected())
        };
        let mut search = |key: &str| {
            let mut found = vec![selected(ui)];
            while found.len() < expected.len() {
                ui.press(key);
                found.push(selected(ui));
            }
            ui.press(key);
            assert_eq!(selected(ui), found[0]);
            (found, ui.notice().to_owned())
        };
        assert_eq!(search("n"), (expected.clone(), "search wrapped around".to_owned()));
        let (mut backward, notice) = search("N");
        backward[1..].reverse();
        assert_eq!((backward, notice.as_str()), (expected, ""));
    });
}

#[test]
fn errors_are_visited() {
    with_copy(|ui, _| {
        ui.press("e");
        let selected = ui.app.message().view.as_ref().map(|view| view.message.name(view.tree.selected()));
        assert!(selected.is_some_and(|name| name.contains("ErrorCode")), "{}", ui.text());
    });
}

#[test]
fn the_key_for_problems_stops_at_every_row_with_a_mark() {
    // Responses without their requests, truncated messages, and a request that isn't answered.
    for path in [
        "captures/44-java-txn-lost.pcap",
        "tests/data/capture-files/responses-only.pcap",
        "tests/data/malformed/malformed-request.pcap",
    ] {
        with_ui(&root().join(path), (160, 200), MONOCHROME, |ui| {
            let text = ui.text();
            let is_number = |word: &str| word.parse::<u64>().ok();
            let marked =
                text.lines().filter_map(|line| is_number(line.split_once('!')?.0.rsplit([' ', '│', '▶', '>']).next()?));
            let marked: Vec<u64> = marked.filter(|number| *number > 1).collect();
            assert!(!marked.is_empty(), "{path}:\n{text}");
            let mut visited = Vec::new();
            while !ui.notice().starts_with("no later") {
                ui.press("e");
                visited.push(ui.app.list().selected().unwrap());
            }
            assert!(marked.iter().all(|number| visited.contains(number)), "{path}: {marked:?} in {visited:?}");
        });
    }
}

#[test]
fn the_count_of_faults_is_what_the_filter_selects() {
    let folder = std::fs::read_dir(root().join("tests/data/malformed")).unwrap().map(|entry| entry.unwrap().path());
    let mut faults = 0;
    for path in folder.filter(|path| !path.ends_with("README.md")) {
        with_ui(&path, (200, 50), MONOCHROME, |ui| {
            let counted = ui.app.context().index.status().faulty;
            ui.press("f");
            ui.enter("fault");
            let index = &ui.app.context().index;
            let selected = ui.app.list().messages().subset.clone().unwrap();
            // The filter also lists the other message of each exchange.
            let is_faulty = |number: &&u64| index.entry(**number).unwrap().has_faults;
            let has_fault =
                |number: &u64| is_faulty(&number) || index.counterpart(*number).is_some_and(|other| is_faulty(&&other));
            assert!(selected.iter().all(has_fault), "{}", path.display());
            assert_eq!(selected.iter().filter(is_faulty).count() as u64, counted, "{}", path.display());
            faults += counted;
        });
    }
    assert!(faults > 10, "{faults}");
}

#[test]
fn rows_show_the_faults_of_batches_without_a_filter() {
    with_ui(&root().join("tests/data/malformed/crc.pcap"), (200, 50), MONOCHROME, |ui| {
        assert_eq!(ui.text().matches("69 B; ! fault at 0x0044").count(), 3, "{}", ui.text());
    });
}

#[test]
fn a_refusal_in_a_token_is_the_next_error() {
    with_ui(&kafkascope_testing::capture_path("oauth-refused.pcap"), (120, 30), MONOCHROME, |ui| {
        ui.press("g e");
        assert_eq!(ui.app.list().selected(), Some(6));
    });
}
