//! Writes messages, tables, statistics and findings in all formats.

pub mod colors;
pub(crate) mod escape;
pub(crate) mod exchanges;
pub(crate) mod findings;
pub(crate) mod format;
pub mod hex_dump;
pub(crate) mod html;
pub mod list;
pub mod ndjson;
pub(crate) mod records;
pub mod reference_page;
pub(crate) mod rows;
pub(crate) mod sheet;
pub(crate) mod stats;
pub(crate) mod tables;
pub(crate) mod time_format;
pub(crate) mod tls_notes;
pub mod tree_json;
pub(crate) mod tree_text;

/// Formats of `export` and `live --export`.
///
/// To add a format, write a module with a `FORMAT` and a [`Renderer`](kafkascope_analysis::pipeline::Renderer), like
/// [`ndjson`], and list it here. The accepted values of `--format` and the menu of the terminal UI come from this
/// table.
pub(crate) static EXPORT_FORMATS: &[&format::Format] = &[&ndjson::FORMAT, &tree_json::FORMAT];
