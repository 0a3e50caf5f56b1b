//! The table of connections, with timeouts and eviction.

use std::collections::VecDeque;
use std::sync::Arc;

use foldhash::HashMap;
use kafkascope_base::time::Time;

use super::flow::{Endpoint, Flow, Key};
use super::output::Output;
use super::silence::GAP_TIMEOUT;
use super::transport::Watcher;
use super::{Anchor, Close, ConnectionId, Counters, End, Limits, Silence, Spans, StreamSink, Transport};
use crate::capture::{Packet, Segment, Signals, StreamNumbers};
use crate::decisions::DecisionLog;
use crate::holds::{Hold, Holds};

mod nat;
mod numbering;
mod overload;
mod timeline;
mod tracing;
mod twins;

/// Number of closed and unused connections to remember.
const MAX_IDLE: usize = 65_536;

/// Number of waiting connections to check per packet: more than a packet can add, but not all of them.
const CHECKS_PER_PACKET: usize = 16;
/// More streams than this rarely start between two pauses of live input. Others start after their usual wait.
const MAX_STARTING: usize = 1 << 10;

/// Reassembles TCP streams, following the rules in the [module documentation](super).
///
/// Takes about 300 bytes for each connection, and up to [`Limits`] for early segments.
#[derive(Debug, Default)]
pub struct Reassembler {
    limits: Limits,
    counters: Counters,
    index: HashMap<Key, u32>,
    slots: Vec<Slot>,
    free: Vec<u32>,
    /// Slot of the last packet, which is often that of the next one too.
    last: u32,
    /// Slots with a waiting connection, by the time of the next check. Each occurs at most once.
    waiting: VecDeque<(Time, u32)>,
    /// Slots with a stream that may wait for its start, see [`Reassembler::start_streams`].
    starting: Vec<u32>,
    /// Slots with an idle connection, oldest first. Each occurs at most once.
    idle: VecDeque<u32>,
    /// Position of the eviction clock.
    hand: usize,
    buffered_bytes: usize,
    /// Number and time of the last packet.
    now: (u64, Time),
    nat: nat::Nat,
    /// The highest twin of the endpoints that have several connections.
    twins: HashMap<Key, u8>,
    /// The key of the last segment, if that was chosen among twins.
    last_twin: Option<(u64, Key)>,
    timeline: timeline::Timeline,
    numbering: numbering::Numbering,
    holds: Holds,
    watcher: Watcher,
    anchors: Option<Vec<Anchor>>,
    pub(crate) log: DecisionLog,
}

/// An entry of the table, which may be free.
#[derive(Debug, Default)]
struct Slot {
    flow: Option<Flow>,
    /// The same connection on the other side of NAT.
    copies: Vec<Key>,
    in_waiting: bool,
    in_idle: bool,
    hold: Hold,
}

impl Reassembler {
    /// Creates a reassembler without connections.
    pub fn new(limits: Limits) -> Self {
        Self { limits, ..Self::default() }
    }

    /// Returns statistics.
    pub fn counters(&self) -> &Counters {
        &self.counters
    }

    /// Returns the memory used by early segments.
    pub fn buffered_bytes(&self) -> usize {
        self.buffered_bytes
    }

    /// Notes Wireshark's numbers of the connections there. Call this before the first segment.
    pub(crate) fn use_numbers(&mut self, numbers: &Arc<StreamNumbers>) {
        self.numbering.numbers = Arc::clone(numbers);
    }

    /// Measures how the connections fare that start from now on.
    pub(crate) fn watch(&mut self) {
        self.watcher.is_enabled = true;
    }

    /// Limits their states to the current period of this length and the one before.
    pub(crate) fn forget_after(&mut self, period: i64) {
        self.watcher.period = Some(period);
    }

    /// The states of connections that were reported so far: at their ends, and once a second while they have traffic.
    #[inline]
    pub(crate) fn transports(&mut self) -> &mut Vec<Transport> {
        &mut self.watcher.reports
    }

    /// No buffered data is older than this, apart from that before `floor`.
    #[inline]
    pub(crate) fn held_since(&mut self, floor: Option<Time>) -> Option<Time> {
        self.holds.earliest(floor)
    }

    /// Processes the next segment of the capture.
    pub fn push<S: StreamSink + ?Sized>(&mut self, segment: &Segment<'_>, sink: &mut S) {
        self.push_captured(segment, None, sink);
    }

    /// As [`Reassembler::push`]. With its packet, a segment is also recognized after NAT.
    pub(crate) fn push_captured<S: StreamSink + ?Sized>(
        &mut self,
        segment: &Segment<'_>,
        packet: Option<&Packet<'_>>,
        sink: &mut S,
    ) {
        self.now = (segment.packet, segment.time);
        if let Some(packet) = packet.filter(|_| self.watcher.is_enabled) {
            self.watcher.signals = Signals::of(packet, segment);
        }
        let (mut key, side) = Key::of(segment);
        let mut known = self.find(key);
        let is_foreign = known.and_then(|slot| self.flow(slot)).is_some_and(|flow| flow.is_foreign(side, segment));
        if let Some(packet) = packet
            && (is_foreign || !self.twins.is_empty() && self.twins.contains_key(&key))
        {
            key = self.key_among_twins(key, side, segment, packet);
            (known, self.last_twin) = (self.find(key), Some((segment.packet, key)));
        }
        if known.is_none() || segment.syn {
            self.numbering.count(key, side, segment);
        }
        let may_be_copy = known.is_none() || segment.syn || segment.packet < self.nat.compare_until;
        if may_be_copy && packet.is_some_and(|packet| self.push_if_copy(segment, packet, known, sink)) {
            return;
        }
        self.counters.segments += 1;
        if let Some(slot) = self.slot(known, key, side, segment, sink) {
            self.last = slot;
            let is_untimed = self.timeline.last_untimed == Some(segment.packet);
            self.with_flow(slot, sink, |flow, out| {
                if is_untimed {
                    flow.doubt_time(segment.packet);
                }
                if let Some(packet) = packet {
                    flow.note_origin(side, packet, &out.watcher.are_slices);
                    if flow.may_be_subflow() {
                        flow.follow_subflow(side, packet, out);
                    }
                }
                flow.push(side, segment, out);
            });
        }
        if !self.waiting.is_empty() || self.idle.len() > MAX_IDLE {
            self.check_waiting(sink);
        }
    }

    /// Counts the stream of a segment that an ICMP message quotes.
    pub(crate) fn count_quoted(&mut self, segment: &Segment<'_>) {
        if segment.syn || self.find(Key::of(segment).0).is_none() {
            self.numbering.count_quoted(segment);
        }
    }

    pub(crate) fn has_starting_streams(&self) -> bool {
        !self.starting.is_empty()
    }

    /// Starts the streams without a SYN now. Live, their messages would otherwise appear after later ones of other streams.
    pub(crate) fn start_streams<S: StreamSink + ?Sized>(&mut self, sink: &mut S) {
        for slot in std::mem::take(&mut self.starting) {
            self.with_flow(slot, sink, Flow::start_now);
        }
        self.starting.clear();
    }

    /// Whether a connection may be waiting for missing bytes, its start or its end.
    pub(crate) fn is_waiting(&self) -> bool {
        !self.waiting.is_empty()
    }

    /// The time of the last segment.
    pub(crate) fn last_time(&self) -> Time {
        self.now.1
    }

    /// Ends the waits that a time without segments has outlasted.
    pub(crate) fn stop_waiting<S: StreamSink + ?Sized>(&mut self, silence: Silence, sink: &mut S) {
        let waiting: Vec<u32> = self.waiting.iter().map(|(_, slot)| *slot).collect();
        for slot in waiting {
            if self.flow(slot).is_some_and(Flow::is_waiting) {
                self.with_flow(slot, sink, |flow, out| flow.stop_waiting(silence, out));
            }
        }
    }

    /// Passes each open connection to `visit`, with the end that it would have if the capture ended `now`. That returns
    /// whether it has overdue requests. Outdated states of connections are reported again.
    pub(crate) fn review<S: StreamSink + ?Sized>(
        &mut self,
        now: Time,
        sink: &mut S,
        mut visit: impl FnMut(&S, ConnectionId, End) -> bool,
    ) {
        // Silences are measured from the last segment.
        let last_segment = std::mem::replace(&mut self.now.1, now);
        for slot in 0..self.slots.len() as u32 {
            if self.flow(slot).is_none_or(Flow::is_idle) {
                continue;
            }
            self.with_flow(slot, sink, |flow, out| {
                let has_overdue_requests = flow.end_so_far().is_some_and(|end| visit(out.sink, flow.id(), end));
                flow.report_again(has_overdue_requests, out);
            });
        }
        self.now.1 = last_segment;
    }

    /// Says that the capture has gone on until a time, although it may have no segment then.
    pub(crate) fn end_at(&mut self, time: Time) {
        self.now.1 = self.now.1.max(time);
    }

    #[inline]
    pub(crate) fn spans(&mut self) -> &mut Spans {
        &mut self.watcher.spans
    }

    /// After the last packet: closes the connections whose captures have ended before others, each at that time.
    pub(crate) fn finish_earlier<S: StreamSink + ?Sized>(&mut self, sink: &mut S, set_time: fn(&mut S, Time)) {
        self.watcher.spans.join();
        let (now, flows) = (self.now, (0..).zip(&self.slots).filter_map(|(slot, it)| Some((slot, it.flow.as_ref()?))));
        let mut ended: Vec<_> = flows
            .filter_map(|(slot, flow)| Some((self.watcher.spans.end_of(flow.witnesses)?, flow.id(), slot)))
            .collect();
        ended.sort_by_key(|&(end, id, slot)| (end, id.0 == 0, id, slot));
        for (end, _, slot) in ended {
            self.now.1 = end;
            set_time(sink, end);
            self.with_flow(slot, sink, |flow, out| flow.close(Close::EndOfCapture, out));
        }
        self.now = now;
    }

    /// Delivers buffered data and closes all connections. Counters are kept.
    pub fn finish<S: StreamSink + ?Sized>(&mut self, sink: &mut S) {
        let mut open: Vec<_> = (0..)
            .zip(&self.slots)
            .filter_map(|(slot, place)| place.flow.as_ref().map(|flow| (flow.id(), slot)))
            .collect();
        // Connections without a number come last, as they get the next ones.
        open.sort_unstable_by_key(|&(id, slot)| (id.0 == 0, id, slot));
        for (_, slot) in open {
            self.with_flow(slot, sink, |flow, out| flow.close(Close::EndOfCapture, out));
        }
        self.index.clear();
        self.twins.clear();
        self.slots.clear();
        self.free.clear();
        self.waiting.clear();
        self.idle.clear();
        self.nat = nat::Nat::default();
        self.holds = Holds::default();
    }

    #[expect(clippy::inline_always, reason = "the key would be copied for each packet")]
    #[inline(always)]
    fn find(&self, key: Key) -> Option<u32> {
        if self.flow(self.last).is_some_and(|flow| flow.key == key) {
            Some(self.last)
        } else {
            self.index.get(&key).copied()
        }
    }

    /// Returns the slot of a segment's connection, which may be new. None if the segment doesn't start one.
    fn slot<S: StreamSink + ?Sized>(
        &mut self,
        known: Option<u32>,
        key: Key,
        side: Endpoint,
        segment: &Segment<'_>,
        sink: &mut S,
    ) -> Option<u32> {
        let replaced = known.and_then(|slot| self.flow(slot)).is_some_and(|flow| flow.is_replaced_by(side, segment));
        match known {
            Some(slot) if replaced => {
                self.with_flow(slot, sink, |flow, out| flow.close(Close::Reused, out));
                self.forget_copies(slot);
                self.place(slot, key, side, segment);
                Some(slot)
            }
            Some(slot) => Some(slot),
            // Segments without data are useless alone, and scans must not fill the table.
            None if segment.syn || segment.has_data() => {
                let slot = self.free_slot(sink);
                self.index.insert(key, slot);
                self.place(slot, key, side, segment);
                Some(slot)
            }
            None => None,
        }
    }

    /// For each capture, whether it is a slice of messages, whose packets were generated.
    pub(crate) fn are_slices(&mut self) -> &mut Vec<bool> {
        &mut self.watcher.are_slices
    }

    fn flow(&self, slot: u32) -> Option<&Flow> {
        self.slots.get(slot as usize)?.flow.as_ref()
    }

    #[inline(never)]
    fn place(&mut self, slot: u32, key: Key, side: Endpoint, segment: &Segment<'_>) {
        let stream = self.numbering.count(key, side, segment);
        let mut flow = Flow::new(key, side, segment, stream, Arc::clone(&self.numbering.numbers));
        self.nat.expect_other_half(segment);
        flow.use_log(self.log);
        if let Some(skew) = self.watcher.skew {
            flow.clocks.suspect(skew);
        }
        if let Some(place) = self.slots.get_mut(slot as usize) {
            place.flow = Some(flow);
        }
    }

    /// Calls `act` with a connection, then enqueues the connection if it waits or is idle.
    fn with_flow<S: StreamSink + ?Sized>(
        &mut self,
        slot: u32,
        sink: &mut S,
        act: impl FnOnce(&mut Flow, &mut Output<'_, S>),
    ) {
        let Some(place) = self.slots.get_mut(slot as usize) else {
            return;
        };
        let Some(flow) = &mut place.flow else { return };
        let (packet, time) = self.now;
        let mut out = Output {
            sink,
            counters: &mut self.counters,
            limits: &self.limits,
            buffered_bytes: &mut self.buffered_bytes,
            watcher: &mut self.watcher,
            packet,
            time,
        };
        let was_waiting = flow.is_waiting();
        act(flow, &mut out);
        if was_waiting || flow.is_waiting() {
            self.holds.set(&mut place.hold, flow.held_since());
            // A stream without SYN may start between the packets of its connection.
            if let Some(anchors) = &mut self.anchors {
                anchors.extend(flow.anchor());
            }
            if flow.is_starting() && self.starting.len() < MAX_STARTING {
                self.starting.push(slot);
            }
        }
        if flow.is_waiting() && !place.in_waiting {
            place.in_waiting = true;
            self.waiting.push_back((time.after(GAP_TIMEOUT), slot));
        }
        if flow.is_idle() && !place.in_idle {
            place.in_idle = true;
            self.idle.push_back(slot);
        }
    }

    /// Advances waiting connections, flushes buffers beyond the limit, and removes old idle connections.
    #[inline(never)]
    fn check_waiting<S: StreamSink + ?Sized>(&mut self, sink: &mut S) {
        let (_, now) = self.now;
        for _ in 0..CHECKS_PER_PACKET {
            let Some(&(due, slot)) = self.waiting.front() else {
                break;
            };
            // If it is due far ahead, the capture's clock was set back.
            if now < due && due.since(now) <= 2 * GAP_TIMEOUT {
                break;
            }
            self.pop_waiting();
            self.with_flow(slot, sink, Flow::advance);
        }
        while self.buffered_bytes > self.limits.total {
            let Some(slot) = self.pop_waiting() else {
                break;
            };
            self.with_flow(slot, sink, Flow::flush);
        }
        while self.idle.len() > MAX_IDLE {
            let Some(slot) = self.idle.pop_front() else {
                break;
            };
            self.with_flow(slot, sink, Flow::check_reachable);
            if let Some(place) = self.slots.get_mut(slot as usize) {
                place.in_idle = false;
                if place.flow.as_ref().is_some_and(Flow::is_idle) {
                    self.forget(slot);
                }
            }
        }
    }

    fn pop_waiting(&mut self) -> Option<u32> {
        let (_, slot) = self.waiting.pop_front()?;
        if let Some(place) = self.slots.get_mut(slot as usize) {
            place.in_waiting = false;
        }
        Some(slot)
    }

    /// Removes a connection and frees its slot.
    fn forget(&mut self, slot: u32) {
        if let Some(flow) = self.slots.get_mut(slot as usize).and_then(|place| place.flow.take()) {
            self.index.remove(&flow.key);
            self.forget_twin(flow.key);
            self.forget_copies(slot);
            self.free.push(slot);
        }
    }

    /// Returns a free slot, evicting a connection at the limit.
    #[inline(never)]
    fn free_slot<S: StreamSink + ?Sized>(&mut self, sink: &mut S) -> u32 {
        if self.free.is_empty() && self.slots.len() >= self.limits.connections.max(1) {
            let slot = self.next_to_evict();
            let was_open = self.flow(slot).is_some_and(|flow| !flow.is_closed());
            self.counters.evicted += u64::from(was_open);
            self.with_flow(slot, sink, |flow, out| flow.close(Close::Evicted, out));
            self.forget(slot);
        }
        self.free.pop().unwrap_or_else(|| {
            self.slots.push(Slot::default());
            (self.slots.len() - 1) as u32
        })
    }

    /// The clock algorithm: skips connections with a packet since the last round.
    fn next_to_evict(&mut self) -> u32 {
        for _ in 0..2 * self.slots.len() {
            self.hand = (self.hand + 1) % self.slots.len();
            match self.slots.get_mut(self.hand).and_then(|place| place.flow.as_mut()) {
                Some(flow) if flow.is_recent && !flow.is_idle() => flow.is_recent = false,
                _ => break,
            }
        }
        self.hand as u32
    }
}
