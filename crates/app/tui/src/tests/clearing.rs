//! `:clear` hides the messages so far.

use super::{MONOCHROME, TestUi, capture, options, with_live_ui, with_ui};

fn listed(ui: &TestUi) -> Vec<u64> {
    let messages = ui.app.list().messages();
    (0..messages.len()).filter_map(|row| messages.number(row)).collect()
}

#[test]
fn only_later_messages_are_listed_until_the_others_are_brought_back() {
    for way_back in [r#": "clear" enter"#, "esc"] {
        with_live_ui(&options(), (&capture("44-kafkajs-gzip.pcap"), 20), (120, 35), |ui, mut traffic| {
            ui.settle();
            let before = traffic.messages_sent();
            assert!(before > 0);
            ui.enter(":clear");
            ui.assert_shown(&["no messages since the list was cleared", &format!("cleared to #{before}")]);
            traffic.send(20);
            let all = traffic.messages_sent();
            ui.wait_for(|ui| ui.app.list().selected() == Some(all));
            assert_eq!(listed(ui), (before + 1..=all).collect::<Vec<_>>());
            ui.press(way_back);
            assert_eq!(listed(ui), (1..=all).collect::<Vec<_>>());
        });
    }
}

#[test]
fn escape_undoes_the_newer_of_clearing_and_filtering() {
    with_ui(&capture("tour.pcapng"), (120, 35), MONOCHROME, |ui| {
        ui.press(r#"f "JoinGroup" enter : "clear" enter esc"#);
        assert_eq!(listed(ui).len(), 4);
        ui.press(r#": "clear" enter f "Produce or Fetch" enter"#);
        ui.assert_shown(&["0/0 of 341  cleared to #341  exchange filter: Produce or Fetch "]);
        ui.press("esc");
        assert_eq!((listed(ui).len(), ui.app.list().filter().typed_text()), (0, None));
        ui.press("esc");
        assert_eq!(listed(ui).len(), 341);
    });
}

#[test]
fn other_views_leave_out_the_cleared_messages() {
    with_ui(&capture("tour.pcapng"), (120, 35), MONOCHROME, |ui| {
        for view in ["8", "Z", "u"] {
            ui.press(view);
            assert!(ui.place().1 > 0, "{}", ui.text());
            ui.enter(":clear");
            assert_eq!(ui.place().1, 0, "{}", ui.text());
            ui.enter(":clear");
        }
    });
}

#[test]
fn a_save_has_the_cleared_messages() {
    let folder = tempfile::tempdir().unwrap();
    for (filter, expected) in [("", 341), ("JoinGroup", 4)] {
        with_ui(&capture("tour.pcapng"), (120, 35), MONOCHROME, |ui| {
            let path = folder.path().join(format!("{expected}.json"));
            ui.enter(&format!("f{filter}"));
            ui.press(r#": "clear" enter s"#);
            ui.assert_shown(&["all listed messages, and the cleared ones"]);
            assert!(!ui.text().contains("this message"), "{}", ui.text());
            ui.press("a j");
            ui.enter(path.to_str().unwrap());
            assert_eq!(std::fs::read_to_string(&path).unwrap().matches("\"streamOffset\"").count(), expected);
            assert_eq!(listed(ui), [0; 0]);
        });
    }
}
