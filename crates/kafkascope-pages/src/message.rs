//! Single messages with their trees, for the terminal UI and for the commands that compare or copy them.

pub mod alignment;
pub mod bits;
pub mod change;
pub mod contents;
pub mod decoded;
pub mod dump;
pub mod node_path;
pub mod notation;
pub(crate) mod privacy;
pub mod reader;
