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
use super::worker::JobContext;
use crate::message::pattern::{Match, Pattern, Spot};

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
pub(crate) fn search_shown(job: &SearchJob, cancelled: &AtomicBool) -> Option<SearchReply> {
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
