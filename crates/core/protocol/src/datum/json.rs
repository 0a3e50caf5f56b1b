//! JSON that Kafka Connect wrote. Its schema says which numbers and strings are dates, times and decimals.

use std::fmt;

use crate::record_schemas::connect::Outline;
use base64::Engine as _;
use base64::engine::general_purpose::STANDARD;
use serde::de::{Deserializer as _, MapAccess, Visitor};
use serde_json::value::RawValue;

use super::{Container, Forms, Name, Scalar, Sink, convert, semantic_text};
use crate::dissect::Value;
use crate::protocol::Semantic;
use crate::values::logical::{self, Text};

/// Passes valid JSON to a sink. `outline` is that of its JSON Schema.
pub(super) fn emit<S: Sink + ?Sized>(text: &str, outline: Option<&Outline>, sink: &mut S) {
    let is_done = match outline {
        _ if S::FORMS == Forms::Json => false,
        Some(outline) => parts(text, outline, sink).is_some(),
        None => emit_envelope(text.as_bytes(), sink),
    };
    if !is_done {
        sink.scalar(Scalar::Json(text));
    }
}

/// Whether bytes start like the JSON of Connect's `JsonConverter` with `schemas.enable`.
#[inline]
pub fn may_be_envelope(bytes: &[u8]) -> bool {
    let members = bytes.trim_ascii_start().strip_prefix(b"{").unwrap_or_default().trim_ascii_start();
    members.starts_with(b"\"schema\"") || members.starts_with(b"\"payload\"")
}

/// Passes an object with a `schema` and a `payload` to a sink, if that schema has types with a readable form.
/// Otherwise, returns false and passes nothing.
pub fn emit_envelope<S: Sink + ?Sized>(bytes: &[u8], sink: &mut S) -> bool {
    let Some((schema, outline, payload)) = envelope(bytes) else { return false };
    sink.open(Container::Object);
    if S::FORMS == Forms::Both {
        sink.name(Name::Key(b"schema"));
        sink.scalar(Scalar::Json(schema));
    }
    sink.name(Name::Key(b"payload"));
    value(payload, Some(&outline), sink);
    sink.close(Container::Object);
    true
}

fn envelope(bytes: &[u8]) -> Option<(&str, Outline, &str)> {
    let members = members(may_be_envelope(bytes).then(|| str::from_utf8(bytes))?.ok()?)?;
    let (schema, payload) = (member(&members, "schema")?, member(&members, "payload")?);
    let outline = Outline::of_envelope(&serde_json::from_str(schema).ok().filter(|_| members.len() == 2)?)?;
    Some((schema, outline, payload))
}

/// What doesn't fit its outline stays as it is.
fn value<S: Sink + ?Sized>(text: &str, outline: Option<&Outline>, sink: &mut S) {
    if outline.and_then(|outline| parts(text, outline, sink)).is_none() {
        sink.scalar(Scalar::Json(text));
    }
}

/// Returns `None` before it passes anything.
fn parts<S: Sink + ?Sized>(text: &str, outline: &Outline, sink: &mut S) -> Option<()> {
    match outline {
        Outline::One(semantic) => one(text, *semantic, sink)?,
        Outline::Struct(fields) => object(&members(text)?, |name| fields.get(name), sink),
        Outline::Map(values) => object(&members(text)?, |_| Some(values), sink),
        Outline::Array(items) => array(text, sink, |_, item, sink| value(item, Some(items), sink))?,
        Outline::Pairs(pair) => array(text, sink, |_, entry, sink| {
            let part =
                |index: usize, part: &str, sink: &mut S| value(part, pair.get(index).and_then(Option::as_ref), sink);
            if array(entry, sink, part).is_none() {
                sink.scalar(Scalar::Json(entry));
            }
        })?,
    }
    Some(())
}

fn one<S: Sink + ?Sized>(text: &str, semantic: Semantic, sink: &mut S) -> Option<()> {
    let mut readable = Text::new();
    if semantic == Semantic::VariableDecimal {
        let members = members(text)?;
        let digits = STANDARD.decode(string(member(&members, "value")?)?).ok()?;
        logical::scaled(&mut readable, &digits, member(&members, "scale")?.parse().ok()?)?;
        if convert(Scalar::Digits(&readable), sink) {
            object(&members, |_| None, sink);
        }
    } else if let Ok(number) = text.trim().parse() {
        // With `decimal.format=NUMERIC`, a decimal is itself, and has no text here.
        if convert(semantic_text(&mut readable, semantic, Value::Int(number))?, sink) {
            sink.scalar(Scalar::Int(number));
        }
    } else {
        let written = string(text)?;
        let bytes = STANDARD.decode(&written).ok()?;
        if convert(semantic_text(&mut readable, semantic, Value::Bytes(Some(&bytes)))?, sink) {
            sink.scalar(Scalar::Base64(written.as_bytes()));
        }
    }
    Some(())
}

fn object<'o, S: Sink + ?Sized>(members: &Members<'_>, outline: impl Fn(&str) -> Option<&'o Outline>, sink: &mut S) {
    sink.open(Container::Object);
    for (name, member) in members {
        sink.name(Name::Key(name.as_bytes()));
        value(member.get(), outline(name), sink);
    }
    sink.close(Container::Object);
}

fn array<S: Sink + ?Sized>(text: &str, sink: &mut S, each: impl Fn(usize, &str, &mut S)) -> Option<()> {
    let elements: Vec<&RawValue> = serde_json::from_str(text).ok()?;
    sink.open(Container::Array);
    for (index, element) in elements.iter().enumerate() {
        each(index, element.get(), sink);
    }
    sink.close(Container::Array);
    Some(())
}

fn string(text: &str) -> Option<String> {
    serde_json::from_str(text).ok()
}

/// The members of an object in their order. Their values stay text, so that numbers stay exact.
type Members<'t> = Vec<(String, &'t RawValue)>;

fn member<'t>(members: &Members<'t>, name: &str) -> Option<&'t str> {
    members.iter().rfind(|(own, _)| own == name).map(|(_, value)| value.get())
}

pub(super) fn members(text: &str) -> Option<Members<'_>> {
    struct Object;

    impl<'t> Visitor<'t> for Object {
        type Value = Members<'t>;

        fn expecting(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
            f.write_str("an object")
        }

        fn visit_map<A: MapAccess<'t>>(self, mut map: A) -> Result<Self::Value, A::Error> {
            std::iter::from_fn(|| map.next_entry().transpose()).collect()
        }
    }

    let mut reader = serde_json::Deserializer::from_str(text);
    reader.deserialize_map(Object).ok().filter(|_| reader.end().is_ok())
}
