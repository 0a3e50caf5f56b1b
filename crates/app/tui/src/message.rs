//! The selected message or packet: its fields and their texts.

pub(crate) mod condition;
pub(crate) mod copy;
pub(crate) mod dissection;
pub(crate) mod matches;
pub(crate) mod node_info;
pub(crate) mod offsets;
pub(crate) mod readings;
pub(crate) mod unsent;
pub(crate) mod value_text;

pub(crate) use kafkascope_inspect::search::pattern;
