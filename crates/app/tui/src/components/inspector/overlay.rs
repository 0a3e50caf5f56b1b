//! What covers the panes: the viewer with a long value, or two messages side by side.

use std::sync::Arc;
use std::sync::atomic::AtomicBool;

use kafkascope_base::units::counted;
use kafkascope_config::action::{Action, Motion};
use kafkascope_index::{Step, Wanted};
use kafkascope_inspect::decoded::DecodedMessage;
use kafkascope_protocol::dissect::{DecodeOptions, Member, NodeKind};
use kafkascope_query::zone::Zone;
use ratatui::buffer::Buffer;

use super::Inspector;
use super::values::{error_message, is_readable, next_value, readable, value_in_element};
use crate::components::context::Context;
use crate::components::list::List;
use crate::components::mode::Mode;
use crate::components::request::{
    DialogRequest, InspectorRequest, ListRequest, Requests, fail, nothing_listed, notify,
};
use crate::input::prompt::Question;
use crate::input_progress::InputProgress;
use crate::jobs::source::Source;
use crate::jobs::worker::{Worker, Workers};
use crate::message::pattern::Pattern;
use crate::panes::comparison::Comparison;
use crate::panes::view::AnyView;
use crate::panes::viewer::Viewer;

pub(super) struct Overlay {
    /// An open value. It is above the comparison if both are open.
    viewer: Option<Viewer<'static>>,
    comparison: Option<Comparison<'static>>,
    comparer: Worker<CompareJob, Compared>,
}

/// The numbers of two messages to show side by side.
#[derive(Debug, Clone, Copy)]
struct CompareJob {
    left: u64,
    right: u64,
    /// They are a request and its response.
    is_exchange: bool,
}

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

/// These mean the same whether or not something covers the panes.
const GENERAL_ACTIONS: [Action; 10] = [
    Action::Help,
    Action::Decimal,
    Action::Mouse,
    Action::Theme,
    Action::Redraw,
    Action::Suspend,
    Action::Cancel,
    Action::Stop,
    Action::Start,
    Action::Pause,
];

impl Overlay {
    pub(super) fn new(source: &Source, decoding: DecodeOptions<'static>, workers: &Workers) -> Self {
        let comparer = source.worker(workers, "comparing messages", move |source, job, context| {
            context.reply(compare(source, decoding, job, &context.cancelled));
        });
        Self { viewer: None, comparison: None, comparer }
    }

    /// The two messages that are side by side, if any are.
    pub(super) fn compared(&self) -> impl Iterator<Item = &Arc<DecodedMessage<'static>>> {
        self.comparison.iter().flat_map(Comparison::messages)
    }

    pub(super) fn close(&mut self) {
        self.viewer = None;
        self.comparison = None;
    }
}

impl Inspector {
    /// Runs an action in the viewer or comparison. Returns `None` if it's the same as elsewhere.
    pub(crate) fn act_in_overlay(
        &mut self,
        action: Action,
        context: &Context,
        list: &List,
        input: &InputProgress,
    ) -> Option<Requests> {
        if matches!(action, Action::Show(_)) || action == Action::Follow && input.is_stream() {
            self.overlay.close();
        }
        if GENERAL_ACTIONS.contains(&action) {
            return None;
        }
        if self.has_viewer() {
            return self.act_in_viewer(action, context, list);
        }
        self.act_in_comparison(action, context, list)
    }

    fn act_in_viewer(&mut self, action: Action, context: &Context, list: &List) -> Option<Requests> {
        let viewer = self.overlay.viewer.as_mut()?;
        match action {
            // The value may be of a message that isn't selected.
            Action::GoTo if self.overlay.comparison.is_some() => {
                return Some(DialogRequest::Ask(Question::Message).into());
            }
            Action::NextMessage | Action::PreviousMessage | Action::Copy | Action::Save
                if self.overlay.comparison.is_some() =>
            {
                return Some(notify("close the comparison first"));
            }
            Action::Move(motion) => viewer.apply(motion),
            Action::Toggle => viewer.apply(Motion::PageDown),
            Action::Escape | Action::Quit | Action::Open | Action::View => self.overlay.viewer = None,
            Action::SearchNext | Action::SearchPrevious => {
                let found = viewer.next_match(action == Action::SearchNext);
                return Some(notify(found.unwrap_or_else(|| "no matches".to_owned())));
            }
            Action::NextMessage | Action::PreviousMessage => {
                return Some(self.open_next_value(action == Action::NextMessage, context, list));
            }
            Action::GoTo => return Some(DialogRequest::Ask(Question::Element).into()),
            // A table behind the viewer would take these for itself.
            Action::Copy | Action::Save => return Some(self.open_copy_menu(list)),
            Action::Offsets => return Some(self.next_offsets()),
            Action::Search => return None,
            _ => return Some(refusal(action)),
        }
        Some(Requests::none())
    }

    fn act_in_comparison(&mut self, action: Action, context: &Context, list: &List) -> Option<Requests> {
        let comparison = self.overlay.comparison.as_mut()?;
        match action {
            Action::Move(motion) => comparison.apply(motion),
            Action::Open | Action::View if let Some((message, node)) = comparison.leaf() => {
                self.overlay.viewer = Viewer::new(message, node);
                if self.overlay.viewer.is_none() {
                    return Some(notify("this value has no text"));
                }
            }
            Action::Toggle | Action::Open => comparison.toggle(),
            Action::NextMessage if comparison.is_exchange => return Some(next_exchange(Step::Forward, context, list)),
            Action::PreviousMessage if comparison.is_exchange => {
                return Some(next_exchange(Step::Backward, context, list));
            }
            Action::ToggleAll => comparison.toggle_all(),
            Action::SearchNext | Action::SearchPrevious => {
                if !comparison.next_difference(action == Action::SearchNext) {
                    return Some(notify("no more differences"));
                }
            }
            Action::Escape | Action::Quit | Action::SideBySide | Action::Compare => self.overlay.comparison = None,
            Action::GoTo => return Some(DialogRequest::Ask(Question::Message).into()),
            _ => return Some(refusal(action)),
        }
        Some(Requests::none())
    }

    /// Opens the selected value, or the first record or longest text in the selected node.
    pub(super) fn view_value(&mut self, context: &Context, list: &List) -> Requests {
        let Some(number) = list.selected() else { return nothing_listed() };
        let Some(view) = self.panes.decoded(number) else { return Requests::none() };
        if let Some(refusal) = self.refuse_for_run(context) {
            return refusal;
        }
        let node = view.tree.selected();
        let field = view.message.kind(node).and_then(NodeKind::member).and_then(Member::field);
        let is_error_code = field.is_some_and(|field| field.is_error_code);
        let found = if is_error_code { error_message(&view.message, node) } else { readable(&view.message, node) };
        match found {
            Some(found) => self.open_value(found, context, list),
            None if is_error_code => return notify("the broker sent no error message with this code"),
            None if view.message.contains_secret(node) => {
                return notify(format!("{} is a secret", view.message.name(node)));
            }
            None => {
                let details = context.first_key(Action::Detail).map(|key| format!("; {key} shows its details"));
                return notify(format!("{} has no text{}", view.message.name(node), details.unwrap_or_default()));
            }
        }
        Requests::none()
    }

    /// Whether there is something to read at a leaf of the tree: its text, or the message of its error code.
    pub(crate) fn is_leaf_readable(&self) -> bool {
        self.panes.view.as_ref().is_some_and(|view| {
            let node = view.tree.selected();
            is_readable(&view.message, node)
                || view.message.is_failure(node) && error_message(&view.message, node).is_some()
        })
    }

    /// Opens the same field in another element of the enclosing array: `7` for `records[7]`.
    pub(super) fn go_to_element(&mut self, text: &str, context: &Context, list: &List) -> Requests {
        let Some(view) = &self.panes.view else { return Requests::none() };
        let found = text.parse().ok().and_then(|index| value_in_element(&view.message, view.tree.selected(), index));
        let Some(node) = found else { return fail(format!("element {text} doesn't have this field")) };
        self.open_value(node, context, list);
        Requests::none()
    }

    fn open_next_value(&mut self, forward: bool, context: &Context, list: &List) -> Requests {
        let Some(view) = &self.panes.view else { return Requests::none() };
        let Some(node) = next_value(&view.message, view.tree.selected(), forward) else {
            return notify("no more values of this field in the message");
        };
        self.open_value(node, context, list);
        Requests::none()
    }

    fn open_value(&mut self, node: u32, context: &Context, list: &List) {
        let Some(view) = &mut self.panes.view else { return };
        let Some(mut viewer) = Viewer::new(&view.message, node) else { return };
        if view.tree.selected() != node {
            AnyView::select(view, node, context.tree_height());
        }
        viewer.lay_out(context.body_area());
        if let (Some(pattern), Some(found)) = (list.search().marked(), view.hex.found()) {
            viewer.continue_search(pattern, found);
        }
        self.overlay.viewer = Some(viewer);
        self.panes.remember_field();
    }

    /// Searches the value in the viewer for a pattern, which was typed as `text`.
    pub(crate) fn search_value(&mut self, text: &str, pattern: &Pattern) -> Requests {
        let Some(viewer) = &mut self.overlay.viewer else { return Requests::none() };
        viewer.search(text, pattern).map_or_else(fail, notify)
    }

    /// Shows the request and response of the selected exchange side by side.
    pub(super) fn show_exchange(&mut self, context: &Context, list: &List) -> Requests {
        let Some(number) = list.selected() else { return nothing_listed() };
        let job = match context.source.counterpart(number) {
            Ok(right) if context.source.is_request(number) => CompareJob { left: number, right, is_exchange: true },
            Ok(left) => CompareJob { left, right: number, is_exchange: true },
            Err(reason) => return notify(reason),
        };
        self.overlay.comparer.start(job);
        Requests::none()
    }

    /// Compares the selected message with a marked one, and asks for the letter if there are several.
    pub(super) fn compare_with_mark(&mut self, list: &List) -> Requests {
        let Some(number) = list.selected() else { return nothing_listed() };
        let mut others = list.marks().iter().filter(|(_, marked)| **marked != number);
        match (others.next(), others.next()) {
            (Some((letter, _)), None) => self.compare_with(*letter, list),
            (Some(_), Some(_)) => Mode::Compare.into(),
            (None, _) => notify("mark another message first: press m and a letter"),
        }
    }

    pub(super) fn compare_with(&mut self, letter: char, list: &List) -> Requests {
        let Some(number) = list.selected() else { return nothing_listed() };
        let Some(marked) = list.marks().get(&letter) else { return notify(format!("no mark {letter}")) };
        self.overlay.comparer.start(CompareJob { left: *marked, right: number, is_exchange: false });
        Requests::none()
    }

    pub(crate) fn take_comparison(&mut self) -> Requests {
        let comparison = match self.overlay.comparer.replies().pop() {
            Some(Ok(comparison)) => self.overlay.comparison.insert(*comparison),
            Some(Err(error)) => return fail(error),
            None => return Requests::none(),
        };
        match comparison.differences() {
            Some(0) => notify("no differences"),
            Some(count) => notify(counted(count, "difference", "differences")),
            None => Requests::none(),
        }
    }

    pub(crate) fn is_comparing(&self) -> bool {
        self.overlay.comparer.is_busy()
    }

    pub(crate) fn cancel_comparison(&mut self) {
        self.overlay.comparer.cancel();
    }

    pub(crate) fn has_viewer(&self) -> bool {
        self.overlay.viewer.is_some()
    }

    /// Whether the viewer or a comparison covers the panes.
    pub(crate) fn has_overlay(&self) -> bool {
        self.has_viewer() || self.overlay.comparison.is_some()
    }

    pub(crate) fn scroll_overlay(&mut self, down: bool, rows: u64) {
        if let Some(viewer) = &mut self.overlay.viewer {
            viewer.scroll(down, rows);
        } else if let Some(comparison) = &mut self.overlay.comparison {
            comparison.scroll(down, rows);
        }
    }

    pub(crate) fn lay_out_overlay(&mut self, context: &Context) {
        if let Some(viewer) = &mut self.overlay.viewer {
            viewer.lay_out(context.body_area());
        } else if let Some(comparison) = &mut self.overlay.comparison {
            comparison.lay_out(context.body_area());
        }
    }

    pub(crate) fn draw_overlay(&self, buffer: &mut Buffer, context: &Context, zone: &Zone) {
        if let Some(viewer) = &self.overlay.viewer {
            viewer.draw(context.body_area(), buffer, context.theme, self.panes.hex.offsets);
        } else if let Some(comparison) = &self.overlay.comparison {
            comparison.draw(context.body_area(), buffer, context.theme, self.offsets(), zone);
        }
    }

    /// The keys for the bottom line, if something covers the panes.
    pub(crate) fn overlay_hints(&self) -> Option<&'static Hints> {
        if self.has_viewer() {
            return Some(VIEWER_HINTS);
        }
        Some(if self.overlay.comparison.as_ref()?.is_exchange { EXCHANGE_HINTS } else { COMPARISON_HINTS })
    }
}

/// Says that a key isn't for the viewer or the comparison.
fn refusal(action: Action) -> Requests {
    notify(format!("close this with Esc before you use :{}", action.name()))
}

fn next_exchange(step: Step, context: &Context, list: &List) -> Requests {
    let Some(number) = list.selected() else { return nothing_listed() };
    // Responses are shown with their requests.
    let from = context.source.request_of(number).unwrap_or(number);
    match list.find_next(from, step, Wanted::Request, context) {
        Some(request) => Requests::from(ListRequest::Jump(request)).and(InspectorRequest::ShowExchange),
        None => notify("no more requests"),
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
