//! `records --fields`: one line per record, with its values separated by tabs.
//!
//! Unlike in `list --fields`, a text of one line stays as it is, even with backslashes, so that `kcat -P -K` can send it
//! again.

use kafkascope_base::text::is_unsafe;
use kafkascope_document::CellRef;

use crate::grouping::escape_cell;
use crate::rows;
use crate::tables::Row;

/// Appends a row without a line break, and returns whether a value had to be changed.
pub(super) fn write(out: &mut Vec<u8>, row: &Row<'_, '_>, is_for_terminal: bool) -> bool {
    let mut is_changed = false;
    let mut cells = row.cells_with_bytes().peekable();
    while let Some(cell) = cells.next() {
        let is_last = cells.peek().is_none();
        // kcat splits a line at its first tab, so the last value may have more.
        let is_kept = |character: char| match character {
            '\t' => is_last && !is_for_terminal,
            _ if is_for_terminal => !is_unsafe(character),
            // Persian and emoji need invisible characters.
            _ => !character.is_control(),
        };
        let escaped = match &cell {
            CellRef::Text(text) if !text.chars().all(is_kept) => Some(text.as_bytes()),
            CellRef::Bytes(bytes) => Some(*bytes),
            _ => None,
        };
        is_changed |= escaped.is_some();
        let mut text = String::new();
        match escaped {
            Some(bytes) => escape_cell(&mut text, bytes),
            None => text = rows::plain(&cell, str::to_owned),
        }
        out.extend_from_slice(text.as_bytes());
        out.extend_from_slice(if is_last { b"" } else { b"\t" });
    }
    is_changed
}
