//! One line for each packet.

use std::collections::HashSet;
use std::fmt::Write;

use kafkascope_base::table::columns;
use kafkascope_base::time::Time;
use kafkascope_index::packets::PacketRow;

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

const TITLES: [&str; 10] = ["No.", "Time", "Source", "Destination", "Protocol", "Flags", "Seq", "Ack", "Window", "Len"];
/// The titles on narrow terminals. Columns without one are left out.
const SHORT_TITLES: [&str; 10] = ["No.", "Time", "From", "To", "", "Flags", "Seq", "Ack", "Window", "Len"];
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
    widths: [usize; 10],
    /// Streams whose addresses were printed.
    introduced: HashSet<u32>,
    /// A window was printed without its scale.
    pub lacks_scale: bool,
}

impl<'o, 'p> PacketList<'o, 'p> {
    /// `start` is the time of the first packet of the capture.
    pub fn new(format: PacketsFormat, options: &'o FormatOptions<'p>, start: Time) -> Self {
        Self { format, options, start, previous: None, widths: [0; 10], introduced: HashSet::new(), lacks_scale: false }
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
        let titles = if self.is_narrow() { SHORT_TITLES } else { TITLES }.map(str::to_owned);
        let titles = (self.previous.is_none() && !rows.is_empty()).then_some(titles);
        let cells: Vec<[String; 10]> = rows.iter().map(|row| self.cells(row)).collect();
        for cells in titles.iter().chain(&cells) {
            self.widths.iter_mut().zip(cells).for_each(|(width, cell)| *width = cell.len().max(*width));
        }
        let mut out = titles.map(|titles| colors.heading(self.aligned(&titles) + "Info") + "\n").unwrap_or_default();
        for (row, cells) in rows.iter().zip(&cells) {
            if let Some(tcp) = row.tcp.as_ref().filter(|tcp| self.is_narrow() && self.introduced.insert(tcp.stream)) {
                let text = format!("-- tcp.stream {}: {} → {} --", tcp.stream, row.source, row.destination);
                out.extend([colors.dim(text).as_str(), "\n"]);
            }
            let mut line = self.aligned(cells);
            let notes = if row.notes.is_empty() { String::new() } else { format!("[{}]", row.notes.join(", ")) };
            let mut contents = row.contents.clone();
            if self.is_narrow() && row.tcp.is_none() {
                contents = format!("{} {} → {}: {contents}", row.protocol, row.source, row.destination);
                line.truncate(line.trim_end().len() + 1);
            }
            // Notes are never cut.
            if let Some(width) = self.options.width {
                let room = width.saturating_sub(line.len() + columns(&notes) + usize::from(!notes.is_empty()));
                let fits = room >= MIN_CONTENTS || columns(&contents) <= room;
                contents = if fits { cut_end(&contents, room).into_owned() } else { String::new() };
            }
            if !notes.is_empty() {
                line.extend([colors.with("33", notes).as_str(), " "]);
            }
            line.push_str(&contents);
            out.extend([line.trim_end(), "\n"]);
        }
        out
    }

    fn cells(&mut self, row: &PacketRow) -> [String; 10] {
        let FormatOptions { time, zone, .. } = self.options;
        let time = time.text(row.time, self.start, self.previous.replace(row.time), zone).to_string();
        let port = |address: &str| address.rsplit(':').next().filter(|_| row.tcp.is_some()).unwrap_or("").to_owned();
        let [source, destination, protocol] = if self.is_narrow() {
            [port(&row.source), port(&row.destination), String::new()]
        } else {
            [row.source.clone(), row.destination.clone(), row.protocol.to_owned()]
        };
        let [flags, sequence, acknowledgment, window, length] = row.tcp.as_ref().map_or_else(Default::default, |tcp| {
            // No scale changes a window of 0.
            let is_unknown = tcp.window_scale.is_none() && tcp.window > 0;
            self.lacks_scale |= is_unknown;
            let acknowledgment = tcp.acknowledgment.map(|number| number.to_string()).unwrap_or_default();
            let window = format!("{}{}", tcp.window, if is_unknown { "?" } else { "" });
            [tcp.flags.clone(), tcp.sequence.to_string(), acknowledgment, window, tcp.length.to_string()]
        });
        [row.number.to_string(), time, source, destination, protocol, flags, sequence, acknowledgment, window, length]
    }

    fn aligned(&self, cells: &[String; 10]) -> String {
        let (mut line, gap) = (String::new(), if self.is_narrow() { " " } else { "  " });
        for (column, (cell, width)) in cells.iter().zip(self.widths).enumerate().filter(|(_, (_, width))| *width > 0) {
            // Writing into a string cannot fail.
            let _ = if TEXT_COLUMNS.contains(&column) {
                write!(line, "{cell:width$}{gap}")
            } else {
                write!(line, "{cell:>width$}{gap}")
            };
        }
        line
    }
}
