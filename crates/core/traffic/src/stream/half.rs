//! One direction of a connection: orders segments and detects missing bytes.
//!
//! Sequence numbers are converted to 64-bit positions by their signed distance to the next expected one.

use std::collections::BTreeMap;
use std::net::SocketAddr;

use kafkascope_base::time::Time;

use super::captured::Captured;
use super::output::StreamOutput;
use super::silence::GAP_TIMEOUT;
use super::transport::MIN_TIMEOUT;
use super::{GapCause, Origin, Silence, StreamSink, TcpNumbers};
use crate::capture::{Location, Segment};

/// Segments further away are dropped, unless the next one continues them.
const WINDOW: u64 = 16 << 20;
/// Acknowledged missing bytes are given up after this many packets of the connection, or after [`GAP_TIMEOUT`].
const GAP_PACKETS: u64 = 256;
/// A stream without SYN starts after this many packets of the connection, this time, or this many bytes.
const START_PACKETS: u64 = 8;
const START_TIMEOUT: i64 = 200 * Time::MILLISECOND;
const START_BYTES: usize = 64 * 1024;
/// Position of the start of a stream, which leaves room for earlier data.
const START_POSITION: u64 = WINDOW;
/// Memory for a buffered segment, besides its bytes.
const SEGMENT_OVERHEAD: usize = 112;

/// One direction of a connection.
#[derive(Debug, Default)]
pub(super) struct HalfConnection {
    start: Start,
    /// Sequence number of position 0.
    origin: u32,
    /// Position of the first byte of the stream.
    base: u64,
    /// Position of the next byte to deliver.
    next: u64,
    /// Position up to which the receiver has everything.
    acknowledged: u64,
    /// The highest position of a segment without data.
    sent: u64,
    /// Before any data: the first sequence number that a header has shown, and whether a later one was beyond it.
    first_seen: Option<u32>,
    has_moved_on: bool,
    /// The end of the data when the first bytes of the stream were last sent again.
    end_at_repeat: u64,
    /// Boxed because most connections don't have any.
    early: Option<Box<Early>>,
    captured: Option<Box<Captured>>,
    /// A segment of the sender was captured.
    pub(super) is_sender_seen: bool,
}

/// Received data that can't be delivered yet.
#[derive(Debug, Default)]
struct Early {
    /// When the first data of a stream without SYN was received: packets of the connection, and time.
    first: (u64, Time),
    fin: Option<Fin>,
    /// Segments by position. They never overlap, and none is before `next`. Boxed because most maps have one entry,
    /// but room for eleven.
    segments: BTreeMap<u64, Box<BufferedSegment>>,
    buffered_bytes: usize,
    /// When `segments` was last empty.
    since: Time,
    /// Sequence number after a segment that was too far away.
    stray: Option<u32>,
}

/// How the start of a stream was determined.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
enum Start {
    /// Neither SYN nor data was received.
    #[default]
    Unknown,
    /// Data is buffered, as earlier data may follow.
    Tentative,
    /// The first data that was received is taken as the start.
    Assumed,
    /// A SYN or its acknowledgment was received.
    Known,
}

#[derive(Clone, Copy, Debug)]
struct Fin {
    position: u64,
    acknowledgment: u32,
    arrival: Arrival,
}

/// Packet number, time, and number of packets of the connection so far.
#[derive(Clone, Copy, Debug)]
struct Arrival {
    packet: u64,
    time: Time,
    packets: u64,
}

/// A segment that arrived early.
#[derive(Debug)]
struct BufferedSegment {
    bytes: Vec<u8>,
    place: Location,
    truncated: u32,
    acknowledgment: u32,
    arrival: Arrival,
}

impl BufferedSegment {
    fn length(&self) -> u64 {
        self.bytes.len() as u64 + u64::from(self.truncated)
    }

    fn cost(&self) -> usize {
        self.bytes.len() + SEGMENT_OVERHEAD
    }
}

/// Buffered data with its sequence number.
pub(super) struct Undelivered(u32, Box<BufferedSegment>);

impl Undelivered {
    pub(super) fn segment(&self, (source, destination): (SocketAddr, SocketAddr)) -> Segment<'_> {
        let Self(sequence, data) = self;
        Segment {
            packet: data.arrival.packet,
            time: data.arrival.time,
            source,
            destination,
            sequence: *sequence,
            acknowledgment: None,
            syn: false,
            fin: false,
            rst: false,
            payload: &data.bytes,
            place: data.place,
            truncated: data.truncated,
        }
    }
}

/// The payload of a segment.
#[derive(Clone, Copy)]
pub(super) struct Payload<'a> {
    pub(super) bytes: &'a [u8],
    pub(super) place: Location,
    /// Number of bytes after these that weren't captured.
    pub(super) truncated: u32,
    acknowledgment: u32,
}

impl<'a> Payload<'a> {
    #[inline]
    pub(super) fn of(segment: &Segment<'a>) -> Self {
        let Segment { payload, place, truncated, acknowledgment, .. } = *segment;
        Self { bytes: payload, place, truncated, acknowledgment: acknowledgment.unwrap_or(0) }
    }

    fn length(self) -> u64 {
        self.bytes.len() as u64 + u64::from(self.truncated)
    }

    /// Returns the part from `start` to `end`.
    fn slice(self, start: u64, end: u64) -> Self {
        let kept = self.bytes.len() as u64;
        let (from, to) = (start.min(kept) as usize, end.min(kept) as usize);
        let bytes = self.bytes.get(from..to).unwrap_or_default();
        let truncated = end.saturating_sub(start).saturating_sub(bytes.len() as u64) as u32;
        Self { bytes, place: self.place.after(from as u64), truncated, ..self }
    }
}

impl<S: ?Sized> StreamOutput<'_, S> {
    fn arrival(&self) -> Arrival {
        Arrival { packet: self.packet, time: self.time, packets: self.packets }
    }
}

impl HalfConnection {
    /// Whether data can be delivered.
    fn has_started(&self) -> bool {
        matches!(self.start, Start::Assumed | Start::Known)
    }

    /// The sequence number of offset 0, once that is decided.
    pub(super) fn first_sequence(&self) -> Option<u32> {
        self.has_started().then(|| self.sequence_at(self.base))
    }

    pub(super) fn delivered(&self) -> u64 {
        self.next.saturating_sub(self.base)
    }

    pub(super) fn is_unknown(&self) -> bool {
        self.start == Start::Unknown
    }

    /// Whether the stream may still start earlier.
    pub(super) fn is_tentative(&self) -> bool {
        self.start == Start::Tentative
    }

    /// Whether to stop waiting for an earlier start. `packets` is the number of packets of the connection.
    pub(super) fn is_overdue(&self, packets: u64, time: Time) -> bool {
        self.early.as_ref().is_some_and(|early| {
            let (since_packets, since) = early.first;
            packets.saturating_sub(since_packets) >= START_PACKETS
                || time.since(since) >= START_TIMEOUT
                || early.buffered_bytes >= START_BYTES
        })
    }

    /// Returns the packet of the next data to deliver, if it is buffered.
    pub(super) fn next_packet(&self) -> Option<u64> {
        let (start, segment) = self.early.as_ref()?.segments.first_key_value()?;
        (*start == self.next).then_some(segment.arrival.packet)
    }

    /// Whether the stream waits for missing bytes or its start.
    pub(super) fn is_waiting(&self) -> bool {
        self.has_buffered() || self.start == Start::Tentative || self.fin().is_some_and(|fin| fin.position > self.next)
    }

    /// Whether everything up to the FIN was delivered.
    pub(super) fn is_finished(&self) -> bool {
        self.has_started() && self.fin().is_some_and(|fin| fin.position <= self.next)
    }

    /// Whether a segment continues the stream, and nothing is buffered.
    pub(super) fn is_next(&self, sequence: u32) -> bool {
        self.is_expected(sequence) && !self.has_buffered()
    }

    /// Whether a segment starts with the next byte to deliver.
    #[inline]
    pub(super) fn is_expected(&self, sequence: u32) -> bool {
        self.has_started() && sequence == self.expected()
    }

    /// Whether a segment may contain missing bytes that the stream waits for.
    pub(super) fn may_fill_gap(&self, sequence: u32) -> bool {
        self.start == Start::Tentative
            || self.has_buffered() && self.position(sequence).is_some_and(|position| position <= self.next)
    }

    /// Whether a sequence number is within the window.
    pub(super) fn is_near(&self, sequence: u32) -> bool {
        self.is_unknown() || self.position(sequence).is_some()
    }

    /// How far a sequence number is from the expected one, if that is known.
    pub(super) fn distance(&self, sequence: u32) -> Option<u32> {
        let expected = if self.is_unknown() { self.first_seen? } else { self.expected() };
        Some(sequence.wrapping_sub(expected).cast_signed().unsigned_abs())
    }

    /// Whether a SYN whose data starts at `sequence` belongs to this stream.
    pub(super) fn is_started_by(&self, sequence: u32) -> bool {
        match self.start {
            Start::Unknown => true,
            Start::Known => sequence == self.sequence_at(self.base),
            // Bytes after the SYN may be missing.
            Start::Tentative | Start::Assumed => {
                let first = if self.has_started() { self.base } else { self.next };
                u64::from(self.sequence_at(first).wrapping_sub(sequence)) <= WINDOW
            }
        }
    }

    /// Sets the start of the stream from a SYN or its acknowledgment.
    pub(super) fn start_at<S: StreamSink + ?Sized>(&mut self, sequence: u32, out: &mut StreamOutput<'_, S>) {
        match self.start {
            Start::Unknown => self.set_start(sequence, Start::Known),
            Start::Tentative => {
                if let Some(position) = self.position(sequence) {
                    self.next = position.min(self.next);
                    self.start_here(out);
                }
            }
            Start::Assumed | Start::Known => {}
        }
    }

    /// Processes an acknowledgment from the receiver.
    pub(super) fn acknowledge(&mut self, sequence: u32) {
        if self.is_unknown() {
            return self.note_before_data(sequence);
        }
        if let Some(position) = self.position(sequence) {
            self.acknowledged = self.acknowledged.max(position);
        }
    }

    /// Takes back all acknowledgments, because they were meant for another connection.
    pub(super) fn forget_acknowledgments(&mut self) {
        self.acknowledged = 0;
    }

    /// Makes a stream without data start at another sequence number.
    pub(super) fn move_start(&mut self, sequence: u32) {
        self.set_start(sequence, Start::Known);
        self.forget_acknowledgments();
    }

    /// Delivers a segment that continues the stream, see [`HalfConnection::is_next`].
    pub(super) fn deliver_next<S: StreamSink + ?Sized>(&mut self, payload: Payload<'_>, out: &mut StreamOutput<'_, S>) {
        let Payload { bytes, place, acknowledgment, .. } = payload;
        let tcp = TcpNumbers { sequence: self.expected(), acknowledgment };
        let (packet, time, is_untimed) = (out.packet, out.time, out.is_untimed(out.packet));
        let origin = Origin { packet, time, is_untimed, offset: self.next - self.base, place, record: 0, tcp };
        self.next += bytes.len() as u64;
        out.data(bytes, origin);
    }

    /// Processes a segment with data or a FIN.
    pub(super) fn push<S: StreamSink + ?Sized>(
        &mut self,
        sequence: u32,
        payload: Payload<'_>,
        fin: bool,
        out: &mut StreamOutput<'_, S>,
    ) {
        let length = payload.length();
        if self.start == Start::Unknown {
            if length == 0 && fin {
                // No data is known to be missing.
                self.set_start(sequence, Start::Assumed);
            } else if length <= 1 {
                out.counters.dropped_bytes += length;
                return;
            } else {
                self.set_start(sequence, Start::Tentative);
                self.early().first = (out.packets, out.time);
            }
        }
        let Some(position) = self.position(sequence).or_else(|| self.resume(sequence, length, out)) else {
            out.counters.dropped_bytes += payload.bytes.len() as u64;
            self.discard(sequence, payload.bytes.len() as u64, out);
            return;
        };
        if self.has_started() && position < self.next {
            self.discard_before(self.next.cast_signed(), sequence, payload.bytes.len() as u64, out);
        }
        if fin && self.fin().is_none() && position + length >= self.next {
            let (acknowledgment, arrival) = (payload.acknowledgment, out.arrival());
            self.early().fin = Some(Fin { position: position + length, acknowledgment, arrival });
        }
        if length == 0 {
            return;
        }
        // Copies in a capture come sooner than retransmissions.
        if position <= self.base && length > 1 && position < self.end_of_data() && out.age() >= MIN_TIMEOUT {
            self.end_at_repeat = self.end_of_data().max(position + length);
        }
        if self.start == Start::Tentative {
            if position < self.next && length <= 1 {
                out.counters.dropped_bytes += length;
                return;
            }
            self.next = self.next.min(position);
            self.buffer(position, payload, out);
        } else if position <= self.next && !self.has_buffered() {
            self.push_in_order(position, payload, out);
        } else {
            self.buffer(position, payload, out);
            self.deliver_buffered(out);
        }
    }

    /// Reports those bytes of an undeliverable segment that the capture hasn't had before.
    pub(super) fn discard<S: StreamSink + ?Sized>(
        &mut self,
        sequence: u32,
        length: u64,
        out: &mut StreamOutput<'_, S>,
    ) {
        self.discard_before(i64::MAX, sequence, length, out);
    }

    /// Reports the bytes of a segment that lie before `limit` as discarded.
    #[cold]
    fn discard_before<S: StreamSink + ?Sized>(
        &mut self,
        limit: i64,
        sequence: u32,
        length: u64,
        out: &mut StreamOutput<'_, S>,
    ) {
        let (base, next) = (self.base.cast_signed(), self.next.cast_signed());
        let start = next + i64::from(sequence.wrapping_sub(self.expected()).cast_signed());
        let end = limit.min(start + length.cast_signed());
        let is_keep_alive = length == 1 && (end == next || end <= base);
        let is_delivered = self.captured.is_none() && base <= start && end <= next;
        if length == 0 || is_keep_alive || is_delivered {
            return;
        }
        out.discard(self.captured_so_far().insert(start..end));
    }

    /// The captured positions, including all that were delivered.
    fn captured_so_far(&mut self) -> &mut Captured {
        let captured = self.captured.get_or_insert_default();
        captured.insert(captured.resumed.max(self.base).cast_signed()..self.next.cast_signed());
        captured
    }

    /// Handles timeouts and limits.
    pub(super) fn advance<S: StreamSink + ?Sized>(&mut self, is_receiver_seen: bool, out: &mut StreamOutput<'_, S>) {
        if self.is_tentative() {
            if !self.is_overdue(out.packets, out.time) {
                return;
            }
            self.start_here(out);
        }
        while self.buffered_bytes() > out.limits.per_stream {
            self.give_up(GapCause::BufferLimit, out);
        }
        while let Some((end, since)) = self.gap() {
            let is_due =
                out.packets.saturating_sub(since.packets) >= GAP_PACKETS || out.time.since(since.time) >= GAP_TIMEOUT;
            let is_acknowledged = self.acknowledged >= end || !is_receiver_seen;
            if !is_due || !is_acknowledged {
                return;
            }
            self.give_up(GapCause::NotCaptured, out);
        }
    }

    /// Gives up the missing bytes that have been waited for long enough, although no further packet has shown that.
    pub(super) fn stop_waiting<S: StreamSink + ?Sized>(
        &mut self,
        silence: Silence,
        is_receiver_seen: bool,
        out: &mut StreamOutput<'_, S>,
    ) {
        while let Some((end, since)) = self.gap() {
            let is_acknowledged = self.acknowledged >= end || !is_receiver_seen;
            if !(silence.ends_all_waits() || is_acknowledged && silence.has_outlasted(since.time)) {
                return;
            }
            self.give_up(GapCause::NotCaptured, out);
        }
    }

    /// Gives up all missing bytes and delivers everything buffered.
    pub(super) fn flush<S: StreamSink + ?Sized>(&mut self, cause: GapCause, out: &mut StreamOutput<'_, S>) {
        if self.start == Start::Tentative {
            self.start_here(out);
        }
        while self.gap().is_some() {
            self.give_up(cause, out);
        }
    }

    /// As [`HalfConnection::flush`], and reports acknowledged bytes after the last data as missing.
    pub(super) fn end<S: StreamSink + ?Sized>(&mut self, out: &mut StreamOutput<'_, S>) {
        self.flush(GapCause::NotCaptured, out);
        // The FIN, which may be missing too, counts as one byte.
        if self.has_started() && self.fin().is_none() && self.acknowledged > self.next + 1 {
            self.skip_to(self.acknowledged, GapCause::NotCaptured, out);
        }
        self.early = None;
    }

    /// Returns the buffered data, and subtracts it from the `total` of all streams.
    pub(super) fn into_undelivered(mut self, total: &mut usize) -> Vec<Undelivered> {
        *total = total.saturating_sub(self.buffered_bytes());
        let segments = self.early.take().into_iter().flat_map(|early| early.segments);
        segments.map(|(position, segment)| Undelivered(self.sequence_at(position), segment)).collect()
    }

    /// Whether data comes too late to be delivered, because the stream was started after it.
    pub(super) fn is_before_assumed_start(&self, sequence: u32) -> bool {
        self.start == Start::Assumed && self.position(sequence).is_some_and(|position| position < self.base)
    }

    fn has_buffered(&self) -> bool {
        self.early.as_ref().is_some_and(|early| !early.segments.is_empty())
    }

    /// No buffered data is older than this.
    pub(super) fn held_since(&self) -> Option<Time> {
        self.early.as_ref().filter(|early| !early.segments.is_empty()).map(|early| early.since)
    }

    fn buffered_bytes(&self) -> usize {
        self.early.as_ref().map_or(0, |early| early.buffered_bytes)
    }

    /// Number of packets of the connection at the arrival of the FIN, its time, and its numbers.
    pub(super) fn fin_arrival(&self) -> Option<(u64, Time, TcpNumbers)> {
        let Fin { position, acknowledgment, arrival } = self.fin()?;
        Some((arrival.packets, arrival.time, TcpNumbers { sequence: self.sequence_at(position), acknowledgment }))
    }

    /// Whether the sender sent data.
    pub(super) fn has_data(&self) -> bool {
        self.next > self.base
    }

    /// Whether the sender has repeated the first bytes of the stream, and sent no new ones since.
    pub(super) fn is_stuck_at_start(&self) -> bool {
        self.has_data() && self.end_at_repeat >= self.end_of_data()
    }

    /// The position after the last byte, delivered or buffered.
    fn end_of_data(&self) -> u64 {
        let last = self.early.as_ref().and_then(|early| early.segments.last_key_value());
        last.map_or(self.next, |(start, segment)| start + segment.length())
    }

    fn fin(&self) -> Option<Fin> {
        self.early.as_ref().and_then(|early| early.fin)
    }

    fn early(&mut self) -> &mut Early {
        self.early.get_or_insert_default()
    }

    /// Whether a sequence number is before the next expected one.
    pub(super) fn is_old(&self, sequence: u32) -> bool {
        self.position(sequence).is_some_and(|position| position < self.next)
    }

    /// Notes the sequence number of a segment without data. All bytes before it were sent.
    pub(super) fn note_sent(&mut self, sequence: u32) {
        if self.is_unknown() {
            return self.note_before_data(sequence);
        }
        if self.has_started()
            && let Some(position) = self.position(sequence)
        {
            self.sent = self.sent.max(position);
        }
    }

    fn note_before_data(&mut self, sequence: u32) {
        let first = *self.first_seen.get_or_insert(sequence);
        self.has_moved_on |= sequence.wrapping_sub(first).cast_signed() > 1;
    }

    /// Whether more was sent than the stream has got to. A FIN counts as one byte.
    pub(super) fn has_sent_more(&self) -> bool {
        self.sent > self.next + 1 || self.has_moved_on && !self.has_data()
    }

    fn expected(&self) -> u32 {
        self.sequence_at(self.next)
    }

    fn sequence_at(&self, position: u64) -> u32 {
        self.origin.wrapping_add(position as u32)
    }

    /// Converts a sequence number to a position. Returns None outside the window.
    fn position(&self, sequence: u32) -> Option<u64> {
        let distance = i64::from(sequence.wrapping_sub(self.expected()).cast_signed());
        if distance.unsigned_abs() > WINDOW {
            return None;
        }
        self.next.checked_add_signed(distance)
    }

    fn set_start(&mut self, sequence: u32, start: Start) {
        self.origin = sequence.wrapping_sub(START_POSITION as u32);
        self.base = START_POSITION;
        self.next = START_POSITION;
        self.start = start;
    }

    /// Handles a segment outside the window: if it continues the one before, the stream continues there.
    #[cold]
    fn resume<S: StreamSink + ?Sized>(
        &mut self,
        sequence: u32,
        length: u64,
        out: &mut StreamOutput<'_, S>,
    ) -> Option<u64> {
        if length == 0 {
            return None;
        }
        let continued = self.early().stray.replace(sequence.wrapping_add(length as u32));
        if continued != Some(sequence) {
            return None;
        }
        self.flush(GapCause::NotCaptured, out);
        self.early = None;
        let missing = sequence.wrapping_sub(self.expected());
        self.skip_to(self.next + u64::from(missing), GapCause::NotCaptured, out);
        Some(self.next)
    }

    /// Delivers the new part of a segment while nothing is buffered.
    fn push_in_order<S: StreamSink + ?Sized>(
        &mut self,
        position: u64,
        payload: Payload<'_>,
        out: &mut StreamOutput<'_, S>,
    ) {
        let old = (self.next - position).min(payload.length());
        out.count_duplicates(old);
        let new = payload.slice(old, payload.length());
        self.deliver_next(new, out);
        if new.truncated > 0 {
            self.skip_to(self.next + u64::from(new.truncated), GapCause::Truncated, out);
        }
    }

    /// Buffers the new part of a segment.
    fn buffer<S: StreamSink + ?Sized>(&mut self, position: u64, payload: Payload<'_>, out: &mut StreamOutput<'_, S>) {
        let end = position + payload.length();
        let mut at = position.max(self.next).min(end);
        out.count_duplicates(at - position);
        let early = self.early.get_or_insert_default();
        if early.segments.is_empty() {
            early.since = out.time;
        }
        while at < end {
            let before = early.segments.range(..=at).next_back().map(|(&start, segment)| (start, segment));
            if let Some((start, segment)) = before
                && start + segment.length() > at
            {
                let overlap_end = end.min(start + segment.length());
                let new = payload.slice(at - position, overlap_end - position).bytes;
                let old = segment.bytes.get((at - start) as usize..).unwrap_or_default();
                let both = new.len().min(old.len());
                out.counters.conflicting_overlaps += u64::from(new.get(..both) != old.get(..both));
                out.count_duplicates(overlap_end - at);
                if new.len() > both {
                    // The first copy wins, although it was truncated.
                    let beyond_first = (at + both as u64).cast_signed()..(at + new.len() as u64).cast_signed();
                    out.discard(self.captured.get_or_insert_default().insert(beyond_first));
                }
                at = overlap_end;
                continue;
            }
            let free_end = early.segments.range(at..).next().map_or(end, |(&start, _)| start.min(end));
            let new = payload.slice(at - position, free_end - position);
            let segment = BufferedSegment {
                bytes: new.bytes.to_vec(),
                place: new.place,
                truncated: new.truncated,
                acknowledgment: new.acknowledgment,
                arrival: out.arrival(),
            };
            early.buffered_bytes += segment.cost();
            *out.buffered_bytes += segment.cost();
            early.segments.insert(at, Box::new(segment));
            at = free_end;
        }
    }

    /// Delivers buffered segments up to the next missing byte.
    fn deliver_buffered<S: StreamSink + ?Sized>(&mut self, out: &mut StreamOutput<'_, S>) {
        while self.deliver_one(out) {}
    }

    /// Delivers the next buffered segment. Returns false if there is none, or bytes before it are missing.
    pub(super) fn deliver_one<S: StreamSink + ?Sized>(&mut self, out: &mut StreamOutput<'_, S>) -> bool {
        let Some(early) = &mut self.early else { return false };
        let Some(entry) = early.segments.first_entry().filter(|entry| *entry.key() == self.next) else { return false };
        let segment = entry.remove();
        early.buffered_bytes = early.buffered_bytes.saturating_sub(segment.cost());
        *out.buffered_bytes = out.buffered_bytes.saturating_sub(segment.cost());
        // An empty map would keep its memory.
        self.early.take_if(|early| early.segments.is_empty() && early.fin.is_none() && early.stray.is_none());
        let Arrival { packet, time, .. } = segment.arrival;
        let tcp = TcpNumbers { sequence: self.expected(), acknowledgment: segment.acknowledgment };
        let (offset, is_untimed) = (self.next - self.base, out.is_untimed(packet));
        let origin = Origin { packet, time, is_untimed, offset, place: segment.place, record: 0, tcp };
        self.next += segment.bytes.len() as u64;
        out.data(&segment.bytes, origin);
        self.skip_to(self.next + u64::from(segment.truncated), GapCause::Truncated, out);
        true
    }

    /// Starts the stream with the first data received, and delivers it.
    pub(super) fn start_here<S: StreamSink + ?Sized>(&mut self, out: &mut StreamOutput<'_, S>) {
        self.assume_start();
        self.deliver_buffered(out);
    }

    /// Starts the stream with the first data received.
    pub(super) fn assume_start(&mut self) {
        self.base = self.next;
        self.start = Start::Assumed;
    }

    /// Returns the end of the missing bytes at the next position, and the arrival of the data after them.
    fn gap(&self) -> Option<(u64, Arrival)> {
        let early = self.early.as_ref()?;
        let (end, arrival) = match early.segments.first_key_value() {
            Some((&start, segment)) => (start, segment.arrival),
            None => early.fin.map(|fin| (fin.position, fin.arrival))?,
        };
        (end > self.next).then_some((end, arrival))
    }

    /// Reports missing bytes as a gap and delivers the data after them.
    fn give_up<S: StreamSink + ?Sized>(&mut self, cause: GapCause, out: &mut StreamOutput<'_, S>) {
        if let Some((end, _)) = self.gap() {
            self.skip_to(end, cause, out);
        }
        self.deliver_buffered(out);
    }

    fn skip_to<S: StreamSink + ?Sized>(&mut self, position: u64, cause: GapCause, out: &mut StreamOutput<'_, S>) {
        let offset = self.next - self.base;
        let missing = position.saturating_sub(self.next);
        if missing > 0 {
            self.captured_so_far().resumed = position;
        }
        self.next += missing;
        out.gap(offset, missing, cause);
    }
}
