//! Receives messages on the reading thread, selects them, and puts them into batches if there are workers.

use std::io;

use kafkascope_base::time::Time;
use kafkascope_protocol::dissect::Marks;
use kafkascope_protocol::protocol::{Catalog, Plan, Side};
use kafkascope_protocol::repair::RepairBudget;
use kafkascope_query::filter::{Known, Matcher};
use kafkascope_query::history::{BatchOutcomes, History, NewBatchOutcomes, Patience};
use kafkascope_traffic::capture::is_process_stamp;
use kafkascope_traffic::conversation::{ConnectionEvent, Event, Item, Message, MessageSink, SharedBuffer, Unanswered};
use kafkascope_traffic::pcapng::RECORDS_NOT_LOGGED_COMMENT;

use super::batch::Batch;
use super::filtering::Tracker;
use super::rendering::{Demands, Destination};
use super::{LateNameCounter, Selection, Summary, Unit};

/// The bytes of packets in a [`Stretch`]. With a time instead, the widths of columns would depend on the machine.
const STRETCH_SIZE: usize = 16 << 20;

/// A part of the input, after which waiting results are written.
#[derive(Debug, Default)]
struct Stretch {
    size: usize,
    has_filled_batch: bool,
}

pub(super) struct Collector<'q, 'p> {
    pub(super) destination: &'q mut dyn Destination<'p>,
    demands: Demands,
    pub(super) selection: Selection,
    filter: Option<Tracker<'p>>,
    batch_outcomes: Option<Box<dyn BatchOutcomes<'p> + 'p>>,
    pub(super) late_names: Option<LateNameCounter<'p>>,
    repairs: Option<RepairBudget<'p>>,
    batch: Batch<'p>,
    stretch: Stretch,
    /// The buffer that the next frames may be in.
    buffer: Option<SharedBuffer>,
    pub(super) summary: Summary,
    /// For a report with a period: the time from which on its next tick is due.
    pub(super) next_tick: Option<Time>,
    /// The report has last heard of live requests that are unanswered.
    pub(super) had_unanswered: bool,
}

impl<'q, 'p> Collector<'q, 'p> {
    pub(super) fn new(
        destination: &'q mut dyn Destination<'p>,
        catalog: &'p Catalog,
        selection: Selection,
        filter: Option<Matcher<'p>>,
        new_batch_outcomes: Option<NewBatchOutcomes>,
    ) -> io::Result<Self> {
        let demands = destination.demands();
        let needs_history =
            matches!(demands.unit, Unit::Records | Unit::Exchanges | Unit::Partitions { needs_history: true, .. });
        if needs_history && new_batch_outcomes.is_none() {
            return Err(io::Error::other("the offsets of records can't be found without a batch_outcomes"));
        }
        let mut batch_outcomes = match new_batch_outcomes {
            Some(new_batch_outcomes) if needs_history => Some(new_batch_outcomes(catalog)),
            _ => None,
        };
        if demands.unit == Unit::Exchanges
            && let Some(batch_outcomes) = &mut batch_outcomes
        {
            batch_outcomes.follow_only_producers();
        }
        // Filters can search the summaries of messages.
        let searches_repairs = demands.searches_repairs || filter.is_some();
        Ok(Self {
            repairs: searches_repairs.then(|| RepairBudget::new(catalog)),
            next_tick: None,
            had_unanswered: false,
            destination,
            demands,
            // Messages that are counted are evaluated on this thread.
            filter: filter.map(|filter| Tracker::new(filter, !selection.is_counted())),
            selection,
            batch_outcomes,
            late_names: None,
            batch: Batch::default(),
            stretch: Stretch::default(),
            buffer: None,
            summary: Summary::default(),
        })
    }

    pub(super) fn count_late_names(&mut self, counter: Option<LateNameCounter<'p>>) {
        self.late_names = counter;
        if let Some(counter) = &mut self.late_names {
            counter.select(self.demands.unit, self.demands.bits);
        }
    }

    pub(super) fn explain_no_match(&self) -> Option<String> {
        // Only the report knows whether there were records.
        self.filter.as_ref().filter(|_| self.demands.unit != Unit::Records)?.matcher.explain_no_match()
    }

    /// Writes everything that is left.
    pub(super) fn finish(&mut self) -> io::Result<Summary> {
        self.release(Patience::None);
        self.summary.limits.extend(self.batch_outcomes.iter().flat_map(|batch_outcomes| batch_outcomes.limits()));
        self.summary.limits.extend(self.filter.as_ref().and_then(Tracker::limit));
        self.summary.unsearched = self.repairs.as_ref().map_or(0, RepairBudget::skipped);
        self.settle();
        self.destination.finish(&mut self.summary)?;
        Ok(std::mem::take(&mut self.summary))
    }

    pub(super) fn event(&mut self, event: Event) {
        if !self.wants_more() {
            return;
        }
        if let Some(counter) = &mut self.late_names {
            counter.event(&event);
        }
        match &mut self.batch_outcomes {
            Some(batch_outcomes) => {
                batch_outcomes.event(&event, self.demands.unit != Unit::Records);
                self.release(self.patience());
            }
            None => self.render_event(event),
        }
    }

    #[inline]
    pub(super) fn pass_time(&mut self, time: Time) {
        if self.next_tick.is_some_and(|due| time >= due) {
            let second = time.period(Time::SECOND).saturating_add(1);
            self.next_tick = Some(Time::from_nanoseconds(second.saturating_mul(Time::SECOND)));
            self.settle();
            self.destination.tick(time);
        }
    }

    fn render_event(&mut self, event: Event) {
        if self.demands.has_workers {
            self.batch.push(Item::Event(event));
            self.submit_if_full();
        } else {
            self.destination.event(&event);
        }
    }

    #[inline]
    pub(super) fn wants_more(&self) -> bool {
        (!self.selection.is_done() || self.is_waiting()) && self.destination.wants_more()
    }

    /// Whether messages wait for their history.
    pub(super) fn is_waiting(&self) -> bool {
        self.batch_outcomes.as_ref().is_some_and(|batch_outcomes| !batch_outcomes.is_empty())
    }

    /// How long messages wait while packets keep coming.
    fn patience(&self) -> Patience {
        if self.demands.unit == Unit::Exchanges { Patience::Offsets } else { Patience::Full }
    }

    /// Renders the messages that have waited enough for their history.
    pub(super) fn release(&mut self, patience: Patience) {
        while let Some(item) = self.batch_outcomes.as_mut().and_then(|batch_outcomes| batch_outcomes.pop(patience)) {
            match item {
                Item::Message(mut kept) => {
                    let history = Box::new(std::mem::take(&mut kept.history));
                    let known = std::mem::take(&mut kept.known);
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
        let Demands { unit, bits, .. } = self.demands;
        let has_use = unit != Unit::Records || message.layout.body.is_some_and(Plan::has_records);
        let Some(tracker) = &mut self.filter else {
            if let Some(counter) = &mut self.late_names {
                counter.message(message, None, is_selected);
            }
            if is_selected {
                self.selection.count();
            }
            return (is_selected && has_use).then(Known::default);
        };
        // Responses may need what the filter finds out about requests that aren't selected.
        let known = tracker.message(message);
        if let Some(counter) = &mut self.late_names {
            counter.message(message, Some(known.conditions), is_selected);
        }
        let (matcher, conditions) = (&mut tracker.matcher, known.conditions);
        let is_needed = match unit {
            Unit::Partitions { .. } => matcher.filter().is_in_range(conditions),
            _ => matcher.filter().evaluate(bits.loosen(conditions)) != Some(false),
        };
        let may_be_noted = !is_needed && matcher.leave_out(message, conditions) && is_selected && has_use;
        // Messages must be counted in order.
        if is_selected
            && is_needed
            && self.selection.is_counted()
            && (matcher.matches(message, &known) || matcher.finds_words_in_records(message, &known, bits))
        {
            self.selection.count();
        }
        if is_selected && is_needed && has_use {
            return Some(known);
        }
        // Its response may be selected for its records, which a worker has to search.
        let is_searched = known.record_search().is_some() && message.side() == Side::Request;
        let may_be_noted = may_be_noted || is_searched && is_selected;
        (is_searched || may_be_noted).then_some(Known { is_left_out: true, may_be_noted, ..known })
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
        let mut unsearched;
        let message = match self.refuse_repair(message) {
            Some(marks) => {
                unsearched = *message;
                unsearched.envelope.layout.marks = marks;
                &unsearched
            }
            None => message,
        };
        if self.demands.has_workers {
            if message.frame.len() <= self.demands.max_parallel_size {
                self.batch.push_message(message, buffer.or(self.buffer.as_ref()), known, history);
                self.submit_if_full();
                return;
            }
            self.settle();
        }
        self.destination.message(message, (&known, history.as_deref()));
    }

    /// Returns other marks for a malformed message if the budget has no search for it.
    #[inline]
    fn refuse_repair(&mut self, message: &Message<'_, 'p>) -> Option<Marks> {
        let client_id = message.client_id().unwrap_or_default();
        self.repairs.as_mut()?.refuse(&message.layout, message.frame, client_id, message.time)
    }

    #[inline]
    fn submit_if_full(&mut self) {
        if self.batch.is_full() {
            self.stretch.has_filled_batch = true;
            self.destination.submit(&mut self.batch);
        }
    }

    /// Counts the bytes of a packet.
    #[inline]
    pub(super) fn advance(&mut self, packet_size: usize) {
        self.stretch.size += packet_size;
        if self.stretch.size >= STRETCH_SIZE {
            self.end_stretch();
        }
    }

    /// Writes the few results of a narrow filter, which would otherwise wait for the end of the input.
    #[cold]
    fn end_stretch(&mut self) {
        let stretch = std::mem::take(&mut self.stretch);
        if self.destination.is_holding_lines() {
            // All lines of the stretch decide the widths, however far the workers are.
            self.settle();
            self.destination.release_lines();
        } else if !stretch.has_filled_batch {
            // No later batch has pushed the results out. The workers are idle, so waiting for them costs little.
            self.settle();
        }
    }

    /// Passes on what has arrived so far and merges finished results, without waiting for the others.
    pub(super) fn hand_over(&mut self) {
        if self.demands.has_workers {
            self.destination.submit(&mut self.batch);
        } else {
            self.destination.settle();
        }
    }

    /// Merges everything that has arrived so far.
    pub(super) fn settle(&mut self) {
        if !self.batch.is_empty() {
            self.destination.submit(&mut self.batch);
        }
        self.destination.settle();
    }
}

impl<'p> MessageSink<'p> for Collector<'_, 'p> {
    fn message(&mut self, message: &Message<'_, 'p>) {
        if !self.wants_more() {
            return;
        }
        let mut known = self.select(message);
        if let Some(counter) = &mut self.late_names
            && known.as_ref().is_some_and(|known| !known.is_left_out)
        {
            counter.show(message);
        }
        if known.is_none() && self.demands.unit == Unit::MessagesAndRequests && message.side() == Side::Request {
            known = Some(Known { is_left_out: true, ..Known::default() });
        }
        if let Some(batch_outcomes) = &mut self.batch_outcomes {
            batch_outcomes.message(message, self.buffer.as_ref(), known);
            self.release(self.patience());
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
        if !self.wants_more() || self.filter.is_some() || self.selection.has_numbers() || is_process_stamp(text) {
            return;
        }
        // The summary of the message says the same.
        if text == RECORDS_NOT_LOGGED_COMMENT {
            return;
        }
        if self.demands.has_workers {
            self.batch.push(Item::Comment(text.into()));
        } else {
            self.destination.comment(text);
        }
    }

    fn connection(&mut self, event: &ConnectionEvent) {
        self.event(Event::Connection(*event));
    }
}
