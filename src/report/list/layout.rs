//! The columns of the message list, on any kind of display.
#![allow(clippy::inline_always, reason = "columns and cells are constants where these are called")]

use std::ops::Range;

use kafkascope_analysis::row::{Cell, Row};
use kafkascope_base::width::{end, start, width};
use kafkascope_protocol::protocol::Side;

/// A column before the summary.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(crate) enum Column {
    Number,
    Time,
    Client,
    Broker,
    Api,
    Version,
    Correlation,
    Size,
    Latency,
}

impl Column {
    /// All columns from left to right, with their names in settings and their headers.
    pub(crate) const ALL: [(Self, &'static str, &'static str); 9] = [
        (Self::Number, "number", "No."),
        (Self::Time, "time", "Time"),
        (Self::Client, "client", "Client"),
        (Self::Broker, "broker", "Broker"),
        (Self::Api, "api", "API"),
        (Self::Version, "version", "Ver"),
        (Self::Correlation, "correlation", "Corr"),
        (Self::Size, "size", "Size"),
        (Self::Latency, "latency", "Latency"),
    ];

    /// The terminal width from which on the column is shown.
    pub(crate) fn min_window(self) -> usize {
        match self {
            Self::Latency => 96,
            Self::Size => 116,
            Self::Correlation => 140,
            _ => 0,
        }
    }

    fn is_text(self) -> bool {
        matches!(self, Self::Client | Self::Broker | Self::Api)
    }
}

/// The role of a text, which determines its color.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(crate) enum Ink {
    Plain,
    Header,
    Faint,
    Request,
    Response,
    Error,
    /// Faults, gaps and guesses.
    Warning,
}

/// One line of a display.
pub(crate) trait Canvas {
    /// Writes a text, truncated where the line ends.
    fn put(&mut self, text: &str, ink: Ink);

    /// Writes spaces.
    fn blanks(&mut self, mut count: usize) {
        const BLANKS: &str = "                                ";
        while count > 0 {
            let some = count.min(BLANKS.len());
            self.put(BLANKS.get(..some).unwrap_or_default(), Ink::Plain);
            count -= some;
        }
    }

    /// Columns left in the line, without those that are reserved.
    fn room(&self) -> usize;

    /// Keeps columns at the end of the line free until it is called again.
    fn reserve(&mut self, columns: usize);
}

/// A line for files and pipes, without colors or a limit. It is filled with spaces first, so padding costs nothing.
struct PlainLine<'o> {
    bytes: &'o mut [u8],
    position: usize,
}

/// Texts up to this size are copied as a block, which needs no function call.
const BLOCK: usize = 16;

impl PlainLine<'_> {
    #[inline(always)]
    fn write(&mut self, text: &[u8]) {
        let end = self.position + text.len();
        debug_assert!(end <= self.bytes.len());
        if let Some(place) = self.bytes.get_mut(self.position..end) {
            place.copy_from_slice(text);
        }
        self.position = end;
    }

    /// Writes a part of the text of a row.
    #[inline(always)]
    fn copy(&mut self, row: &Row, range: Range<usize>) {
        let (text, length) = (row.text().as_bytes(), range.end.wrapping_sub(range.start));
        if length <= BLOCK
            && let Some(block) = text.get(range.start..range.start + BLOCK)
            && let Some(place) = self.bytes.get_mut(self.position..self.position + 2 * BLOCK)
        {
            place.split_at_mut(BLOCK).0.copy_from_slice(block);
            place.split_at_mut(length).1.split_at_mut(BLOCK).0.fill(b' ');
            self.position += length;
        } else {
            self.write(text.get(range).unwrap_or_default());
        }
    }

    /// Writes a cell so that it ends at `end`, unless a long API name pushes it further to the right.
    #[inline(always)]
    fn right_aligned(&mut self, row: &Row, cell: Cell, end: usize) {
        let range = row.range(cell);
        self.position = end.saturating_sub(range.len()).max(self.position + 1);
        self.copy(row, range);
    }
}

/// Faster than `<[u8]>::is_ascii`, which checks up to 31 bytes at the end one by one.
fn is_ascii(text: &[u8]) -> bool {
    let Some(last) = text.last_chunk() else { return text.is_ascii() };
    let bits =
        text.as_chunks().0.iter().fold(u128::from_ne_bytes(*last), |bits, block| bits | u128::from_ne_bytes(*block));
    bits & u128::from_ne_bytes([0x80; 16]) == 0
}

impl Canvas for PlainLine<'_> {
    #[inline]
    fn put(&mut self, text: &str, _: Ink) {
        self.write(text.as_bytes());
    }

    fn blanks(&mut self, count: usize) {
        self.position += count;
    }

    fn room(&self) -> usize {
        usize::MAX
    }

    fn reserve(&mut self, _: usize) {}
}

/// Widths of the columns: they grow with their content, so that columns don't jump.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(crate) struct Widths {
    columns: [usize; Column::ALL.len()],
    /// Widest client address. The rest of its column is for client ids.
    address: usize,
}

impl Widths {
    /// For terminals.
    pub(crate) const NARROW: Self = Self { columns: [4, 8, 9, 6, 12, 3, 4, 6, 8], address: 6 };
    /// For files and pipes. The column of the client always has the same width there.
    pub(crate) const PIPE: Self = Self { columns: [5, 10, usize::MAX, 6, 25, 3, 4, 5, 8], address: 6 };

    pub(crate) fn get(&self, column: Column) -> usize {
        self.columns.get(column as usize).copied().unwrap_or(0)
    }

    fn get_mut(&mut self, column: Column) -> Option<&mut usize> {
        self.columns.get_mut(column as usize)
    }

    /// Makes a column at least this wide. Returns whether it has grown.
    pub(crate) fn grow(&mut self, column: Column, width: usize) -> bool {
        self.get_mut(column).is_some_and(|current| std::mem::replace(current, width.max(*current)) < width)
    }

    /// Makes room for the texts of a row; host names wider than `max` are truncated. Returns whether any has grown.
    #[inline]
    pub(crate) fn grow_to(&mut self, row: &Row, max: usize) -> bool {
        const CELLS: [(Column, Cell); 6] = [
            (Column::Broker, Cell::Broker),
            (Column::Api, Cell::Api),
            (Column::Version, Cell::Version),
            (Column::Correlation, Cell::Correlation),
            (Column::Size, Cell::Size),
            (Column::Latency, Cell::Latency),
        ];
        let (id, address) = (row.range(Cell::ClientId), row.address_range());
        // A text has at least as many bytes as columns.
        if address.len() <= self.address
            && id.len() + address.len() < self.get(Column::Client)
            && CELLS.iter().all(|(column, cell)| row.range(*cell).len() <= self.get(*column))
        {
            return false;
        }
        self.widen(row, max, &CELLS)
    }

    #[cold]
    fn widen(&mut self, row: &Row, max: usize, cells: &[(Column, Cell)]) -> bool {
        let (before, (id, address)) = (*self, row.client());
        self.address = self.address.max(width(address).min(max));
        self.grow(Column::Client, width(id) + 1 + width(address));
        for &(column, cell) in cells {
            self.grow(column, width(row.get(cell)).min(max));
        }
        *self != before
    }
}

/// Width that the summary gets if the text columns can be narrowed for it.
const MIN_SUMMARY: usize = 30;
/// In files and pipes, the summary starts before column 100 if addresses aren't too long.
const MAX_BEFORE_SUMMARY: usize = 97;
/// Width of the client column in files and pipes, unless an address needs more.
const CLIENT_IN_PIPE: usize = 25;
/// Width of the client column on small terminals: `producer-1 :51522`.
const MIN_CLIENT: usize = 17;
/// A client id that doesn't fit is truncated to no less than this, or left out.
const MIN_CLIENT_ID: usize = 8;
/// Space between two notes of the summary.
const GAP: usize = 2;

/// The widths of the columns in a window; 0 for hidden ones.
#[derive(Debug, Clone, Copy)]
pub(crate) struct Layout {
    widths: Widths,
    /// Texts that are too long are truncated. In files and pipes, they take the space after them instead.
    truncates: bool,
}

impl Layout {
    /// Lays out the columns in a window (None: of any width). Which columns are shown depends on the window alone, not
    /// on their content.
    pub(crate) fn new(window: Option<usize>, widths: &Widths, is_shown: impl Fn(Column) -> bool) -> Self {
        let mut layout = Self { widths: *widths, truncates: window.is_some() };
        if let Some(client) = layout.widths.get_mut(Column::Client) {
            let max = window.map_or(CLIENT_IN_PIPE, |window| (window / 6).max(MIN_CLIENT));
            let has_room = window.is_none() || *client <= max || widths.address + MIN_CLIENT_ID < max;
            *client = if has_room { (*client).min(max).max(widths.address) } else { widths.address };
        }
        for ((column, ..), width) in Column::ALL.into_iter().zip(&mut layout.widths.columns) {
            if !is_shown(column) || window.is_some_and(|window| window < column.min_window()) {
                *width = 0;
            }
        }
        let (mut excess, min_widths) = match window {
            Some(window) => {
                let summary = MIN_SUMMARY.max(window * 3 / 10);
                let has_id = widths.address + MIN_CLIENT_ID < MIN_CLIENT;
                let min_client = if has_id { MIN_CLIENT } else { widths.address.min(15) };
                ((layout.total() + summary).saturating_sub(window), [14, 13, min_client])
            }
            None => (layout.total().saturating_sub(MAX_BEFORE_SUMMARY), [12, usize::MAX, widths.address]),
        };
        for (column, min) in [Column::Api, Column::Broker, Column::Client].into_iter().zip(min_widths) {
            if let Some(width) = layout.widths.get_mut(column) {
                let cut = width.saturating_sub(min).min(excess);
                *width -= cut;
                excess -= cut;
            }
        }
        layout
    }

    /// Width of a column; 0 if it's hidden.
    pub(crate) fn width(&self, column: Column) -> usize {
        self.widths.get(column)
    }

    pub(crate) fn set_width(&mut self, column: Column, width: usize) {
        if let Some(current) = self.widths.get_mut(column) {
            *current = width;
        }
    }

    /// Width of the columns with the space after each.
    fn total(&self) -> usize {
        const MARK_AND_ARROW: usize = 3;
        let columns = self.widths.columns.iter();
        columns.map(|width| if *width > 0 { width + 1 } else { 0 }).sum::<usize>() + MARK_AND_ARROW
    }

    pub(crate) fn draw_header(&self, canvas: &mut impl Canvas, mark_width: usize, time: &str) {
        for (column, _, header) in Column::ALL {
            let header = if column == Column::Time { time } else { header };
            self.cell(canvas, column, header, Ink::Header, &mut 0);
            match column {
                Column::Number => canvas.blanks(mark_width + 1),
                Column::Client => canvas.blanks(2),
                _ => {}
            }
        }
        canvas.blanks(1);
        canvas.put("Summary", Ink::Header);
    }

    /// The column whose header is at a position.
    pub(crate) fn column_at(&self, x: usize, mark_width: usize) -> Option<Column> {
        let mut end = 0;
        Column::ALL.into_iter().map(|(column, ..)| column).find(|column| {
            let width = self.widths.get(*column);
            end += match column {
                Column::Number => width + mark_width + 1,
                Column::Client => width + usize::from(width > 0) + 2,
                _ => width + usize::from(width > 0),
            };
            x < end
        })
    }

    /// Appends a row as a line of plain text. The layout must have all columns, grown to fit the row.
    pub(super) fn write_plain(&self, out: &mut Vec<u8>, row: &Row, time: &str, mark: &str) {
        /// Bytes for the arrow, ellipses, spaces between columns, and the separators of the summary.
        const PUNCTUATION: usize = 48;
        let start = out.len();
        out.resize(start + self.widths.columns.iter().sum::<usize>() + row.text().len() + PUNCTUATION, b' ');
        let bytes = out.get_mut(start..).unwrap_or_default();
        let mut line = PlainLine { bytes, position: 0 };
        let columns = row.text().as_bytes().get(..row.range(Cell::Latency).start);
        if row.range(Cell::Notes).is_empty() && row.range(Cell::Errors).is_empty() && columns.is_some_and(is_ascii) {
            self.draw_ordinary(&mut line, row, time);
        } else {
            // A separate line, so that the other one can stay in registers.
            let mut other = PlainLine { bytes: line.bytes, position: 0 };
            self.draw(&mut other, row, time, mark);
            line.position = other.position;
        }
        let length = line.bytes.get(..line.position).unwrap_or(line.bytes).trim_ascii_end().len();
        out.truncate(start + length);
        out.push(b'\n');
    }

    /// Like [`Layout::draw`], but faster, for a row without errors and notes whose names are ASCII.
    fn draw_ordinary(&self, line: &mut PlainLine<'_>, row: &Row, time: &str) {
        let mut number = itoa::Buffer::new();
        let number = number.format(row.index);
        line.blanks(self.width(Column::Number).saturating_sub(number.len()));
        line.write(number.as_bytes());
        line.blanks(2 + self.width(Column::Time).saturating_sub(time.len()));
        line.write(time.as_bytes());
        line.blanks(1);
        self.ordinary_client(line, row);
        line.put(if row.side == Some(Side::Request) { "→ " } else { "← " }, Ink::Plain);
        let mut end = line.position + self.width(Column::Broker) + 1;
        line.copy(row, row.range(Cell::Broker));
        line.position = end;
        line.copy(row, row.range(Cell::Api));
        end += self.width(Column::Api);
        end += 1 + self.width(Column::Version);
        line.right_aligned(row, Cell::Version, end);
        end += 1 + self.width(Column::Correlation);
        line.right_aligned(row, Cell::Correlation, end);
        end += 1 + self.width(Column::Size);
        line.right_aligned(row, Cell::Size, end);
        // `µ` has one more byte than columns.
        end += 1 + self.width(Column::Latency) + usize::from(row.bytes(Cell::Latency).ends_with("µs".as_bytes()));
        line.right_aligned(row, Cell::Latency, end);
        line.blanks(2);
        line.write(row.bytes(Cell::Summary));
    }

    /// Like [`Layout::client`], for ASCII.
    fn ordinary_client(&self, line: &mut PlainLine<'_>, row: &Row) {
        let (id, address) = (row.range(Cell::ClientId), row.address_range());
        let room = self.width(Column::Client).saturating_sub(address.len());
        if id.len() < room {
            line.copy(row, id.clone());
            line.blanks(room - id.len());
        } else if room > MIN_CLIENT_ID {
            line.write("…".as_bytes());
            line.copy(row, id.end + 2 - room..id.end);
            line.blanks(1);
        } else {
            line.blanks(room);
        }
        line.copy(row, address);
        line.blanks(1);
    }

    /// Draws a row. `marks` follow the number: `!` for warnings, and marks of the user.
    #[inline(never)]
    pub(crate) fn draw(&self, canvas: &mut impl Canvas, row: &Row, time: &str, marks: &str) {
        let (arrow, ink) = match row.side {
            Some(Side::Request) => ("→ ", Ink::Request),
            Some(Side::Response) => ("← ", Ink::Response),
            None => ("  ", Ink::Plain),
        };
        self.draw_columns(canvas, row, time, marks, (arrow, ink), (row.get(Cell::Latency), row.has_waited));
        draw_summary(canvas, row);
    }

    /// Draws everything but the summary.
    #[inline(always)]
    pub(crate) fn draw_columns(
        &self,
        canvas: &mut impl Canvas,
        row: &Row,
        time: &str,
        marks: &str,
        (arrow, ink): (&str, Ink),
        (latency, has_waited): (&str, bool),
    ) {
        let excess = &mut 0;
        self.cell(canvas, Column::Number, itoa::Buffer::new().format(row.index), Ink::Faint, excess);
        canvas.put(marks, Ink::Warning);
        canvas.blanks(1);
        self.cell(canvas, Column::Time, time, Ink::Faint, excess);
        self.client(canvas, row);
        canvas.put(arrow, ink);
        self.cell(canvas, Column::Broker, row.get(Cell::Broker), Ink::Plain, excess);
        let api = row.get(Cell::Api);
        if self.truncates && api.len() > self.widths.get(Column::Api) {
            let room = self.room_for_api(canvas.room(), row, latency);
            self.cell(canvas, Column::Api, &start(api, room), ink, excess);
        } else {
            self.cell(canvas, Column::Api, api, ink, excess);
        }
        self.cell(canvas, Column::Version, row.get(Cell::Version), Ink::Plain, excess);
        self.cell(canvas, Column::Correlation, row.get(Cell::Correlation), Ink::Plain, excess);
        self.cell(canvas, Column::Size, row.get(Cell::Size), Ink::Plain, excess);
        // `5.0 s` has to look slower than `203.0 ms`.
        let latency_ink = match () {
            () if has_waited => Ink::Faint,
            () if latency.ends_with(" s") || latency.ends_with(" min") => Ink::Header,
            () => Ink::Plain,
        };
        self.cell(canvas, Column::Latency, latency, latency_ink, excess);
        canvas.blanks(1);
    }

    /// Width of a long API name. It can use what later columns and the summary don't need.
    fn room_for_api(&self, room: usize, row: &Row, latency: &str) -> usize {
        let columns = self.widths.get(Column::Api);
        let texts = [
            (Column::Version, row.get(Cell::Version)),
            (Column::Correlation, row.get(Cell::Correlation)),
            (Column::Size, row.get(Cell::Size)),
            (Column::Latency, latency),
        ];
        let shown = texts.into_iter().map(|(column, text)| (self.widths.get(column), text));
        let (mut spare, mut later) = (0, 2);
        for (columns, text) in shown.filter(|(columns, _)| *columns > 0) {
            spare += columns.saturating_sub(width(text));
            later += columns + 1;
        }
        let summary =
            [Cell::Errors, Cell::Summary, Cell::Notes, Cell::Comment].map(|cell| match width(row.get(cell)) {
                0 => 0,
                width => width + GAP,
            });
        columns + spare + room.saturating_sub(columns + later + summary.iter().sum::<usize>())
    }

    /// Draws the client's id, if there is room for it, and its address.
    fn client(&self, canvas: &mut impl Canvas, row: &Row) {
        let columns = self.widths.get(Column::Client);
        if columns == 0 {
            return;
        }
        let (id, address) = row.client();
        let address = end(address, columns);
        let room = columns - width(&address).min(columns);
        let id_room = room.saturating_sub(1);
        let id = if id_room < MIN_CLIENT_ID && width(id) > id_room { "".into() } else { end(id, id_room) };
        canvas.put(&id, Ink::Plain);
        canvas.blanks(room - width(&id).min(room));
        canvas.put(&address, Ink::Plain);
        canvas.blanks(1);
    }

    /// Draws a text in its column. `excess` is the number of columns that earlier texts took from later ones.
    #[inline(always)]
    fn cell(&self, canvas: &mut impl Canvas, column: Column, text: &str, ink: Ink, excess: &mut usize) {
        let columns = self.widths.get(column);
        if columns == 0 {
            return;
        }
        let cut;
        let (mut text, mut used) = (text, width(text));
        if used > columns && self.truncates && column != Column::Api {
            cut = if column == Column::Broker { end(text, columns) } else { start(text, columns) };
            (text, used) = (&cut, width(&cut));
        }
        let mut padding = columns.saturating_sub(used);
        if used > columns || *excess > 0 {
            let absorbed = padding.min(*excess);
            padding -= absorbed;
            *excess = *excess - absorbed + used.saturating_sub(columns);
        }
        let (before, after) = if column.is_text() { (0, padding) } else { (padding, 0) };
        canvas.blanks(before);
        canvas.put(text, ink);
        // The marks follow the number directly.
        canvas.blanks(after + usize::from(column != Column::Number));
    }
}

/// Writes errors, summary, warnings and comments. Warnings are kept where there isn't room for everything.
fn draw_summary(canvas: &mut impl Canvas, row: &Row) {
    let (errors, summary) = (row.get(Cell::Errors), row.get(Cell::Summary));
    let (notes, comment) = (row.get(Cell::Notes), row.get(Cell::Comment));
    let room = canvas.room();
    let both = width(errors) + width(summary);
    let mut left = room;
    if !notes.is_empty() {
        left = room.saturating_sub(width(notes).saturating_add(2 * GAP));
        // A few letters would be useless.
        if left < both.saturating_add(GAP) && left < 8 {
            left = 0;
        }
    }
    let mut is_first = left == 0 || both == 0;
    canvas.reserve(room - left);
    canvas.put(errors, Ink::Error);
    canvas.put(if errors.is_empty() || summary.is_empty() { "" } else { ", " }, Ink::Plain);
    canvas.put(summary, Ink::Plain);
    canvas.reserve(0);
    if !notes.is_empty() {
        canvas.put(if is_first { "" } else { "; " }, Ink::Plain);
        canvas.put("! ", Ink::Warning);
        canvas.put(notes, Ink::Warning);
        is_first = false;
    }
    if !comment.is_empty() && (is_first || canvas.room() >= 2 * GAP) {
        canvas.put(if is_first { "# " } else { "  # " }, Ink::Header);
        canvas.put(comment, Ink::Header);
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn plain_lines_equal_drawn_ones() {
        use crate::report::list::{Line, ListOptions};
        let mut rng = fastrand::Rng::with_seed(1);
        for _ in 0..5000 {
            let mut row = Row::default();
            (row.index, row.side) = (rng.u64(1..99_999), rng.choice([Side::Request, Side::Response]));
            for (cell, lengths) in [
                (Cell::Client, 1..30),
                (Cell::ClientId, 0..30),
                (Cell::Broker, 1..30),
                (Cell::Api, 1..35),
                (Cell::Version, 0..5),
                (Cell::Correlation, 0..11),
                (Cell::Size, 1..7),
            ] {
                let length = rng.usize(lengths);
                let letter = |_| if rng.u8(..) == 0 { 'ä' } else { rng.alphabetic() };
                row.set(cell, |text| text.extend((0..length).map(letter)));
            }
            row.set(Cell::Latency, |text| text.extend(rng.choice(["", "5 µs", "-100 µs", "203.0 ms"])));
            row.set(Cell::Summary, |text| text.extend(rng.choice(["", "ok", "größe[0-2] at 1,024…"])));
            let mut widths = Widths::PIPE;
            widths.grow_to(&row, usize::MAX);
            let layout = Layout::new(None, &widths, |_| true);
            let (mut plain, mut drawn) = (Vec::new(), Vec::new());
            layout.write_plain(&mut plain, &row, "1.000000", " ");
            let mut line = Line::new(&mut drawn, &ListOptions::default());
            layout.draw(&mut line, &row, "1.000000", " ");
            line.end();
            assert_eq!(String::from_utf8(plain), String::from_utf8(drawn));
        }
    }

    /// The summary gets its minimum width where other columns can be narrowed.
    #[test]
    fn visible_columns_depend_on_window_alone() {
        let mut full = Widths::NARROW;
        for (column, ..) in Column::ALL {
            full.grow(column, 47);
        }
        let shown = |layout: &Layout| layout.widths.columns.map(|width| width > 0);
        for window in 42..300 {
            let [usual, full] = [&Widths::NARROW, &full].map(|widths| Layout::new(Some(window), widths, |_| true));
            assert_eq!(shown(&usual), shown(&full), "{window}");
            assert!(window < 100 || usual.total() + MIN_SUMMARY <= window, "{window} {usual:?}");
        }
    }
}
