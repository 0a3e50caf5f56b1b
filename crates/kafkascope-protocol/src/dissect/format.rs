//! Formats of record keys and values that need no schema.

use std::fmt::Write;

use super::json_text;

/// Format of record keys or values.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum Format {
    /// UTF-8 text.
    Text,
    /// A JSON value (RFC 8259).
    Json,
    /// Bytes shown as hexadecimal digits.
    Hex,
}

/// All formats by the names used on the command line.
pub(super) const FORMATS: [(&str, Format); 3] =
    [("string", Format::Text), ("json", Format::Json), ("hex", Format::Hex)];

/// Result of decoding bytes with a format.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct Decoded {
    /// The decoded value; `None` if the bytes don't have this format.
    pub value: Option<DecodedValue>,
    /// Why there is no value, or how it differs from the original bytes.
    pub note: Option<String>,
}

/// A decoded value.
#[derive(Debug, Clone, PartialEq, Eq)]
pub enum DecodedValue {
    /// Text.
    Text(String),
    /// JSON without insignificant whitespace. Keys are unique within each object.
    Json(String),
}

impl Format {
    pub(super) fn from_name(name: &str) -> Option<Self> {
        FORMATS.iter().find(|(known, _)| *known == name).map(|(_, format)| *format)
    }

    /// Name on the command line.
    pub fn name(self) -> &'static str {
        FORMATS.iter().find(|(_, format)| *format == self).map_or("", |(name, _)| name)
    }

    /// Decodes the contents of a key or value.
    pub fn decode(self, bytes: &[u8]) -> Decoded {
        let value = |value, note| Decoded { value: Some(value), note };
        match self {
            Self::Text => match std::str::from_utf8(bytes) {
                Ok(text) => value(DecodedValue::Text(text.to_owned()), None),
                Err(_) => value(DecodedValue::Text(escaped(bytes)), Some(NOT_UTF8.to_owned())),
            },
            Self::Hex => value(DecodedValue::Text(hex(bytes)), None),
            Self::Json => match json_text::check(bytes) {
                Ok(text) => value(DecodedValue::Json(json_text::minify(text)), None),
                Err(error) => Decoded { value: None, note: Some(format!("not JSON: {}", error.text)) },
            },
        }
    }
}

const NOT_UTF8: &str = r"not UTF-8: \xNN is a byte, \\ a backslash";

/// Converts bytes to text: invalid UTF-8 becomes `\xNN`, and backslashes are doubled.
fn escaped(bytes: &[u8]) -> String {
    let mut text = String::with_capacity(bytes.len());
    for chunk in bytes.utf8_chunks() {
        text.push_str(&chunk.valid().replace('\\', r"\\"));
        for byte in chunk.invalid() {
            // Writing to a string can't fail.
            let _ = write!(text, "\\x{byte:02x}");
        }
    }
    text
}

fn hex(bytes: &[u8]) -> String {
    let mut text = String::with_capacity(bytes.len() * 2);
    for byte in bytes {
        // Writing to a string can't fail.
        let _ = write!(text, "{byte:02x}");
    }
    text
}

#[cfg(test)]
mod tests {
    use super::json_text::MAX_JSON;
    use super::*;

    #[test]
    fn decodes_text_and_hex() {
        let decoded = |format: Format, bytes: &[u8]| format.decode(bytes);
        let text = |text: &str| Some(DecodedValue::Text(text.to_owned()));
        assert_eq!(decoded(Format::Text, "caf\u{e9}\\".as_bytes()).value, text("caf\u{e9}\\"));
        assert_eq!(decoded(Format::Text, b"ok").note, None);
        let odd = decoded(Format::Text, b"caf\xe9\\x41");
        assert_eq!((odd.value, odd.note.as_deref()), (text(r"caf\xe9\\x41"), Some(NOT_UTF8)));
        assert_eq!(decoded(Format::Hex, &[0, 0xab, 0xff]), Decoded { value: text("00abff"), note: None });
    }

    #[test]
    fn json_numbers_and_strings_are_unchanged() {
        let kept = |text: &str| match Format::Json.decode(text.as_bytes()) {
            Decoded { value: Some(DecodedValue::Json(json)), note: None } => json,
            other => panic!("{text}: {other:?}"),
        };
        assert_eq!(
            kept(" {\n \"a b\" : [ 1.10 , -0, 12345678901234567890123 ] }\r\n"),
            r#"{"a b":[1.10,-0,12345678901234567890123]}"#
        );
        assert_eq!(kept(r#""a \" \\" "#), r#""a \" \\""#);
        assert_eq!(kept(r#"{"\\" : " , "}"#), r#"{"\\":" , "}"#);
        assert_eq!(kept("null"), "null");
        assert_eq!(kept("[\"\u{9b}31m\u{202e}\u{e0041}\"]"), r#"["\u009b31m\u202e\udb40\udc41"]"#);
        assert_eq!(kept(&("[".repeat(64) + &"]".repeat(64))).len(), 128);
    }

    #[test]
    fn invalid_json_is_explained() {
        let note = |bytes: &[u8]| match Format::Json.decode(bytes) {
            Decoded { value: None, note: Some(note) } => note,
            other => panic!("{other:?}"),
        };
        assert!(note(b"").starts_with("not JSON: EOF"));
        assert!(note(b"{\"a\":1} x").starts_with("not JSON: trailing characters"));
        assert_eq!(note(b"\xff"), "not JSON: not UTF-8 at byte 0");
        assert!(note(br#"{"a":1,"b":{"c":1,"c":2}}"#).starts_with("not JSON: duplicate key \"c\""));
        assert!(note(br#"{"a":1,"\u0061":2}"#).starts_with("not JSON: duplicate key \"a\""));
        assert!(note("[".repeat(65).as_bytes()).starts_with("not JSON: nested more than 64"));
        assert!(note(&vec![b'['; 1_000_000]).starts_with("not JSON: nested more than 64"));
        assert!(note(&vec![b' '; MAX_JSON + 1]).starts_with("not JSON: 1048577 bytes"));
    }
}
