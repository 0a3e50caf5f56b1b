use std::time::Instant;

use crossterm::event::{KeyModifiers, MouseButton, MouseEvent, MouseEventKind};

use super::{MONOCHROME, TestUi, capture, with_ui};
use crate::app::Request;
use crate::input::piped::InputState;

impl TestUi<'_, '_> {
    /// Clicks on the first occurrence of a text.
    pub(super) fn click(&mut self, text: &str) {
        self.drag(text, text);
    }

    /// Drags the mouse from the first occurrence of a text to that of another.
    pub(super) fn drag(&mut self, from: &str, to: &str) {
        let screen = self.text();
        let moved = (from != to).then_some((MouseEventKind::Drag(MouseButton::Left), to));
        let pressed = [(MouseEventKind::Down(MouseButton::Left), from)].into_iter();
        for (kind, text) in pressed.chain(moved).chain([(MouseEventKind::Up(MouseButton::Left), to)]) {
            let (row, line) = screen.lines().enumerate().find(|(_, line)| line.contains(text)).expect(&screen);
            let column = line.split_once(text).unwrap().0.chars().count() as u16;
            self.app.mouse(MouseEvent { kind, column, row: row as u16, modifiers: KeyModifiers::NONE });
        }
        self.settle();
    }
}

#[test]
fn pasted_text_runs_no_actions() {
    with_ui(&capture("tour.pcapng"), (120, 40), MONOCHROME, |ui| {
        ui.app.paste("hello q");
        assert_eq!(ui.app.request, None);
        ui.press("f");
        ui.app.paste("api ==\tFetch\n");
        ui.press("enter");
        assert_eq!(ui.app.filter.text.as_deref(), Some("api == Fetch"));
    });
}

#[test]
fn clicks_on_headers_sort() {
    with_ui(&capture("tour.pcapng"), (120, 40), MONOCHROME, |ui| {
        let sizes = |ui: &TestUi<'_, '_>| -> Vec<u64> {
            let numbers = (0..ui.app.list.len()).map(|row| ui.app.list.messages.number(row).unwrap());
            numbers.map(|number| ui.app.index.entry(number).unwrap().size).collect()
        };
        ui.click("Size");
        assert!(sizes(ui).is_sorted_by(|first, second| first >= second));
        ui.click("Size");
        assert_eq!(ui.app.list.messages.number(0), Some(1));
        ui.click("API ");
        let keys = (0..ui.app.list.len()).map(|row| ui.app.list.messages.number(row).unwrap());
        // Unknown APIs come last.
        let key = |number| ui.app.index.entry(number).unwrap().key.map_or(i16::MAX, |key| key.0);
        assert!(keys.map(key).is_sorted());
    });
}

#[test]
fn clicks_on_keys_press_them() {
    with_ui(&capture("tour.pcapng"), (120, 40), MONOCHROME, |ui| {
        ui.click("? help");
        assert!(ui.text().contains("Keys for the messages"), "{}", ui.text());
        ui.press("esc");
        ui.click("q quit");
        assert_eq!(ui.app.request, Some(Request::Quit));
    });
}

#[test]
fn file_that_opens_after_the_first_frame_leaves_no_redraw_pending() {
    with_ui(&capture("tour.pcapng"), (120, 40), MONOCHROME, |ui| {
        let now = Instant::now();
        ui.app.capture.piped.update(now, InputState::Waiting);
        assert!(ui.app.capture.piped.next_update(now).is_some());
        ui.settle();
        assert_eq!(ui.app.capture.piped.next_update(now), None);
    });
}

#[test]
fn asks_before_a_live_capture_is_lost() {
    with_ui(&capture("tour.pcapng"), (120, 40), MONOCHROME, |ui| {
        ui.app.subject.is_transient = true;
        ui.app.capture.piped.is_live = true;
        ui.press("q");
        assert_eq!(ui.app.request, None);
        assert!(ui.text().contains("s save and quit"), "{}", ui.text());
        ui.press("esc");
        assert!(!ui.text().contains("s save and quit"));
        let folder = tempfile::tempdir().unwrap();
        let file = folder.path().join("live.pcapng");
        ui.press(&format!("q w ctrl-u \"{}\" enter", file.display()));
        assert_eq!(ui.app.request.take(), Some(Request::Quit), "{}", ui.notice());
        let (saved, all) = (super::read(ui.app.index.catalog(), &file).len(), ui.app.index.len());
        assert_eq!(saved, all);
        ui.press("q");
        assert_eq!(ui.app.request.take(), Some(Request::Quit));
    });
}
