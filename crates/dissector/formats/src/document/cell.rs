//! Formats cells for people: numbers get units, and names are escaped and shortened.

use std::sync::Arc;

use kafkascope_base::measured::Bound;
use kafkascope_base::text::escaped;
use kafkascope_base::time::Time;
use kafkascope_base::units;
use kafkascope_base::width::width;
use kafkascope_document::{Cell, Style};

use crate::rows;
use crate::shorten::{ShortNames, is_address};

/// Characters of a name that tell it from others.
const MAX_NAME: usize = 256;
/// Room for `, 9 more` after the first name of a list.
const MORE: usize = 8;
/// From here on, a duration is written in hours and days. Records can be years old.
const LONG: i64 = 2 * 3600 * Time::SECOND;

/// Like [`text`], but an unknown value looks as it does in tables of a style.
pub fn text_in(style: Style, cell: &Cell, room: usize) -> String {
    if style == Style::Summary && cell.is_empty() { String::new() } else { text(cell, room) }
}

/// Formats a value for a terminal. Texts are shortened to `room` columns, except for addresses.
pub fn text(cell: &Cell, room: usize) -> String {
    texts(std::iter::once(cell), room).pop().unwrap_or_default()
}

/// Like [`text`] for the cells of a column. Different names stay different.
pub fn texts<'c>(cells: impl Iterator<Item = &'c Cell> + Clone, room: usize) -> Vec<String> {
    let firsts: Vec<String> = cells.clone().filter_map(escaped_name).collect();
    let reserved = if cells.clone().any(is_followed) { MORE } else { 0 };
    let names = ShortNames::new(room.saturating_sub(reserved), firsts.iter().map(String::as_str));
    cells.map(|cell| formatted(cell, &names, room)).collect()
}

fn escaped_name(cell: &Cell) -> Option<String> {
    match cell {
        Cell::Phrase(phrase) => Some(phrase.full_name().to_owned()),
        _ => first_name(cell).map(visible),
    }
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
pub(super) fn address_width(cell: &Cell) -> usize {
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
        Cell::Phrase(phrase) => return phrase.text_with_name(&names.get(phrase.full_name())),
        Cell::Bound(bound, number) => return with_sign(*bound, formatted(number, names, room)),
        Cell::Int(number @ 0..) => units::grouped(&mut text, number.cast_unsigned()),
        Cell::Size(bytes) => units::bytes(&mut text, *bytes),
        Cell::Duration(nanoseconds) if nanoseconds.saturating_abs() >= LONG => {
            units::milliseconds(&mut text, nanoseconds / Time::MILLISECOND);
        }
        Cell::Duration(nanoseconds) => units::latency(&mut text, *nanoseconds),
        _ => return rows::plain(&cell.into(), escaped),
    }
    text
}

/// Puts `≥` or `≤` before the text of a number that is a bound.
pub(super) fn with_sign(bound: Bound, number: String) -> String {
    match bound.sign() {
        Some(sign) => format!("{sign} {number}"),
        None => number,
    }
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
