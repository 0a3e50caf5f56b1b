//! Formats messages and decoded trees as text, JSON and pcapng.

#[cfg(feature = "cli")]
pub mod colors;
#[cfg(feature = "cli")]
pub(crate) mod encoding;
#[cfg(feature = "cli")]
pub(crate) mod escape;
#[cfg(feature = "cli")]
pub(crate) mod exchanges;
#[cfg(feature = "cli")]
pub(crate) mod findings;
#[cfg(feature = "cli")]
pub(crate) mod format;
#[cfg(feature = "cli")]
pub mod hex_dump;
pub mod json;
#[cfg(feature = "cli")]
pub mod list;
#[cfg(feature = "cli")]
pub(crate) mod names;
#[cfg(feature = "cli")]
pub mod ndjson;
#[cfg(feature = "cli")]
pub mod pcapng;
#[cfg(feature = "cli")]
pub mod reference_page;
#[cfg(feature = "cli")]
pub mod regions;
#[cfg(feature = "cli")]
pub(crate) mod repeated;
#[cfg(feature = "cli")]
pub mod schema_text;
#[cfg(feature = "cli")]
pub(crate) mod stats;
#[cfg(feature = "cli")]
pub mod summary;
pub mod table;
#[cfg(feature = "cli")]
pub(crate) mod tables;
#[cfg(feature = "cli")]
pub(crate) mod tls_notes;
pub(crate) mod token_text;
pub mod tree_formatter;
#[cfg(feature = "cli")]
pub mod tree_json;
pub mod tree_text;
pub(crate) mod units;
#[cfg(feature = "cli")]
pub mod zone;

/// Formats of `export` and `live --export`.
///
/// To add a format, write a module with a `FORMAT` and a [`Renderer`](crate::pipeline::Renderer), like [`ndjson`], and
/// list it here. The accepted values of `--format` and the menu of the terminal UI come from this table.
#[cfg(feature = "cli")]
pub(crate) static EXPORT_FORMATS: &[&format::Format] = &[&ndjson::FORMAT, &tree_json::FORMAT];
