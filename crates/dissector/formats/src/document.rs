//! The writers of a [`Document`](kafkascope_document::Document) and its tables, one for each format.

pub mod cell;
pub mod csv;
pub mod fit;
pub mod json;
pub mod markdown;
#[cfg(test)]
mod tests;
pub mod text;
