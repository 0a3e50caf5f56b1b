//! The filter of `--filter`, `--from`, `--to` and `--message`, and the names of fields.

use anyhow::{Context as _, anyhow, bail};
use kafkascope_base::table::wrap;
use kafkascope_base::user_info::arguments::hidden;
use kafkascope_formats::grouping::FieldColumns;
use kafkascope_pipeline::Numbers;
use kafkascope_protocol::protocol::Catalog;
use kafkascope_query::filter::{
    FIELDS, Field, FieldInfo, Filter, Getter, RowKind, Source, WIRESHARK_FIELDS, WholeGetter, WholeValue,
};
use kafkascope_query::zone::Zone;

use super::args::{CaptureOptions, HELP_WIDTH};
use super::context::Context;

/// The options that select messages by their properties, each as a filter.
#[derive(Default)]
pub(super) struct FilterOptions {
    /// The filter that was given with `--filter`.
    pub(super) typed: Option<Filter>,
    /// Its text.
    pub(super) text: Option<String>,
    /// The filters that `--from`, `--to` and `--message` stand for.
    ranges: Vec<Filter>,
}

impl FilterOptions {
    /// `numbers` are those of `--message`, if they become a filter. `rows` are what the command selects.
    pub(super) fn parse(
        options: &CaptureOptions,
        numbers: &[Numbers],
        rows: RowKind,
        catalog: &Catalog,
    ) -> anyhow::Result<Self> {
        let zone = &options.time_zone;
        let text = options.filter.as_deref().filter(|text| !text.trim().is_empty());
        let parse = |text: &str| typed_filter(text, rows, catalog, zone);
        // The mark below a mistake has to fit the text without passwords.
        let typed =
            text.map(|text| parse(text).map_err(|error| parse(&hidden(text)).err().unwrap_or(error))).transpose()?;
        let mut ranges = Vec::new();
        for (option, operator, time) in [("--from", ">=", &options.from), ("--to", "<", &options.to)] {
            if let Some(time) = time {
                ranges.push(bound(rows, operator, time, catalog, zone).with_context(|| format!("invalid {option}"))?);
            }
        }
        if !numbers.is_empty() {
            ranges.push(Filter::parse_for(rows, &on_index(numbers), catalog, zone).context("invalid --message")?);
        }
        Ok(Self { typed, text: text.map(str::to_owned), ranges })
    }

    /// The filter of all options together.
    pub(super) fn combined(&self) -> Option<Filter> {
        self.with(self.typed.clone())
    }

    /// Like [`FilterOptions::combined`], with another filter for `--filter`.
    pub(super) fn with(&self, typed: Option<Filter>) -> Option<Filter> {
        typed.into_iter().chain(self.ranges.iter().cloned()).reduce(Filter::and)
    }
}

fn typed_filter(text: &str, rows: RowKind, catalog: &Catalog, zone: &Zone) -> anyhow::Result<Filter> {
    let parse = |rows: RowKind| Filter::parse_for(rows, text, catalog, zone);
    parse(rows).map_err(|error| {
        let others = [RowKind::Records, RowKind::Batches, RowKind::Fields, RowKind::Messages];
        match others.into_iter().find(|other| parse(*other).is_ok()) {
            Some(RowKind::Records) => anyhow!("{error}\ntip: this filter works in `kafkascope records`"),
            Some(other) => anyhow!("{error}\ntip: this filter works in `kafkascope export --table {}`", other.name()),
            None if error.text.get(error.at.clone()).is_some_and(names_lag) => {
                anyhow!("{error}\ntip: for the lag of consumers, use `kafkascope stats --by group`")
            }
            None => error.into(),
        }
    })
}

/// Whether an unknown field is a name such as `consumer_lag`.
fn names_lag(field: &str) -> bool {
    field.ends_with("Lag") || field.split(['_', '-', '.']).any(|word| word == "lag")
}

/// The condition that a message has one of some numbers.
fn on_index(numbers: &[Numbers]) -> String {
    let range = |numbers: &Numbers| match numbers.last() {
        Some(last) if last == numbers.first() => last.to_string(),
        last => format!("{}..{}", numbers.first(), last.unwrap_or(i64::MAX.cast_unsigned())),
    };
    match numbers {
        [open] if open.last().is_none() => format!("index>={}", open.first()),
        _ => format!("index in {{{}}}", numbers.iter().map(range).collect::<Vec<_>>().join(", ")),
    }
}

fn bound(rows: RowKind, operator: &str, time: &str, catalog: &Catalog, zone: &Zone) -> anyhow::Result<Filter> {
    if time.contains(['"', '\\']) {
        bail!("expected a time");
    }
    Ok(Filter::parse_for(rows, &format!("time {operator} \"{time}\""), catalog, zone)?)
}

/// Parses the names of `--fields`, if there are any.
pub(super) fn columns(names: &[String], context: &Context) -> anyhow::Result<Option<FieldColumns>> {
    if names.is_empty() {
        return Ok(None);
    }
    FieldColumns::new(names, context.input.catalog).map(Some).map_err(anyhow::Error::msg).context("invalid --fields")
}

/// The lines about a field in `--filter help`. The fields of other rows, and those with a whole message, are indented.
fn help_of(info: &FieldInfo) -> String {
    let is_long =
        matches!(info.field.getter(), Getter::Whole(WholeGetter { value: WholeValue::Body | WholeValue::Hex, .. }));
    let indent = if info.rows == RowKind::Messages && !is_long { "" } else { "  " };
    let name_width = if info.rows == RowKind::Messages { 16 } else { 21 };
    let others: Vec<&str> = info.other_names().collect();
    let mut clauses = vec![info.about.to_owned()];
    if info.field.source() == Source::Exchange {
        clauses.push("only for exchanges, as in `list --exchanges`".to_owned());
    }
    if !others.is_empty() {
        clauses.push(format!("also {}", others.join(", ")));
    }
    let text = clauses.join("; ");
    let lines = wrap(&text, HELP_WIDTH - name_width, 0).join(&format!("\n{:name_width$}", ""));
    format!("{indent}{:1$}  {lines}", info.name, name_width - indent.len() - 2)
}

/// The fields that filters can name, for `--filter help`.
pub(super) fn fields() -> String {
    let mut fields = Vec::new();
    for rows in RowKind::ALL {
        if rows != RowKind::Messages {
            fields.push(format!("\nOf {}:", rows.name()));
        }
        fields.extend(FIELDS.iter().filter(|info| info.rows == rows && info.field != Field::Summary).map(help_of));
    }
    let more = "\
The name decides the unit: latency_ms is a number of milliseconds, and api_key is the number of the API.
summary is the text for people at the end of a line of `list`.
Where the rows are batches or records, their own fields come first: size is that of a batch, and key that of a record.
Name any other field by the end of its path in the JSON output: records.key, minBytes. A path with body. is exact.
The value of a header is records.headers.NAME.

Conditions:
  Compare with = < <= > >=, contains, matches, or `in {a, b}` and `in {1..5}`. A name alone asks for any value.
  a!=b means `not a=b`, so it also matches where the field is absent. Combine conditions with not, and, or and
  parentheses; `and` precedes `or`, and can be left out.
  In a record, text that is a decimal number counts as that number for < <= > >= and ranges, but not for =.
  A time stands for a period: time>10:00 starts at 10:01, and time>=10:00 includes that minute. So does a date in
  a record, which is only compared with text in the form of ISO 8601.

What a filter selects:
  A response also has the fields of its request's body, unless its own schema has a field of that name. Its topics,
    partitions, groups, members, transactions and producer ids are those of both messages. Its size, time and faults
    are only its own. Add `request` or `response` for one direction.
  A request never has the fields of its response, such as error and latency. So `not error` selects every request.
  An exchange has the fields of both messages. --exchanges, --fold, slice, packets and the terminal UI select
    exchanges. The other commands select messages.
  A row for a record, batch, partition or topic has the fields of its message, without those of the other rows.
    A produced record also has the offset and the error that the broker gave it, but nothing else of the response.
  With `and`, one topic, partition, batch, record or header must meet all conditions: topic=a partition=4 is
    partition 4 of a. Several values of one field must each meet the rest. A negation or a count of records is about
    the smallest part that the filter names: topic=a not error is about all of a.

Examples:
  api=Produce latency>100ms
  timeoutMs=30000 latency>10ms
  error and not topic in {orders, payments}
  client_id=\"billing-*\"
  records.headers.trace-id=4bf92f35 not replicated
";
    let foreign: Vec<&str> = WIRESHARK_FIELDS.iter().map(|field| field.name).collect();
    let foreign: Vec<String> = foreign.chunks(4).map(|names| names.join(" ")).collect();
    format!("{}\n\nAs in Wireshark:\n  {}\n\n{more}", fields.join("\n"), foreign.join("\n  "))
}
