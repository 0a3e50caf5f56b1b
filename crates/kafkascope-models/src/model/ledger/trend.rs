//! How a lag develops, in constant memory.

use kafkascope_base::time::Time;

use crate::model::tally::Tally;
use crate::observation::{Fact, Observation};

const SLOTS: usize = 8;

#[derive(Debug, Default)]
pub struct Trend {
    /// The first message, and those in which the lag had doubled.
    pub messages: Tally,
    last_cited: i64,
    /// The smallest lag in each interval, so that batches don't matter.
    slots: [Option<i64>; SLOTS],
    /// An interval has two to the power of this many seconds.
    doublings: u32,
}

/// A lag that grew all the time.
#[derive(Debug, Clone, Copy, Default)]
pub struct Growth {
    pub from: i64,
    pub to: i64,
    /// In nanoseconds.
    pub duration: i64,
}

impl Trend {
    pub fn growth(&self) -> Option<Growth> {
        let mut filled = self.slots.iter().zip(0_i64..).filter_map(|(lag, slot)| Some((slot, (*lag)?)));
        let (start, from) = filled.next()?;
        let (end, to) =
            filled.try_fold((start, from), |(_, previous), (slot, lag)| (lag > previous).then_some((slot, lag)))?;
        Some(Growth { from, to, duration: ((end - start) << self.doublings).saturating_mul(Time::SECOND) })
    }

    pub(super) fn add<'p>(&mut self, message: &Observation<'p>, fact: &Fact<'p>, lag: i64) {
        if self.messages.count == 0 || lag > self.last_cited.saturating_mul(2) {
            self.last_cited = lag;
            self.messages.add(message, Some(fact));
        }
        self.messages.is_selected |= message.is_match;
        self.messages.extend_to(message.time);
        let seconds =
            self.messages.first().map_or(0, |start| message.time.since(start) / Time::SECOND).max(0).unsigned_abs();
        while seconds >> self.doublings >= SLOTS as u64 {
            let mut pairs = self.slots.chunks(2).map(|pair| pair.iter().flatten().min().copied());
            self.slots = std::array::from_fn(|_| pairs.next().flatten());
            self.doublings += 1;
        }
        if let Some(slot) = self.slots.get_mut((seconds >> self.doublings) as usize) {
            *slot = Some(slot.map_or(lag, |smallest| smallest.min(lag)));
        }
    }
}
