//! The list above the `:` line: the names that fit what was typed, each with its key and a line of help.

use kafkascope_config::action::Action;
use kafkascope_config::keys::Keymap;
use ratatui::buffer::Buffer;
use ratatui::layout::Rect;
use ratatui::style::Style;
use ratatui::widgets::{Clear, Widget};
use unicode_width::UnicodeWidthStr;

use super::buttons::{Buttons, Clickable};
use crate::draw::text::{Pen, draw_title};
use crate::draw::theme::Theme;
use crate::input::command::{Command, Name, find, is_place};
use crate::input::prompt::{Prompt, Question};

const MAX_ROWS: usize = 12;

/// The suggestions for a prompt.
pub(crate) struct Palette<'a> {
    pub(crate) prompt: &'a Prompt,
    /// What the typed text means, or what else can be typed.
    pub(crate) title: String,
    pub(crate) keymap: &'a Keymap,
}

impl Palette<'_> {
    /// Draws the title and the suggestions at the bottom of `above`.
    pub(crate) fn draw(self, buttons: &mut Buttons, above: Rect, buffer: &mut Buffer, theme: Theme) {
        let Self { prompt, title, keymap } = self;
        let completion = &prompt.completion;
        let count = completion.words.len().min(MAX_ROWS).min(usize::from(above.height).saturating_sub(1));
        let height = above.height.min(count as u16 + 1);
        let area = Rect { y: above.bottom() - height, height, ..above };
        Clear.render(area, buffer);
        buttons.add(area, Clickable::Dialog);
        let mut titles = vec![title];
        if completion.words.len() > count {
            titles.push(format!("{} more", completion.words.len() - count));
        }
        draw_title(&titles, Rect { height: height.min(1), ..area }, buffer, theme, false);
        let first = completion.selected.map_or(0, |selected| (selected + 1).saturating_sub(count));
        let rows: Vec<Row<'_>> =
            completion.words.iter().skip(first).take(count).map(|word| Row::new(word, prompt, keymap)).collect();
        let word_width = rows.iter().map(|row| row.word.width()).max().unwrap_or_default();
        let key_width = rows.iter().map(|row| row.key.width()).max().unwrap_or_default();
        for (y, (position, Row { word, key, help })) in (area.y + 1..).zip((first..).zip(rows)) {
            let line = Rect { y, height: 1, ..area };
            let mut pen = Pen::new(buffer, line);
            pen.put(&format!(" {word:word_width$}  "), theme.heading());
            pen.put(&format!("{key:key_width$}  "), theme.faint());
            pen.put(help, Style::new());
            if completion.selected == Some(position) {
                theme.select_line(line, true, buffer);
            }
            buttons.add(line, Clickable::Entry(position));
        }
    }
}

/// A suggestion. The name of a file has neither a key nor help.
struct Row<'w> {
    word: &'w str,
    key: String,
    help: &'static str,
}

impl<'w> Row<'w> {
    fn new(word: &'w str, prompt: &Prompt, keymap: &Keymap) -> Self {
        let is_first_word = prompt.completion.start == 0;
        match find(word) {
            Ok(Name { command: Command::Run(action), help, .. }) if is_first_word => {
                Self { word, key: keymap.key_of(action).unwrap_or_default(), help }
            }
            Ok(Name { help, .. }) if is_first_word => Self { word, key: String::new(), help },
            _ => Self { word, key: String::new(), help: "" },
        }
    }
}

/// The help of the name that was typed, once a space follows it.
pub(crate) fn help_of_name(prompt: &Prompt) -> Option<&'static str> {
    let (word, _) = prompt.text().split_once(' ')?;
    let name = find(word).ok()?;
    Some(match (name.command, prompt.question) {
        _ if is_place(prompt.text(), prompt.question == Question::Offset) => return None,
        (Command::Run(Action::Set), Question::Offset) => "Try these bytes at the cursor or for the range: 04 00",
        (Command::Run(Action::Set), _) => "Try this value for the selected field: 5, \"orders\", null",
        _ => name.help,
    })
}
