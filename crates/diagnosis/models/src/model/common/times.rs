//! Durations whose median is printed. Unlike a [`Sample`](super::Sample), it counts every value.

use kafkascope_base::duration::Duration;
use kafkascope_base::spread::Spread;

#[derive(Debug, Default)]
pub struct Times {
    spread: Spread,
    pub count: u64,
    pub max: Option<Duration>,
}

impl Times {
    pub(crate) fn add(&mut self, time: Duration) {
        self.add_repeated(time, 1);
    }

    pub(crate) fn add_repeated(&mut self, time: Duration, count: u64) {
        self.spread.add(time.nanoseconds(), count);
        self.count = self.count.saturating_add(count);
        self.max = self.max.max(Some(time));
    }

    /// The median, within 1 %.
    pub fn median(&self) -> Option<Duration> {
        self.spread.percentile(50).map(Duration::from_nanoseconds)
    }

    /// The values within 1 %, each with how often it occurs.
    pub fn values(&self) -> impl Iterator<Item = (Duration, u64)> {
        self.spread.values().map(|(time, count)| (Duration::from_nanoseconds(time), count))
    }
}
