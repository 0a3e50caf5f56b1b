//! Typical values in constant memory, for what is kept of every client.

use std::hash::BuildHasher;

use foldhash::quality::FixedState;
use kafkascope_base::duration::Duration;
use kafkascope_base::percentile::percentile;

const SIZE: u64 = 256;

/// A reservoir sample. It is the same in every run, and has all values if they are few.
#[derive(Debug, Default)]
pub struct Sample<T = i64> {
    values: Vec<T>,
    pub count: u64,
    /// The extremes of all values, including those that the sample lacks.
    pub min: Option<T>,
    pub max: Option<T>,
}

impl<T: Copy + Ord> Sample<T> {
    pub(crate) fn add(&mut self, value: T) {
        self.count += 1;
        self.max = self.max.max(Some(value));
        self.min = Some(self.min.map_or(value, |min| min.min(value)));
        if self.count <= SIZE {
            self.values.push(value);
        } else if let Some(slot) =
            self.values.get_mut((FixedState::default().hash_one(self.count) % self.count) as usize)
        {
            *slot = value;
        }
    }

    pub fn median(&self) -> Option<T> {
        percentile(&mut self.values.clone(), 50)
    }
}

impl Sample<Duration> {
    /// The median, if there are enough values and most are within this percentage of it, as with a timer.
    pub fn steady(&self, min_count: u64, percent: i64) -> Option<Duration> {
        /// A clear majority. The rest leaves room for ticks that a rebalance or a slow response has delayed.
        const MIN_PERCENT_NEAR: usize = 60;

        if self.count < min_count {
            return None;
        }
        let median = self.median()?;
        let tolerance = median / 100 * percent;
        let near = self.values.iter().filter(|value| value.abs_diff(median) <= tolerance).count();
        (near * 100 >= self.values.len() * MIN_PERCENT_NEAR).then_some(median)
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn only_timers_are_steady() {
        let steady = |milliseconds: &[i64]| {
            let mut sample = Sample::default();
            for value in milliseconds {
                sample.add(Duration::from_milliseconds(*value));
            }
            sample.steady(3, 10).map(Duration::milliseconds)
        };
        assert_eq!(steady(&[2990, 3000, 9000]), Some(3000));
        assert_eq!(steady(&[1000, 3000, 9000]), None);
        assert_eq!(steady(&[3000, 3000]), None);
    }

    #[test]
    fn represents_early_and_late_values() {
        let mut sample = Sample::default();
        assert_eq!(sample.median(), None);
        (1..=101).for_each(|value| sample.add(value));
        assert_eq!(sample.median(), Some(51));
        (102..=100_000).for_each(|value| sample.add(value));
        assert!((42_000..58_000).contains(&sample.median().unwrap()));
        assert_eq!((sample.max, sample.values.len()), (Some(100_000), 256));
    }
}
