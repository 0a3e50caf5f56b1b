//! Opens files and pasted text in the background.

use std::path::PathBuf;
use std::sync::Arc;
use std::sync::mpsc::Receiver;

use kafkascope_protocol::dissect::DecodeOptions;
use kafkascope_report::pasted::{Hints, MAX_INPUT};

use super::worker::{Threads, Worker};
use crate::document::Document;
use crate::pasted::Pasted;

/// What the user wants to see.
pub(crate) enum Job {
    File(PathBuf),
    Paste(String),
}

/// What has been opened.
pub(crate) enum Opened<'p> {
    /// It takes the place of what is shown.
    Instead(Document<'p>),
    /// It covers what is shown until it is closed.
    Above(Arc<Pasted<'p>>),
}

/// What is being opened, and what is ready for the terminal to show.
pub(crate) struct Opening<'p> {
    pub(crate) worker: Worker<Job, Result<Opened<'p>, String>>,
    /// Delivers the contents of the first input, if that turns out not to be a capture. `None` once it has.
    pub(crate) first_input: Option<Receiver<Arc<Pasted<'p>>>>,
    /// What to show when the UI ends, instead of quitting.
    pub(crate) next: Option<Document<'p>>,
    /// What to show above the UI.
    pub(crate) above: Option<Arc<Pasted<'p>>>,
}

impl<'p> Opening<'p> {
    pub(crate) fn new<'scope>(hints: Hints, decoding: DecodeOptions<'p>, threads: &mut Threads<'scope, '_>) -> Self
    where
        'p: 'scope,
    {
        let worker = threads.spawn(move |job, context| {
            let opened = match job {
                Job::File(path) => Document::open(&path, &hints, decoding, &context.cancelled).map(Opened::Instead),
                Job::Paste(text) if text.len() as u64 > MAX_INPUT => {
                    Err(anyhow::anyhow!("the pasted text is larger than {} MiB", MAX_INPUT >> 20))
                }
                Job::Paste(text) => {
                    // Terminals paste the end of a line as the Enter key.
                    let input = text.replace("\r\n", "\n").replace('\r', "\n").into_bytes();
                    match Pasted::find("pasted bytes", input, &hints, decoding, &context.cancelled) {
                        Ok(pasted) => Ok(Opened::Above(Arc::new(pasted))),
                        Err(error) => Err(error.context("cannot open the pasted text")),
                    }
                }
            };
            context.reply(opened.map_err(|error| format!("{error:#}")));
        });
        Self { worker, first_input: None, next: None, above: None }
    }

    /// Whether the first input has turned out to be bytes without a capture.
    pub(crate) fn has_found_bytes(&self) -> bool {
        self.first_input.is_none()
    }

    /// Takes what has been opened, or why it couldn't be.
    pub(crate) fn take_result(&mut self) -> Option<Result<Opened<'p>, String>> {
        if let Some(pasted) = self.first_input.as_ref().and_then(|receiver| receiver.try_recv().ok()) {
            self.first_input = None;
            return Some(Ok(Opened::Instead(Document::Bytes(None, pasted))));
        }
        self.worker.replies().pop()
    }
}
