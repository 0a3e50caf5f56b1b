//! The generated parts of guides.
//!
//! - `{{ message | NAME | v3 | JSON }}` is a request or response with these values.
//! - `{{ sample | NAME | v1 | HEADLINE | JSON }}` is a struct from `samples.json` with these values.
//! - `{{ records | NAME | HEADLINE }}` is one of the examples in [`batches`].
//! - `{{ schema | NAME }}` is the text of a schema.
//! - `{{ batch layout }}` is the introduction, the properties and the example of a record batch.
//! - `{{ tags in use }}` is a table of all tagged fields.

use kafkascope_protocol::protocol::{SchemaField, SchemaKind, VersionRange};

use super::examples::{self, CATALOG};
use super::{Block, batches};
use crate::reference_page::{BatchPage, SampleValues};

/// The blocks for a placeholder, given as its name and arguments. `None` if it is unknown or can't be encoded.
pub(super) fn fill(placeholder: &[&str], values: SampleValues) -> Option<Vec<Block>> {
    let block = match placeholder {
        ["message", name, version, json] => examples::message(name, parse_version(version)?, &json.parse().ok()?)?,
        ["sample", name, version, headline, json] => {
            examples::sample(headline, name, parse_version(version)?, &json.parse().ok()?)?
        }
        ["records", name, headline] => examples::records(headline, batches::encode(name)?)?,
        ["schema", name] => examples::schema(name)?,
        ["batch layout"] => return batch_layout(values),
        ["tags in use"] => tags_in_use(),
        _ => return None,
    };
    Some(vec![block])
}

fn parse_version(text: &str) -> Option<i16> {
    text.strip_prefix('v')?.parse().ok()
}

fn batch_layout(values: SampleValues) -> Option<Vec<Block>> {
    let BatchPage { intro, facts, batch } = BatchPage::new(&CATALOG, values)?;
    let rows = facts.into_iter().map(|(name, value)| vec![name.to_owned(), value]).collect();
    Some(vec![Block::Text(intro), Block::Table(vec!["Property", "Value"], rows), Block::Example(Box::new(batch))])
}

fn tags_in_use() -> Block {
    let mut rows = Vec::new();
    for schema in CATALOG.schemas().filter(|schema| matches!(schema.kind, SchemaKind::Request | SchemaKind::Response)) {
        add_tags(&mut rows, &schema.name, schema.valid, &schema.fields);
        for common_struct in &schema.common {
            add_tags(&mut rows, &schema.name, schema.valid, &common_struct.fields);
        }
    }
    rows.sort();
    Block::Table(vec!["Message", "Versions", "Tag", "Field"], rows)
}

/// Adds a row for each tagged field, at any depth. `parent` has the versions in which the enclosing struct exists.
fn add_tags(rows: &mut Vec<Vec<String>>, message: &str, parent: VersionRange, fields: &[SchemaField]) {
    for field in fields {
        let versions = field.versions.intersect(parent);
        if let Some(tag) = field.tag {
            let tagged = field.tagged.intersect(versions);
            rows.push(vec![message.to_owned(), tagged.to_string(), tag.to_string(), field.name.to_string()]);
        }
        add_tags(rows, message, versions, &field.fields);
    }
}
