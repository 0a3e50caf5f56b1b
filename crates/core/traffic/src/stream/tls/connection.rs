//! One TLS connection: queues its data until the secrets are known, then decrypts it.

mod logging;

use kafkascope_base::time::Time;

use super::context::{Context, Failure};
use super::event::Event;
use super::handshake::{Hello, HelloReader, ServerHello};
use super::key_material::Random;
use super::keys::Decryptor;
use super::outline::Alert;
use super::recognition::{self, Specimen};
use super::records::{Plaintext, RecordReader};
use super::searches::Found;
use super::suite::{Tls, TlsVersion};
use crate::capture::Spool;
use crate::decisions::Place;
use crate::stream::{Close, Connection, ConnectionId, Direction, End, Gap, GapCause, Origin, StreamSink, TlsTrace};

/// Maximum length of the queue of one connection.
const MAX_QUEUE: usize = 8 << 20;

pub(super) struct TlsConnection {
    connection: Connection,
    /// The sink knows the connection.
    is_open: bool,
    hellos: [HelloReader; 2],
    /// Events of both directions in order of arrival, until the secrets are known.
    queue: Vec<(Direction, Event)>,
    /// Memory used by the queue.
    pub(super) queued: usize,
    /// Set once the secrets are known.
    readers: Option<[RecordReader; 2]>,
    failure: Option<Failure>,
    /// Why it isn't decrypted so far, as the counters have it.
    counted: Option<Failure>,
    progress: Progress,
    /// Captured bytes that are neither in a record that was read nor reported as discarded.
    unaccounted: u64,
    /// The number of the last packet that had to wait for the secrets.
    last_queued: Option<u64>,
}

/// What is known about the hello messages of a connection, and what was tried without them.
#[derive(Default)]
#[expect(clippy::struct_excessive_bools, reason = "independent properties")]
struct Progress {
    is_1_2: bool,
    /// The capture has brought them along.
    has_kept_hellos: bool,
    /// A search has found a whole record to try, or none at all.
    has_records: Option<bool>,
    /// Queued data was dropped to make room.
    has_dropped: bool,
    /// A search has failed that may have tried a record of the handshake.
    is_repeated: bool,
    /// The last search didn't try all keys.
    is_skipped: bool,
}

/// The time of the first data among some events.
pub(super) fn first_data(events: &[(Direction, Event)]) -> Option<Time> {
    events.iter().find_map(|(_, event)| if let Event::Data(origin, _) = event { Some(origin.time) } else { None })
}

impl TlsConnection {
    pub(super) fn new(connection: Connection) -> Self {
        Self {
            connection,
            is_open: false,
            hellos: Default::default(),
            queue: Vec::new(),
            queued: 0,
            readers: None,
            failure: None,
            counted: None,
            progress: Progress::default(),
            unaccounted: 0,
            last_queued: None,
        }
    }

    pub(super) fn id(&self) -> ConnectionId {
        self.connection.id
    }

    /// Clients have higher ports than most servers.
    pub(super) fn likely_client(&self) -> Direction {
        let Connection { initiator, responder, handshake, .. } = self.connection;
        if handshake || initiator.port() > responder.port() { Direction::Forward } else { Direction::Backward }
    }

    /// The time of the oldest data in its queue.
    pub(super) fn queued_since(&self) -> Option<Time> {
        first_data(&self.queue)
    }

    /// Whether nothing of the connection will be decrypted.
    pub(super) fn has_failed(&self) -> bool {
        self.failure.is_some()
    }

    pub(super) fn data<S: StreamSink + ?Sized>(
        &mut self,
        context: &mut Context<S>,
        direction: Direction,
        bytes: &[u8],
        origin: Origin,
    ) {
        self.unaccounted += bytes.len() as u64;
        self.process(context, direction, bytes, origin);
        self.report_discarded(context);
    }

    /// Notes bytes that were captured, but not delivered.
    pub(super) fn discard<S: StreamSink + ?Sized>(&mut self, context: &mut Context<S>, bytes: u64) {
        self.unaccounted += bytes;
        self.report_discarded(context);
    }

    /// Reports the bytes that won't be decrypted any more. Nothing shows how much of them is plaintext, so all count.
    fn report_discarded<S: StreamSink + ?Sized>(&mut self, context: &mut Context<S>) {
        if !self.is_open {
            return;
        }
        let Some(readers) = &self.readers else { return };
        let discarded = self.unaccounted.saturating_sub(readers.iter().map(RecordReader::buffered).sum());
        if discarded > 0 {
            self.unaccounted -= discarded;
            context.sink.discard(self.connection.id, discarded);
        }
    }

    /// Decrypts or queues bytes.
    fn process<S: StreamSink + ?Sized>(
        &mut self,
        context: &mut Context<S>,
        direction: Direction,
        bytes: &[u8],
        origin: Origin,
    ) {
        context.budget.received += bytes.len() as u64;
        if let Some(readers) = &mut self.readers {
            let reader = of(readers, direction);
            if !reader.has_failed() {
                reader.push(bytes, origin);
                self.decrypt(context, direction);
            }
            return;
        }
        self.last_queued = Some(origin.packet);
        of(&mut self.hellos, direction).push(bytes);
        self.enqueue(context, direction, Event::Data(origin, bytes.to_vec()));
    }

    pub(super) fn gap<S: StreamSink + ?Sized>(&mut self, context: &mut Context<S>, direction: Direction, gap: Gap) {
        if let Some(readers) = &mut self.readers {
            if let Some(gap) = of(readers, direction).lose(&gap).filter(|_| self.is_open) {
                context.sink.gap(&self.connection, direction, gap);
            }
            return;
        }
        of(&mut self.hellos, direction).lose();
        self.enqueue(context, direction, Event::Gap(gap));
    }

    fn enqueue<S: StreamSink + ?Sized>(&mut self, context: &mut Context<S>, direction: Direction, event: Event) {
        let length = size_of::<(Direction, Event)>() + if let Event::Data(_, bytes) = &event { bytes.len() } else { 0 };
        self.queue.push((direction, event));
        self.queued += length;
        context.queued += length;
        self.start_decryption(context, false);
        if self.queued > MAX_QUEUE {
            self.make_room(context);
        }
    }

    /// Frees the queue. Without hello messages, decryption can start with any later record just as well.
    pub(super) fn make_room<S: ?Sized>(&mut self, context: &mut Context<S>) {
        if self.needs_search() {
            self.take_queue(context);
            self.progress.has_dropped = true;
        } else {
            self.fail(context, self.missing());
        }
    }

    /// Starts decryption if the secrets are known. `is_last` means that there won't be any more.
    pub(super) fn start_decryption<S: StreamSink + ?Sized>(&mut self, context: &mut Context<S>, is_last: bool) {
        if self.readers.is_some() || self.failure.is_some() {
            return;
        }
        let Connection { id, initiator, responder, .. } = self.connection;
        let own = self.hello();
        let kept = || {
            let kept = context.keys.hellos(initiator, responder).filter(|_| self.lacks_hello())?;
            Some((
                if kept.client == initiator { Direction::Forward } else { Direction::Backward },
                kept.random,
                kept.answer,
            ))
        };
        let Some((client, random, hello)) = own.or_else(kept) else {
            let is_1_2 =
                |it: &HelloReader| matches!(it.hello, Some(Hello::Server(it)) if it.version < TlsVersion::TLS_1_3);
            self.progress.is_1_2 |= self.hellos.iter().any(is_1_2);
            if self.lacks_hello() && !context.keys.has_sources() {
                self.fail(context, self.missing());
            }
            return;
        };
        let is_known = matches!(hello.version, TlsVersion::TLS_1_2 | TlsVersion::TLS_1_3);
        if !is_known || hello.is_compressed || hello.suite.protection().is_none() {
            if hello.suite.name().is_none_or(|name| name.contains("_NULL_")) {
                context.trace(id, TlsTrace::Unencrypted);
            }
            return self.fail(context, Failure::Unsupported(hello.tls()));
        }
        if !context.keys.has_sources() {
            return self.fail(context, Failure::WithoutSecrets);
        }
        self.progress.has_kept_hellos = own.is_none();
        context.keys.check_files(is_last);
        let decryptors = Decryptor::new(&context.keys, &random, &hello);
        let count = decryptors.iter().flatten().count();
        if count == 2 || (count == 1 && is_last) {
            let evidence = if own.is_some() {
                "the key log has an entry for its hello messages"
            } else {
                "the key log has an entry for the hello messages that the capture has kept for its endpoints"
            };
            self.log_secrets(context, &random, hello.tls(), evidence);
            self.start(context, client, decryptors, hello.tls());
        } else {
            self.wait(context);
        }
    }

    /// Starts decryption with what a search has found.
    pub(super) fn adopt<S: StreamSink + ?Sized>(&mut self, context: &mut Context<S>, found: Found) {
        if self.needs_search() {
            let decryptors = Decryptor::of_1_3(&context.keys, &found.random, found.suite);
            let tls = Tls { version: TlsVersion::TLS_1_3, suite: found.suite };
            self.log_secrets(
                context,
                &found.random,
                tls,
                "a search of the key log has found that one of them fits a record",
            );
            self.start(context, found.client, decryptors, tls);
        }
    }

    /// `decryptors` are those of the client and the server.
    fn start<S: StreamSink + ?Sized>(
        &mut self,
        context: &mut Context<S>,
        client: Direction,
        mut decryptors: [Option<Decryptor>; 2],
        tls: Tls,
    ) {
        if client == Direction::Backward {
            decryptors.reverse();
        }
        self.connection.tls = Some(tls);
        self.count_as(context, None);
        self.readers = Some(decryptors.map(|decryptor| {
            let reader = RecordReader::new(decryptor, tls.version == TlsVersion::TLS_1_3);
            if self.lacks_hello() { reader.in_middle(self.connection.handshake) } else { reader }
        }));
        for (direction, event) in self.take_queue(context) {
            match event {
                Event::Data(origin, bytes) => self.process(context, direction, &bytes, origin),
                Event::Gap(gap) => self.gap(context, direction, gap),
            }
        }
    }

    fn lacks_hello(&self) -> bool {
        self.hellos.iter().any(|reader| reader.has_failed)
    }

    /// Whether only its records can tell which secret is its own.
    pub(super) fn needs_search(&self) -> bool {
        self.readers.is_none() && self.failure.is_none() && self.lacks_hello() && !self.progress.has_kept_hellos
    }

    /// A record of each direction, the shorter first. `None` if it is of TLS 1.2.
    pub(super) fn specimens(&mut self) -> Option<Vec<(Direction, Vec<u8>)>> {
        let mut records = Vec::new();
        for direction in [Direction::Forward, Direction::Backward] {
            match recognition::specimen(&self.queue, direction) {
                Some(Specimen::Record(record)) => records.push((direction, record)),
                Some(Specimen::Old) => self.progress.is_1_2 = true,
                None => {}
            }
        }
        self.progress.has_records = self.progress.has_records.max(Some(!records.is_empty()));
        records.sort_by_key(|(_, record)| record.len());
        (!self.progress.is_1_2).then_some(records)
    }

    /// Notes that a search has failed. Returns whether it is worth repeating with later records.
    pub(super) fn miss<S: ?Sized>(&mut self, context: &mut Context<S>) -> bool {
        self.progress.is_skipped = false;
        self.wait(context);
        let is_young = || self.connection.handshake || recognition::has_handshake(&self.queue);
        let is_doubtful = !self.progress.is_repeated && !self.progress.is_1_2 && is_young();
        self.progress.is_repeated = true;
        is_doubtful
    }

    /// Notes that a search has left it out.
    pub(super) fn skip<S: ?Sized>(&mut self, context: &mut Context<S>) {
        self.progress.is_skipped = true;
        self.wait(context);
    }

    /// Counts it as not decrypted, until it is.
    pub(super) fn wait<S: ?Sized>(&mut self, context: &mut Context<S>) {
        self.count_as(context, Some(self.missing()));
    }

    fn count_as<S: ?Sized>(&mut self, context: &mut Context<S>, failure: Option<Failure>) {
        if let Some(failure) = failure
            && self.counted != Some(failure)
        {
            self.log_failure(context, failure);
        }
        if let Some(before) = std::mem::replace(&mut self.counted, failure) {
            context.count_failure(before, -1);
        }
        if let Some(failure) = failure {
            context.count_failure(failure, 1);
        }
    }

    /// Direction and random of the client, and the response of the server.
    fn hello(&self) -> Option<(Direction, Random, ServerHello)> {
        let [forward, backward] = &self.hellos;
        match (forward.hello, backward.hello) {
            (Some(Hello::Client(random)), Some(Hello::Server(hello))) => Some((Direction::Forward, random, hello)),
            (Some(Hello::Server(hello)), Some(Hello::Client(random))) => Some((Direction::Backward, random, hello)),
            _ => None,
        }
    }

    /// Why there is nothing to decrypt yet.
    fn missing(&self) -> Failure {
        if self.hello().is_some() || self.progress.has_kept_hellos {
            return Failure::WithoutSecrets;
        }
        let Progress { is_1_2, has_records, .. } = self.progress;
        let lacks_records = !is_1_2 && has_records != Some(true);
        let is_skipped = !is_1_2 && self.progress.is_skipped;
        Failure::WithoutHellos { has_start: self.connection.handshake, is_1_2, lacks_records, is_skipped }
    }

    fn fail<S: ?Sized>(&mut self, context: &mut Context<S>, failure: Failure) {
        self.failure = Some(failure);
        self.count_as(context, Some(failure));
        self.take_queue(context);
    }

    fn take_queue<S: ?Sized>(&mut self, context: &mut Context<S>) -> Vec<(Direction, Event)> {
        context.queued -= std::mem::take(&mut self.queued);
        std::mem::take(&mut self.queue)
    }

    /// Sends the plaintext that is available to the sink.
    fn decrypt<S: StreamSink + ?Sized>(&mut self, context: &mut Context<S>, direction: Direction) {
        let Some(readers) = &mut self.readers else { return };
        let reader = of(readers, direction);
        while let Some(Plaintext { gap, bytes, origin, encrypted }) = reader.next(&mut context.budget) {
            if !self.is_open {
                if gap.is_some_and(|gap| gap.cause == GapCause::Undecrypted) {
                    break;
                }
                self.is_open = true;
                context.counters.decrypted += 1;
                let place = Place::of(&self.connection, Some(origin.packet));
                context
                    .log
                    .write_at(place, format_args!("decrypted, because a record authenticates with these secrets"));
                context.sink.open(&self.connection);
            }
            if let Some(gap) = gap {
                context.sink.gap(&self.connection, direction, gap);
            }
            if !bytes.is_empty() {
                let (plain, length) = (origin.offset, bytes.len() as u64);
                context.trace(self.connection.id, TlsTrace::Decrypted { direction, encrypted, plain, length });
                let place = Spool::store(&mut context.spool, bytes).derived_from(origin.place);
                context.sink.data(&self.connection, direction, bytes, Origin { place, ..origin });
            }
        }
        reader.compact();
        self.unaccounted = self.unaccounted.saturating_sub(reader.take_read());
        if let Some(((description, mark), alerts)) = reader.alert.take().zip(context.alerts.as_mut()) {
            let is_from_client = matches!(of(&mut self.hellos, direction).hello, Some(Hello::Client(_)));
            alerts.insert(self.connection.id, Alert { is_from_client, description: Some(description), mark });
        }
        if !self.is_open && readers.iter().all(RecordReader::has_failed) {
            self.failure = Some(Failure::WrongSecrets);
        }
    }

    /// Whether the connection may still be decrypted when more secrets are known.
    pub(super) fn needs_secrets(&self) -> bool {
        self.readers.is_none() && self.failure.is_none() && (self.hello().is_some() || self.lacks_hello())
    }

    /// Ends the connection with what can be decrypted now. `end` is `None` if the rest of it is refused.
    pub(super) fn close<S: StreamSink + ?Sized>(mut self, context: &mut Context<S>, end: Option<End>) {
        self.start_decryption(context, true);
        let failure = match &self.readers {
            Some(readers) if self.is_open => {
                let is_part = self.progress.has_dropped || readers.iter().any(RecordReader::has_failed);
                context.counters.partly_decrypted += u64::from(is_part);
                context.sink.discard(self.connection.id, self.unaccounted);
                context.sink.close(&self.connection, end.unwrap_or(Close::EndOfCapture.into()));
                None
            }
            Some(readers) if readers.iter().any(RecordReader::has_decrypted) => None,
            // If the handshake was abandoned, a secret can be missing although nothing is encrypted with it.
            Some(readers) => readers.iter().any(|reader| reader.has_missed).then_some(Failure::WrongSecrets),
            None => Some(self.failure.unwrap_or(self.missing())),
        };
        self.count_as(context, failure);
        if let Some(end) = end.filter(|_| !self.is_open) {
            context.sink.close_undecrypted(&self.connection, end);
        }
        self.take_queue(context);
    }
}

/// Selects one of two sides.
fn of<T>([forward, backward]: &mut [T; 2], direction: Direction) -> &mut T {
    match direction {
        Direction::Forward => forward,
        Direction::Backward => backward,
    }
}
