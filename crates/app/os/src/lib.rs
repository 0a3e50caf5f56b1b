//! Output files, the history of filters, signals, the line of progress, and limits of the process.
//!
//! This crate is a part of kafkascope, and has no stable API of its own.
#![expect(missing_docs, reason = "it has no users outside of the workspace")]
#![allow(rustdoc::private_intra_doc_links, reason = "its documentation is read with the private items")]

pub mod files;
pub mod history;
pub mod notes;
pub mod process;
pub mod progress;
pub mod signals;
