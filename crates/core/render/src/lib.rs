//! Formats decoded messages as JSON and as annotated trees.
//!
//! This crate is a part of kafkascope, and has no stable API of its own.

pub mod encoding;
pub mod field_tree;
pub mod fields;
pub mod json;
pub mod json_import;
pub mod leaf;
mod node_line;
pub mod regions;
pub mod schema_text;
pub mod token_text;
pub mod tree_formatter;
pub mod tree_text;
mod value_lines;
