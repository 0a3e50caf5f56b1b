//! Writes each message, record or row: as a line, a tree, JSON, CSV, Parquet or a capture. It also reads that JSON again.
//!
//! This crate is a part of kafkascope, and has no stable API of its own.
#![expect(missing_docs, reason = "it has no users outside of the workspace")]

pub mod aligned;
pub mod capture_notes;
pub mod colors;
pub mod document;
pub mod encoded_capture;
pub mod escape;
pub mod exchanges;
pub mod fold;
pub mod format;
pub mod grouping;
pub mod hex_dump;
pub mod json_document;
pub mod json_input;
pub mod list;
mod message_trees;
pub mod ndjson;
pub mod packets;
pub mod records;
pub mod rows;
pub mod shorten;
pub mod slice;
pub mod tables;
pub mod time_format;
pub mod tls_notes;
pub mod tree_json;
pub mod tree_text;

/// Formats of `export` and `live --export`.
///
/// To add a format, write a module with a `FORMAT` and a [`Renderer`](kafkascope_pipeline::Renderer), like
/// [`ndjson`], and list it here. The accepted values of `--format` come from this table.
pub static EXPORT_FORMATS: &[&format::Format] = &[&ndjson::FORMAT, &tree_json::FORMAT];
