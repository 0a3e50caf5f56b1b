//! Formats of keys, values and headers that need no schema.

use std::fmt::Write;

use kafkascope_base::units::counted;
use uuid::Uuid;
use uuid::fmt::Hyphenated;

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
    /// Kafka's `ShortSerializer`. Like the other numbers, it is big-endian.
    Short,
    /// Kafka's `IntegerSerializer`.
    Int,
    /// Kafka's `LongSerializer`.
    Long,
    /// Kafka's `FloatSerializer`.
    Float,
    /// Kafka's `DoubleSerializer`.
    Double,
    /// A UUID as text, as Kafka's `UUIDSerializer` writes it, or as 16 bytes.
    Uuid,
}

/// All formats by the names used on the command line.
pub(super) const FORMATS: [(&str, Format); 9] = [
    ("string", Format::Text),
    ("json", Format::Json),
    ("hex", Format::Hex),
    ("short", Format::Short),
    ("int", Format::Int),
    ("long", Format::Long),
    ("float", Format::Float),
    ("double", Format::Double),
    ("uuid", Format::Uuid),
];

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

    /// Whether it is a number or UUID: one value that filters compare by its meaning instead of its bytes.
    pub fn is_scalar(self) -> bool {
        !matches!(self, Self::Text | Self::Json | Self::Hex)
    }

    /// Decodes the contents of a key or value.
    pub fn decode(self, bytes: &[u8]) -> Decoded {
        let value = |value, note| Decoded { value: Some(value), note };
        match self {
            Self::Text => match std::str::from_utf8(bytes) {
                Ok(text) => value(DecodedValue::Text(text.to_owned()), None),
                Err(_) => value(DecodedValue::Text(escaped(bytes)), Some(NOT_UTF8.to_owned())),
            },
            Self::Hex => value(DecodedValue::Text(base16ct::lower::encode_string(bytes)), None),
            Self::Json => match json_text::check(bytes) {
                Ok(text) => value(DecodedValue::Json(json_text::minify(text)), None),
                Err(error) => Decoded { value: None, note: Some(error.note()) },
            },
            Self::Short => self.number(bytes, |bytes| i16::from_be_bytes(bytes).to_string()),
            Self::Int => self.number(bytes, |bytes| i32::from_be_bytes(bytes).to_string()),
            Self::Long => self.number(bytes, |bytes| i64::from_be_bytes(bytes).to_string()),
            Self::Float => self.number(bytes, |bytes| float_json(f32::from_be_bytes(bytes))),
            Self::Double => self.number(bytes, |bytes| float_json(f64::from_be_bytes(bytes))),
            Self::Uuid => match uuid(bytes) {
                Some(id) => value(DecodedValue::Text(id.to_string()), None),
                None => self.misfit("a UUID as text or in 16 bytes", bytes),
            },
        }
    }

    /// Kafka's deserializers refuse any other size, too.
    fn number<const SIZE: usize>(self, bytes: &[u8], json: impl Fn([u8; SIZE]) -> String) -> Decoded {
        match bytes.try_into() {
            Ok(bytes) => Decoded { value: Some(DecodedValue::Json(json(bytes))), note: None },
            Err(_) => self.misfit(&format!("{SIZE} bytes"), bytes),
        }
    }

    fn misfit(self, expected: &str, bytes: &[u8]) -> Decoded {
        let found = counted(bytes.len() as u64, "byte", "bytes");
        Decoded { value: None, note: Some(format!("invalid {}: expected {expected}, found {found}", self.name())) }
    }
}

/// JSON has no numbers for these, so they are strings, as in Avro and Protobuf values.
fn float_json<F: Into<f64> + Copy + std::fmt::Debug>(number: F) -> String {
    match number.into() {
        wide if wide.is_nan() => "\"NaN\"".to_owned(),
        f64::INFINITY => "\"Infinity\"".to_owned(),
        f64::NEG_INFINITY => "\"-Infinity\"".to_owned(),
        _ => format!("{number:?}"),
    }
}

/// Reads a UUID from its 16 bytes, or from text with dashes.
fn uuid(bytes: &[u8]) -> Option<Uuid> {
    if let Ok(id) = Uuid::from_slice(bytes) {
        return Some(id);
    }
    let text = str::from_utf8(bytes).ok()?;
    text.parse().ok().map(Hyphenated::into_uuid)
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

    /// The bytes are those of Kafka's serializers: Java's `ByteBuffer`.
    #[test]
    fn decodes_numbers() {
        for (format, bytes, json) in [
            (Format::Short, &b"\xff\xfe"[..], "-2"),
            (Format::Int, b"\x00\x01\xe2\x40", "123456"),
            (Format::Int, b"\x80\0\0\0", "-2147483648"),
            (Format::Long, b"\x7f\xff\xff\xff\xff\xff\xff\xff", "9223372036854775807"),
            (Format::Float, b"\x3d\xcc\xcc\xcd", "0.1"),
            (Format::Float, b"\xff\x80\0\0", "\"-Infinity\""),
            (Format::Double, b"\x40\x29\0\0\0\0\0\0", "12.5"),
            (Format::Double, b"\0\0\0\0\0\0\0\x01", "5e-324"),
            (Format::Double, b"\x7f\xf8\0\0\0\0\0\0", "\"NaN\""),
        ] {
            assert_eq!(format.decode(bytes), Decoded { value: Some(DecodedValue::Json(json.to_owned())), note: None });
        }
        let note = Some("invalid long: expected 8 bytes, found 4 bytes".to_owned());
        assert_eq!(Format::Long.decode(b"4711"), Decoded { value: None, note });
    }

    #[test]
    fn decodes_uuids() {
        const TEXT: &str = "2b088147-6047-4798-a385-67de746ecc67";
        let bytes = 0x2b08_8147_6047_4798_a385_67de_746e_cc67_u128.to_be_bytes();
        for bytes in [&bytes, TEXT.as_bytes(), TEXT.to_uppercase().as_bytes()] {
            assert_eq!(Format::Uuid.decode(bytes).value, Some(DecodedValue::Text(TEXT.to_owned())));
        }
        for text in ["", &TEXT[1..], &TEXT.replace('-', "0"), &TEXT.replace('a', "g")] {
            assert_eq!(Format::Uuid.decode(text.as_bytes()).value, None);
        }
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
        assert!(note(br#"{"a":1,"b":{"c":1,"c":2}}"#).starts_with("beyond a limit of kafkascope: duplicate key \"c\""));
        assert!(note(br#"{"a":1,"\u0061":2}"#).starts_with("beyond a limit of kafkascope: duplicate key \"a\""));
        assert!(note("[".repeat(65).as_bytes()).starts_with("beyond a limit of kafkascope: nested more than 64"));
        assert!(note(&vec![b'['; 1_000_000]).starts_with("beyond a limit of kafkascope: nested more than 64"));
        assert!(note(&vec![b' '; MAX_JSON + 1]).starts_with("beyond a limit of kafkascope: 1048577 bytes"));
    }
}
