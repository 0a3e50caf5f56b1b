use crossterm::event::{KeyModifiers, MouseButton, MouseEvent, MouseEventKind};

use super::*;
use crate::event::Event;
use crate::terminal::Incoming;

impl TestUi {
    pub(super) fn mouse(&mut self, kind: MouseEventKind, column: u16, row: u16) {
        self.send(Event::Terminal(Incoming::Mouse(MouseEvent { kind, column, row, modifiers: KeyModifiers::NONE })));
    }

    pub(super) fn click_at(&mut self, column: u16, row: u16) {
        self.mouse(MouseEventKind::Down(MouseButton::Left), column, row);
        self.mouse(MouseEventKind::Up(MouseButton::Left), column, row);
    }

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
            self.mouse(kind, column, row as u16);
        }
        self.settle();
    }
}

#[test]
fn pasted_text_runs_no_actions() {
    with_ui(&capture("tour.pcapng"), (120, 40), MONOCHROME, |ui| {
        ui.paste("hello q");
        ui.settle();
        assert_eq!(ui.exit, None);
        ui.press("f");
        ui.paste("api ==\tFetch\n");
        ui.press("enter");
        assert_eq!(ui.app.list().filter().text.as_deref(), Some("api == Fetch"));
    });
}

#[test]
fn clicks_on_headers_sort() {
    with_ui(&capture("tour.pcapng"), (140, 40), MONOCHROME, |ui| {
        let sizes = |ui: &TestUi| -> Vec<u64> {
            let numbers = (0..ui.app.list().len()).map(|row| ui.app.list().messages().number(row).unwrap());
            numbers.map(|number| ui.app.index().entry(number).unwrap().size).collect()
        };
        ui.click("Size");
        assert!(sizes(ui).is_sorted_by(|first, second| first >= second));
        ui.click("Size");
        assert_eq!(ui.app.list().messages().number(0), Some(1));
        ui.click("API ");
        let keys = (0..ui.app.list().len()).map(|row| ui.app.list().messages().number(row).unwrap());
        // Unknown APIs come last.
        let key = |number| ui.app.index().entry(number).unwrap().key.map_or(i16::MAX, |key| key.0);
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
        assert!(ui.exit.is_some());
    });
}

#[test]
fn file_that_opens_after_the_first_frame_gets_the_filter_and_is_not_live() {
    let FirstInput::Open(document) = open(&options(), &capture("tour.pcapng")) else { panic!() };
    let mut ui = TestUi::start(&options(), FirstInput::Awaited(Box::new(|| Ok(document))), (120, 40), MONOCHROME);
    ui.draw();
    ui.assert_shown(&["waiting for input"]);
    ui.press_with(r#"f "client_id=denied metadata" enter"#, TestUi::draw);
    ui.advance(Duration::from_secs(2));
    ui.settle();
    ui.assert_shown(&[" 1/2 of 341 "]);
    assert!(ui.app.screen().live_line().is_none());
}

#[test]
fn pasted_text_searches_the_help() {
    with_ui(&capture("tour.pcapng"), (120, 40), MONOCHROME, |ui| {
        ui.press("? /");
        ui.paste("clipboard-less");
        ui.settle();
        ui.assert_shown(&["nothing about clipboard-less"]);
    });
}
