//! The JSON of Avro schemas, which may have comments and be deeper than `serde_json` allows.

use std::cell::Cell;
use std::fmt;

use kafkascope_base::json_syntax::string_length;
use serde::de::{self, Deserialize, DeserializeSeed, Deserializer, MapAccess, SeqAccess, Visitor};
use serde_json::Value;
use serde_json::value::RawValue;

/// Maximum nesting of arrays and objects. An optional record takes four levels.
pub(super) const MAX_DEPTH: usize = 400;
/// A new parser takes over after this many levels, before the old one reaches its own limit.
const LEVELS_PER_PARSER: usize = 100;

pub(super) fn parse(text: &str) -> Result<Value, String> {
    let is_too_deep = Cell::new(false);
    let root = Nested { depth: 0, is_too_deep: &is_too_deep };
    let result = root.parse(text).or_else(|error| {
        // Java's parser allows comments, and schema files often have them.
        let without = without_comments(text);
        if without == text { Err(error) } else { root.parse(&without) }
    });
    result.map_err(|error| {
        if is_too_deep.get() {
            format!("its JSON exceeds the limit of {MAX_DEPTH} levels of nesting")
        } else {
            format!("invalid JSON: {error}")
        }
    })
}

/// A value inside of arrays and objects.
#[derive(Clone, Copy)]
struct Nested<'n> {
    depth: usize,
    /// Says why parsing has failed, because serde's errors only carry a text.
    is_too_deep: &'n Cell<bool>,
}

impl Nested<'_> {
    fn parse(self, text: &str) -> serde_json::Result<Value> {
        let mut reader = serde_json::Deserializer::from_str(text);
        let value = reader.deserialize_any(self)?;
        reader.end().map(|()| value)
    }

    fn inner<E: de::Error>(self) -> Result<Self, E> {
        if self.depth >= MAX_DEPTH {
            self.is_too_deep.set(true);
            return Err(E::custom("too deep"));
        }
        Ok(Self { depth: self.depth + 1, ..self })
    }
}

impl<'de> DeserializeSeed<'de> for Nested<'_> {
    type Value = Value;

    fn deserialize<D: Deserializer<'de>>(self, deserializer: D) -> Result<Value, D::Error> {
        if self.depth.is_multiple_of(LEVELS_PER_PARSER) {
            self.parse(<&RawValue>::deserialize(deserializer)?.get()).map_err(de::Error::custom)
        } else {
            deserializer.deserialize_any(self)
        }
    }
}

impl<'de> Visitor<'de> for Nested<'_> {
    type Value = Value;

    fn expecting(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str("a JSON value")
    }

    fn visit_unit<E>(self) -> Result<Value, E> {
        Ok(Value::Null)
    }

    fn visit_bool<E>(self, value: bool) -> Result<Value, E> {
        Ok(value.into())
    }

    fn visit_i64<E>(self, value: i64) -> Result<Value, E> {
        Ok(value.into())
    }

    fn visit_u64<E>(self, value: u64) -> Result<Value, E> {
        Ok(value.into())
    }

    fn visit_f64<E>(self, value: f64) -> Result<Value, E> {
        Ok(value.into())
    }

    fn visit_str<E>(self, value: &str) -> Result<Value, E> {
        Ok(value.into())
    }

    fn visit_seq<A: SeqAccess<'de>>(self, mut elements: A) -> Result<Value, A::Error> {
        let (inner, mut array) = (self.inner()?, Vec::new());
        while let Some(element) = elements.next_element_seed(inner)? {
            array.push(element);
        }
        Ok(array.into())
    }

    fn visit_map<A: MapAccess<'de>>(self, mut members: A) -> Result<Value, A::Error> {
        let (inner, mut object) = (self.inner()?, serde_json::Map::new());
        while let Some(key) = members.next_key()? {
            object.insert(key, members.next_value_seed(inner)?);
        }
        Ok(object.into())
    }
}

/// Replaces comments with spaces, so that positions stay the same.
fn without_comments(text: &str) -> String {
    let (mut out, mut rest) = (String::with_capacity(text.len()), text);
    while let Some(first) = rest.chars().next() {
        let until =
            |end: &str| rest.get(2..).and_then(|after| after.find(end)).map_or(rest.len(), |at| at + 2 + end.len());
        let (length, is_comment) = match first {
            '"' => (string_length(rest), false),
            _ if rest.starts_with("//") => (until("\n"), true),
            _ if rest.starts_with("/*") => (until("*/"), true),
            _ => (first.len_utf8(), false),
        };
        let (token, after) = rest.split_at(length);
        out.extend(token.chars().map(|character| if is_comment && character != '\n' { ' ' } else { character }));
        rest = after;
    }
    out
}
