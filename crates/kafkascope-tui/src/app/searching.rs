//! Searching.

use kafkascope_base::units::counted;

use super::App;
use crate::draw::layout::Pane;
use crate::jobs::messages::MessageList;
use crate::jobs::search::{Count, CountJob, CountReply, SearchJob, SearchReply};
use crate::panes::view::Destination;

impl App<'_, '_> {
    /// Searches for the last pattern.
    pub(super) fn search(&mut self, forward: bool) {
        let Some(start) = self.selected() else { return };
        let Some((text, pattern)) = self.search.pattern.clone() else {
            self.notify("no previous search");
            return;
        };
        let node = self.message.decoded(start).map(|view| view.tree.selected());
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
        self.search.worker.start(SearchJob { pattern, start, node, forward, messages });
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
                SearchReply::Found { message, node, wrapped } => {
                    self.count_matches();
                    self.notice = None;
                    if wrapped {
                        self.notify("search wrapped around");
                    }
                    self.message.destination = Some((message, Destination::Node(node)));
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
