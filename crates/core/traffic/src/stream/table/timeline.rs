//! Estimates the true times of segments whose timestamps are out of line, and contradicted by TCP.
//!
//! Durations that rest on such a segment are unknown. But its time also decides the order of messages, the end of the
//! capture, and every timeout. With an estimate, none of these has to know about bad clocks.
//!
//! That takes a file in the order of capture. If it was sorted by its timestamps, only the connections notice them.

use std::net::SocketAddr;

use foldhash::HashMap;
use kafkascope_base::time::Time;

use super::Reassembler;
use crate::capture::{Outlook, Segment, TOLERANCE};
use crate::stream::flow::{Key, is_after};

/// The number of directions whose skew is remembered.
const MAX_DIRECTIONS: usize = 1 << 16;

#[derive(Debug, Default)]
pub(super) struct Timeline {
    /// The last packet with an outlook.
    last_packet: u64,
    /// The last packet whose own timestamp isn't to be trusted.
    pub(super) last_untimed: Option<u64>,
    /// The nanoseconds to add to the directions with another clock, by source and destination.
    shifts: HashMap<(SocketAddr, SocketAddr), i64>,
    /// The latest of them. All connections of a capture usually pass the same two clocks.
    usual_shift: Option<i64>,
}

/// How to correct a timestamp, in nanoseconds.
#[derive(Clone, Copy)]
enum Shift {
    Packet(i64),
    Direction(i64),
}

/// A segment, and the times around it.
struct Surroundings<'a> {
    segment: &'a Segment<'a>,
    outlook: &'a Outlook,
    /// The nanoseconds since the segment before it in the capture.
    step: Option<i64>,
}

impl Reassembler {
    /// The best known time of a segment near unusual timestamps. Call this before the segment is pushed.
    #[inline(never)]
    pub(crate) fn estimate_time(&mut self, segment: &Segment<'_>, outlook: &Outlook) -> Time {
        let previous = (self.counters.segments > 0).then_some(self.now.1);
        if outlook.has_invalid_fraction {
            self.counters.invalid_timestamps += 1;
            self.timeline.last_untimed = Some(segment.packet);
            // A single fraction that is too large puts the packet far ahead of the next ones.
            let excess = outlook.following().next().map_or(0, |(_, later)| later.min(0));
            return segment.time.after(excess);
        }
        self.timeline.forget_if_interrupted(segment.packet);
        let around = Surroundings { segment, outlook, step: previous.map(|previous| segment.time.since(previous)) };
        let shift = match self.timeline.known_shift(&around).or_else(|| self.find_shift(&around)) {
            None => return segment.time,
            Some(Shift::Packet(shift)) => {
                self.counters.contradicted_timestamps += 1;
                shift
            }
            Some(Shift::Direction(shift)) => {
                self.timeline.remember(segment, shift);
                self.counters.direction_skew = self.counters.direction_skew.max(shift.unsigned_abs());
                shift
            }
        };
        self.timeline.last_untimed = Some(segment.packet);
        let time = segment.time.after(shift);
        previous.map_or(time, |previous| time.max(previous))
    }

    /// Says that the timestamp of the next packet was contradicted in the capture that it was copied from.
    pub(crate) fn doubt_time(&mut self, packet: u64) {
        self.counters.contradicted_timestamps += 1;
        self.timeline.last_untimed = Some(packet);
    }

    /// Looks for a segment of the other side that proves this one to be stamped too late or too early.
    fn find_shift(&self, around: &Surroundings<'_>) -> Option<Shift> {
        let (key, side) = Key::of(around.segment);
        let flow = self.find(key).and_then(|slot| self.flow(slot));
        let is_slice = self.watcher.are_slices.get(usize::from(around.segment.place.capture)) == Some(&true);
        match around.step {
            _ if is_slice || flow.is_some_and(|flow| flow.clocks.are_numbers_made_up) => None,
            Some(step) if step < -TOLERANCE => {
                let acknowledged = flow?.clocks.acknowledged_by(side, around.segment)?;
                around.shift_if_behind(acknowledged.since(around.segment.time), step)
            }
            Some(step) if step <= TOLERANCE => None,
            _ if flow.is_some_and(|flow| flow.clocks.is_repeated(side, around.segment)) => None,
            // The lead is already made up for on the other side.
            _ => around.shift_if_ahead(|lead| self.timeline.usual_shift.is_some_and(|shift| is_about(lead, shift))),
        }
    }
}

impl Timeline {
    /// Forgets the skews once the timestamps have been regular for a while.
    fn forget_if_interrupted(&mut self, packet: u64) {
        const MAX_PAUSE: u64 = 256;
        if packet.saturating_sub(std::mem::replace(&mut self.last_packet, packet)) > MAX_PAUSE {
            (self.shifts, self.usual_shift) = (HashMap::default(), None);
        }
    }

    fn remember(&mut self, segment: &Segment<'_>, shift: i64) {
        if self.shifts.len() >= MAX_DIRECTIONS {
            self.shifts.clear();
        }
        self.shifts.insert((segment.source, segment.destination), shift);
        self.usual_shift = Some(shift);
    }

    /// The shift of the segment's direction, or the usual one if the segment is out of line by that much.
    fn known_shift(&mut self, around: &Surroundings<'_>) -> Option<Shift> {
        let Segment { source, destination, .. } = *around.segment;
        let shift = match self.shifts.remove(&(source, destination)) {
            Some(shift) => shift,
            None if self.shifts.contains_key(&(destination, source)) => return None,
            None => self.usual_shift.filter(|shift| around.needs(*shift))?,
        };
        around.allows(shift).then_some(Shift::Direction(shift))
    }
}

impl Surroundings<'_> {
    /// The next segments of the other side, with the nanoseconds by which they are stamped later.
    fn replies(&self) -> impl Iterator<Item = (&Segment<'static>, i64)> {
        let ends = (self.segment.destination, self.segment.source);
        self.outlook.following().filter(move |(reply, _)| (reply.source, reply.destination) == ends)
    }

    /// Whether the segment is out of line with its neighbors by about as much as the shift would correct.
    fn needs(&self, shift: i64) -> bool {
        if shift > 0 {
            return self.step.is_some_and(|step| step < -shift / 2);
        }
        self.outlook.following().any(|(_, later)| later < shift / 2)
    }

    /// Whether the shift leaves the segment between its neighbors. If not, its clock has been set right.
    fn allows(&self, shift: i64) -> bool {
        if shift > 0 {
            return self.replies().next().is_none_or(|(_, later)| later > shift / 2);
        }
        self.step.is_none_or(|step| step > shift.saturating_neg() / 2)
    }

    /// The skew, if the timestamps ahead go back by about this much at least so many times. A step is smaller than the
    /// skew by the true time between its packets, so the largest one is the best estimate.
    fn recurring(&self, size: i64, times: usize) -> Option<i64> {
        let stamps = self.outlook.following().map(|(_, later)| later);
        let steps = std::iter::once(0).chain(stamps.clone()).zip(stamps).map(|(one, next)| one.saturating_sub(next));
        let similar = steps.filter(|step| is_about(*step, size));
        similar.clone().nth(times - 1)?;
        similar.chain([size]).max()
    }

    fn shift_if_ahead(&self, is_corrected: impl Fn(i64) -> bool) -> Option<Shift> {
        // A segment without data is only known to precede the data after it. A keep-alive is one number behind that.
        let first = self.segment.sequence.wrapping_add(u32::from(self.segment.end() == self.segment.sequence));
        let acknowledges = |reply: &Segment<'_>| reply.acknowledgment.is_some_and(|number| is_after(number, first));
        let lead = self.replies().find(|(reply, _)| acknowledges(reply))?.1.saturating_neg();
        // If the acknowledgment is earlier than the previous segment too, it is the one that is out of line.
        if lead <= TOLERANCE || self.step.is_some_and(|step| step < lead - TOLERANCE) || is_corrected(lead) {
            return None;
        }
        match (self.recurring(lead, 2), self.step) {
            (None, _) => Some(Shift::Packet(-lead)),
            (Some(skew), Some(_)) => Some(Shift::Direction(-skew)),
            // Nothing says which clock is right, so the capture keeps the one that it starts with.
            (Some(_), None) => None,
        }
    }

    /// `lag` is by how much the data that the segment acknowledges is stamped later.
    fn shift_if_behind(&self, lag: i64, step: i64) -> Option<Shift> {
        let back = step.saturating_neg();
        if lag <= TOLERANCE {
            return None;
        }
        if let Some(skew) = self.recurring(back, 1) {
            return Some(Shift::Direction(skew));
        }
        // If the other side doesn't return to the old times, the clock was set back for all.
        let (_, later) = self.replies().next().or_else(|| self.outlook.following().next())?;
        (later >= back - TOLERANCE).then_some(Shift::Packet(back))
    }
}

/// Whether a number of nanoseconds differs from a positive one by less than a factor of two.
fn is_about(number: i64, other: i64) -> bool {
    number > other / 2 && number / 2 < other && number > TOLERANCE
}
