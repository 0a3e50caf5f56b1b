//! One line per message.

pub mod fields;
pub mod layout;
pub(crate) mod lookahead;

use std::borrow::Cow;
use std::io::{self, Write};

use arrayvec::ArrayString;
use kafkascope_base::text::escaped;
use kafkascope_base::time::Time;
use kafkascope_base::width::{start, width};
use kafkascope_pipeline::{self as pipeline, Part, Renderer, Report, Rows};
use kafkascope_protocol::dissect::{DecodeOptions, FaultSummary};
use kafkascope_protocol::protocol::Catalog;
use kafkascope_query::filter::Matcher;
use kafkascope_query::row::{Cell, Row, RowBuilder};
use kafkascope_query::zone::Zone;
use kafkascope_traffic::conversation::Message;

use self::layout::{Canvas, Column, Ink, Layout, RowNames, Widths};
use self::lookahead::{Due, Lookahead};
use super::aligned::pad;
use super::format::{Format, FormatOptions};
use super::shorten::cut_end;
pub use super::time_format::TimeFormat;

/// One line per message.
pub static FORMAT: Format = Format {
    name: "list",
    about: "One line per message",
    has_exchanges: false,
    write: |input, options, out| {
        let FormatOptions { decoding, width, color, time, is_live, .. } = *options;
        let options = ListOptions { width, color, time, zone: options.zone.clone() };
        let writer = ListWriter::new(decoding.catalog, options);
        let record_check = input.filter().and_then(Matcher::record_check);
        pipeline::run(input, &mut ListReport { decoding, record_check, writer, held: Lookahead::new(is_live), out })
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
        let row = self.table.fit(row, &time);
        self.header(out);
        self.table.row(out, &row, &time);
    }

    fn header(&mut self, out: &mut Vec<u8>) {
        if self.table.take_new_columns() | !std::mem::replace(&mut self.has_header, true) {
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
    /// Only for terminals.
    names: RowNames,
    /// A column was left out or added since the last header.
    has_new_columns: bool,
    /// Time of the first packet.
    pub(super) start: Option<Time>,
    /// Time of the last message.
    previous: Option<Time>,
}

/// Widest endpoint on a terminal: an IPv6 address and a port. Host names can be longer.
const MAX_ENDPOINT: usize = 47;
/// Columns of a comment in files and pipes.
const MAX_COMMENT: usize = 400;

/// The width of a terminal from which on it has a column.
fn min_window(column: Column) -> usize {
    match column {
        Column::Latency => 72,
        Column::Version => 108,
        Column::Size => 116,
        Column::Correlation => 140,
        _ => 0,
    }
}

fn lay_out(window: Option<usize>, widths: &Widths, is_shown: fn(Column) -> bool) -> Layout {
    Layout::new(window, widths, |column| is_shown(column) && window.is_none_or(|window| window >= min_window(column)))
}

impl Table {
    pub(super) fn new(options: ListOptions, is_shown: fn(Column) -> bool) -> Self {
        let widths = if options.width.is_some() { Widths::NARROW } else { Widths::PIPE };
        let layout = lay_out(options.width, &widths, is_shown);
        let names = RowNames::default();
        Self { options, widths, layout, is_shown, names, has_new_columns: false, start: None, previous: None }
    }

    pub(super) fn is_for_terminal(&self) -> bool {
        self.options.width.is_some()
    }

    /// Whether the header has to be repeated.
    pub(super) fn take_new_columns(&mut self) -> bool {
        std::mem::take(&mut self.has_new_columns)
    }

    /// Makes room for the next rows, so that no column moves between them, and for usual ones if more may follow.
    pub(super) fn look_ahead<'r>(&mut self, rows: impl Iterator<Item = &'r Row> + Clone, may_continue: bool) {
        if may_continue && rows.clone().next().is_some() && self.widths.reserve() {
            self.lay_out_again();
        }
        let previous = self.previous;
        for row in rows.clone() {
            let time = self.time(row);
            self.grow(row, &time);
        }
        self.previous = previous;
        self.names.learn(&self.layout, rows);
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

    /// Makes room for a row, and returns it with names that fit.
    pub(super) fn fit<'r>(&mut self, row: &'r Row, time: &str) -> Cow<'r, Row> {
        self.grow(row, time);
        let mut fitted = Cow::Borrowed(row);
        if self.is_for_terminal() {
            self.names.learn(&self.layout, std::iter::once(row));
            self.names.shorten(&self.layout, &mut fitted);
        }
        fitted
    }

    /// Returns a row of which only the summary is drawn, with short topic ids.
    pub(super) fn fit_summary<'r>(&mut self, row: &'r Row) -> Cow<'r, Row> {
        let mut fitted = Cow::Borrowed(row);
        if self.is_for_terminal() {
            self.names.learn_topic_ids(std::iter::once(row));
            self.names.shorten_topic_ids(&mut fitted);
        }
        fitted
    }

    fn grow(&mut self, row: &Row, time: &str) {
        let max = if self.is_for_terminal() { MAX_ENDPOINT } else { usize::MAX };
        let digits = row.index.checked_ilog10().unwrap_or(0) as usize + 1;
        let widths = &mut self.widths;
        if widths.grow_to(row, max) | widths.grow(Column::Number, digits) | widths.grow(Column::Time, time.len()) {
            self.lay_out_again();
        }
    }

    fn lay_out_again(&mut self) {
        let had_broker = self.layout.width(Column::Broker) > 0;
        self.layout = lay_out(self.options.width, &self.widths, self.is_shown);
        self.has_new_columns |= had_broker != (self.layout.width(Column::Broker) > 0);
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
/// the lines are drawn again. For a terminal, lines are only drawn when they are merged.
struct ListReport<'o, 'p> {
    out: &'o mut dyn Write,
    decoding: DecodeOptions<'p>,
    record_check: Option<DecodeOptions<'p>>,
    writer: ListWriter<'p>,
    held: Lookahead<Entry>,
}

/// What a line on a terminal is made of.
enum Entry {
    Row(Row),
    Comment(String),
}

impl ListReport<'_, '_> {
    fn merge_for_terminal(&mut self, part: &mut Lines) -> io::Result<()> {
        let Lines { rows, comments, .. } = std::mem::take(part);
        let mut comments = comments.into_iter().peekable();
        for (position, row) in rows.into_iter().enumerate() {
            while let Some((_, comment)) = comments.next_if(|(before, _)| *before == position) {
                self.held.push(Entry::Comment(comment));
            }
            self.held.push(Entry::Row(row));
        }
        comments.for_each(|(_, comment)| self.held.push(Entry::Comment(comment)));
        let Some(due) = self.held.take_due() else { return Ok(()) };
        self.write_to_terminal(&due)
    }

    fn write_to_terminal(&mut self, due: &Due<Entry>) -> io::Result<()> {
        let rows = due.measured().filter_map(|entry| match entry {
            Entry::Row(row) => Some(row),
            Entry::Comment(_) => None,
        });
        self.writer.table.look_ahead(rows, due.may_continue);
        let mut text = Vec::new();
        for entry in &due.items {
            match entry {
                Entry::Row(row) => self.writer.row(&mut text, row),
                Entry::Comment(comment) => self.writer.comment(&mut text, comment),
            }
        }
        self.out.write_all(&text)
    }
}

impl<'p> Report<'p> for ListReport<'_, 'p> {
    type Renderer = ListRenderer<'p>;

    fn start(&mut self, time: Time) {
        self.writer.start(time);
    }

    fn renderer(&self) -> ListRenderer<'p> {
        let table = self.writer.table.clone();
        let rows = RowBuilder::with_options(self.decoding).with_topic_ids(table.is_for_terminal());
        ListRenderer { table, rows: rows.with_record_check(self.record_check) }
    }

    fn merge(&mut self, part: &mut Lines) -> io::Result<()> {
        if self.writer.table.is_for_terminal() {
            return self.merge_for_terminal(part);
        }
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

    fn is_holding_lines(&self) -> bool {
        self.writer.table.is_for_terminal() && self.held.is_holding()
    }

    fn release_lines(&mut self) -> io::Result<()> {
        let due = self.held.take_now();
        self.write_to_terminal(&due)
    }

    fn finish(&mut self) -> io::Result<()> {
        let due = self.held.take_last();
        self.write_to_terminal(&due)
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

    fn message(
        &mut self,
        message: &Message<'_, 'p>,
        _: Rows<'_>,
        part: &mut Lines,
        _: &mut dyn FnMut(&mut Lines),
    ) -> FaultSummary {
        if part.used == part.rows.len() {
            part.rows.push(Row::default());
        }
        let Some(row) = part.rows.get_mut(part.used) else { return FaultSummary::default() };
        part.used += 1;
        self.rows.fill(row, message);
        part.size += row.size();
        let faults = FaultSummary { faulty: row.is_faulty, limited: false };
        if self.table.is_for_terminal() {
            return faults;
        }
        let table = part.table.get_or_insert_with(|| self.table.clone());
        let is_first = part.before.is_none();
        part.before.get_or_insert_with(|| table.clone());
        let time = table.time(row);
        table.grow(row, &time);
        if is_first {
            part.header.clear();
            table.header(&mut part.header);
        }
        table.row(&mut part.text, row, &time);
        faults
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
        self.write(&cut_end(text, self.room()));
        if self.left != usize::MAX {
            // Nothing follows a truncated text, even if it has left some room.
            self.left -= width(text).min(self.room());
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
