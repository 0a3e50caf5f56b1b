//! Compares the timestamps of a connection with the order that TCP's numbers prove: data is sent before it is
//! acknowledged.
//!
//! One contradiction may mean that the directions have different clocks, which falsifies every duration between them. So
//! the times of a connection stay in doubt until its packets show that the clocks agree.

use kafkascope_base::time::Time;

use super::Endpoint;
use crate::capture::{Segment, TOLERANCE};

/// A doubt ends if so many segments of the leading side in a row don't confirm it.
const CONFIRMATION_WITHIN: u8 = 16;
/// So many contradictions without a sign of agreement are no accident.
const MIN_FOR_SKEW: u32 = 3;

/// The times of the newest data of both sides.
#[derive(Debug, Default)]
pub(in crate::stream) struct Clocks {
    low: Newest,
    high: Newest,
    doubt: Option<Box<Doubt>>,
    /// The directions have had different clocks at some time.
    pub(super) was_skewed: bool,
    /// Generated packets acknowledge whatever was written before them, which proves nothing.
    pub(in crate::stream) are_numbers_made_up: bool,
}

/// The newest segment of a side that takes sequence numbers.
#[derive(Debug, Default, Clone, Copy)]
struct Newest {
    stage: Stage,
    start: u32,
    end: u32,
    time: Time,
    /// Set while the other side has acknowledged more than that.
    early: Option<EarlyAcknowledgments>,
}

/// The numbers and times of acknowledgments that came before their data.
#[derive(Debug, Clone, Copy)]
struct EarlyAcknowledgments {
    /// The oldest one that is kept. All data up to it was acknowledged by then.
    first: (u32, Time),
    latest: (u32, Time),
}

#[derive(Debug, Default, Clone, Copy, PartialEq, Eq)]
enum Stage {
    #[default]
    Unknown,
    Sent,
    Acknowledged,
}

/// The difference between the clocks of two directions.
#[derive(Debug, Clone, Copy)]
pub(in crate::stream) struct Skew {
    /// The side whose clock is ahead. Endpoints are ordered by port, so it has the same role in other connections.
    leader: Endpoint,
    /// In nanoseconds, at least.
    pub(in crate::stream) lead: i64,
}

/// The suspicion that the clock of one direction is ahead.
#[derive(Debug)]
struct Doubt {
    skew: Skew,
    contradictions: u32,
    /// Segments of the leader since the last sign.
    unconfirmed: u8,
}

/// What a segment has shown.
#[derive(Clone, Copy)]
pub(super) enum Verdict {
    Sound,
    /// An earlier contradiction isn't resolved yet.
    Doubtful,
    /// It and a segment of the other side are stamped in the wrong order.
    Contradicted,
}

impl Clocks {
    /// Adds a segment of the connection.
    #[inline]
    pub(super) fn check(&mut self, side: Endpoint, segment: &Segment<'_>) -> Verdict {
        let (own, peer) = match side {
            Endpoint::Low => (&mut self.low, &mut self.high),
            Endpoint::High => (&mut self.high, &mut self.low),
        };
        let delay = segment.acknowledgment.and_then(|number| peer.acknowledge(number, segment.time));
        let lateness = own.send(segment);
        if self.doubt.is_none() && lateness.is_none() && delay.is_none_or(|delay| delay >= -TOLERANCE) {
            return Verdict::Sound;
        }
        self.weigh(side, segment, delay, lateness)
    }

    /// `delay` is the time since the data that the segment acknowledges, and `lateness` that since its own acknowledgment.
    #[cold]
    fn weigh(&mut self, side: Endpoint, segment: &Segment<'_>, delay: Option<i64>, lateness: Option<i64>) -> Verdict {
        match (delay, lateness) {
            _ if self.are_numbers_made_up => return Verdict::Sound,
            (_, Some(lead)) if lead > TOLERANCE => return self.contradict(side, lead),
            (Some(delay), _) if delay < -TOLERANCE => return self.contradict(side.opposite(), delay.saturating_neg()),
            _ => {}
        }
        let Some(doubt) = &mut self.doubt else { return Verdict::Sound };
        if side == doubt.skew.leader && lateness.is_some() {
            doubt.unconfirmed = 0;
        } else if side == doubt.skew.leader {
            doubt.unconfirmed += u8::from(segment.has_data());
            // If its clock were ahead, it would seem to take at least that long for anything.
            if delay.is_some_and(|delay| delay < doubt.skew.lead / 2) || doubt.unconfirmed >= CONFIRMATION_WITHIN {
                self.doubt = None;
                return Verdict::Sound;
            }
        }
        Verdict::Doubtful
    }

    fn contradict(&mut self, leader: Endpoint, lead: i64) -> Verdict {
        let earlier = self.doubt.take().filter(|doubt| doubt.skew.leader == leader);
        let (lead, earlier) = earlier.map_or((lead, 0), |doubt| (doubt.skew.lead.max(lead), doubt.contradictions));
        let (skew, contradictions) = (Skew { leader, lead }, earlier.saturating_add(1));
        self.doubt = Some(Box::new(Doubt { skew, contradictions, unconfirmed: 0 }));
        self.was_skewed |= contradictions >= MIN_FOR_SKEW;
        Verdict::Contradicted
    }

    /// The difference between the clocks of the directions, if it keeps showing.
    pub(super) fn skew(&self) -> Option<Skew> {
        self.doubt.as_ref().filter(|doubt| doubt.contradictions >= MIN_FOR_SKEW).map(|doubt| doubt.skew)
    }

    /// Starts with the doubt that another connection has raised. One contradiction then confirms it.
    pub(in crate::stream) fn suspect(&mut self, skew: Skew) {
        self.doubt = Some(Box::new(Doubt { skew, contradictions: MIN_FOR_SKEW - 1, unconfirmed: 0 }));
    }

    fn of(&self, side: Endpoint) -> &Newest {
        if side == Endpoint::Low { &self.low } else { &self.high }
    }

    /// Whether a segment lies behind the data that its sender has sent so far.
    pub(in crate::stream) fn is_repeated(&self, side: Endpoint, segment: &Segment<'_>) -> bool {
        let own = self.of(side);
        own.stage != Stage::Unknown && is_after(own.end, segment.sequence)
    }

    /// The time of the other side's newest data, if a segment acknowledges that.
    pub(in crate::stream) fn acknowledged_by(&self, side: Endpoint, segment: &Segment<'_>) -> Option<Time> {
        let peer = self.of(side.opposite());
        (peer.stage != Stage::Unknown && is_after(segment.acknowledgment?, peer.start)).then_some(peer.time)
    }
}

impl Newest {
    /// Returns the nanoseconds since the segment, if this is its first acknowledgment.
    #[inline]
    fn acknowledge(&mut self, number: u32, time: Time) -> Option<i64> {
        if self.early.is_some() || self.stage == Stage::Unknown || is_after(number, self.end) {
            self.acknowledge_early(number, time);
        }
        if self.stage != Stage::Sent || !is_after(number, self.start) {
            return None;
        }
        self.stage = Stage::Acknowledged;
        Some(time.since(self.time))
    }

    #[cold]
    fn acknowledge_early(&mut self, number: u32, time: Time) {
        match &mut self.early {
            Some(early) if is_after(number, early.latest.0) => early.latest = (number, time),
            Some(early) if number == early.latest.0 => {}
            // A receiver never takes back an acknowledgment, unless that was meant for another connection.
            _ => {
                let is_early = self.stage == Stage::Unknown || is_after(number, self.end);
                self.early = is_early.then_some(EarlyAcknowledgments { first: (number, time), latest: (number, time) });
            }
        }
    }

    /// Returns the nanoseconds since the acknowledgment of a segment, if that has come before its first copy.
    #[inline]
    fn send(&mut self, segment: &Segment<'_>) -> Option<i64> {
        let end = segment.end();
        // A single byte may be a keep-alive, which repeats one from before the capture.
        let is_new = match self.stage {
            Stage::Unknown => segment.syn || end.wrapping_sub(segment.sequence) > 1,
            Stage::Sent | Stage::Acknowledged => end != segment.sequence && is_after(end, self.end),
        };
        if !is_new || segment.rst {
            return None;
        }
        // Otherwise, the capture may have missed its first copy.
        let is_first_copy = match self.stage {
            Stage::Unknown => segment.syn || self.early.is_some_and(|early| early.first.0 == segment.sequence),
            Stage::Sent | Stage::Acknowledged => segment.sequence == self.end,
        };
        (self.stage, self.start, self.end, self.time) = (Stage::Sent, segment.sequence, end, segment.time);
        let EarlyAcknowledgments { first, latest } = self.early.take()?;
        let covering = |sequence| [first, latest].into_iter().find(|(number, _)| is_after(*number, sequence));
        self.early = covering(end).map(|first| EarlyAcknowledgments { first, latest });
        let (_, time) = covering(segment.sequence)?;
        is_first_copy.then(|| segment.time.since(time))
    }
}

/// Whether a sequence number is later than another. Numbers that are far apart belong to different connections.
#[inline]
pub(in crate::stream) fn is_after(number: u32, other: u32) -> bool {
    const MAX_DISTANCE: u32 = 16 << 20;
    (1..=MAX_DISTANCE).contains(&number.wrapping_sub(other))
}
