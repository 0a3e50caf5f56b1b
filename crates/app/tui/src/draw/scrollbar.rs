//! Scrollbars. Unlike ratatui's, they can lie on a border or on text, so that narrow panes needn't spare a column.

use std::ops::Range;

use ratatui::buffer::Buffer;
use ratatui::layout::Rect;
use ratatui::symbols::line::{THICK_VERTICAL, VERTICAL};

use super::theme::Theme;

/// Which of a pane's rows are visible.
#[derive(Debug, Clone, Copy)]
pub(crate) struct Scrollbar {
    pub(crate) top: u64,
    pub(crate) visible: u64,
    pub(crate) len: u64,
}

impl Scrollbar {
    pub(crate) fn is_needed(self) -> bool {
        self.top > 0 || self.visible < self.len
    }

    /// Draws it in the last column of an area, unless all rows are visible.
    pub(crate) fn draw(self, area: Rect, buffer: &mut Buffer, theme: Theme) {
        if !self.is_needed() || area.is_empty() {
            return;
        }
        for line in self.thumb(area.height) {
            let Some(cell) = buffer.cell_mut((area.right() - 1, area.y + line)) else { continue };
            if matches!(cell.symbol(), " " | VERTICAL) {
                cell.reset();
                cell.set_symbol(THICK_VERTICAL).set_style(theme.focused_heading());
            } else {
                cell.set_style(theme.thumb_on_text());
            }
        }
    }

    /// The lines of the thumb. It only touches an end of the bar if that end of the rows is visible.
    fn thumb(self, height: u16) -> Range<u16> {
        let height = u64::from(height);
        let size = (self.visible * height / self.len.max(1)).min(height.saturating_sub(2)).max(1);
        let last_start = height - size;
        let last_top = self.len.saturating_sub(self.visible);
        let start = match self.top {
            0 => 0,
            top if top >= last_top => last_start,
            top => (1 + top * last_start.saturating_sub(1) / last_top).min(last_start),
        };
        start as u16..(start + size) as u16
    }

    /// The top row for the mouse in a line of the window, on a bar in this area.
    pub(crate) fn top_at(self, y: u16, area: Rect) -> u64 {
        let last_line = area.height.saturating_sub(1).max(1);
        match y.saturating_sub(area.y) {
            // The pane knows best how many rows are visible at its end.
            line if line >= last_line => self.len,
            line => u64::from(line) * self.len.saturating_sub(self.visible) / u64::from(last_line),
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn thumb_is_at_an_end_only_with_the_rows() {
        let thumbs = [0, 1, 495, 989, 990].map(|top| Scrollbar { top, visible: 10, len: 1000 }.thumb(10));
        assert_eq!(thumbs, [0..1, 1..2, 5..6, 8..9, 9..10]);
        assert_eq!(Scrollbar { top: 10, visible: 10, len: 20 }.thumb(10), 5..10);
    }
}
