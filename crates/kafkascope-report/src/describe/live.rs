//! `live --describe`: the description so far, at intervals and at the end.

use std::io::{self, Write};

use kafkascope_base::time::Time;
use kafkascope_base::units;
use kafkascope_findings::Thresholds;
use kafkascope_formats::format::FormatOptions;
use kafkascope_pipeline::{Input, Summary};

use super::Scope;

const INTERVAL: i64 = 10 * Time::SECOND;

pub fn watch<'p>(
    input: Input<'_, 'p>,
    thresholds: &Thresholds,
    options: &FormatOptions<'p>,
    out: &mut dyn Write,
) -> io::Result<Summary> {
    let mut shown = 0;
    crate::watch::watch(input, None, options, out, &mut |update, out| {
        let elapsed = update.analysis.models().coverage.selected.times.map_or(0, |(first, last)| last.since(first));
        if elapsed.saturating_sub(shown) < INTERVAL && !update.is_last {
            return Ok(());
        }
        shown = elapsed;
        let text =
            super::formats::text(&super::page(update.analysis, &Scope::default(), thresholds, update.summary), options);
        writeln!(out, "--- after {} ---\n{text}", units::duration(elapsed))
    })
}
