//! `kafkascope stats`: what a capture contains.

use anyhow::bail;
use kafkascope_report::stats::{self, Query, StatsFormat};

use super::args::StatsArgs;
use super::context::Context;
use super::exit::End;
use super::reading::{self, FormatTraits};

pub(super) fn run(arguments: &StatsArgs, context: &Context) -> anyhow::Result<End> {
    let StatsArgs { ref by, ref sort, top, interval, format, .. } = *arguments;
    let of_tables =
        [("--format csv", format == StatsFormat::Csv), ("--sort", sort.is_some()), ("--top", top.is_some())];
    if let Some((option, _)) = of_tables.iter().find(|(_, is_given)| *is_given && by.is_empty() && interval.is_none()) {
        bail!("{option} needs a single table: add --by or --interval");
    }
    let query = Query::new(by, interval, sort.as_deref(), top.map(usize::from), context.input.catalog);
    let query = query.map_err(anyhow::Error::msg)?;
    reading::read_as(
        FormatTraits {
            counts_records: query.counts_records(),
            notes_inferences: !query.groups_by_fields() && matches!(format, StatsFormat::Text | StatsFormat::Markdown),
            ..FormatTraits::report()
        },
        &|input, options, out| stats::write(input, &query, format, options, out),
        context,
    )
}
