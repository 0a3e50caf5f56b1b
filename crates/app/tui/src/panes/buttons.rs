//! The keys that the window names: the tabs at the top, and the hints at the bottom. All of them can be clicked.

use kafkascope_config::action::{Action, ViewKind};
use kafkascope_config::keys::Keymap;
use ratatui::buffer::Buffer;
use ratatui::layout::{Position, Rect};
use ratatui::style::Style;
use unicode_width::UnicodeWidthStr;

use crate::draw::text::Pen;
use crate::draw::theme::Theme;

/// An action, and what it does here in a word or two.
pub(crate) type Hint = (Action, &'static str);

/// Where the things that take a click were drawn in a frame.
#[derive(Debug, Default)]
pub(crate) struct Buttons {
    /// Later ones cover earlier ones.
    drawn: Vec<(Rect, Clickable)>,
}

#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(crate) enum Clickable {
    /// The key of an action.
    Key(Action),
    /// A counter of messages, with the filter that lists them.
    Filter(&'static str),
    /// The entry at this position of a menu, or of the list above the `:` line.
    Entry(usize),
    /// Any other part of a dialog. A click beside it closes the dialog.
    Dialog,
}

/// The views that have a number as their key.
const NUMBERED_VIEWS: usize = 9;
/// Columns for the first four tabs, the longest other one, and `: more`.
pub(crate) const TABS_WIDTH: u16 = 72;
/// More keys in the bottom line would be more than anyone reads.
const MAX_HINTS: usize = 10;

impl Buttons {
    pub(crate) fn add(&mut self, area: Rect, clickable: Clickable) {
        self.drawn.push((area, clickable));
    }

    pub(crate) fn at(&self, position: Position) -> Option<Clickable> {
        self.drawn.iter().rfind(|(area, _)| area.contains(position)).map(|(_, clickable)| *clickable)
    }

    /// Draws the tabs of the views.
    pub(crate) fn draw_tabs(
        &mut self,
        shown: ViewKind,
        keymap: &Keymap,
        area: Rect,
        buffer: &mut Buffer,
        theme: Theme,
    ) {
        let views = views_with_tabs(shown, area.width);
        let tabs = views.into_iter().map(|view| (Action::Show(view), view.name())).chain([(Action::GoTo, "more")]);
        let mut pen = Pen::new(buffer, area);
        for (action, name) in tabs {
            let is_shown = action == Action::Show(shown);
            let style = if is_shown { theme.shown_view() } else { Style::new() };
            let start = pen.area_ahead();
            pen.put(&format!(" {}", keymap.key_of(action).unwrap_or_default()), style.patch(theme.heading()));
            pen.put(&format!(" {name} "), style);
            self.add(Rect { width: start.width - pen.room(), ..start }, Clickable::Key(action));
        }
    }

    /// Draws as many of the `wanted` keys as leave room for the `general` ones, which follow them.
    pub(crate) fn draw_hints(
        &mut self,
        wanted: &[Hint],
        general: &[Hint],
        keymap: &Keymap,
        pen: &mut Pen<'_>,
        theme: Theme,
    ) {
        let with_key = |(action, text): &Hint| Some(Button { action: *action, key: keymap.way_to(*action)?, text });
        let general: Vec<Button> = general.iter().filter_map(with_key).collect();
        let mut room = usize::from(pen.room()).saturating_sub(general.iter().map(Button::width).sum());
        let mut buttons = Vec::new();
        for button in wanted.iter().filter_map(with_key).take(MAX_HINTS - general.len()) {
            let Some(left) = room.checked_sub(button.width()) else { break };
            room = left;
            buttons.push(button);
        }
        for Button { action, key, text } in buttons.into_iter().chain(general) {
            let start = pen.area_ahead();
            pen.put(&key, theme.heading());
            pen.put(&format!(" {text}"), theme.faint());
            pen.skip(Button::GAP);
            self.add(Rect { width: start.width - pen.room(), ..start }, Clickable::Key(action));
        }
    }
}

/// The first views, as many as fit, so that their numbers have no gaps. The shown view always has a tab.
fn views_with_tabs(shown: ViewKind, width: u16) -> Vec<ViewKind> {
    let tab_width = |name: &str| " 1  ".len() + name.len();
    let mut room = usize::from(width).saturating_sub(tab_width("more") + tab_width(shown.name()));
    let mut views = Vec::new();
    for (view, name) in ViewKind::ALL.into_iter().take(NUMBERED_VIEWS) {
        let needed = if view == shown { 0 } else { tab_width(name) };
        let Some(left) = room.checked_sub(needed) else { break };
        room = left;
        views.push(view);
    }
    if !views.contains(&shown) {
        views.push(shown);
    }
    views
}

struct Button {
    action: Action,
    key: String,
    text: &'static str,
}

impl Button {
    const GAP: u16 = 2;

    fn width(&self) -> usize {
        self.key.width() + 1 + self.text.width() + usize::from(Self::GAP)
    }
}

/// What users of other programs mean by a key that does nothing here.
const HABITS: [(&str, Action, &str); 6] = [
    ("y", Action::Copy, "copies"),
    ("ctrl-s", Action::Save, "saves"),
    ("ctrl-g", Action::GoTo, "goes to a message or offset"),
    ("f3", Action::SearchNext, "goes to the next match"),
    ("backspace", Action::Escape, "goes back"),
    ("ctrl-q", Action::Quit, "quits"),
];

/// Says that a key does nothing, and how to find the right one.
pub(crate) fn unbound_hint(key: &str, keymap: &Keymap) -> String {
    let meant = HABITS.iter().filter(|(habit, ..)| *habit == key).map(|(_, action, what)| (*action, *what));
    let ways = meant.chain([(Action::Help, "shows the keys"), (Action::GoTo, "takes names")]);
    let ways: Vec<String> =
        ways.filter_map(|(action, what)| Some(format!("{} {what}", keymap.key_of(action)?))).collect();
    format!("{key} does nothing; {}", ways.join(", "))
}
