//! How a lag develops, in constant memory.

use kafkascope_base::time::Time;

use crate::model::tally::Tally;
use crate::observation::{Fact, Observation};

const SLOTS: usize = 8;
/// Two values differ in any case.
const MIN_SLOTS: usize = 3;

#[derive(Debug, Default)]
pub struct Trend {
    /// The first message, and those in which the lag had doubled.
    pub messages: Tally,
    last_cited: i64,
    /// The smallest lag in each interval, so that batches don't matter, and its time.
    slots: [Option<(i64, Time)>; SLOTS],
    /// The latest lag.
    pub last: i64,
    /// The end of the partition in the first and in the latest message.
    ends: (i64, i64),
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
    /// A consumer that keeps up lags by what arrives while it polls or commits, and that varies. So the lag must also have
    /// grown by what is written in a second.
    pub fn growth(&self) -> Option<Growth> {
        let lags = || self.slots.iter().flatten();
        let ((from, start), (least, _)) = (*lags().next()?, *lags().next_back()?);
        let per_second = i128::from(self.ends.1.saturating_sub(self.ends.0)) * i128::from(Time::SECOND)
            / i128::from(self.messages.duration().max(1));
        // A slow consumer gets to each partition so rarely that two values are all there is.
        let is_far_behind = from >= self.ends.1.saturating_sub(self.ends.0).max(1);
        let is_growing = lags().count() >= if is_far_behind { 2 } else { MIN_SLOTS }
            && lags().is_sorted_by(|one, next| one.0 < next.0);
        let duration = self.messages.last()?.since(start);
        (is_growing && i128::from(least - from) >= per_second).then_some(Growth { from, to: self.last, duration })
    }

    pub(super) fn add<'p>(&mut self, message: &Observation<'p>, fact: &Fact<'p>, position: i64, end: i64) {
        let lag = end.saturating_sub(position).max(0);
        (self.last, self.ends) = (lag, (if self.messages.count == 0 { end } else { self.ends.0 }, end));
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
            *slot = slot.filter(|(smallest, _)| *smallest <= lag).or(Some((lag, message.time)));
        }
    }
}
