//! The schemas of messages: the built-in ones, and those of `--schemas`.

use std::collections::BTreeMap;
use std::path::{Path, PathBuf};

use anyhow::{Context, anyhow, bail};
use kafkascope_protocol::protocol::{Catalog, SchemaError};

use super::foreign_options::quoted;
use super::terminal::Terminal;

/// The built-in schemas, overridden by those of `--schemas`.
pub(super) fn load(paths: &[PathBuf], terminal: Terminal) -> anyhow::Result<Catalog> {
    let mut catalog = Catalog::builtin();
    for path in paths {
        catalog.overlay(path).context("cannot use the schemas").map_err(|error| with_tip(error, path))?;
    }
    if let Some((name, version)) = catalog.missing_header() {
        bail!("cannot use the schemas: {name} has header version {version}, which is unknown; add the header's schema");
    }
    note_unknown_attributes(catalog.unknown_attributes(), terminal);
    Ok(catalog)
}

/// `--schemas` is easily taken for the option that decodes records.
fn with_tip(error: anyhow::Error, path: &Path) -> anyhow::Error {
    let format = match path.extension().and_then(|extension| extension.to_str()) {
        Some("avsc") => "avro",
        Some("proto") => "protobuf",
        _ => return error,
    };
    let rule = quoted(&format!("TOPIC={format}:{}", path.display()));
    anyhow!("{error:#}\ntip: --schemas is for Kafka's own messages; for keys and values, use: --decode {rule}")
}

/// Reports the attributes of schema files that were ignored. The same one can be in every file of a newer release.
pub(super) fn note_unknown_attributes<'e>(errors: impl IntoIterator<Item = &'e SchemaError>, terminal: Terminal) {
    let mut by_problem: BTreeMap<&str, (&SchemaError, usize)> = BTreeMap::new();
    for error in errors {
        by_problem.entry(&error.problem).or_insert((error, 0)).1 += 1;
    }
    for (error, count) in by_problem.values().take(10) {
        let times = if *count > 1 { format!(" ({count} times)") } else { String::new() };
        terminal.note(&format!("{error}{times}"));
    }
}
