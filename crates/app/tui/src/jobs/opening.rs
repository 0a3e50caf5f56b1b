//! Opens files and pasted text in the background.

use std::path::PathBuf;
use std::sync::Arc;
use std::sync::atomic::AtomicBool;

use anyhow::{Context, bail};
use kafkascope_inspect::pasted::{Hints, MAX_INPUT};
use kafkascope_protocol::dissect::DecodeOptions;

use super::task::OPENING;
use super::worker::{Worker, Workers};
use crate::document::{AwaitedDocument, Document, InputOptions};
use crate::leave_request::Next;
use crate::pasted::Pasted;

/// The workers that open documents. Their errors are sentences.
pub(crate) struct Opening {
    /// Waits for the input that the program was started with.
    pub(crate) first: Worker<AwaitedDocument, Result<Document, String>>,
    pub(crate) file: Worker<PathBuf, Result<Document, String>>,
    pub(crate) paste: Worker<String, Result<Document, String>>,
}

impl Opening {
    pub(crate) fn new(input: &InputOptions, decoding: DecodeOptions<'static>, workers: &Workers) -> Self {
        let sentence = |error: anyhow::Error| format!("{error:#}");
        let (file_hints, paste_hints) = (input.hints.clone(), input.hints.clone());
        let pipe_filter = input.pipe_filter.clone();
        Self {
            first: workers.add(OPENING, |_, wait: AwaitedDocument, context| {
                match wait() {
                    // The user has opened something else meanwhile.
                    Ok(Document { control: Some(control), .. }) if context.is_cancelled() => control.close(),
                    document => context.reply(document),
                }
            }),
            file: workers.add(OPENING, move |_, path, context| {
                let stop = Arc::clone(&context.cancelled);
                let document = Document::open(&[path], false, stop, pipe_filter.clone(), &file_hints, decoding);
                context.reply(document.map_err(sentence));
            }),
            paste: workers.add("reading the pasted text", move |_, text: String, context| {
                context.reply(read_paste(&text, &paste_hints, decoding, &context.cancelled).map_err(sentence));
            }),
        }
    }

    /// Takes what the user has asked for, or why it couldn't be opened.
    pub(crate) fn take_next(&mut self) -> Option<Result<Next, String>> {
        if let Some(file) = self.file.result() {
            return Some(file.map(Box::new).map(Next::Instead));
        }
        Some(self.paste.result()?.map(Box::new).map(Next::Above))
    }
}

fn read_paste(
    text: &str,
    hints: &Hints,
    decoding: DecodeOptions<'static>,
    cancelled: &Arc<AtomicBool>,
) -> anyhow::Result<Document> {
    if text.len() as u64 > MAX_INPUT {
        bail!("the pasted text is larger than {} MiB", MAX_INPUT >> 20);
    }
    // Terminals paste the end of a line as the Enter key.
    let input = text.replace("\r\n", "\n").replace('\r', "\n").into_bytes();
    let pasted = Pasted::find("pasted bytes", input, hints, decoding, cancelled);
    Ok(Document::bytes(pasted.context("cannot open the pasted text")?))
}
