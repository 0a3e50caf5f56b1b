//! One line per message.

pub mod fields;
pub mod layout;

use std::io::{self, Write};

use arrayvec::ArrayString;
use kafkascope_base::text::escaped;
use kafkascope_base::time::Time;
use kafkascope_base::width::{start, width};
use kafkascope_pipeline::{self as pipeline, Part, Renderer, Report};
use kafkascope_protocol::dissect::{DecodeOptions, FaultSummary};
use kafkascope_protocol::protocol::Catalog;
use kafkascope_query::row::{Cell, Row, RowBuilder};
use kafkascope_query::zone::Zone;
use kafkascope_traffic::conversation::Message;

use self::layout::{Canvas, Column, Ink, Layout, Widths};
use super::aligned::pad;
use super::format::{Format, FormatOptions};
pub use super::time_format::TimeFormat;

/// One line per message.
pub static FORMAT: Format = Format {
    name: "list",
    about: "One line per message",
    has_exchanges: false,
    write: |input, options, out| {
        let FormatOptions { decoding, width, color, time, .. } = *options;
        let options = ListOptions { width, color, time, zone: options.zone.clone() };
        pipeline::run(input, &mut ListReport { decoding, writer: ListWriter::new(decoding.catalog, options), out })
    },
};

/// How lines are written.
#[derive(Debug, Clone, Default)]
pub struct ListOptions {
    /// Width of the terminal; None for files and pipes, where nothing is truncated.
    pub width: Option<usize>,
    /// Whether to write escape sequences for colors.
    pub color: bool,
    /// Which time is shown.
    pub time: TimeFormat,
    /// Time zone for times of day.
    pub zone: Zone,
}

/// Writes messages as lines of columns.
///
/// Lines are written as messages arrive, so columns start as wide as most messages need and grow when one needs more.
#[derive(Debug)]
pub struct ListWriter<'p> {
    table: Table,
    has_header: bool,
    rows: RowBuilder<'p>,
}

impl<'p> ListWriter<'p> {
    /// Creates a writer. The first line is preceded by a header.
    pub fn new(catalog: &'p Catalog, options: ListOptions) -> Self {
        Self { table: Table::new(options, |_| true), has_header: false, rows: RowBuilder::new(catalog) }
    }

    /// Sets the time from which times are counted; by default that of the first message.
    pub fn start(&mut self, time: Time) {
        self.table.start = Some(time);
    }

    /// Appends the line of a message. Returns whether it has faults of its own.
    pub fn message(&mut self, out: &mut Vec<u8>, message: &Message<'_, 'p>) -> bool {
        let row = self.rows.row(message);
        self.row(out, &row);
        row.is_faulty
    }

    fn row(&mut self, out: &mut Vec<u8>, row: &Row) {
        let time = self.table.time(row);
        self.table.fit(row, &time);
        self.header(out);
        self.table.row(out, row, &time);
    }

    fn header(&mut self, out: &mut Vec<u8>) {
        if !std::mem::replace(&mut self.has_header, true) {
            self.table.header(out);
        }
    }

    /// Appends the comment of a packet, on lines of its own.
    pub fn comment(&mut self, out: &mut Vec<u8>, comment: &str) {
        self.header(out);
        self.table.comment(out, comment);
    }
}

/// Draws lines. How a line looks depends on those before it, because columns grow.
#[derive(Debug, Clone)]
pub(super) struct Table {
    pub(super) options: ListOptions,
    widths: Widths,
    pub(super) layout: Layout,
    is_shown: fn(Column) -> bool,
    /// Time of the first packet.
    pub(super) start: Option<Time>,
    /// Time of the last message.
    previous: Option<Time>,
}

/// Widest endpoint on a terminal: an IPv6 address and a port. Host names can be longer.
const MAX_ENDPOINT: usize = 47;
/// Columns of a comment in files and pipes.
const MAX_COMMENT: usize = 400;

impl Table {
    pub(super) fn new(options: ListOptions, is_shown: fn(Column) -> bool) -> Self {
        let widths = if options.width.is_some() { Widths::NARROW } else { Widths::PIPE };
        let layout = Layout::new(options.width, &widths, is_shown);
        Self { options, widths, layout, is_shown, start: None, previous: None }
    }

    /// Whether both draw a row in the same way.
    fn draws_like(&self, other: &Self) -> bool {
        // Differences depend on the last message of the batch before.
        self.widths == other.widths && self.start == other.start && self.options.time != TimeFormat::Delta
    }

    pub(super) fn time(&mut self, row: &Row) -> ArrayString<24> {
        let time = row.time.unwrap_or_default();
        let start = *self.start.get_or_insert(time);
        self.options.time.text(time, start, self.previous.replace(time), &self.options.zone)
    }

    /// Makes room for a row.
    pub(super) fn fit(&mut self, row: &Row, time: &str) {
        let max = if self.options.width.is_some() { MAX_ENDPOINT } else { usize::MAX };
        let digits = row.index.checked_ilog10().unwrap_or(0) as usize + 1;
        let widths = &mut self.widths;
        if widths.grow_to(row, max) | widths.grow(Column::Number, digits) | widths.grow(Column::Time, time.len()) {
            self.layout = Layout::new(self.options.width, &self.widths, self.is_shown);
        }
    }

    fn row(&self, out: &mut Vec<u8>, row: &Row, time: &str) {
        let mark = if row.range(Cell::Notes).is_empty() { " " } else { "!" };
        let mut line = Line::new(out, &self.options);
        self.layout.draw(&mut line, row, time, mark);
        line.end();
    }

    pub(super) fn header(&self, out: &mut Vec<u8>) {
        let mut line = Line::new(out, &self.options);
        self.layout.draw_header(&mut line, 1, &[]);
        line.end();
    }

    pub(super) fn comment(&self, out: &mut Vec<u8>, comment: &str) {
        let max = self.options.width.map_or(MAX_COMMENT, |width| width.saturating_sub(6));
        for text in comment.lines().map(str::trim).filter(|text| !text.is_empty()) {
            let mut line = Line::new(out, &self.options);
            line.put("-- ", Ink::Faint);
            line.put(&start(&escaped(text), max), Ink::Faint);
            line.put(" --", Ink::Faint);
            line.end();
        }
    }
}

/// Draws lines on all threads, with the column widths of the last merged line. If lines merged later have changed them,
/// the lines are drawn again.
struct ListReport<'o, 'p> {
    out: &'o mut dyn Write,
    decoding: DecodeOptions<'p>,
    writer: ListWriter<'p>,
}

impl<'p> Report<'p> for ListReport<'_, 'p> {
    type Renderer = ListRenderer<'p>;

    fn start(&mut self, time: Time) {
        self.writer.start(time);
    }

    fn renderer(&self) -> ListRenderer<'p> {
        ListRenderer { table: self.writer.table.clone(), rows: RowBuilder::with_options(self.decoding) }
    }

    fn merge(&mut self, part: &mut Lines) -> io::Result<()> {
        let is_current = part.before.take().is_some_and(|table| table.draws_like(&self.writer.table));
        if is_current {
            if !std::mem::replace(&mut self.writer.has_header, true) {
                self.out.write_all(&part.header)?;
            }
            if let Some(table) = &part.table {
                self.writer.table.clone_from(table);
            }
        } else {
            part.text.clear();
            let mut comments = part.comments.iter().peekable();
            for (position, row) in part.rows.iter().take(part.used).enumerate() {
                while let Some((_, comment)) = comments.next_if(|(before, _)| *before == position) {
                    self.writer.comment(&mut part.text, comment);
                }
                self.writer.row(&mut part.text, row);
            }
            comments.for_each(|(_, comment)| self.writer.comment(&mut part.text, comment));
        }
        self.out.write_all(&part.text)?;
        part.text.clear();
        part.comments.clear();
        part.used = 0;
        part.size = 0;
        part.table = Some(self.writer.table.clone());
        Ok(())
    }

    fn flush(&mut self) -> io::Result<()> {
        self.out.flush()
    }
}

/// Draws the lines of a list.
#[derive(Debug)]
pub(crate) struct ListRenderer<'p> {
    /// For the first lines.
    table: Table,
    rows: RowBuilder<'p>,
}

/// Rows and comments in capture order, and their lines.
#[derive(Debug, Default)]
pub(crate) struct Lines {
    text: Vec<u8>,
    /// The header, if these are the first lines.
    header: Vec<u8>,
    /// The table before the first line, and after the last one.
    before: Option<Table>,
    table: Option<Table>,
    /// Those after the first `used` are only kept for their memory.
    rows: Vec<Row>,
    used: usize,
    /// Each with the position of the next row.
    comments: Vec<(usize, String)>,
    /// Size of the rows and comments in memory.
    size: usize,
}

impl Part for Lines {
    fn size(&self) -> usize {
        self.size + self.text.len()
    }
}

impl<'p> Renderer<'p> for ListRenderer<'p> {
    type Part = Lines;

    const SEARCHES_REPAIRS: bool = true;

    fn message(&mut self, message: &Message<'_, 'p>, part: &mut Lines, _: &mut dyn FnMut(&mut Lines)) -> FaultSummary {
        if part.used == part.rows.len() {
            part.rows.push(Row::default());
        }
        let Some(row) = part.rows.get_mut(part.used) else { return FaultSummary::default() };
        part.used += 1;
        self.rows.fill(row, message);
        let table = part.table.get_or_insert_with(|| self.table.clone());
        let is_first = part.before.is_none();
        part.before.get_or_insert_with(|| table.clone());
        let time = table.time(row);
        table.fit(row, &time);
        if is_first {
            part.header.clear();
            table.header(&mut part.header);
        }
        table.row(&mut part.text, row, &time);
        part.size += row.size();
        FaultSummary { faulty: row.is_faulty, limited: false }
    }

    fn comment(&mut self, text: &str, part: &mut Lines) {
        let table = part.table.get_or_insert_with(|| self.table.clone());
        if part.before.is_none() {
            part.before = Some(table.clone());
            part.header.clear();
            table.header(&mut part.header);
        }
        table.comment(&mut part.text, text);
        part.size += text.len();
        part.comments.push((part.used, text.to_owned()));
    }
}

/// A line of text, with escape sequences if colors are enabled.
pub(super) struct Line<'o> {
    out: &'o mut Vec<u8>,
    /// Where the line starts.
    start: usize,
    color: bool,
    ink: Ink,
    /// Spaces before the next text.
    blanks: usize,
    /// Columns left in the terminal.
    left: usize,
    reserved: usize,
}

impl<'o> Line<'o> {
    pub(super) fn new(out: &'o mut Vec<u8>, options: &ListOptions) -> Self {
        let left = options.width.unwrap_or(usize::MAX);
        Self { start: out.len(), out, color: options.color, ink: Ink::Plain, blanks: 0, left, reserved: 0 }
    }

    fn ink(&mut self, ink: Ink) {
        if self.color && ink != self.ink {
            self.write("");
            if self.ink != Ink::Plain {
                self.out.extend_from_slice(b"\x1b[0m");
            }
            self.out.extend_from_slice(escape_sequence(ink).as_bytes());
            self.ink = ink;
        }
    }

    #[inline]
    fn write(&mut self, text: &str) {
        if self.blanks > 0 {
            pad(self.out, std::mem::take(&mut self.blanks));
        }
        self.out.extend_from_slice(text.as_bytes());
    }

    /// Writes as much of a text as fits into the terminal.
    fn write_start(&mut self, text: &str, ink: Ink) {
        if text.is_empty() || self.room() == 0 {
            return;
        }
        if text.bytes().any(|byte| byte != b' ') {
            self.ink(ink);
        }
        let text = start(text, self.room());
        self.write(&text);
        if self.left != usize::MAX {
            self.left -= width(&text).min(self.left);
        }
    }

    pub(super) fn end(mut self) {
        self.ink(Ink::Plain);
        while self.out.len() > self.start && self.out.last() == Some(&b' ') {
            self.out.pop();
        }
        self.out.push(b'\n');
    }
}

impl Canvas for Line<'_> {
    #[inline]
    fn put(&mut self, text: &str, ink: Ink) {
        if self.left == usize::MAX && !self.color {
            // Files and pipes.
            self.write(text);
        } else {
            self.write_start(text, ink);
        }
    }

    #[inline]
    fn blanks(&mut self, count: usize) {
        let count = count.min(self.room());
        self.blanks += count;
        if self.left != usize::MAX {
            self.left -= count;
        }
    }

    fn room(&self) -> usize {
        self.left.saturating_sub(self.reserved)
    }

    fn reserve(&mut self, columns: usize) {
        self.reserved = columns;
    }
}

/// The escape sequence that starts an ink (ECMA-48, select graphic rendition).
fn escape_sequence(ink: Ink) -> &'static str {
    match ink {
        Ink::Plain => "",
        Ink::Header => "\x1b[1m",
        Ink::Faint => "\x1b[2m",
        Ink::Request => "\x1b[36m",
        Ink::Response => "\x1b[32m",
        Ink::Error => "\x1b[33m",
        Ink::Warning => "\x1b[1;31m",
    }
}
