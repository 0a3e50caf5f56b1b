//! The filter of `--filter`, `--from` and `--to`.

use anyhow::{Context, bail};
use kafkascope_formats::grouping::FieldColumns;
use kafkascope_protocol::protocol::Catalog;
use kafkascope_query::filter::{FIELDS, Filter, WIRESHARK_FIELDS};
use kafkascope_query::zone::Zone;

use super::args::CaptureOptions;

/// Parses the filter, if there is one.
pub(super) fn parse(options: &CaptureOptions, catalog: &Catalog) -> anyhow::Result<Option<Filter>> {
    let zone = &options.time_zone;
    let filter = options.filter.as_deref().filter(|text| !text.trim().is_empty());
    let mut filter = filter.map(|text| Filter::parse(text, catalog, zone)).transpose()?;
    for (option, operator, time) in [("--from", ">=", &options.from), ("--to", "<", &options.to)] {
        if let Some(time) = time {
            let bound = bound(operator, time, catalog, zone).with_context(|| format!("invalid {option}"))?;
            filter = Some(match filter {
                Some(filter) => filter.and(bound),
                None => bound,
            });
        }
    }
    Ok(filter)
}

fn bound(operator: &str, time: &str, catalog: &Catalog, zone: &Zone) -> anyhow::Result<Filter> {
    if time.contains(['"', '\\']) {
        bail!("expected a time");
    }
    Ok(Filter::parse(&format!("time {operator} \"{time}\""), catalog, zone)?)
}

/// Parses the names of `--fields`, if there are any.
pub(super) fn columns(names: &[String], catalog: &Catalog) -> anyhow::Result<Option<FieldColumns>> {
    if names.is_empty() {
        return Ok(None);
    }
    FieldColumns::new(names, catalog).map(Some).map_err(anyhow::Error::msg).context("invalid --fields")
}

/// The fields that filters can name, for `--filter help`.
pub(super) fn fields() -> String {
    let fields: Vec<String> = FIELDS.iter().map(|info| format!("{:<15} {}", info.name, info.about)).collect();
    let more = "\
Name any other field by the end of its path in the JSON output: records.key, minBytes.
The value of a header is records.headers.NAME. Conditions bind: topic=a partition=4 is partition 4 of a.

Examples:
  api=Produce latency>100ms
  error and not topic in {orders, payments}
  client_id=\"billing-*\"
  records.headers.trace-id=4bf92f35 not replicated
";
    let foreign: Vec<&str> = WIRESHARK_FIELDS.iter().map(|field| field.name).collect();
    let foreign: Vec<String> = foreign.chunks(4).map(|names| names.join(" ")).collect();
    format!("{}\n\nAs in Wireshark:\n  {}\n\n{more}", fields.join("\n"), foreign.join("\n  "))
}
