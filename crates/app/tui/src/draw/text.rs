//! Drawing text: single lines, pane titles and popups.

use std::borrow::Cow;

use kafkascope_base::table::wrap;
use kafkascope_base::width::end;
use ratatui::buffer::Buffer;
use ratatui::layout::Rect;
use ratatui::style::Style;
use ratatui::symbols::line::{DOUBLE_HORIZONTAL, HORIZONTAL};
use ratatui::widgets::{Block, Clear, Widget};
use regex::bytes::Regex;
use unicode_width::UnicodeWidthStr;

use super::theme::Theme;

/// Writes a line from left to right. Text that doesn't fit ends with `…`.
pub(crate) struct Pen<'b> {
    buffer: &'b mut Buffer,
    area: Rect,
    x: u16,
    /// Columns at the right that are kept free.
    reserved: u16,
}

/// Number of characters that a column may consist of, because of combining marks and joined emoji.
const CHARACTERS: usize = 16;

impl<'b> Pen<'b> {
    /// Starts at the left of an area's first line.
    pub(crate) fn new(buffer: &'b mut Buffer, area: Rect) -> Self {
        Self { buffer, area, x: area.x, reserved: 0 }
    }

    /// Keeps columns at the right free for [`Pen::put_right`].
    pub(crate) fn reserve(&mut self, columns: u16) {
        self.reserved = columns.min(self.area.width);
    }

    fn end(&self) -> u16 {
        self.area.right().saturating_sub(self.reserved)
    }

    /// Number of columns in the line, without the reserved ones.
    pub(crate) fn width(&self) -> u16 {
        self.area.width - self.reserved
    }

    /// Number of columns left.
    pub(crate) fn room(&self) -> u16 {
        self.end().saturating_sub(self.x)
    }

    /// The part of the line that is left.
    pub(crate) fn area_ahead(&self) -> Rect {
        Rect { x: self.x, width: self.room(), ..self.area }
    }

    pub(crate) fn put(&mut self, text: &str, style: Style) {
        let room = self.room();
        if self.area.height == 0 || text.is_empty() {
            return;
        }
        if room == 0 {
            // What is before it must not look like the whole line.
            if !text.trim_start().is_empty() {
                self.mark_end();
            }
            return;
        }
        // Long texts aren't measured beyond what can be visible.
        let max_length = (usize::from(room) + 1) * CHARACTERS;
        let visible = text.char_indices().nth(max_length).map_or(text, |(end, _)| text.get(..end).unwrap_or_default());
        let is_truncated = visible.len() < text.len() || visible.width() > usize::from(room);
        let width = usize::from(if is_truncated { room - 1 } else { room });
        let (x, y) = self.buffer.set_stringn(self.x, self.area.y, visible, width, style);
        self.x = x;
        if is_truncated {
            self.buffer.set_stringn(x, y, "…", 1, style);
            self.x = self.end();
        }
    }

    /// Replaces the last character of a full line by `…`.
    fn mark_end(&mut self) {
        let Some(last) = self.end().checked_sub(1).filter(|last| *last >= self.area.x) else { return };
        let y = self.area.y;
        let is_second_half =
            last > self.area.x && self.buffer.cell((last - 1, y)).is_some_and(|cell| cell.symbol().width() > 1);
        if let Some(cell) = self.buffer.cell_mut((last - u16::from(is_second_half), y)) {
            cell.set_symbol("…");
        }
    }

    pub(crate) fn skip(&mut self, columns: u16) {
        self.x = self.x.saturating_add(columns).min(self.end());
    }

    /// Writes text at the right end of the line.
    pub(crate) fn put_right(&mut self, text: &str, style: Style) {
        let width = (text.width() as u16).min(self.area.width);
        if self.area.height > 0 {
            let x = self.area.right() - width;
            self.buffer.set_stringn(x, self.area.y, text, usize::from(width), style);
        }
    }
}

/// Marks the title of the focused pane. Linux console fonts have this character and double lines.
pub(crate) const FOCUS_MARK: &str = "►";

/// Draws a pane's title, `─ frame ───`, or `► frame ═══` if it has the focus. With several names, all but the first
/// are faint.
pub(crate) fn draw_title(names: &[String], area: Rect, buffer: &mut Buffer, theme: Theme, has_focus: bool) {
    if area.is_empty() {
        return;
    }
    let (line, style) =
        if has_focus { (DOUBLE_HORIZONTAL, theme.focused_heading()) } else { (HORIZONTAL, theme.heading()) };
    let mut pen = Pen::new(buffer, area);
    for (at, name) in names.iter().enumerate() {
        if has_focus && at == 0 {
            pen.put(FOCUS_MARK, style);
        } else {
            pen.put(line, theme.faint());
        }
        pen.skip(1);
        pen.put(name, if at == 0 { style } else { theme.faint() });
        pen.skip(1);
    }
    pen.put(&line.repeat(pen.room().into()), theme.faint());
}

/// The columns that a part of a title takes, with the line and the spaces around it.
pub(crate) fn title_part_width(part: &str) -> usize {
    " - ".len() + part.width()
}

/// The first parts of a title that fit as a whole.
pub(crate) fn fitting_title_parts(parts: impl IntoIterator<Item = String>, mut room: usize) -> Vec<String> {
    let mut fitting = Vec::new();
    for part in parts.into_iter().filter(|part| !part.is_empty()) {
        let Some(left) = room.checked_sub(title_part_width(&part)) else { break };
        room = left;
        fitting.push(part);
    }
    fitting
}

/// Gives a style to what a regular expression matches in a drawn line.
pub(crate) fn mark_matches(regex: &Regex, line: Rect, style: Style, buffer: &mut Buffer) {
    let mut text = String::new();
    // The column of each byte of the text.
    let mut columns = Vec::new();
    let mut x = line.x;
    while x < line.right()
        && let Some(cell) = buffer.cell((x, line.y))
    {
        text.push_str(cell.symbol());
        columns.resize(text.len(), x);
        x += cell.symbol().width().max(1) as u16;
    }
    for found in regex.find_iter(text.trim_end().as_bytes()) {
        for x in columns.get(found.range()).unwrap_or_default() {
            buffer.set_style(Rect { x: *x, width: 1, ..line }, style);
        }
    }
}

/// Draws a text on as many lines of an area as it needs.
pub(crate) fn draw_wrapped(text: &str, style: Style, area: Rect, buffer: &mut Buffer) {
    for (y, line) in (area.y..area.bottom()).zip(wrap(text, usize::from(area.width).saturating_sub(1).max(2), 1)) {
        Pen::new(buffer, Rect { y, height: 1, ..area }).put(&line, style);
    }
}

/// Draws an empty popup in the middle of the window and returns the area inside its border.
pub(crate) fn draw_popup(title: &str, (width, height): (u16, u16), buffer: &mut Buffer, theme: Theme) -> Rect {
    let window = buffer.area;
    let (width, height) = (width.min(window.width), height.min(window.height));
    let (x, y) = (window.x + (window.width - width) / 2, window.y + (window.height - height) / 2);
    let area = Rect { x, y, width, height };
    Clear.render(area, buffer);
    let title = format!(" {title} ");
    let block = Block::bordered().title(title).border_style(theme.faint()).title_style(theme.heading());
    let inner = block.inner(area);
    block.render(area, buffer);
    inner
}

/// The end of a text that fits, but at least one column.
pub(crate) fn keep_end(text: &str, columns: usize) -> Cow<'_, str> {
    end(text, columns.max(1))
}

/// A number of bytes in few columns: `17B`, `1.2M`.
pub(crate) fn short_size(bytes: u32) -> String {
    if bytes < 100_000 {
        return format!("{bytes}B");
    }
    let mut text = String::new();
    kafkascope_base::units::short_bytes(&mut text, bytes.into());
    text
}

#[cfg(test)]
mod tests {
    use super::*;

    fn put(text: &str, width: u16) -> String {
        let area = Rect::new(0, 0, width, 1);
        let mut buffer = Buffer::empty(area);
        Pen::new(&mut buffer, area).put(text, Style::new());
        (0..width).map(|x| buffer[(x, 0)].symbol()).collect()
    }

    #[test]
    fn truncates_by_columns_not_characters() {
        assert_eq!(put("abc", 3), "abc");
        assert_eq!(put("abcd", 3), "ab…");
        // 4 columns of 6 characters each.
        let marked: String = "abcd".chars().flat_map(|letter| [letter, '\u{301}', '\u{316}', '\u{489}']).collect();
        assert_eq!(put(&marked, 4), marked);
        assert!(put(&marked, 3).ends_with('…'));
        // A family of four is two columns wide.
        let family = "👨‍👩‍👧‍👦";
        assert!(put(&family.repeat(3), 6).contains(family));
        // The work is bounded for any number of marks.
        let too_deep = format!("a{}", "\u{301}".repeat(1_000_000));
        assert!(put(&too_deep, 4).len() < 400);
    }

    #[test]
    fn line_that_ends_at_the_edge_shows_that_more_follows() {
        for (first, expected) in [("abcd", "abc…"), ("ab語", "ab… ")] {
            let area = Rect::new(0, 0, 4, 1);
            let mut buffer = Buffer::empty(area);
            let mut pen = Pen::new(&mut buffer, area);
            pen.put(first, Style::new());
            pen.put(": error", Style::new());
            assert_eq!((0..4).map(|x| buffer[(x, 0)].symbol()).collect::<String>(), expected);
        }
    }

    #[test]
    fn combining_marks_stay_with_their_letter() {
        assert_eq!(keep_end("xae\u{301}b", 3), "…e\u{301}b");
        assert_eq!(keep_end("ae\u{301}b", 2), "…b");
        assert_eq!(keep_end("abc", 0), "…");
    }
}
