//! The rows of the histogram.

use std::ops::RangeInclusive;

use kafkascope_base::table::Align;
use kafkascope_base::time::Time;
use kafkascope_base::units;
use kafkascope_formats::time_format::{TimeFormat, interval_label};
use kafkascope_index::histogram::{Bucket, Intervals};
use kafkascope_render::regions::Region;
use ratatui::style::Style;
use ratatui::symbols::block;

use super::Traffic;
use crate::draw::theme::Theme;
use crate::panes::list::ListPane;
use crate::table::sheet::{Cell, Column, Row, Sheet};
use crate::table::target::Target;
use crate::views::Context;

/// A column of numbers with their bars.
struct Series {
    name: &'static str,
    /// Columns of the numbers.
    width: usize,
    /// Its share of the room for bars.
    share: usize,
    /// `None` if there is nothing to show.
    value: fn(&Bucket) -> Option<u64>,
    write: fn(&mut String, u64),
    style: fn(Theme) -> Style,
}

const MAX_LATENCY: &str = "Max latency";
/// A narrower window lacks the latency, because all bars would be too short to compare.
const MIN_WIDTH_FOR_ALL: u16 = 100;

static SERIES: [Series; 5] = [
    Series {
        name: "Requests",
        width: 8,
        share: 3,
        value: |bucket| (bucket.bytes > 0).then_some(bucket.requests),
        write: units::integer,
        style: |theme| theme.region(Region::RequestBody),
    },
    Series {
        name: "Bytes",
        width: 10,
        share: 2,
        value: |bucket| Some(bucket.bytes).filter(|bytes| *bytes > 0),
        write: units::bytes,
        style: |theme| theme.region(Region::ResponseBody),
    },
    Series {
        name: MAX_LATENCY,
        width: 11,
        share: 2,
        value: |bucket| bucket.latency,
        write: |text, latency| units::latency(text, latency.cast_signed()),
        style: |theme| theme.region(Region::RecordBatch),
    },
    Series {
        name: "Max delay",
        width: 9,
        share: 2,
        value: |bucket| bucket.delay,
        write: |text, delay| units::latency(text, delay.cast_signed()),
        style: |theme| theme.region(Region::RecordBatch),
    },
    Series {
        name: "Errors",
        width: 6,
        share: 1,
        value: |bucket| Some(bucket.errors).filter(|errors| *errors > 0),
        write: units::integer,
        style: Theme::error,
    },
];

impl Traffic {
    /// A row for each of some intervals.
    pub(super) fn sheet(&self, intervals: Intervals, numbers: RangeInclusive<i64>, context: &Context<'_, '_>) -> Sheet {
        let Context { list, theme, size: (width, _), .. } = *context;
        let heading = if list.time == TimeFormat::Absolute { list.time_header() } else { "Elapsed".to_owned() };
        let labels = [numbers.start(), numbers.end()].map(|number| label(intervals, *number, list).len());
        // The margin, and an arrow after one of the titles.
        let times = labels.into_iter().fold(heading.len(), usize::max) + 3;
        let shown: Vec<&Series> =
            SERIES.iter().filter(|series| width >= MIN_WIDTH_FOR_ALL || series.name != MAX_LATENCY).collect();
        let figures: usize = shown.iter().map(|series| series.width + 4).sum();
        let shares: usize = shown.iter().map(|series| series.share).sum();
        let bar_width = |series: &Series| usize::from(width).saturating_sub(times + figures) * series.share / shares;

        let mut columns = vec![Column::new(heading, Align::Right, 0)];
        for series in &shown {
            columns.push(Column { width: series.width, ..Column::new(series.name, Align::Right, 0) });
            columns.push(Column { width: bar_width(series), ..Column::new("", Align::Left, 1).at_least(width.into()) });
        }
        // Bars keep their scale while the rows scroll.
        let buckets = self.state.counted.as_ref().map_or(&[][..], |counted| counted.histogram.buckets());
        let highest: Vec<u64> =
            shown.iter().map(|series| buckets.iter().filter_map(series.value).max().unwrap_or(0)).collect();
        let row = |number: i64| {
            let mut cells = vec![Cell::number(label(intervals, number, list), number).styled(theme.faint())];
            for (series, &highest) in shown.iter().zip(&highest) {
                let value = self.bucket(number).as_ref().and_then(series.value);
                let figure = value.map(|value| Cell::number(units::text(series.write, value), value.cast_signed()));
                let bar = value.map(|value| (bar(value, highest, bar_width(series)), (series.style)(theme)));
                cells.extend([figure.unwrap_or_default(), Cell::drawn(String::new(), bar.into_iter().collect())]);
            }
            Row::new(cells, Target::Nothing)
        };
        let mut sheet = Sheet::default();
        sheet.table(columns, numbers.map(row));
        sheet
    }
}

/// The start of an interval, as precise as its length needs.
fn label(intervals: Intervals, number: i64, list: &ListPane) -> String {
    let start = intervals.start(number);
    if list.time == TimeFormat::Absolute {
        return interval_label(start, intervals.length, &list.zone);
    }
    let seconds = units::seconds(start.since(intervals.origin));
    let unneeded = if intervals.length < Time::SECOND { "000" } else { ".000000" };
    format!("{} s", seconds.strip_suffix(unneeded).unwrap_or(&seconds))
}

/// A bar of up to `width` columns. The smallest value stays visible.
fn bar(value: u64, highest: u64, width: usize) -> String {
    const ENDS: [&str; 8] = [
        "",
        block::ONE_EIGHTH,
        block::ONE_QUARTER,
        block::THREE_EIGHTHS,
        block::HALF,
        block::FIVE_EIGHTHS,
        block::THREE_QUARTERS,
        block::SEVEN_EIGHTHS,
    ];
    let eighths = (u128::from(value) * width as u128 * 8).div_ceil(highest.max(1).into()) as usize;
    block::FULL.repeat(eighths / 8) + ENDS.get(eighths % 8).unwrap_or(&"")
}
