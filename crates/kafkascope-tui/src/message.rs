//! The selected message: its fields and their texts.

pub(crate) mod alignment;
pub(crate) mod condition;
pub(crate) mod contents;
pub(crate) mod copy;
pub(crate) mod decoded;
pub(crate) mod node_info;
pub(crate) mod node_path;
pub(crate) mod pattern;
pub(crate) mod readings;
pub(crate) mod value_text;
