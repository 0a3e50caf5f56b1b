//! Quitting, or opening something else. Both ask first if messages would be lost.

use kafkascope_config::action::Action;
use kafkascope_config::keys::{Key, Pressed};
use kafkascope_slice::Level;

use super::{App, Mode, Request};
use crate::document::Document;
use crate::input::prompt::Question;
use crate::jobs::messages::MessageList;
use crate::jobs::opening::{Job, Opened};
use crate::jobs::save::{Pending, SaveFormat, Selection};
use crate::jobs::target::typed_path;

/// What was saved of a capture that can't be read again.
#[derive(Debug, Clone, Copy, Default)]
pub(super) struct Leaving {
    /// Number of messages that are being saved, if all are.
    pub(super) saving: u64,
    saved: u64,
    /// Quit when they are saved.
    pub(super) on_success: bool,
}

impl<'p> App<'_, 'p> {
    /// Opens a capture or a file of bytes instead of what is shown, which stays if that fails.
    pub(super) fn open_file(&mut self, path: &str) {
        if path.is_empty() {
            return self.fail("give the name of a file to open");
        }
        self.opening.worker.start(Job::File(typed_path(path)));
        self.notify(format!("opening {path}…"));
    }

    /// Shows the bytes in pasted text above what is shown.
    pub(super) fn open_paste(&mut self, text: &str) {
        self.opening.worker.start(Job::Paste(text.to_owned()));
        self.notify("reading the pasted text…");
    }

    pub(super) fn take_opened(&mut self) {
        let Some(result) = self.opening.take_result() else { return };
        self.notice = None;
        match result {
            Ok(Opened::Instead(document)) => self.leave_for(document),
            Ok(Opened::Above(pasted)) => self.opening.above = Some(pasted),
            Err(error) => self.fail(error),
        }
    }

    /// Like quitting, but the document is shown afterwards.
    pub(crate) fn leave_for(&mut self, document: Document<'p>) {
        self.leave();
        self.opening.next = Some(document);
    }

    pub(super) fn leave(&mut self) {
        self.opening.next = None;
        if self.export.worker.is_busy() {
            return self.fail("still saving; press Ctrl-C to cancel that");
        }
        // A pipe that ended at once is most likely from a file.
        let is_lost = self.subject.is_transient && self.capture.piped.is_live && self.index.len() > self.leaving.saved;
        if is_lost {
            self.mode = Mode::Leave;
        } else {
            self.request = Some(Request::Quit);
        }
    }

    /// Handles the answer to the question whether to save.
    pub(super) fn confirm_leaving(&mut self, key: Key) {
        if matches!(key.letter(), Some('s' | 'w')) {
            let messages = MessageList::all(self.index);
            let level = if self.decoding.show_secrets { Level::None } else { Level::Secrets };
            self.export.pending = Some(Pending::Messages(Selection::Messages(messages), SaveFormat::Pcapng(level)));
            self.leaving.on_success = true;
            self.ask(Question::File, "capture.pcapng");
        } else if matches!(self.keymap.press(key), Pressed::Action(Action::Quit | Action::Cancel)) {
            self.request = Some(Request::Quit);
        }
    }

    /// Called after messages were saved.
    pub(super) fn finish_leaving(&mut self) {
        self.leaving.saved = self.leaving.saved.max(self.leaving.saving);
        if self.leaving.on_success {
            self.request = Some(Request::Quit);
        }
    }
}
