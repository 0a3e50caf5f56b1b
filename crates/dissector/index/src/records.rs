//! Finds the records of an index that match a filter. Only their positions are kept, not their contents.

mod runs;

use std::io;
use std::ops::Range;
use std::sync::Arc;
use std::sync::atomic::Ordering;

use kafkascope_pipeline::{Renderer, Report, Rows, Unit, run_fed};
use kafkascope_protocol::dissect::{DecodeOptions, FaultSummary};
use kafkascope_query::filter::Filter;
use kafkascope_query::history::{History, NewBatchOutcomes};
use kafkascope_query::records::{self, Decoding, Found};
use kafkascope_traffic::capture::Flow;
use kafkascope_traffic::conversation::Message;

pub use self::runs::Runs;
use super::matching::{Follower, matcher};
use super::{MessageBuffer, MessageIndex};

/// Consecutive matching records of a batch.
#[derive(Debug, Clone)]
pub struct Run {
    pub message: u64,
    /// Offset of the batch in the frame.
    pub batch: u32,
    /// Positions in the batch, from 0.
    pub positions: Range<u32>,
    pub history: Arc<History>,
}

/// What the search reports.
#[derive(Debug)]
pub enum Update {
    Runs(Vec<Run>),
    /// Number of messages read so far, how many of them are unreadable, and whether they are all there are.
    Progress {
        done: u64,
        unreadable: u64,
        is_current: bool,
    },
    /// The search has stopped at [`MAX_RUNS`].
    Limited,
}

/// Limits the memory of [`Runs`] to a few hundred megabytes.
pub const MAX_RUNS: usize = 16_000_000;
/// Messages between two progress reports.
const CHUNK: u64 = 1 << 13;
/// Messages that are read before the indexer can have the processor.
const TURN: u64 = 64;

/// Finds the records that `kafkascope records` prints for a filter, including those that arrive later. It ends when the
/// index forgets messages.
pub fn follow<'p>(
    index: &MessageIndex<'p>,
    decoding: DecodeOptions<'p>,
    filter: Option<Filter>,
    batch_outcomes: NewBatchOutcomes,
    follower: Follower<'_>,
    listener: &dyn Fn(Update),
) {
    let Follower { cancelled, wait } = follower;
    let filter = filter.map(|filter| matcher(index, decoding, filter, follower));
    let mut report = RunReport { decoding, listener, count: 0 };
    // Only writing could fail.
    let _ = run_fed(&mut report, (index.catalog(), index.jobs()), filter, Some(batch_outcomes), |feed| {
        let forgotten = index.forgotten();
        let (mut done, mut unreadable, mut events_seen) = (forgotten.messages, 0, 0);
        let mut buffer = MessageBuffer::sequential();
        while !cancelled.load(Ordering::Relaxed) && index.forgotten() == forgotten {
            // In this order, no message is missed.
            let status = index.status();
            let (total, before) = (index.len(), done);
            done = total.min(done + CHUNK);
            let (events, _) = index.events(events_seen, done);
            events_seen += events.len();
            let mut events = events.into_iter().peekable();
            for number in before + 1..=done {
                while let Some((_, event)) = events.next_if(|(next, _)| *next <= number) {
                    feed.event(event);
                }
                if number.is_multiple_of(TURN) {
                    index.indexing.give_way();
                }
                let message = index.message(number, &mut buffer);
                unreadable += u64::from(message.is_err());
                if message.is_ok_and(|message| !feed.message(&message)) || cancelled.load(Ordering::Relaxed) {
                    return;
                }
            }
            events.for_each(|(_, event)| feed.event(event));
            let is_waiting = done == total && !status.finished;
            // In a file, the rest of a transaction is only a moment away.
            if is_waiting && status.input.flow != Flow::Finite {
                feed.pause();
            }
            if done > before {
                listener(Update::Progress { done, unreadable, is_current: done == total });
            }
            if is_waiting {
                wait();
            } else if done == total {
                return;
            }
        }
    });
    if report.is_done() {
        listener(Update::Limited);
    }
}

struct RunReport<'l, 'p> {
    decoding: DecodeOptions<'p>,
    listener: &'l dyn Fn(Update),
    count: usize,
}

impl<'p> Report<'p> for RunReport<'_, 'p> {
    type Renderer = RunFinder<'p>;

    fn unit(&self) -> Unit {
        Unit::Records
    }

    fn renderer(&self) -> Self::Renderer {
        RunFinder(self.decoding)
    }

    fn merge(&mut self, part: &mut Vec<Run>) -> io::Result<()> {
        let mut runs = std::mem::take(part);
        runs.truncate(MAX_RUNS - self.count);
        if !runs.is_empty() {
            self.count += runs.len();
            (self.listener)(Update::Runs(runs));
        }
        Ok(())
    }

    fn is_done(&self) -> bool {
        self.count == MAX_RUNS
    }
}

struct RunFinder<'p>(DecodeOptions<'p>);

impl<'p> Renderer<'p> for RunFinder<'p> {
    type Part = Vec<Run>;

    fn message(
        &mut self,
        message: &Message<'_, 'p>,
        rows: Rows<'_>,
        part: &mut Vec<Run>,
        flush: &mut dyn FnMut(&mut Vec<Run>),
    ) -> FaultSummary {
        let mut history = None;
        records::read(message, (self.0, Decoding::Unwanted), (rows.filter, rows.history), &mut |found| {
            let Found::Record(batch, ..) = found else { return };
            let position = batch.position();
            match part.last_mut() {
                Some(run) if (run.message, run.batch, run.positions.end) == (message.index, batch.start, position) => {
                    run.positions.end += 1;
                }
                _ => {
                    flush(part);
                    let history = history.get_or_insert_with(|| Arc::new(rows.history.cloned().unwrap_or_default()));
                    let (positions, history) = (position..position + 1, Arc::clone(history));
                    part.push(Run { message: message.index, batch: batch.start, positions, history });
                }
            }
        })
    }
}
