//! The keys that the bottom line and the help start with.

use kafkascope_config::action::{
    Action, BYTES_HINTS, EVIDENCE_HINTS, LIST_HINTS, RANGE_HINTS, TABLE_HINTS, TREE_HINTS,
};

use crate::app::App;
use crate::app::escaping::Undo;
use crate::app::inspecting::{EnterEffect, OtherBuffer, other_buffer};
use crate::draw::layout::Pane;
use crate::panes::buttons::Hint;
use crate::panes::help;
use crate::panes::tree::guides::Fold;
use crate::table::target::Target;
use crate::views::ViewKind;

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
        if self.reading.is_open() {
            return own.to_vec();
        }
        let mut hints: Vec<Hint> = Vec::new();
        for (action, usual) in self.timely_hints().into_iter().chain(own.iter().copied()) {
            if !self.is_for_messages(action) && hints.iter().all(|(known, _)| *known != action) {
                hints.extend(self.effect_of(action, usual).map(|effect| (action, effect)));
            }
        }
        self.pasted_hints(hints)
    }

    /// The keys that matter more than usual because of what the user has just done.
    fn timely_hints(&self) -> Vec<Hint> {
        let mut hints = Vec::new();
        if self.panes.focus == Pane::Tree {
            hints.push((Action::Open, "unfold"));
        }
        if self.message.has_changed_copy() {
            hints.extend([(Action::Escape, "original"), (Action::Save, "save")]);
        } else if self.panes.layout.is_page {
            hints.extend([(Action::NextMessage, "next message"), (Action::PreviousMessage, "previous")]);
        }
        if self.search.marked().is_some() && self.message.packet.is_none() {
            hints.push((Action::SearchNext, "next match"));
        }
        let is_in_compressed_batch = matches!(
            self.message.view.as_ref().map(other_buffer),
            Some(Ok(OtherBuffer::Compressed(_) | OtherBuffer::Decompressed { is_of_selected_batch: true, .. }))
        );
        if is_in_compressed_batch && self.panes.focus != Pane::List {
            hints.push((Action::NextBuffer, "decompressed"));
        }
        hints
    }

    /// What an action would do now, in a word or two. `None` if it would do nothing.
    fn effect_of(&self, action: Action, usual: &'static str) -> Option<&'static str> {
        let layout = &self.panes.layout;
        let is_packet = self.message.packet.is_some();
        Some(match action {
            Action::Open if self.panes.focus == Pane::Tree => match self.enter_effect()? {
                EnterEffect::Toggle(Fold::Unfolded) => "fold",
                EnterEffect::Toggle(Fold::Abridged) => "unfold the rest",
                EnterEffect::Toggle(_) => "unfold",
                EnterEffect::UnfoldAll => "unfold all",
                EnterEffect::Read if is_packet => self.message.is_at_part_of_message().then_some("message")?,
                EnterEffect::Read => self.is_leaf_readable().then_some("read")?,
            },
            Action::Escape => self.next_undo()?.hint(),
            Action::NextBuffer => match other_buffer(self.message.view.as_ref()?).ok()? {
                OtherBuffer::Compressed(_) => "compressed",
                OtherBuffer::Decompressed { .. } => "decompressed",
            },
            Action::Page if self.next_undo() == Some(Undo::Page) => return None,
            Action::Page if layout.is_page => "show list",
            Action::Zoom if layout.zoomed => "all panes",
            Action::Detail if layout.detail => "hide details",
            Action::SearchNext if self.panes.focus == Pane::List => "next that matches",
            Action::Packet if is_packet => "message",
            Action::Packet if self.message.has_changed_copy() => return None,
            Action::NextMessage if is_packet => "next packet",
            _ => usual,
        })
    }

    /// What the help starts with: the focused pane and its keys.
    pub(in crate::app) fn help_subject(&self) -> help::Subject {
        let (name, about) = match self.panes.focus {
            _ if self.reading.viewer.is_some() => ("value", "A long value, above its bytes."),
            _ if self.reading.is_open() => ("comparison", "Two messages, with matching fields in the same row."),
            Pane::Tree => (
                "tree",
                "Each row is a field: its name, type and value, and [offset, length] of its bytes. \
                +3 counts the fields that are hidden until you unfold the row.",
            ),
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
