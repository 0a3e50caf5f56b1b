//! The list above the `:` line: the names that fit what was typed, each with its key and a line of help.

use kafkascope_config::action::Action;
use kafkascope_config::keys::Keymap;
use ratatui::buffer::Buffer;
use ratatui::layout::Rect;
use ratatui::style::Style;
use ratatui::widgets::{Clear, Widget};
use unicode_width::UnicodeWidthStr;

use crate::draw::text::{Pen, draw_title};
use crate::draw::theme::Theme;
use crate::input::command::{Command, Name, find};
use crate::input::prompt::{Prompt, Question};

const MAX_ROWS: usize = 12;

/// Draws the suggestions for a prompt at the bottom of `above`, below a line that says what else it takes.
pub(crate) fn draw(prompt: &Prompt, keymap: &Keymap, above: Rect, buffer: &mut Buffer, theme: Theme) {
    let completion = &prompt.completion;
    let count = completion.words.len().min(MAX_ROWS).min(usize::from(above.height).saturating_sub(1));
    let height = above.height.min(count as u16 + 1);
    let area = Rect { y: above.bottom() - height, height, ..above };
    Clear.render(area, buffer);
    let mut titles = vec![title(prompt)];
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

/// The help of the name that was typed, or else what can be typed.
fn title(prompt: &Prompt) -> String {
    if let Some((word, _)) = prompt.text().split_once(' ')
        && let Ok(name) = find(word)
    {
        let help = match (name.command, prompt.question) {
            (Command::Run(Action::Set), Question::Offset) => "Try these bytes at the cursor or for the range: 04 00",
            (Command::Run(Action::Set), _) => "Try this value for the selected field: 5, \"orders\", null",
            _ => name.help,
        };
        return help.to_owned();
    }
    let places = match prompt.question {
        Question::Offset => "offset (2a; decimal: byte 42), distance (+4) or message (#42)",
        Question::Element => "the number of a record or element, from 0",
        _ => "message (42), time (+1.2s), id (c42), offset (0x2a, byte 42)",
    };
    format!("a name, or {places}")
}
