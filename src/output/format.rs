//! The table of export formats.

use std::{fmt, io};

use super::list::time::TimeFormat;
use super::zone::Zone;
use crate::dissect::DecodeOptions;
use crate::files::Output;
use crate::pipeline::{Input, Summary};

/// Formats of `export` and `live --export`.
///
/// To add a format, write a module with a `FORMAT` and a [`Renderer`](crate::pipeline::Renderer), like
/// [`ndjson`](super::ndjson), declare it in `mod.rs` in the same way, and list it here. The options, their help and the
/// menu of the terminal UI are generated from this table.
pub(crate) static EXPORT_FORMATS: &[&Format] = &[&super::ndjson::FORMAT, &super::tree_json::FORMAT];

/// An output format for messages.
pub(crate) struct Format {
    /// Name for `--format`.
    pub(crate) name: &'static str,
    /// Help text.
    pub(crate) about: &'static str,
    /// Writes the selected messages.
    pub(crate) write: for<'p> fn(Input<'_, 'p>, &FormatOptions<'p>, &mut Output) -> io::Result<Summary>,
}

impl fmt::Debug for Format {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str(self.name)
    }
}

/// Options for all formats. Each format uses those that apply to it.
#[derive(Debug, Clone)]
pub(crate) struct FormatOptions<'p> {
    /// How to decode records and nested payloads.
    pub(crate) decoding: DecodeOptions<'p>,
    /// Time zone for display.
    pub(crate) zone: Zone,
    /// Time column of the list.
    pub(crate) time: TimeFormat,
    /// Width of the terminal; None for files and pipes.
    pub(crate) width: Option<usize>,
    pub(crate) color: bool,
    /// Don't truncate notes.
    pub(crate) verbose: bool,
    /// Results are read while the input grows, so they shouldn't be held back.
    pub(crate) is_live: bool,
}
