//! Searching the listed messages for a pattern, or for faults and error codes.

use kafkascope_base::units::counted;
use kafkascope_config::action::Action;
use kafkascope_index::{Step, Wanted};

use super::List;
use crate::components::context::Context;
use crate::components::request::{InspectorRequest, Request, Requests, fail, nothing_listed, notify};
use crate::draw::layout::Pane;
use crate::jobs::problem::ProblemJob;
use crate::jobs::search::{Extent, SearchReply};
use crate::panes::view::Destination;

impl List {
    pub(super) fn start_search(&mut self, in_start: Extent, forward: bool) -> Requests {
        let Some(start) = self.selected() else { return nothing_listed() };
        match self.search.start(start, in_start, forward, &self.pane.messages) {
            Some(text) => notify(format!("searching for {text}")),
            None => notify("no previous search"),
        }
    }

    pub(super) fn find_problem(&mut self, step: Step, context: &Context) -> Requests {
        let Some(from) = self.selected() else { return nothing_listed() };
        let in_index = self.find_next(from, step, Wanted::Problem, context);
        let is_ahead = |number: &u64| if step == Step::Forward { *number > from } else { *number < from };
        let resent = self.resent.requests().filter(|number| is_ahead(number) && self.messages().contains(*number));
        let known = resent.chain(in_index).min_by_key(|number| number.abs_diff(from));
        self.search.find_problem(ProblemJob { from, step, known, messages: self.messages().in_capture_order() });
        Requests::none()
    }

    pub(crate) fn cancel_search(&mut self) {
        self.search.worker.cancel();
    }

    /// Stops marking and counting the matches. The pattern stays for the next match.
    pub(crate) fn end_search(&mut self) {
        self.search.forget_count();
    }

    /// Goes to what the search has found. `is_in_copy` says that it has only covered a changed copy.
    pub(crate) fn take_search_replies(&mut self, is_in_copy: bool, context: &Context) -> Requests {
        let mut requests = Requests::none();
        self.search.take_count();
        for reply in self.search.worker.replies() {
            match reply {
                SearchReply::Progress(progress) => self.search.progress = progress,
                SearchReply::Found { message, found, wrapped } => {
                    requests.push(self.announce_match(wrapped, context));
                    requests.push(self.jump_into(message, Destination::Match(found), context));
                    requests.push(InspectorRequest::GoToDestination);
                }
                SearchReply::FoundInShown { message, found, wrapped } => {
                    requests.push(self.announce_match(wrapped, context));
                    requests.push(InspectorRequest::ShowMatch { searched: message, found });
                }
                SearchReply::Problem { message: Some(message), step } => {
                    requests.push(self.jump_into(message, Destination::Problem(step), context));
                }
                SearchReply::Problem { message: None, step } => requests.push(self.no_more_problems(step, context)),
                SearchReply::NotFound { unreadable, partial } => {
                    requests.push(self.not_found(is_in_copy, partial, unreadable));
                }
            }
        }
        requests
    }

    fn jump_into(&mut self, message: u64, destination: Destination, context: &Context) -> Requests {
        Requests::from(InspectorRequest::SetDestination(Some((message, destination)))).and(self.jump(message, context))
    }

    fn announce_match(&mut self, has_wrapped: bool, context: &Context) -> Requests {
        self.search.count_matches(&self.pane.messages);
        let mut requests = match self.filter_for_searched_api(context) {
            _ if has_wrapped => notify("search wrapped around"),
            Some(hint) => notify(hint),
            None => Request::ClearNotice.into(),
        };
        // The focus stays unless the match would be invisible.
        if context.panes.areas.tree.is_empty() && context.panes.areas.hex.is_empty() {
            requests.push(Request::Focus(Pane::Tree));
        }
        requests
    }

    /// Whoever searches for the name of an API probably wants its messages, but other messages mention it too.
    fn filter_for_searched_api(&self, context: &Context) -> Option<String> {
        let (text, _) = self.search.pattern.as_ref()?;
        let api = &context.decoding.catalog.api_by_name(text)?.name;
        let key = context.keymap.way_to(Action::Filter)?;
        Some(format!("the search finds any text; to list only {api} messages, type {key} {api}"))
    }

    fn not_found(&self, is_in_copy: bool, partial: u64, unreadable: u64) -> Requests {
        let text = self.search.pattern.as_ref().map_or_default(|(text, _)| text.as_str());
        let mut notice = format!("{text} not found");
        if is_in_copy {
            notice.push_str(" in this copy");
        }
        for (count, problem) in [(partial, "only searched in part"), (unreadable, "unreadable")] {
            if count > 0 {
                notice = format!("{notice}; {} {problem}", counted(count, "message", "messages"));
            }
        }
        fail(notice)
    }

    /// Says that the search has ended. In live traffic, it starts at the newest message, so all problems are earlier.
    fn no_more_problems(&self, step: Step, context: &Context) -> Requests {
        if step == Step::Backward {
            return notify("no earlier faults or errors");
        }
        let earlier = self.selected().and_then(|from| self.find_next(from, Step::Backward, Wanted::Problem, context));
        match (earlier, context.keymap.way_to(Action::PreviousProblem)) {
            (Some(number), Some(key)) => notify(format!("no later faults or errors; {key} goes back to #{number}")),
            _ => notify("no later faults or errors"),
        }
    }
}
