//! Prompts, menus and questions: they get the keys while they are open.

use kafkascope_config::action::Action;
use kafkascope_config::keys::{Key, Pressed};

use super::App;
use crate::draw::layout::Pane;
use crate::input::command::Command;
use crate::input::place::Offset;
use crate::input::prompt::{Input, Prompt, Question};
use crate::jobs::target::Target;
use crate::leave_request::LeaveRequest;
use crate::message::condition::Condition;
use crate::message::pattern::Pattern;
use crate::panes::buttons::unbound_hint;
use crate::panes::help::Help;
use crate::panes::save_dialog::SaveDialog;
use crate::saving::Save;
use crate::views::ViewKind;

/// What keys do. A dialog owns all that it is about, so closing it leaves nothing behind.
pub(crate) enum Mode {
    /// Their bindings apply.
    Normal,
    /// The next letter sets a mark or goes to it.
    Mark {
        go: bool,
    },
    /// The next letter is the mark to compare with.
    Compare,
    Prompt(Prompt),
    Help(Help),
    CopyMenu,
    TableCopyMenu,
    ColumnMenu,
    /// Asks which condition to add to the filter, or (true) to exclude.
    ConditionMenu(Vec<(char, Condition)>, bool),
    SaveMenu,
    /// Asks for the format of the selected messages.
    Save(SaveDialog),
    /// Asks for the format of a changed copy.
    SaveChangedCopyMenu,
    /// Asks whether to lose a live capture.
    Leave(LeaveRequest),
    /// Asks for the name of a file.
    FileName(Prompt, Save),
    /// Asks whether to replace a file.
    Replace(Target, Save),
}

impl App {
    pub(super) fn press(&mut self, key: Key) {
        self.notice = None;
        match (std::mem::replace(&mut self.mode, Mode::Normal), key.letter()) {
            (Mode::Normal, _) => self.press_bound(key),
            (Mode::Help(mut help), _) => {
                if help.press(key, &mut self.keymap) {
                    self.mode = Mode::Help(help);
                }
            }
            (Mode::Prompt(mut prompt), _) => match prompt.press(key) {
                Input::Edited => {
                    self.mode = Mode::Prompt(prompt);
                    self.suggest();
                }
                Input::Entered(text) => self.answer(prompt.question, text),
                Input::Cancelled => {}
            },
            (Mode::FileName(mut prompt, save), _) => match prompt.press(key) {
                Input::Edited => self.mode = Mode::FileName(prompt, save),
                Input::Entered(name) => {
                    self.history.add(prompt.question, &name);
                    self.save_as(save, name.trim());
                }
                Input::Cancelled => {}
            },
            (Mode::Replace(target, save), Some('y' | 'Y')) => self.save(save, target),
            (Mode::Replace(..), _) => self.notify("not saved"),
            (Mode::Leave(leave_request), _) => self.confirm_leaving(leave_request, key),
            (Mode::Mark { go }, Some(letter)) => self.mark(letter, go),
            (Mode::Compare, Some(letter)) => self.compare_with(letter),
            (Mode::CopyMenu, Some(letter)) => self.copy(letter),
            (Mode::ColumnMenu, Some(letter)) => self.toggle_column(letter),
            (Mode::TableCopyMenu, Some(letter)) => self.copy_from_table(letter),
            (Mode::ConditionMenu(conditions, is_excluded), Some(letter)) => {
                if let Some((_, condition)) = conditions.iter().find(|(key, _)| *key == letter) {
                    self.add_condition(condition, is_excluded);
                }
            }
            (Mode::SaveMenu, Some(letter)) => self.select_messages(letter),
            (Mode::SaveChangedCopyMenu, Some(letter)) => self.save_changed_copy(letter),
            (Mode::Save(dialog), Some(letter)) => self.select_format(dialog, letter),
            // Other keys close a menu.
            (_, None) => {}
        }
    }

    fn press_bound(&mut self, key: Key) {
        match self.keymap.press(key) {
            Pressed::Action(action) => _ = self.submit(action),
            // Esc has only cancelled a sequence of keys.
            Pressed::Unbound if !self.keymap.is_bound(key, Action::Escape) => {
                self.notify(unbound_hint(&key.to_string(), &self.keymap));
            }
            Pressed::Unbound | Pressed::Pending => {}
        }
    }

    /// Adds pasted text to the open prompt, or else opens the bytes in it.
    pub(super) fn insert(&mut self, text: String) {
        match &mut self.mode {
            Mode::Prompt(prompt) | Mode::FileName(prompt, _) => {
                prompt.paste(&text);
                self.suggest();
            }
            Mode::Help(help) => help.paste(&text),
            Mode::Normal => self.open_paste(text),
            _ => {}
        }
    }

    pub(super) fn ask(&mut self, question: Question, proposal: &str) {
        self.mode = Mode::Prompt(self.history.prompt(question, proposal));
        self.suggest();
    }

    pub(super) fn ask_file_name(&mut self, save: Save, question: Question, proposal: &str) {
        self.mode = Mode::FileName(self.history.prompt(question, proposal), save);
    }

    pub(super) fn answer(&mut self, question: Question, text: String) {
        self.history.add(question, &text);
        match question {
            Question::Message | Question::Offset | Question::Element => self.run_command(question, text.trim()),
            Question::Search if text.is_empty() && self.is_in_table() => self.search_table(None, true),
            Question::Search if text.is_empty() => self.search_next(true),
            Question::Search => match Pattern::parse(&text, self.panes.focus == Pane::Hex) {
                Ok(pattern) if self.reading.viewer.is_some() => {
                    let found = self.reading.viewer.as_mut().map(|viewer| viewer.search(&text, &pattern));
                    match found {
                        Some(Err(error)) => self.fail(error),
                        found => self.notify(found.and_then(Result::ok).unwrap_or_default()),
                    }
                }
                Ok(pattern) if self.is_in_table() => self.search_table(Some((text, pattern)), true),
                Ok(pattern) => {
                    self.search.pattern = Some((text, pattern));
                    self.search_first();
                }
                Err(error) => self.fail(error),
            },
            Question::Value | Question::Bytes => self.change(text.trim()),
            Question::Filter => self.filter_in_place(|app| app.enter_filter(text.trim())),
            // These belong to a dialog of their own.
            Question::File | Question::LargeFile => {}
        }
    }

    /// Does what was typed after `:`.
    fn run_command(&mut self, question: Question, text: &str) {
        if text.is_empty() {
            return;
        }
        let in_bytes = question == Question::Offset;
        match Command::parse(text, in_bytes) {
            Ok(Command::Run(action)) => _ = self.submit(action),
            Ok(Command::Answer(action, answer)) => self.submit_with_answer(action, answer),
            Ok(Command::Table(heading)) => {
                self.reading.close();
                self.show(ViewKind::Overview);
                self.views.reports.go_to_table(heading);
            }
            Ok(Command::Theme(background)) => self.switch_theme(Some(background)),
            Ok(Command::OpenFile(path)) => self.open_file(path),
            Ok(Command::Place) if question == Question::Element && Offset::parse(text, false).is_none() => {
                self.go_to_element(text);
            }
            Ok(Command::Place) => {
                self.reading.close();
                self.submit_place(text.to_owned(), in_bytes);
            }
            Err(error) => self.fail(error),
        }
    }
}
