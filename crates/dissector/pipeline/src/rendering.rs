//! Renders messages, on the workers or on the reading thread, and merges the results into a report.

use std::cell::Cell;
use std::io;
use std::num::NonZeroUsize;
use std::sync::Arc;

use kafkascope_base::time::Time;
use kafkascope_protocol::dissect::{FaultSummary, TopicNames};
use kafkascope_query::filter::{Known, Matcher, RowBits, RowFilter, Unsearched, Verdict};
use kafkascope_query::history::History;
use kafkascope_traffic::capture::Notice;
use kafkascope_traffic::conversation::{Event, Item, Message, OpenRequests};
use kafkascope_traffic::stream::{Spans, Transport};

use super::batch::Batch;
use super::{Budget, LARGE, Part, Renderer, Report, Rows, Summary, Unit};
use crate::pool::{Feeder, Pool, Turn};

/// A report with its renderers. This hides its type, so that the earlier stages are only compiled once.
pub(super) trait Destination<'p> {
    fn demands(&self) -> Demands;
    fn wants_more(&self) -> bool;
    /// Passes a batch to the workers in exchange for an empty one, and merges finished results.
    fn submit(&mut self, batch: &mut Batch<'p>);
    /// Renders on this thread, like the next two. No batch may be under way.
    fn message(&mut self, message: &Message<'_, 'p>, known: (&Known, Option<&History>));
    fn event(&mut self, event: &Event);
    fn comment(&mut self, text: &str);
    fn transport(&mut self, transport: Transport);
    fn notice(&mut self, notice: Notice);
    fn spans(&mut self, spans: Arc<Spans>);
    fn last_topics(&mut self, topics: TopicNames);
    fn tick(&mut self, time: Time);
    fn open_requests(&mut self, open: &OpenRequests);
    /// Merges everything that has arrived so far.
    fn settle(&mut self);
    fn is_holding_lines(&self) -> bool;
    fn release_lines(&mut self);
    /// Finishes the report, and adds the faults that renderers have seen.
    fn finish(&mut self, summary: &mut Summary) -> io::Result<()>;
}

/// What a [`Destination`] asks of the earlier stages.
#[derive(Debug, Clone, Copy)]
#[expect(clippy::struct_excessive_bools, reason = "they are independent of each other")]
pub(super) struct Demands {
    pub(super) unit: Unit,
    pub(super) bits: RowBits,
    pub(super) has_workers: bool,
    /// See [`Budget::max_parallel_size`].
    pub(super) max_parallel_size: usize,
    pub(super) needs_transports: bool,
    pub(super) follows_open_requests: bool,
    pub(super) searches_repairs: bool,
    pub(super) period: Option<i64>,
}

/// Reads messages into a destination. It gets the filter back.
pub(super) type Source<'s, 'p> = dyn FnOnce(&mut dyn Destination<'p>, Option<Matcher<'p>>) -> io::Result<Summary> + 's;

/// Runs the workers of a report until `read` returns.
pub(super) fn run<'p, R: Report<'p>>(
    report: &mut R,
    jobs: NonZeroUsize,
    filter: Option<Matcher<'p>>,
    read: Box<Source<'_, 'p>>,
) -> io::Result<Summary> {
    let (pool, unit) = (&PoolOf::<'p, R>::new(jobs, Feeder::Busy), report.unit());
    let bits = match (&filter, unit) {
        (None, _) | (_, Unit::Messages | Unit::MessagesAndRequests) => RowBits::default(),
        (Some(matcher), Unit::Records | Unit::Partitions { counts_records: true, .. }) => {
            RowBits::for_records(matcher.filter())
        }
        (Some(matcher), _) => RowBits::new(matcher.filter()),
    };
    let filter = filter.map(|matcher| matcher.with_rows(bits));
    let worker =
        || Worker { renderer: report.renderer(), filter: filter.as_ref().map(Matcher::for_thread), unit, bits };
    let (own, mut workers) = (worker(), Vec::new());
    for _ in 0..pool.workers() {
        let mut worker = worker();
        workers.push(move |turn, batch: &mut Batch<'p>| worker.batch(pool, turn, batch));
    }
    let mut rendering = Rendering {
        budget: report.budget(),
        report,
        error: None,
        is_incomplete: false,
        pool,
        worker: own,
        rendered: Rendered::default(),
        faulty: 0,
        limited: 0,
    };
    pool.run(workers, || read(&mut rendering, filter))
}

/// Size from which the buffers of a result aren't used again, or all would become as large in time.
const HUGE: usize = 8 << 20;

/// The rendered messages of a batch, or of a part of it.
#[derive(Debug, Default)]
struct Rendered<P> {
    part: P,
    /// It ends with a complete message.
    is_complete: bool,
    faulty: u64,
    limited: u64,
}

impl<P> Rendered<P> {
    fn count(&mut self, tally: FaultSummary) {
        self.faulty += u64::from(tally.faulty);
        self.limited += u64::from(tally.limited);
    }
}

type PartOf<'p, R> = <<R as Report<'p>>::Renderer as Renderer<'p>>::Part;
type PoolOf<'p, R> = Pool<Batch<'p>, Rendered<PartOf<'p, R>>>;

/// Filters and renders messages on one thread.
struct Worker<'p, R> {
    renderer: R,
    filter: Option<Matcher<'p>>,
    unit: Unit,
    bits: RowBits,
}

impl<'p, R: Renderer<'p>> Worker<'p, R> {
    #[inline]
    fn message(
        &mut self,
        message: &Message<'_, 'p>,
        (known, history): (&Known, Option<&History>),
        part: &mut R::Part,
        flush: &mut dyn FnMut(&mut R::Part),
    ) -> FaultSummary {
        let Some(filter) = &mut self.filter else {
            if self.unit == Unit::Messages {
                return self.renderer.message(message, Rows::of_match(), part, flush);
            }
            let rows = Rows { is_match: !known.is_left_out, history, ..Rows::default() };
            return self.renderer.message(message, rows, part, flush);
        };
        let mut verdict = Verdict::default();
        if known.may_be_noted {
            verdict.unsearched = filter.pass_over(message, known, known.conditions_of(message.side()));
        }
        let mut faults = match self.unit {
            Unit::Messages | Unit::MessagesAndRequests => {
                if !known.is_left_out {
                    verdict = filter.judge(message, known, known.conditions_of(message.side()));
                }
                let is_match = verdict.is_match;
                match self.unit {
                    Unit::Messages if is_match => {
                        let leaves = filter.for_leaves(message, known);
                        self.renderer.message(
                            message,
                            Rows { leaves: leaves.as_ref(), ..Rows::of_match() },
                            part,
                            flush,
                        )
                    }
                    Unit::Messages => FaultSummary::default(),
                    _ => self.renderer.message(message, Rows { is_match, history, ..Rows::default() }, part, flush),
                }
            }
            _ if known.is_left_out => FaultSummary::default(),
            unit => {
                let bits = self.bits.of(message);
                let conditions = filter.for_rows(message, known.conditions_of(message.side()), bits);
                if unit == Unit::Records {
                    verdict.unsearched = filter.pass_over(message, known, conditions);
                } else {
                    verdict = filter.judge(message, known, conditions);
                }
                let partitions = filter.partitions(message, known, conditions, bits);
                let in_rows = Cell::new(None);
                let filter = RowFilter::new(filter.filter(), bits, message, conditions);
                let filter = filter.with_partitions(partitions.as_ref()).reporting_to(&in_rows);
                let rows = Rows { is_match: verdict.is_match, filter, history, leaves: None };
                let faults = self.renderer.message(message, rows, part, flush);
                verdict.unsearched = verdict.unsearched.or(in_rows.get());
                faults
            }
        };
        if let Some(reason) = verdict.unsearched {
            filter.count(reason);
            faults.limited |= reason == Unsearched::TooLarge;
        }
        // Most reports skip records, but a message that was selected for a fault counts in all of them.
        if verdict.is_match && !faults.faulty {
            faults.faulty = filter.finds_fault(message);
        }
        faults
    }

    /// This precedes all other work on a batch, because the workers of later batches may wait for the results.
    fn search_records(&mut self, batch: &Batch<'p>) {
        let Some(filter) = self.filter.as_mut().filter(|filter| !filter.filter().inheritable.is_empty()) else {
            return;
        };
        for (request, known) in batch.searched_requests() {
            filter.search_records(&request, known);
        }
    }

    fn batch(
        &mut self,
        pool: &Pool<Batch<'p>, Rendered<R::Part>>,
        turn: Turn,
        batch: &mut Batch<'p>,
    ) -> Rendered<R::Part> {
        self.search_records(batch);
        let mut result = pool.spare_part();
        let mut flush = |part: &mut R::Part| {
            if part.size() >= LARGE {
                pool.reserve(turn, part.size());
                let mut full = pool.spare_part();
                std::mem::swap(&mut full.part, part);
                pool.submit_result(turn, full);
            }
        };
        for item in batch.items() {
            flush(&mut result.part);
            match item {
                Item::Message(stored) => {
                    let Some(message) = &batch.message(stored) else { continue };
                    let known = (&stored.known, stored.history.as_deref());
                    let tally = self.message(message, known, &mut result.part, &mut flush);
                    result.count(tally);
                }
                Item::Event(event) => self.renderer.event(event, &mut result.part),
                Item::Comment(text) => self.renderer.comment(text, &mut result.part),
            }
        }
        batch.clear();
        if result.part.size() >= LARGE {
            pool.reserve(turn, result.part.size());
        }
        result.is_complete = true;
        result
    }
}

struct Rendering<'q, 'p, R: Report<'p>> {
    report: &'q mut R,
    budget: Budget,
    /// The first failed write; nothing is written after it.
    error: Option<io::Error>,
    /// Only a part of the last message was merged.
    is_incomplete: bool,
    pool: &'q PoolOf<'p, R>,
    /// Renders large messages, and without workers all others too.
    worker: Worker<'p, R::Renderer>,
    rendered: Rendered<PartOf<'p, R>>,
    faulty: u64,
    limited: u64,
}

impl<'p, R: Report<'p>> Rendering<'_, 'p, R> {
    fn merge(&mut self, may_wait: bool) {
        for mut rendered in self.pool.pop(may_wait) {
            let is_huge = rendered.part.size() >= HUGE;
            self.merge_one(&mut rendered);
            // After an error, the part isn't emptied.
            if !is_huge && self.error.is_none() {
                self.pool.recycle(Rendered { is_complete: false, ..rendered });
            }
        }
    }

    fn merge_one(&mut self, rendered: &mut Rendered<PartOf<'p, R>>) {
        self.faulty += std::mem::take(&mut rendered.faulty);
        self.limited += std::mem::take(&mut rendered.limited);
        if self.error.is_none() {
            self.error = self.report.merge(&mut rendered.part).err();
        }
        self.is_incomplete = !rendered.is_complete;
        if rendered.is_complete {
            self.flush();
        }
    }

    /// Flushes everything that was written.
    fn flush(&mut self) {
        if self.error.is_none() {
            self.error = self.report.flush().err();
        }
    }
}

impl<'p, R: Report<'p>> Destination<'p> for Rendering<'_, 'p, R> {
    fn demands(&self) -> Demands {
        Demands {
            unit: self.worker.unit,
            bits: self.worker.bits,
            has_workers: self.pool.workers() > 0,
            max_parallel_size: self.budget.max_parallel_size,
            needs_transports: self.report.needs_transports(),
            follows_open_requests: self.report.follows_open_requests(),
            searches_repairs: self.report.searches_repairs(),
            period: self.report.period(),
        }
    }

    fn wants_more(&self) -> bool {
        !self.report.is_done() && self.error.is_none() && !self.pool.is_closed()
    }

    fn submit(&mut self, batch: &mut Batch<'p>) {
        while self.pool.is_full() {
            self.merge(true);
        }
        let size = batch.size();
        *batch = self.pool.push_sized(std::mem::take(batch), size, self.budget);
        self.merge(false);
    }

    fn message(&mut self, message: &Message<'_, 'p>, known: (&Known, Option<&History>)) {
        if known.0.request.is_some()
            && let Some(filter) = &mut self.worker.filter
        {
            filter.search_records(message, known.0);
        }
        let Self { report, error, is_incomplete, rendered, .. } = self;
        let mut flush = |part: &mut PartOf<'p, R>| {
            if part.size() >= LARGE && error.is_none() {
                *is_incomplete = true;
                *error = report.merge(part).err();
            }
        };
        let tally = self.worker.message(message, known, &mut rendered.part, &mut flush);
        rendered.count(tally);
        if self.pool.workers() > 0 || self.is_incomplete || self.rendered.part.size() >= LARGE {
            self.settle();
        }
    }

    fn event(&mut self, event: &Event) {
        self.worker.renderer.event(event, &mut self.rendered.part);
    }

    fn comment(&mut self, text: &str) {
        self.worker.renderer.comment(text, &mut self.rendered.part);
    }

    fn transport(&mut self, transport: Transport) {
        if self.error.is_none() {
            self.error = self.report.transport(Arc::new(transport)).err();
        }
    }

    fn spans(&mut self, spans: Arc<Spans>) {
        self.report.spans(spans);
    }

    fn last_topics(&mut self, topics: TopicNames) {
        self.report.last_topics(topics);
    }

    fn notice(&mut self, notice: Notice) {
        if self.error.is_none() {
            self.error = self.report.notice(notice).err();
        }
    }

    fn tick(&mut self, time: Time) {
        if self.error.is_none() {
            self.error = self.report.tick(time).err();
        }
    }

    fn open_requests(&mut self, open: &OpenRequests) {
        if self.error.is_none() {
            self.error = self.report.open_requests(open).err();
        }
    }

    fn settle(&mut self) {
        while !self.pool.is_empty() {
            self.merge(true);
        }
        if self.pool.is_closed() {
            // Its batches are lost, so nothing that comes after them may be written.
            self.error.get_or_insert_with(|| io::Error::other("a worker has panicked"));
        }
        let mut rendered = std::mem::take(&mut self.rendered);
        rendered.is_complete = true;
        self.merge_one(&mut rendered);
        self.rendered = rendered;
    }

    fn is_holding_lines(&self) -> bool {
        self.report.is_holding_lines()
    }

    fn release_lines(&mut self) {
        // A report that is done writes its lines when it is finished, without leaving room for more.
        if self.wants_more() {
            self.error = self.report.release_lines().err();
        }
        self.flush();
    }

    fn finish(&mut self, summary: &mut Summary) -> io::Result<()> {
        if self.error.is_none() {
            self.error = self.report.finish().err();
        }
        self.flush();
        (summary.faulty, summary.limited) = (self.faulty, self.limited);
        self.error.take().map_or(Ok(()), Err)
    }
}
