//! What `--by`, `--interval`, `--sort` and `--top` ask for. Mistakes are found before a capture is read.

use clap::ValueEnum;
use kafkascope_base::duration::Duration;
use kafkascope_base::suggest::did_you_mean;
use kafkascope_document::Heading;
use kafkascope_formats::grouping::Grouping;
use kafkascope_protocol::protocol::Catalog;
use kafkascope_query::filter::RowKind;

use super::lag::LagQuery;
use super::view::{StatsTable, StatsView};

/// Words for what a table is about, and the names that `--by` has for it.
const SYNONYMS: [(&[&str], &str); 4] = [
    (&["consumer", "subscriber", "reader"], "group, member, client"),
    (&["producer", "publisher", "writer"], "client, producer_id"),
    (&["app", "application", "service"], "client, host"),
    (&["node", "server"], "broker"),
];

/// The keys of columns, with the names that `--sort` accepts for them besides their titles.
static SHORT_NAMES: [Heading; 9] = [
    Heading::new("latency_max_ms", "latency", 0),
    Heading::new("max_ms", "delay", 0),
    Heading::new("records_produced", "produced", 0),
    Heading::new("records_fetched", "fetched", 0),
    Heading::new("batch_bytes", "per batch", 0),
    Heading::new("rebalance_max_ms", "longest", 0),
    Heading::new("partitions_without_lag", "lag unknown for", 0),
    Heading::new("lag_group", "lag of", 0),
    Heading::new("lag_client", "lag of client", 0),
];

const NO_LAG: &str = "these rows have no lag\nFor lag, use one of these without further fields or --interval: \
    --by group, --by group,topic, --by group,topic,partition, --by partition, --by member";

#[derive(Debug)]
pub struct Query {
    pub(super) rows: Rows,
    /// The position of the column to sort by, unless a [`LagQuery`] orders the rows.
    pub(super) sort: Option<usize>,
    pub(super) top: usize,
}

#[derive(Debug)]
pub(super) enum Rows {
    View(StatsView),
    /// With the lag of its rows, if they have one.
    Grouping(Grouping, Option<LagQuery>),
}

impl Query {
    /// Whether its rows count records instead of messages.
    pub fn counts_records(&self) -> bool {
        matches!(&self.rows, Rows::Grouping(grouping, _) if grouping.counts_records())
    }

    /// What its filter selects, or what it needs whole.
    pub fn row_kind(&self) -> RowKind {
        if let Rows::Grouping(grouping, _) = &self.rows { grouping.row_kind() } else { RowKind::Messages }
    }

    /// Whether its rows come from fields of messages instead of the models.
    pub fn groups_by_fields(&self) -> bool {
        matches!(self.rows, Rows::Grouping(..))
    }

    /// Whether it groups by the field `group`.
    pub fn shows_groups(&self) -> bool {
        matches!(&self.rows, Rows::Grouping(grouping, ..) if grouping.shows_groups())
    }

    /// A name of both a table and a field means the table, unless only the field has the column to sort by.
    /// `interval` is in nanoseconds.
    pub fn new(
        by: &[String],
        interval: Option<i64>,
        sort: Option<&str>,
        top: Option<usize>,
        catalog: &Catalog,
    ) -> Result<Self, String> {
        reject_plurals(by)?;
        let top = top.unwrap_or(usize::MAX);
        let view = match (by, interval) {
            ([], None) => Some(StatsView::Overview),
            ([], Some(length)) => Some(StatsView::Intervals(Duration::from_nanoseconds(length))),
            ([name], None) => table_named(name).map(StatsView::Table),
            _ => None,
        };
        let Some(sort) = sort else {
            let rows = if let Some(view) = view {
                Rows::View(view)
            } else {
                let grouping = grouping(by, interval, catalog)?;
                let lag = LagQuery::of(&grouping);
                Rows::Grouping(grouping, lag)
            };
            return Ok(Self { rows, sort: None, top });
        };

        let of_view = view.map(|view| view.headings(catalog));
        if let Some((view, headings)) = view.zip(of_view.as_ref()) {
            if let Some(column) = Heading::position(headings, full_name(headings, sort)) {
                return Ok(Self { rows: Rows::View(view), sort: Some(column), top });
            }
            // No field has this table's name.
            if view == StatsView::Table(StatsTable::Rebalance) {
                return Err(unknown_column(sort, headings));
            }
        }
        let mut grouping = grouping(by, interval, catalog)?;
        let mut lag = LagQuery::of(&grouping);
        if let Some(lag) = &mut lag {
            lag.order = lag.order_named(sort);
        }
        if lag.is_some_and(|lag| lag.order.is_some()) {
            return Ok(Self { rows: Rows::Grouping(grouping, lag), sort: None, top });
        }
        match grouping.sort_by(full_name(&grouping.columns(), sort)) {
            Ok(column) => Ok(Self { rows: Rows::Grouping(grouping, lag), sort: Some(column), top }),
            Err(mut of_grouping) => {
                of_grouping.extend(lag.into_iter().flat_map(LagQuery::headings));
                Err(unknown_column(sort, &of_view.unwrap_or(of_grouping)))
            }
        }
    }
}

/// Replaces a short name by the key of its column, unless a column has that very name.
fn full_name<'n>(headings: &[Heading], name: &'n str) -> &'n str {
    if Heading::position(headings, name).is_some() {
        return name;
    }
    let short_name = Heading::position(&SHORT_NAMES, name).and_then(|position| SHORT_NAMES.get(position));
    short_name.map_or(name, |heading| &heading.key)
}

fn table_named(name: &str) -> Option<StatsTable> {
    let ignores_case = true;
    StatsTable::from_str(name, ignores_case).ok()
}

/// The plurals of tables are also the names of arrays, which would be grouped by their lengths.
fn reject_plurals(by: &[String]) -> Result<(), String> {
    for name in by {
        if let Some(singular) = name.strip_suffix('s')
            && table_named(singular).is_some()
        {
            return Err(format!("unknown table \"{name}\"{}", did_you_mean(name, [singular])));
        }
    }
    Ok(())
}

fn grouping(by: &[String], interval: Option<i64>, catalog: &Catalog) -> Result<Grouping, String> {
    // On its own, `partition` means a partition of a topic, as it does in the table.
    let with_topic = ["topic", "partition"].map(str::to_owned);
    let by = if by == ["partition"] { &with_topic } else { by };
    Grouping::new(by, interval, catalog).map_err(|error| about_tables(by, catalog).unwrap_or(error))
}

/// Explains a name that is no field, if a table was meant.
fn about_tables(by: &[String], catalog: &Catalog) -> Option<String> {
    let name = by.iter().find(|name| Grouping::new(std::slice::from_ref(name), None, catalog).is_err())?;
    if name == "rebalance" {
        return Some("the table of rebalances can't be combined with fields or --interval".to_owned());
    }
    let singular = name.trim_end_matches('s').to_ascii_lowercase();
    if let Some((_, tables)) = SYNONYMS.iter().find(|(words, _)| words.contains(&singular.as_str())) {
        return Some(format!("unknown field {name:?}; did you mean {tables}?"));
    }
    let hint = did_you_mean(name, ["rebalance", "host"]);
    (!hint.is_empty()).then(|| format!("unknown field {name:?}{hint}"))
}

fn unknown_column(name: &str, known: &[Heading]) -> String {
    if name.eq_ignore_ascii_case("lag") {
        return NO_LAG.to_owned();
    }
    let keys: Vec<&str> = known.iter().map(|heading| &*heading.key).collect();
    let hint = did_you_mean(name, keys.iter().copied());
    format!("unknown column {name:?}{hint}\nThe columns are {}", keys.join(", "))
}
