//! Attributes that a schema file spells out although they have their default. A [`Schema`](super::Schema) only has the
//! values, but printed schemas should be comparable with Kafka's files.

use serde_json::Value;

use super::catalog::MESSAGES;

/// Paths of the fields with `"ignorable": false` in the embedded file of a message. A path starts with the name of the
/// message or of a common struct.
pub fn explicitly_not_ignorable(message: &str) -> Vec<String> {
    let text = MESSAGES.iter().find(|(name, _)| *name == message).map(|(_, text)| *text);
    let root: Value = text.and_then(|text| serde_json::from_str(text).ok()).unwrap_or_default();
    let mut paths = Vec::new();
    for holder in list(&root, "commonStructs").iter().chain([&root]) {
        collect(holder, name(holder), &mut paths);
    }
    paths
}

fn collect(holder: &Value, parent: &str, paths: &mut Vec<String>) {
    for field in list(holder, "fields") {
        let path = format!("{parent}.{}", name(field));
        collect(field, &path, paths);
        if field.get("ignorable") == Some(&Value::Bool(false)) {
            paths.push(path);
        }
    }
}

fn list<'v>(object: &'v Value, key: &str) -> &'v [Value] {
    object.get(key).and_then(Value::as_array).map_or(&[], Vec::as_slice)
}

fn name(object: &Value) -> &str {
    object.get("name").and_then(Value::as_str).unwrap_or_default()
}
