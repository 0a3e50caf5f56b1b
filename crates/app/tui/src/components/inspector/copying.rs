//! Copying fields, bytes and messages to the clipboard or to a file.

use std::sync::Arc;

use kafkascope_base::text::sanitize;
use kafkascope_base::units::counted;

use super::Inspector;
use crate::components::list::List;
use crate::components::mode::Mode;
use crate::components::request::{Requests, ask_file_name, fail};
use crate::event::Effect;
use crate::input::prompt::Question;
use crate::jobs::copying::{CopyJob, CopyReply, Copyable};
use crate::jobs::save::Content;
use crate::message::copy::{Copied, MAX_CLIPBOARD, RAW_BYTES, Source, copy, copy_menu};
use crate::message::unsent::UnsentFormat;
use crate::panes::menu::Menu;
use crate::panes::view::AnyView;
use crate::saving::Save;

impl Inspector {
    pub(super) fn open_copy_menu(&self, list: &List) -> Requests {
        self.refuse_without_fields(list).unwrap_or_else(|| Mode::CopyMenu.into())
    }

    pub(crate) fn copy_menu(&self) -> Option<Menu> {
        let view = self.panes.shown()?;
        let source = self.copy_source(view);
        let title = format!("Copy {}", sanitize(&source.label(&view.message)));
        let items = copy_menu(source, self.panes.packet.is_some());
        let capitals: Vec<char> = items.iter().map(|(letter, _)| letter.to_ascii_uppercase()).collect();
        Some(Menu::new(title, items).with_other_letters(capitals).with_note("A capital letter saves to a file instead"))
    }

    /// The selected range of bytes, or else the selected row. The viewer hides the range.
    fn copy_source(&self, view: &AnyView<'_>) -> Source {
        let row = view.tree.cursor();
        match (view.hex.selection(), row.span(&view.message)) {
            (Some(range), _) if !self.has_overlay() => Source::Range(range),
            (_, Some(range)) if row.is_run() => Source::Range(range),
            _ => Source::Node(row.node),
        }
    }

    /// Copies the selection in a form of the menu; with a capital letter, to a file.
    pub(super) fn copy(&mut self, letter: char, list: &List) -> Requests {
        let form = letter.to_ascii_lowercase();
        let Some(view) = self.panes.shown() else { return Requests::none() };
        let source = self.copy_source(view);
        let is_file = letter != form || form == RAW_BYTES;
        if let Some(number) = self.panes.packet {
            let json = |_| Err("a packet has no JSON".to_owned());
            return deliver(copy(form, (&view.message, &format!("packet-{number}")), source, json, is_file), is_file);
        }
        let Some(message) = self.panes.message().cloned() else { return Requests::none() };
        let what = match form {
            'm' if !message.is_as_sent() => Copyable::Unsent(message, UnsentFormat::Ndjson),
            'm' if list.selected_rows().is_empty() => Copyable::Message(message.number),
            'm' => Copyable::Selected(list.selected_rows().iter().copied().collect()),
            _ => Copyable::Part { message, part: source, form },
        };
        self.copier.start(CopyJob { what, is_file });
        Requests::none()
    }

    /// Saves a changed copy in the format with this letter.
    pub(super) fn save_changed_copy(&mut self, letter: char) -> Requests {
        let (Some(copy), Some(format)) = (self.panes.message(), UnsentFormat::with_letter(letter)) else {
            return Requests::none();
        };
        self.copier.start(CopyJob { what: Copyable::Unsent(Arc::clone(copy), format), is_file: true });
        Requests::none()
    }

    pub(crate) fn is_copying(&self) -> bool {
        self.copier.is_busy()
    }

    pub(crate) fn take_copied(&mut self) -> Requests {
        let Some(CopyReply { copied, is_file }) = self.copier.result() else { return Requests::none() };
        deliver(copied, is_file)
    }
}

/// Copies to the clipboard, or asks for a file name.
pub(crate) fn deliver(copied: Result<Copied, String>, is_file: bool) -> Requests {
    let copied = match copied {
        Ok(copied) => copied,
        Err(error) => return fail(error),
    };
    if is_file || copied.content.len() > MAX_CLIPBOARD {
        let question = if is_file { Question::File } else { Question::LargeFile };
        let name = copied.file_name.clone();
        return ask_file_name(Save::Content(Content::Copied(copied)), question, name);
    }
    // A number of bytes would be taken for the size of the field.
    let characters = String::from_utf8_lossy(&copied.content).chars().count() as u64;
    let what = format!("{} ({})", copied.what, counted(characters, "character", "characters"));
    Effect::Copy { what, content: copied.content }.into()
}
