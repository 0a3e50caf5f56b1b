//! Searching the messages of an index, on all cores.
//!
//! A [`Pattern`] says where it matches in a [`DecodedMessage`]. Most messages have no match, so a `Prefilter` first
//! decides whether they have any, which is many times as fast.

mod exclusion;
mod literal;
pub mod pattern;
mod prefilter;

use std::io;
use std::sync::Arc;
use std::sync::atomic::{AtomicBool, AtomicU64, Ordering};

use kafkascope_index::MessageIndex;
use kafkascope_index::scan::scan;
use kafkascope_pipeline::{Part, Renderer, Report, Rows};
use kafkascope_protocol::dissect::{DecodeOptions, FaultSummary};
use kafkascope_traffic::conversation::Message;

use self::pattern::{Match, Pattern};
use self::prefilter::{Prefilter, Presence};
use crate::decoded::DecodedMessage;

/// A pattern, and where to look for it.
#[derive(Debug, Clone, Copy)]
pub struct Search<'a, 'p> {
    pub index: &'a MessageIndex<'p>,
    pub decoding: DecodeOptions<'p>,
    pub pattern: &'a Pattern,
    /// Ends the search. Its result is meaningless then.
    pub cancelled: &'a Arc<AtomicBool>,
}

/// The result of a search for the nearest match.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum Nearest {
    Found {
        message: u64,
        found: Match,
    },
    /// Some messages couldn't be read, and some were only decoded in part because of a limit.
    NotFound {
        unreadable: u64,
        partial: u64,
    },
}

impl Search<'_, '_> {
    /// Finds the nearest match after or before the message `start`. The `numbers` lead away from that message, and may
    /// continue at the other end of the capture. `on_progress` gets the number of messages searched so far.
    pub fn nearest(
        self,
        numbers: &mut dyn Iterator<Item = u64>,
        start: u64,
        forward: bool,
        on_progress: &dyn Fn(u64),
    ) -> Nearest {
        let goal = Goal::Nearest { start, forward, shortest: &AtomicU64::new(u64::MAX) };
        let mut report = SearchReport { search: self, goal, matches: Matches::default(), on_count: &|_| {} };
        let progress = scan(self.index, numbers, self.cancelled, &mut report, |progress| on_progress(progress.done));
        match report.matches.first {
            Some((message, found)) => Nearest::Found { message, found },
            None => Nearest::NotFound { unreadable: progress.unreadable, partial: report.matches.partial },
        }
    }

    /// Finds all messages with a match, in the order of the `numbers`. `on_count` gets their number so far.
    pub fn all(self, numbers: &mut dyn Iterator<Item = u64>, on_count: &dyn Fn(u64)) -> Vec<u64> {
        let mut report = SearchReport { search: self, goal: Goal::All, matches: Matches::default(), on_count };
        scan(self.index, numbers, self.cancelled, &mut report, |_| {});
        report.matches.all
    }
}

#[derive(Clone, Copy)]
enum Goal<'a> {
    /// Messages beyond the `shortest` distance at which any thread has found a match needn't be searched.
    Nearest {
        start: u64,
        forward: bool,
        shortest: &'a AtomicU64,
    },
    All,
}

#[derive(Default)]
struct Matches {
    /// The nearest match, and the number of its message.
    first: Option<(u64, Match)>,
    /// All messages with matches, if they are counted.
    all: Vec<u64>,
    partial: u64,
}

impl Part for Matches {
    fn size(&self) -> usize {
        0
    }
}

struct SearchReport<'a, 'p> {
    search: Search<'a, 'p>,
    goal: Goal<'a>,
    matches: Matches,
    on_count: &'a dyn Fn(u64),
}

impl<'a, 'p> Report<'p> for SearchReport<'a, 'p> {
    type Renderer = Searcher<'a, 'p>;

    fn renderer(&self) -> Self::Renderer {
        Searcher { search: self.search, goal: self.goal, prefilter: Prefilter::new(self.search) }
    }

    fn merge(&mut self, part: &mut Matches) -> io::Result<()> {
        self.matches.first = self.matches.first.or(part.first.take());
        self.matches.all.append(&mut part.all);
        self.matches.partial += std::mem::take(&mut part.partial);
        (self.on_count)(self.matches.all.len() as u64);
        Ok(())
    }

    fn is_done(&self) -> bool {
        self.matches.first.is_some()
    }
}

/// Searches messages on one thread.
struct Searcher<'a, 'p> {
    search: Search<'a, 'p>,
    goal: Goal<'a>,
    prefilter: Prefilter<'a, 'p>,
}

impl<'p> Searcher<'_, 'p> {
    fn add_if_match(&mut self, message: &Message<'_, 'p>, part: &mut Matches) {
        let is_match = self.prefilter.is_in_row(message)
            || match self.prefilter.presence(message) {
                Presence::Absent { .. } => false,
                Presence::Present => true,
                Presence::Unknown => self.locate(message, true, &mut part.partial).is_some(),
            };
        if is_match {
            part.all.push(message.index);
        }
    }

    /// The first match in a direction. A message that only matches as it is listed is a match as a whole.
    fn find(&mut self, message: &Message<'_, 'p>, forward: bool, partial: &mut u64) -> Option<Match> {
        let in_tree = match self.prefilter.presence(message) {
            Presence::Absent { is_partial } => {
                *partial += u64::from(is_partial);
                None
            }
            Presence::Present | Presence::Unknown => self.locate(message, forward, partial),
        };
        in_tree.or_else(|| self.prefilter.is_in_row(message).then_some(Match::ROOT))
    }

    fn locate(&self, message: &Message<'_, 'p>, forward: bool, partial: &mut u64) -> Option<Match> {
        let Search { index, decoding, pattern, cancelled } = self.search;
        let decoded = DecodedMessage::new(message, decoding, index, cancelled);
        *partial += u64::from(decoded.is_partial());
        pattern.find(&decoded, None, forward, cancelled)
    }
}

impl<'p> Renderer<'p> for Searcher<'_, 'p> {
    type Part = Matches;

    const BUILDS_TREES: bool = true;

    fn message(
        &mut self,
        message: &Message<'_, 'p>,
        _: Rows<'_>,
        part: &mut Matches,
        _: &mut dyn FnMut(&mut Matches),
    ) -> FaultSummary {
        match self.goal {
            _ if !self.search.pattern.may_match(message) => {}
            Goal::All => self.add_if_match(message, part),
            Goal::Nearest { start, forward, shortest } => {
                // The start message comes last, and its distance wraps around to the maximum.
                let steps = if forward { message.index.wrapping_sub(start) } else { start.wrapping_sub(message.index) };
                let distance = steps.wrapping_sub(1);
                if distance <= shortest.load(Ordering::Relaxed)
                    && let Some(found) = self.find(message, forward, &mut part.partial)
                {
                    shortest.fetch_min(distance, Ordering::Relaxed);
                    part.first = part.first.or(Some((message.index, found)));
                }
            }
        }
        FaultSummary::default()
    }
}

#[cfg(test)]
mod tests;
