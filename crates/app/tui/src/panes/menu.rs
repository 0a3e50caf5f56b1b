//! Popup menus. An entry is chosen by its letter, with the arrows and `Enter`, or with a click.

use crossterm::event::KeyCode;
use kafkascope_config::action::{Action, Motion};
use kafkascope_config::keys::{Key, Keymap};
use ratatui::buffer::Buffer;
use ratatui::layout::Margin;
use ratatui::style::Style;
use unicode_width::UnicodeWidthStr;

use super::buttons::{Buttons, Clickable};
use crate::draw::scroll::Scroll;
use crate::draw::text::{Pen, draw_popup};
use crate::draw::theme::Theme;

const KEYS: &str = "Enter or a letter chooses, Esc closes";

/// Letters, and what they do.
pub(crate) struct Menu {
    title: String,
    items: Vec<(char, String)>,
    /// Letters that can be chosen although they have no entry.
    other_letters: Vec<char>,
    /// What else can be done.
    note: Option<&'static str>,
}

/// What a key does in a menu.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(crate) enum MenuInput {
    Move(Motion),
    /// The entry with this letter.
    Choose(char),
    Close,
    Unknown,
}

impl Menu {
    pub(crate) fn new<T: Into<String>>(title: impl Into<String>, items: impl IntoIterator<Item = (char, T)>) -> Self {
        let items = items.into_iter().map(|(letter, text)| (letter, text.into())).collect();
        Self { title: title.into(), items, other_letters: Vec::new(), note: None }
    }

    pub(crate) fn with_note(self, note: &'static str) -> Self {
        Self { note: Some(note), ..self }
    }

    pub(crate) fn with_other_letters(self, letters: impl IntoIterator<Item = char>) -> Self {
        Self { other_letters: letters.into_iter().collect(), ..self }
    }

    /// The letter of the entry at a position. The menu may have become shorter, so the last one stands for later ones.
    pub(crate) fn letter_at(&self, position: usize) -> Option<char> {
        self.items.get(position).or(self.items.last()).map(|(letter, _)| *letter)
    }

    pub(crate) fn position_of(&self, letter: char) -> Option<usize> {
        self.items.iter().position(|(known, _)| *known == letter)
    }

    /// What a key does while the entry at `selected` is selected. The menu's letters come before the user's bindings.
    pub(crate) fn meaning_of(&self, key: Key, selected: usize, keymap: &Keymap) -> MenuInput {
        if let Some(letter) = key.letter()
            && (self.position_of(letter).is_some() || self.other_letters.contains(&letter))
        {
            return MenuInput::Choose(letter);
        }
        match (key.code().0, keymap.action_of(key)) {
            (KeyCode::Up, _) => MenuInput::Move(Motion::Up),
            (KeyCode::Down, _) => MenuInput::Move(Motion::Down),
            (KeyCode::Enter | KeyCode::Char(' '), _) => {
                self.letter_at(selected).map_or(MenuInput::Close, MenuInput::Choose)
            }
            (KeyCode::Esc, _) | (_, Some(Action::Escape | Action::Cancel | Action::Quit)) => MenuInput::Close,
            (_, Some(Action::Move(motion))) => MenuInput::Move(motion),
            _ => MenuInput::Unknown,
        }
    }

    /// The position that is selected after a motion. Single steps wrap around.
    pub(crate) fn moved(&self, selected: usize, motion: Motion) -> usize {
        let last = self.items.len().saturating_sub(1);
        match (motion, selected.min(last)) {
            (Motion::Up, selected) => selected.checked_sub(1).unwrap_or(last),
            (Motion::Down, selected) if selected < last => selected + 1,
            (Motion::Left | Motion::Right, selected) => selected,
            (Motion::Down | Motion::PageUp | Motion::HalfPageUp | Motion::First | Motion::LineStart, _) => 0,
            (Motion::PageDown | Motion::HalfPageDown | Motion::Last | Motion::LineEnd, _) => last,
        }
    }

    pub(crate) fn draw(&self, selected: usize, buttons: &mut Buttons, buffer: &mut Buffer, theme: Theme) {
        let notes: Vec<&str> = [""].into_iter().chain(self.note).chain([KEYS]).collect();
        let item_widths = self.items.iter().map(|(_, text)| text.width() + " x   ".len());
        let widths = item_widths.chain(notes.iter().map(|note| note.width() + 2)).chain([self.title.width() + 4]);
        let size = (widths.max().unwrap_or_default() as u16 + 2, (self.items.len() + notes.len()) as u16 + 2);
        let inner = draw_popup(&self.title, size, buffer, theme);
        buttons.add(inner.outer(Margin::new(1, 1)), Clickable::Dialog);

        // In a low window, the entries scroll.
        let selected = selected.min(self.items.len().saturating_sub(1));
        let mut scroll = Scroll { cursor: selected as u64, top: 0 };
        scroll.reveal_cursor(self.items.len() as u64, inner.height.into());
        let mut lines = inner.rows();
        let visible = self.items.iter().enumerate().skip(scroll.top as usize);
        for ((position, (letter, text)), line) in visible.zip(&mut lines) {
            let mut pen = Pen::new(buffer, line);
            pen.put(&format!(" {letter}  "), theme.focused_heading());
            pen.put(text, Style::new());
            if position == selected {
                theme.select_line(line, true, buffer);
            }
            buttons.add(line, Clickable::Entry(position));
        }
        for (note, line) in notes.iter().zip(lines) {
            Pen::new(buffer, line).put(&format!(" {note}"), theme.faint());
        }
    }
}
