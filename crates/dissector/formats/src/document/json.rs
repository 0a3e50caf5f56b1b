//! Writes reports as JSON, with a line for each row, so that `grep` and `diff` work on them.

use std::io::{self, Write};

use kafkascope_document::{CellRef, Counted, Filtering, Table, UNFILTERED};
use serde_json::Value;

use crate::{escape, rows};

/// The outline of a report. Unlike a [`Value`], it keeps the order of keys, and makes the items of an array one by one
/// while it is written.
pub enum Json<'a> {
    Value(Value),
    Object(Breaks, Vec<(&'static str, Json<'a>)>),
    Array(Breaks, Box<dyn Iterator<Item = Json<'a>> + 'a>),
    /// An array with an object for each row.
    Table(&'a Table),
}

/// Where an object or array has line breaks.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum Breaks {
    None,
    BetweenItems,
    BeforeItems,
}

impl Breaks {
    fn write_before(self, position: usize, out: &mut dyn Write) -> io::Result<()> {
        out.write_all(match (self, position) {
            (Self::None | Self::BetweenItems, 0) => b"",
            (Self::BeforeItems, 0) => b"\n",
            (Self::None, _) => b",",
            (Self::BetweenItems | Self::BeforeItems, _) => b",\n",
        })
    }
}

impl<'a> Json<'a> {
    pub fn value(value: impl Into<Value>) -> Self {
        Self::Value(value.into())
    }

    /// An object whose members say what they count. With a filter, it ends with the keys of those that need a mark.
    pub fn of_figures(breaks: Breaks, filtering: Filtering, figures: Vec<(&'static str, Counted, Self)>) -> Self {
        let mut members = Vec::new();
        let mut unfiltered = Vec::new();
        for (key, counted, value) in figures {
            members.push((key, value));
            if filtering.is_marked(counted) {
                unfiltered.push(key);
            }
        }
        if !unfiltered.is_empty() {
            members.push((UNFILTERED, Self::value(unfiltered)));
        }
        Self::Object(breaks, members)
    }

    /// An array with a line for each value.
    pub fn rows(values: impl Iterator<Item = Value> + 'a) -> Self {
        Self::Array(Breaks::BeforeItems, Box::new(values.map(Self::Value)))
    }

    /// Writes a whole report, which ends with a line break.
    pub fn write(self, out: &mut dyn Write) -> io::Result<()> {
        self.write_part(out)?;
        out.write_all(b"\n")
    }

    pub fn into_text(self) -> String {
        let mut text = Vec::new();
        // Writing to memory can't fail, and JSON is UTF-8.
        let _ = self.write(&mut text);
        String::from_utf8(text).unwrap_or_default()
    }

    fn write_part(self, out: &mut dyn Write) -> io::Result<()> {
        match self {
            Self::Value(value) => out.write_all(escape::visible(&value.to_string()).as_bytes()),
            Self::Object(breaks, members) => {
                out.write_all(b"{")?;
                for (position, (key, member)) in members.into_iter().enumerate() {
                    breaks.write_before(position, out)?;
                    serde_json::to_writer(&mut *out, key)?;
                    out.write_all(b":")?;
                    member.write_part(out)?;
                }
                out.write_all(b"}")
            }
            Self::Array(breaks, items) => {
                out.write_all(b"[")?;
                for (position, item) in items.enumerate() {
                    breaks.write_before(position, out)?;
                    item.write_part(out)?;
                }
                out.write_all(b"]")
            }
            Self::Table(table) => write_table(table, out),
        }
    }
}

fn write_table(table: &Table, out: &mut dyn Write) -> io::Result<()> {
    let mut text = vec![b'['];
    let unfiltered = table.unfiltered_keys();
    let bounds = table.bound_columns();
    for (position, row) in table.rows.iter().enumerate() {
        Breaks::BeforeItems.write_before(position, &mut text)?;
        let columns = table.columns.iter().chain(&bounds);
        let cells = columns.map(|column| (&*column.heading.key, column.cell(position).into()));
        let mark = row.is_others.then_some(("others", CellRef::Flag(true)));
        rows::json(&mut text, cells.chain(mark).chain(unfiltered.as_ref().map(|keys| (UNFILTERED, keys.into()))));
    }
    text.push(b']');
    out.write_all(&text)
}
