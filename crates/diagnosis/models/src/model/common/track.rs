//! An offset over time, in constant memory.

use kafkascope_base::duration::Duration;
use kafkascope_base::time::Time;

use super::offset::Offset;

const MAX_POINTS: usize = 32;
const SHORTEST_INTERVAL: Duration = Duration::from_milliseconds(250);
/// Stands for `None`, which would make each point a third larger.
const UNKNOWN_LAG: i64 = -1;

/// An offset at a time.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub struct Point {
    pub time: Time,
    pub offset: Offset,
    lag: i64,
}

impl Point {
    /// `end` is the end of the partition at that time.
    pub fn new(time: Time, offset: Offset, end: Option<Offset>) -> Self {
        Self { time, offset, lag: end.map_or(UNKNOWN_LAG, |end| (end - offset).max(0)) }
    }

    /// The number of offsets from there to the end of the partition, if that was known.
    pub fn lag(self) -> Option<i64> {
        (self.lag != UNKNOWN_LAG).then_some(self.lag)
    }

    /// Whether it represents an interval better than an earlier point. Batches and commit intervals only add to a lag, so the
    /// smallest lag is the truest.
    fn supersedes(self, earlier: Self) -> bool {
        let Some(known) = earlier.lag() else { return true };
        self.lag().is_some_and(|lag| lag <= known)
    }
}

/// Keeps the first point, the last one, and one for each interval. When these get too many, the intervals double.
#[derive(Debug, Default)]
pub struct Track {
    points: Vec<Point>,
    last: Option<Point>,
    /// How often [`SHORTEST_INTERVAL`] was doubled.
    doublings: u32,
    /// When the offset last changed.
    pub moved: Option<Time>,
    /// The longest time for which the offset stood still before it changed.
    pub longest_pause: Duration,
    /// The last lag that was worth citing.
    cited_lag: i64,
}

impl Track {
    pub fn points(&self) -> impl Iterator<Item = Point> {
        self.points.iter().copied().chain(self.last.filter(|last| self.points.last() != Some(last)))
    }

    pub fn first(&self) -> Option<Point> {
        self.points.first().copied()
    }

    pub fn last(&self) -> Option<Point> {
        self.last
    }

    /// The last offset that is known to have been reached by a time.
    pub fn offset_at(&self, time: Time) -> Option<Offset> {
        self.points().take_while(|point| point.time <= time).last().map(|point| point.offset)
    }

    /// Returns whether its message is worth citing: it is the first, or the lag has doubled.
    pub(in crate::model) fn add(&mut self, point: Point) -> bool {
        if self.last.is_some_and(|last| last.offset != point.offset) {
            if let Some(still_since) = self.moved.or(self.first().map(|first| first.time)) {
                self.longest_pause = self.longest_pause.max(point.time - still_since);
            }
            self.moved = Some(point.time);
        }
        self.last = Some(point);
        let is_cited = self.points.is_empty() || point.lag > self.cited_lag.saturating_mul(2);
        if is_cited {
            self.cited_lag = point.lag.max(0);
        }
        self.keep(point);
        while self.points.len() > MAX_POINTS {
            self.doublings += 1;
            for point in std::mem::take(&mut self.points) {
                self.keep(point);
            }
        }
        is_cited
    }

    /// Adds what was seen of the partition under another name.
    pub(in crate::model) fn absorb(&mut self, other: &Self) {
        let mut points: Vec<Point> = self.points().chain(other.points()).collect();
        points.sort_by_key(|point| point.time);
        *self = Self::default();
        for point in points {
            self.add(point);
        }
    }

    /// Appends a point, or lets it compete with the one that its interval has already.
    fn keep(&mut self, point: Point) {
        if let [first, .., last] = &mut *self.points {
            let interval_of = |time: Time| {
                let shortest_intervals = (time - first.time).nanoseconds() / SHORTEST_INTERVAL.nanoseconds();
                shortest_intervals.max(0).unbounded_shr(self.doublings)
            };
            if interval_of(point.time) <= interval_of(last.time) {
                if point.supersedes(*last) {
                    *last = point;
                }
                return;
            }
        }
        self.points.push(point);
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn keeps_the_ends_and_the_smallest_lags_of_a_long_track() {
        let mut track = Track::default();
        let at = |tenth: i64| Time::from_nanoseconds(tenth * Time::SECOND / 10);
        // One record per tenth of a second, and the consumer catches up every five seconds.
        for tenth in 1..=36_049 {
            track.add(Point::new(at(tenth), Offset::new(tenth / 50 * 50), Some(Offset::new(tenth))));
        }
        let points: Vec<Point> = track.points().collect();
        assert!((MAX_POINTS / 2..=MAX_POINTS + 1).contains(&points.len()), "{}", points.len());
        assert_eq!((points[0].time, points[points.len() - 1].lag()), (at(1), Some(49)));
        assert!(points[1..points.len() - 1].iter().all(|point| point.lag() == Some(0)));
        assert_eq!((track.moved, track.longest_pause), (Some(at(36_000)), Duration::from_seconds(5)));
    }
}
