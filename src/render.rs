//! Formats decoded messages as JSON and as annotated trees.

pub(crate) mod encoding;
pub mod json;
pub mod regions;
pub mod schema_text;
pub(crate) mod token_text;
pub(crate) mod tree_formatter;
pub(crate) mod tree_text;
