//! The help popup: one screen for the focused pane, then common tasks, and then all keys by topic. It can be searched.

use crossterm::event::KeyCode;
use kafkascope_base::table::wrap;
use kafkascope_config::action::{Action, Motion, TASKS, TOPICS, ViewKind};
use kafkascope_config::keys::{Key, Keymap, Pressed};
use ratatui::buffer::Buffer;
use ratatui::layout::{Position, Rect};
use ratatui::style::Style;
use unicode_width::UnicodeWidthStr;

use crate::ProxyInfo;
use crate::draw::scroll::Scroll;
use crate::draw::text::{Pen, draw_popup};
use crate::draw::theme::Theme;
use crate::input::completion::fields_for_filters;
use crate::input::prompt::{Input, Prompt, Question};

/// What the help is about, and its visible part.
#[derive(Debug)]
pub(crate) struct Help {
    subject: Subject,
    /// Only the entries with this text are shown.
    query: String,
    /// Set while the query is typed.
    prompt: Option<Prompt>,
    /// The first visible line.
    top: u64,
    height: u64,
    lines: Vec<Line>,
}

/// What the help starts with.
#[derive(Debug)]
pub(crate) enum Subject {
    Pane {
        name: String,
        /// What it shows, in a sentence.
        about: &'static str,
        /// Its actions, the most useful first.
        actions: Vec<Action>,
    },
    FilterFields,
}

/// A key or a field, and what it does.
struct Entry {
    term: String,
    help: &'static str,
    /// The name of the action for `:`.
    name: &'static str,
}

type Line = Vec<(String, Style)>;

const WIDTH: u16 = 104;
/// Width of the keys.
const KEYS: usize = 16;
/// Width of the longest help of an action.
const HELP: usize = 59;
/// Width of the longest name of an action, with a space and `:` before it.
const NAME: usize = 24;

impl Help {
    pub(crate) fn new(subject: Subject) -> Self {
        Self { subject, query: String::new(), prompt: None, top: 0, height: 0, lines: Vec::new() }
    }

    /// Shows only the entries with a text.
    pub(crate) fn search(&mut self, query: &str) {
        self.query = query.to_lowercase();
        self.top = 0;
    }

    /// Handles a key. Returns false if it closes the help.
    pub(crate) fn press(&mut self, key: Key, keymap: &mut Keymap) -> bool {
        if let Some(mut prompt) = self.prompt.take() {
            match prompt.press(key) {
                Input::Edited => {
                    self.search(prompt.text());
                    self.prompt = Some(prompt);
                }
                Input::Entered(_) => {}
                Input::Cancelled => self.search(""),
            }
            return true;
        }
        match keymap.press(key) {
            Pressed::Action(Action::Move(Motion::Left | Motion::Right)) => return false,
            Pressed::Action(Action::Move(motion)) => self.scroll(motion),
            Pressed::Action(Action::Search) => self.prompt = Some(Prompt::new(Question::Search, "", Vec::new())),
            Pressed::Pending => {}
            // As in a pager.
            _ if key.code().0 == KeyCode::Char(' ') => self.scroll(Motion::PageDown),
            Pressed::Action(_) | Pressed::Unbound => return false,
        }
        true
    }

    pub(crate) fn is_typing(&self) -> bool {
        self.prompt.is_some()
    }

    /// Adds pasted text to the query, if that is being typed.
    pub(crate) fn paste(&mut self, text: &str) {
        if let Some(mut prompt) = self.prompt.take() {
            prompt.paste(text);
            self.search(prompt.text());
            self.prompt = Some(prompt);
        }
    }

    pub(crate) fn scroll(&mut self, motion: Motion) {
        let mut scroll = Scroll { cursor: self.top, top: self.top };
        scroll.apply(motion, self.lines.len() as u64, self.height);
        self.top = scroll.cursor;
    }

    /// Makes the lines for a window.
    pub(crate) fn lay_out(&mut self, keymap: &Keymap, proxy: Option<&ProxyInfo>, window: Rect, theme: Theme) {
        let (width, height) = popup_size(window);
        let within_border = |length: u16| usize::from(length.saturating_sub(2));
        let page = Page { keymap, theme, width: within_border(width), height: within_border(height) };
        self.lines = self.lines(&page, proxy);
        self.height = page.height as u64;
        self.top = self.top.min(self.max_top());
    }

    fn max_top(&self) -> u64 {
        (self.lines.len() as u64).saturating_sub(self.height)
    }

    /// Returns the position of the text cursor if there is one.
    pub(crate) fn draw(&self, keymap: &Keymap, buffer: &mut Buffer, theme: Theme) -> Option<Position> {
        let inner = draw_popup("Help", popup_size(buffer.area), buffer, theme);
        let max_top = self.max_top();
        for (y, line) in (inner.y..inner.bottom()).zip(self.lines.iter().skip(self.top as usize)) {
            let mut pen = Pen::new(buffer, Rect { y, height: 1, ..inner });
            for (text, style) in line {
                pen.put(text, *style);
            }
        }
        if inner.is_empty() {
            return None;
        }
        let mut pen = Pen::new(buffer, Rect { y: inner.bottom(), height: 1, ..inner });
        if let Some(prompt) = &self.prompt {
            let (before, after) = prompt.parts();
            pen.put(&format!(" search: {before}"), theme.heading());
            let cursor = pen.area_ahead().as_position();
            pen.put(&format!("{after} "), theme.heading());
            return Some(cursor);
        }
        let more = if self.top < max_top { Some((Action::Move(Motion::PageDown), "more")) } else { None };
        for (action, what) in more.into_iter().chain([(Action::Search, "search"), (Action::Escape, "close")]) {
            pen.put(&format!(" {}", keymap.key_of(action).unwrap_or_default()), theme.heading());
            pen.put(&format!(" {what} "), theme.faint());
        }
        None
    }

    fn lines(&self, page: &Page<'_>, proxy: Option<&ProxyInfo>) -> Vec<Line> {
        let mut lines = match &self.subject {
            Subject::FilterFields => page.filter_fields(&self.query),
            Subject::Pane { .. } if !self.query.is_empty() => page.keys(&self.query),
            Subject::Pane { name, about, actions } => {
                let proxy = proxy.map_or_default(|proxy| page.proxy(proxy));
                [proxy, page.first_screen(name, about, actions), page.tasks(), page.keys("")].concat()
            }
        };
        if lines.is_empty() {
            lines.push(vec![(format!("nothing about {}", self.query), page.theme.faint())]);
        }
        lines
    }
}

fn popup_size(window: Rect) -> (u16, u16) {
    (WIDTH.min(window.width), window.height.saturating_sub(2))
}

/// Lays out the parts of the help.
struct Page<'k> {
    keymap: &'k Keymap,
    theme: Theme,
    width: usize,
    height: usize,
}

impl Page<'_> {
    fn heading(&self, text: &str) -> Line {
        vec![(text.to_owned(), self.theme.focused_heading())]
    }

    fn paragraph(&self, text: &str) -> Vec<Line> {
        let lines = wrap(text, self.width.saturating_sub(2), 0).into_iter();
        lines.map(|line| vec![(format!("  {line}"), Style::new())]).collect()
    }

    /// How to connect to the proxy, and what went wrong.
    fn proxy(&self, proxy: &ProxyInfo) -> Vec<Line> {
        let lines = proxy.lines(self.width.saturating_sub(2), self.theme).into_iter();
        let lines = lines.map(|(text, style)| vec![(format!("  {text}"), style)]);
        [self.heading("Proxy")].into_iter().chain(lines).chain([Line::new()]).collect()
    }

    /// What a pane shows, as many of its keys as fit on the screen, and the views.
    fn first_screen(&self, name: &str, about: &str, actions: &[Action]) -> Vec<Line> {
        let mut lines = vec![self.heading(name)];
        lines.extend(self.paragraph(about));
        lines.push(Line::new());
        let views: Vec<_> = ViewKind::ALL.iter().map(|(view, name)| (Action::Show(*view), *name)).collect();
        let mut last = self.entry(&self.entry_of(Action::GoTo));
        last.extend(self.entry(&self.entry_of(Action::Theme)));
        last.push(Line::new());
        last.extend(self.steps("Views", "Views".len() + 2, &views));
        for action in actions.iter().filter(|action| **action != Action::GoTo) {
            let entry = self.entry(&self.entry_of(*action));
            if lines.len() + entry.len() + last.len() > self.height {
                break;
            }
            lines.extend(entry);
        }
        lines.extend(last);
        lines.push(Line::new());
        lines
    }

    fn tasks(&self) -> Vec<Line> {
        let indent = TASKS.iter().map(|(task, _)| task.len() + 2).max().unwrap_or_default();
        let tasks = TASKS.iter().flat_map(|(task, steps)| self.steps(task, indent, steps));
        [self.heading("Tasks")].into_iter().chain(tasks).chain([Line::new()]).collect()
    }

    /// A title and its keys. They continue in the next line if necessary.
    fn steps(&self, title: &str, indent: usize, steps: &[(Action, &str)]) -> Vec<Line> {
        let mut lines = Vec::new();
        let mut line = vec![(format!("{:indent$}", format!("  {title}")), Style::new())];
        for (action, what) in steps {
            let Some(key) = self.keymap.way_to(*action) else { continue };
            let used: usize = line.iter().map(|(text, _)| text.width()).sum();
            if line.len() > 1 && used + key.width() + what.len() + 3 > self.width {
                lines.push(std::mem::replace(&mut line, vec![(" ".repeat(indent), Style::new())]));
            }
            line.extend([(format!("  {key}"), self.theme.heading()), (format!(" {what}"), self.theme.faint())]);
        }
        // The user may have removed all of its keys.
        if line.len() > 1 {
            lines.push(line);
        }
        lines
    }

    /// The keys that match a query, by topic.
    fn keys(&self, query: &str) -> Vec<Line> {
        let topic = |(title, entries): (&str, &[kafkascope_config::action::Entry])| {
            self.section(title, entries.iter().map(|entry| self.entry_of(entry.action)), query)
        };
        TOPICS.into_iter().flat_map(topic).collect()
    }

    fn filter_fields(&self, query: &str) -> Vec<Line> {
        let fields =
            fields_for_filters().map(|field| Entry { term: field.name.to_owned(), help: field.about, name: "" });
        let fields = self.section("Fields for filters", fields, query);
        if !query.is_empty() {
            return fields;
        }
        let introduction = "One word is often enough: an API, error, or any text in the list. Conditions look like \
            `api=Produce latency>100ms` or `error and not topic=orders`. Other fields are named by the end of their path, \
            such as records.key or minBytes. To search for the word help, put it in quotes.";
        [vec![self.heading("Filters")], self.paragraph(introduction), vec![Line::new()], fields].concat()
    }

    /// A title and the entries that match a query. Empty if none does.
    fn section(&self, title: &str, entries: impl Iterator<Item = Entry>, query: &str) -> Vec<Line> {
        let is_match = |entry: &Entry| {
            [title, &entry.term, entry.help, entry.name].iter().any(|text| text.to_lowercase().contains(query))
        };
        let lines: Vec<Line> = entries.filter(is_match).flat_map(|entry| self.entry(&entry)).collect();
        if lines.is_empty() {
            return lines;
        }
        [vec![self.heading(title)], lines, vec![Line::new()]].concat()
    }

    fn entry_of(&self, action: Action) -> Entry {
        let keys = self.keymap.keys_of(action);
        let term = if keys.is_empty() { self.keymap.way_to(action).unwrap_or_default() } else { keys.join("  ") };
        Entry { term, help: action.help(), name: action.name() }
    }

    /// The lines of an entry. The name for `:` follows if there is room for it.
    fn entry(&self, entry: &Entry) -> Vec<Line> {
        let room = self.width.saturating_sub(KEYS + 3);
        let mut term = entry.term.as_str();
        let mut lines = Vec::new();
        for text in wrap(entry.help, room, 0) {
            let mut line = vec![(format!("  {term:KEYS$} "), self.theme.heading())];
            if !entry.name.is_empty() && HELP + NAME <= room {
                line.extend([
                    (format!("{text:HELP$} "), Style::new()),
                    (format!(":{}", entry.name), self.theme.faint()),
                ]);
            } else {
                line.push((text, Style::new()));
            }
            lines.push(line);
            term = "";
        }
        lines
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn help_fits_into_80_columns() {
        for entry in kafkascope_config::action::all() {
            assert!(entry.help.chars().count() <= HELP, "{}", entry.help);
            assert!(entry.keys.join("  ").len() <= KEYS + 1, "{}", entry.name);
        }
    }
}
