//! Finds the next message with a fault or an error code.
//!
//! The index knows all of them except faults in records, which would slow down the opening of every capture. So records
//! are decoded when the user asks, up to the next problem that the index knows.

use std::io;
use std::iter::successors;

use kafkascope_index::scan::scan;
use kafkascope_index::{MessageIndex, Step};
use kafkascope_pipeline::{Part, Renderer, Report};
use kafkascope_protocol::dissect::{DecodeOptions, FaultSummary, Verdict};
use kafkascope_protocol::protocol::Plan;
use kafkascope_traffic::conversation::Message;

use super::messages::MessageList;
use super::search::SearchReply;
use super::worker::JobContext;

/// The messages to look through.
#[derive(Debug)]
pub(crate) struct ProblemJob {
    pub(crate) from: u64,
    pub(crate) step: Step,
    /// The next problem that is known without decoding records.
    pub(crate) known: Option<u64>,
    pub(crate) messages: MessageList,
}

/// The first message with malformed records before the known problem.
pub(crate) fn find_in_records<'p>(
    index: &MessageIndex<'p>,
    decoding: DecodeOptions<'p>,
    job: &ProblemJob,
    context: &JobContext<'_, SearchReply>,
) -> Option<u64> {
    let listed = successors(Some(job.from), |number| job.messages.next(*number, job.step)).skip(1);
    let numbers = listed.take_while(|number| Some(*number) != job.known);
    // Keys and values don't make a message malformed, so no registry needs to be asked.
    let checker = RecordChecker(DecodeOptions { decoders: None, ..decoding });
    let mut report = ProblemReport { checker, first: None };
    scan(index, numbers, &context.cancelled, &mut report, |progress| {
        context.report_progress(|| SearchReply::Progress(progress.done));
    });
    report.first
}

struct ProblemReport<'p> {
    checker: RecordChecker<'p>,
    first: Option<u64>,
}

impl<'p> Report<'p> for ProblemReport<'p> {
    type Renderer = RecordChecker<'p>;

    fn renderer(&self) -> Self::Renderer {
        self.checker
    }

    fn merge(&mut self, part: &mut FirstMalformed) -> io::Result<()> {
        self.first = self.first.or(part.0.take());
        Ok(())
    }

    fn is_done(&self) -> bool {
        self.first.is_some()
    }
}

#[derive(Default)]
struct FirstMalformed(Option<u64>);

impl Part for FirstMalformed {
    fn size(&self) -> usize {
        0
    }
}

#[derive(Clone, Copy)]
struct RecordChecker<'p>(DecodeOptions<'p>);

impl<'p> Renderer<'p> for RecordChecker<'p> {
    type Part = FirstMalformed;

    fn message(
        &mut self,
        message: &Message<'_, 'p>,
        part: &mut FirstMalformed,
        _: &mut dyn FnMut(&mut FirstMalformed),
    ) -> FaultSummary {
        let is_wanted = part.0.is_none() && message.layout.body.is_some_and(Plan::has_records);
        if is_wanted && Verdict::of_message(self.0, &message.layout, message.frame).is_malformed() {
            part.0 = Some(message.index);
        }
        FaultSummary::default()
    }
}
