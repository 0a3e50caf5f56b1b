//! JSON in record keys and values: checked, and then kept as text so that numbers stay exact.

use std::cell::Cell;
use std::collections::HashSet;
use std::fmt::Write;

use kafkascope_base::text::{display_text, is_unsafe};
use serde::de::{self, DeserializeSeed, Deserializer, MapAccess, SeqAccess};
use serde_json::error::Category;

use super::ValueFault;

/// Longer JSON is not decoded. Brokers reject larger records by default.
pub(super) const MAX_JSON: usize = 1 << 20;
/// Maximum nesting depth of decoded JSON. Common parsers support about 128 levels, and the output adds some around it.
const MAX_JSON_DEPTH: u32 = 64;

/// Why bytes aren't accepted as JSON.
pub(super) struct JsonError {
    pub(super) text: String,
    pub(super) kind: ValueFault,
    /// Position of the first byte that isn't accepted.
    pub(super) offset: usize,
}

impl JsonError {
    /// The reason for a note. Bytes that only exceed a limit may well be JSON.
    pub(super) fn note(&self) -> String {
        let start = if self.kind.is_limit() { "beyond a limit of kafkascope" } else { "not JSON" };
        format!("{start}: {}", self.text)
    }
}

/// Checks that bytes are one JSON value with unique keys.
pub(super) fn check(bytes: &[u8]) -> Result<&str, JsonError> {
    if bytes.len() > MAX_JSON {
        let text = format!("{} bytes of JSON are more than {MAX_JSON}", bytes.len());
        return Err(JsonError { text, kind: ValueFault::Limit(MAX_JSON as u32, "bytes of JSON"), offset: 0 });
    }
    let text = std::str::from_utf8(bytes).map_err(|error| {
        let offset = error.valid_up_to();
        JsonError { text: format!("not UTF-8 at byte {offset}"), kind: ValueFault::Utf8, offset }
    })?;
    let mut reader = serde_json::Deserializer::from_str(text);
    let has_duplicate_key = Cell::new(false);
    let read =
        Check { depth: 0, has_duplicate_key: &has_duplicate_key }.deserialize(&mut reader).and_then(|()| reader.end());
    read.map(|()| text).map_err(|error| {
        let lines = text.split_inclusive('\n').take(error.line().saturating_sub(1));
        let offset = (lines.map(str::len).sum::<usize>() + error.column()).saturating_sub(1);
        let (kind, offset) = match error.classify() {
            Category::Eof => (ValueFault::JsonEnd, bytes.len()),
            Category::Data if has_duplicate_key.get() => (ValueFault::DuplicateKey, offset),
            Category::Data => (ValueFault::Limit(MAX_JSON_DEPTH, "levels of nesting"), offset),
            // The grammar allows what parsers can't represent: 1e999, or half of a surrogate pair.
            Category::Syntax if serde_json::from_str::<de::IgnoredAny>(text).is_ok() => (ValueFault::JsonRange, offset),
            Category::Syntax | Category::Io => (ValueFault::JsonSyntax, offset),
        };
        JsonError { text: error.to_string(), kind, offset }
    })
}

/// Removes insignificant whitespace from valid JSON, and escapes characters that are unsafe on a terminal. Numbers and
/// strings are otherwise unchanged.
pub fn minify(text: &str) -> String {
    let (mut out, mut in_string, mut is_escaped) = (String::with_capacity(text.len()), false, false);
    for character in text.chars() {
        if in_string && is_unsafe(character) {
            for unit in character.encode_utf16(&mut [0; 2]) {
                // Writing to a string can't fail.
                let _ = write!(out, "\\u{unit:04x}");
            }
        } else if in_string || !matches!(character, ' ' | '\t' | '\n' | '\r') {
            out.push(character);
        }
        if character == '"' && !is_escaped {
            in_string = !in_string;
        }
        is_escaped = in_string && character == '\\' && !is_escaped;
    }
    out
}

/// Checks the nesting depth of JSON and the uniqueness of its keys without building a value.
#[derive(Clone, Copy)]
struct Check<'c> {
    /// Number of enclosing arrays and objects.
    depth: u32,
    /// Tells the two failures apart, because serde's errors only carry a text.
    has_duplicate_key: &'c Cell<bool>,
}

impl Check<'_> {
    fn inner<E: de::Error>(self) -> Result<Self, E> {
        if self.depth == MAX_JSON_DEPTH {
            return Err(E::custom(format!("nested more than {MAX_JSON_DEPTH} levels deep")));
        }
        Ok(Self { depth: self.depth + 1, ..self })
    }
}

impl<'de> DeserializeSeed<'de> for Check<'_> {
    type Value = ();

    fn deserialize<D: Deserializer<'de>>(self, deserializer: D) -> Result<(), D::Error> {
        deserializer.deserialize_any(self)
    }
}

impl<'de> de::Visitor<'de> for Check<'_> {
    type Value = ();

    fn expecting(&self, formatter: &mut std::fmt::Formatter<'_>) -> std::fmt::Result {
        formatter.write_str("a JSON value")
    }

    fn visit_bool<E>(self, _: bool) -> Result<(), E> {
        Ok(())
    }

    fn visit_i64<E>(self, _: i64) -> Result<(), E> {
        Ok(())
    }

    fn visit_u64<E>(self, _: u64) -> Result<(), E> {
        Ok(())
    }

    fn visit_f64<E>(self, _: f64) -> Result<(), E> {
        Ok(())
    }

    fn visit_str<E>(self, _: &str) -> Result<(), E> {
        Ok(())
    }

    fn visit_unit<E>(self) -> Result<(), E> {
        Ok(())
    }

    fn visit_seq<A: SeqAccess<'de>>(self, mut elements: A) -> Result<(), A::Error> {
        let inner = self.inner()?;
        while elements.next_element_seed(inner)?.is_some() {}
        Ok(())
    }

    fn visit_map<A: MapAccess<'de>>(self, mut members: A) -> Result<(), A::Error> {
        let inner = self.inner()?;
        let mut keys: HashSet<String> = HashSet::new();
        while let Some(key) = members.next_key::<String>()? {
            if let Some(duplicate) = keys.replace(key) {
                self.has_duplicate_key.set(true);
                let shown: String = duplicate.chars().take(40).collect();
                return Err(de::Error::custom(format!("duplicate key {}", display_text(shown.as_bytes()))));
            }
            members.next_value_seed(inner)?;
        }
        Ok(())
    }
}
