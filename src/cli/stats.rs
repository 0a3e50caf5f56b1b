//! `kafkascope stats`: what a capture contains.

use anyhow::bail;
use kafkascope_protocol::protocol::Catalog;
use kafkascope_query::filter::{Filter, RowKind};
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
    let query = query(arguments, context.input.catalog).map_err(anyhow::Error::msg)?;
    let is_part = context.input.count.is_some() || context.input.filter.as_ref().is_some_and(Filter::has_range);
    if query.row_kind() == RowKind::Exchanges && is_part {
        bail!("a range of times or messages cuts exchanges in two; select it with `kafkascope slice` first");
    }
    reading::read_as(
        FormatTraits {
            counts_records: query.counts_records(),
            shows_groups: query.shows_groups(),
            notes_inferences: !query.groups_by_fields() && matches!(format, StatsFormat::Text | StatsFormat::Markdown),
            ..FormatTraits::report()
        },
        &|input, options, out| stats::write(input, &query, format, options, out),
        context,
    )
}

pub(super) fn query(arguments: &StatsArgs, catalog: &Catalog) -> Result<Query, String> {
    let StatsArgs { ref by, ref sort, top, interval, .. } = *arguments;
    Query::new(by, interval, sort.as_deref(), top.map(usize::from), catalog)
}
