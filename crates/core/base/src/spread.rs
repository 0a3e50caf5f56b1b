//! Percentiles of few or many durations, in little memory.

use std::collections::BTreeMap;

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
        let microseconds = nanoseconds.unsigned_abs() / 1000;
        let shift = microseconds.checked_ilog2().unwrap_or(0).saturating_sub(BITS);
        let position = ((u64::from(shift) << BITS) + (microseconds >> shift)) as i16;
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
        let total: u128 = self.buckets.values().map(|(count, _)| u128::from(*count)).sum();
        let mut seen = 0;
        self.buckets.values().find_map(|(count, largest)| {
            seen += u128::from(*count);
            (seen * 100 >= total * u128::from(percent)).then_some(*largest)
        })
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn is_within_one_percent_of_the_sorted_values() {
        let mut random = fastrand::Rng::with_seed(1);
        let mut values: Vec<i64> =
            (0..10_000).map(|_| 1_000_000 + (random.i64(0..1 << 50) >> random.u32(0..40))).collect();
        let mut spread = Spread::default();
        assert_eq!(spread.percentile(50), None);
        for value in &values {
            spread.add(*value, 1);
        }
        values.sort_unstable();
        for percent in [1, 50, 99, 100] {
            let exact = values[usize::from(percent) * 100 - 1];
            assert!((exact..exact + exact / 100).contains(&spread.percentile(percent).unwrap()), "{percent}");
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
