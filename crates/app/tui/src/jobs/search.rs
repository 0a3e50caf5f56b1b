//! Searching all messages in the background, on all cores.

use std::sync::Arc;
use std::sync::atomic::AtomicBool;

use kafkascope_index::{MessageBuffer, MessageIndex, Step};
use kafkascope_inspect::decoded::DecodedMessage;
use kafkascope_inspect::search::{Nearest, Search};
use kafkascope_protocol::dissect::DecodeOptions;
use kafkascope_query::row::RowBuilder;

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
    let (count, first) = (messages.len(), messages.row_of(start));
    let row = |step: u64| if forward { (first + step) % count } else { (first + count - step) % count };
    let mut numbers = (1..=count).map_while(|step| messages.number(row(step)));
    let on_progress = |done| context.report_progress(|| SearchReply::Progress(done));
    let search = Search { index, decoding, pattern, cancelled };
    context.reply(match search.nearest(&mut numbers, start, forward, &on_progress) {
        Nearest::Found { message, found } => {
            SearchReply::Found { message, found, wrapped: if forward { message <= start } else { message >= start } }
        }
        Nearest::NotFound { unreadable, partial } => SearchReply::NotFound { unreadable, partial },
    });
}

/// Finds all matching messages.
pub(crate) fn count<'p>(
    index: &MessageIndex<'p>,
    decoding: DecodeOptions<'p>,
    CountJob { pattern, messages }: &CountJob,
    context: &JobContext<'_, CountReply>,
) {
    let mut numbers = (0..messages.len()).map_while(|row| messages.number(row));
    let on_count = |count| context.report_progress(|| CountReply { count, all: None });
    let all = Search { index, decoding, pattern, cancelled: &context.cancelled }.all(&mut numbers, &on_count);
    context.reply(CountReply { count: all.len() as u64, all: Some(all) });
}
