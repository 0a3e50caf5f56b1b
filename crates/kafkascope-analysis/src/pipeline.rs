//! From captures to output, on all cores.
//!
//! One thread reads packets, reassembles streams and pairs requests with responses. It copies the messages into
//! batches, which worker threads render; the results are merged in capture order. What a command does with messages is
//! a [`Report`]. The output doesn't depend on the number of threads, and memory is bounded: a fixed number of batches
//! is in flight, and a large result waits for its turn before it grows further.

mod batch;
mod coverage;
mod filtering;
mod selection;

use std::io;
use std::num::NonZeroUsize;

use kafkascope_base::time::Time;
use kafkascope_protocol::dissect::FaultSummary;
use kafkascope_protocol::protocol::Catalog;
use kafkascope_traffic::capture::{Captures, Damage, PacketCounters};
use kafkascope_traffic::conversation::{
    self, ConnectionEvent, ConnectionEventKind, Event, Message, MessageReader, MessageSink, ProxyCounters, TLS,
    Unanswered,
};
use kafkascope_traffic::stream::{self, KeyLog, TlsCounters};

use crate::filter::{Conditions, Matcher};
use crate::pool::{Feeder, Pool, Turn};
use batch::Batch;
use filtering::Tracker;
pub use selection::{Numbers, Selection};

/// What a command does with the messages of a capture.
pub trait Report<'p> {
    /// Does the work that can be done on any thread.
    type Renderer: Renderer<'p>;

    /// Called once, with the time of the first packet, before anything else.
    fn start(&mut self, time: Time) {
        let _ = time;
    }

    /// Creates the renderer of one thread.
    fn renderer(&self) -> Self::Renderer;

    /// Adds rendered messages, in capture order.
    fn merge(&mut self, part: &mut <Self::Renderer as Renderer<'p>>::Part) -> io::Result<()>;

    /// Called when everything that was merged ends with a complete message.
    fn flush(&mut self) -> io::Result<()> {
        Ok(())
    }

    /// Whether the rest of the capture isn't needed.
    fn is_done(&self) -> bool {
        false
    }

    /// Called once, after everything was merged.
    fn finish(&mut self) -> io::Result<()> {
        Ok(())
    }
}

/// Renders messages on one thread.
pub trait Renderer<'p>: Send {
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

    /// Renders what happened between messages. Filters and selections don't apply. A request without a response was
    /// passed to [`Renderer::message`] before if it was selected, maybe on another thread.
    fn event(&mut self, event: &Event, part: &mut Self::Part) {
        let _ = (event, part);
    }

    /// Renders the comment of a packet.
    fn comment(&mut self, text: &str, part: &mut Self::Part) {
        let _ = (text, part);
    }
}

/// What a capture consists of, in any representation of its messages.
#[derive(Debug)]
pub enum Item<M> {
    Message(M),
    Event(Event),
    /// The comment of a packet.
    Comment(Box<str>),
}

/// Rendered messages.
pub trait Part: Default + Send {
    /// Approximate size in memory.
    fn size(&self) -> usize;
}

impl Part for Vec<u8> {
    fn size(&self) -> usize {
        self.len()
    }
}

/// Where messages come from.
pub enum Input<'a, 'p> {
    Captures(Box<CaptureInput<'p>>),
    Messages(MessageInput<'a, 'p>),
}

impl Input<'_, '_> {
    /// Only messages that match a filter are processed.
    pub fn is_filtered(&self) -> bool {
        matches!(self, Self::Captures(input) if input.filter.is_some())
    }
}

/// Messages that were found before, to be processed again.
pub struct MessageInput<'a, 'p> {
    /// Time of the first packet.
    pub start: Option<Time>,
    /// What else happened, each with the number of the next message.
    pub events: Vec<(u64, Event)>,
    /// Threads that render.
    pub jobs: NonZeroUsize,
    /// Passes messages to a function, in order, until it returns false.
    pub read: Box<MessageSource<'a, 'p>>,
}

pub(crate) type MessageSource<'a, 'p> = dyn FnOnce(&mut dyn FnMut(&Message<'_, 'p>) -> bool) + 'a;

/// Captures to read, and how.
pub struct CaptureInput<'p> {
    pub captures: Captures,
    pub catalog: &'p Catalog,
    pub options: conversation::Options,
    pub keys: KeyLog,
    pub selection: Selection,
    /// Selects messages by their properties and contents.
    pub filter: Option<Matcher<'p>>,
    /// Threads that render.
    pub jobs: NonZeroUsize,
    /// Damage that the caller found when it looked for the first packet.
    pub early_damage: Vec<Damage>,
    /// Called for each damaged region of a capture.
    pub on_damage: Box<dyn FnMut(&Damage) + 'p>,
}

/// Counters for the closing summary.
#[derive(Debug, Default)]
pub struct Summary {
    /// The time of the first packet.
    pub start: Option<Time>,
    pub packets: PacketCounters,
    pub streams: stream::Counters,
    pub messages: conversation::Counters,
    pub tls: TlsCounters,
    pub proxies: ProxyCounters,
    /// Packets that the capturing program dropped.
    pub drops: u64,
    /// Reports of damaged or truncated captures.
    pub input_errors: u64,
    /// Messages with faults.
    pub faulty: u64,
    /// Messages that were rendered in part because of a limit.
    pub limited: u64,
    /// Connections by protocol that are not Kafka.
    pub other_protocols: Vec<(&'static str, u64)>,
    /// The captures were not read to their end, because all selected messages were found.
    pub stopped_early: bool,
    /// Describes the selected messages that the captures don't have.
    pub unavailable: Option<String>,
    /// Why the filter matched nothing, if it didn't.
    pub no_match: Option<String>,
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
pub const LARGE: usize = 1 << 20;
/// Larger messages are rendered by the reading thread, from the connection's own buffer.
const MAX_COPIED: usize = 4 << 20;
/// Name of protocols that are not recognized.
pub const UNKNOWN_PROTOCOL: &str = "unrecognized";

/// Reads messages and adds them to a report.
///
/// # Errors
/// When the report can't be written.
pub fn run<'p, R: Report<'p>>(input: Input<'_, 'p>, report: &mut R) -> io::Result<Summary> {
    match input {
        Input::Captures(input) => {
            let pool = &Pool::new(input.jobs, Feeder::Busy);
            let mut reader = Reader::new(*input, report, pool);
            pool.run(reader.sink().workers(), || reader.run())
        }
        Input::Messages(MessageInput { start, events, jobs, read }) => {
            if let Some(start) = start {
                report.start(start);
            }
            let pool = &Pool::new(jobs, Feeder::Busy);
            let mut collector = Collector::new(report, pool, Selection::new(Vec::new(), None), None);
            pool.run(collector.workers(), || {
                let mut events = events.into_iter().peekable();
                read(&mut |message| {
                    while let Some((_, event)) = events.next_if(|(before, _)| *before <= message.index) {
                        collector.event(event);
                    }
                    collector.message(message);
                    collector.wants_more()
                });
                events.for_each(|(_, event)| collector.event(event));
                collector.finish()
            })
        }
    }
}

/// Returns the work of one thread: rendering a batch.
fn worker<'p, R: Renderer<'p>>(
    pool: &Pool<Batch<'p>, Rendered<R::Part>>,
    mut renderer: R,
    mut filter: Option<Matcher<'p>>,
) -> impl FnMut(Turn, &mut Batch<'p>) -> Rendered<R::Part> + Send {
    move |turn, batch| {
        let mut result = pool.spare_part();
        let mut flush = |part: &mut R::Part| {
            if part.size() >= LARGE {
                let mut full = pool.spare_part();
                std::mem::swap(&mut full.part, part);
                pool.submit_result(turn, full);
            }
        };
        for item in batch.items() {
            match item {
                Item::Message(stored) => {
                    let Some(message) = &batch.message(stored) else { continue };
                    if filter.as_mut().is_some_and(|filter| !filter.matches(message, stored.known)) {
                        continue;
                    }
                    let tally = renderer.message(message, &mut result.part, &mut flush);
                    result.count(tally);
                }
                Item::Event(event) => renderer.event(event, &mut result.part),
                Item::Comment(text) => renderer.comment(text, &mut result.part),
            }
            flush(&mut result.part);
        }
        batch.clear();
        result.is_complete = true;
        result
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
type PoolOf<'p, R> = Pool<Batch<'p>, Rendered<PartOf<'p, R>>>;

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
    /// The first failed write; nothing is written after it.
    error: Option<io::Error>,
    /// Only a part of the last message was merged.
    is_incomplete: bool,
    selection: Selection,
    filter: Option<Tracker<'p>>,
    pool: &'q PoolOf<'p, R>,
    batch: Batch<'p>,
    has_workers: bool,
    /// Renders large messages, and without workers all others too.
    renderer: R::Renderer,
    rendered: Rendered<PartOf<'p, R>>,
    summary: Summary,
}

impl<'q, 'p, R: Report<'p>> Reader<'q, 'p, R> {
    fn new(input: CaptureInput<'p>, report: &'q mut R, pool: &'q PoolOf<'p, R>) -> Self {
        let CaptureInput {
            mut captures, catalog, options, keys, selection, filter, early_damage, mut on_damage, ..
        } = input;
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
        let mut collector = Collector::new(report, pool, selection, filter);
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
    fn new(report: &'q mut R, pool: &'q PoolOf<'p, R>, selection: Selection, filter: Option<Matcher<'p>>) -> Self {
        let renderer = report.renderer();
        Self {
            report,
            error: None,
            is_incomplete: false,
            selection,
            filter: filter.map(Tracker::new),
            pool,
            batch: Batch::default(),
            has_workers: pool.workers() > 0,
            renderer,
            rendered: Rendered::default(),
            summary: Summary::default(),
        }
    }

    /// Writes everything that is left.
    fn finish(&mut self) -> io::Result<Summary> {
        self.settle();
        if self.error.is_none() {
            self.error = self.report.finish().err();
        }
        self.flush();
        self.error.take().map_or_else(|| Ok(std::mem::take(&mut self.summary)), Err)
    }

    /// The work of each thread of the pool.
    fn workers(&self) -> Vec<impl FnMut(Turn, &mut Batch<'p>) -> Rendered<PartOf<'p, R>> + Send + use<'q, 'p, R>> {
        let filter = || self.filter.as_ref().map(|tracker| tracker.matcher.for_thread());
        (0..self.pool.workers()).map(|_| worker(self.pool, self.report.renderer(), filter())).collect()
    }

    fn event(&mut self, event: Event) {
        if !self.wants_more() {
            return;
        }
        if self.has_workers {
            self.batch.push(Item::Event(event));
            if self.batch.is_full() {
                self.submit();
            }
        } else {
            self.renderer.event(&event, &mut self.rendered.part);
        }
    }

    fn wants_more(&self) -> bool {
        !self.selection.is_done() && !self.report.is_done() && self.error.is_none() && !self.pool.has_failed()
    }

    /// Passes the current batch to the workers, and merges finished results.
    fn submit(&mut self) {
        while self.pool.is_full() && !self.pool.has_failed() {
            self.merge(true);
        }
        let batch = std::mem::take(&mut self.batch);
        self.batch = self.pool.push(batch);
        self.merge(false);
    }

    fn merge(&mut self, may_wait: bool) {
        for mut rendered in self.pool.pop(may_wait) {
            self.merge_one(&mut rendered);
            rendered.is_complete = false;
            self.pool.recycle(rendered);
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
    fn settle(&mut self) {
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
                self.batch.push_message(message, known);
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
        let tally = self.renderer.message(message, &mut rendered.part, &mut flush);
        rendered.count(tally);
        if self.has_workers || self.is_incomplete || self.rendered.part.size() >= LARGE {
            self.settle();
        }
    }

    fn request_tag(&mut self) -> u64 {
        self.filter.as_ref().map_or(0, |tracker| tracker.tag)
    }

    fn unanswered(&mut self, request: u64, reason: Unanswered, time: Time) {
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
        self.event(Event::Connection(*event));
    }
}
