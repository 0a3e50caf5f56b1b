//! Searching all messages in the background, on all cores.

use std::io;
use std::sync::Arc;
use std::sync::atomic::{AtomicBool, AtomicU64, Ordering};

use kafkascope_index::scan::scan;
use kafkascope_index::{MessageBuffer, MessageIndex, Step};
use kafkascope_inspect::decoded::DecodedMessage;
use kafkascope_pipeline::{Part, Renderer, Report};
use kafkascope_protocol::dissect::{DecodeOptions, FaultSummary};
use kafkascope_query::row::{Row, RowBuilder};
use kafkascope_traffic::conversation::Message;

use super::messages::MessageList;
use super::pasted;
use super::problem::{ProblemJob, find_in_records};
use super::source::Source;
use super::worker::{JobContext, Worker, Workers};
use crate::message::pattern::{Match, Pattern, Spot};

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
                let in_records = match source {
                    Source::Capture(index) => find_in_records(index, decoding, &job, context),
                    Source::Pasted(_) => None,
                };
                context.reply(SearchReply::Problem { message: in_records.or(job.known), step: job.step });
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

    /// Drops the count of matches, and returns whether there was one. The pattern stays for the next match.
    pub(crate) fn forget_count(&mut self) -> bool {
        self.counter.cancel();
        self.count.take().is_some()
    }
}

/// Matching messages of a search.
#[derive(Debug)]
pub(crate) struct Count {
    /// The pattern, and the length of the list.
    pub(crate) of: (String, u64),
    pub(crate) matches: CountReply,
}

/// Messages to search completely.
#[derive(Debug)]
pub(crate) struct CountJob {
    pub(crate) pattern: Pattern,
    pub(crate) messages: MessageList,
}

#[derive(Debug, Default)]
pub(crate) struct CountReply {
    pub(crate) count: u64,
    /// All matching messages, when the search is complete.
    pub(crate) all: Option<Vec<u64>>,
}

/// What a search looks for.
#[derive(Debug)]
pub(crate) enum Sought {
    Match(SearchJob),
    Problem(ProblemJob),
}

/// The next match to find.
#[derive(Debug)]
pub(crate) struct SearchJob {
    pub(crate) pattern: Pattern,
    /// The message to start in.
    pub(crate) start: u64,
    pub(crate) in_start: Extent,
    pub(crate) forward: bool,
    pub(crate) messages: MessageList,
}

/// How much of the first message is searched before the others.
#[derive(Debug)]
pub(crate) enum Extent {
    All,
    /// What is after a place in the shown message, or before it when going backward.
    From(Arc<DecodedMessage<'static>>, Spot),
    /// Like `From`, but the search wraps around in that message.
    Only(Arc<DecodedMessage<'static>>, Spot),
    Nothing,
}

#[derive(Debug)]
pub(crate) enum SearchReply {
    /// Number of messages searched so far.
    Progress(u64),
    /// A match. `wrapped` if the search continued at the other end of the list.
    Found { message: u64, found: Match, wrapped: bool },
    /// A match in the shown message, which may be a repair or a changed copy.
    FoundInShown { message: Arc<DecodedMessage<'static>>, found: Match, wrapped: bool },
    /// No match. Some messages couldn't be read, and some were only decoded in part because of a limit.
    NotFound { unreadable: u64, partial: u64 },
    /// The next message with a fault or error code in a direction, if there is one.
    Problem { message: Option<u64>, step: Step },
}

/// Searches the rest of the shown message, without decoding it again. `None` if the search goes on in other messages.
fn search_shown(job: &SearchJob, cancelled: &AtomicBool) -> Option<SearchReply> {
    let (Extent::From(message, spot) | Extent::Only(message, spot)) = &job.in_start else { return None };
    let find = |from| job.pattern.find(message, from, job.forward, cancelled);
    if let Some(found) = find(Some(*spot)) {
        return Some(SearchReply::FoundInShown { message: Arc::clone(message), found, wrapped: false });
    }
    if !matches!(job.in_start, Extent::Only(..)) {
        return None;
    }
    Some(match find(None) {
        Some(found) => SearchReply::FoundInShown { message: Arc::clone(message), found, wrapped: true },
        None => SearchReply::NotFound { unreadable: 0, partial: message.is_partial().into() },
    })
}

/// Finds the next match, continuing at the other end of the list until the whole start message was searched again.
pub(crate) fn search<'p>(
    index: &MessageIndex<'p>,
    decoding: DecodeOptions<'p>,
    job: &SearchJob,
    context: &JobContext<'_, SearchReply>,
) {
    let SearchJob { pattern, start, in_start, forward, messages } = job;
    let (start, forward, cancelled) = (*start, *forward, &context.cancelled);
    if matches!(in_start, Extent::All)
        && let Ok(message) = index.message(start, &mut MessageBuffer::default())
    {
        let decoded = DecodedMessage::new(&message, decoding, index, cancelled);
        let found = if pattern.may_match(&message) { pattern.find(&decoded, None, forward, cancelled) } else { None };
        let is_in_row = || pattern.matches_row(&RowBuilder::new(index.catalog()).row(&message));
        if let Some(found) = found.or_else(|| is_in_row().then_some(Match::ROOT)) {
            context.reply(SearchReply::Found { message: start, found, wrapped: false });
            return;
        }
    }
    let nearest = AtomicU64::new(u64::MAX);
    let searcher = Searcher { index, decoding, pattern, start, forward, nearest: Some(&nearest), cancelled };
    let mut report = SearchReport { searcher, matches: Matches::default() };
    let (count, first) = (messages.len(), messages.row_of(start));
    let row = |step: u64| if forward { (first + step) % count } else { (first + count - step) % count };
    let numbers = (1..=count).map_while(|step| messages.number(row(step)));
    let unreadable = scan(index, numbers, cancelled, &mut report, |progress| {
        context.report_progress(|| SearchReply::Progress(progress.done));
    })
    .unreadable;
    context.reply(match report.matches.found {
        Some((message, found)) => {
            SearchReply::Found { message, found, wrapped: if forward { message <= start } else { message >= start } }
        }
        None => SearchReply::NotFound { unreadable, partial: report.matches.partial },
    });
}

/// Finds all matching messages.
pub(crate) fn count<'p>(
    index: &MessageIndex<'p>,
    decoding: DecodeOptions<'p>,
    CountJob { pattern, messages }: &CountJob,
    context: &JobContext<'_, CountReply>,
) {
    let cancelled = &context.cancelled;
    let searcher = Searcher { index, decoding, pattern, start: 0, forward: true, nearest: None, cancelled };
    let mut report = CountReport { searcher, context, all: Vec::new() };
    let numbers = (0..messages.len()).map_while(|row| messages.number(row));
    scan(index, numbers, cancelled, &mut report, |_| {});
    context.reply(CountReply { count: report.all.len() as u64, all: Some(report.all) });
}

struct CountReport<'a, 'p> {
    searcher: Searcher<'a, 'p>,
    context: &'a JobContext<'a, CountReply>,
    all: Vec<u64>,
}

impl<'a, 'p> Report<'p> for CountReport<'a, 'p> {
    type Renderer = SearchRenderer<'a, 'p>;

    fn renderer(&self) -> Self::Renderer {
        self.searcher.renderer()
    }

    fn merge(&mut self, part: &mut Matches) -> io::Result<()> {
        self.all.append(&mut part.all);
        self.context.report_progress(|| CountReply { count: self.all.len() as u64, all: None });
        Ok(())
    }
}

/// Searches messages on any thread.
#[derive(Clone, Copy)]
struct Searcher<'a, 'p> {
    index: &'a MessageIndex<'p>,
    decoding: DecodeOptions<'p>,
    pattern: &'a Pattern,
    start: u64,
    forward: bool,
    /// Distance from the start to the nearest match so far. Messages after it needn't be searched. `None` to find all.
    nearest: Option<&'a AtomicU64>,
    cancelled: &'a Arc<AtomicBool>,
}

struct SearchReport<'a, 'p> {
    searcher: Searcher<'a, 'p>,
    matches: Matches,
}

#[derive(Default)]
struct Matches {
    /// The first match, and the number of its message.
    found: Option<(u64, Match)>,
    /// All messages with matches, if they are counted.
    all: Vec<u64>,
    partial: u64,
}

impl Part for Matches {
    fn size(&self) -> usize {
        0
    }
}

impl<'a, 'p> Searcher<'a, 'p> {
    fn renderer(self) -> SearchRenderer<'a, 'p> {
        SearchRenderer { searcher: self, rows: RowBuilder::new(self.index.catalog()), row: Row::default() }
    }
}

struct SearchRenderer<'a, 'p> {
    searcher: Searcher<'a, 'p>,
    rows: RowBuilder<'p>,
    row: Row,
}

impl<'p> SearchRenderer<'_, 'p> {
    /// Whether the message matches as it is listed.
    fn is_in_row(&mut self, message: &Message<'_, 'p>) -> bool {
        self.rows.fill(&mut self.row, message);
        self.searcher.pattern.matches_row(&self.row)
    }

    /// The first match, in the direction of the search.
    fn find(&self, message: &Message<'_, 'p>, partial: &mut u64) -> Option<Match> {
        let Searcher { index, decoding, pattern, forward, cancelled, .. } = self.searcher;
        let decoded = DecodedMessage::new(message, decoding, index, cancelled);
        let found = pattern.find(&decoded, None, forward, cancelled);
        *partial += u64::from(decoded.is_partial());
        found
    }
}

impl<'a, 'p> Report<'p> for SearchReport<'a, 'p> {
    type Renderer = SearchRenderer<'a, 'p>;

    fn renderer(&self) -> Self::Renderer {
        self.searcher.renderer()
    }

    fn merge(&mut self, part: &mut Matches) -> io::Result<()> {
        self.matches.found = self.matches.found.or(part.found.take());
        self.matches.partial += std::mem::take(&mut part.partial);
        Ok(())
    }

    fn is_done(&self) -> bool {
        self.matches.found.is_some()
    }
}

impl<'p> Renderer<'p> for SearchRenderer<'_, 'p> {
    type Part = Matches;

    const SEARCHES_REPAIRS: bool = true;

    fn message(
        &mut self,
        message: &Message<'_, 'p>,
        part: &mut Matches,
        _: &mut dyn FnMut(&mut Matches),
    ) -> FaultSummary {
        let Searcher { pattern, start, forward, nearest, cancelled, .. } = self.searcher;
        if cancelled.load(Ordering::Relaxed) || !pattern.may_match(message) {
            return FaultSummary::default();
        }
        let Some(nearest) = nearest else {
            if self.is_in_row(message) || self.find(message, &mut part.partial).is_some() {
                part.all.push(message.index);
            }
            return FaultSummary::default();
        };
        // The start message comes last, and its distance wraps around to the maximum.
        let distance =
            if forward { message.index.wrapping_sub(start + 1) } else { (start - 1).wrapping_sub(message.index) };
        if distance <= nearest.load(Ordering::Relaxed)
            && let Some(found) =
                self.find(message, &mut part.partial).or_else(|| self.is_in_row(message).then_some(Match::ROOT))
        {
            nearest.fetch_min(distance, Ordering::Relaxed);
            part.found = part.found.or(Some((message.index, found)));
        }
        FaultSummary::default()
    }
}
