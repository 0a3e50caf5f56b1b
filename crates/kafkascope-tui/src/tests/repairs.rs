//! Malformed messages and their repairs.

use super::{MONOCHROME, TestUi, with_ui};

fn with_message(name: &str, number: u64, test: impl FnOnce(&mut TestUi)) {
    with_ui(&kafkascope_testing::capture_path(name), (160, 45), MONOCHROME, |ui| {
        ui.press(&format!(r#": "{number}" enter"#));
        test(ui);
    });
}

#[test]
fn switches_to_the_repaired_tree_and_back() {
    with_message("wrong-compact-length", 2, |ui| {
        let mistake = "the compact length of apiKeys is N instead of N + 1, and 3 elements follow";
        assert_eq!(ui.notice(), format!("R repairs: {mistake}"));
        ui.assert_shown(&["2 elements", "4915200"]);
        ui.press("R");
        assert_eq!(ui.notice(), format!("repair 1 of 1: {mistake}"));
        ui.assert_shown(&["#2 repaired", "repaired frame", "3 elements"]);
        ui.press("R");
        ui.assert_shown(&["the message as it was sent", "2 elements"]);
        ui.press("K R");
        assert_eq!(ui.notice(), "there is no repair for this message");
    });
}

#[test]
fn withheld_bytes_are_not_repaired() {
    with_message("missing-tags", 7, |ui| {
        ui.press("R");
        assert_eq!(ui.notice(), "a repair could reveal withheld bytes; use --show-secrets");
        assert!(!ui.app.message.view.as_ref().unwrap().message.is_repaired);
    });
}
