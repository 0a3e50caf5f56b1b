//! Watches both sides of a connection, and reports its state from time to time.

use std::sync::Arc;

use kafkascope_base::time::Time;

use super::sender::{MIN_TIMEOUT, Sender};
use super::turns::{Asker, Voice, Voices};
use super::{Peer, Start, Transport};
use crate::capture::{Generator, Segment, Signals};
use crate::stream::Notes;
use crate::stream::flow::Skew;
use crate::stream::sink::{Connection, Direction, FirstClose, Mark, Origin};
use crate::stream::spans::Spans;
use crate::stream::tls::HandshakeReader;

/// Time between reports on a connection with traffic.
const INTERVAL: i64 = Time::SECOND;

/// What the watches of all connections share.
#[derive(Debug, Default)]
pub(in crate::stream) struct Watcher {
    pub(in crate::stream) is_enabled: bool,
    /// Reports only cover the current period of this length and the one before.
    pub(in crate::stream) period: Option<i64>,
    /// Of the current packet.
    pub(in crate::stream) signals: Signals,
    /// What its watch has found out, if it has one.
    pub(in crate::stream) notes: Option<Notes>,
    pub(in crate::stream) reports: Vec<Transport>,
    /// Kept even if it isn't enabled.
    pub(in crate::stream) spans: Spans,
    /// The latest that a connection has shown. It is kept in any case too.
    pub(in crate::stream) skew: Option<Skew>,
    pub(in crate::stream) are_slices: Vec<bool>,
    pub(super) voices: Voices,
}

#[derive(Debug)]
pub(in crate::stream) struct Watch {
    opened: Mark,
    last: Time,
    reported: Time,
    sides: [Sender; 2],
    askers: [Asker; 2],
    voices: [Arc<Voice>; 2],
    /// The time of the answer to the SYN, until it is acknowledged.
    answered: Option<Time>,
    client_round_trip: Option<i64>,
    has_acknowledgment: bool,
    longest_idle: i64,
    tls: HandshakeReader,
    generator: Option<Generator>,
}

impl Watch {
    pub(in crate::stream) fn new(is_first_side: bool, segment: &Segment<'_>, watcher: &mut Watcher) -> Self {
        let (source, destination) = (segment.source, segment.destination);
        let addresses = if is_first_side { [source, destination] } else { [destination, source] };
        Self {
            askers: addresses.map(|_| Asker::new(segment.time, segment.syn)),
            voices: addresses.map(|address| watcher.voices.of(address, segment.time)),
            opened: Mark { packet: segment.packet, time: segment.time },
            last: segment.time,
            reported: segment.time,
            sides: Default::default(),
            answered: None,
            client_round_trip: None,
            has_acknowledgment: false,
            longest_idle: 0,
            tls: HandshakeReader::default(),
            generator: watcher.signals.generator,
        }
    }

    /// Adds a segment from one of the two `sides`. Returns whether a report is due.
    pub(in crate::stream) fn segment(
        &mut self,
        is_first_side: bool,
        segment: &Segment<'_>,
        watcher: &mut Watcher,
    ) -> bool {
        let (idle, signals) = (segment.time.since(self.last), watcher.signals);
        if let Some(period) = watcher.period {
            for _ in (self.last.period(period)..segment.time.period(period)).take(2) {
                self.sides.iter_mut().for_each(Sender::start_period);
                self.askers.iter_mut().for_each(|asker| asker.forget(segment.time.after(-period)));
            }
        }
        (self.last, self.longest_idle) = (self.last.max(segment.time), self.longest_idle.max(idle));
        let [first, second] = &mut self.sides;
        let (sender, receiver) = if is_first_side { (first, second) } else { (second, first) };
        if segment.syn {
            let original = self.answered.filter(|answered| segment.time.since(*answered) < MIN_TIMEOUT);
            self.answered =
                (segment.acknowledgment.is_some() && sender.sent().syns == 0).then_some(segment.time).or(original);
        } else if let Some(answered) = self.answered.take() {
            // Generated handshakes take no time.
            self.client_round_trip = Some(segment.time.since(answered)).filter(|time| *time > 0 && !segment.has_data());
        }
        self.has_acknowledgment |= segment.acknowledgment.is_some();
        let is_first_reset = segment.rst && sender.sent().closed.is_none();
        let before = [sender.end(), receiver.end()];
        let notes = sender.send(segment, signals, idle, receiver.is_window_closed());
        watcher.notes = Some(notes | receiver.receive(segment, signals));
        self.take_turns(is_first_side, segment, notes, before);
        is_first_reset || segment.time.since(self.reported) >= INTERVAL
    }

    /// `before` has the ends of the sender's and the receiver's stream before the segment.
    #[inline]
    fn take_turns(&mut self, is_first_side: bool, segment: &Segment<'_>, notes: Notes, before: [i64; 2]) {
        let ([first, second], [first_voice, second_voice]) = (&self.sides, &self.voices);
        let [first_asker, second_asker] = &mut self.askers;
        let (one, other) = ((first, first_asker, first_voice), (second, second_asker, second_voice));
        let ((sender, own, voice), (receiver, peer, peer_voice)) =
            if is_first_side { (one, other) } else { (other, one) };
        let (mark, size) = (Mark { packet: segment.packet, time: segment.time }, segment.payload.len() as u64);
        // A single sequence number is a FIN or a keep-alive.
        if let missed @ 2.. = receiver.end() - before[1] {
            peer_voice.speak(mark.time, false);
            own.answer(mark.time, missed.unsigned_abs(), false, peer_voice);
        }
        peer.acknowledge(receiver.acknowledged(), mark.time);
        if let new @ 2.. = sender.end() - before[0] {
            let is_captured = new.unsigned_abs() <= size + u64::from(segment.truncated) + 1;
            voice.speak(mark.time, is_captured);
            peer.answer(mark.time, new.unsigned_abs(), is_captured, voice);
            own.ask(mark, before[0], new.unsigned_abs());
        } else if notes.has(Notes::OUT_OF_ORDER) {
            peer.fill_gap(mark.time, voice);
        }
    }

    /// Whether a report is due although no packet has come. `is_waited_on` says that messages show a wait.
    pub(in crate::stream) fn is_outdated(&self, is_initiator_first: bool, is_waited_on: bool, now: Time) -> bool {
        let [first, second] = &self.askers;
        let initiator = if is_initiator_first { first } else { second };
        now.since(self.reported) >= INTERVAL && (self.last > self.reported || is_waited_on || initiator.is_waiting())
    }

    /// Forgets what came between the SYNs, because it doesn't belong to the connection.
    pub(in crate::stream) fn forget_interruption(&mut self) {
        self.sides.iter_mut().for_each(Sender::forget_interruption);
        self.askers = std::array::from_fn(|_| Asker::new(self.last, true));
    }

    /// Makes the stream of a side without data start at another sequence number.
    pub(in crate::stream) fn move_start(&mut self, is_first_side: bool, sequence: u32) {
        let [first, second] = &mut self.sides;
        if is_first_side { first } else { second }.move_start(sequence);
    }

    /// Adds the next bytes of a stream.
    #[inline]
    pub(in crate::stream) fn data(&mut self, direction: Direction, bytes: &[u8], origin: Origin) {
        self.tls.push(direction, bytes, origin);
    }

    pub(in crate::stream) fn gap(&mut self) {
        self.tls.lose();
    }

    pub(in crate::stream) fn report(
        &mut self,
        connection: &Connection,
        is_initiator_first: bool,
        closed: Option<FirstClose>,
        now: Time,
    ) -> Transport {
        self.reported = now;
        let until = if closed.is_some() { self.last } else { now };
        let [mut first, mut second] = self.sides.each_ref().map(|side| side.state(self.last, until));
        let waited_until = closed.map_or(now, |closed| closed.time);
        first.waits = self.askers[0].state(waited_until, &self.voices[1]);
        second.waits = self.askers[1].state(waited_until, &self.voices[0]);
        let (mut client, mut server) = if is_initiator_first { (first, second) } else { (second, first) };
        if self.generator.is_some() {
            // Bytes are only acknowledged along with the next ones of the other side, which would look like stalls.
            client.keep_only_counts();
            server.keep_only_counts();
        }
        let has_only_syns = connection.handshake && connection.id.0 == 0 && client.closed.is_none();
        let start = match server.packets {
            _ if !connection.handshake => Start::Missed,
            // That handshake only separates connections. The real one may have been long before the log.
            _ if self.generator == Some(Generator::RequestLog) => Start::Missed,
            0 if has_only_syns && !self.has_acknowledgment => Start::Unanswered,
            1.. if has_only_syns && server.closed.is_some() => Start::Refused,
            _ => Start::Established,
        };
        if start == Start::Established {
            let [first, second] = &self.sides;
            if is_initiator_first { first } else { second }.add_lost_syns(&mut client);
        }
        let mut tls = self.tls.handshake().cloned().map(Box::new);
        if let Some((tls, fin)) = tls.as_mut().zip(client.closed) {
            // An encrypted alert after the client's FIN only closes the connection.
            tls.alert.take_if(|alert| alert.description.is_none() && fin < alert.mark);
        }
        Transport {
            connection: Some(connection.id).filter(|id| id.0 > 0),
            opened: self.opened,
            last: self.last,
            captured_until: now,
            start,
            client: Peer { address: connection.initiator, round_trip: self.client_round_trip, sent: client },
            server: Peer { address: connection.responder, round_trip: connection.round_trip, sent: server },
            closed,
            is_final: false,
            has_two_clocks: false,
            longest_idle: self.longest_idle,
            tls,
            has_tls_records: start == Start::Missed && self.tls.has_records,
            is_kafka: self.generator.is_some().then_some(true),
            generator: self.generator,
        }
    }
}
