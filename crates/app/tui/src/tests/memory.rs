//! What the UI keeps in memory.

use std::sync::Arc;

use super::{MONOCHROME, capture, with_ui};

#[test]
fn a_change_frees_the_tree_of_the_previous_one() {
    with_ui(&capture("tour.pcapng"), (120, 35), MONOCHROME, |ui| {
        ui.press(r#": "20" enter L"#);
        ui.enter("//^ControllerId$/");
        let mut copies = Vec::new();
        for id in 258..262 {
            ui.enter(&format!(":set {id}"));
            assert!(!ui.shown().message.is_as_sent());
            copies.push(Arc::downgrade(&ui.shown().message));
            assert_eq!(copies.iter().filter(|copy| copy.strong_count() > 0).count(), 1);
        }
        ui.press("esc");
        assert!(copies.iter().all(|copy| copy.strong_count() == 0));
    });
}
