//! Searching.

use std::sync::Arc;

use kafkascope_base::units::counted;

use super::App;
use crate::draw::layout::Pane;
use crate::jobs::search::{Extent, SearchReply};
use crate::message::pattern::Spot;
use crate::panes::view::Destination;

impl App {
    /// Searches for a new pattern, from the cursor on.
    pub(super) fn search_first(&mut self) {
        let in_start = self.extent_from_cursor(true);
        self.search(in_start, true);
    }

    /// Goes to the next match of the last pattern. In the list, that is in another message.
    pub(super) fn search_next(&mut self, forward: bool) {
        let in_start = if self.panes.focus == Pane::List { Extent::Nothing } else { self.extent_from_cursor(forward) };
        self.search(in_start, forward);
    }

    fn extent_from_cursor(&mut self, forward: bool) -> Extent {
        let extent = if self.stays_in_changed_copy() { Extent::Only } else { Extent::From };
        let Some(view) = self.list.selected().and_then(|number| self.message.decoded(number)) else {
            return Extent::All;
        };
        // A match may start at the cursor, unless a search has just put it there.
        let includes_cursor = forward && view.hex.found().is_none();
        let offset = view.hex.cursor.saturating_sub(includes_cursor.into());
        extent(Arc::clone(&view.message), Spot { node: view.tree.start_of_search(), offset })
    }

    /// Keeps the marks of matches current.
    pub(super) fn mark_matches(&mut self) {
        self.marking.update(self.message.message().zip(self.search.marked()));
    }

    fn search(&mut self, in_start: Extent, forward: bool) {
        let Some(start) = self.selected() else { return };
        match self.search.start(start, in_start, forward, &self.list.messages) {
            Some(text) => self.notify(format!("searching for {text}")),
            None => self.notify("no previous search"),
        }
    }

    fn announce_match(&mut self, has_wrapped: bool) {
        self.search.count_matches(&self.list.messages);
        self.notice = None;
        if has_wrapped {
            self.notify("search wrapped around");
        }
        // The focus stays unless the match would be invisible.
        if self.panes.areas.tree.is_empty() && self.panes.areas.hex.is_empty() {
            self.panes.focus(Pane::Tree);
        }
    }

    pub(super) fn take_search_replies(&mut self) {
        self.search.take_count();
        for reply in self.search.worker.replies() {
            match reply {
                SearchReply::Progress(progress) => self.search.progress = progress,
                SearchReply::Found { message, found, wrapped } => {
                    self.announce_match(wrapped);
                    self.message.destination = Some((message, Destination::Match(found)));
                    self.jump(message);
                    self.message.go_to_destination(self.panes.areas.tree.height);
                }
                SearchReply::FoundInShown { message, found, wrapped } => {
                    self.announce_match(wrapped);
                    self.message.show_match(&message, found, self.panes.areas.tree.height);
                }
                SearchReply::Problem { message, step } => self.go_to_problem(message, step),
                SearchReply::NotFound { unreadable, partial } => {
                    let text = self.search.pattern.as_ref().map(|(text, _)| text.as_str()).unwrap_or_default();
                    let mut notice = format!("{text} not found");
                    if self.stays_in_changed_copy() {
                        notice.push_str(" in this copy");
                    }
                    for (count, problem) in [(partial, "only searched in part"), (unreadable, "unreadable")] {
                        if count > 0 {
                            notice = format!("{notice}; {} {problem}", counted(count, "message", "messages"));
                        }
                    }
                    self.fail(notice);
                }
            }
        }
    }
}
