//! One TCP connection: SYN, FIN, RST, and two streams.
#![expect(clippy::inline_always, reason = "called for each packet, but also from rare paths")]

mod alerts;
mod attempt;
mod clocks;
mod identity;
mod subflow;

use std::cmp::Reverse;
use std::net::SocketAddr;
use std::sync::Arc;

use kafkascope_base::time::Time;

use self::alerts::LastAlert;
use self::attempt::Attempt;
use self::clocks::{Clocks, Verdict};
pub(super) use self::clocks::{Skew, is_after};
use self::subflow::Subflow;
use super::half::{HalfConnection, Payload, Undelivered};
use super::output::{ConnectionNotifier, Output};
use super::silence::GAP_TIMEOUT;
use super::spans::Witnesses;
use super::transport::{MIN_TIMEOUT, Watch};
use super::{
    Anchor, Close, Connection, ConnectionId, Direction, End, FirstClose, GapCause, Silence, StreamSink, Transport,
};
use crate::capture::{Network, Segment, StreamNumbers};
use crate::decisions::DecisionLog;

/// A connection is closed this many packets after a RST.
const RESET_PACKETS: u64 = 32;

/// The endpoints of a connection, in an order that doesn't depend on the sender.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Hash)]
pub(super) struct Key {
    // Plain numbers are much faster to copy, compare and hash than socket addresses.
    low: u128,
    high: u128,
    /// Both ports, the IP version, and which of the connections with these endpoints it is.
    ports: u64,
}

/// One of the two endpoints of a [`Key`].
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(super) enum Endpoint {
    Low,
    High,
}

impl Endpoint {
    fn opposite(self) -> Self {
        match self {
            Self::Low => Self::High,
            Self::High => Self::Low,
        }
    }
}

impl Key {
    /// Returns the key of a segment, and its sender.
    #[inline(always)]
    pub(super) fn of(segment: &Segment<'_>) -> (Self, Endpoint) {
        Self::between(&segment.source, &segment.destination)
    }

    #[inline(always)]
    pub(super) fn between(source: &SocketAddr, destination: &SocketAddr) -> (Self, Endpoint) {
        let is_ipv6 = source.is_ipv6();
        let number = |endpoint: &SocketAddr| match endpoint {
            SocketAddr::V4(endpoint) => (endpoint.port(), u128::from(endpoint.ip().to_bits())),
            SocketAddr::V6(endpoint) => (endpoint.port(), endpoint.ip().to_bits()),
        };
        let (source, destination) = (number(source), number(destination));
        let ((low_port, low), (high_port, high), sender) = if source <= destination {
            (source, destination, Endpoint::Low)
        } else {
            (destination, source, Endpoint::High)
        };
        let ports = u64::from(is_ipv6) << 32 | u64::from(low_port) << 16 | u64::from(high_port);
        (Self { low, high, ports }, sender)
    }

    /// The key of another connection with the same endpoints. The first one has 0.
    pub(super) fn of_twin(self, twin: u8) -> Self {
        const SHIFT: u32 = 40;
        Self { ports: self.ports & ((1 << SHIFT) - 1) | u64::from(twin) << SHIFT, ..self }
    }
}

/// One connection.
#[derive(Debug)]
pub(super) struct Flow {
    pub(super) key: Key,
    notifier: ConnectionNotifier,
    initiator: Endpoint,
    halves: Halves,
    first_packet: u64,
    packets: u64,
    attempt: Attempt,
    /// Set while it may be the only subflow with data of a Multipath TCP connection.
    subflow: Option<Box<Subflow>>,
    reset: Option<Reset>,
    alert: Option<LastAlert>,
    pub(super) clocks: Clocks,
    /// Where the first segment of each side was captured, the low one first.
    networks: [Option<Network>; 2],
    is_waiting: bool,
    is_closed: bool,
    /// There was a packet since the eviction clock last reset this.
    pub(super) is_recent: bool,
    pub(super) witnesses: Witnesses,
}

/// Both directions, by sender.
#[derive(Debug, Default)]
struct Halves {
    low: HalfConnection,
    high: HalfConnection,
}

impl Halves {
    /// Returns the direction of a sender, and the other one.
    fn of(&mut self, side: Endpoint) -> (&mut HalfConnection, &mut HalfConnection) {
        match side {
            Endpoint::Low => (&mut self.low, &mut self.high),
            Endpoint::High => (&mut self.high, &mut self.low),
        }
    }

    fn get(&self, side: Endpoint) -> &HalfConnection {
        if side == Endpoint::Low { &self.low } else { &self.high }
    }

    /// Whether both streams may still start earlier.
    fn are_tentative(&self) -> bool {
        self.low.is_tentative() && self.high.is_tentative()
    }

    /// Returns the sender of the earliest buffered data that can be delivered.
    fn next(&self) -> Option<Endpoint> {
        match (self.low.next_packet(), self.high.next_packet()) {
            (Some(low), Some(high)) if high < low => Some(Endpoint::High),
            (Some(_), _) => Some(Endpoint::Low),
            (None, Some(_)) => Some(Endpoint::High),
            (None, None) => None,
        }
    }

    fn are_waiting(&self) -> bool {
        self.low.is_waiting() || self.high.is_waiting()
    }

    fn are_finished(&self) -> bool {
        self.low.is_finished() && self.high.is_finished()
    }
}

/// A RST, with the number of packets before it.
#[derive(Clone, Copy, Debug)]
struct Reset {
    packets: u64,
    time: Time,
    sender: Endpoint,
    sequence: u32,
    acknowledgment: Option<u32>,
}

/// A FIN or RST, with the number of packets before it.
#[derive(Clone, Copy)]
struct Closing {
    packets: u64,
    time: Time,
    sender: Endpoint,
    /// The sequence number of a FIN.
    fin: Option<u32>,
    acknowledgment: Option<u32>,
}

impl Closing {
    /// Whether it acknowledges the FIN of the other side.
    fn answers(&self, other: &Self) -> bool {
        self.sender != other.sender && self.acknowledgment.zip(other.fin).is_some_and(|(next, fin)| is_after(next, fin))
    }
}

impl Flow {
    /// Creates the connection that starts with `segment`.
    pub(super) fn new(
        key: Key,
        side: Endpoint,
        segment: &Segment<'_>,
        stream: u32,
        numbers: Arc<StreamNumbers>,
    ) -> Self {
        let connection = Connection {
            id: ConnectionId(0),
            initiator: segment.source,
            responder: segment.destination,
            handshake: false,
            opened: segment.time,
            round_trip: None,
            tls: None,
        };
        Self {
            key,
            notifier: ConnectionNotifier::new(connection, stream, numbers),
            initiator: side,
            halves: Halves::default(),
            first_packet: segment.packet,
            packets: 0,
            attempt: Attempt::default(),
            subflow: None,
            witnesses: [u16::MAX; 2],
            reset: None,
            is_waiting: false,
            is_closed: false,
            alert: None,
            clocks: Clocks::default(),
            networks: [None; 2],
            is_recent: true,
        }
    }

    /// Whether [`Flow::advance`] must be called later.
    pub(super) fn is_waiting(&self) -> bool {
        self.is_waiting
    }

    /// The time of the oldest buffered data.
    pub(super) fn held_since(&self) -> Option<Time> {
        [&self.halves.low, &self.halves.high].into_iter().filter_map(HalfConnection::held_since).min()
    }

    pub(super) fn is_closed(&self) -> bool {
        self.is_closed
    }

    /// Whether the connection was closed, or never had data.
    pub(super) fn is_idle(&self) -> bool {
        self.is_closed || !self.notifier.is_open() && (!self.is_waiting || self.is_empty_attempt())
    }

    /// Whether it is an attempt to connect without buffered data.
    fn is_empty_attempt(&self) -> bool {
        self.is_attempt() && !self.halves.are_waiting()
    }

    pub(super) fn id(&self) -> ConnectionId {
        self.notifier.connection.id
    }

    /// The load of an open connection since the last call, if it has caused any.
    pub(super) fn take_load(&mut self) -> Option<u64> {
        Some(std::mem::take(&mut self.notifier.load)).filter(|load| *load > 0 && !self.is_closed)
    }

    /// Stops passing its bytes on. Returns whether that is the first time.
    pub(super) fn give_up(&mut self) -> bool {
        let is_first = self.notifier.skipped.is_none();
        self.notifier.skipped.get_or_insert_default().is_skipping = true;
        is_first
    }

    /// Passes its bytes on again, and forgets its load.
    pub(super) fn resume(&mut self) {
        self.notifier.load = 0;
        self.notifier.skipped.iter_mut().for_each(|skipped| skipped.is_skipping = skipped.is_subflow);
    }

    pub(super) fn use_log(&mut self, log: DecisionLog) {
        self.notifier.duplicate_log = log;
    }

    /// Its number in Wireshark.
    pub(super) fn stream(&self) -> u32 {
        self.notifier.stream
    }

    /// `None` until it has a number.
    #[inline(never)]
    pub(super) fn anchor(&self) -> Option<Anchor> {
        self.notifier.is_numbered().then(|| Anchor {
            stream: self.stream(),
            since: self.first_packet,
            connection: self.id(),
            responder: self.notifier.connection.responder,
            is_initiator_first: self.initiator == Endpoint::Low,
            starts: [self.initiator, self.initiator.opposite()].map(|side| self.halves.get(side).first_sequence()),
        })
    }

    /// The number of bytes that were delivered or given up.
    pub(super) fn delivered(&self, side: Endpoint) -> u64 {
        self.halves.get(side).delivered()
    }

    /// Whether a segment after the end of the connection has data or a FIN that was captured before.
    pub(super) fn repeats(&self, side: Endpoint, segment: &Segment<'_>) -> bool {
        let half = self.halves.get(side);
        !segment.rst
            && (segment.payload.len() > 1 && half.is_old(segment.sequence)
                || segment.fin && self.reset.is_none() && half.is_next(segment.sequence))
    }

    /// Of two connections that turn out to be one, that with the greater value is kept.
    pub(super) fn seniority(&self) -> impl Ord + use<> {
        (self.notifier.is_open(), self.notifier.is_numbered(), Reverse(self.id()))
    }

    /// Gives a connection without SYN the endpoints of a segment from `side`, unless the sink knows it already.
    pub(super) fn rename(&mut self, side: Endpoint, segment: &Segment<'_>) {
        if !self.notifier.is_open() && self.attempt.syns == 0 {
            let (connection, Segment { source, destination, .. }) = (&mut self.notifier.connection, *segment);
            (connection.initiator, connection.responder) =
                if side == self.initiator { (source, destination) } else { (destination, source) };
        }
    }

    /// Ends a connection that is a copy of another. Returns its buffered data, which the other one may lack.
    pub(super) fn surrender<S: StreamSink + ?Sized>(
        &mut self,
        out: &mut Output<'_, S>,
    ) -> Vec<(Endpoint, Undelivered)> {
        out.counters.translated_late += u64::from(self.notifier.is_open());
        let mut undelivered = Vec::new();
        for side in [Endpoint::Low, Endpoint::High] {
            let half = std::mem::take(self.halves.of(side).0);
            undelivered.extend(half.into_undelivered(out.buffered_bytes).into_iter().map(|data| (side, data)));
        }
        (self.attempt.syns, self.notifier.watch) = (0, None);
        self.close(Close::Reused, out);
        undelivered
    }

    /// Processes a segment of this connection.
    #[inline]
    pub(super) fn push<S: StreamSink + ?Sized>(
        &mut self,
        side: Endpoint,
        segment: &Segment<'_>,
        out: &mut Output<'_, S>,
    ) {
        let of_handshake;
        let segment = if segment.syn || !self.notifier.is_open() {
            of_handshake = Segment { sequence: self.follow_handshake(side, segment), ..*segment };
            &of_handshake
        } else {
            segment
        };
        self.packets += 1;
        self.is_recent = true;
        if self.witnesses[0] != segment.place.capture {
            self.enter_capture(side, segment, out);
        }
        LastAlert::update(&mut self.alert, side, segment, self.notifier.last_untimed.is_some());
        match self.clocks.check(side, segment) {
            Verdict::Sound => {}
            Verdict::Doubtful => self.doubt_time(segment.packet),
            Verdict::Contradicted => self.note_contradiction(segment.packet, out),
        }
        let is_report_due = out.watcher.is_enabled && self.watch(side, segment, out);
        let direction = self.direction(side);
        let (half, peer) = self.halves.of(side);
        half.is_sender_seen = true;
        if let Some(acknowledgment) = segment.acknowledgment {
            peer.acknowledge(acknowledgment);
        }
        let is_plain = !(segment.syn || segment.fin || segment.rst || segment.truncated > 0);
        if is_plain && !self.is_waiting && !self.is_closed && half.is_next(segment.sequence) {
            half.deliver_next(Payload::of(segment), &mut out.stream(&mut self.notifier, direction, self.packets));
        } else {
            self.push_unusual(side, segment, out);
        }
        if is_report_due {
            self.report(self.first_close(), false, out);
        }
    }

    /// Says that no duration may be measured from or to a packet.
    pub(super) fn doubt_time(&mut self, packet: u64) {
        self.notifier.last_untimed = Some(packet);
    }

    #[cold]
    fn note_contradiction<S: ?Sized>(&mut self, packet: u64, out: &mut Output<'_, S>) {
        let is_known = self.notifier.last_untimed == Some(packet);
        self.doubt_time(packet);
        match self.clocks.skew() {
            Some(skew) => {
                out.counters.direction_skew = out.counters.direction_skew.max(skew.lead.unsigned_abs());
                out.watcher.skew = Some(skew);
            }
            None => out.counters.contradicted_timestamps += u64::from(!is_known),
        }
    }

    #[inline(never)]
    fn enter_capture<S: ?Sized>(&mut self, side: Endpoint, segment: &Segment<'_>, out: &mut Output<'_, S>) {
        let (capture, [latest, earlier]) = (segment.place.capture, self.witnesses);
        self.witnesses = [capture, if self.packets == 1 { capture } else { latest }];
        if capture != earlier {
            let Connection { initiator, responder, .. } = self.notifier.connection;
            let is_seamless = self.halves.of(side).0.is_next(segment.sequence);
            out.watcher.spans.enter([initiator, responder], self.witnesses, is_seamless);
        }
    }

    /// Returns whether a report is due.
    #[inline(never)]
    fn watch<S: ?Sized>(&mut self, side: Endpoint, segment: &Segment<'_>, out: &mut Output<'_, S>) -> bool {
        if self.packets == 1 {
            self.notifier.watch = Some(Box::new(Watch::new(side == Endpoint::Low, segment, out.watcher)));
        }
        let watch = self.notifier.watch.as_mut();
        watch.is_some_and(|watch| watch.segment(side == Endpoint::Low, segment, out.watcher))
    }

    #[inline(never)]
    fn report<S: ?Sized>(&mut self, closed: Option<FirstClose>, is_final: bool, out: &mut Output<'_, S>) {
        let is_initiator_low = self.initiator == Endpoint::Low;
        let is_one_way = self.is_one_way();
        if let Some(watch) = &mut self.notifier.watch {
            let mut transport = watch.report(&self.notifier.connection, is_initiator_low, closed, out.time);
            if self.clocks.was_skewed {
                transport.forget_times();
            }
            if is_one_way {
                transport.forget_acknowledgments();
            }
            // Nothing may be concluded from the absence of these messages.
            if let Some(skipped) = &self.notifier.skipped {
                transport.client.sent.not_captured += skipped.bytes[0];
                transport.server.sent.not_captured += skipped.bytes[1];
            }
            out.watcher.reports.push(Transport { is_final, ..transport });
        }
    }

    /// Processes a segment that doesn't just continue its stream.
    #[inline(never)]
    fn push_unusual<S: StreamSink + ?Sized>(&mut self, side: Endpoint, segment: &Segment<'_>, out: &mut Output<'_, S>) {
        // A single byte is a keep-alive.
        if segment.payload.len() > 1 && self.halves.of(side).0.is_before_assumed_start(segment.sequence) {
            out.counters.before_start += 1;
        }
        if self.is_closed {
            self.count_late(side, segment, out);
            return;
        }
        if segment.has_data() && self.continues_after_reset(side, segment.sequence) {
            // The RST was forged or ignored.
            self.reset = None;
        }
        let (half, _) = self.halves.of(side);
        if self.is_waiting && segment.has_data() && !half.may_fill_gap(segment.sequence) {
            // Buffered data that has timed out comes before this segment.
            self.advance_halves(out);
        }
        self.apply(side, segment, out);
        self.advance(out);
    }

    /// Handles timeouts.
    pub(super) fn advance<S: StreamSink + ?Sized>(&mut self, out: &mut Output<'_, S>) {
        if self.is_closed {
            return;
        }
        self.advance_halves(out);
        self.is_waiting = self.halves.are_waiting() || self.reset.is_some();
        if self.halves.are_finished() {
            self.close(Close::Finished, out);
        } else if self.reset.is_some() && self.is_empty_attempt() {
            // The SYN may be repeated.
            self.check_reachable(out);
            if self.is_abandoned(out.time) {
                self.close(Close::Reset, out);
            }
        } else if let Some(reset) = self.reset {
            let is_due = self.packets.saturating_sub(reset.packets) >= RESET_PACKETS
                || out.time.since(reset.time) >= GAP_TIMEOUT;
            if is_due || !self.notifier.is_numbered() && !self.halves.are_waiting() {
                self.close(Close::Reset, out);
            }
        }
    }

    /// Handles the timeouts that have expired since the last segment of any connection.
    pub(super) fn stop_waiting<S: StreamSink + ?Sized>(&mut self, silence: Silence, out: &mut Output<'_, S>) {
        self.start_now(out);
        if self.is_closed {
            return;
        }
        for side in [self.initiator, self.initiator.opposite()] {
            let direction = self.direction(side);
            let (half, peer) = self.halves.of(side);
            let mut stream = out.stream(&mut self.notifier, direction, self.packets);
            half.stop_waiting(silence, peer.is_sender_seen, &mut stream);
        }
        self.advance(out);
        // The SYN of a refused attempt may still be repeated.
        if self.reset.is_some_and(|reset| silence.has_outlasted(reset.time)) && !self.is_empty_attempt() {
            self.close(Close::Reset, out);
        }
    }

    /// Whether a stream waits for data from before its first bytes.
    pub(super) fn is_starting(&self) -> bool {
        self.halves.low.is_tentative() || self.halves.high.is_tentative()
    }

    /// Ends that wait.
    pub(super) fn start_now<S: StreamSink + ?Sized>(&mut self, out: &mut Output<'_, S>) {
        if self.is_closed {
            return;
        }
        self.start_together(out);
        for side in [self.initiator, self.initiator.opposite()] {
            let (direction, (half, _)) = (self.direction(side), self.halves.of(side));
            if half.is_tentative() {
                half.start_here(&mut out.stream(&mut self.notifier, direction, self.packets));
            }
        }
        self.advance(out);
    }

    fn advance_halves<S: StreamSink + ?Sized>(&mut self, out: &mut Output<'_, S>) {
        if self.halves.are_tentative() {
            let is_overdue = |half: &HalfConnection| half.is_overdue(self.packets, out.time);
            if !(is_overdue(&self.halves.low) && is_overdue(&self.halves.high)) {
                return;
            }
            self.start_together(out);
        }
        for side in [self.initiator, self.initiator.opposite()] {
            let direction = self.direction(side);
            let (half, peer) = self.halves.of(side);
            half.advance(peer.is_sender_seen, &mut out.stream(&mut self.notifier, direction, self.packets));
        }
    }

    /// If neither start is known, starts both streams with their first bytes, and delivers buffered data in packet
    /// order.
    fn start_together<S: StreamSink + ?Sized>(&mut self, out: &mut Output<'_, S>) {
        if !self.halves.are_tentative() {
            return;
        }
        self.halves.low.assume_start();
        self.halves.high.assume_start();
        while let Some(side) = self.halves.next() {
            let direction = self.direction(side);
            let (half, _) = self.halves.of(side);
            half.deliver_one(&mut out.stream(&mut self.notifier, direction, self.packets));
        }
    }

    /// Gives up all missing bytes to free the buffers.
    pub(super) fn flush<S: StreamSink + ?Sized>(&mut self, out: &mut Output<'_, S>) {
        self.start_together(out);
        for side in [self.initiator, self.initiator.opposite()] {
            let direction = self.direction(side);
            let (half, _) = self.halves.of(side);
            half.flush(GapCause::BufferLimit, &mut out.stream(&mut self.notifier, direction, self.packets));
        }
        self.advance(out);
    }

    /// Delivers all buffered data and closes the connection.
    pub(super) fn close<S: StreamSink + ?Sized>(&mut self, how: Close, out: &mut Output<'_, S>) {
        if self.is_closed {
            return;
        }
        self.check_reachable(out);
        self.start_together(out);
        let first = self.first_close();
        for side in [self.initiator, self.initiator.opposite()] {
            let direction = self.direction(side);
            let (half, _) = self.halves.of(side);
            half.end(&mut out.stream(&mut self.notifier, direction, self.packets));
        }
        self.report(first, true, out);
        self.notifier.watch = None;
        let end = self.end(how, first);
        self.notifier.close(out.sink, end);
        self.is_closed = true;
        self.is_waiting = false;
    }

    /// How it would end if the capture ended now. `None` if it is over, or still waits for missing bytes.
    pub(super) fn end_so_far(&mut self) -> Option<End> {
        (!self.is_closed && !self.is_waiting).then(|| self.end(Close::EndOfCapture, self.first_close()))
    }

    /// Reports its state without a packet, if that has changed or someone waits.
    pub(super) fn report_again<S: ?Sized>(&mut self, has_overdue_requests: bool, out: &mut Output<'_, S>) {
        let is_initiator_low = self.initiator == Endpoint::Low;
        let watch = self.notifier.watch.as_ref();
        if watch.is_some_and(|watch| watch.is_outdated(is_initiator_low, has_overdue_requests, out.time)) {
            self.report(self.first_close(), false, out);
        }
    }

    fn end(&mut self, how: Close, first: Option<FirstClose>) -> End {
        let how = if self.reset.is_some() && how != Close::Finished { Close::Reset } else { how };
        let (responder, initiator) = self.halves.of(self.initiator.opposite());
        let is_answered = responder.has_data();
        let has_sent_more = [initiator.has_sent_more(), responder.has_sent_more()];
        End { how, first, is_answered, is_one_way: self.is_one_way(), has_sent_more }
    }

    /// Whether the capture lacks the packets of one side, as opposed to that side having sent none.
    fn is_one_way(&self) -> bool {
        let Halves { low, high } = &self.halves;
        let (seen, unseen) = match (low.is_sender_seen, high.is_sender_seen) {
            (true, false) => (low, high),
            (false, true) => (high, low),
            _ => return false,
        };
        // Data after a SYN shows that the SYN was answered.
        self.notifier.connection.handshake || unseen.has_sent_more() || !seen.is_stuck_at_start()
    }

    fn first_close(&self) -> Option<FirstClose> {
        let fins = [Endpoint::Low, Endpoint::High].map(|sender| {
            let (packets, time, tcp) = self.halves.get(sender).fin_arrival()?;
            Some(Closing { packets, time, sender, fin: Some(tcp.sequence), acknowledgment: Some(tcp.acknowledgment) })
        });
        let reset = self.reset.map(|Reset { packets, time, sender, acknowledgment, .. }| Closing {
            packets,
            time,
            sender,
            fin: None,
            acknowledgment,
        });
        let all = fins.into_iter().chain([reset]).flatten();
        // The order of the packets only decides if neither has acknowledged the other.
        let first = all.clone().min_by_key(|one| (all.clone().any(|other| one.answers(&other)), one.packets))?;
        let is_skewed = self.notifier.last_untimed.is_some();
        let alert = self.alert.filter(|alert| alert.has_led_to(first.time, first.acknowledgment, is_skewed));
        let closer = alert.map_or(first.sender, |alert| alert.sender);
        let is_reset = first.fin.is_none() && closer == first.sender;
        Some(FirstClose { by: self.direction(closer), time: first.time, is_reset })
    }

    fn apply<S: StreamSink + ?Sized>(&mut self, side: Endpoint, segment: &Segment<'_>, out: &mut Output<'_, S>) {
        let mut sequence = segment.sequence;
        if segment.syn {
            sequence = sequence.wrapping_add(1);
            self.push_syn(side, segment, out);
        }
        let direction = self.direction(side);
        let packets = self.packets;
        let (half, _) = self.halves.of(side);
        if !segment.syn && !segment.has_data() {
            half.note_sent(sequence);
        }
        if segment.rst {
            // Any payload is an error message, not a part of the stream (RFC 9293, section 3.5.3). A RST with an old
            // sequence number was ignored or forged (RFC 5961, section 3.2).
            if half.is_near(sequence) && !half.is_old(sequence) && self.reset.is_none() {
                let acknowledgment = segment.acknowledgment;
                self.reset = Some(Reset { packets, time: segment.time, sender: side, sequence, acknowledgment });
            }
            return;
        }
        if segment.has_data() || segment.fin {
            let mut stream = out.stream(&mut self.notifier, direction, packets);
            half.push(sequence, Payload::of(segment), segment.fin, &mut stream);
        }
    }

    /// Processes a SYN. It marks the start of its stream and, with ACK, that of the other one, and identifies the
    /// initiator.
    fn push_syn<S: StreamSink + ?Sized>(&mut self, side: Endpoint, segment: &Segment<'_>, out: &mut Output<'_, S>) {
        let is_answer = segment.acknowledgment.is_some();
        if !self.notifier.is_open() && !self.notifier.connection.handshake {
            let connection = &mut self.notifier.connection;
            let (initiator, responder) =
                if is_answer { (segment.destination, segment.source) } else { (segment.source, segment.destination) };
            connection.initiator = initiator;
            connection.responder = responder;
            self.initiator = if is_answer { side.opposite() } else { side };
        }
        // If the SYN was sent again, it isn't known which one is answered. Copies in the capture come sooner.
        let Attempt { syns, last_syn, .. } = self.attempt;
        let is_sent_once = syns > 0 && last_syn.since(self.notifier.connection.opened) < MIN_TIMEOUT;
        if is_answer && is_sent_once && self.packets == syns + 1 && self.notifier.last_untimed.is_none() {
            let connection = &mut self.notifier.connection;
            // Generated handshakes take no time.
            connection.round_trip = Some(segment.time.since(connection.opened)).filter(|time| *time > 0);
        }
        if !is_answer && side == self.initiator {
            self.attempt.syns += 1;
            self.attempt.last_syn = segment.time;
            self.attempt.has_late_syn |= self.notifier.is_open();
            self.check_reachable(out);
        }
        let direction = self.direction(side);
        let sender_is_initiator = direction == Direction::Forward;
        if sender_is_initiator != is_answer {
            self.notifier.connection.handshake = true;
        }
        let packets = self.packets;
        let (half, peer) = self.halves.of(side);
        let notifier = &mut self.notifier;
        half.start_at(segment.sequence.wrapping_add(1), &mut out.stream(notifier, direction, packets));
        if let Some(acknowledgment) = segment.acknowledgment {
            notifier.assign_number(out.counters);
            if peer.is_unknown() {
                peer.start_at(acknowledgment, &mut out.stream(notifier, direction.opposite(), packets));
            }
        }
    }

    /// Counts data after the end of the connection.
    fn count_late<S: StreamSink + ?Sized>(&mut self, side: Endpoint, segment: &Segment<'_>, out: &mut Output<'_, S>) {
        let bytes = segment.payload.len() as u64;
        let direction = self.direction(side);
        let (half, _) = self.halves.of(side);
        if half.is_old(segment.sequence) {
            out.counters.retransmitted_bytes += bytes;
        } else {
            out.counters.dropped_bytes += bytes;
        }
        // The payload of a RST is an error message.
        if !segment.rst {
            let sequence = segment.sequence.wrapping_add(segment.syn.into());
            half.discard(sequence, bytes, &mut out.stream(&mut self.notifier, direction, self.packets));
        }
    }

    fn direction(&self, side: Endpoint) -> Direction {
        if side == self.initiator { Direction::Forward } else { Direction::Backward }
    }
}
