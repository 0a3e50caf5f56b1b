//! Finds values in the JSON of a message.

use std::fmt;

use serde::de::{DeserializeSeed, Deserializer, Error, IgnoredAny, MapAccess, SeqAccess, Visitor};
use serde_json::value::RawValue;

/// Returns the JSON of the value at a path. If the path passes through an array, this is an array of all values.
///
/// Reads the JSON once, without building a tree: messages can be large.
pub(super) fn find(json: &[u8], path: &[String]) -> Option<String> {
    let mut found = Found::default();
    let mut deserializer = serde_json::Deserializer::from_slice(json);
    Search { path, found: &mut found }.deserialize(&mut deserializer).ok()?;
    if found.is_list {
        found.json.insert(0, '[');
        found.json.push(']');
    }
    (!found.json.is_empty()).then_some(found.json)
}

#[derive(Default)]
struct Found {
    /// Separated by commas.
    json: String,
    /// The path passes through an array.
    is_list: bool,
}

struct Search<'s> {
    path: &'s [String],
    found: &'s mut Found,
}

impl<'de> DeserializeSeed<'de> for Search<'_> {
    type Value = ();

    fn deserialize<D: Deserializer<'de>>(self, deserializer: D) -> Result<(), D::Error> {
        if !self.path.is_empty() {
            return deserializer.deserialize_any(self);
        }
        let value = <&RawValue as serde::Deserialize>::deserialize(deserializer)?;
        if !self.found.json.is_empty() {
            self.found.json.push(',');
        }
        self.found.json.push_str(value.get());
        Ok(())
    }
}

impl<'de> Visitor<'de> for Search<'_> {
    type Value = ();

    fn expecting(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str("JSON")
    }

    fn visit_map<M: MapAccess<'de>>(self, mut map: M) -> Result<(), M::Error> {
        let Some((first, rest)) = self.path.split_first() else { return Ok(()) };
        while let Some(is_wanted) = map.next_key_seed(Key(first))? {
            if is_wanted {
                map.next_value_seed(Search { path: rest, found: self.found })?;
            } else {
                map.next_value::<IgnoredAny>()?;
            }
        }
        Ok(())
    }

    fn visit_seq<S: SeqAccess<'de>>(self, mut elements: S) -> Result<(), S::Error> {
        self.found.is_list = true;
        while elements.next_element_seed(Search { path: self.path, found: self.found })?.is_some() {}
        Ok(())
    }

    // Other values don't have members.
    fn visit_unit<E: Error>(self) -> Result<(), E> {
        Ok(())
    }

    fn visit_bool<E: Error>(self, _: bool) -> Result<(), E> {
        Ok(())
    }

    fn visit_i64<E: Error>(self, _: i64) -> Result<(), E> {
        Ok(())
    }

    fn visit_u64<E: Error>(self, _: u64) -> Result<(), E> {
        Ok(())
    }

    fn visit_f64<E: Error>(self, _: f64) -> Result<(), E> {
        Ok(())
    }

    fn visit_str<E: Error>(self, _: &str) -> Result<(), E> {
        Ok(())
    }
}

/// Compares a key.
struct Key<'k>(&'k str);

impl<'de> DeserializeSeed<'de> for Key<'_> {
    type Value = bool;

    fn deserialize<D: Deserializer<'de>>(self, deserializer: D) -> Result<bool, D::Error> {
        deserializer.deserialize_str(self)
    }
}

impl Visitor<'_> for Key<'_> {
    type Value = bool;

    fn expecting(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str("a key")
    }

    fn visit_str<E: Error>(self, key: &str) -> Result<bool, E> {
        Ok(key.eq_ignore_ascii_case(self.0))
    }
}

#[cfg(test)]
mod tests {
    use super::find;

    #[test]
    fn finds_values() {
        let json = br#"{"a":{"b":[{"c":1,"d":"x"},{"c":null},{"d":2}],"e\"":true},"f":"a\nb"}"#;
        let find = |path: &str| find(json, &path.split('.').map(str::to_owned).collect::<Vec<_>>());
        assert_eq!(find("f").unwrap(), r#""a\nb""#);
        assert_eq!(find("a.b.c").unwrap(), "[1,null]");
        assert_eq!(find("a.e\"").unwrap(), "true");
        assert_eq!(find("a.b").unwrap(), r#"[{"c":1,"d":"x"},{"c":null},{"d":2}]"#);
        assert_eq!(find("a.b.x").unwrap(), "[]");
        assert_eq!((find("a.x"), find("f.x"), find("x")), (None, None, None));
    }
}
