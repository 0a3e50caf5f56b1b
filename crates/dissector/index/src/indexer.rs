//! Filling the index from captures.

use std::collections::VecDeque;
use std::sync::Arc;
use std::sync::atomic::{AtomicBool, Ordering};
use std::sync::mpsc::{Receiver, RecvTimeoutError, channel};
use std::thread;
use std::time::Duration;

use foldhash::{HashMap, HashMapExt, HashSet, HashSetExt};
use kafkascope_base::threads;
use kafkascope_base::time::Time;
use kafkascope_pipeline::pool::{Feeder, Pool};
use kafkascope_pipeline::{Count, Countdown};
use kafkascope_protocol::dissect::{DecodeContext, Marks, MessageLayout, TopicNames};
use kafkascope_protocol::protocol::{ApiKey, Plan, Side};
use kafkascope_query::exchange::has_acks_0;
use kafkascope_traffic::capture::{Captures, CommentsAt, Flow, Pace, Packet, Source, Spool};
use kafkascope_traffic::conversation::{
    ConnectionEvent, Envelope, Event, Message, MessageKind, MessageReader, MessageSink, OpenRequests, Options,
    Unanswered,
};
use kafkascope_traffic::pcapng::PacketBuilder;
use kafkascope_traffic::reading::{PacketSink, Reading, Step};
use kafkascope_traffic::stream::{ConnectionId, KeyLog, Traced};
use kafkascope_traffic::topic_sources;

use super::catch_up::CatchUp;
use super::checker::{CheckedPage, Checker, UncheckedPage};
use super::entry::{Endpoints, Entry, MessageType, Record};
use super::forgetting::{Boundary, Forgotten, Schedule};
use super::message_index::{MessageIndex, PacketComments};
use super::page::Page;

/// Reads captures and adds their messages to an index.
pub struct Indexer<'i, 'p> {
    reading: Reading<'p, Writer<'i, 'p>>,
    /// Set if only the latest packets can be read again.
    schedule: Option<Schedule>,
    /// A request, and the number of bytes that had arrived before it. It is served when those have been read.
    catch_up: Option<(CatchUp, u64)>,
    queued: Box<dyn Fn() -> Queued + Send + 'i>,
}

/// The bytes of a live capture that were queued for the indexer.
#[derive(Debug, Clone, Copy, Default)]
pub struct Queued {
    pub arrived: u64,
    /// How many of them it hasn't read yet.
    pub waiting: u64,
}

/// With this many bytes waiting, other work gives way to the indexer.
const PILE: u64 = 4 << 20;

impl<'i, 'p> Indexer<'i, 'p> {
    /// Creates an indexer for an empty index. The captures must have been opened with
    /// [`Reread::Yes`](kafkascope_traffic::capture::Reread).
    pub fn new(index: &'i MessageIndex<'p>, captures: Captures, options: Options) -> Self {
        let mut session = MessageReader::new(index.catalog(), options.clone(), Writer::new(index));
        session.trace();
        index.packets_mut().are_generated = captures.have_comment(PacketBuilder::COMMENT);
        let mut sources = captures.sources();
        let capacity = sources.iter().find_map(Source::capacity);
        let mut state = index.state_mut();
        state.captures = sources.len();
        state.options = options;
        // Data that the captures don't contain literally goes to temporary files, so that it can be read again.
        let mut add_spool = |name| match Spool::derived_from(&captures.sources()) {
            Ok(spool) => {
                sources.push(spool.source(name));
                Some((spool, sources.len() as u16 - 1))
            }
            Err(error) => {
                state.status.errors.push(format!("cannot store {name}: {error}"));
                None
            }
        };
        if let Some((spool, source)) = add_spool("reassembled IP fragments") {
            session.keep_datagrams(spool, source);
        }
        if let Some((spool, source)) = add_spool("decrypted TLS data") {
            session.keep_plaintext(spool, source);
        }
        state.sources = sources.into();
        state.names = captures.names().clone();
        state.status.input = captures.description();
        state.status.total = captures.length();
        state.status.opened = true;
        drop(state);
        let stored = topic_sources::stored(&captures);
        let schedule = capacity.map(Schedule::new);
        let queued = Box::new(Queued::default);
        Self { reading: Reading::new(captures, session), schedule, catch_up: None, queued }.with_topics(&stored)
    }

    /// Says how to find out what waits before the capture, so that catching up includes it.
    #[must_use]
    pub fn with_queue(self, queued: impl Fn() -> Queued + Send + 'i) -> Self {
        Self { queued: Box::new(queued), ..self }
    }

    /// Decrypts TLS connections with secrets from a key log, which may still be growing.
    #[must_use]
    pub fn with_keys(mut self, keys: KeyLog) -> Self {
        self.reading.messages.use_keys(keys);
        self
    }

    /// Starts with these names of topics, instead of those that are stored in the captures.
    #[must_use]
    pub fn with_topics(mut self, topics: &TopicNames) -> Self {
        self.reading.messages.use_topics(topics);
        self.reading.messages.sink().index.state_mut().given_topics = topics.changed_since(0);
        self
    }

    /// Ends the input after some messages.
    #[must_use]
    pub fn with_count(mut self, count: Option<Count<'p>>) -> Self {
        self.reading.messages.sink().count = count;
        self
    }

    /// Runs until the captures end or `stop` is set. A pipe without data delays the latter, unless it was opened with the
    /// same flag.
    pub fn run(mut self, stop: &AtomicBool) {
        let index = self.reading.messages.sink().index;
        let pool = Arc::new(PagePool::new(index.jobs(), Feeder::Busy));
        let worker = |_| {
            let mut checker = Checker::new(index);
            move |_, page: &mut UncheckedPage| checker.pack(page)
        };
        self.reading.messages.sink().pool = (pool.workers() > 0).then(|| Arc::clone(&pool));
        let paces = self.reading.captures.paces();
        thread::scope(|scope| {
            let (_reading, has_ended) = channel();
            if !paces.is_empty() {
                threads::spawn_scoped(scope, move || publish_stall(index, &paces, &has_ended));
            }
            pool.run((0..pool.workers()).map(worker).collect(), || self.read(stop));
        });
    }

    fn read(&mut self, stop: &AtomicBool) {
        let index = self.reading.messages.sink().index;
        let mut packets = 0_u64;
        let mut is_idle = false;
        while !stop.load(Ordering::Relaxed) && !self.reading.messages.sink().has_failed() {
            let done = self.reading.step();
            if std::mem::take(&mut is_idle) {
                index.end_idleness();
            }
            match done {
                Step::Packet if packets.is_multiple_of(PACKETS_PER_UPDATE) => self.publish(false),
                Step::Packet => {}
                Step::Waiting { .. } => is_idle = self.prepare_to_wait(true),
                Step::Quiet => is_idle = self.prepare_to_wait(false),
                Step::Damage(damage) => index.state_mut().status.errors.push(damage.to_string()),
                Step::End => break,
            }
            if self.schedule.as_ref().is_some_and(|schedule| schedule.is_due(self.reading.captures.offset())) {
                self.end_part();
            }
            packets += 1;
            if self.reading.messages.sink().has_reached_count() {
                index.state_mut().status.stopped_early = true;
                break;
            }
        }
        if stop.load(Ordering::Relaxed) || self.reading.is_at_limit() {
            index.state_mut().status.stopped_early = true;
        }
        self.reading.finish();
        let now = self.reading.messages.now();
        self.reading.messages.sink().open = Arc::new(OpenRequests { now, ..OpenRequests::default() });
        let spans = self.reading.messages.take_spans();
        self.reading.messages.sink().index.state_mut().transports.spans = spans.into();
        self.reading.messages.sink().publish(true);
        self.update_status(true);
    }

    /// Shows readers all that there is. Returns whether nothing more can come of the packets so far.
    fn prepare_to_wait(&mut self, has_news: bool) -> bool {
        let waiting = (self.queued)().waiting;
        let offset = self.reading.captures.offset();
        let served = self.catch_up.take_if(|(_, end)| waiting == 0 || offset >= *end).map(|(request, _)| request);
        if served.is_some() {
            self.reading.stop_waiting();
        }
        if has_news || served.is_some() {
            // While packets pile up, waiting for the other threads after each read would only add to the pile.
            self.publish(waiting < PILE || served.is_some());
        }
        let is_idle = waiting == 0 && self.reading.is_idle();
        let next = self.reading.messages.sink().index.answer_catch_up(served, is_idle);
        if next != self.catch_up.map(|(request, _)| request) {
            self.catch_up = next.map(|request| (request, (self.queued)().arrived));
        }
        is_idle
    }

    /// See [`Writer::publish`].
    fn publish(&mut self, all: bool) {
        let is_behind = (self.queued)().waiting >= PILE;
        self.reading.messages.sink().index.indexing.update(is_behind);
        self.reading.messages.sink().publish(all);
        self.update_status(false);
    }

    /// Notes how far the index has got, and forgets the oldest part of it.
    #[cold]
    fn end_part(&mut self) {
        self.reading.messages.sink().publish(true);
        self.update_status(false);
        let writer = self.reading.messages.sink();
        let boundary = writer.boundary();
        if let Some(oldest) = self.schedule.as_mut().and_then(|schedule| schedule.add(boundary)) {
            writer.forget(&oldest);
        }
    }

    fn update_status(&mut self, finished: bool) {
        let Reading { captures, messages, .. } = &mut self.reading;
        messages.notices(|writer, notice| writer.index.state_mut().transports.push_notice(notice));
        messages.transports(|writer, transport| writer.index.state_mut().transports.push(transport));
        let (packets, streams, tls) = (messages.packets(), *messages.streams(), messages.tls());
        let conversation = messages.counters();
        messages.sink().index.packets_mut().publish();
        let index = messages.sink().index;
        let mut state = index.state_mut();
        // Under the lock, so that no late name that the index has taken gets lost.
        messages.take_late_topics();
        let inferences = state.topics.inferences().or(messages.topics().inferences()).cloned();
        let groups = state.topics.fetch_groups().or(messages.topics().fetch_groups()).cloned();
        state.topics = messages.topics().clone().with_inferences(inferences).with_fetch_groups(groups);
        let status = &mut state.status;
        (status.packets, status.streams, status.tls, status.conversation) = (packets, streams, tls, conversation);
        (status.bytes, status.drops) = (captures.offset(), captures.drops());
        status.input = captures.description();
        status.interrupted_pipes = captures.interrupted_pipes();
        status.payloads = messages.payloads();
        status.undecided = messages.undecided();
        messages.other_protocols().clone_into(&mut status.other_protocols);
        status.open_requests = Arc::clone(&messages.sink().open);
        status.finished = finished;
    }
}

/// Tells readers when a pipe has become a stream. The indexer can't: a pipe may stall within a packet or a compressed
/// block, where it is blocked. This ends with the first stall, so an idle pipe costs nothing.
fn publish_stall(index: &MessageIndex<'_>, paces: &[Pace], has_ended: &Receiver<()>) {
    const INTERVAL: Duration = Duration::from_millis(25);
    while has_ended.recv_timeout(INTERVAL) == Err(RecvTimeoutError::Timeout) {
        if paces.iter().any(Pace::is_stream) {
            index.state_mut().status.input.flow = Flow::Stream;
            return;
        }
    }
}

/// Full pages on their way to the other threads, and compressed ones on their way back.
type PagePool = Pool<UncheckedPage, CheckedPage>;

/// Packets between updates of the status.
const PACKETS_PER_UPDATE: u64 = 1024;

/// Identifies a message type: side, addresses of the plans for header and body, presence of the length prefix, assumed
/// version, whether it's a bare SASL token, marks, and context, which is large and mostly empty.
type TypeKey = (Side, usize, usize, bool, Option<i16>, bool, Marks, Option<Box<DecodeContext>>);

/// Captures have a few hundred message types. Beyond the limit, context is dropped, and with it the decoding of some
/// payloads.
const MAX_TYPES: usize = 1 << 14;

/// Adds messages to the index, a page at a time if they come quickly.
struct Writer<'i, 'p> {
    index: &'i MessageIndex<'p>,
    /// The last page, including messages that readers can't see yet.
    current: UncheckedPage,
    /// Carries the next full page to another thread.
    spare: UncheckedPage,
    /// Checks messages that aren't left to other threads.
    checker: Checker<'i, 'p>,
    /// Full pages, if there are other threads.
    pool: Option<Arc<PagePool>>,
    types: HashMap<TypeKey, u32>,
    /// Connections that the index has, each with a message in the last page that has any of its messages.
    connections: HashMap<ConnectionId, u64>,
    /// Streams with a message in the current page.
    marked: HashSet<(ConnectionId, Side)>,
    /// It becomes the countdown with the first packet.
    count: Option<Count<'p>>,
    countdown: Option<Box<Countdown<'p>>>,
    /// Packets whose comments wait for earlier messages.
    comments: VecDeque<(u64, CommentsAt)>,
    has_packets: bool,
    /// Without those that were answered since.
    open: Arc<OpenRequests>,
}

impl<'i, 'p> Writer<'i, 'p> {
    fn new(index: &'i MessageIndex<'p>) -> Self {
        let mut current = UncheckedPage::default();
        current.restart(1);
        let (types, connections) = (HashMap::new(), HashMap::new());
        Self {
            index,
            current,
            spare: UncheckedPage::default(),
            checker: Checker::new(index),
            pool: None,
            types,
            connections,
            marked: HashSet::new(),
            count: None,
            countdown: None,
            comments: VecDeque::new(),
            has_packets: false,
            open: Arc::default(),
        }
    }

    /// Makes messages visible to readers: all so far, or those that need no waiting for other threads.
    fn publish(&mut self, all: bool) {
        if let Some(pool) = &self.pool {
            self.add(pool.pop(false));
            while all && !pool.is_empty() {
                self.add(pool.pop(true));
            }
        }
        // The first messages are visible at once, even if few packets are Kafka. Later ones appear a page at a time.
        if !all && self.current.page.first() > 1 {
            return;
        }
        let faulty = self.checker.check(&mut self.current);
        let mut state = self.index.state_mut();
        state.status.faulty += faulty;
        state.extend_last_page(&self.current.page);
    }

    /// Queues the current page for compression, and starts the next one.
    fn finish_page(&mut self) {
        let end = self.current.page.end();
        if let Some(pool) = &self.pool {
            while pool.is_full() {
                self.add(pool.pop(true));
            }
            // A page that another core has used is slow to write to in small steps, so `current` stays on this thread.
            self.current.move_to(&mut self.spare);
            self.spare = pool.push(std::mem::take(&mut self.spare));
            self.add(pool.pop(false));
        } else {
            let page = self.checker.pack(&mut self.current);
            self.add(vec![page]);
        }
        self.current.restart(end);
        self.marked.clear();
    }

    /// Adds the next compressed pages to the index.
    fn add(&self, pages: Vec<CheckedPage>) {
        for CheckedPage { page, faulty } in pages {
            let mut state = self.index.state_mut();
            state.status.faulty += faulty;
            state.last_page = Arc::new(Page::new(page.end()));
            state.pages.push(page);
        }
    }

    /// The end of what was published.
    fn boundary(&self) -> Boundary {
        let messages = self.index.len();
        let store = self.index.packets();
        let until = store.last_time();
        Boundary { forgotten: Forgotten { messages, packets: store.visible, until }, counts: store.counts() }
    }

    fn forget(&mut self, Boundary { forgotten, counts }: &Boundary) {
        let mut state = self.index.state_mut();
        state.forget(*forgotten);
        let first_kept = state.pages.first().map_or(state.last_page.first(), |page| page.first);
        self.connections.retain(|_, message| *message >= first_kept);
        let is_kept = |connection: &ConnectionId| self.connections.contains_key(connection);
        state.connections.retain(|connection, _| is_kept(connection));
        state.client_ids.retain(|connection, _| is_kept(connection));
        drop(state);
        self.index.packets_mut().forget(forgotten, counts, is_kept);
    }

    /// Returns true if another thread panicked, so that pages are missing.
    fn has_failed(&self) -> bool {
        self.pool.as_ref().is_some_and(|pool| pool.is_closed())
    }

    fn end_wait(&mut self, request: u64) {
        if self.open.waits.contains_key(&request) {
            Arc::make_mut(&mut self.open).waits.remove(&request);
        }
    }

    fn has_reached_count(&self) -> bool {
        self.countdown.as_ref().is_some_and(|countdown| countdown.is_done())
    }

    fn message_type(&mut self, message: &Message<'_, 'p>) -> u32 {
        let MessageLayout { side, header, body, has_size: sized, truncated: _, ref context, marks } = message.layout;
        let marks = marks.with_proxy_time(None);
        let context = Some(context).filter(|context| !context.is_empty() && self.types.len() < MAX_TYPES);
        let address = |plan: Option<&Plan>| plan.map_or(0, |plan| std::ptr::from_ref(plan).addr());
        let is_token = message.kind == MessageKind::SaslToken;
        let boxed = context.map(|context| Box::new(*context));
        let key = (side, address(header), address(body), sized, message.assumed_version, is_token, marks, boxed);
        let next = self.types.len() as u32;
        *self.types.entry(key).or_insert_with(|| {
            let layout =
                MessageLayout { truncated: 0, context: context.copied().unwrap_or_default(), marks, ..message.layout };
            self.index.state_mut().types.push(MessageType { layout, assumed: message.assumed_version, is_token });
            next
        })
    }
}

impl<'p> PacketSink<'p> for Writer<'_, 'p> {
    fn packet(&mut self, packet: &Packet<'_>) {
        if !self.has_packets {
            self.has_packets = true;
            self.index.state_mut().status.first = Some(packet.time);
            self.countdown = self.count.take().map(|count| Box::new(Countdown::new(count, packet.time)));
        }
        self.comments.extend(packet.comments_at().map(|place| (packet.number, place)));
    }

    fn follows_open_requests(&self) -> bool {
        true
    }

    fn open_requests(&mut self, open: OpenRequests) {
        self.open = Arc::new(open);
    }
}

impl<'p> MessageSink<'p> for Writer<'_, 'p> {
    fn message(&mut self, message: &Message<'_, 'p>) {
        if let Some(countdown) = &mut self.countdown {
            if countdown.is_done() {
                return;
            }
            countdown.add(message);
        }
        let Envelope { connection, client, broker, tls, .. } = message.envelope;
        let is_first_in_page = self.marked.insert((connection, message.side()));
        if is_first_in_page && self.connections.insert(connection, message.index).is_none() {
            self.index.state_mut().connections.insert(connection, Endpoints { client, broker, tls });
        }
        let is_unmatched = message.request.is_none() && message.side() == Side::Response;
        if (is_unmatched || message.kind == MessageKind::SaslToken)
            && let Some(id) = message.client_id()
        {
            self.index.state_mut().client_ids.entry(connection).or_insert_with(|| id.for_storage().into());
        }
        if message.unmasked.is_some() {
            self.index.state_mut().echoes.insert(message.index, message.masked_echoes());
        }
        if let Some(answered) = message.request {
            self.end_wait(answered.request);
        }
        if has_acks_0(message) {
            self.index.state_mut().set_not_requested(message.index);
        }
        let entry = Entry {
            index: message.index,
            time: message.time,
            connection,
            side: message.side(),
            key: message.layout.body.and_then(|plan| plan.api_key).map(ApiKey),
            request: message.request.map(|exchange| exchange.request),
            wait: message.request.and_then(|exchange| exchange.wait),
            timing: message.request.map_or_default(|exchange| exchange.timing),
            is_out_of_order: message.request.is_some_and(|exchange| exchange.is_out_of_order),
            expected_correlation: message.expected_correlation,
            unanswered: None,
            size: message.size(),
            missing: message.missing,
            inferred: message.inferred,
            has_faults: false,
            has_errors: false,
        };
        if is_first_in_page {
            self.index.packets_mut().mark((connection, entry.side), message.stream_offset, message.index);
        }
        let message_type = self.message_type(message);
        let (frame_length, proxy_time) = (message.frame.len() as u64, message.proxy_time());
        let record = Record {
            entry,
            message_type,
            stream_offset: message.stream_offset,
            frame_length,
            proxy_time,
            chunks_end: 0,
            is_request_forgotten: false,
        };
        self.current.push(record, message, &mut self.checker);
        if self.current.page.is_full() {
            self.finish_page();
        }
    }

    fn request_tag(&mut self) -> u64 {
        self.countdown.as_ref().map_or(0, |countdown| countdown.request_tag())
    }

    fn unanswered(&mut self, request: u64, reason: Unanswered, time: Time) {
        // The packet that has reached the count may have further requests, which were left out.
        if self.has_reached_count() && request >= self.current.page.end() {
            return;
        }
        self.end_wait(request);
        let mut state = self.index.state_mut();
        state.set_unanswered(request, reason);
        state.events.push(self.current.page.end(), Event::Unanswered(request, reason, time));
    }

    fn comment(&mut self, number: u64, _: &str) {
        while let Some((packet, place)) = self.comments.pop_front_if(|(packet, _)| *packet <= number) {
            self.index.state_mut().comments.push(PacketComments { packet, before: self.current.page.end(), place });
        }
    }

    fn trace(&mut self, traced: Traced<'_>) {
        self.index.packets_mut().add(traced);
    }

    fn connection(&mut self, event: &ConnectionEvent) {
        self.index.state_mut().events.push(self.current.page.end(), Event::Connection(*event));
    }
}
