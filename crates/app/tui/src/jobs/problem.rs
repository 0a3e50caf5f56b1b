//! Finds the next message with a mark, a fault or an error code.
//!
//! The index knows error codes and faults. Other marks would slow down the opening of every
//! capture, so they are looked for when the user asks, up to the next problem that is known.

use std::io;
use std::iter::successors;

use kafkascope_index::scan::scan;
use kafkascope_index::{MessageIndex, Step};
use kafkascope_pipeline::{Part, Renderer, Report, Rows};
use kafkascope_protocol::dissect::FaultSummary;
use kafkascope_protocol::protocol::Side;
use kafkascope_query::summary::Summarizer;
use kafkascope_traffic::conversation::Message;

use super::messages::MessageList;
use super::search::SearchReply;
use super::worker::JobContext;

/// The messages to look through.
#[derive(Debug)]
pub(crate) struct ProblemJob {
    pub(crate) from: u64,
    pub(crate) step: Step,
    /// The next problem that is known without decoding.
    pub(crate) known: Option<u64>,
    pub(crate) messages: MessageList,
}

/// The first message before the known problem whose row has a mark.
pub(crate) fn find_marked(
    index: &MessageIndex<'_>,
    job: &ProblemJob,
    context: &JobContext<'_, SearchReply>,
) -> Option<u64> {
    let listed = successors(Some(job.from), |number| job.messages.next(*number, job.step)).skip(1);
    let numbers = listed.take_while(|number| Some(*number) != job.known);
    let mut report = ProblemReport { index, first: None };
    scan(index, numbers, &context.cancelled, &mut report, |progress| {
        context.report_progress(|| SearchReply::Progress(progress.done));
    });
    report.first
}

struct ProblemReport<'i, 'p> {
    index: &'i MessageIndex<'p>,
    first: Option<u64>,
}

impl<'i, 'p> Report<'p> for ProblemReport<'i, 'p> {
    type Renderer = MarkFinder<'i, 'p>;

    fn renderer(&self) -> Self::Renderer {
        MarkFinder { index: self.index, summarizer: Summarizer::new(self.index.catalog()) }
    }

    fn merge(&mut self, part: &mut FirstMarked) -> io::Result<()> {
        self.first = self.first.or(part.0.take());
        Ok(())
    }

    fn is_done(&self) -> bool {
        self.first.is_some()
    }
}

#[derive(Default)]
struct FirstMarked(Option<u64>);

impl Part for FirstMarked {
    fn size(&self) -> usize {
        0
    }
}

struct MarkFinder<'i, 'p> {
    index: &'i MessageIndex<'p>,
    summarizer: Summarizer<'p>,
}

impl<'p> Renderer<'p> for MarkFinder<'_, 'p> {
    type Part = FirstMarked;

    fn message(
        &mut self,
        message: &Message<'_, 'p>,
        _: Rows<'_>,
        part: &mut FirstMarked,
        _: &mut dyn FnMut(&mut FirstMarked),
    ) -> FaultSummary {
        if part.0.is_some() {
            return FaultSummary::default();
        }
        let is_unanswered = message.side() == Side::Request && self.index.is_unanswered(message.index);
        if is_unanswered || !self.summarizer.summarize(message).notes.is_empty() {
            part.0 = Some(message.index);
        }
        FaultSummary::default()
    }
}
