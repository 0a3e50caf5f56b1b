//! The reading thread: from an input to the collector.

use std::io;

use kafkascope_base::time::Time;
use kafkascope_query::filter::Matcher;
use kafkascope_query::history::Patience;
use kafkascope_traffic::capture::{Damage, Packet};
use kafkascope_traffic::conversation::{MessageReader, OpenRequests};
use kafkascope_traffic::reading::{PacketSink, Reading, Step};

use super::collector::Collector;
use super::feed::feed;
use super::rendering::{Demands, Destination};
use super::{CaptureInput, Input, MessageInput, Summary};

/// What is known once the first packet was found.
#[derive(Debug, Clone, Copy)]
pub(super) struct Start {
    pub(super) time: Option<Time>,
    input_errors: u64,
}

/// Reports the damage before the first packet.
pub(super) fn start(input: &mut Input<'_, '_>) -> Start {
    let CaptureInput { captures, early_damage, on_damage, .. } = match input {
        Input::Captures(input) => &mut **input,
        Input::Messages(input) => return Start { time: input.start, input_errors: 0 },
    };
    early_damage.iter().for_each(&mut *on_damage);
    let mut input_errors = early_damage.len() as u64;
    loop {
        match captures.peek_time() {
            Ok(time) => return Start { time, input_errors },
            Err(damage) => on_damage(&damage),
        }
        input_errors += 1;
    }
}

/// Reads an input whose filter was taken out.
pub(super) fn read<'p>(
    input: Input<'_, 'p>,
    start: Start,
    filter: Option<Matcher<'p>>,
    destination: &mut dyn Destination<'p>,
) -> io::Result<Summary> {
    match input {
        Input::Captures(input) => Reader::new(*input, start, filter, destination)?.run(),
        Input::Messages(MessageInput { catalog, events, batch_outcomes, read, .. }) => {
            feed(destination, catalog, filter, batch_outcomes, |feed| {
                let mut events = events.into_iter().peekable();
                read(&mut |message| {
                    while let Some((_, event)) = events.next_if(|(before, _)| *before <= message.index) {
                        feed.event(event);
                    }
                    feed.message(message)
                });
                events.for_each(|(_, event)| feed.event(event));
            })
        }
    }
}

impl<'p> PacketSink<'p> for Collector<'_, 'p> {
    #[inline]
    fn packet(&mut self, packet: &Packet<'_>) {
        self.advance(packet.data.len());
        self.pass_time(packet.time);
    }

    fn follows_open_requests(&self) -> bool {
        self.destination.demands().follows_open_requests
    }

    fn open_requests(&mut self, open: OpenRequests) {
        self.pass_time(open.now);
        let has_unanswered = open.unanswered().next().is_some();
        if std::mem::replace(&mut self.had_unanswered, has_unanswered) || has_unanswered {
            self.release(Patience::Live);
            self.settle();
            self.destination.open_requests(&open);
        }
    }

    fn holds_results(&self) -> bool {
        self.is_waiting()
    }
}

struct Reader<'q, 'p> {
    reading: Reading<'p, Collector<'q, 'p>>,
    on_damage: Box<dyn FnMut(&Damage) + 'p>,
    start: Option<Time>,
}

impl<'q, 'p> Reader<'q, 'p> {
    fn new(
        input: CaptureInput<'p>,
        Start { time: start, input_errors }: Start,
        filter: Option<Matcher<'p>>,
        destination: &'q mut dyn Destination<'p>,
    ) -> io::Result<Self> {
        let CaptureInput {
            captures,
            catalog,
            options,
            keys,
            topics,
            selection,
            batch_outcomes,
            late_names,
            on_damage,
            ..
        } = input;
        let Demands { needs_transports, period, .. } = destination.demands();
        let mut collector = Collector::new(destination, catalog, selection, filter, batch_outcomes)?;
        collector.count_late_names(late_names);
        collector.summary.input_errors = input_errors;
        collector.next_tick = period.and(start);
        let mut session = MessageReader::new(catalog, options, collector);
        session.use_keys(keys);
        session.use_topics(&topics);
        if needs_transports {
            session.watch();
        }
        if let Some(period) = period {
            session.forget_after(period);
        }
        Ok(Self { reading: Reading::new(captures, session), on_damage, start })
    }

    fn sink(&mut self) -> &mut Collector<'q, 'p> {
        self.reading.messages.sink()
    }

    fn run(mut self) -> io::Result<Summary> {
        while self.sink().wants_more() {
            match self.reading.step() {
                Step::Packet | Step::Quiet => {}
                Step::Waiting { is_stalled } => {
                    if is_stalled {
                        self.sink().release(Patience::Live);
                    }
                    if self.reading.captures.is_packet_under_way() {
                        // Waiting for the workers after each read would leave all cores but one idle.
                        self.sink().hand_over();
                    } else {
                        // Everything that has arrived is visible before waiting for more.
                        self.sink().settle();
                    }
                }
                Step::Damage(damage) => {
                    (self.on_damage)(&damage);
                    self.sink().summary.input_errors += 1;
                }
                Step::End => break,
            }
            self.reading.messages.transports(|sink, transport| sink.destination.transport(transport));
            self.reading.messages.notices(|sink, notice| sink.destination.notice(notice));
        }
        self.reading.finish();
        let is_at_limit = self.reading.is_at_limit();
        let Reading { captures, messages: session, .. } = &mut self.reading;
        session.transports(|sink, transport| sink.destination.transport(transport));
        let spans = session.take_spans();
        session.sink().destination.spans(spans.into());
        // A broker may have answered after the last message.
        let mut topics = session.topics().clone();
        topics.take_late_names();
        session.sink().destination.last_topics(topics.clone());
        let summary = session.sink().finish()?;
        let (packets, streams, tls) = (session.packets(), *session.streams(), session.tls());
        let (messages, proxies) = (session.counters(), session.proxies());
        let (drops, forwarded) = (captures.drops(), session.forwarded());
        let clients = captures.names().local_clients();
        let has_hidden_processes = clients.was_hidden();
        let missed = session.sink().late_names.take().map_or_default(|counter| counter.finish(&topics, clients));
        let collector = session.sink();
        let (stopped_early, unavailable) = (!collector.wants_more(), collector.selection.missing());
        let no_match = collector.explain_no_match();
        let no_match = no_match.filter(|_| messages.messages > 0);
        let start = self.start;
        Ok(Summary {
            start,
            packets,
            streams,
            messages,
            tls,
            proxies,
            forwarded,
            drops,
            stopped_early,
            is_at_limit,
            unavailable,
            no_match,
            topics,
            missed,
            has_hidden_processes,
            other_protocols: session.other_protocols().to_vec(),
            payloads: session.payloads(),
            interrupted_pipes: captures.interrupted_pipes(),
            ..summary
        })
    }
}
