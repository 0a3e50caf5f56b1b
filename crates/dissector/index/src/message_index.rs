//! The index, shared by one writer and any number of readers.

use std::collections::{BTreeMap, VecDeque};
use std::num::NonZeroUsize;
use std::ops::Range;
use std::sync::{Arc, Mutex, PoisonError, RwLock, RwLockReadGuard, RwLockWriteGuard};

use foldhash::HashMap;
use kafkascope_base::cpu_priority::CpuPriority;
use kafkascope_base::time::Time;
use kafkascope_pipeline::Summary;
use kafkascope_protocol::dissect::{
    DecodeOptions, FetchGroups, GroupsByConnection, Inference, Inferences, TopicId, TopicNames,
};
use kafkascope_protocol::protocol::{Catalog, Side};
use kafkascope_query::exchange::Outcome;
use kafkascope_traffic::capture::{
    CommentsAt, Flow, InputDescription, Names, Notice, PacketCounters, PayloadCounters, Source, is_process_stamp,
};
use kafkascope_traffic::conversation::{self, Event, Message, OpenRequests, Standing, Unanswered, wire_size};
use kafkascope_traffic::stream::{self, ConnectionId, Spans, Transport};

use super::catch_up::CatchUps;
use super::entry::{Endpoints, Entry, MessageType};
use super::error::IndexError;
use super::events::EventLog;
use super::find::Wanted;
use super::forgetting::Forgotten;
use super::notifier::Notifier;
use super::packets::{MatchedConnections, PacketStore};
use super::page::{PackedPage, Page};
use super::read::{IndexedMessage, MessageBuffer, read_comments};
use super::transports::TransportLog;
use super::unanswered::{NoResponse, UnansweredRequests};
use crate::footprint::footprint;

/// Number of pages that stay unpacked, of up to 200 kB each.
const MAX_UNPACKED: usize = 24;
/// Responses to later requests on the same connection, after which no response is expected: brokers answer in order.
const MAX_LATER_RESPONSES: usize = 16;

/// All messages of a capture, by number.
#[derive(Debug)]
pub struct MessageIndex<'p> {
    catalog: &'p Catalog,
    state: RwLock<State<'p>>,
    /// It has its own lock, which is taken for each packet, and never together with the other one.
    packets: RwLock<PacketStore>,
    pub(super) matched: Mutex<MatchedConnections>,
    pub(super) catch_ups: Mutex<CatchUps>,
    /// Live traffic that isn't indexed in time is lost, whereas scans can wait.
    pub(super) indexing: CpuPriority,
    notifier: Notifier,
    jobs: Option<NonZeroUsize>,
    /// How much of a message is decoded to find its faults.
    pub(super) checking: DecodeOptions<'p>,
}

/// Locked while a page is unpacked, never while a file is read.
#[derive(Debug)]
pub(super) struct State<'p> {
    /// All pages but the last.
    pub(super) pages: Vec<PackedPage>,
    pub(super) last_page: Arc<Page>,
    /// The pages that were used last, the latest first. Neighboring messages are often read together, and several
    /// threads read at different places.
    unpacked: Mutex<VecDeque<Arc<Page>>>,
    unanswered: UnansweredRequests,
    pub(super) events: EventLog,
    pub(super) transports: TransportLog,
    pub(super) types: Vec<MessageType<'p>>,
    pub(super) connections: HashMap<ConnectionId, Endpoints>,
    /// The client ids of connections that have bare SASL tokens, or responses without a request.
    pub(super) client_ids: HashMap<ConnectionId, Arc<[u8]>>,
    /// Where messages repeat secrets, by their numbers. A message that is read again has no connection that knows these.
    pub(super) echoes: BTreeMap<u64, Vec<Range<usize>>>,
    /// In packet order.
    pub(super) comments: Vec<PacketComments>,
    pub(super) topics: TopicNames,
    /// See [`MessageIndex::inferred_from`].
    inferred_from: u64,
    groups_inferred_from: u64,
    /// The topics whose names were known before the first packet.
    pub(super) given_topics: Vec<TopicId>,
    pub(super) options: conversation::Options,
    pub(super) sources: Arc<[Source]>,
    /// How many of the sources are captures. They come first.
    pub(super) captures: usize,
    pub(super) names: Names,
    pub(super) status: Status,
    /// The first page may still contain some of these messages.
    forgotten: Forgotten,
}

/// A packet with comments.
#[derive(Debug, Clone, Copy)]
pub(super) struct PacketComments {
    pub(super) packet: u64,
    /// Number of the first message that is complete with this packet or a later one.
    pub(super) before: u64,
    pub(super) place: CommentsAt,
}

/// Progress and totals of indexing.
#[derive(Debug, Clone, Default, PartialEq, Eq)]
#[expect(clippy::struct_excessive_bools, reason = "each is a fact of its own about the input")]
pub struct Status {
    /// The captures are open. Opening waits for their first bytes.
    pub opened: bool,
    /// What kind of input is read.
    pub input: InputDescription,
    /// Packet totals.
    pub packets: PacketCounters,
    /// Anomalies in TCP streams.
    pub streams: stream::Counters,
    /// Message totals and anomalies.
    pub conversation: conversation::Counters,
    /// Number of capture bytes processed.
    pub bytes: u64,
    /// Size of the captures in bytes, for progress; `None` if it isn't known.
    pub total: Option<u64>,
    /// Packets dropped during capture, as reported so far.
    pub drops: u64,
    /// Time of the first packet.
    pub first: Option<Time>,
    /// The requests of live traffic that wait. Once it is finished, only its time is left, which is the end of the capture.
    pub open_requests: Arc<OpenRequests>,
    /// A process was asked for that the user wasn't permitted to see while capturing.
    pub has_hidden_processes: bool,
    /// Messages with decoding errors, except for those with missing bytes.
    pub faulty: u64,
    /// TLS totals.
    pub tls: stream::TlsCounters,
    /// The number of connections of each protocol other than Kafka and TLS.
    pub other_protocols: Vec<(&'static str, u64)>,
    /// Open connections whose protocol isn't known yet.
    pub undecided: u64,
    /// Empty and cut packets.
    pub payloads: PayloadCounters,
    /// Pipes that weren't read to their end, because the user stopped that.
    pub interrupted_pipes: u64,
    /// The input was ended because it had reached the [count](crate::Indexer::with_count), or the indexer was stopped.
    pub stopped_early: bool,
    /// No more messages will be added.
    pub finished: bool,
    /// Errors and warnings, one sentence each. They can contain any characters, including control characters.
    pub errors: Vec<String>,
}

impl Status {
    /// The totals so far, as the pipeline would report them.
    pub fn summary(&self) -> Summary {
        Summary {
            start: self.first,
            packets: self.packets,
            streams: self.streams,
            messages: self.conversation,
            tls: self.tls.clone(),
            drops: self.drops,
            other_protocols: self.other_protocols.clone(),
            undecided: self.undecided,
            payloads: self.payloads,
            interrupted_pipes: self.interrupted_pipes,
            stopped_early: self.stopped_early,
            has_hidden_processes: self.has_hidden_processes,
            input_errors: self.errors.len() as u64,
            ..Summary::default()
        }
    }

    /// Whether offsets in the input count decompressed bytes. Among complete files, only compressed ones have no total.
    pub fn is_decompressed(&self) -> bool {
        self.input.can_look_ahead() && self.total.is_none()
    }
}

/// Search direction.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum Step {
    /// Toward later messages.
    Forward,
    /// Toward earlier messages.
    Backward,
}

impl<'p> MessageIndex<'p> {
    /// Creates an empty index.
    pub fn new(catalog: &'p Catalog) -> Self {
        let state = State {
            pages: Vec::new(),
            unpacked: Mutex::default(),
            last_page: Arc::new(Page::new(1)),
            unanswered: UnansweredRequests::default(),
            events: EventLog::default(),
            transports: TransportLog::default(),
            types: Vec::new(),
            connections: HashMap::default(),
            client_ids: HashMap::default(),
            comments: Vec::new(),
            topics: TopicNames::default(),
            inferred_from: 0,
            groups_inferred_from: 0,
            given_topics: Vec::new(),
            echoes: BTreeMap::new(),
            options: conversation::Options::default(),
            sources: Arc::default(),
            captures: 0,
            names: Names::default(),
            status: Status::default(),
            forgotten: Forgotten::default(),
        };
        let (packets, matched) = Default::default();
        Self {
            catalog,
            state: RwLock::new(state),
            packets,
            matched,
            catch_ups: Mutex::default(),
            indexing: CpuPriority::default(),
            notifier: Notifier::default(),
            jobs: None,
            checking: DecodeOptions { internal_only: true, ..DecodeOptions::new(catalog) },
        }
    }

    /// Also knows the faults in records, up to this limit of decompression. By default, batches are verified, but not opened.
    #[must_use]
    pub fn with_record_check(self, max_inflate: Option<u32>) -> Self {
        Self { checking: DecodeOptions { max_inflate, ..DecodeOptions::new(self.catalog) }, ..self }
    }

    /// Sets the number of threads that build and search the index; by default one per core.
    #[must_use]
    pub fn with_jobs(self, jobs: Option<NonZeroUsize>) -> Self {
        Self { jobs, ..self }
    }

    pub fn jobs(&self) -> NonZeroUsize {
        self.jobs.or_else(|| std::thread::available_parallelism().ok()).unwrap_or(NonZeroUsize::MIN)
    }

    /// The catalog used to decode the messages.
    pub fn catalog(&self) -> &'p Catalog {
        self.catalog
    }

    /// The names of topics so far. They apply to all messages.
    pub fn topics(&self) -> TopicNames {
        self.state().topics.clone()
    }

    /// The topics whose names aren't from packets, but from the user or the comments of a capture.
    pub fn given_topics(&self) -> Vec<TopicId> {
        let state = self.state();
        let appended: Vec<TopicId> = state.names.appended_topics(0).into_iter().map(|(id, _)| id).collect();
        [state.given_topics.as_slice(), &state.topics.late_ids(), &appended].concat()
    }

    /// The number of messages from which the names of topics were last inferred.
    pub fn inferred_from(&self) -> u64 {
        self.state().inferred_from
    }

    /// Applies the names of topics that were inferred from the first `messages` to all messages.
    pub fn use_inferences(&self, inferences: Vec<Inference>, messages: u64) {
        let mut state = self.state_mut();
        state.inferred_from = messages;
        if inferences != state.topics.inferred() {
            state.topics = state.topics.clone().with_inferences(Some(Inferences::new(inferences)));
        }
    }

    /// The number of messages from which the groups of fetches were last inferred.
    pub fn groups_inferred_from(&self) -> u64 {
        self.state().groups_inferred_from
    }

    /// Applies the groups of fetches that were inferred from the first `messages` to all messages.
    pub fn use_fetch_groups(&self, groups: GroupsByConnection, messages: u64) {
        let mut state = self.state_mut();
        state.groups_inferred_from = messages;
        let is_new = state.topics.fetch_groups().map_or(!groups.is_empty(), |known| *known.by_connection() != groups);
        if is_new {
            state.topics = state.topics.clone().with_fetch_groups(Some(FetchGroups::new(groups)));
        }
    }

    /// Applies the late names of topics to all messages, even if the indexer is waiting or has ended.
    pub fn take_late_topics(&self) {
        if self.state().topics.has_late_names() {
            self.state_mut().topics.take_late_names();
        }
    }

    /// How its messages were found.
    pub fn options(&self) -> conversation::Options {
        self.state().options.clone()
    }

    /// The names of the hosts and interfaces in the captures.
    pub fn names(&self) -> Names {
        self.state().names.clone()
    }

    /// Notified of every change to the index. Other threads that work for the same waiting thread can use it too.
    pub fn notifier(&self) -> &Notifier {
        &self.notifier
    }

    /// Number of messages so far. They are numbered from 1. It includes those that were forgotten.
    pub fn len(&self) -> u64 {
        self.state().last_page.end() - 1
    }

    /// The oldest messages and packets, which it no longer has.
    pub fn forgotten(&self) -> Forgotten {
        self.state().forgotten
    }

    /// Whether data is missing because the folder for temporary files was full.
    pub fn is_out_of_space(&self) -> bool {
        self.state().sources.iter().any(Source::is_out_of_space)
    }

    /// The size of the temporary copy of an input that can be read only once.
    pub fn copy_size(&self) -> u64 {
        let state = self.state();
        let capacity = state.sources.first().and_then(Source::capacity).unwrap_or(u64::MAX);
        if state.status.input.can_be_read_again { 0 } else { state.status.bytes.min(capacity) }
    }

    /// Waits for a moment if the indexer has fallen behind live traffic. Long work on the messages calls this often.
    pub fn give_way(&self) {
        self.indexing.give_way();
    }

    /// Returns true if there are no messages yet.
    pub fn is_empty(&self) -> bool {
        self.len() == 0
    }

    /// The names of the captures, in the order of their numbers in the locations of messages.
    pub fn capture_names(&self) -> Vec<Arc<str>> {
        let state = self.state();
        state.sources.iter().take(state.captures).map(|source| source.name().into()).collect()
    }

    /// Progress and totals.
    pub fn status(&self) -> Status {
        let state = self.state();
        Status { has_hidden_processes: state.names.local_clients().was_hidden(), ..state.status.clone() }
    }

    /// Ends indexing with an error, for captures that can't be opened.
    pub fn fail(&self, error: String) {
        let status = &mut self.state_mut().status;
        status.errors.push(error);
        if status.input.flow == Flow::Opening {
            status.input.flow = Flow::Finite;
        }
        status.finished = true;
    }

    /// Reads a message from the capture. It borrows from the buffer until the next one is read.
    ///
    /// # Errors
    /// If there is no such message, or the capture no longer contains it.
    pub fn message<'s>(&self, index: u64, buffer: &'s mut MessageBuffer) -> Result<Message<'s, 'p>, IndexError> {
        let found = self.find(index)?;
        let sources = found.own_sources();
        let message = found.read(buffer);
        if let Some(source) = sources.iter().find(|source| source.take_modified()) {
            let error = format!("{} has changed since it was opened; what is shown may be wrong", source.name());
            self.state_mut().status.errors.push(error);
        }
        // Searches skip the messages that they can't read.
        if let Some((name, reason)) = sources.iter().find_map(|source| Some((source.name(), source.take_loss()?))) {
            self.state_mut().status.errors.push(format!("cannot read {name}: {reason}"));
        }
        message
    }

    /// Reads the bytes of a message after its first gap, which aren't part of its [frame](Message::frame).
    ///
    /// # Errors
    /// As [`MessageIndex::message`].
    pub fn bytes_after_gap(&self, index: u64) -> Result<Vec<u8>, IndexError> {
        self.find(index)?.read_after_gap()
    }

    /// Returns the properties of a message that are available without reading it.
    pub fn entry(&self, index: u64) -> Option<Entry> {
        let page = self.state().page_of_kept(index)?;
        page.get(index).map(|(record, _)| record.entry)
    }

    /// Why a request has no response, if that is known.
    pub fn unanswered(&self, request: u64) -> Option<Unanswered> {
        self.state().unanswered.get(request)
    }

    /// What has become of a request that has no response in the index, up to the time of `open`.
    pub fn outcome(&self, request: u64, open: &OpenRequests) -> Outcome {
        match open.waits.get(&request) {
            Some(&(reason, until)) => Outcome::Unanswered(reason, until),
            None => self.final_outcome(request),
        }
    }

    /// Whether the broker has [left a request without a response](Unanswered::is_unanswered) so far.
    pub fn is_unanswered(&self, request: u64) -> bool {
        let open = Arc::clone(&self.state().status.open_requests);
        self.outcome(request, &open).is_unanswered()
    }

    /// It is pending for as long as a response can come.
    pub(super) fn final_outcome(&self, request: u64) -> Outcome {
        let state = self.state();
        match state.unanswered.reason(request) {
            Some(NoResponse::NotRequested) => Outcome::NotRequested,
            Some(NoResponse::Unanswered(reason)) => Outcome::Unanswered(reason, Time::default()),
            None if request <= state.forgotten.messages => {
                Outcome::Unanswered(Unanswered::NotCaptured, Time::default())
            }
            None => Outcome::Pending,
        }
    }

    /// For how many nanoseconds a request has been waiting, at the time of `open` or at the end of the capture.
    pub fn age(&self, request: &Entry, open: &OpenRequests) -> Option<i64> {
        let until = match (request.unanswered, open.waits.get(&request.index)) {
            (_, Some((Unanswered::Waiting(standing), until))) if *standing != Standing::CutOff => *until,
            (Some(Unanswered::EndOfCapture(standing)), None) if standing != Standing::CutOff => {
                let state = self.state();
                let ends = state.connections.get(&request.connection)?;
                state.transports.spans.early_end(ends.client, ends.broker).unwrap_or(open.now)
            }
            _ => return None,
        };
        Some(until.since(request.time)).filter(|age| *age >= 0)
    }

    /// For a complete response: the time since its request.
    pub fn latency(&self, response: &Entry) -> Option<i64> {
        if !response.timing.is_known() {
            return None;
        }
        Some(response.time.since(self.entry(response.request?)?.time))
    }

    /// See [`Message::wire_size`].
    pub fn wire_size(&self, entry: &Entry) -> u64 {
        if entry.missing == 0 {
            return entry.size;
        }
        let Some(message) = self.state().find(entry.index) else { return entry.size };
        wire_size(entry.size, message.message_type.layout.marks, message.record.stream_offset, &message.chunks)
    }

    /// The part of a response's latency that is neither queued nor waited.
    pub fn delay(&self, response: &Entry) -> Option<i64> {
        response.timing.delay(self.latency(response)?)
    }

    /// Iterates over the messages after or before a number, which doesn't need to exist. Forgotten ones are left out.
    pub fn entries(&self, from: u64, step: Step) -> impl Iterator<Item = Entry> {
        let mut next = match step {
            Step::Forward => from.saturating_add(1),
            Step::Backward => from.min(self.len() + 1).saturating_sub(1),
        };
        // The lock is only held to get a page, so that indexing can continue.
        let mut page = Arc::new(Page::new(next));
        let mut forgotten = 0;
        std::iter::from_fn(move || {
            if !page.contains(next) || next <= forgotten {
                let state = self.state();
                forgotten = state.forgotten.messages;
                next = state.skip_forgotten(next, step);
                page = state.page_of_kept(next)?;
            }
            let (record, _) = page.get(next)?;
            match step {
                Step::Forward => next += 1,
                Step::Backward => next -= 1,
            }
            Some(record.entry)
        })
    }

    /// Events from a position on, up to the first message after `last`, each with the number of the next message.
    /// Returns also whether some are missing because there were too many. Positions change when messages are forgotten.
    pub fn events(&self, from: usize, last: u64) -> (Vec<(u64, Event)>, bool) {
        let state = self.state();
        (state.events.get(from, last).to_vec(), state.events.is_limited())
    }

    /// The states of connections that are new since the call that set `seen`, which starts at 0. Returns also whether
    /// some are missing because there were too many.
    pub fn transports(&self, seen: &mut u64) -> (Vec<Arc<Transport>>, bool) {
        let state = self.state();
        (state.transports.get(seen), state.transports.is_limited)
    }

    /// Until when each connection was captured. It is only known once the index is finished.
    pub fn spans(&self) -> Arc<Spans> {
        Arc::clone(&self.state().transports.spans)
    }

    /// The DNS and ICMP packets after the packet with this number.
    pub fn notices_after(&self, packet: u64) -> Vec<Notice> {
        self.state().transports.notices_after(packet)
    }

    /// The request of a response, or the response to a request. A late response takes long to find.
    pub fn counterpart(&self, index: u64) -> Option<u64> {
        self.near_counterpart(index, usize::MAX)
    }

    /// Like [`MessageIndex::counterpart`], but a response is only found among the next `distance` messages.
    pub fn near_counterpart(&self, index: u64, distance: usize) -> Option<u64> {
        let entry = self.entry(index)?;
        if entry.side == Side::Response {
            return entry.request;
        }
        if entry.unanswered.is_some() {
            return None;
        }
        let connection = entry.connection;
        let later = self.entries(index, Step::Forward).take(distance);
        let mut responses = later.filter(|entry| entry.connection == connection && entry.request >= Some(index));
        // The response itself counts as well.
        responses
            .by_ref()
            .take(MAX_LATER_RESPONSES + 1)
            .find(|entry| entry.request == Some(index))
            .map(|entry| entry.index)
    }

    /// Comments of the packets that contain a message. They can contain any characters, including control characters.
    ///
    /// # Errors
    /// As [`MessageIndex::message`].
    pub fn packet_comments(&self, index: u64) -> Result<Vec<String>, IndexError> {
        if (1..=self.len()).contains(&index) && self.state().comments.is_empty() {
            return Ok(Vec::new());
        }
        let found = self.find(index)?;
        let mut packets: Vec<_> = found.chunks.iter().map(|chunk| chunk.packet).collect();
        packets.sort_unstable();
        packets.dedup();
        let places: Vec<_> = {
            let comments = &self.state().comments;
            let of = |packet| comments.binary_search_by_key(packet, |comments| comments.packet).ok();
            packets.iter().filter_map(of).filter_map(|found| comments.get(found)).map(|found| found.place).collect()
        };
        read_comments(&found.sources, &places)
    }

    /// Comments of the packets between the end of the previous message and the end of this one, without those that
    /// tools put on every packet. They can contain any characters, including control characters.
    ///
    /// # Errors
    /// As [`MessageIndex::message`].
    pub fn comments_before(&self, index: u64) -> Result<Vec<String>, IndexError> {
        let (sources, places) = {
            let state = self.state();
            let first = state.comments.partition_point(|comments| comments.before < index);
            let of = state.comments.iter().skip(first).take_while(|comments| comments.before == index);
            (state.sources.clone(), of.map(|comments| comments.place).collect::<Vec<_>>())
        };
        let mut comments = read_comments(&sources, &places)?;
        comments.retain(|comment| !is_process_stamp(comment));
        Ok(comments)
    }

    /// Estimated memory of the index in bytes, without topic names.
    pub fn memory(&self) -> usize {
        let packets = self.packet_memory();
        let state = self.state();
        let pages: usize = state.pages.iter().map(PackedPage::memory).sum();
        pages
            + packets
            + state.last_page.memory()
            + state.unanswered.memory()
            + state.events.memory()
            + state.types.capacity() * size_of::<MessageType<'_>>()
            + footprint::<(ConnectionId, Endpoints)>(state.connections.len())
            + footprint::<(ConnectionId, Arc<[u8]>)>(state.client_ids.len())
            + footprint::<(u64, Vec<Range<usize>>, Range<usize>)>(state.echoes.len())
            + state.comments.capacity() * size_of::<PacketComments>()
    }

    fn find(&self, index: u64) -> Result<IndexedMessage<'p>, IndexError> {
        self.state().find(index).ok_or(IndexError::NoMessage { index })
    }

    pub(super) fn state(&self) -> RwLockReadGuard<'_, State<'p>> {
        // Even after a panic, all messages are complete.
        self.state.read().unwrap_or_else(PoisonError::into_inner)
    }

    pub(super) fn packets(&self) -> RwLockReadGuard<'_, PacketStore> {
        self.packets.read().unwrap_or_else(PoisonError::into_inner)
    }

    pub(super) fn packets_mut(&self) -> RwLockWriteGuard<'_, PacketStore> {
        self.packets.write().unwrap_or_else(PoisonError::into_inner)
    }

    pub(super) fn state_mut(&self) -> RwLockWriteGuard<'_, State<'p>> {
        let state = self.state.write().unwrap_or_else(PoisonError::into_inner);
        // A woken thread waits for the lock, so it sees this update.
        self.notifier.notify();
        state
    }
}

impl<'p> State<'p> {
    /// Adds what a newer version of the last page contains in addition.
    pub(super) fn extend_last_page(&mut self, newer: &Page) {
        let page = Arc::make_mut(&mut self.last_page);
        page.extend_from(newer);
        page.mark_unanswered(&self.unanswered);
        page.forget_requests(self.forgotten.messages);
    }

    /// Drops what only these messages and packets need, apart from their connections.
    pub(super) fn forget(&mut self, forgotten: Forgotten) {
        self.forgotten = forgotten;
        self.pages.retain(|page| page.end() > forgotten.messages + 1);
        self.unpacked = Mutex::default();
        Arc::make_mut(&mut self.last_page).forget_requests(forgotten.messages);
        self.unanswered.forget(forgotten.messages);
        self.events.forget(&forgotten);
        self.transports.forget(&forgotten);
        self.echoes = self.echoes.split_off(&(forgotten.messages + 1));
        self.comments.retain(|comments| comments.packet > forgotten.packets);
    }

    pub(super) fn set_not_requested(&mut self, request: u64) {
        self.unanswered.insert(request, NoResponse::NotRequested);
    }

    pub(super) fn set_unanswered(&mut self, request: u64, reason: Unanswered) {
        self.unanswered.insert(request, NoResponse::Unanswered(reason));
        let unpacked = self.unpacked.get_mut().unwrap_or_else(PoisonError::into_inner);
        for page in unpacked.iter_mut().chain([&mut self.last_page]) {
            let place = request.wrapping_sub(page.first()) as usize;
            if page.contains(request)
                && let Some(record) = Arc::make_mut(page).record_mut(place)
            {
                record.entry.unanswered = Some(reason);
            }
        }
    }

    /// Where a search that has reached a number goes on.
    fn skip_forgotten(&self, index: u64, step: Step) -> u64 {
        if step == Step::Forward { index.max(self.forgotten.messages + 1) } else { index }
    }

    /// The page of a message, unless that is forgotten.
    fn page_of_kept(&self, index: u64) -> Option<Arc<Page>> {
        if index <= self.forgotten.messages {
            return None;
        }
        self.page(index)
    }

    pub(super) fn page(&self, index: u64) -> Option<Arc<Page>> {
        if index >= self.last_page.first() {
            return Some(self.last_page.clone());
        }
        let lock = || self.unpacked.lock().unwrap_or_else(PoisonError::into_inner);
        let mut unpacked = lock();
        if let Some(at) = unpacked.iter().position(|page| page.contains(index)) {
            if at > 0 {
                let page = unpacked.remove(at)?;
                unpacked.push_front(page);
            }
            return unpacked.front().cloned();
        }
        drop(unpacked);
        // Other threads can read meanwhile.
        let after = self.pages.partition_point(|page| page.first <= index);
        let mut page = self.pages.get(after.checked_sub(1)?)?.unpack(&self.types);
        page.mark_unanswered(&self.unanswered);
        page.forget_requests(self.forgotten.messages);
        let page = Arc::new(page);
        let mut unpacked = lock();
        unpacked.truncate(MAX_UNPACKED - 1);
        unpacked.push_front(page.clone());
        Some(page)
    }

    fn find(&self, index: u64) -> Option<IndexedMessage<'p>> {
        let page = self.page_of_kept(index)?;
        let (record, chunks) = page.get(index)?;
        let request = match record.entry.request {
            Some(request) => {
                let page = self.page(request)?;
                let (record, chunks) = page.get(request)?;
                Some((record.entry, record.frame_chunks(chunks).to_vec()))
            }
            None => None,
        };
        let message_type = *self.types.get(record.message_type as usize)?;
        Some(IndexedMessage {
            record: *record,
            chunks: chunks.to_vec(),
            request,
            message_type: if record.is_request_forgotten { message_type.without_request() } else { message_type },
            endpoints: *self.connections.get(&record.entry.connection)?,
            client_id: self.client_ids.get(&record.entry.connection).cloned(),
            echoes: self.echoes.get(&record.entry.index).cloned().unwrap_or_default(),
            sources: self.sources.clone(),
            topics: self.topics.clone(),
            names: self.names.clone(),
        })
    }
}

impl MessageIndex<'_> {
    /// The next message after or before a number that is wanted and meets a condition.
    pub fn find_next(&self, from: u64, step: Step, wanted: Wanted, condition: impl Fn(&Entry) -> bool) -> Option<u64> {
        let mut next = match step {
            Step::Forward => from.saturating_add(1),
            Step::Backward => from.min(self.len() + 1).saturating_sub(1),
        };
        loop {
            let (page, forgotten) = {
                let state = self.state();
                next = state.skip_forgotten(next, step);
                let after = state.pages.partition_point(|page| page.first <= next);
                let packed = after.checked_sub(1).and_then(|at| state.pages.get(at)).filter(|page| next < page.end());
                if let Some(packed) = packed.filter(|page| !page.contents.may_contain(wanted)) {
                    next = match step {
                        Step::Forward => packed.end(),
                        Step::Backward => packed.first.saturating_sub(1),
                    };
                    continue;
                }
                (state.page_of_kept(next).filter(|page| page.contains(next))?, state.forgotten.messages)
            };
            while next > forgotten
                && let Some((record, _)) = page.get(next)
            {
                if wanted.matches(&record.entry) && condition(&record.entry) {
                    return Some(next);
                }
                match step {
                    Step::Forward => next += 1,
                    Step::Backward => next -= 1,
                }
            }
        }
    }
}
