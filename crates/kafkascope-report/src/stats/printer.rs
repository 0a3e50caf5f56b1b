//! Writes one table of `stats`.

use std::io::{self, Write};

use kafkascope_base::time::Time;
use kafkascope_formats::colors::Colors;
use kafkascope_formats::format::FormatOptions;
use kafkascope_formats::sheet;
use kafkascope_grouping::{Grouped, Grouping};
use kafkascope_pipeline::{self as pipeline, Input, Summary};
use kafkascope_query::filter::Matcher;
use kafkascope_query::sheet::{Cell, Sheet};

use super::tables::time_in;
use super::{Query, StatsFormat};

pub(super) struct Printer<'a, 'p> {
    pub(super) query: &'a Query,
    pub(super) format: StatsFormat,
    pub(super) options: &'a FormatOptions<'p>,
    pub(super) is_filtered: bool,
    pub(super) out: &'a mut dyn Write,
}

impl<'p> Printer<'_, 'p> {
    pub(super) fn grouping(&mut self, input: Input<'_, 'p>, grouping: &Grouping) -> io::Result<Summary> {
        let mut grouped = Grouped::new(grouping, self.options.decoding, input.filter().map(Matcher::filter));
        let mut summary = pipeline::run_relayed(input, &mut grouped)?;
        summary.limits.extend(grouped.limits());
        let ((mut sheet, count), approximation) = (grouped.sheet(self.query.top), grouped.approximation());
        drop(grouped);
        // Records may match although their message doesn't.
        summary.no_match.take_if(|_| count > 0);
        for cell in sheet.rows.iter_mut().flatten() {
            if let Cell::Time(microseconds) = *cell {
                *cell = time_in(&self.options.zone, Time::from_nanoseconds(microseconds.saturating_mul(1000)));
            }
        }
        self.sheet(sheet, approximation.is_none().then_some(count), grouping.unit())?;
        if let (Some(text), StatsFormat::Text | StatsFormat::Markdown) = (approximation, self.format) {
            writeln!(self.out, "\n{text}")?;
        }
        Ok(summary)
    }

    /// `count` is the number of rows without `--top`, and `what` names them.
    pub(super) fn sheet(&mut self, mut sheet: Sheet, count: Option<usize>, what: &str) -> io::Result<()> {
        let Self { out, options, .. } = self;
        let shown = sheet.rows.len();
        if let Some((count, first)) = count.filter(|count| *count > shown).zip(sheet.columns.to_mut().first_mut()) {
            first.title = format!("{} ({shown} of {count})", first.title).into();
        }
        if let Some(sorted) = self.query.sort.and_then(|column| sheet.columns.to_mut().get_mut(column)) {
            sorted.priority = 0;
        }
        match self.format {
            StatsFormat::Text | StatsFormat::Markdown if shown == 0 => {
                writeln!(out, "No {what} {}", if self.is_filtered { "match the filter" } else { "in the capture" })
            }
            StatsFormat::Text => {
                let lines = sheet::lines(&sheet, options.width, usize::MAX, Colors { enabled: options.color });
                lines.iter().try_for_each(|line| writeln!(out, "{line}"))
            }
            StatsFormat::Json => {
                let mut text = Vec::new();
                sheet::json(&sheet, &mut text);
                text.push(b'\n');
                out.write_all(&text)
            }
            StatsFormat::Csv => out.write_all(&sheet::csv(&sheet)),
            StatsFormat::Markdown => out.write_all(sheet::markdown(&sheet).as_bytes()),
        }
    }
}
