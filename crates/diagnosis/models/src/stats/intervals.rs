//! Traffic over time.

use kafkascope_base::bounded::Table;
use kafkascope_base::time::Time;

use super::part::Interval;

/// Round lengths of time in milliseconds, up to a day.
const LENGTHS: [i64; 22] = [
    1, 2, 5, 10, 20, 50, 100, 200, 500, 1000, 2000, 5000, 10_000, 30_000, 60_000, 120_000, 300_000, 600_000, 1_800_000,
    3_600_000, 21_600_000, DAY,
];
const DAY: i64 = 86_400_000;
const MAX_INTERVALS: i128 = 150;

/// Lengths in nanoseconds, from the shortest to about 150 years.
pub fn round_lengths() -> impl Iterator<Item = i64> {
    LENGTHS.into_iter().chain((1..=16).map(|doublings| DAY << doublings)).map(|length| length * Time::MILLISECOND)
}

/// The shortest round length with which a period fits into a plot.
fn fitting_length((start, end): (Time, Time)) -> i64 {
    let duration = i128::from(end.nanoseconds()) - i128::from(start.nanoseconds());
    round_lengths().find(|length| duration / i128::from(*length) < MAX_INTERVALS).unwrap_or(i64::MAX)
}

/// A time series. By default, there is none.
#[derive(Debug, Default)]
pub struct Intervals {
    /// By number, counted from 1970.
    pub rows: Table<i64, Interval>,
    /// In nanoseconds.
    pub length: i64,
    /// The length grows with the capture.
    is_adaptive: bool,
}

impl Intervals {
    pub fn fixed(length: i64) -> Self {
        Self { length, ..Self::default() }
    }

    /// For [`Intervals::fitted`], if the duration of the capture isn't known yet.
    pub fn adaptive() -> Self {
        Self { is_adaptive: true, ..Self::fixed(Time::MILLISECOND) }
    }

    /// An adaptive series in intervals that suit a plot of a period. That must include all messages.
    #[must_use]
    pub fn fitted(&self, period: (Time, Time)) -> Self {
        self.joined(fitting_length(period))
    }

    /// The length of the intervals that worker threads count.
    pub fn resolution(&self) -> Option<i64> {
        Some(if self.is_adaptive { Time::MILLISECOND } else { self.length }).filter(|length| *length > 0)
    }

    /// `period` is that of all messages so far.
    pub(super) fn merge<'i>(&mut self, period: (Time, Time), counted: impl Iterator<Item = (&'i i64, &'i Interval)>) {
        let Some(resolution) = self.resolution() else { return };
        if self.is_adaptive {
            // Whichever length fits in the end is a multiple of this one.
            let fitting = fitting_length(period);
            let divides = |length: &i64| round_lengths().filter(|it| *it >= fitting).all(|it| it % length == 0);
            if let Some(length) =
                round_lengths().filter(|it| (self.length + 1..=fitting).contains(it)).filter(divides).last()
            {
                *self = self.joined(length);
            }
        }
        self.add(resolution, counted);
    }

    fn joined(&self, length: i64) -> Self {
        let mut joined = Self { is_adaptive: self.is_adaptive, ..Self::fixed(length) };
        joined.add(self.length, self.rows.rows());
        joined
    }

    fn add<'i>(&mut self, length: i64, intervals: impl Iterator<Item = (&'i i64, &'i Interval)>) {
        for (number, more) in intervals {
            let interval = self.rows.row(number.div_euclid((self.length / length).max(1))).1;
            interval.traffic += more.traffic;
            interval.max_delay = interval.max_delay.max(more.max_delay);
            interval.max_latency = interval.max_latency.max(more.max_latency);
        }
    }
}

#[cfg(test)]
mod tests {
    use std::collections::BTreeMap;

    use super::*;
    use crate::stats::Traffic;

    #[test]
    fn adaptive_intervals_equal_those_counted_with_the_final_length() {
        let mut random = fastrand::Rng::with_seed(1);
        let one = Interval { traffic: Traffic { requests: 1, ..Traffic::default() }, ..Interval::default() };
        for step in [1, 7, 300, 9000, 4_000_000] {
            let time = |milliseconds| Time::from_nanoseconds(milliseconds * Time::MILLISECOND);
            let times: Vec<i64> = (0..400).map(|it| 1_700_000_000_123 + it * step + random.i64(0..step)).collect();
            let mut series = Intervals::adaptive();
            for now in &times {
                series.merge((time(times[0]), time(*now)), [(now, &one)].into_iter());
            }
            // A finding may begin before the first message.
            let fitted = series.fitted((time(times[0] - 300 * step), time(times[399])));
            let mut expected = BTreeMap::new();
            for now in times {
                *expected.entry(time(now).nanoseconds() / fitted.length).or_insert(0) += 1;
            }
            assert!((10..=150).contains(&expected.len()), "{step}");
            assert!(fitted.rows.rows().map(|(number, it)| (*number, it.traffic.requests)).eq(expected), "{step}");
        }
    }
}
