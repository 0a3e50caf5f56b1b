//! Text input in the bottom line.

use crossterm::event::KeyCode;
use kafkascope_base::text::sanitize;
use kafkascope_config::keys::Key;
use kafkascope_query::filter::FilterError;
use tui_input::InputRequest;

use super::completion::Completion;

/// A question and the answer typed so far.
#[derive(Debug)]
pub(crate) struct Prompt {
    pub(crate) question: Question,
    line: tui_input::Input,
    /// The text is selected: typing replaces it.
    pub(crate) is_selected: bool,
    /// Earlier answers, and the one that is being typed while another is shown.
    history: Vec<String>,
    /// Position of the shown answer in the history.
    recalled: usize,
    pub(crate) completion: Completion,
    /// What is wrong with the filter.
    pub(crate) error: Option<FilterError>,
}

/// Maximum number of characters to paste.
const MAX_PASTE: usize = 10_000;

/// What a key did.
#[derive(Debug, PartialEq, Eq)]
pub(crate) enum Input {
    Edited,
    Entered(String),
    Cancelled,
}

/// The subject of a question.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(crate) enum Question {
    /// The `:` line, in which a number is a message.
    Message,
    /// The `:` line in the bytes, where a number is an offset.
    Offset,
    /// The `:` line in the viewer, where a number is the index of an array element.
    Element,
    /// The new value of the selected field, in a copy of the message.
    Value,
    /// The new bytes at the cursor, in such a copy.
    Bytes,
    Search,
    Filter,
    File,
    /// A file for a copy that is too large for the clipboard.
    LargeFile,
}

impl Question {
    /// Whether it is the `:` line.
    pub(crate) fn takes_commands(self) -> bool {
        matches!(self, Self::Message | Self::Offset | Self::Element)
    }

    pub(crate) fn label(self) -> &'static str {
        match self {
            Self::Message | Self::Offset | Self::Element => ":",
            Self::Value => "new value: ",
            Self::Bytes => "new bytes in hex: ",
            Self::Search => "search: ",
            Self::Filter => "filter: ",
            Self::File => "save as: ",
            Self::LargeFile => "too large for the clipboard; save as: ",
        }
    }
}

impl Prompt {
    /// Starts with a proposed answer. The history has earlier answers, the latest at the end.
    pub(crate) fn new(question: Question, text: &str, mut history: Vec<String>) -> Self {
        let recalled = history.len();
        history.push(text.to_owned());
        Self {
            question,
            line: text.into(),
            is_selected: !text.is_empty(),
            history,
            recalled,
            completion: Completion::default(),
            error: None,
        }
    }

    pub(crate) fn text(&self) -> &str {
        self.line.value()
    }

    /// The text before and after the cursor.
    pub(crate) fn parts(&self) -> (&str, &str) {
        let text = self.text();
        text.split_at(text.char_indices().nth(self.line.cursor()).map_or(text.len(), |(position, _)| position))
    }

    pub(crate) fn press(&mut self, key: Key) -> Input {
        let (code, is_ctrl) = key.code();
        if std::mem::take(&mut self.is_selected) && key.letter().is_some() {
            self.line.reset();
        }
        if code == KeyCode::Tab || self.is_for_list(code) {
            self.complete(key.has_shift() || code == KeyCode::Up);
            return Input::Edited;
        }
        self.completion.selected = None;
        if key.has_alt() && code != KeyCode::Enter {
            if let Some(request) = edit_word(key) {
                self.line.handle(request);
            }
            return Input::Edited;
        }
        match code {
            KeyCode::Enter => return Input::Entered(self.line.value_and_reset()),
            KeyCode::Esc => return Input::Cancelled,
            KeyCode::Char('c') if is_ctrl => return Input::Cancelled,
            KeyCode::Backspace if self.text().is_empty() => return Input::Cancelled,
            KeyCode::Char('w') if is_ctrl => self.delete_to_space(),
            KeyCode::Up => self.recall(self.earlier_answer()),
            KeyCode::Down => self.recall(Some(self.recalled + 1)),
            _ => {
                if let Some(request) = edit(code, is_ctrl) {
                    self.line.handle(request);
                }
            }
        }
        Input::Edited
    }

    /// Whether a key moves through the list above the `:` line. Until something in it is selected, `Up` is for the history.
    fn is_for_list(&self, code: KeyCode) -> bool {
        let has_selection = self.completion.selected.is_some();
        let shows_earlier_answer = self.recalled + 1 < self.history.len();
        match code {
            KeyCode::Up => self.question.takes_commands() && has_selection,
            KeyCode::Down => self.question.takes_commands() && (has_selection || !shows_earlier_answer),
            _ => false,
        }
    }

    /// Inserts the suggestion at a position of the list. That enters the line, unless it is a folder.
    pub(crate) fn choose(&mut self, position: usize) -> Input {
        let Some(word) = self.completion.words.get(position).cloned() else { return Input::Edited };
        self.replace_from(self.completion.start, &word);
        self.completion.selected = None;
        if word.ends_with('/') { Input::Edited } else { Input::Entered(self.line.value_and_reset()) }
    }

    /// Inserts the next or the previous suggestion.
    fn complete(&mut self, is_backward: bool) {
        let Some(word) = self.completion.step(is_backward) else { return };
        self.replace_from(self.completion.start, &word);
        // The next suggestions are the files in the only folder that fits.
        if self.completion.words.len() == 1 && word.ends_with('/') {
            self.completion.selected = None;
        }
    }

    /// Replaces the text between a position in bytes and the cursor.
    fn replace_from(&mut self, start: usize, text: &str) {
        let (before, after) = self.parts();
        let before = format!("{}{text}", before.get(..start).unwrap_or(before));
        self.line = tui_input::Input::new(format!("{before}{after}")).with_cursor(before.chars().count());
    }

    /// Deletes the word before the cursor. As in a shell, only a space ends it, so `topic=my-orders` is one word.
    fn delete_to_space(&mut self) {
        let start = self.parts().0.trim_end().rfind(' ').map_or(0, |space| space + 1);
        self.replace_from(start, "");
    }

    /// Inserts pasted text as a single line.
    pub(crate) fn paste(&mut self, text: &str) {
        if std::mem::take(&mut self.is_selected) {
            self.line.reset();
        }
        let text: String = sanitize(text.trim_matches(['\r', '\n'])).chars().take(MAX_PASTE).collect();
        self.replace_from(self.parts().0.len(), &text);
        self.completion.selected = None;
    }

    /// The position of the previous answer that differs from the line. A proposed filter is also the latest answer.
    fn earlier_answer(&self) -> Option<usize> {
        self.history.iter().take(self.recalled).rposition(|answer| answer != self.text())
    }

    /// Shows another answer of the history, if it exists.
    fn recall(&mut self, position: Option<usize>) {
        let Some((position, answer)) = position.and_then(|at| Some((at, self.history.get(at)?.clone()))) else {
            return;
        };
        let edited = std::mem::replace(&mut self.line, answer.into());
        if let Some(shown) = self.history.get_mut(self.recalled) {
            *shown = edited.into();
        }
        self.recalled = position;
    }
}

/// The answers that the user can recall, the latest at the end.
#[derive(Debug, Default)]
pub(crate) struct History(Vec<(Question, String)>);

/// Answers that are remembered.
const MAX_ANSWERS: usize = 200;

impl History {
    pub(crate) fn add(&mut self, question: Question, answer: &str) {
        if !answer.is_empty() {
            self.0.retain(|(answered, known)| *answered != question || known != answer);
            self.0.push((question, answer.to_owned()));
            self.0.drain(..self.0.len().saturating_sub(MAX_ANSWERS));
        }
    }

    /// A prompt with the earlier answers to its question.
    pub(crate) fn prompt(&self, question: Question, proposal: &str) -> Prompt {
        let earlier = self.0.iter().filter(|(answered, _)| *answered == question);
        Prompt::new(question, proposal, earlier.map(|(_, answer)| answer.clone()).collect())
    }
}

/// Whether a shell edits or enters its line at a key with alt. A prompt ignores the ones that it lacks.
pub(crate) fn is_editing_key(key: Key) -> bool {
    edit_word(key).is_some()
        || matches!(key.code().0, KeyCode::Enter | KeyCode::Char('c' | 'l' | 't' | 'u' | 'y' | '.'))
}

/// What a key with alt does to a word, as in a shell.
fn edit_word(key: Key) -> Option<InputRequest> {
    Some(match key.code() {
        (KeyCode::Char('b') | KeyCode::Left, false) => InputRequest::GoToPrevWord,
        (KeyCode::Char('f') | KeyCode::Right, false) => InputRequest::GoToNextWord,
        (KeyCode::Char('d') | KeyCode::Delete, false) => InputRequest::DeleteNextWord,
        (KeyCode::Backspace, _) | (KeyCode::Char('h'), true) => InputRequest::DeletePrevWord,
        _ => return None,
    })
}

/// What a key does to the line, as in a shell.
fn edit(code: KeyCode, is_ctrl: bool) -> Option<InputRequest> {
    Some(match (code, is_ctrl) {
        (KeyCode::Char(letter), false) => InputRequest::InsertChar(letter),
        (KeyCode::Backspace, _) | (KeyCode::Char('h'), true) => InputRequest::DeletePrevChar,
        (KeyCode::Delete, _) | (KeyCode::Char('d'), true) => InputRequest::DeleteNextChar,
        (KeyCode::Left, true) => InputRequest::GoToPrevWord,
        (KeyCode::Right, true) => InputRequest::GoToNextWord,
        (KeyCode::Left, false) | (KeyCode::Char('b'), true) => InputRequest::GoToPrevChar,
        (KeyCode::Right, false) | (KeyCode::Char('f'), true) => InputRequest::GoToNextChar,
        (KeyCode::Home, _) | (KeyCode::Char('a'), true) => InputRequest::GoToStart,
        (KeyCode::End, _) | (KeyCode::Char('e'), true) => InputRequest::GoToEnd,
        (KeyCode::Char('u'), true) => InputRequest::DeleteFromStart,
        (KeyCode::Char('k'), true) => InputRequest::DeleteTillEnd,
        (KeyCode::Char('y'), true) => InputRequest::Yank,
        _ => return None,
    })
}

#[cfg(test)]
mod tests {
    use super::*;

    fn press(prompt: &mut Prompt, keys: &str) -> Input {
        let inputs = keys.split(' ').map(|key| prompt.press(Key::parse(key).unwrap()));
        inputs.last().unwrap()
    }

    #[test]
    fn edits_a_line() {
        let mut prompt = Prompt::new(Question::Search, "", Vec::new());
        assert_eq!(press(&mut prompt, "a ä left b home x end space c backspace"), Input::Edited);
        assert_eq!(prompt.parts(), ("xabä ", ""));
        press(&mut prompt, "ctrl-w");
        assert_eq!(press(&mut prompt, "enter"), Input::Entered(String::new()));
        assert_eq!(press(&mut prompt, "backspace"), Input::Cancelled);
    }

    #[test]
    fn ctrl_w_deletes_back_to_a_space() {
        let mut prompt = Prompt::new(Question::Filter, "fetch topic=my-orders", Vec::new());
        press(&mut prompt, "ctrl-w");
        assert_eq!(prompt.text(), "fetch ");
    }

    #[test]
    fn alt_keys_work_on_words() {
        for (keys, expected) in [
            ("alt-b", ("fetch latency ", "high")),
            ("alt-left alt-left alt-d", ("fetch ", "high")),
            ("home alt-f", ("fetch ", "latency high")),
            ("home alt-right", ("fetch ", "latency high")),
            ("alt-backspace", ("fetch latency ", "")),
            ("alt-up alt-u", ("fetch latency high", "")),
        ] {
            let mut prompt = Prompt::new(Question::Filter, "fetch latency high", Vec::new());
            assert_eq!(press(&mut prompt, keys), Input::Edited);
            assert_eq!(prompt.parts(), expected, "{keys}");
        }
    }

    #[test]
    fn recalls_earlier_answers() {
        let history = ["a", "b", "c"].map(str::to_owned).to_vec();
        let mut prompt = Prompt::new(Question::Filter, "c", history);
        for (keys, expected) in [
            ("up", "b"),
            ("up up up", "a"),
            ("x down down down", "c"),
            ("end d up down", "cd"),
            ("ctrl-u up", "c"),
            ("up up", "ax"),
        ] {
            press(&mut prompt, keys);
            assert_eq!(prompt.text(), expected, "{keys}");
        }
    }

    #[test]
    fn typing_replaces_previous_filter() {
        for (keys, expected) in [("x y", "xy"), ("backspace x", "fetcx"), ("end x", "fetchx")] {
            let mut prompt = Prompt::new(Question::Filter, "fetch", Vec::new());
            press(&mut prompt, keys);
            assert_eq!(prompt.parts().0, expected);
        }
    }
}
