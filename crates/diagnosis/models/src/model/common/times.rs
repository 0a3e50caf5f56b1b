//! Durations whose median is printed. Unlike a [`Sample`](super::Sample), it counts every value.

use kafkascope_base::duration::Duration;
use kafkascope_base::spread::Spread;

/// A [`Duration`] or an [`Age`](super::Age).
pub trait Nanoseconds: Copy + Ord {
    fn from_nanoseconds(nanoseconds: i64) -> Self;
    fn nanoseconds(self) -> i64;
}

impl Nanoseconds for Duration {
    fn from_nanoseconds(nanoseconds: i64) -> Self {
        Self::from_nanoseconds(nanoseconds)
    }

    fn nanoseconds(self) -> i64 {
        self.nanoseconds()
    }
}

#[derive(Debug, Default)]
pub struct Times<T = Duration> {
    spread: Spread,
    pub count: u64,
    pub max: Option<T>,
}

impl<T: Nanoseconds> Times<T> {
    pub(crate) fn add(&mut self, time: T) {
        self.add_repeated(time, 1);
    }

    pub(crate) fn add_repeated(&mut self, time: T, count: u64) {
        self.spread.add(time.nanoseconds(), count);
        self.count = self.count.saturating_add(count);
        self.max = self.max.max(Some(time));
    }

    /// The median, within 1 %.
    pub fn median(&self) -> Option<T> {
        self.spread.percentile(50).map(T::from_nanoseconds)
    }

    /// The values within 1 %, each with how often it occurs.
    pub fn values(&self) -> impl Iterator<Item = (T, u64)> {
        self.spread.values().map(|(time, count)| (T::from_nanoseconds(time), count))
    }
}
