//! The keys of the tree and the bytes whose effect depends on the cursor. Each is decided once, for the key and its hint.

use std::iter::successors;

use kafkascope_config::action::Action;
use kafkascope_protocol::dissect::{NodeKind, Scope};

use super::App;
use crate::draw::layout::Pane;
use crate::panes::tree::guides::Fold;
use crate::panes::view::{AnyView, MessageView};

/// What `Enter` does in the tree.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(super) enum EnterEffect {
    Read,
    Toggle(Fold),
    /// On the root, where a second `Enter` would otherwise fold the message away.
    UnfoldAll,
}

/// Where the key for decompressed data leads.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(super) enum OtherBuffer {
    /// To the node of some compressed bytes.
    Compressed(u32),
    /// To the node of some decompressed data: that of the selected batch, or else of the nearest one.
    Decompressed { node: u32, is_of_selected_batch: bool },
}

impl App {
    pub(super) fn enter_effect(&self) -> Option<EnterEffect> {
        let view = self.message.shown()?;
        match view.tree.fold(&view.message) {
            Fold::Leaf => Some(EnterEffect::Read),
            Fold::Unfolded if view.tree.selected() == 0 => {
                (!view.tree.is_all_unfolded(&view.message)).then_some(EnterEffect::UnfoldAll)
            }
            fold => Some(EnterEffect::Toggle(fold)),
        }
    }

    pub(super) fn open_selected_node(&mut self) {
        match self.enter_effect() {
            Some(EnterEffect::Read) => self.act(Action::View),
            Some(EnterEffect::Toggle(_)) => self.act(Action::Toggle),
            Some(EnterEffect::UnfoldAll) => self.act(Action::ToggleAll),
            None => {}
        }
    }

    /// Starts to select bytes at the cursor, or clears the selection.
    pub(super) fn toggle_range(&mut self) {
        let Some(view) = self.message.shown_mut() else { return };
        view.hex.anchor = view.hex.anchor.xor(Some(view.hex.cursor));
        self.panes.focus(Pane::Hex);
    }

    /// Goes from a batch to its decompressed bytes, where they were left, or back.
    pub(super) fn switch_buffer(&mut self) {
        let height = self.panes.areas.tree.height;
        let Some(view) = &mut self.message.view else { return };
        match other_buffer(view) {
            Err(reason) => return self.notify(reason),
            Ok(OtherBuffer::Compressed(node)) => {
                view.last_decompressed = Some((view.hex.buffer, view.hex.cursor));
                AnyView::select(view, node, height);
            }
            Ok(OtherBuffer::Decompressed { node, .. }) => {
                AnyView::select(view, node, height);
                let first = (view.hex.buffer, 0);
                let (buffer, offset) = view.last_decompressed.filter(|(buffer, _)| *buffer == first.0).unwrap_or(first);
                AnyView::select_byte(view, buffer, offset, height);
            }
        }
        self.message.remember_field();
    }
}

/// The error says why the key does nothing.
pub(super) fn other_buffer(view: &MessageView<'_>) -> Result<OtherBuffer, String> {
    let message = &view.message;
    if let Some(inflated) = message.inflated_node(view.hex.buffer) {
        return Ok(OtherBuffer::Compressed(
            message.compressed_node(inflated).or(message.parent(inflated)).unwrap_or(0),
        ));
    }
    for enclosing in successors(Some(view.tree.selected()), |node| message.parent(*node)) {
        let is_batch = matches!(message.kind(enclosing), Some(NodeKind::Scope(Scope::Batch(..))));
        match message.inflated_in(enclosing) {
            Some(node) => return Ok(OtherBuffer::Decompressed { node, is_of_selected_batch: is_batch }),
            None if is_batch => return Err(format!("{} has no decompressed data", message.name(enclosing))),
            None => {}
        }
    }
    Err("this message has no compressed data".to_owned())
}
