//! What all output formats have in common.

use std::{fmt, io};

use super::list::time::TimeFormat;
use super::zone::Zone;
use crate::dissect::DecodeOptions;
use crate::files::Output;
use crate::pipeline::{Input, Summary};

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
