//! `live --describe`: the description so far, at intervals and at the end.

use std::io::{self, Write};

use kafkascope_base::duration::Duration;
use kafkascope_document::Scope;
use kafkascope_findings::Thresholds;
use kafkascope_formats::format::FormatOptions;
use kafkascope_pipeline::{Input, Summary};

use super::facts::{Detail, examine};
use super::page;

const INTERVAL: Duration = Duration::from_seconds(10);

pub fn watch<'p>(
    input: Input<'_, 'p>,
    thresholds: &Thresholds,
    options: &FormatOptions<'p>,
    out: &mut dyn Write,
) -> io::Result<Summary> {
    let scope = Scope::default();
    let mut last_shown = Duration::ZERO;
    crate::watch::watch(input, None, options, out, &mut |update, out| {
        let times = update.analysis.models().coverage.selected.times;
        let elapsed = times.map_or(Duration::ZERO, |(first, last)| last - first);
        if elapsed - last_shown < INTERVAL && !update.is_last {
            return Ok(());
        }
        last_shown = elapsed;
        let text = examine(update.analysis, &scope, thresholds, update.summary, Detail::Complete, |facts, results| {
            page::to_text(&page::with_verdict(facts, results, None), options)
        });
        writeln!(out, "--- after {elapsed} ---\n{text}")
    })
}
