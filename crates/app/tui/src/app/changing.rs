//! `:set`, which tries a change in a copy of the shown message.

use std::sync::Arc;

use kafkascope_base::units::{byte_count, counted};
use kafkascope_inspect::change::{Target, changed};
use kafkascope_inspect::decoded::DecodedMessage;
use kafkascope_protocol::dissect::{DecodeOptions, Node, Span};

use super::App;
use crate::draw::layout::Pane;
use crate::input::prompt::Question;
use crate::jobs::worker::{Worker, Workers};

/// The bottom line has no room for more places.
const MAX_PLACES: usize = 8;

/// Makes the copies in the background, because a large message takes long to compress and decode.
pub(super) type Changing = Worker<ChangeJob, Result<Box<Changed>, String>>;

pub(super) struct ChangeJob {
    message: Arc<DecodedMessage<'static>>,
    target: Target,
    text: String,
}

pub(super) struct Changed {
    copy: DecodedMessage<'static>,
    /// Its nodes are nested like those of the message before this change.
    has_same_shape: bool,
}

pub(super) fn worker(decoding: DecodeOptions<'static>, workers: &Workers) -> Changing {
    workers.add("changing a copy", move |_, ChangeJob { message, target, text }, context| {
        let copy = changed(&message, target, &text, decoding.impatient(), &context.cancelled);
        context.reply(copy.map(|copy| {
            let shape = |node: &Node<'_>| node.descendants;
            let has_same_shape = copy.tree.nodes().iter().map(shape).eq(message.tree.nodes().iter().map(shape));
            Box::new(Changed { copy, has_same_shape })
        }));
    })
}

impl App {
    /// Whether searches stay in the shown message, because leaving it would discard its changes.
    pub(super) fn stays_in_changed_copy(&self) -> bool {
        self.message.has_changed_copy() && self.panes.focus != Pane::List
    }

    pub(super) fn ask_for_change(&mut self) {
        if !self.has_fields() {
            return;
        }
        if self.panes.focus == Pane::Hex {
            return self.ask(Question::Bytes, "");
        }
        if self.message.shown().is_some_and(|view| view.tree.selected_bits(&view.message).is_some()) {
            return self.fail("bits are set through the number of their field, in the row above them");
        }
        self.ask(Question::Value, "");
    }

    /// Starts to change the selected field or, in the bytes pane, the selected bytes.
    pub(super) fn change(&mut self, text: &str) {
        let Some(view) = &self.message.view else { return };
        let target = match view.hex.selection() {
            _ if text.is_empty() => return,
            _ if self.panes.focus != Pane::Hex => Target::Field(view.tree.selected()),
            Some(range) => Target::Selection(range),
            None => Target::BytesAt { buffer: view.hex.buffer, start: view.hex.cursor },
        };
        self.changing.start(ChangeJob { message: Arc::clone(&view.message), target, text: text.to_owned() });
    }

    pub(super) fn take_changed(&mut self) {
        let Changed { copy, has_same_shape } = match self.changing.result() {
            Some(Ok(changed)) => *changed,
            Some(Err(error)) => return self.fail(error),
            None => return,
        };
        self.notify(changed_places(&copy));
        self.message.show_copy(copy, has_same_shape, self.panes.focus == Pane::Hex, self.panes.areas.tree.height);
        // In the list, the next arrow key would discard the copy.
        if self.panes.focus == Pane::List {
            self.panes.focus(Pane::Tree);
        }
    }
}

/// The ranges of a copy's frame that differ from the original.
fn changed_spans<'m>(copy: &'m DecodedMessage<'_>) -> &'m [Span] {
    let spans = copy.differences().map_or(&[][..], |differences| differences.spans());
    spans.split_at(spans.partition_point(|span| span.buffer == 0)).0
}

/// How much of a copy's frame differs: `9 bytes changed, 2 bytes longer`. `None` if the message is no copy.
pub(super) fn extent_of_changes(copy: &DecodedMessage<'_>) -> Option<String> {
    let original_size = copy.differences()?.original_size();
    let count = changed_spans(copy).iter().map(|span| u64::from(span.len)).sum();
    let changed = counted(count, "byte changed", "bytes changed");
    let direction = if copy.frame.len() > original_size { "longer" } else { "shorter" };
    Some(match copy.frame.len().abs_diff(original_size) {
        0 => changed,
        distance => format!("{changed}, {} {direction}", byte_count(distance as u64)),
    })
}

/// Says where the frame of a copy differs. Some of these places may be off the screen.
fn changed_places(copy: &DecodedMessage<'_>) -> String {
    let spans = changed_spans(copy);
    let place = |span: &Span| format!("[{:#06x}, {}B]", span.start, span.len);
    let places: Vec<String> = spans.iter().take(MAX_PLACES).map(place).collect();
    match spans.len() {
        0 => extent_of_changes(copy).unwrap_or_default(),
        1..=MAX_PLACES => format!("the copy differs at {}", places.join(" ")),
        count => format!("the copy differs in {count} places: {} …", places.join(" ")),
    }
}
