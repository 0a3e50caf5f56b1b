//! A document as the user sees it. This only reads the components, to draw them and to say what keys would do.

mod bottom_line;
mod destination;
mod emptiness;
mod hints;
mod pasted;
mod status_bar;
mod undo;

use kafkascope_base::table::wrap;
use kafkascope_base::text::sanitize;
use ratatui::buffer::Buffer;
use ratatui::layout::{Position, Rect};
use ratatui::style::Style;
use ratatui::symbols::line::{HORIZONTAL_DOWN, VERTICAL};

pub(crate) use self::status_bar::needs_status_line;
pub(crate) use self::undo::Undo;
use crate::components::context::Context;
use crate::components::input::Savable;
use crate::components::inspector::Inspector;
use crate::components::list::List;
use crate::components::mode::Mode;
use crate::components::tables::{self, Around, Tables};
use crate::draw::layout::{Areas, Pane};
use crate::draw::scrollbar::Scrollbar;
use crate::draw::text::{FOCUS_MARK, Pen};
use crate::draw::theme::Theme;
use crate::input::typeahead::Typeahead;
use crate::input_progress::InputProgress;
use crate::jobs::topic_names::how_to_ask;
use crate::message::condition::Condition;
use crate::message::pattern::Pattern;
use crate::message::unsent::UnsentFormat;
use crate::panes::buttons::{Buttons, Clickable};
use crate::panes::columns::Columns;
use crate::panes::list::ListOptions;
use crate::panes::menu::Menu;
use crate::saving::Saves;

/// All that the window shows of a document.
pub(crate) struct Screen<'a> {
    pub(crate) context: &'a Context,
    pub(crate) list: &'a List,
    pub(crate) inspector: &'a Inspector,
    pub(crate) tables: &'a Tables,
    pub(crate) mode: &'a Mode,
    /// The position of the selected entry, if the mode is a menu.
    pub(crate) selected_entry: usize,
    pub(crate) input: &'a InputProgress,
    pub(crate) saves: &'a Saves,
    pub(crate) typeahead: &'a Typeahead,
    pub(crate) notice: Option<&'a Notice>,
    pub(crate) has_panicked: bool,
}

/// A short text in the bottom line.
#[derive(Debug, Clone, PartialEq, Eq)]
pub(crate) struct Notice {
    pub(crate) text: String,
    is_error: bool,
}

impl Notice {
    pub(crate) fn plain(text: &str) -> Self {
        Self { text: sanitize(text), is_error: false }
    }

    pub(crate) fn error(text: &str) -> Self {
        Self { text: sanitize(text), is_error: true }
    }

    fn draw(&self, pen: &mut Pen<'_>, theme: Theme) {
        pen.put(&self.text, if self.is_error { theme.warning() } else { Style::new() });
    }
}

/// Where drawing has put the things that the terminal and the mouse need.
pub(crate) struct Frame {
    /// The position of the text cursor, if there is one.
    pub(crate) cursor: Option<Position>,
    buttons: Buttons,
}

impl Screen<'_> {
    /// Draws the window as the last update has laid it out.
    pub(crate) fn draw(&self, buffer: &mut Buffer) -> Frame {
        let context = self.context;
        let areas = context.panes.areas;
        let mut buttons = Buttons::default();
        if let Some(live) = self.live_line() {
            live.draw(&mut buttons, &context.keymap, areas.live, buffer, context.theme);
        }
        if self.tables.shows_list() {
            self.draw_list(buffer);
        } else {
            let around = Around { context, input: self.input, list: self.list, inspector: self.inspector };
            self.tables.draw(buffer, around, || self.why_no_messages().join("; "));
        }
        match context.source.pasted() {
            Some(pasted) => self.draw_pasted(pasted, buffer),
            None => self.draw_status_bar(&mut buttons, areas.status_bar, buffer),
        }
        if !self.tables.covers_panes() && !self.shows_proxy() {
            self.draw_panes(&areas, buffer);
        }
        self.inspector.draw_overlay(buffer, context, &self.list.pane().zone);
        let cursor = self.draw_bottom_line(&mut buttons, areas.bottom, buffer);
        Frame { cursor: self.draw_popup(&mut buttons, buffer).or(cursor), buttons }
    }

    /// The key or the entry that is shown at a position. Only drawing knows where those are.
    pub(crate) fn clickable_at(&self, position: Position) -> Option<Clickable> {
        self.draw(&mut Buffer::empty(self.context.window)).buttons.at(position)
    }

    /// Draws the tree, the bytes, the details, and the lines between the panes.
    fn draw_panes(&self, areas: &Areas, buffer: &mut Buffer) {
        let theme = self.context.theme;
        self.inspector.draw(buffer, self.context, self.list);
        let is_about_row = self.context.has_focus(Pane::List) && self.tables.shows_list() && areas.detail.height == 1;
        if !is_about_row {
            self.inspector.draw_details(buffer, self.context);
        } else if self.inspector.panes().shown().is_some() {
            let how_to_ask = || how_to_ask(self.input.topic_brokers(), &self.context.index.topics());
            self.list.pane().draw_status(how_to_ask, areas.detail, buffer, theme);
        }
        for y in areas.divider.top()..areas.divider.bottom() {
            let line = if y == areas.divider.top() { HORIZONTAL_DOWN } else { VERTICAL };
            buffer.set_string(areas.divider.x, y, line, theme.faint());
        }
        for pane in [Pane::List, Pane::Tree, Pane::Hex] {
            if let Some(scrollbar) = self.scrollbar(pane) {
                scrollbar.draw(areas.scrollbar(pane), buffer, theme);
            }
        }
    }

    fn draw_list(&self, buffer: &mut Buffer) {
        let Self { context, list, .. } = *self;
        if list.len() == 0 {
            self.draw_empty_list(buffer);
            return;
        }
        let options = ListOptions {
            index: &context.index,
            theme: context.theme,
            has_focus: context.has_focus(Pane::List),
            sorted_by: list.sorted_by(),
            start: self.input.status().first,
            open_requests: &self.input.status().open_requests,
            counterpart: list.pane().counterpart,
            marks: list.marks(),
            rows: list.selected_rows(),
            has_scrollbar: self.scrollbar(Pane::List).is_some(),
            searched: list.search().marked().and_then(Pattern::regex),
        };
        list.pane().draw(context.panes.areas.list, buffer, &options);
    }

    /// Whether the settings and warnings of a proxy take the place of all panes.
    fn shows_proxy(&self) -> bool {
        self.context.subject.proxy.is_some() && self.tables.shows_list() && self.list.len() == 0
    }

    fn draw_empty_list(&self, buffer: &mut Buffer) {
        let reasons = self.why_no_messages();
        // If only one pane is visible, it's shown there.
        let areas = self.context.panes.areas;
        let mut area =
            [areas.list, areas.tree, areas.hex].into_iter().find(|area| !area.is_empty()).unwrap_or_default();
        let has_focus = self.context.has_focus(Pane::List) && area == areas.list;
        let width = usize::from(area.width).saturating_sub(1);
        let mut lines: Vec<_> = reasons
            .iter()
            .flat_map(|text| wrap(text, width, 0))
            .map(|line| (line, self.context.theme.faint()))
            .collect();
        if let Some(proxy) = &self.context.subject.proxy {
            lines.extend(proxy.lines(width, self.context.theme));
            area.height = areas.bottom.y.saturating_sub(area.y);
        }
        for (at, (y, (line, style))) in (area.y..area.bottom()).zip(lines).enumerate() {
            let mut pen = Pen::new(buffer, Rect { y, height: 1, ..area });
            pen.put(if has_focus && at == 0 { FOCUS_MARK } else { " " }, self.context.theme.focused_heading());
            pen.put(&line, style);
        }
    }

    /// The scrollbar of a pane, if it needs one. A table draws its own.
    pub(crate) fn scrollbar(&self, pane: Pane) -> Option<Scrollbar> {
        if self.tables.covers_panes() {
            return None;
        }
        let scrollbar = if pane == Pane::List && self.tables.shows_list() {
            self.list.pane().scroll.bar(self.list.len(), self.context.list_height())
        } else {
            self.inspector.scrollbar(pane, self.context)?
        };
        scrollbar.is_needed().then_some(scrollbar)
    }

    /// What can be saved of the things on the screen. A table may cover a changed copy.
    pub(crate) fn savable(&self) -> Savable {
        if self.inspector.panes().has_changed_copy() && !self.is_in_table() {
            return Savable::ChangedCopy;
        }
        Savable::Captured {
            has_table: !self.tables.shows_list(),
            has_selected_message: self.tables.shows_selected_message() && self.list.selected().is_some(),
            has_selected_rows: !self.list.selected_rows().is_empty(),
            has_listed_messages: self.list.len() > 0,
            has_cleared_messages: self.list.filter().cleared.is_some(),
        }
    }

    /// Whether the keys are for a table.
    pub(crate) fn is_in_table(&self) -> bool {
        !self.tables.shows_list() && self.context.has_focus(Pane::List) && !self.inspector.has_overlay()
    }

    /// Draws the help or a menu. Returns the position of the text cursor.
    fn draw_popup(&self, buttons: &mut Buttons, buffer: &mut Buffer) -> Option<Position> {
        if let Mode::Help(help) = self.mode {
            return help.draw(&self.context.keymap, buffer, self.context.theme);
        }
        self.menu()?.draw(self.selected_entry, buttons, buffer, self.context.theme);
        None
    }

    /// The open menu.
    pub(crate) fn menu(&self) -> Option<Menu> {
        Some(match self.mode {
            Mode::CopyMenu => self.inspector.copy_menu()?,
            Mode::ColumnMenu => {
                let list = self.list.pane();
                let items = Columns::menu(list.layout().as_ref()).into_iter().chain(list.fields.menu());
                Menu::new("Columns", items).with_note("Drag a header to resize its column")
            }
            Mode::ConditionMenu { conditions, is_excluded } => {
                let title = if *is_excluded { "Exclude messages with" } else { "List only messages with" };
                let item =
                    |(key, condition): &(char, Condition)| (*key, format!("{} {}", condition.field, condition.value));
                Menu::new(title, conditions.iter().map(item))
            }
            Mode::TableCopyMenu => Menu::new("Copy", tables::COPY_MENU),
            Mode::SaveMenu => self.savable().menu(),
            Mode::SaveChangedCopyMenu => Menu::new("Save the changed copy", UnsentFormat::menu()),
            Mode::Save(dialog) => dialog.menu(),
            _ => return None,
        })
    }
}
