//! Draws the rows of the histogram.

use kafkascope_analysis::index::histogram::{Bucket, Intervals};
use kafkascope_base::time::Time;
use kafkascope_base::units::{self, counted};
use kafkascope_protocol::render::regions::Region;
use kafkascope_report::time_format::{TimeFormat, interval_label};
use ratatui::buffer::Buffer;
use ratatui::layout::Rect;
use ratatui::style::Style;
use ratatui::symbols::block;

use super::Traffic;
use crate::draw::text::{Pen, draw_title};
use crate::draw::theme::Theme;
use crate::panes::list::ListPane;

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

const SERIES: [Series; 4] = [
    Series {
        name: "Requests",
        width: 8,
        share: 3,
        value: |bucket| Some(bucket.requests).filter(|_| bucket.bytes > 0),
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
    /// Draws the title, the header and the visible rows. Returns false if there are none.
    pub(crate) fn draw(&mut self, area: Rect, buffer: &mut Buffer, list: &ListPane, theme: Theme) -> bool {
        let Some((intervals, (first, scroll, len))) = self.intervals().zip(self.rows()) else { return false };
        self.state.top = scroll.top;
        draw_title(&self.titles(intervals, list), 0, Rect { height: area.height.min(1), ..area }, buffer, theme, true);
        let label = |row: u64| label(intervals, first.saturating_add_unsigned(row), list);
        let heading = if list.time == TimeFormat::Absolute { list.time_header() } else { "Elapsed".to_owned() };
        let times = heading.len().max(label(0).len()).max(label(len - 1).len()) + 1;
        let numbers: usize = SERIES.iter().map(|series| series.width + 2).sum();
        let shares: usize = SERIES.iter().map(|series| series.share).sum();
        let bar_width =
            |series: &Series| usize::from(area.width).saturating_sub(times + numbers) * series.share / shares;

        let mut pen = Pen::new(buffer, Rect { y: area.y + 1, height: area.height.saturating_sub(1), ..area });
        pen.put(&format!("{heading:>times$}"), theme.heading());
        for series in &SERIES {
            pen.put(&format!(" {:>1$}", series.name, series.width), theme.heading());
            pen.skip(bar_width(series) as u16 + 1);
        }

        // Bars keep their scale while the rows scroll.
        let buckets = self.state.counted.as_ref().map_or(&[][..], |counted| counted.histogram.buckets());
        let highest = SERIES.each_ref().map(|series| buckets.iter().filter_map(series.value).max().unwrap_or(0));
        let selected = self.selected();
        for (y, row) in (self.area.top()..self.area.bottom()).zip(scroll.top..len) {
            let (line, number) = (Rect { y, height: 1, ..area }, first.saturating_add_unsigned(row));
            let is_selected = selected.as_ref().is_some_and(|selected| selected.contains(&number));
            if is_selected {
                // Before the bars, so that they keep their colors.
                theme.select_line(line, row == scroll.cursor, buffer);
            }
            let mut pen = Pen::new(buffer, line);
            pen.put(&format!("{:>times$}", label(row)), if is_selected { Style::new() } else { theme.faint() });
            for (series, highest) in SERIES.iter().zip(highest) {
                let (value, mut text) = (self.bucket(number).as_ref().and_then(series.value), String::new());
                value.inspect(|value| (series.write)(&mut text, *value));
                pen.put(&format!(" {text:>0$}", series.width), Style::new());
                pen.skip(1);
                let bar = bar(value.unwrap_or(0), highest, bar_width(series));
                pen.put(&bar, (series.style)(theme));
                pen.skip(bar_width(series).saturating_sub(bar.chars().count()) as u16);
            }
        }
        true
    }

    fn titles(&self, intervals: Intervals, list: &ListPane) -> Vec<String> {
        let mut titles = vec!["traffic".to_owned(), format!("{} per row", units::duration(intervals.length))];
        if !self.state.is_complete {
            let done = self.state.counted.as_ref().map_or(0, |counted| counted.histogram.messages);
            titles.push(format!("{done} of {} messages counted", list.messages.len()));
        } else if let Some((start, end)) = self.selected_times().filter(|_| self.has_range()) {
            // A long range can reach beyond the counted intervals.
            let requests: Option<u64> =
                self.selected().into_iter().flatten().map(|number| Some(self.bucket(number)?.requests)).sum();
            let requests = requests.map(|count| format!(", {}", counted(count, "request", "requests")));
            titles.push(format!("{} selected{}", units::duration(end.since(start)), requests.unwrap_or_default()));
        }
        titles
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
