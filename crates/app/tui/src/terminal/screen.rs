//! Writes the difference between one frame and the next.

use std::io::{self, Write};

use crossterm::cursor::{Hide, MoveTo, Show};
use crossterm::terminal::{self, Clear, ClearType};
use crossterm::{execute, queue};
use ratatui::backend::{Backend, CrosstermBackend};
use ratatui::buffer::Buffer;
use ratatui::layout::{Position, Rect};
use ratatui::style::Modifier;
use unicode_width::UnicodeWidthStr;

/// The largest area that is drawn, because a terminal can claim to have 65,535 columns and rows. An 8K display with a
/// tiny font has 1536 x 480.
const MAX_SIZE: (u16, u16) = (1600, 500);
/// The size of a terminal that doesn't tell its own, if `COLUMNS` and `LINES` don't either.
const DEFAULT_SIZE: (u16, u16) = (80, 24);

/// What the terminal shows. By default, nothing is known about it.
#[derive(Debug, Default)]
pub(super) struct Screen {
    buffer: Buffer,
    cursor: Option<Position>,
}

impl Screen {
    /// Writes what has changed.
    pub(super) fn show(&mut self, buffer: Buffer, cursor: Option<Position>, mut out: &mut dyn Write) -> io::Result<()> {
        if buffer == self.buffer && cursor == self.cursor {
            return Ok(());
        }
        if buffer.area != self.buffer.area {
            queue!(&mut out, Hide, Clear(ClearType::All))?;
            self.buffer = Buffer::empty(buffer.area);
        }
        self.forget_second_halves(&buffer);
        CrosstermBackend::new(&mut out).draw(self.buffer.diff(&buffer).into_iter())?;
        *self = Self { buffer, cursor };
        let Some(Position { x, y }) = cursor else { return execute!(&mut out, Hide) };
        execute!(&mut out, MoveTo(x, y), Show)
    }

    /// Lets the cell after a replaced wide symbol be written again. It is blank in the buffer, but terminals that don't
    /// join the two letters of a flag have the second one there.
    fn forget_second_halves(&mut self, next: &Buffer) {
        let mut follows_replaced = false;
        for (shown, next) in self.buffer.content.iter_mut().zip(&next.content) {
            let is_replaced = !shown.symbol().is_ascii() && shown != next && shown.symbol().width() > 1;
            if follows_replaced {
                // No frame has this modifier.
                shown.modifier = Modifier::HIDDEN;
            }
            follows_replaced = is_replaced;
        }
    }
}

/// The part of the terminal that is drawn.
pub(super) fn area() -> Rect {
    let (columns, rows) = terminal::size().unwrap_or_default();
    let width = known_length(columns, "COLUMNS").unwrap_or(DEFAULT_SIZE.0);
    let height = known_length(rows, "LINES").unwrap_or(DEFAULT_SIZE.1);
    Rect::new(0, 0, width.min(MAX_SIZE.0), height.min(MAX_SIZE.1))
}

/// The length that the terminal has reported, or else that in a variable. A serial console reports 0.
fn known_length(reported: u16, variable: &str) -> Option<u16> {
    if reported > 0 {
        return Some(reported);
    }
    std::env::var(variable).ok()?.parse().ok().filter(|length| *length > 0)
}

#[cfg(test)]
#[cfg(unix)]
mod tests {
    use super::*;

    #[test]
    fn writes_only_changes() {
        let mut screen = Screen::default();
        let mut show = |line: &str, cursor| {
            let mut out = Vec::new();
            screen.show(Buffer::with_lines([line]), cursor, &mut out).unwrap();
            String::from_utf8(out).unwrap()
        };
        assert!(show("same-old", None).contains("same-old"));
        assert_eq!(show("same-old", None), "");
        assert!(show("same-new", None).starts_with("\x1b[1;6Hnew"));
        assert!(show("same-new", Some(Position::new(2, 0))).ends_with("\x1b[1;3H\x1b[?25h"));
        assert!(show("same-wider", None).contains("\x1b[2J\x1b[1;1Hsame-wider"));
        show("🇩🇪x", None);
        assert!(show("a x", None).starts_with("\x1b[1;1Ha \x1b"));
    }
}
