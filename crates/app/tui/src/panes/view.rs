//! The selected message or packet in the tree and hex panes.

use std::collections::HashMap;
use std::sync::Arc;

use kafkascope_index::Step;
use kafkascope_inspect::decoded::DecodedMessage;
use kafkascope_protocol::dissect::Span;
use kafkascope_traffic::packet_tree::Kind;

use super::hex::{HexOptions, HexPane};
use super::tree::{Choices, RowPath, TreePane};
use crate::draw::layout::Areas;
use crate::message::dissection::Dissection;
use crate::message::dissection::packet::Packet;
use crate::message::pattern::Match;

/// The tree and hex panes.
#[derive(Debug, Default)]
pub(crate) struct MessagePanes<'p> {
    /// The message. It keeps its selection while a packet is shown.
    pub(crate) view: Option<MessageView<'p>>,
    /// The message as it was sent. The view may show a repair or a changed copy of it.
    pub(crate) original: Option<Arc<DecodedMessage<'p>>>,
    /// Set while the user tries changes in a copy.
    changed_copy: Option<ChangedCopy<'p>>,
    /// The message to show, which may still be being decoded.
    pub(crate) wanted: Option<u64>,
    /// Why the wanted message can't be read.
    pub(crate) unreadable: Option<String>,
    /// The packet to show instead of the message.
    pub(crate) packet: Option<u64>,
    /// The packet that was asked for last.
    requested: Option<u64>,
    /// The packet that was loaded last, or why it can't be read.
    loaded: Option<(u64, Result<View<Packet>, String>)>,
    pub(crate) hex: HexOptions,
    /// What to select in a message once it's decoded.
    pub(crate) destination: Option<(u64, Destination)>,
    /// The byte to select in a packet once it's loaded.
    packet_byte: Option<(u64, u32)>,
    field: Option<LastField>,
    packet_field: Option<LastField>,
    /// What the user has folded and unfolded, by the name of the type.
    choices: HashMap<String, Choices>,
}

/// A changed copy, and the view to return to.
#[derive(Debug)]
struct ChangedCopy<'p> {
    copy: Arc<DecodedMessage<'p>>,
    before: MessageView<'p>,
}

/// Type name and path of the field that was selected last. It's selected again in others of that type.
type LastField = (String, RowPath);

/// A node to select.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(crate) enum Destination {
    /// What a search has found.
    Match(Match),
    /// The field with these bytes of the frame: offset and length.
    Bytes(u32, u32),
    /// The byte at this offset of the frame.
    Byte(u32),
    /// A record, by the offset of its batch and its position there.
    Record(u32, u32),
    /// The first fault or error code, or the last one when going backward.
    Problem(Step),
}

/// A message or packet, and what is selected in it.
#[derive(Debug)]
pub(crate) struct View<D: ?Sized> {
    pub(crate) tree: TreePane,
    pub(crate) hex: HexPane,
    /// The buffer and the offset at which the cursor has last left decompressed data.
    pub(crate) last_decompressed: Option<(u32, u32)>,
    /// As the last field, it lets any view be borrowed as an [`AnyView`].
    pub(crate) message: D,
}

pub(crate) type MessageView<'p> = View<Arc<DecodedMessage<'p>>>;
pub(crate) type AnyView<'p> = View<dyn Dissection + 'p>;

impl<'p> MessagePanes<'p> {
    pub(crate) fn is_loading(&self) -> bool {
        if self.packet.is_some() {
            return self.loaded.as_ref().map(|(number, _)| *number) != self.packet;
        }
        self.wanted.is_some()
            && self.unreadable.is_none()
            && self.view.as_ref().map(|view| view.message.number) != self.wanted
    }

    /// What the panes show. While the next message or packet is loading, that is still the previous one.
    pub(crate) fn shown(&self) -> Option<&AnyView<'p>> {
        match self.packet {
            Some(_) => Some(self.loaded.as_ref()?.1.as_ref().ok()?),
            None => Some(self.view.as_ref()?),
        }
    }

    pub(crate) fn shown_mut(&mut self) -> Option<&mut AnyView<'p>> {
        match self.packet {
            Some(_) => Some(self.loaded.as_mut()?.1.as_mut().ok()?),
            None => Some(self.view.as_mut()?),
        }
    }

    /// Why nothing is shown, if it couldn't be read.
    pub(crate) fn error(&self) -> Option<&String> {
        match self.packet {
            Some(_) => self.loaded.as_ref()?.1.as_ref().err(),
            None => self.unreadable.as_ref(),
        }
    }

    /// The message with this number, if it's decoded and shown.
    pub(crate) fn decoded(&self, number: u64) -> Option<&MessageView<'p>> {
        self.view.as_ref().filter(|view| view.message.number == number && self.packet.is_none())
    }

    pub(crate) fn decoded_mut(&mut self, number: u64) -> Option<&mut MessageView<'p>> {
        self.view.as_mut().filter(|view| view.message.number == number && self.packet.is_none())
    }

    /// Shows another message. `height` is that of the tree pane.
    pub(crate) fn show(&mut self, message: DecodedMessage<'p>, height: u16) {
        let message = Arc::new(message);
        let keeps_view = |shown: &DecodedMessage<'_>| {
            shown.number == message.number
                && (self.changed_copy.is_some() || shown.tree.nodes().len() == message.tree.nodes().len())
        };
        match &mut self.view {
            // It was decoded again for the name of a topic, which mustn't move the cursor or discard a changed copy.
            Some(view) if self.original.as_deref().is_some_and(keeps_view) => {
                if !view.message.is_as_sent() {
                    return self.go_to_destination(height);
                }
                view.message = Arc::clone(&message);
            }
            view => *view = Some(View::new(Arc::clone(&message), self.field.as_ref(), &self.choices, height)),
        }
        self.original = Some(message);
        self.changed_copy = None;
        self.go_to_destination(height);
    }

    /// Removes the message.
    pub(crate) fn clear(&mut self) {
        self.view = None;
        self.original = None;
        self.changed_copy = None;
    }

    /// Whether [`MessagePanes::packet`] has changed since the last call.
    pub(crate) fn want_packet(&mut self) -> bool {
        if self.packet.is_none() {
            self.loaded = None;
        }
        std::mem::replace(&mut self.requested, self.packet) != self.packet
    }

    /// Shows the packet that was asked for last.
    pub(crate) fn show_packet(&mut self, packet: Result<Packet, String>, height: u16) {
        let view = packet.map(|packet| View::new(packet, self.packet_field.as_ref(), &self.choices, height));
        self.loaded = self.requested.map(|number| (number, view));
    }

    /// Puts the cursor on a byte of a packet as soon as that is shown.
    pub(crate) fn select_packet_byte(&mut self, packet: u64, offset: u32) {
        self.packet_byte = Some((packet, offset));
    }

    /// The message at the cursor, and the offset in its frame. Decompressed data stands for the start of the compressed
    /// bytes, and the headers of a packet for its first message. The bytes of a repair or copy were never sent.
    pub(crate) fn message_byte(&self) -> Option<(u64, u32)> {
        if self.is_loading() {
            return None;
        }
        if self.packet.is_some() {
            let view = self.loaded.as_ref()?.1.as_ref().ok()?;
            return view.message.message_byte(view.hex.cursor);
        }
        let View { message, hex, .. } = self.view.as_ref().filter(|view| view.message.is_as_sent())?;
        Some((message.number, if hex.buffer == 0 { hex.cursor } else { message.compressed_start(hex.buffer)? }))
    }

    /// Whether the selected node of a packet is a part of a message.
    pub(crate) fn is_at_part_of_message(&self) -> bool {
        let view = self.loaded.as_ref().and_then(|(_, view)| view.as_ref().ok());
        view.and_then(|view| view.message.node(view.tree.selected()))
            .is_some_and(|node| matches!(node.kind, Kind::Message { .. }))
    }

    /// The message that the panes show, unless they show a packet.
    pub(crate) fn message(&self) -> Option<&Arc<DecodedMessage<'p>>> {
        if self.packet.is_some() { None } else { self.view.as_ref().map(|view| &view.message) }
    }

    /// The message whose repairs can be shown: the changed copy, or else the one that was sent.
    pub(crate) fn unrepaired(&self) -> Option<&Arc<DecodedMessage<'p>>> {
        self.changed_copy.as_ref().map(|changed_copy| &changed_copy.copy).or(self.original.as_ref())
    }

    /// Whether a changed copy is shown, or a repair of one.
    pub(crate) fn has_changed_copy(&self) -> bool {
        self.changed_copy.is_some() && self.packet.is_none()
    }

    /// Shows a changed copy of the shown message, with the cursors where they are. If its nodes are nested in the same
    /// way, the same ones stay unfolded.
    pub(crate) fn show_copy(&mut self, copy: DecodedMessage<'p>, has_same_shape: bool, in_bytes: bool, height: u16) {
        let Some(shown) = self.view.take_if(|view| view.message.number == copy.number) else { return };
        let copy = Arc::new(copy);
        let mut view = View::new(Arc::clone(&copy), None, &self.choices, height);
        let any: &mut AnyView<'_> = &mut view;
        any.hex = shown.hex;
        if has_same_shape {
            any.tree = shown.tree.clone();
            any.sync_hex();
        } else {
            any.select_path(&AnyView::field(&shown).1, height);
        }
        if in_bytes {
            let start = shown.hex.selection().map_or(shown.hex.cursor, |range| range.start);
            any.select_byte(shown.hex.buffer, start, height);
        }
        self.view = Some(view);
        self.changed_copy =
            Some(ChangedCopy { copy, before: self.changed_copy.take().map_or(shown, |earlier| earlier.before) });
    }

    /// Returns from a changed copy to the view before the first change.
    pub(crate) fn end_changed_copy(&mut self) {
        if let Some(ChangedCopy { mut before, .. }) = self.changed_copy.take() {
            before.hex.anchor = None;
            self.view = Some(before);
        }
    }

    /// Puts the cursor on a match in a message, unless a click has selected another one meanwhile.
    pub(crate) fn show_match(&mut self, searched: &DecodedMessage<'p>, found: Match, height: u16) {
        let identity = |message: &DecodedMessage<'_>| (message.reference(), message.tree.nodes().len());
        if let Some(view) = &mut self.view
            && identity(&view.message) == identity(searched)
        {
            AnyView::select_match(view, found, height);
            self.remember_field();
        }
    }

    /// Shows the next repair of the message or, after the last, the message itself. Returns the repair's position.
    pub(crate) fn next_repair(&mut self, height: u16) -> Option<usize> {
        let (message, original) = (&self.view.as_ref()?.message, self.unrepaired()?.clone());
        let position = original.repaired.iter().position(|it| Arc::ptr_eq(it, message)).map_or(0, |shown| shown + 1);
        let next = original.repaired.get(position);
        self.view = Some(View::new(Arc::clone(next.unwrap_or(&original)), self.field.as_ref(), &self.choices, height));
        next.is_some().then_some(position)
    }

    /// Selects the destinations whose message or packet is there.
    pub(crate) fn go_to_destination(&mut self, height: u16) {
        if let Some((number, Ok(view))) = &mut self.loaded
            && let Some((_, offset)) = self.packet_byte.take_if(|(packet, _)| packet == number)
        {
            AnyView::select_byte(view, 0, offset, height);
            self.packet_field = Some(AnyView::field(view));
        }
        let (Some(view), Some(message)) = (&mut self.view, &self.original) else { return };
        let Some((_, destination)) = self.destination.take_if(|(number, _)| *number == message.number) else {
            return;
        };
        // Destinations are places in the message as it was sent.
        if !view.message.is_as_sent() {
            self.changed_copy = None;
            *view = View::new(Arc::clone(message), self.field.as_ref(), &self.choices, height);
        }
        let view: &mut AnyView<'_> = view;
        let node = match destination {
            Destination::Match(found) => Some(found.node),
            Destination::Bytes(start, len) => view.message.node_with(Span { buffer: 0, start, len }),
            Destination::Byte(offset) => view.message.node_at(0, offset),
            Destination::Record(batch, position) => message.tree.record_node(batch, position),
            Destination::Problem(Step::Forward) => message.next_problem(0, true),
            Destination::Problem(Step::Backward) => message.next_problem(u32::MAX, false),
        };
        match (destination, node) {
            (_, None) => return,
            (Destination::Byte(offset), _) => view.select_byte(0, offset, height),
            (Destination::Match(found), _) => view.select_match(found, height),
            (_, Some(node)) => view.select(node, height),
        }
        self.field = Some(view.field());
    }

    /// Scrolls both panes to their cursors.
    pub(crate) fn lay_out(&mut self, areas: &Areas) {
        let options = self.hex;
        if let Some(view) = self.shown_mut() {
            view.tree.lay_out(&view.message, areas.tree.height);
            view.hex.lay_out(&view.message, areas.hex, options);
        }
    }

    /// Keeps the selected field, and what is folded, for the next message or packet of the same type.
    pub(crate) fn remember_field(&mut self) {
        let Some((field, choices)) = self.shown().map(|view| (view.field(), view.tree.choices().clone())) else {
            return;
        };
        self.choices.insert(field.0.clone(), choices);
        *(if self.packet.is_some() { &mut self.packet_field } else { &mut self.field }) = Some(field);
    }
}

impl<D: Dissection> View<D> {
    fn new(message: D, last: Option<&LastField>, choices: &HashMap<String, Choices>, height: u16) -> Self {
        let tree = TreePane::new(&message, height, choices.get(message.type_name()).cloned().unwrap_or_default());
        let mut view = Self { tree, hex: HexPane::default(), last_decompressed: None, message };
        let any: &mut AnyView<'_> = &mut view;
        match last {
            Some((name, path)) if name == any.message.type_name() && !path.names.is_empty() => {
                any.select_path(path, height);
            }
            _ => any.sync_hex(),
        }
        view
    }
}

impl AnyView<'_> {
    fn field(&self) -> LastField {
        (self.message.type_name().to_owned(), self.tree.selected_path(&self.message))
    }

    fn select_path(&mut self, path: &RowPath, height: u16) {
        self.tree.select_path(&self.message, path, height);
        self.sync_hex();
    }

    fn select_match(&mut self, found: Match, height: u16) {
        self.select(found.node, height);
        if let Some(bytes) = found.bytes {
            self.hex.show_match(bytes);
        }
    }

    /// Selects a node in both panes.
    pub(crate) fn select(&mut self, node: u32, height: u16) {
        self.tree.select(&self.message, node, height);
        self.sync_hex();
    }

    /// Selects a byte in both panes, if there is one.
    pub(crate) fn select_byte(&mut self, buffer: u32, start: u32, height: u16) {
        if (start as usize) < self.message.buffer(buffer).len() {
            self.hex.show(Span { buffer, start, len: 1 });
            self.sync_tree(height);
        }
    }

    /// Moves the hex cursor to the selected row, or to the wrong bytes in it.
    pub(crate) fn sync_hex(&mut self) {
        let row = self.tree.cursor();
        let mistake = self.message.mistake().filter(|mistake| mistake.node == row.node);
        if let Some(span) = mistake.map(|mistake| mistake.bytes).or(row.span(&self.message)) {
            self.hex.show(span);
        }
    }

    /// Selects the innermost node at the hex cursor.
    pub(crate) fn sync_tree(&mut self, height: u16) {
        if let Some(node) = self.message.node_at(self.hex.buffer, self.hex.cursor) {
            self.tree.select(&self.message, node, height);
        }
    }
}
