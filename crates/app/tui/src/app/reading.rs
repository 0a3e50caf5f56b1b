//! Reading values in the viewer, comparing messages, and showing the repairs of a malformed one.

use std::iter::successors;
use std::sync::Arc;
use std::sync::atomic::AtomicBool;

use kafkascope_base::units::counted;
use kafkascope_config::action::{Action, Motion};
use kafkascope_index::{Step, Wanted};
use kafkascope_inspect::decoded::DecodedMessage;
use kafkascope_protocol::dissect::{DecodeOptions, Member, NodeKind};
use kafkascope_protocol::repair::Diagnosis;
use ratatui::buffer::Buffer;
use ratatui::layout::Rect;

use super::{App, Mode};
use crate::draw::theme::Theme;
use crate::input::prompt::Question;
use crate::jobs::source::Source;
use crate::jobs::worker::{Worker, Workers};
use crate::message::offsets::Offsets;
use crate::panes::cause::Cause;
use crate::panes::comparison::Comparison;
use crate::panes::view::AnyView;
use crate::panes::viewer::Viewer;

/// What covers the panes.
pub(crate) struct Reading {
    /// An open value.
    pub(super) viewer: Option<Viewer<'static>>,
    comparison: Option<Comparison<'static>>,
    pub(crate) worker: Worker<CompareJob, Compared>,
}

/// The numbers of two messages to show side by side.
#[derive(Debug, Clone, Copy)]
pub(crate) struct CompareJob {
    left: u64,
    right: u64,
    /// They are a request and its response.
    is_exchange: bool,
}

/// Nodes that are searched for a value to read.
const MAX_SEARCHED: usize = 100_000;

type Compared = Result<Box<Comparison<'static>>, String>;
type Hints = [(Action, &'static str)];

/// Keys for the bottom line.
const VIEWER_HINTS: &Hints = &[
    (Action::Escape, "close"),
    (Action::Search, "search"),
    (Action::SearchNext, "next match"),
    (Action::NextMessage, "next value"),
    (Action::PreviousMessage, "previous value"),
    (Action::Copy, "copy"),
];
const COMPARISON_HINTS: &Hints = &[
    (Action::Escape, "close"),
    (Action::Toggle, "fold"),
    (Action::ToggleAll, "fold all"),
    (Action::SearchNext, "next difference"),
    (Action::SearchPrevious, "previous"),
];
const EXCHANGE_HINTS: &Hints = &[
    (Action::Escape, "close"),
    (Action::Toggle, "fold"),
    (Action::ToggleAll, "fold all"),
    (Action::View, "view"),
    (Action::NextMessage, "next exchange"),
    (Action::PreviousMessage, "previous"),
];

impl Reading {
    pub(super) fn new(source: &Source, decoding: DecodeOptions<'static>, workers: &Workers) -> Self {
        let worker = source.worker(workers, "comparing messages", move |source, job, context| {
            context.reply(compare(source, decoding, job, &context.cancelled));
        });
        Self { viewer: None, comparison: None, worker }
    }

    pub(super) fn is_open(&self) -> bool {
        self.viewer.is_some() || self.comparison.is_some()
    }

    pub(super) fn close(&mut self) {
        self.viewer = None;
        self.comparison = None;
    }

    /// Says that a key isn't for the viewer or the comparison.
    fn refusal(action: Action) -> String {
        format!("{} doesn't apply here; Esc closes this", action.name())
    }

    pub(super) fn scroll(&mut self, down: bool, rows: u64) {
        if let Some(viewer) = &mut self.viewer {
            viewer.scroll(down, rows);
        } else if let Some(comparison) = &mut self.comparison {
            comparison.scroll(down, rows);
        }
    }

    pub(super) fn lay_out(&mut self, area: Rect) {
        if let Some(viewer) = &mut self.viewer {
            viewer.lay_out(area);
        } else if let Some(comparison) = &mut self.comparison {
            comparison.lay_out(area);
        }
    }

    pub(super) fn draw(&self, area: Rect, buffer: &mut Buffer, theme: Theme, offsets: Offsets) {
        if let Some(viewer) = &self.viewer {
            viewer.draw(area, buffer, theme, offsets);
        } else if let Some(comparison) = &self.comparison {
            comparison.draw(area, buffer, theme);
        }
    }

    pub(super) fn hints(&self) -> Option<&'static Hints> {
        let comparison = self
            .comparison
            .as_ref()
            .map(|comparison| if comparison.is_exchange { EXCHANGE_HINTS } else { COMPARISON_HINTS });
        self.viewer.as_ref().map(|_| VIEWER_HINTS).or(comparison)
    }
}

/// Decodes and compares two messages.
fn compare(
    source: &Source,
    decoding: DecodeOptions<'static>,
    CompareJob { left, right, is_exchange }: CompareJob,
    cancelled: &Arc<AtomicBool>,
) -> Compared {
    let decode = |number| source.decode(number, decoding, cancelled).map_err(|error| format!("#{number}: {error}"));
    Ok(Box::new(Comparison::new(decode(left)?, decode(right)?, is_exchange)))
}

impl App {
    /// Opens the selected value, or the first record or longest text in the selected node.
    pub(super) fn view_value(&mut self) {
        let Some(number) = self.selected() else { return };
        let Some(view) = self.message.decoded(number) else { return };
        let node = view.tree.selected();
        let field = view.message.kind(node).and_then(NodeKind::member).and_then(Member::field);
        if field.is_some_and(|field| field.is_error_code) {
            match error_message(&view.message, node) {
                Some(found) => self.open_value(found),
                None => self.notify("the broker sent no error message with this code"),
            }
        } else if let Some(found) = readable(&view.message, node) {
            self.open_value(found);
        } else {
            let name = view.message.name(node);
            let reason = if view.message.contains_secret(node) { "is a secret" } else { "has no text" };
            self.notify(format!("{name} {reason}"));
        }
    }

    /// Whether there is something to read at a leaf of the tree: its text, or the message of its error code.
    pub(super) fn is_leaf_readable(&self) -> bool {
        self.message.view.as_ref().is_some_and(|view| {
            let node = view.tree.selected();
            is_readable(&view.message, node)
                || view.message.is_failure(node) && error_message(&view.message, node).is_some()
        })
    }

    /// Opens the same field in another element of the enclosing array: `7` for `records[7]`.
    pub(super) fn go_to_element(&mut self, text: &str) {
        let Some(view) = &self.message.view else { return };
        match text.parse().ok().and_then(|index| value_in_element(&view.message, view.tree.selected(), index)) {
            Some(node) => self.open_value(node),
            None => self.fail(format!("element {text} doesn't have this field")),
        }
    }

    fn open_value(&mut self, node: u32) {
        let height = self.panes.areas.tree.height;
        let area = self.body_area();
        let Some(view) = &mut self.message.view else { return };
        let Some(mut viewer) = Viewer::new(&view.message, node) else { return };
        if view.tree.selected() != node {
            AnyView::select(view, node, height);
        }
        viewer.lay_out(area);
        if let (Some(pattern), Some(found)) = (self.search.marked(), view.hex.found()) {
            viewer.continue_search(pattern, found);
        }
        self.reading.viewer = Some(viewer);
        self.message.remember_field();
    }

    /// Shows the request and response of the selected exchange side by side.
    pub(super) fn show_exchange(&mut self) {
        let Some(number) = self.selected() else { return };
        match self.source.counterpart(number) {
            Ok(response) if self.source.is_request(number) => {
                self.reading.worker.start(CompareJob { left: number, right: response, is_exchange: true });
            }
            Ok(request) => self.reading.worker.start(CompareJob { left: request, right: number, is_exchange: true }),
            Err(reason) => self.notify(reason),
        }
    }

    fn next_exchange(&mut self, step: Step) {
        let Some(number) = self.selected() else { return };
        // Responses are shown with their requests.
        let from = self.source.request_of(number).unwrap_or(number);
        match self.next(from, step, Wanted::Request) {
            Some(request) => {
                self.jump(request);
                self.show_exchange();
            }
            None => self.notify("no more requests"),
        }
    }

    /// Compares the selected message with a marked one, and asks for the letter if there are several.
    pub(super) fn compare_with_mark(&mut self) {
        let Some(number) = self.selected() else { return };
        let mut others = self.navigation.marks.iter().filter(|(_, marked)| **marked != number);
        match (others.next(), others.next()) {
            (Some((letter, _)), None) => self.compare_with(*letter),
            (Some(_), Some(_)) => self.mode = Mode::Compare,
            (None, _) => self.notify("mark another message first: press m and a letter"),
        }
    }

    pub(super) fn compare_with(&mut self, letter: char) {
        let Some(number) = self.selected() else { return };
        match self.navigation.marks.get(&letter) {
            Some(marked) => self.reading.worker.start(CompareJob { left: *marked, right: number, is_exchange: false }),
            None => self.notify(format!("no mark {letter}")),
        }
    }

    pub(super) fn take_comparison(&mut self) {
        for reply in self.reading.worker.replies() {
            match reply {
                Ok(comparison) => {
                    if let Some(count) = comparison.differences() {
                        self.notify(match count {
                            0 => "no differences".to_owned(),
                            _ => counted(count, "difference", "differences"),
                        });
                    }
                    self.reading.comparison = Some(*comparison);
                }
                Err(error) => self.fail(error),
            }
        }
    }

    /// What is wrong with the shown message.
    pub(super) fn cause(&self) -> Option<Cause> {
        let message = &self.message.view.as_ref()?.message;
        // Pasted bytes have their flaw in their notes, if there is room for those.
        let entry = self.source.pasted().and_then(|pasted| pasted.get(message.number));
        let is_in_notes =
            entry.is_some_and(|entry| entry.flaw.is_some()) && !self.pasted.notes.is_empty() && message.is_as_sent();
        if is_in_notes || self.message.packet.is_some() {
            return None;
        }
        Cause::of(message, self.keymap.keys_of(Action::Repair).into_iter().next())
    }

    pub(super) fn next_repair(&mut self) {
        let Some(original) = self.message.unrepaired().cloned() else { return };
        let repairs = original.diagnosis.as_ref().map(|it| it.repairs.as_slice());
        match repairs {
            Some([]) if original.diagnosis.as_ref().is_some_and(Diagnosis::is_unexplained) => {
                self.fail("no likely repair was found for this message");
            }
            None | Some([]) => self.notify("there is no repair for this message"),
            Some(_) if original.repaired.is_empty() => {
                self.fail("a repair could reveal withheld bytes; use --show-secrets");
            }
            Some(repairs) => {
                let position = self.message.next_repair(self.panes.areas.tree.height);
                self.notify(match position.and_then(|position| Some((position, repairs.get(position)?))) {
                    Some((position, repair)) => {
                        format!("repair {} of {}: {}", position + 1, repairs.len(), repair.text())
                    }
                    None if self.message.has_changed_copy() => "the copy as it was changed".to_owned(),
                    None => "the message as it was sent".to_owned(),
                });
            }
        }
    }

    /// Runs an action in the viewer or comparison. Returns false if it's the same as elsewhere.
    pub(super) fn act_while_reading(&mut self, action: Action) -> bool {
        if matches!(action, Action::Show(_)) || action == Action::Follow && self.input.is_stream() {
            self.reading.close();
        }
        let is_general = matches!(
            action,
            Action::Help
                | Action::Mouse
                | Action::Theme
                | Action::Redraw
                | Action::Suspend
                | Action::Cancel
                | Action::Stop
                | Action::Start
                | Action::Pause
        );
        if is_general || !self.reading.is_open() {
            return false;
        }
        if self.reading.viewer.is_some() { self.act_in_viewer(action) } else { self.act_in_comparison(action) }
    }

    fn act_in_comparison(&mut self, action: Action) -> bool {
        let Some(comparison) = &mut self.reading.comparison else { return false };
        match action {
            Action::Move(motion) => comparison.apply(motion),
            Action::Open | Action::View if comparison.leaf().is_some() => {
                let found = comparison.leaf().and_then(|(message, node)| Viewer::new(message, node));
                if found.is_none() {
                    self.notify("this value has no text");
                }
                self.reading.viewer = found;
            }
            Action::Toggle | Action::Open => comparison.toggle(),
            Action::NextMessage | Action::PreviousMessage if comparison.is_exchange => {
                self.next_exchange(if action == Action::NextMessage { Step::Forward } else { Step::Backward });
            }
            Action::ToggleAll => comparison.toggle_all(),
            Action::SearchNext if comparison.next_difference(true) => {}
            Action::SearchPrevious if comparison.next_difference(false) => {}
            Action::SearchNext | Action::SearchPrevious => self.notify("no more differences"),
            Action::Escape | Action::Quit | Action::SideBySide | Action::Compare => self.reading.comparison = None,
            Action::GoTo => self.ask(Question::Message, ""),
            _ => self.notify(Reading::refusal(action)),
        }
        true
    }

    fn act_in_viewer(&mut self, action: Action) -> bool {
        let Some(viewer) = &mut self.reading.viewer else { return false };
        match action {
            // The value may be of a message that isn't selected.
            Action::GoTo if self.reading.comparison.is_some() => self.ask(Question::Message, ""),
            Action::NextMessage | Action::PreviousMessage | Action::Copy if self.reading.comparison.is_some() => {
                self.notify("close the comparison first");
            }
            Action::Move(motion) => viewer.apply(motion),
            Action::Toggle => viewer.apply(Motion::PageDown),
            Action::Escape | Action::Quit | Action::Open | Action::View => self.reading.viewer = None,
            Action::SearchNext | Action::SearchPrevious => {
                let found = viewer.next_match(action == Action::SearchNext);
                self.notify(found.unwrap_or_else(|| "no matches".to_owned()));
            }
            Action::NextMessage | Action::PreviousMessage => {
                let Some(view) = &self.message.view else { return true };
                match next_value(&view.message, view.tree.selected(), action == Action::NextMessage) {
                    Some(node) => self.open_value(node),
                    None => self.notify("no more values of this field in the message"),
                }
            }
            Action::GoTo => self.ask(Question::Element, ""),
            Action::Search | Action::Copy | Action::Offsets => return false,
            _ => self.notify(Reading::refusal(action)),
        }
        true
    }
}

/// Whether a node has a text or bytes to read.
fn is_readable(message: &DecodedMessage<'_>, node: u32) -> bool {
    message.content(node).is_some_and(|content| !content.is_empty())
}

/// The text that belongs to an error code: `ErrorMessage` for `ErrorCode`, `AcknowledgeErrorMessage` for
/// `AcknowledgeErrorCode`.
fn error_message(message: &DecodedMessage<'_>, code: u32) -> Option<u32> {
    let parent = message.parent(code)?;
    let wanted = format!("{}Message", message.name(code).trim_end_matches("Code"));
    let siblings = message.tree.children(parent as usize).map(|sibling| sibling as u32);
    siblings.filter(|sibling| is_readable(message, *sibling)).find(|sibling| message.name(*sibling) == wanted)
}

/// The value to open for a node: itself, or the value of the first record in it, or the longest text.
fn readable(message: &DecodedMessage<'_>, node: u32) -> Option<u32> {
    let end = node + message.tree.nodes().get(node as usize)?.descendants;
    let is_record_value = |node: &u32| {
        let field = message.kind(*node).and_then(NodeKind::member).and_then(Member::field);
        field.is_some_and(|field| &*field.name == "Value" && field.path.starts_with("RecordBatch."))
    };
    let all = || (node..=end).take(MAX_SEARCHED).filter(|node| is_readable(message, *node));
    let length = |node: &u32| message.span(*node).map_or(0, |span| span.len);
    all().find(is_record_value).or_else(|| all().max_by_key(length))
}

/// The next or previous value of the same field.
fn next_value(message: &DecodedMessage<'_>, node: u32, forward: bool) -> Option<u32> {
    let path = |node: u32| message.kind(node)?.member()?.field().map(|field| &*field.path);
    let wanted = path(node);
    let is_same = |other: &u32| {
        let is_element = wanted.is_none() && message.parent(*other) == message.parent(node);
        path(*other) == wanted && (wanted.is_some() || is_element) && is_readable(message, *other)
    };
    let count = message.tree.nodes().len() as u32;
    if forward { (node + 1..count).find(is_same) } else { (0..node).rfind(is_same) }
}

/// The nearest value of the same field in an array element with this index.
fn value_in_element(message: &DecodedMessage<'_>, node: u32, index: u32) -> Option<u32> {
    let index_of = |node: u32| {
        successors(Some(node), |node| message.parent(*node)).find_map(|node| match message.kind(node)?.member()? {
            Member::Element(_, index) => Some(index),
            Member::Field(_) => None,
        })
    };
    let forward = index > index_of(node)?;
    successors(Some(node), |node| next_value(message, *node, forward)).find(|node| index_of(*node) == Some(index))
}
