//! `kafkascope encode`: messages from JSON, as bytes, source code or a capture.

use std::collections::HashSet;
use std::fs::File;
use std::io::{self, Write};

use anyhow::{Context as _, bail};
use kafkascope_formats::encoded_capture::EncodedCapture;
use kafkascope_formats::json_input::JsonInput;
use kafkascope_inspect::notation::{Listing, Notation};
use kafkascope_protocol::encode::{EncodeError, PlacedMessage};
use kafkascope_protocol::protocol::Catalog;

use super::args::EncodeArgs;
use super::context::Context;
use super::exit::End;
use super::formats::EncodeFormat;
use super::interruption;

pub(super) fn run(arguments: &EncodeArgs, context: &Context) -> anyhow::Result<End> {
    let is_stdout = context.output.file().is_none();
    let catalog = context.input.catalog;
    interruption::handle_signals(None)?;
    let mut input = open(arguments, context)?;
    let mut output = context.output.open()?;
    let mut buffer = Vec::new();
    let mut writer = Writer::new(arguments.format, catalog, &mut buffer);
    let mut warnings = Warnings::default();
    let mut count = 0;
    while let Some(mut source) = input.read()? {
        let mut messages = source.take_encoded(catalog)?;
        if matches!(writer, Writer::Capture(_)) {
            for warning in input.add_times(&source, &mut messages) {
                warnings.print(context, source.first_line(), warning);
            }
        }
        for mut placed in messages {
            count += 1;
            writer.write(&mut buffer, count, &mut placed).map_err(|error| source.locate(&error))?;
            for warning in &placed.message.warnings {
                warnings.print(context, source.first_line(), warning);
            }
            output.write_all(&buffer)?;
            buffer.clear();
        }
        // The next message may depend on the answer to this one.
        if is_stdout {
            output.flush()?;
        }
    }
    if count == 0 {
        bail!("the input has no messages");
    }
    output.publish()?;
    Ok(End::Done)
}

fn open(arguments: &EncodeArgs, context: &Context) -> anyhow::Result<JsonInput<'static>> {
    let path = arguments.source();
    if path.as_os_str() != "-" {
        return File::open(path).and_then(JsonInput::new).with_context(|| format!("cannot read {}", path.display()));
    }
    if context.terminal.stdin.is_terminal() {
        context.terminal.note("reading JSON from standard input");
    }
    JsonInput::new(io::stdin()).context("cannot read standard input")
}

/// Prints each warning once.
#[derive(Default)]
struct Warnings {
    printed: HashSet<String>,
}

impl Warnings {
    /// Warnings about batches contain numbers, so there can be any number of different ones.
    const MAX_REMEMBERED: usize = 10_000;

    fn print(&mut self, context: &Context, line: usize, warning: &str) {
        if self.printed.contains(warning) {
            return;
        }
        context.terminal.note(&format!("line {line}: {warning}"));
        if self.printed.len() < Self::MAX_REMEMBERED {
            self.printed.insert(warning.to_owned());
        }
    }
}

enum Writer<'c> {
    Bytes(Listing),
    Capture(EncodedCapture<'c>),
}

impl<'c> Writer<'c> {
    fn new(format: EncodeFormat, catalog: &'c Catalog, out: &mut Vec<u8>) -> Self {
        let notation = match format {
            EncodeFormat::Raw => None,
            EncodeFormat::Pcapng => return Self::Capture(EncodedCapture::new(catalog, out)),
            EncodeFormat::Hex => Some(Notation::Hex),
            EncodeFormat::Rust => Some(Notation::Rust),
            EncodeFormat::Go => Some(Notation::Go),
            EncodeFormat::Python => Some(Notation::Python),
            EncodeFormat::C => Some(Notation::C),
        };
        Self::Bytes(Listing::new(notation))
    }

    fn write(&mut self, out: &mut Vec<u8>, number: u64, placed: &mut PlacedMessage) -> Result<(), EncodeError> {
        let message = &placed.message;
        match self {
            Self::Bytes(listing) => {
                let about = format!("message {number}: {}", message.label);
                // Only captures have a header that waits in the buffer, so a long text needs no copy.
                *out = listing.entry(number, &about, &message.frame);
            }
            Self::Capture(capture) => capture.write(out, placed)?,
        }
        Ok(())
    }
}
