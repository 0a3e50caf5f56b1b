//! Whether a segment with the endpoints of a connection belongs to it.
#![expect(clippy::inline_always, reason = "called for each packet, but also from rare paths")]

use super::{Endpoint, Flow, Reset};
use crate::capture::{Network, Packet, Segment, TcpOutline};

/// If one number of a segment is this close to the expected one, a jump of the other one is a loss of packets.
const CLOSE: u32 = 1 << 20;

impl Flow {
    /// Whether a segment starts another connection on the same ports.
    #[inline(always)]
    pub(in crate::stream) fn is_replaced_by(&self, side: Endpoint, segment: &Segment<'_>) -> bool {
        let (half, peer) = match side {
            Endpoint::Low => (&self.halves.low, &self.halves.high),
            Endpoint::High => (&self.halves.high, &self.halves.low),
        };
        if self.is_abandoned(segment.time) {
            return !segment.rst && (segment.syn || segment.has_data());
        }
        if segment.syn {
            if !half.is_started_by(segment.sequence.wrapping_add(1)) {
                return !self.is_other_answer(side, segment);
            }
            return half.is_unknown()
                && match segment.acknowledgment {
                    // Answers another SYN.
                    Some(acknowledgment) => !peer.is_near(acknowledgment),
                    // A SYN from a side whose own was not captured.
                    None => self.is_closed || self.notifier.is_open(),
                };
        }
        // The SYN of the next connection may be missing. Its data is far from the end of this one. If a sender
        // continues after a RST, the RST was forged.
        let continues = || self.continues_after_reset(side, segment.sequence) && half.is_next(segment.sequence);
        self.is_closed && segment.has_data() && (!half.is_near(segment.sequence) || continues())
    }

    /// Whether a sender continues after its own RST.
    pub(super) fn continues_after_reset(&self, side: Endpoint, sequence: u32) -> bool {
        let is_after = |reset: Reset| sequence.wrapping_sub(reset.sequence).cast_signed() >= 0;
        self.reset.is_some_and(|reset| reset.sender == side && is_after(reset))
    }

    /// Whether the numbers of a segment can't be those of this connection, unless they have jumped.
    #[inline(always)]
    pub(in crate::stream) fn is_foreign(&self, side: Endpoint, segment: &Segment<'_>) -> bool {
        let (half, peer) = (self.halves.get(side), self.halves.get(side.opposite()));
        if segment.syn {
            return self.is_replaced_by(side, segment);
        }
        if half.is_expected(segment.sequence) {
            return false;
        }
        let is_far = !half.is_near(segment.sequence) || segment.acknowledgment.is_some_and(|next| !peer.is_near(next));
        is_far && self.distances(side, segment).all(|distance| distance > CLOSE)
    }

    /// How far the numbers of a segment are from the expected ones. Without any, it is the greatest distance.
    pub(in crate::stream) fn distance(&self, side: Endpoint, segment: &Segment<'_>) -> u32 {
        self.distances(side, segment).max().unwrap_or(u32::MAX)
    }

    fn distances(&self, side: Endpoint, segment: &Segment<'_>) -> impl Iterator<Item = u32> {
        let (half, peer) = (self.halves.get(side), self.halves.get(side.opposite()));
        [half.distance(segment.sequence), segment.acknowledgment.and_then(|next| peer.distance(next))]
            .into_iter()
            .flatten()
    }

    /// Notes where a side is first seen, and whether its packets were captured at all.
    #[inline]
    pub(in crate::stream) fn note_origin(&mut self, side: Endpoint, packet: &Packet<'_>, are_slices: &[bool]) {
        let [low, high] = &mut self.networks;
        let network = if side == Endpoint::Low { low } else { high };
        if network.is_none() {
            *network = Some(Network::of(packet));
            let is_slice = are_slices.get(usize::from(packet.place.capture)) == Some(&true);
            self.clocks.are_numbers_made_up |= is_slice || TcpOutline::of(packet).is_some_and(|it| it.is_generated());
        }
    }

    pub(in crate::stream) fn is_in(&self, network: Network) -> bool {
        self.networks.contains(&Some(network))
    }

    /// Whether only one side has sent segments so far.
    pub(in crate::stream) fn is_half(&self) -> bool {
        self.halves.low.is_sender_seen != self.halves.high.is_sender_seen
    }
}
