//! Looks at the packets that follow, wherever the timestamps of a file go back.
//!
//! A timestamp that is too late only shows when a later packet has an earlier one. By then, its message would have been
//! passed on. So the reader skims the headers ahead, and parses the packets there only if it finds such a step.

use kafkascope_base::time::Time;

use super::packet::PacketRange;
use super::{Packet, Segment, segment};

/// Timestamps of several queues or cores differ by up to so many nanoseconds all the time.
pub(crate) const TOLERANCE: i64 = Time::MILLISECOND;
/// How far the reader looks ahead, in packets and in bytes. It looks again after half as many packets.
const PACKETS: u64 = 64;
pub(super) const BYTES: usize = 160 << 10;

/// What is unusual about the timestamps around a packet.
#[derive(Debug, Default)]
pub struct Outlook {
    /// The packet's fraction of a second is out of range, or its file has the wrong unit.
    pub(crate) has_invalid_fraction: bool,
    /// The packet's number and time in its file.
    number: u64,
    time: Time,
    /// The segments from some earlier packet on, without their payload.
    segments: Vec<Segment<'static>>,
}

impl Outlook {
    /// The next segments in the file, each with the nanoseconds by which it is stamped later than the packet.
    pub(crate) fn following(&self) -> impl Iterator<Item = (&Segment<'static>, i64)> + Clone {
        let following = self.segments.iter().skip_while(|segment| segment.packet <= self.number);
        following.map(|segment| (segment, segment.time.since(self.time)))
    }
}

/// Follows the timestamps of a file.
#[derive(Debug, Default)]
pub(super) struct Lookout {
    previous: Time,
    /// The last packet that is near a step back.
    irregular_until: u64,
    /// The last packet that was skimmed, and the last that was parsed.
    skimmed: Position,
    parsed: Position,
    pub(super) outlook: Outlook,
}

/// The place of a packet in its file.
#[derive(Debug, Default, Clone, Copy)]
pub(super) struct Position {
    pub(super) number: u64,
    pub(super) time: Time,
    /// The offset of its end.
    pub(super) end: u64,
}

impl Lookout {
    /// Moves on to a packet. Returns whether its time has jumped, or is near a step back.
    #[inline]
    pub(super) fn needs_a_look(&mut self, number: u64, time: Time) -> bool {
        let step = time.since(std::mem::replace(&mut self.previous, time));
        if step < -TOLERANCE && number > 1 {
            self.irregular_until = self.irregular_until.max(number + PACKETS);
        }
        number <= self.irregular_until || step > TOLERANCE && self.skimmed.number < number + PACKETS / 2
    }

    /// Whether the packet is near a step back, as far as that has been found.
    pub(super) fn is_irregular(&self, number: u64) -> bool {
        number <= self.irregular_until
    }

    /// Prepares the outlook for a packet. `packets_from` returns the packets from an offset on, each with the bytes that
    /// its range is in.
    pub(super) fn look<'b, I>(&mut self, at: Position, packets_from: impl Fn(u64) -> I)
    where
        I: Iterator<Item = (PacketRange, &'b [u8])>,
    {
        (self.outlook.number, self.outlook.time) = (at.number, at.time);
        if self.skimmed.number <= at.number {
            self.skimmed = at;
        }
        let unskimmed = self.skimmed.number + 1..=at.number + PACKETS;
        for (number, (range, _)) in unskimmed.zip(packets_from(self.skimmed.end)) {
            if self.skimmed.time.since(range.time) > TOLERANCE {
                self.irregular_until = number + PACKETS;
            }
            self.skimmed = Position { number, time: range.time, end: self.skimmed.end + range.total as u64 };
        }
        let is_used_up = self.parsed.number < at.number + PACKETS / 2 && self.parsed.end < at.end + BYTES as u64 / 2;
        if !self.is_irregular(at.number) {
            self.outlook.segments.clear();
        } else if is_used_up {
            self.parse(at, packets_from(at.end));
        }
    }

    fn parse<'b>(&mut self, at: Position, following: impl Iterator<Item = (PacketRange, &'b [u8])>) {
        self.outlook.segments.clear();
        self.parsed = at;
        for (number, (range, bytes)) in (at.number + 1..=at.number + PACKETS).zip(following) {
            let packet = Packet::again(range.link, bytes.get(range.data).unwrap_or_default(), range.original_length);
            if let Ok(segment) = segment(&Packet { number, time: range.time, ..packet }) {
                let truncated = segment.truncated + segment.payload.len() as u32;
                self.outlook.segments.push(Segment { payload: &[], truncated, ..segment });
            }
            self.parsed = Position { number, time: range.time, end: self.parsed.end + range.total as u64 };
        }
    }
}
