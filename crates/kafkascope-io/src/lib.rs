//! What the commands, the terminal UI and the proxy share for reaching files, processes and servers.
//!
//! This crate is a part of kafkascope, and has no stable API of its own.
#![allow(missing_docs, clippy::len_without_is_empty, reason = "it has no users outside of the workspace")]
#![allow(rustdoc::private_intra_doc_links, reason = "its documentation is read with the private items")]

pub mod live;
pub mod notes;
pub mod os;
pub mod registry;
pub mod slice;
pub mod trust;
