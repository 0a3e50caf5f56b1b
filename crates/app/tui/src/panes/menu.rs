//! Popup menus.

use ratatui::buffer::Buffer;
use ratatui::layout::Rect;
use ratatui::style::Style;
use unicode_width::UnicodeWidthStr;

use crate::draw::text::{Pen, draw_popup};
use crate::draw::theme::Theme;

/// Letters, and what they do.
pub(crate) struct Menu {
    title: String,
    items: Vec<(char, String)>,
    /// What else can be done.
    note: Option<&'static str>,
}

impl Menu {
    pub(crate) fn new<T: Into<String>>(title: impl Into<String>, items: impl IntoIterator<Item = (char, T)>) -> Self {
        let items = items.into_iter().map(|(letter, text)| (letter, text.into())).collect();
        Self { title: title.into(), items, note: None }
    }

    pub(crate) fn with_note(self, note: &'static str) -> Self {
        Self { note: Some(note), ..self }
    }

    pub(crate) fn draw(&self, buffer: &mut Buffer, theme: Theme) {
        let notes: Vec<&str> = self.note.into_iter().chain(["Esc: close"]).collect();
        let item_widths = self.items.iter().map(|(_, text)| text.width() + 5);
        let widths = item_widths.chain(notes.iter().map(|note| note.width() + 2)).chain([self.title.width() + 4]);
        let size = (widths.max().unwrap_or_default() as u16 + 2, (self.items.len() + notes.len()) as u16 + 2);
        let inner = draw_popup(&self.title, size, buffer, theme);
        let mut lines = (inner.y..inner.bottom()).map(|y| Rect { y, height: 1, ..inner });
        for ((letter, text), line) in self.items.iter().zip(&mut lines) {
            let mut pen = Pen::new(buffer, line);
            pen.put(&format!(" {letter}  "), theme.heading());
            pen.put(text, Style::new());
        }
        for (note, line) in notes.iter().zip(lines) {
            Pen::new(buffer, line).put(&format!(" {note}"), theme.faint());
        }
    }
}
