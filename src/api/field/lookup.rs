//! Finds a field by its own path, or by that in the JSON.

use std::fmt::Write;

use kafkascope_protocol::encode::{PathStep, is_spelling};
use kafkascope_render::fields::tree_paths::{JsonNode, visit_json_nodes};
use serde_json::Value as Json;

use super::{Field, Fields, Value};

impl Fields<'_> {
    pub(in crate::api) fn find_by_path(mut self, wanted: &str) -> Option<Field> {
        // The exact path comes first, because the fields of a record's value may differ only in their spelling.
        self.find_own(&|path| path == wanted)
            .or_else(|| self.find_own(&|path| is_spelling_of_path(wanted, path)))
            .or_else(|| self.find_in_json(wanted))
    }

    fn find_own(&mut self, is_wanted: &dyn Fn(&str) -> bool) -> Option<Field> {
        self.rewind();
        loop {
            let index = self.advance()?;
            if is_wanted(&self.path)
                && let Some(value) = self.value(index)
            {
                return self.field_with(index, value);
            }
        }
    }

    fn find_in_json(&mut self, wanted: &str) -> Option<Field> {
        let mut json = self.message.to_json();
        json.as_object_mut()?.retain(|key, _| key == "header" || key == "body");
        let find = |path: &str| follow(&json, path).or_else(|| follow(&json, &format!("body.{path}")));
        // The path of a key or value mustn't depend on whether its bytes are text.
        let (path, json) = find(wanted).or_else(|| find(&format!("{wanted}Base64")))?;
        let value = Value::from_json(json);
        if let Some(field) = self.field_at(&path) {
            // The JSON has another form for some of an application's types, such as maps and times.
            return Some(if path.contains("._decoded.") { Field { value, ..field } } else { field });
        }
        if let Some(field) = path_of_bytes(&path).and_then(|path| self.field_at(&path)) {
            return Some(field);
        }
        // The value is computed, so no node has it.
        let mut outer_paths = path.rmatch_indices(['.', '[']).filter_map(|(end, _)| path.get(..end));
        let Field { range, buffer, .. } = outer_paths.find_map(|outer| self.field_at(outer))?;
        let path = path.strip_prefix("body.").unwrap_or(&path).to_owned();
        Some(Field { path, value, label: None, range, content_range: None, buffer })
    }

    /// The field of the node that has exactly this path in the JSON.
    fn field_at(&mut self, json_path: &str) -> Option<Field> {
        let mut found = None;
        // Of several nodes with one path, the JSON has the innermost or last one.
        visit_json_nodes(&self.tree, self.message.readable(), &mut |path, node| {
            if path == json_path {
                found = Some(node);
            }
        });
        let JsonNode { index, is_raw } = found?;
        self.rewind();
        while self.advance()? < index {}
        // The header and the body have no value of their own.
        let value = if is_raw { self.raw_value(index)? } else { self.value(index).unwrap_or(Value::Struct) };
        self.field_with(index, value)
    }

    fn raw_value(&self, index: usize) -> Option<Value> {
        let range = self.without_length(index)?;
        if self.tree.has_withheld_bytes(index) {
            return Some(Value::Withheld(range.len()));
        }
        let buffer = self.buffer(self.tree.nodes().get(index)?.span.buffer as usize)?;
        Some(Value::Bytes(buffer.get(range)?.to_vec()))
    }

    fn rewind(&mut self) {
        self.next = 0;
        self.parents.clear();
    }
}

impl Value {
    fn from_json(json: &Json) -> Self {
        match json {
            Json::Null => Self::Null,
            Json::Bool(flag) => Self::Bool(*flag),
            Json::Number(number) => match (number.as_i64(), number.as_u64()) {
                (Some(signed), _) => Self::Int(signed),
                (None, Some(unsigned)) => Self::Uint(unsigned),
                (None, None) => Self::Float(number.as_f64().unwrap_or(f64::NAN)),
            },
            Json::String(text) => Self::String(text.clone()),
            Json::Array(elements) => Self::Array(elements.len()),
            Json::Object(_) => Self::Struct,
        }
    }
}

/// Whether two paths differ at most as the encoder allows for keys.
fn is_spelling_of_path(stated: &str, path: &str) -> bool {
    let mut steps = PathStep::split(path);
    let has_same_steps = PathStep::split(stated).all(|stated| match (stated, steps.next()) {
        (PathStep::Key(stated), Some(PathStep::Key(key))) => is_spelling(stated, key),
        (stated, step) => Some(stated) == step,
    });
    has_same_steps && steps.next().is_none()
}

/// The value at a path in any spelling, and that path as the JSON spells it.
fn follow<'j>(mut json: &'j Json, stated: &str) -> Option<(String, &'j Json)> {
    let mut path = String::new();
    for step in PathStep::split(stated) {
        match step {
            PathStep::Index(index) => {
                json = json.get(index)?;
                // Writing into a string cannot fail.
                let _ = write!(path, "[{index}]");
            }
            PathStep::Key(stated) => {
                let members = json.as_object()?;
                let respelled = || members.iter().find(|(key, _)| is_spelling(stated, key));
                let (key, member) = members.get_key_value(stated).or_else(respelled)?;
                json = member;
                path.extend([if path.is_empty() { "" } else { "." }, key]);
            }
        }
    }
    Some((path, json))
}

/// The path of the field whose bytes are in a member such as `valueBase64` or `_nameBase64`.
fn path_of_bytes(path: &str) -> Option<String> {
    let (outer, key) = path.strip_suffix("Base64")?.rsplit_once('.')?;
    Some(format!("{outer}.{}", key.trim_start_matches('_')))
}
