//! The last search: its pattern, its workers, and the count of its matches.

use kafkascope_protocol::dissect::DecodeOptions;

use super::messages::MessageList;
use super::pasted;
use super::problem::{ProblemJob, find_marked};
use super::search::{CountJob, CountReply, Extent, SearchJob, SearchReply, count, search, search_shown};
use super::source::Source;
use super::worker::{Worker, Workers};
use crate::message::pattern::Pattern;

/// The last search.
pub(crate) struct Search {
    pub(crate) worker: Worker<Sought, SearchReply>,
    /// The pattern as typed and parsed.
    pub(crate) pattern: Option<(String, Pattern)>,
    /// Number of messages searched.
    pub(crate) progress: u64,
    counter: Worker<CountJob, CountReply>,
    count: Option<Count>,
}

impl Search {
    pub(crate) fn new(source: &Source, decoding: DecodeOptions<'static>, workers: &Workers) -> Self {
        let worker = source.worker(workers, "searching", move |source, job, context| match (job, source) {
            (Sought::Match(job), _) if let Some(reply) = search_shown(&job, &context.cancelled) => context.reply(reply),
            (Sought::Match(job), Source::Capture(index)) => search(index, decoding, &job, context),
            (Sought::Match(job), Source::Pasted(bytes)) => pasted::search(bytes, decoding, &job, context),
            (Sought::Problem(job), source) => {
                let marked = match source {
                    Source::Capture(index) => find_marked(index, &job, context),
                    Source::Pasted(_) => None,
                };
                context.reply(SearchReply::Problem { message: marked.or(job.known), step: job.step });
            }
        });
        let counter = source.worker(workers, "counting matches", move |source, job, context| match source {
            Source::Capture(index) => count(index, decoding, &job, context),
            Source::Pasted(bytes) => pasted::count(bytes, decoding, &job, context),
        });
        Self { worker, pattern: None, progress: 0, counter, count: None }
    }

    /// Searches the listed messages for the pattern. Returns it as typed, or `None` if there is none.
    pub(crate) fn start(
        &mut self,
        start: u64,
        in_start: Extent,
        forward: bool,
        listed: &MessageList,
    ) -> Option<String> {
        let (text, pattern) = self.pattern.clone()?;
        let of = (text.clone(), listed.len());
        let known = self.count.as_ref().filter(|count| count.of == of);
        let messages = match known.and_then(|count| count.matches.all.clone()) {
            // Only the selected message and those with matches.
            Some(mut all) if !all.is_empty() => {
                if let Err(place) = all.binary_search(&start) {
                    all.insert(place, start);
                }
                MessageList::of(all)
            }
            _ => listed.in_capture_order(),
        };
        self.worker.start(Sought::Match(SearchJob { pattern, start, in_start, forward, messages }));
        self.progress = 0;
        Some(text)
    }

    /// Searches for the next fault or error code. The pattern stays for the next match.
    pub(crate) fn find_problem(&mut self, job: ProblemJob) {
        self.worker.start(Sought::Problem(job));
        self.progress = 0;
    }

    /// Counts all matches of a new search, once its first match is shown.
    pub(crate) fn count_matches(&mut self, listed: &MessageList) {
        let Some((text, pattern)) = &self.pattern else { return };
        let of = (text.clone(), listed.len());
        if self.count.as_ref().is_none_or(|count| count.of != of) {
            let job = CountJob { pattern: pattern.clone(), messages: listed.in_capture_order() };
            self.counter.start(job);
            self.count = Some(Count { of, matches: CountReply::default() });
        }
    }

    pub(crate) fn take_count(&mut self) {
        for matches in self.counter.replies() {
            if let Some(count) = &mut self.count {
                count.matches = matches;
            }
        }
    }

    /// The number of messages with matches, as shown.
    pub(crate) fn match_count(&self, listed: &MessageList) -> Option<String> {
        let Count { of, matches } = self.count.as_ref()?;
        let is_current = self.pattern.as_ref().is_some_and(|(text, _)| *text == of.0);
        let more = if matches.all.is_none() { "+" } else { "" };
        let noun = if matches.count == 1 { "message matches" } else { "messages match" };
        (is_current && of.1 == listed.len()).then(|| format!("{}{more} {noun}", matches.count))
    }

    /// The pattern whose matches are marked: that of the last search, from its first match until the user ends it.
    pub(crate) fn marked(&self) -> Option<&Pattern> {
        let (text, pattern) = self.pattern.as_ref()?;
        let is_counted = self.count.as_ref().is_some_and(|count| count.of.0 == *text);
        (is_counted && !matches!(pattern, Pattern::Correlation(_))).then_some(pattern)
    }

    pub(crate) fn has_count(&self) -> bool {
        self.count.is_some()
    }

    /// Drops the count of matches. The pattern stays for the next match.
    pub(crate) fn forget_count(&mut self) {
        self.counter.cancel();
        self.count = None;
    }
}

/// Matching messages of a search.
#[derive(Debug)]
pub(crate) struct Count {
    /// The pattern, and the length of the list.
    pub(crate) of: (String, u64),
    pub(crate) matches: CountReply,
}

/// What a search looks for.
#[derive(Debug)]
pub(crate) enum Sought {
    Match(SearchJob),
    Problem(ProblemJob),
}
