//! Other versions of the shown message: a copy with the changes of `:set`, and the repairs of a malformed one.

use std::sync::Arc;

use kafkascope_base::units::{byte_count, counted};
use kafkascope_inspect::change::{Target, changed};
use kafkascope_inspect::decoded::DecodedMessage;
use kafkascope_protocol::dissect::{DecodeOptions, Node, Span};

use super::Inspector;
use crate::components::context::Context;
use crate::components::list::List;
use crate::components::request::{DialogRequest, Request, Requests, fail, notify};
use crate::draw::layout::Pane;
use crate::input::prompt::Question;
use crate::jobs::worker::{Worker, Workers};
use crate::message::offsets::Offsets;

/// The bottom line has no room for more places.
const MAX_PLACES: usize = 8;

/// Makes the copies in the background, because a large message takes long to compress and decode.
pub(super) type Changer = Worker<ChangeJob, Result<Box<Changed>, String>>;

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

pub(super) fn worker(decoding: DecodeOptions<'static>, workers: &Workers) -> Changer {
    workers.add("changing a copy", move |_, ChangeJob { message, target, text }, context| {
        let copy = changed(&message, target, &text, decoding.impatient(), &context.cancelled);
        context.reply(copy.map(|copy| {
            let shape = |node: &Node<'_>| node.descendants;
            let has_same_shape = copy.tree.nodes().iter().map(shape).eq(message.tree.nodes().iter().map(shape));
            Box::new(Changed { copy, has_same_shape })
        }));
    })
}

impl Inspector {
    /// Whether searches stay in the shown message, because leaving it would discard its changes.
    pub(crate) fn stays_in_changed_copy(&self, context: &Context) -> bool {
        self.panes.has_changed_copy() && !context.has_focus(Pane::List)
    }

    pub(super) fn ask_for_change(&self, context: &Context, list: &List) -> Requests {
        if let Some(refusal) = self.refuse_without_fields(list).or_else(|| self.refuse_for_run(context)) {
            return refusal;
        }
        if context.has_focus(Pane::Hex) {
            return DialogRequest::Ask(Question::Bytes).into();
        }
        if self.panes.shown().is_some_and(|view| view.tree.selected_bits(&view.message).is_some()) {
            return fail("bits are set through the number of their field, in the row above them");
        }
        DialogRequest::Ask(Question::Value).into()
    }

    /// Starts to change the selected field or, in the bytes pane, the selected bytes.
    pub(super) fn change(&mut self, text: String, context: &Context) {
        let Some(view) = &self.panes.view else { return };
        let target = match view.hex.selection() {
            _ if text.is_empty() => return,
            _ if !context.has_focus(Pane::Hex) => Target::Field(view.tree.selected()),
            Some(range) => Target::Selection(range),
            None => Target::BytesAt { buffer: view.hex.buffer, start: view.hex.cursor },
        };
        self.changer.start(ChangeJob { message: Arc::clone(&view.message), target, text });
    }

    pub(crate) fn take_changed(&mut self, context: &Context) -> Requests {
        let Changed { copy, has_same_shape } = match self.changer.result() {
            Some(Ok(changed)) => *changed,
            Some(Err(error)) => return fail(error),
            None => return Requests::none(),
        };
        self.panes.show_copy(copy, has_same_shape, context.has_focus(Pane::Hex), context.tree_height());
        let places = self.panes.message().map(|copy| changed_places(copy, self.offsets()));
        let mut requests = places.map_or_else(Requests::none, notify);
        // In the list, the next arrow key would discard the copy.
        if context.has_focus(Pane::List) {
            requests.push(Request::Focus(Pane::Tree));
        }
        requests
    }

    pub(crate) fn discard_changed_copy(&mut self) {
        self.panes.end_changed_copy();
    }

    pub(super) fn next_repair(&mut self, context: &Context) -> Requests {
        let Some(original) = self.panes.unrepaired().cloned() else { return Requests::none() };
        let repairs = match &original.diagnosis {
            Some(diagnosis) if !diagnosis.repairs.is_empty() => &diagnosis.repairs,
            Some(diagnosis) if diagnosis.is_unexplained() => {
                return fail("no likely repair was found for this message");
            }
            _ => return notify("there is no repair for this message"),
        };
        if original.repaired.is_empty() {
            return fail("a repair could reveal withheld bytes; use --show-secrets");
        }
        let position = self.panes.next_repair(context.tree_height());
        notify(match position.and_then(|position| Some((position, repairs.get(position)?))) {
            Some((position, repair)) => format!("repair {} of {}: {}", position + 1, repairs.len(), repair.text()),
            None if self.panes.has_changed_copy() => "the copy as it was changed".to_owned(),
            None => "the message as it was sent".to_owned(),
        })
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
fn changed_places(copy: &Arc<DecodedMessage<'_>>, offsets: Offsets) -> String {
    let spans = changed_spans(copy);
    let place = |span: &Span| format!("[{}, {}B]", offsets.text(copy, 0, span.start), span.len);
    let places: Vec<String> = spans.iter().take(MAX_PLACES).map(place).collect();
    match spans.len() {
        0 => extent_of_changes(copy).unwrap_or_default(),
        1..=MAX_PLACES => format!("the copy differs at {}", places.join(" ")),
        count => format!("the copy differs in {count} places: {} …", places.join(" ")),
    }
}
