//! All matches of a search in one message, to mark and count them.

use std::ops::RangeInclusive;
use std::sync::atomic::{AtomicBool, Ordering};

use kafkascope_inspect::decoded::DecodedMessage;
use kafkascope_protocol::dissect::Span;

use super::pattern::{Match, Pattern};

/// Later matches are neither marked nor counted, but can be gone to.
const MAX_MATCHES: usize = 1_000_000;

#[derive(Debug)]
pub(crate) struct Matches {
    pub(crate) pattern: Pattern,
    /// In the order of the tree.
    all: Vec<Match>,
    /// Their bytes, by buffer and offset.
    spans: Vec<Span>,
    /// A limit has ended the search or the tree.
    may_have_more: bool,
}

impl Matches {
    /// The result is meaningless if `cancelled` is set meanwhile.
    pub(crate) fn find(pattern: Pattern, message: &DecodedMessage<'_>, cancelled: &AtomicBool) -> Self {
        let nodes = (0..message.tree.nodes().len() as u32).take_while(|_| !cancelled.load(Ordering::Relaxed));
        let all: Vec<Match> = nodes.flat_map(|node| pattern.matches_in(message, node)).take(MAX_MATCHES).collect();
        let mut spans: Vec<Span> = all.iter().filter_map(|found| found.bytes).collect();
        spans.sort_unstable_by_key(|span| (span.buffer, span.start));
        Self { may_have_more: all.len() == MAX_MATCHES || message.is_partial(), pattern, all, spans }
    }

    pub(crate) fn has_any_in(&self, nodes: RangeInclusive<u32>) -> bool {
        let first = self.all.partition_point(|found| found.node < *nodes.start());
        self.all.get(first).is_some_and(|found| nodes.contains(&found.node))
    }

    pub(crate) fn has_byte(&self, byte: Span) -> bool {
        let later = self.spans.partition_point(|span| (span.buffer, span.start) <= (byte.buffer, byte.start));
        self.spans.split_at(later).0.last().is_some_and(|span| span.buffer == byte.buffer && byte.start < span.end())
    }

    /// `match 3 of 11` if the cursor is on one, or else their number. `None` if there are none.
    pub(crate) fn describe(&self, at_cursor: Match) -> Option<String> {
        let place = |found: &Match| (found.node, found.bytes.map(|bytes| bytes.start));
        let more = if self.may_have_more { "+" } else { "" };
        match (self.all.binary_search_by_key(&place(&at_cursor), place), self.all.len()) {
            (_, 0) => None,
            (Ok(position), count) => Some(format!("match {} of {count}{more}", position + 1)),
            (Err(_), 1) => Some(format!("1{more} match")),
            (Err(_), count) => Some(format!("{count}{more} matches")),
        }
    }
}
