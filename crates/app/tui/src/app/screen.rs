//! Draws a document. Nothing here changes it.

mod emptiness;
mod hints;
mod status_bar;

use kafkascope_base::table::wrap;
use kafkascope_base::text::sanitize;
use kafkascope_config::action::{Action, GENERAL_HINTS};
use kafkascope_protocol::dissect::Span;
use kafkascope_query::filter::find_field;
use ratatui::buffer::Buffer;
use ratatui::layout::{Position, Rect};
use ratatui::style::{Modifier, Style};
use ratatui::symbols::line::{HORIZONTAL_DOWN, VERTICAL};
use ratatui::widgets::{Clear, Widget as _};
use unicode_width::UnicodeWidthStr;

pub(super) use self::status_bar::needs_status_line;
use super::changing::extent_of_changes;
use super::{App, Mode};
use crate::draw::layout::{Areas, Pane};
use crate::draw::scrollbar::Scrollbar;
use crate::draw::text::{FOCUS_MARK, Pen, draw_title, draw_wrapped, keep_end};
use crate::input::prompt::{Prompt, Question};
use crate::message::condition::Condition;
use crate::message::copy::copy_menu;
use crate::message::pattern::{Match, Pattern};
use crate::message::unsent::UnsentFormat;
use crate::panes::buttons::{Buttons, Hint};
use crate::panes::columns::Columns;
use crate::panes::legend::Legend;
use crate::panes::list::ListOptions;
use crate::panes::menu::Menu;
use crate::panes::scene::Scene;
use crate::panes::{byte_detail, detail, palette};
use crate::views::Readiness;

/// Minimum width for typing. The question is hidden if it doesn't leave that much.
const MIN_INPUT: usize = 20;

const SAVE_MENU: [(char, &str); 6] = [
    ('t', "this table as CSV"),
    ('s', "selected messages (Space selects)"),
    ('m', "this message"),
    ('e', "this exchange: request and response"),
    ('c', "this connection"),
    ('a', "all listed messages"),
];

/// Where drawing has put the things that the terminal and the mouse need.
pub(crate) struct Frame {
    /// The position of the text cursor, if there is one.
    pub(crate) cursor: Option<Position>,
    buttons: Buttons,
}

impl App {
    /// Draws the window as the last update has laid it out.
    pub(crate) fn draw(&self, buffer: &mut Buffer) -> Frame {
        let areas = self.panes.areas;
        let mut buttons = Buttons::default();
        if let Some(live) = self.live_line() {
            live.draw(&mut buttons, &self.keymap, areas.live, buffer, self.theme);
        }
        if self.views.shown.is_list() {
            self.draw_list(buffer);
        } else {
            self.draw_view(buffer);
        }
        match self.source.pasted() {
            Some(pasted) => self.draw_pasted(pasted, buffer),
            None => self.draw_status_bar(&mut buttons, areas.status_bar, buffer),
        }
        let is_covered = self.is_covered() || self.shows_proxy();
        let areas = if is_covered { Areas { bottom: areas.bottom, ..Areas::default() } } else { areas };
        if !is_covered {
            self.draw_message(buffer);
        }
        for y in areas.divider.top()..areas.divider.bottom() {
            let line = if y == areas.divider.top() { HORIZONTAL_DOWN } else { VERTICAL };
            buffer.set_string(areas.divider.x, y, line, self.theme.faint());
        }
        for pane in [Pane::List, Pane::Tree, Pane::Hex] {
            if let Some(scrollbar) = self.scrollbar(pane) {
                scrollbar.draw(areas.scrollbar(pane), buffer, self.theme);
            }
        }
        self.reading.draw(self.body_area(), buffer, self.theme, self.message.hex.offsets);
        let cursor = self.draw_bottom(&mut buttons, areas.bottom, buffer);
        Frame { cursor: self.draw_popup(buffer).or(cursor), buttons }
    }

    /// The action whose key is shown at a position. Only drawing knows where those are.
    pub(super) fn button_at(&self, position: Position) -> Option<Action> {
        self.draw(&mut Buffer::empty(self.window)).buttons.at(position)
    }

    /// Draws the shown view, unless it is a list of messages.
    fn draw_view(&self, buffer: &mut Buffer) {
        let Some(view) = self.views.view() else { return };
        let (all, theme) = (self.view_area(), self.theme);
        let has_focus = self.panes.focus == Pane::List;
        let context = self.view_context();
        let title = Rect { height: all.height.min(1), ..all };
        draw_title(&view.titles(&context), title, buffer, theme, has_focus);
        let below =
            |above: Rect| Rect { y: above.bottom(), height: all.bottom().saturating_sub(above.bottom()), ..all };
        if view.table().is_blank() {
            let reason = match (self.readiness().1, view.why_empty(&context)) {
                (Readiness::Complete, Some(reason)) if self.list.messages.total > 0 => reason,
                (Readiness::Complete, _) => self.why_no_messages().join("; "),
                _ if self.filter.is_filling => "filtering…".to_owned(),
                _ => "examining messages…".to_owned(),
            };
            return draw_wrapped(&reason, theme.faint(), below(title), buffer);
        }
        view.table().draw(buffer, theme, has_focus);
        let Some((title, lines)) = self.row_details() else { return };
        let area = below(view.table().area());
        draw_title(&[title], Rect { height: area.height.min(1), ..area }, buffer, theme, false);
        for (y, line) in (area.y + 1..area.bottom()).zip(lines) {
            let mut pen = Pen::new(buffer, Rect { y, height: 1, ..area });
            for (text, style) in line {
                pen.put(&text, style);
            }
        }
    }

    fn draw_list(&self, buffer: &mut Buffer) {
        if self.list.len() == 0 {
            self.draw_empty_list(buffer);
            return;
        }
        let options = ListOptions {
            index: &self.index,
            theme: self.theme,
            has_focus: self.panes.focus == Pane::List,
            sorted_by: self.sorted_by(),
            start: self.input.status().first,
            counterpart: self.list.counterpart,
            marks: &self.navigation.marks,
            rows: &self.sorting.rows,
            has_scrollbar: self.scrollbar(Pane::List).is_some(),
            searched: self.search.marked().and_then(Pattern::regex),
        };
        self.list.draw(self.panes.areas.list, buffer, &options);
    }

    /// Whether the settings and warnings of a proxy take the place of all panes.
    fn shows_proxy(&self) -> bool {
        self.subject.proxy.is_some() && self.views.shown.is_list() && self.list.len() == 0
    }

    fn draw_empty_list(&self, buffer: &mut Buffer) {
        let reasons = self.why_no_messages();
        // If only one pane is visible, it's shown there.
        let areas = self.panes.areas;
        let mut area =
            [areas.list, areas.tree, areas.hex].into_iter().find(|area| !area.is_empty()).unwrap_or_default();
        let has_focus = self.panes.focus == Pane::List && area == areas.list;
        let width = usize::from(area.width).saturating_sub(1);
        let mut lines: Vec<_> =
            reasons.iter().flat_map(|text| wrap(text, width, 0)).map(|line| (line, self.theme.faint())).collect();
        if let Some(proxy) = &self.subject.proxy {
            lines.extend(proxy.lines(width, self.theme));
            area.height = areas.bottom.y.saturating_sub(area.y);
        }
        for (at, (y, (line, style))) in (area.y..area.bottom()).zip(lines).enumerate() {
            let mut pen = Pen::new(buffer, Rect { y, height: 1, ..area });
            pen.put(if has_focus && at == 0 { FOCUS_MARK } else { " " }, self.theme.focused_heading());
            pen.put(&line, style);
        }
    }

    /// Draws the tree, the bytes and the details.
    fn draw_message(&self, buffer: &mut Buffer) {
        let (areas, theme) = (self.panes.areas, self.theme);
        let has_focus = |pane| self.panes.focus == pane;
        let options = self.message.hex;
        let Some(view) = self.message.shown() else {
            draw_title(&["tree".to_owned()], areas.tree_title, buffer, theme, has_focus(Pane::Tree));
            draw_title(&["bytes".to_owned()], areas.hex_title, buffer, theme, has_focus(Pane::Hex));
            if let Some(error) = self.message.error() {
                let area = if areas.tree.is_empty() { areas.hex } else { areas.tree };
                draw_wrapped(error, theme.warning(), area, buffer);
            }
            return;
        };
        let message = &view.message;
        let key = self.keymap.keys_of(Action::NextPane).into_iter().next();
        let hint = match key.filter(|_| areas.hex_title.is_empty() && !areas.list.is_empty()) {
            Some(key) if has_focus(Pane::Tree) => format!(" bytes: {key} "),
            Some(key) => format!(" bytes: {key} {key} "),
            None => String::new(),
        };
        let room = usize::from(areas.tree_title.width).saturating_sub(hint.len() + 4);
        let matches = self.marking.matches.as_ref();
        let found = self.search.marked().and(view.hex.found());
        let scene = Scene { message, selected: view.tree.selected(), matches, found, options, theme };
        let mut legend = self.legend_of_marks(&scene);
        view.hex.draw_ruler(&scene, areas.ruler, buffer, has_focus(Pane::Hex));
        view.hex.draw(&scene, areas.hex, buffer, &mut legend, has_focus(Pane::Hex));
        view.tree.draw(&scene, areas.tree, buffer, &mut legend, has_focus(Pane::Tree));
        if let Some(cause) = self.cause() {
            cause.draw(areas.cause, buffer, theme);
        }
        legend.draw(message, areas.legend, buffer, theme);
        draw_title(&[view.tree_title(room)], areas.tree_title, buffer, theme, has_focus(Pane::Tree));
        Pen::new(buffer, areas.tree_title).put_right(&hint, theme.faint());
        draw_title(&[message.buffer_name(view.hex.buffer)], areas.hex_title, buffer, theme, has_focus(Pane::Hex));
        let is_list = self.panes.focus == Pane::List && self.views.shown.is_list();
        if is_list && areas.detail.height == 1 {
            self.list.draw_status(areas.detail, buffer, theme);
        } else if has_focus(Pane::Hex) {
            byte_detail::draw(view, options.offsets, areas.detail, buffer, theme);
        } else if !areas.detail.is_empty() {
            detail::draw(view, options.offsets, areas.detail, buffer, theme);
        }
    }

    /// A legend that counts the changed bytes and the matches.
    fn legend_of_marks(&self, scene: &Scene<'_>) -> Legend {
        let mut legend = Legend::default();
        if let Some(extent) = self.message.message().and_then(|message| extent_of_changes(message)) {
            legend.add_mark(&extent, self.theme.changed());
        }
        if scene.message.mistake().is_some_and(|mistake| mistake.doubtful.len() > 1) {
            legend.add_mark("? may be misread", self.theme.doubtful());
        }
        let at_cursor = Match { node: scene.selected, bytes: scene.found };
        if let Some(count) = scene.matches.and_then(|matches| matches.describe(at_cursor)) {
            let place =
                |found: Span| format!(" at {}", scene.options.offsets.text(scene.message, found.buffer, found.start));
            legend.add_mark(&(count + &scene.found.map(place).unwrap_or_default()), self.theme.matched());
        }
        legend
    }

    /// The scrollbar of a pane, if it needs one. A table draws its own.
    pub(super) fn scrollbar(&self, pane: Pane) -> Option<Scrollbar> {
        let areas = self.panes.areas;
        let scrollbar = match (pane, self.message.shown()) {
            _ if self.is_covered() => return None,
            (Pane::List, _) if self.views.shown.is_list() => self.list.scroll.bar(self.list.len(), self.list_height()),
            (Pane::Tree, Some(view)) => view.tree.scrollbar(areas.tree.height),
            (Pane::Hex, Some(view)) => view.hex.scrollbar(&view.message, areas.hex, self.message.hex),
            _ => return None,
        };
        scrollbar.is_needed().then_some(scrollbar)
    }

    /// Draws a prompt, the last notice, or the most important keys. Returns the position of the text cursor.
    fn draw_bottom(&self, buttons: &mut Buttons, area: Rect, buffer: &mut Buffer) -> Option<Position> {
        let theme = self.theme;
        let mut pen = Pen::new(buffer, area);
        pen.skip(1);
        match (&self.mode, &self.notice) {
            _ if let Some(wait) = self.wait_text() => {
                let cancel = self.keymap.keys_of(Action::Cancel).into_iter().next();
                let cancel = cancel.map(|key| format!("; {key} cancels")).unwrap_or_default();
                pen.put(&format!("{wait}{cancel}"), theme.heading());
            }
            (Mode::Prompt(prompt) | Mode::FileName(prompt, _), _) => {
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
                    let top = self.panes.areas.status_bar.bottom();
                    let above = Rect { y: top, height: area.y.saturating_sub(top), ..area };
                    palette::draw(prompt, &self.keymap, above, buffer, theme);
                } else if prompt.question == Question::Search && prompt.text().is_empty() {
                    pen.put(" text, hex bytes such as 6b 65 79, or /regex/", theme.faint());
                }
                return Some(Position::new(x, area.y));
            }
            (Mode::Mark { go: true }, _) => pen.put("go to mark: press its letter", theme.heading()),
            (Mode::Mark { go: false }, _) => pen.put("set mark: press a letter", theme.heading()),
            (Mode::Compare, _) => pen.put("compare with mark: press its letter", theme.heading()),
            (Mode::Leave(leave_request), _) => {
                let quit = self.keymap.keys_of(Action::Quit).into_iter().next().unwrap_or_else(|| "ctrl-c".to_owned());
                let wordings = self.questions_before(leave_request.verb(), &quit);
                let fitting = wordings.iter().find(|text| text.width() <= pen.room().into());
                pen.put(fitting.or(wordings.last()).map_or("", String::as_str), theme.warning());
            }
            (Mode::Replace(target, _), _) => pen.put(&format!("{target} exists; replace it? y/n"), theme.warning()),
            (_, Some(notice)) => pen.put(&notice.text, if notice.is_error { theme.warning() } else { Style::new() }),
            _ => {
                // While something covers the capture, the key that quits only closes it.
                let is_covered = self.reading.is_open() || self.pasted.is_above;
                let general = GENERAL_HINTS.iter().filter(|(action, _)| *action != Action::Quit || !is_covered);
                let general: Vec<Hint> = general.copied().collect();
                let mut wanted = self.hints();
                wanted.retain(|(action, _)| general.iter().all(|(other, _)| other != action));
                buttons.draw_hints(&wanted, &general, &self.keymap, &mut pen, theme);
            }
        }
        None
    }

    /// The question whether to save before leaving, from the longest wording to the shortest.
    fn questions_before(&self, verb: &str, quit_key: &str) -> Vec<String> {
        let others = format!("{quit_key} {verb}, esc stay");
        if self.input.is_decrypted() {
            return vec![
                format!("not saved: s save the packets (they need the key log), d save decrypted messages, {others}"),
                format!("not saved: s packets (need the key log), d decrypted, {others}"),
                format!("s packets, d decrypted, {others}"),
            ];
        }
        vec![
            format!("the captured packets aren't saved: s save and {verb}, {others}"),
            format!("not saved: s save, {others}"),
        ]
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
        let theme = self.theme;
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
        if let Some(notice) = &self.notice {
            pen.put(&notice.text, if notice.is_error { theme.warning() } else { Style::new() });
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
            let word = completion.words.get(completion.selected.unwrap_or_default());
            let field = word.and_then(|word| find_field(word)).filter(|_| completion.words.len() == 1);
            pen.put(field.map_or("", |field| field.about), Style::new());
        } else if self.views.shown.is_list() && !prompt.text().is_empty() {
            pen.put("if a request or its response matches, both are listed", theme.faint());
        }
    }

    /// Draws the help or a menu. Returns the position of the text cursor.
    fn draw_popup(&self, buffer: &mut Buffer) -> Option<Position> {
        let menu = match &self.mode {
            Mode::Help(help) => return help.draw(&self.keymap, buffer, self.theme),
            Mode::CopyMenu => {
                let view = self.message.shown()?;
                let source = self.copy_source(view);
                let title = format!("Copy {}", sanitize(&source.label(&view.message)));
                Menu::new(title, copy_menu(source, self.message.packet.is_some()))
                    .with_note("capital letter: save to a file")
            }
            Mode::ColumnMenu => {
                let items = Columns::menu(self.list.layout().as_ref()).into_iter().chain(self.list.fields.menu());
                Menu::new("Columns", items).with_note("drag a header to resize its column")
            }
            Mode::ConditionMenu(conditions, is_excluded) => {
                let title = if *is_excluded { "Exclude messages with" } else { "List only messages with" };
                let item =
                    |(key, condition): &(char, Condition)| (*key, format!("{} {}", condition.field, condition.value));
                Menu::new(title, conditions.iter().map(item))
            }
            Mode::TableCopyMenu => Menu::new("Copy", super::tabling::COPY_MENU),
            Mode::SaveMenu if self.saves_changed_copy() => Menu::new("Save", [('m', "this changed copy")])
                .with_note("return to the original to save captured messages"),
            Mode::SaveChangedCopyMenu => Menu::new("Save the changed copy", UnsentFormat::menu()),
            Mode::SaveMenu => Menu::new("Save", SAVE_MENU.into_iter().filter(|(letter, _)| self.can_save(*letter)))
                .with_note("the copy menu saves raw bytes"),
            Mode::Save(dialog) => dialog.menu(),
            _ => return None,
        };
        menu.draw(buffer, self.theme);
        None
    }
}
