//! Notices when Multipath TCP (RFC 8684) spreads a connection over several subflows.
//!
//! A subflow that carries all data is read like any TCP connection. Otherwise its bytes are pieces of a stream without
//! a sign of where one ends, and would look like the sender's mistakes. So it is given up at the first evidence of that.

use super::{Endpoint, Flow};
use crate::capture::{Mapping, MultipathOption, Packet, Segment, TcpOutline};
use crate::stream::output::Output;
use crate::stream::{Direction, StreamSink};

/// The latest mapping of each sender of a subflow.
#[derive(Debug, Default)]
pub(super) struct Subflow {
    low: Option<Placement>,
    high: Option<Placement>,
}

/// How the bytes of one sender are placed in the stream of the whole connection.
#[derive(Clone, Copy, Debug)]
struct Placement {
    /// From relative to data sequence numbers. Only data on other subflows changes it.
    shift: u32,
    /// From the sequence numbers in TCP headers to data sequence numbers, at most. The exact one needs the SYN.
    max_header_shift: u32,
}

impl Flow {
    /// Whether [`Flow::follow_subflow`] needs the next packet.
    #[inline]
    pub(in crate::stream) fn may_be_subflow(&self) -> bool {
        self.packets == 0 || self.subflow.is_some()
    }

    /// Reads the option of Multipath TCP. Call this before the segment is processed.
    #[inline(never)]
    pub(in crate::stream) fn follow_subflow<S: StreamSink + ?Sized>(
        &mut self,
        side: Endpoint,
        packet: &Packet<'_>,
        out: &mut Output<'_, S>,
    ) {
        if self.is_closed {
            return;
        }
        let Some(outline) = TcpOutline::of(packet) else { return };
        let segment = &outline.segment;
        let Some(option) = outline.multipath() else {
            // The server has declined it.
            if segment.syn {
                self.subflow = None;
            }
            return;
        };
        if option.is_join || self.subflow.get_or_insert_default().shows_other_subflow(side, segment, option) {
            self.subflow = None;
            self.give_up_subflow(out);
        }
    }

    fn give_up_subflow<S: StreamSink + ?Sized>(&mut self, out: &mut Output<'_, S>) {
        self.notifier.give_up_subflow(out.counters);
        // Responses may take another subflow, so a stream can lack them although no byte of it is ever left out.
        for (side, direction) in
            [(self.initiator, Direction::Forward), (self.initiator.opposite(), Direction::Backward)]
        {
            let offset = self.delivered(side);
            out.stream(&mut self.notifier, direction, self.packets).interrupt(offset);
        }
    }
}

impl Subflow {
    /// Whether a segment shows that another subflow has carried data, in either direction.
    fn shows_other_subflow(&mut self, side: Endpoint, segment: &Segment<'_>, option: MultipathOption) -> bool {
        let (own, peer) = match side {
            Endpoint::Low => (&mut self.low, self.high),
            Endpoint::High => (&mut self.high, self.low),
        };
        if let Some(new) = option.mapping.and_then(|mapping| Placement::of(mapping, segment))
            && own.replace(new).is_some_and(|old| old.shift != new.shift)
        {
            return true;
        }
        match (peer, segment.acknowledgment, option.data_acknowledgment) {
            (Some(peer), Some(of_subflow), Some(of_connection)) => peer.is_exceeded(of_subflow, of_connection),
            _ => false,
        }
    }
}

impl Placement {
    /// `None` unless the segment shows which sequence numbers are mapped.
    fn of(mapping: Mapping, segment: &Segment<'_>) -> Option<Self> {
        if !segment.syn && !segment.has_data() {
            return None;
        }
        let length = u32::from(segment.syn) + segment.payload.len() as u32 + segment.truncated;
        let segment_end = segment.sequence.wrapping_add(length);
        let mapping_end = mapping.data_sequence.wrapping_add(mapping.length.into());
        Some(Self {
            shift: mapping.data_sequence.wrapping_sub(mapping.subflow_sequence),
            max_header_shift: mapping_end.wrapping_sub(segment_end),
        })
    }

    /// Whether the receiver has got more of the connection's stream than this subflow has brought.
    fn is_exceeded(self, subflow_acknowledgment: u32, data_acknowledgment: u32) -> bool {
        /// It takes a data sequence number, but none of the subflow.
        const DATA_FIN: i32 = 1;
        let brought = subflow_acknowledgment.wrapping_add(self.max_header_shift);
        data_acknowledgment.wrapping_sub(brought).cast_signed() > DATA_FIN
    }
}
