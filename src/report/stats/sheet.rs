//! Writes tables as text, JSON, CSV and Markdown.

use std::borrow::Cow;

use kafkascope_base::text::escaped;
use kafkascope_base::units;
use kafkascope_base::width::{start, width};
use kafkascope_protocol::render::json::{close_bracket, integer, string};

use super::super::colors::Colors;
use super::super::escape;

/// A column.
#[derive(Debug, Clone, Copy)]
pub(super) struct Column {
    /// Name in JSON and CSV.
    pub(super) key: &'static str,
    /// Name in text and Markdown.
    pub(super) title: &'static str,
    /// On narrow terminals, columns with the highest numbers are hidden first. 0 is always shown.
    pub(super) priority: u8,
}

/// A value.
#[derive(Debug, Clone, PartialEq)]
pub(super) enum Cell {
    Empty,
    /// May be from the capture, so it is escaped when it is printed.
    Text(String),
    Number(u64),
    Bytes(u64),
    /// In nanoseconds.
    Duration(i64),
    /// Texts, and whether there are more.
    List(Vec<String>, bool),
}

/// A table.
#[derive(Debug, Clone)]
pub(super) struct Sheet {
    pub(super) columns: &'static [Column],
    pub(super) rows: Vec<Vec<Cell>>,
    /// The sum of all rows beyond the maximum.
    pub(super) others: Option<Vec<Cell>>,
}

/// Width of the widest cell in files and pipes.
const MAX_CELL: usize = 100;
/// Texts are not shortened further than this. Less important columns are left out instead.
const MIN_TEXT: usize = 24;

impl Cell {
    pub(super) fn name(name: Option<&str>) -> Self {
        name.map_or(Self::Empty, |name| Self::Text(name.to_owned()))
    }

    /// 0 if it isn't a number.
    pub(super) fn number(&self) -> u64 {
        if let Self::Number(number) = self { *number } else { 0 }
    }

    fn is_empty(&self) -> bool {
        matches!(self, Self::Empty) || matches!(self, Self::List(items, _) if items.is_empty())
    }

    fn is_text(&self) -> bool {
        matches!(self, Self::Text(_) | Self::List(..))
    }

    /// Formats the value for a terminal. Texts are truncated to `room` columns.
    pub(super) fn text(&self, room: usize) -> Cow<'_, str> {
        let mut text = String::new();
        match self {
            _ if self.is_empty() => text.push('-'),
            Self::Empty => {}
            Self::Text(value) => return start(&visible(value), room).into_owned().into(),
            Self::Number(number) => units::grouped(&mut text, *number),
            Self::Bytes(bytes) => units::bytes(&mut text, *bytes),
            Self::Duration(nanoseconds) => units::latency(&mut text, *nanoseconds),
            Self::List(items, has_more) => return list(items, *has_more, room).into(),
        }
        text.into()
    }

    /// Formats the value for CSV and Markdown. `text` escapes texts. Lists are separated by semicolons.
    fn plain(&self, text: fn(&str) -> String) -> String {
        match self {
            Self::Empty => String::new(),
            Self::Text(value) => text(value),
            Self::Number(number) | Self::Bytes(number) => number.to_string(),
            Self::Duration(nanoseconds) => units::exact_milliseconds(*nanoseconds).to_string(),
            Self::List(items, _) => items.iter().map(|item| text(item)).collect::<Vec<_>>().join(";"),
        }
    }

    fn json(&self, out: &mut Vec<u8>) {
        match self {
            Self::Empty => out.extend_from_slice(b"null"),
            Self::Text(text) => string(out, text),
            Self::Number(number) | Self::Bytes(number) => integer(out, *number),
            Self::Duration(nanoseconds) => out.extend_from_slice(units::exact_milliseconds(*nanoseconds).as_bytes()),
            Self::List(items, _) => {
                out.push(b'[');
                for item in items {
                    string(out, item);
                    out.push(b',');
                }
                close_bracket(out, b']');
            }
        }
    }
}

/// The beginning of a name, escaped.
fn visible(text: &str) -> String {
    let end = text.char_indices().nth(MAX_CELL + 1).map_or(text.len(), |(end, _)| end);
    escaped(text.get(..end).unwrap_or_default())
}

/// The items that fit, and the number of the others: `orders, payments, +3`.
fn list(items: &[String], has_more: bool, room: usize) -> String {
    let mut text = String::new();
    for (shown, item) in items.iter().enumerate() {
        let left = items.len() - shown;
        let item = visible(item);
        let separator = if shown == 0 { "" } else { ", " };
        // Room for `, +99`, unless this is the last one.
        let reserved = if left > 1 || has_more { 5 } else { 0 };
        let is_too_long = width(&text) + separator.len() + width(&item) + reserved > room;
        if shown > 0 && is_too_long {
            return format!("{text}, +{left}{}", if has_more { "…" } else { "" });
        }
        text.push_str(separator);
        text.push_str(&start(&item, room.saturating_sub(reserved)));
    }
    if has_more {
        text.push_str(", …");
    }
    text
}

/// A column that fits on the terminal.
#[derive(Debug, Clone, Copy)]
struct Shown {
    column: usize,
    priority: u8,
    width: usize,
    /// Texts are aligned to the left and can be shortened.
    is_text: bool,
}

impl Shown {
    fn min_width(&self) -> usize {
        if self.is_text { self.width.min(MIN_TEXT) } else { self.width }
    }
}

impl Sheet {
    /// Formats at most `limit` rows as lines that fit into `room` columns. If there are more rows, the first title
    /// has their number.
    pub(super) fn lines(&self, room: Option<usize>, limit: usize, colors: Colors) -> Vec<String> {
        let rows = || self.rows.iter().take(limit).chain(self.others.as_ref().filter(|_| limit > self.rows.len()));
        let mut titles: Vec<String> = self.columns.iter().map(|column| column.title.to_owned()).collect();
        if let Some(title) = titles.first_mut().filter(|_| self.rows.len() > limit) {
            *title = format!("{title} ({limit} of {})", self.rows.len());
        }
        let mut shown = Vec::new();
        for (column, title) in titles.iter().enumerate() {
            let cells = || rows().filter_map(|row| row.get(column));
            if column == 0 || cells().any(|cell| !cell.is_empty()) {
                let widest = cells().map(|cell| width(&cell.text(MAX_CELL))).max().unwrap_or(0);
                let priority = self.columns.get(column).map_or(0, |column| column.priority);
                let is_text = column == 0 || cells().any(Cell::is_text);
                shown.push(Shown { column, priority, width: widest.max(width(title)), is_text });
            }
        }
        fit(&mut shown, room.unwrap_or(usize::MAX));
        let mut lines = vec![colors.heading(line(&shown, |column, _| titles.get(column).map(Into::into)))];
        lines.extend(rows().map(|row| line(&shown, |column, room| row.get(column).map(|cell| cell.text(room)))));
        lines
    }

    /// Appends an array of objects.
    pub(super) fn json(&self, out: &mut Vec<u8>) {
        out.push(b'[');
        let rows = self.rows.iter().map(|row| (row, false)).chain(self.others.iter().map(|row| (row, true)));
        for (row, is_others) in rows {
            out.extend_from_slice(b"\n{");
            for (column, cell) in self.columns.iter().zip(row) {
                string(out, column.key);
                out.push(b':');
                cell.json(out);
                out.push(b',');
            }
            if is_others {
                out.extend_from_slice(b"\"others\":true,");
            }
            close_bracket(out, b'}');
            out.push(b',');
        }
        close_bracket(out, b']');
    }

    /// Lines of comma-separated values, with a header.
    pub(super) fn csv(&self) -> Vec<u8> {
        let mut out = self.columns.iter().map(|column| column.key).collect::<Vec<_>>().join(",").into_bytes();
        for row in self.rows.iter().chain(&self.others) {
            for (number, cell) in row.iter().take(self.columns.len()).enumerate() {
                out.push(if number == 0 { b'\n' } else { b',' });
                // A spreadsheet may split a list into cells.
                let plain = || cell.plain(|item| escape::without_formula(item).into_owned());
                match cell {
                    Cell::Text(text) => escape::csv(&mut out, text),
                    Cell::List(..) if !cell.is_empty() => escape::csv(&mut out, &plain()),
                    _ => out.extend_from_slice(plain().as_bytes()),
                }
            }
        }
        out.push(b'\n');
        out
    }

    /// A table in Markdown.
    pub(super) fn markdown(&self) -> String {
        let mut out = String::new();
        let is_text =
            |column: usize| column == 0 || self.rows.iter().any(|row| row.get(column).is_some_and(Cell::is_text));
        let titles = self.columns.iter().map(|column| column.title.to_owned()).collect::<Vec<_>>();
        let rule = |column| if is_text(column) { "---" } else { "---:" }.to_owned();
        markdown_line(&mut out, &titles);
        markdown_line(&mut out, &(0..titles.len()).map(rule).collect::<Vec<_>>());
        for row in self.rows.iter().chain(&self.others) {
            let cells = row.iter().take(titles.len()).map(|cell| cell.plain(escape::markdown));
            markdown_line(&mut out, &cells.collect::<Vec<_>>());
        }
        out
    }
}

fn line<'t>(shown: &[Shown], text: impl Fn(usize, usize) -> Option<Cow<'t, str>>) -> String {
    let mut line = String::new();
    for (number, Shown { column, width: room, is_text, .. }) in shown.iter().enumerate() {
        let text = text(*column, *room).unwrap_or_default();
        let text = start(&text, *room);
        let gap = " ".repeat(room - width(&text));
        line.push_str(if number == 0 { "" } else { "  " });
        line.extend(if *is_text { [&*text, &gap] } else { [&gap, &*text] });
    }
    line.truncate(line.trim_end().len());
    line
}

/// Leaves out columns and shortens texts until a line fits.
fn fit(shown: &mut Vec<Shown>, room: usize) {
    let total = |shown: &[Shown], width: fn(&Shown) -> usize| shown.iter().map(|one| width(one) + 2).sum::<usize>() - 2;
    while total(shown, Shown::min_width) > room {
        let least = shown.iter().enumerate().max_by_key(|(_, shown)| shown.priority);
        let Some((position, _)) = least.filter(|(_, shown)| shown.priority > 0) else { break };
        shown.remove(position);
    }
    while total(shown, |shown| shown.width) > room {
        let texts = shown.iter_mut().filter(|shown| shown.is_text && shown.width > MIN_TEXT);
        let Some(widest) = texts.max_by_key(|shown| shown.width) else { break };
        widest.width -= 1;
    }
}

fn markdown_line(out: &mut String, cells: &[String]) {
    for cell in cells {
        out.push_str("| ");
        out.push_str(cell);
        out.push(' ');
    }
    out.push_str("|\n");
}
