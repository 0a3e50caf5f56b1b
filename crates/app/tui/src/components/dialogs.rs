//! Prompts, menus and questions: they get the keys while they are open.

use kafkascope_config::action::{Action, Motion, ViewKind};
use kafkascope_config::keys::{Key, Keymap, Pressed};
use kafkascope_formats::slice::Level;
use kafkascope_os::history::FilterHistory;
use kafkascope_protocol::dissect::DecodeOptions;
use kafkascope_query::filter::Filter;
use kafkascope_query::zone::Zone;

use super::context::Context;
use super::mode::Mode;
use super::request::{
    DialogRequest, InputRequest, InspectorRequest, ListRequest, Request, Requests, TablesRequest, ask_file_name, fail,
    notify,
};
use crate::Options;
use crate::input::command::{self, Command};
use crate::input::completion::Completion;
use crate::input::place::Offset;
use crate::input::prompt::{History, Input, Prompt, Question};
use crate::input::seen::{Collector, SeenValues};
use crate::input::typeahead::Deferred;
use crate::input_progress::InputProgress;
use crate::jobs::save::SaveFormat;
use crate::jobs::worker::{Worker, Workers};
use crate::leave_request::LeaveRequest;
use crate::panes::buttons::unbound_hint;
use crate::panes::menu::{Menu, MenuInput};
use crate::panes::save_dialog::Choice;
use crate::saving::Save;

pub(crate) struct Dialogs {
    mode: Mode,
    /// The position of the selected entry, while the mode is a menu.
    selected_entry: usize,
    history: History,
    /// Values that occur in the capture, as suggestions for filters.
    seen: SeenValues,
    collector: Worker<(), SeenValues>,
    decoding: DecodeOptions<'static>,
    zone: Zone,
}

impl Dialogs {
    pub(crate) fn new(options: &Options, workers: &Workers) -> Self {
        let mut collector = Collector::default();
        let mut history = History::default();
        for filter in options.history.iter().flat_map(FilterHistory::load) {
            history.add(Question::Filter, &filter);
        }
        Self {
            mode: Mode::Normal,
            selected_entry: 0,
            history,
            seen: SeenValues::default(),
            collector: workers.add("collecting suggestions", move |index, (), context| {
                context.reply(collector.update(index, || context.is_cancelled()));
            }),
            decoding: options.decoding,
            zone: options.zone.clone(),
        }
    }

    /// Gives a key to an open dialog that is no menu, or else looks up its action. The keymap remembers the start of a sequence.
    pub(crate) fn press(&mut self, key: Key, keymap: &mut Keymap, input: &InputProgress) -> Requests {
        match (std::mem::replace(&mut self.mode, Mode::Normal), key.letter()) {
            (Mode::Normal, _) => press_bound(key, keymap),
            (Mode::Help(mut help), _) => {
                if help.press(key, keymap) {
                    Mode::Help(help).into()
                } else {
                    Requests::none()
                }
            }
            (Mode::Prompt(mut prompt), _) => {
                let input = prompt.press(key);
                self.continue_prompt(prompt, input)
            }
            (Mode::FileName(mut prompt, save), _) => match prompt.press(key) {
                Input::Edited => Mode::FileName(prompt, save).into(),
                Input::Entered(name) => {
                    self.history.add(prompt.question, &name);
                    InputRequest::SaveAs(Box::new(save), name.trim().to_owned()).into()
                }
                Input::Cancelled => Requests::none(),
            },
            (Mode::Replace(target, save), Some('y' | 'Y')) => InputRequest::Save(Box::new(save), target).into(),
            (Mode::Replace(..), _) => notify("not saved"),
            (Mode::Leave(request), _) => self.confirm_leaving(request, key, keymap, input),
            (Mode::SetMark, Some(letter)) if letter.is_alphanumeric() => ListRequest::SetMark(letter).into(),
            (Mode::SetMark, Some(_)) => notify(format!("no mark was set, because {key} isn't a letter")),
            (Mode::GoToMark, Some(letter)) => ListRequest::GoToMark(letter).into(),
            (Mode::Compare, Some(letter)) => InspectorRequest::CompareWith(letter).into(),
            _ => Requests::none(),
        }
    }

    /// Keeps a prompt open, answers it or drops it, as the user's input asks.
    fn continue_prompt(&mut self, prompt: Prompt, input: Input) -> Requests {
        match input {
            Input::Edited => self.open_prompt(prompt),
            Input::Entered(text) => return self.answer(prompt.question, text),
            Input::Cancelled => {}
        }
        Requests::none()
    }

    /// Gives a key to the open menu. One that it doesn't know leaves it open, so that the next keys can't go astray.
    pub(crate) fn press_in_menu(&mut self, key: Key, menu: &Menu, keymap: &Keymap) -> Requests {
        match menu.meaning_of(key, self.selected_entry, keymap) {
            MenuInput::Move(motion) => self.selected_entry = menu.moved(self.selected_entry, motion),
            MenuInput::Choose(letter) => return self.choose(letter, menu),
            MenuInput::Close => self.close(),
            MenuInput::Unknown => return notify(format!("the menu has no {key}; Esc closes it")),
        }
        Requests::none()
    }

    /// Chooses an entry of the open menu or, without one, of the list above the `:` line.
    pub(crate) fn click_entry(&mut self, position: usize, menu: Option<&Menu>) -> Requests {
        if let Some(menu) = menu {
            return menu.letter_at(position).map_or_else(Requests::none, |letter| self.choose(letter, menu));
        }
        let Mode::Prompt(mut prompt) = std::mem::replace(&mut self.mode, Mode::Normal) else { return Requests::none() };
        let input = prompt.choose(position);
        self.continue_prompt(prompt, input)
    }

    /// Handles a step of the wheel, which moves the help by some lines, and the selection in a menu by one entry.
    pub(crate) fn scroll(&mut self, motion: Motion, lines: u64, menu: Option<&Menu>) {
        if let Some(menu) = menu {
            self.selected_entry = menu.moved(self.selected_entry, motion);
        } else if let Mode::Help(help) = &mut self.mode {
            for _ in 0..lines {
                help.scroll(motion);
            }
        }
    }

    /// Asks for what a letter of the open menu stands for.
    fn choose(&mut self, letter: char, menu: &Menu) -> Requests {
        match std::mem::replace(&mut self.mode, Mode::Normal) {
            // It stays open, so that several columns can be chosen.
            Mode::ColumnMenu => {
                self.mode = Mode::ColumnMenu;
                self.selected_entry = menu.position_of(letter).unwrap_or_default();
                ListRequest::ToggleColumn(letter).into()
            }
            Mode::CopyMenu => InspectorRequest::Copy(letter).into(),
            Mode::TableCopyMenu => TablesRequest::Copy(letter).into(),
            Mode::ConditionMenu { conditions, is_excluded } => {
                match conditions.iter().find(|(key, _)| *key == letter) {
                    Some((_, condition)) => ListRequest::NarrowFilter(condition.filter(is_excluded)).into(),
                    None => Requests::none(),
                }
            }
            Mode::SaveMenu => Request::ChooseWhatToSave(letter).into(),
            Mode::SaveChangedCopyMenu => InspectorRequest::SaveChangedCopy(letter).into(),
            Mode::Save(dialog) => match dialog.choose(letter) {
                Choice::Ask(dialog) => Mode::Save(dialog).into(),
                Choice::Done { save, name } => ask_file_name(save, Question::File, name),
            },
            _ => Requests::none(),
        }
    }

    /// Adds pasted text to the open prompt, or else opens the bytes in it.
    pub(crate) fn paste(&mut self, text: String) -> Requests {
        match &mut self.mode {
            Mode::Prompt(prompt) | Mode::FileName(prompt, _) => {
                prompt.paste(&text);
                self.suggest();
            }
            Mode::Help(help) => help.paste(&text),
            Mode::Normal => return InputRequest::OpenPaste(text).into(),
            _ => {}
        }
        Requests::none()
    }

    pub(crate) fn handle(&mut self, request: DialogRequest) {
        match request {
            DialogRequest::Open(mode) => {
                self.mode = *mode;
                self.selected_entry = 0;
            }
            DialogRequest::Ask(question) => self.open_prompt(self.history.prompt(question, "")),
            DialogRequest::EditFilter(text) => {
                self.open_prompt(self.history.prompt(Question::Filter, &text));
                self.collector.start(());
            }
            DialogRequest::CorrectFilter(text) => {
                let mut prompt = self.history.prompt(Question::Filter, &text);
                prompt.is_selected = false;
                self.open_prompt(prompt);
            }
            DialogRequest::RememberFilter(text) => self.history.add(Question::Filter, &text),
            DialogRequest::AskFileName { save, question, proposal } => {
                self.mode = Mode::FileName(self.history.prompt(question, &proposal), *save);
            }
        }
    }

    fn open_prompt(&mut self, prompt: Prompt) {
        self.mode = Mode::Prompt(prompt);
        self.suggest();
    }

    /// Answers the open question with the text that was typed after the name of its action.
    pub(crate) fn give_answer(&mut self, text: String) -> Requests {
        match &mut self.mode {
            Mode::Help(help) => help.search(&text),
            Mode::Prompt(prompt) => {
                let question = prompt.question;
                self.close();
                return self.answer(question, text);
            }
            // The action has said why it asks nothing.
            _ => {}
        }
        Requests::none()
    }

    fn answer(&mut self, question: Question, text: String) -> Requests {
        self.history.add(question, &text);
        match question {
            Question::Message | Question::Offset | Question::Element => run_command(question, text.trim()),
            Question::Search => Request::Search(text).into(),
            Question::Value | Question::Bytes => InspectorRequest::Change(text.trim().to_owned()).into(),
            Question::Filter => Request::UndoableFilter(ListRequest::EnterFilter(text.trim().to_owned())).into(),
            // These belong to a dialog of their own.
            Question::File | Question::LargeFile => Requests::none(),
        }
    }

    /// Handles the answer to the question whether to save before leaving.
    fn confirm_leaving(&self, request: LeaveRequest, key: Key, keymap: &mut Keymap, input: &InputProgress) -> Requests {
        let level = if self.decoding.show_secrets { Level::None } else { Level::Secrets };
        let format = match key.letter() {
            Some('s' | 'w') => SaveFormat::Packets(level),
            Some('d') if input.is_decrypted() => SaveFormat::Pcapng(level),
            _ => {
                let quits = matches!(keymap.press(key), Pressed::Action(Action::Quit | Action::Cancel));
                return if quits { InputRequest::LeaveUnsaved(request).into() } else { Requests::none() };
            }
        };
        ask_file_name(Save::Last(format, request), Question::File, "capture.pcapng")
    }

    /// Updates what the prompt shows while a filter or a command is typed.
    fn suggest(&mut self) {
        let Mode::Prompt(prompt) = &mut self.mode else { return };
        if prompt.question.takes_commands() && prompt.completion.selected.is_none() {
            prompt.completion = command::completion(prompt.parts().0, prompt.question == Question::Offset);
        } else if prompt.question == Question::Filter {
            let catalog = self.decoding.catalog;
            prompt.error = Filter::parse_for_messages_or_records(prompt.text(), catalog, &self.zone).err();
            if prompt.completion.selected.is_none() {
                prompt.completion = Completion::new(prompt.parts().0, catalog, &self.seen);
            }
        }
    }

    pub(crate) fn take_seen_values(&mut self) {
        for values in self.collector.replies() {
            self.seen = values;
            self.suggest();
        }
    }

    pub(crate) fn lay_out(&mut self, context: &Context) {
        if let Mode::Help(help) = &mut self.mode {
            help.lay_out(&context.keymap, context.subject.proxy.as_ref(), context.window, context.theme);
        }
    }

    pub(crate) fn close(&mut self) {
        self.mode = Mode::Normal;
    }

    pub(crate) fn mode(&self) -> &Mode {
        &self.mode
    }

    pub(crate) fn selected_entry(&self) -> usize {
        self.selected_entry
    }

    /// Whether keys go into a line of text.
    pub(crate) fn is_typing(&self) -> bool {
        match &self.mode {
            Mode::Prompt(_) | Mode::FileName(..) => true,
            Mode::Help(help) => help.is_typing(),
            _ => false,
        }
    }

    /// Whether the `:` line is open.
    pub(crate) fn takes_command(&self) -> bool {
        matches!(&self.mode, Mode::Prompt(prompt) if prompt.question.takes_commands())
    }
}

fn press_bound(key: Key, keymap: &mut Keymap) -> Requests {
    match keymap.press(key) {
        Pressed::Action(action) => Request::Submit(action).into(),
        // Esc has only cancelled a sequence of keys.
        Pressed::Unbound if !keymap.is_bound(key, Action::Escape) => notify(unbound_hint(&key.to_string(), keymap)),
        Pressed::Unbound | Pressed::Pending => Requests::none(),
    }
}

/// Asks for what was typed after `:`.
fn run_command(question: Question, text: &str) -> Requests {
    if text.is_empty() {
        return Requests::none();
    }
    let in_bytes = question == Question::Offset;
    match Command::parse(text, in_bytes) {
        Ok(Command::Run(action)) => Request::Submit(action).into(),
        Ok(Command::Answer(action, answer)) => {
            Requests::from(Request::Defer(Deferred::Answer(answer.to_owned()))).and(Request::Submit(action))
        }
        Ok(Command::Table(heading)) => Requests::from(InspectorRequest::CloseOverlay)
            .and(TablesRequest::Show(ViewKind::Overview))
            .and(TablesRequest::GoToTable(heading)),
        Ok(Command::Theme(background)) => Request::SetTheme(background).into(),
        Ok(Command::OpenFile(path)) => InputRequest::OpenFile(path.to_owned()).into(),
        Ok(Command::AskBroker(url)) => InputRequest::AskBroker(url.to_owned()).into(),
        Ok(Command::Place) if question == Question::Element && !Offset::is_offset(text, false) => {
            InspectorRequest::GoToElement(text.to_owned()).into()
        }
        Ok(Command::Place) => {
            Requests::from(InspectorRequest::CloseOverlay).and(Request::GoTo { text: text.to_owned(), in_bytes })
        }
        Err(error) => fail(error),
    }
}
