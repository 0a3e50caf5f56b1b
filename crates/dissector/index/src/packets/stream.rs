//! What the rows of a TCP stream have in common: first sequence numbers, window scales, and the last acknowledgments.

use std::net::SocketAddr;
use std::ops::Range;

use kafkascope_traffic::capture::{Packet, Segment, TcpOutline};
use kafkascope_traffic::stream::{Anchor, ConnectionId, Notes, Trace, tls_record_length};

use super::segment::{Header, LAP_BITS, Placed};

/// Larger shifts count as this one (RFC 7323, section 2.3).
const MAX_SCALE: u8 = 14;

/// What Wireshark numbers as `tcp.stream`.
#[derive(Debug)]
pub(super) struct Stream {
    /// Its first and its second endpoint.
    pub(super) ends: [SocketAddr; 2],
    /// The stream on the other side of NAT, and whether its endpoints are in the other order.
    pub(super) original: Option<(u32, bool)>,
    /// Whether the first endpoint is the client, if a SYN shows it.
    pub(super) is_client_first: Option<bool>,
    senders: [Sender; 2],
    anchors: Vec<Anchor>,
    /// The number of its latest packet.
    pub(super) last_packet: u64,
    /// Whether each endpoint has sent a FIN, or either of them a RST.
    has_closed: [bool; 2],
}

#[derive(Debug, Clone, Default)]
pub(super) struct Sender {
    /// Relative sequence numbers count from this one.
    pub(super) base: Option<u32>,
    syn: Syn,
    /// The end of what the receiver has acknowledged.
    acknowledged: Option<u32>,
    /// From the first to the last byte after it that the receiver has acknowledged selectively.
    selective: Range<u32>,
    /// The snap length has cut options that may have had more.
    is_selective_cut: bool,
    /// Retransmissions of the first byte without an acknowledgment, since the one before it has got one.
    repeats: u32,
    lap: u32,
    /// The sequence numbers of the latest TLS record.
    record: Range<u32>,
    /// Sequence number and [`Placed::continued`] of the latest segment with records, for copies of it.
    latest: (u32, u32),
}

#[derive(Debug, Clone, Copy, Default, PartialEq, Eq)]
enum Syn {
    #[default]
    NotCaptured,
    Unscaled,
    Scaled(u8),
}

fn is_before(one: u32, other: u32) -> bool {
    one.wrapping_sub(other).cast_signed() < 0
}

impl Stream {
    pub(super) fn new(segment: &Segment<'_>, is_from_first: bool) -> Self {
        let Segment { source, destination, .. } = *segment;
        let ends = if is_from_first { [source, destination] } else { [destination, source] };
        Self {
            ends,
            original: None,
            is_client_first: None,
            senders: Default::default(),
            anchors: Vec::new(),
            last_packet: 0,
            has_closed: [false; 2],
        }
    }

    pub(super) fn add(&mut self, packet: &Packet<'_>, segment: &Segment<'_>, trace: Trace) -> Placed {
        let Trace { is_from_first, notes, .. } = trace;
        if let Some((original, is_first_there)) = trace.original {
            self.original = Some((original, is_first_there != is_from_first));
        }
        self.last_packet = packet.number;
        self.has_closed[0] |= segment.rst || segment.fin && is_from_first;
        self.has_closed[1] |= segment.rst || segment.fin && !is_from_first;
        let [first, second] = &mut self.senders;
        let (sender, receiver) = if is_from_first { (first, second) } else { (second, first) };
        // An ACK before it belongs to an earlier connection with the same ports (RFC 5961, section 4.2). Of two SYN-ACKs,
        // the later one counts, as in Wireshark.
        if segment.syn {
            sender.base = None;
        }
        sender.base.get_or_insert(segment.sequence.wrapping_sub((!segment.syn).into()));
        sender.lap = (trace.delivered >> LAP_BITS) as u32;
        if segment.syn {
            self.is_client_first.get_or_insert(is_from_first == segment.acknowledgment.is_none());
            match TcpOutline::of(packet).map(|outline| (outline.window_scale(), outline.has_all_options())) {
                Some((Some(scale), _)) => sender.syn = Syn::Scaled(scale.min(MAX_SCALE)),
                Some((None, true)) => sender.syn = Syn::Unscaled,
                _ => {}
            }
        }
        if let Some(acknowledgment) = segment.acknowledgment {
            receiver.base.get_or_insert(acknowledgment.wrapping_sub(1));
            if !segment.rst {
                receiver.acknowledge(acknowledgment);
                let is_cut = packet.data.len() < packet.original_length as usize && segment.payload.is_empty();
                receiver.is_selective_cut |= is_cut && TcpOutline::of(packet).is_none_or(|it| !it.has_all_options());
            }
        }
        if notes.has(Notes::REPORTS_GAP) {
            for block in TcpOutline::of(packet).iter().flat_map(TcpOutline::selective) {
                receiver.select(block);
            }
        }
        if notes.has(Notes::RETRANSMITTED) && sender.is_awaited(&Header::new(segment, [0; 4])) {
            sender.repeats = sender.repeats.saturating_add(1);
        }
        Placed { is_from_first, notes, lap: sender.lap.into(), continued: sender.follow_records(segment) }
    }

    pub(super) fn set_anchor(&mut self, anchor: Anchor) {
        match self.anchors.last_mut() {
            Some(last) if last.since == anchor.since => *last = anchor,
            Some(last) if last.since > anchor.since => {}
            _ => {
                self.anchors.reserve_exact(self.anchors.len() / 8 + 1);
                self.anchors.push(anchor);
            }
        }
    }

    /// Its connection at the time of a packet.
    pub(super) fn anchor(&self, packet: u64) -> Option<Anchor> {
        self.anchors.get(self.anchors.partition_point(|anchor| anchor.since <= packet).saturating_sub(1)).copied()
    }

    pub(super) fn is_closed(&self) -> bool {
        self.has_closed == [true; 2]
    }

    /// Its connections, the oldest first.
    pub(super) fn connections(&self) -> impl Iterator<Item = ConnectionId> {
        self.anchors.iter().map(|anchor| anchor.connection)
    }

    /// Drops the connections that only have packets up to this number.
    pub(super) fn forget(&mut self, packets: u64) {
        self.anchors.drain(..self.anchors.partition_point(|anchor| anchor.since <= packets).saturating_sub(1));
    }

    /// The sender of a segment, and its receiver.
    pub(super) fn sides(&self, is_from_first: bool) -> [Sender; 2] {
        let [first, second] = self.senders.clone();
        if is_from_first { [first, second] } else { [second, first] }
    }

    pub(super) fn heap_memory(&self) -> usize {
        self.anchors.capacity() * size_of::<Anchor>()
    }
}

impl Sender {
    /// The shift of its windows, if the handshake shows it. Both sides must announce one.
    pub(super) fn scale(&self, receiver: &Self) -> Option<u8> {
        match (self.syn, receiver.syn) {
            (Syn::Unscaled, _) | (_, Syn::Unscaled) => Some(0),
            (Syn::Scaled(scale), _) => Some(scale),
            (Syn::NotCaptured, _) => None,
        }
    }

    /// What is missing of the acknowledgment of a segment, if the stream hangs. Without a retransmission, the capture may
    /// just have ended before it. `is_final` says that no more packets follow.
    pub(super) fn unacknowledged(&self, header: &Header, placed: &Placed, is_final: bool) -> Option<&'static str> {
        let (acknowledged, end) = (self.acknowledged?, header.sequence.wrapping_add(header.length));
        let is_recent = u64::from(self.lap) <= placed.lap + 1;
        if self.repeats == 0 || header.length == 0 || !is_recent || !is_before(acknowledged, end) {
            return None;
        }
        if self.is_selective_cut && !self.is_awaited(header) {
            return None;
        }
        let Range { start: left, end: right } = self.selective;
        let is_selected = left != right && is_before(header.sequence, right) && is_before(left, end);
        if is_selected && !is_before(header.sequence, left) && !is_before(right, end) {
            None
        } else if is_selected || is_before(header.sequence, acknowledged) {
            Some("only partly acknowledged")
        } else if is_final && self.repeats > 1 {
            Some("never acknowledged")
        } else {
            Some("not acknowledged")
        }
    }

    /// Whether a segment has the first byte without an acknowledgment.
    fn is_awaited(&self, header: &Header) -> bool {
        self.acknowledged.is_some_and(|next| next.wrapping_sub(header.sequence) < header.length)
    }

    fn acknowledge(&mut self, end: u32) {
        if self.acknowledged.is_none_or(|known| is_before(known, end)) {
            (self.acknowledged, self.repeats) = (Some(end), 0);
            if !is_before(end, self.selective.end) {
                self.selective = 0..0;
            }
        }
    }

    fn select(&mut self, block: Range<u32>) {
        if self.acknowledged.is_none_or(|known| is_before(block.start, known)) {
            return;
        }
        let Range { start, end } =
            if self.selective.start == self.selective.end { block.clone() } else { self.selective.clone() };
        self.selective = if is_before(block.start, start) { block.start } else { start }
            ..if is_before(end, block.end) { block.end } else { end };
    }

    /// Returns how many bytes of a segment continue a TLS record. `None` if it neither continues nor starts one.
    fn follow_records(&mut self, segment: &Segment<'_>) -> Option<u32> {
        let Segment { sequence, payload, .. } = *segment;
        let (done, size) = (sequence.wrapping_sub(self.record.start), self.record.end.wrapping_sub(self.record.start));
        let continued = match size.checked_sub(done) {
            _ if payload.is_empty() => return None,
            Some(rest) if size > 0 && done > 0 => rest.min(payload.len() as u32),
            _ if tls_record_length(payload).is_some() => 0,
            _ => return (size > 0 && self.latest.0 == sequence).then_some(self.latest.1.min(payload.len() as u32)),
        };
        // A retransmission must not move the position back.
        if size == 0 || !is_before(sequence, self.record.start) {
            self.latest = (sequence, continued);
            let mut at = continued as usize;
            while let Some(length) = payload.get(at..).and_then(tls_record_length) {
                let start = sequence.wrapping_add(at as u32);
                self.record = start..start.wrapping_add(length as u32);
                at += length;
            }
        }
        Some(continued)
    }
}
