//! The terminal UI: a list of messages above a tree of fields and their bytes.
//!
//! [`App`](app::App) is the state. Keys change it through one table of [actions](crate::config::action), and drawing
//! shows it. Everything that can take long runs as [`jobs`] on other threads, so the UI always responds.

use std::path::PathBuf;

use kafkascope_analysis::filter::Filter;
use kafkascope_analysis::zone::Zone;
use kafkascope_protocol::dissect::DecodeOptions;

use crate::config::Config;

mod app;
mod draw;
mod input;
mod jobs;
mod message;
mod panes;
mod proxy_info;
mod terminal;
mod views;

pub(crate) use proxy_info::ProxyInfo;
pub(crate) use terminal::{prepare, run};

#[cfg(test)]
mod tests;

/// What the UI shows.
#[derive(Debug, Clone, Default)]
pub(crate) struct Subject {
    /// Name of the capture.
    pub(crate) name: String,
    /// Whether a key log was given.
    pub(crate) has_keys: bool,
    /// Name of the file that live packets are saved to.
    pub(crate) recording: Option<String>,
    /// The input can't be read again, so the messages are lost when the UI ends.
    pub(crate) is_transient: bool,
    /// Files that the user can't save to because they are in use.
    pub(crate) inputs: Vec<PathBuf>,
    /// Set if the packets are those of a proxy. Saved files are then private.
    pub(crate) proxy: Option<ProxyInfo>,
}

/// Options of the UI.
#[derive(Debug)]
pub(crate) struct Options<'p> {
    /// What to show.
    pub(crate) subject: Subject,
    /// How records are decoded.
    pub(crate) decoding: DecodeOptions<'p>,
    /// Whether to use colors.
    pub(crate) colored: bool,
    /// Whether to follow the newest message from the start.
    pub(crate) follow: bool,
    /// The filter to start with.
    pub(crate) filter: Option<Filter>,
    /// The user's settings.
    pub(crate) config: Config,
    /// Time zone for display.
    pub(crate) zone: Zone,
}
