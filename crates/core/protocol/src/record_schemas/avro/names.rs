//! The names in Avro schemas: where they are defined, and how errors cite them.

use std::collections::{BTreeSet, HashMap};
use std::path::Path;

use kafkascope_base::suggest::did_you_mean;
use kafkascope_base::text::display_text;
use serde_json::{Map, Value};

pub(super) type Object = Map<String, Value>;

/// Maximum length of a full name in bytes. Plans have the same limit.
pub(super) const MAX_NAME: usize = 500;

/// The definitions of named types, for names that are used before they are defined.
#[derive(Default, Clone)]
pub(super) struct NamedTypes<'s>(HashMap<String, Vec<Definition<'s>>>);

#[derive(Clone)]
pub(super) struct Definition<'s> {
    pub(super) schema: &'s Value,
    /// The namespace around it.
    pub(super) namespace: String,
    file: SchemaFile<'s>,
}

/// A file with definitions.
#[derive(Clone, Copy)]
pub(super) struct SchemaFile<'s> {
    pub(super) path: &'s Path,
    /// It is the one that the user has named, and not one beside it.
    pub(super) is_main: bool,
}

impl<'s> NamedTypes<'s> {
    /// The definition of a full name: in the main file, in the file that is named after it, or wherever all agree.
    pub(super) fn find(&self, name: &str) -> Result<Option<&Definition<'s>>, String> {
        let all = self.0.get(name).map_or(&[][..], Vec::as_slice);
        let in_file = |stem: &str| all.iter().find(|one| one.file.path.file_stem().is_some_and(|own| own == stem));
        let preferred = all.iter().find(|one| one.file.is_main).or_else(|| in_file(name));
        if let Some(preferred) = preferred.or_else(|| in_file(name.rsplit('.').next()?)) {
            return Ok(Some(preferred));
        }
        let Some(first) = all.first() else { return Ok(None) };
        let differs = |other: &&Definition<'_>| {
            ["type", "fields", "symbols", "size"].iter().any(|key| other.schema.get(key) != first.schema.get(key))
        };
        all.iter().find(differs).map_or(Ok(Some(first)), |other| {
            let (first, other) = (first.file.path.display(), other.file.path.display());
            Err(format!("{first} and {other} define {} in different ways", quoted(name)))
        })
    }

    pub(super) fn add(&mut self, schema: &'s Value, namespace: &str, file: SchemaFile<'s>) {
        let object = match schema {
            Value::Array(types) => {
                for ty in types {
                    self.add(ty, namespace, file);
                }
                return;
            }
            Value::Object(object) => object,
            _ => return,
        };
        let is_named =
            matches!(object.get("type").and_then(Value::as_str), Some("record" | "error" | "enum" | "fixed"));
        let name = if is_named { name_of(object, namespace) } else { None };
        if let Some(name) = &name {
            let definition = Definition { schema, namespace: namespace.to_owned(), file };
            self.0.entry(name.clone()).or_default().push(definition);
        }
        let inner = name.as_ref().map_or(namespace, |name| name.rsplit_once('.').map_or("", |(inner, _)| inner));
        let fields = object.get("fields").and_then(Value::as_array).into_iter().flatten();
        let own = ["type", "items", "values"].into_iter().filter_map(|key| object.get(key));
        for ty in fields.filter_map(|field| field.get("type")).chain(own) {
            self.add(ty, inner, file);
        }
    }

    /// Finds a type by its full name, or by the end of it.
    pub(super) fn select(&self, name: &str) -> Result<String, String> {
        let (name, suffix) = (name.trim_start_matches('.'), format!(".{name}"));
        if self.0.contains_key(name) {
            return Ok(name.to_owned());
        }
        let names: BTreeSet<&str> = self.0.keys().map(String::as_str).collect();
        match names.iter().filter(|known| known.ends_with(&suffix)).collect::<Vec<_>>().as_slice() {
            [found] => Ok((**found).to_owned()),
            [first, second, ..] => Err(format!("{name:?} can be {} or {}", quoted(first), quoted(second))),
            [] => {
                let some: Vec<String> = names.iter().take(5).map(|name| quoted(name)).collect();
                let has = if some.is_empty() { String::new() } else { format!("; it has {}", some.join(", ")) };
                let hint = did_you_mean(name, names.iter().copied());
                Err(format!("no type {name:?}{}", if hint.is_empty() { has } else { hint }))
            }
        }
    }
}

pub(super) fn name_of(object: &Object, namespace: &str) -> Option<String> {
    let namespace = object.get("namespace").and_then(Value::as_str).unwrap_or(namespace);
    Some(full_name(object.get("name")?.as_str()?, namespace)).filter(|name| name.len() <= MAX_NAME)
}

pub(super) fn full_name(name: &str, namespace: &str) -> String {
    match name.strip_prefix('.') {
        Some(name) => name.to_owned(),
        None if name.contains('.') || namespace.is_empty() => name.to_owned(),
        None => format!("{namespace}.{name}"),
    }
}

/// Names the innermost field with an error, while that error passes through the fields around it.
#[derive(Default)]
pub(crate) struct FailedField {
    is_named: bool,
}

impl FailedField {
    pub(crate) fn name(&mut self, field: &str, error: String) -> String {
        if self.is_named {
            return error;
        }
        self.is_named = true;
        format!("field {}: {error}", quoted(field))
    }
}

/// Says that an error isn't in the main schema.
pub(crate) fn in_reference(error: &str) -> String {
    format!("in a referenced schema: {error}")
}

pub(super) fn quoted(name: &str) -> String {
    display_text(name.chars().take(100).collect::<String>().as_bytes())
}
