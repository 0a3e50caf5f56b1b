//! Receives messages on the reading thread, selects them, and passes them to the workers if there are any.

use std::io;
use std::sync::Arc;

use kafkascope_base::time::Time;
use kafkascope_protocol::dissect::FaultSummary;
use kafkascope_protocol::protocol::{Catalog, Plan};
use kafkascope_traffic::capture::Notice;
use kafkascope_traffic::conversation::{
    ConnectionEvent, ConnectionEventKind, Event, Item, Message, MessageSink, SharedBuffer, TLS, Unanswered,
};
use kafkascope_traffic::stream::Transport;

use super::batch::Batch;
use super::filtering::Tracker;
use super::{LARGE, Part, Renderer, Report, Rows, Selection, Summary, UNKNOWN_PROTOCOL, Unit};
use crate::filter::{Known, Matcher, RowBits, RowFilter};
use crate::history::{Historian, History, Patience};
use crate::pool::{Pool, Turn};

/// Larger messages are rendered by the reading thread, so that only one of them is in memory.
const MAX_BATCHED: usize = 16 << 20;

/// Size from which the buffers of a result aren't used again, or all would become as large in time.
const HUGE: usize = 8 << 20;

/// The rendered messages of a batch, or of a part of it.
#[derive(Debug, Default)]
pub(super) struct Rendered<P> {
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
pub(super) type PoolOf<'p, R> = Pool<Batch<'p>, Rendered<PartOf<'p, R>>>;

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
        if self.unit == Unit::Messages {
            let Known { conditions, request } = known;
            let is_match =
                self.filter.as_mut().is_none_or(|filter| filter.matches(message, *conditions, request.as_deref()));
            return if is_match { self.renderer.message(message, part, flush) } else { FaultSummary::default() };
        }
        let mut rows = Rows { is_match: true, filter: RowFilter::default(), history };
        let partitions;
        if let Some(filter) = &mut self.filter {
            let conditions = filter.for_rows(message, known.conditions, self.bits);
            rows.is_match = self.unit != Unit::Records && filter.matches(message, conditions, known.request.as_deref());
            partitions = filter.partitions(message, conditions, self.bits);
            rows.filter =
                RowFilter::new(filter.filter(), self.bits, message, conditions).with_partitions(partitions.as_ref());
        }
        self.renderer.rows(message, rows, part, flush)
    }

    fn batch(
        &mut self,
        pool: &Pool<Batch<'p>, Rendered<R::Part>>,
        turn: Turn,
        batch: &mut Batch<'p>,
    ) -> Rendered<R::Part> {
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

pub(super) struct Collector<'q, 'p, R: Report<'p>> {
    report: &'q mut R,
    /// The first failed write; nothing is written after it.
    error: Option<io::Error>,
    /// Only a part of the last message was merged.
    is_incomplete: bool,
    pub(super) selection: Selection,
    filter: Option<Tracker<'p>>,
    historian: Option<Box<Historian<'p, Known>>>,
    pool: &'q PoolOf<'p, R>,
    batch: Batch<'p>,
    /// The buffer that the next frames may be in.
    buffer: Option<SharedBuffer>,
    has_workers: bool,
    /// Renders large messages, and without workers all others too.
    worker: Worker<'p, R::Renderer>,
    rendered: Rendered<PartOf<'p, R>>,
    pub(super) summary: Summary,
}

impl<'q, 'p, R: Report<'p>> Collector<'q, 'p, R> {
    pub(super) fn new(
        report: &'q mut R,
        pool: &'q PoolOf<'p, R>,
        catalog: &'p Catalog,
        selection: Selection,
        filter: Option<Matcher<'p>>,
    ) -> Self {
        let unit = report.unit();
        let bits = filter.as_ref().filter(|_| unit != Unit::Messages).map(|filter| RowBits::new(filter.filter()));
        let bits = bits.unwrap_or_default();
        let worker =
            Worker { renderer: report.renderer(), filter: filter.as_ref().map(Matcher::for_thread), unit, bits };
        let needs_history = matches!(unit, Unit::Records | Unit::Partitions { needs_history: true });
        Self {
            report,
            error: None,
            is_incomplete: false,
            selection,
            filter: filter.map(|filter| Tracker::new(filter, unit != Unit::Records)),
            historian: needs_history.then(|| Box::new(Historian::new(catalog))),
            pool,
            batch: Batch::default(),
            buffer: None,
            has_workers: pool.workers() > 0,
            worker,
            rendered: Rendered::default(),
            summary: Summary::default(),
        }
    }

    pub(super) fn explain_no_match(&self) -> Option<String> {
        // Only the report knows whether there were records.
        self.filter.as_ref().filter(|_| self.worker.unit != Unit::Records)?.matcher.explain_no_match()
    }

    /// Writes everything that is left.
    pub(super) fn finish(&mut self) -> io::Result<Summary> {
        self.release(Patience::None);
        self.summary.limits.extend(self.historian.iter().flat_map(|historian| historian.limits()));
        self.settle();
        if self.error.is_none() {
            self.error = self.report.finish().err();
        }
        self.flush();
        self.error.take().map_or_else(|| Ok(std::mem::take(&mut self.summary)), Err)
    }

    /// The work of each thread of the pool.
    pub(super) fn workers(
        &self,
    ) -> Vec<impl FnMut(Turn, &mut Batch<'p>) -> Rendered<PartOf<'p, R>> + Send + use<'q, 'p, R>> {
        let (pool, Worker { filter, unit, bits, .. }) = (self.pool, &self.worker);
        let work = |_| {
            let filter = filter.as_ref().map(Matcher::for_thread);
            let mut worker = Worker { renderer: self.report.renderer(), filter, unit: *unit, bits: *bits };
            move |turn, batch: &mut Batch<'p>| worker.batch(pool, turn, batch)
        };
        (0..pool.workers()).map(work).collect()
    }

    pub(super) fn event(&mut self, event: Event) {
        if !self.wants_more() {
            return;
        }
        match &mut self.historian {
            Some(historian) => {
                historian.event(&event, self.worker.unit != Unit::Records);
                self.release(Patience::Full);
            }
            None => self.render_event(event),
        }
    }

    pub(super) fn transport(&mut self, transport: Transport) {
        if self.error.is_none() {
            self.error = self.report.transport(Arc::new(transport)).err();
        }
    }

    pub(super) fn tick(&mut self, time: Time) {
        self.settle();
        if self.error.is_none() {
            self.error = self.report.tick(time).err();
        }
    }

    pub(super) fn notice(&mut self, notice: Notice) {
        if self.error.is_none() {
            self.error = self.report.notice(notice).err();
        }
    }

    fn render_event(&mut self, event: Event) {
        if self.has_workers {
            self.batch.push(Item::Event(event));
            if self.batch.is_full() {
                self.submit();
            }
        } else {
            self.worker.renderer.event(&event, &mut self.rendered.part);
        }
    }

    #[inline]
    pub(super) fn wants_more(&self) -> bool {
        (!self.selection.is_done() || self.is_waiting())
            && !self.report.is_done()
            && self.error.is_none()
            && !self.pool.has_failed()
    }

    /// Whether messages wait for their history.
    pub(super) fn is_waiting(&self) -> bool {
        self.historian.as_ref().is_some_and(|historian| !historian.is_empty())
    }

    /// Renders the messages that have waited enough for their history.
    pub(super) fn release(&mut self, patience: Patience) {
        while let Some(item) = self.historian.as_mut().and_then(|historian| historian.pop(patience)) {
            match item {
                Item::Message(mut kept) => {
                    let history = Box::new(std::mem::take(&mut kept.history));
                    let known = std::mem::take(&mut kept.note);
                    self.render(&kept.message(), kept.buffer(), known, Some(history));
                }
                Item::Event(event) => self.render_event(event),
                Item::Comment(_) => {}
            }
        }
    }

    /// Returns the conditions that are known so far, unless the report has no use for a message.
    #[inline]
    fn select(&mut self, message: &Message<'_, 'p>) -> Option<Known> {
        let is_selected = self.selection.includes(message.index);
        let Worker { unit, bits, .. } = self.worker;
        let has_use = unit != Unit::Records || message.layout.body.is_some_and(Plan::has_records);
        let Some(tracker) = &mut self.filter else {
            if is_selected {
                self.selection.count();
            }
            return (is_selected && has_use).then(Known::default);
        };
        // Responses may need what the filter finds out about requests that aren't selected.
        let known = tracker.message(message);
        let (matcher, conditions) = (&mut tracker.matcher, known.conditions);
        let is_needed = match unit {
            Unit::Partitions { .. } => matcher.filter().is_in_range(conditions),
            _ => matcher.filter().evaluate(bits.loosen(conditions)) != Some(false),
        };
        if !is_needed {
            matcher.skip(conditions);
        }
        // Messages must be counted in order.
        if is_selected
            && is_needed
            && self.selection.is_counted()
            && matcher.matches(message, conditions, known.request.as_deref())
        {
            self.selection.count();
        }
        (is_selected && is_needed && has_use).then_some(known)
    }

    /// `buffer` is that of a message that was kept.
    #[inline]
    fn render(
        &mut self,
        message: &Message<'_, 'p>,
        buffer: Option<&SharedBuffer>,
        known: Known,
        history: Option<Box<History>>,
    ) {
        if self.has_workers {
            if message.frame.len() <= MAX_BATCHED {
                self.batch.push_message(message, buffer.or(self.buffer.as_ref()), known, history);
                if self.batch.is_full() {
                    self.submit();
                }
                return;
            }
            self.settle();
        }
        let Self { report, error, is_incomplete, rendered, .. } = self;
        let mut flush = |part: &mut PartOf<'p, R>| {
            if part.size() >= LARGE && error.is_none() {
                *is_incomplete = true;
                *error = report.merge(part).err();
            }
        };
        let tally = self.worker.message(message, (&known, history.as_deref()), &mut rendered.part, &mut flush);
        rendered.count(tally);
        if self.has_workers || self.is_incomplete || self.rendered.part.size() >= LARGE {
            self.settle();
        }
    }

    /// Passes the current batch to the workers, and merges finished results.
    fn submit(&mut self) {
        while self.pool.is_full() && !self.pool.has_failed() {
            self.merge(true);
        }
        let weight = self.batch.weight();
        self.batch = self.pool.push_weighted(std::mem::take(&mut self.batch), weight);
        self.merge(false);
    }

    fn merge(&mut self, may_wait: bool) {
        for mut rendered in self.pool.pop(may_wait) {
            let is_huge = rendered.part.size() >= HUGE;
            self.merge_one(&mut rendered);
            if !is_huge {
                self.pool.recycle(Rendered { is_complete: false, ..rendered });
            }
        }
    }

    fn merge_one(&mut self, rendered: &mut Rendered<PartOf<'p, R>>) {
        self.summary.faulty += std::mem::take(&mut rendered.faulty);
        self.summary.limited += std::mem::take(&mut rendered.limited);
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

    /// Merges everything that has arrived so far.
    pub(super) fn settle(&mut self) {
        if !self.batch.is_empty() {
            self.submit();
        }
        while !self.pool.is_empty() && !self.pool.has_failed() {
            self.merge(true);
        }
        let mut rendered = std::mem::take(&mut self.rendered);
        rendered.is_complete = true;
        self.merge_one(&mut rendered);
        self.rendered = rendered;
    }
}

impl<'p, R: Report<'p>> MessageSink<'p> for Collector<'_, 'p, R> {
    fn message(&mut self, message: &Message<'_, 'p>) {
        if !self.wants_more() {
            return;
        }
        let known = self.select(message);
        if let Some(historian) = &mut self.historian {
            historian.message(message, self.buffer.as_ref(), known);
            self.release(Patience::Full);
        } else if let Some(known) = known {
            self.render(message, None, known, None);
        }
    }

    fn buffer(&mut self, buffer: Option<&SharedBuffer>) {
        self.buffer = buffer.cloned();
    }

    fn request_tag(&mut self) -> u64 {
        self.filter.as_ref().map_or(0, |tracker| tracker.tag)
    }

    fn unanswered(&mut self, request: u64, reason: Unanswered, time: Time) {
        if let Some(tracker) = &mut self.filter {
            tracker.unanswered(request);
        }
        self.event(Event::Unanswered(request, reason, time));
    }

    fn comment(&mut self, _: u64, text: &str) {
        // Comments on packets without matching messages would only distract.
        if !self.wants_more() || self.filter.is_some() {
            return;
        }
        if self.has_workers {
            self.batch.push(Item::Comment(text.into()));
        } else {
            self.worker.renderer.comment(text, &mut self.rendered.part);
        }
    }

    fn connection(&mut self, event: &ConnectionEvent) {
        if let ConnectionEventKind::OtherProtocol { name, .. } = event.kind
            && name != Some(TLS)
        {
            // TLS is counted by the reason why it wasn't decrypted.
            self.summary.count_other(name.unwrap_or(UNKNOWN_PROTOCOL));
        }
        self.event(Event::Connection(*event));
    }
}
