//! The selected message in the tree and hex panes.

use std::sync::Arc;

use kafkascope_analysis::index::Step;
use kafkascope_protocol::dissect::Span;
use kafkascope_report::message::decoded::DecodedMessage;
use unicode_width::UnicodeWidthStr;

use super::hex::{HexOptions, HexPane};
use super::tree::TreePane;

/// The tree and hex panes.
#[derive(Debug, Default)]
pub(crate) struct MessagePanes<'p> {
    pub(crate) view: Option<View<'p>>,
    /// The message to show, which may still be being decoded.
    pub(crate) wanted: Option<u64>,
    /// Why the wanted message can't be read.
    pub(crate) unreadable: Option<String>,
    pub(crate) hex: HexOptions,
    /// What to select in a message once it's decoded.
    pub(crate) destination: Option<(u64, Destination)>,
    /// Message type and path of the field that was selected last. It's selected again in other messages of that type.
    pub(crate) field: Option<(String, Vec<String>)>,
}

/// A node to select.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(crate) enum Destination {
    Node(u32),
    /// The field with these bytes of the frame: offset and length.
    Bytes(u32, u32),
    /// A record, by the offset of its batch and its position there.
    Record(u32, u32),
    /// The first fault or error code, or the last one when going backward.
    Problem(Step),
}

/// A decoded message and what is selected in it.
#[derive(Debug)]
pub(crate) struct View<'p> {
    pub(crate) message: Arc<DecodedMessage<'p>>,
    /// The same, unless a repair of it is shown.
    pub(crate) original: Arc<DecodedMessage<'p>>,
    pub(crate) tree: TreePane,
    pub(crate) hex: HexPane,
}

impl<'p> MessagePanes<'p> {
    pub(crate) fn is_loading(&self) -> bool {
        self.wanted.is_some()
            && self.unreadable.is_none()
            && self.view.as_ref().map(|view| view.message.number) != self.wanted
    }

    /// The message with this number, if it's decoded.
    pub(crate) fn decoded(&mut self, number: u64) -> Option<&mut View<'p>> {
        self.view.as_mut().filter(|view| view.message.number == number)
    }

    /// Shows another message. `height` is that of the tree pane.
    pub(crate) fn show(&mut self, message: DecodedMessage<'p>, height: u16) {
        let message = Arc::new(message);
        self.show_version(Arc::clone(&message), message, height);
        self.go_to_destination(height);
    }

    /// Shows the next repair of the message or, after the last, the message itself. Returns the repair's position.
    pub(crate) fn next_repair(&mut self, height: u16) -> Option<usize> {
        let View { message, original, .. } = self.view.as_ref()?;
        let position = original.repaired.iter().position(|it| Arc::ptr_eq(it, message)).map_or(0, |shown| shown + 1);
        let next = original.repaired.get(position).cloned();
        let position = next.is_some().then_some(position);
        self.show_version(next.unwrap_or_else(|| Arc::clone(original)), Arc::clone(original), height);
        position
    }

    fn show_version(&mut self, message: Arc<DecodedMessage<'p>>, original: Arc<DecodedMessage<'p>>, height: u16) {
        let mut view = View { tree: TreePane::new(&message), message, original, hex: HexPane::default() };
        if let Some((_, path)) = self.field.as_ref().filter(|(title, _)| *title == view.message.title.0) {
            view.select(view.message.find(path), height);
        }
        view.sync_hex();
        self.view = Some(view);
    }

    /// Selects the destination if its message is shown.
    pub(crate) fn go_to_destination(&mut self, height: u16) {
        // Destinations are places in the message as it was sent.
        if let Some(view) = self.view.as_ref().filter(|view| view.message.is_repaired && self.destination.is_some()) {
            self.show_version(Arc::clone(&view.original), Arc::clone(&view.original), height);
        }
        let Some(view) = &mut self.view else { return };
        let Some((_, destination)) = self.destination.take_if(|(number, _)| *number == view.message.number) else {
            return;
        };
        let node = match destination {
            Destination::Node(node) => Some(node),
            Destination::Bytes(start, len) => view.message.node_with(Span { buffer: 0, start, len }),
            Destination::Record(batch, position) => view.message.tree.record_node(batch, position),
            Destination::Problem(Step::Forward) => view.message.next_problem(0, true),
            Destination::Problem(Step::Backward) => view.message.next_problem(u32::MAX, false),
        };
        if let Some(node) = node {
            view.select(node, height);
            self.remember_field();
        }
    }

    pub(crate) fn remember_field(&mut self) {
        if let Some(view) = &self.view {
            self.field = Some((view.message.title.0.clone(), view.message.path(view.tree.selected())));
        }
    }
}

impl View<'_> {
    /// The title of the tree in at most `room` columns. If the tree is scrolled, it says where the selected node is.
    pub(crate) fn tree_title(&self, room: usize) -> String {
        let message = &self.message;
        let number = format!("#{}{}", message.number, if message.is_repaired { " repaired" } else { "" });
        let mut path = message.parent(self.tree.selected()).map(|parent| message.path(parent)).unwrap_or_default();
        if !self.tree.is_scrolled() || path.is_empty() {
            let short = format!("{number} {}", message.title.0);
            return [message.heading.clone(), short].into_iter().find(|title| title.width() <= room).unwrap_or(number);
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
            let frame = if self.message.is_repaired { "repaired frame" } else { "frame" };
            let name = if buffer == 0 { frame.to_owned() } else { format!("decompressed #{buffer}") };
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

    /// Moves the hex cursor to the selected node.
    pub(crate) fn sync_hex(&mut self) {
        if let Some(span) = self.message.span(self.tree.selected()) {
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
