//! The list above the `:` line: the names that fit what was typed, each with its key and a line of help.

use kafkascope_config::keys::Keymap;
use ratatui::buffer::Buffer;
use ratatui::layout::Rect;
use ratatui::style::Style;
use ratatui::widgets::{Clear, Widget};

use crate::draw::text::{Pen, draw_title};
use crate::draw::theme::Theme;
use crate::input::command::{Command, candidates};
use crate::input::prompt::{Prompt, Question};

const MAX_ROWS: usize = 12;
const NAME_WIDTH: usize = 23;
const KEY_WIDTH: usize = 11;
/// In a narrower window, the help needs the room of the keys.
const MIN_WIDTH_FOR_KEYS: u16 = 96;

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
    draw_title(&titles, 0, Rect { height: height.min(1), ..area }, buffer, theme, false);
    let first = completion.selected.map_or(0, |selected| (selected + 1).saturating_sub(count));
    for (y, (position, word)) in (area.y + 1..area.bottom()).zip(completion.words.iter().enumerate().skip(first)) {
        let line = Rect { y, height: 1, ..area };
        let mut pen = Pen::new(buffer, line);
        pen.put(&format!(" {word:NAME_WIDTH$}"), theme.heading());
        // Later words are the names of files.
        if completion.start == 0
            && let Some(name) = candidates(word).first()
        {
            let key = if let Command::Run(action) = name.command { keymap.key_of(action) } else { None };
            if area.width >= MIN_WIDTH_FOR_KEYS {
                pen.put(&format!("{:KEY_WIDTH$}", key.unwrap_or_default()), theme.faint());
            }
            pen.put(name.help, Style::new());
        }
        if completion.selected == Some(position) {
            theme.select_line(line, true, buffer);
        }
    }
}

fn title(prompt: &Prompt) -> String {
    let word = prompt.text().split_once(' ').map(|(word, _)| word);
    if let Some(Ok(Command::Run(action))) = word.map(|word| Command::parse(word, false))
        && let Some(name) = candidates(action.name()).first()
    {
        return name.help.to_owned();
    }
    let places = match prompt.question {
        Question::Offset => "an offset in hex (2a), a distance (+4), or a message (#42)",
        Question::Element => "the number of a record or element, from 0",
        _ => "a message (42), time (+1.2s), id (c42) or offset (0x2a)",
    };
    format!("a name, or {places}")
}
