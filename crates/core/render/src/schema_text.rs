//! Schemas in Kafka's JSON notation, formatted like Kafka's own files.

use std::fmt::Write;

use kafkascope_base::table::wrap;
use kafkascope_base::text::sanitize;
use kafkascope_protocol::protocol::{Schema, SchemaField, VersionNote, VersionRange, explicitly_not_ignorable};
use serde_json::json;

use crate::json::string;

/// Maximum width of the text of a comment, in columns.
const COMMENT_WIDTH: usize = 95;

/// Writes a schema, one line per field, followed by its description.
pub fn write_schema(out: &mut String, schema: &Schema) {
    write_annotated_schema(out, schema, &[]);
}

/// Writes a schema with its history in `//` comments before `validVersions`, as in Kafka's own files.
pub fn write_annotated_schema(out: &mut String, schema: &Schema, history: &[VersionNote]) {
    write_object(out, &members(schema, &comments(history)));
}

/// Writes a schema with its history in the attribute `history`. Unlike comments, that is valid JSON.
pub fn write_schema_and_history(out: &mut String, schema: &Schema, history: &[VersionNote]) {
    let mut members = members(schema, "");
    let notes = history.iter().map(|VersionNote { version, text, kips, since, removed }| {
        format!(
            "\n    {}",
            json!({ "version": version, "text": text, "kips": kips, "since": since, "removed": removed })
        )
    });
    members.push(format!("  \"history\": [{}\n  ]", notes.collect::<Vec<_>>().join(",")));
    write_object(out, &members);
}

fn write_object(out: &mut String, members: &[String]) {
    // Writing into a string cannot fail.
    let _ = write!(out, "{{\n{}\n}}\n", members.join(",\n"));
}

/// The attributes of a message, without commas between them.
fn members(schema: &Schema, comments: &str) -> Vec<String> {
    let explicit = explicitly_not_ignorable(&schema.name);
    let mut lines = Vec::new();
    if let Some(key) = schema.api_key {
        lines.push(format!("  \"apiKey\": {key}"));
    }
    lines.push(format!("  \"type\": \"{}\"", schema.kind.as_str()));
    if !schema.listeners.is_empty() {
        let listeners: Vec<String> = schema.listeners.iter().map(|listener| quoted(listener)).collect();
        lines.push(format!("  \"listeners\": [{}]", listeners.join(", ")));
    }
    lines.push(format!("  \"name\": {}", quoted(&schema.name)));
    lines.push(format!("{comments}  \"validVersions\": \"{}\"", schema.valid));
    if schema.latest_unstable {
        lines.push("  \"latestVersionUnstable\": true".to_owned());
    }
    lines.push(format!("  \"flexibleVersions\": \"{}\"", schema.flexible));
    if !schema.header_versions.is_empty() {
        let versions = schema.header_versions.iter().map(|(versions, header)| format!("\"{versions}\": \"{header}\""));
        lines.push(format!("  \"headerVersions\": {{ {} }}", versions.collect::<Vec<_>>().join(", ")));
    }
    let mut fields = String::from("  \"fields\": [");
    write_fields(&mut fields, &schema.fields, 2, &schema.name, &explicit);
    fields.push(']');
    lines.push(fields);
    if !schema.common.is_empty() {
        lines.push(common_structs(schema, &explicit));
    }
    lines
}

/// A sentence for each version that has a text, then the versions that were removed.
fn comments(history: &[VersionNote]) -> String {
    let changes = history.iter().filter_map(|note| {
        let text = note.text_with_kips();
        let mut letters = text.chars();
        Some(format!("Version {} {}{}", note.version, letters.next()?.to_lowercase(), letters.as_str()))
    });
    let is_same_removal = |one: &VersionNote, next: &VersionNote| {
        one.removed == next.removed && one.version.checked_add(1) == Some(next.version)
    };
    let removals = history.chunk_by(is_same_removal).filter_map(|notes| {
        let (first, last) = (notes.first()?, notes.last()?);
        let (subject, verb) = if notes.len() == 1 { ("Version", "was") } else { ("Versions", "were") };
        let versions = VersionRange { first: first.version, last: last.version };
        Some(format!("{subject} {versions} {verb} removed in Kafka {}.", first.removed.as_ref()?))
    });
    let lines = changes.chain(removals).flat_map(|sentence| wrap(&sanitize(&sentence), COMMENT_WIDTH, 0));
    lines.fold(String::new(), |text, line| text + "  // " + &line + "\n")
}

fn common_structs(schema: &Schema, explicit: &[String]) -> String {
    let structs: Vec<String> = (schema.common.iter())
        .map(|shared| {
            let name = quoted(&shared.name);
            let mut text = format!("    {{ \"name\": {name}, \"versions\": \"{}\", \"fields\": [", shared.versions);
            write_fields(&mut text, &shared.fields, 4, &shared.name, explicit);
            text.push_str("]}");
            text
        })
        .collect();
    format!("  \"commonStructs\": [\n{}\n  ]", structs.join(",\n"))
}

/// Writes fields indented by two more columns, and the indentation of the closing bracket. `explicit` are the paths
/// of the fields that have `ignorable` even if it is false.
fn write_fields(out: &mut String, fields: &[SchemaField], indent: usize, parent: &str, explicit: &[String]) {
    let pad = " ".repeat(indent + 2);
    for (index, field) in fields.iter().enumerate() {
        out.push_str(if index == 0 { "\n" } else { ",\n" });
        let path = format!("{parent}.{}", field.name);
        let _ = write!(out, "{pad}{{ {}", attributes(field, explicit.contains(&path)));
        if let Some(about) = &field.about {
            let _ = write!(out, ",\n{pad}  \"about\": {}", quoted(about));
        }
        if field.fields.is_empty() {
            out.push_str(" }");
        } else {
            out.push_str(", \"fields\": [");
            write_fields(out, &field.fields, indent + 2, &path, explicit);
            out.push_str("]}");
        }
    }
    if !fields.is_empty() {
        let _ = write!(out, "\n{}", " ".repeat(indent));
    }
}

fn attributes(field: &SchemaField, has_ignorable: bool) -> String {
    let mut text = format!("\"name\": {}, \"type\": \"{}\"", quoted(&field.name), field.ty);
    let mut attribute = |key: &str, value: String| {
        // Writing into a string cannot fail.
        let _ = write!(text, ", \"{key}\": {value}");
    };
    let versions = |versions: VersionRange| format!("\"{versions}\"");
    attribute("versions", versions(field.versions));
    if !field.nullable.is_empty() {
        attribute("nullableVersions", versions(field.nullable));
    }
    if let Some(flexible) = field.flexible {
        attribute("flexibleVersions", versions(flexible));
    }
    if !field.tagged.is_empty() {
        attribute("taggedVersions", versions(field.tagged));
    }
    if let Some(tag) = field.tag {
        attribute("tag", tag.to_string());
    }
    if let Some(default) = &field.default {
        attribute("default", quoted(default));
    }
    if field.ignorable || has_ignorable {
        attribute("ignorable", field.ignorable.to_string());
    }
    if field.map_key {
        attribute("mapKey", "true".to_owned());
    }
    if let Some(entity) = &field.entity {
        attribute("entityType", quoted(entity));
    }
    text
}

fn quoted(text: &str) -> String {
    let mut out = Vec::new();
    string(&mut out, text);
    String::from_utf8(out).unwrap_or_default()
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn comments_precede_valid_versions() {
        let catalog = kafkascope_protocol::protocol::Catalog::builtin();
        let annotated = |name| {
            let mut text = String::new();
            write_annotated_schema(&mut text, catalog.schema(name).unwrap(), &catalog.history(name));
            kafkascope_protocol::protocol::parse_schema(name, &text).unwrap();
            text
        };
        let text = annotated("DescribeConfigsRequest");
        let end = "  // Version 4 becomes flexible.\n  // Version 0 was removed in Kafka 4.0.\n  \"validVersions\"";
        assert!(text.contains(end), "{text}");
        assert!(annotated("FetchResponse").contains("  // Versions 0-3 were removed in Kafka 4.0.\n"));
        assert!(!annotated("OffsetCommitValue").contains("//"));
    }
}
