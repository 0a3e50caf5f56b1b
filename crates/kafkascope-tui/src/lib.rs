//! The terminal UI: a list of messages above a tree of fields and their bytes.
//!
//! [`App`](app::App) is the state. Keys change it through one table of [actions](kafkascope_config::action), and drawing
//! shows it. Everything that can take long runs as [`jobs`] on other threads, so the UI always responds.
//!
//! This crate is a part of kafkascope, and has no stable API of its own.
#![allow(missing_docs, reason = "it has no users outside of the workspace")]
#![allow(rustdoc::private_intra_doc_links, reason = "its documentation is read with the private items")]

use std::path::PathBuf;
use std::sync::Arc;

use kafkascope_config::Config;
use kafkascope_live::{Relay, Switch};
use kafkascope_protocol::dissect::DecodeOptions;
use kafkascope_query::filter::Filter;
use kafkascope_query::zone::Zone;

mod app;
mod document;
mod draw;
mod input;
mod jobs;
mod ladder;
mod message;
mod panes;
mod pasted;
mod proxy_info;
mod shell;
mod table;
mod terminal;
mod views;

pub use document::{Document, InputOptions};
pub use pasted::Pasted;
pub use proxy_info::ProxyInfo;
pub use shell::{FirstInput, run};
pub use terminal::prepare;

#[cfg(test)]
mod tests;

/// What the UI shows.
#[derive(Debug, Clone, Default)]
pub struct Subject {
    /// Name of the capture.
    pub name: String,
    /// Whether a key log was given.
    pub has_keys: bool,
    /// How far the searches of that key log have got.
    pub searches: kafkascope_traffic::stream::Searches,
    /// Set if live packets are saved.
    pub recording: Option<RecordingInfo>,
    /// Stops a live capture, and starts it again.
    pub switch: Option<Switch>,
    /// The input can't be read again, so the messages are lost when the UI ends.
    pub is_transient: bool,
    /// Files that the user can't save to because they are in use.
    pub inputs: Vec<PathBuf>,
    /// Captures and key logs may be replaced by other kinds of files.
    pub is_forced: bool,
    /// Set if the packets are those of a proxy. Saved files are then private.
    pub proxy: Option<ProxyInfo>,
}

/// The recording of `-w`, which doesn't depend on the UI.
#[derive(Debug, Clone)]
pub struct RecordingInfo {
    /// Name of its file or ring.
    pub name: String,
    /// Says whether it is running, and how many of its packets the UI has missed.
    pub relay: Relay,
}

/// Options of the UI.
#[derive(Debug, Clone)]
pub struct Options<'p> {
    /// What to show.
    pub subject: Subject,
    /// Bytes to list instead of the messages of the index, which is empty then.
    pub pasted: Option<Arc<Pasted<'p>>>,
    /// How further files and pasted text are read.
    pub input: InputOptions,
    /// How records are decoded.
    pub decoding: DecodeOptions<'p>,
    /// Whether to use colors.
    pub colored: bool,
    /// Whether to follow the newest message from the start.
    pub follow: bool,
    /// The filter to start with.
    pub filter: Option<Filter>,
    /// The user's settings.
    pub config: Config,
    /// Time zone for display.
    pub zone: Zone,
}
