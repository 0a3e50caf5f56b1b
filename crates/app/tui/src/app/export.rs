//! Copying fields and saving messages.

use std::sync::Arc;

use kafkascope_base::units::counted;
use kafkascope_os::files::{Readers, Replace};

use super::typeahead::LATEST_PACKETS;
use super::{App, Mode};
use crate::event::Effect;
use crate::input::prompt::Question;
use crate::input::typeahead::Deferred;
use crate::input_progress::CatchingUp;
use crate::jobs::copying::{CopyJob, CopyReply, Copyable};
use crate::jobs::messages::MessageList;
use crate::jobs::save::{Content, SaveFormat, Selection};
use crate::jobs::target::Target;
use crate::leave_request::LeaveRequest;
use crate::message::copy::{Copied, MAX_CLIPBOARD, RAW_BYTES, Source, copy, copy_menu};
use crate::message::unsent::UnsentFormat;
use crate::panes::save_dialog::{Choice, SaveDialog, Secrecy};
use crate::panes::view::AnyView;
use crate::saving::{Finished, Save};
use crate::terminal::clipboard::Delivery;

impl App {
    pub(super) fn open_copy_menu(&mut self) {
        if self.has_fields() {
            self.mode = Mode::CopyMenu;
        }
    }

    /// The selected range of bytes, or else the selected field. The viewer hides the range.
    pub(super) fn copy_source(&self, view: &AnyView<'_>) -> Source {
        let range = view.hex.selection().filter(|_| !self.reading.is_open());
        range.map_or(Source::Node(view.tree.selected()), Source::Range)
    }

    /// Copies the selection in a form of the menu; with a capital letter, to a file.
    pub(super) fn copy(&mut self, letter: char) {
        let form = letter.to_ascii_lowercase();
        let Some(view) = self.message.shown() else { return };
        let source = self.copy_source(view);
        if !copy_menu(source, self.message.packet.is_some()).iter().any(|(known, _)| *known == form) {
            return self.notify(format!("the menu has no {letter}; nothing was copied"));
        }
        let is_file = letter != form || form == RAW_BYTES;
        if let Some(number) = self.message.packet {
            let json = |_| Err("a packet has no JSON".to_owned());
            return self
                .deliver(copy(form, (&view.message, &format!("packet-{number}")), source, json, is_file), is_file);
        }
        let Some(message) = self.message.view.as_ref().map(|view| Arc::clone(&view.message)) else { return };
        let what = match form {
            'm' if !message.is_as_sent() => Copyable::Unsent(message, UnsentFormat::Ndjson),
            'm' if self.sorting.rows.is_empty() => Copyable::Message(message.number),
            'm' => Copyable::Selected(self.sorting.rows.iter().copied().collect()),
            _ => Copyable::Part { message, part: source, form },
        };
        self.copying.start(CopyJob { what, is_file });
    }

    pub(super) fn take_copied(&mut self) {
        if let Some(CopyReply { copied, is_file }) = self.copying.result() {
            self.deliver(copied, is_file);
        }
    }

    /// Copies to the clipboard, or asks for a file name.
    pub(crate) fn deliver(&mut self, copied: Result<Copied, String>, is_file: bool) {
        let copied = match copied {
            Ok(copied) => copied,
            Err(error) => return self.fail(error),
        };
        if is_file || copied.content.len() > MAX_CLIPBOARD {
            let question = if is_file { Question::File } else { Question::LargeFile };
            let name = copied.file_name.clone();
            self.ask_file_name(Save::Content(Content::Copied(copied)), question, &name);
        } else {
            // A number of bytes would be taken for the size of the field.
            let characters = String::from_utf8_lossy(&copied.content).chars().count() as u64;
            let what = format!("{} ({})", copied.what, counted(characters, "character", "characters"));
            self.effects.push(Effect::Copy { what, content: copied.content });
        }
    }

    /// Says where a copy has gone, as far as that is known.
    pub(crate) fn report_copy(&mut self, what: &str, delivery: Delivery) {
        self.notify(match delivery {
            Delivery::Clipboard => format!("copied {what}"),
            Delivery::TmuxBuffer => format!("copied {what} to tmux's buffer"),
            Delivery::Unconfirmed => format!("sent {what} to the terminal (OSC 52); not all terminals accept that"),
        });
    }

    pub(super) fn open_save_menu(&mut self) {
        if self.selected().is_some() {
            self.mode = Mode::SaveMenu;
        } else if self.input.packets() > 0 && self.list.len() == 0 {
            // Without messages, the packets may show why there are none.
            self.mode = Mode::Save(SaveDialog::only_packets(self.secrecy()));
        }
    }

    /// Whether saving is about a changed copy. A table may cover that.
    pub(super) fn saves_changed_copy(&self) -> bool {
        self.message.has_changed_copy() && !self.is_in_table()
    }

    /// Whether the menu has a letter in the shown view.
    pub(super) fn can_save(&self, letter: char) -> bool {
        match letter {
            // The others would save the original, while the copy is on the screen.
            _ if self.saves_changed_copy() => letter == 'm',
            't' => !self.views.shown.is_list(),
            'a' => self.list.len() > 0,
            's' | 'm' | 'e' | 'c' => self.views.shown.is_list() || self.views.opened.is_some(),
            _ => false,
        }
    }

    /// Selects what to save by a letter of the menu.
    pub(super) fn select_messages(&mut self, letter: char) {
        if !self.can_save(letter) {
            return self.notify(format!("the menu has no {letter}; nothing was saved"));
        }
        if letter == 't' {
            return self.save_table();
        }
        if self.saves_changed_copy() {
            self.mode = Mode::SaveChangedCopyMenu;
            return;
        }
        let Some(number) = self.selected() else { return };
        let some = |numbers| Some(Selection::Messages(MessageList::of(numbers)));
        let (selection, name) = match letter {
            'm' => (some(vec![number]), format!("message-{number}")),
            'e' => {
                let mut exchange: Vec<u64> = [number].into_iter().chain(self.index.counterpart(number)).collect();
                exchange.sort_unstable();
                let name = format!("exchange-{}", exchange.first().unwrap_or(&number));
                (some(exchange), name)
            }
            's' if !self.sorting.rows.is_empty() => {
                (some(self.sorting.rows.iter().copied().collect()), "selected".to_owned())
            }
            'c' => {
                let Some(entry) = self.index.entry(number) else { return };
                (Some(Selection::Connection(entry.connection)), format!("connection-{}", entry.connection.0))
            }
            'a' => {
                let name = if self.filter.text.is_some() { "filtered" } else { "messages" };
                (None, name.to_owned())
            }
            _ => return self.notify("no messages are selected; Space selects them"),
        };
        self.mode = Mode::Save(SaveDialog::new(selection, name, self.secrecy()));
    }

    fn secrecy(&self) -> Secrecy {
        // Secrets that went through a proxy are only saved with `--show-secrets`.
        let allows_secrets = self.subject.proxy.is_none() || self.decoding.show_secrets;
        Secrecy { allows_secrets, is_decrypted: self.input.is_decrypted() }
    }

    /// Saves a changed copy in the format with this letter.
    pub(super) fn save_changed_copy(&mut self, letter: char) {
        let (Some(copy), Some(format)) = (self.message.message(), UnsentFormat::with_letter(letter)) else {
            return self.notify(format!("the menu has no {letter}; nothing was saved"));
        };
        self.copying.start(CopyJob { what: Copyable::Unsent(Arc::clone(copy), format), is_file: true });
    }

    pub(super) fn select_format(&mut self, dialog: SaveDialog, letter: char) {
        match dialog.choose(letter) {
            Choice::Ask(dialog) => self.mode = Mode::Save(dialog),
            Choice::Done { save, name } => self.ask_file_name(save, Question::File, &name),
        }
    }

    /// Saves under the name that the user has entered, or asks whether to replace that file.
    pub(super) fn save_as(&mut self, save: Save, name: &str) {
        match self.target(&save, name) {
            Ok(target) if target.exists => self.mode = Mode::Replace(target, save),
            Ok(target) => self.save(save, target),
            Err(error) => self.fail(error),
        }
    }

    fn target(&self, save: &Save, name: &str) -> Result<Target, String> {
        let is_capture = save.format().is_some_and(SaveFormat::is_capture);
        let mut target = Target::new(name, &self.subject.inputs, Replace::new(is_capture, self.subject.is_forced))?;
        if is_capture || self.subject.proxy.is_some() {
            target.readers = Readers::Owner;
        }
        if let Some(format) = save.format() {
            target.note_format(&format.name());
        } else if matches!(save, Save::Content(Content::Table(_))) {
            target.note_format("csv");
        }
        Ok(target)
    }

    pub(super) fn save(&mut self, save: Save, target: Target) {
        let needs_latest =
            matches!(save, Save::Listed(_) | Save::Content(Content::Messages(Selection::Connection(_), _)));
        // A last save ends the input instead.
        let catching_up = if needs_latest { self.input.catch_up(self.clock.now()) } else { None };
        self.save_when_ready(save, target, catching_up);
    }

    /// Starts a save, or defers it. Returns whether it has started.
    pub(super) fn save_when_ready(&mut self, save: Save, target: Target, catching_up: Option<CatchingUp>) -> bool {
        let is_listed = |messages| self.filter.parsed.is_none() || self.filter.progress >= messages;
        let obstacle = match self.saves.target() {
            Some(_) => Some("the previous save"),
            None => (!self.input.has_caught_up(catching_up, &self.clock, is_listed)).then_some(LATEST_PACKETS),
        };
        if let Some(what) = obstacle {
            self.wait(what, Deferred::Save(Box::new(save), target, catching_up));
            return false;
        }
        self.notify(format!("saving to {target}"));
        self.saves.start(save, target, &self.list.messages, self.filter.parsed.as_ref(), &self.input);
        true
    }

    /// Returns whether a save was running.
    pub(super) fn cancel_save(&mut self) -> bool {
        let Some(target) = self.saves.cancel() else { return false };
        self.notify(format!("cancelled saving to {target}"));
        true
    }

    pub(super) fn take_saved(&mut self) {
        let was_awaited = self.saves.leave_request().is_some() || self.typeahead.has_save();
        match self.saves.update(&self.input, &self.clock) {
            Some(Finished::Saved(outcome, then)) => {
                self.notify(&outcome);
                if let Some(leave_request) = then {
                    self.leave(LeaveRequest { saved: Some(outcome), ..leave_request });
                }
            }
            Some(Finished::Failed(error)) => {
                // The waiting keys count on a success, and would hide the error.
                if was_awaited {
                    self.typeahead.clear();
                }
                self.fail(error);
            }
            None => {}
        }
    }
}
