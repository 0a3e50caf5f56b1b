//! Writes sheets as text, JSON, CSV and Markdown.

use std::sync::Arc;

use kafkascope_base::table::{Align, Table};
use kafkascope_base::text::escaped;
use kafkascope_base::time::Time;
use kafkascope_base::units;
use kafkascope_base::width::{start, width};
use kafkascope_protocol::render::json::close_bracket;
use kafkascope_query::sheet::{Cell, Column, Sheet};

use crate::colors::Colors;
use crate::shorten::{ShortNames, is_address};
use crate::{escape, rows};

/// Width of the widest cell in files and pipes.
const MAX_CELL: usize = 100;
/// Characters of a name that tell it from others.
const MAX_NAME: usize = 256;
/// Room for `, 9 more` after the first name of a list.
const MORE: usize = 8;
/// Texts are not shortened further than this. Less important columns are left out instead.
const MIN_TEXT: usize = 24;

/// The number by which a cell is sorted, unless it is a text.
#[allow(clippy::cast_precision_loss, reason = "it only decides the order")]
pub fn order(cell: &Cell) -> Option<f64> {
    match *cell {
        Cell::Int(number) | Cell::Id(number) | Cell::Duration(number) | Cell::Time(number) => Some(number as f64),
        Cell::Size(bytes) => Some(bytes as f64),
        Cell::Float(number) => Some(number),
        _ => None,
    }
}

pub fn is_text(cell: &Cell) -> bool {
    matches!(cell, Cell::Text(_) | Cell::Names(..))
}

/// Formats a value for a terminal. Texts are shortened to `room` columns, except for addresses.
pub fn text(cell: &Cell, room: usize) -> String {
    texts(std::iter::once(cell), room).pop().unwrap_or_default()
}

/// Like [`text`] for the cells of a column. Different names stay different.
pub fn texts<'c>(cells: impl Iterator<Item = &'c Cell> + Clone, room: usize) -> Vec<String> {
    let firsts: Vec<String> = cells.clone().filter_map(first_name).map(visible).collect();
    let reserved = if cells.clone().any(is_followed) { MORE } else { 0 };
    let names = ShortNames::new(room.saturating_sub(reserved), firsts.iter().map(String::as_str));
    cells.map(|cell| formatted(cell, &names, room)).collect()
}

/// The text of a cell, or the first name of its list.
fn first_name(cell: &Cell) -> Option<&str> {
    match cell {
        Cell::Text(text) => Some(text),
        Cell::Names(items, _) => items.first().map(|item| &**item),
        _ => None,
    }
}

/// Whether something follows the first name of a cell.
fn is_followed(cell: &Cell) -> bool {
    matches!(cell, Cell::Names(items, has_more) if items.len() > 1 || *has_more)
}

/// The width below which a cell can't be shortened, because it starts with an address.
fn address_width(cell: &Cell) -> usize {
    match first_name(cell) {
        Some(name) if is_address(name) => name.len() + if is_followed(cell) { MORE } else { 0 },
        _ => 0,
    }
}

fn formatted(cell: &Cell, names: &ShortNames, room: usize) -> String {
    let mut text = String::new();
    match cell {
        _ if cell.is_empty() => text.push('-'),
        Cell::Text(value) => return fitted(value, names, room),
        Cell::Names(items, has_more) => return list(items, *has_more, names, room),
        Cell::Int(number @ 0..) => units::grouped(&mut text, number.cast_unsigned()),
        Cell::Size(bytes) => units::bytes(&mut text, *bytes),
        // Records can be years old.
        Cell::Duration(nanoseconds) if nanoseconds.saturating_abs() >= 7200 * Time::SECOND => {
            units::milliseconds(&mut text, nanoseconds / Time::MILLISECOND);
        }
        Cell::Duration(nanoseconds) => units::latency(&mut text, *nanoseconds),
        _ => return rows::plain(&cell.into(), escaped),
    }
    text
}

/// The beginning of a name, escaped.
fn visible(text: &str) -> String {
    let end = text.char_indices().nth(MAX_NAME + 1).map_or(text.len(), |(end, _)| end);
    escaped(text.get(..end).unwrap_or_default())
}

/// A name, in its short form if it is wider than `room`.
fn fitted(name: &str, names: &ShortNames, room: usize) -> String {
    let name = visible(name);
    if width(&name) <= room { name } else { names.get(&name).into_owned() }
}

/// The items that fit, and the number of the others: `orders, payments, 3 more`.
fn list(items: &[Arc<str>], has_more: bool, names: &ShortNames, room: usize) -> String {
    let mut text = String::new();
    for (shown, item) in items.iter().enumerate() {
        let left = items.len() - shown;
        let separator = if shown == 0 { "" } else { ", " };
        let reserved = if left > 1 || has_more { MORE } else { 0 };
        let item = if shown == 0 { fitted(item, names, room.saturating_sub(reserved)) } else { visible(item) };
        let is_too_long = width(&text) + separator.len() + width(&item) + reserved > room;
        if shown > 0 && is_too_long {
            return if has_more { format!("{text}, …") } else { format!("{text}, {left} more") };
        }
        text.push_str(separator);
        text.push_str(&item);
    }
    if has_more {
        text.push_str(", …");
    }
    text
}

/// A column that fits on the terminal.
#[derive(Debug)]
struct Shown {
    column: usize,
    title: String,
    priority: u8,
    width: usize,
    /// Texts are aligned to the left and can be shortened.
    is_text: bool,
    /// What its addresses need.
    address_width: usize,
}

impl Shown {
    fn min_width(&self) -> usize {
        if self.is_text { self.width.min(MIN_TEXT.max(self.address_width)) } else { self.width }
    }
}

/// Formats at most `limit` rows as lines that fit into `room` columns. If there are more rows, the first title has
/// their number.
pub fn lines(sheet: &Sheet, room: Option<usize>, limit: usize, colors: Colors) -> Vec<String> {
    let rows = || sheet.rows.iter().take(limit).chain(sheet.others.as_ref().filter(|_| limit > sheet.rows.len()));
    let mut shown = Vec::new();
    for (column, Column { title, priority, .. }) in sheet.columns.iter().enumerate() {
        let cells = || rows().filter_map(|row| row.get(column));
        if column == 0 || cells().any(|cell| !cell.is_empty()) {
            let is_cut = column == 0 && sheet.rows.len() > limit;
            let title = if is_cut { format!("{title} ({limit} of {})", sheet.rows.len()) } else { title.to_string() };
            let widest = texts(cells(), MAX_CELL).iter().map(|text| width(text)).max().unwrap_or(0);
            let address_width = cells().map(address_width).max().unwrap_or(0);
            let is_text = column == 0 || cells().any(is_text);
            shown.push(Shown {
                column,
                priority: *priority,
                width: widest.max(width(&title)),
                title,
                is_text,
                address_width,
            });
        }
    }
    fit(&mut shown, room.unwrap_or(usize::MAX));
    let columns = shown.iter().map(|shown| (if shown.is_text { Align::Left } else { Align::Right }, shown.width));
    let mut table = Table::with_widths(columns);
    table.row(shown.iter().map(|shown| start(&shown.title, shown.width).into_owned()));
    let cells = |shown: &Shown| texts(rows().map(|row| row.get(shown.column).unwrap_or(&Cell::Null)), shown.width);
    let mut columns: Vec<_> = shown.iter().map(|shown| cells(shown).into_iter()).collect();
    for _ in rows() {
        table.row(columns.iter_mut().filter_map(Iterator::next));
    }
    let mut lines = table.lines(usize::MAX);
    if let Some(titles) = lines.first_mut() {
        *titles = colors.heading(std::mem::take(titles));
    }
    lines
}

/// Appends an array of objects.
pub fn json(sheet: &Sheet, out: &mut Vec<u8>) {
    out.push(b'[');
    let others = sheet.others.iter().map(|row| (row, Some(("others", &Cell::Flag(true)))));
    for (row, mark) in sheet.rows.iter().map(|row| (row, None)).chain(others) {
        out.push(b'\n');
        rows::json(
            out,
            sheet.columns.iter().map(|column| &*column.key).zip(row).chain(mark).map(|(key, cell)| (key, cell.into())),
        );
        out.push(b',');
    }
    close_bracket(out, b']');
}

/// Lines of comma-separated values, with a header.
pub fn csv(sheet: &Sheet) -> Vec<u8> {
    let mut out = Vec::new();
    rows::csv_header(&mut out, sheet.columns.iter().map(|column| &*column.key));
    for row in sheet.rows.iter().chain(&sheet.others) {
        rows::csv(&mut out, row.iter().take(sheet.columns.len()).map(Into::into));
    }
    out
}

/// A table in Markdown.
pub fn markdown(sheet: &Sheet) -> String {
    let mut out = String::new();
    let has_text = |column: usize| column == 0 || sheet.rows.iter().any(|row| row.get(column).is_some_and(is_text));
    let titles = sheet.columns.iter().map(|column| column.title.to_string()).collect::<Vec<_>>();
    let rule = |column| if has_text(column) { "---" } else { "---:" }.to_owned();
    markdown_line(&mut out, &titles);
    markdown_line(&mut out, &(0..titles.len()).map(rule).collect::<Vec<_>>());
    for row in sheet.rows.iter().chain(&sheet.others) {
        let cells = row.iter().take(titles.len()).map(|cell| rows::plain(&cell.into(), escape::markdown));
        markdown_line(&mut out, &cells.collect::<Vec<_>>());
    }
    out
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
        let texts = shown.iter_mut().filter(|shown| shown.width > shown.min_width());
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
