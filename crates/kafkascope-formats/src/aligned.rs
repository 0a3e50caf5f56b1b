//! Aligns the columns of lines while they are written.
//!
//! The first lines are held back until the widths that they need are known. After that, a column grows when a line needs
//! more. Only a terminal makes the result depend on how fast lines arrive.

use std::io::{self, Write};
use std::time::{Duration, Instant};

use kafkascope_base::width::{start, width};

use super::format::FormatOptions;

/// Precedes the end of a line that is kept even if the last cell has to be shortened for it.
pub(crate) const NOTES: char = '\r';
const GAP: usize = 2;
/// No text is shortened to less, however narrow the terminal is.
const MIN_CUT: usize = 10;
/// The same for the last cell, if notes follow it.
const MIN_BEFORE_NOTES: usize = 16;
/// Lines and bytes that are held back at most.
const MAX_HELD: (usize, usize) = (1000, 1 << 20);
/// How long lines are held back from a terminal.
const PATIENCE: Duration = Duration::from_millis(300);

#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(crate) enum Column {
    /// Aligned to the right.
    Number,
    /// Never shortened.
    Whole,
    /// Shortened if a terminal has no room for it.
    Text,
}

/// Writes lines whose cells are separated by tabs.
#[derive(Debug)]
pub(crate) struct Aligner {
    /// With the width that each needs.
    columns: Vec<(Column, usize)>,
    window: Option<usize>,
    /// The most that fits of a [`Column::Text`].
    limit: usize,
    /// The lines that wait, their number, and since when.
    held: Option<(String, usize, Instant)>,
    /// The next line is bold.
    pub(crate) is_bold: bool,
    text: Vec<u8>,
}

impl Aligner {
    /// A wider cell that isn't shortened only shifts its own line.
    const MAX_WIDTH: usize = 64;

    /// The widths are the least in files and pipes.
    pub(crate) fn new(mut columns: Vec<(Column, usize)>, options: &FormatOptions<'_>) -> Self {
        let window = options.width.filter(|_| !options.verbose);
        if window.is_some() {
            for (_, width) in &mut columns {
                *width = 0;
            }
        }
        let held = (!options.is_live).then(|| (String::new(), 0, Instant::now()));
        Self { columns, window, limit: usize::MAX, held, is_bold: false, text: Vec::new() }
    }

    /// Writes whole lines, or holds them back.
    pub(crate) fn write(&mut self, lines: &str, out: &mut dyn Write) -> io::Result<()> {
        let mut cells = Vec::new();
        for line in split(lines) {
            if let Some((text, count, _)) = &mut self.held {
                text.extend([line, "\n"]);
                *count += 1;
                if *count >= MAX_HELD.0 || text.len() >= MAX_HELD.1 {
                    self.release();
                }
            } else {
                let last = self.cells(line, &mut cells);
                self.fit(&cells, last);
                self.draw(&cells, last);
            }
        }
        if self.window.is_some() && self.held.as_ref().is_some_and(|(.., since)| since.elapsed() > PATIENCE) {
            self.release();
        }
        let result = out.write_all(&self.text);
        self.text.clear();
        result
    }

    /// Writes the lines that are held back.
    pub(crate) fn finish(&mut self, out: &mut dyn Write) -> io::Result<()> {
        self.release();
        self.write("", out)
    }

    fn release(&mut self) {
        let Some((text, ..)) = self.held.take_if(|(text, ..)| !text.is_empty()) else { return };
        let mut cells = Vec::new();
        for step in [Self::fit, Self::draw] {
            for line in split(&text) {
                let last = self.cells(line, &mut cells);
                step(self, &cells, last);
            }
        }
    }

    /// Finds the cells that end with a tab, and returns the rest of the line.
    fn cells<'l>(&self, mut line: &'l str, cells: &mut Vec<&'l str>) -> &'l str {
        cells.clear();
        while cells.len() < self.columns.len()
            && let Some((cell, rest)) = split_at_byte(line, b'\t')
        {
            cells.push(cell);
            line = rest;
        }
        line
    }

    /// Makes room for a line.
    fn fit(&mut self, cells: &[&str], last: &str) {
        let (count, mut has_grown) = (self.columns.len(), false);
        let last = Some(&last).filter(|_| cells.len() + 1 == count && self.window.is_some());
        for ((column, needed), cell) in self.columns.iter_mut().zip(cells.iter().chain(last)) {
            // A text has at least as many bytes as columns.
            if cell.len() > *needed {
                let own = width(cell);
                if own <= Self::MAX_WIDTH || *column == Column::Text && self.window.is_some() {
                    (*needed, has_grown) = (own.max(*needed), true);
                }
            }
        }
        if let Some(window) = self.window.filter(|_| has_grown) {
            let (texts, others): (Vec<_>, Vec<_>) = self.columns.iter().partition(|it| it.0 == Column::Text);
            let taken = others.iter().map(|(_, width)| width).sum::<usize>() + GAP * count.saturating_sub(1);
            let widths = texts.iter().map(|(_, width)| *width);
            self.limit = fair_width(widths.collect(), window.saturating_sub(taken)).max(MIN_CUT);
        }
    }

    fn draw(&mut self, cells: &[&str], rest: &str) {
        let (is_bold, text, mut used) = (std::mem::take(&mut self.is_bold), &mut self.text, 0);
        if is_bold {
            text.extend_from_slice(b"\x1b[1m");
        }
        let first = text.len();
        for (&(column, needed), cell) in self.columns.iter().zip(cells) {
            let limit = if column == Column::Text { self.limit } else { usize::MAX };
            let cell = start(cell, limit);
            let own = width(&cell);
            let padding = needed.min(limit).saturating_sub(own);
            let before = if column == Column::Number { padding } else { 0 };
            pad(text, before);
            text.extend_from_slice(cell.as_bytes());
            pad(text, padding - before + GAP);
            used += own + padding + GAP;
        }
        let at = memchr::memrchr(NOTES as u8, rest.as_bytes());
        let (last, notes) = at.and_then(|at| rest.get(..at).zip(rest.get(at + 1..))).unwrap_or((rest, ""));
        let min = if notes.is_empty() { MIN_CUT } else { MIN_BEFORE_NOTES };
        let room = self.window.map_or(usize::MAX, |window| window.saturating_sub(used + width(notes)).max(min));
        while rest.is_empty() && text.len() > first && text.last() == Some(&b' ') {
            text.pop();
        }
        text.extend_from_slice(start(last, room).as_bytes());
        text.extend_from_slice(notes.as_bytes());
        if is_bold {
            text.extend_from_slice(b"\x1b[0m");
        }
        text.push(b'\n');
    }
}

/// Appends spaces. A few are written without a call.
#[inline]
pub(crate) fn pad(out: &mut Vec<u8>, count: usize) {
    const FEW: usize = 32;
    let end = out.len() + count;
    if count <= FEW {
        out.extend_from_slice(&[b' '; FEW]);
        out.truncate(end);
    } else {
        out.resize(end, b' ');
    }
}

/// The lines of a text.
fn split(mut text: &str) -> impl Iterator<Item = &str> {
    std::iter::from_fn(move || {
        let (line, rest) = split_at_byte(text, b'\n').or(Some((text, "")).filter(|_| !text.is_empty()))?;
        text = rest;
        Some(line)
    })
}

/// The text before and after the first such byte.
#[inline]
fn split_at_byte(text: &str, byte: u8) -> Option<(&str, &str)> {
    let at = memchr::memchr(byte, text.as_bytes())?;
    text.get(..at).zip(text.get(at + 1..))
}

/// The width to which the widest columns have to be cut, so that all fit into `room`.
pub fn fair_width(mut widths: Vec<usize>, mut room: usize) -> usize {
    widths.sort_unstable();
    for (width, left) in widths.iter().zip((1..=widths.len()).rev()) {
        if *width > room / left {
            return room / left;
        }
        room -= width;
    }
    usize::MAX
}

#[cfg(test)]
mod tests {
    use kafkascope_protocol::dissect::DecodeOptions;
    use kafkascope_protocol::protocol::Catalog;
    use kafkascope_query::zone::Zone;

    use super::*;

    fn aligned(lines: &str, width: Option<usize>, is_live: bool) -> (usize, String) {
        let catalog = Catalog::builtin();
        let options =
            FormatOptions { width, is_live, ..FormatOptions::plain(DecodeOptions::new(&catalog), Zone::utc()) };
        let mut aligner = Aligner::new(vec![(Column::Number, 0), (Column::Text, 0), (Column::Text, 0)], &options);
        let mut out = Vec::new();
        aligner.write(lines, &mut out).unwrap();
        let early = out.len();
        aligner.finish(&mut out).unwrap();
        (early, String::from_utf8(out).unwrap())
    }

    #[test]
    fn holds_back_only_the_first_lines_of_files() {
        let lines = "1\ta\tx\n22\t日本\ty\r (z)\n3\t\t\n";
        assert_eq!(aligned(lines, None, false), (0, " 1  a     x\n22  日本  y (z)\n 3\n".to_owned()));
        assert_eq!(aligned(lines, None, true), (29, "1  a  x\n22  日本  y (z)\n 3\n".to_owned()));
        let (early, all) = aligned(&lines.repeat(400), None, false);
        assert_eq!(early, all.len());
    }

    #[test]
    fn texts_share_a_narrow_terminal() {
        let line = format!("1\t{}\t{}\n", "a".repeat(90), "b".repeat(90));
        assert_eq!(aligned(&line, Some(35), false).1, format!("1  {}…  {}…\n", "a".repeat(14), "b".repeat(14)));
    }
}
