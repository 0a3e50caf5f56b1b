//! What `--by`, `--interval`, `--sort` and `--top` ask for. Mistakes are found before a capture is read.

use clap::ValueEnum;
use kafkascope_base::suggest::did_you_mean;
use kafkascope_grouping::Grouping;
use kafkascope_protocol::protocol::Catalog;
use kafkascope_query::sheet::Column;

use super::{StatsTable, StatsView, connections, members, models, tables, transactions};

#[derive(Debug)]
pub struct Query {
    pub(super) rows: Rows,
    /// The position of a column.
    pub(super) sort: Option<usize>,
    pub(super) top: usize,
}

#[derive(Debug)]
pub(super) enum Rows {
    View(StatsView),
    Grouping(Grouping),
}

impl Query {
    /// A name of both a table and a field means the table, unless only the field has the column to sort by.
    pub fn new(
        by: &[String],
        interval: Option<i64>,
        sort: Option<&str>,
        top: Option<usize>,
        catalog: &Catalog,
    ) -> Result<Self, String> {
        // Plurals are also the names of arrays, which would be grouped by their lengths.
        if let Some(name) =
            by.iter().filter_map(|name| name.strip_suffix('s')).find(|name| StatsTable::from_str(name, true).is_ok())
        {
            return Err(format!("unknown table \"{name}s\"{}", did_you_mean(&format!("{name}s"), [name])));
        }
        let query = |rows, sort| Self { rows, sort, top: top.unwrap_or(usize::MAX) };
        let view = match (by, interval) {
            ([], _) => Some(interval.map_or(StatsView::Overview, StatsView::Intervals)),
            ([name], None) => StatsTable::from_str(name, true).ok().map(StatsView::Table),
            _ => None,
        };
        // On its own, it means what it does in the table.
        let places = ["topic", "partition"].map(str::to_owned);
        let by = if by == ["partition"] { &places } else { by };
        let grouping =
            || Grouping::new(by, interval, catalog).map_err(|error| about_tables(by, catalog).unwrap_or(error));
        let Some(name) = sort else {
            return Ok(query(view.map_or_else(|| grouping().map(Rows::Grouping), |view| Ok(Rows::View(view)))?, None));
        };
        let mut known = view.map(columns).unwrap_or_default().to_vec();
        if let Some((view, column)) = view.zip(Column::position(&known, name)) {
            return Ok(query(Rows::View(view), Some(column)));
        }
        if view != Some(StatsView::Table(StatsTable::Rebalance)) {
            let mut grouping = grouping()?;
            match grouping.sort_by(name) {
                Ok(column) => return Ok(query(Rows::Grouping(grouping), Some(column))),
                Err(columns) if view.is_none() => known = columns,
                Err(_) => {}
            }
        }
        let keys: Vec<&str> = known.iter().map(|column| &*column.key).collect();
        let hint = did_you_mean(name, keys.iter().copied());
        Err(format!("unknown column {name:?}{hint}\nThe columns are {}", keys.join(", ")))
    }
}

/// Explains a name that is no field, if a table was meant.
fn about_tables(by: &[String], catalog: &Catalog) -> Option<String> {
    let name = by.iter().find(|name| Grouping::new(std::slice::from_ref(name), None, catalog).is_err())?;
    if name == "rebalance" {
        return Some("the table of rebalances can't be combined with fields or --interval".to_owned());
    }
    let hint = did_you_mean(name, ["rebalance", "host"]);
    (!hint.is_empty()).then(|| format!("unknown field {name:?}{hint}"))
}

fn columns(view: StatsView) -> &'static [Column] {
    match view {
        StatsView::Overview => &[],
        StatsView::Intervals(_) => tables::INTERVALS,
        StatsView::Table(StatsTable::Api) => tables::APIS,
        StatsView::Table(StatsTable::Client) => tables::CLIENTS,
        StatsView::Table(StatsTable::Error) => tables::ERRORS,
        StatsView::Table(StatsTable::Broker) => tables::BROKERS,
        StatsView::Table(StatsTable::Topic) => models::TOPICS,
        StatsView::Table(StatsTable::Partition) => models::PARTITIONS,
        StatsView::Table(StatsTable::Group) => models::GROUPS,
        StatsView::Table(StatsTable::Rebalance) => models::REBALANCES,
        StatsView::Table(StatsTable::Connection) => connections::COLUMNS,
        StatsView::Table(StatsTable::Member) => members::COLUMNS,
        StatsView::Table(StatsTable::Transaction) => transactions::COLUMNS,
    }
}
