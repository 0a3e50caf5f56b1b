//! Formats decoded messages as JSON and as annotated trees.

pub mod datum;
pub mod encoding;
pub mod json;
mod node_line;
pub mod regions;
pub mod schema_text;
pub mod token_text;
pub mod tree_formatter;
pub mod tree_text;
mod value_lines;
