//! Searching.

use kafkascope_base::units::counted;

use super::App;
use crate::draw::layout::Pane;
use crate::jobs::messages::MessageList;
use crate::jobs::search::{Count, CountJob, CountReply, Extent, SearchJob, SearchReply};
use crate::message::pattern::Spot;
use crate::panes::view::Destination;

impl App<'_, '_> {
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
        let Some(view) = self.list.selected().and_then(|number| self.message.decoded(number)) else {
            return Extent::All;
        };
        let node = view.tree.selected();
        Extent::From(match self.panes.focus {
            Pane::Hex => Spot { node, offset: view.hex.cursor },
            Pane::List | Pane::Tree => Spot::beyond(node, forward),
        })
    }

    fn search(&mut self, in_start: Extent, forward: bool) {
        let Some(start) = self.selected() else { return };
        let Some((text, pattern)) = self.search.pattern.clone() else {
            self.notify("no previous search");
            return;
        };
        let of = (text.clone(), self.list.messages.len());
        let known = self.search.count.as_ref().filter(|count| count.of == of);
        let messages = match known.and_then(|count| count.matches.all.clone()) {
            // Only the selected message and those with matches.
            Some(mut all) if !all.is_empty() => {
                if let Err(place) = all.binary_search(&start) {
                    all.insert(place, start);
                }
                MessageList::of(all)
            }
            _ => self.list.messages.in_capture_order(),
        };
        self.search.worker.start(SearchJob { pattern, start, in_start, forward, messages });
        self.search.progress = 0;
        self.notify(format!("searching for {text}"));
    }

    /// Counts all matches of a new search, once its first match is shown.
    fn count_matches(&mut self) {
        let Some((text, pattern)) = &self.search.pattern else { return };
        let of = (text.clone(), self.list.messages.len());
        if self.search.count.as_ref().is_none_or(|count| count.of != of) {
            let job = CountJob { pattern: pattern.clone(), messages: self.list.messages.in_capture_order() };
            self.search.counter.start(job);
            self.search.count = Some(Count { of, matches: CountReply::default() });
        }
    }

    /// The number of messages with matches, as shown.
    pub(super) fn match_count(&self) -> Option<String> {
        let Count { of, matches } = self.search.count.as_ref()?;
        let is_current = self.search.pattern.as_ref().is_some_and(|(text, _)| *text == of.0);
        let more = if matches.all.is_none() { "+" } else { "" };
        let noun = if matches.count == 1 { "message matches" } else { "messages match" };
        (is_current && of.1 == self.list.messages.len()).then(|| format!("{}{more} {noun}", matches.count))
    }

    pub(super) fn take_search_replies(&mut self) {
        for matches in self.search.counter.replies() {
            if let Some(count) = &mut self.search.count {
                count.matches = matches;
            }
        }
        for reply in self.search.worker.replies() {
            match reply {
                SearchReply::Progress(progress) => self.search.progress = progress,
                SearchReply::Found { message, found, wrapped } => {
                    self.count_matches();
                    self.notice = None;
                    if wrapped {
                        self.notify("search wrapped around");
                    }
                    self.message.destination = Some((message, Destination::Match(found)));
                    self.jump(message);
                    let areas = self.panes.areas;
                    self.message.go_to_destination(areas.tree.height);
                    // The focus stays unless the match would be invisible.
                    if areas.tree.is_empty() && areas.hex.is_empty() {
                        self.panes.focus(Pane::Tree);
                    }
                }
                SearchReply::NotFound { unreadable, partial } => {
                    let text = self.search.pattern.as_ref().map(|(text, _)| text.as_str()).unwrap_or_default();
                    let mut notice = format!("{text} not found");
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
