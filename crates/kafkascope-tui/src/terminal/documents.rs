//! Shows one document after another on the same terminal, and pasted bytes above them.

use std::io;
use std::num::NonZeroUsize;
use std::sync::atomic::{AtomicBool, Ordering};
use std::thread;

use kafkascope_index::MessageIndex;
use kafkascope_traffic::capture::Captures;

use super::{Exit, Screen};
use crate::app::App;
use crate::document::Document;
use crate::draw::theme::Theme;
use crate::{Options, Subject};

/// What all documents are shown with.
pub(super) struct Browser<'a, 'p> {
    pub(super) screen: &'a mut Screen,
    /// Those of the first input.
    pub(super) options: &'a Options<'p>,
    pub(super) theme: Theme,
    pub(super) jobs: NonZeroUsize,
}

/// Why the user no longer sees a document.
pub(super) enum End<'p> {
    /// The user has quit, or this signal has arrived.
    Quit(Option<i32>),
    Replaced(Document<'p>),
}

impl<'p> Browser<'_, 'p> {
    /// Runs a UI until it ends, with the bytes that are pasted meanwhile above it.
    pub(super) fn browse(&mut self, app: &mut App<'_, 'p>) -> io::Result<End<'p>> {
        let mut exit = self.screen.handle_events(app)?;
        loop {
            let pasted = match exit {
                Exit::End(end) => return Ok(end),
                Exit::Covered(pasted) => pasted,
            };
            exit = self.with_app(Document::Bytes(None, pasted), |browser, above| {
                above.cover(app);
                browser.screen.handle_events(above)
            })?;
            match exit {
                Exit::End(End::Quit(None)) => {}
                // Only the UI below knows whether something would be lost.
                Exit::End(End::Replaced(document)) => app.leave_for(document),
                // Further pasted bytes take the place of the previous ones.
                Exit::End(End::Quit(Some(_))) | Exit::Covered(_) => continue,
            }
            exit = self.screen.handle_events(app)?;
        }
    }

    /// Shows a document and those that replace it. Returns the signal that has ended the last one.
    pub(super) fn browse_all(
        &mut self,
        mut document: Document<'p>,
        mut notice: Option<String>,
    ) -> io::Result<Option<i32>> {
        loop {
            let end = self.with_app(document, |browser, app| {
                if let Some(notice) = notice.take() {
                    app.fail(notice);
                }
                browser.browse(app)
            })?;
            match end {
                End::Quit(signal) => return Ok(signal),
                End::Replaced(next) => document = next,
            }
        }
    }

    /// Calls a function with a new UI for a document, whose threads end afterwards.
    fn with_app<T>(&mut self, document: Document<'p>, run: impl FnOnce(&mut Self, &mut App<'_, 'p>) -> T) -> T {
        let (name, path, captures, pasted) = match document {
            Document::Capture(path, captures) => (path.display().to_string(), Some(path), Some(captures), None),
            Document::Bytes(path, pasted) => (pasted.name.clone(), path, None, Some(pasted)),
        };
        let first = &self.options.subject;
        let subject = Subject {
            name,
            has_keys: first.has_keys,
            searches: first.searches.clone(),
            inputs: first.inputs.iter().cloned().chain(path).collect(),
            is_forced: first.is_forced,
            ..Subject::default()
        };
        let options = Options { subject, pasted, follow: false, filter: None, ..self.options.clone() };
        let index = MessageIndex::new(options.decoding.catalog).with_jobs(Some(self.jobs));
        let stop = AtomicBool::new(false);
        thread::scope(|scope| {
            match captures {
                Some(captures) => _ = scope.spawn(|| options.input.index(&index, *captures, &stop)),
                // The UI always has an index. Without a capture, that is empty and complete.
                None => options.input.index(&index, Captures::new(), &stop),
            }
            let (mut app, _) = App::new(&options, self.theme, &index, scope);
            let outcome = run(self, &mut app);
            stop.store(true, Ordering::Relaxed);
            outcome
        })
    }
}
