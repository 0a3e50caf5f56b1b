//! The keys that the bottom line and the help start with.

use kafkascope_config::action::{
    Action, BYTES_HINTS, EVIDENCE_HINTS, LIST_HINTS, RANGE_HINTS, TABLE_HINTS, TREE_HINTS,
};

use crate::app::App;
use crate::draw::layout::Pane;
use crate::panes::help;
use crate::views::ViewKind;
use crate::views::target::Target;

impl App {
    /// Keys for the bottom line, the most useful first.
    pub(super) fn hints(&self) -> Vec<(Action, &'static str)> {
        let is_evidence = matches!(self.views.opened, Some((Target::Finding(_), _)));
        let own: &[_] = match self.views.view() {
            _ if self.reading.is_open() => self.reading.hints().unwrap_or_default(),
            _ if self.panes.focus == Pane::Tree => &TREE_HINTS,
            _ if self.panes.focus == Pane::Hex => {
                if self.message.shown().is_some_and(|view| view.hex.anchor.is_some()) {
                    &RANGE_HINTS
                } else {
                    &BYTES_HINTS
                }
            }
            None => &LIST_HINTS,
            Some(view) => {
                // Two keys of its own, and then those that all views have.
                let own = if is_evidence { &EVIDENCE_HINTS } else { view.hints() };
                let (first, rest) = own.split_at(own.len().min(2));
                let (common, others) = TABLE_HINTS.split_at(3);
                return [first, common, rest, others].concat();
            }
        };
        let is_packet = self.views.shown == ViewKind::Packets;
        let clears_filter = self.filter.text.is_some() && self.views.shown.is_list() && self.trail.is_empty();
        let is_compressed = self.message.shown().is_some_and(|view| view.message.buffers() > 1);
        let own =
            own.iter().filter(|(action, _)| *action != Action::NextBuffer || is_compressed).map(|&(action, hint)| {
                match action {
                    Action::Escape if hint == "list" && clears_filter => (action, "clear filter"),
                    Action::Packet if is_packet => (action, "message"),
                    Action::NextMessage if is_packet => (action, "next packet"),
                    _ => (action, hint),
                }
            });
        self.pasted_hints(own.filter(|(action, _)| !self.is_for_messages(*action)).collect())
    }

    /// What the help starts with: the focused pane and its keys.
    pub(in crate::app) fn help_subject(&self) -> help::Subject {
        let (name, about) = match self.panes.focus {
            _ if self.reading.viewer.is_some() => ("value", "A long value, above its bytes."),
            _ if self.reading.is_open() => ("comparison", "Two messages, with matching fields in the same row."),
            Pane::Tree => ("tree", "Each row is a field: its name, type and value, and [offset, length] of its bytes."),
            Pane::Hex => ("bytes", "The bytes, colored as in the legend. A line marks the first byte of each field."),
            Pane::List if self.views.shown == ViewKind::Messages => {
                ("messages", "Each row is a request (→) or a response (←). ! marks faults and missing bytes.")
            }
            Pane::List => (self.views.shown.name(), Action::Show(self.views.shown).help()),
        };
        let actions = self.hints().into_iter().map(|(action, _)| action).collect();
        help::Subject::Pane { name: format!("Keys for the {name}"), about, actions }
    }
}
