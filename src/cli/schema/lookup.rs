//! What the `schema` commands share: finding messages by name, and laying out text.

use anyhow::anyhow;
use kafkascope_base::suggest::did_you_mean;
use kafkascope_formats::colors::Colors;
use kafkascope_protocol::protocol::{Catalog, Schema, Side, VersionRange};

/// How text is laid out.
#[derive(Debug, Clone, Copy)]
pub(super) struct Style {
    pub(super) colors: Colors,
    pub(super) width: usize,
}

/// What `schema show` is asked for.
#[derive(Debug, Clone, Copy)]
pub(super) struct Query<'a> {
    pub(super) name: &'a str,
    /// One code of the enumeration `name`.
    pub(super) code: Option<&'a str>,
    pub(super) version: Option<i16>,
    pub(super) json: bool,
}

/// Joins lines to a text.
pub(super) fn joined(lines: &[String]) -> String {
    let mut text = lines.join("\n");
    text.push('\n');
    text
}

/// Resolves a name to messages: a single one, or the request and response of an API.
pub(super) fn messages(catalog: &Catalog, word: &str) -> Vec<String> {
    if let Some(schema) = catalog.schema(word) {
        return vec![schema.name.to_string()];
    }
    let Some(api) = catalog.api_by_name(word) else { return Vec::new() };
    let sides = [Side::Request, Side::Response].into_iter();
    sides.filter_map(|side| catalog.api_schema_name(api.key, side)).map(str::to_owned).collect()
}

/// The schema that has a version of a message.
pub(super) fn schema_for<'c>(catalog: &'c Catalog, name: &str, version: i16) -> anyhow::Result<&'c Schema> {
    let schema = catalog.schema_for(name, version);
    schema.ok_or_else(|| anyhow!("{name} has no version {version}; known versions: {}", catalog.versions(name)))
}

/// The error for an unknown name.
pub(super) fn unknown(catalog: &Catalog, word: &str) -> anyhow::Error {
    let apis = catalog.apis();
    let names = catalog.names().chain(apis.iter().map(|api| api.name.as_str()));
    let enumerations = catalog.enumerations();
    let errors = enumerations.errors().and_then(|id| enumerations.get(id)).into_iter().flat_map(|known| &known.codes);
    let names = names.chain(enumerations.iter().map(|known| known.name.as_str()));
    let hint = did_you_mean(word, names.chain(errors.map(|code| code.name.as_str())));
    anyhow!("unknown message, API, enumeration or error {word:?}{hint} (to list messages: kafkascope schema list)")
}

/// The versions of a message in the user's schemas, else in the newest release, and whether the last one isn't final.
pub(super) fn newest(catalog: &Catalog, name: &str) -> (VersionRange, bool) {
    let row = catalog.releases().row(name).filter(|_| !catalog.is_overridden(name));
    if let Some(cell) = row.and_then(|row| row.cells().next()) {
        return (cell.versions, cell.unstable);
    }
    let unstable = catalog.schema(name).is_some_and(|schema| schema.latest_unstable);
    (catalog.current_versions(name), unstable)
}
