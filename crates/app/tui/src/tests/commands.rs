//! Finding the way without knowing the keys: the `:` line, the help, hints, and the line of a live capture.

use kafkascope_live::Switch;

use super::{MONOCHROME, TestUi, capture, options, with_live_ui, with_ui};
use crate::views::ViewKind;

fn with_tour(test: impl FnOnce(&mut TestUi)) {
    with_ui(&capture("tour.pcapng"), (80, 24), MONOCHROME, test);
}

fn last_line(ui: &TestUi) -> String {
    ui.text().lines().last().unwrap().split_whitespace().collect::<Vec<_>>().join(" ")
}

#[test]
fn names_are_completed_and_explained() {
    with_tour(|ui| {
        ui.press(r#": "conn""#);
        ui.assert_shown(&["connections", "TCP and TLS of connections", "next-in-connection"]);
        ui.press("tab tab shift-tab");
        assert_eq!(last_line(ui), ":connections");
        ui.press("enter");
        assert_eq!(ui.app.views().shown, ViewKind::Connections);
        ui.press(r#": "recrods" enter"#);
        assert!(ui.notice().contains("records"), "{}", ui.notice());
        ui.press(r#": "q" enter"#);
        assert!(ui.exit.is_some());
    });
}

#[test]
fn questions_are_answered_in_the_same_line() {
    with_tour(|ui| {
        ui.press(r#": "filter client_id=denied metadata" enter"#);
        assert_eq!(ui.app.list().messages().subset.as_deref(), Some([321, 324].as_slice()));
        ui.press(r#": "help clipboard-less" enter"#);
        ui.assert_shown(&["nothing about clipboard-less"]);
    });
}

#[test]
fn topics_and_groups_lead_to_their_tables() {
    with_tour(|ui| {
        let heading = |ui: &TestUi| ui.text().lines().nth(4).unwrap().trim().to_owned();
        ui.press(r#": "groups" enter"#);
        assert!(heading(ui).starts_with("Group "), "{}", ui.text());
        // A comparison is closed for it.
        ui.press(r#"1 r : "topics" enter"#);
        assert!(heading(ui).starts_with("Topic "), "{}", ui.text());
        ui.press(r#"1 f "client_id=denied" enter : "groups" enter"#);
        assert_eq!(ui.notice(), "these messages have no table of groups");
    });
}

#[test]
fn unbound_keys_get_a_hint() {
    with_tour(|ui| {
        ui.press("y");
        assert_eq!(ui.notice(), "y does nothing; c copies, ? shows the keys, : takes names");
        ui.press("f5");
        assert_eq!(ui.notice(), "f5 does nothing; ? shows the keys, : takes names");
        ui.press("g esc");
        assert_eq!(ui.notice(), "");
    });
}

#[test]
fn help_starts_with_the_pane_and_can_be_searched() {
    with_tour(|ui| {
        ui.press("tab tab ?");
        ui.assert_shown(&["Keys for the bytes", "Select a range of bytes", "Z packets"]);
        ui.press(r#"/ "MOUSE" enter"#);
        ui.assert_shown(&["Turn the mouse off"]);
        assert!(!ui.text().contains("Select a range"), "{}", ui.text());
        ui.press(r#"esc f "help" enter"#);
        ui.assert_shown(&["Fields for filters", "correlation_id"]);
        assert_eq!(ui.app.list().filter().text, None);
    });
}

/// The frame of message 280 has four records, whose keys start with `key`.
#[test]
fn hex_pairs_are_found_in_the_bytes() {
    with_tour(|ui| {
        ui.press(r#": "280" enter tab tab / "6b 65 79" enter"#);
        let frame = ui.app.message().view.as_ref().unwrap().message.frame.clone();
        let keys: Vec<u32> =
            (0..).zip(frame.windows(3)).filter(|(_, bytes)| *bytes == b"key").map(|(at, _)| at).collect();
        assert_eq!(keys[0], 0x82);
        for key in &keys {
            assert_eq!(ui.app.message().message_byte(), Some((280, *key)));
            ui.press("n");
        }
        // The batch's base offset has eight zeros from 0x3f on, so one field has several matches.
        ui.press(r##": "#280" enter : "3f" enter / "0000" enter"##);
        assert_eq!(ui.app.message().message_byte(), Some((280, 0x3f)));
        ui.press("n");
        assert_eq!(ui.app.message().message_byte(), Some((280, 0x41)));
    });
}

#[test]
fn next_match_in_the_list_is_in_another_message() {
    with_tour(|ui| {
        ui.press(r#"/ "Produce" enter"#);
        let mut numbers = vec![ui.app.list().selected().unwrap()];
        for _ in 0..5 {
            ui.press("n");
            numbers.push(ui.app.list().selected().unwrap());
        }
        assert!(numbers.is_sorted_by(|earlier, later| earlier < later), "{numbers:?}");
        ui.press("N");
        assert_eq!(ui.app.list().selected(), Some(numbers[4]));
    });
}

#[test]
fn error_code_without_a_message_opens_nothing() {
    with_tour(|ui| {
        ui.press(r#": "324" enter e enter v"#);
        assert_eq!(ui.notice(), "the broker sent no error message with this code");
    });
}

#[test]
fn live_capture_shows_its_state_and_its_keys() {
    let switch = Switch::default();
    let mut options = options();
    options.subject.switch = Some(switch.clone());
    with_live_ui(&options, (&capture("44-java-none.pcap"), 20), (80, 24), |ui, resume| {
        ui.wait_for(|ui| ui.app.list().len() > 1);
        let mut line_after = |keys: &str| {
            ui.press_with(keys, TestUi::draw);
            ui.wait_for(|ui| ui.app.typeahead().is_empty());
            ui.draw();
            last_line(ui)
        };
        assert_eq!(line_after(""), "x stop P pause F follow s save ● capturing, following");
        assert_eq!(line_after("k"), "x stop P pause F follow s save ● capturing, not following");
        // A prompt doesn't cover the state.
        assert_eq!(line_after("x f"), "X start again P pause F follow s save ■ stopped");
        assert!(switch.is_stopped());
        assert!(line_after("esc X P").starts_with("x stop P resume F follow s save ● capturing, paused"));
        assert!(!switch.is_stopped());
        line_after("F");
        drop(resume);
        ui.wait_for(|ui| last_line(ui) == "s save ■ ended");
    });
}
