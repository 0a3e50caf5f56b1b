//! Reads JSON level by level. `serde_json` checks all of it, but builds no value for what isn't wanted.

use std::borrow::Cow;
use std::fmt;

use serde::de::{DeserializeSeed, Deserializer, MapAccess, Visitor};
use serde_json::value::RawValue;
use smallvec::SmallVec;

use super::{Container, Name, Scalar, Sink};

/// Deeper values aren't passed on. Each level that is wanted reads its text once more.
const MAX_DEPTH: u32 = 64;

/// Passes an object, an array, or any JSON that is known to be valid, to a sink. It only gets the members that it
/// [wants](Sink::wants_member), and nothing of an invalid text.
pub fn emit_wanted<S: Sink + ?Sized>(text: &str, sink: &mut S) {
    wanted(text.trim_ascii(), MAX_DEPTH, sink);
}

fn wanted<S: Sink + ?Sized>(text: &str, levels: u32, sink: &mut S) -> Option<()> {
    match text.as_bytes().first()? {
        b'{' => wanted_members(text, levels.checked_sub(1)?, sink)?,
        b'[' => {
            let levels = levels.checked_sub(1)?;
            array(text, sink, |_, element, sink| _ = wanted(element, levels, sink))?;
        }
        b'"' => sink.scalar(Scalar::Text(string(text)?.as_bytes())),
        b'n' => sink.scalar(Scalar::Null),
        first @ (b't' | b'f') => sink.scalar(Scalar::Bool(*first == b't')),
        _ => sink.scalar(number(text)),
    }
    Some(())
}

fn wanted_members<S: Sink + ?Sized>(text: &str, levels: u32, sink: &mut S) -> Option<()> {
    let mut members = members_named(text, &|name| sink.wants_member(name))?;
    // If a name occurs twice, its last value counts, as in jq and Jackson.
    if members.len() > 1 {
        members.reverse();
        members.sort_by(|(one, _), (other, _)| one.cmp(other));
        members.dedup_by(|(one, _), (other, _)| one == other);
    }
    sink.open(Container::Object);
    for (name, member) in &members {
        sink.name(Name::Key(name.as_bytes()));
        wanted(member.get(), levels, sink);
    }
    sink.close(Container::Object);
    Some(())
}

/// An integer stays exact. Other numbers are floating-point, as for most programs that write and read them.
fn number(text: &str) -> Scalar<'_> {
    if text.bytes().any(|byte| matches!(byte, b'.' | b'e' | b'E'))
        && let Ok(number) = text.parse::<f64>()
        && number.is_finite()
    {
        return Scalar::Double(number);
    }
    Scalar::Digits(text.as_bytes())
}

/// Passes an array to a sink. `each` gets the position and the text of an element. Returns `None` before it passes anything.
pub(super) fn array<S: Sink + ?Sized>(text: &str, sink: &mut S, each: impl Fn(usize, &str, &mut S)) -> Option<()> {
    let elements = elements(text)?;
    sink.open(Container::Array);
    for (index, element) in elements.iter().enumerate() {
        each(index, element.get(), sink);
    }
    sink.close(Container::Array);
    Some(())
}

fn elements(text: &str) -> Option<Vec<&RawValue>> {
    serde_json::from_str(text).ok()
}

pub(super) fn string(text: &str) -> Option<Cow<'_, str>> {
    let mut reader = serde_json::Deserializer::from_str(text);
    let string = Text.deserialize(&mut reader).ok()?;
    reader.end().is_ok().then_some(string)
}

/// The members of an object in their order. Their values stay text, so that numbers stay exact.
pub(super) type Members<'t> = SmallVec<[(Cow<'t, str>, &'t RawValue); 2]>;

pub(super) fn members(text: &str) -> Option<Members<'_>> {
    members_named(text, &|_| true)
}

fn members_named<'t>(text: &'t str, is_wanted: &dyn Fn(&str) -> bool) -> Option<Members<'t>> {
    let mut reader = serde_json::Deserializer::from_str(text);
    let members = reader.deserialize_map(Object { is_wanted }).ok()?;
    reader.end().is_ok().then_some(members)
}

struct Object<'w> {
    is_wanted: &'w dyn Fn(&str) -> bool,
}

impl<'t> Visitor<'t> for Object<'_> {
    type Value = Members<'t>;

    fn expecting(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str("an object")
    }

    fn visit_map<A: MapAccess<'t>>(self, mut map: A) -> Result<Self::Value, A::Error> {
        let mut members = Members::new();
        while let Some(name) = map.next_key_seed(Text)? {
            let value = map.next_value()?;
            if (self.is_wanted)(&name) {
                members.push((name, value));
            }
        }
        Ok(members)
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
