//! The texts that show a record. They are safe to print, and the words of a filter are searched for in them.

use std::borrow::Cow;
use std::fmt::Write as _;

use kafkascope_base::json_syntax::is_json;
use kafkascope_base::text::{display_text, escaped, is_printable_ascii, is_unsafe, sanitize};
use kafkascope_protocol::dissect::{DecodedValue, uuid_text};
use kafkascope_protocol::protocol::Catalog;

use super::history::History;
use super::{Batch, Decoded, Record};
use crate::acquired::Delivery;
use crate::cell::Contents;
use crate::names::code_name;

/// A batch, and what its lines depend on.
pub(crate) struct OfBatch<'b> {
    pub(crate) catalog: &'b Catalog,
    pub(crate) history: Option<&'b History>,
    pub(crate) batch: &'b Batch,
}

impl OfBatch<'_> {
    /// What the line of a record shows besides its place and contents. Each part ends with a line break.
    pub(crate) fn remarks(&self, record: &Record) -> String {
        let Self { catalog, history, batch } = *self;
        let role = history.map_or("", |history| history.role.name());
        let troubles: Vec<String> = troubles(catalog, history, batch).into_iter().flatten().collect();
        let mut text = [role, "\n", &notes(&troubles, record), "\n"].concat();
        // Without a filter, its line has the id.
        if batch.has_inferred_topic {
            text.extend(batch.topic_id.map(|id| uuid_text(id) + "\n"));
        }
        text
    }
}

/// What the line of a record shows beyond that of its message, in lower case. A line break separates the parts, so that
/// no word matches across two of them. Keys and values are searched as they are shown: decoded, and without secrets.
pub(crate) fn searchable(of_batch: &OfBatch<'_>, record: &Record) -> String {
    let offset = record.offset.map_or_else(|| "?".to_owned(), |offset| offset.to_string());
    let mut text = [&of_batch.remarks(record), &*partition(of_batch.batch), "@", &offset, "\n"].concat();
    if let Some(control) = record.control {
        text.push_str(&marker(of_batch.catalog, control));
        return text.to_lowercase();
    }
    text.push_str(&headers(record));
    for (contents, decoded) in [(&record.key, &record.key_decoded), (&record.value, &record.value_decoded)] {
        let shown = readable(contents, decoded);
        text.extend(["\n", &shown]);
        // Quotes and backslashes are shown with escapes, but the user may know the text without them.
        if let (Contents::Text(plain), None) = (contents, &decoded.value)
            && *plain != shown
        {
            text.extend(["\n", plain]);
        }
    }
    text.to_lowercase()
}

/// The partition of a batch: `orders[3]`.
pub fn partition(batch: &Batch) -> String {
    let number = batch.partition.map_or_else(|| "?".to_owned(), |number| number.to_string());
    [&escaped(batch.topic.as_deref().unwrap_or("?")), "[", &number, "]"].concat()
}

/// What stands for the key and value of a control record: `COMMIT marker`.
pub fn marker(catalog: &Catalog, control: i16) -> String {
    format!("{} marker", code_name(catalog, "ControlRecordType", control.into()))
}

/// What else is known about a record and its batch, in parentheses.
pub fn notes(of_batch: &[String], record: &Record) -> String {
    let schema = record.value_decoded.schema.as_deref().or(record.key_decoded.schema.as_deref());
    let internal_schema = if record.is_internal { schema } else { None };
    let damage = (record.faults > 0).then_some("damaged");
    let undecoded = [decoding_note("key", &record.key_decoded), decoding_note("value", &record.value_decoded)];
    let delivery = record.delivery.and_then(delivery_note);
    let own = delivery.as_deref().into_iter().chain(damage).chain(undecoded.iter().flatten().map(String::as_str));
    let mut text = String::new();
    for note in internal_schema.into_iter().chain(of_batch.iter().map(String::as_str)).chain(own) {
        text.reserve(note.len() + 4);
        text.extend([if text.is_empty() { "  (" } else { ", " }, note]);
    }
    text.extend((!text.is_empty()).then_some(')'));
    text
}

/// The first delivery of a record is the usual case, and needs no note.
fn delivery_note(delivery: Delivery) -> Option<String> {
    match delivery {
        Delivery::Acquired(1) => None,
        Delivery::Acquired(count) => Some(format!("delivery count {count}")),
        Delivery::NotAcquired => Some("not acquired".to_owned()),
    }
}

/// What has gone wrong with a batch.
pub fn troubles(catalog: &Catalog, history: Option<&History>, batch: &Batch) -> [Option<String>; 4] {
    [
        (batch.history.is_aborted == Some(true)).then(|| "aborted".to_owned()),
        batch.history.error.map(|code| code_name(catalog, "ErrorCode", code)),
        history.and_then(|history| history.resends).map(|request| format!("resends #{request}")),
        batch.info.filter(|info| !info.crc_valid).map(|_| "wrong or missing checksum".to_owned()),
    ]
}

/// Like [`shown`], in the readable form if there is one.
pub fn readable<'r>(contents: &'r Contents, decoded: &'r Decoded) -> Cow<'r, str> {
    decoded.readable.as_deref().map_or_else(|| shown(contents, decoded.value.as_ref()), Cow::Borrowed)
}

/// A key or value in one line.
pub fn shown<'r>(contents: &'r Contents, decoded: Option<&'r DecodedValue>) -> Cow<'r, str> {
    let plain = |text: &'r str| match text {
        "" | "null" => format!("\"{text}\"").into(),
        _ if memchr::memchr2(b'"', b'\\', text.as_bytes()).is_none() && is_printable_ascii(text) => text.into(),
        _ => json_as_written(text).unwrap_or_else(|| escaped(text).into()),
    };
    match (contents, decoded) {
        (_, Some(DecodedValue::Json(json))) => json.into(),
        (Contents::Null, _) => "null".into(),
        (_, Some(DecodedValue::Text(text))) | (Contents::Text(text), None) => plain(text),
        (Contents::Bytes(bytes), None) => display_text(bytes).into(),
    }
}

/// A JSON object or array with its own quotes and backslashes. Only what is unsafe on a terminal is escaped.
fn json_as_written(text: &str) -> Option<Cow<'_, str>> {
    if !text.trim_ascii_start().starts_with(['{', '[']) || !is_json(text) {
        return None;
    }
    if is_printable_ascii(text) {
        return Some(text.into());
    }
    let mut shown = String::with_capacity(text.len());
    for character in text.chars() {
        match character {
            // In valid JSON, these are between tokens, and all other unsafe characters are in strings.
            '\n' => shown.push_str("\\n"),
            '\r' => shown.push_str("\\r"),
            '\t' => shown.push_str("\\t"),
            _ if is_unsafe(character) => {
                for unit in character.encode_utf16(&mut [0; 2]) {
                    // Writing to a string can't fail.
                    let _ = write!(shown, "\\u{unit:04x}");
                }
            }
            _ => shown.push(character),
        }
    }
    Some(shown.into())
}

/// All headers in one line: `name=value, name=value`.
pub fn headers(record: &Record) -> String {
    let mut decoded = record.headers_decoded.iter().peekable();
    let headers = record.headers.iter().enumerate().map(|(position, header)| {
        let decoded = decoded.next_if(|(own, _)| *own == position).map(|(_, decoded)| decoded);
        let value = shown(&header.value, decoded.and_then(Decoded::whole));
        let note = decoded.and_then(|decoded| Some(format!(" ({})", sanitize(decoded.note.as_deref()?))));
        format!("{}={value}{}", escaped(&header.key), note.unwrap_or_default())
    });
    headers.collect::<Vec<_>>().join(", ")
}

/// Why a key or value isn't decoded, or that it could be.
fn decoding_note(part: &str, decoded: &Decoded) -> Option<String> {
    let likely = || Some(format!("probably schema {}", decoded.schema.as_ref()?.strip_suffix('?')?));
    decoded.note.as_deref().map(sanitize).or_else(likely).map(|note| format!("{part}: {note}"))
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn shows_only_valid_json_as_written() {
        for (text, expected) in [
            (r#"{"a": "b\"\\\n", "c":1.50}"#, r#"{"a": "b\"\\\n", "c":1.50}"#),
            ("[\n\t\"\u{9b}\u{202e}\x7f\u{e0041}\"]", r#"[\n\t"\u009b\u202e\u007f\udb40\udc41"]"#),
            ("{\"a\":\"\x1b[2J\"}", r#"{\"a\":\"\x1b[2J\"}"#),
            (r"[INFO] C:\new", r"[INFO] C:\\new"),
        ] {
            assert_eq!(shown(&Contents::Text(text.to_owned()), None), expected);
        }
    }
}
