//! The differences as a web page.

use std::io;

use kafkascope_pages::html::schema_diff::{MessageDiff, SchemaDiff};
use kafkascope_protocol::protocol::{Schema, SchemaField, VersionRange};
use kafkascope_render::schema_text::write_schema;

use super::report::{Report, Section};
use super::subject::Message;
use super::wording::{NO_ENTRIES, entries, hidden_descriptions};

pub(super) fn page(report: &Report, descriptions: bool) -> io::Result<String> {
    let mut messages: Vec<_> = report.sections.iter().map(|section| message(section, descriptions)).collect();
    let mut totals = Vec::new();
    if let Some(set) = &report.set {
        totals.extend([&set.counts].into_iter().chain(&set.names).cloned());
        messages.extend(set.added.iter().map(|Message { schema, source }| MessageDiff {
            title: format!("{} (new)", schema.name),
            texts: (String::new(), source.clone().unwrap_or_else(|| notation(schema, None, descriptions))),
            ..MessageDiff::default()
        }));
    }
    SchemaDiff { title: report.title.clone(), totals, messages }.page()
}

fn message(section: &Section, descriptions: bool) -> MessageDiff {
    let Section { old, new, comparison, versions, .. } = section;
    let entries = entries(comparison, versions.is_some());
    let mut remarks = Vec::from_iter(entries.is_empty().then(|| NO_ENTRIES.to_owned()));
    // Files are compared as written, with their comments. Anything else needs the same formatting on both sides.
    let texts = if let (Some(old), Some(new), None) = (&old.source, &new.source, versions) {
        (old.clone(), new.clone())
    } else {
        remarks.extend(hidden_descriptions(comparison).filter(|_| !descriptions));
        let (old_version, new_version) = versions.unzip();
        let descriptions = descriptions && section.compares_descriptions;
        (notation(&old.schema, old_version, descriptions), notation(&new.schema, new_version, descriptions))
    };
    remarks.push(section.wire.clone());
    MessageDiff { title: section.title.clone(), entries, remarks, notes: section.notes.clone(), texts }
}

/// A schema in Kafka's notation. For one version, it has only the fields and attributes that apply to that version.
fn notation(schema: &Schema, version: Option<i16>, descriptions: bool) -> String {
    let mut schema = schema.within(version.map_or(schema.valid, |only| VersionRange { first: only, last: only }));
    if let Some(version) = version {
        schema.flexible = if_in(schema.flexible, version);
        schema.header_versions.retain(|(versions, _)| versions.contains(version));
    }
    for fields in [&mut schema.fields].into_iter().chain(schema.common.iter_mut().map(|shared| &mut shared.fields)) {
        reduce(fields, version, descriptions);
    }
    let mut text = String::new();
    write_schema(&mut text, &schema);
    text
}

fn reduce(fields: &mut [SchemaField], version: Option<i16>, descriptions: bool) {
    for field in fields {
        field.about = field.about.take().filter(|_| descriptions);
        if let Some(version) = version {
            field.nullable = if_in(field.nullable, version);
            field.tagged = if_in(field.tagged, version);
            field.tag = field.tag.filter(|_| !field.tagged.is_empty());
        }
        reduce(&mut field.fields, version, descriptions);
    }
}

fn if_in(versions: VersionRange, version: i16) -> VersionRange {
    if versions.contains(version) { versions } else { VersionRange::NONE }
}
