//! What the user has asked of a comparison.

use clap::ValueEnum;
use kafkascope_formats::colors::Colors;

use crate::html;

/// Output formats of `diff`.
#[derive(Debug, Clone, Copy, PartialEq, Eq, ValueEnum)]
pub enum DiffFormat {
    /// A line per difference
    Text,
    /// One object with all differences
    Json,
    /// For issues and tickets
    Markdown,
    /// A web page
    Html,
}

/// An array of two is before and after.
#[derive(Debug)]
pub struct DiffOptions {
    pub format: DiffFormat,
    /// The names of the captures.
    pub names: [String; 2],
    pub subject: html::Subject,
    /// Leave out no difference.
    pub all: bool,
    pub width: usize,
    pub colors: Colors,
}

pub const SIDES: [&str; 2] = ["before", "after"];
