//! Quitting, which asks first if messages would be lost.

use kafkascope_config::action::Action;
use kafkascope_config::keys::{Key, Pressed};
use kafkascope_slice::Level;

use super::{App, Mode, Request};
use crate::input::prompt::Question;
use crate::jobs::messages::MessageList;
use crate::jobs::save::{Pending, SaveFormat, Selection};

/// What was saved of a capture that can't be read again.
#[derive(Debug, Clone, Copy, Default)]
pub(super) struct Leaving {
    /// Number of messages that are being saved, if all are.
    pub(super) saving: u64,
    saved: u64,
    /// Quit when they are saved.
    pub(super) on_success: bool,
}

impl App<'_, '_> {
    pub(super) fn leave(&mut self) {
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
