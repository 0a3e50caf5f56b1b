//! Rows as CSV and as lines of JSON.

use kafkascope_analysis::cell::{Cell, Header};
use kafkascope_base::time::Time;
use kafkascope_protocol::render::json::{base64, close_bracket, float, integer, string};

use crate::report::escape;

/// Appends a row as comma-separated values (RFC 4180).
///
/// Control characters are escaped, so that a row is always one line. Text that a spreadsheet would run as a formula
/// gets an apostrophe in front.
pub(super) fn csv<'c>(out: &mut Vec<u8>, cells: impl Iterator<Item = &'c Cell>) {
    let mut json = Vec::new();
    for (number, cell) in cells.enumerate() {
        if number > 0 {
            out.push(b',');
        }
        match cell {
            Cell::Null => {}
            Cell::Text(text) => escape::csv(out, text),
            Cell::Flag(_) | Cell::Int(_) | Cell::Float(_) => write_json(out, cell),
            Cell::Time(_) | Cell::Bytes(_) | Cell::Texts(_) | Cell::Headers(_) => {
                json.clear();
                write_json(&mut json, cell);
                let text = std::str::from_utf8(&json).unwrap_or_default();
                let is_string = matches!(cell, Cell::Time(_) | Cell::Bytes(_));
                escape::csv(out, if is_string { text.trim_matches('"') } else { text });
            }
        }
    }
    out.push(b'\n');
}

/// Appends a row as a JSON object.
pub(super) fn json<'c>(out: &mut Vec<u8>, cells: impl Iterator<Item = (&'c str, &'c Cell)>) {
    out.push(b'{');
    for (name, cell) in cells {
        string(out, name);
        out.push(b':');
        write_json(out, cell);
        out.push(b',');
    }
    close_bracket(out, b'}');
    out.push(b'\n');
}

fn write_json(out: &mut Vec<u8>, cell: &Cell) {
    match cell {
        Cell::Null => out.extend_from_slice(b"null"),
        Cell::Flag(flag) => out.extend_from_slice(if *flag { b"true" } else { b"false" }),
        Cell::Int(number) => integer(out, *number),
        Cell::Float(number) => float(out, *number),
        Cell::Time(microseconds) => {
            let mut buffer = [0; Time::TEXT_LENGTH];
            let text = Time::from_nanoseconds(microseconds.saturating_mul(1000)).write_rfc3339(&mut buffer);
            // Without the nanoseconds.
            string(out, &format!("{}Z", text.get(..26).unwrap_or(text)));
        }
        Cell::Text(text) => string(out, text),
        Cell::Bytes(bytes) => base64(out, bytes),
        Cell::Texts(texts) => {
            out.push(b'[');
            for text in texts {
                string(out, text);
                out.push(b',');
            }
            close_bracket(out, b']');
        }
        Cell::Headers(headers) => {
            out.push(b'[');
            for Header { key, value } in headers {
                out.extend_from_slice(b"{\"key\":");
                string(out, key);
                out.extend_from_slice(b",\"value\":");
                write_json(out, &value.text());
                out.extend_from_slice(b",\"value_bytes\":");
                write_json(out, &value.bytes());
                out.extend_from_slice(b"},");
            }
            close_bracket(out, b']');
        }
    }
}

#[cfg(test)]
mod tests {

    use kafkascope_analysis::cell::Contents;

    use super::*;

    fn line(cell: &Cell) -> String {
        let mut out = Vec::new();
        csv(&mut out, [cell].into_iter());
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
            ("-1", "\"'-1\"\n"),
            ("＝1+1", "\"'＝1+1\"\n"),
        ] {
            assert_eq!(line(&Cell::text(text)), expected);
        }
        assert_eq!((line(&Cell::Null), line(&Cell::Int(-1))), ("\n".to_owned(), "-1\n".to_owned()));
    }

    #[test]
    fn values_have_one_notation() {
        assert_eq!(line(&Cell::Time(1_704_067_200_123_456)), "2024-01-01T00:00:00.123456Z\n");
        assert_eq!(line(&Cell::timestamp(-1)), "\n");
        assert_eq!(line(&Cell::timestamp(i64::MAX / 1000)), "\n");
        assert_eq!(line(&Cell::Bytes([0xff, 0xfe].as_slice().into())), "//4=\n");
        assert_eq!(line(&Cell::Texts(vec!["a".into(), "b".into()])), "\"[\"\"a\"\",\"\"b\"\"]\"\n");
        let value = Contents::new(&[0xff]);
        let headers = Cell::Headers(vec![Header { key: "k".into(), value }]);
        let mut out = Vec::new();
        json(&mut out, [("headers", &headers)].into_iter());
        assert_eq!(
            out,
            br#"{"headers":[{"key":"k","value":null,"value_bytes":"/w=="}]}
"#
        );
    }
}
