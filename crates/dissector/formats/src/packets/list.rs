//! One line for each packet.

use std::borrow::Cow;
use std::collections::HashSet;

use kafkascope_base::table::columns;
use kafkascope_base::time::Time;
use kafkascope_base::units::integer;
use kafkascope_index::packets::{PacketRow, TcpRow};

use crate::colors::Colors;
use crate::format::FormatOptions;
use crate::shorten::cut_end;

/// Output formats of `packets`.
#[derive(Debug, Clone, Copy, PartialEq, Eq, clap::ValueEnum)]
pub enum PacketsFormat {
    /// Aligned columns
    Text,
    /// One line of JSON per packet
    Ndjson,
}

/// The columns before the notes and the contents.
const COLUMNS: usize = 10;
const TITLES: [&str; COLUMNS] =
    ["No.", "Time", "Source", "Destination", "Protocol", "Flags", "Seq", "Ack", "Window", "Len"];
/// The titles on narrow terminals. Columns without one are left out.
const SHORT_TITLES: [&str; COLUMNS] = ["No.", "Time", "From", "To", "", "Flags", "Seq", "Ack", "Window", "Len"];
const TEXT_COLUMNS: std::ops::Range<usize> = 2..6;
/// Narrower terminals get ports instead of addresses.
const WIDE: usize = 160;
/// Less of the contents would say nothing.
const MIN_CONTENTS: usize = 16;

/// Writes rows, some thousand at a time. Columns only grow.
#[derive(Debug)]
pub struct PacketList<'o, 'p> {
    format: PacketsFormat,
    options: &'o FormatOptions<'p>,
    start: Time,
    previous: Option<Time>,
    widths: [usize; COLUMNS],
    /// Streams whose addresses were printed.
    introduced: HashSet<u32>,
    /// A window was printed without its scale.
    pub lacks_scale: bool,
}

impl<'o, 'p> PacketList<'o, 'p> {
    /// `start` is the time of the first packet of the capture.
    pub fn new(format: PacketsFormat, options: &'o FormatOptions<'p>, start: Time) -> Self {
        Self {
            format,
            options,
            start,
            previous: None,
            widths: [0; COLUMNS],
            introduced: HashSet::new(),
            lacks_scale: false,
        }
    }

    /// The lines of the next rows.
    pub fn lines(&mut self, rows: &[PacketRow]) -> Vec<u8> {
        if self.format == PacketsFormat::Text {
            return self.text(rows).into_bytes();
        }
        let mut out = Vec::new();
        for row in rows {
            super::open_json(&mut out, row);
            out.extend_from_slice(b"}\n");
        }
        out
    }

    fn is_narrow(&self) -> bool {
        self.options.width.is_some_and(|width| width < WIDE)
    }

    fn text(&mut self, rows: &[PacketRow]) -> String {
        let colors = Colors { enabled: self.options.color };
        let has_titles = self.previous.is_none() && !rows.is_empty();
        // Buffers of this size are expensive to grow.
        let (mut cells, mut out) = (Cells::for_rows(rows.len() + 1), String::with_capacity(rows.len() * WIDE));
        if has_titles {
            for title in if self.is_narrow() { SHORT_TITLES } else { TITLES } {
                cells.push(title);
            }
        }
        for row in rows {
            self.add_cells(&mut cells, row);
        }
        for (column, cell) in (0..COLUMNS).cycle().zip(cells.texts()) {
            if let Some(width) = self.widths.get_mut(column) {
                *width = cell.len().max(*width);
            }
        }

        let mut cells = cells.texts();
        if has_titles {
            let mut titles = String::new();
            self.write_aligned(&mut titles, &mut cells);
            out.extend([colors.heading(titles + "Info").as_str(), "\n"]);
        }
        for row in rows {
            if let Some(tcp) = row.tcp.as_ref().filter(|tcp| self.is_narrow() && self.introduced.insert(tcp.stream)) {
                let text = format!("-- tcp.stream {}: {} → {} --", tcp.stream, row.source, row.destination);
                out.extend([colors.dim(text).as_str(), "\n"]);
            }
            let start = out.len();
            self.write_aligned(&mut out, &mut cells);
            self.write_info(&mut out, start, row);
            out.truncate(out.trim_end().len());
            out.push('\n');
        }
        out
    }

    /// Appends the notes and the contents to the line that begins at `start`.
    fn write_info(&self, out: &mut String, start: usize, row: &PacketRow) {
        let notes = if row.notes.is_empty() { String::new() } else { format!("[{}]", row.notes.join(", ")) };
        let mut contents = Cow::Borrowed(row.contents.as_str());
        if self.is_narrow() && row.tcp.is_none() {
            contents = format!("{} {} → {}: {contents}", row.protocol, row.source, row.destination).into();
            out.truncate(out.trim_end().len() + 1);
        }
        // Notes are never cut.
        if let Some(width) = self.options.width {
            let room = width.saturating_sub(out.len() - start + columns(&notes) + usize::from(!notes.is_empty()));
            let fits = room >= MIN_CONTENTS || columns(&contents) <= room;
            contents = if fits { cut_end(&contents, room).into_owned().into() } else { "".into() };
        }
        if !notes.is_empty() {
            out.extend([Colors { enabled: self.options.color }.with("33", notes).as_str(), " "]);
        }
        out.push_str(&contents);
    }

    fn add_cells(&mut self, cells: &mut Cells, row: &PacketRow) {
        let FormatOptions { time, zone, .. } = self.options;
        cells.push_number(row.number, "");
        cells.push(&time.text(row.time, self.start, self.previous.replace(row.time), zone));
        for address in [&row.source, &row.destination] {
            cells.push(match (self.is_narrow(), &row.tcp) {
                (false, _) => address,
                (true, Some(_)) => address.rsplit(':').next().unwrap_or_default(),
                (true, None) => "",
            });
        }
        cells.push(if self.is_narrow() { "" } else { row.protocol });
        match &row.tcp {
            Some(tcp) => self.add_tcp_cells(cells, tcp),
            None => cells.end_row(),
        }
    }

    fn add_tcp_cells(&mut self, cells: &mut Cells, tcp: &TcpRow) {
        cells.push(&tcp.flags);
        cells.push_number(tcp.sequence.into(), "");
        match tcp.acknowledgment {
            Some(number) => cells.push_number(number.into(), ""),
            None => cells.push(""),
        }
        // No scale changes a window of 0.
        let is_unscaled = tcp.window_scale.is_none() && tcp.window > 0;
        self.lacks_scale |= is_unscaled;
        cells.push_number(tcp.window.into(), if is_unscaled { "?" } else { "" });
        cells.push_number(tcp.length.into(), "");
    }

    /// Appends the next row of `cells`, with a gap after each one.
    fn write_aligned<'c>(&self, out: &mut String, cells: &mut impl Iterator<Item = &'c str>) {
        let gap = if self.is_narrow() { 1 } else { 2 };
        for ((column, width), cell) in self.widths.into_iter().enumerate().zip(cells) {
            if width == 0 {
                continue;
            }
            let padding = width - cell.len();
            let before = if TEXT_COLUMNS.contains(&column) { 0 } else { padding };
            write_spaces(out, before);
            out.push_str(cell);
            write_spaces(out, padding - before + gap);
        }
    }
}

#[inline]
fn write_spaces(out: &mut String, count: usize) {
    const SPACES: &str = "        ";
    let end = out.len() + count;
    while out.len() < end {
        out.push_str(SPACES);
    }
    out.truncate(end);
}

/// The cells of many rows, in one text. They are all ASCII.
#[derive(Debug)]
struct Cells {
    text: String,
    ends: Vec<usize>,
}

impl Cells {
    fn for_rows(count: usize) -> Self {
        Self { text: String::with_capacity(count * WIDE), ends: Vec::with_capacity(count * COLUMNS) }
    }

    fn push(&mut self, cell: &str) {
        self.text.push_str(cell);
        self.ends.push(self.text.len());
    }

    fn push_number(&mut self, number: u64, mark: &str) {
        integer(&mut self.text, number);
        self.push(mark);
    }

    /// Leaves the other cells of the current row empty.
    fn end_row(&mut self) {
        self.ends.resize(self.ends.len().next_multiple_of(COLUMNS), self.text.len());
    }

    fn texts(&self) -> impl Iterator<Item = &str> {
        let mut start = 0;
        self.ends.iter().map(move |end| self.text.get(std::mem::replace(&mut start, *end)..*end).unwrap_or_default())
    }
}
