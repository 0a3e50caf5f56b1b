//! The analysis that the views read. It is kept, so only new messages are read for the next question.

use std::sync::Arc;
use std::time::Duration;

use kafkascope_index::{Forgotten, MessageIndex, Step};
use kafkascope_models::analysis::Analysis;
use kafkascope_models::observation::Needs;
use kafkascope_models::stats::Intervals;
use kafkascope_pipeline::{self as pipeline, Input, Limit, Report, Summary};
use kafkascope_protocol::dissect::DecodeOptions;
use kafkascope_query::filter::Filter;

use super::messages::pipeline_input;

/// The messages that an analysis is to cover.
#[derive(Debug, Clone)]
pub(crate) struct Extent {
    /// Another number means that the messages have to be read again, as for another filter.
    pub(crate) edition: u64,
    /// A filter, and the messages that match it.
    pub(crate) filter: Option<(Filter, Arc<[u64]>)>,
    /// What precedes them.
    pub(crate) forgotten: Forgotten,
    pub(crate) last: u64,
    /// No more messages will come.
    pub(crate) is_final: bool,
}

/// An analysis, and how far it has got in an index.
pub(crate) struct Examination<'p> {
    pub(crate) analysis: Analysis<'p>,
    edition: u64,
    forgotten: Forgotten,
    /// The last message that it has got.
    last: u64,
    is_final: bool,
    events_seen: usize,
    transports_seen: u64,
    last_notice: u64,
    /// Messages that can't be read.
    pub(crate) unreadable: u64,
    /// Some connections that ended weren't examined.
    is_limited: bool,
    /// The time that reading has taken.
    pub(crate) spent: Duration,
}

/// Messages and bytes between two looks at whether the result is still wanted.
const CHUNK: usize = 1 << 15;
const CHUNK_BYTES: u64 = 32 << 20;

impl<'p> Examination<'p> {
    pub(crate) fn new(extent: &Extent, decoding: DecodeOptions<'p>) -> Self {
        let mut analysis = Analysis::new(decoding, Needs::FINDINGS, extent.filter.as_ref().map(|(filter, _)| filter));
        if let Some(start) = extent.forgotten.until {
            analysis = analysis.starting_at(start);
        }
        Self {
            analysis: analysis.with_statistics(Intervals::default()),
            edition: extent.edition,
            forgotten: extent.forgotten,
            last: extent.forgotten.messages,
            is_final: false,
            events_seen: 0,
            transports_seen: 0,
            last_notice: 0,
            unreadable: 0,
            is_limited: false,
            spent: Duration::ZERO,
        }
    }

    /// Prepares for more messages. If those that it has read match differently now, as when a slow response makes its
    /// request match, it starts again and returns the time that is lost.
    pub(crate) fn extend(&mut self, extent: &Extent, decoding: DecodeOptions<'p>) -> Duration {
        let read = |matches: &[u64]| matches.partition_point(|number| *number <= self.last);
        let matches = extent.filter.as_ref().map(|(_, matches)| matches);
        let [old, new] =
            [self.analysis.matches(), matches.map(|it| &**it)].map(|it| it.and_then(|it| it.get(..read(it))));
        let mut lost = Duration::ZERO;
        if self.edition != extent.edition || self.last > self.forgotten.messages && old != new {
            lost = std::mem::replace(self, Self::new(extent, decoding)).spent;
        }
        matches.inspect(|matches| self.analysis.use_matches(Arc::clone(matches)));
        lost
    }

    /// Reads some more messages. Returns whether it has covered the extent.
    pub(crate) fn advance(&mut self, index: &MessageIndex<'p>, extent: &Extent) -> bool {
        if self.is_final {
            return true;
        }
        let needed = self.analysis.needed(extent.last);
        let (from, mut bytes) = (self.last.max(needed.start().saturating_sub(1)), 0);
        let entries = index.entries(from, Step::Forward).take(CHUNK).take_while(|entry| {
            let has_room = bytes < CHUNK_BYTES;
            bytes += entry.size;
            has_room && entry.index <= *needed.end()
        });
        let last = entries.last().map(|entry| entry.index);
        let is_covered = last.is_none_or(|last| last == *needed.end());
        self.is_final = is_covered && extent.is_final;
        self.add_connections(index);
        self.last = last.unwrap_or(self.last);
        let (events, are_limited) = index.events(self.events_seen, if self.is_final { u64::MAX } else { self.last });
        if last.is_some() || self.is_final || !events.is_empty() {
            self.events_seen += events.len();
            self.is_limited |= are_limited;
            let unreadable = &mut self.unreadable;
            let mut input = pipeline_input(index, from + 1..=last.unwrap_or(0), |_, outcome| {
                *unreadable += u64::from(outcome.is_err());
                true
            });
            if let Input::Messages(input) = &mut input {
                input.events = events;
            }
            // Only writing could fail.
            let _ = pipeline::run_relayed(input, &mut self.analysis);
        }
        if is_covered && !self.is_final {
            let _ = self.analysis.open_requests(&index.status().open_requests);
        }
        is_covered
    }

    fn add_connections(&mut self, index: &MessageIndex<'p>) {
        let (transports, are_limited) = index.transports(&mut self.transports_seen);
        self.is_limited |= are_limited;
        // Only writing could fail.
        let _ = transports.into_iter().try_for_each(|transport| self.analysis.transport(transport));
        self.analysis.spans(index.spans());
        for notice in index.notices_after(self.last_notice) {
            self.last_notice = notice.packet;
            let _ = self.analysis.notice(notice);
        }
    }

    /// The number of matching messages that it has read.
    pub(crate) fn examined(&self) -> u64 {
        let all = self.last - self.forgotten.messages;
        self.analysis.matches().map_or(all, |matches| matches.partition_point(|it| *it <= self.last) as u64)
    }

    /// The totals of the capture, with what the analysis couldn't keep.
    pub(crate) fn summary(&self, index: &MessageIndex<'_>) -> Summary {
        let mut summary = index.status().summary();
        summary.packets.packets = summary.packets.packets.saturating_sub(self.forgotten.packets);
        summary.limits.extend(self.analysis.limits());
        if self.is_limited {
            summary.add_limit(Limit::Connections);
        }
        summary
    }
}
