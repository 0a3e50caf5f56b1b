//! The cursors of the tree and the bytes. What a key does there is decided once, for the key and for its hint.

use std::iter::successors;

use kafkascope_config::action::{Action, Motion};
use kafkascope_protocol::dissect::{BUFFER_PREFIX, NodeKind, Scope};
use ratatui::layout::Position;

use super::Inspector;
use crate::components::context::Context;
use crate::components::list::List;
use crate::components::request::{ListRequest, Request, Requests, fail, notify};
use crate::draw::layout::Pane;
use crate::input::place::Offset;
use crate::message::offsets::{Offsets, Origin, Start};
use crate::panes::tree::guides::Fold;
use crate::panes::view::{AnyView, MessageView};

/// What `Enter` does in the tree.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(crate) enum EnterEffect {
    Read,
    Toggle(Fold),
    /// On the root, where a second `Enter` would otherwise fold the message away.
    UnfoldAll,
}

/// Where the key for decompressed data leads.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(crate) enum OtherBuffer {
    /// To the node of some compressed bytes.
    Compressed(u32),
    /// To the node of some decompressed data: that of the selected batch, or else of the nearest one.
    Decompressed { node: u32, is_of_selected_batch: bool },
}

impl Inspector {
    pub(super) fn move_cursor(&mut self, motion: Motion, context: &Context) {
        let options = self.panes.hex;
        let Some(view) = self.panes.shown_mut() else { return };
        if context.has_focus(Pane::Hex) {
            view.hex.apply(&view.message, motion, context.panes.areas.hex, options);
            view.sync_tree(context.tree_height());
        } else {
            view.tree.apply(&view.message, motion, context.tree_height());
            view.sync_hex();
        }
        self.panes.remember_field();
    }

    pub(crate) fn enter_effect(&self) -> Option<EnterEffect> {
        let view = self.panes.shown()?;
        match view.tree.fold(&view.message) {
            Fold::Leaf => Some(EnterEffect::Read),
            Fold::Unfolded if view.tree.selected() == 0 => {
                (!view.tree.is_all_unfolded(&view.message)).then_some(EnterEffect::UnfoldAll)
            }
            fold => Some(EnterEffect::Toggle(fold)),
        }
    }

    pub(super) fn open_selected_node(&mut self, context: &Context, list: &List) -> Requests {
        let action = match self.enter_effect() {
            Some(EnterEffect::Read) => Action::View,
            Some(EnterEffect::Toggle(_)) => Action::Toggle,
            Some(EnterEffect::UnfoldAll) => Action::ToggleAll,
            None => return Requests::none(),
        };
        self.act_on_packet(action, context).unwrap_or_else(|| self.act(action, context, list))
    }

    pub(super) fn toggle_node(&mut self) {
        if let Some(view) = self.panes.shown_mut() {
            view.tree.toggle(&view.message);
        }
        self.panes.remember_field();
    }

    pub(super) fn toggle_all_nodes(&mut self) {
        if let Some(view) = self.panes.shown_mut() {
            view.tree.toggle_all(&view.message);
        }
        self.panes.remember_field();
    }

    /// Starts to select bytes at the cursor, or clears the selection.
    pub(super) fn toggle_range(&mut self) -> Requests {
        let Some(view) = self.panes.shown_mut() else { return Requests::none() };
        view.hex.anchor = view.hex.anchor.xor(Some(view.hex.cursor));
        Request::Focus(Pane::Hex).into()
    }

    pub(crate) fn has_range(&self) -> bool {
        self.panes.shown().is_some_and(|view| view.hex.anchor.is_some())
    }

    pub(crate) fn clear_range(&mut self) {
        if let Some(view) = self.panes.shown_mut() {
            view.hex.anchor = None;
        }
    }

    /// Where the key for decompressed data leads, if it does anything.
    pub(crate) fn other_buffer(&self) -> Option<OtherBuffer> {
        other_buffer(self.panes.view.as_ref()?).ok()
    }

    /// Goes from a batch to its decompressed bytes, where they were left, or back.
    pub(super) fn switch_buffer(&mut self, context: &Context) -> Requests {
        let height = context.tree_height();
        let Some(view) = &mut self.panes.view else { return Requests::none() };
        match other_buffer(view) {
            Err(reason) => return notify(reason),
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
        self.panes.remember_field();
        Requests::none()
    }

    pub(crate) fn offsets(&self) -> Offsets {
        self.panes.hex.offsets
    }

    pub(super) fn next_offsets(&mut self) -> Requests {
        let is_packet = self.panes.packet.is_some();
        let offsets = &mut self.panes.hex.offsets;
        offsets.start = offsets.start.next(is_packet);
        notify(offsets.describe_start(is_packet))
    }

    pub(crate) fn set_decimal(&mut self, is_decimal: bool) {
        self.panes.hex.offsets.is_decimal = is_decimal;
    }

    pub(super) fn toggle_decimal(&mut self) -> Requests {
        let is_decimal = !self.offsets().is_decimal;
        self.set_decimal(is_decimal);
        notify(if is_decimal { "offsets are decimal" } else { "offsets are hexadecimal" })
    }

    /// Counts offsets from the byte at the cursor, or from the start again.
    pub(super) fn toggle_origin(&mut self, list: &List) -> Requests {
        if let Some(refusal) = self.refuse_without_fields(list) {
            return refusal;
        }
        let Some(view) = self.panes.shown() else { return Requests::none() };
        let is_in_packet = view.message.is_packet();
        let start = match (self.offsets().start, view.hex.cursor) {
            (Start::Frame, 0) => {
                return notify("offsets count from this byte already; first select the byte or field that is to be 0");
            }
            (Start::Byte(_), _) | (_, 0) => Start::Frame,
            (_, offset) => Start::Byte(Origin { is_in_packet, buffer: view.hex.buffer, offset }),
        };
        self.panes.hex.offsets.start = start;
        notify(self.offsets().describe_start(is_in_packet))
    }

    pub(crate) fn go_to_offset(&mut self, offset: Offset, context: &Context, list: &List) -> Requests {
        if let Some(refusal) = self.refuse_without_fields(list) {
            return refusal;
        }
        let offsets = self.panes.hex.offsets;
        let Some(view) = self.panes.shown_mut() else { return Requests::none() };
        if let Err(error) = view.hex.go_to(&view.message, offset, offsets) {
            return fail(error);
        }
        view.sync_tree(context.tree_height());
        // Only this pane has a cursor on a byte.
        let mut requests = Requests::from(Request::Focus(Pane::Hex)).and(ListRequest::Follow(false));
        if let (Offset::Shown(label), 1..) = (offset, view.hex.buffer) {
            let in_frame = format!("{BUFFER_PREFIX}0:{}", offsets.number(label));
            requests.push(notify(format!("this is in the decompressed data; {in_frame} would be in the frame")));
        }
        self.panes.remember_field();
        requests
    }

    /// Handles a click on a line of the tree. Returns whether it is on the row that was selected already.
    pub(crate) fn click_tree(&mut self, line: u16) -> bool {
        let Some(view) = self.panes.shown_mut() else { return false };
        let before = view.tree.cursor();
        let was_selected = view.tree.click(line) && view.tree.cursor() == before;
        view.sync_hex();
        self.panes.remember_field();
        was_selected
    }

    /// Selects the byte at a position of the window.
    pub(crate) fn click_bytes(&mut self, at: Position, context: &Context) -> Requests {
        let options = self.panes.hex;
        let Some(view) = self.panes.shown_mut() else { return Requests::none() };
        view.hex.anchor = None;
        view.hex.point(&view.message, at, context.panes.areas.hex, options);
        view.sync_tree(context.tree_height());
        self.panes.remember_field();
        Request::DragSelectsIn(Pane::Hex).into()
    }

    /// Extends a range of bytes from where the button was pressed.
    pub(crate) fn select_bytes_to(&mut self, at: Position, context: &Context) {
        let options = self.panes.hex;
        let Some(view) = self.panes.shown_mut() else { return };
        let before = view.hex.cursor;
        view.hex.point(&view.message, at, context.panes.areas.hex, options);
        if view.hex.cursor != before {
            view.hex.anchor.get_or_insert(before);
        }
        view.sync_tree(context.tree_height());
    }

    /// Scrolls the tree or the bytes.
    pub(crate) fn scroll(&mut self, pane: Pane, down: bool, rows: u64, context: &Context) {
        let options = self.panes.hex;
        let Some(view) = self.panes.shown_mut() else { return };
        if pane == Pane::Hex {
            view.hex.scroll(down, rows as u32, &view.message, context.panes.areas.hex, options);
            view.sync_tree(context.tree_height());
        } else {
            view.tree.scroll(&view.message, down, rows, context.tree_height());
            view.sync_hex();
        }
    }
}

/// The error says why the key does nothing.
fn other_buffer(view: &MessageView<'_>) -> Result<OtherBuffer, String> {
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
