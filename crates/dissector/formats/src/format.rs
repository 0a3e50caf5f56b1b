//! What all output formats have in common.

use std::fmt;
use std::io::{self, Write};

use kafkascope_pipeline::{self as pipeline, Input, Renderer, Report, Summary};
use kafkascope_protocol::dissect::DecodeOptions;
use kafkascope_query::zone::Zone;

use super::time_format::TimeFormat;

/// An output format for messages.
pub struct Format {
    /// Name for `--format`.
    pub name: &'static str,
    /// Help text.
    pub about: &'static str,
    /// It combines requests with responses.
    pub has_exchanges: bool,
    /// Writes the selected messages, and flushes only after complete ones.
    pub write: for<'p> fn(Input<'_, 'p>, &FormatOptions<'p>, &mut dyn Write) -> io::Result<Summary>,
}

impl fmt::Debug for Format {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str(self.name)
    }
}

/// Options for all formats. Each format uses those that apply to it.
#[derive(Debug, Clone)]
#[expect(clippy::struct_excessive_bools, reason = "independent properties")]
pub struct FormatOptions<'p> {
    /// How to decode records and nested payloads.
    pub decoding: DecodeOptions<'p>,
    /// Time zone for display.
    pub zone: Zone,
    /// Time column of the list.
    pub time: TimeFormat,
    /// Width of the terminal; None for files and pipes.
    pub width: Option<usize>,
    /// A terminal gets the text, even if its width is unknown. It would act on control characters.
    pub reaches_terminal: bool,
    pub color: bool,
    /// Don't wrap notes. For records: show all of them.
    pub verbose: bool,
    /// Results are read while the input grows, so they shouldn't be held back.
    pub is_live: bool,
}

impl<'p> FormatOptions<'p> {
    /// The options for a file: no colors, and no limit on the width.
    pub fn plain(decoding: DecodeOptions<'p>, zone: Zone) -> Self {
        Self {
            decoding,
            zone,
            time: TimeFormat::default(),
            width: None,
            reaches_terminal: false,
            color: false,
            verbose: false,
            is_live: false,
        }
    }
}

/// Writes each message as the text that a renderer makes of it. `renderer` is called once for each thread.
pub(super) fn write_text<'p, R: Renderer<'p, Part = Vec<u8>>>(
    input: Input<'_, 'p>,
    renderer: impl Fn() -> R,
    out: &mut dyn Write,
) -> io::Result<Summary> {
    pipeline::run(input, &mut TextReport { renderer, out })
}

struct TextReport<'o, F> {
    renderer: F,
    out: &'o mut dyn Write,
}

impl<'p, F: Fn() -> R, R: Renderer<'p, Part = Vec<u8>>> Report<'p> for TextReport<'_, F> {
    type Renderer = R;

    fn renderer(&self) -> R {
        (self.renderer)()
    }

    fn merge(&mut self, part: &mut Vec<u8>) -> io::Result<()> {
        self.out.write_all(part)?;
        part.clear();
        Ok(())
    }

    fn flush(&mut self) -> io::Result<()> {
        self.out.flush()
    }
}
