//! Popup menus.

use ratatui::buffer::Buffer;
use ratatui::layout::Rect;
use ratatui::style::Style;
use unicode_width::UnicodeWidthStr;

use crate::draw::text::{Pen, draw_popup};
use crate::draw::theme::Theme;

/// Draws a menu: keys and what they do.
pub(crate) fn draw(title: &str, items: &[(char, String)], note: &str, buffer: &mut Buffer, theme: Theme) {
    let widths = items.iter().map(|(_, text)| text.width() + 5).chain([title.width() + 4, note.width() + 3]);
    let size = (widths.max().unwrap_or_default() as u16 + 2, items.len() as u16 + 3);
    let inner = draw_popup(title, size, buffer, theme);
    for (y, (key, text)) in (inner.y..inner.bottom()).zip(items) {
        let mut pen = Pen::new(buffer, Rect { y, height: 1, ..inner });
        pen.put(&format!(" {key}  "), theme.heading());
        pen.put(text, Style::new());
    }
    let y = inner.y + items.len() as u16;
    if y < inner.bottom() {
        Pen::new(buffer, Rect { y, height: 1, ..inner }).put(&format!(" {note}"), theme.faint());
    }
}
