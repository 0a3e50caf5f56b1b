//! Choosing what to save and where, and starting the save when the messages for it are there.

use kafkascope_os::files::{Readers, Replace};

use super::{Input, LATEST_PACKETS};
use crate::Subject;
use crate::components::context::Context;
use crate::components::list::List;
use crate::components::mode::Mode;
use crate::components::request::{Request, Requests, TablesRequest, fail, nothing_listed, notify};
use crate::input::typeahead::Deferred;
use crate::input_progress::CatchingUp;
use crate::jobs::messages::MessageList;
use crate::jobs::save::{Content, SaveFormat, Selection};
use crate::jobs::target::Target;
use crate::leave_request::LeaveRequest;
use crate::panes::menu::Menu;
use crate::panes::save_dialog::{SaveDialog, Secrecy};
use crate::saving::{Finished, Save};

const MENU: [(char, &str); 6] = [
    ('t', "this table as CSV"),
    ('s', "the selected messages"),
    ('m', "this message"),
    ('e', "this request and its response"),
    ('c', "this connection"),
    ('a', "all listed messages"),
];

/// What the screen offers for saving.
#[derive(Debug, Clone, Copy)]
pub(crate) enum Savable {
    /// All else would save the original, while the copy is on the screen.
    ChangedCopy,
    Captured {
        has_table: bool,
        has_selected_message: bool,
        has_selected_rows: bool,
        has_listed_messages: bool,
        has_cleared_messages: bool,
    },
}

impl Savable {
    pub(crate) fn menu(self) -> Menu {
        match self {
            Self::ChangedCopy => Menu::new("Save", [('m', "this changed copy")])
                .with_note("Return to the original to save captured messages"),
            Self::Captured { has_cleared_messages, .. } => {
                let entry = |(letter, text)| match letter {
                    'a' if has_cleared_messages => (letter, "all listed messages, and the cleared ones"),
                    _ => (letter, text),
                };
                Menu::new("Save", MENU.into_iter().filter(|(letter, _)| self.has(*letter)).map(entry))
                    .with_note("The copy menu saves raw bytes")
            }
        }
    }

    /// Whether the menu has a letter.
    fn has(self, letter: char) -> bool {
        let Self::Captured {
            has_table,
            has_selected_message,
            has_selected_rows,
            has_listed_messages,
            has_cleared_messages,
        } = self
        else {
            return letter == 'm';
        };
        match letter {
            't' => has_table,
            'a' => has_listed_messages || has_cleared_messages,
            's' => has_selected_message && has_selected_rows,
            'm' | 'e' | 'c' => has_selected_message,
            _ => false,
        }
    }
}

impl Input {
    pub(super) fn open_save_menu(&self, context: &Context, list: &List) -> Requests {
        if list.selected().is_some() || list.filter().cleared.is_some() {
            return Mode::SaveMenu.into();
        }
        if self.progress.packets() > 0 && list.len() == 0 {
            // Without messages, the packets may show why there are none.
            return nothing_listed().and(Mode::Save(SaveDialog::only_packets(self.secrecy(context))));
        }
        nothing_listed()
    }

    /// Selects what to save by a letter of the menu.
    pub(crate) fn choose_what_to_save(
        &self,
        letter: char,
        savable: Savable,
        context: &Context,
        list: &List,
    ) -> Requests {
        if letter == 't' {
            return TablesRequest::Save.into();
        }
        if matches!(savable, Savable::ChangedCopy) {
            return Mode::SaveChangedCopyMenu.into();
        }
        if letter == 'a' {
            let name = if list.filter().typed.is_some() { "filtered" } else { "messages" };
            return Mode::Save(SaveDialog::new(None, name.to_owned(), self.secrecy(context))).into();
        }
        let Some(number) = list.selected() else { return nothing_listed() };
        let some = |numbers| Some(Selection::Messages(MessageList::of(numbers)));
        let (selection, name) = match letter {
            'm' => (some(vec![number]), format!("message-{number}")),
            'e' => {
                let mut exchange: Vec<u64> = [number].into_iter().chain(context.index.counterpart(number)).collect();
                exchange.sort_unstable();
                let name = format!("exchange-{}", exchange.first().unwrap_or(&number));
                (some(exchange), name)
            }
            's' => (some(list.selected_rows().iter().copied().collect()), "selected".to_owned()),
            'c' => {
                let Some(entry) = context.index.entry(number) else { return Requests::none() };
                (Some(Selection::Connection(entry.connection)), format!("connection-{}", entry.connection.0))
            }
            _ => return Requests::none(),
        };
        Mode::Save(SaveDialog::new(selection, name, self.secrecy(context))).into()
    }

    fn secrecy(&self, context: &Context) -> Secrecy {
        // Secrets that went through a proxy are only saved with `--show-secrets`.
        let allows_secrets = context.subject.proxy.is_none() || context.decoding.show_secrets;
        Secrecy { allows_secrets, is_decrypted: self.progress.is_decrypted() }
    }

    /// Saves under the name that the user has entered, or asks whether to replace that file.
    pub(super) fn save_as(&mut self, save: Save, name: &str, context: &Context, list: &List) -> Requests {
        match target_of(&save, name, &context.subject) {
            Ok(target) if target.exists => Mode::Replace(target, save).into(),
            Ok(target) => self.save(save, target, context, list),
            Err(error) => fail(error),
        }
    }

    pub(super) fn save(&mut self, save: Save, target: Target, context: &Context, list: &List) -> Requests {
        let needs_latest =
            matches!(save, Save::Listed(_) | Save::Content(Content::Messages(Selection::Connection(_), _)));
        // A last save ends the input instead.
        let catching_up = if needs_latest { self.progress.catch_up(context.clock.now()) } else { None };
        self.save_when_ready(save, target, catching_up, context, list)
    }

    /// Starts a save, or waits for the previous one and for the latest messages.
    pub(crate) fn save_when_ready(
        &mut self,
        save: Save,
        target: Target,
        catching_up: Option<CatchingUp>,
        context: &Context,
        list: &List,
    ) -> Requests {
        let filter = list.filter();
        let is_listed = |messages| !filter.worker.is_busy() || filter.progress >= messages;
        let obstacle = match self.saves.target() {
            Some(_) => Some("the previous save"),
            None => (!self.progress.has_caught_up(catching_up, &context.clock, is_listed)).then_some(LATEST_PACKETS),
        };
        if let Some(what) = obstacle {
            return Request::Wait(what, Deferred::Save(Box::new(save), target, catching_up)).into();
        }
        let notice = notify(format!("saving to {target}"));
        let all = MessageList::all(&context.index);
        let listed = if filter.cleared.is_some() { &all } else { list.messages() };
        self.saves.start(save, target, listed, filter.typed.as_ref(), &self.progress);
        notice
    }

    /// Stops the running save together with what was to follow it. Returns `None` if none is running.
    pub(crate) fn cancel_save(&mut self) -> Option<Requests> {
        Some(notify(format!("cancelled saving to {}", self.saves.cancel()?)))
    }

    /// Says how a save has ended. `has_next_save` is set if another one waits for that.
    pub(crate) fn take_saved(&mut self, has_next_save: bool, context: &Context) -> Requests {
        let was_awaited = self.saves.leave_request().is_some() || has_next_save;
        match self.saves.update(&self.progress, &context.clock) {
            Some(Finished::Saved(outcome, Some(request))) => {
                notify(&outcome).and(Request::Leave(LeaveRequest { saved: Some(outcome), ..request }))
            }
            Some(Finished::Saved(outcome, None)) => notify(outcome),
            // The waiting keys count on a success, and would hide the error.
            Some(Finished::Failed(error)) if was_awaited => fail(error).and(Request::DropWaitingKeys),
            Some(Finished::Failed(error)) => fail(error),
            None => Requests::none(),
        }
    }

    /// From now on, outcomes are kept for the end of the program, and nothing follows a save.
    pub(crate) fn keep_outcomes(&mut self) {
        self.saves.keep_outcomes();
    }

    pub(crate) fn take_outcomes(&mut self) -> Vec<Result<String, String>> {
        self.saves.take_outcomes()
    }
}

fn target_of(save: &Save, name: &str, subject: &Subject) -> Result<Target, String> {
    let is_capture = save.format().is_some_and(SaveFormat::is_capture);
    let mut target = Target::new(name, &subject.inputs, Replace::new(is_capture, subject.is_forced))?;
    if is_capture || subject.proxy.is_some() {
        target.readers = Readers::Owner;
    }
    if let Some(format) = save.format() {
        target.note_format(&format.name());
    } else if matches!(save, Save::Content(Content::Table(_))) {
        target.note_format("csv");
    }
    Ok(target)
}
