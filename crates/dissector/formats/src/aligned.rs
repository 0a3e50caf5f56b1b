//! Aligns the columns of lines while they are written.
//!
//! The first lines are held back until the widths that they need are known. After that, a column grows when a line needs
//! more.

use std::borrow::Cow;
use std::io::{self, Write};

use kafkascope_base::width::width;

use super::format::FormatOptions;
use super::shorten::{ShortNames, cut_end, must_stay_whole};

/// Precedes the end of a line that is kept even if the last cell has to be shortened for it.
pub(crate) const NOTES: char = '\r';
const GAP: usize = 2;
/// No text is shortened to less, however narrow the terminal is.
const MIN_CUT: usize = 10;
/// The same for the last cell, if notes follow it.
const MIN_BEFORE_NOTES: usize = 16;
/// Lines and bytes that are held back at most.
const MAX_HELD: (usize, usize) = (1000, 1 << 20);

#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(crate) enum Column {
    /// Aligned to the right.
    Number,
    /// Never shortened.
    Whole,
    /// Cut at its end if a terminal has no room for it.
    Text,
    /// Shortened if a terminal has no room for it, but so that it differs from the others.
    Name,
}

/// A column and what its cells need.
#[derive(Debug)]
struct Measured {
    kind: Column,
    /// The width of its widest cell.
    needed: usize,
    /// The width below which it isn't narrowed, see [`least_width`].
    least: usize,
    names: ShortNames,
}

impl Measured {
    fn may_shrink(&self) -> bool {
        matches!(self.kind, Column::Text | Column::Name)
    }

    /// The width to which its cells are shortened, if that of texts is `limit`.
    fn limit(&self, limit: usize) -> usize {
        if self.may_shrink() { limit.max(self.least) } else { usize::MAX }
    }

    fn shortened<'c>(&'c self, cell: &'c str, limit: usize) -> Cow<'c, str> {
        if self.kind == Column::Name && limit != usize::MAX { self.names.get(cell) } else { cut_end(cell, limit) }
    }
}

/// Writes lines whose cells are separated by tabs.
#[derive(Debug)]
pub(crate) struct Aligner {
    columns: Vec<Measured>,
    is_for_terminal: bool,
    /// The width that lines are shortened to.
    window: Option<usize>,
    /// The most that fits of a text or name.
    limit: usize,
    /// The lines that wait, and their number.
    held: Option<(String, usize)>,
    /// The next line is bold.
    pub(crate) is_bold: bool,
    text: Vec<u8>,
}

impl Aligner {
    /// A wider cell that isn't shortened only shifts its own line.
    const MAX_WIDTH: usize = 64;

    /// The widths are the least in files and pipes.
    pub(crate) fn new(columns: Vec<(Column, usize)>, options: &FormatOptions<'_>) -> Self {
        let window = options.width.filter(|_| !options.verbose);
        let measured = |(kind, least)| {
            let needed = if window.is_some() { 0 } else { least };
            Measured { kind, needed, least: 0, names: ShortNames::default() }
        };
        let columns = columns.into_iter().map(measured).collect();
        let held = (!options.is_live).then(|| (String::new(), 0));
        let is_for_terminal = options.width.is_some();
        Self { columns, is_for_terminal, window, limit: usize::MAX, held, is_bold: false, text: Vec::new() }
    }

    /// Writes whole lines, or holds them back.
    pub(crate) fn write(&mut self, lines: &str, out: &mut dyn Write) -> io::Result<()> {
        let mut cells = Vec::new();
        for line in split(lines) {
            if let Some((text, count)) = &mut self.held {
                text.extend([line, "\n"]);
                *count += 1;
                if *count >= MAX_HELD.0 || text.len() >= MAX_HELD.1 {
                    self.release();
                }
            } else {
                let last = self.cells(line, &mut cells);
                self.fit(&cells, last);
                self.learn_names(line);
                self.draw(&cells, last);
            }
        }
        let result = out.write_all(&self.text);
        self.text.clear();
        result
    }

    pub(crate) fn is_holding_for_terminal(&self) -> bool {
        self.is_for_terminal && self.held.is_some()
    }

    /// Writes the lines that are held back.
    pub(crate) fn write_held(&mut self, out: &mut dyn Write) -> io::Result<()> {
        self.release();
        self.write("", out)
    }

    fn release(&mut self) {
        let Some((text, ..)) = self.held.take_if(|(text, ..)| !text.is_empty()) else { return };
        let mut cells = Vec::new();
        for line in split(&text) {
            let last = self.cells(line, &mut cells);
            self.fit(&cells, last);
        }
        self.learn_names(&text);
        for line in split(&text) {
            let last = self.cells(line, &mut cells);
            self.draw(&cells, last);
        }
    }

    /// Finds short forms for the names in lines that are about to be drawn.
    #[inline]
    fn learn_names(&mut self, lines: &str) {
        if self.limit == usize::MAX {
            return;
        }
        for (at, column) in self.columns.iter_mut().enumerate().filter(|(_, column)| column.kind == Column::Name) {
            column.names.resize(column.limit(self.limit));
            column.names.add(split(lines).filter_map(|line| line.split('\t').nth(at)));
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
        let last = (cells.len() + 1 == count && self.window.is_some()).then_some(&last);
        for (column, cell) in self.columns.iter_mut().zip(cells.iter().chain(last)) {
            let may_shrink = self.window.is_some() && column.may_shrink();
            // A text has at least as many bytes as columns.
            if cell.len() > column.needed {
                let own = width(cell);
                if own <= Self::MAX_WIDTH || may_shrink {
                    (column.needed, has_grown) = (own.max(column.needed), true);
                }
            }
            if may_shrink
                && cell.len() > column.least
                && let least = least_width(cell)
                && least > column.least
            {
                (column.least, has_grown) = (least, true);
            }
        }
        if let Some(window) = self.window.filter(|_| has_grown) {
            self.limit = self.widest_fitting(window.saturating_sub(GAP * count.saturating_sub(1)));
        }
    }

    /// The highest limit for texts with which all columns fit into `room`.
    fn widest_fitting(&self, room: usize) -> usize {
        let total = |limit| self.columns.iter().map(|column| column.needed.min(column.limit(limit))).sum::<usize>();
        if total(usize::MAX) <= room {
            return usize::MAX;
        }
        (MIN_CUT..=room).take_while(|limit| total(*limit) <= room).last().unwrap_or(MIN_CUT)
    }

    fn draw(&mut self, cells: &[&str], rest: &str) {
        let (is_bold, text, mut used) = (std::mem::take(&mut self.is_bold), &mut self.text, 0);
        if is_bold {
            text.extend_from_slice(b"\x1b[1m");
        }
        let first = text.len();
        for (column, cell) in self.columns.iter().zip(cells) {
            let limit = column.limit(self.limit);
            let cell = column.shortened(cell, limit);
            let own = width(&cell);
            let padding = column.needed.min(limit).saturating_sub(own);
            let before = if column.kind == Column::Number { padding } else { 0 };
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
        let last = match self.columns.get(cells.len()) {
            Some(column) if column.kind == Column::Name => column.shortened(last, column.limit(self.limit)),
            _ => cut_end(last, room),
        };
        text.extend_from_slice(last.as_bytes());
        text.extend_from_slice(notes.as_bytes());
        if is_bold {
            text.extend_from_slice(b"\x1b[0m");
        }
        text.push(b'\n');
    }
}

/// The width that a cell keeps in any terminal.
fn least_width(cell: &str) -> usize {
    if let Some((text, notes)) = cell.rsplit_once(NOTES) {
        return width(text).min(MIN_BEFORE_NOTES) + width(notes);
    }
    if must_stay_whole(cell) { cell.len() } else { 0 }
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
        let (line, rest) = split_at_byte(text, b'\n').or((!text.is_empty()).then_some((text, "")))?;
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
        aligner.write_held(&mut out).unwrap();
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
    fn names_stay_distinct_and_addresses_whole() {
        let catalog = Catalog::builtin();
        let options =
            FormatOptions { width: Some(35), ..FormatOptions::plain(DecodeOptions::new(&catalog), Zone::utc()) };
        let mut aligner = Aligner::new(vec![(Column::Name, 0); 2], &options);
        let mut out = Vec::new();
        let lines = "192.168.100.200:51522\tbilling-service-a-of-the-shop\n10.0.0.1:1\tbilling-service-b-of-the-shop\n";
        aligner.write(lines, &mut out).unwrap();
        aligner.write_held(&mut out).unwrap();
        assert_eq!(
            String::from_utf8(out).unwrap(),
            "192.168.100.200:51522  bill…a…-shop\n10.0.0.1:1             bill…b…-shop\n"
        );
    }

    #[test]
    fn times_and_numbers_stay_whole() {
        for cell in ["2026-11-29T10:00:02.897418000Z", "1795946402.897418000", "-9223372036854775808"] {
            let line = format!("1\t{cell}\t{}\n", "b".repeat(90));
            let window = "1  ".len() + cell.len() + "  ".len() + 12;
            assert_eq!(aligned(&line, Some(window), false).1, format!("1  {cell}  {}…\n", "b".repeat(11)));
        }
    }

    #[test]
    fn other_columns_make_room_for_notes() {
        let line = format!("1\t{}\t{}\r  (23.1 ms later)\n", "a".repeat(90), "b".repeat(90));
        let expected = format!("1  {}…  {}…  (23.1 ms later)\n", "a".repeat(11), "b".repeat(15));
        assert_eq!(aligned(&line, Some(50), false).1, expected);
    }

    #[test]
    fn texts_share_a_narrow_terminal() {
        let line = format!("1\t{}\t{}\n", "a".repeat(90), "b".repeat(90));
        assert_eq!(aligned(&line, Some(35), false).1, format!("1  {}…  {}…\n", "a".repeat(14), "b".repeat(14)));
    }
}
