//! Writes rows of cells as CSV and JSON.

use kafkascope_base::time::Time;
use kafkascope_base::units::{counted, exact_milliseconds};
use kafkascope_document::{CellRef, Header};
use kafkascope_render::json::{base64, close_bracket, float, integer, string};

use crate::escape;

/// How many cells of each column CSV has changed, so that it has no control characters and a formula stays text.
#[derive(Debug, Default)]
pub struct ChangedCells {
    by_column: Vec<u64>,
}

impl ChangedCells {
    /// Counts cells of a column.
    #[cold]
    pub(crate) fn count(&mut self, column: usize, cells: u64) {
        self.by_column.resize(self.by_column.len().max(column + 1), 0);
        if let Some(count) = self.by_column.get_mut(column) {
            *count += cells;
        }
    }

    #[inline]
    pub(crate) fn add(&mut self, other: &Self) {
        for (column, cells) in other.by_column.iter().enumerate() {
            self.count(column, *cells);
        }
    }

    /// The numbers of the columns that have any.
    pub(crate) fn columns(&self) -> impl Iterator<Item = usize> {
        self.by_column.iter().enumerate().filter(|(_, cells)| **cells > 0).map(|(column, _)| column)
    }

    /// Says how many there are, if there are any.
    pub fn note(&self) -> Option<String> {
        let cells = self.by_column.iter().sum();
        (cells > 0).then(|| format!("escaped control characters or formulas in {}", counted(cells, "cell", "cells")))
    }
}

/// Appends the names of the columns as the first line of CSV.
pub(crate) fn csv_header<'n>(out: &mut Vec<u8>, names: impl Iterator<Item = &'n str>) {
    csv(out, names.map(|name| CellRef::Text(name.into())), &mut ChangedCells::default());
}

/// Appends a row as comma-separated values (RFC 4180).
///
/// Control characters other than line breaks are escaped. Text that a spreadsheet would run as a formula
/// gets an apostrophe in front. Both are counted in `changed`.
pub fn csv<'c>(out: &mut Vec<u8>, cells: impl Iterator<Item = CellRef<'c>>, changed: &mut ChangedCells) {
    for (number, cell) in cells.enumerate() {
        if number > 0 {
            out.push(b',');
        }
        if write_csv(out, &cell) {
            changed.count(number, 1);
        }
    }
    out.push(b'\n');
}

/// Whole rows of CSV with the line breaks in their cells escaped, so that no text from a capture can pose as a row.
pub fn csv_for_terminal(rows: &[u8]) -> Vec<u8> {
    let mut escaped = Vec::with_capacity(rows.len());
    let mut is_quoted = false;
    for &byte in rows {
        is_quoted ^= byte == b'"';
        match byte {
            b'\n' | b'\r' if is_quoted => escaped.extend(byte.escape_ascii()),
            _ => escaped.push(byte),
        }
    }
    escaped
}

/// Appends a cell, and returns whether it had to be changed.
#[inline]
pub(crate) fn write_csv(out: &mut Vec<u8>, cell: &CellRef<'_>) -> bool {
    match cell {
        _ if cell.is_empty() => {}
        CellRef::Text(text) => return escape::csv(out, text),
        CellRef::Flag(_)
        | CellRef::Int(_)
        | CellRef::Float(_)
        | CellRef::Size(_)
        | CellRef::Duration(_)
        | CellRef::Headers([]) => {
            write_json(out, cell);
        }
        CellRef::Time(microseconds) => write_time(out, *microseconds),
        CellRef::Names(names) => {
            // A spreadsheet may split names into cells.
            let is_changed = escape::csv(out, &plain(cell, |name| escape::without_formula(name).into_owned()));
            return is_changed || names.iter().any(|name| escape::is_changed_in_cell(name));
        }
        _ => return escape::csv(out, &plain(cell, str::to_owned)),
    }
    false
}

fn write_time(out: &mut Vec<u8>, microseconds: i64) {
    let text = Time::from_nanoseconds(microseconds.saturating_mul(1000)).rfc3339_bytes();
    // Without the nanoseconds.
    out.extend_from_slice(&text[..26]);
    out.push(b'Z');
}

/// Formats a value as in JSON, but without quotes. Texts and names are passed to `escape`, and names are separated by
/// semicolons.
pub(crate) fn plain(cell: &CellRef<'_>, escape: fn(&str) -> String) -> String {
    match cell {
        CellRef::Null => String::new(),
        CellRef::Text(text) => escape(text),
        CellRef::Names(names) => names.iter().map(|name| escape(name)).collect::<Vec<_>>().join(";"),
        _ => {
            let mut json = Vec::new();
            write_json(&mut json, cell);
            String::from_utf8_lossy(&json).trim_matches('"').to_owned()
        }
    }
}

/// Appends a row as a JSON object.
pub(crate) fn json<'c>(out: &mut Vec<u8>, cells: impl Iterator<Item = (&'c str, CellRef<'c>)>) {
    out.push(b'{');
    for (name, cell) in cells {
        string(out, name);
        out.push(b':');
        write_json(out, &cell);
        out.push(b',');
    }
    close_bracket(out, b'}');
}

pub(crate) fn write_json(out: &mut Vec<u8>, cell: &CellRef<'_>) {
    match cell {
        CellRef::Null => out.extend_from_slice(b"null"),
        CellRef::Flag(flag) => out.extend_from_slice(if *flag { b"true" } else { b"false" }),
        CellRef::Int(number) => integer(out, *number),
        CellRef::Float(number) => float(out, *number),
        CellRef::Size(bytes) => integer(out, *bytes),
        CellRef::Duration(nanoseconds) => out.extend_from_slice(exact_milliseconds(*nanoseconds).as_bytes()),
        CellRef::Time(microseconds) => {
            out.push(b'"');
            write_time(out, *microseconds);
            out.push(b'"');
        }
        CellRef::Text(text) => string(out, text),
        CellRef::Bytes(bytes) => base64(out, bytes),
        CellRef::Texts(texts) | CellRef::Names(texts) => {
            out.push(b'[');
            for text in *texts {
                string(out, text);
                out.push(b',');
            }
            close_bracket(out, b']');
        }
        CellRef::List(cells) => {
            out.push(b'[');
            for cell in *cells {
                write_json(out, &cell.into());
                out.push(b',');
            }
            close_bracket(out, b']');
        }
        CellRef::Headers(headers) => {
            out.push(b'[');
            for Header { key, value } in *headers {
                out.extend_from_slice(b"{\"key\":");
                string(out, key);
                out.extend_from_slice(b",\"value\":");
                write_json(out, &CellRef::text(value.as_text()));
                out.extend_from_slice(b",\"value_bytes\":");
                write_json(out, &CellRef::bytes(value.as_binary()));
                out.extend_from_slice(b"},");
            }
            close_bracket(out, b']');
        }
    }
}

#[cfg(test)]
mod tests {
    use kafkascope_document::Contents;

    use super::*;

    fn line(cell: &CellRef<'_>) -> String {
        let mut out = Vec::new();
        csv(&mut out, [cell.clone()].into_iter(), &mut ChangedCells::default());
        String::from_utf8(out).unwrap()
    }

    #[test]
    fn csv_is_quoted_and_escaped() {
        for (text, expected) in [
            ("orders", "orders\n"),
            ("", "\"\"\n"),
            ("a,b", "\"a,b\"\n"),
            ("say \"hi\"", "\"say \"\"hi\"\"\"\n"),
            ("a\r\nb", "\"a\r\nb\"\n"),
            ("a\nb\x1b[31m", "\"a\nb\\u001b[31m\"\n"),
            ("=HYPERLINK(\"http://evil\")", "\"'=HYPERLINK(\"\"http://evil\"\")\"\n"),
            ("-1", "-1\n"),
            ("-1+1", "\"'-1+1\"\n"),
            ("＝1+1", "\"'＝1+1\"\n"),
        ] {
            assert_eq!(line(&CellRef::text(Some(text))), expected);
        }
        assert_eq!((line(&CellRef::Null), line(&CellRef::Int(-1))), ("\n".to_owned(), "-1\n".to_owned()));
    }

    #[test]
    fn a_terminal_gets_one_line_for_each_row() {
        assert_eq!(csv_for_terminal(b"1,\"a\"\"\r\nb\"\n2,c\n"), b"1,\"a\"\"\\r\\nb\"\n2,c\n");
    }

    #[test]
    fn counts_the_cells_that_a_reader_gets_differently() {
        let names = ["a".into(), "=b".into()];
        let cells = [
            (CellRef::text(Some("a\tb")), true),
            (CellRef::text(Some("a\nb")), false),
            (CellRef::text(Some(r#"a\nb, "c""#)), false),
            (CellRef::text(Some("+49")), true),
            (CellRef::text(Some("'+49")), false),
            (CellRef::Names(&names), true),
            (CellRef::Texts(&names), false),
            // In base64, it starts with a plus sign.
            (CellRef::Bytes(&[0xf8]), true),
            (CellRef::Int(-1), false),
        ];
        for (cell, is_changed) in cells {
            let mut changed = ChangedCells::default();
            csv(&mut Vec::new(), [CellRef::Null, cell.clone()].into_iter(), &mut changed);
            assert_eq!(changed.columns().collect::<Vec<_>>(), Vec::from_iter(is_changed.then_some(1)), "{cell:?}");
        }
    }

    #[test]
    fn values_have_one_notation() {
        assert_eq!(line(&CellRef::Time(1_704_067_200_123_456)), "2024-01-01T00:00:00.123456Z\n");
        assert_eq!(line(&CellRef::timestamp(-1)), "\n");
        assert_eq!(line(&CellRef::timestamp(i64::MAX / 1000)), "\n");
        assert_eq!(line(&CellRef::Bytes(&[0xff, 0xfe])), "//4=\n");
        assert_eq!(line(&CellRef::Texts(&["a".into(), "b".into()])), "\"[\"\"a\"\",\"\"b\"\"]\"\n");
        let value = Contents::new(Some(&[0xff]));
        let headers = [Header { key: "k".into(), value }];
        let mut out = Vec::new();
        json(&mut out, [("headers", CellRef::Headers(&headers))].into_iter());
        assert_eq!(out, br#"{"headers":[{"key":"k","value":null,"value_bytes":"/w=="}]}"#);
    }
}
