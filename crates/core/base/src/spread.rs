//! Percentiles of few or many durations, in little memory.

use std::collections::BTreeMap;

use crate::percentile::{rank, value_at_rank};

/// A histogram that only has the buckets in use. They are less than 1 % wide.
#[derive(Debug, Default)]
pub struct Spread {
    /// The number of values, and the largest one.
    buckets: BTreeMap<i16, (u64, i64)>,
}

impl Spread {
    /// Adds a value several times. Returns whether that took a new bucket.
    pub fn add(&mut self, nanoseconds: i64, count: u64) -> bool {
        const BITS: u32 = 7;
        let position = bucket_of(nanoseconds.unsigned_abs(), BITS) as i16;
        // A difference between two clocks can be negative.
        let position = if nanoseconds < 0 { -position } else { position };
        let (known, largest) = self.buckets.entry(position).or_insert((0, nanoseconds));
        let is_new = *known == 0;
        *known = known.saturating_add(count);
        *largest = nanoseconds.max(*largest);
        is_new
    }

    pub fn absorb(&mut self, other: &Self) {
        for (value, count) in other.values() {
            self.add(value, count);
        }
    }

    /// The largest value of each bucket in ascending order, with the number of values in the bucket.
    pub fn values(&self) -> impl Iterator<Item = (i64, u64)> {
        self.buckets.values().map(|(count, largest)| (*largest, *count))
    }

    pub fn count(&self) -> u64 {
        self.buckets.values().fold(0, |sum, (count, _)| sum.saturating_add(*count))
    }

    /// The value that this percentage of the values doesn't exceed.
    pub fn percentile(&self, percent: u8) -> Option<i64> {
        value_at_rank(self.values(), rank(self.count(), percent))
    }
}

/// A histogram with all buckets up to its largest value. They are less than 0.1 % wide. Adding a value is faster than
/// with a [`Spread`], but even a few values take tens of kilobytes.
#[derive(Debug, Default)]
pub struct DenseSpread {
    counts: Vec<u32>,
}

impl DenseSpread {
    const BITS: u32 = 10;

    #[inline]
    pub fn add(&mut self, nanoseconds: u64) {
        let position = bucket_of(nanoseconds, Self::BITS) as usize;
        if self.counts.len() <= position {
            self.counts.resize(position + 1, 0);
        }
        if let Some(count) = self.counts.get_mut(position) {
            *count = count.saturating_add(1);
        }
    }

    /// The last microsecond of the bucket that has the percentile, in nanoseconds. It may exceed the largest value.
    pub fn percentile(&self, percent: u8) -> Option<i64> {
        let counts = self.counts.iter().copied().map(u64::from);
        let rank = rank(counts.clone().sum(), percent);
        let position: i64 = value_at_rank((0..).zip(counts), rank)?;
        let shift = ((position >> Self::BITS) - 1).max(0);
        let leading_bits = position - (shift << Self::BITS);
        let last_microsecond = ((leading_bits + 1) << shift) - 1;
        Some(last_microsecond.saturating_mul(1000))
    }
}

/// The number of the bucket for a duration. Buckets tell microseconds apart by this many bits after the leading one.
#[inline]
fn bucket_of(nanoseconds: u64, bits: u32) -> u64 {
    let microseconds = nanoseconds / 1000;
    let shift = microseconds.checked_ilog2().unwrap_or(0).saturating_sub(bits);
    (u64::from(shift) << bits) + (microseconds >> shift)
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn percentiles_are_close_to_those_of_the_sorted_values() {
        let mut random = fastrand::Rng::with_seed(1);
        let mut values: Vec<i64> =
            (0..10_000).map(|_| 1_000_000 + (random.i64(0..1 << 50) >> random.u32(0..40))).collect();
        let mut spread = Spread::default();
        let mut dense = DenseSpread::default();
        assert_eq!((spread.percentile(50), dense.percentile(50)), (None, None));
        for value in &values {
            spread.add(*value, 1);
            dense.add(value.unsigned_abs());
        }
        values.sort_unstable();
        for percent in [1, 50, 99, 100] {
            let exact = values[usize::from(percent) * 100 - 1];
            assert!((exact..exact + exact / 100).contains(&spread.percentile(percent).unwrap()), "{percent}");
            let close = exact / 1000 * 1000..exact + exact / 1000;
            assert!(close.contains(&dense.percentile(percent).unwrap()), "{percent}");
        }
    }

    #[test]
    fn sorts_negative_values_first() {
        let mut spread = Spread::default();
        for milliseconds in [5, -900, -20, -7, 300] {
            spread.add(milliseconds * 1_000_000, 1);
        }
        assert_eq!([1, 50, 100].map(|percent| spread.percentile(percent).unwrap() / 1_000_000), [-900, -7, 300]);
    }
}
