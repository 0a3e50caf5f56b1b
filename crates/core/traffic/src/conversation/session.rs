//! The complete path from packets to messages.

use kafkascope_base::time::Time;
use kafkascope_protocol::dissect::TopicNames;
use kafkascope_protocol::protocol::Catalog;

use super::assembler::MessageAssembler;
use super::legs::Urgency;
use super::proxy::{ProxyCounters, ProxyHandshakes};
use super::shared::{Counters, MessageSink, Options, Shared};
use super::unanswered::OpenRequests;
use crate::capture::own_comments::UNTIMED_COMMENT;
use crate::capture::{
    Captures, LinkType, Load, Names, Notice, NoticeKind, Overlap, Packet, PacketCounters, PayloadCounters, Segments,
    SkipReason, Spool, Tally, TcpOutline, quoted_segment, undecoded_udp_port,
};
use crate::decisions::DecisionLog;
use crate::holds::earlier;
use crate::stream::{self, KeyLog, Limits, Reassembler, Silence, Spans, TlsCounters, TlsDecryptor, Traced, Transport};

const MAX_ALERTS: usize = 1 << 12;
/// For programs that never ask for them.
const MAX_NOTICES: usize = 1 << 16;

/// Reads packets and passes the Kafka messages in them to a sink.
pub struct MessageReader<'p, S: ?Sized> {
    packets: PacketCounters,
    payloads: PayloadCounters,
    udp_ports: Tally,
    ether_types: Tally,
    segments: Segments,
    reassembler: Reassembler,
    /// Whether DNS and ICMP are read, and what they have said.
    is_watching: bool,
    notices: Vec<Notice>,
    is_tracing: bool,
    /// The stages after TCP reassembly, the first one outermost.
    streams: ProxyHandshakes<TlsDecryptor<MessageAssembler<'p, S>>>,
}

/// A reader with any sink. All the work is done with this type, so that the compiler translates it only once.
type DynamicReader<'p, 's> = MessageReader<'p, dyn MessageSink<'p> + 's>;

impl<'p, S: MessageSink<'p> + ?Sized> MessageReader<'p, S> {
    /// Creates a reader.
    pub fn new(catalog: &'p Catalog, options: Options, sink: S) -> Self
    where
        S: Sized,
    {
        let mut segments = Segments::default();
        if options.check_checksums {
            segments.verify_checksums();
        }
        let mut assembler = MessageAssembler::new(catalog, options, sink);
        assembler.shared.order.is_enabled = true;
        Self {
            packets: PacketCounters::default(),
            payloads: PayloadCounters::default(),
            udp_ports: Tally::default(),
            ether_types: Tally::default(),
            segments,
            is_watching: false,
            notices: Vec::new(),
            is_tracing: false,
            reassembler: Reassembler::new(Limits::default()),
            streams: ProxyHandshakes::new(TlsDecryptor::new(assembler)),
        }
    }

    fn tls_stage(&mut self) -> &mut TlsDecryptor<MessageAssembler<'p, S>> {
        self.streams.sink_mut()
    }

    fn shared(&mut self) -> &mut Shared<'p, S> {
        &mut self.tls_stage().sink_mut().shared
    }

    /// Passes on the messages that are held back for their order, if the input is [stalled](Captures::is_stalled).
    /// Returns whether it is. With `is_waiting`, that is checked even if no messages are held back.
    pub(crate) fn release_if_stalled(&mut self, captures: &mut Captures, is_waiting: bool) -> bool
    where
        S: Sized,
    {
        let is_waiting = is_waiting || self.reassembler.has_starting_streams() || self.tls_stage().is_holding();
        let shared = self.shared();
        captures.observe(shared.now);
        let is_stalled = (is_waiting || !shared.order.is_empty()) && captures.is_stalled(shared.now);
        if is_stalled {
            let reader: &mut DynamicReader<'p, '_> = self;
            reader.release();
        }
        is_stalled
    }

    /// Whether captured bytes or messages may be waiting for further packets.
    pub(crate) fn is_waiting(&mut self) -> bool {
        let order = &mut self.shared().order;
        // Waits from before the floor aren't tracked.
        let is_in_assembler = !order.is_empty() || order.floor.is_some() || order.holds.earliest(None).is_some();
        is_in_assembler || self.reassembler.is_waiting() || self.tls_stage().is_holding()
    }

    /// The time since the last segment: as other packets show it, or at least as long as the input was quiet.
    pub(crate) fn silence(&mut self, quiet: i64) -> Silence {
        let start = self.reassembler.last_time();
        Silence { start, duration: self.shared().now.since(start).max(quiet) }
    }

    /// Passes on what a silence has outlasted.
    pub(crate) fn stop_waiting(&mut self, silence: Silence)
    where
        S: Sized,
    {
        let reader: &mut DynamicReader<'p, '_> = self;
        reader.end_waits(silence);
    }

    /// The time of the last packet, or the end of the captures if that is later.
    pub fn now(&self) -> Time {
        self.streams.sink().sink().shared.now
    }

    /// The requests without a response, if the traffic was captured until `now`. Connections report their states again.
    pub(crate) fn open_requests(&mut self, now: Time) -> OpenRequests {
        let mut open = OpenRequests { now, ..OpenRequests::default() };
        self.reassembler.review(now, &mut self.streams, |streams, connection, end| {
            streams.sink().sink().add_open_requests(connection, end, &mut open)
        });
        open
    }

    pub(crate) fn has_new_transports(&mut self) -> bool {
        !self.reassembler.transports().is_empty()
    }

    /// Says that a capture has gone on after its last packet. Call this before [`MessageReader::finish`].
    pub(crate) fn extend_capture(&mut self, capture: u16, end: Time) {
        self.reassembler.spans().extend(capture, end);
        self.shared().now = self.now().max(end);
    }

    /// Leaves out what names and clusters don't depend on. Messages then come in the order in which they are found, and
    /// responses without their requests.
    pub(crate) fn only_learn_names(&mut self) {
        let shared = self.shared();
        (shared.only_learns_names, shared.order.is_enabled) = (true, false);
    }

    /// Gives up connections while the load of live traffic is too high.
    pub(crate) fn adapt(&mut self, load: Load) {
        match load {
            Load::TooHigh => self.reassembler.give_up_busiest(),
            Load::Normal => self.reassembler.resume_all(),
        }
    }

    /// Measures how connections fare, see [`MessageReader::transports`]. Call this before the first packet.
    pub fn watch(&mut self) {
        self.is_watching = true;
        self.reassembler.watch();
        self.tls_stage().alerts();
    }

    /// Passes each packet to [`MessageSink::trace`], with what is known of it. This includes [`MessageReader::watch`].
    pub fn trace(&mut self) {
        self.watch();
        self.is_tracing = true;
        self.reassembler.anchors();
        self.tls_stage().traces();
        self.streams.traces();
    }

    /// Makes the states of connections cover only the current [period](kafkascope_base::time::Time::period) of this
    /// many nanoseconds and the one before, so that a long life doesn't hide new losses and stalls.
    pub fn forget_after(&mut self, period: i64) {
        self.reassembler.forget_after(period);
    }

    /// Passes on the states of connections that were reported since the last call.
    #[inline]
    pub fn transports(&mut self, mut receive: impl FnMut(&mut S, Transport)) {
        if self.reassembler.transports().is_empty() {
            return;
        }
        for mut transport in std::mem::take(self.reassembler.transports()) {
            let options = &self.shared().options;
            let declared = options.is_kafka(transport.server.address).or(options.is_kafka(transport.client.address));
            transport.is_kafka = declared.or(transport.is_kafka);
            let alerts = self.tls_stage().alerts();
            if let Some((id, handshake)) = transport.connection.zip(transport.tls.as_mut()) {
                handshake.alert = alerts.get(&id).copied().or(handshake.alert);
            }
            // Their connections end soon.
            while alerts.len() > MAX_ALERTS {
                alerts.pop_first();
            }
            receive(self.sink(), transport);
        }
    }

    /// Passes on the DNS and ICMP packets since the last call. Needs [`MessageReader::watch`].
    #[inline]
    pub fn notices(&mut self, mut receive: impl FnMut(&mut S, Notice)) {
        if !self.notices.is_empty() {
            for notice in std::mem::take(&mut self.notices) {
                receive(self.sink(), notice);
            }
        }
    }

    /// Takes the times that the captures cover. Call this after [`MessageReader::finish`].
    pub fn take_spans(&mut self) -> Spans {
        std::mem::take(self.reassembler.spans())
    }

    /// Stores datagrams reassembled from IP fragments, see [`Segments::keep`].
    pub fn keep_datagrams(&mut self, spool: Spool, source: u16) {
        self.segments.keep(spool, source);
    }

    /// Stores decrypted data, see `TlsDecryptor::keep`.
    pub fn keep_plaintext(&mut self, spool: Spool, source: u16) {
        self.tls_stage().keep(spool, source);
    }

    /// Decrypts TLS connections whose secrets are in the log now or later.
    pub fn use_keys(&mut self, keys: KeyLog) {
        self.tls_stage().use_keys(keys);
    }

    /// Makes TLS connections wait for secrets that may arrive with packets.
    pub fn expect_keys(&mut self) {
        self.tls_stage().expect_keys();
    }

    /// Prepares for what the captures may have or need for TLS. Call this before the first packet.
    pub(crate) fn prepare_tls(&mut self, captures: &Captures) {
        if captures.may_have_secrets() {
            self.expect_keys();
        }
        if captures.must_keep_up() {
            self.tls_stage().never_wait();
        }
    }

    /// Adds lines of a key log that don't belong to a packet.
    pub fn learn(&mut self, secrets: &[u8]) {
        self.tls_stage().learn(secrets);
    }

    /// Sets whether all stages log their decisions. Call this before the first packet.
    pub fn use_log(&mut self, log: DecisionLog) {
        self.reassembler.log = log;
        self.streams.log = log;
        self.tls_stage().use_log(log);
        self.shared().log = log;
        self.shared().order.legs.log = log;
    }

    /// Says for each capture whether it is a slice of messages.
    pub(crate) fn use_slices(&mut self, are_slices: Vec<bool>) {
        *self.reassembler.are_slices() = are_slices;
    }

    /// Attaches names of hosts and interfaces to messages.
    pub fn use_names(&mut self, names: Names) {
        self.reassembler.use_numbers(names.streams());
        self.tls_stage().sink_mut().use_names(names);
    }

    /// Starts with the names of topics that are known from elsewhere. Call this before the first packet.
    pub fn use_topics(&mut self, topics: &TopicNames) {
        self.shared().topics = topics.fork();
    }

    /// Prepares for captures with packets in common, see [`Captures::overlap`](crate::capture::Captures::overlap).
    pub fn use_overlap(&mut self, overlap: Option<Overlap>) {
        self.packets.overlap = overlap;
        if overlap.is_some_and(|overlap| overlap.is_translated) {
            self.reassembler.expect_nat();
        }
    }

    /// Processes the next packet.
    pub fn packet(&mut self, packet: &Packet<'_>)
    where
        S: Sized,
    {
        let reader: &mut DynamicReader<'p, '_> = self;
        reader.process(packet);
    }

    /// Processes the data that is still buffered after the last packet.
    pub fn finish(&mut self)
    where
        S: Sized,
    {
        let reader: &mut DynamicReader<'p, '_> = self;
        reader.process_rest();
    }

    /// Receiver of the messages.
    pub fn sink(&mut self) -> &mut S {
        self.tls_stage().sink_mut().sink()
    }

    /// Topic names by id, as far as they are known.
    pub fn topics(&self) -> &TopicNames {
        self.streams.sink().sink().topics()
    }

    /// Learns the late names now, instead of with the next message.
    pub fn take_late_topics(&mut self) {
        self.shared().topics.take_late_names();
    }

    /// Packet counts.
    pub fn packets(&self) -> PacketCounters {
        PacketCounters {
            lost_fragments: self.segments.lost_fragments(),
            busiest_udp_port: self.udp_ports.busiest,
            busiest_ether_type: self.ether_types.busiest,
            ..self.packets
        }
    }

    /// Counts of empty and cut packets.
    pub fn payloads(&self) -> PayloadCounters {
        self.payloads
    }

    /// The number of connections of each protocol other than Kafka and TLS, including those that are still open.
    pub fn other_protocols(&self) -> &[(&'static str, u64)] {
        &self.streams.sink().sink().shared.other_protocols
    }

    /// The number of open connections whose protocol isn't known yet.
    pub fn undecided(&self) -> u64 {
        self.streams.sink().sink().shared.undecided
    }

    /// TCP reassembly counts.
    pub fn streams(&self) -> &stream::Counters {
        self.reassembler.counters()
    }

    /// Connections through proxies.
    pub fn proxies(&self) -> ProxyCounters {
        self.streams.counters()
    }

    /// Number of [forwarded](super::Message::is_forwarded) messages.
    pub fn forwarded(&self) -> u64 {
        self.streams.sink().sink().shared.order.legs.forwarded
    }

    /// TLS counts.
    pub fn tls(&self) -> TlsCounters {
        self.streams.sink().counters()
    }

    /// Message counts.
    pub fn counters(&self) -> Counters {
        self.streams.sink().sink().counters()
    }
}

impl DynamicReader<'_, '_> {
    fn process(&mut self, packet: &Packet<'_>) {
        let mut outcome = self.segments.segment(packet);
        let mut time = packet.time;
        if let (Some(outlook), Ok(segment)) = (packet.outlook, &mut outcome) {
            time = self.reassembler.estimate_time(segment, outlook);
            segment.time = time;
        }
        let tls_stage = self.streams.sink_mut();
        let shared = &mut tls_stage.sink_mut().shared;
        shared.set_time(time);
        for comment in packet.comments.clone() {
            if comment == UNTIMED_COMMENT {
                self.reassembler.doubt_time(packet.number);
            } else {
                shared.comment(packet.number, &comment);
            }
        }
        if !packet.secrets.is_empty() {
            tls_stage.learn(packet.secrets);
        }
        if self.reassembler.spans().packet(packet.place.capture, time) {
            tls_stage.sink_mut().shared.order.legs.begin_capture();
        }
        self.packets.count(&outcome);
        if let Ok(segment) = &outcome {
            if segment.truncated > 0 {
                self.payloads.count_cut(packet, self.reassembler.are_slices());
            } else {
                self.payloads.empty += u64::from(segment.payload.is_empty());
            }
            if segment.syn || packet.may_name_process() {
                self.streams.sink().sink().shared.names.stamps().add(packet, segment);
            }
            // The proxy and `encode` only write connections to brokers, whatever their port and their first bytes are.
            let is_opening = segment.syn && segment.acknowledgment.is_none();
            if is_opening {
                let names = &self.streams.sink().sink().shared.names;
                names.local_clients().open(segment.source, segment.destination, time);
            }
            if is_opening && TcpOutline::of(packet).is_some_and(|outline| outline.is_generated()) {
                self.streams.sink_mut().sink_mut().expect_broker(segment.destination);
            }
            self.reassembler.push_captured(segment, Some(packet), &mut self.streams);
        } else if outcome == Err(SkipReason::NotTcp) {
            if let Some(quoted) = quoted_segment(packet) {
                self.reassembler.count_quoted(&quoted);
            }
            if let Some(port) = undecoded_udp_port(packet) {
                self.udp_ports.count(port);
            }
            if self.is_watching && self.notices.len() < MAX_NOTICES {
                self.notices.extend(Notice::of(packet));
            }
        } else if let Err(SkipReason::LinkType(link)) = outcome {
            self.packets.first_unknown_link.get_or_insert(LinkType(link));
        } else if let Err(SkipReason::EtherType(ether_type)) = outcome {
            self.ether_types.count(ether_type);
        } else if outcome == Err(SkipReason::InvalidHeaders) && packet.truncated() > 0 {
            self.payloads.count_cut(packet, self.reassembler.are_slices());
        }
        if self.is_tracing {
            let segment = outcome.as_ref().ok().map(|segment| (segment, self.reassembler.trace(segment)));
            let sink = self.streams.sink_mut().sink_mut().sink();
            match segment {
                Some((segment, trace)) => sink.trace(Traced::Segment(packet, segment, trace)),
                None => sink.trace(Traced::Other(packet, stream_in_error(&self.reassembler, packet))),
            }
            self.pass_traces_on();
        }
        self.tls_stage().tick(time);
        if self.shared().order.is_enabled {
            self.release_in_order();
        }
    }

    /// Passes on the messages that no later packet can put anything in front of.
    #[inline]
    fn release_in_order(&mut self) {
        let floor = self.shared().order.floor;
        let since = earlier(self.reassembler.held_since(floor), self.streams.sink().held_since(floor));
        self.shared().release(since);
    }

    #[inline(never)]
    fn pass_traces_on(&mut self) {
        if !self.is_tracing {
            return;
        }
        if let Some(header) = self.segments.take_reassembled() {
            self.sink().trace(Traced::Reassembled(header));
        }
        for anchor in self.reassembler.anchors().drain(..) {
            self.streams.sink_mut().sink_mut().sink().trace(Traced::Anchor(anchor));
        }
        while let Some((id, [forward, backward])) = self.streams.traces().pop() {
            self.sink().trace(Traced::ProxyHandshake(id, [&forward, &backward]));
        }
        if !self.tls_stage().traces().is_empty() {
            for (id, trace) in std::mem::take(self.tls_stage().traces()) {
                self.sink().trace(Traced::Tls(id, trace));
            }
        }
    }

    fn release(&mut self) {
        self.reassembler.start_streams(&mut self.streams);
        self.tls_stage().release();
        self.pass_traces_on();
        self.shared().release_all(Urgency::Stalled);
    }

    fn end_waits(&mut self, silence: Silence) {
        self.reassembler.stop_waiting(silence, &mut self.streams);
        self.tls_stage().release();
        self.tls_stage().sink_mut().stop_waiting(silence);
        self.pass_traces_on();
        self.shared().release_all(if silence.ends_all_waits() { Urgency::Now } else { Urgency::Stalled });
    }

    fn process_rest(&mut self) {
        self.segments.finish();
        let now = self.shared().now;
        self.reassembler.end_at(now);
        self.reassembler
            .finish_earlier(&mut self.streams, |streams, end| streams.sink_mut().sink_mut().shared.now = end);
        self.shared().now = now;
        let translated = self.reassembler.translated_servers();
        self.reassembler.finish(&mut self.streams);
        self.tls_stage().finish();
        self.pass_traces_on();
        self.shared().release_all(Urgency::Now);
        if self.shared().history.is_none() {
            self.shared().learn_appended_topics();
        }
        let Shared { cluster_learner, topics, history, counters, .. } = self.shared();
        match history {
            Some(history) if counters.messages == history.messages => topics.advance_to(history.names.version()),
            Some(_) => {}
            None => cluster_learner.finish(topics, translated),
        }
    }
}

/// The stream that an ICMP error is about.
#[inline(never)]
fn stream_in_error(reassembler: &Reassembler, packet: &Packet<'_>) -> Option<u32> {
    let NoticeKind::Undeliverable { ends, .. } = Notice::of(packet)?.kind else { return None };
    reassembler.stream_between(ends)
}
