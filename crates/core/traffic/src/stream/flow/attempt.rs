//! What may come between a SYN and the connection: refusals, answers meant for an earlier connection, and several
//! SYN-ACKs.
//!
//! SYNs with the same sequence number are one attempt to connect. Windows repeats a SYN that was refused. Any client repeats
//! one that got an ACK of an earlier connection with the same ports, after it has sent a RST (RFC 9293, section 3.5.1).

use kafkascope_base::time::Time;

use super::{Endpoint, Flow};
use crate::capture::Segment;
use crate::stream::StreamSink;
use crate::stream::half::HalfConnection;
use crate::stream::output::Output;

/// A SYN without an answer has failed after this time: by then it was sent again.
const SYN_TIMEOUT: i64 = 2 * Time::SECOND;
/// An attempt that was reset ends this long after its last SYN. The slowest clients repeat a SYN after 3 s (RFC 6298,
/// section 2.1).
const REPEAT_TIMEOUT: i64 = 4 * Time::SECOND;

/// The SYNs of the initiator, and what has become of them.
#[derive(Debug, Default)]
pub(super) struct Attempt {
    pub(super) syns: u64,
    pub(super) last_syn: Time,
    /// A SYN came after data, so a further SYN-ACK may be that of another connection.
    pub(super) has_late_syn: bool,
    stage: Stage,
    /// The sink was told that it has failed.
    is_reported: bool,
    /// Where the responder's stream starts according to another of its SYN-ACKs.
    other_start: Option<u32>,
}

#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
enum Stage {
    #[default]
    Waiting,
    /// One side has rejected a segment of the other.
    Interrupted,
    /// The responder has accepted the SYN, or the initiator's segments show that it has.
    Accepted,
}

impl Flow {
    /// Whether a SYN was captured, and nothing shows so far that it was accepted.
    pub(super) fn is_attempt(&self) -> bool {
        self.attempt.syns > 0 && self.attempt.stage != Stage::Accepted && !self.notifier.is_numbered()
    }

    /// Whether it is an attempt that was reset, and whose SYN won't be repeated any more.
    #[inline]
    pub(super) fn is_abandoned(&self, now: Time) -> bool {
        self.reset.is_some()
            && self.is_attempt()
            && (self.is_closed || now.since(self.attempt.last_syn) >= REPEAT_TIMEOUT)
    }

    /// Whether a segment is a further answer to the SYN, with another sequence number. SYN cookies cause that.
    pub(super) fn is_other_answer(&self, side: Endpoint, segment: &Segment<'_>) -> bool {
        let is_current = self.attempt.syns > 0 && !self.attempt.has_late_syn && !self.is_closed && self.reset.is_none();
        is_current
            && self.answers_syn(side, segment)
            && !self.halves.get(side).is_started_by(segment.sequence.wrapping_add(1))
            && self.notifier.is_numbered()
    }

    fn answers_syn(&self, side: Endpoint, segment: &Segment<'_>) -> bool {
        let expected = self.halves.get(self.initiator).first_sequence();
        side != self.initiator && segment.syn && expected.is_some() && segment.acknowledgment == expected
    }

    /// Prepares for a SYN, or any segment before the first data. Returns the sequence number with which to process it.
    #[inline(never)]
    pub(super) fn follow_handshake(&mut self, side: Endpoint, segment: &Segment<'_>) -> u32 {
        if self.is_other_answer(side, segment)
            && let Some(start) = self.halves.get(side).first_sequence()
        {
            // It counts as a repetition until it shows which answer the initiator has taken.
            self.attempt.other_start = Some(segment.sequence.wrapping_add(1));
            return start.wrapping_sub(1);
        }
        if self.is_closed || self.notifier.is_open() {
            return segment.sequence;
        }
        if self.is_attempt() {
            self.follow_attempt(side, segment);
        } else if !segment.syn && !segment.rst {
            self.choose_answer(side, segment);
        }
        segment.sequence
    }

    fn follow_attempt(&mut self, side: Endpoint, segment: &Segment<'_>) {
        let is_from_initiator = side == self.initiator;
        let acknowledges = is_from_initiator && segment.acknowledgment.is_some() && !segment.syn && !segment.rst;
        if acknowledges || self.answers_syn(side, segment) {
            if self.attempt.stage == Stage::Interrupted {
                self.forget_interruption();
            }
            self.attempt.stage = Stage::Accepted;
        } else if segment.rst {
            self.attempt.stage = Stage::Interrupted;
            // A RST that aborts a connection has an ACK. One without rejects what the responder has acknowledged.
            if is_from_initiator && segment.acknowledgment.is_none() {
                self.halves.of(side).0.forget_acknowledgments();
            }
        } else if is_from_initiator && segment.syn {
            // A refusal remains the outcome until a SYN is accepted.
            let is_refused = self.reset.is_some_and(|reset| reset.sender != self.initiator);
            let was_answered = self.halves.get(side.opposite()).is_sender_seen;
            if !is_refused && (was_answered || self.attempt.stage == Stage::Interrupted) {
                self.forget_interruption();
                self.attempt.stage = Stage::Waiting;
            }
        }
    }

    /// Forgets everything but the SYNs.
    fn forget_interruption(&mut self) {
        self.reset = None;
        let (initiator, responder) = self.halves.of(self.initiator);
        initiator.forget_acknowledgments();
        // Buffered data is delivered in any case.
        if !responder.is_waiting() {
            *responder = HalfConnection::default();
        }
        if let Some(watch) = &mut self.notifier.watch {
            watch.forget_interruption();
        }
    }

    /// Starts the responder's stream after the SYN-ACK that a segment continues or acknowledges.
    fn choose_answer(&mut self, side: Endpoint, segment: &Segment<'_>) {
        let responder = self.initiator.opposite();
        let (half, _) = self.halves.of(responder);
        let Some((other, current)) = self.attempt.other_start.zip(half.first_sequence()) else { return };
        let Some(next) = (if side == responder { Some(segment.sequence) } else { segment.acknowledgment }) else {
            return;
        };
        if next.wrapping_sub(other) < next.wrapping_sub(current) && !half.is_waiting() {
            half.move_start(other);
            self.attempt.other_start = Some(current);
            if let Some(watch) = &mut self.notifier.watch {
                watch.move_start(responder == Endpoint::Low, other);
            }
        }
    }

    /// Reports the connection once if nothing but SYNs was sent, and they were refused or not answered in time.
    pub(in crate::stream) fn check_reachable<S: StreamSink + ?Sized>(&mut self, out: &mut Output<'_, S>) {
        let syns = self.attempt.syns;
        if syns == 0 || self.attempt.is_reported || self.notifier.is_open() {
            return;
        }
        let is_refused = self
            .reset
            .is_some_and(|reset| reset.sender != self.initiator && [reset.packets, self.packets].contains(&(syns + 1)));
        let connection = &self.notifier.connection;
        let is_overdue = self.packets == syns && out.time.since(connection.opened) >= SYN_TIMEOUT;
        if is_refused || is_overdue {
            self.attempt.is_reported = true;
            out.sink.unreachable(connection, is_refused);
        }
    }
}
