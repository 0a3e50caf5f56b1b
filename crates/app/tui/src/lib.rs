//! The terminal UI: a list of messages above a tree of fields and their bytes.
//!
//! It is one loop. The [`shell`] turns keys, signals, timers and the results of [`jobs`] into [events](event), passes each
//! to [`Ui::update`](ui::Ui::update), and carries out the effects that come back. Drawing changes nothing. Each open
//! document is an [`App`](app::App), which passes the [actions](kafkascope_config::action) of keys to its [`components`].
//!
//! This crate is a part of kafkascope, and has no stable API of its own.
#![expect(missing_docs, reason = "it has no users outside of the workspace")]
#![allow(rustdoc::private_intra_doc_links, reason = "its documentation is read with the private items")]

use std::path::PathBuf;

use kafkascope_base::units::counted;
use kafkascope_config::Config;
use kafkascope_live::{Listening, Relay, Switch};
use kafkascope_os::history::FilterHistory;
use kafkascope_protocol::dissect::DecodeOptions;
use kafkascope_query::filter::Filter;
use kafkascope_query::zone::Zone;

mod app;
mod clock;
mod components;
mod document;
mod draw;
mod event;
mod following;
mod input;
mod input_progress;
mod jobs;
mod ladder;
mod leave_request;
mod message;
mod navigation;
mod panes;
mod pasted;
mod proxy_info;
mod saving;
mod screen;
mod shell;
mod table;
mod terminal;
mod topic_brokers;
mod ui;
mod views;

pub use document::{Document, FirstInput, InputControl, InputOptions};
pub use event::Exit;
pub use jobs::topic_names::FOLLOWING_INTERVAL;
pub use pasted::Pasted;
pub use proxy_info::ProxyInfo;
pub use shell::{Threads, run};
#[cfg(unix)]
pub use terminal::describe_input;
pub use terminal::prepare;
pub use topic_brokers::TopicBrokers;

#[cfg(test)]
mod tests;

/// The messages of a document.
type Index = kafkascope_index::MessageIndex<'static>;

/// What the UI shows.
#[derive(Debug, Clone, Default)]
pub struct Subject {
    /// Name of the capture.
    pub name: String,
    /// Whether a key log was given.
    pub has_keys: bool,
    /// How far the searches of that key log have got.
    pub searches: kafkascope_traffic::stream::Searches,
    /// The name of the file or ring of `-w`, which doesn't depend on the UI.
    pub recording: Option<String>,
    /// Reads live packets for the recording and for the UI.
    pub relay: Relay,
    /// Stops a live capture, and starts it again.
    pub switch: Option<Switch>,
    /// Set if the packets are those of an interface.
    pub listening: Option<Listening>,
    /// Files that the user can't save to because they are in use.
    pub inputs: Vec<PathBuf>,
    /// Captures and key logs may be replaced by other kinds of files.
    pub is_forced: bool,
    /// Set if the packets are those of a proxy. Saved files are then private.
    pub proxy: Option<ProxyInfo>,
}

impl Subject {
    /// Says that the UI has missed some packets: `7 packets lost`, or `7 packets not shown` if the recording has them.
    pub fn missed(&self, packets: u64) -> String {
        let fate = if self.recording.is_some() { "not shown" } else { "lost" };
        format!("{} {fate}", counted(packets, "packet", "packets"))
    }
}

/// Options of the UI.
#[derive(Debug, Clone)]
pub struct Options {
    /// What to show.
    pub subject: Subject,
    /// How further files and pasted text are read.
    pub input: InputOptions,
    /// How records are decoded.
    pub decoding: DecodeOptions<'static>,
    /// Whether to use colors.
    pub colored: bool,
    /// The filter to start with.
    pub filter: Option<Filter>,
    /// The user's settings.
    pub config: Config,
    /// Where filters are remembered after quitting.
    pub history: Option<FilterHistory>,
    /// Time zone for display.
    pub zone: Zone,
}
