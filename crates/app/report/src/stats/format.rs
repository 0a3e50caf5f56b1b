//! The output formats of `stats`.

use std::io::{self, Write};

use clap::ValueEnum;
use kafkascope_document::Document;
use kafkascope_formats::colors::Colors;
use kafkascope_formats::document::{markdown, text};
use kafkascope_formats::format::FormatOptions;

/// Output formats of `stats`.
#[derive(Debug, Clone, Copy, PartialEq, Eq, ValueEnum)]
pub enum StatsFormat {
    /// Aligned tables
    Text,
    /// One object per row
    Json,
    /// Comma-separated values; needs `--by` or `--interval`
    Csv,
    /// Tables in Markdown
    Markdown,
}

impl StatsFormat {
    /// Writes a document in one of the two formats for people. In files and pipes, text has all columns.
    pub(super) fn write_document(
        self,
        document: &Document,
        options: &FormatOptions<'_>,
        out: &mut dyn Write,
    ) -> io::Result<()> {
        let text = if self == Self::Markdown {
            markdown::write(document)
        } else {
            text::write(document, options.width.unwrap_or(usize::MAX), Colors { enabled: options.color })
        };
        out.write_all(text.as_bytes())
    }
}
