//! From captures to output, on all cores.
//!
//! One thread reads packets, reassembles streams and pairs requests with responses. It copies the messages into
//! batches, which worker threads render; the results are merged in capture order. What a command does with messages is
//! a [`Report`]. The output doesn't depend on the number of threads, and memory is bounded: a fixed number of batches
//! is in flight, and a large result waits for its turn before it grows further.

mod batch;
mod coverage;
mod filtering;
pub(crate) mod queue;
mod selection;

use std::io::{self, Write};
use std::num::NonZeroUsize;
use std::thread;

use batch::{Batch, Entry};
use filtering::Tracker;
use queue::Queue;
pub(crate) use selection::{Numbers, Selection};

use crate::capture::{Captures, Damage, PacketCounters, Time};
use crate::conversation::{
    self, ConnectionEvent, ConnectionEventKind, Message, MessageReader, MessageSink, ProxyCounters, TLS, Unanswered,
};
use crate::dissect::FaultSummary;
use crate::files::Output;
use crate::index::Event;
use crate::protocol::Catalog;
use crate::query::filter::{Conditions, Matcher};
use crate::signals;
use crate::stream::{self, KeyLog, TlsCounters};

/// What a command does with the messages of a capture.
pub(crate) trait Report<'p> {
    /// Does the work that can be done on any thread.
    type Renderer: Renderer<'p>;

    /// Called once, with the time of the first packet, before anything else.
    fn start(&mut self, time: Time) {
        let _ = time;
    }

    /// Creates the renderer of one thread.
    fn renderer(&self) -> Self::Renderer;

    /// Adds rendered messages, in capture order.
    fn merge(&mut self, part: &mut <Self::Renderer as Renderer<'p>>::Part, out: &mut Output) -> io::Result<()>;

    /// Whether the rest of the capture isn't needed.
    fn is_done(&self) -> bool {
        false
    }

    /// Called once, after everything was merged.
    fn finish(&mut self, out: &mut Output) -> io::Result<()> {
        let _ = out;
        Ok(())
    }
}

/// Renders messages on one thread.
pub(crate) trait Renderer<'p>: Send {
    /// Rendered messages: text, rows or counts.
    type Part: Part;

    /// Appends a message to `part`, and returns its faults for the closing summary: `FaultSummary::default()` if the
    /// message wasn't decoded.
    ///
    /// `flush` empties a large part. Call it now and then if the result can be much larger than the message.
    fn message(
        &mut self,
        message: &Message<'_, 'p>,
        part: &mut Self::Part,
        flush: &mut dyn FnMut(&mut Self::Part),
    ) -> FaultSummary;

    /// Renders that a request has no response, which became apparent at `time`. The request was passed to
    /// [`Renderer::message`] before if it was selected, maybe on another thread.
    fn unanswered(&mut self, request: u64, reason: Unanswered, time: Time, part: &mut Self::Part) {
        let _ = (request, reason, time, part);
    }

    /// Whether [`Renderer::connection`] is called.
    const NEEDS_CONNECTIONS: bool = false;

    /// Renders the end of a connection, after its last message, or a failed attempt to connect. Filters and selections
    /// don't apply.
    fn connection(&mut self, event: &ConnectionEvent, part: &mut Self::Part) {
        let _ = (event, part);
    }

    /// Renders the comment of a packet.
    fn comment(&mut self, text: &str, part: &mut Self::Part) {
        let _ = (text, part);
    }
}

/// Rendered messages.
pub(crate) trait Part: Default + Send {
    /// Approximate size in memory.
    fn size(&self) -> usize;
}

impl Part for Vec<u8> {
    fn size(&self) -> usize {
        self.len()
    }
}

/// A [`Report`] that writes each message as text.
pub(crate) struct TextReport<F>(pub(crate) F);

impl<'p, F: Fn() -> R, R: Renderer<'p, Part = Vec<u8>>> Report<'p> for TextReport<F> {
    type Renderer = R;

    fn renderer(&self) -> R {
        self.0()
    }

    fn merge(&mut self, part: &mut Vec<u8>, out: &mut Output) -> io::Result<()> {
        out.write_all(part)?;
        part.clear();
        Ok(())
    }
}

/// Where messages come from.
pub(crate) enum Input<'a, 'p> {
    Captures(Box<CaptureInput<'p>>),
    Messages(MessageInput<'a, 'p>),
}

impl Input<'_, '_> {
    /// Only messages that match a filter are processed.
    pub(crate) fn is_filtered(&self) -> bool {
        matches!(self, Self::Captures(input) if input.filter.is_some())
    }
}

/// Messages that were found before, to be processed again.
pub(crate) struct MessageInput<'a, 'p> {
    /// Time of the first packet.
    pub(crate) start: Option<Time>,
    /// What else happened, each with the number of the next message.
    pub(crate) events: Vec<(u64, Event)>,
    /// Threads that render.
    pub(crate) jobs: NonZeroUsize,
    /// Passes messages to a function, in order, until it returns false.
    pub(crate) read: Box<MessageSource<'a, 'p>>,
}

pub(crate) type MessageSource<'a, 'p> = dyn FnOnce(&mut dyn FnMut(&Message<'_, 'p>) -> bool) + 'a;

/// Captures to read, and how.
pub(crate) struct CaptureInput<'p> {
    pub(crate) captures: Captures,
    pub(crate) catalog: &'p Catalog,
    pub(crate) options: conversation::Options,
    pub(crate) keys: KeyLog,
    pub(crate) selection: Selection,
    /// Selects messages by their properties and contents.
    pub(crate) filter: Option<Matcher<'p>>,
    /// Threads that render.
    pub(crate) jobs: NonZeroUsize,
    /// Damage that the caller found when it looked for the first packet.
    pub(crate) early_damage: Vec<Damage>,
    /// Called for each damaged region of a capture.
    pub(crate) on_damage: Box<dyn FnMut(&Damage) + 'p>,
}

/// Counters for the closing summary.
#[derive(Debug, Default)]
pub(crate) struct Summary {
    /// The time of the first packet.
    pub(crate) start: Option<Time>,
    pub(crate) packets: PacketCounters,
    pub(crate) streams: stream::Counters,
    pub(crate) messages: conversation::Counters,
    pub(crate) tls: TlsCounters,
    pub(crate) proxies: ProxyCounters,
    /// Packets that the capturing program dropped.
    pub(crate) drops: u64,
    /// Reports of damaged or truncated captures.
    pub(crate) input_errors: u64,
    /// Messages with faults.
    pub(crate) faulty: u64,
    /// Messages that were rendered in part because of a limit.
    pub(crate) limited: u64,
    /// Connections by protocol that are not Kafka.
    pub(crate) other_protocols: Vec<(&'static str, u64)>,
    /// The captures were not read to their end, because all selected messages were found.
    pub(crate) stopped_early: bool,
    /// Describes the selected messages that the captures don't have.
    pub(crate) unavailable: Option<String>,
    /// Why the filter matched nothing, if it didn't.
    pub(crate) no_match: Option<String>,
}

impl Summary {
    fn count_other(&mut self, protocol: &'static str) {
        match self.other_protocols.iter_mut().find(|(known, _)| *known == protocol) {
            Some((_, count)) => *count += 1,
            None => self.other_protocols.push((protocol, 1)),
        }
    }
}

/// Size from which a part is merged before it grows further.
pub(crate) const LARGE: usize = 1 << 20;
/// Larger messages are rendered by the reading thread, from the connection's own buffer.
const MAX_COPIED: usize = 4 << 20;
/// Batches in flight for each worker.
const BATCHES_PER_JOB: usize = 4;
/// Name of protocols that are not recognized.
pub(crate) const UNKNOWN_PROTOCOL: &str = "unrecognized";

/// Reads messages and writes a report of them.
///
/// # Errors
/// When the output can't be written.
pub(crate) fn run<'p, R: Report<'p>>(input: Input<'_, 'p>, report: &mut R, out: &mut Output) -> io::Result<Summary> {
    let jobs = match &input {
        Input::Captures(input) => input.jobs.get(),
        Input::Messages(input) => input.jobs.get(),
    };
    let queue = &Queue::new(jobs * BATCHES_PER_JOB);
    thread::scope(|scope| {
        let start_workers = |report: &R, filter: Option<&Matcher<'p>>| {
            for number in 1..=jobs {
                // The reading thread takes a core as well, so the last worker only helps out when batches pile up.
                let backlog = if number == jobs { queue.limit() / 2 } else { 1 };
                let (renderer, filter) = (report.renderer(), filter.map(Matcher::for_thread));
                scope.spawn(move || work(queue, renderer, filter, backlog));
            }
        };
        let _close = CloseGuard(queue);
        match input {
            Input::Captures(input) => {
                let mut reader = Reader::new(*input, report, out, queue);
                if jobs > 1 {
                    let collector = reader.sink();
                    start_workers(collector.report, collector.filter.as_ref().map(|tracker| &tracker.matcher));
                }
                reader.run()
            }
            Input::Messages(MessageInput { start, events, read, .. }) => {
                if let Some(start) = start {
                    report.start(start);
                }
                if jobs > 1 {
                    start_workers(report, None);
                }
                let mut collector =
                    Collector::new(report, out, queue, Selection::new(Vec::new(), None), None, jobs > 1);
                let mut events = events.into_iter().peekable();
                read(&mut |message| {
                    while let Some((_, event)) = events.next_if(|(before, _)| *before <= message.index) {
                        collector.event(&event);
                    }
                    collector.message(message);
                    collector.wants_more()
                });
                events.for_each(|(_, event)| collector.event(&event));
                collector.finish()
            }
        }
    })
}

/// Renders batches until the queue is closed, whenever at least `backlog` of them are waiting.
fn work<'p, R: Renderer<'p>>(
    queue: &Queue<Batch<'p>, Rendered<R::Part>>,
    mut renderer: R,
    mut filter: Option<Matcher<'p>>,
    backlog: usize,
) {
    let guard = PanicGuard(queue);
    while let Some((number, mut batch)) = queue.take(backlog) {
        let mut result = queue.spare_part();
        let mut flush = |part: &mut R::Part| {
            if part.size() >= LARGE {
                let mut full = queue.spare_part();
                std::mem::swap(&mut full.part, part);
                queue.submit_result(number, full);
            }
        };
        // An iterator would move each message several times.
        for position in 0..batch.len() {
            let Some(entry) = &batch.entry(position) else { continue };
            match *entry {
                Entry::Message(ref message, known) => {
                    if filter.as_mut().is_some_and(|filter| !filter.matches(message, known)) {
                        continue;
                    }
                    let tally = renderer.message(message, &mut result.part, &mut flush);
                    result.count(tally);
                }
                Entry::Unanswered(request, reason, time) => {
                    renderer.unanswered(request, reason, time, &mut result.part);
                }
                Entry::Connection(event) => renderer.connection(event, &mut result.part),
                Entry::Comment(text) => renderer.comment(text, &mut result.part),
            }
            flush(&mut result.part);
        }
        batch.clear();
        result.is_complete = true;
        queue.finish(number, result, batch);
    }
    std::mem::forget(guard);
}

/// Ends the workers when the reading thread has finished or panicked.
pub(crate) struct CloseGuard<'q, B: Default, P: Default>(pub(crate) &'q Queue<B, P>);

impl<B: Default, P: Default> Drop for CloseGuard<'_, B, P> {
    fn drop(&mut self) {
        if thread::panicking() {
            // Workers may be waiting to hand over results.
            self.0.fail();
        }
        self.0.close();
    }
}

/// Keeps the reading thread from waiting for a worker that panicked.
pub(crate) struct PanicGuard<'q, B: Default, P: Default>(pub(crate) &'q Queue<B, P>);

impl<B: Default, P: Default> Drop for PanicGuard<'_, B, P> {
    fn drop(&mut self) {
        self.0.fail();
    }
}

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
type QueueOf<'p, R> = Queue<Batch<'p>, Rendered<PartOf<'p, R>>>;

/// The reading thread.
struct Reader<'q, 'p, R: Report<'p>> {
    captures: Captures,
    session: MessageReader<'p, Collector<'q, 'p, R>>,
    on_damage: Box<dyn FnMut(&Damage) + 'p>,
    start: Option<Time>,
}

/// Receives messages and passes them to the workers, if there are any.
struct Collector<'q, 'p, R: Report<'p>> {
    report: &'q mut R,
    out: &'q mut Output,
    /// The first failed write; nothing is written after it.
    error: Option<io::Error>,
    /// Held while a message is written: an interrupted process ends with a complete one.
    incomplete: Option<signals::Deferred>,
    selection: Selection,
    filter: Option<Tracker<'p>>,
    queue: &'q QueueOf<'p, R>,
    batch: Batch<'p>,
    has_workers: bool,
    /// Renders large messages, and without workers all others too.
    renderer: R::Renderer,
    rendered: Rendered<PartOf<'p, R>>,
    summary: Summary,
}

impl<'q, 'p, R: Report<'p>> Reader<'q, 'p, R> {
    fn new(input: CaptureInput<'p>, report: &'q mut R, out: &'q mut Output, queue: &'q QueueOf<'p, R>) -> Self {
        let CaptureInput { mut captures, catalog, options, keys, selection, filter, jobs, early_damage, mut on_damage } =
            input;
        early_damage.iter().for_each(&mut on_damage);
        let mut input_errors = early_damage.len() as u64;
        let start = loop {
            match captures.peek_time() {
                Ok(start) => break start,
                Err(damage) => on_damage(&damage),
            }
            input_errors += 1;
        };
        if let Some(start) = start {
            report.start(start);
        }
        let mut collector = Collector::new(report, out, queue, selection, filter, jobs.get() > 1);
        collector.summary.input_errors = input_errors;
        let mut session = MessageReader::new(catalog, options, collector);
        session.use_names(captures.names().clone());
        session.use_overlap(captures.overlap());
        session.use_keys(keys);
        if captures.may_have_secrets() {
            session.expect_keys();
        }
        Self { captures, session, on_damage, start }
    }

    fn sink(&mut self) -> &mut Collector<'q, 'p, R> {
        self.session.sink()
    }

    fn run(mut self) -> io::Result<Summary> {
        let is_live = self.captures.length().is_none();
        while self.sink().wants_more() {
            if is_live && !self.captures.is_ready() {
                // Everything that has arrived is visible before waiting for more.
                self.sink().settle();
                self.sink().flush();
            }
            match &self.captures.next() {
                Ok(Some(packet)) => self.session.packet(packet),
                Ok(None) => break,
                Err(damage) => {
                    (self.on_damage)(damage);
                    self.session.sink().summary.input_errors += 1;
                }
            }
        }
        for secrets in self.captures.last_secrets() {
            self.session.learn(secrets);
        }
        self.session.finish();
        let summary = self.sink().finish()?;
        let (packets, streams, tls) = (self.session.packets(), *self.session.streams(), self.session.tls());
        let (messages, proxies) = (self.session.counters(), self.session.proxies());
        let drops = self.captures.drops();
        let collector = self.session.sink();
        let (stopped_early, unavailable) = (!collector.wants_more(), collector.selection.missing());
        let no_match = collector.filter.as_ref().and_then(|tracker| tracker.matcher.explain_no_match());
        let no_match = no_match.filter(|_| messages.messages > 0);
        let start = self.start;
        Ok(Summary {
            start,
            packets,
            streams,
            messages,
            tls,
            proxies,
            drops,
            stopped_early,
            unavailable,
            no_match,
            ..summary
        })
    }
}

impl<'q, 'p, R: Report<'p>> Collector<'q, 'p, R> {
    fn new(
        report: &'q mut R,
        out: &'q mut Output,
        queue: &'q QueueOf<'p, R>,
        selection: Selection,
        filter: Option<Matcher<'p>>,
        has_workers: bool,
    ) -> Self {
        let renderer = report.renderer();
        Self {
            report,
            out,
            error: None,
            incomplete: None,
            selection,
            filter: filter.map(Tracker::new),
            queue,
            batch: Batch::default(),
            has_workers,
            renderer,
            rendered: Rendered::default(),
            summary: Summary::default(),
        }
    }

    /// Writes everything that is left.
    fn finish(&mut self) -> io::Result<Summary> {
        self.settle();
        if self.error.is_none() {
            self.error = self.report.finish(self.out).err();
        }
        self.flush();
        self.error.take().map_or_else(|| Ok(std::mem::take(&mut self.summary)), Err)
    }

    fn event(&mut self, event: &Event) {
        match event {
            Event::Unanswered(request, reason, time) => self.unanswered(*request, *reason, *time),
            Event::Connection(event) => self.connection(event),
        }
    }

    fn wants_more(&self) -> bool {
        !self.selection.is_done() && !self.report.is_done() && self.error.is_none() && !self.queue.has_failed()
    }

    /// Passes the current batch to the workers, and merges finished results.
    fn submit(&mut self) {
        while self.queue.is_full() && !self.queue.has_failed() {
            self.merge(true);
        }
        let batch = std::mem::take(&mut self.batch);
        self.batch = self.queue.push(batch);
        self.merge(false);
    }

    fn merge(&mut self, may_wait: bool) {
        for mut rendered in self.queue.pop(may_wait) {
            self.merge_one(&mut rendered);
            rendered.is_complete = false;
            self.queue.recycle(rendered);
        }
    }

    fn merge_one(&mut self, rendered: &mut Rendered<PartOf<'p, R>>) {
        self.summary.faulty += std::mem::take(&mut rendered.faulty);
        self.summary.limited += std::mem::take(&mut rendered.limited);
        if self.error.is_none() {
            self.incomplete.get_or_insert_with(signals::defer);
            self.error = self.report.merge(&mut rendered.part, self.out).err();
        }
        if rendered.is_complete && self.incomplete.is_some() {
            // A buffered rest of the message would be lost with the process.
            self.flush();
            self.incomplete = None;
        }
    }

    /// Flushes everything that was written.
    fn flush(&mut self) {
        if self.error.is_none() {
            self.error = self.out.flush().err();
        }
    }

    /// Merges everything that has arrived so far.
    fn settle(&mut self) {
        if !self.batch.is_empty() {
            self.submit();
        }
        while !self.queue.is_empty() && !self.queue.has_failed() {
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
        // Responses may need what the filter finds out about requests that aren't selected.
        let known = match &mut self.filter {
            Some(tracker) => tracker.message(message),
            None => Some(Conditions::default()),
        };
        let is_selected = self.selection.includes(message.index);
        let Some(known) = known.filter(|_| is_selected) else { return };
        let is_copied = self.has_workers && message.frame.len() <= MAX_COPIED;
        // Messages must be counted in order.
        if (!is_copied || self.selection.is_counted())
            && let Some(tracker) = &mut self.filter
            && !tracker.matcher.matches(message, known)
        {
            return;
        }
        self.selection.count();
        if self.has_workers {
            if is_copied {
                self.batch.push(message, known);
                if self.batch.is_full() {
                    self.submit();
                }
                return;
            }
            self.settle();
        }
        let Self { report, out, error, incomplete, rendered, .. } = self;
        let mut flush = |part: &mut PartOf<'p, R>| {
            if part.size() >= LARGE && error.is_none() {
                incomplete.get_or_insert_with(signals::defer);
                *error = report.merge(part, out).err();
            }
        };
        let tally = self.renderer.message(message, &mut rendered.part, &mut flush);
        rendered.count(tally);
        if self.has_workers || self.incomplete.is_some() || self.rendered.part.size() >= LARGE {
            self.settle();
        }
    }

    fn request_tag(&mut self) -> u64 {
        self.filter.as_ref().map_or(0, |tracker| tracker.tag)
    }

    fn unanswered(&mut self, request: u64, reason: Unanswered, time: Time) {
        if !self.wants_more() {
            return;
        }
        if self.has_workers {
            self.batch.push_unanswered(request, reason, time);
            if self.batch.is_full() {
                self.submit();
            }
        } else {
            self.renderer.unanswered(request, reason, time, &mut self.rendered.part);
        }
    }

    fn comment(&mut self, _: u64, text: &str) {
        // Comments on packets without matching messages would only distract.
        if !self.wants_more() || self.filter.is_some() {
            return;
        }
        if self.has_workers {
            self.batch.push_comment(text);
        } else {
            self.renderer.comment(text, &mut self.rendered.part);
        }
    }

    fn connection(&mut self, event: &ConnectionEvent) {
        if let ConnectionEventKind::OtherProtocol { name, .. } = event.kind
            && name != Some(TLS)
        {
            // TLS is counted by the reason why it wasn't decrypted.
            self.summary.count_other(name.unwrap_or(UNKNOWN_PROTOCOL));
        }
        if !R::Renderer::NEEDS_CONNECTIONS || !self.wants_more() {
            return;
        }
        if self.has_workers {
            self.batch.push_connection(*event);
            if self.batch.is_full() {
                self.submit();
            }
        } else {
            self.renderer.connection(event, &mut self.rendered.part);
        }
    }
}
