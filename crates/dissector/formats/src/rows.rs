//! Writes rows of cells as CSV and JSON.

use kafkascope_base::time::Time;
use kafkascope_base::units::exact_milliseconds;
use kafkascope_document::{CellRef, Header};
use kafkascope_render::json::{base64, close_bracket, float, integer, string};

use crate::escape;

/// Appends the names of the columns as the first line of CSV.
pub(crate) fn csv_header<'n>(out: &mut Vec<u8>, names: impl Iterator<Item = &'n str>) {
    csv(out, names.map(|name| CellRef::Text(name.into())));
}

/// Appends a row as comma-separated values (RFC 4180).
///
/// Control characters are escaped, so that a row is always one line. Text that a spreadsheet would run as a formula
/// gets an apostrophe in front.
pub fn csv<'c>(out: &mut Vec<u8>, cells: impl Iterator<Item = CellRef<'c>>) {
    for (number, cell) in cells.enumerate() {
        if number > 0 {
            out.push(b',');
        }
        write_csv(out, &cell);
    }
    out.push(b'\n');
}

#[inline]
pub(crate) fn write_csv(out: &mut Vec<u8>, cell: &CellRef<'_>) {
    match cell {
        _ if cell.is_empty() => {}
        CellRef::Text(text) => escape::csv(out, text),
        CellRef::Flag(_)
        | CellRef::Int(_)
        | CellRef::Float(_)
        | CellRef::Size(_)
        | CellRef::Duration(_)
        | CellRef::Headers([]) => {
            write_json(out, cell);
        }
        CellRef::Time(microseconds) => write_time(out, *microseconds),
        // A spreadsheet may split names into cells.
        _ => escape::csv(out, &plain(cell, |name| escape::without_formula(name).into_owned())),
    }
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
        csv(&mut out, [cell.clone()].into_iter());
        String::from_utf8(out).unwrap()
    }

    #[test]
    fn csv_is_quoted_and_escaped() {
        for (text, expected) in [
            ("orders", "orders\n"),
            ("", "\"\"\n"),
            ("a,b", "\"a,b\"\n"),
            ("say \"hi\"", "\"say \"\"hi\"\"\"\n"),
            ("a\nb\x1b[31m", "\"a\\nb\\u001b[31m\"\n"),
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
