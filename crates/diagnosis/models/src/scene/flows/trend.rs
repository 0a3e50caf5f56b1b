//! Whether the lag of some partitions together grows or shrinks.
//!
//! The time is divided into a few intervals. Each gets a sample: the sum of the smallest lags of the partitions in it. There is
//! a trend if the last samples all move in one direction, by more than noise.

use std::cmp::Ordering;

use kafkascope_base::duration::Duration;
use kafkascope_base::time::Time;

use super::progress::{Progress, Stage};
use crate::model::Point;

const INTERVALS: i64 = 8;
const MIN_INTERVAL: Duration = Duration::SECOND;
/// The samples that a trend needs if it includes all of them. Two differ in any case.
const MIN_SAMPLES: usize = 3;
/// A consumer that is far behind gets to each partition so rarely that two samples are all there is.
const MIN_SAMPLES_FAR_BEHIND: usize = 2;
/// The samples that a trend needs if others go against it. The last three of a noisy series often rise.
const MIN_SAMPLES_AMID_NOISE: usize = 4;
/// A consumer that keeps up lags by what arrives while it polls or commits, and that varies. So a lag must change by what is
/// written in this time.
const NOISE: Duration = Duration::SECOND;

/// A lag that has changed steadily until its last value.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub struct Trend {
    /// The lag at the start, and the last one.
    pub from: i64,
    pub to: i64,
    pub start: Time,
    pub duration: Duration,
    /// Offsets that were added to the logs in that time.
    pub written: i64,
}

/// The lag and the end of one partition, or their sums over several.
#[derive(Clone, Copy)]
struct Sample {
    time: Time,
    lag: i64,
    end: i64,
}

impl Trend {
    /// The trend of a stage in some partitions of a reader.
    pub fn of(partitions: &[&Progress<'_>], stage: Stage) -> Option<Self> {
        if partitions.iter().any(|progress| progress.reader.is_topic_gone) {
            return None;
        }
        let trend = Self::new(&partitions.iter().map(|progress| progress.points(stage)).collect::<Vec<_>>())?;
        // Commits get nearer to an outdated end, whatever the lag does.
        let is_outdated = stage == Stage::Committed && partitions.iter().any(|progress| progress.has_outdated_lags);
        (trend.growth() >= 0 || !is_outdated).then_some(trend)
    }

    /// Each track has the points of one partition, in order of time.
    pub fn new(tracks: &[&[Point]]) -> Option<Self> {
        let partitions: Vec<Vec<Sample>> = tracks.iter().map(|track| known_lags(track)).collect();
        let last_of_each = || partitions.iter().filter_map(|samples| samples.last());
        let start = partitions.iter().filter_map(|samples| Some(samples.first()?.time)).min()?;
        let end = last_of_each().map(|sample| sample.time).max()?;
        let final_lag = last_of_each().map(|sample| sample.lag).fold(0, i64::saturating_add);

        let sums = sums_by_interval(&partitions, start, end);
        let run = if is_piling_up(&sums) { &sums } else { steady_tail(&sums) };
        let [first, .., last] = run else { return None };
        let written = last.end.saturating_sub(first.end);
        let needed = if run.len() < sums.len() {
            MIN_SAMPLES_AMID_NOISE
        } else if first.lag >= written.max(1) {
            MIN_SAMPLES_FAR_BEHIND
        } else {
            MIN_SAMPLES
        };
        // After a restart or a rebalance, the lag may have been worked off at once.
        let has_lasted = final_lag.cmp(&first.lag) == last.lag.cmp(&first.lag);
        if run.len() < needed || is_noise(first, last) || !has_lasted {
            return None;
        }
        Some(Self { from: first.lag, to: final_lag, start: first.time, duration: end - first.time, written })
    }

    /// The change of the lag, which is negative if it shrinks.
    pub fn growth(self) -> i64 {
        self.to.saturating_sub(self.from)
    }
}

fn known_lags(track: &[Point]) -> Vec<Sample> {
    let sample =
        |point: &Point| point.lag().map(|lag| Sample { time: point.time, lag, end: (point.offset + lag).get() });
    track.iter().filter_map(sample).collect()
}

/// One sum for each interval in which any partition has a sample.
fn sums_by_interval(partitions: &[Vec<Sample>], start: Time, end: Time) -> Vec<Sample> {
    // The length is rounded up, so that the last interval includes the end.
    let length = ((end - start) / INTERVALS + Duration::NANOSECOND).max(MIN_INTERVAL);
    let starts = (0..INTERVALS).map(|number| start + length * number);
    starts.filter_map(|from| sum_between(partitions, from, from + length)).collect()
}

/// Adds up the smallest lag of each partition in an interval. A partition without a sample in it counts with its previous
/// sample, or else its first one.
fn sum_between(partitions: &[Vec<Sample>], from: Time, until: Time) -> Option<Sample> {
    let mut earliest = None::<Time>;
    let mut lag = 0_i64;
    let mut end = 0_i64;
    for samples in partitions {
        let (before, rest) = samples.split_at(samples.partition_point(|sample| sample.time < from));
        let smallest = rest.iter().take_while(|sample| sample.time < until).min_by_key(|sample| sample.lag);
        if let Some(smallest) = smallest {
            earliest = Some(earliest.map_or(smallest.time, |time| time.min(smallest.time)));
        }
        if let Some(sample) = smallest.or(before.last()).or(rest.first()) {
            lag = lag.saturating_add(sample.lag);
            end = end.saturating_add(sample.end);
        }
    }
    Some(Sample { time: earliest?, lag, end })
}

/// The samples at the end whose lag only grows, or only shrinks.
fn steady_tail(samples: &[Sample]) -> &[Sample] {
    let [.., previous, last] = samples else { return &[] };
    let direction = previous.lag.cmp(&last.lag);
    if direction == Ordering::Equal {
        return &[];
    }
    samples.chunk_by(|one, next| one.lag.cmp(&next.lag) == direction).next_back().unwrap_or_default()
}

/// A slow consumer gets to each partition in turn, which lowers its lag for a moment. Still, the lag is lowest at the start and
/// highest at the end, and grows by half of what is written.
fn is_piling_up(samples: &[Sample]) -> bool {
    let [first, .., last] = samples else { return false };
    samples.len() >= MIN_SAMPLES_AMID_NOISE
        && samples.iter().skip(1).all(|sample| first.lag < sample.lag && sample.lag <= last.lag)
        && last.lag.saturating_sub(first.lag) >= last.end.saturating_sub(first.end) / 2
}

/// Whether the lag has changed by less than what is written in [`NOISE`] on average.
fn is_noise(first: &Sample, last: &Sample) -> bool {
    let change = i128::from(last.lag.abs_diff(first.lag));
    let written = i128::from(last.end.saturating_sub(first.end));
    let elapsed = i128::from((last.time - first.time).nanoseconds());
    change * elapsed < written * i128::from(NOISE.nanoseconds())
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::model::Offset;

    /// Ten records are written per second, and each lag is seen five seconds after the previous one.
    fn trend(partitions: &[&[i64]]) -> Option<(i64, i64)> {
        let point = |(lag, at): (&i64, i64)| {
            let end = Offset::new(1000 + at * 50);
            Point::new(Time::from_nanoseconds(at * 5 * Time::SECOND), end - *lag, Some(end))
        };
        let tracks: Vec<Vec<Point>> = partitions.iter().map(|lags| lags.iter().zip(0..).map(point).collect()).collect();
        Trend::new(&tracks.iter().map(Vec::as_slice).collect::<Vec<_>>()).map(|trend| (trend.from, trend.to))
    }

    #[test]
    fn partitions_that_take_turns_add_up() {
        let [one, other] = [[0, 50, 30, 80, 60, 110], [0, 0, 50, 30, 80, 60]];
        assert_eq!([trend(&[&one]), trend(&[&other])], [None; 2]);
        assert_eq!(trend(&[&one, &other]), Some((0, 170)));
    }

    #[test]
    fn only_a_steady_change_until_the_end_counts() {
        assert_eq!(trend(&[&[0, 0, 0, 0, 20, 40, 60]]), Some((0, 60)));
        assert_eq!(trend(&[&[0, 50, 100, 90, 140]]), Some((0, 140)));
        assert_eq!(trend(&[&[900, 600, 300]]), Some((900, 300)));
        assert_eq!(trend(&[&[0, 30, 0, 5, 40]]), None);
        assert_eq!(trend(&[&[0, 50, 100, 150, 0]]), None);
        assert_eq!(trend(&[&[0, 2, 4, 6]]), None);
    }
}
