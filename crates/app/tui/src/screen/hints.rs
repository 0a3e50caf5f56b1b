//! The keys that the bottom line and the help start with.

use kafkascope_config::action::{
    Action, BYTES_HINTS, EVIDENCE_HINTS, LIST_HINTS, RANGE_HINTS, TABLE_HINTS, TREE_HINTS,
};

use super::{Screen, Undo};
use crate::components::inspector::{EnterEffect, OtherBuffer};
use crate::draw::layout::Pane;
use crate::panes::buttons::Hint;
use crate::panes::help;
use crate::panes::tree::guides::Fold;
use crate::table::target::Target;
use crate::views::ViewKind;

impl Screen<'_> {
    /// Keys for the bottom line, the most useful first.
    pub(super) fn hints(&self) -> Vec<(Action, &'static str)> {
        if let Some(hints) = self.inspector.overlay_hints() {
            return hints.to_vec();
        }
        let is_evidence = matches!(self.tables.views().opened, Some((Target::Finding(_), _)));
        let own: &[_] = match self.tables.views().view() {
            _ if self.context.has_focus(Pane::Tree) => &TREE_HINTS,
            _ if self.context.has_focus(Pane::Hex) && self.inspector.has_range() => &RANGE_HINTS,
            _ if self.context.has_focus(Pane::Hex) => &BYTES_HINTS,
            None => &LIST_HINTS,
            Some(view) => {
                // Two keys of its own, and then those that all views have.
                let own = if is_evidence { &EVIDENCE_HINTS } else { view.hints() };
                let (first, rest) = own.split_at(own.len().min(2));
                let (common, others) = TABLE_HINTS.split_at(3);
                return [first, common, rest, others].concat();
            }
        };
        let mut hints: Vec<Hint> = Vec::new();
        for (action, usual) in self.timely_hints().into_iter().chain(own.iter().copied()) {
            if !self.inspector.is_only_for_messages(action, self.context)
                && hints.iter().all(|(known, _)| *known != action)
            {
                hints.extend(self.effect_of(action, usual).map(|effect| (action, effect)));
            }
        }
        self.pasted_hints(hints)
    }

    /// The keys that matter more than usual because of what the user has just done.
    fn timely_hints(&self) -> Vec<Hint> {
        let mut hints = Vec::new();
        if self.context.has_focus(Pane::Tree) {
            hints.push((Action::Open, "unfold"));
        }
        if self.inspector.panes().has_changed_copy() {
            hints.extend([(Action::Escape, "original"), (Action::Save, "save")]);
        } else if self.context.panes.layout.is_page {
            hints.extend([(Action::NextMessage, "next message"), (Action::PreviousMessage, "previous")]);
        }
        if self.list.search().marked().is_some() && self.inspector.panes().packet.is_none() {
            hints.push((Action::SearchNext, "next match"));
        }
        let is_in_compressed_batch = matches!(
            self.inspector.other_buffer(),
            Some(OtherBuffer::Compressed(_) | OtherBuffer::Decompressed { is_of_selected_batch: true, .. })
        );
        if is_in_compressed_batch && !self.context.has_focus(Pane::List) {
            hints.push((Action::NextBuffer, "decompressed"));
        }
        hints
    }

    /// What an action would do now, in a word or two. `None` if it would do nothing.
    fn effect_of(&self, action: Action, usual: &'static str) -> Option<&'static str> {
        let layout = &self.context.panes.layout;
        let is_packet = self.inspector.panes().packet.is_some();
        Some(match action {
            Action::Open if self.context.has_focus(Pane::Tree) => match self.inspector.enter_effect()? {
                EnterEffect::Toggle(Fold::Unfolded) => "fold",
                EnterEffect::Toggle(_) => "unfold",
                EnterEffect::UnfoldAll => "unfold all",
                EnterEffect::Read if is_packet => {
                    self.inspector.panes().is_at_part_of_message().then_some("message")?
                }
                EnterEffect::Read => self.inspector.is_leaf_readable().then_some("read")?,
            },
            Action::Escape => self.next_undo()?.hint(),
            Action::NextBuffer => match self.inspector.other_buffer()? {
                OtherBuffer::Compressed(_) => "compressed",
                OtherBuffer::Decompressed { .. } => "decompressed",
            },
            Action::Page if self.next_undo() == Some(Undo::Page) => return None,
            Action::Page if layout.is_page => "show list",
            Action::Zoom if layout.zoomed => "all panes",
            Action::Detail if layout.detail => "hide details",
            Action::SearchNext if self.context.has_focus(Pane::List) => "next that matches",
            Action::Packet if is_packet => "message",
            Action::Packet if self.inspector.panes().has_changed_copy() => return None,
            Action::NextMessage if is_packet => "next packet",
            _ => usual,
        })
    }

    /// What the help starts with: the focused pane and its keys.
    pub(crate) fn help_subject(&self) -> help::Subject {
        let (name, about) = match self.context.panes.focus {
            _ if self.inspector.has_viewer() => ("value", "A long value, above its bytes."),
            _ if self.inspector.has_overlay() => ("comparison", "Two messages, with matching fields in the same row."),
            Pane::Tree => (
                "tree",
                "Each row is a field: its name, type and value, and [offset, length] of its bytes. \
                A row with ▸ is folded, and has a summary.",
            ),
            Pane::Hex => ("bytes", "The bytes, colored as in the legend. A line marks the first byte of each field."),
            Pane::List if self.tables.shown() == ViewKind::Messages => {
                ("messages", "Each row is a request (→) or a response (←). ! marks faults and missing bytes.")
            }
            Pane::List => (self.tables.shown().name(), Action::Show(self.tables.shown()).help()),
        };
        let actions = self.hints().into_iter().map(|(action, _)| action).collect();
        help::Subject::Pane { name: format!("Keys for the {name}"), about, actions }
    }
}
