//! Searches begin at the cursor in the shown message. The list continues them in other messages.

use std::sync::Arc;

use kafkascope_index::Step;

use super::Inspector;
use crate::components::context::Context;
use crate::components::list::List;
use crate::components::request::{ListRequest, Requests, nothing_listed, notify};
use crate::draw::layout::Pane;
use crate::jobs::search::Extent;
use crate::message::pattern::Spot;
use crate::panes::view::AnyView;

impl Inspector {
    /// Goes to the next match of the last pattern. In the list, that is in another message.
    pub(crate) fn search_next(&self, forward: bool, context: &Context, list: &List) -> Requests {
        if context.has_focus(Pane::List) {
            return ListRequest::Search { in_start: Extent::Nothing, forward }.into();
        }
        self.search_from_cursor(forward, context, list)
    }

    pub(super) fn search_from_cursor(&self, forward: bool, context: &Context, list: &List) -> Requests {
        let Some(view) = list.selected().and_then(|number| self.panes.decoded(number)) else {
            return ListRequest::Search { in_start: Extent::All, forward }.into();
        };
        // A match may start at the cursor, unless a search has just put it there.
        let includes_cursor = forward && view.hex.found().is_none();
        let offset = view.hex.cursor.saturating_sub(includes_cursor.into());
        let extent = if self.stays_in_changed_copy(context) { Extent::Only } else { Extent::From };
        let in_start = extent(Arc::clone(&view.message), Spot { node: view.tree.start_of_search(forward), offset });
        ListRequest::Search { in_start, forward }.into()
    }

    /// Keeps the marks of matches current.
    pub(crate) fn mark_matches(&mut self, list: &List) {
        self.marking.update(self.panes.message().zip(list.search().marked()));
    }

    /// Goes to the next fault or error code in the selected message, or to the next message with one.
    pub(super) fn next_problem(&mut self, step: Step, context: &Context, list: &List) -> Requests {
        let Some(number) = list.selected() else { return nothing_listed() };
        let forward = step == Step::Forward;
        let wraps_around = self.stays_in_changed_copy(context);
        if let Some(view) = self.panes.decoded_mut(number) {
            let mut problem = view.message.next_problem(view.tree.start_of_search(forward), forward);
            if wraps_around {
                problem = problem.or_else(|| view.message.next_problem(if forward { 0 } else { u32::MAX }, forward));
            }
            if let Some(problem) = problem {
                AnyView::select(view, problem, context.tree_height());
                return Requests::none();
            }
        }
        if wraps_around { notify("this copy has no faults or errors") } else { ListRequest::FindProblem(step).into() }
    }
}
