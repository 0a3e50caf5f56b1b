//! Single messages with their trees and bytes: from a capture, pasted, or changed by the user.
//!
//! The terminal UI draws and searches them, and the commands print, compare or copy them.
//!
//! This crate is a part of kafkascope, and has no stable API of its own.
#![expect(missing_docs, reason = "it has no users outside of the workspace")]

pub mod alignment;
pub mod bits;
pub mod change;
pub mod contents;
pub mod decoded;
pub mod dump;
pub mod node_path;
pub mod notation;
pub mod pasted;
pub mod privacy;
pub mod reader;
pub mod search;
