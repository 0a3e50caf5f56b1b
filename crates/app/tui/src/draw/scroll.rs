//! Scrolling lists.

use kafkascope_config::action::Motion;

use super::scrollbar::Scrollbar;

/// The cursor's row and the first visible row, counted from 0.
#[derive(Debug, Clone, Copy, Default, PartialEq, Eq)]
pub(crate) struct Scroll {
    pub(crate) cursor: u64,
    pub(crate) top: u64,
}

impl Scroll {
    /// Moves the cursor in a list of `len` rows, of which `height` are visible.
    pub(crate) fn apply(&mut self, motion: Motion, len: u64, height: u64) {
        let page = height.saturating_sub(1).max(1);
        let half = (height / 2).max(1);
        let last = len.saturating_sub(1);
        let cursor = match motion {
            Motion::Up => self.cursor.saturating_sub(1),
            Motion::Down => self.cursor.saturating_add(1),
            Motion::PageUp => self.cursor.saturating_sub(page),
            Motion::PageDown => self.cursor.saturating_add(page),
            Motion::HalfPageUp => self.cursor.saturating_sub(half),
            Motion::HalfPageDown => self.cursor.saturating_add(half),
            Motion::First | Motion::LineStart => 0,
            Motion::Last | Motion::LineEnd => last,
            Motion::Left | Motion::Right => self.cursor,
        }
        .min(last);
        // Paging keeps the cursor at the same place of the window.
        let distance = cursor.abs_diff(self.cursor);
        match motion {
            Motion::PageUp | Motion::HalfPageUp => self.top = self.top.saturating_sub(distance),
            Motion::PageDown | Motion::HalfPageDown => self.top = self.top.saturating_add(distance),
            _ => {}
        }
        self.cursor = cursor;
        self.reveal_cursor(len, height);
    }

    /// Moves the cursor to a row. If that isn't near, it appears in the middle of the window.
    pub(crate) fn jump(&mut self, cursor: u64, len: u64, height: u64) {
        self.cursor = cursor.min(len.saturating_sub(1));
        let is_near = self.cursor + 1 >= self.top && self.cursor <= self.top + height;
        if !is_near {
            self.top = self.cursor.saturating_sub(height / 2);
        }
        self.reveal_cursor(len, height);
    }

    /// Scrolls without the cursor, which only moves to stay visible.
    pub(crate) fn scroll(&mut self, down: bool, rows: u64, len: u64, height: u64) {
        let max_top = len.saturating_sub(height);
        self.top = if down { (self.top + rows).min(max_top) } else { self.top.saturating_sub(rows) };
        let last = (self.top + height.max(1) - 1).min(len.saturating_sub(1)).max(self.top);
        self.cursor = self.cursor.clamp(self.top, last);
    }

    pub(crate) fn bar(self, len: u64, visible: u64) -> Scrollbar {
        Scrollbar { top: self.top, visible, len }
    }

    /// Scrolls so that the cursor is visible and no space is wasted after the end.
    pub(crate) fn reveal_cursor(&mut self, len: u64, height: u64) {
        let height = height.max(1);
        self.top = self.top.min(len.saturating_sub(height));
        self.top = self.top.min(self.cursor).max((self.cursor + 1).saturating_sub(height));
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn cursor_stays_in_list_and_window() {
        let mut scroll = Scroll::default();
        scroll.apply(Motion::Up, 100, 10);
        assert_eq!(scroll, Scroll { cursor: 0, top: 0 });
        scroll.apply(Motion::PageDown, 100, 10);
        assert_eq!(scroll, Scroll { cursor: 9, top: 9 });
        scroll.apply(Motion::Last, 100, 10);
        assert_eq!(scroll, Scroll { cursor: 99, top: 90 });
        scroll.apply(Motion::Down, 100, 10);
        assert_eq!(scroll, Scroll { cursor: 99, top: 90 });
        scroll.jump(50, 100, 10);
        assert_eq!(scroll, Scroll { cursor: 50, top: 45 });
        scroll.scroll(true, 20, 100, 10);
        assert_eq!(scroll, Scroll { cursor: 65, top: 65 });
        scroll.apply(Motion::First, 0, 10);
        assert_eq!(scroll, Scroll::default());
    }
}
