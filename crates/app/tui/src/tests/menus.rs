//! Every menu takes its letters, the arrows and the mouse alike, and keeps all other keys from the screen behind it.

use crossterm::event::{MouseButton, MouseEventKind};
use kafkascope_config::action;
use kafkascope_config::keys::Key;
use ratatui::layout::Position;

use super::{MONOCHROME, TestUi, capture, with_ui};
use crate::components::mode::Mode;
use crate::panes::buttons::Clickable;
use crate::panes::menu::MenuInput;

/// The keys that open each kind of menu.
const MENUS: [&str; 10] =
    ["s", "s m", "s m c", "s m w", "enter c", "C", "a", "A", "3 c", r#"enter j j : "set 5" enter s m"#];

fn with_menu<T>(keys: &str, size: (u16, u16), test: impl FnOnce(&mut TestUi) -> T) -> T {
    with_ui(&capture("wrong-compact-length.pcap.gz"), size, MONOCHROME, |ui| {
        ui.press(keys);
        assert!(ui.app.screen().menu().is_some(), "{keys} opens no menu:\n{}", ui.text());
        test(ui)
    })
}

fn letters(ui: &TestUi) -> Vec<char> {
    let menu = ui.app.screen().menu().unwrap();
    let mut letters: Vec<char> = (0..30).filter_map(|position| menu.letter_at(position)).collect();
    letters.dedup();
    letters
}

fn click_entry(ui: &mut TestUi, position: usize) {
    let column = (0..ui.screen.area.height).map(|y| Position::new(ui.screen.area.width / 2, y));
    let at = column.into_iter().find(|at| ui.app.screen().clickable_at(*at) == Some(Clickable::Entry(position)));
    let Position { x, y } = at.unwrap();
    ui.mouse(MouseEventKind::Down(MouseButton::Left), x, y);
    ui.settle();
}

#[test]
fn letter_arrows_and_click_choose_the_same() {
    for keys in MENUS {
        let after = |choose: &dyn Fn(&mut TestUi)| {
            with_menu(keys, (80, 20), |ui| {
                choose(ui);
                (ui.text(), ui.clipboard.take())
            })
        };
        let unchosen = after(&|ui| ui.press("esc"));
        let letters = with_menu(keys, (80, 20), |ui| letters(ui));
        for position in [0, letters.len() / 2, letters.len() - 1] {
            let by_letter = after(&|ui| ui.press(&letters[position].to_string()));
            assert_ne!(by_letter, unchosen, "{keys} {position}");
            assert_eq!(after(&|ui| ui.press(&("down ".repeat(position) + "enter"))), by_letter, "{keys} {position}");
            assert_eq!(after(&|ui| click_entry(ui, position)), by_letter, "{keys} {position}");
        }
    }
}

#[test]
fn other_keys_never_reach_the_screen_behind() {
    let keys = action::all().flat_map(|entry| entry.keys).flat_map(|keys| keys.split(' '));
    let keys: Vec<Key> = keys.chain(["backspace", "delete", "f5", "alt-left"]).filter_map(Key::parse).collect();
    for opening in MENUS {
        let closed = with_menu(opening, (80, 24), |ui| {
            ui.press("esc");
            ui.text()
        });
        with_menu(opening, (80, 24), |ui| {
            let (menu, entries) = (ui.app.screen().menu().unwrap(), letters(ui));
            for key in &keys {
                let meaning = menu.meaning_of(*key, 0, &ui.app.context().keymap);
                if matches!(meaning, MenuInput::Move(_) | MenuInput::Unknown) {
                    ui.key(*key);
                    assert_eq!(letters(ui), entries, "{key} after {opening}");
                }
            }
            ui.press("esc");
            assert_eq!(ui.text(), closed, "{opening}");
        });
    }
}

#[test]
fn down_selects_what_to_save_and_not_another_message() {
    with_menu("s", (120, 35), |ui| {
        ui.press("down up enter p");
        ui.assert_shown(&["save as: message-1.pcapng"]);
        ui.press("esc s down enter p");
        ui.assert_shown(&["save as: exchange-1.pcapng"]);
        ui.press("esc s x");
        ui.assert_shown(&["the menu has no x", "this message"]);
    });
}

#[test]
fn menu_scrolls_in_a_low_window_and_closes_at_a_click_beside_it() {
    with_menu("s m", (80, 7), |ui| {
        assert!(!ui.text().contains("CSV"));
        ui.press("up");
        ui.assert_shown(&["CSV"]);
        ui.mouse(MouseEventKind::Down(MouseButton::Left), 0, 3);
        assert!(matches!(ui.app.mode(), Mode::Normal));
    });
}

#[test]
fn list_of_names_takes_arrows_and_clicks_and_up_still_recalls() {
    with_ui(&capture("wrong-compact-length.pcap.gz"), (100, 30), MONOCHROME, |ui| {
        ui.press(": down down down up enter");
        assert_eq!(ui.app.views().shown.name(), "exchanges");
        ui.press(":");
        click_entry(ui, 2);
        assert_eq!(ui.app.views().shown.name(), "overview");
        ui.press(": up up");
        assert_eq!(ui.text().lines().last().unwrap().trim(), ":exchanges");
    });
}

/// tmux sends the same bytes for alt-j as for Esc and a quick j.
#[test]
fn alt_with_a_letter_that_means_nothing_is_esc_and_that_letter() {
    with_ui(&capture("wrong-compact-length.pcap.gz"), (100, 30), MONOCHROME, |ui| {
        ui.press(r#"/ "abc" alt-j"#);
        assert!(matches!(ui.app.mode(), Mode::Normal));
        assert_eq!(ui.app.list().selected(), Some(2));
        ui.enter("fresponse");
        ui.press("alt-b alt-f esc alt-left alt-up");
        assert_eq!(ui.app.list().filter().text.as_deref(), Some("response"));
        ui.press(r#"s alt-f "request" alt-u alt-enter"#);
        assert_eq!(ui.app.list().filter().text.as_deref(), Some("request"));
    });
}
