//! The lag in groupings by group and by topic or partition.
//!
//! The rows and their counts come from the messages, as in any grouping. The models add their lag to these rows.

mod pass;

use std::cmp::Reverse;

use foldhash::HashMap;
use kafkascope_document::{Cell, Columns, Counted, Heading, Table};
use kafkascope_formats::grouping::{Grouped, Grouping, RowTopic, Subject};
use kafkascope_models::model::{Lag, LagScope};
use kafkascope_models::observation::{Symbol, Symbols};
use kafkascope_query::filter::Field;

pub(super) use self::pass::GroupedWithModels;
use super::source::{Source, lossy};
use super::tables::groups::LAG_LEGEND;

const LAG: &str = "lag";
const LAG_TITLE: &str = "Lag";
const UNKNOWN: &str = "partitions_without_lag";
const UNKNOWN_TITLE: &str = "Lag unknown for";

/// What a grouping with lag has besides the group, and how its rows are ordered.
#[derive(Debug, Clone, Copy)]
pub(super) struct LagQuery {
    by_topic: bool,
    by_partition: bool,
    /// `None` leaves the order to the grouping.
    pub order: Option<LagOrder>,
}

/// The figure whose largest values come first.
#[derive(Debug, Clone, Copy)]
pub(super) enum LagOrder {
    Lag,
    UnknownPartitions,
}

impl LagQuery {
    /// `None` unless each row of the grouping has a lag. Any further field would split it among several rows.
    pub(super) fn of(grouping: &Grouping) -> Option<Self> {
        let has = |wanted: &Field| grouping.fields().any(|field| field == wanted);
        let by_topic = has(&Field::Topic);
        let by_partition = has(&Field::Partition);
        let has_others =
            grouping.fields().any(|field| !matches!(field, Field::Group | Field::Topic | Field::Partition));
        if has_others || !has(&Field::Group) || !(by_topic || by_partition) {
            return None;
        }
        Some(Self { by_topic, by_partition, order: Some(LagOrder::Lag) })
    }

    /// The columns that `--sort` can name besides those of the grouping.
    pub(super) fn headings(self) -> Vec<Heading> {
        let mut headings = vec![Heading::new(LAG, LAG_TITLE, 0)];
        if self.has_sums() {
            headings.push(Heading::new(UNKNOWN, UNKNOWN_TITLE, 0));
        }
        headings
    }

    /// The order that a name means, if it is that of one of the [headings](Self::headings).
    pub(super) fn order_named(self, name: &str) -> Option<LagOrder> {
        let position = Heading::position(&self.headings(), name)?;
        [LagOrder::Lag, LagOrder::UnknownPartitions].get(position).copied()
    }

    fn has_sums(self) -> bool {
        !(self.by_topic && self.by_partition)
    }

    /// The table of the first `top` rows, and the number of all.
    pub(super) fn table(self, grouped: &mut Grouped<'_, '_>, source: &Source<'_, '_>, top: usize) -> (Table, usize) {
        let lags = self.lags_of_rows(grouped, source);
        let mut rows = grouped.ranked_rows();
        if let Some(order) = self.order {
            rows.sort_by_cached_key(|row| Reverse(lags.get(row).and_then(|lag| order.figure(*lag))));
        }
        let total = rows.len();
        rows.truncate(top);

        let mut table = grouped.table(&rows, source.is_for_programs);
        table.columns.extend(self.columns(&lags, grouped, source).table(table.title, &rows).columns);
        table.filtering = source.filtering();
        if table.column(LAG).is_some_and(|column| table.shows(column)) {
            table.notes.push(LAG_LEGEND.to_owned());
        }
        (table, total)
    }

    /// The lags by the numbers of their rows.
    fn lags_of_rows(self, grouped: &mut Grouped<'_, '_>, source: &Source<'_, '_>) -> HashMap<usize, Lag> {
        let models = source.models;
        let names = &models.names;
        let scope_of = |group, (topic, number)| LagScope {
            group,
            topic: self.by_topic.then_some(topic),
            partition: self.by_partition.then_some(number),
        };
        let mut lags = HashMap::<usize, Lag>::default();
        for (scope, lag) in models.partitions.summed_lags(scope_of, |topic| models.is_gone(topic)) {
            let topic = scope.topic.map(|topic| row_topic(names, topic));
            let row = grouped.row_of(&Subject { group: names.bytes(scope.group), topic, partition: scope.partition });
            // Without a topic, groups with one name in several clusters share a row. Neither lag is that of the row.
            let shared = |other: &mut Lag| *other = Lag { total: None, unknown: other.unknown + lag.unknown };
            lags.entry(row).and_modify(shared).or_insert(lag);
        }
        lags
    }

    fn columns<'a>(
        self,
        lags: &'a HashMap<usize, Lag>,
        grouped: &'a Grouped<'_, '_>,
        source: &'a Source<'_, '_>,
    ) -> Columns<'a, usize> {
        let mut columns = Columns::<usize>::new(Counted::SelectedReaders, source.filtering());
        columns.add_measured(LAG, LAG_TITLE, move |row| lags.get(row)?.total);
        if self.has_sums() {
            columns.add(UNKNOWN, UNKNOWN_TITLE, move |row| Some(Cell::unless_zero(lags.get(row)?.unknown)));
        }
        if self.by_topic {
            source.add_cluster_by_key(&mut columns, move |row| grouped.cluster(*row));
        }
        columns
    }
}

impl LagOrder {
    fn figure(self, lag: Lag) -> Option<u64> {
        match self {
            Self::Lag => lag.total.map(|total| total.value),
            Self::UnknownPartitions => Some(lag.unknown),
        }
    }
}

fn row_topic(names: &Symbols, topic: Symbol) -> RowTopic {
    RowTopic {
        name: lossy(names.bytes(topic)),
        cluster: names.cluster(topic),
        generation: names.generation(topic).unwrap_or(0),
        is_deleted: names.is_deleted(topic),
        is_inferred: names.inferred_id(topic).is_some(),
    }
}
