//! Names for numeric codes (errors, API keys, resource types, …), from `schemas/enumerations.json`.

use std::collections::BTreeMap;
use std::fmt::Write;
use std::sync::OnceLock;

use foldhash::HashMap;
use serde_json::Value;
use serde_json::value::RawValue;

use super::schema::TypeName;
use super::traits::EnumerationId;

/// All enumerations and the fields that use them.
#[derive(Debug, Default)]
pub struct Enumerations {
    list: Vec<Entry>,
    /// Keyed by `Message.Field.Field` for one field, by `Field:type` for all fields of that name and type.
    fields: HashMap<&'static str, EnumerationId>,
    errors: Option<EnumerationId>,
}

/// An enumeration, parsed on first use.
#[derive(Debug)]
struct Entry {
    name: &'static str,
    json: &'static RawValue,
    parsed: OnceLock<Enumeration>,
}

impl Entry {
    fn enumeration(&self) -> &Enumeration {
        self.parsed.get_or_init(|| enumeration(self.name, &serde_json::from_str(self.json.get()).unwrap_or_default()))
    }
}

/// A set of named codes.
#[derive(Debug, Default)]
pub struct Enumeration {
    /// Name of the enumeration, as in `ErrorCode`.
    pub name: String,
    /// What the codes mean.
    pub about: String,
    /// For bit fields: the enumeration whose code n names bit n.
    pub bits: Option<String>,
    /// Sorted by code.
    pub codes: Vec<Code>,
    /// Codes that are shown without a name, such as 0 for `NONE`.
    quiet: Vec<i64>,
}

/// One code of an enumeration.
#[derive(Debug)]
pub struct Code {
    /// The number on the wire.
    pub code: i64,
    /// Kafka's name for it, or lower-case words for special numbers.
    pub name: String,
    /// For errors: whether a client can simply retry.
    pub retriable: Option<bool>,
    /// Description; may be empty.
    pub about: String,
}

impl Enumeration {
    /// Looks up a code.
    pub fn code(&self, code: i64) -> Option<&Code> {
        self.codes.binary_search_by_key(&code, |known| known.code).ok().and_then(|index| self.codes.get(index))
    }

    /// The name to print after a code. `None` for unknown codes and those listed as `quiet`.
    #[inline]
    pub fn label(&self, code: i64) -> Option<&str> {
        if self.quiet.contains(&code) {
            return None;
        }
        self.code(code).map(|known| known.name.as_str())
    }
}

impl Enumerations {
    /// Parses `{"enumerations": {name: {…}}, "fields": {path or name:type: name}}`.
    ///
    /// The embedded text is checked by tests, so invalid entries are ignored here.
    pub(super) fn parse(text: &'static str) -> Self {
        let mut root: BTreeMap<&str, BTreeMap<&str, &RawValue>> = serde_json::from_str(text).unwrap_or_default();
        let enumerations = root.remove("enumerations").unwrap_or_default();
        let fields = root.remove("fields").unwrap_or_default();
        let ids: HashMap<&str, EnumerationId> = enumerations.keys().copied().zip((0..).map(EnumerationId)).collect();
        Self {
            list: enumerations.into_iter().map(|(name, json)| Entry { name, json, parsed: OnceLock::new() }).collect(),
            fields: fields
                .into_iter()
                .filter_map(|(field, name)| Some((field, *ids.get(name.get().trim_matches('"'))?)))
                .collect(),
            errors: ids.get("ErrorCode").copied(),
        }
    }

    /// Looks up an enumeration by id.
    #[inline]
    pub fn get(&self, id: EnumerationId) -> Option<&Enumeration> {
        self.list.get(usize::from(id.0)).map(Entry::enumeration)
    }

    /// Looks up an enumeration by name.
    pub fn by_name(&self, name: &str) -> Option<&Enumeration> {
        self.list.iter().find(|entry| entry.name == name).map(Entry::enumeration)
    }

    /// The id of `ErrorCode`.
    pub fn errors(&self) -> Option<EnumerationId> {
        self.errors
    }

    /// All enumerations, by name.
    pub fn iter(&self) -> impl Iterator<Item = &Enumeration> {
        self.list.iter().map(Entry::enumeration)
    }

    /// The fields that use an enumeration, as paths or `Field:type`, in no particular order.
    #[cfg(test)]
    pub(crate) fn field_keys(&self) -> impl Iterator<Item = &str> {
        self.fields.keys().copied()
    }

    /// The name to print after a value. For bit fields, a comma-separated list of the bits that are set.
    #[inline]
    pub fn label(&self, id: EnumerationId, value: i64) -> Option<String> {
        let enumeration = self.get(id)?;
        if let Some(label) = enumeration.label(value) {
            return Some(label.to_owned());
        }
        let names = self.by_name(enumeration.bits.as_deref()?)?;
        if value == 0 || enumeration.code(value).is_some() {
            return None;
        }
        let mut text = String::new();
        for bit in (0..32).filter(|bit| value >> bit & 1 == 1) {
            let separator = if text.is_empty() { "" } else { ", " };
            // Writing into a string cannot fail.
            let _ = match names.code(bit) {
                Some(known) => write!(text, "{separator}{}", known.name),
                None => write!(text, "{separator}bit {bit}"),
            };
        }
        Some(text)
    }

    /// The enumerations of all fields with a name, in any message.
    pub fn of_name(&self, name: &str) -> impl Iterator<Item = &Enumeration> {
        let has_name = move |key: &str| key.split(':').next().and_then(|path| path.rsplit('.').next()) == Some(name);
        self.fields.iter().filter(move |(key, _)| has_name(key)).filter_map(|(_, id)| self.get(*id))
    }

    /// The enumeration that a field uses: looked up by path (`Message.Field.Field`), then by name and type.
    pub fn of_field(&self, path: &str, name: &str, ty: &TypeName) -> Option<EnumerationId> {
        let mut element = ty;
        while let TypeName::Array(inner) = element {
            element = inner;
        }
        let TypeName::Primitive(primitive) = element else { return None };
        let general = || self.fields.get(&*format!("{name}:{}", primitive.as_str()));
        self.fields.get(path).or_else(general).copied()
    }
}

fn enumeration(name: &str, value: &Value) -> Enumeration {
    let text = |value: &Value, key: &str| value.get(key).and_then(Value::as_str).unwrap_or_default().to_owned();
    let mut codes: Vec<Code> = value
        .get("values")
        .and_then(Value::as_array)
        .into_iter()
        .flatten()
        .filter_map(|entry| {
            Some(Code {
                code: entry.get("code")?.as_i64()?,
                name: text(entry, "name"),
                retriable: entry.get("retriable").and_then(Value::as_bool),
                about: text(entry, "about"),
            })
        })
        .collect();
    codes.sort_by_key(|code| code.code);
    Enumeration {
        name: name.to_owned(),
        about: text(value, "about"),
        bits: value.get("bits").and_then(Value::as_str).map(str::to_owned),
        codes,
        quiet: value.get("quiet").and_then(Value::as_array).into_iter().flatten().filter_map(Value::as_i64).collect(),
    }
}
