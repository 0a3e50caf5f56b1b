//! The time series of `--interval`.

use std::collections::BTreeMap;

use kafkascope_base::duration::Duration;
use kafkascope_base::time::Time;
use kafkascope_document::{Cell, Columns, Counted, Table};
use kafkascope_formats::grouping::MAX_INTERVALS;
use kafkascope_models::stats::Interval;

use crate::stats::entry::Entry;
use crate::stats::source::Source;

const BARS: [char; 9] = [' ', '▁', '▂', '▃', '▄', '▅', '▆', '▇', '█'];

pub(in crate::stats) fn table(source: &Source<'_, '_>, length: Duration) -> Table {
    let series = series(source);
    let rows = Entry::in_order(series.iter().collect(), source.statistics.intervals.rows.others());
    let start = |number: &i64| source.time(Time::from_nanoseconds((length * *number).nanoseconds()));

    let mut columns = Columns::<Entry<'_, i64, Interval>>::new(Counted::Selected, source.filtering());
    columns.add("time", "Time", |row| row.name(start)).counts(Counted::Name);
    columns.add("requests", "Requests", |row| row.stats.traffic.requests);
    columns.add("responses", "Responses", |row| row.stats.traffic.responses).priority(9);
    columns.add("errors", "Errors", |row| row.stats.traffic.errors).priority(1);
    columns.add("bytes", "Bytes", |row| Cell::Size(row.stats.traffic.bytes)).priority(4);
    columns.add("max_ms", "Max delay", |row| row.stats.max_delay.map(Cell::Duration)).priority(3);
    columns.add("latency_max_ms", "Max latency", |row| row.stats.max_latency.map(Cell::Duration)).priority(2);
    columns.table_with("Intervals", &rows, Entry::annotate)
}

/// The intervals by their number since 1970.
fn series(source: &Source<'_, '_>) -> BTreeMap<i64, Interval> {
    let counted = source.statistics.intervals.rows.rows();
    let mut series: BTreeMap<i64, Interval> = counted.map(|(number, interval)| (*number, *interval)).collect();
    if let Some((first, last)) = span(source).filter(|_| !lacks_empty_intervals(source)) {
        for number in first..=last {
            series.entry(number).or_default();
        }
    }
    series
}

/// The first and the last interval with messages.
fn span(source: &Source<'_, '_>) -> Option<(i64, i64)> {
    let numbers = || source.statistics.intervals.rows.rows().map(|(number, _)| *number);
    numbers().min().zip(numbers().max())
}

/// Whether the series would be too long with the intervals that have no messages.
pub(in crate::stats) fn lacks_empty_intervals(source: &Source<'_, '_>) -> bool {
    span(source).is_some_and(|(first, last)| last.abs_diff(first) >= MAX_INTERVALS)
}

/// Draws the number of messages per interval. If the line would be too wide, neighboring intervals are added up.
pub(in crate::stats) fn sparkline(source: &Source<'_, '_>, width: usize) -> String {
    let mut line = "Messages  ".to_owned();
    let room = width.saturating_sub(line.len()).max(1);
    let messages: Vec<u64> = series(source).values().map(|interval| interval.traffic.messages()).collect();
    let per_bar = messages.len().div_ceil(room).max(1);
    let sums: Vec<u64> = messages.chunks(per_bar).map(|counts| counts.iter().sum()).collect();
    let most = sums.iter().copied().fold(1, u64::max);
    for sum in sums {
        // Rounding up keeps a single message visible.
        let height = sum.saturating_mul(BARS.len() as u64 - 1).div_ceil(most);
        line.extend(BARS.get(height as usize));
    }
    line
}
