//! The filter of `--filter`, `--from` and `--to`.

use anyhow::{Context, bail};
use kafkascope_grouping::FieldColumns;
use kafkascope_protocol::protocol::Catalog;
use kafkascope_protocol::values::Patience;
use kafkascope_query::filter::{FIELDS, Filter, Source, WIRESHARK_FIELDS};
use kafkascope_query::zone::Zone;
use kafkascope_report::html::Subject;

use super::args::{CaptureOptions, Common};
use super::common;

/// Parses the filter, if there is one.
pub(super) fn filter(common: &Common) -> anyhow::Result<Option<Filter>> {
    let options = &common.capture;
    if options.filter.is_none() && options.from.is_none() && options.to.is_none() {
        return Ok(None);
    }
    let (catalog, zone) = (common::catalog(common)?, &options.time_zone);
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

/// Like [`filter`], but fails if the filter needs exchanges and the format treats requests and responses separately.
pub(super) fn for_format(common: &Common, traits: FormatTraits) -> anyhow::Result<Option<Filter>> {
    let filter = filter(common)?;
    let mut conditions = filter.iter().filter(|_| !traits.has_exchanges).flat_map(|filter| &filter.conditions);
    if let Some(condition) = conditions.find(|condition| condition.field.source() == Source::Exchange) {
        bail!("{} is a property of exchanges; use it with `kafkascope list --exchanges`", condition.field);
    }
    Ok(if traits.selects_records { filter.map(Filter::for_records) } else { filter })
}

/// Parses the names of `--fields`, if there are any.
pub(super) fn columns(names: &[String], common: &Common) -> anyhow::Result<Option<FieldColumns>> {
    if names.is_empty() {
        return Ok(None);
    }
    FieldColumns::new(names, common::catalog(common)?).map(Some).map_err(anyhow::Error::msg).context("invalid --fields")
}

/// The captures and the selected messages, for a web page.
pub(super) fn subject(common: &Common) -> Subject {
    let CaptureOptions { files, filter, from, to, count, .. } = &common.capture;
    let count = count.map(|count| count.to_string());
    let options = [("--filter", filter), ("--from", from), ("--to", to), ("--count", &count)];
    let given = options.iter().filter_map(|(name, value)| Some(format!("{name} '{}'", value.as_ref()?)));
    Subject::new(files, &given.collect::<Vec<_>>())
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

/// How a format differs from others.
#[derive(Debug, Clone, Copy, Default)]
#[allow(clippy::struct_excessive_bools, reason = "independent traits")]
pub(super) struct FormatTraits {
    /// Its filter selects records instead of messages.
    pub(super) selects_records: bool,
    /// It combines requests with responses.
    pub(super) has_exchanges: bool,
    /// Its output can't be read before it is complete.
    pub(super) is_whole: bool,
    /// A person reads its first lines while the rest is being written.
    pub(super) is_browsed: bool,
    /// It reads the captures more than once.
    pub(super) rereads: bool,
    /// How long decoding may wait for a schema registry.
    pub(super) patience: Patience,
}
