//! Completes the time series of a grouping by interval: each combination of its other values is one series.

use foldhash::fast::RandomState;
use indexmap::IndexMap;
use kafkascope_document::Cell;

use super::{Row, Table};
use crate::grouping::MAX_INTERVALS;
use crate::grouping::key::{self, Atom};

const NANOSECONDS_PER_MICROSECOND: i64 = 1000;

/// The intervals of one series, by their numbers since 1970.
struct Series {
    first: i64,
    last: i64,
    /// The number of intervals with a row.
    rows: u64,
    /// The position of one of its rows.
    sample: usize,
}

impl Series {
    fn missing_rows(&self) -> u64 {
        self.last.abs_diff(self.first).saturating_add(1).saturating_sub(self.rows)
    }
}

impl Table<'_> {
    /// Gives each series a row for each interval between its first and last traffic, unless these would be too many. Call
    /// it after the topics are settled.
    pub(in crate::grouping) fn add_empty_intervals(&mut self, length: i64) {
        // An interval without a row may then have had traffic.
        if self.dropped.is_some() {
            return;
        }
        // The times of rows only have microseconds.
        let length = length.max(NANOSECONDS_PER_MICROSECOND);
        let all = self.series(length);
        let missing_rows = all.values().map(Series::missing_rows).fold(0, u64::saturating_add);
        if missing_rows >= MAX_INTERVALS {
            self.lacks_empty_intervals = true;
            return;
        }
        for (values, series) in all.into_iter().filter(|(_, series)| series.missing_rows() > 0) {
            let Some((_, &Row { is_deleted, has_inferred_topic, cluster, .. })) = self.rows.get_index(series.sample)
            else {
                continue;
            };
            for number in series.first..series.last {
                let mut key = Vec::new();
                Atom::Time(number.saturating_mul(length).div_euclid(NANOSECONDS_PER_MICROSECOND)).write(&mut key);
                key.extend_from_slice(&values);
                self.rows.entry(key.into()).or_insert(Row {
                    is_deleted,
                    has_inferred_topic,
                    cluster,
                    ..Row::default()
                });
            }
        }
    }

    /// The series by their values. The time is the first value of a key.
    fn series(&self, length: i64) -> IndexMap<Box<[u8]>, Series, RandomState> {
        let mut all = IndexMap::<Box<[u8]>, Series, RandomState>::default();
        for (position, key) in self.rows.keys().enumerate() {
            let Some(time) = key::values(key).next() else { continue };
            let (Cell::Time(start), Some(values)) = (key::cell(time), key.get(time.len()..)) else { continue };
            // The start was rounded down, so the last nanosecond of its microsecond is in the interval.
            let inside = start.saturating_add(1).saturating_mul(NANOSECONDS_PER_MICROSECOND).saturating_sub(1);
            let number = inside.div_euclid(length);
            let series =
                all.entry(values.into()).or_insert(Series { first: number, last: number, rows: 0, sample: position });
            series.first = series.first.min(number);
            series.last = series.last.max(number);
            series.rows += 1;
        }
        all
    }
}
