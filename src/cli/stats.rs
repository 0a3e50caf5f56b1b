//! `kafkascope stats`: what a capture contains.

use anyhow::bail;
use kafkascope_report::stats::{self, StatsFormat, StatsView};

use super::args::{Common, StatsArgs};
use super::common::End;
use super::filter::FormatTraits;
use super::input;

pub(super) fn run(arguments: &StatsArgs, common: &Common) -> anyhow::Result<End> {
    let (format, by) = (arguments.format, arguments.by.map(StatsView::Table));
    let view = arguments.interval.map(StatsView::Intervals).or(by).unwrap_or(StatsView::Overview);
    if view == StatsView::Overview && format == StatsFormat::Csv {
        bail!("--format csv needs a single table: add --by or --interval");
    }
    input::read_as(
        FormatTraits::default(),
        &[],
        &|input, options, out| stats::write(input, view, format, options, out),
        common,
    )
}
