//! Rows and searches for bytes without a capture. They are few and in memory, so one thread is enough.

use kafkascope_inspect::decoded::DecodedMessage;
use kafkascope_protocol::dissect::DecodeOptions;

use super::rows::ListedRow;
use super::search::{CountJob, CountReply, Extent, SearchJob, SearchReply};
use super::worker::JobContext;
use crate::message::pattern::{Match, Pattern};
use crate::pasted::Pasted;

pub(crate) fn rows(pasted: &Pasted<'_>, numbers: &[u64]) -> Vec<ListedRow> {
    let entries = numbers.iter().filter_map(|number| pasted.get(*number));
    entries.map(|entry| ListedRow { row: entry.row.clone(), full_summary: None, fields: Vec::new() }).collect()
}

/// Like [`search::search`](super::search::search).
pub(crate) fn search<'p>(
    pasted: &Pasted<'p>,
    decoding: DecodeOptions<'p>,
    job: &SearchJob,
    context: &JobContext<'_, SearchReply>,
) {
    let mut searcher = Searcher { pasted, decoding, pattern: &job.pattern, forward: job.forward, context, partial: 0 };
    if matches!(job.in_start, Extent::All)
        && let Some(found) = searcher.find(job.start)
    {
        return context.reply(SearchReply::Found { message: job.start, found, wrapped: false });
    }
    searcher.partial = 0;
    let (count, first) = (job.messages.len(), job.messages.row_of(job.start));
    for step in (1..=count).take_while(|_| !context.is_cancelled()) {
        let row = if job.forward { (first + step) % count } else { (first + count - step) % count };
        let Some(message) = job.messages.number(row) else { break };
        if let Some(found) = searcher.find(message) {
            let wrapped = if job.forward { message <= job.start } else { message >= job.start };
            return context.reply(SearchReply::Found { message, found, wrapped });
        }
        context.report_progress(|| SearchReply::Progress(step));
    }
    context.reply(SearchReply::NotFound { unreadable: 0, partial: searcher.partial });
}

/// Like [`search::count`](super::search::count).
pub(crate) fn count<'p>(
    pasted: &Pasted<'p>,
    decoding: DecodeOptions<'p>,
    job: &CountJob,
    context: &JobContext<'_, CountReply>,
) {
    let mut searcher = Searcher { pasted, decoding, pattern: &job.pattern, forward: true, context, partial: 0 };
    let numbers = (1..=pasted.len()).take_while(|_| !context.is_cancelled());
    let all: Vec<u64> = numbers.filter(|number| searcher.find(*number).is_some()).collect();
    context.reply(CountReply { count: all.len() as u64, all: Some(all) });
}

struct Searcher<'a, 'p, R> {
    pasted: &'a Pasted<'p>,
    decoding: DecodeOptions<'p>,
    pattern: &'a Pattern,
    forward: bool,
    context: &'a JobContext<'a, R>,
    /// The number of items that were only decoded in part.
    partial: u64,
}

impl<R> Searcher<'_, '_, R> {
    /// The first match in an item. One that only its row has counts for the root.
    fn find(&mut self, number: u64) -> Option<Match> {
        let entry = self.pasted.get(number)?;
        if let Pattern::Correlation(id) = self.pattern
            && entry.exchange.is_none_or(|exchange| exchange.correlation != *id)
        {
            return None;
        }
        let cancelled = &self.context.cancelled;
        let decoded = DecodedMessage::pasted(&entry.item, number, self.decoding, cancelled);
        self.partial += u64::from(decoded.is_partial());
        let is_in_row = self.pattern.matches_row(&entry.row);
        self.pattern.find(&decoded, None, self.forward, cancelled).or(is_in_row.then_some(Match::ROOT))
    }
}
