//! Descriptions of fields and messages, from `schemas/about.json`.

use std::collections::HashMap;

use serde_json::Value;

use super::schema::{Schema, SchemaField};

/// Descriptions of fields and messages.
#[derive(Debug, Default)]
pub struct Glossary {
    fields: HashMap<String, String>,
    overrides: HashMap<String, String>,
    schemas: HashMap<String, String>,
}

impl Glossary {
    /// Parses `{"fields": {name: text}, "messages": {path: text}, "schemas": {name: text}}`.
    pub(super) fn parse(text: &str) -> Self {
        let root = serde_json::from_str::<Value>(text).unwrap_or_default();
        let table = |key: &str| {
            let entries = root.get(key).and_then(Value::as_object).into_iter().flatten();
            entries.filter_map(|(name, text)| Some((name.clone(), text.as_str()?.to_owned()))).collect()
        };
        Self { fields: table("fields"), overrides: table("messages"), schemas: table("schemas") }
    }

    /// Looks up a field by its path (`Message.Field.Field`), then by its name.
    pub fn field(&self, path: &str, name: &str) -> Option<&str> {
        self.overrides.get(path).or_else(|| self.fields.get(name)).map(String::as_str)
    }

    /// Describes an API (`name` without `Request` or `Response`) or another schema.
    pub fn schema(&self, name: &str) -> Option<&str> {
        self.schemas.get(name).map(String::as_str)
    }

    /// Fills in the descriptions that the schema file doesn't have.
    #[must_use]
    pub fn explain(&self, mut schema: Schema) -> Schema {
        let shared: Vec<(usize, String)> = (schema.common.iter().enumerate())
            .map(|(index, shared)| {
                let path = path_of_struct(&schema, &schema.fields, &shared.name, &schema.name, &mut Vec::new());
                (index, path.unwrap_or_else(|| format!("{}.{}", schema.name, shared.name)))
            })
            .collect();
        for (index, path) in shared {
            if let Some(shared) = schema.common.get_mut(index) {
                self.explain_fields(&mut shared.fields, &path);
            }
        }
        let path = schema.name.to_string();
        self.explain_fields(&mut schema.fields, &path);
        schema
    }

    fn explain_fields(&self, fields: &mut [SchemaField], parent: &str) {
        for field in fields {
            let path = format!("{parent}.{}", field.name);
            if field.about.is_none() {
                field.about = self.field(&path, &field.name).map(Into::into);
            }
            self.explain_fields(&mut field.fields, &path);
        }
    }

    /// Paths that have their own description, in no particular order.
    #[cfg(test)]
    pub(crate) fn overrides(&self) -> impl Iterator<Item = &str> {
        self.overrides.keys().map(String::as_str)
    }
}

/// The path of the first field whose type is the struct `name`.
fn path_of_struct<'s>(
    schema: &'s Schema,
    fields: &'s [SchemaField],
    name: &str,
    parent: &str,
    ancestors: &mut Vec<&'s str>,
) -> Option<String> {
    for field in fields {
        let path = format!("{parent}.{}", field.name);
        match field.ty.struct_name() {
            Some(inner) if inner == name => return Some(path),
            Some(inner) if !ancestors.contains(&inner) => {
                ancestors.push(inner);
                let found = path_of_struct(schema, schema.members(field), name, &path, ancestors);
                ancestors.pop();
                if found.is_some() {
                    return found;
                }
            }
            _ => {}
        }
    }
    None
}
