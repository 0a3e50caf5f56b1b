//! Finds what JSON has on some paths, in one pass. `serde_json` checks all the rest, but builds no value for it.

use std::borrow::Cow;
use std::fmt;
use std::ops::Range;

use kafkascope_protocol::datum::{Container, Scalar};
use serde::de::{DeserializeSeed, Deserializer, IgnoredAny, MapAccess, SeqAccess, Visitor};
use serde_json::value::RawValue;
use smallvec::SmallVec;

/// A name that occurs twice is looked for among so many wanted members. More only occur if they differ in case.
const MAX_COMPARED: usize = 64;

/// What is left of the wanted paths, such as `.items.sku`. An empty one wants the current value.
pub(super) type Paths<'p> = SmallVec<&'p [u8], 2>;

/// One step through the wanted parts.
#[derive(Debug, Clone, PartialEq, Eq)]
pub(super) enum Step<'t> {
    Open(Container),
    Close(Container),
    Name(Cow<'t, str>),
    /// The text of a value at the end of a path. Numbers stay exact in this way.
    Value(&'t str),
    /// It was part of a member whose name occurs again. The last one counts, as in jq and Jackson.
    Replaced,
}

type Steps<'t> = SmallVec<Step<'t>, 8>;

/// The steps through an object or array. `None` if the text is invalid.
pub(super) fn steps<'t>(text: &'t str, paths: &[&[u8]]) -> Option<Steps<'t>> {
    let mut steps = Steps::new();
    let mut reader = serde_json::Deserializer::from_str(text);
    reader.deserialize_any(Wanted { paths, steps: &mut steps }).ok()?;
    reader.end().is_ok().then_some(steps)
}

/// The JSON of the value at a path such as `.items.sku`. If the path passes through an array, it is an array of all values.
pub fn json_at(text: &str, path: &str) -> Option<String> {
    let steps = steps(text, &[path.as_bytes()])?;
    let values: Vec<&str> =
        steps.iter().filter_map(|step| if let Step::Value(value) = step { Some(*value) } else { None }).collect();
    if values.len() > 1 || steps.contains(&Step::Open(Container::Array)) {
        return Some(format!("[{}]", values.join(",")));
    }
    values.first().map(|value| (*value).to_owned())
}

/// The content of a valid string.
pub(super) fn string(text: &str) -> Option<Cow<'_, str>> {
    Text.deserialize(&mut serde_json::Deserializer::from_str(text)).ok()
}

/// A valid number. It stays exact, unless it may be a printed double: some programs print 19.99 as 19.989999999999998.
pub(super) fn number(text: &str) -> Scalar<'_> {
    const DIGITS_OF_DOUBLE: usize = 17;
    let significant = text.trim_start_matches(['-', '0', '.']).bytes().take_while(|byte| !matches!(byte, b'e' | b'E'));
    if text.bytes().any(|byte| matches!(byte, b'.' | b'e' | b'E'))
        && significant.filter(u8::is_ascii_digit).count() <= DIGITS_OF_DOUBLE
        && let Ok(number) = text.parse::<f64>()
        && number.is_finite()
    {
        return Scalar::Double(number);
    }
    Scalar::Digits(text.as_bytes())
}

/// Reads a value that paths lead to, or into.
struct Wanted<'w, 't> {
    paths: &'w [&'w [u8]],
    steps: &'w mut Steps<'t>,
}

impl<'w> Wanted<'w, '_> {
    /// What is left of the paths that go on with a name.
    fn paths_after(&self, name: &str) -> Paths<'w> {
        let mut rests = Paths::new();
        for path in self.paths {
            if let Some(([b'.', own @ ..], rest @ ([] | [b'.', ..]))) = path.split_at_checked(1 + name.len())
                && own.eq_ignore_ascii_case(name.as_bytes())
            {
                rests.push(rest);
            }
        }
        rests
    }
}

impl<'t> DeserializeSeed<'t> for Wanted<'_, 't> {
    type Value = ();

    fn deserialize<D: Deserializer<'t>>(self, deserializer: D) -> Result<(), D::Error> {
        if self.paths.iter().all(|path| !path.is_empty()) {
            return deserializer.deserialize_any(self);
        }
        let value: &RawValue = serde::Deserialize::deserialize(deserializer)?;
        self.steps.push(Step::Value(value.get()));
        Ok(())
    }
}

/// Only containers count, because the paths go on.
impl<'t> Visitor<'t> for Wanted<'_, 't> {
    type Value = ();

    fn expecting(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str("a JSON value")
    }

    fn visit_map<A: MapAccess<'t>>(self, mut members: A) -> Result<(), A::Error> {
        self.steps.push(Step::Open(Container::Object));
        let mut found = SmallVec::<Range<usize>, 4>::new();
        while let Some(name) = members.next_key_seed(Text)? {
            let paths = self.paths_after(&name);
            if paths.is_empty() {
                members.next_value::<IgnoredAny>()?;
                continue;
            }
            let name = Step::Name(name);
            let twin = found.iter().rev().take(MAX_COMPARED).find(|member| self.steps.get(member.start) == Some(&name));
            if let Some(replaced) = twin.and_then(|member| self.steps.get_mut(member.clone())) {
                replaced.fill(Step::Replaced);
            }
            let start = self.steps.len();
            self.steps.push(name);
            members.next_value_seed(Wanted { paths: &paths, steps: self.steps })?;
            found.push(start..self.steps.len());
        }
        self.steps.push(Step::Close(Container::Object));
        Ok(())
    }

    fn visit_seq<A: SeqAccess<'t>>(self, mut elements: A) -> Result<(), A::Error> {
        self.steps.push(Step::Open(Container::Array));
        while elements.next_element_seed(Wanted { paths: self.paths, steps: self.steps })?.is_some() {}
        self.steps.push(Step::Close(Container::Array));
        Ok(())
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
}

/// Reads a string, and only copies it if it has escapes.
struct Text;

impl<'t> DeserializeSeed<'t> for Text {
    type Value = Cow<'t, str>;

    fn deserialize<D: Deserializer<'t>>(self, deserializer: D) -> Result<Self::Value, D::Error> {
        deserializer.deserialize_str(self)
    }
}

impl<'t> Visitor<'t> for Text {
    type Value = Cow<'t, str>;

    fn expecting(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str("a string")
    }

    fn visit_borrowed_str<E>(self, text: &'t str) -> Result<Self::Value, E> {
        Ok(text.into())
    }

    fn visit_str<E>(self, text: &str) -> Result<Self::Value, E> {
        Ok(text.to_owned().into())
    }
}

#[cfg(test)]
mod tests {
    use serde_json::Value;

    use super::*;

    /// The values at the end of a path, found the slow way.
    fn values_at(value: &Value, names: &[&str]) -> Vec<Value> {
        match (value, names) {
            (_, []) => vec![value.clone()],
            (Value::Array(elements), _) => elements.iter().flat_map(|element| values_at(element, names)).collect(),
            (_, [name, rest @ ..]) => value.get(name).map_or_default(|member| values_at(member, rest)),
        }
    }

    #[test]
    fn a_path_has_a_value_or_an_array_of_values() {
        let json = r#"{"a":{"b":[{"c":1,"d":"x"},{"c":null},{"d":2}],"e\"":true},"f":"a\nb","g":1,"g":2}"#;
        let find = |path: &str| json_at(json, path);
        assert_eq!(find(".f").unwrap(), r#""a\nb""#);
        assert_eq!(find(".a.b.c").unwrap(), "[1,null]");
        assert_eq!(find(".a.e\"").unwrap(), "true");
        assert_eq!(find(".a.b").unwrap(), r#"[{"c":1,"d":"x"},{"c":null},{"d":2}]"#);
        assert_eq!(find(".a.b.x").unwrap(), "[]");
        assert_eq!(find(".g").unwrap(), "2");
        assert_eq!([find(".a.x"), find(".f.x"), find(".x")], [None, None, None]);
    }

    #[test]
    fn finds_what_the_whole_value_has() {
        let sample =
            r#"{"b":[{"a":1}],"a":[1,[true,{"b":-0.5}],{"b":"x\n","ab":2},{"\u0062":{"b":"}"},"bb":[]}],"aa":1}"#;
        let alphabet: Vec<char> = "{}[]\",:\\ -.01ab".chars().collect();
        let (mut random, mut valid) = (fastrand::Rng::with_seed(1), 0);
        for _ in 0..5000 {
            let mut text: Vec<char> = sample.chars().collect();
            let start = random.usize(1..text.len());
            let end = text.len().min(start + random.usize(..3));
            let inserted = if random.bool() { random.choice(&alphabet).copied() } else { None };
            text.splice(start..end, inserted);
            let text = String::from_iter(text);
            let found = steps(&text, &[b".a.b"]).map(|steps| {
                let texts =
                    steps.iter().filter_map(|step| if let Step::Value(text) = step { Some(text) } else { None });
                texts.map(|text| serde_json::from_str(text).unwrap()).collect::<Vec<Value>>()
            });
            let whole = serde_json::from_str::<Value>(&text).ok();
            assert_eq!(found, whole.as_ref().map(|whole| values_at(whole, &["a", "b"])), "{text}");
            valid += u32::from(whole.is_some());
        }
        assert!((500..4500).contains(&valid), "{valid}");
    }
}
