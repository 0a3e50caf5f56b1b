//! The bottom line: a prompt, a question, the last notice, or the most important keys.

use kafkascope_base::text::sanitize;
use kafkascope_base::units::counted;
use kafkascope_config::action::{Action, GENERAL_HINTS};
use ratatui::buffer::Buffer;
use ratatui::layout::{Position, Rect};
use ratatui::style::{Modifier, Style};
use ratatui::widgets::{Clear, Widget as _};
use unicode_width::UnicodeWidthStr;

use super::Screen;
use crate::components::mode::Mode;
use crate::draw::text::{Pen, keep_end};
use crate::input::completion::find_filter_field;
use crate::input::prompt::{Prompt, Question};
use crate::panes::buttons::{Buttons, Clickable, Hint};
use crate::panes::palette::{self, Palette};
use crate::saving::Unsaved;

/// Minimum width for typing. The question is hidden if it doesn't leave that much.
const MIN_INPUT: usize = 20;

impl Screen<'_> {
    /// Returns the position of the text cursor.
    pub(super) fn draw_bottom_line(&self, buttons: &mut Buttons, area: Rect, buffer: &mut Buffer) -> Option<Position> {
        let theme = self.context.theme;
        let mut pen = Pen::new(buffer, area);
        pen.skip(1);
        match (self.mode, self.notice) {
            _ if let Some(wait) = self.wait_text() => {
                let cancel = self.context.first_key(Action::Cancel);
                let cancel = cancel.map_or_default(|key| format!("; {key} cancels"));
                pen.put(&format!("{wait}{cancel}"), theme.heading());
            }
            (Mode::Prompt(prompt) | Mode::FileName(prompt, _), _) => {
                buttons.add(area, Clickable::Dialog);
                let (label, (before, after)) = (prompt.question.label(), prompt.parts());
                if label.len() + MIN_INPUT <= usize::from(area.width) {
                    pen.put(label, theme.heading());
                }
                let start = area.right() - pen.room();
                let style = if prompt.is_selected { theme.selection(true) } else { Style::new() };
                pen.put(&keep_end(before, usize::from(pen.room()).saturating_sub(1)), style);
                let x = area.right() - pen.room();
                pen.put(after, Style::new());
                if prompt.question == Question::Filter {
                    self.draw_filter_help(prompt, Rect { x: start, width: x - start, ..area }, buffer);
                } else if prompt.question.takes_commands() {
                    let top = self.context.panes.areas.status_bar.bottom();
                    let above = Rect { y: top, height: area.y.saturating_sub(top), ..area };
                    let title =
                        palette::help_of_name(prompt).map_or_else(|| self.describe_places(prompt), str::to_owned);
                    let palette = Palette { prompt, title, keymap: &self.context.keymap };
                    palette.draw(buttons, above, buffer, theme);
                } else if prompt.question == Question::Search && prompt.text().is_empty() {
                    pen.put(" text, hex bytes such as 6b 65 79, or /regex/", theme.faint());
                }
                return Some(Position::new(x, area.y));
            }
            (Mode::GoToMark, _) => pen.put("go to mark: press its letter", theme.heading()),
            (Mode::SetMark, _) => pen.put("set mark: press a letter", theme.heading()),
            (Mode::Compare, _) => pen.put("compare with mark: press its letter", theme.heading()),
            (Mode::Leave(leave_request), _) => {
                let quit = self.context.first_key(Action::Quit).unwrap_or_else(|| "ctrl-c".to_owned());
                let unsaved = self.saves.unsaved(self.input).unwrap_or(Unsaved::All);
                let wordings = self.questions_before(unsaved, leave_request.verb(), &quit);
                let style = if unsaved == Unsaved::All { theme.warning() } else { theme.heading() };
                let fitting = wordings.iter().find(|text| text.width() <= pen.room().into());
                pen.put(fitting.or(wordings.last()).map_or("", String::as_str), style);
            }
            (Mode::Replace(target, _), _) => pen.put(&format!("{target} exists; replace it? y/n"), theme.warning()),
            (_, Some(notice)) => notice.draw(&mut pen, theme),
            _ => {
                // While something covers the capture, the key that quits only closes it.
                let is_covered = self.inspector.has_overlay() || self.context.pasted.is_above;
                let general = GENERAL_HINTS.iter().filter(|(action, _)| *action != Action::Quit || !is_covered);
                let general: Vec<Hint> = general.copied().collect();
                let mut wanted = self.hints();
                wanted.retain(|(action, _)| general.iter().all(|(other, _)| other != action));
                buttons.draw_hints(&wanted, &general, &self.context.keymap, &mut pen, theme);
            }
        }
        None
    }

    /// The question whether to save before leaving, from the longest wording to the shortest.
    fn questions_before(&self, unsaved: Unsaved, verb: &str, quit_key: &str) -> Vec<String> {
        let others = format!("{quit_key} {verb}, esc stay");
        let newer = |count, one, many| {
            let count = counted(count, one, many);
            (format!("{count} arrived after your save"), format!("{count} since the save"))
        };
        let (long, short) = match unsaved {
            Unsaved::All => ("the captured packets aren't saved".to_owned(), "not saved".to_owned()),
            Unsaved::Messages(count) => newer(count, "message", "messages"),
            Unsaved::Packets(count) => newer(count, "packet", "packets"),
        };
        if self.input.is_decrypted() {
            return vec![
                format!("{short}: s save the packets (they need the key log), d save decrypted messages, {others}"),
                format!("{short}: s packets (need the key log), d decrypted, {others}"),
                format!("s packets, d decrypted, {others}"),
            ];
        }
        vec![format!("{long}: s save and {verb}, {others}"), format!("{short}: s save, {others}")]
    }

    /// Why keys have no effect at the moment.
    fn wait_text(&self) -> Option<String> {
        if let (Some(target), Some(leave_request)) = (self.saves.target(), self.saves.leave_request()) {
            return Some(format!("will {} after saving to {target}", leave_request.verb()));
        }
        self.typeahead.obstacle().map(|what| format!("your keys are waiting for {what}"))
    }

    /// Marks the invalid part of the filter in `area`, and shows the error or suggestions in the line above.
    fn draw_filter_help(&self, prompt: &Prompt, area: Rect, buffer: &mut Buffer) {
        let theme = self.context.theme;
        let (before, completion) = (prompt.parts().0, &prompt.completion);
        // The word that is being typed needn't be valid yet.
        let error = prompt
            .error
            .as_ref()
            .filter(|error| completion.words.is_empty() || error.at.end <= completion.start && !error.at.is_empty());
        if let Some(error) = &error
            && let (Some(valid), Some(invalid)) = (before.get(..error.at.start), before.get(error.at.start..))
        {
            let hidden = before.width().saturating_sub(area.width.into());
            let marked = invalid.get(..error.at.len()).unwrap_or(invalid).width();
            let start = valid.width().saturating_sub(hidden);
            let marked = (valid.width() + marked).saturating_sub(hidden) - start;
            let marked = Rect { x: area.x + start as u16, width: marked as u16, ..area };
            buffer.set_style(marked.intersection(area), theme.warning().add_modifier(Modifier::UNDERLINED));
        }
        let Some(y) = area.y.checked_sub(1).filter(|y| *y > buffer.area.y) else { return };
        let line = Rect { y, height: 1, ..buffer.area };
        Clear.render(line, buffer);
        let mut pen = Pen::new(buffer, line);
        pen.skip(1);
        if let Some(notice) = self.notice {
            notice.draw(&mut pen, theme);
        } else if let Some(error) = error {
            let is_incomplete = error.at.start >= prompt.text().len();
            pen.put(&sanitize(&error.message), if is_incomplete { theme.faint() } else { theme.warning() });
        } else if !completion.words.is_empty() {
            pen.put("tab: ", theme.heading());
            // The inserted word has to be visible.
            let first = completion.selected.unwrap_or_default().saturating_sub(2);
            for (at, word) in completion.words.iter().enumerate().skip(first) {
                let is_selected = completion.selected == Some(at);
                pen.put(word, if is_selected { theme.selection(true) } else { theme.faint() });
                pen.put("  ", Style::new());
            }
            if let [word] = completion.words.as_slice()
                && let Some(field) = find_filter_field(word)
            {
                pen.put(field.about, Style::new());
            }
        } else if self.tables.shows_list() && !prompt.text().is_empty() {
            pen.put("if a request or its response matches, both are listed", theme.faint());
        }
    }
}
