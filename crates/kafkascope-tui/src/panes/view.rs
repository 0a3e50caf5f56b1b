//! The selected message or packet in the tree and hex panes.

use std::sync::Arc;

use kafkascope_index::Step;
use kafkascope_pages::message::decoded::DecodedMessage;
use kafkascope_protocol::dissect::Span;
use kafkascope_traffic::packet_tree::Kind;
use unicode_width::UnicodeWidthStr;

use super::hex::{HexOptions, HexPane};
use super::tree::TreePane;
use crate::draw::layout::Areas;
use crate::message::dissection::Dissection;
use crate::message::dissection::packet::Packet;
use crate::message::pattern::Match;

/// The tree and hex panes.
#[derive(Debug, Default)]
pub(crate) struct MessagePanes<'p> {
    /// The message. It keeps its selection while a packet is shown.
    pub(crate) view: Option<MessageView<'p>>,
    /// The message as it was sent. The view may show a repair of it.
    pub(crate) original: Option<Arc<DecodedMessage<'p>>>,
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
}

/// Type name and path of the field that was selected last. It's selected again in others of that type.
type LastField = (String, Vec<String>);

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
    pub(crate) fn decoded(&mut self, number: u64) -> Option<&mut MessageView<'p>> {
        self.view.as_mut().filter(|view| view.message.number == number && self.packet.is_none())
    }

    /// Shows another message. `height` is that of the tree pane.
    pub(crate) fn show(&mut self, message: DecodedMessage<'p>, height: u16) {
        let message = Arc::new(message);
        let has_same_nodes = |shown: &DecodedMessage<'_>| {
            shown.number == message.number && shown.tree.nodes().len() == message.tree.nodes().len()
        };
        match &mut self.view {
            // It was decoded again for the name of a topic, which mustn't move the cursor or end a repair.
            Some(view) if self.original.as_deref().is_some_and(has_same_nodes) => {
                if view.message.is_repaired {
                    return self.go_to_destination(height);
                }
                view.message = Arc::clone(&message);
            }
            view => *view = Some(View::new(Arc::clone(&message), self.field.as_ref(), height)),
        }
        self.original = Some(message);
        self.go_to_destination(height);
    }

    /// Removes the message.
    pub(crate) fn clear(&mut self) {
        (self.view, self.original) = (None, None);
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
        let view = packet.map(|packet| View::new(packet, self.packet_field.as_ref(), height));
        self.loaded = self.requested.map(|number| (number, view));
    }

    /// Puts the cursor on a byte of a packet as soon as that is shown.
    pub(crate) fn select_packet_byte(&mut self, packet: u64, offset: u32) {
        self.packet_byte = Some((packet, offset));
    }

    /// Puts the cursor on a byte of a message's frame as soon as that is decoded.
    pub(crate) fn select_message_byte(&mut self, message: u64, offset: u32) {
        self.destination = Some((message, Destination::Byte(offset)));
    }

    /// The message at the cursor, and the offset in its frame. Decompressed data stands for the start of the compressed
    /// bytes, and the headers of a packet for its first message. The bytes of a repair were never sent.
    pub(crate) fn message_byte(&self) -> Option<(u64, u32)> {
        if self.is_loading() {
            return None;
        }
        if self.packet.is_some() {
            let view = self.loaded.as_ref()?.1.as_ref().ok()?;
            return view.message.message_byte(view.hex.cursor);
        }
        let View { message, hex, .. } = self.view.as_ref().filter(|view| !view.message.is_repaired)?;
        Some((message.number, if hex.buffer == 0 { hex.cursor } else { message.compressed_start(hex.buffer)? }))
    }

    /// Whether the selected node of a packet is a part of a message.
    pub(crate) fn is_at_part_of_message(&self) -> bool {
        let view = self.loaded.as_ref().and_then(|(_, view)| view.as_ref().ok());
        view.and_then(|view| view.message.node(view.tree.selected()))
            .is_some_and(|node| matches!(node.kind, Kind::Message { .. }))
    }

    /// Shows the next repair of the message or, after the last, the message itself. Returns the repair's position.
    pub(crate) fn next_repair(&mut self, height: u16) -> Option<usize> {
        let (message, original) = (&self.view.as_ref()?.message, self.original.as_ref()?);
        let position = original.repaired.iter().position(|it| Arc::ptr_eq(it, message)).map_or(0, |shown| shown + 1);
        let next = original.repaired.get(position);
        self.view = Some(View::new(Arc::clone(next.unwrap_or(original)), self.field.as_ref(), height));
        next.is_some().then_some(position)
    }

    /// Selects the destinations whose message or packet is there.
    pub(crate) fn go_to_destination(&mut self, height: u16) {
        if let Some((number, Ok(view))) = &mut self.loaded
            && let Some((_, offset)) = self.packet_byte.take_if(|(packet, _)| packet == number)
        {
            AnyView::select_byte(view, offset, height);
            self.packet_field = Some(AnyView::field(view));
        }
        let (Some(view), Some(message)) = (&mut self.view, &self.original) else { return };
        let Some((_, destination)) = self.destination.take_if(|(number, _)| *number == message.number) else {
            return;
        };
        // Destinations are places in the message as it was sent.
        if view.message.is_repaired {
            *view = View::new(Arc::clone(message), self.field.as_ref(), height);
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
            (Destination::Byte(offset), _) => view.select_byte(offset, height),
            (Destination::Match(Match { bytes: Some(bytes), .. }), Some(node)) => {
                view.select(node, height);
                view.hex.show_match(bytes);
            }
            (_, Some(node)) => view.select(node, height),
        }
        self.field = Some(view.field());
    }

    /// Scrolls both panes to their cursors.
    pub(crate) fn lay_out(&mut self, areas: &Areas) {
        let options = self.hex;
        if let Some(view) = self.shown_mut() {
            view.hex.lay_out(&view.message, areas.hex, options);
            view.tree.lay_out(&view.message, areas.tree);
        }
    }

    pub(crate) fn remember_field(&mut self) {
        let Some(field) = self.shown().map(AnyView::field) else { return };
        *(if self.packet.is_some() { &mut self.packet_field } else { &mut self.field }) = Some(field);
    }
}

impl<D: Dissection> View<D> {
    fn new(message: D, last: Option<&LastField>, height: u16) -> Self {
        let mut view = Self { tree: TreePane::new(&message), hex: HexPane::default(), message };
        let any: &mut AnyView<'_> = &mut view;
        let path = last.filter(|(name, _)| name == any.message.type_name());
        any.select(path.map_or(0, |(_, path)| any.message.find(path)), height);
        view
    }
}

impl AnyView<'_> {
    fn field(&self) -> LastField {
        (self.message.type_name().to_owned(), self.message.path(self.tree.selected()))
    }

    /// The title of the tree in at most `room` columns. If the tree is scrolled, it says where the selected node is.
    pub(crate) fn tree_title(&self, room: usize) -> String {
        let (message, number) = (&self.message, self.message.reference());
        let mut path = message.parent(self.tree.selected()).map(|parent| message.path(parent)).unwrap_or_default();
        if !self.tree.is_scrolled() || path.is_empty() {
            return message.titles().into_iter().find(|title| title.width() <= room).unwrap_or(number);
        }
        // An element is named after its array.
        path.dedup_by(|element, array| {
            let is_element = element.strip_prefix(array.as_str()).is_some_and(|rest| rest.starts_with('['));
            if is_element {
                std::mem::swap(element, array);
            }
            is_element
        });
        let title = |skipped: usize| {
            let names = path.get(skipped..).unwrap_or_default().join(" / ");
            format!("{number} {}{names}", if skipped > 0 { "… / " } else { "" })
        };
        (0..path.len()).map(title).find(|title| title.width() <= room).unwrap_or(number)
    }

    /// The names of the buffers for a title of this width, and which of them is shown.
    pub(crate) fn hex_titles(&self, width: usize) -> (Vec<String>, usize) {
        let (shown, count) = (self.hex.buffer, self.message.buffers());
        let name = |buffer: u32| {
            let name =
                if buffer == 0 { self.message.bytes_name().to_owned() } else { format!("decompressed #{buffer}") };
            if buffer == shown && count > 1 { format!("[{name}]") } else { name }
        };
        // The shown buffer has to be visible, even if there are many.
        let fits = |first: &u32| (*first..=shown).map(|buffer| name(buffer).len() + 3).sum::<usize>() <= width;
        let first = (shown.saturating_sub(3)..shown).find(fits).unwrap_or(shown);
        ((first..count).take(20).map(name).collect(), (shown - first) as usize)
    }

    /// Selects a node in both panes.
    pub(crate) fn select(&mut self, node: u32, height: u16) {
        self.tree.select(&self.message, node, height);
        self.sync_hex();
    }

    /// Selects a byte of the frame or packet in both panes, if there is one.
    fn select_byte(&mut self, start: u32, height: u16) {
        if (start as usize) < self.message.buffer(0).len() {
            self.hex.show(Span { buffer: 0, start, len: 1 });
            self.sync_tree(height);
        }
    }

    /// Moves the hex cursor to the selected node, or to the wrong bytes in it.
    pub(crate) fn sync_hex(&mut self) {
        let node = self.tree.selected();
        let mistake = self.message.mistake().filter(|mistake| mistake.node == node);
        if let Some(span) = mistake.map(|mistake| mistake.bytes).or(self.message.span(node)) {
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
