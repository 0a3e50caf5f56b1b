//! Copying fields and saving messages.

use kafkascope_base::units::counted;
use kafkascope_os::files::{Readers, Replace};

use super::{App, Mode, Request};
use crate::input::prompt::Question;
use crate::jobs::messages::MessageList;
use crate::jobs::save::{Pending, SaveFormat, SaveJob, SaveReply, Selection};
use crate::jobs::target::Target;
use crate::message::copy::{Copied, MAX_CLIPBOARD, Source, copy, copy_menu, node_json};
use crate::panes::save_dialog::{Choice, SaveDialog};
use crate::panes::view::AnyView;

impl App<'_, '_> {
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
        let json = |number| self.source.json(number, self.decoding.impatient());
        let (is_file, rows) = (letter != form, &self.sorting.rows);
        let copied = match (self.message.packet, self.message.view.as_ref().map(|view| &view.message)) {
            (Some(number), _) => {
                let json = |_| Err("a packet has no JSON".to_owned());
                copy(form, (&view.message, &format!("packet-{number}")), source, json, is_file)
            }
            (None, None) => return,
            _ if form == 'm' && !rows.is_empty() => {
                rows.iter().copied().map(json).collect::<Result<Vec<_>, _>>().map(|lines| Copied {
                    what: format!("{} as NDJSON", counted(rows.len() as u64, "message", "messages")),
                    file_name: "selected.ndjson".to_owned(),
                    content: lines.concat(),
                })
            }
            (None, Some(message)) if form == 'm' => json(message.number).map(|content| Copied {
                what: format!("message {} as NDJSON", message.number),
                file_name: format!("message-{}.ndjson", message.number),
                content,
            }),
            (None, Some(message)) => {
                let json = |node| Ok(node_json(message, node, &json(message.number)?));
                copy(form, (message, &format!("message-{}", message.number)), source, json, is_file)
            }
        };
        match copied {
            Ok(copied) => self.deliver(copied, is_file),
            Err(error) => self.fail(error),
        }
    }

    /// Copies to the clipboard, or asks for a file name.
    pub(crate) fn deliver(&mut self, copied: Copied, is_file: bool) {
        if is_file || copied.content.len() > MAX_CLIPBOARD {
            self.ask(if is_file { Question::File } else { Question::LargeFile }, &copied.file_name);
            self.export.pending = Some(Pending::Copied(copied));
        } else {
            self.notify(format!("copied {} ({})", copied.what, bytes(copied.content.len())));
            self.request = Some(Request::Copy(copied.content));
        }
    }

    pub(super) fn open_save_menu(&mut self) {
        if self.selected().is_some() {
            self.mode = Mode::SaveMenu;
        }
    }

    /// Whether the menu has a letter in the shown view.
    pub(super) fn can_save(&self, letter: char) -> bool {
        match letter {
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
        if !self.export.worker.is_busy() {
            self.leaving.on_success = false;
        }
        if letter == 't' {
            return self.save_table();
        }
        let Some(number) = self.selected() else { return };
        let some = |numbers| Selection::Messages(MessageList::of(numbers));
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
                (Selection::Connection(entry.connection), format!("connection-{}", entry.connection.0))
            }
            'a' => {
                let name = if self.filter.text.is_some() { "filtered" } else { "messages" };
                (Selection::Messages(self.list.messages.in_capture_order()), name.to_owned())
            }
            _ => return self.notify("no messages are selected; Space selects them"),
        };
        // Secrets that went through a proxy are only saved with `--show-secrets`.
        let allows_secrets = self.subject.proxy.is_none() || self.decoding.show_secrets;
        self.mode = Mode::Save(SaveDialog::new(selection, name, allows_secrets));
    }

    /// The file with the name that the user has entered.
    pub(super) fn target(&self, name: &str) -> Result<Target, String> {
        let is_capture = matches!(self.export.pending, Some(Pending::Messages(_, SaveFormat::Pcapng(_))));
        let mut target = Target::new(name, &self.subject.inputs, Replace::new(is_capture, self.subject.is_forced))?;
        if is_capture || self.subject.proxy.is_some() {
            target.readers = Readers::Owner;
        }
        match &self.export.pending {
            Some(Pending::Messages(_, format)) => target.note_format(&format.name()),
            Some(Pending::Table(_)) => target.note_format("csv"),
            Some(Pending::Copied(_)) | None => {}
        }
        Ok(target)
    }

    pub(super) fn select_format(&mut self, dialog: SaveDialog, letter: char) {
        match dialog.choose(letter) {
            Choice::Ask(dialog) => self.mode = Mode::Save(dialog),
            Choice::Done { selection, format, name } => {
                self.export.pending = Some(Pending::Messages(selection, format));
                self.ask(Question::File, &name);
            }
        }
    }

    /// Saves to the file name that the user has entered.
    pub(super) fn save(&mut self, target: Target) {
        match self.export.pending.take() {
            Some(Pending::Copied(Copied { what, content, .. })) => match target.write(&content) {
                Ok(()) => self.notify(format!("saved {what} to {target} ({})", bytes(content.len()))),
                Err(error) => self.fail(error),
            },
            Some(_) if self.export.worker.is_busy() => {
                self.fail("another export is running; press Ctrl-C to cancel it");
            }
            Some(Pending::Messages(mut selection, format)) => {
                if self.leaving.on_success {
                    selection = Selection::Messages(MessageList::all(self.index));
                }
                self.notify(format!("saving to {target}"));
                self.export.progress = None;
                self.leaving.saving = match &selection {
                    // Tables leave most fields out.
                    _ if matches!(format, SaveFormat::Table(..)) => 0,
                    Selection::Messages(messages) if messages.subset.is_none() => messages.total,
                    _ => 0,
                };
                self.export.worker.start(SaveJob::Messages(selection, format, target));
            }
            Some(Pending::Table(rows)) => {
                self.notify(format!("saving to {target}"));
                (self.export.progress, self.leaving.saving) = (None, 0);
                self.export.worker.start(SaveJob::Table(rows, target));
            }
            None => {}
        }
    }

    pub(super) fn take_save_replies(&mut self) {
        for reply in self.export.worker.replies() {
            match reply {
                SaveReply::Progress(done, all) => self.export.progress = Some((done, all)),
                SaveReply::Done(Ok(text)) => {
                    self.notify(text);
                    self.finish_leaving();
                }
                SaveReply::Done(Err(error)) => {
                    self.leaving.on_success = false;
                    self.fail(error);
                }
            }
        }
    }
}

fn bytes(count: usize) -> String {
    counted(count as u64, "byte", "bytes")
}
