//! Quitting, or opening something else. Both wait for a running save, and ask first if messages would be lost.

use std::collections::VecDeque;

use kafkascope_base::units::counted;
use kafkascope_config::action::Action;
use kafkascope_config::keys::{Key, Pressed};
use kafkascope_formats::slice::Level;

use super::typeahead::LATEST_PACKETS;
use super::{App, Mode};
use crate::document::{Contents, Document};
use crate::event::Effect;
use crate::input::prompt::Question;
use crate::input::typeahead::Deferred;
use crate::input_progress::CatchingUp;
use crate::jobs::save::SaveFormat;
use crate::jobs::target::typed_path;
use crate::leave_request::{LeaveRequest, Next, Typed};
use crate::saving::Save;

/// What the user is told if the filter of the command line meets bytes without a capture.
pub(super) const UNUSED_FILTER: &str = "the filter isn't applied, because filtering needs a capture";

impl App {
    /// Opens a capture, a folder, a pipe or a file of bytes instead of what is shown, which stays if that fails.
    pub(super) fn open_file(&mut self, name: &str) {
        let path = typed_path(name);
        if name.is_empty() {
            return self.fail("give the name of a file to open");
        }
        if name == "-" || is_device(&path) {
            return self.fail(format!("cannot open {name}: it isn't a file, a folder or a named pipe"));
        }
        self.opening.file.start(path);
        self.notify(format!("opening {name}…"));
    }

    /// Shows the bytes in pasted text above what is shown.
    pub(super) fn open_paste(&mut self, text: String) {
        self.opening.paste.start(text);
        self.notify("reading the pasted text…");
    }

    pub(super) fn take_opened(&mut self) {
        match self.opening.first.result() {
            Some(Ok(Document { contents: Contents::Captures(captures), control, .. })) => {
                self.input.start(captures, control);
            }
            Some(Ok(bytes)) => self.leave(LeaveRequest::to(Next::Instead(Box::new(bytes)))),
            Some(Err(error)) => self.input.start(Err(error), None),
            None => {}
        }
        match self.opening.take_next() {
            Some(Ok(next)) => {
                self.notice = None;
                self.leave(LeaveRequest::to(next));
            }
            Some(Err(error)) => {
                // The waiting keys were meant for the other document.
                self.typeahead.clear();
                self.fail(error);
            }
            None => {}
        }
    }

    pub(super) fn quit(&mut self) {
        self.leave(LeaveRequest::to(Next::Nothing));
    }

    /// Leaves the document as soon as nothing is lost by that. All ways out of it lead through here.
    pub(crate) fn leave(&mut self, mut leave_request: LeaveRequest) {
        if !matches!(leave_request.next, Next::Nothing) {
            leave_request.typed.extend(self.typeahead.take_typed());
        }
        let only_covers = matches!(leave_request.next, Next::Above(_)) && !self.pasted.is_above;
        if only_covers {
            self.leave_request = Some(leave_request);
            return;
        }
        let Some(leave_request) = self.saves.delay(leave_request) else { return };
        let catching_up = if self.input.is_only_copy() { self.input.catch_up(self.clock.now()) } else { None };
        self.leave_when_ready(leave_request, catching_up);
    }

    /// Leaves, asks first, or defers that until the latest messages show which. Returns whether it is decided.
    pub(super) fn leave_when_ready(&mut self, leave_request: LeaveRequest, catching_up: Option<CatchingUp>) -> bool {
        // In this order, the answer covers all messages that it has waited for.
        let has_caught_up = self.input.has_caught_up(catching_up, &self.clock, |_| true);
        if self.would_lose_input() {
            // Keys that were typed before the question don't answer it.
            self.typeahead.clear();
            self.mode = Mode::Leave(leave_request);
            return true;
        }
        if !has_caught_up && let Some(catching_up) = catching_up {
            self.wait(LATEST_PACKETS, Deferred::Leave(Box::new(leave_request), catching_up));
            return false;
        }
        self.leave_request = Some(leave_request);
        true
    }

    fn would_lose_input(&self) -> bool {
        self.input.is_only_copy() && !self.saves.has_all(&self.input)
    }

    /// Prepares for the end that a signal has asked for. Returns the files that are still being saved, or wait for that.
    pub(crate) fn finish_saves(&mut self) -> Vec<String> {
        self.typeahead.keep_only_saves();
        self.saves.keep_outcomes();
        self.saves.target().into_iter().chain(self.typeahead.targets()).map(ToString::to_string).collect()
    }

    /// What is lost if the document is closed now.
    pub(crate) fn loss(&self) -> Option<String> {
        let lost = match self.index.len() - self.index.forgotten().messages {
            0 => counted(self.index.packet_count(), "captured packet", "captured packets"),
            messages => counted(messages, "captured message", "captured messages"),
        };
        self.would_lose_input().then(|| format!("no file has all of the {lost}"))
    }

    /// Handles the answer to the question whether to save.
    pub(super) fn confirm_leaving(&mut self, leave_request: LeaveRequest, key: Key) {
        let level = if self.decoding.show_secrets { Level::None } else { Level::Secrets };
        let format = match key.letter() {
            Some('s' | 'w') => Some(SaveFormat::Packets(level)),
            Some('d') if self.input.is_decrypted() => Some(SaveFormat::Pcapng(level)),
            _ => None,
        };
        if let Some(format) = format {
            self.ask_file_name(Save::Last(format, leave_request), Question::File, "capture.pcapng");
        } else if matches!(self.keymap.press(key), Pressed::Action(Action::Quit | Action::Cancel)) {
            self.leave_request = Some(leave_request);
        }
    }

    /// Takes the request to leave that nothing delays any more, with all keys that follow it.
    pub(crate) fn take_leave_request(&mut self) -> Option<LeaveRequest> {
        let mut leave_request = self.leave_request.take()?;
        leave_request.typed.extend(self.typeahead.take_typed());
        Some(leave_request)
    }

    /// Takes the keys that were typed for this document, and what the previous one has left to say.
    pub(crate) fn take_over(&mut self, typed: VecDeque<Typed>, notice: Option<String>) {
        self.is_touched |= !typed.is_empty();
        self.typeahead.extend(typed);
        if let Some(notice) = notice {
            self.notify(notice);
        }
    }

    /// What the user has to know when the document is replaced.
    pub(crate) fn what_ends_with_it(&self) -> Option<String> {
        if self.subject.proxy.is_some() {
            return Some("the proxy still forwards, but its traffic is no longer shown or saved".to_owned());
        }
        if let Some(recording) = &self.subject.recording {
            return Some(format!("the recording to {} has ended", recording.name));
        }
        let status = self.input.status();
        let was_no_capture = !self.opening.first.is_busy() && !status.opened && !status.finished;
        (was_no_capture && self.filter.text.is_some()).then(|| UNUSED_FILTER.to_owned())
    }

    /// Ends the input. The work on it ends when the document is dropped.
    pub(crate) fn close(&mut self) -> Vec<Effect> {
        self.input.close();
        self.take_effects()
    }
}

/// Reading a terminal would take the keys from the UI.
#[cfg(unix)]
fn is_device(path: &std::path::Path) -> bool {
    use std::os::unix::fs::FileTypeExt;
    path.metadata().is_ok_and(|about| about.file_type().is_char_device())
}

#[cfg(not(unix))]
fn is_device(_: &std::path::Path) -> bool {
    false
}
