//! Text input in the bottom line.

use crossterm::event::KeyCode;
use kafkascope_base::text::sanitize;
use kafkascope_config::keys::Key;
use kafkascope_query::filter::FilterError;

use super::completion::Completion;

/// A question and the answer typed so far.
#[derive(Debug)]
pub(crate) struct Prompt {
    pub(crate) question: Question,
    text: String,
    /// Position in the text, in bytes.
    cursor: usize,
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
    Message,
    Offset,
    /// The index of an array element, in the viewer.
    Element,
    Search,
    Filter,
    File,
    /// A file for a copy that is too large for the clipboard.
    LargeFile,
}

impl Question {
    pub(crate) fn label(self) -> &'static str {
        match self {
            Self::Message => "go to message, time (+1.2s), id (c42) or offset (0x2a): ",
            Self::Element => "go to record or element, from 0: ",
            Self::Offset => "go to offset (hex), +4 or -4 bytes, or #message: ",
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
        // The current filter is also the latest answer.
        history.pop_if(|latest| latest == text);
        let recalled = history.len();
        history.push(text.to_owned());
        Self {
            question,
            text: text.to_owned(),
            cursor: text.len(),
            is_selected: question == Question::Filter && !text.is_empty(),
            history,
            recalled,
            completion: Completion::default(),
            error: None,
        }
    }

    pub(crate) fn text(&self) -> &str {
        &self.text
    }

    /// The text before and after the cursor.
    pub(crate) fn parts(&self) -> (&str, &str) {
        self.text.split_at_checked(self.cursor).unwrap_or((&self.text, ""))
    }

    pub(crate) fn press(&mut self, key: Key) -> Input {
        let (code, is_ctrl) = key.code();
        if std::mem::take(&mut self.is_selected) && matches!(code, KeyCode::Char(_)) && !is_ctrl {
            self.text.clear();
            self.cursor = 0;
        }
        if code == KeyCode::Tab {
            if let Some(word) = self.completion.next() {
                self.text.replace_range(self.completion.start..self.cursor, &word);
                self.cursor = self.completion.start + word.len();
            }
            return Input::Edited;
        }
        self.completion.selected = None;
        let previous = self.parts().0.chars().next_back().map_or(0, char::len_utf8);
        let next = self.parts().1.chars().next().map_or(0, char::len_utf8);
        match code {
            KeyCode::Enter => return Input::Entered(std::mem::take(&mut self.text)),
            KeyCode::Esc => return Input::Cancelled,
            KeyCode::Char('c') if is_ctrl => return Input::Cancelled,
            KeyCode::Char('u') if is_ctrl => {
                self.text.drain(..self.cursor);
                self.cursor = 0;
            }
            KeyCode::Char('a') if is_ctrl => self.cursor = 0,
            KeyCode::Char('e') if is_ctrl => self.cursor = self.text.len(),
            KeyCode::Char('w') if is_ctrl => {
                let start = self.parts().0.trim_end().rfind(' ').map_or(0, |at| at + 1);
                self.text.drain(start..self.cursor);
                self.cursor = start;
            }
            KeyCode::Char(letter) if !is_ctrl => {
                self.text.insert(self.cursor, letter);
                self.cursor += letter.len_utf8();
            }
            KeyCode::Backspace if self.text.is_empty() => return Input::Cancelled,
            KeyCode::Backspace => {
                self.cursor -= previous;
                self.text.drain(self.cursor..self.cursor + previous);
            }
            KeyCode::Delete => drop(self.text.drain(self.cursor..self.cursor + next)),
            KeyCode::Left => self.cursor -= previous,
            KeyCode::Right => self.cursor += next,
            KeyCode::Home => self.cursor = 0,
            KeyCode::End => self.cursor = self.text.len(),
            KeyCode::Up => self.recall(self.recalled.checked_sub(1)),
            KeyCode::Down => self.recall(Some(self.recalled + 1)),
            _ => {}
        }
        Input::Edited
    }

    /// Inserts pasted text as a single line.
    pub(crate) fn paste(&mut self, text: &str) {
        if std::mem::take(&mut self.is_selected) {
            self.text.clear();
            self.cursor = 0;
        }
        let text: String = sanitize(text.trim_matches(['\r', '\n'])).chars().take(MAX_PASTE).collect();
        self.text.insert_str(self.cursor, &text);
        self.cursor += text.len();
        self.completion.selected = None;
    }

    /// Shows another answer of the history, if it exists.
    fn recall(&mut self, position: Option<usize>) {
        let Some((position, answer)) = position.and_then(|at| Some((at, self.history.get(at)?.clone()))) else {
            return;
        };
        let edited = std::mem::replace(&mut self.text, answer);
        if let Some(shown) = self.history.get_mut(self.recalled) {
            *shown = edited;
        }
        (self.recalled, self.cursor) = (position, self.text.len());
    }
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
    fn recalls_earlier_answers() {
        let history = ["a", "b", "c"].map(str::to_owned).to_vec();
        let mut prompt = Prompt::new(Question::Filter, "c", history);
        for (keys, expected) in
            [("up", "b"), ("up up up", "a"), ("x down down down", "c"), ("end d up down", "cd"), ("up up", "ax")]
        {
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
