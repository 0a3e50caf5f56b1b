//! Reads captures for no other purpose than to count what is selected.
//!
//! All work is done on one thread, so the reading stops with the very packet that completes the count.

use std::io;
use std::num::NonZeroUsize;
use std::sync::Arc;
use std::sync::atomic::{AtomicU64, Ordering};

use kafkascope_base::time::Time;
use kafkascope_formats::exchanges::NumberedExchanges;
use kafkascope_pipeline::{self as pipeline, CaptureInput, Input, Renderer, Report, Rows, Unit};
use kafkascope_protocol::dissect::{DecodeOptions, FaultSummary, TopicNames};
use kafkascope_protocol::protocol::Side;
use kafkascope_query::exchange::{ExchangeFilter, Half, InOrder, LinkReader, Listed};
use kafkascope_query::filter::Matcher;
use kafkascope_query::records::{self, Decoding, Found};
use kafkascope_traffic::capture::Captures;
use kafkascope_traffic::conversation::{ConnectionEvent, Event, Item, Message, MessageReader, MessageSink, Unanswered};
use kafkascope_traffic::reading::{PacketSink, Reading, Step};
use kafkascope_traffic::stream::Traced;

use super::packet_count::PacketCount;
use super::{Preparation, Selected};

/// How far the counting has got.
#[derive(Debug, Clone, Copy)]
pub struct Counted {
    pub selected: u64,
    /// The count, the last number or the limit of a stream was reached.
    pub is_at_limit: bool,
    /// The packets that were read.
    pub packets: u64,
}

impl<'p> Preparation<'p> {
    /// Reads up to a limit, but not much more than `max_bytes`. `None` if the pipeline fails.
    pub fn count_selected(&self, captures: Captures, topics: TopicNames, max_bytes: u64) -> Option<Counted> {
        let input = CaptureInput { jobs: NonZeroUsize::MIN, ..self.plain_input(captures, topics) };
        match self.selected {
            Selected::Messages | Selected::Batches | Selected::Records => self.count_rows(input, max_bytes).ok(),
            Selected::Exchanges | Selected::MessagesOfExchanges | Selected::Packets => {
                Some(self.count_exchanges(input, max_bytes))
            }
        }
    }

    fn count_rows(&self, input: CaptureInput<'p>, max_bytes: u64) -> io::Result<Counted> {
        let bytes = input.captures.meter();
        let mut input = Input::Captures(Box::new(input));
        // The pipeline itself counts messages.
        let wanted = if self.selected == Selected::Messages { u64::MAX } else { input.take_count() };
        let counter = RowCounter { selected: self.selected, decoding: self.decoding, rows: Arc::default() };
        let mut report = RowCount { counter, wanted, bytes, max_bytes };
        let summary = pipeline::run(input, &mut report)?;
        Ok(Counted {
            selected: report.counter.rows.load(Ordering::Relaxed),
            is_at_limit: summary.is_at_limit || summary.stopped_early && !report.has_given_up(),
            packets: summary.packets.packets,
        })
    }

    fn count_exchanges(&self, input: CaptureInput<'p>, max_bytes: u64) -> Counted {
        let CaptureInput { captures, catalog, options, keys, topics, filter: matcher, .. } = input;
        let counts_packets = self.selected == Selected::Packets;
        let filter = matcher.as_ref().map(|matcher| (matcher.for_thread(), ExchangeFilter::new(matcher.filter())));
        let count = ExchangeCount {
            links: LinkReader::new(filter.as_ref().is_some_and(|(_, filter)| filter.needs_resends())),
            filter,
            // A result at the end has the first exchanges in the order of their requests.
            exchanges: InOrder::new(counts_packets || !self.prints_at_end),
            numbers: NumberedExchanges::new(if counts_packets { Vec::new() } else { self.numbers.clone() }),
            counts_messages: self.selected == Selected::MessagesOfExchanges,
            packets: counts_packets.then(|| PacketCount::new(matcher.as_ref().map(Matcher::filter), &self.numbers)),
            selected: 0,
        };
        let mut messages = MessageReader::new(catalog, options, count);
        messages.use_keys(keys);
        messages.use_topics(&topics);
        if counts_packets {
            messages.trace();
        }
        let mut reading = Reading::new(captures, messages);
        let wanted = self.count.unwrap_or(u64::MAX);
        let is_at_limit = loop {
            if matches!(reading.step(), Step::End) {
                reading.messages.sink().finish();
                break reading.is_at_limit();
            }
            let count = reading.messages.sink();
            let is_complete = count.selected() >= wanted || count.numbers.is_done();
            if is_complete || reading.captures.offset() > max_bytes {
                break is_complete;
            }
        };
        let packets = reading.messages.packets().packets;
        Counted { selected: reading.messages.sink().selected(), is_at_limit, packets }
    }
}

/// Counts messages, batches or records.
struct RowCount<'p> {
    counter: RowCounter<'p>,
    wanted: u64,
    bytes: Arc<AtomicU64>,
    max_bytes: u64,
}

#[derive(Clone)]
struct RowCounter<'p> {
    selected: Selected,
    decoding: DecodeOptions<'p>,
    /// Shared with the report, because results are merged only now and then.
    rows: Arc<AtomicU64>,
}

impl RowCount<'_> {
    fn has_given_up(&self) -> bool {
        self.bytes.load(Ordering::Relaxed) > self.max_bytes
    }
}

impl<'p> Report<'p> for RowCount<'p> {
    type Renderer = RowCounter<'p>;

    fn unit(&self) -> Unit {
        if self.counter.selected == Selected::Messages { Unit::Messages } else { Unit::Records }
    }

    fn renderer(&self) -> RowCounter<'p> {
        self.counter.clone()
    }

    fn merge(&mut self, _: &mut Vec<()>) -> io::Result<()> {
        Ok(())
    }

    fn is_done(&self) -> bool {
        self.counter.rows.load(Ordering::Relaxed) >= self.wanted || self.has_given_up()
    }
}

impl<'p> Renderer<'p> for RowCounter<'p> {
    type Part = Vec<()>;

    fn message(
        &mut self,
        message: &Message<'_, 'p>,
        rows: Rows<'_>,
        _: &mut Vec<()>,
        _: &mut dyn FnMut(&mut Vec<()>),
    ) -> FaultSummary {
        let mut count = 0;
        if self.selected == Selected::Messages {
            count = 1;
        } else {
            // The filter has keys and values decoded if it needs them.
            records::read(message, (self.decoding, Decoding::Unwanted), (rows.filter, rows.history), &mut |found| {
                count += u64::from(matches!(found, Found::Batch(_)) == (self.selected == Selected::Batches));
            });
        }
        self.rows.fetch_add(count, Ordering::Relaxed);
        FaultSummary::default()
    }
}

/// Counts exchanges, their messages, or the packets of their connections.
struct ExchangeCount<'f, 'p> {
    links: LinkReader<'p>,
    filter: Option<(Matcher<'p>, ExchangeFilter<'f>)>,
    exchanges: InOrder<()>,
    numbers: NumberedExchanges,
    counts_messages: bool,
    packets: Option<PacketCount<'f>>,
    selected: u64,
}

impl ExchangeCount<'_, '_> {
    fn selected(&self) -> u64 {
        self.packets.as_ref().map_or(self.selected, PacketCount::selected)
    }

    fn add(&mut self, item: Item<Half<()>>) {
        self.exchanges.add(item);
        self.count_complete_exchanges();
    }

    fn finish(&mut self) {
        self.exchanges.finish();
        self.count_complete_exchanges();
    }

    fn count_complete_exchanges(&mut self) {
        while let Some(Listed::Exchange(exchange)) = self.exchanges.pop() {
            if !self.numbers.accept(&exchange) || self.filter.as_ref().is_some_and(|(_, it)| !it.matches(&exchange)) {
                continue;
            }
            self.selected += if self.counts_messages { exchange.halves().count() as u64 } else { 1 };
            if let (Some(packets), Some(half)) = (&mut self.packets, exchange.halves().next()) {
                packets.select(half.link.connection);
            }
        }
    }
}

impl<'p> MessageSink<'p> for ExchangeCount<'_, 'p> {
    fn message(&mut self, message: &Message<'_, 'p>) {
        let mut link = self.links.read(message);
        if let Some((matcher, filter)) = &mut self.filter {
            (link.conditions, link.elements) = matcher.all(message);
            filter.add_connection(&mut link);
            if let Some(packets) = &mut self.packets
                && link.side == Side::Request
                && filter.matches_already(&link)
            {
                packets.select(message.connection);
            }
        }
        self.add(Item::Message(Half { link, data: (), size: 0 }));
    }

    fn unanswered(&mut self, request: u64, reason: Unanswered, time: Time) {
        self.add(Item::Event(Event::Unanswered(request, reason, time)));
    }

    fn connection(&mut self, event: &ConnectionEvent) {
        self.add(Item::Event(Event::Connection(*event)));
    }

    fn trace(&mut self, traced: Traced<'_>) {
        if let Some(packets) = &mut self.packets {
            packets.add(traced);
        }
    }
}

impl<'p> PacketSink<'p> for ExchangeCount<'_, 'p> {}
